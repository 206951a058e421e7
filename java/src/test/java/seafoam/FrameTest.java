package seafoam;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.Arrays;
import org.junit.jupiter.api.Test;

/** The native copies of arguments. */
class FrameTest {
  @Test
  void argumentsOfAnyLengthOverlapNeitherEachOtherNorTheSlots() {
    for (var length = 0; length < 600; length++) {
      var bytes = new byte[length];
      Arrays.fill(bytes, (byte) 0xff);
      var text = "é".repeat(length / 4);
      try (var frame = new Frame(2)) {
        var first = frame.bytes("first", bytes);
        var second = frame.text("second", text);
        var third = frame.bytes("third", bytes);
        assertArrayEquals(bytes, Native.readBytes(first, length));
        assertEquals(text, Native.readText(second));
        assertArrayEquals(bytes, Native.readBytes(third, length));
        assertEquals(0, frame.getLong(0) | frame.getLong(1));
      }
    }
  }
}
