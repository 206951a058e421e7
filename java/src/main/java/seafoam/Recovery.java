package seafoam;

import java.util.concurrent.locks.LockSupport;

/**
 * Handles errors in the threads of the binding. The engine does not depend on them, so a node whose
 * thread has died would stay a member and keep its jobs, without its application taking part.
 *
 * <p>An {@link OutOfMemoryError} usually passes, so the thread calls {@link #pause} and retries.
 * Any other error closes the cluster. Code that retries must not allocate outside of its {@code
 * try} block, which also rules out lambdas that capture.
 */
record Recovery(Log log, Runnable closeCluster) {
  private static final long PAUSE_NANOS = 100_000_000;

  /** Keeps the compiler from removing the allocation in {@link #awaitMemory}. */
  private static volatile byte[] probe;

  /**
   * Waits until the heap has some space. Call it before waking a virtual thread: that allocates,
   * and if it fails, the thread never runs again.
   */
  static void awaitMemory() {
    while (true) {
      try {
        probe = new byte[1024];
        probe = null;
        return;
      } catch (OutOfMemoryError full) {
        pause();
      }
    }
  }

  /** Waits before a retry. An interrupt stays set. */
  static void pause() {
    var wasInterrupted = Thread.interrupted();
    try {
      LockSupport.parkNanos(PAUSE_NANOS);
    } catch (OutOfMemoryError stillFull) {
      // Parking a virtual thread allocates.
    }
    if (wasInterrupted) {
      Thread.currentThread().interrupt();
    }
  }

  /**
   * Closes the cluster in the background, because the caller may hold up the work that it awaits.
   */
  void close(String reason, Throwable thrown) {
    while (true) {
      try {
        // First, because the error may affect the log too.
        Threads.WAITERS.execute(() -> retry(closeCluster));
        log.error(reason + ", so the cluster is closed", thrown);
        return;
      } catch (OutOfMemoryError full) {
        pause();
      }
    }
  }

  /** Runs an action until it no longer finds the heap full. */
  static void retry(Runnable action) {
    while (true) {
      try {
        action.run();
        return;
      } catch (OutOfMemoryError full) {
        pause();
      }
    }
  }
}
