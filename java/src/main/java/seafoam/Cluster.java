package seafoam;

import java.time.Duration;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Flow;
import java.util.function.Consumer;
import java.util.function.LongSupplier;

/**
 * A node and its membership in one cluster. {@link Seafoam#start} returns one, and a process can
 * have any number of them. A node runs until it is closed, even if the program drops this object.
 */
public final class Cluster extends LockCalls implements Leadership, AutoCloseable {
  /** The {@code remember} of a {@linkplain #claim claim} that never expires. */
  public static final Duration REMEMBER_FOREVER = ChronoUnit.FOREVER.getDuration();

  /** {@code SEAFOAM_REMEMBER_FOREVER}. */
  private static final long FOREVER_MILLIS = -1;

  private static final long LEAVE_MILLIS = 5000;

  private final Handle handle;
  private final Log log;
  private final Recovery recovery;
  private final Callbacks callbacks;
  private final Role lead;
  private final OpenTenures tenures;
  private final Set<Group> groups = ConcurrentHashMap.newKeySet();
  private final NodeCache nodes;
  private final Map<Object, SharedMap> openMaps = new ConcurrentHashMap<>();
  private Thread exitHook;

  Cluster(long pointer) {
    var maps = openMaps.values();
    handle =
        new Handle(
            pointer,
            "the cluster",
            freed -> {
              C.clusterFree(freed);
              maps.forEach(map -> map.handle().close());
            });
    log = new Log(handle);
    recovery = new Recovery(log, this::closeUnattended);
    callbacks = new Callbacks(recovery);
    tenures = new OpenTenures(handle);
    nodes = new NodeCache(handle);
    lead = new Role(handle, null, log, tenures);
  }

  @Override
  Handle handle() {
    return handle;
  }

  @Override
  Role role(String job) {
    return job == null ? lead : new Role(handle, job, log, tenures);
  }

  /** Returns how long the node waits for work that must stop. */
  static Duration workTimeout(Handle cluster) {
    var millis = Long.parseLong(C.clusterGet(cluster, "work_timeout_millis"));
    return Duration.ofMillis(millis == 0 ? Limits.WAIT_MILLIS : millis);
  }

  Log log() {
    return log;
  }

  // Start and end

  /**
   * Starts a node, which listens immediately and joins the cluster in the background.
   *
   * <p>It is not an error if a seed (an address in {@code initial_hosts}) is unreachable: the node
   * keeps trying to reach it. Use {@link #ready} to wait for other members.
   *
   * <p>Note: This starts a cluster that {@link Seafoam#prepare} returned. It can be called again
   * after a failure, and throws {@code BUSY} if the node runs already.
   *
   * @throws SeafoamException {@code INVALID_CONFIG}, {@code KEY_REQUIRED}, {@code ADDRESS_IN_USE},
   *     {@code INVALID_ADDRESS}; {@code RESOLVE_FAILED} if {@code advertise_address} cannot be
   *     resolved. On failure, nothing is left running.
   */
  public void start() {
    Blocking.runUninterruptibly(() -> C.clusterStartPrepared(handle));
  }

  /**
   * Waits until the cluster has {@code minMembers} healthy members, including this node.
   *
   * <p>With a number below 2, it waits until this node has found the other members, or knows that
   * there are none.
   *
   * <p>Before it returns, the call waits up to 1 s for the other members to learn of this node.
   * After it has returned, this node receives every broadcast, or a {@link LaggedEvent} reports
   * that some are missing. After {@link #leave}, the call fails with {@code CLOSED}.
   *
   * @throws SeafoamException {@code TIMEOUT}, whose message gives the number of members, the
   *     missing voters and the state of each seed (an address in {@code initial_hosts}); {@code
   *     CONFLICT} if another running process has the name of this node, unless {@code
   *     wait_for_name} is set.
   */
  public void ready(int minMembers, Duration timeout) throws InterruptedException {
    counting(minMembers, false, timeout).get();
  }

  /** Waits until the other members are found, or it is clear that there are none. */
  public void ready() throws InterruptedException {
    settling(Arguments.LONGEST).get();
  }

  /**
   * Waits until the other members are found, or it is clear that there are none.
   *
   * @throws SeafoamException {@code TIMEOUT}, with what is known of each seed
   */
  public void ready(Duration timeout) throws InterruptedException {
    settling(timeout).get();
  }

  /** See {@link #ready()}. */
  public CompletableFuture<Void> readyAsync() {
    return settling(Arguments.LONGEST).async();
  }

