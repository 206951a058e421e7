package seafoam;

import java.util.HashMap;
import java.util.Map;

/** The completion queue of the C library. One platform thread reads it while any call waits. */
final class Completions {
  private static final long IDLE_MILLIS = 1000;

  /**
   * By the pointer of each call, which is also its tag. Guarded by the class, as {@code queue} is.
   */
  private static final Map<Long, Runnable> WAKES = new HashMap<>();

  private static long queue;

  private Completions() {}

  /**
   * Runs an action whenever a call should be polled, and rarely without a reason. The action must
   * not block, and is retried if the heap is full.
   */
  static synchronized void watch(long call, Runnable wake) {
    if (queue == 0) {
      Threads.internal("seafoam-completions", Completions::run).start();
      queue = C.completionsNew();
    }
    WAKES.put(call, wake);
    C.callNotify(call, queue, call);
  }

  /** Frees a call, which cancels it unless it is finished. */
  static void free(long call) {
    synchronized (Completions.class) {
      WAKES.remove(call);
    }
    C.callFree(call);
  }

  private static synchronized long queue() {
    return queue;
  }

  private static synchronized Runnable wakeOf(long tag) {
    return WAKES.getOrDefault(tag, () -> {});
  }

  private static synchronized boolean closeIfIdle() {
    if (WAKES.isEmpty()) {
      C.completionsFree(queue);
      queue = 0;
    }
    return queue == 0;
  }

  private static void run() {
    for (long own = queue(), tag = 0; ; ) {
      try {
        tag = tag != 0 ? tag : C.completionsNext(own, IDLE_MILLIS);
        if (tag != 0) {
          Recovery.awaitMemory();
          wakeOf(tag).run();
          tag = 0;
        } else if (closeIfIdle()) {
          return;
        }
      } catch (OutOfMemoryError full) {
        Recovery.pause();
      } catch (RuntimeException | Error thrown) { // all other calls depend on this thread
        tag = 0;
        var thread = Thread.currentThread();
        thread.getUncaughtExceptionHandler().uncaughtException(thread, thrown);
      }
    }
  }
}
