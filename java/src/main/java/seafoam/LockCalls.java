package seafoam;

import java.time.Duration;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.LongSupplier;
import java.util.function.Supplier;

/** The calls of {@link Cluster} for locks. */
abstract sealed class LockCalls extends TaskCalls permits Cluster {
  /**
   * Waits for a lock, and holds it while a block of code runs.
   *
   * <p>The block runs only if the lock was acquired. If the lock is lost while the block runs, the
   * block is told to stop, and the call fails even if the block completes. Waiting nodes get the
   * lock in turn.
   *
   * <p>By default, the call waits without a time limit, even during an outage of the arbiter or the
   * voters. However, it fails after 30 s if PostgreSQL or its connection pooler is running but does
   * not serve this node's requests. The lock is not reentrant. The rules for names, leases and hold
   * times are the same as for {@link #tryLock}.
   *
   * <p>Note: {@code timeout} limits the wait, and can be null. The block runs on the calling
   * thread, which is interrupted if the lock is lost. An exception of the block is thrown as it is,
   * or is suppressed by that of a loss.
   *
   * @throws SeafoamException {@code NOT_LEADER} if the lock was lost before the block ended; {@code
   *     TIMEOUT} if the lock was not acquired in time; {@code INVALID_CONFIG} for an argument that
   *     is not accepted, or if {@code cluster_name} is required; {@code BUSY} if too many calls are
   *     in progress; {@code NOT_VALID} if no store or voters can decide, or if a later version of
   *     seafoam has stored the lock in a form that this one cannot read.
   */
  public <E extends Exception> void lock(
      String name, Duration timeout, LockOptions options, ClusterLock.Block<E> block)
      throws E, InterruptedException {
    Objects.requireNonNull(block, "block");
    var wait = timeout == null ? Arguments.FOREVER : Arguments.millis(timeout);
    LongSupplier start =
        () ->
            C.clusterLockAsync(
                handle(),
                name,
                options.atLeastMillis,
                options.atMostMillis,
                options.leaseMillis,
                wait);
    try (var lock = Call.of(start, ClusterLock::finish).get().orElseThrow()) {
      lock.run(block, handle());
    }
  }

  /** Waits without limit. See {@link #lock(String, Duration, LockOptions, ClusterLock.Block)}. */
  public <E extends Exception> void lock(String name, ClusterLock.Block<E> block)
      throws E, InterruptedException {
    lock(name, null, LockOptions.DEFAULT, block);
  }

  /**
   * See {@link #lock(String, Duration, LockOptions, ClusterLock.Block)}. The wait and the block run
   * on another thread.
   */
  public CompletableFuture<Void> lockAsync(
      String name, Duration timeout, LockOptions options, ClusterLock.Block<Exception> block) {
    return Blocking.getAsync(() -> {
      lock(name, timeout, options, block);
      return null;
    });
  }

  /**
   * Acquires a lock if it is free, without waiting for its holder.
   *
   * <p>The name of a lock has 1 to 1024 bytes. While a lock is held, no other call can acquire it,
   * not even a call in the same process. The lock has a lease, which the node renews until the lock
   * is released. If the process dies, the lease expires. If the lock was lost before its release,
   * the release fails with {@code NOT_LEADER}.
   *
   * <p>If you set a minimum hold time, the lock stays held for that long, even if it is released or
   * its process exits. If you set a maximum hold time, the lock has no lease: it stays held even if
   * its process exits, and expires after that time.
   *
   * <p>Note: The result is empty if another caller holds the lock. Any thread can use the lock, so
   * a loss interrupts none: long work should check {@link ClusterLock#isHeld}. {@code atMost} is
   * null for a lock with a lease. The wait cannot be interrupted.
   *
   * @throws SeafoamException {@code TIMEOUT} if the cluster could not decide in time (by default 5
   *     s) whether this call gets the lock; {@code INVALID_CONFIG} for an argument that is not
   *     accepted, or if {@code cluster_name} is required; {@code BUSY} if there are too many locks,
   *     or too many calls in progress; {@code NOT_VALID} if no store or voters can decide, or if a
   *     later version of seafoam has stored the lock in a form that this one cannot read. In these
   *     cases the lock was not acquired.
   */
  public Optional<ClusterLock> tryLock(String name, Duration atLeast, Duration atMost) {
    return trying(name, () -> LockOptions.of(atLeast, atMost)).getUninterruptibly();
  }

  /** Takes all options. See {@link #tryLock(String, Duration, Duration)}. */
  public Optional<ClusterLock> tryLock(String name, LockOptions options) {
    return trying(name, () -> options).getUninterruptibly();
  }

  /** Acquires a lock with a lease. See {@link #tryLock(String, Duration, Duration)}. */
  public Optional<ClusterLock> tryLock(String name) {
    return tryLock(name, Duration.ZERO, null);
  }

  /** See {@link #tryLock(String, Duration, Duration)}. Cancelling the future releases the lock. */
  public CompletableFuture<Optional<ClusterLock>> tryLockAsync(
      String name, Duration atLeast, Duration atMost) {
    return trying(name, () -> LockOptions.of(atLeast, atMost)).async(LockCalls::discard);
  }

  /** See {@link #tryLock(String, LockOptions)}. Cancelling the future releases the lock. */
  public CompletableFuture<Optional<ClusterLock>> tryLockAsync(String name, LockOptions options) {
    return trying(name, () -> options).async(LockCalls::discard);
  }

  private static void discard(Optional<ClusterLock> lock) {
    lock.ifPresent(ClusterLock::discard);
  }

  /** The options are built inside the call, so that a future reports their errors too. */
  private Call<Optional<ClusterLock>> trying(String name, Supplier<LockOptions> build) {
    LongSupplier start =
        () -> {
          var options = build.get();
          return C.clusterTryLockWithLeaseAsync(
              handle(),
              name,
              options.atLeastMillis,
              options.atMostMillis,
              options.leaseMillis,
              options.decisionMillis);
        };
    return Call.of(start, ClusterLock::finish);
  }
}