  /** See {@link #ready(Duration)}. */
  public CompletableFuture<Void> readyAsync(Duration timeout) {
    return settling(timeout).async();
  }

  private Call<Void> settling(Duration timeout) {
    return Call.of(() -> C.clusterSettledAsync(handle, Arguments.millis(timeout)));
  }

  /** Waits as {@link #ready(int, Duration)} does, without a limit. */
  public void ready(int minMembers) throws InterruptedException {
    counting(minMembers, false, Arguments.LONGEST).get();
  }

  /** See {@link #ready(int, Duration)}. */
  public CompletableFuture<Void> readyAsync(int minMembers, Duration timeout) {
    return counting(minMembers, false, timeout).async();
  }

  private Call<Void> counting(int minMembers, boolean valid, Duration timeout) {
    return Call.of(() -> C.clusterReadyAsync(handle, minMembers, valid, Arguments.millis(timeout)));
  }

  /**
   * Waits until the cluster has this many healthy members and {@linkplain #isValid a quorum}.
   *
   * @throws SeafoamException {@code TIMEOUT}, with the missing voters; {@code NOT_VALID}, at once,
   *     if the configuration does not allow a quorum
   */
  public void readyValid(int minMembers, Duration timeout) throws InterruptedException {
    counting(minMembers, true, timeout).get();
  }

  /** See {@link #readyValid}. */
  public CompletableFuture<Void> readyValidAsync(int minMembers, Duration timeout) {
    return counting(minMembers, true, timeout).async();
  }

  /**
   * Announces that this node leaves, so that members do not report it as dead.
   *
   * <p>The node first tells the application to stop its work: it ends its tenures (its periods as
   * the leader of the cluster or of a job), and takes away the keys of work that groups have
   * assigned to it. Its leadership, jobs and exclusive keys move to other nodes when the
   * application has stopped that work. The call waits for the work, and for running tasks and
   * locks, for up to {@code work_timeout_millis}, and then as long again for open requests. Its own
   * timeout begins only after these waits. The exception is a timeout of 0: the call then does not
   * wait for the work, and the node continues to leave in the background.
   *
   * <p>Work has stopped only when its tenure, run or lock is given back, so do that before you make
   * this call. If work has not stopped in time, the node logs a warning. It keeps the lead, job,
   * exclusive keys, task or lock of that work, and stays a member, until the work has ended or the
   * process exits.
   *
   * <p>Groups and locks remain usable while the node waits for the work.
   *
   * <p>The node delivers its queued broadcasts and messages until the timeout expires, and logs a
   * warning about any that remain. That includes those that wait for its first search for members.
   * The call completes when enough members have acknowledged that this node leaves, or if no other
   * member is reachable. It is safe to make this call more than once. Read-only calls work until
   * {@link #close}.
   *
   * @throws SeafoamException {@code TIMEOUT} if too few members acknowledged the announcement in
   *     time; {@code TIMEOUT} if some members of a group have not received all of this node's
   *     messages; {@code TIMEOUT} if messages still wait because the node has not found its
   *     cluster; {@code TIMEOUT} if it has cut off a request whose caller still waited. After a
   *     timeout, the node has left nevertheless.
   */
  public void leave(Duration timeout) throws InterruptedException {
    var millis = Arguments.millis(timeout);
    Work.beforeWaiting(handle, any -> true);
    Blocking.run(() -> C.clusterLeave(handle, millis));
  }

  /** See {@link #leave}. */
  public CompletableFuture<Void> leaveAsync(Duration timeout) {
    return Blocking.runAsync(() -> leave(timeout));
  }

  /**
   * Stops the work of this node, {@linkplain #leave leaves} the cluster, and then {@linkplain
   * #abort stops} the node. It also does so on an interrupted thread. It can be called more than
   * once.
   *
   * <p>Tenures end, which interrupts the work of {@link #onLeadership}, and groups lose their keys.
   * The call waits up to {@code work_timeout_millis} until that work has returned. Leaving then
   * takes 5 s at most. Work that is still running keeps its lead, job, task or lock until it ends.
   *
   * <p>The call does not wait for a function, block or handler that makes it, and a task or block
   * can then still succeed. It does wait for a {@link Tenure} from {@link #leadership}, so close
   * that first.
   *
   * @throws SeafoamException {@code TIMEOUT} if messages were not delivered, unless {@link #leave}
   *     has reported that. The cluster is closed nevertheless.
   */
  @Override
  public void close() {
    try {
      Work.beforeWaiting(handle, any -> true);
      Runnable leave =
          () -> Blocking.runUninterruptibly(() -> C.clusterLeave(handle, LEAVE_MILLIS));
      SeafoamException.ignoring(leave, ErrorCode.TIMEOUT, ErrorCode.CLOSED);
      SeafoamException.ignoring(() -> C.flatCheckDelivery(handle), ErrorCode.CLOSED);
    } finally {
      stop(() -> C.clusterClose(handle));
    }
  }

