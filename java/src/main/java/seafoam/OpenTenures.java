package seafoam;

import java.util.concurrent.atomic.AtomicLong;

/**
 * The tenures that the application has not closed. A node stays for them after its cluster has
 * closed, and their end must then still reach the library.
 */
final class OpenTenures {
  private final Handle cluster;
  private final AtomicLong count = new AtomicLong();
  private volatile boolean isClosed;

  OpenTenures(Handle cluster) {
    this.cluster = cluster;
  }

  void begin() {
    count.incrementAndGet();
  }

  void end() {
    count.decrementAndGet();
    closeHandleIfUnused();
  }

  /** Frees the handle of a closed cluster, as soon as no tenure needs it. */
  void closeHandle() {
    isClosed = true;
    closeHandleIfUnused();
  }

  private void closeHandleIfUnused() {
    if (isClosed && (count.get() == 0 || !cluster.test(C::flatIsNodeRunning, false))) {
      cluster.close();
    }
  }
}
