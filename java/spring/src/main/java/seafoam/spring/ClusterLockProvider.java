package seafoam.spring;

import java.time.Duration;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import net.javacrumbs.shedlock.core.AbstractSimpleLock;
import net.javacrumbs.shedlock.core.ExtensibleLockProvider;
import net.javacrumbs.shedlock.core.LockConfiguration;
import net.javacrumbs.shedlock.core.SimpleLock;
import net.javacrumbs.shedlock.support.LockException;
import seafoam.Cluster;
import seafoam.ClusterLock;
import seafoam.ErrorCode;
import seafoam.LockOptions;
import seafoam.SeafoamException;

/**
 * Keeps the locks of ShedLock in the cluster. As in a database, a lock outlives its process until
 * {@code lockAtMostFor} has passed. If nobody can decide within the timeout, {@link #lock} throws a
 * {@link LockException}, and the method does not run.
 */
public final class ClusterLockProvider implements ExtensibleLockProvider {
  private static final Duration SHORTEST = Duration.ofMillis(1);

  /**
   * The 30 s for which HikariCP lets ShedLock's JDBC provider wait, and time to reconnect and for
   * the lease in which a restarted arbiter grants nothing.
   */
  private static final Duration DEFAULT_TIMEOUT = Duration.ofSeconds(45);

  private final Cluster cluster;
  private final OpenLocks open;
  private final LockOptions options;

  /** Creates a provider whose timeout is 45 s. */
  public ClusterLockProvider(Cluster cluster) {
    this(cluster, DEFAULT_TIMEOUT);
  }

  /**
   * Creates a provider that waits for this long while the arbiter or the voters are unavailable.
   *
   * @throws SeafoamException {@code INVALID_CONFIG} or {@code NOT_VALID} if the cluster has neither
   *     an arbiter nor voters, and its settings allow no locks
   */
  public ClusterLockProvider(Cluster cluster, Duration timeout) {
    options = LockOptions.DEFAULT.decisionTimeout(timeout);
    this.cluster = Objects.requireNonNull(cluster, "cluster");
    open = OpenLocks.of(cluster);
    if (cluster.get("arbiter").isEmpty() && cluster.get("lighthouses").isEmpty()) {
      checkLocks();
    }
  }

  /** Tries a lock at the start, because the first scheduled method can be days away. */
  private void checkLocks() {
    try {
      var brief = LockOptions.DEFAULT.decisionTimeout(SHORTEST);
      cluster.tryLock("shedlock-startup", brief).ifPresent(open::release);
    } catch (SeafoamException failed) {
      if (failed.code() != ErrorCode.TIMEOUT) {
        throw failed;
      }
    }
  }

  @Override
  public Optional<SimpleLock> lock(LockConfiguration configuration) {
    try {
      var times = options.atLeast(configuration.getLockAtLeastFor()).atMost(atMost(configuration));
      var lock = cluster.tryLock(configuration.getName(), times);
      lock.ifPresent(open::add);
      return lock.map(acquired -> new Held(configuration, acquired));
    } catch (SeafoamException failed) {
      throw new LockException(failed.getMessage(), failed);
    }
  }

  /** ShedLock accepts zero. */
  private static Duration atMost(LockConfiguration configuration) {
    var time = configuration.getLockAtMostFor();
    return time.compareTo(SHORTEST) < 0 ? SHORTEST : time;
  }

  private final class Held extends AbstractSimpleLock {
    private final ClusterLock lock;
    private final long expiresNanos;

    Held(LockConfiguration configuration, ClusterLock lock) {
      super(configuration);
      this.lock = lock;
      expiresNanos = System.nanoTime() + atMost(configuration).toNanos();
    }

    @Override
    protected void doUnlock() {
      open.release(lock);
    }

    @Override
    protected Optional<SimpleLock> doExtend(LockConfiguration next) {
      try {
        if (lock.extend(next.getLockAtLeastFor(), atMost(next))) {
          return Optional.of(new Held(next, lock));
        }
        releaseAtExpiry();
        return Optional.empty();
      } catch (SeafoamException failed) {
        throw new LockException(failed.getMessage(), failed);
      }
    }

    /**
     * ShedLock does not unlock after a failed extension. The method may still run, so the lock is
     * not released early. An expired one must be free on return, although a slow arbiter has
     * granted it for longer.
     */
    private void releaseAtExpiry() {
      var nanos = expiresNanos - System.nanoTime();
      if (nanos <= 0) {
        open.release(lock);
      } else {
        CompletableFuture.delayedExecutor(nanos, TimeUnit.NANOSECONDS)
            .execute(() -> open.release(lock));
      }
    }
  }
}
