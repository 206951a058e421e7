package seafoam;

import java.lang.management.ManagementFactory;
import java.time.Duration;
import java.util.ArrayList;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.LinkedBlockingQueue;

/**
 * Programs for {@link ProcessTest} that bring their virtual machine into trouble. Each one hangs if
 * the end of a tenure or an event does not reach the application.
 */
final class Troubles {
  private static Object[] hoard;

  private final Cluster a = Seafoam.start(new Config().name("a"));
  private final Cluster b = member("b");
  private final CompletableFuture<Tenure> tenure = new CompletableFuture<>();
  private final CountDownLatch stopped = new CountDownLatch(1);

  private Cluster member(String name) {
    return Seafoam.start(new Config().name(name).initialHosts(a.localNode().address()));
  }

  /** The only carrier is taken, and the work never parks. */
  void busyCarrier() throws Exception {
    Threads.start(Threads.virtual("test"), Troubles::compute);
    lead(_ -> compute());
    var ended = tenure.get().onEnd();
    tenure.get().close();
    stopped.await();
    ended.get();
  }

  void fullHeap() throws Exception {
    b.ready(2);
    a.ready(2);
    var texts = new LinkedBlockingQueue<String>();
    a.onBroadcast(event -> texts.add(event.text()));
    a.onEvent(_ -> texts.add("closed"), EventKind.CLOSED);
    var events = a.events(EventKind.BROADCAST);
    Threads.start(
        Threads.virtual("test"), () -> events.forEach(_ -> texts.add("of a virtual thread")));
    lead(_ -> new CountDownLatch(1).await());
    b.broadcast("before");
    texts.take();
    texts.take();
    fillHeap();
    b.broadcast("after");
    // In rare cases the virtual thread is lost, and the binding must then close the cluster.
    if (!texts.take().equals("closed")) {
      texts.take();
    }
    tenure.get().close();
    stopped.await();
  }

  /**
   * The lock expires while the heap is full, and its block must be interrupted before that ends.
   */
  void lockWithFullHeap() throws Exception {
    a.lock("table", lock -> {});
    var wasInterrupted = new boolean[1];
    ClusterLock.Block<RuntimeException> block = lock -> wasInterrupted[0] = fillHeap();
    var brief = LockOptions.DEFAULT.atMost(Duration.ofMillis(1500));
    try {
      a.lock("table", null, brief, block);
    } catch (SeafoamException lost) {
      System.out.println(lost.code() + (wasInterrupted[0] ? " in time" : " too late"));
    }
  }

  /** More requests wait for one member than it has turns. */
  void slowMember() throws Exception {
    var group = a.group("shop");
    var waiting = new CountDownLatch(1024);
    var slow = new Handlers().onRequest(_ -> waitForEver(waiting));
    b.group("shop").serveAsync(slow);
    member("c").group("shop").serveAsync(new Handlers().onRequest(RequestEvent::bytes));
    group.serveAsync(new Handlers());
    group.ready(3);
    lead(_ -> new CountDownLatch(1).await());
    for (var count = 0; count < 1100; count++) {
      group.requestAsync("b", new byte[1], Duration.ofHours(1));
    }
    waiting.await();
    group.request("c", new byte[1], Duration.ofHours(1));
    try {
      group.request("b", new byte[1], Duration.ofMillis(10));
    } catch (SeafoamException failure) {
      System.out.println(failure.getMessage());
    }
    tenure.get().close();
    stopped.await();
  }

  /** Fails if waiting calls take threads, and hangs if cancelled ones keep their turns. */
  void manyCalls() throws Exception {
    var group = a.groupForSending("shop");
    var server = b.group("shop");
    group.ready(2);
    var before = Thread.getAllStackTraces().size();
    var calls = new ArrayList<CompletableFuture<?>>();
    var hour = Duration.ofHours(1);
    for (var count = 0; count < 10_000; count++) {
      calls.add(
          count % 10 == 0
              ? group.askAsync(new byte[1], hour)
              : group.requestAsync("b", new byte[1], hour));
    }
    var added = Thread.getAllStackTraces().size() - before;
    if (added > 4 || !calls.stream().allMatch(call -> call.cancel(true))) {
      throw new AssertionError("the calls did not wait, or have added " + added + " threads");
    }
    server.serveAsync(new Handlers().onRequest(RequestEvent::bytes));
    group.request("b", new byte[1], hour);
  }

  /** Fails if a lock takes a thread. */
  void manyLocks() throws Exception {
    a.lock("table", lock -> {});
    var threads = ManagementFactory.getThreadMXBean();
    var before = threads.getTotalStartedThreadCount();
    for (var count = 0; count < 50; count++) {
      a.lock("table", lock -> {});
    }
    var added = threads.getTotalStartedThreadCount() - before;
    if (added > 10) {
      throw new AssertionError("the locks have started " + added + " threads");
    }
  }

  /** Returns what the first calls of two functions allocate, once the library is loaded. */
  static long bytesOfFirstCalls() {
    var threads = (com.sun.management.ThreadMXBean) ManagementFactory.getThreadMXBean();
    C.version();
    var before = threads.getCurrentThreadAllocatedBytes();
    for (var count = 0; count < 10_000; count++) {
      C.callPoll(0, 0);
      C.callFree(0);
    }
    return threads.getCurrentThreadAllocatedBytes() - before;
  }

  private void lead(Handler<Tenure> work) throws Exception {
    a.job("mailer")
        .onLeadership(it -> {
          tenure.complete(it);
          try {
            work.handle(it);
          } finally {
            stopped.countDown();
          }
        });
    tenure.get();
  }

  private static byte[] waitForEver(CountDownLatch waiting) throws InterruptedException {
    waiting.countDown();
    new CountDownLatch(1).await();
    return new byte[0];
  }

  private static void compute() {
    while (!Thread.currentThread().isInterrupted()) {
      Thread.onSpinWait();
    }
  }

  /**
   * Keeps the heap full for longer than any wait of the binding in C lasts. Returns whether the
   * thread was interrupted meanwhile.
   */
  private static boolean fillHeap() {
    var isInterrupted = Thread.interrupted(); // links the method while there is memory
    var end = System.nanoTime() + 2_500_000_000L;
    for (var size = 1 << 16; System.nanoTime() < end; ) {
      try {
        var next = new Object[size];
        next[0] = hoard;
        hoard = next;
      } catch (OutOfMemoryError full) {
        size = size > 1 ? size / 2 : 1; // resolving Math would allocate
      }
    }
    isInterrupted |= Thread.interrupted();
    hoard = null;
    System.gc();
    return isInterrupted;
  }
}
