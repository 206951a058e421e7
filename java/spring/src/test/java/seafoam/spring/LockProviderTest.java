package seafoam.spring;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import net.javacrumbs.shedlock.core.ExtensibleLockProvider;
import net.javacrumbs.shedlock.test.support.AbstractExtensibleLockProviderIntegrationTest;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.io.TempDir;
import org.springframework.context.ConfigurableApplicationContext;
import seafoam.ClusterLock;

/**
 * The tests that ShedLock publishes for providers. Three applications take turns with the calls.
 */
class LockProviderTest extends AbstractExtensibleLockProviderIntegrationTest {
  private static final Support SUPPORT = new Support() {};
  private static final AtomicInteger CALLS = new AtomicInteger();
  private static List<ConfigurableApplicationContext> applications;

  @BeforeAll
  static void startApplications(@TempDir Path store) throws InterruptedException {
    SUPPORT.store = store;
    applications = List.of(start(), start(), start());
    for (var application : applications) {
      Support.cluster(application).ready(applications.size(), Support.PATIENCE);
    }
  }

  private static ConfigurableApplicationContext start() {
    return SUPPORT.run(SUPPORT.application());
  }

  @AfterAll
  static void closeApplications() {
    SUPPORT.closeApplications();
  }

  private static ConfigurableApplicationContext next() {
    return applications.get(CALLS.getAndIncrement() % applications.size());
  }

  @Override
  protected ExtensibleLockProvider getLockProvider() {
    return configuration -> next().getBean(ExtensibleLockProvider.class).lock(configuration);
  }

  @Override
  protected void assertUnlocked(String name) {
    assertThat(isFree(name)).isTrue();
  }

  @Override
  protected void assertLocked(String name) {
    assertThat(isFree(name)).isFalse();
  }

  private static boolean isFree(String name) {
    var lock = Support.cluster(next()).tryLock(name, Duration.ZERO, null);
    lock.ifPresent(ClusterLock::close);
    return lock.isPresent();
  }
}
