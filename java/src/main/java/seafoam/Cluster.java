package seafoam;

import java.lang.foreign.MemorySegment;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Flow;
import java.util.function.Consumer;

/**
 * A node and its membership in one cluster. {@link Seafoam#start} returns one, and a process can
 * have any number of them. A node runs until it is closed, even if the program drops this object.
 */
public final class Cluster extends LiveKeys implements Leadership, AutoCloseable {
  private static final long LEAVE_MILLIS = 5000;

  private final Handle handle;
  private final Log log;
  private final Callbacks callbacks;
  private final Role lead;
  private final Set<Handle> groups = ConcurrentHashMap.newKeySet();
  private volatile Thread exitHook;

  Cluster(MemorySegment pointer) {
    handle = new Handle(pointer, "the cluster", C::clusterFree);
    log = new Log(handle);
    callbacks = new Callbacks(log);
    lead = new Role(handle, null, callbacks, log);
  }

  // Start and end

  /**
   * Starts a cluster that {@link Seafoam#prepare} returned. If this fails, it can be called again.
   *
   * @throws SeafoamException {@code INVALID_CONFIG}, {@code KEY_REQUIRED}, {@code ADDRESS_IN_USE},
   *     {@code INVALID_ADDRESS}, {@code RESOLVE_FAILED}; {@code BUSY} if it runs already
   */
  public void start() {
    Blocking.runUninterruptibly(() -> C.clusterStartPrepared(handle));
  }

  /** Waits until the other members are found, or it is clear that there are none. */
  public void ready() throws InterruptedException {
    Blocking.forever(millis -> C.clusterSettled(handle, millis));
  }

  /**
   * Waits until the other members are found, or it is clear that there are none.
   *
   * @throws SeafoamException {@code TIMEOUT}, with what is known of each seed
   */
  public void ready(Duration timeout) throws InterruptedException {
    var millis = Arguments.millis(timeout);
    Blocking.run(() -> C.clusterSettled(handle, millis));
  }

  /** See {@link #ready(Duration)}. */
  public CompletableFuture<Void> readyAsync(Duration timeout) {
    return Blocking.runAsync(() -> ready(timeout));
  }

  /** Waits until the cluster has this many healthy members, including this node. */
  public void ready(int minMembers) throws InterruptedException {
    Blocking.forever(millis -> C.clusterReady(handle, minMembers, false, millis));
  }

  /**
   * Waits until the cluster has this many healthy members, including this node.
   *
   * @throws SeafoamException {@code TIMEOUT}, with what is known of each seed
   */
  public void ready(int minMembers, Duration timeout) throws InterruptedException {
    var millis = Arguments.millis(timeout);
    Blocking.run(() -> C.clusterReady(handle, minMembers, false, millis));
  }

  /** See {@link #ready(int, Duration)}. */
  public CompletableFuture<Void> readyAsync(int minMembers, Duration timeout) {
    return Blocking.runAsync(() -> ready(minMembers, timeout));
  }

  /**
   * Waits until the cluster has this many healthy members and {@linkplain #isValid a quorum}.
   *
   * @throws SeafoamException {@code TIMEOUT}, with the missing lighthouses; {@code NOT_VALID}, at
   *     once, if the configuration does not allow a quorum
   */
  public void readyValid(int minMembers, Duration timeout) throws InterruptedException {
    var millis = Arguments.millis(timeout);
    Blocking.run(() -> C.clusterReady(handle, minMembers, true, millis));
  }

  /** See {@link #readyValid}. */
  public CompletableFuture<Void> readyValidAsync(int minMembers, Duration timeout) {
    return Blocking.runAsync(() -> readyValid(minMembers, timeout));
  }

  /**
   * Tells the other members that this node leaves, so that they report it as left and not as dead.
   * Calls that only read work until {@link #close}.
   *
   * @throws SeafoamException {@code TIMEOUT} if too few members acknowledged it. The node has left
   *     nevertheless
   */
  public void leave(Duration timeout) throws InterruptedException {
    var millis = Arguments.millis(timeout);
    Blocking.run(() -> C.clusterLeave(handle, millis));
  }

