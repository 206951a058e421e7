package seafoam;

import java.io.ByteArrayOutputStream;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.List;

/** Converts the arguments and results of the methods of {@link C}. A pointer is a long. */
final class Native {
  private Native() {}

  /** Returns a string as C expects it. */
  static byte[] text(String name, String text) {
    var bytes = Arguments.utf8(Arguments.text(name, text));
    return Arrays.copyOf(bytes, bytes.length + 1);
  }

  static byte[] texts(String name, List<String> texts) {
    var all = new ByteArrayOutputStream();
    for (var text : texts) {
      all.writeBytes(text(name, text));
    }
    return all.toByteArray();
  }

  static boolean isNull(long pointer) {
    return pointer == 0;
  }

  /** Copies a borrowed string. Returns null for NULL. */
  static String readText(long pointer) {
    return isNull(pointer) ? null : new String(Jni.readText(pointer), StandardCharsets.UTF_8);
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
        throw new SeafoamException(ErrorCode.of(code), C.errorMessage(error));
      } finally {
        C.errorFree(error);
      }
    }
  }
}
