package seafoam;

import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;
import java.util.function.LongFunction;

/**
 * The settings with which a node starts, such as {@code new Config().name("a").listenPort(0)}.
 *
 * <p>A key that is not set gets its value from its environment variable, or else its default. The
 * start checks the values. One configuration can start any number of clusters.
 */
public final class Config extends ConfigKeys {
  private final Map<String, String> values = new LinkedHashMap<>();
  private byte[] meta;
  private boolean ignoresEnvironment;

  /** Creates a configuration in which no key is set. */
  public Config() {}

  /**
   * Sets a key by its name, such as {@code listen_port}, to a text in the form of its environment
   * variable. This suits values from a properties file.
   */
  @Override
  public Config set(String key, String value) {
    values.put(Arguments.text("key", key), Arguments.text(key, value));
    if (key.equals("meta")) {
      meta = null;
    }
    return this;
  }

  /** Sets the metadata of this node at its start, up to 512 bytes, which all members see. */
  public Config meta(byte[] bytes) {
    meta = bytes.clone();
    values.remove("meta");
    return this;
  }

  /** Listens on the first free port of a range. */
  public Config listenPorts(int first, int last) {
    return set("listen_port", first + "-" + last);
  }

  /** Ignores the environment variables: a key that is not set gets its default. */
  public Config withoutEnvironment() {
    ignoresEnvironment = true;
    return this;
  }

  Config copy() {
    var copy = new Config();
    copy.values.putAll(values);
    copy.meta = meta;
    copy.ignoresEnvironment = ignoresEnvironment;
    return copy;
  }

  boolean isEmpty() {
    return values.isEmpty() && meta == null && !ignoresEnvironment;
  }

  /** Calls a function with this configuration in C's form, which is valid during the call. */
  <T> T lend(LongFunction<T> use) {
    var all = copy();
    if (ignoresEnvironment || System.getenv().getOrDefault("SEAFOAM_PROGRAM", "").isEmpty()) {
      mainName().ifPresent(name -> all.values.putIfAbsent("program", name));
    }
    return all.lendGiven(use);
  }

  /** Like {@link #lend}, without the binding's own default for {@code program}. */
  <T> T lendGiven(LongFunction<T> use) {
    var config = C.configNew();
    try {
      if (ignoresEnvironment) {
        C.configIgnoreEnvironment(config);
      }
      values.forEach((key, value) -> C.configSet(config, key, value));
      if (meta != null) {
        C.configSetMeta(config, meta);
      }
      return use.apply(config);
    } finally {
      C.configFree(config);
    }
  }

  /** Returns the main class or the jar: the library's default, the executable, is always java. */
  private static Optional<String> mainName() {
    var command =
        System.getProperty("sun.java.command", "").replaceFirst("^jdk.compiler/\\S+ ", "");
    var name = command.split(" ")[0].replaceFirst(".*[/\\\\]", "");
    return Optional.of(name).filter(it -> it.matches("\\p{Graph}{1,128}"));
  }
}
