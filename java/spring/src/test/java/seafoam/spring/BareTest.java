package seafoam.spring;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.File;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;

class BareTest {
  @TempDir Path store;

  @EnableAutoConfiguration
  static class Application {
    public static void main(String[] arguments) {
      try (var context = SpringApplication.run(Application.class, arguments)) {
        var names = Arrays.stream(context.getBeanDefinitionNames());
        System.out.println(names.filter(it -> it.matches("seafoam\\w+")).sorted().toList());
      }
    }
  }

  static class Stubborn {
    public static void main(String[] arguments) throws Exception {
      System.setProperty("seafoam.cluster-name", "bare-" + ProcessHandle.current().pid());
      System.setProperty("seafoam.work-timeout-millis", "500");
      var context = SpringApplication.run(Application.class, arguments);
      Support.cluster(context).tryLock("never released");
      System.exit(0);
    }
  }

  @Test
  void theStarterNeedsNoneOfTheOptionalFrameworks() throws Exception {
    assertThat(run(Application.class))
        .contains("[seafoamCacheOperations, seafoamCluster, seafoamShutdown]");
  }

  @Test
  void theLogOfSpringHasTheLinesOfTheShutdown() throws Exception {
    assertThat(run(Stubborn.class)).containsPattern(" WARN .* seafoam +: .*is still running");
  }

  private String run(Class<?> main) throws Exception {
    var path =
        Arrays.stream(System.getProperty("java.class.path").split(File.pathSeparator))
            .filter(it ->
                !it.matches(
                    ".*/(HikariCP|spring-boot-actuator|micrometer-core|spring-integration-core|shedlock-core)/.*"))
            .collect(Collectors.joining(File.pathSeparator));
    var process =
        new ProcessBuilder(
                System.getProperty("java.home") + "/bin/java",
                "-XX:TieredStopAtLevel=1",
                "-Duser.home=" + System.getProperty("user.home"),
                "-cp",
                path,
                main.getName(),
                "--seafoam.arbiter=none",
                "--seafoam.store-dir=" + store,
                "--seafoam.listen-port=0",
                "--seafoam.multicast-enabled=false")
            .redirectErrorStream(true)
            .start();
    var output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
    assertThat(process.waitFor()).as(output).isZero();
    return output;
  }
}
