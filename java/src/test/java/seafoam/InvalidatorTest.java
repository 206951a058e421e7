package seafoam;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.List;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;

class InvalidatorTest extends Support {
  @Test
  void clearsAndContinuesAfterAnError() throws Exception {
    var removed = new LinkedBlockingQueue<String>();
    Consumer<String> evict =
        key -> {
          switch (key) {
            case "heap" -> throw new OutOfMemoryError("intended");
            case "stack" -> throw new StackOverflowError("intended");
            default -> removed.add(key);
          }
        };
    var cluster = start("a");
    try (var reader = new Invalidator(cluster, "prices", evict, () -> removed.add("all"));
        var writer = new Invalidator(cluster, "prices", key -> {}, () -> {})) {
      List.of("heap", "stack", "tea").forEach(writer::invalidate);
      for (var expected : List.of("all", "all", "tea")) {
        assertEquals(expected, next(removed));
      }
    }
  }

  @Test
  void removesKeysAndClearsWhenItCloses() throws Exception {
    var removed = new LinkedBlockingQueue<String>();
    var reader = new Invalidator(start("reader"), "prices", removed::add, () -> removed.add("all"));
    try (var writer = new Invalidator(start("writer"), "prices", key -> {}, () -> {})) {
      for (var key : List.of("tea\0🍵", "")) {
        writer.invalidate(key);
        assertEquals(key, next(removed));
      }
      assertFails(ErrorCode.INVALID_CONFIG, () -> writer.invalidate("\ud83c"));
      writer.invalidateAll();
      assertEquals("all", next(removed));
    }
    reader.close();
    assertEquals("all", next(removed));
    assertTrue(reader.isClosed());
    assertTrue(reader.version() < reader.version());
    assertFails(ErrorCode.CLOSED, reader::invalidateAll);
  }
}
