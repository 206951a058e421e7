import java.io.File;
import java.time.Duration;
import java.time.Instant;
import java.util.concurrent.ExecutionException;
import java.util.function.BooleanSupplier;
import seafoam.Cluster;
import seafoam.Config;
import seafoam.LockOptions;
import seafoam.Seafoam;
import seafoam.TaskOptions;

/** The arguments, calls and shutdown of the roles holder and nested. */
abstract class Holds {
  interface Work {
    void run() throws InterruptedException;
  }

  record Hold(String name, String kind, Duration lease) {
    Hold(String name, String kind, String leaseMillis) {
      this(name, kind, Duration.ofMillis(Long.parseLong(leaseMillis)));
    }

    boolean isJob() {
      return !kind.equals("task") && !kind.equals("lock");
    }
  }

  final Cluster cluster = Seafoam.start(new Config());
  final String ending;
  final File cue;
  private final Instant scheduled;

  Holds(String[] arguments) {
    ending = arguments[1];
    cue = new File(arguments[2]);
    scheduled = Instant.ofEpochMilli(Long.parseLong(arguments[3]));
  }

  /** Returns false if the thread was interrupted. */
  static boolean sleep(long millis) {
    try {
      Thread.sleep(millis);
      return true;
    } catch (InterruptedException interrupted) {
      return false;
    }
  }

  /** Returns whether the thread was interrupted meanwhile. */
  static boolean persistUntil(BooleanSupplier condition) {
    boolean isInterrupted = false;
    while (!condition.getAsBoolean()) {
      isInterrupted |= !sleep(50);
    }
    return isInterrupted;
  }

  void callTaskOrLock(Hold hold, Work work) throws InterruptedException, ExecutionException {
    if (hold.kind().equals("task")) {
      var options = TaskOptions.DEFAULT.retries(2).lease(hold.lease());
      cluster.runTask(hold.name(), scheduled, options, run -> work.run());
    } else {
      cluster.lock(hold.name(), null, LockOptions.DEFAULT.lease(hold.lease()), lock -> work.run());
    }
  }

  /** Runs at the end of the shutdown hook. The JVM exits when it returns. */
  abstract void awaitCalls() throws Exception;

  synchronized void shutDown() {
    System.out.println("leaving");
    cluster.close();
    System.out.println("closed");
    try {
      awaitCalls();
    } catch (Exception failure) {
      throw new IllegalStateException(failure);
    }
  }
}
