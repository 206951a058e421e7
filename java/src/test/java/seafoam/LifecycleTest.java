package seafoam;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertNotSame;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.lang.ref.WeakReference;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** Closing and interrupting while other threads use a cluster. */
class LifecycleTest extends Support {
  @Test
  void closeLeavesEvenOnAnInterruptedThread() throws Exception {
    var events = start("a").events();
    var b = start("b");
    var staysInterrupted = new CompletableFuture<Boolean>();
    Threads.start(
        Threads.virtual("test"),
        () -> {
          Thread.currentThread().interrupt();
          b.close();
          b.close();
          staysInterrupted.complete(Thread.interrupted());
        });
    assertTrue(staysInterrupted.get() && b.isClosed());
    assertEquals(
        NodeStatus.LEFT, next(events, StatusEvent.class, it -> !it.node().isHealthy()).status());
  }

  @Test
  void closeFailsOnceIfMessagesWereNotSent() throws Exception {
    var stranded = Seafoam.start(config("a").initialHosts("file:/no/such/file"));
    stranded.broadcast(bytes("lost"));
    assertFails(ErrorCode.TIMEOUT, stranded::close, "1 queued messages were not sent");
    assertTrue(stranded.isClosed());
    stranded.close();
  }

  /** There are more waits than carriers, so a wait that pinned its carrier would block the rest. */
  @Test
  void closeEndsAllWaits() throws Exception {
    var a = start("a");
    var count = 4 * Runtime.getRuntime().availableProcessors();
    var waits = IntStream.range(0, count).mapToObj(_ -> a.readyAsync(2, PATIENCE)).toList();
    assertEquals("a", a.readyAsync(1, PATIENCE).thenApply(_ -> a.localNode().name()).get());
    a.closeAsync().get();
    for (var wait : waits) {
      var failure = assertThrows(ExecutionException.class, wait::get).getCause();
      assertEquals(ErrorCode.CLOSED, assertInstanceOf(SeafoamException.class, failure).code());
    }
  }

  @Test
  void callsThatRaceWithCloseFailWithClosed() throws Exception {
    var threads = Executors.newFixedThreadPool(3);
    try {
      for (var round = 0; round < 10; round++) {
        var cluster = Seafoam.start(config("a"));
        var group = cluster.group("g");
        List<Runnable> calls =
            List.of(cluster::allNodes, () -> cluster.events().close(), group::members);
        var loops = calls.stream().map(call -> threads.submit(() -> untilClosed(call))).toList();
        cluster.abort();
        for (Future<?> loop : loops) {
          loop.get();
        }
      }
    } finally {
      threads.shutdown();
    }
  }

  private static void untilClosed(Runnable call) {
    assertFails(
        ErrorCode.CLOSED,
        () -> {
          while (true) {
            call.run();
          }
        });
  }

  @Test
  void aClosedClusterWithAnUnreadGroupIsCollected() throws Exception {
    var closed = openAndClose();
    eventually(() -> {
      System.gc();
      return closed.get() == null;
    });
  }

  private WeakReference<Cluster> openAndClose() {
    try (var cluster = Seafoam.start(config("a"))) {
      cluster.setLogger(line -> cluster.isClosed());
      cluster.group("g");
      return new WeakReference<>(cluster);
    }
  }

  @Test
  void aLoggerCanCloseItsCluster() throws Exception {
    var a = start("a");
    var closed = new CompletableFuture<Boolean>();
    a.setLogger(line -> {
      if (line.text().contains("b is alive")) {
        a.close();
        closed.complete(a.isClosed());
      }
    });
    try (var _ = Seafoam.start(config("b").initialHosts(a.localNode().address()))) {
      assertTrue(closed.get());
    }
  }

  @Test
  void anInterruptEndsAWait() throws Exception {
    var a = start("a");
    var end = new CompletableFuture<Exception>();
    var thread =
        Threads.start(
            Thread::new, () -> end.complete(assertThrows(Exception.class, () -> a.ready(2))));
    awaitParked(thread);
    thread.interrupt();
    assertInstanceOf(InterruptedException.class, end.get());
  }

  @Test
  void theSharedClusterIsOneUntilItIsClosed() {
    var first = Seafoam.shared(config("shared").keys(Seafoam.generateKey()));
    assertSame(first, Seafoam.shared());
    assertSame(first, Seafoam.shared(config("shared").heartbeatMillis(500)));
    assertFails(ErrorCode.INVALID_CONFIG, () -> Seafoam.shared(config("other")), "other", "shared");
    var secret = Seafoam.generateKey();
    var failure =
        assertFails(ErrorCode.INVALID_CONFIG, () -> Seafoam.shared(new Config().keys(secret)));
    assertTrue(!failure.getMessage().contains(secret));
    first.close();
    try (var second = Seafoam.shared()) {
      assertNotSame(first, second);
      assertEquals("shared", second.localNode().name());
    }
  }
}
