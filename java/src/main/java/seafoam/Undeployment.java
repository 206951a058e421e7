package seafoam;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.HashSet;
import java.util.List;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * Closes a cluster when the class loader of the binding is closed, as a servlet container does with
 * an application that it undeploys. Java has no event for that, so a thread polls.
 */
final class Undeployment {
  private static final Duration INTERVAL = Duration.ofMillis(500);

  /** One failure can mean that the process has no file descriptor left. */
  private static final int FAILURES = 3;

  private static final String FIRST_CLASS = Bundle.DIRECTORY + "/Cluster";
  private static final Pattern CLASS =
      Pattern.compile("(" + Pattern.quote(Bundle.DIRECTORY) + "|java(/[a-z]+)+)/[A-Z][\\w$]*");
  private static final ClassLoader LOADER = Undeployment.class.getClassLoader();

  private Undeployment() {}

  static void closes(Cluster cluster) {
    if (LOADER != null && LOADER != ClassLoader.getSystemClassLoader() && isOpen()) {
      loadAllClasses();
      Threads.internal("seafoam-undeploy", () -> watch(cluster)).start();
    }
  }

  private static void watch(Cluster cluster) {
    for (var failures = 0; failures < FAILURES; ) {
      try {
        Thread.sleep(INTERVAL.toMillis());
        if (cluster.isClosed()) {
          return;
        }
        failures = isOpen() ? 0 : failures + 1;
      } catch (OutOfMemoryError full) {
        Recovery.pause();
      } catch (InterruptedException stopped) {
        return;
      }
    }
    cluster.closeUnattended();
  }

  private static boolean isOpen() {
    try {
      return LOADER.getResource(FIRST_CLASS + ".class") != null;
    } catch (IllegalStateException stopped) { // Tomcat
      return false;
    }
  }

  /**
   * Loads every class that closing can need, because a closed loader finds none. Tomcat's does not
   * even pass on those of the JDK, unless it has done so before.
   */
  private static void loadAllClasses() {
    var seen = new HashSet<>(List.of(FIRST_CLASS));
    for (var open = new ArrayDeque<>(seen); !open.isEmpty(); ) {
      var name = open.remove();
      try {
        Class.forName(name.replace('/', '.'), false, LOADER);
        if (name.startsWith(Bundle.DIRECTORY + "/")) {
          namesIn(name).filter(seen::add).forEach(open::add);
        }
      } catch (IOException | ClassNotFoundException removedFromTheJar) {
        // Closing cannot need it either.
      }
    }
  }

  /** Returns the classes that a class file names. */
  private static Stream<String> namesIn(String name) throws IOException {
    try (var in = LOADER.getResourceAsStream(name + ".class")) {
      var bytes = in == null ? new byte[0] : in.readAllBytes();
      var found = CLASS.matcher(new String(bytes, StandardCharsets.ISO_8859_1));
      return found.results().map(MatchResult::group);
    }
  }
}
