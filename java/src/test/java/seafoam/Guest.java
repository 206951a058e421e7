package seafoam;

import java.io.IOException;
import java.lang.ref.WeakReference;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CountDownLatch;

/** The programs that {@link ProcessTest} runs in virtual machines of their own. */
public final class Guest {
  private Guest() {}

  public static void main(String[] arguments) throws Exception {
    switch (arguments[0]) {
      case "version" -> System.out.println("version " + Seafoam.version());
      case "shared" -> use(Seafoam.shared(), 2);
      case "open" -> use(Seafoam.start(), 2);
      case "closed" -> {
        try (var cluster = Seafoam.start()) {
          use(cluster, 1);
        }
      }
      case "loaders" -> {
        for (var loader : List.of(runInOwnLoader("closed"), runInOwnLoader("closed"))) {
          while (loader.get() != null) {
            System.gc();
            Thread.sleep(100);
          }
        }
        System.out.println(loadedLibraries() + " loaded");
      }
      case "three loaders" -> {
        use(Seafoam.start(), 1);
        runInOwnLoader("closed");
        runInOwnLoader("closed");
        System.out.println(loadedLibraries() + " loaded");
      }
      case "undeployed" -> {
        runInOwnLoader("shared");
        // Exits without the hook, when the thread that passes on the cluster's log has ended.
        for (var thread : Thread.getAllStackTraces().keySet()) {
          if (thread.getName().equals("seafoam-logger")) {
            thread.join();
          }
        }
        Runtime.getRuntime().halt(0);
      }
      case "stubborn" -> {
        var cluster = Seafoam.start(new Config().set("work_timeout_millis", "500"));
        cluster.closeAtExit();
        cluster.tryLock("never released");
        System.exit(0);
      }
      case "overdue" -> {
        var never = new CountDownLatch(1);
        Seafoam.shared().group("g").serve(new Handlers().onMessage(_ -> never.await()));
      }
      case "asks" -> {
        var group = Seafoam.shared().group("g");
        group.ready(2);
        group.ask(new byte[0], Duration.ofMinutes(1)).forEach(_ -> {});
      }
      case "served" -> Seafoam.shared().group("g").serve(new Handlers());
      case "busy" -> new Troubles().busyCarrier();
      case "heap" -> new Troubles().fullHeap();
      case "lock" -> new Troubles().lockWithFullHeap();
      case "first calls" -> System.out.println(Troubles.bytesOfFirstCalls() + " bytes");
      case "locks" -> new Troubles().manyLocks();
      case "many" -> new Troubles().manyCalls();
      case "slow" -> new Troubles().slowMember();
      default -> throw new IllegalArgumentException(arguments[0]);
    }
  }

  /** Returns while threads of the binding wait. */
  private static void use(Cluster cluster, int members) throws InterruptedException {
    cluster.ready(members);
    cluster.onEvent(_ -> {});
    cluster.group("g").serveAsync(new Handlers());
    cluster.readyAsync(9, Duration.ofMinutes(9));
    cluster.events().poll(Duration.ofMillis(1));
  }

  /** Counts the different files of the library in the memory of this process. */
  private static long loadedLibraries() throws IOException {
    var lines = Files.readAllLines(Path.of("/proc/self/maps")).stream();
    var inodes = lines.filter(it -> it.contains("libseafoam")).map(it -> it.split(" +")[4]);
    return inodes.distinct().count();
  }

  /** Like that of Tomcat, it does not even ask its parent after it was closed. */
  private static final class StrictLoader extends URLClassLoader {
    private volatile boolean isClosed;

    StrictLoader(URL... path) {
      super(path, null);
    }

    @Override
    public Class<?> loadClass(String name) throws ClassNotFoundException {
      if (isClosed) {
        throw new ClassNotFoundException(name);
      }
      return super.loadClass(name);
    }

    @Override
    public void close() throws IOException {
      isClosed = true;
      super.close();
    }
  }

  private static WeakReference<ClassLoader> runInOwnLoader(String program) throws Exception {
    var jar = Seafoam.class.getProtectionDomain().getCodeSource().getLocation();
    var tests = Guest.class.getProtectionDomain().getCodeSource().getLocation();
    try (var loader = new StrictLoader(jar, tests)) {
      var main = loader.loadClass(Guest.class.getName()).getMethod("main", String[].class);
      main.invoke(null, (Object) new String[] {program});
      return new WeakReference<>(loader);
    }
  }
}
