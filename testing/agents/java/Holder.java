import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import seafoam.EventKind;

/** The role holder. */
class Holder extends Holds {
  private final Hold hold;
  private final AtomicInteger runs = new AtomicInteger();
  private final CompletableFuture<Void> firstRun = new CompletableFuture<>();

  /** Each of these waits for one call. */
  private final List<AutoCloseable> calls = new ArrayList<>();

  Holder(String[] arguments) {
    super(arguments);
    hold = new Hold("work", arguments[4], arguments[5]);
  }

  private void awaitClose() {
    try (var events = cluster.events(EventKind.CLOSED)) {
      persistUntil(() -> {
        try {
          return events.take() != null;
        } catch (InterruptedException interrupted) {
          return false;
        }
      });
    }
  }

  private void endFirstRun() {
    switch (ending) {
      case "heed" -> {
        sleep(Long.MAX_VALUE);
        Thread.currentThread().interrupt(); // Java's convention after a caught interrupt
      }
      case "listen" -> awaitClose();
      case "hang" -> persistUntil(() -> false);
      default -> persistUntil(cue::exists);
    }
    System.out.println(List.of("fail", "throw", "heed").contains(ending) ? "quit" : "done");
    firstRun.complete(null);
    if (ending.equals("fail")) {
      throw new IllegalStateException("broken");
    } else if (ending.equals("throw")) {
      throw new AssertionError("broken");
    }
  }

  private void work() {
    System.out.println("begin");
    if (runs.getAndIncrement() == 0) {
      endFirstRun();
    } else {
      System.out.println("done");
    }
  }

  private void call() {
    try {
      callTaskOrLock(hold, this::work);
      System.out.println("returned");
    } catch (Throwable thrown) {
      System.out.println("raised " + thrown);
    }
  }

  /** Starts a call, and returns what cancels it. */
  private Runnable start() {
    if (!hold.isJob()) {
      var caller = new Thread(this::call);
      caller.start();
      calls.add(caller::join);
      return caller::interrupt;
    }
    var timeout = hold.kind().equals("watched") ? Duration.ofSeconds(2) : null;
    var registration = cluster.runAsLeader(hold.name(), timeout, run -> work());
    calls.add(registration);
    return registration::close;
  }

  @Override
  void awaitCalls() throws Exception {
    if (ending.equals("hang")) {
      persistUntil(cue::exists);
      return;
    }
    firstRun.join();
    for (var call : calls) {
      call.close();
    }
  }

  void run() {
    Runnable cancel;
    synchronized (this) {
      Runtime.getRuntime().addShutdownHook(new Thread(this::shutDown));
      cancel = start();
      if (hold.kind().equals("twins")) {
        start();
      }
    }
    if (ending.equals("heed")) {
      persistUntil(cue::exists);
      cancel.run();
    }
    sleep(Long.MAX_VALUE);
  }
}
