package seafoam;

import java.lang.foreign.Arena;
import java.lang.foreign.ValueLayout;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Objects;

/**
 * The native memory of one call of C: copies of its arguments, and a slot for each result that it
 * stores through a pointer. Reading a slot does not allocate, so a full heap cannot lose a result.
 */
final class Frame implements AutoCloseable {
  private static final int SLOT_BYTES = Long.BYTES;

  /** The slots and short arguments share one allocation of this size. */
  private static final int BLOCK_BYTES = 256;

  private final Arena arena = Arena.ofConfined();
  private final long start;
  private final ByteBuffer block;
  private int usedBytes;

  Frame(int slots) {
    try {
      var memory = arena.allocate(BLOCK_BYTES, SLOT_BYTES);
      start = memory.address();
      block = memory.asByteBuffer().order(ByteOrder.nativeOrder());
    } catch (OutOfMemoryError full) {
      arena.close();
      throw full;
    }
    usedBytes = slots * SLOT_BYTES;
  }

  /** Returns the address of a copy. */
  long bytes(String name, byte[] bytes) {
    if (Objects.requireNonNull(bytes, name).length >= BLOCK_BYTES - usedBytes) {
      return arena.allocateFrom(ValueLayout.JAVA_BYTE, bytes).address();
    }
    var address = start + usedBytes;
    block.put(usedBytes, bytes);
    usedBytes += bytes.length;
    return address;
  }

  /** Returns the address of a copy in UTF-8 that ends in NUL. */
  long text(String name, String text) {
    var bytes = Arguments.utf8(Arguments.text(name, text));
    return bytes(name, Arrays.copyOf(bytes, bytes.length + 1));
  }

  /** An array of strings in native memory. */
  record Texts(long address, int count) {}

  /** Copies strings. It also counts them, because another thread can change the list. */
  Texts texts(String name, List<String> texts) {
    var items = texts.toArray(new String[0]);
    var addresses = new long[items.length];
    for (var index = 0; index < items.length; index++) {
      addresses[index] = text(name, items[index]);
    }
    return new Texts(words(addresses), items.length);
  }

  /** A payload with its headers, of which no other thread has a reference that can change them. */
  record Message(byte[] bytes, Map<String, String> headers) {}

  /** Returns the address of a copy as {@code seafoam_message}, which has five words. */
  long message(Message message) {
    var headers = new long[2 * message.headers.size()];
    var at = 0;
    for (var header : message.headers.entrySet()) {
      headers[at++] = text("headers", header.getKey());
      headers[at++] = text("headers", header.getValue());
    }
    var payload = bytes("bytes", message.bytes);
    return words(5 * SLOT_BYTES, payload, message.bytes.length, words(headers), headers.length / 2);
  }

  /** Returns the address of a copy. */
  private long words(long... words) {
    var at = Math.ceilDiv(usedBytes, SLOT_BYTES) * SLOT_BYTES;
    if (words.length > (BLOCK_BYTES - at) / SLOT_BYTES) {
      return arena.allocateFrom(ValueLayout.JAVA_LONG, words).address();
    }
    usedBytes = at;
    for (var word : words) {
      block.putLong(usedBytes, word);
      usedBytes += SLOT_BYTES;
    }
    return start + at;
  }

  /** Returns the address of a slot, which contains zeros. */
  long slot(int slot) {
    return start + slot * SLOT_BYTES;
  }

  boolean getBoolean(int slot) {
    return block.get(slot * SLOT_BYTES) != 0;
  }

  int getInt(int slot) {
    return block.getInt(slot * SLOT_BYTES);
  }

  long getLong(int slot) {
    return block.getLong(slot * SLOT_BYTES);
  }

  double getDouble(int slot) {
    return block.getDouble(slot * SLOT_BYTES);
  }

  @Override
  public void close() {
    arena.close();
  }
}
