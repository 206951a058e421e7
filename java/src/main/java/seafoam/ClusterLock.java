package seafoam;

import java.time.Duration;
import java.util.Optional;

/**
 * The lock of a block of {@link Cluster#lock}, or the result of {@link Cluster#tryLock}. Closing it
 * releases the lock if that was acquired.
 */
public final class ClusterLock implements AutoCloseable {
  private final Handle runs;
  private final Run run;
  private final Optional<String> holder;

  /**
   * The code that {@link Cluster#lock} runs with the lock.
   *
   * @param <E> its checked exception
   */
  @FunctionalInterface
  public interface Block<E extends Exception> {
    /** Does the work. It must stop when its thread is interrupted. */
    void run(ClusterLock lock) throws E, InterruptedException;
  }

  ClusterLock(Handle runs) {
    this.runs = runs;
    run = new Run(runs);
    holder = isAcquired() ? Optional.empty() : Optional.of(C.runHolder(runs));
    if (!isAcquired()) {
      runs.close();
    }
  }

  static ClusterLock finish(long call) {
    return new ClusterLock(Runner.handle(C.callFinishRun(call)));
  }

  /** Runs a block, releases the lock, and throws if that was lost meanwhile. */
  <E extends Exception> void run(Block<E> block, RunningWork work) throws E, InterruptedException {
    var watch = new LossWatch(runs);
    var hasInterrupted = false;
    work.beginFunction(runs);
    try {
      try {
        block.run(this);
      } finally {
        work.endFunction(runs);
        hasInterrupted = watch.detach();
      }
    } catch (Exception failure) {
      try {
        unlock();
      } catch (SeafoamException lost) {
        if (failure instanceof InterruptedException && !hasInterrupted) {
          Thread.currentThread().interrupt(); // the application's own interrupt must not vanish
        }
        lost.addSuppressed(failure);
        throw lost;
      }
      throw failure;
    }
    unlock();
  }

  private void unlock() {
    Call.of(() -> C.runUnlockAsync(runs)).getUninterruptibly();
  }

  /** Returns whether the lock was acquired. */
  public boolean isAcquired() {
    return run.token() != 0;
  }

  /** Returns the name of the member that holds the lock, unless it was acquired. */
  public Optional<String> holder() {
    return holder;
  }

  /** Returns the fencing token, which is higher than those of all earlier holders, or 0. */
  public long token() {
    return run.token();
  }

  /** Returns whether the caller still has the lock. Each call reads the clock. */
  public boolean isHeld() {
    return run.isHeld();
  }

  /**
   * Replaces the minimum and the maximum hold time, which then count from now. The token stays.
   *
   * @return false if the lock has expired, or if nobody can decide within its {@link
   *     LockOptions#decisionTimeout}. It then counts as lost.
   * @throws SeafoamException {@code INVALID_CONFIG} if the lock has a lease, or for a time that is
   *     not accepted; {@code CLOSED} if it was released or not acquired.
   */
  public boolean extend(Duration atLeast, Duration atMost) {
    var least = atLeast.isZero() ? 0 : TaskCalls.positive("atLeast", atLeast);
    var most = TaskCalls.positive("atMost", atMost);
    return Call.of(() -> C.runExtendAsync(runs, least, most), C::callFinishBool)
        .getUninterruptibly();
  }

  /** Returns when others can acquire the lock, or after 2 s if its release cannot be recorded. */
  @Override
  public void close() {
    SeafoamException.ignoring(
        Call.of(() -> C.runEndAsync(runs, ""))::getUninterruptibly, ErrorCode.CLOSED);
    runs.close();
  }
}
