import java.io.File;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.atomic.AtomicBoolean;
import seafoam.SeafoamException;

/** The role nested. */
class Nested extends Holds {
  private final Hold outer;
  private final Hold inner;
  private final String situation;
  private final String target;
  private final Thread outerCaller = new Thread(this::outerCall);
  private final Thread innerCaller = new Thread(this::innerCallInOwnThread);

  Nested(String[] arguments) {
    super(arguments);
    outer = new Hold("outer", arguments[4], arguments[5]);
    inner = new Hold("inner", arguments[6], arguments[7]);
    situation = arguments[8];
    target = arguments[9];
  }

  /** Runs the function once under a hold. */
  private void runOnce(Hold hold, Work function) throws InterruptedException, ExecutionException {
    var hasBegun = new AtomicBoolean();
    var ended = new CompletableFuture<Void>();
    Work work =
        () -> {
          if (hasBegun.getAndSet(true)) {
            System.out.println(hold.name() + "-again");
            return;
          }
          System.out.println(hold.name() + "-begin");
          try {
            function.run();
          } finally {
            System.out.println(hold.name() + "-end");
            ended.complete(null);
          }
        };
    if (!hold.isJob()) {
      callTaskOrLock(hold, work);
    } else {
      var registration = cluster.runAsLeader(hold.name(), null, run -> work.run());
      try {
        ended.get();
      } finally {
        registration.close();
        ended.join(); // close waits only for work_timeout_millis
      }
    }
  }

  private void innerWork() throws InterruptedException {
    if (persistUntil(cue::exists)) {
      throw new InterruptedException();
    }
    System.out.println("commit");
  }

  private void innerCall() throws InterruptedException {
    try {
      runOnce(inner, this::innerWork);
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
      runOnce(outer, this::outerWork);
      System.out.println("returned");
    } catch (InterruptedException | ExecutionException | SeafoamException failure) {
      System.out.println("raised " + failure);
    }
  }

  @Override
  void awaitCalls() throws InterruptedException {
    outerCaller.join();
  }

  void run() throws InterruptedException {
    Runtime.getRuntime().addShutdownHook(new Thread(this::shutDown));
    outerCaller.start();
    persistUntil(new File(cue + ".stop")::exists);
    System.out.println("stopping");
    (target.equals("inner") ? innerCaller : outerCaller).interrupt();
    Thread.sleep(Long.MAX_VALUE);
  }
}
