package seafoam;

import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.Locale;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.Callable;
import java.util.concurrent.FutureTask;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;

/** Measures how events reach Java, and what closed clusters leave behind. Linux only. */
final class Bench {
  private static final int RUNS = 7;
  private static final int EVENTS = 500_000;
  private static final int CAPACITY = 1024; // the default of event_capacity
  private static final int CHUNK = 250;
  private static final int PAYLOAD_BYTES = 32;
  private static final int WAKES = 2000;
  private static final int BACKLOGS = 1000;
  private static final int CLUSTERS = 1000;
  private static final int ROUNDS = 12;

  private Bench() {}

  private interface Producer {
    void publish(int count) throws Throwable;
  }

  /** A way for broadcasts from a platform thread to another thread. */
  private record Way(Producer producer, Callable<Event> consumer) {}

  public static void main(String[] arguments) throws Throwable {
    Seafoam.setLogLevel(LogLevel.OFF);
    try (var cluster = Seafoam.start(config());
        var events = cluster.events(EventOptions.of(EventKind.BROADCAST).withCapacity(CAPACITY))) {
      compare(new Way(door(cluster), events::take), queue(cluster.localNode()));
    }
    if (arguments.length > 0 && arguments[0].equals("events")) {
      return;
    }
    for (var round = 1; round <= ROUNDS; round++) {
      openAndClose();
      System.out.println("after " + round * CLUSTERS + " clusters: " + resources());
    }
  }

  private static Config config() {
    return new Config()
        .withoutEnvironment()
        .clusterName("bench")
        .arbiter("none")
        .listenPort(0)
        .multicastEnabled(false)
        .logLevel(LogLevel.OFF);
  }

  private static Producer door(Cluster cluster) throws ReflectiveOperationException {
    var field = Cluster.class.getDeclaredField("handle");
    field.setAccessible(true);
    var handle = (Handle) field.get(cluster);
    var publish = Downcall.find("bench_publish");
    return count -> {
      try {
        var code =
            (int) Downcall.call(publish, handle.acquire(), count, PAYLOAD_BYTES, 0, 0, 0, 0, 0, 0);
        if (code != 0) {
          throw new IllegalStateException(ErrorCode.of(code).toString());
        }
      } finally {
        handle.release();
      }
    };
  }

  /** The producer creates a payload for each event, as the engine does, but reuses the label. */
  private static Way queue(Node origin) {
    var queue = new ArrayBlockingQueue<Event>(CAPACITY);
    Producer producer =
        count -> {
          for (var index = 0; index < count; index++) {
            queue.put(new BroadcastEvent(origin, index, "label", new byte[PAYLOAD_BYTES]));
          }
        };
    return new Way(producer, queue::take);
  }

  private static void compare(Way ours, Way theirs) throws Throwable {
    print("million waiting events a second, subscription", backlogs(ours));
    print("million waiting events a second, ArrayBlockingQueue", backlogs(theirs));
    var rates = new double[3][RUNS];
    for (var run = -1; run < RUNS; run++) { // the first run warms up
      var at = Math.max(run, 0);
      rates[0][at] = rate(ours);
      rates[1][at] = rate(theirs);
      rates[2][at] = rates[0][at] / rates[1][at];
    }
    print("million events a second between threads, subscription", rates[0]);
    print("million events a second between threads, ArrayBlockingQueue", rates[1]);
    print("ratio between threads", rates[2]);
    for (var kind : new Thread.Builder[] {Thread.ofVirtual(), Thread.ofPlatform()}) {
      var name = kind instanceof Thread.Builder.OfVirtual ? "virtual" : "platform";
      var what = "microseconds to a waiting " + name + " thread, ";
      print(what + "subscription", wakes(ours, kind));
      print(what + "ArrayBlockingQueue", wakes(theirs, kind));
    }
  }

