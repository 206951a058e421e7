package seafoam.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.springframework.core.env.StandardEnvironment;
import org.springframework.core.env.SystemEnvironmentPropertySource;
import seafoam.Cluster;

class SettingsTest extends Support {
  @Test
  void yamlHasListsMapsAndWords(@TempDir Path directory) throws Exception {
    var yaml =
        """
        seafoam:
          clusterName: shop
          heartbeat-millis: 300
          log-level: off
          prefer-datacenters: [2, 1]
          tags:
            zone: east
            app.Role: web
        """;
    var file = Files.writeString(directory.resolve("a.yaml"), yaml);
    var cluster = cluster(run(application().properties("spring.config.location=" + file.toUri())));
    assertThat(cluster.get("cluster_name")).isEqualTo("shop");
    assertThat(cluster.get("heartbeat_millis")).isEqualTo("300");
    assertThat(cluster.get("log_level")).isEqualTo("off");
    assertThat(cluster.get("prefer_datacenters")).isEqualTo("2,1");
    assertThat(cluster.localNode().tags()).isEqualTo(Map.of("zone", "east", "app.Role", "web"));
  }

  @Test
  void variablesOverrideFilesAndUnknownOnesAreIgnored() {
    var name = StandardEnvironment.SYSTEM_ENVIRONMENT_PROPERTY_SOURCE_NAME;
    Map<String, Object> variables =
        Map.of(
            "SEAFOAM_HEARTBEAT_MILLIS", "200",
            "SEAFOAM_TAGS", "zone=west,disk=ssd",
            "SEAFOAM_SERVICE_HOST", "10.0.0.1");
    var environment = new StandardEnvironment();
    environment
        .getPropertySources()
        .replace(name, new SystemEnvironmentPropertySource(name, variables));
    var builder = application().environment(environment);
    var cluster =
        cluster(run(builder.properties("seafoam.heartbeat-millis=300", "seafoam.tags.zone=east")));
    assertThat(cluster.get("heartbeat_millis")).isEqualTo("200");
    assertThat(cluster.localNode().tags()).isEqualTo(Map.of("zone", "west", "disk", "ssd"));
  }

  @Test
  void anEmptyArbiterIsRejected() {
    var builder = application().properties("seafoam.arbiter=");
    assertThatThrownBy(() -> run(builder)).hasStackTraceContaining("is set but empty");
  }

  @Test
  void theClusterIsNamedAfterTheApplication() {
    var context = run(application().properties("seafoam.cache=/no/key/of/the/engine"));
    assertThat(cluster(context).get("cluster_name"))
        .isEqualTo(context.getEnvironment().getProperty("spring.application.name"));
  }

  @Test
  void aMisspeltPropertyStopsTheStart() {
    assertThatThrownBy(() -> run(application().properties("seafoam.initial-host=a")))
        .hasMessageContainingAll("initial_host", "initial_hosts");
  }

  @Test
  void aWrongValueStopsTheStartAndAKeyStaysSecret() {
    assertThatThrownBy(() -> run(application().properties("seafoam.heartbeat-millis=1s")))
        .hasMessageContainingAll("heartbeat_millis", "1s");
    assertThatThrownBy(() -> run(application().properties("seafoam.keys=hunter2")))
        .hasMessageContaining("keys")
        .hasMessageNotContaining("hunter2");
  }

  @Test
  void aDataSourceOfAnotherKindIsNoArbiter() {
    var properties = new String[] {"seafoam.arbiter=datasource", "spring.datasource.url=jdbc:h2:a"};
    assertThatThrownBy(() -> run(application().properties(properties)))
        .hasMessageContaining("begins with jdbc:postgresql://");
  }

  @Test
  void theStarterCanBeSwitchedOff() {
    var context = run(application().properties("seafoam.enabled=false"));
    assertThat(context.getBeansOfType(Cluster.class)).isEmpty();
  }
}
