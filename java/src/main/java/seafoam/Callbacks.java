package seafoam;

import java.time.Duration;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;

/** The installed handlers of a cluster. Each runs on a platform thread of its own. */
final class Callbacks {
  private static final Duration PATIENCE = Duration.ofMillis(Limits.CALLBACK_WAIT_MILLIS);

  private final Set<Callback> installed = ConcurrentHashMap.newKeySet();
  private final Recovery recovery;

  Callbacks(Recovery recovery) {
    this.recovery = recovery;
  }

  private final class Callback implements Registration {
    private final Thread thread;
    private final Consumer<Thread> stop;
    private volatile boolean isRemoved;

    Callback(Consumer<BooleanSupplier> loop, Consumer<Thread> stop) {
      this.stop = stop;
      thread = Threads.platform("seafoam-callback").newThread(() -> run(loop));
    }

    private void run(Consumer<BooleanSupplier> loop) {
      try {
        loop.accept(() -> isRemoved);
      } catch (Throwable thrown) {
        recovery.close("the thread of a callback has failed", thrown);
      } finally {
        installed.remove(this);
      }
    }

    @Override
    public void close() {
      isRemoved = true;
      stop.accept(thread);
    }
  }

  /**
   * Runs a loop, which must end if its argument returns true. Stop wakes the loop's thread and
   * waits for it.
   */
  Registration install(Consumer<BooleanSupplier> loop, Consumer<Thread> stop) {
    var callback = new Callback(loop, stop);
    callback.thread.start();
    installed.add(callback);
    if (!callback.thread.isAlive()) {
      installed.remove(callback);
    }
    return callback;
  }

  /**
   * Calls a handler for the events of the selected kinds, or for all events if there is no kind.
   */
  Registration onEvents(Cluster cluster, Handler<Event> handler, EventOptions options) {
    Objects.requireNonNull(handler, "handler");
    var events = cluster.events(options);
    events.feedCallback();
    var wanted = options.kinds();
    return install(
        isRemoved -> {
          try (events) {
            for (var event : events) {
              var isWanted = wanted.isEmpty() || wanted.contains(event.kind());
              if (isWanted && !isRemoved.getAsBoolean()) {
                call(handler, event);
              }
            }
          }
        },
        thread -> {
          events.close();
          Threads.join(thread, PATIENCE);
        });
  }

  private void call(Handler<Event> handler, Event event) {
    try {
      handler.handle(event);
    } catch (Throwable thrown) {
      try {
        var text = "a callback failed on a " + event.kind() + " event; it stays installed";
        recovery.log().error(text, thrown);
      } catch (OutOfMemoryError full) {
        Recovery.pause();
      }
    }
    Thread.interrupted(); // a handler that restores the interrupt status must not end the loop
  }

  /**
   * Lets the handlers of a closed cluster finish their events. If one of them calls this, the
   * others finish later.
   */
  void finish() {
    for (var callback : installed) {
      if (callback.thread == Thread.currentThread()) {
        callback.isRemoved = true;
        return;
      }
    }
    var deadline = System.nanoTime() + PATIENCE.toNanos();
    for (var callback : installed) {
      Threads.join(callback.thread, Duration.ofNanos(deadline - System.nanoTime()));
    }
    installed.forEach(callback -> callback.isRemoved = true);
  }
}