  /** See {@link #leave}. */
  public CompletableFuture<Void> leaveAsync(Duration timeout) {
    return Blocking.runAsync(() -> leave(timeout));
  }

  /**
   * {@linkplain #leave Leaves} the cluster, within 5 s, and then {@linkplain #abort stops} the
   * node. It also does so on an interrupted thread. It can be called more than once.
   */
  @Override
  public void close() {
    try {
      Runnable leave =
          () -> Blocking.runUninterruptibly(() -> C.clusterLeave(handle, LEAVE_MILLIS));
      SeafoamException.ignoring(leave, ErrorCode.TIMEOUT, ErrorCode.CLOSED);
    } finally {
      abort();
    }
  }

  /** See {@link #close}. */
  public CompletableFuture<Void> closeAsync() {
    return Blocking.runAsync(this::close);
  }

  /**
   * Stops the node without leaving, so that the other members regard it as crashed. Waiting calls
   * fail with {@code CLOSED}, and subscriptions end with a {@link ClosedEvent}. Waits up to 1 s for
   * callbacks, unless one of them makes this call.
   */
  public void abort() {
    Runnable stop = () -> Blocking.runUninterruptibly(() -> C.clusterClose(handle));
    SeafoamException.ignoring(stop, ErrorCode.CLOSED);
    groups.forEach(Handle::close);
    handle.close();
    callbacks.finish();
    log.finish();
    if (exitHook != null) {
      try {
        Runtime.getRuntime().removeShutdownHook(exitHook);
      } catch (IllegalStateException shuttingDown) {
        // The hook runs, and closing twice does no harm.
      }
    }
  }

  /**
   * Makes this node {@linkplain #close leave} when the virtual machine shuts down, for example at
   * SIGTERM. Other nodes then take over its leadership and exclusive work while other shutdown
   * hooks still run. If a framework closes this object in its own order, do not call this.
   */
  public synchronized void closeAtExit() {
    if (exitHook == null && !isClosed()) {
      var hook = new Thread(this::close, "seafoam-exit");
      Runtime.getRuntime().addShutdownHook(hook);
      exitHook = hook;
    }
  }

  /** Returns whether the cluster was closed or has closed itself. */
  public boolean isClosed() {
    return handle.test(C::clusterIsClosed, true);
  }

  // Members

  /** Returns this node. */
  public Node localNode() {
    return Results.node(C.clusterLocalNode(handle));
  }

  /** Returns every node in the table, sorted by name. */
  public List<Node> allNodes() {
    return Results.nodes(C.clusterAllNodes(handle));
  }

  /** Returns the nodes that are alive or suspected, including this node, sorted by name. */
  public List<Node> healthyNodes() {
    return Results.nodes(C.clusterHealthyNodes(handle));
  }

  /** Returns the node with this name or address. */
  public Optional<Node> node(String node) {
    return Results.nodeIfAny(C.clusterNode(handle, node));
  }

  /** Adds a node by its address. Its status is unknown until it answers. */
  public Node addNode(String address) {
    return Results.node(C.clusterAddNode(handle, address));
  }

  /** Contacts addresses at once. Returns the members that answered, and why others did not. */
  public Joined join(List<String> addresses, Duration timeout) throws InterruptedException {
    var copy = List.copyOf(addresses);
    var millis = Arguments.millis(timeout);
    return Blocking.get(() -> Results.joined(C.clusterJoin(handle, copy, millis)));
  }

  /** See {@link #join}. */
  public CompletableFuture<Joined> joinAsync(List<String> addresses, Duration timeout) {
    var copy = List.copyOf(addresses);
    return Blocking.getAsync(() -> join(copy, timeout));
  }

