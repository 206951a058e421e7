package seafoam;

import java.lang.foreign.MemorySegment;
import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Supplier;
import java.util.stream.Stream;

/**
 * This program's membership in a group, such as the processes that run the same service.
 *
 * <p>Messages can have up to 64 MiB. Each member receives those of a sender in order, and none
 * twice. Call {@link #serve}, or read the {@link #events}: a program that does not read for too
 * long misses messages, and gets a {@link LaggedEvent}.
 *
 * <p>Asynchronous messages keep their order among each other: each one is sent when the previous
 * one has arrived. {@link #post(byte[])} is faster.
 */
public final class Group implements AutoCloseable {
  private final String name;
  private final Handle handle;
  private final Events events;
  private final Set<Handle> ofCluster;
  private final Log log;
  private final Outbox outbox = new Outbox();
  private final AtomicReference<Server> server = new AtomicReference<>();

  Group(String name, MemorySegment pointer, Events events, Set<Handle> ofCluster, Log log) {
    this.name = name;
    this.handle = new Handle(pointer, "the group " + name, C::groupFree);
    this.events = events;
    this.ofCluster = ofCluster;
    this.log = log;
    ofCluster.add(handle);
  }

  /** Returns the name of the group. */
  public String name() {
    return name;
  }

  /** Returns the members of the group, including this node, sorted by name. */
  public List<Node> members() {
    return Results.nodes(C.groupMembers(handle));
  }

  /** Returns the owner of a key among the members that read, by rendezvous hashing. */
  public Optional<Node> owner(byte[] key) {
    return Results.nodeIfAny(C.groupOwner(handle, key));
  }

  /** See {@link #owner(byte[])}. */
  public Optional<Node> owner(String key) {
    return owner(Arguments.utf8(key));
  }

  /**
   * Waits until the other members are found or it is clear that there are none and, if the group
   * shares state, until this program has it.
   */
  public void ready() throws InterruptedException {
    Blocking.forever(millis -> C.groupSettled(handle, millis));
  }

  /**
   * Waits as {@link #ready()} does.
   *
   * @throws SeafoamException {@code TIMEOUT}
   */
  public void ready(Duration timeout) throws InterruptedException {
    var millis = Arguments.millis(timeout);
    Blocking.run(() -> C.groupSettled(handle, millis));
  }

  /** See {@link #ready(Duration)}. */
  public CompletableFuture<Void> readyAsync(Duration timeout) {
    return Blocking.runAsync(() -> ready(timeout));
  }

  /** Waits until the group has this many members and, if it shares state, this program has it. */
  public void ready(int minMembers) throws InterruptedException {
    Blocking.forever(millis -> C.groupReady(handle, minMembers, millis));
  }

  /**
   * Waits as {@link #ready(int)} does.
   *
   * @throws SeafoamException {@code TIMEOUT}
   */
  public void ready(int minMembers, Duration timeout) throws InterruptedException {
    var millis = Arguments.millis(timeout);
    Blocking.run(() -> C.groupReady(handle, minMembers, millis));
  }

  /** See {@link #ready(int, Duration)}. */
  public CompletableFuture<Void> readyAsync(int minMembers, Duration timeout) {
    return Blocking.runAsync(() -> ready(minMembers, timeout));
  }

  // Sending

  /**
   * Sends a message to all other members, and waits until each has room for it or is gone. Waits
   * only 0.1 s for a member whose program does not read: the receipt names it as missing, and the
   * message still waits for it.
   *
   * @throws SeafoamException {@code PAYLOAD_TOO_LARGE}; {@code BUSY} if 64 MiB wait for a member
   */
  public Receipt publish(byte[] bytes) throws InterruptedException {
    return Blocking.get(publishing(bytes));
  }

  /** See {@link #publish(byte[])}. */
  public Receipt publish(String text) throws InterruptedException {
    return publish(Arguments.utf8(text));
  }

