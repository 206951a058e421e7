package seafoam;

import java.time.Duration;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/** The installed handlers of a cluster. Each runs on a platform thread of its own. */
final class Callbacks {
  private static final Duration PATIENCE = Duration.ofMillis(Limits.CALLBACK_WAIT_MILLIS);

  private final Set<Callback> installed = ConcurrentHashMap.newKeySet();
  private final Recovery recovery;

  Callbacks(Recovery recovery) {
    this.recovery = recovery;
  }

  private final class Callback implements Registration {
    private final Events events;
    private final Thread thread;
    private volatile boolean isRemoved;

    Callback(Events events, Handler<Event> handler, Set<EventKind> wanted) {
      this.events = events;
      thread = Threads.platform("seafoam-callback").newThread(() -> run(handler, wanted));
    }

    private void run(Handler<Event> handler, Set<EventKind> wanted) {
      try (events) {
        for (var event : events) {
          if ((wanted.isEmpty() || wanted.contains(event.kind())) && !isRemoved) {
            call(handler, event);
          }
        }
      } catch (Throwable thrown) {
        recovery.close("the thread of a callback has failed", thrown);
      } finally {
        installed.remove(this);
      }
    }

    @Override
    public void close() {
      isRemoved = true;
      events.close();
      Threads.join(thread, PATIENCE);
    }
  }

  /**
   * Calls a handler for the events of the selected kinds, or for all events if there is no kind.
   */
  Registration onEvents(Cluster cluster, Handler<Event> handler, EventOptions options) {
    Objects.requireNonNull(handler, "handler");
    var events = cluster.events(options);
    events.feedCallback();
    var callback = new Callback(events, handler, options.kinds());
    callback.thread.start();
    installed.add(callback);
    if (!callback.thread.isAlive()) {
      installed.remove(callback);
    }
    return callback;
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
