import java.io.File;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BooleanSupplier;
import seafoam.Cluster;
import seafoam.Config;
import seafoam.EventKind;
import seafoam.LockOptions;
import seafoam.Seafoam;
import seafoam.TaskOptions;

/** The holder in Java. README.md of the parent directory describes the arguments. */
public class Holder {
  private final String kind;
  private final String ending;
  private final File cue;
  private final Instant scheduled;
  private final Duration lease;
  private final Cluster cluster = Seafoam.start(new Config());
  private final AtomicInteger runs = new AtomicInteger();
  private final CompletableFuture<Void> firstRun = new CompletableFuture<>();

  /** Each of these waits for one call. */
  private final List<AutoCloseable> calls = new ArrayList<>();

  private Holder(String[] arguments) {
    kind = arguments[0];
    ending = arguments[1];
    cue = new File(arguments[2]);
    scheduled = Instant.ofEpochMilli(Long.parseLong(arguments[3]));
    lease = Duration.ofMillis(Long.parseLong(arguments[4]));
  }

  /** Returns false if the thread was interrupted. */
  private static boolean sleep(long millis) {
    try {
      Thread.sleep(millis);
      return true;
    } catch (InterruptedException interrupted) {
      return false;
    }
  }

  private static void persistUntil(BooleanSupplier condition) {
    while (!condition.getAsBoolean()) {
      sleep(50);
    }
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

  private void work(Object hold) {
    System.out.println("begin");
    if (runs.getAndIncrement() == 0) {
      endFirstRun();
    } else {
      System.out.println("done");
    }
  }

  private void call() {
    try {
      if (kind.equals("task")) {
        var options = TaskOptions.DEFAULT.retries(2).lease(lease);
        cluster.runTask("work", scheduled, options, this::work);
      } else {
        cluster.lock("work", null, LockOptions.DEFAULT.lease(lease), this::work);
      }
      System.out.println("returned");
    } catch (Throwable thrown) {
      System.out.println("raised " + thrown);
    }
  }

  /** Starts a call, and returns what cancels it. */
  private Runnable start() {
    if (kind.equals("task") || kind.equals("lock")) {
      var caller = new Thread(this::call);
      caller.start();
      calls.add(caller::join);
      return caller::interrupt;
    }
    var timeout = kind.equals("watched") ? Duration.ofSeconds(2) : null;
    var registration = cluster.runAsLeader("work", timeout, this::work);
    calls.add(registration);
    return registration::close;
  }

  private synchronized void shutDown() {
    System.out.println("leaving");
    cluster.close();
    System.out.println("closed");
    if (ending.equals("hang")) {
      persistUntil(cue::exists);
      return;
    }
    firstRun.join();
    try {
      for (var call : calls) {
        call.close();
      }
    } catch (Exception failure) {
      throw new IllegalStateException(failure);
    }
  }

  public static void main(String[] arguments) {
    var holder = new Holder(arguments);
    Runnable cancel;
    synchronized (holder) {
      Runtime.getRuntime().addShutdownHook(new Thread(holder::shutDown));
      cancel = holder.start();
      if (holder.kind.equals("twins")) {
        holder.start();
      }
    }
    if (holder.ending.equals("heed")) {
      persistUntil(holder.cue::exists);
      cancel.run();
    }
    sleep(Long.MAX_VALUE);
  }
}