  /** Fills the queue and then times only the reader. */
  private static double[] backlogs(Way way) throws Throwable {
    var rates = new double[2 * BACKLOGS];
    for (var index = 0; index < rates.length; index++) {
      way.producer.publish(CAPACITY);
      var begin = System.nanoTime();
      for (var count = 0; count < CAPACITY; count++) {
        read(way);
      }
      rates[index] = 1e3 * CAPACITY / (System.nanoTime() - begin);
    }
    return Arrays.copyOfRange(rates, BACKLOGS, rates.length); // the first half warms up
  }

  private static void read(Way way) throws Exception {
    if (((BroadcastEvent) way.consumer.call()).bytes().length != PAYLOAD_BYTES) {
      throw new IllegalStateException("a payload has another length");
    }
  }

  private static double rate(Way way) throws Throwable {
    var read = new AtomicInteger();
    var begin = System.nanoTime();
    var reader =
        onThread(
            Thread.ofVirtual(),
            () -> {
              for (var count = 1; count <= EVENTS; count++) {
                read(way);
                if (count % CHUNK == 0) {
                  read.set(count);
                }
              }
              return null;
            });
    for (var sent = 0; sent < EVENTS; sent += CHUNK) {
      while (sent + CHUNK - read.get() > CAPACITY && !reader.isDone()) {
        LockSupport.parkNanos(50_000); // a full subscription would drop events
      }
      way.producer.publish(CHUNK);
    }
    reader.get();
    return 1e3 * EVENTS / (System.nanoTime() - begin);
  }

  private static double[] wakes(Way way, Thread.Builder kind) throws Throwable {
    var micros = new double[2 * WAKES];
    var sentAt = new AtomicLong();
    var reader =
        onThread(
            kind,
            () -> {
              for (var index = 0; index < micros.length; index++) {
                way.consumer.call();
                micros[index] = (System.nanoTime() - sentAt.getAndSet(0)) / 1e3;
              }
              return null;
            });
    for (var index = 0; index < micros.length; index++) {
      do {
        LockSupport.parkNanos(300_000); // until the reader has parked
      } while (sentAt.get() != 0);
      sentAt.set(System.nanoTime());
      way.producer.publish(1);
    }
    reader.get();
    return Arrays.copyOfRange(micros, WAKES, micros.length); // the first half warms up
  }

  private static FutureTask<Void> onThread(Thread.Builder kind, Callable<Void> work) {
    var task = new FutureTask<>(work);
    kind.start(task);
    return task;
  }

  private static void print(String what, double[] values) {
    Arrays.sort(values);
    var count = values.length;
    var form = "%s: median %.2f (10 %%: %.2f, 90 %%: %.2f)%n";
    System.out.printf(
        Locale.ROOT, form, what, values[count / 2], values[count / 10], values[count * 9 / 10]);
  }

  private static void openAndClose() throws InterruptedException {
    for (var count = 0; count < CLUSTERS; count++) {
      try (var cluster = Seafoam.start(config());
          var events = cluster.events()) {
        cluster.onStatus(_ -> {});
        cluster.group("bench").post("x");
        events.poll(Duration.ofNanos(1));
      }
    }
  }

  private static String resources() throws IOException, InterruptedException {
    Thread.sleep(Duration.ofSeconds(3)); // idle threads end after 2 s
    System.gc();
    var heap = ManagementFactory.getMemoryMXBean().getHeapMemoryUsage().getUsed();
    var status = Files.readAllLines(Path.of("/proc/self/status")).stream();
    var resident = status.filter(line -> line.startsWith("VmRSS")).findFirst().orElseThrow();
    return "%s KiB resident, %d KiB of heap, %d threads, %d descriptors"
        .formatted(resident.replaceAll("\\D", ""), heap >> 10, entries("task"), entries("fd"));
  }

  private static long entries(String folder) throws IOException {
    try (var all = Files.list(Path.of("/proc/self", folder))) {
      return all.count();
    }
  }
}
