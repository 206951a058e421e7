package seafoam;

import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Predicate;

/**
 * A function, block or handler that the library is running, from its call until its return. An
 * interrupt tells it to stop. Work can nest, and a thread has one interrupt status for all of it.
 */
final class Work {
  private static final ThreadLocal<Work> INNERMOST = new ThreadLocal<>();
  private static final AtomicLong RANKS = new AtomicLong();

  private final long rank = nextRank();
  private final Work outer = INNERMOST.get();
  private final Work outermost = outer == null ? this : outer.outermost;
  private final Thread thread = Thread.currentThread();
  private final Handle cluster;
  private final Object source;
  private final Runnable noteWaiting;
  private boolean isWaiting;
  private boolean hasSeenEnd;

  // Guarded by outermost.
  private int openTasks;
  private boolean isPostponed;
  private boolean isTold;
  private boolean isDetached;

  /**
   * Begins work on this thread, which must call {@link #end}. The source is the {@link Role} or
   * {@link Server} that runs it, or null for a task or lock. {@code noteWaiting} tells the library
   * that the work waits for a leave.
   */
  Work(Handle cluster, Object source, Runnable noteWaiting) {
    this.cluster = cluster;
    this.source = source;
    this.noteWaiting = noteWaiting;
    INNERMOST.set(this);
  }

  /** Begins the work of a run or lock. */
  static Work of(Handle cluster, Role role, Handle runs) {
    return new Work(cluster, role, () -> C.flatRunNoteIdle(runs));
  }

  /** Numbers holds and work in the order in which they begin. */
  static long nextRank() {
    return RANKS.incrementAndGet();
  }

  /** Returns {@code isHeld}. If that is false, the work inside the hold may now return early. */
  static boolean reportHeld(long rank, boolean isHeld) {
    if (!isHeld) {
      for (var work = INNERMOST.get(); work != null && work.rank > rank; work = work.outer) {
        work.hasSeenEnd = true;
      }
    }
    return isHeld;
  }

  /** Returns whether this work has seen the end of a hold that began before it. */
  boolean hasSeenEnd() {
    return hasSeenEnd;
  }

  /** Returns whether a source is running the caller. */
  static boolean isInside(Object source) {
    var work = INNERMOST.get();
    while (work != null && work.source != source) {
      work = work.outer;
    }
    return work != null;
  }

  /**
   * Keeps a call from waiting for the work around its caller, if that has one of these sources. The
   * node keeps the holds until the work has ended.
   */
  static void beforeWaiting(Handle cluster, Predicate<Object> sources) {
    for (var work = INNERMOST.get(); work != null; work = work.outer) {
      if (work.cluster == cluster && !work.isWaiting && sources.test(work.source)) {
        work.isWaiting =
            true; // the library counts the reports, because functions can share a tenure
        work.spareIfItIsAHandler();
        SeafoamException.ignoring(work.noteWaiting, ErrorCode.CLOSED);
      }
    }
  }

  /**
   * An interrupt would make a handler fail although it is complete. The library spares a task or
   * block itself.
   */
  private void spareIfItIsAHandler() {
    synchronized (outermost) {
      isDetached |= source instanceof Server;
    }
  }

  /** Interrupts the work only once, so that its cleanup is not interrupted. Allocates nothing. */
  void stop() {
    synchronized (outermost) {
      if (!isDetached && !isTold) {
        isTold = true;
        if (openTasks == 0) {
          thread.interrupt();
        } else {
          isPostponed = true;
        }
      }
    }
  }

  /** Returns whether this work, or work around it, was told to stop by an interrupt. */
  private boolean mustStop() {
    return (isTold && !isPostponed) || (outer != null && outer.mustStop());
  }

  /**
   * Lets a task finish although the function of a leader around it must stop, because the task
   * would run again otherwise. That interrupt arrives at {@link #endTask}.
   */
  static void beginTask() {
    var innermost = INNERMOST.get();
    if (innermost == null) {
      return;
    }
    synchronized (innermost.outermost) {
      var isTakenBack = false;
      for (var work = innermost; work != null; work = work.outer) {
        if (work.source instanceof Role) {
          work.openTasks++;
          // The interrupt has arrived after the run had started.
          if (work.isTold && !work.isPostponed && work.thread.isInterrupted()) {
            work.isPostponed = isTakenBack = true;
          }
        }
      }
      if (isTakenBack && !innermost.mustStop()) {
        Thread.interrupted();
      }
    }
  }

  /** Delivers the interrupt that {@link #beginTask} has postponed. */
  static void endTask() {
    for (var work = INNERMOST.get(); work != null; work = work.outer) {
      synchronized (work.outermost) {
        if (work.source instanceof Role && --work.openTasks == 0 && work.isPostponed) {
          work.isPostponed = false;
          work.thread.interrupt();
        }
      }
    }
  }

  /**
   * Ends the work, and returns whether it was told to stop. That interrupt is then cleared, unless
   * the work around this one must stop too.
   */
  boolean end() {
    synchronized (outermost) {
      isDetached = true;
      INNERMOST.set(outer);
      if (isTold) {
        Thread.interrupted();
        if (outer != null && outer.mustStop()) {
          thread.interrupt();
        }
      }
      return isTold;
    }
  }
}
