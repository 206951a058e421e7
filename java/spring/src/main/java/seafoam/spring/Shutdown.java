package seafoam.spring;

import org.apache.commons.logging.LogFactory;
import org.springframework.cache.CacheManager;
import org.springframework.context.ApplicationContext;
import org.springframework.context.ApplicationListener;
import org.springframework.context.SmartLifecycle;
import org.springframework.context.event.ContextClosedEvent;
import org.springframework.scheduling.concurrent.SimpleAsyncTaskScheduler;
import org.springframework.scheduling.concurrent.ThreadPoolTaskScheduler;
import seafoam.Cluster;

/**
 * Closes the cluster after the web server and the schedulers have stopped, and before any bean is
 * destroyed. Closing waits for the leader's work, which may still need a bean such as the data
 * source.
 */
final class Shutdown implements SmartLifecycle, ApplicationListener<ContextClosedEvent> {
  private final Cluster cluster;
  private final ApplicationContext context;
  private volatile boolean isClosing;

  Shutdown(Cluster cluster, ApplicationContext context) {
    this.cluster = cluster;
    this.context = context;
  }

  @Override
  public void onApplicationEvent(ContextClosedEvent event) {
    // The events of child contexts arrive here too.
    isClosing |= event.getApplicationContext() == context;
  }

  @Override
  public void start() {}

  /** A context that is only stopped or paused can start again, but a closed cluster cannot. */
  @Override
  public void stop() {
    if (isClosing) {
      try {
        endLockedMethods();
        if (context.getBeanNamesForType(CacheManager.class, false, false).length > 0) {
          AwaitedTasks.finish(context);
        }
      } catch (InterruptedException interrupted) {
        Thread.currentThread().interrupt();
      } finally {
        cluster.close();
      }
    }
  }

  /**
   * Spring interrupts a method that outlasts its shutdown phase only when it destroys the
   * scheduler. That step is taken here, while the method can still send and release its lock.
   */
  private void endLockedMethods() throws InterruptedException {
    var locks = OpenLocks.of(cluster);
    if (!locks.areInUse()) {
      return;
    }
    for (var pool : context.getBeansOfType(ThreadPoolTaskScheduler.class, false, false).values()) {
      pool.shutdown();
      pool.setAwaitTerminationMillis(0); // its destruction must not wait a second time
    }
    var others = context.getBeansOfType(SimpleAsyncTaskScheduler.class, false, false);
    others.values().forEach(SimpleAsyncTaskScheduler::close);
    var timeout = Long.parseLong(cluster.get("work_timeout_millis"));
    if (!locks.awaitRelease(timeout)) {
      var text =
          "A method with a scheduler lock has not returned within %d ms (work_timeout_millis)."
              + " Its lock remains held until lockAtMostFor has passed; see `seafoam locks`.";
      LogFactory.getLog(Shutdown.class).warn(text.formatted(timeout));
    }
  }

  @Override
  public boolean isRunning() {
    return !cluster.isClosed();
  }

  @Override
  public int getPhase() {
    return Integer.MIN_VALUE;
  }
}
