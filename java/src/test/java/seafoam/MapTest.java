package seafoam;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.FutureTask;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Shared maps: futures, arguments, interrupts and handles. The scenarios have the rest. */
class MapTest extends Support {
  @Test
  void futuresHaveTheirOwnResults() throws Exception {
    var map = start("a").map("m", MapOptions.DEFAULT.timeout(PATIENCE));
    map.readyAsync(PATIENCE).join();
    var additions = Stream.generate(() -> map.addAsync("hits", 1)).limit(100).toList();
    var sums = additions.stream().map(CompletableFuture::join).map(MapCounter::value).sorted();
    assertEquals(LongStream.rangeClosed(1, 100).boxed().toList(), sums.toList());
    var version = map.setAsync("🔑", "zoë").join().orElseThrow();
    var entry = map.getAsync("🔑").join().orElseThrow();
    assertEquals("🔑zoë", entry.key() + entry.text());
    assertEquals(entry, map.deleteAsync("🔑", version).join().orElseThrow());
  }

  @Test
  void argumentsDoNotChangeOnTheirWayToC() throws Exception {
    var cluster = start("a");
    var map = cluster.map("m");
    assertFails(ErrorCode.INVALID_CONFIG, () -> map.set("k", "v", Duration.ZERO), "ttl");
    assertFails(ErrorCode.INVALID_CONFIG, () -> map.delete("k", -1), "ifVersion");
    assertFails(ErrorCode.INVALID_CONFIG, () -> MapOptions.DEFAULT.maxBytes(0), "maxBytes");
    var shortLease = MapOptions.DEFAULT.lease(Duration.ofNanos(1));
    assertFails(ErrorCode.INVALID_CONFIG, () -> cluster.map("other", shortLease), "lease");
    assertTrue(map.getAsync("k\0").handle((entry, thrown) -> thrown != null).join());
  }

  @Test
  void aWatchOutlivesTimeoutsAndInterruptsButNotItsCluster() throws Exception {
    var cluster = start("a");
    var map = cluster.map("m");
    assertSame(map, cluster.map("m"));
    map.ready(PATIENCE);
    var watch = map.watch("");
    assertEquals(MapEventKind.SYNCED, watch.poll(Duration.ZERO).orElseThrow().kind());
    assertTrue(watch.poll(Duration.ofMillis(20)).isEmpty());
    map.set("k", "v");
    Thread.currentThread().interrupt();
    assertFalse(watch.iterator().hasNext());
    assertTrue(Thread.interrupted());
    assertEquals("v", watch.iterator().next().entry().orElseThrow().text());

    var hasNext = new FutureTask<>(watch.iterator()::hasNext);
    awaitParked(Threads.start(Thread::new, hasNext));
    cluster.abort();
    assertFalse(hasNext.get());
    assertFalse(map.handle().tryAcquire(), "the handle was not freed");
    assertFails(ErrorCode.CLOSED, () -> cluster.map("m"));
  }
}