  /** Publishes a message, and waits up to the timeout even for a program that does not read. */
  public Receipt publish(byte[] bytes, Duration timeout) throws InterruptedException {
    return Blocking.get(publishing(bytes, timeout));
  }

  /** See {@link #publish(byte[])}. */
  public CompletableFuture<Receipt> publishAsync(byte[] bytes) {
    return outbox.add(publishing(bytes));
  }

  /** See {@link #publish(byte[], Duration)}. */
  public CompletableFuture<Receipt> publishAsync(byte[] bytes, Duration timeout) {
    return outbox.add(publishing(bytes, timeout));
  }

  private Supplier<Receipt> publishing(byte[] bytes) {
    var copy = bytes.clone();
    return () -> Results.receipt(C.groupPublish(handle, copy));
  }

  private Supplier<Receipt> publishing(byte[] bytes, Duration timeout) {
    var copy = bytes.clone();
    var millis = Arguments.millis(timeout);
    return () -> Results.receipt(C.groupPublishWithin(handle, copy, millis));
  }

  /**
   * Publishes a message to the members with these names, as {@link #publish(byte[])} does. This
   * node and names that are not members are skipped.
   */
  public Receipt publishTo(Collection<String> members, byte[] bytes) throws InterruptedException {
    return Blocking.get(publishingTo(members, bytes));
  }

  /** See {@link #publishTo(Collection, byte[])} and {@link #publish(byte[], Duration)}. */
  public Receipt publishTo(Collection<String> members, byte[] bytes, Duration timeout)
      throws InterruptedException {
    var names = List.copyOf(members);
    var copy = bytes.clone();
    var millis = Arguments.millis(timeout);
    return Blocking.get(() -> Results.receipt(C.groupPublishToWithin(handle, names, copy, millis)));
  }

  /** See {@link #publishTo(Collection, byte[])}. */
  public CompletableFuture<Receipt> publishToAsync(Collection<String> members, byte[] bytes) {
    return outbox.add(publishingTo(members, bytes));
  }

  private Supplier<Receipt> publishingTo(Collection<String> members, byte[] bytes) {
    var names = List.copyOf(members);
    var copy = bytes.clone();
    return () -> Results.receipt(C.groupPublishTo(handle, names, copy));
  }

  /** Sends a message as {@link #publishTo(Collection, byte[])} does, and does not wait. */
  public void postTo(Collection<String> members, byte[] bytes) {
    C.groupPostTo(handle, List.copyOf(members), bytes);
  }

  /** Sends a message as {@link #publish(byte[])} does, and does not wait. */
  public void post(byte[] bytes) {
    C.groupPost(handle, bytes);
  }

  /** See {@link #post(byte[])}. */
  public void post(String text) {
    post(Arguments.utf8(text));
  }

  /**
   * Sends a message to one member, and waits as {@link #publish(byte[])} does.
   *
   * @throws SeafoamException also {@code UNKNOWN_NODE}, and {@code TIMEOUT} if the member is gone
   */
  public void send(String node, byte[] bytes) throws InterruptedException {
    Blocking.get(sending(node, bytes));
  }

  /** See {@link #send(String, byte[])}. */
  public void send(String node, String text) throws InterruptedException {
    send(node, Arguments.utf8(text));
  }

  /**
   * Sends a message to one member, and waits until its program has room for it.
   *
   * @throws SeafoamException also {@code TIMEOUT}. The member can still get the message
   */
  public void send(String node, byte[] bytes, Duration timeout) throws InterruptedException {
    Blocking.get(sending(node, bytes, timeout));
  }

  /** See {@link #send(String, byte[])}. */
  public CompletableFuture<Void> sendAsync(String node, byte[] bytes) {
    return outbox.add(sending(node, bytes));
  }

  /** See {@link #send(String, byte[], Duration)}. */
  public CompletableFuture<Void> sendAsync(String node, byte[] bytes, Duration timeout) {
    return outbox.add(sending(node, bytes, timeout));
  }

