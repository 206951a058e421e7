package seafoam;

import static java.lang.foreign.ValueLayout.ADDRESS;
import static java.lang.foreign.ValueLayout.JAVA_BYTE;

import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.util.List;
import java.util.Objects;

/** Converts the arguments and results of the methods of {@link C}. */
@SuppressWarnings("restricted")
final class Native {
  private Native() {}

  static MemorySegment text(Arena arena, String name, String text) {
    return arena.allocateFrom(Arguments.text(name, text));
  }

  static MemorySegment texts(Arena arena, String name, List<String> texts) {
    var array = arena.allocate(ADDRESS, texts.size());
    var index = 0;
    for (var text : texts) {
      array.setAtIndex(ADDRESS, index++, text(arena, name, text));
    }
    return array;
  }

  static MemorySegment bytes(Arena arena, String name, byte[] bytes) {
    return arena.allocateFrom(JAVA_BYTE, Objects.requireNonNull(bytes, name));
  }

  static boolean isNull(MemorySegment pointer) {
    return pointer.address() == 0;
  }

  /** Copies a borrowed string. Returns null for NULL. */
  static String readText(MemorySegment pointer) {
    return isNull(pointer) ? null : pointer.reinterpret(Long.MAX_VALUE).getString(0);
  }

  /** Copies a string and frees it. Returns null for NULL. */
  static String takeText(MemorySegment pointer) {
    try {
      return readText(pointer);
    } finally {
      C.stringFree(pointer);
    }
  }

  static byte[] readBytes(MemorySegment pointer, long length) {
    return pointer.reinterpret(length).toArray(JAVA_BYTE);
  }

  /** Throws an error and frees it. A read that finds no event returns a code, but no error. */
  static void check(int code, MemorySegment error) {
    if (!isNull(error)) {
      try {
        throw new SeafoamException(ErrorCode.of(code), C.errorMessage(error));
      } finally {
        C.errorFree(error);
      }
    }
  }

  /** Throws what a method handle threw, which is never a checked exception. */
  static AssertionError rethrow(Throwable thrown) {
    switch (thrown) {
      case RuntimeException exception -> throw exception;
      case Error error -> throw error;
      default -> throw new AssertionError(thrown);
    }
  }
}
