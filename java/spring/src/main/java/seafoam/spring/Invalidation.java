package seafoam.spring;

import java.nio.charset.StandardCharsets;
import java.util.UUID;

/**
 * The message that removes an entry from a cache, or all of them if the key is null.
 *
 * <p>It has the cache's name, NUL, and then nothing or a letter for the key's type and the key.
 * Java's serialisation would let each member create any object in the others.
 */
record Invalidation(String cache, Object key) {
  private static final int LONGEST_KEY = 4096;

  /** A key that the others could not recreate stands for all keys. */
  String encode() {
    var type = type();
    var text = type.isEmpty() ? "" : key.toString();
    var fits = text.length() <= LONGEST_KEY && StandardCharsets.UTF_8.newEncoder().canEncode(text);
    return cache + '\0' + (fits ? type + text : "");
  }

  private String type() {
    return switch (key) {
      case String _ -> "s";
      case Integer _ -> "i";
      case Long _ -> "l";
      case UUID _ -> "u";
      case null, default -> "";
    };
  }

  /** Returns null if the message names no cache. A key that cannot be read stands for all keys. */
  static Invalidation decode(String message) {
    var parts = message.split("\0", 2);
    return parts.length == 2 ? new Invalidation(parts[0], key(parts[1])) : null;
  }

  private static Object key(String typed) {
    if (typed.isEmpty()) {
      return null;
    }
    var text = typed.substring(1);
    try {
      return switch (typed.charAt(0)) {
        case 's' -> text;
        case 'i' -> Integer.valueOf(text);
        case 'l' -> Long.valueOf(text);
        case 'u' -> UUID.fromString(text);
        default -> null;
      };
    } catch (IllegalArgumentException malformed) {
      return null;
    }
  }
}
