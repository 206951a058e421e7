package seafoam;

import java.lang.foreign.Arena;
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

/** Reads events and nodes from a flat batch, which one call of C fills. */
final class Batch {
  private static final int MOST_EVENTS = 256;
  private static final int BUFFER_BYTES = Layout.FLAT_ANY_EVENT_BYTES;
  private static final int LARGEST_BUFFER_BYTES = 128 << 20;

  /** Marks an event whose bytes are the address and length of its payload: see flat_loan.rs. */
  private static final int IS_LENT = -1;

  /** How long events wait for space on the heap. */
  private static final long DECODE_NANOS = 10_000_000_000L;

  /** A buffer is in use only while a batch is read, so a subscription needs none of its own. */
  private static final Queue<ByteBuffer> BUFFERS = new ArrayBlockingQueue<>(8);

  private final ByteBuffer memory;
  private final Node[] nodes;

  private Batch(ByteBuffer memory) {
    this.memory = memory.order(ByteOrder.nativeOrder());
    if (integer(Layout.BATCH_VERSION) != Layout.FLAT_VERSION) {
      throw Library.mismatch("the layout " + Layout.FLAT_VERSION + " of batches");
    }
    nodes = new Node[integer(Layout.BATCH_NODES)];
    Arrays.setAll(
        nodes,
        index ->
            readNode(integer(Layout.BATCH_NODES_AT) + index * integer(Layout.BATCH_NODE_SIZE)));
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
      buffer.putInt(Layout.BATCH_EVENTS, 0); // a call that finds no event writes nothing
      var loan = C.flatBorrowEvents(events, millis, MOST_EVENTS, buffer);
      try {
        return buffer.getInt(Layout.BATCH_EVENTS) == 0 ? null : decode(buffer, recovery);
      } finally {
        C.flatLoanFree(loan);
      }
    } catch (SeafoamException failure) {
      var isTooSmall = failure.code() == ErrorCode.INVALID_CONFIG;
      if (!isTooSmall || buffer.capacity() >= LARGEST_BUFFER_BYTES) {
        throw failure;
      }
    }
    try (var arena = Arena.ofConfined()) {
      return pull(events, millis, allocate(arena, 4L * buffer.capacity()), recovery);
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
          var reason = "events were lost because the heap has no space for them";
          recovery.close(reason, full);
          var error = new SeafoamException(ErrorCode.CLOSED, reason);
          return new Event[] {new ClosedEvent(Optional.of(error))};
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
      try (var arena = Arena.ofConfined()) {
        var larger = allocate(arena, needed);
        write.applyAsLong(larger);
        return List.of(new Batch(larger).nodes);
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

  /** Returns a large buffer, which does not depend on the garbage collector to free it. */
  private static ByteBuffer allocate(Arena arena, long bytes) {
    return arena.allocate(bytes, Long.BYTES).asByteBuffer();
  }

  private Event[] events() {
    var events = new Event[integer(Layout.BATCH_EVENTS)];
    var count = 0;
    int at = integer(Layout.BATCH_EVENTS_AT);
    for (int index = 0, size = integer(Layout.BATCH_EVENT_SIZE);
        index < events.length;
        index++, at += size) {
      var event = EventDecoder.decode(this, at);
      if (event != null) {
        events[count++] = event;
      }
    }
    return count == events.length ? events : Arrays.copyOf(events, count);
  }

  int kind(int event) {
    return integer(event + Layout.EVENT_KIND);
  }

  /** Returns null for an event without a node. */
  Node node(int event) {
    var index = integer(event + Layout.EVENT_NODE);
    return index < 0 ? null : nodes[index];
  }

  long number(int event) {
    return memory.getLong(event + Layout.EVENT_NUMBER);
  }

  int status(int event) {
    return integer(event + Layout.EVENT_STATUS);
  }

  int previous(int event) {
    return integer(event + Layout.EVENT_PREVIOUS);
  }

  String text(int event) {
    return string(event + Layout.EVENT_TEXT);
  }

  byte[] bytes(int event) {
    var at = start(event + Layout.EVENT_BYTES);
    return previous(event) == IS_LENT
        ? Native.readBytes(memory.getLong(at), memory.getLong(at + Long.BYTES))
        : copy(at, length(event + Layout.EVENT_BYTES));
  }

  /** NUL follows each name and each value. */
  Map<String, String> headers(int event) {
    if (length(event + Layout.EVENT_HEADERS) == 0) {
      return Map.of();
    }
    var texts = string(event + Layout.EVENT_HEADERS).split("\0", -1);
    var headers = new HashMap<String, String>();
    for (var at = 0; at + 1 < texts.length; at += 2) {
      headers.put(texts[at], texts[at + 1]);
    }
    return headers;
  }

  List<String> textLines(int event) {
    return lines(string(event + Layout.EVENT_TEXT));
  }

  List<String> byteLines(int event) {
    return lines(string(event + Layout.EVENT_BYTES));
  }

  /** The library leaves out a label that consists of the origin's address and the index. */
  String label(int event) {
    return length(event + Layout.EVENT_TEXT) == 0
        ? node(event).address() + ":" + number(event)
        : text(event);
  }

  Optional<SeafoamException> error(int event) {
    var code = (int) number(event);
    if (code == 0) {
      return Optional.empty();
    }
    var isMemberGone = status(event) != 0;
    return Optional.of(
        new SeafoamException(ErrorCode.of(code), text(event), isMemberGone, previous(event)));
  }

  static OptionalInt optional(int number) {
    return number < 0 ? OptionalInt.empty() : OptionalInt.of(number);
  }

  private Node readNode(int at) {
    // The metadata follows the tags, and reserved_end contains its length.
    var tagsEnd = start(at + Layout.NODE_TAGS) + length(at + Layout.NODE_TAGS);
    var metaLength = integer(at + Layout.NODE_RESERVED_END);
    // The identity follows the metadata, and reserved contains its length.
    var identityLength = Byte.toUnsignedInt(memory.get(at + Layout.NODE_RESERVED));
    var identity = identityLength == 0 ? null : utf8(copy(tagsEnd + metaLength, identityLength));
    return new Node(
        string(at + Layout.NODE_NAME),
        string(at + Layout.NODE_ADDRESS),
        ip(copy(at + Layout.NODE_IP, memory.get(at + Layout.NODE_IP_LENGTH))),
        Short.toUnsignedInt(memory.getShort(at + Layout.NODE_PORT)),
        NodeStatus.of(integer(at + Layout.NODE_STATUS)),
        NodeRank.of(integer(at + Layout.NODE_RANK)),
        memory.get(at + Layout.NODE_IS_LIGHTHOUSE) != 0,
        Byte.toUnsignedInt(memory.get(at + Layout.NODE_DATACENTER)),
        memory.getLong(at + Layout.NODE_GENERATION),
        Integer.toUnsignedLong(integer(at + Layout.NODE_INCARNATION)),
        memory.getDouble(at + Layout.NODE_PING_MILLIS),
        memory.getLong(at + Layout.NODE_AGE_MILLIS),
        memory.getLong(at + Layout.NODE_TIMESTAMP_MILLIS),
        Short.toUnsignedInt(memory.getShort(at + Layout.NODE_EMIT_COUNTER)),
        string(at + Layout.NODE_STATUS_SOURCE),
        SortedCopy.ofTags(tags(start(at + Layout.NODE_TAGS), tagsEnd), identity),
        copy(tagsEnd, metaLength));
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

  private int start(int range) {
    return integer(range + Layout.BYTES_AT);
  }

  private int length(int range) {
    return integer(range + Layout.BYTES_LENGTH);
  }

  private String string(int range) {
    return utf8(copy(start(range), length(range)));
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
