package seafoam;

import java.time.Duration;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.LongFunction;

/**
 * Starts clusters, and has the calls that concern the whole process.
 *
 * <pre>{@code
 * try (var cluster = Seafoam.start(new Config().name("a"))) {
 *   cluster.ready();
 *   cluster.broadcast("hello");
 * }
 * }</pre>
 *
 * <p>The first call loads the native library, and throws an {@link UnsatisfiedLinkError} with the
 * reason if that fails.
 */
public final class Seafoam {
  private Seafoam() {}

  /** Starts a node that is configured by the environment variables {@code SEAFOAM_...}. */
  public static Cluster start() {
    return start(new Config());
  }

  /**
   * Starts a node. Returns when it listens; it joins the others in the background, and {@link
   * Cluster#ready()} waits for them. An unreachable seed is not an error.
   *
   * @throws SeafoamException as {@link Cluster#start} does. Nothing is left running
   */
  public static Cluster start(Config config) {
    return started(prepare(config), _ -> {});
  }

  /** Starts a node, as {@link #start(Config)} does. A cancellation stops it again. */
  public static CompletableFuture<Cluster> startAsync(Config config) {
    try {
      var cluster = prepare(config);
      return Blocking.getAsync(() -> started(cluster, _ -> {}), Cluster::close);
    } catch (SeafoamException refused) {
      return CompletableFuture.failedFuture(refused);
    }
  }

  static Cluster started(Cluster cluster, Consumer<Cluster> before) {
    try {
      before.accept(cluster);
      cluster.start();
      return cluster;
    } catch (RuntimeException failure) {
      cluster.abort();
      throw failure;
    }
  }

  /**
   * Creates a cluster without starting it. Subscriptions, callbacks and a logger that are installed
   * before {@link Cluster#start} receive everything from the first packet on.
   *
   * @throws SeafoamException {@code INVALID_CONFIG} for an unknown key or a refused value
   */
  public static Cluster prepare(Config config) {
    return prepare(config, C::clusterPrepare);
  }

  static Cluster prepare(Config config, LongFunction<Long> create) {
    C.setLanguage("java " + Runtime.version().feature());
    return new Cluster(config.lend(create));
  }

  /** Returns the cluster of this process, as {@link #shared(Config)} does without settings. */
  public static Cluster shared() {
    return shared(new Config());
  }

  /**
   * Returns the cluster of this process, and starts it at the first call. It leaves when the
   * virtual machine shuts down, unless {@link Cluster#closeAtExit(boolean) closeAtExit(false)} is
   * called. Later calls can repeat settings or leave them out.
   *
   * <p>{@code listen_port} is 9999-10030 by default, or any free port if these are in use, except
   * with voters or a port in {@code advertise_address}.
   *
   * <p>Each class loader that loads the jar has its own. If that loader is closed, as when a
   * servlet container undeploys an application, the cluster leaves within some seconds.
   *
   * <p>{@link Cluster#close} ends it for all its users, so libraries should not call that. The next
   * call then starts a new cluster, with the earlier settings if it gives none.
   *
   * @throws SeafoamException {@code INVALID_CONFIG} if a setting contradicts the running cluster,
   *     and the errors of {@link Cluster#start}
   * @throws IllegalStateException if it would have to start during the shutdown
   */
  public static Cluster shared(Config config) {
    return Shared.get(Objects.requireNonNull(config, "config"));
  }

  /** Returns the version of the library, as {@code major.minor.patch}. */
  public static String version() {
    return C.version();
  }

  /**
   * Creates an encryption key: 32 random bytes in base64.
   *
   * <p>Give the same key to all nodes, either in the setting {@code keys} or in the file that
   * {@code keys_file} names.
   *
   * @throws SeafoamException {@code INTERNAL} if the system provides no random bytes.
   */
  public static String generateKey() {
    return C.generateKey();
  }

  /**
   * Returns the address of this machine.
   *
   * <p>The result is the local address that the default route uses. If there is no default route,
   * the call prefers global addresses to private ones, private addresses to link-local ones, and
   * IPv6 to IPv4.
   *
   * <p>The result is empty if the machine has only loopback addresses.
   *
   * @throws SeafoamException {@code INVALID_ADDRESS} if there is no default route and the system
   *     does not list its addresses.
   */
  public static Optional<String> localIp() {
    return Optional.ofNullable(C.localIp());
  }

  /** Returns the wall clock in milliseconds since the epoch. */
  public static long nowMillis() {
    return C.nowMillis();
  }

  /**
   * Writes a line of the application to seafoam's log.
   *
   * <p>The call does not wait for the logger.
   *
   * @throws SeafoamException {@code INVALID_CONFIG} if the level does not exist or the text is not
   *     accepted.
   */
  public static void log(LogLevel level, String text) {
    Log.writeOfProcess(level, Objects.requireNonNull(text, "text"));
  }

  /** Returns the threshold of the log. */
  public static LogLevel logLevel() {
    return LogLevel.of(C.logLevel());
  }

  /**
   * Sets the threshold of the log for the whole process.
   *
   * <p>Log lines with a lower level are not created.
   *
   * @throws SeafoamException {@code INVALID_CONFIG} if the level does not exist.
   */
  public static void setLogLevel(LogLevel level) {
    C.setLogLevel(level.number);
  }

  /**
   * Sets the function that receives the log lines of the process.
   *
   * <p>The function also receives the lines of clusters that have no logger of their own. Passing
   * null restores the default logger.
   *
   * <p>Note: The default is the {@link System.Logger} named {@code seafoam}. Several threads can
   * call the logger at once.
   */
  public static void setLogger(Consumer<LogLine> logger) {
    Log.setOfProcess(logger);
  }

  /** Waits until the loggers have received all lines so far, or for the timeout. */
  public static void flushLog(Duration timeout) throws InterruptedException {
    var millis = Arguments.millis(timeout);
    Blocking.run(() -> C.flushLog(millis));
  }
}