  /** Closes the cluster where no caller could handle the loss of messages. The node logs it. */
  void closeUnattended() {
    SeafoamException.ignoring(this::close, ErrorCode.TIMEOUT);
  }

  /** See {@link #close}. */
  public CompletableFuture<Void> closeAsync() {
    return Blocking.runAsync(this::close);
  }

  /**
   * Stops the node as a crash would, for tests.
   *
   * <p>The call does what {@link #close} does, but drops the queued messages.
   *
   * <p>Note: Unlike {@link #close}, it does not leave the cluster first.
   */
  public void abort() {
    stop(() -> C.clusterAbort(handle));
  }

  /** See {@link #abort}. */
  public CompletableFuture<Void> abortAsync() {
    return Blocking.runAsync(this::abort);
  }

  private void stop(Runnable call) {
    Work.beforeWaiting(handle, Objects::isNull); // spares a task or block that makes this call
    Runnable stop = () -> Blocking.runUninterruptibly(call);
    SeafoamException.ignoring(stop, ErrorCode.CLOSED, ErrorCode.TIMEOUT);
    groups.forEach(Group::closeHandle);
    tenures.closeHandle();
    callbacks.finish();
    log.finish();
    closeAtExit(false);
  }

  /**
   * Makes this node {@linkplain #close leave} when the virtual machine shuts down, for example at
   * SIGTERM. The hook runs concurrently with other shutdown hooks. If a framework closes this
   * object in its own order, do not call this.
   */
  public void closeAtExit() {
    closeAtExit(true);
  }

  /**
   * Installs or removes the shutdown hook of {@link #closeAtExit()}. {@link Seafoam#shared}
   * installs it; remove it if a framework closes the cluster after it has stopped its own tasks.
   */
  public synchronized void closeAtExit(boolean closes) {
    if (closes && exitHook == null && !isClosed()) {
      var hook = new Thread(this::closeUnattended, "seafoam-exit");
      Runtime.getRuntime().addShutdownHook(hook);
      exitHook = hook;
    } else if (!closes && exitHook != null) {
      try {
        Runtime.getRuntime().removeShutdownHook(exitHook);
        exitHook = null;
      } catch (IllegalStateException shuttingDown) {
        // The hook runs, and closing twice does no harm.
      }
    }
  }

  /**
   * Returns whether the cluster is closed, by the application or by itself.
   *
   * <p>In a forked child process, the cluster of the parent counts as closed.
   */
  public boolean isClosed() {
    return handle.test(C::clusterIsClosed, true);
  }

  // Members

  @Override
  public List<Node> allNodes() {
    return nodes.aged("all", super::allNodes);
  }

  @Override
  public List<Node> healthyNodes() {
    return nodes.aged("healthy", super::healthyNodes);
  }

  /** Returns this node. */
  public Node localNode() {
    return Results.node(C.clusterLocalNode(handle));
  }

  /**
   * Returns the node with this name or address.
   *
   * <p>The result is empty if the member table has no such node.
   */
  public Optional<Node> node(String node) {
    var found = C.flatNodeId(handle, node);
    return nodes.found(found.id(), found.ageMillis(), () -> C.clusterNode(handle, node));
  }

  /**
   * Contacts addresses once, and returns the members that responded and the failures.
   *
   * <p>The call waits until each address has responded or failed, or until the timeout. Addresses
   * have the same format as in {@link #addNode}. A host name counts as reached as soon as one of
   * its addresses responds. The call skips this node's own address, so all nodes can pass the same
   * list.
   *
   * <p>If an address does not respond, the result lists it with the reason, and the node does not
   * contact it again. Use {@link #addNode} or {@code initial_hosts} for nodes that may start later.
   *
   * <p>The call fails if this node has left the cluster, because such a node cannot join again. In
   * that case, close the cluster and start a new one.
   *
   * <p>It fails with {@code CONFLICT} if another running process has the name of this node. With
   * {@code wait_for_name}, the call first waits for that process to exit, until the timeout.
   *
   * @throws SeafoamException {@code INVALID_ADDRESS} if an item of the list is not an address;
   *     {@code INVALID_CONFIG} for more than 256 addresses; {@code BUSY} if other calls are
   *     contacting too many addresses. No address was contacted in these cases.
   */
  public Joined join(List<String> addresses, Duration timeout) throws InterruptedException {
    return joining(addresses, timeout).get();
  }

