package seafoam;

import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.ReentrantLock;

/**
 * The reading end of a subscription in C. Readers pull batches themselves. While there is none,
 * they park until {@link Completions} wakes them. A platform thread first waits in C itself for a
 * moment.
 *
 * <p>A cleaner refers to this object, so it must keep no {@link Recovery}: that leads to the
 * cluster, its groups and their subscriptions, which could then never be collected.
 */
final class EventQueue {
  private static final long DIRECT_NANOS = TimeUnit.MILLISECONDS.toNanos(Call.DIRECT_MILLIS);
  private static final Pulled NOTHING = new Pulled();

  private final Handle handle;
  private final ReentrantLock lock = new ReentrantLock();
  private final Condition changed = lock.newCondition();
  private volatile Pulled pulled = NOTHING;

  /** Whether a callback gets the events. Each pull can then wait for other callbacks. */
  private volatile boolean feedsCallback;

  // Guarded by lock.
  private boolean isWatched;
  private boolean isPulling;
  private boolean isEnded;

  /** Events that readers take without a lock. */
  private static final class Pulled {
    private Event[] events;
    private final AtomicInteger next = new AtomicInteger();

    Pulled(Event... events) {
      this.events = events;
    }

    Event take() {
      var index = next.get() < events.length ? next.getAndIncrement() : events.length;
      return index < events.length ? events[index] : null;
    }
  }

  EventQueue(long pointer) {
    handle = new Handle(pointer, "the subscription", C::eventsFree);
  }

  void feedCallback() {
    feedsCallback = true;
    C.eventsFeedCallback(handle);
  }

  /** Returns the next event, or null after the timeout. Fails with CLOSED after the last one. */
  Event read(long timeoutNanos, Recovery recovery) throws InterruptedException {
    if (Thread.interrupted()) {
      throw new InterruptedException();
    }
    var event = pulled.take();
    if (event != null) {
      return event;
    }
    var begin = System.nanoTime();
    for (var nanos = timeoutNanos; ; nanos = timeoutNanos - (System.nanoTime() - begin)) {
      try {
        return refill(nanos, recovery);
      } catch (OutOfMemoryError full) {
        if (nanos <= 0) {
          throw full;
        }
        Recovery.pause();
      }
    }
  }

  private Event refill(long timeoutNanos, Recovery recovery) throws InterruptedException {
    lock.lockInterruptibly();
    try {
      var begin = System.nanoTime();
      var mayWaitDirectly = !Thread.currentThread().isVirtual();
      for (var nanos = timeoutNanos; ; ) {
        var event = pulled.take();
        if (event != null) {
          return event;
        }
        if (isEnded) {
          throw handle.closed();
        }
        var waitsDirectly = mayWaitDirectly && !isWatched && nanos > DIRECT_NANOS;
        mayWaitDirectly = false;
        if (isPulling || !pull(waitsDirectly ? Call.DIRECT_MILLIS : 0, recovery)) {
          nanos = timeoutNanos - (System.nanoTime() - begin);
          if (nanos <= 0) {
            return null;
          }
          watch(recovery);
          changed.awaitNanos(nanos);
        }
      }
    } finally {
      lock.unlock();
    }
  }

  /** Returns false if nothing has changed. A wait in C releases the lock. */
  private boolean pull(long millis, Recovery recovery) {
    var next = new Pulled(); // before any event is taken, which a full heap would lose
    pulled = NOTHING; // frees the payloads that were read, whose space the next ones may need
    var mayWait = millis > 0 || feedsCallback;
    var events = mayWait ? pullUnlocked(millis, recovery) : Batch.pull(handle, 0, recovery);
    if (isEnded) {
      return true;
    }
    if (events == null) {
      return false;
    }
    next.events = events;
    pulled = next;
    if (events.length > 0 && events[events.length - 1] instanceof ClosedEvent) {
      isEnded = true;
      handle.close();
    }
    changed.signalAll();
    return true;
  }

  private Event[] pullUnlocked(long millis, Recovery recovery) {
    handle.acquire();
    isPulling = true;
    lock.unlock();
    try {
      return Batch.pull(handle, millis, recovery);
    } finally {
      handle.release();
      lock.lock();
      isPulling = false;
      changed.signalAll(); // another reader may have to watch now
    }
  }

  private void watch(Recovery recovery) {
    if (!isWatched && !isPulling) {
      var call = C.flatReadableAsync(handle);
      Completions.CALLS.watch(call, () -> arrived(call, recovery));
      isWatched = true;
    }
  }

  private void arrived(long call, Recovery recovery) {
    Completions.CALLS.free(call);
    try {
      wakeReaders();
    } catch (OutOfMemoryError full) {
      recovery.close("a virtual thread that reads events could not be woken", full);
    }
  }

  private void wakeReaders() {
    lock.lock();
    try {
      isWatched = false;
      changed.signalAll();
    } finally {
      lock.unlock();
    }
  }

  /**
   * Returns the events, which all have one type, when the subscription has ended. No thread waits
   * for them.
   */
  <T> CompletableFuture<List<T>> collect(Class<T> type, Recovery recovery) {
    var all = new CompletableFuture<List<T>>();
    all.whenComplete((events, thrown) -> close());
    collectMore(type, new ArrayList<>(), all, recovery);
    return all;
  }

  private <T> void collectMore(
      Class<T> type, List<T> found, CompletableFuture<List<T>> all, Recovery recovery) {
    try {
      for (Event event; (event = refill(0, recovery)) != null; ) {
        if (event instanceof ClosedEvent closed) {
          closed.error().ifPresent(Blocking::here);
          all.complete(List.copyOf(found));
          return;
        }
        found.add(type.cast(event));
      }
      Call.of(() -> C.flatReadableAsync(handle))
          .async()
          .whenComplete((nothing, thrown) -> collectMore(type, found, all, recovery));
    } catch (InterruptedException interrupted) {
      collectMore(type, found, all, recovery);
      Thread.currentThread().interrupt();
    } catch (RuntimeException | Error thrown) {
      Blocking.fail(all, thrown);
    }
  }

  /** Drops the events that wait, unless the last one is among those that were pulled. */
  void close() {
    lock.lock();
    try {
      if (!isEnded) {
        isEnded = true;
        pulled = new Pulled(new ClosedEvent(Optional.empty()));
        C.eventsClose(handle); // ends the wait in C
        handle.close();
        changed.signalAll();
      }
    } finally {
      lock.unlock();
    }
  }
}
