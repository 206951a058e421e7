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

/**
 * The threads of the binding. All are daemons, and none outlives its use by more than 2 s.
 *
 * <p>Virtual threads are reached by reflection, because the jar also runs on Java 17. There,
 * platform threads take their place.
 */
final class Threads {
  private static final boolean HAS_VIRTUAL = Runtime.version().feature() >= 21;

  /** {@code Thread.isVirtual} without reflection, which would allocate while the heap is full. */
  private static final Class<?> VIRTUAL_CLASS =
      HAS_VIRTUAL ? virtual("").newThread(Thread::yield).getClass() : null;

  /**
   * Runs the calls that block in C, which would pin the carrier of a virtual thread and could not
   * be interrupted.
   */
  static final Executor WAITERS = pool(task -> internal("seafoam-wait", task));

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
    var thread = new Thread(null, task, name, 0, false);
    thread.setDaemon(true);
    thread.setContextClassLoader(null);
    return thread;
  }

  /**
   * Returns a factory for threads that must run on time. A virtual thread that computes is never
   * preempted, so it can keep all others from running, and one that is woken while the heap is full
   * is lost.
   */
  static ThreadFactory platform(String name) {
    return task -> {
      var thread = new Thread(task, name);
      thread.setDaemon(true);
      return thread;
    };
  }

  /** Returns a factory for threads that mostly wait. Keep it: creating one is slow. */
  static ThreadFactory virtual(String name) {
    if (!HAS_VIRTUAL) {
      return platform(name);
    }
    try {
      var ofVirtual = Thread.class.getMethod("ofVirtual");
      var builder = ofVirtual.invoke(null);
      var type = ofVirtual.getReturnType();
      type.getMethod("name", String.class).invoke(builder, name);
      return (ThreadFactory) type.getMethod("factory").invoke(builder);
    } catch (ReflectiveOperationException impossible) {
      throw new AssertionError(impossible);
    }
  }

  /** Returns an executor that starts each task immediately, on a virtual thread if possible. */
  static ExecutorService perTask(String name) {
    if (!HAS_VIRTUAL) {
      return pool(platform(name));
    }
    try {
      var create = Executors.class.getMethod("newThreadPerTaskExecutor", ThreadFactory.class);
      return (ExecutorService) create.invoke(null, virtual(name));
    } catch (ReflectiveOperationException impossible) {
      throw new AssertionError(impossible);
    }
  }

  private static ExecutorService pool(ThreadFactory threads) {
    return new ThreadPoolExecutor(
        0, Integer.MAX_VALUE, 2, TimeUnit.SECONDS, new SynchronousQueue<>(), threads);
  }

  static Thread start(ThreadFactory threads, Runnable task) {
    var thread = threads.newThread(task);
    thread.start();
    return thread;
  }

  static boolean isCurrentVirtual() {
    return Thread.currentThread().getClass() == VIRTUAL_CLASS;
  }

  /** Waits for the end of another thread. An interrupt ends the wait and stays set. */
  static void join(Thread thread, Duration timeout) {
    try {
      if (thread != Thread.currentThread()) {
        TimeUnit.NANOSECONDS.timedJoin(thread, TimeUnit.NANOSECONDS.convert(timeout));
      }
    } catch (InterruptedException interrupted) {
      Thread.currentThread().interrupt();
    }
  }
}