  private Supplier<Void> sending(String node, byte[] bytes) {
    var copy = bytes.clone();
    return Blocking.returningNull(() -> C.groupSend(handle, node, copy));
  }

  private Supplier<Void> sending(String node, byte[] bytes, Duration timeout) {
    var copy = bytes.clone();
    var millis = Arguments.millis(timeout);
    return Blocking.returningNull(() -> C.groupSendWithin(handle, node, copy, millis));
  }

  /**
   * Sends a request to one member and returns its answer.
   *
   * @throws SeafoamException {@code NOT_AVAILABLE} if its program refused; {@code TIMEOUT} if it is
   *     gone or did not answer in time; {@code UNKNOWN_NODE}
   */
  public byte[] request(String node, byte[] bytes, Duration timeout) throws InterruptedException {
    var copy = bytes.clone();
    var millis = Arguments.millis(timeout);
    return Blocking.get(() -> Results.answer(C.groupRequest(handle, node, copy, millis)));
  }

  /** See {@link #request}. The request can overtake messages and other requests. */
  public CompletableFuture<byte[]> requestAsync(String node, byte[] bytes, Duration timeout) {
    var copy = bytes.clone();
    return Blocking.getAsync(() -> request(node, copy, timeout));
  }

  /**
   * Sends a request to all other members at once, and returns their answers as they arrive. The
   * answer of a member that is gone, refuses or does not answer in time has an error. An interrupt
   * ends the stream early, and stays set.
   */
  public Stream<AnswerEvent> ask(byte[] bytes, Duration timeout) {
    var answers = new Events(C.groupAsk(handle, bytes, Arguments.millis(timeout)));
    return answers.stream().filter(AnswerEvent.class::isInstance).map(AnswerEvent.class::cast);
  }

  /** Collects the answers of {@link #ask}. */
  public CompletableFuture<List<AnswerEvent>> askAsync(byte[] bytes, Duration timeout) {
    try {
      var answers = ask(bytes, timeout);
      return Blocking.getAsync(
          () -> {
            try (answers) {
              return answers.toList();
            }
          });
    } catch (SeafoamException refused) {
      return CompletableFuture.failedFuture(refused);
    }
  }

  // Receiving

  /**
   * Calls handlers for what arrives, until this program leaves the group or the cluster closes. The
   * group is closed afterwards.
   *
   * <p>The handlers run one after the other on a thread of their own. Only requests run on virtual
   * threads, and wait for an earlier handler no longer than 20 ms. A handler that throws costs only
   * its event: the exception is logged and counted in {@link Stats#groupFailures}, and the event is
   * {@linkplain #refuse refused}.
   *
   * @throws InterruptedException after an orderly end of 10 s at most: the program has left the
   *     group, handled what had arrived, and finished its answers
   * @throws CompletionException with the exception of a handler, after {@link Handlers#stopOnError}
   * @throws SeafoamException the reason if the cluster closed itself; {@code BUSY} if the group is
   *     served already
   */
  public void serve(Handlers handlers) throws InterruptedException {
    serve(reserve(handlers));
  }

  /** See {@link #serve}. A cancellation begins the orderly end, and {@link #close} awaits it. */
  public CompletableFuture<Void> serveAsync(Handlers handlers) {
    try {
      var reserved = reserve(handlers);
      return Blocking.runAsync(() -> serve(reserved));
    } catch (SeafoamException refused) {
      return CompletableFuture.failedFuture(refused);
    }
  }

  private Server reserve(Handlers handlers) {
    var next = new Server(this, handlers.copy(), log);
    if (!server.compareAndSet(null, next)) {
      throw new SeafoamException(ErrorCode.BUSY, "the group " + name + " is served already");
    }
    return next;
  }

  private void serve(Server reserved) throws InterruptedException {
    try {
      reserved.run();
    } finally {
      free();
      server.set(null);
      reserved.ended();
    }
  }