  /** Removes a node from the table of this node only, and returns it. */
  public Node removeNode(String node) {
    return Results.node(C.clusterRemoveNode(handle, node));
  }

  /** Removes a member that is dead or has left from the tables of all members, and returns it. */
  public Node forget(String node) {
    return Results.node(C.clusterForget(handle, node));
  }

  /**
   * Pings a node and returns the round-trip time.
   *
   * @throws SeafoamException {@code TIMEOUT}, {@code UNKNOWN_NODE}, {@code RESOLVE_FAILED}
   */
  public Duration pingNode(String node) throws InterruptedException {
    return Duration.ofNanos(Math.round(1e6 * Blocking.get(() -> C.clusterPingNode(handle, node))));
  }

  /** See {@link #pingNode}. */
  public CompletableFuture<Duration> pingNodeAsync(String node) {
    return Blocking.getAsync(() -> pingNode(node));
  }

  /**
   * Reports the status of a member. Suspected and dead start a suspicion, which the member can
   * refute. Alive starts a probe.
   */
  public void updateNodeStatus(String node, NodeStatus status) {
    C.clusterUpdateNodeStatus(handle, node, status.number, -1, -1);
  }

  /** Sets the local timestamp of a node to the current time. */
  public void touchNode(String node) {
    C.clusterTouchNode(handle, node);
  }

  /** Explains why a node is suspected or dead, from the point of view of this node. */
  public Why why(String node) {
    return Results.why(C.clusterWhy(handle, node));
  }

