package seafoam;

import java.net.InetAddress;
import java.net.UnknownHostException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.Queue;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.function.ToLongFunction;

/**
 * Reads events and nodes from a flat batch, which one call of C fills. The offsets are those of the
 * structs {@code seafoam_flat_...} in include/seafoam.h.
 */
final class Batch {
  private static final int VERSION = 1;
  private static final int MOST_EVENTS = 256;
  private static final int BUFFER_BYTES = 128 << 10;
  private static final int LARGEST_BUFFER_BYTES = 128 << 20;

  /** How long events wait for space on the heap. */
  private static final long DECODE_NANOS = 10_000_000_000L;

  /** A buffer is in use only while a batch is read, so a subscription needs none of its own. */
  private static final Queue<ByteBuffer> BUFFERS = new ArrayBlockingQueue<>(8);

  private final ByteBuffer memory;
  private final Node[] nodes;

  private Batch(ByteBuffer memory) {
    this.memory = memory.order(ByteOrder.nativeOrder());
    if (integer(0) != VERSION) {
      throw Library.mismatch("the layout " + VERSION + " of batches");
    }
    nodes = new Node[integer(16)];
    Arrays.setAll(nodes, index -> readNode(integer(20) + index * integer(24)));
  }

  /** Takes the events that wait in a subscription. Returns null if none arrives in time. */
  static Event[] pull(Handle events, long millis, Recovery recovery) {
    var buffer = borrow();
    try {
      return pull(events, millis, buffer, recovery);
    } finally {
      BUFFERS.offer(buffer);
    }
  }

  private static Event[] pull(Handle events, long millis, ByteBuffer buffer, Recovery recovery) {
    try {
      var count = C.eventsNextFlat(events, millis, MOST_EVENTS, buffer);
      return count == 0 ? null : decode(buffer, recovery);
    } catch (SeafoamException failure) {
      var isTooSmall = failure.code() == ErrorCode.INVALID_CONFIG;
      if (!isTooSmall || buffer.capacity() >= LARGEST_BUFFER_BYTES) {
        throw failure;
      }
    }
    var larger = Jni.allocateBuffer(4L * buffer.capacity());
    try {
      return pull(events, millis, larger, recovery);
    } finally {
      Jni.freeBuffer(larger);
    }
  }

  /** The events have left their queue, so a reader that fails here would miss them unnoticed. */
  private static Event[] decode(ByteBuffer buffer, Recovery recovery) {
    var begin = System.nanoTime();
    while (true) {
      try {
        return new Batch(buffer).events();
      } catch (OutOfMemoryError full) {
        if (System.nanoTime() - begin > DECODE_NANOS) {
          recovery.close("events were lost because the heap has no space for them", full);
          return new Event[] {new LaggedEvent(0)};
        }
        Recovery.pause();
      }
    }
  }

  /** Returns the nodes that a function writes to a buffer. It returns the size that it needs. */
  static List<Node> nodes(ToLongFunction<ByteBuffer> write) {
    var buffer = borrow();
    try {
      var needed = write.applyAsLong(buffer);
      if (needed <= buffer.capacity()) {
        return List.of(new Batch(buffer).nodes);
      }
      var larger = Jni.allocateBuffer(needed);
      try {
        write.applyAsLong(larger);
        return List.of(new Batch(larger).nodes);
      } finally {
        Jni.freeBuffer(larger);
      }
    } finally {
      BUFFERS.offer(buffer);
    }
  }

  private static ByteBuffer borrow() {
    var buffer = BUFFERS.poll();
    return buffer != null
        ? buffer
        : ByteBuffer.allocateDirect(BUFFER_BYTES).alignedSlice(Long.BYTES);
  }

  private Event[] events() {
    var events = new Event[integer(4)];
    var count = 0;
    int at = integer(8);
    for (int index = 0, size = integer(12); index < events.length; index++, at += size) {
      var event = EventDecoder.decode(this, at);
      if (event != null) {
        events[count++] = event;
      }
    }
    return count == events.length ? events : Arrays.copyOf(events, count);
  }

  int kind(int event) {
    return integer(event);
  }

  /** Returns null for an event without a node. */
  Node node(int event) {
    var index = integer(event + 4);
    return index < 0 ? null : nodes[index];
  }

  long number(int event) {
    return memory.getLong(event + 8);
  }

  int status(int event) {
    return integer(event + 16);
  }

  int previous(int event) {
    return integer(event + 20);
  }

  String text(int event) {
    return string(event + 24);
  }

  byte[] bytes(int event) {
    return copy(integer(event + 32), integer(event + 36));
  }

  List<String> textLines(int event) {
    return lines(string(event + 24));
  }

  List<String> byteLines(int event) {
    return lines(string(event + 32));
  }

  /** The library leaves out a label that consists of the origin's address and the index. */
  String label(int event) {
    return integer(event + 28) == 0 ? node(event).address() + ":" + number(event) : text(event);
  }

  Optional<SeafoamException> error(int event) {
    var code = (int) number(event);
    return code == 0
        ? Optional.empty()
        : Optional.of(new SeafoamException(ErrorCode.of(code), text(event)));
  }

  static OptionalInt optional(int number) {
    return number < 0 ? OptionalInt.empty() : OptionalInt.of(number);
  }

  private Node readNode(int at) {
    var tagsEnd = integer(at + 56) + integer(at + 60);
    return new Node(
        string(at + 32),
        string(at + 40),
        ip(copy(at + 84, memory.get(at + 82))),
        Short.toUnsignedInt(memory.getShort(at + 76)),
        NodeStatus.of(integer(at + 68)),
        NodeRank.of(integer(at + 72)),
        memory.get(at + 81) != 0,
        Byte.toUnsignedInt(memory.get(at + 80)),
        memory.getLong(at),
        Integer.toUnsignedLong(integer(at + 64)),
        memory.getDouble(at + 24),
        memory.getLong(at + 8),
        memory.getLong(at + 16),
        Short.toUnsignedInt(memory.getShort(at + 78)),
        string(at + 48),
        tags(integer(at + 56), tagsEnd),
        copy(tagsEnd, integer(at + 100)));
  }

  private static Optional<InetAddress> ip(byte[] bytes) {
    try {
      return bytes.length == 0 ? Optional.empty() : Optional.of(InetAddress.getByAddress(bytes));
    } catch (UnknownHostException wrongLength) {
      throw Library.mismatch("addresses of " + bytes.length + " bytes");
    }
  }

  private Map<String, String> tags(int begin, int end) {
    var tags = new HashMap<String, String>();
    for (var at = begin; at < end; ) {
      var name = memory.getInt(at);
      var value = memory.getInt(at + 4);
      tags.put(utf8(copy(at + 8, name)), utf8(copy(at + 8 + name, value)));
      at += 8 + name + value;
    }
    return tags;
  }

  private int integer(int at) {
    return memory.getInt(at);
  }

  private String string(int range) {
    return utf8(copy(integer(range), integer(range + 4)));
  }

  private byte[] copy(int at, int length) {
    var bytes = new byte[length];
    memory.get(at, bytes);
    return bytes;
  }

  private static String utf8(byte[] bytes) {
    return new String(bytes, StandardCharsets.UTF_8);
  }

  private static List<String> lines(String text) {
    return text.isEmpty() ? List.of() : List.of(text.split("\n"));
  }
}
