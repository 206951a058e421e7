package seafoam.spring;

import org.springframework.context.ApplicationContext;
import org.springframework.context.ApplicationListener;
import org.springframework.context.SmartLifecycle;
import org.springframework.context.event.ContextClosedEvent;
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
      cluster.close();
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
