package seafoam;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.File;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import java.util.function.Predicate;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.function.Executable;

/** Starts the nodes of a test in a cluster of their own, and stops them afterwards. */
abstract class Support {
  static final Path TOP = Path.of(System.getProperty("seafoam.top"));
  static final Duration PATIENCE = Duration.ofSeconds(20);

  /** It lasts until the exit, because a node whose work still runs writes after its test. */
  static final Path STORE = createStore();

  private final String clusterName = UUID.randomUUID().toString();
  private final List<Cluster> started = new CopyOnWriteArrayList<>();

  static {
    Seafoam.setLogger(_ -> {});
  }

  private static Path createStore() {
    try {
      var directory = Files.createTempDirectory("seafoam-store-");
      Runtime.getRuntime().addShutdownHook(new Thread(() -> delete(directory.toFile())));
      return directory;
    } catch (IOException failed) {
      throw new UncheckedIOException(failed);
    }
  }

  private static void delete(File file) {
    var children = file.listFiles();
    if (children != null) {
      List.of(children).forEach(Support::delete);
    }
    file.delete();
  }

  @AfterEach
  void stopNodes() {
    started.forEach(Cluster::abort);
  }

  Config config(String name) {
    return new Config()
        .withoutEnvironment()
        .clusterName(clusterName)
        .name(name)
        .arbiter("none") // in a container, groups and exclusive calls need the setting
        .storeDir(STORE)
        .listenPort(0)
        .multicastEnabled(false);
  }

  /** Starts a node that joins the first one, and waits until they have met. */
  Cluster start(Config config) throws InterruptedException {
    if (!started.isEmpty()) {
      config.initialHosts(started.get(0).localNode().address());
    }
    var cluster = Seafoam.start(config);
    started.add(cluster);
    for (var each : started) {
      each.ready(started.size(), PATIENCE);
    }
    return cluster;
  }

  Cluster start(String name) throws InterruptedException {
    return start(config(name));
  }

  /** Starts the only lighthouse of a cluster. */
  Cluster startLeader() throws InterruptedException {
    return start(config("a").lighthouses("a=127.0.0.1:1").leaderLeaseMillis(3000));
  }

  static byte[] bytes(String text) {
    return text.getBytes(StandardCharsets.UTF_8);
  }

  static List<String> names(List<Node> nodes) {
    return nodes.stream().map(Node::name).toList();
  }

  static <E extends Event> E next(Events events, Class<E> kind) throws InterruptedException {
    return next(events, kind, _ -> true);
  }

  static <E extends Event> E next(Events events, Class<E> kind, Predicate<E> isWanted)
      throws InterruptedException {
    while (true) {
      var event = events.poll(PATIENCE).orElseThrow(() -> new AssertionError("no " + kind));
      if (kind.isInstance(event) && isWanted.test(kind.cast(event))) {
        return kind.cast(event);
      }
    }
  }

  static <T> T next(BlockingQueue<T> queue) throws InterruptedException {
    var value = queue.poll(PATIENCE.toSeconds(), TimeUnit.SECONDS);
    assertNotNull(value, "nothing arrived");
    return value;
  }

  /** Waits for a state that no event reports. */
  static void eventually(BooleanSupplier condition) {
    var deadline = System.nanoTime() + PATIENCE.toNanos();
    while (!condition.getAsBoolean()) {
      assertTrue(System.nanoTime() < deadline, "the condition was not met in time");
      LockSupport.parkNanos(5_000_000);
    }
  }

  static void awaitParked(Thread thread) {
    var parked = List.of(Thread.State.WAITING, Thread.State.TIMED_WAITING);
    eventually(() -> parked.contains(thread.getState()));
  }

  static SeafoamException assertFails(ErrorCode code, Executable call, String... texts) {
    var failure = assertThrows(SeafoamException.class, call);
    assertEquals(code, failure.code(), failure.getMessage());
    for (var text : texts) {
      assertTrue(failure.getMessage().contains(text), failure.getMessage() + " lacks " + text);
    }
    return failure;
  }
}
