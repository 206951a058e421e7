package seafoam;

import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * One call of {@link Group#serve}: the two loops of the core's dispatcher. The calling thread only
 * starts overdue requests, so an interrupt does not hit a handler.
 */
final class Server {
  // The requests in progress take heap, and on Java 17 a platform thread each.
  private static final int MOST_REQUESTS = 4096;
  private static final int MOST_REQUEST_BYTES = 4 << 20;

  private final Handle group;
  private final Handlers handlers;
  private final Recovery recovery;
  private final ExecutorService responders = Threads.perTask("seafoam-answer");
  private final Set<Thread> inHandlers = ConcurrentHashMap.newKeySet();
  private final CountDownLatch ended = new CountDownLatch(1);
  private volatile RuntimeException failure;

  Server(Handle group, Handlers handlers, Recovery recovery) {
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
          try {
            handleAll(events);
          } finally {
            Recovery.retry(loops.decrementAndGet() == 0 ? cleanup : end);
          }
        };
    // A platform thread, because a handler that computes would keep a carrier from the requests.
    var thread = Threads.platform("seafoam-serve").newThread(inOrder);
    try (var overdue =
        new Events(C.flatServeBegin(group, MOST_REQUESTS, MOST_REQUEST_BYTES), recovery)) {
      inHandlers.add(thread);
      thread.start();
      startAll(overdue);
    } finally {
      responders.shutdownNow();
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
  void awaitEnd() {
    try {
      if (!inHandlers.contains(Thread.currentThread())) {
        ended.await(10, TimeUnit.SECONDS);
      }
    } catch (InterruptedException interrupted) {
      Thread.currentThread().interrupt();
    }
  }

  private void startAll(Events overdue) throws InterruptedException {
    var wasInterrupted = false;
    for (Event event = null; !(event instanceof ClosedEvent); ) {
      try {
        event = overdue.take();
        if (isRequest(event)) {
          call(event, true);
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
    while (!responders.isShutdown()) {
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
        responders.execute(() -> call(event, false));
      } else if (isRequest(event)) {
        respondTo(event);
      } else if (event instanceof WorkEvent work) {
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
    if (event instanceof MessageEvent message) {
      handlers.message.handle(message);
    } else if (event instanceof SubjectMessageEvent message) {
      handlers.subjectMessage.handle(message);
    } else if (event instanceof PresenceEvent presence) {
      handlers.presence.handle(presence);
    } else if (event instanceof MemberEvent member) {
      handlers.member.handle(member);
    } else if (event instanceof StateEvent state) {
      if (state.node().isPresent()) {
        handlers.merge.merge(state.node().get(), state.bytes());
      }
      respond(state.id(), state.wanted() ? handlers.state.call() : new byte[0]);
    } else if (event instanceof LaggedEvent lagged && handlers.lagged != null) {
      handlers.lagged.handle(lagged);
    } else if (event instanceof LaggedEvent lagged) {
      C.flatServeLagged(group, lagged.missed());
    }
  }

  private static boolean isRequest(Event event) {
    return event instanceof RequestEvent || event instanceof SubjectRequestEvent;
  }

  private void respondTo(Event event) throws Exception {
    try {
      inHandlers.add(Thread.currentThread());
      if (event instanceof RequestEvent request && handlers.request != null) {
        respond(request.id(), handlers.request.answer(request));
      } else if (event instanceof SubjectRequestEvent request && handlers.subjectRequest != null) {
        respond(request.id(), handlers.subjectRequest.answer(request));
      } else {
        C.flatServeReject(group, Source.of(event).id);
      }
    } finally {
      inHandlers.remove(Thread.currentThread());
    }
  }

  private void respond(long id, byte[] bytes) {
    C.flatServeRespond(group, id, Objects.requireNonNull(bytes, "the handler returned null"));
  }

  /** Returns false if the heap is full. */
  private boolean tryReport(Event event, Throwable thrown) {
    try {
      var source = Source.of(event);
      var reason = Arguments.printable(thrown.toString());
      var origin = source.node.map(Node::name).orElse("");
      recovery
          .log()
          .error(
              C.flatServeFail(group, event.kind().toString(), origin, source.id, reason), thrown);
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
