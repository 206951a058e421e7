package seafoam;

import java.time.Duration;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;

/**
 * One run of {@link Group#serve}. The calling thread reads the events and passes them on, so a slow
 * handler does not delay requests, and an interrupt does not hit a handler.
 */
final class Server {
  private static final Duration END_WAIT = Duration.ofSeconds(10);
  private static final long REQUEST_DELAY_MILLIS = 20;

  // The payloads that wait for handlers are limited, and so is their number: 4096.
  private static final int ROOM_BYTES = 4 << 20;
  private static final int LEAST_BYTES = 1 << 10;

  private final Group group;
  private final Handlers handlers;
  private final Log log;
  private final Set<Thread> inHandlers = ConcurrentHashMap.newKeySet();
  private final CountDownLatch ended = new CountDownLatch(1);
  private final Workers inOrderThread = new Workers();
  private volatile Throwable failure;

  // A platform thread, because a handler that computes would keep a carrier from the requests.
  private final Lane inOrder =
      new Lane(Executors.newSingleThreadExecutor(Threads.platform("seafoam-serve")));
  private final Lane answers = new Lane(Threads.perTask("seafoam-answer"));

  // Used by the calling thread only.
  private CountDownLatch lastHandled = new CountDownLatch(0);
  private boolean isInterrupted;
  private boolean isEnding;
  private long deadline;

  private record Lane(ExecutorService threads, Semaphore room) {
    Lane(ExecutorService threads) {
      this(threads, new Semaphore(ROOM_BYTES));
    }
  }

  /** A wait that returns false after the timeout. */
  private interface TimedWait {
    boolean await(long nanos) throws InterruptedException;
  }

  Server(Group group, Handlers handlers, Log log) {
    this.group = group;
    this.handlers = handlers;
    this.log = log;
  }

  void run() throws InterruptedException {
    Optional<SeafoamException> reason;
    try {
      reason = readAll();
      inOrder.threads.shutdown();
      answers.threads.shutdown();
      patiently(nanos -> inOrder.threads.awaitTermination(nanos, TimeUnit.NANOSECONDS));
      beginEnd();
      patiently(nanos -> answers.threads.awaitTermination(nanos, TimeUnit.NANOSECONDS));
    } finally {
      inOrder.threads.shutdownNow();
      answers.threads.shutdownNow();
    }
    if (isInterrupted) {
      throw new InterruptedException();
    }
    if (failure != null) {
      throw new CompletionException(failure);
    }
    if (reason.isPresent()) {
      throw reason.get();
    }
  }

  /** Passes events on until the last one, and returns its error. */
  private Optional<SeafoamException> readAll() {
    var next = new Event[1];
    TimedWait read = nanos -> (next[0] = group.events().read(nanos)) != null;
    while (patiently(read)) {
      if (next[0] instanceof ClosedEvent closed) {
        return closed.error();
      }
      while (!tryDispatch(next[0])) {
        Recovery.pause();
      }
    }
    return Optional.empty();
  }

  /** Continues a wait after an interrupt, which leaves the group and sets a deadline. */
  private boolean patiently(TimedWait wait) {
    while (true) {
      try {
        var nanos = isEnding ? deadline - System.nanoTime() : Long.MAX_VALUE;
        return nanos > 0 && wait.await(nanos);
      } catch (InterruptedException interrupted) {
        isInterrupted = true;
        beginEnd();
      }
    }
  }

  private void beginEnd() {
    if (!isEnding) {
      isEnding = true;
      deadline = System.nanoTime() + END_WAIT.toNanos();
      group.leave();
    }
  }

  /** Returns false if the heap is full. The event may remove keys, so it must not be dropped. */
  private boolean tryDispatch(Event event) {
    try {
      dispatch(event);
      return true;
    } catch (OutOfMemoryError full) {
      return false;
    }
  }

  private void dispatch(Event event) {
    if (event instanceof RequestEvent request) {
      var earlier = lastHandled;
      submit(answers, event, unused -> answer(request, earlier), () -> {});
    } else {
      lastHandled = new CountDownLatch(1);
      submit(inOrder, event, this::handle, lastHandled::countDown);
    }
  }

  private void submit(Lane lane, Event event, Handler<Event> handler, Runnable after) {
    var bytes = Math.min(Math.max(size(event), LEAST_BYTES), ROOM_BYTES);
    Runnable task =
        () -> {
          try {
            inHandlers.add(Thread.currentThread());
            handler.handle(event);
          } catch (Throwable thrown) {
            reportDespiteFullHeap(event, thrown);
          } finally {
            inHandlers.remove(Thread.currentThread());
            lane.room.release(bytes);
            after.run();
          }
        };
    if (patiently(nanos -> lane.room.tryAcquire(bytes, nanos, TimeUnit.NANOSECONDS))) {
      try {
        lane.threads.execute(task);
      } catch (OutOfMemoryError full) {
        lane.room.release(bytes);
        throw full;
      }
    }
  }