  /** See {@link #join}. */
  public CompletableFuture<Joined> joinAsync(List<String> addresses, Duration timeout) {
    return joining(addresses, timeout).async();
  }

  private Call<Joined> joining(List<String> addresses, Duration timeout) {
    return Call.of(
        () -> C.clusterJoinAsync(handle, addresses, Arguments.millis(timeout)), Results::joined);
  }

  /**
   * Reports the status of another member to the cluster.
   *
   * <p>If you report {@code DEAD} or {@code SUSPECTED}, the member becomes suspected, and can
   * refute that by showing that it still runs. If you report {@code ALIVE}, this node probes the
   * member.
   *
   * <p>The argument {@code node} is a name or an address.
   *
   * @throws SeafoamException {@code UNKNOWN_NODE}; {@code INVALID_CONFIG} for the local node, or
   *     for a status other than those three.
   */
  public void updateNodeStatus(String node, NodeStatus status) {
    C.clusterUpdateNodeStatus(handle, node, status.number, -1, -1);
  }

  /**
   * Explains why this node regards another one as suspected or dead.
   *
   * <p>The argument {@code node} is a name or an address.
   *
   * @throws SeafoamException {@code UNKNOWN_NODE}.
   */
  public Why why(String node) {
    return Results.why(C.clusterWhy(handle, node));
  }

  /**
   * Returns the healthy member that owns a key, by rendezvous hashing.
   *
   * <p>Nodes that see the same members get the same owner, in every language. Only members that
   * have all of the given tags are considered.
   *
   * <p>The result is empty if there is no such member, or if this node has left, waits for its
   * name, or has not found its cluster yet.
   */
  public Optional<Node> owner(String key) {
    return owner(key, Map.of());
  }

  /** Returns the owner of a key among the healthy members that have all of these tags. */
  public Optional<Node> owner(String key, Map<String, String> tags) {
    return owner(Arguments.utf8(key), tags);
  }

  /** Returns the owner of a key among the healthy members that have all of these tags. */
  public Optional<Node> owner(byte[] key, Map<String, String> tags) {
    var pairs = Tags.of(tags);
    var found = C.flatOwnerId(handle, key, pairs.names(), pairs.values());
    LongSupplier fetch = () -> C.clusterOwner(handle, key, pairs.names(), pairs.values());
    return nodes.found(found.id(), found.ageMillis(), fetch);
  }

  /**
   * Returns the first {@code count} owners of a key, in order of preference.
   *
   * <p>The list is shorter if there are not enough members, and empty if this node has left, waits
   * for its name, or has not found its cluster yet. Its first entry is the member that {@link
   * #owner} returns, and the tags select members in the same way as in that call.
   */
  public List<Node> owners(String key, int count, Map<String, String> tags) {
    return owners(Arguments.utf8(key), count, tags);
  }

  /** Returns up to {@code count} owners of a key that have all of these tags, the best first. */
  public List<Node> owners(byte[] key, int count, Map<String, String> tags) {
    var pairs = Tags.of(tags);
    var most = Arguments.notNegative("count", count);
    return Results.nodes(C.clusterOwners(handle, key, most, pairs.names(), pairs.values()));
  }

  private record Tags(List<String> names, List<String> values) {
    private static final Tags NONE = new Tags(List.of(), List.of());

    static Tags of(Map<String, String> tags) {
      if (tags.isEmpty()) {
        return NONE;
      }
      var copy = Map.copyOf(tags);
      var names = List.copyOf(copy.keySet());
      return new Tags(names, names.stream().map(copy::get).toList());
    }
  }

  // This node

  /**
   * Replaces the tags of this node, which all members see.
   *
   * <p>A {@link NodeEvent} reports the change to the members. All tags together can take up to 512
   * bytes when they are written as {@code k=v,k=v}. The name of a tag must not be empty or contain
   * {@code =} or a comma. A value must not contain a comma.
   *
   * @throws SeafoamException {@code INVALID_CONFIG} if the tags are not accepted. On failure, the
   *     tags are unchanged.
   */
  public void setTags(Map<String, String> tags) {
    var pairs = Tags.of(tags);
    C.clusterSetTags(handle, pairs.names(), pairs.values());
  }

