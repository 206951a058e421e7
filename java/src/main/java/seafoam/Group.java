package seafoam;

import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.Flow;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.LongFunction;
import java.util.function.LongSupplier;
import java.util.function.LongUnaryOperator;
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
  /** {@code SEAFOAM_SAME_WEIGHT}. */
  private static final int SAME_WEIGHT = 255;

  private final String name;
  private final Handle handle;
  private final Handle cluster;
  private final Duration workTimeout;
  private final Events events;
  private final Set<Group> ofCluster;
  private final NodeCache nodes;
  private final Recovery recovery;
  private final AtomicReference<Server> server;
  private final Map<String, String> headers;

  /** The handle that has joined the group. Its cluster knows only that one. */
  private final Group origin;

  Group(
      String name,
      long pointer,
      long events,
      Handle cluster,
      Set<Group> ofCluster,
      NodeCache nodes,
      Recovery recovery) {
    this.cluster = cluster;
    workTimeout = Cluster.workTimeout(cluster);
    this.name = name;
    this.handle = new Handle(pointer, "the group " + name, C::groupFree);
    this.events = new Events(events, recovery);
    this.nodes = nodes;
    this.ofCluster = ofCluster;
    this.recovery = recovery;
    server = new AtomicReference<>();
    headers = Map.of();
    origin = this;
    ofCluster.add(this);
  }

  private Group(Group origin, Map<String, String> headers) {
    this.origin = origin;
    this.headers = headers;
    cluster = origin.cluster;
    workTimeout = origin.workTimeout;
    name = origin.name;
    handle = origin.handle;
    events = origin.events;
    nodes = origin.nodes;
    ofCluster = origin.ofCluster;
    recovery = origin.recovery;
    server = origin.server;
  }

  /** Returns the name of the group. */
  public String name() {
    return name;
  }

  /** Returns the members of the group, including this node, sorted by name. */
  public List<Node> members() {
    return nodes.members(handle);
  }

  /**
   * Returns the group's member that owns a key.
   *
   * <p>Each member owns keys in proportion to its weight (see {@link #setWeight}). If members share
   * keys, the owner is the worker that {@link #share} chooses, even if this node shares nothing. A
   * key that no worker lists also gets one of the workers. Otherwise the owner is one of the
   * members that read. The time of a lookup does not grow with the group.
   *
   * <p>The result is empty if no member reads with a weight above 0, if all workers hang, or if
   * this node waits for its name or has not found its cluster yet.
   *
   * @throws SeafoamException {@code CONFLICT} if a member of the group shares keys exclusively.
   */
  public Optional<Node> owner(byte[] key) {
    var found = C.flatGroupOwnerId(handle, key);
    return nodes.found(found.id(), found.ageMillis(), () -> C.groupOwner(handle, key));
  }

  /** See {@link #owner(byte[])}. */
  public Optional<Node> owner(String key) {
    return owner(Arguments.utf8(key));
  }

  /**
   * Waits until the group has {@code minMembers} members, including this node.
   *
   * <p>If the group shares state and has other members, the call also waits until this application
   * has merged the state of one of those members. With a number below 2, it waits until this node
   * has found its cluster.
   *
   * <p>Before it returns, the call waits up to 1 s for the other members to learn that this node is
   * in the group. After it has returned, this node receives every message, or a {@link LaggedEvent}
   * reports that some are missing.
   *
   * @throws SeafoamException {@code TIMEOUT}, whose message gives the number of members.
   */
  public void ready(int minMembers, Duration timeout) throws InterruptedException {
    counting(minMembers, timeout).get();
  }

  /**
   * Waits until the other members are found or it is clear that there are none and, if the group
   * shares state, until this program has it.
   */
  public void ready() throws InterruptedException {
    settling(Arguments.LONGEST).get();
  }

  /**
   * Waits as {@link #ready()} does.
   *
   * @throws SeafoamException {@code TIMEOUT}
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
    return Call.of(() -> C.groupSettledAsync(handle, Arguments.millis(timeout)));
  }

  /** Waits as {@link #ready(int, Duration)} does, without a limit. */
  public void ready(int minMembers) throws InterruptedException {
    counting(minMembers, Arguments.LONGEST).get();
  }

  /** See {@link #ready(int, Duration)}. */
  public CompletableFuture<Void> readyAsync(int minMembers, Duration timeout) {
    return counting(minMembers, timeout).async();
  }

  private Call<Void> counting(int minMembers, Duration timeout) {
    return Call.of(() -> C.groupReadyAsync(handle, minMembers, Arguments.millis(timeout)));
  }

  // Sending

  /**
   * Returns another handle of this membership, which adds headers to all that it sends.
   *
   * <p>The headers replace those of this handle. A name has 1 to 255 of the characters that HTTP
   * allows, and a value is any text without NUL. Together they have at most 16 KiB.
   */
  public Group withHeaders(Map<String, String> headers) {
    return new Group(origin, SortedCopy.of(headers));
  }

  /** Returns the pointer of the call, or 0 if nothing is awaited. */
  private long submit(Target to, byte[] bytes, int awaited, long millis) {
    var message = new Frame.Message(bytes, headers);
    return C.groupSubmit(handle, message, to.kind(), to.names(), awaited, millis);
  }

  /** Sends a request whose responses arrive as events, and returns the pointer of those. */
  private long open(Target to, byte[] bytes, int awaited, long millis) {
    var call = submit(to, bytes, awaited, millis);
    try {
      return C.callFinishEvents(call);
    } finally {
      C.callFree(call);
    }
  }

  /**
   * Sends up to 64 MiB to all other members, in order, and returns a receipt.
   *
   * <p>The call applies backpressure: it completes when each member has queued the message for its
   * application, or has died or left. The call waits only 0.1 s for a member whose application is
   * not reading its messages, and 4 s for a member that this node cannot reach. The receipt lists
   * such a member as missing, and the message stays queued for that member.
   *
   * <p>The messages and requests of a new node wait, in order, until it has found its cluster.
   *
   * @throws SeafoamException {@code TIMEOUT} if the call waits for that until its timeout, or for
   *     30 s if it has none; {@code PAYLOAD_TOO_LARGE}; {@code BUSY} if the send queue for a member
   *     is full (64 MiB). Nothing was sent in these cases.
   */
  public Receipt publish(byte[] bytes) throws InterruptedException {
    return publishing(() -> Target.ALL, bytes, Arguments.FOREVER).to(Window.ANY_MEMBER).get();
  }

  /** See {@link #publish(byte[])}. */
  public Receipt publish(String text) throws InterruptedException {
    return publish(Arguments.utf8(text));
  }

  /** Publishes a message, and waits up to the timeout even for a program that does not read. */
  public Receipt publish(byte[] bytes, Duration timeout) throws InterruptedException {
    return publishing(() -> Target.ALL, bytes, Arguments.millis(timeout))
        .to(Window.ANY_MEMBER)
        .get();
  }

  /** See {@link #publish(byte[])}. */
  public CompletableFuture<Receipt> publishAsync(byte[] bytes) {
    return inOrder(publishing(() -> Target.ALL, bytes.clone(), Arguments.FOREVER), bytes);
  }

  /** See {@link #publish(byte[], Duration)}. */
  public CompletableFuture<Receipt> publishAsync(byte[] bytes, Duration timeout) {
    return inOrder(publishing(() -> Target.ALL, bytes.clone(), Arguments.millis(timeout)), bytes);
  }

  /**
   * Keeps the asynchronous messages of this group in order, with about 4 MiB of them in progress.
   */
  private <T> CompletableFuture<T> inOrder(Call<T> message, byte[] bytes) {
    return message.inWindow(origin, 1 + bytes.length / 4096).async();
  }

  /** The target is made in the call, so that a future gets its error. */
  private Call<Receipt> publishing(Supplier<Target> to, byte[] bytes, long millis) {
    return Call.of(() -> submit(to.get(), bytes, Layout.AWAIT_RECEIPT, millis), Results::receipt);
  }

  /**
   * Sends a message as {@link #publish} does, but only to some members.
   *
   * <p>Specify the members by name or address. The call skips this node, and any name that does not
   * belong to a member of the group. With an empty list, it sends nothing.
   *
   * @throws SeafoamException the same as {@link #publish}.
   */
  public Receipt publishTo(Collection<String> members, byte[] bytes) throws InterruptedException {
    return publishingTo(members, bytes, Arguments.FOREVER).to(Window.ANY_MEMBER).get();
  }

  /** See {@link #publishTo(Collection, byte[])} and {@link #publish(byte[], Duration)}. */
  public Receipt publishTo(Collection<String> members, byte[] bytes, Duration timeout)
      throws InterruptedException {
    return publishingTo(members, bytes, Arguments.millis(timeout)).to(Window.ANY_MEMBER).get();
  }

  /** See {@link #publishTo(Collection, byte[])}. */
  public CompletableFuture<Receipt> publishToAsync(Collection<String> members, byte[] bytes) {
    return inOrder(publishingTo(members, bytes.clone(), Arguments.FOREVER), bytes);
  }

  /** See {@link #publishTo(Collection, byte[], Duration)}. */
  public CompletableFuture<Receipt> publishToAsync(
      Collection<String> members, byte[] bytes, Duration timeout) {
    return inOrder(publishingTo(members, bytes.clone(), Arguments.millis(timeout)), bytes);
  }

  private Call<Receipt> publishingTo(Collection<String> members, byte[] bytes, long millis) {
    var to = Target.members(List.copyOf(members));
    return publishing(() -> to, bytes, millis);
  }

  /**
   * Sends a message as {@link #publishTo} does, without waiting.
   *
   * @throws SeafoamException the same as {@link #publish}.
   */
  public void postTo(Collection<String> members, byte[] bytes) {
    submit(Target.members(List.copyOf(members)), bytes, Layout.AWAIT_NOTHING, 0);
  }

  /**
   * Sends a message as {@link #publish} does, without waiting.
   *
   * @throws SeafoamException the same as {@link #publish}.
   */
  public void post(byte[] bytes) {
    submit(Target.ALL, bytes, Layout.AWAIT_NOTHING, 0);
  }

  /** See {@link #post(byte[])}. */
  public void post(String text) {
    post(Arguments.utf8(text));
  }

  /**
   * Sends up to 64 MiB to one member, in order.
   *
   * <p>The call applies backpressure: it completes when the member has queued the message for its
   * application. If that application is not reading its messages, the call waits only 0.1 s, and
   * the message stays queued for the member.
   *
   * <p>The argument {@code node} is a name or an address.
   *
   * @throws SeafoamException {@code UNKNOWN_NODE} if the node is not a member of the group; {@code
   *     TIMEOUT} if the member has died or left; {@code TIMEOUT} if this node cannot reach the
   *     member for 10 s (the message can still arrive later); {@code NOT_AVAILABLE} if the member
   *     has joined the group only to send; {@code PAYLOAD_TOO_LARGE}; {@code BUSY} if the send
   *     queue for the member is full (64 MiB).
   */
  public void send(String node, byte[] bytes) throws InterruptedException {
    sending(node, bytes, Arguments.FOREVER).to(node).get();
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
    sending(node, bytes, Arguments.millis(timeout)).to(node).get();
  }

  /** See {@link #send(String, byte[])}. */
  public CompletableFuture<Void> sendAsync(String node, byte[] bytes) {
    return inOrder(sending(node, bytes.clone(), Arguments.FOREVER), bytes);
  }

  /** See {@link #send(String, byte[], Duration)}. */
  public CompletableFuture<Void> sendAsync(String node, byte[] bytes, Duration timeout) {
    return inOrder(sending(node, bytes.clone(), Arguments.millis(timeout)), bytes);
  }

  private Call<Void> sending(String node, byte[] bytes, long millis) {
    return Call.of(() -> submit(Target.member(node), bytes, Layout.AWAIT_RECEIPT, millis));
  }

  /**
   * Sends a request to one member and returns its response.
   *
   * <p>A node can send a request to itself, for example when it is the owner of the key that the
   * request is about.
   *
   * <p>The argument {@code node} is a name or an address.
   *
   * @throws SeafoamException {@code TIMEOUT} if the member has died, has left, is unreachable or
   *     did not respond in time; {@code NOT_AVAILABLE} if the member's application rejected the
   *     request; {@code BUSY} if 16,384 requests to the member are still unanswered, or if the
   *     member is at the limit of {@link #setMaxRequests}; those of {@link #send}.
   */
  public byte[] request(String node, byte[] bytes, Duration timeout) throws InterruptedException {
    return requesting(node, bytes, timeout, Results::answer).get();
  }

  /** See {@link #request}. The request can overtake messages and other requests. */
  public CompletableFuture<byte[]> requestAsync(String node, byte[] bytes, Duration timeout) {
    return requesting(node, bytes.clone(), timeout, Results::answer).async();
  }

  /**
   * Sends a request as {@link #request} does, and returns the whole {@link AnswerEvent} with its
   * headers.
   *
   * <p>The argument {@code node} is a name or an address.
   *
   * @throws SeafoamException the same as {@link #request}.
   */
  public AnswerEvent requestEvent(String node, byte[] bytes, Duration timeout)
      throws InterruptedException {
    return requesting(node, bytes, timeout, Results::answerEvent).get();
  }

  /** See {@link #requestEvent}. */
  public CompletableFuture<AnswerEvent> requestEventAsync(
      String node, byte[] bytes, Duration timeout) {
    return requesting(node, bytes.clone(), timeout, Results::answerEvent).async();
  }

  private <T> Call<T> requesting(
      String node, byte[] bytes, Duration timeout, LongFunction<T> finish) {
    return requesting(
        node,
        timeout,
        left -> submit(Target.member(node), bytes, Layout.AWAIT_ANSWER, left),
        finish);
  }

  /** Passes {@code start} the milliseconds that are left when the request has its turn. */
  private static <T> Call<T> requesting(
      String to, Duration timeout, LongUnaryOperator start, LongFunction<T> finish) {
    var millis = Arguments.millis(timeout);
    var begin = System.nanoTime();
    LongSupplier left = () -> Math.max(0, millis - (System.nanoTime() - begin) / 1_000_000);
    var text = "the call to %s was not sent within %d ms, because too many others are waiting";
    return Call.of(() -> start.applyAsLong(left.getAsLong()), finish)
        .to(to)
        .within(millis, true, () -> text.formatted(to, millis));
  }

  /**
   * Sends a request to one member, and yields the parts of its response.
   *
   * <p>The parts arrive in order, while the member's handler is still running. That handler waits
   * while 1 MiB is unread. If it sends no parts, its response is the only one, unless that is
   * empty. The timeout covers the whole stream.
   *
   * <p>A stream ends without an error only if it is complete. Otherwise the error follows the parts
   * that have arrived.
   *
   * <p>The argument {@code node} is a name or an address.
   *
   * <p>Note: The timeout covers the whole stream. Close the stream, which cancels the request
   * unless it is complete. Reading throws if the response is broken. An interrupt cancels the
   * request, gives {@code CLOSED}, and stays set.
   *
   * @throws SeafoamException the same as {@link #request}.
   */
  public Stream<byte[]> stream(String node, byte[] bytes, Duration timeout) {
    return parts(node, bytes, Arguments.millis(timeout)).stream();
  }

  /** See {@link #stream}. Each subscription sends the request, and can cancel it. */
  public Flow.Publisher<byte[]> streamAsync(String node, byte[] bytes, Duration timeout) {
    Objects.requireNonNull(node, "node");
    var copy = bytes.clone();
    var millis = Arguments.millis(timeout);
    return new PullPublisher<>(() -> parts(node, copy, millis));
  }

  private Responses<byte[]> parts(String node, byte[] bytes, long millis) {
    var parts = new Events(open(Target.member(node), bytes, Layout.AWAIT_PARTS, millis), recovery);
    return new Responses<>(parts, AnswerEvent::bytes);
  }

  /**
   * Sends a request to all other members, and yields their responses.
   *
   * <p>The call yields one {@link AnswerEvent} for each member. That event contains an error if the
   * member dies, leaves, rejects the request, or does not respond in time.
   *
   * <p>The call ends without an error only if each member has its event.
   *
   * <p>Note: An interrupt ends the stream with {@code CLOSED}, and stays set.
   *
   * @throws SeafoamException {@code TIMEOUT} if this node has not found its cluster in time; {@code
   *     PAYLOAD_TOO_LARGE}, {@code BUSY}.
   */
  public Stream<AnswerEvent> ask(byte[] bytes, Duration timeout) {
    return ask(Target.ALL, bytes, timeout);
  }

  private Stream<AnswerEvent> ask(Target to, byte[] bytes, Duration timeout) {
    var answers = open(to, bytes, Layout.AWAIT_ANSWERS, Arguments.millis(timeout));
    return new Responses<>(new Events(answers, recovery), answer -> answer).stream();
  }

  /** Collects the answers of {@link #ask}. */
  public CompletableFuture<List<AnswerEvent>> askAsync(byte[] bytes, Duration timeout) {
    return askAsync(() -> Target.ALL, bytes, timeout);
  }

  private CompletableFuture<List<AnswerEvent>> askAsync(
      Supplier<Target> to, byte[] bytes, Duration timeout) {
    try {
      var answers = open(to.get(), bytes, Layout.AWAIT_ANSWERS, Arguments.millis(timeout));
      return new EventQueue(answers).collect(AnswerEvent.class, recovery);
    } catch (SeafoamException refused) {
      return CompletableFuture.failedFuture(refused);
    }
  }

  // Subjects

  /**
   * Subscribes to the messages and requests that other members send to a subject.
   *
   * <p>A subject has 1 to 16 tokens separated by dots, such as {@code room.42}, with at most 255
   * bytes and no whitespace. The wildcard token {@code *} matches one token, and {@code >} as the
   * last token matches one or more tokens. A message arrives once, as a {@link
   * SubjectMessageEvent}, even if several subscriptions match it. Subscribing twice changes
   * nothing.
   *
   * <p>Once the call has completed, this node receives the matching messages that any healthy
   * member sends afterwards. A new process must first wait for {@link #ready} to get this
   * guarantee. The call does not wait for a member that has been suspected for 1 s or has
   * acknowledged nothing for 5 s. If this node may have missed a message from such a member as a
   * result, it receives a {@link LaggedEvent}.
   *
   * <p>Note: An interrupt or a cancellation ends only the wait. The subscription stays.
   *
   * @throws SeafoamException {@code INVALID_CONFIG} for an invalid subject; {@code CONFLICT} if
   *     this application has joined the group only to send; {@code BUSY} if there would be more
   *     than 1,000,000 subscriptions, or more than 64 different arrangements of wildcards ({@code
   *     a.*} and {@code b.*} have the same arrangement).
   */
  public void subscribe(String subject) throws InterruptedException {
    subscribing(subject).get();
  }

  /**
   * See {@link #subscribe}. It never waits in the queue of calls, so a later {@link #unsubscribe}
   * cannot overtake it.
   */
  public CompletableFuture<Void> subscribeAsync(String subject) {
    return subscribing(subject).async();
  }

  private Call<Void> subscribing(String subject) {
    return Call.of(() -> C.groupSubscribeAsync(handle, subject));
  }

  /**
   * Removes the subscription that was made with exactly this subject, if there is one.
   *
   * <p>Events that are already queued still arrive.
   *
   * @throws SeafoamException {@code INVALID_CONFIG} for an invalid subject.
   */
  public void unsubscribe(String subject) {
    C.groupUnsubscribe(handle, subject);
  }

  /**
   * Sends a message as {@link #publish} does, but only to the other members that have subscribed to
   * a subject.
   *
   * <p>It is not an error if the subject has no subscribers. Besides the subscribers, the receipt
   * can list members whose subscriptions this node did not know yet.
   *
   * @throws SeafoamException {@code INVALID_CONFIG} for an invalid subject, or one with a wildcard;
   *     those of {@link #publish}.
   */
  public Receipt publishSubject(String subject, byte[] bytes) throws InterruptedException {
    return publishing(() -> Target.subject(subject), bytes, Arguments.FOREVER)
        .to(Window.ANY_MEMBER)
        .get();
  }

  /** See {@link #publishSubject(String, byte[])}. */
  public Receipt publishSubject(String subject, String text) throws InterruptedException {
    return publishSubject(subject, Arguments.utf8(text));
  }

  /** See {@link #publishSubject(String, byte[])} and {@link #publish(byte[], Duration)}. */
  public Receipt publishSubject(String subject, byte[] bytes, Duration timeout)
      throws InterruptedException {
    return publishing(() -> Target.subject(subject), bytes, Arguments.millis(timeout))
        .to(Window.ANY_MEMBER)
        .get();
  }

  /** See {@link #publishSubject(String, byte[])}. */
  public CompletableFuture<Receipt> publishSubjectAsync(String subject, byte[] bytes) {
    return inOrder(
        publishing(() -> Target.subject(subject), bytes.clone(), Arguments.FOREVER), bytes);
  }

  /** See {@link #publishSubject(String, byte[], Duration)}. */
  public CompletableFuture<Receipt> publishSubjectAsync(
      String subject, byte[] bytes, Duration timeout) {
    return inOrder(
        publishing(() -> Target.subject(subject), bytes.clone(), Arguments.millis(timeout)), bytes);
  }

  /**
   * Sends a message as {@link #publishSubject} does, without waiting.
   *
   * @throws SeafoamException the same as {@link #publishSubject}.
   */
  public void postSubject(String subject, byte[] bytes) {
    submit(Target.subject(subject), bytes, Layout.AWAIT_NOTHING, 0);
  }

  /** See {@link #postSubject(String, byte[])}. */
  public void postSubject(String subject, String text) {
    postSubject(subject, Arguments.utf8(text));
  }

  /**
   * Sends a request to one other subscriber of a subject, and returns its response.
   *
   * <p>The request goes to the healthy subscriber that has the fewest unanswered requests from this
   * node, and arrives there as a {@link SubjectRequestEvent}. A request that fails is not retried.
   *
   * @throws SeafoamException {@code NOT_AVAILABLE}, immediately, if there is no subscriber; {@code
   *     NOT_AVAILABLE} if the subscriber rejected the request; {@code TIMEOUT} if the subscriber
   *     has died or did not respond in time; {@code INVALID_CONFIG} for an invalid subject, or one
   *     with a wildcard; {@code PAYLOAD_TOO_LARGE}, {@code BUSY}.
   */
  public byte[] requestSubject(String subject, byte[] bytes, Duration timeout)
      throws InterruptedException {
    return requestingSubject(subject, bytes, timeout, Results::answer).get();
  }

  /** See {@link #requestSubject}. The request can overtake messages and other requests. */
  public CompletableFuture<byte[]> requestSubjectAsync(
      String subject, byte[] bytes, Duration timeout) {
    return requestingSubject(subject, bytes.clone(), timeout, Results::answer).async();
  }

  /**
   * Sends a request as {@link #requestSubject} does, and returns the whole {@link AnswerEvent}.
   *
   * @throws SeafoamException the same as {@link #requestSubject}.
   */
  public AnswerEvent requestSubjectEvent(String subject, byte[] bytes, Duration timeout)
      throws InterruptedException {
    return requestingSubject(subject, bytes, timeout, Results::answerEvent).get();
  }

  /** See {@link #requestSubjectEvent}. */
  public CompletableFuture<AnswerEvent> requestSubjectEventAsync(
      String subject, byte[] bytes, Duration timeout) {
    return requestingSubject(subject, bytes.clone(), timeout, Results::answerEvent).async();
  }

  /**
   * Sends a request as {@link #ask} does, but only to the other members that have subscribed to a
   * subject.
   *
   * <p>It is not an error if the subject has no subscribers. A member whose subscriptions do not
   * arrive in time is asked too.
   *
   * @throws SeafoamException {@code INVALID_CONFIG} for an invalid subject, or one with a wildcard;
   *     those of {@link #ask}.
   */
  public Stream<AnswerEvent> askSubject(String subject, byte[] bytes, Duration timeout) {
    return ask(Target.subject(subject), bytes, timeout);
  }

  /** See {@link #askSubject}. */
  public CompletableFuture<List<AnswerEvent>> askSubjectAsync(
      String subject, byte[] bytes, Duration timeout) {
    return askAsync(() -> Target.subject(subject), bytes, timeout);
  }

  private <T> Call<T> requestingSubject(
      String subject, byte[] bytes, Duration timeout, LongFunction<T> finish) {
    var to = "the subject " + Objects.requireNonNull(subject, "subject");
    return requesting(
        to,
        timeout,
        left -> submit(Target.subject(subject), bytes, Layout.AWAIT_ANSWER, left),
        finish);
  }

  // Presence

  /**
   * Adds a presence entry of this node under a subject, or replaces its value.
   *
   * <p>The entry vanishes when this node leaves the group or dies. If it has vanished because of a
   * network partition, it returns when the partition heals. The call waits for the other members as
   * {@link #subscribe} does.
   *
   * <p>Note: An interrupt or a cancellation ends only the wait. The entry stays.
   *
   * @throws SeafoamException {@code INVALID_CONFIG} for an invalid subject, or for a key that is
   *     empty, contains control characters or is longer than 255 bytes; {@code PAYLOAD_TOO_LARGE}
   *     for a value of more than 1024 bytes; {@code BUSY} if this node would have more than 100,000
   *     entries.
   */
  public void announce(String subject, String key, byte[] value) throws InterruptedException {
    announcing(subject, key, value).get();
  }

  /** See {@link #announce(String, String, byte[])}. */
  public void announce(String subject, String key, String text) throws InterruptedException {
    announce(subject, key, Arguments.utf8(text));
  }

  /**
   * See {@link #announce(String, String, byte[])}. It never waits in the queue of calls, so a later
   * {@link #withdraw} cannot overtake it.
   */
  public CompletableFuture<Void> announceAsync(String subject, String key, byte[] value) {
    return announcing(subject, key, value).async();
  }

  /** The call has no window, because a later {@link #withdraw} must not overtake it. */
  private Call<Void> announcing(String subject, String key, byte[] value) {
    return Call.of(() -> C.groupAnnounceAsync(handle, subject, key, value));
  }

  /**
   * Removes a presence entry of this node, if it exists.
   *
   * @throws SeafoamException {@code INVALID_CONFIG} for an invalid subject or key.
   */
  public void withdraw(String subject, String key) {
    C.groupWithdraw(handle, subject, key);
  }

  /**
   * Returns the presence entries of all members under a subject, which can have wildcards.
   *
   * <p>The result includes this node's own entries, and is sorted by subject, key and node name.
   * The call has to wait only if the entries of a new member are still arriving.
   *
   * @throws SeafoamException {@code INVALID_CONFIG} for an invalid subject.
   */
  public List<PresenceEntry> presence(String subject) throws InterruptedException {
    return listing(subject).get();
  }

  /** See {@link #presence}. */
  public CompletableFuture<List<PresenceEntry>> presenceAsync(String subject) {
    return listing(subject).async();
  }

  private Call<List<PresenceEntry>> listing(String subject) {
    return Call.of(() -> C.groupPresenceAsync(handle, subject), Results::presence);
  }

  /**
   * Reports the presence entries under a subject, which can have wildcards, as events.
   *
   * <p>The application first receives a {@link PresenceEvent} for each existing entry that it was
   * not already watching. After that, it receives such events when entries change. If an entry
   * changes several times in quick succession, the changes can arrive as one event.
   *
   * @throws SeafoamException {@code INVALID_CONFIG} for an invalid subject; {@code CONFLICT} if
   *     this application has joined the group only to send; {@code BUSY} if the watches would
   *     exceed the limits that {@link #subscribe} has for subscriptions.
   */
  public void watchPresence(String subject) {
    C.groupWatchPresence(handle, subject);
  }

  /**
   * Removes the watch that was made with exactly this subject, if there is one.
   *
   * @throws SeafoamException {@code INVALID_CONFIG} for an invalid subject.
   */
  public void unwatchPresence(String subject) {
    C.groupUnwatchPresence(handle, subject);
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
   * @throws InterruptedException after an orderly end: the program has left the group, handled what
   *     had arrived, and finished its answers. As after {@code leave}, open requests have {@code
   *     work_timeout_millis}, and the work on exclusive keys has no limit to stop.
   * @throws CompletionException with the exception of a handler, after {@link Handlers#stopOnError}
   * @throws SeafoamException the reason if the cluster closed itself; {@code BUSY} if the group is
   *     served already
   */
  public void serve(Handlers handlers) throws InterruptedException {
    var reserved = reserve(handlers);
    // Handlers that compute on all carriers must still get their cancellations.
    Blocking.runOnPlatformThread("seafoam-group", () -> serve(reserved));
  }

  /** See {@link #serve}. A cancellation begins the orderly end, and {@link #close} awaits it. */
  public CompletableFuture<Void> serveAsync(Handlers handlers) {
    try {
      var reserved = reserve(handlers);
      return Blocking.runAsync(Threads.platform("seafoam-group"), () -> serve(reserved));
    } catch (SeafoamException refused) {
      return CompletableFuture.failedFuture(refused);
    }
  }

  private Server reserve(Handlers handlers) {
    var next = new Server(cluster, handle, handlers.copy(), recovery);
    if (!server.compareAndSet(null, next)) {
      throw new SeafoamException(ErrorCode.BUSY, "the group " + name + " is served already");
    }
    return next;
  }

  private void serve(Server reserved) throws InterruptedException {
    if (!handle.tryAcquire()) {
      server.set(null);
      return; // the group has ended
    }
    reserved.run(
        events,
        () -> {
          free();
          server.set(null);
          handle.release();
        });
  }

  /**
   * Returns the group's one subscription, for programs that do not call {@link #serve}. They must
   * {@linkplain #reply(long, byte[]) reply} to each request, state and work event.
   */
  public Events events() {
    return events;
  }

  /**
   * Replies to a request or to an exchange of state.
   *
   * <p>{@code id} is the id of the {@link RequestEvent}, the {@link SubjectRequestEvent} or the
   * {@link StateEvent} that you reply to. The call does nothing if the application has replied
   * already, or if the other member is gone.
   *
   * <p>If you use {@link #shareExclusively}, also make this call when a {@link WorkEvent} removes
   * keys. Pass the id of that event and an empty payload, to confirm that this application has
   * stopped working on the removed keys.
   *
   * @throws SeafoamException {@code PAYLOAD_TOO_LARGE}; {@code BUSY} if 64 MiB of responses are
   *     queued for that member.
   */
  public void reply(long id, byte[] bytes) {
    C.groupReplyMessage(handle, id, new Frame.Message(bytes, headers));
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
   * Rejects a request, an exchange of state, or work.
   *
   * <p>If you reject a request, its sender gets the error {@code NOT_AVAILABLE} with the reason
   * that you pass. If you reject an exchange of state, the exchange is retried later.
   *
   * <p>If you pass the id of a {@link WorkEvent}, the application gives up all its keys of work.
   * Another {@link WorkEvent} then removes these keys, and other members get them. The application
   * can get keys again after a pause of 5 s. That pause doubles with each further rejection, up to
   * a minute.
   */
  public void refuse(long id, String reason) {
    C.groupRefuse(handle, id, reason);
  }

  /**
   * Counts an event that this application could not handle.
   *
   * <p>The call adds one to the statistic {@link Stats#groupFailures}.
   */
  public void countFailure() {
    SeafoamException.ignoring(() -> C.groupCountFailure(handle), ErrorCode.CLOSED);
  }

  // Work

  /**
   * Returns the first {@code count} owners of a key, spread over datacenters.
   *
   * <p>The first is the member that {@link #owner} returns. Each further one is from a datacenter
   * that has the fewest so far. The list is shorter if there are not enough members, and empty if
   * the key has no owner.
   *
   * <p>With {@code nearestFirst}, the same members are sorted for reading a copy: this node, then
   * its datacenter, then the others. Suspected members come last.
   *
   * @throws SeafoamException {@code CONFLICT} if a member of the group shares keys exclusively.
   */
  public List<Node> owners(byte[] key, int count, boolean nearestFirst) {
    var most = Arguments.notNegative("count", count);
    return Results.nodes(C.groupOwners(handle, key, most, nearestFirst));
  }

  /** See {@link #owners(byte[], int, boolean)}. */
  public List<Node> owners(String key, int count, boolean nearestFirst) {
    return owners(Arguments.utf8(key), count, nearestFirst);
  }

  /** Returns up to {@code count} owners of a key, beginning with its {@link #owner(String)}. */
  public List<Node> owners(String key, int count) {
    return owners(key, count, false);
  }

  /**
   * Changes the weight of this node in the group.
   *
   * <p>The weight is a number from 0 to 100, and is 1 by default. The node gets keys in proportion
   * to it, from {@link #owner}, {@link #owners}, {@link #share} and {@link #shareExclusively}
   * alike. With 0, it still sends and receives, but owns nothing, as a gateway or a worker that
   * drains. Only keys that this node gains or loses move.
   *
   * @throws SeafoamException {@code INVALID_CONFIG} for a weight above 100; {@code CONFLICT} if
   *     this node has joined the group only to send.
   */
  public void setWeight(int weight) {
    C.groupSetWeight(handle, checkedWeight(weight));
  }

  /**
   * Limits the number of requests that this application has open in the group.
   *
   * <p>A request counts from its arrival until its handler has ended, or until the reply. At the
   * limit, the callers of further requests get {@code BUSY} immediately, and can safely try another
   * member. With 0, which is the default, there is no such limit, and requests wait for a free
   * handler.
   */
  public void setMaxRequests(int count) {
    C.groupSetMaxRequests(handle, Arguments.within("count", count, 0, Integer.MAX_VALUE));
  }

  /**
   * Changes how often this application exchanges its state with a random member.
   *
   * <p>The default is one minute. Members also exchange their state when one joins or leaves, and
   * after a partition.
   *
   * @throws SeafoamException {@code INVALID_CONFIG} for an interval below 0.1 s or above 24 h;
   *     {@code CONFLICT} if this application shares no state in the group.
   */
  public void setStateInterval(Duration interval) {
    C.groupSetStateInterval(handle, Arguments.millis(interval));
  }

  static int checkedWeight(int weight) {
    return Arguments.within("weight", weight, 0, 100);
  }

  /**
   * Divides keys of work among the members that list them.
   *
   * <p>A {@link WorkEvent} reports the keys that this application gains and loses. Each member gets
   * a number of keys in proportion to its weight. A weight that you pass has the effect of {@link
   * #setWeight}. The application gets its first keys after one second, which gives the node time to
   * find the other members. When a member joins or leaves, the only keys that move are those that
   * this member gains or loses. During a network partition, both sides work on all keys, so the
   * work must do no harm if it is done twice.
   *
   * <p>An application that reads no events of the group for {@code work_timeout_millis} loses its
   * keys, and gets them back when it reads again.
   *
   * <p>Each call replaces the list of keys from the previous call. With an empty list, this
   * application gives up all its keys.
   *
   * <p>Note: This node keeps its weight.
   *
   * @throws SeafoamException {@code INVALID_CONFIG} for more than 100,000 keys, for a weight that
   *     is not accepted, or for a key that is empty, has more than one line or is longer than 1024
   *     bytes.
   */
  public void share(Collection<String> keys) {
    C.groupShare(handle, List.copyOf(keys), SAME_WEIGHT);
  }

  /**
   * Shares keys, such as feeds to poll, with the members that share the same keys. Each gets a part
   * in proportion to its weight, 0 to 100, and a {@link WorkEvent} reports it. A new list replaces
   * the earlier one. While the network is cut, both sides work on all keys.
   */
  public void share(Collection<String> keys, int weight) {
    C.groupShare(handle, List.copyOf(keys), checkedWeight(weight));
  }

  /**
   * Divides keys so that at most one member works on each, even in a partition.
   *
   * <p>The leader of the cluster assigns the keys, so this call needs an arbiter or voters, unless
   * all nodes run on one machine.
   *
   * <p>A {@link WorkEvent} reports the keys that this application gains and loses. Other members
   * get the lost keys when this application confirms with {@link #reply} that it has stopped
   * working on them. If a member crashes or becomes unreachable in a cluster with an arbiter, its
   * keys move within one lease ({@code leader_lease_millis}). With voters and the default lease,
   * the keys of such a member move after 7 s, or after 10 s if it also led the cluster. Send the
   * result of {@link #token} with each write, so that your database can reject late writes.
   *
   * <p>Each call replaces the list of keys from the previous call. With an empty list, this
   * application gives up all its keys. When the application leaves, a last {@link WorkEvent}
   * removes all of its keys, and they move to other members when the application has replied to
   * that event. Do not free or drop the group object until the work has stopped.
   *
   * <p>Note: This node keeps its weight. {@link #serve} confirms when {@link Handlers#onWork} has
   * returned.
   *
   * @throws SeafoamException {@code NOT_VALID} if this node listens on loopback without an arbiter
   *     or voters, but has a seed (an address in {@code initial_hosts}) on another machine, or
   *     cannot use the store of its machine; {@code NOT_AVAILABLE} if no node can lead for another
   *     reason, or if each datacenter has a leader of its own; {@code CONFLICT} if this application
   *     has called {@link #share} in the group; those of {@link #share}.
   */
  public void shareExclusively(Collection<String> keys) {
    C.groupShareExclusively(handle, List.copyOf(keys), SAME_WEIGHT);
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
    C.groupShareExclusively(handle, List.copyOf(keys), checkedWeight(weight));
  }

  /**
   * Returns the fencing token to send with writes about a key of exclusive work.
   *
   * <p>Each member that takes over the key gets a higher token than the members that worked on it
   * before. Tokens are below 2^53, so they lose no precision in JSON, JavaScript or Redis scripts.
   *
   * <p>The result is empty if this application must not work on the key at this moment.
   */
  public OptionalLong token(String key) {
    return unlessZero(C.groupToken(handle, key));
  }

  /**
   * Returns a fencing token of 63 bits, for stores that already have such numbers.
   *
   * <p>The result of {@link #token} is this number divided by 2048, rounded down, so do not mix the
   * two kinds of numbers in one database. To switch a database over to {@link #token}, stop all
   * workers, divide the stored numbers by 2048, and start workers that use {@link #token}.
   *
   * <p>The result is empty if this application must not work on the key at this moment.
   */
  public OptionalLong fence(String key) {
    return unlessZero(C.groupFence(handle, key));
  }

  private static OptionalLong unlessZero(long number) {
    return number == 0 ? OptionalLong.empty() : OptionalLong.of(number);
  }

  // End

  /**
   * Leaves the group, without waiting.
   *
   * <p>The other members stop sending to this node. Messages that they have already sent still
   * arrive, and the group's stream of events ends when the members have confirmed that. The
   * application can respond to each request that it has received until that request's timeout, for
   * up to {@code work_timeout_millis}. {@link Cluster#leave} waits until all of these steps are
   * complete. It is safe to leave a group more than once.
   */
  public void leave() {
    SeafoamException.ignoring(() -> C.groupLeave(handle), ErrorCode.CLOSED);
  }

  /**
   * Leaves the group and releases it. If it is served, waits up to {@code work_timeout_millis} for
   * the orderly end of {@link #serve}, unless a handler makes this call. Otherwise, open requests
   * are refused and other members get this program's keys at once, so stop working on them first.
   */
  @Override
  public void close() {
    leave();
    var running = server.get();
    if (running == null) {
      free();
    } else {
      running.awaitEnd(workTimeout);
    }
  }

  void closeHandle() {
    handle.close();
  }

  private void free() {
    handle.close();
    ofCluster.remove(origin);
    events.close();
  }
}
