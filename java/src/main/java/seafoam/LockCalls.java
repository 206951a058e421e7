package seafoam;

import java.time.Duration;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.function.LongSupplier;
import java.util.function.Supplier;

/** The calls of {@link Cluster} for locks. */
abstract sealed class LockCalls extends TaskCalls permits Cluster {
  /**
   * Waits for a lock, and holds it while a block of code runs.
   *
   * <p>The block runs only with the lock. If the lock is lost, the block is told to stop, and the
   * call fails even if the block has completed. Waiting nodes take turns, so no caller starves.
   *
   * <p>By default, the call waits without limit, also during an outage. It fails after 30 s if
   * PostgreSQL or its pooler is up, but does not serve this node. The lock is not reentrant. Names,
   * leases and hold times are those of {@link #tryLock}.
   *
   * <p>Note: {@code timeout} limits the wait, and can be null. The block runs on the calling
   * thread, which is interrupted if the lock is lost. An exception of the block is thrown as it is,
   * or is suppressed by that of a loss.
   *
   * @throws SeafoamException {@code NOT_LEADER} if the lock was lost before the block ended; {@code
   *     TIMEOUT} if the lock was not acquired in time; {@code INVALID_CONFIG} for an argument that
   *     is not accepted; {@code BUSY} if there are too many open calls; {@code NOT_VALID} if the
   *     members that store the lock are too old, or a container needs {@code arbiter}.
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
    try (var lock = Call.of(start, ClusterLock::finish).get()) {
      lock.run(block);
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
    return Blocking.getAsync(
        () -> {
          lock(name, timeout, options, block);
          return null;
        });
  }

  /**
   * Acquires a lock if it is free, without waiting for its holder.
   *
   * <p>If the lock is held, the result names the member that holds it. The name of a lock has 1 to
   * 1024 bytes. A lock excludes all other calls, including those of this process. It has a lease,
   * which is renewed until the lock is released, and expires if the process dies.
   *
   * <p>With a minimum hold time, the lock stays held for that long even if it is released or its
   * process exits. With a maximum hold time, it has no lease: it outlives its process, and expires
   * after that time.
   *
   * <p>Note: {@code atMost} is null for a lock with a lease. The wait cannot be interrupted.
   *
   * @throws SeafoamException {@code TIMEOUT} if nothing could be decided in time, by default 5 s;
   *     {@code INVALID_CONFIG} for an argument that is not accepted; {@code BUSY} if there are too
   *     many locks or open calls; {@code NOT_VALID} if the members that store the lock are too old,
   *     or a container needs {@code arbiter}. In these cases the lock was not acquired.
   */
  public ClusterLock tryLock(String name, Duration atLeast, Duration atMost) {
    return trying(name, () -> LockOptions.of(atLeast, atMost)).getUninterruptibly();
  }

  /** Takes all options. See {@link #tryLock(String, Duration, Duration)}. */
  public ClusterLock tryLock(String name, LockOptions options) {
    return trying(name, () -> options).getUninterruptibly();
  }

  /** Acquires a lock with a lease. See {@link #tryLock(String, Duration, Duration)}. */
  public ClusterLock tryLock(String name) {
    return tryLock(name, Duration.ZERO, null);
  }

  /** See {@link #tryLock(String, Duration, Duration)}. Cancelling the future releases the lock. */
  public CompletableFuture<ClusterLock> tryLockAsync(
      String name, Duration atLeast, Duration atMost) {
    return trying(name, () -> LockOptions.of(atLeast, atMost)).async(ClusterLock::close);
  }

  /** See {@link #tryLock(String, LockOptions)}. Cancelling the future releases the lock. */
  public CompletableFuture<ClusterLock> tryLockAsync(String name, LockOptions options) {
    return trying(name, () -> options).async(ClusterLock::close);
  }

  /** The options are built inside the call, so that a future reports their errors too. */
  private Call<ClusterLock> trying(String name, Supplier<LockOptions> build) {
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
