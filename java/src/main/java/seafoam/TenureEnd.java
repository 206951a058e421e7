package seafoam;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;

/**
 * Reports the end of one tenure. A platform thread of its own waits in C and allocates nothing
 * until it has reported, so busy carriers, queued calls and a full heap cannot delay it.
 */
final class TenureEnd {
  private final Role role;
  private final long term;
  private final CountDownLatch ended = new CountDownLatch(1);

  /** Virtual threads are woken last, because that needs memory. */
  private final CountDownLatch endedForVirtual = new CountDownLatch(1);

  // Guarded by this.
  private final List<Runnable> listeners = new ArrayList<>();
  private boolean isWatched;

  TenureEnd(Role role, long term) {
    this.role = role;
    this.term = term;
  }

  /** Runs a listener at the end, or now if that has passed. It must neither block nor allocate. */
  synchronized void add(Runnable listener) {
    watch();
    if (ended.getCount() == 0) {
      listener.run();
    } else {
      listeners.add(listener);
    }
  }

  /** Removes a listener, which does not run after this call. */
  synchronized void remove(Runnable listener) {
    listeners.remove(listener);
  }

  void await() throws InterruptedException {
    watch();
    latch().await();
  }

  /** Returns false if the tenure still lasts after the timeout. */
  boolean await(long millis) throws InterruptedException {
    watch();
    // The thread may not have run yet.
    return latch().await(millis, TimeUnit.MILLISECONDS)
        || Blocking.inTime(() -> role.awaitEnd(term, 0));
  }

  private CountDownLatch latch() {
    return Threads.isCurrentVirtual() ? endedForVirtual : ended;
  }

  private synchronized void watch() {
    if (!isWatched) {
      Threads.internal("seafoam-tenure", this::run).start();
      isWatched = true;
    }
  }

  private void run() {
    Throwable failure = null;
    try {
      role.awaitEnd(term, Limits.WAIT_MILLIS);
    } catch (Throwable thrown) {
      failure = thrown;
    }
    report();
    Recovery.awaitMemory();
    endedForVirtual.countDown();
    if (failure != null) {
      role.log()
          .error("the tenure of " + role + " cannot be watched, and counts as ended", failure);
    }
  }

  private synchronized void report() {
    ended.countDown();
    while (!listeners.isEmpty()) {
      listeners.remove(listeners.size() - 1).run();
    }
  }
}