  /**
   * Returns the current value of a configuration key.
   *
   * <p>For the setting {@code keys}, the result describes the encryption keys without revealing
   * them.
   *
   * @throws SeafoamException {@code INVALID_CONFIG} if there is no such key.
   */
  public String get(String key) {
    return C.clusterGet(handle, key);
  }

  /**
   * Changes a configuration key that is not fixed at start.
   *
   * @throws SeafoamException {@code INVALID_CONFIG} if the key is unknown or fixed at start, or if
   *     the value is not accepted. On failure, the configuration is unchanged.
   */
  @Override
  public void set(String key, String value) {
    C.clusterSet(handle, key, value);
  }

  /**
   * Returns the counters and gauges of this node.
   *
   * <p>Counters start at 0 when the cluster starts. Gauges have their current value. The page
   * {@code /metrics} of the admin endpoint describes each counter and gauge.
   */
  public Stats stats() {
    return Results.stats(C.clusterStats(handle));
  }

  /**
   * Opens a map that all members share.
   *
   * <p>The name has 1 to 64 characters, which can be letters, digits and {@code ._:/@-}. A node can
   * open up to 64 maps, and can open the same map more than once. A map stays open until the
   * cluster closes.
   *
   * @throws SeafoamException {@code INVALID_CONFIG} for a name or option that is not accepted, or
   *     if {@code cluster_name} is required; {@code CONFLICT} if this node has already opened the
   *     map with different options (only the timeout may differ); {@code NOT_VALID} if no store or
   *     voters can decide; {@code NOT_AVAILABLE} if {@code peers_enabled} is false; {@code BUSY} if
   *     too many maps are open.
   */
  public SharedMap map(String name, MapOptions options) {
    handle.acquire(); // the new handle must be listed before the cluster frees all of them
    try {
      return openMaps.computeIfAbsent(
          options.cacheKey(name), _ -> new SharedMap(handle, name, options));
    } finally {
      handle.release();
    }
  }

  /** Uses the default options. See {@link #map(String, MapOptions)}. */
  public SharedMap map(String name) {
    return map(name, MapOptions.DEFAULT);
  }

  /** Returns the maps that this node has opened, sorted by name. */
  public List<MapInfo> maps() {
    return MapResults.infos(C.clusterMaps(handle));
  }

  /** Returns the keys that encrypt the traffic of this cluster. */
  public Keyring keyring() {
    return new Keyring(handle);
  }

  /**
   * Sets the logger that receives the log lines of this cluster.
   *
   * <p>Passing null as the logger sends the lines to the process-wide logger again. If the logger
   * is too slow, lines are dropped and counted in {@link Stats#logLinesLost}. {@link
   * Seafoam#setLogLevel} sets the minimum level of the lines that are logged, for the whole
   * process.
   */
  public void setLogger(Consumer<LogLine> logger) {
    log.set(logger);
  }

  // Messages

  /**
   * Sends a short payload to every other healthy member, and returns its label.
   *
   * <p>The label identifies the broadcast. It has the form {@code ip:port:index}, and is unique
   * until this node restarts. The call does not wait for the network. A new node queues the
   * broadcast until it has found its cluster.
   *
   * <p>Each member receives the broadcast at most once, as a {@link BroadcastEvent}. Members that
   * join later do not receive it. Broadcasts can arrive out of order; the index in the event shows
   * the order in which they were sent.
   *
   * <p>Broadcasts are meant for short notices, up to about a hundred per second. For longer or more
   * frequent payloads, use {@link #send} or {@link #group}.
   *
   * @throws SeafoamException {@code PAYLOAD_TOO_LARGE} if the payload exceeds {@code
   *     max_broadcast_bytes} (256 by default, 1024 at most); {@code BUSY} if the queue is full. On
   *     failure, nothing was sent.
   */
  public String broadcast(byte[] bytes) {
    return C.clusterBroadcast(handle, bytes);
  }

  /** See {@link #broadcast(byte[])}. */
  public String broadcast(String text) {
    return broadcast(Arguments.utf8(text));
  }

