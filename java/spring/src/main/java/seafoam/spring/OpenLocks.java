package seafoam.spring;

import java.time.Duration;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.WeakHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import seafoam.Cluster;
import seafoam.ClusterLock;
import seafoam.ErrorCode;
import seafoam.SeafoamException;

/**
 * The scheduler locks of one cluster that are not released yet. They outlive their process, so the
 * cluster itself does not wait for them.
 */
final class OpenLocks {
  private static final Duration CHECK_INTERVAL = Duration.ofMillis(20);
  private static final int FIRST_SWEEP_SIZE = 64;

  /** This is no bean, because applications can construct providers themselves. */
  private static final Map<Cluster, OpenLocks> ALL = new WeakHashMap<>();

  private final Set<ClusterLock> locks = new HashSet<>();
  private final AtomicInteger releases = new AtomicInteger();
  private int sweepSize = FIRST_SWEEP_SIZE;

  static synchronized OpenLocks of(Cluster cluster) {
    return ALL.computeIfAbsent(cluster, _ -> new OpenLocks());
  }

  synchronized void add(ClusterLock lock) {
    locks.add(lock);
    // Some applications let their locks expire instead of releasing them.
    if (locks.size() >= sweepSize) {
      locks.removeIf(open -> !open.isHeld());
      sweepSize = Math.max(FIRST_SWEEP_SIZE, 2 * locks.size());
    }
  }

  private synchronized void remove(ClusterLock lock) {
    locks.remove(lock);
  }

  /** Releases a lock. In an outage, this returns after 2 s, and the cluster keeps trying. */
  void release(ClusterLock lock) {
    releases.incrementAndGet();
    try (lock) {
      remove(lock);
    } catch (SeafoamException failed) {
      // In ShedLock's contract, unlocking an expired lock succeeds. The node has logged the loss.
      if (failed.code() != ErrorCode.NOT_LEADER) {
        throw failed;
      }
    } finally {
      releases.decrementAndGet();
    }
  }

  /** Returns whether a lock is held, or is being released. */
  synchronized boolean areInUse() {
    return releases.get() > 0 || locks.stream().anyMatch(ClusterLock::isHeld);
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
