package seafoam;

import java.time.Duration;
import java.util.Optional;

/**
 * A lock that {@link Cluster#lock} or {@link Cluster#tryLock} has acquired. Closing releases it.
 */
public final class ClusterLock implements AutoCloseable {
  private final Handle runs;
  private final Run run;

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

  private ClusterLock(Handle runs) {
    this.runs = runs;
    run = new Run(runs);
  }

  /** Returns the lock that a call has acquired, if any. */
  static Optional<ClusterLock> finish(long call) {
    try {
      return Optional.of(new ClusterLock(Runner.handle(C.callFinishRun(call))));
    } catch (SeafoamException error) {
      if (error.code() == ErrorCode.CONFLICT) {
        return Optional.empty();
      }
      throw error;
    }
  }

  /** Runs a block, releases the lock, and throws if that was lost meanwhile. */
  <E extends Exception> void run(Block<E> block, Handle cluster) throws E, InterruptedException {
    var work = Work.of(cluster, null, runs);
    var wasTold = false;
    try {
      try {
        var watch = run.watch(work);
        try (watch) {
          block.run(this);
        }
      } finally {
        wasTold = work.end();
        if (wasTold) {
          SeafoamException.ignoring(() -> C.flatRunNoteStop(runs), ErrorCode.CLOSED);
        }
      }
    } catch (Exception failure) {
      try {
        unlock();
      } catch (SeafoamException lost) {
        if (failure instanceof InterruptedException && !wasTold) {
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

  /** Returns the fencing token, which is higher than those of all earlier holders. */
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
   *     not accepted; {@code CLOSED} if it was released.
   */
  public boolean extend(Duration atLeast, Duration atMost) {
    var least = atLeast.isZero() ? 0 : TaskCalls.positive("atLeast", atLeast);
    var most = TaskCalls.positive("atMost", atMost);
    return Call.of(() -> C.runExtendAsync(runs, least, most), C::callFinishBool)
        .getUninterruptibly();
  }

  /**
   * Releases the lock. Returns when others can acquire it, or after 2 s if that cannot be recorded.
   * Further calls do nothing.
   *
   * @throws SeafoamException {@code NOT_LEADER} if the lock was lost, so that another holder may
   *     have begun.
   */
  @Override
  public void close() {
    try {
      SeafoamException.ignoring(
          Call.of(() -> C.runEndAsync(runs, ""))::getUninterruptibly, ErrorCode.CLOSED);
    } finally {
      runs.close();
    }
  }

  /** Releases a lock under which no work has run, so that its loss does not matter. */
  void discard() {
    SeafoamException.ignoring(this::close, ErrorCode.NOT_LEADER);
  }
}