  /**
   * Sends a broadcast, and returns which members confirmed it and which did not.
   *
   * <p>The call waits until every member has confirmed the broadcast, has died or has left, or
   * until the timeout. The call considers only the members that are healthy when it begins. The
   * node retransmits the payload directly to members that have not confirmed it. A missing
   * confirmation is not an error, and the member may have received the broadcast nevertheless. A
   * new node first waits until it has found its cluster.
   *
   * @throws SeafoamException {@code TIMEOUT} if the node has not found its cluster in time; {@code
   *     PAYLOAD_TOO_LARGE} if the payload exceeds {@code max_broadcast_bytes}; {@code BUSY} if the
   *     queue is full, or if 64 broadcasts are already waiting for their receipts. On failure,
   *     nothing was sent, unless the error says that the broadcast is still queued.
   */
  public Receipt broadcastWithReceipt(byte[] bytes, Duration timeout) throws InterruptedException {
    return broadcasting(bytes, timeout).get();
  }

  /** See {@link #broadcastWithReceipt}. */
  public CompletableFuture<Receipt> broadcastWithReceiptAsync(byte[] bytes, Duration timeout) {
    return broadcasting(bytes, timeout).async();
  }

  private Call<Receipt> broadcasting(byte[] bytes, Duration timeout) {
    var millis = Arguments.millis(timeout);
    return Call.of(
        () -> C.clusterBroadcastWithReceiptAsync(handle, bytes, millis), Results::receipt);
  }

  /**
   * Sends up to 64 KiB to one node, and waits for its acknowledgement.
   *
   * <p>The node can be a member, or the address of a node that is not a member yet. That node
   * receives the payload at most once, as a {@link MessageEvent}.
   *
   * <p>An unacknowledged message is retransmitted for 5 s, or until the receiver is dead or has
   * left. Messages can arrive out of order. If the receiving application reads too slowly, its
   * event queue can drop even an acknowledged message, and that application then gets a {@link
   * LaggedEvent}.
   *
   * <p>The argument {@code node} is a name or an address.
   *
   * @throws SeafoamException {@code PAYLOAD_TOO_LARGE}, {@code UNKNOWN_NODE}, {@code
   *     RESOLVE_FAILED}; {@code BUSY} if too many messages are waiting; {@code TIMEOUT} if the
   *     message was not acknowledged, although the node may have received it.
   */
  public void send(String node, String text) throws InterruptedException {
    send(node, Arguments.utf8(text));
  }

  /**
   * Joins a group, whose members exchange ordered messages and requests.
   *
   * <p>The name has 1 to 64 characters, which can be letters, digits and {@code ._:/@-}. A node can
   * be in up to 1024 groups.
   *
   * @throws SeafoamException {@code INVALID_CONFIG} for a name that is not accepted, or if {@code
   *     cluster_name} is required; {@code NOT_VALID} if the node runs in a container and needs the
   *     setting {@code arbiter} there; {@code CONFLICT} if this node is already in the group;
   *     {@code BUSY} if this node is in too many groups.
   */
  public Group group(String name) {
    return group(name, 1);
  }

  /** Joins a group with a weight from 0 to 100. See {@link Group#setWeight}. */
  public Group group(String name, int weight) {
    return joinGroup(name, false, weight);
  }

  /**
   * Joins a group, and exchanges this program's state with the members that do the same: now, after
   * the network was cut, and once a minute. See {@link Handlers#onState}.
   */
  public Group groupWithState(String name) {
    return groupWithState(name, 1);
  }

  /** Joins a group as {@link #groupWithState(String)} does, with a weight from 0 to 100. */
  public Group groupWithState(String name, int weight) {
    return joinGroup(name, true, weight);
  }

  /**
   * Joins a group only to send messages and requests.
   *
   * <p>The application never has to read the group's events. The other members send it nothing and
   * do not wait for it, and it is never chosen as the owner of a key.
   *
   * @throws SeafoamException the same as {@link #group}.
   */
  public Group groupForSending(String name) {
    var joined = C.clusterGroupForSending(handle, name);
    return new Group(name, joined.group(), joined.events(), handle, groups, nodes, recovery);
  }

  private Group joinGroup(String name, boolean sharesState, int weight) {
    var joined = C.clusterGroupWithWeight(handle, name, sharesState, Group.checkedWeight(weight));
    return new Group(name, joined.group(), joined.events(), handle, groups, nodes, recovery);
  }

  // Events

