package seafoam;

import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.concurrent.Executor;
import java.util.concurrent.ThreadFactory;

/**
 * The functions that {@link Group#serve} calls. All are optional. The handler of a request is
 * interrupted if the caller cancels the request, or when its timeout passes.
 *
 * <pre>{@code
 * group.serve(new Handlers()
 *     .onMessage(message -> cache.remove(message.text()))
 *     .onRequest(request -> cache.get(request.text())));
 * }</pre>
 */
public final class Handlers {
  private static final ThreadFactory RESPONDERS = Threads.virtual("seafoam-answer");

  Handler<MessageEvent> message = event -> {};
  Handler<SubjectMessageEvent> subjectMessage = event -> {};
  Handler<PresenceEvent> presence = event -> {};
  Handler<MemberEvent> member = event -> {};
  Handler<WorkEvent> work = event -> {};
  Merger merge = (member, state) -> {};
  Callable<byte[]> state = () -> new byte[0];
  Responder request;
  SubjectResponder subjectRequest;
  AnyResponder anyRequest;
  Handler<LaggedEvent> lagged;
  boolean stopsOnError;
  Executor executor = task -> Threads.start(RESPONDERS, task);

  /** Answers requests. */
  @FunctionalInterface
  public interface Responder {
    /** Returns the answer. The member that asked gets an exception as {@code NOT_AVAILABLE}. */
    byte[] answer(RequestEvent request) throws Exception;
  }

  /** Responds to requests to subjects. */
  @FunctionalInterface
  public interface SubjectResponder {
    /** Returns the response. The sender gets an exception as {@code NOT_AVAILABLE}. */
    byte[] answer(SubjectRequestEvent request) throws Exception;
  }

  /** Responds to requests with and without a subject, optionally in parts. */
  @FunctionalInterface
  public interface AnyResponder {
    /**
     * Returns the response. After {@link Request#sendPart}, it is the last part unless it is empty.
     * The sender gets an exception as {@code NOT_AVAILABLE}.
     */
    byte[] answer(Request request) throws Exception;
  }

  /** Merges states. */
  @FunctionalInterface
  public interface Merger {
    /** Merges the state of another member into that of this program. */
    void merge(Node member, byte[] state) throws Exception;
  }

  /** Creates handlers that ignore all events and refuse all requests. */
  public Handlers() {}

  /** Sets what receives messages. */
  public Handlers onMessage(Handler<MessageEvent> handler) {
    message = Objects.requireNonNull(handler, "handler");
    return this;
  }

  /** Sets what answers requests. Several calls can run at once, also beside other handlers. */
  public Handlers onRequest(Responder responder) {
    request = Objects.requireNonNull(responder, "responder");
    return this;
  }

  /** Sets the handler of messages to subscribed subjects. */
  public Handlers onSubjectMessage(Handler<SubjectMessageEvent> handler) {
    subjectMessage = Objects.requireNonNull(handler, "handler");
    return this;
  }

  /** Sets the handler of requests to subscribed subjects. Its calls run concurrently. */
  public Handlers onSubjectRequest(SubjectResponder responder) {
    subjectRequest = Objects.requireNonNull(responder, "responder");
    return this;
  }

  /** Sets the handler of the requests that have no other handler. Its calls run concurrently. */
  public Handlers onAnyRequest(AnyResponder responder) {
    anyRequest = Objects.requireNonNull(responder, "responder");
    return this;
  }

  /** Sets the handler of watched presence entries that are added, changed or removed. */
  public Handlers onPresence(Handler<PresenceEvent> handler) {
    presence = Objects.requireNonNull(handler, "handler");
    return this;
  }

  /** Sets what returns this program's state and what merges others, for a group with state. */
  public Handlers onState(Callable<byte[]> own, Merger merger) {
    state = Objects.requireNonNull(own, "own");
    merge = Objects.requireNonNull(merger, "merger");
    return this;
  }

  /** Sets what starts and stops work on keys. It must return only when the work has stopped. */
  public Handlers onWork(Handler<WorkEvent> handler) {
    work = Objects.requireNonNull(handler, "handler");
    return this;
  }

  /** Sets what receives the members that join the group, and those that leave it or die. */
  public Handlers onMember(Handler<MemberEvent> handler) {
    member = Objects.requireNonNull(handler, "handler");
    return this;
  }

  /** Sets what learns that this program has missed messages. By default, a warning is logged. */
  public Handlers onLagged(Handler<LaggedEvent> handler) {
    lagged = Objects.requireNonNull(handler, "handler");
    return this;
  }

  /**
   * Ends {@link Group#serve} at the first exception of a handler other than those for requests.
   * Only the handler for work is called afterwards, so that it stops.
   */
  public Handlers stopOnError() {
    stopsOnError = true;
    return this;
  }

  /**
   * Sets what runs the handlers of requests. By default, each gets a virtual thread. The caller of
   * a request that the executor rejects gets {@code UNKNOWN_NODE}, and can try another member.
   */
  public Handlers executor(Executor executor) {
    this.executor = Objects.requireNonNull(executor, "executor");
    return this;
  }

  Handlers copy() {
    var copy = new Handlers().onMessage(message).onMember(member).onWork(work);
    copy.request = request;
    copy.subjectRequest = subjectRequest;
    copy.anyRequest = anyRequest;
    copy.lagged = lagged;
    copy.executor = executor;
    copy.stopsOnError = stopsOnError;
    return copy.onState(state, merge).onSubjectMessage(subjectMessage).onPresence(presence);
  }
}
