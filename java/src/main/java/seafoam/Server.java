package seafoam;

import java.time.Duration;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * One call of {@link Group#serve}: the two loops of the core's dispatcher. The calling thread only
 * starts overdue requests, so an interrupt does not hit a handler.
 */
final class Server {
  // The requests in progress take heap.
  private static final int MOST_REQUESTS = 4096;
  private static final int MOST_REQUEST_BYTES = 4 << 20;

  private final Handle cluster;
  private final Handle group;
  private final Handlers handlers;
  private final Recovery recovery;
  private final Map<Long, Work> openRequests = new ConcurrentHashMap<>();
  private final CountDownLatch ended = new CountDownLatch(1);
  private volatile RuntimeException failure;
  private volatile boolean isOver;
  private boolean hasHadKeys;

  Server(Handle cluster, Handle group, Handlers handlers, Recovery recovery) {
    this.cluster = cluster;
    this.group = group;
    this.handlers = handlers;
    this.recovery = recovery;
  }

  /**
   * Serves, and runs {@code cleanup} after both loops: a handler that still stops its work must be
   * able to confirm that.
   */
  void run(Events events, Runnable cleanup) throws InterruptedException {
    var loops = new AtomicInteger(2);
    Runnable end =
        () -> SeafoamException.ignoring(() -> C.flatServeEnd(group, false), ErrorCode.CLOSED);
    Runnable inOrder =
        () -> {
          var work = new Work(cluster, this, this::leaveUnconfirmed);
          try {
            handleAll(events);
          } finally {
            work.end();
            Recovery.retry(loops.decrementAndGet() == 0 ? cleanup : end);
          }
        };
    // A platform thread, because a handler that computes would keep a carrier from the requests.
    var thread = Threads.platform("seafoam-serve").newThread(inOrder);
    try (var overdue =
        new Events(C.flatServeBegin(group, MOST_REQUESTS, MOST_REQUEST_BYTES), recovery)) {
      thread.start();
      startAll(overdue);
    } finally {
      isOver = true;
      openRequests.values().forEach(Work::stop);
      thread.interrupt();
      if (loops.decrementAndGet() == 0 || thread.getState() == Thread.State.NEW) {
        cleanup.run();
      }
      ended.countDown();
    }
    if (failure != null) {
      throw failure;
    }
  }

  /**
   * Waits until {@link #run} has ended, unless a handler calls this. An interrupt ends the wait.
   */
  void awaitEnd(Duration timeout) {
    try {
      if (!Work.isInside(this)) {
        ended.await(timeout.toMillis(), TimeUnit.MILLISECONDS);
      }
    } catch (InterruptedException interrupted) {
      Thread.currentThread().interrupt();
    }
  }

  /** No removal of keys can be confirmed while a handler in the ordered loop waits for a leave. */
  private void leaveUnconfirmed() {
    if (hasHadKeys) {
      C.flatLeaveUnconfirmed(group, false);
    }
  }

  private void startAll(Events overdue) throws InterruptedException {
    var wasInterrupted = false;
    for (Event event = null; !(event instanceof ClosedEvent); ) {
      try {
        event = overdue.take();
        if (isRequest(event)) {
          call(event, true);
        } else if (event instanceof WorkEvent notice) { // here, it reports a cancelled request
          Optional.ofNullable(openRequests.get(notice.id())).ifPresent(Work::stop);
        } else if (event instanceof ClosedEvent closed && failure == null) {
          closed.error().ifPresent(error -> failure = error);
        }
      } catch (InterruptedException interrupted) {
        wasInterrupted = true;
        C.flatServeCancel(group);
      }
    }
    if (wasInterrupted) {
      throw new InterruptedException();
    }
  }

  private void handleAll(Events events) {
    while (!isOver) {
      try {
        var event = events.take();
        if (event instanceof ClosedEvent closed) {
          failure = failure != null ? failure : closed.error().orElse(null);
          return;
        }
        call(event, isRequest(event));
      } catch (InterruptedException byAHandlerOrAtTheEnd) {
        // The condition of the loop tells which.
      } catch (SeafoamException closed) {
        failure = closed;
        return;
      }
    }
  }

  private void call(Event event, boolean needsThread) {
    try {
      if (needsThread) {
        start(event);
      } else if (isRequest(event)) {
        respondTo(event);
      } else if (event instanceof WorkEvent work) {
        hasHadKeys = true;
        handlers.work.handle(work); // also after a failure, so that the work stops
        respond(work.id(), new byte[0]);
      } else if (failure == null) {
        handle(event);
      }
    } catch (Throwable thrown) {
      // Work that is neither confirmed nor rejected would keep its keys from other members.
      while (!tryReport(event, thrown)) {
        Recovery.pause();
      }
    }
  }

  private void handle(Event event) throws Exception {
    switch (event) {
      case MessageEvent message -> handlers.message.handle(message);
      case SubjectMessageEvent message -> handlers.subjectMessage.handle(message);
      case PresenceEvent presence -> handlers.presence.handle(presence);
      case MemberEvent member -> handlers.member.handle(member);
      case StateEvent state -> {
        if (state.node().isPresent()) {
          handlers.merge.merge(state.node().get(), state.bytes());
        }
        respond(state.id(), state.wanted() ? handlers.state.call() : new byte[0]);
      }
      case LaggedEvent lagged when handlers.lagged != null -> handlers.lagged.handle(lagged);
      case LaggedEvent lagged -> C.flatServeLagged(group, lagged.missed());
      default -> {}
    }
  }

  private static boolean isRequest(Event event) {
    return event instanceof RequestEvent || event instanceof SubjectRequestEvent;
  }

  private void start(Event request) {
    try {
      handlers.executor.execute(() -> call(request, false));
    } catch (RejectedExecutionException rejected) {
      C.flatServeDecline(group, Source.of(request).id, "its executor has rejected the request");
    }
  }

  private void respondTo(Event event) throws Exception {
    var id = Source.of(event).id;
    var work = new Work(cluster, this, () -> {});
    try {
      openRequests.put(id, work);
      // The notice of a cancellation can arrive before the entry exists.
      if (isOver || C.flatServeIsCancelled(group, id)) {
        C.flatServeDecline(group, id, "the member has stopped serving");
      } else if (!callResponder(event)) {
        C.flatServeReject(group, id);
      }
    } catch (Exception thrown) {
      // Libraries wrap an interrupt in exceptions of their own. If this call finds the request
      // cancelled, no exception counts as a failure.
      C.flatServeIsCancelled(group, id);
      throw thrown;
    } finally {
      work.end();
      openRequests.remove(id);
    }
  }

  /** Returns false if the request has no handler. */
  private boolean callResponder(Event event) throws Exception {
    if (event instanceof RequestEvent it && handlers.request != null) {
      respond(it.id(), handlers.request.answer(it));
    } else if (event instanceof SubjectRequestEvent it && handlers.subjectRequest != null) {
      respond(it.id(), handlers.subjectRequest.answer(it));
    } else if (handlers.anyRequest == null) {
      return false;
    } else if (event instanceof RequestEvent it) {
      var request = new Request(group, it.id(), it.sender(), null, it.bytes(), it.headers());
      respond(it.id(), handlers.anyRequest.answer(request));
    } else if (event instanceof SubjectRequestEvent it) {
      var request =
          new Request(group, it.id(), it.sender(), it.subject(), it.bytes(), it.headers());
      respond(it.id(), handlers.anyRequest.answer(request));
    }
    return true;
  }

  private void respond(long id, byte[] bytes) {
    C.flatServeRespond(group, id, Objects.requireNonNull(bytes, "the handler returned null"));
  }

  /** Returns false if the heap is full. */
  private boolean tryReport(Event event, Throwable thrown) {
    try {
      var source = Source.of(event);
      var rejection = rejectionIn(thrown);
      var code = rejection == null ? 0 : rejection.applicationCode().getAsInt();
      var reason = Arguments.printable(rejection == null ? thrown.toString() : rejection.reason());
      var origin = source.node.map(Node::name).orElse("");
      var line = C.flatServeFail(group, event.kind().toString(), origin, source.id, reason, code);
      if (!line.isEmpty()) {
        recovery.log().error(line, thrown);
      }
      if (handlers.stopsOnError && failure == null && !isRequest(event)) {
        failure = new CompletionException(thrown);
        C.groupLeave(group);
      }
    } catch (SeafoamException closed) {
      // The handler of a request has outlasted serve, and the library has rejected its request.
    } catch (OutOfMemoryError full) {
      return false;
    }
    return true;
  }

  /** Returns the exception if it has an application's code, also from a future. Otherwise null. */
  private static SeafoamException rejectionIn(Throwable thrown) {
    var isWrapped = thrown instanceof CompletionException || thrown instanceof ExecutionException;
    var cause = isWrapped ? thrown.getCause() : thrown;
    return cause instanceof SeafoamException own && own.applicationCode().isPresent() ? own : null;
  }

  /** Uses no pattern switch, which is linked at its first use: the heap can be full by then. */
  private record Source(Optional<Node> node, long id) {
    static Source of(Event event) {
      if (event instanceof MessageEvent message) {
        return new Source(Optional.of(message.sender()), 0);
      } else if (event instanceof RequestEvent request) {
        return new Source(Optional.of(request.sender()), request.id());
      } else if (event instanceof SubjectMessageEvent message) {
        return new Source(Optional.of(message.sender()), 0);
      } else if (event instanceof SubjectRequestEvent request) {
        return new Source(Optional.of(request.sender()), request.id());
      } else if (event instanceof PresenceEvent presence) {
        return new Source(Optional.of(presence.node()), 0);
      } else if (event instanceof MemberEvent member) {
        return new Source(Optional.of(member.node()), 0);
      } else if (event instanceof StateEvent state) {
        return new Source(state.node(), state.id());
      }
      return new Source(Optional.empty(), event instanceof WorkEvent work ? work.id() : 0);
    }
  }
}