  /**
   * Opens a subscription to the events that follow.
   *
   * <p>{@code kinds} selects the kinds of events to receive, by default all. Whichever kinds it
   * selects, a subscription receives a {@link LaggedEvent} if its own queue drops events, and a
   * {@link ClosedEvent} at the end.
   *
   * <p>The first subscription to broadcasts or messages also receives those that arrived before it
   * was opened, provided that it is opened within 60 s after the node starts. To receive every
   * event, subscribe before you start the node.
   *
   * <p>Note: Without kinds, it gets all events. To subscribe early, see {@link Seafoam#prepare}.
   *
   * @throws SeafoamException {@code INVALID_CONFIG} if the capacity is not between 1 and 1,048,576;
   *     {@code BUSY} if 1024 subscriptions are open.
   */
  public Events events(EventKind... kinds) {
    return events(EventOptions.of(kinds));
  }

  /**
   * Subscribes to the events that follow. The first subscription to broadcasts or messages also
   * receives those that arrived in the first 60 s. To receive every event, see {@link
   * Seafoam#prepare}.
   *
   * @throws SeafoamException {@code BUSY} if 1024 subscriptions are open
   */
  public Events events(EventOptions options) {
    var capacity = options.capacity().orElse(0);
    return new Events(
        C.clusterEvents(handle, options.kindBits(), capacity, options.initial()), recovery);
  }

  /** Returns a publisher that opens a subscription with these options for each subscriber. */
  public Flow.Publisher<Event> publisher(EventOptions options) {
    Objects.requireNonNull(options, "options");
    return new PullPublisher<>(() -> PullPublisher.of(events(options)));
  }

  /**
   * Calls a function for each event of the selected kinds.
   *
   * <p>The function gets one event at a time, and can make any call on the cluster. Use the
   * returned handle to remove the callback.
   *
   * <p>All callbacks of a cluster get the events in the same order, unless one callback is slow. A
   * callback can miss events without having selected the {@link LaggedEvent}, which reports such a
   * loss. That event then goes to each callback and subscription that has selected it. If none has
   * selected it, the node logs the loss.
   *
   * <p>Note: Without kinds, it gets all events. It runs on a platform thread of its own. If it
   * throws, the exception is logged and the function stays installed.
   *
   * @throws SeafoamException {@code BUSY} if too many subscriptions and callbacks are open.
   */
  public Registration onEvent(Handler<Event> handler, EventKind... kinds) {
    return onEventWith(EventOptions.of(kinds), handler);
  }

  /**
   * Works like {@link #onEvent}, with the options of a subscription. With {@link
   * EventOptions#withInitial}, the first calls describe the present state, including the local
   * node.
   */
  public Registration onEventWith(EventOptions options, Handler<Event> handler) {
    return callbacks.onEvents(this, handler, options);
  }

  /**
   * Calls a function at each change of a node's status.
   *
   * <p>The function gets the node and its new status. In all other respects, this call works like
   * {@link #onEvent}.
   *
   * @throws SeafoamException {@code BUSY} if too many subscriptions and callbacks are open.
   */
  public Registration onStatus(Handler<StatusEvent> handler) {
    Objects.requireNonNull(handler, "handler");
    return onEvent(event -> handler.handle((StatusEvent) event), EventKind.STATUS);
  }

  /**
   * Calls a function for each broadcast of another member.
   *
   * <p>The function gets the sender and the payload. In all other respects, this call works like
   * {@link #onEvent}.
   *
   * @throws SeafoamException {@code BUSY} if too many subscriptions and callbacks are open.
   */
  public Registration onBroadcast(Handler<BroadcastEvent> handler) {
    Objects.requireNonNull(handler, "handler");
    return onEvent(event -> handler.handle((BroadcastEvent) event), EventKind.BROADCAST);
  }

  // Leadership

  @Override
  public void resign() throws InterruptedException {
    Work.beforeWaiting(handle, lead::equals);
    super.resign();
  }

  @Override
  public void transferLeadership(String node) throws InterruptedException {
    Work.beforeWaiting(handle, lead::equals);
    super.transferLeadership(node);
  }

  @Override
  public Tenure leadership() throws InterruptedException {
    return lead.await();
  }

  @Override
  public Tenure leadership(Duration timeout) throws InterruptedException {
    return lead.await(timeout);
  }

  @Override
  public Registration onLeadership(Handler<Tenure> work) {
    return lead.install(work);
  }

  @Override
  public boolean isLeader() {
    return lead.isLeader();
  }

  @Override
  public Optional<Lease> lease() {
    return lead.lease();
  }

