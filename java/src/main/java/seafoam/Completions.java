package seafoam;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.HashMap;
import java.util.Map;

/** A completion queue of the C library. One platform thread reads it while any call waits. */
final class Completions {
  /** Its actions can allocate, so a full heap delays them. */
  static final Completions CALLS = new Completions("seafoam-completions", true);

  /**
   * Reports the ends of holds. Neither its thread nor its actions allocate, so busy carriers, other
   * calls and a full heap cannot delay the stop of work.
   */
  static final Completions LOSSES = new Completions("seafoam-losses", false);

  private static final long IDLE_MILLIS = 1000;

  private final String name;
  private final boolean allocates;

  /** The tag and the error that C stores for the reading thread. */
  private final ByteBuffer stored =
      ByteBuffer.allocateDirect(3 * Long.BYTES)
          .alignedSlice(Long.BYTES)
          .order(ByteOrder.nativeOrder());

  private final long storedAt = Native.address(stored);

  // Guarded by this.
  private final Map<Tag, Runnable> wakes = new HashMap<>();
  private final Tag sought = new Tag(0);
  private long queue;

  /** The pointer of a call. Unlike a Long, one object serves for all lookups. */
  private static final class Tag {
    private long call;

    Tag(long call) {
      this.call = call;
    }

    @Override
    public boolean equals(Object other) {
      return other instanceof Tag that && call == that.call;
    }

    @Override
    public int hashCode() {
      return (int) (call >>> 4); // the lower bits of a pointer are 0
    }
  }

  private Completions(String name, boolean allocates) {
    this.name = name;
    this.allocates = allocates;
  }

  /**
   * Runs an action whenever a call should be polled, and rarely without a reason. The action must
   * not block, and is retried if the heap is full.
   */
  synchronized void watch(long call, Runnable wake) {
    if (queue == 0) {
      Threads.internal(name, this::run).start();
      queue = C.completionsNew();
    }
    wakes.put(new Tag(call), wake);
    C.callNotify(call, queue, call);
  }

  /** Frees a call, which cancels it unless it is finished. */
  void free(long call) {
    synchronized (this) {
      sought.call = call;
      wakes.remove(sought);
    }
    C.callFree(call);
  }

  private synchronized long queue() {
    return queue;
  }

  private synchronized Runnable wakeOf(long call) {
    sought.call = call;
    return wakes.get(sought);
  }

  private synchronized boolean closeIfIdle() {
    if (wakes.isEmpty()) {
      C.completionsFree(queue);
      queue = 0;
    }
    return queue == 0;
  }

  /** Returns the next tag without allocating, or 0 after the timeout. */
  private long next(long queue) {
    var errorAt = storedAt + Long.BYTES;
    var code =
        (int)
            Downcall.call(C.COMPLETIONS_NEXT, queue, IDLE_MILLIS, storedAt, errorAt, 0, 0, 0, 0, 0);
    Native.check(code, stored.getLong(Long.BYTES));
    return code == 0 ? stored.getLong(0) : 0;
  }

  private void run() {
    for (long own = queue(), tag = 0; ; ) {
      try {
        tag = tag != 0 ? tag : next(own);
        if (tag != 0) {
          wake(tag);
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

  private void wake(long call) {
    if (allocates) {
      Recovery.awaitMemory();
    }
    var wake = wakeOf(call);
    if (wake != null) {
      wake.run();
    }
  }
}
