import java.io.File;
import java.time.Duration;
import java.time.Instant;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.atomic.AtomicBoolean;
import seafoam.Cluster;
import seafoam.Config;
import seafoam.LockOptions;
import seafoam.Seafoam;
import seafoam.SeafoamException;
import seafoam.TaskOptions;

/** Nested holds in Java. README.md of the parent directory has the arguments. */
public class Nested {
  private interface Work {
    void run() throws InterruptedException;
  }

  private final String outer;
  private final String inner;
  private final String situation;
  private final String target;
  private final String cue;
  private final Instant scheduled;
  private final Duration outerLease;
  private final Duration innerLease;
  private final Cluster cluster = Seafoam.start(new Config());
  private final Thread outerCaller = new Thread(this::outerCall);
  private final Thread innerCaller = new Thread(this::innerCallInOwnThread);

  private Nested(String[] arguments) {
    outer = arguments[0];
    inner = arguments[1];
    situation = arguments[3];
    target = arguments[4];
    cue = arguments[5];
    scheduled = Instant.ofEpochMilli(Long.parseLong(arguments[6]));
    outerLease = Duration.ofMillis(Long.parseLong(arguments[7]));
    innerLease = Duration.ofMillis(Long.parseLong(arguments[8]));
  }

  /** Returns whether the thread was interrupted meanwhile. */
  private static boolean awaitFile(String path) {
    boolean isInterrupted = false;
    while (!new File(path).exists()) {
      try {
        Thread.sleep(50);
      } catch (InterruptedException interrupted) {
        isInterrupted = true;
      }
    }
    return isInterrupted;
  }

  /** Runs the function once under a hold. */
  private void hold(String name, String kind, Duration lease, Work function)
      throws InterruptedException, ExecutionException {
    var hasBegun = new AtomicBoolean();
    var ended = new CompletableFuture<Void>();
    Work work =
        () -> {
          if (hasBegun.getAndSet(true)) {
            System.out.println(name + "-again");
            return;
          }
          System.out.println(name + "-begin");
          try {
            function.run();
          } finally {
            System.out.println(name + "-end");
            ended.complete(null);
          }
        };
    if (kind.equals("task")) {
      var options = TaskOptions.DEFAULT.retries(2).lease(lease);
      cluster.runTask(name, scheduled, options, run -> work.run());
    } else if (kind.equals("lock")) {
      cluster.lock(name, null, LockOptions.DEFAULT.lease(lease), lock -> work.run());
    } else {
      var registration = cluster.runAsLeader(name, null, run -> work.run());
      try {
        ended.get();
      } finally {
        registration.close();
        ended.join(); // close waits only for work_timeout_millis
      }
    }
  }

  private void innerWork() throws InterruptedException {
    if (awaitFile(cue)) {
      throw new InterruptedException();
    }
    System.out.println("commit");
  }

  private void innerCall() throws InterruptedException {
    try {
      hold("inner", inner, innerLease, this::innerWork);
    } catch (SeafoamException | ExecutionException failure) {
      System.out.println("inner-raised " + failure);
    }
  }

  private void innerCallInOwnThread() {
    try {
      innerCall();
    } catch (InterruptedException interrupted) {
      System.out.println("inner-raised " + interrupted);
    }
  }

  private void outerWork() throws InterruptedException {
    try {
      // Both holds share a thread, unless the application must interrupt the inner one alone.
      if (situation.equals("stop") && target.equals("inner")) {
        innerCaller.start();
        innerCaller.join();
      } else {
        innerCall();
      }
      Thread.sleep(target.equals("inner") ? 2000 : Long.MAX_VALUE);
    } catch (InterruptedException interrupted) {
      System.out.println("told");
      throw interrupted;
    }
  }

  private void outerCall() {
    try {
      hold("outer", outer, outerLease, this::outerWork);
      System.out.println("returned");
    } catch (InterruptedException | ExecutionException | SeafoamException failure) {
      System.out.println("raised " + failure);
    }
  }

  private void shutDown() {
    cluster.close();
    System.out.println("closed");
    try {
      outerCaller.join();
    } catch (InterruptedException interrupted) {
      throw new IllegalStateException(interrupted);
    }
  }

  public static void main(String[] arguments) throws InterruptedException {
    var nested = new Nested(arguments);
    Runtime.getRuntime().addShutdownHook(new Thread(nested::shutDown));
    nested.outerCaller.start();
    awaitFile(nested.cue + ".stop");
    System.out.println("stopping");
    (nested.target.equals("inner") ? nested.innerCaller : nested.outerCaller).interrupt();
    Thread.sleep(Long.MAX_VALUE);
  }
}
