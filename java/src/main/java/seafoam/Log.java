package seafoam;

import java.lang.System.Logger.Level;
import java.time.Duration;
import java.util.Optional;
import java.util.function.Consumer;

/**
 * Passes the lines of one cluster to its logger, or else to that of the process. A thread fetches
 * them from the library, and ends with the cluster.
 */
final class Log {
  private static volatile Consumer<LogLine> ofProcess;

  private final Handle cluster;
  private final Thread reader;
  private volatile Consumer<LogLine> own;

  Log(Handle cluster) {
    this.cluster = cluster;
    var lines = C.flatLogOfCluster(cluster);
    reader = Threads.start(Threads.platform("seafoam-logger"), () -> read(lines));
  }

  static void setOfProcess(Consumer<LogLine> logger) {
    ofProcess = logger;
  }

  void set(Consumer<LogLine> logger) {
    own = logger;
  }

  private void read(long lines) {
    try {
      for (var isOpen = true; isOpen; ) {
        try {
          isOpen = passNext(lines);
        } catch (OutOfMemoryError full) {
          Recovery.pause();
        }
      }
    } finally {
      C.flatLogFree(lines);
    }
  }

  /** Waits for a line and passes it on. Returns false after the last one. */
  private boolean passNext(long lines) {
    var next = C.flatLogNextOfCluster(lines);
    if (next.result()) {
      var level = LogLevel.of(next.level());
      pass(own, new LogLine(level, next.line(), next.cluster(), next.node(), Optional.empty()));
    }
    return next.result();
  }

  /** Waits for the last lines of a closed cluster. */
  void finish() {
    Threads.join(reader, Duration.ofMillis(Limits.CALLBACK_WAIT_MILLIS));
  }

  void error(String text, Throwable thrown) {
    write(LogLevel.ERROR, text + ": " + thrown, Optional.of(thrown));
  }

  void write(LogLevel level, String text, Optional<Throwable> thrown) {
    if (isLogged(level)) {
      pass(own, new LogLine(level, text, setting("cluster_name"), nodeName(), thrown));
    }
  }

  static void writeOfProcess(LogLevel level, String text) {
    if (isLogged(level)) {
      pass(null, new LogLine(level, text, "", "", Optional.empty()));
    }
  }

  private static boolean isLogged(LogLevel level) {
    return level != LogLevel.OFF && level.number >= C.logLevel();
  }

  private String setting(String key) {
    try {
      return C.clusterGet(cluster, key);
    } catch (SeafoamException closed) {
      return "";
    }
  }

  private String nodeName() {
    try {
      return Results.node(C.clusterLocalNode(cluster)).name();
    } catch (SeafoamException closed) {
      return "";
    }
  }

  private static void pass(Consumer<LogLine> own, LogLine line) {
    var logger = Optional.ofNullable(own != null ? own : ofProcess).orElse(Log::toSystem);
    try {
      logger.accept(line);
    } catch (Throwable thrown) {
      System.err.println("seafoam: the logger threw " + thrown + " for the line: " + line.text());
    }
  }

  private static void toSystem(LogLine line) {
    var level =
        switch (line.level()) {
          case ALL, TRACE -> Level.TRACE;
          case DEBUG -> Level.DEBUG;
          case INFO -> Level.INFO;
          case WARN -> Level.WARNING;
          case ERROR, FATAL, OFF -> Level.ERROR;
        };
    var logger = System.getLogger("seafoam");
    logger.log(level, line.text(), line.thrown().orElse(null));
    if (level.compareTo(Level.WARNING) >= 0 && isClosedByShutdown(logger)) {
      System.err.println("seafoam " + level + ": " + line.text());
      line.thrown().ifPresent(Throwable::printStackTrace);
    }
  }

  /** java.util.logging removes all handlers in a shutdown hook, while the node is still leaving. */
  private static boolean isClosedByShutdown(System.Logger logger) {
    if (!"java.logging".equals(logger.getClass().getModule().getName())) {
      return false;
    }
    try {
      Runtime.getRuntime().removeShutdownHook(new Thread());
      return false;
    } catch (IllegalStateException shuttingDown) {
      return true;
    }
  }
}
