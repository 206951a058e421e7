package seafoam;

import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.nio.ByteBuffer;

/** Reads the results of the functions of {@link C}. A pointer is a long. */
final class Native {
  /** The whole address space, in which a pointer is an offset. */
  @SuppressWarnings("restricted")
  private static final MemorySegment MEMORY = MemorySegment.NULL.reinterpret(Long.MAX_VALUE);

  private Native() {}

  /** Returns the address of a direct buffer, which the caller must keep reachable. */
  static long address(ByteBuffer buffer) {
    return MemorySegment.ofBuffer(buffer).address() - buffer.position();
  }

  static boolean isNull(long pointer) {
    return pointer == 0;
  }

  /** Copies a borrowed string. Returns null for NULL. */
  static String readText(long pointer) {
    return isNull(pointer) ? null : MEMORY.getString(pointer);
  }

  /** Copies borrowed bytes. */
  static byte[] readBytes(long pointer, long length) {
    var bytes = new byte[Math.toIntExact(length)];
    MemorySegment.copy(MEMORY, ValueLayout.JAVA_BYTE, pointer, bytes, 0, bytes.length);
    return bytes;
  }

  /** Copies a string and frees it. Returns null for NULL. */
  static String takeText(long pointer) {
    try {
      return readText(pointer);
    } finally {
      C.stringFree(pointer);
    }
  }

  /** Throws an error and frees it. A read that finds no event returns a code, but no error. */
  static void check(int code, long error) {
    if (!isNull(error)) {
      try {
        throw new SeafoamException(
            ErrorCode.of(code),
            C.errorMessage(error),
            C.errorIsMemberGone(error),
            C.errorApplicationCode(error));
      } finally {
        C.errorFree(error);
      }
    }
  }
}
