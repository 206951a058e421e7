package seafoam.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.time.Duration;
import java.time.Instant;
import java.util.Optional;
import net.javacrumbs.shedlock.core.LockConfiguration;
import net.javacrumbs.shedlock.core.LockProvider;
import net.javacrumbs.shedlock.support.LockException;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.springframework.boot.test.system.CapturedOutput;
import org.springframework.boot.test.system.OutputCaptureExtension;
import org.springframework.context.annotation.Bean;

@ExtendWith(OutputCaptureExtension.class)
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
  void aLockOutlivesItsApplication(CapturedOutput output) {
    var first = run(application().properties("seafoam.arbiter=in-process"));
    var second = run(application().properties("seafoam.arbiter=in-process"));
    assertThat(first.getBean(LockProvider.class).lock(REPORT)).isPresent();
    first.close();
    assertThat(second.getBean(LockProvider.class).lock(REPORT)).isEmpty();
    assertThat(output).doesNotContain("Scheduler locks exclude only");
  }

  @Test
  void withoutAQuorumTheCallFailsAndSaysWhy() {
    var alone = run(application().properties("seafoam.lighthouses=absent=127.0.0.1:9"));
    assertThatThrownBy(() -> alone.getBean(LockProvider.class).lock(REPORT))
        .isInstanceOf(LockException.class)
        .hasMessageContainingAll("Reports#send", "absent");
  }

  @Test
  void aClusterWithoutAnArbiterOrVotersIsReported(CapturedOutput output) {
    run(application());
    assertThat(output).contains("Scheduler locks exclude only");
  }

  @Test
  void theProviderOfTheApplicationStays() {
    var context = run(application(OwnProvider.class));
    assertThat(context.getBeanNamesForType(LockProvider.class)).containsExactly("lockProvider");
  }
}
