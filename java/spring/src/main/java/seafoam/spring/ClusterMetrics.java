package seafoam.spring;

import io.micrometer.core.instrument.FunctionCounter;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.binder.MeterBinder;
import java.util.HashMap;
import java.util.Map;
import java.util.function.ToDoubleFunction;
import seafoam.Cluster;
import seafoam.ErrorCode;
import seafoam.SeafoamException;

/** The statistics of a node as meters. Prometheus gets the names that the admin endpoint uses. */
final class ClusterMetrics implements MeterBinder {
  /** All meters of one scrape read the same snapshot. */
  private static final long SNAPSHOT_NANOS = 100_000_000;

  record Statistic(String name, boolean isCounter, String description) {}

  private final Cluster cluster;
  private final Map<String, Long> snapshot = new HashMap<>();
  private long takenAt;

  ClusterMetrics(Cluster cluster) {
    this.cluster = cluster;
  }

  @Override
  public void bindTo(MeterRegistry registry) {
    bind(registry, new Statistic("leader", false, "Whether this node leads."));
    bind(registry, new Statistic("valid", false, "Whether this node has a quorum."));
    Manifest.STATISTICS.forEach(statistic -> bind(registry, statistic));
  }

  private void bind(MeterRegistry registry, Statistic statistic) {
    var name = "seafoam." + statistic.name().replace('_', '.');
    ToDoubleFunction<ClusterMetrics> read = metrics -> metrics.read(statistic.name());
    if (statistic.isCounter()) {
      FunctionCounter.builder(name, this, read)
          .description(statistic.description())
          .register(registry);
    } else {
      Gauge.builder(name, this, read).description(statistic.description()).register(registry);
    }
  }

  private synchronized double read(String name) {
    if (snapshot.isEmpty() || System.nanoTime() - takenAt > SNAPSHOT_NANOS) {
      takeSnapshot();
      takenAt = System.nanoTime();
    }
    return snapshot.getOrDefault(name, 0L);
  }

  /** Registries publish once more after the cluster has closed. They get the last statistics. */
  private void takeSnapshot() {
    snapshot.put("leader", 0L);
    snapshot.put("valid", 0L);
    try {
      snapshot.putAll(cluster.stats().asMap());
      snapshot.put("leader", cluster.isLeader() ? 1L : 0L);
      snapshot.put("valid", cluster.isValid() ? 1L : 0L);
    } catch (SeafoamException failure) {
      if (failure.code() != ErrorCode.CLOSED) {
        throw failure;
      }
    }
  }
}
