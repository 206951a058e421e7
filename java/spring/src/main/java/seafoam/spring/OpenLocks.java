package seafoam.spring;

import java.time.Duration;
import java.util.IdentityHashMap;
import java.util.Map;
import java.util.WeakHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import seafoam.Cluster;
import seafoam.ClusterLock;

/**
 * The scheduler locks of one cluster that are not released yet. They outlive their process, so the
 * cluster itself does not wait for them.
 */
final class OpenLocks {
  private static final Duration CHECK_INTERVAL = Duration.ofMillis(20);
  private static final int FIRST_SWEEP_SIZE = 64;

  /** This is no bean, because applications can construct providers themselves. */
  private static final Map<Cluster, OpenLocks> ALL = new WeakHashMap<>();

  private final Map<ClusterLock, Thread> holders = new IdentityHashMap<>();
  private final AtomicInteger releases = new AtomicInteger();
  private int sweepSize = FIRST_SWEEP_SIZE;

  static synchronized OpenLocks of(Cluster cluster) {
    return ALL.computeIfAbsent(cluster, unused -> new OpenLocks());
  }

  synchronized void add(ClusterLock lock) {
    holders.put(lock, Thread.currentThread());
    // Some applications let their locks expire instead of releasing them.
    if (holders.size() >= sweepSize) {
      holders.keySet().removeIf(open -> !open.isHeld());
      sweepSize = Math.max(FIRST_SWEEP_SIZE, 2 * holders.size());
    }
  }

  private synchronized void remove(ClusterLock lock) {
    holders.remove(lock);
  }

  /** Releases a lock. In an outage, this returns after 2 s, and the cluster keeps trying. */
  void release(ClusterLock lock) {
    releases.incrementAndGet();
    try (lock) {
      remove(lock);
    } finally {
      releases.decrementAndGet();
    }
  }

  /** Returns whether another thread is releasing a lock, or can still do so. */
  synchronized boolean areInUse() {
    for (var open : holders.entrySet()) {
      var thread = open.getValue();
      if (thread != Thread.currentThread() && thread.isAlive() && open.getKey().isHeld()) {
        return true;
      }
    }
    return releases.get() > 0;
  }

  /** Returns false if locks are still in use after the timeout. Zero means no limit. */
  boolean awaitRelease(long timeoutMillis) throws InterruptedException {
    var deadline = System.nanoTime() + TimeUnit.MILLISECONDS.toNanos(timeoutMillis);
    while (areInUse()) {
      if (timeoutMillis > 0 && System.nanoTime() - deadline >= 0) {
        return false;
      }
      Thread.sleep(CHECK_INTERVAL.toMillis());
    }
    return true;
  }
}
