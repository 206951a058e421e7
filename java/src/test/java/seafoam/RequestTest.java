package seafoam;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Collections;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executors;
import java.util.concurrent.Flow;
import java.util.concurrent.FutureTask;
import java.util.concurrent.LinkedBlockingQueue;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** What the binding adds to requests: interrupts, streams and publishers. */
class RequestTest extends Support {
  private static final Duration HOUR = Duration.ofHours(1);

  private final BlockingQueue<String> handled = new LinkedBlockingQueue<>();
  private Cluster b;
  private Group caller;
  private Group server;

  @BeforeEach
  void join() throws InterruptedException {
    caller = start("a").groupForSending("chat");
    b = start("b");
    server = b.group("chat");
    caller.ready(2, PATIENCE);
  }

  private byte[] waitForStop() throws InterruptedException {
    handled.add("begun");
    try {
      new CountDownLatch(1).await();
      return new byte[0];
    } finally {
      handled.add("stopped");
    }
  }

  private void serveOnePart() {
    Handlers.AnyResponder responder =
        request -> {
          request.sendPart("one");
          if (request.text().equals("break")) {
            throw new IllegalStateException("broken");
          }
          return request.text().equals("wait") ? waitForStop() : bytes("two");
        };
    server.serveAsync(new Handlers().onAnyRequest(responder));
  }

  @Test
  void anExecutorRunsTheHandlersAndCanRejectThem() throws Exception {
    var pool = Executors.newSingleThreadExecutor(Thread.ofPlatform().name("own").factory());
    Handlers.Responder name = _ -> bytes(Thread.currentThread().getName());
    server.serveAsync(new Handlers().executor(pool).onRequest(name));
    var response = caller.request("b", bytes(""), PATIENCE);
    assertEquals("own", new String(response, StandardCharsets.UTF_8));
    pool.close();
    var failure = assertThrows(SeafoamException.class, () -> caller.request("b", bytes(""), HOUR));
    assertEquals(ErrorCode.UNKNOWN_NODE, failure.code());
  }

  @Test
  void aCodePassesThroughAFuture() {
    var failed = CompletableFuture.<byte[]>failedFuture(SeafoamException.application(7, "no"));
    server.serveAsync(new Handlers().onRequest(_ -> failed.join()));
    var failure = assertThrows(SeafoamException.class, () -> caller.request("b", bytes(""), HOUR));
    assertEquals(7, failure.applicationCode().orElseThrow());
  }

  @Test
  void anInterruptMakesAskThrow() {
    var answers = caller.ask(bytes(""), HOUR);
    Thread.currentThread().interrupt();
    assertEquals(ErrorCode.CLOSED, assertThrows(SeafoamException.class, answers::toList).code());
    assertTrue(Thread.interrupted());
  }

  @Test
  void anInterruptEndsServeOnAVirtualThread() throws Exception {
    Callable<Void> serve =
        () -> {
          server.serve(new Handlers().onRequest(RequestEvent::bytes));
          return null;
        };
    var serving = new FutureTask<>(serve);
    var thread = Thread.ofVirtual().start(serving);
    caller.request("b", bytes(""), PATIENCE);
    thread.interrupt();
    var failure = assertThrows(ExecutionException.class, serving::get);
    assertInstanceOf(InterruptedException.class, failure.getCause());
  }

  @Test
  void aCancellationInterruptsThePlainHandlersWithoutAFailure() throws Exception {
    server.subscribe("room.*");
    server.serveAsync(
        new Handlers().onRequest(it -> waitForStop()).onSubjectRequest(it -> waitForStop()));
    cancelWhenBegun(caller.requestAsync("b", bytes(""), HOUR));
    cancelWhenBegun(caller.requestSubjectAsync("room.42", bytes(""), HOUR));
    cancelWhenBegun(caller.askAsync(bytes(""), HOUR));
    eventually(() -> b.stats().requestsOpen() == 0);
    assertEquals(0, b.stats().groupFailures());
  }

  private void cancelWhenBegun(CompletableFuture<?> response) throws InterruptedException {
    assertEquals("begun", next(handled));
    response.cancel(true);
    assertEquals("stopped", next(handled));
  }

  @Test
  void anInterruptedOrClosedStreamFailsAndStopsItsHandler() throws Exception {
    serveOnePart();
    var interrupted = caller.stream("b", bytes("wait"), HOUR);
    assertFails(
        ErrorCode.CLOSED, () -> interrupted.forEach(part -> Thread.currentThread().interrupt()));
    assertTrue(Thread.interrupted());
    assertEquals("begun stopped", next(handled) + " " + next(handled));
    var closed = caller.stream("b", bytes("wait"), HOUR);
    assertFails(ErrorCode.CLOSED, () -> closed.forEach(part -> closed.close()));
    assertEquals("begun stopped", next(handled) + " " + next(handled));
  }

  @Test
  void threadsThatShareAStreamAllWaitForItsReader() throws Exception {
    Handlers.AnyResponder responder =
        request -> {
          Callable<Void> send =
              () -> {
                request.sendPart(new byte[600_000]);
                return null;
              };
          try (var threads = Executors.newVirtualThreadPerTaskExecutor()) {
            for (var sent : threads.invokeAll(Collections.nCopies(20, send))) {
              sent.get();
            }
          }
          return new byte[0];
        };
    server.serveAsync(new Handlers().onAnyRequest(responder));
    assertEquals(20, caller.stream("b", bytes(""), HOUR).mapToInt(part -> 1).sum());
  }

  @Test
  void aPublisherDeliversThePartsOnDemandAndThenTheEnd() throws Exception {
    serveOnePart();
    var complete = subscribe("b", "");
    var subscription = (Flow.Subscription) next(complete);
    subscription.request(1);
    assertEquals("one", next(complete));
    eventually(() -> b.stats().requestsOpen() == 0);
    assertTrue(complete.isEmpty());
    subscription.request(1);
    assertEquals("two end", next(complete) + " " + next(complete));

    var broken = subscribe("b", "break");
    ((Flow.Subscription) next(broken)).request(Long.MAX_VALUE);
    assertEquals("one", next(broken));
    assertEquals(ErrorCode.NOT_AVAILABLE, ((SeafoamException) next(broken)).code());

    var absent = subscribe("nobody", "");
    assertInstanceOf(Flow.Subscription.class, next(absent));
    assertEquals(ErrorCode.UNKNOWN_NODE, ((SeafoamException) next(absent)).code());
  }

  @Test
  void cancellingASubscriptionStopsTheHandler() throws Exception {
    serveOnePart();
    var signals = subscribe("b", "wait");
    assertEquals("begun", next(handled));
    ((Flow.Subscription) next(signals)).cancel();
    assertEquals("stopped", next(handled));
    assertTrue(signals.isEmpty());
  }

  private BlockingQueue<Object> subscribe(String node, String text) {
    var signals = new LinkedBlockingQueue<Object>();
    caller
        .streamAsync(node, bytes(text), HOUR)
        .subscribe(
            new Flow.Subscriber<>() {
              @Override
              public void onSubscribe(Flow.Subscription subscription) {
                signals.add(subscription);
              }

              @Override
              public void onNext(byte[] part) {
                signals.add(new String(part, StandardCharsets.UTF_8));
              }

              @Override
              public void onError(Throwable thrown) {
                signals.add(thrown);
              }

              @Override
              public void onComplete() {
                signals.add("end");
              }
            });
    return signals;
  }
}