  /** Returns the healthy member that owns a key, by rendezvous hashing. */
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
    return Results.nodeIfAny(C.clusterOwner(handle, key, pairs.names(), pairs.values()));
  }

  /** Returns up to {@code count} owners of a key that have all of these tags, the best first. */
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
    static Tags of(Map<String, String> tags) {
      var copy = Map.copyOf(tags);
      var names = List.copyOf(copy.keySet());
      return new Tags(names, names.stream().map(copy::get).toList());
    }
  }

  // This node

  /**
   * Replaces the tags of this node, which all members see. They can take 512 bytes as {@code
   * k=v,k=v}. Names must not be empty or contain {@code =}; names and values must not contain
   * commas.
   */
  public void setTags(Map<String, String> tags) {
    var pairs = Tags.of(tags);
    C.clusterSetTags(handle, pairs.names(), pairs.values());
  }

  /** Sets one tag of this node and leaves the others as they are. */
  public void setTag(String name, String value) {
    C.clusterSetTag(handle, name, value);
  }

  /** Removes one tag of this node. */
  public void removeTag(String name) {
    C.clusterRemoveTag(handle, name);
  }

  /** Sets the metadata of this node, up to 512 bytes, which all members see. */
  public void setMeta(byte[] bytes) {
    C.clusterSetMeta(handle, bytes);
  }

  /** Returns the current value of a configuration key, such as {@code listen_port}, as text. */
  public String get(String key) {
    return C.clusterGet(handle, key);
  }

  /** Changes a configuration key that can be changed while the cluster runs. */
  @Override
  public void set(String key, String value) {
    C.clusterSet(handle, key, value);
  }

  /** Returns the counters and gauges of this node. */
  public Stats stats() {
    return Results.stats(C.clusterStats(handle));
  }

  /** Returns the keys that encrypt this cluster's traffic. */
  public Keyring keyring() {
    return new Keyring(handle);
  }

  /**
   * Sets what receives the log lines of this cluster. Null returns them to {@linkplain
   * Seafoam#setLogger the logger of the process}. A slow logger does not delay the node: lines are
   * dropped and counted in {@link Stats#logLinesLost}.
   */
  public void setLogger(Consumer<LogLine> logger) {
    log.set(logger);
  }

  // Messages

  /**
   * Sends a payload to every other healthy member, and returns its label. Does not wait. Each
   * member receives a broadcast at most once, and later ones can overtake earlier ones.
   *
   * @throws SeafoamException {@code PAYLOAD_TOO_LARGE} beyond {@code max_broadcast_bytes}; {@code
   *     BUSY} if the queue is full
   */
  public String broadcast(byte[] bytes) {
    return C.clusterBroadcast(handle, bytes);
  }

  /** See {@link #broadcast(byte[])}. */
  public String broadcast(String text) {
    return broadcast(Arguments.utf8(text));
  }

  /** Sends a broadcast, and waits until each member has confirmed it or is gone, or the timeout. */
  public Receipt broadcastWithReceipt(byte[] bytes, Duration timeout) throws InterruptedException {
    var copy = bytes.clone();
    var millis = Arguments.millis(timeout);
    return Blocking.get(() -> Results.receipt(C.clusterBroadcastWithReceipt(handle, copy, millis)));
  }

  /** See {@link #broadcastWithReceipt}. */
  public CompletableFuture<Receipt> broadcastWithReceiptAsync(byte[] bytes, Duration timeout) {
    var copy = bytes.clone();
    return Blocking.getAsync(() -> broadcastWithReceipt(copy, timeout));
  }

  /**
   * Sends a payload of up to 64 KiB to one node, and waits until the node has it.
   *
   * @throws SeafoamException {@code TIMEOUT} after 5 s or if the node is gone, which may have
   *     received the message nevertheless; {@code UNKNOWN_NODE}, {@code PAYLOAD_TOO_LARGE}, {@code
   *     BUSY}
   */
  public void send(String node, byte[] bytes) throws InterruptedException {
    var copy = bytes.clone();
    Blocking.run(() -> C.clusterSend(handle, node, copy));
  }

  /** See {@link #send(String, byte[])}. */
  public void send(String node, String text) throws InterruptedException {
    send(node, Arguments.utf8(text));
  }

  /** See {@link #send(String, byte[])}. */
  public CompletableFuture<Void> sendAsync(String node, byte[] bytes) {
    var copy = bytes.clone();
    return Blocking.runAsync(() -> send(node, copy));
  }

  /**
   * Joins the group with this name: 1 to 64 letters, digits and {@code ._:/@-}.
   *
   * @throws SeafoamException {@code CONFLICT} if this node is in the group already; {@code BUSY} if
   *     the names of its groups take more than 200 bytes
   */
  public Group group(String name) {
    return joinGroup(name, false);
  }

  /**
   * Joins a group, and exchanges this program's state with the members that do the same: now, after
   * the network was cut, and once a minute. See {@link Handlers#onState}.
   */
  public Group groupWithState(String name) {
    return joinGroup(name, true);
  }

  /**
   * Joins a group only to send. This program never has to read: messages and requests for it are
   * dropped or refused, and no member waits for it.
   */
  public Group groupForSending(String name) {
    var joined = C.clusterGroupForSending(handle, name);
    return new Group(name, joined.group(), new Events(joined.events()), groups, log);
  }

  private Group joinGroup(String name, boolean sharesState) {
    var joined = C.clusterGroup(handle, name, sharesState);
    return new Group(name, joined.group(), new Events(joined.events()), groups, log);
  }

  // Events

  /** Subscribes to the events of these kinds that follow, or to all if no kind is given. */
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
    return new Events(C.clusterEvents(handle, options.kindBits(), capacity, options.initial()));
  }

  /** Returns a publisher that opens a subscription with these options for each subscriber. */
  public Flow.Publisher<Event> publisher(EventOptions options) {
    Objects.requireNonNull(options, "options");
    return new EventPublisher(() -> events(options));
  }

  /**
   * Calls a handler for each event of these kinds, or for all if no kind is given. The calls run
   * one after the other on a virtual thread of their own, and can make any call of this package.
   */
  public Registration onEvent(Handler<Event> handler, EventKind... kinds) {
    return callbacks.onEvents(this, handler, kinds);
  }

  /** Calls a handler at each change of a node's status, as {@link #onEvent} does. */
  public Registration onStatus(Handler<StatusEvent> handler) {
    Objects.requireNonNull(handler, "handler");
    return onEvent(event -> handler.handle((StatusEvent) event), EventKind.STATUS);
  }

  /** Calls a handler for each broadcast of another member, as {@link #onEvent} does. */
  public Registration onBroadcast(Handler<BroadcastEvent> handler) {
    Objects.requireNonNull(handler, "handler");
    return onEvent(event -> handler.handle((BroadcastEvent) event), EventKind.BROADCAST);
  }

  // Leadership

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

  /** Returns the leader that was last announced. It may have lost the lead since. */
  public Optional<Node> leader() {
    return Results.nodeIfAny(C.clusterLeader(handle));
  }

  /**
   * Gives up the lead, and waits until a majority of the lighthouses has confirmed it.
   *
   * @throws SeafoamException {@code NOT_LEADER}
   */
  public void resign() throws InterruptedException {
    Blocking.run(() -> C.clusterResign(handle));
  }

  /** See {@link #resign}. */
  public CompletableFuture<Void> resignAsync() {
    return Blocking.runAsync(this::resign);
  }

  /**
   * Hands the lead over to another node, and waits until that node leads.
   *
   * @throws SeafoamException {@code NOT_LEADER}, {@code UNKNOWN_NODE}; {@code INVALID_CONFIG} if
   *     the node is not eligible; {@code TIMEOUT} after 3 s, when this node no longer leads either
   */
  public void transferLeadership(String node) throws InterruptedException {
    Blocking.run(() -> C.clusterTransferLeadership(handle, node));
  }

  /** See {@link #transferLeadership}. */
  public CompletableFuture<Void> transferLeadershipAsync(String node) {
    return Blocking.runAsync(() -> transferLeadership(node));
  }

  /** Returns the state of the quorum, and the lighthouses (voters) that are missing. */
  public Validity validity() {
    return Results.validity(C.clusterValidity(handle));
  }

  /** Returns whether this side of a partition has a quorum of the lighthouses at this instant. */
  public boolean isValid() {
    return handle.test(C::clusterIsValid, false);
  }

  /** Returns the job with this name: 1 to 64 letters, digits and {@code ._:/@-}. */
  public Job job(String name) {
    var role = new Role(handle, Objects.requireNonNull(name, "name"), callbacks, log);
    role.lease(); // refuses a wrong name
    return new Job(role);
  }

  /**
   * Returns true to the first caller in the cluster that claims this name, and false to all others
   * for 35 days. A call that is interrupted can still win, although no caller gets true.
   *
   * @throws SeafoamException {@code TIMEOUT}, {@code BUSY}. The call has not won, and can be
   *     repeated
   */
  public boolean claim(String name, Duration timeout) throws InterruptedException {
    return claim(name, 0, timeout);
  }

  /** Claims a name for 1 s to 3650 days. See {@link #claim(String, Duration)}. */
  public boolean claim(String name, Duration remember, Duration timeout)
      throws InterruptedException {
    if (!remember.isPositive()) {
      throw Arguments.refused("remember", remember, "1 s to 3650 days");
    }
    return claim(name, Arguments.millis(remember), timeout);
  }

  private boolean claim(String name, long remember, Duration timeout) throws InterruptedException {
    var millis = Arguments.millis(timeout);
    return Blocking.get(() -> C.clusterClaim(handle, name, remember, millis));
  }

  /** See {@link #claim(String, Duration)}. */
  public CompletableFuture<Boolean> claimAsync(String name, Duration timeout) {
    return Blocking.getAsync(() -> claim(name, timeout));
  }

  /** See {@link #claim(String, Duration, Duration)}. */
  public CompletableFuture<Boolean> claimAsync(String name, Duration remember, Duration timeout) {
    return Blocking.getAsync(() -> claim(name, remember, timeout));
  }
}
