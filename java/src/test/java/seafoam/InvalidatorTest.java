package seafoam;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.util.List;
import java.util.concurrent.LinkedBlockingQueue;
import org.junit.jupiter.api.Test;

class InvalidatorTest extends Support {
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
    assertFails(ErrorCode.CLOSED, reader::invalidateAll);
  }
}
