package seafoam.spring;

import static org.awaitility.Awaitility.await;

import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.Callable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.io.TempDir;
import org.springframework.boot.Banner;
import org.springframework.boot.autoconfigure.ImportAutoConfiguration;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.context.ConfigurableApplicationContext;
import seafoam.Cluster;

/** Starts the applications of a test in a cluster of their own, and closes them afterwards. */
abstract class Support {
  static final Duration PATIENCE = Duration.ofSeconds(20);

  @TempDir Path store;

  private final String name = UUID.randomUUID().toString();
  private final List<ConfigurableApplicationContext> started = new ArrayList<>();

  @ImportAutoConfiguration(SeafoamAutoConfiguration.class)
  static class Starter {}

  @AfterEach
  void closeApplications() {
    started.forEach(ConfigurableApplicationContext::close);
  }

  SpringApplicationBuilder application(Class<?>... beans) {
    var builder =
        new SpringApplicationBuilder(beans)
            .sources(Starter.class)
            .bannerMode(Banner.Mode.OFF)
            .registerShutdownHook(false)
            .properties("spring.application.name=" + name)
            .properties("seafoam.arbiter=none") // in a container, locks and caches need the setting
            .properties("seafoam.store-dir=" + store)
            .properties("seafoam.listen-port=0", "seafoam.multicast-enabled=false");
    if (!started.isEmpty()) {
      builder.properties("seafoam.initial-hosts=" + cluster(started.get(0)).localNode().address());
    }
    return builder;
  }

  ConfigurableApplicationContext run(SpringApplicationBuilder builder) {
    var context = builder.run();
    started.add(context);
    return context;
  }

  static Cluster cluster(ConfigurableApplicationContext context) {
    return context.getBean(Cluster.class);
  }

  static void eventually(Callable<Boolean> condition) {
    await().pollInterval(Duration.ofMillis(10)).atMost(PATIENCE).until(condition);
  }
}
