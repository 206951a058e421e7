package seafoam.spring;

import java.util.concurrent.TimeUnit;
import org.springframework.beans.DirectFieldAccessor;
import org.springframework.context.ApplicationContext;
import org.springframework.core.task.SimpleAsyncTaskExecutor;
import org.springframework.scheduling.concurrent.ThreadPoolTaskExecutor;
import org.springframework.scheduling.concurrent.ThreadPoolTaskScheduler;

/**
 * With {@code await-termination}, Spring waits for tasks only when it destroys their executor. This
 * class spends that period earlier, while their evictions still reach the other replicas.
 */
final class AwaitedTasks {
  private static final long POLL_MILLIS = 20;

  private AwaitedTasks() {}

  static void finish(ApplicationContext context) throws InterruptedException {
    for (var pool : context.getBeansOfType(ThreadPoolTaskScheduler.class, false, false).values()) {
      if (period(pool, "awaitTerminationMillis") > 0) {
        pool.shutdown();
        pool.setAwaitTerminationMillis(0);
      }
    }
    for (var pool : context.getBeansOfType(ThreadPoolTaskExecutor.class, false, false).values()) {
      awaitIdle(pool);
    }
    for (var other : context.getBeansOfType(SimpleAsyncTaskExecutor.class, false, false).values()) {
      if (period(other, "taskTerminationTimeout") > 0) {
        other.close();
      }
    }
  }

  /** The pool stays open, because the leader's work and {@code @PreDestroy} methods can use it. */
  private static void awaitIdle(ThreadPoolTaskExecutor pool) throws InterruptedException {
    var remaining = period(pool, "awaitTerminationMillis");
    var deadline = System.nanoTime() + TimeUnit.MILLISECONDS.toNanos(remaining);
    while (remaining > 0 && pool.getQueueSize() + pool.getActiveCount() > 0) {
      Thread.sleep(POLL_MILLIS);
      remaining = Math.max(0, TimeUnit.NANOSECONDS.toMillis(deadline - System.nanoTime()));
      pool.setAwaitTerminationMillis(remaining);
    }
  }

  /** Returns a period in milliseconds for which Spring has no getter, or 0 if it is unknown. */
  private static long period(Object executor, String field) {
    var fields = new DirectFieldAccessor(executor);
    return fields.isReadableProperty(field) && fields.getPropertyValue(field) instanceof Long millis
        ? millis
        : 0;
  }
}