  /**
   * Returns the leader that was last announced.
   *
   * <p>The result can be out of date. To make sure that only one node acts, check {@link #isLeader}
   * on the leader itself. Also send the term of the leader's lease (its fencing token) with each
   * write, so that your database can reject writes with a lower term.
   *
   * <p>The result is empty if no leader is known.
   */
  public Optional<Node> leader() {
    var found = C.flatLeaderId(handle);
    return nodes.found(found.id(), found.ageMillis(), () -> C.clusterLeader(handle));
  }

  /**
   * Returns the state of the quorum: which voters are present, missing and needed.
   *
   * <p>During a network partition, the result describes the side that this node is on. A {@link
   * ValidityEvent} reports each change.
   */
  public Validity validity() {
    return Results.validity(C.clusterValidity(handle));
  }

  /**
   * Returns whether this node's side of a partition has a quorum at this instant.
   *
   * <p>Each call reads the clock, so the result is correct even after the process was paused. With
   * an arbiter ({@code arbiter}), the result is true while a member on this node's side is the
   * leader. With neither an arbiter nor a voter list ({@code lighthouses}), the result can be true
   * only if {@code validity_rule} is set to a number. The result is false if the cluster is not
   * running.
   *
   * <p>The result is only this node's view, so checking it does not prevent two nodes from acting
   * at the same time. To prevent that, use the leader's {@link #lease} and its term (the fencing
   * token).
   */
  public boolean isValid() {
    return handle.test(C::clusterIsValid, false);
  }

  /**
   * Returns a job: a named leadership, independent of all others.
   *
   * <p>The name has 1 to 64 characters, which can be letters, digits and {@code ._:/@-}. At most
   * one node leads each job. This call alone does not make the node a candidate: a node can get a
   * job only while its application waits to lead that job.
   *
   * @throws SeafoamException {@code INVALID_CONFIG} for a name that is not accepted.
   */
  public Job job(String name) {
    var role = role(Objects.requireNonNull(name, "name"));
    role.lease(); // refuses a wrong name
    return new Job(role);
  }

  /**
   * Claims a name, which only the first caller in the cluster wins.
   *
   * <p>The name has 1 to 1024 bytes. The result is true for the winner. It is false for all other
   * callers for as long as the cluster remembers the claim. Two calls in one process count as two
   * callers, so at most one of them wins.
   *
   * <p>If this call wins, {@code remember} sets how long the claim is remembered: 1 s to 3650 days,
   * or forever. It has no default. Choose forever if the work must never run again. Choose a time
   * if you keep claiming new names, such as one for each order, because each remembered claim takes
   * space in the store.
   *
   * <p>A store or a majority of the voters decides which caller wins, and remembers that across
   * restarts.
   *
   * <p>The name stays claimed if the winner crashes. A call that its caller has stopped waiting for
   * can still win the name, and in that case no caller gets the result true.
   *
   * <p>Note: Forever is {@link #REMEMBER_FOREVER}.
   *
   * @throws SeafoamException {@code TIMEOUT}; {@code INVALID_CONFIG} for a name or a time that is
   *     missing or not accepted, or if {@code cluster_name} is required; {@code BUSY} if too many
   *     claims are remembered or undecided; {@code NOT_VALID} if no store or voters can decide and
   *     remember; the message names the setting that is missing. In these cases the call has not
   *     won, and can be retried.
   */
  public boolean claim(String name, Duration remember, Duration timeout)
      throws InterruptedException {
    return claiming(name, remember, timeout).get();
  }

  /** See {@link #claim}. */
  public CompletableFuture<Boolean> claimAsync(String name, Duration remember, Duration timeout) {
    return claiming(name, remember, timeout).async();
  }

  private Call<Boolean> claiming(String name, Duration remember, Duration timeout) {
    LongSupplier start =
        () -> C.clusterClaimAsync(handle, name, remembered(remember), Arguments.millis(timeout));
    return Call.of(start, C::callFinishBool).to(Window.ANY_MEMBER);
  }

  private static long remembered(Duration remember) {
    if (remember == null) {
      return 0; // the library rejects this, and explains the choice
    }
    if (remember.isNegative()) {
      throw Arguments.refused("remember", remember, "1 s to 3650 days, or REMEMBER_FOREVER");
    }
    return remember.equals(REMEMBER_FOREVER) ? FOREVER_MILLIS : Arguments.millis(remember);
  }
}
