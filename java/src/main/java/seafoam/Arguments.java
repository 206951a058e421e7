package seafoam;

import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.StringJoiner;

/** Refuses the arguments that would change on their way to C. The library checks the others. */
final class Arguments {
  /** The timeout in milliseconds that means no limit. */
  static final long FOREVER = -1;

  static final Duration LONGEST = Duration.ofMillis(Limits.WAIT_MILLIS);

  private Arguments() {}

  static SeafoamException refused(String name, Object value, String accepted) {
    var message = name + " = " + value + " is refused: it takes " + accepted;
    return new SeafoamException(ErrorCode.INVALID_CONFIG, message);
  }

  static String text(String name, String text) {
    Objects.requireNonNull(text, name);
    for (int at = 0, point; at < text.length(); at += Character.charCount(point)) {
      point = text.codePointAt(at);
      if (point == 0 || Character.getType(point) == Character.SURROGATE) {
        // The text itself can be a secret.
        var value = "a text with U+%04X at index %s".formatted(point, at);
        throw refused(name, value, "Unicode text without NUL");
      }
    }
    return text;
  }

  /** Replaces what {@link #text} refuses, for messages that must not fail. */
  static String printable(String text) {
    return new String(utf8(text), StandardCharsets.UTF_8).replace('\0', '?');
  }

  static byte[] utf8(String text) {
    return Objects.requireNonNull(text, "text").getBytes(StandardCharsets.UTF_8);
  }

  static long notNegative(String name, long number) {
    if (number < 0) {
      throw refused(name, number, "a number that is not negative");
    }
    return number;
  }

  static int within(String name, int number, int least, int most) {
    if (number < least || number > most) {
      throw refused(name, number, "a whole number from " + least + " to " + most);
    }
    return number;
  }

  /** Rounds a timeout up to milliseconds. A negative one does not wait, as in the JDK. */
  static long millis(Duration timeout) {
    if (Objects.requireNonNull(timeout, "timeout").compareTo(LONGEST) > 0) {
      return Limits.WAIT_MILLIS;
    }
    return timeout.isNegative() ? 0 : timeout.plusNanos(999_999).toMillis();
  }

  static String commaList(String key, List<?> items) {
    var list = new StringJoiner(",");
    for (var item : items) {
      if (item.toString().contains(",")) {
        throw refused(key, "a list with a comma in an item", "items without commas");
      }
      list.add(item.toString());
    }
    return list.toString();
  }

  static String pairs(String key, Map<String, String> pairs) {
    var list = new StringJoiner(",");
    pairs.forEach((name, value) -> {
      if (name.contains("=") || name.contains(",") || value.contains(",")) {
        var accepted = "names without = and commas, and values without commas";
        throw refused(key, "{%.80s: %.80s}".formatted(name, value), accepted);
      }
      list.add(name + "=" + value);
    });
    return list.toString();
  }
}
