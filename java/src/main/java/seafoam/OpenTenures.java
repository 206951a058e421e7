package seafoam;

import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/**
 * The tenures that the application has not closed. A node stays for them after its cluster has
 * closed, and their end must then still reach the library.
 */
final class OpenTenures {
  private final Handle cluster;

  /** The last term of each job, and under the empty name that of the cluster's lead. */
  private final Map<String, Long> terms = new ConcurrentHashMap<>();

  private volatile boolean isClosed;

  OpenTenures(Handle cluster) {
    this.cluster = cluster;
  }

  void begin(String job, long term) {
    terms.merge(key(job), term, Math::max);
  }

  void end(String job, long term) {
    terms.remove(key(job), term);
    closeHandleIfUnused();
  }

  /** Frees the handle of a closed cluster, as soon as no tenure needs it. */
  void closeHandle() {
    isClosed = true;
    closeHandleIfUnused();
  }

  private void closeHandleIfUnused() {
    if (isClosed && (terms.isEmpty() || !cluster.test(C::flatIsNodeRunning, false))) {
      cluster.close();
    }
  }

  private static String key(String job) {
    return job == null ? "" : job;
  }
}
