package seafoam;

import java.lang.management.ManagementFactory;
import java.util.Arrays;
import java.util.Locale;

/** Measures the start of the first node, and the processor time of calls that do not wait. */
final class Calls {
  private static final int RUNS = 15;
  private static final int CALLS = 200_000;

  private Calls() {}

  public static void main(String[] arguments) {
    var begin = System.nanoTime();
    var config =
        new Config()
            .withoutEnvironment()
            .clusterName("bench")
            .arbiter("none")
            .listenPort(0)
            .multicastEnabled(false)
            .logLevel(LogLevel.OFF);
    try (var cluster = Seafoam.start(config)) {
      System.out.println("start: " + (System.nanoTime() - begin) / 1_000_000 + " ms");
      if (arguments.length > 0 && arguments[0].equals("start")) {
        return;
      }
      var group = cluster.group("bench");
      var small = new byte[100];
      var large = new byte[16 << 10];
      measure("isLeader", cluster::isLeader);
      measure("allNodes", cluster::allNodes);
      measure("owner", () -> cluster.owner("key"));
      measure("get", () -> cluster.get("cluster_name"));
      measure("post of 100 bytes", () -> group.post(small));
      measure("post of 16 KiB", () -> group.post(large));
    }
  }

  private static void measure(String what, Runnable call) {
    var threads = ManagementFactory.getThreadMXBean();
    var nanos = new long[RUNS];
    for (var run = 0; run < RUNS; run++) {
      var begin = threads.getCurrentThreadCpuTime();
      for (var count = 0; count < CALLS; count++) {
        call.run();
      }
      nanos[run] = (threads.getCurrentThreadCpuTime() - begin) / CALLS;
    }
    Arrays.sort(nanos);
    System.out.printf(Locale.ROOT, "%s: median %d ns%n", what, nanos[RUNS / 2]);
  }
}