  /** Work that is neither confirmed nor rejected would keep its keys from other members. */
  private void reportDespiteFullHeap(Event event, Throwable thrown) {
    while (true) {
      try {
        report(event, thrown);
        return;
      } catch (OutOfMemoryError full) {
        Recovery.pause();
      }
    }
  }

  private static int size(Event event) {
    if (event instanceof MessageEvent message) {
      return message.bytes().length;
    }
    if (event instanceof RequestEvent request) {
      return request.bytes().length;
    }
    return event instanceof StateEvent state ? state.bytes().length : 0;
  }

  private void handle(Event event) throws Exception {
    if (event instanceof WorkEvent) {
      inOrderThread.addCurrent();
    } else if (failure != null) {
      return;
    }
    if (event instanceof MessageEvent message) {
      handlers.message.handle(message);
    } else if (event instanceof MemberEvent member) {
      handlers.member.handle(member);
    } else if (event instanceof WorkEvent work) {
      handlers.work.handle(work);
      reply(work.id(), new byte[0]);
    } else if (event instanceof StateEvent state) {
      if (state.node().isPresent()) {
        handlers.merge.merge(state.node().get(), state.bytes());
      }
      reply(state.id(), state.wanted() ? handlers.state.call() : new byte[0]);
    } else if (event instanceof LaggedEvent lagged) {
      handleLag(lagged);
    }
  }

  private void handleLag(LaggedEvent lagged) throws Exception {
    if (handlers.lagged != null) {
      handlers.lagged.handle(lagged);
      return;
    }
    var number = lagged.missed() == 0 ? "an unknown number of" : Long.toString(lagged.missed());
    var text = "group " + group.name() + ": this program missed " + number + " messages";
    log.write(LogLevel.WARN, text, Optional.empty());
  }

  private void answer(RequestEvent request, CountDownLatch earlier) throws Exception {
    if (handlers.request == null) {
      refuse(request.id(), "this program answers no requests");
      return;
    }
    earlier.await(REQUEST_DELAY_MILLIS, TimeUnit.MILLISECONDS);
    reply(request.id(), handlers.request.answer(request));
  }

  private void reply(long id, byte[] bytes) {
    Objects.requireNonNull(bytes, "the handler returned null");
    SeafoamException.ignoring(() -> group.reply(id, bytes), ErrorCode.CLOSED);
  }

  private void refuse(long id, String reason) {
    var text = Arguments.printable(reason);
    SeafoamException.ignoring(() -> group.refuse(id, text), ErrorCode.CLOSED);
  }

  /** Logs and counts a failure, and refuses its event, so that no member waits. */
  private void report(Event event, Throwable thrown) {
    var origin = origin(event).map(node -> " of " + node.name()).orElse("");
    var what = ": this program failed to handle a " + event.kind() + " event" + origin;
    log.error("group " + group.name() + what, thrown);
    group.countFailure();
    if (event instanceof RequestEvent request) {
      refuse(request.id(), thrown.toString());
    } else if (event instanceof StateEvent state) {
      refuse(state.id(), thrown.toString());
    } else if (event instanceof WorkEvent work) {
      refuse(work.id(), thrown.toString());
    }
    if (handlers.stopsOnError && failure == null && !(event instanceof RequestEvent)) {
      failure = thrown;
      group.leave();
    }
  }

  private static Optional<Node> origin(Event event) {
    if (event instanceof MessageEvent message) {
      return Optional.of(message.sender());
    }
    if (event instanceof RequestEvent request) {
      return Optional.of(request.sender());
    }
    if (event instanceof MemberEvent member) {
      return Optional.of(member.node());
    }
    return event instanceof StateEvent state ? state.node() : Optional.empty();
  }

  /** Returns whether no work event can be handled while this thread waits. */
  boolean isBlockedBy(Thread caller) {
    return inOrderThread.areIdle(caller);
  }

  /** Runs an action after {@link #run}, as soon as the last handler has returned. */
  void afterHandlers(Runnable action) {
    if (inOrder.threads.isTerminated()) {
      action.run();
      return;
    }
    Runnable wait =
        () -> {
          while (!inOrder.threads.isTerminated()) {
            try {
              inOrder.threads.awaitTermination(1, TimeUnit.DAYS);
            } catch (InterruptedException interrupted) {
              // The action must not run beside a handler.
            }
          }
          action.run();
        };
    Threads.start(Threads.virtual("seafoam-serve"), wait);
  }

  void ended() {
    ended.countDown();
  }

  /** Waits for {@link #ended}, unless a handler calls this. An interrupt ends the wait. */
  void awaitEnd() {
    try {
      if (!inHandlers.contains(Thread.currentThread())) {
        ended.await(END_WAIT.toNanos(), TimeUnit.NANOSECONDS);
      }
    } catch (InterruptedException interrupted) {
      Thread.currentThread().interrupt();
    }
  }
}
