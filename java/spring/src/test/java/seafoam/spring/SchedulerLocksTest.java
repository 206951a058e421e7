package seafoam.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.time.Duration;
import java.time.Instant;
import java.util.Optional;
import java.util.concurrent.CountDownLatch;
import net.javacrumbs.shedlock.core.LockConfiguration;
import net.javacrumbs.shedlock.core.LockProvider;
import net.javacrumbs.shedlock.support.LockException;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.context.annotation.Bean;
import org.springframework.context.support.DefaultLifecycleProcessor;
import org.springframework.scheduling.TaskScheduler;
import org.springframework.scheduling.concurrent.SimpleAsyncTaskScheduler;
import org.springframework.scheduling.concurrent.ThreadPoolTaskScheduler;

class SchedulerLocksTest extends Support {
  private static final LockConfiguration REPORT =
      new LockConfiguration(Instant.now(), "Reports#send $1", Duration.ofHours(1), Duration.ZERO);

  static class OwnProvider {
    @Bean
    LockProvider lockProvider() {
      return configuration -> Optional.empty();
    }
  }

  @Test
  void aLockOutlivesItsApplication() {
    var first =
        run(
            application()
                .properties("seafoam.arbiter=in-process", "seafoam.work-timeout-millis=200"));
    var second = run(application().properties("seafoam.arbiter=in-process"));
    assertThat(first.getBean(LockProvider.class).lock(REPORT)).isPresent();
    first.close();
    assertThat(second.getBean(LockProvider.class).lock(REPORT)).isEmpty();
  }

  @ParameterizedTest
  @ValueSource(classes = {ThreadPoolTaskScheduler.class, SimpleAsyncTaskScheduler.class})
  void aMethodThatTheShutdownInterruptsReleasesItsLock(Class<?> scheduler) {
    var staying =
        run(
            application()
                .properties("seafoam.arbiter=in-process", "seafoam.work-timeout-millis=200"));
    var leaving = run(application(scheduler).properties("seafoam.arbiter=in-process"));
    leaving.getBean(DefaultLifecycleProcessor.class).setTimeoutPerShutdownPhase(50);
    var began = new CountDownLatch(1);
    Runnable method =
        () -> {
          var lock = leaving.getBean(LockProvider.class).lock(REPORT).orElseThrow();
          began.countDown();
          try {
            new CountDownLatch(1).await();
          } catch (InterruptedException shutdown) {
            lock.unlock();
          }
        };
    leaving.getBean(TaskScheduler.class).scheduleWithFixedDelay(method, Duration.ofHours(1));
    eventually(() -> began.getCount() == 0);
    leaving.close();
    assertThat(staying.getBean(LockProvider.class).lock(REPORT)).isPresent();
  }

  @Test
  void withoutAQuorumTheCallFailsAndSaysWhy() {
    var alone = run(application().properties("seafoam.lighthouses=absent=127.0.0.1:9"));
    assertThatThrownBy(() -> alone.getBean(LockProvider.class).lock(REPORT))
        .isInstanceOf(LockException.class)
        .hasMessageContainingAll("Reports#send", "absent");
  }

  @Test
  void anApplicationWithoutANameDoesNotStart() {
    assertThatThrownBy(() -> run(application().properties("spring.application.name=")))
        .rootCause()
        .hasMessageContaining("SEAFOAM_CLUSTER_NAME");
  }

  @Test
  void anApplicationWithoutADeciderDoesNotStart() {
    assertThatThrownBy(() -> run(application().properties("seafoam.fallback=true")))
        .rootCause()
        .hasMessageContaining("arbiter");
  }

  @Test
  void theProviderOfTheApplicationStays() {
    var context = run(application(OwnProvider.class));
    assertThat(context.getBeanNamesForType(LockProvider.class)).containsExactly("lockProvider");
  }
}
