package seafoam.spring;

import static org.assertj.core.api.Assertions.assertThat;

import io.micrometer.core.instrument.binder.MeterBinder;
import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.lang.ref.Reference;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.springframework.boot.actuate.health.HealthIndicator;
import org.springframework.boot.actuate.health.Status;

class MonitoringTest extends Support {
  @Test
  void healthFollowsTheCluster() throws Exception {
    var a = run(application().properties("seafoam.name=a"));
    run(application());
    cluster(a).ready(2, PATIENCE);
    var indicator = a.getBean("seafoamHealthIndicator", HealthIndicator.class);
    assertThat(indicator.health().getStatus()).isEqualTo(Status.UP);
    assertThat(indicator.health().getDetails())
        .containsEntry("node", "a")
        .containsEntry("members", 2);
    cluster(a).close();
    assertThat(indicator.health().getStatus()).isEqualTo(Status.DOWN);
  }

  @Test
  void aNodeOutsideTheClusterIsNotUp() throws Exception {
    var first = run(application().properties("seafoam.name=a"));
    cluster(first).ready(1, PATIENCE);
    var observer = run(application());
    cluster(observer).ready(2, PATIENCE);
    var waiting = application().properties("seafoam.name=a", "seafoam.wait-for-name=true");
    var successor = run(waiting).getBean(HealthIndicator.class);
    eventually(() -> successor.health().getStatus().equals(Status.UNKNOWN));
    cluster(first).leave(PATIENCE);
    assertThat(first.getBean(HealthIndicator.class).health().getStatus()).isEqualTo(Status.DOWN);
    first.close();
    eventually(() -> successor.health().getStatus().equals(Status.UP));
  }

  @Test
  void withoutAQuorumHealthIsUnknownAndNamesTheVoters() {
    var context = run(application().properties("seafoam.lighthouses=v=127.0.0.1:1"));
    var health = context.getBean(HealthIndicator.class).health();
    assertThat(health.getStatus()).isEqualTo(Status.UNKNOWN);
    assertThat(health.getDetails()).containsEntry("missingVoters", List.of("v"));
  }

  @Test
  void theHealthIndicatorCanBeSwitchedOff() {
    var context = run(application().properties("management.health.seafoam.enabled=false"));
    assertThat(context.containsBean("seafoamHealthIndicator")).isFalse();
  }

  @Test
  void eachStatisticIsAMeterThatOutlivesTheCluster() throws Exception {
    var a = run(application());
    var registry = new SimpleMeterRegistry();
    var binder = a.getBean(MeterBinder.class);
    binder.bindTo(registry);
    assertThat(registry.getMeters()).hasSize(cluster(a).stats().asMap().size() + 2);
    var leader = registry.get("seafoam.leader").gauge();
    var sent = registry.get("seafoam.datagrams.sent").functionCounter();
    var tenure = cluster(a).leadership(PATIENCE);
    run(application());
    eventually(() -> registry.get("seafoam.members.alive").gauge().value() == 2);
    eventually(() -> leader.value() == 1 && sent.count() > 0);
    tenure.close();
    a.close();
    System.gc();
    eventually(() -> leader.value() == 0);
    assertThat(sent.count()).isPositive();
    // Meters refer to their source weakly, and the closed context has released it.
    Reference.reachabilityFence(binder);
  }
}
