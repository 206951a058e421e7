package seafoam;

import java.time.Duration;
import java.util.concurrent.Executor;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.SynchronousQueue;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;

/** The threads of the binding. All are daemons, and none outlives its use by more than 2 s. */
final class Threads {
  /**
   * Runs the calls that block in C, which would pin the carrier of a virtual thread and could not
   * be interrupted.
   */
  static final Executor WAITERS =
      new ThreadPoolExecutor(
          0,
          Integer.MAX_VALUE,
          2,
          TimeUnit.SECONDS,
          new SynchronousQueue<>(),
          task -> internal("seafoam-wait", task));

  /**
   * Runs the timeouts of futures. The JDK's own thread for that would keep the class loader alive.
   */
  static final ScheduledThreadPoolExecutor ALARMS =
      new ScheduledThreadPoolExecutor(1, task -> internal("seafoam-alarm", task));

  static {
    ALARMS.setKeepAliveTime(2, TimeUnit.SECONDS);
    ALARMS.allowCoreThreadTimeOut(true);
    ALARMS.setRemoveOnCancelPolicy(true);
  }

  private Threads() {}

  /** Returns a new platform thread that keeps nothing of its creator alive. */
  static Thread internal(String name, Runnable task) {
    var thread =
        Thread.ofPlatform()
            .name(name)
            .daemon()
            .inheritInheritableThreadLocals(false)
            .unstarted(task);
    thread.setContextClassLoader(null);
    return thread;
  }

  /**
   * Returns a factory for threads that must run on time. A virtual thread that computes is never
   * preempted, so it can keep all others from running, and one that is woken while the heap is full
   * is lost.
   */
  static ThreadFactory platform(String name) {
    return Thread.ofPlatform().name(name).daemon().factory();
  }

  /** Returns a factory for threads that mostly wait. */
  static ThreadFactory virtual(String name) {
    return Thread.ofVirtual().name(name).factory();
  }

  /** Returns an executor that starts each task immediately, on a virtual thread. */
  static ExecutorService perTask(String name) {
    return Executors.newThreadPerTaskExecutor(virtual(name));
  }

  static Thread start(ThreadFactory threads, Runnable task) {
    var thread = threads.newThread(task);
    thread.start();
    return thread;
  }

  /**
   * Waits for the end of another thread, and returns false after the timeout. An interrupt ends the
   * wait and stays set.
   */
  static boolean join(Thread thread, Duration timeout) {
    try {
      if (thread != Thread.currentThread()) {
        TimeUnit.NANOSECONDS.timedJoin(thread, TimeUnit.NANOSECONDS.convert(timeout));
        return !thread.isAlive();
      }
    } catch (InterruptedException interrupted) {
      Thread.currentThread().interrupt();
    }
    return true;
  }
}