  /**
   * Returns the group's one subscription, for programs that do not call {@link #serve}. They must
   * {@linkplain #reply(long, byte[]) reply} to each request, state and work event.
   */
  public Events events() {
    return events;
  }

  /** Answers the request or state event with this id. */
  public void reply(long id, byte[] bytes) {
    C.groupReply(handle, id, bytes);
  }

  /** See {@link #reply(long, byte[])}. */
  public void reply(long id, String text) {
    reply(id, Arguments.utf8(text));
  }

  /** Replies without a payload. For a work event, confirms that work on removed keys has ended. */
  public void reply(long id) {
    reply(id, new byte[0]);
  }

  /**
   * Refuses a request, whose sender gets {@code NOT_AVAILABLE} with the reason. A refused exchange
   * of state is repeated later, and the keys of a refused work event go to other members.
   */
  public void refuse(long id, String reason) {
    C.groupRefuse(handle, id, reason);
  }

  /** Counts an event that this program could not handle, in {@link Stats#groupFailures}. */
  public void countFailure() {
    SeafoamException.ignoring(() -> C.groupCountFailure(handle), ErrorCode.CLOSED);
  }

  // Work

  /** Shares keys with the weight 1. See {@link #share(Collection, int)}. */
  public void share(Collection<String> keys) {
    share(keys, 1);
  }

  /**
   * Shares keys, such as feeds to poll, with the members that share the same keys. Each gets a part
   * in proportion to its weight, 1 to 100, and a {@link WorkEvent} reports it. A new list replaces
   * the earlier one. While the network is cut, both sides work on all keys.
   */
  public void share(Collection<String> keys, int weight) {
    C.groupShare(handle, List.copyOf(keys), Arguments.within("weight", weight, 1, 100));
  }

  /** Shares keys with the weight 1. See {@link #shareExclusively(Collection, int)}. */
  public void shareExclusively(Collection<String> keys) {
    shareExclusively(keys, 1);
  }

  /**
   * Shares keys so that at most one member works on each, also while the network is cut. Other
   * members get removed keys when {@link Handlers#onWork} has returned. Send the {@link #token}
   * with each write.
   *
   * @throws SeafoamException {@code NOT_AVAILABLE} if no node can lead; {@code CONFLICT} after
   *     {@link #share(Collection)}
   */
  public void shareExclusively(Collection<String> keys, int weight) {
    C.groupShareExclusively(handle, List.copyOf(keys), Arguments.within("weight", weight, 1, 100));
  }

  /**
   * Returns the fencing token of a key of exclusive work, or nothing if this program must not work
   * on the key now. Each later worker has a higher token. Tokens are below 2^53.
   */
  public OptionalLong token(String key) {
    return unlessZero(C.groupToken(handle, key));
  }

  /** Returns a token of 63 bits. {@link #token} is this number divided by 2048: do not mix them. */
  public OptionalLong fence(String key) {
    return unlessZero(C.groupFence(handle, key));
  }

  private static OptionalLong unlessZero(long number) {
    return number == 0 ? OptionalLong.empty() : OptionalLong.of(number);
  }

  // End

  /**
   * Leaves the group, and does not wait. The events end some tenths of a second later, and requests
   * can be answered until then. A last {@link WorkEvent} removes all keys.
   */
  public void leave() {
    SeafoamException.ignoring(() -> C.groupLeave(handle), ErrorCode.CLOSED);
  }

  /**
   * Leaves the group and releases it. If it is served, waits up to 10 s for the orderly end of
   * {@link #serve}, unless a handler makes this call. Otherwise, open requests are refused and
   * other members get this program's keys at once, so stop working on them first.
   */
  @Override
  public void close() {
    leave();
    var running = server.get();
    if (running == null) {
      free();
    } else {
      running.awaitEnd();
    }
  }

  private void free() {
    handle.close();
    ofCluster.remove(handle);
    events.close();
  }
}
