package seafoam;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.stream.IntStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** What the binding adds to groups: futures in order, and the rules of serve. */
class GroupTest extends Support {
  private final LinkedBlockingQueue<String> seen = new LinkedBlockingQueue<>();
  private Cluster a;
  private Cluster b;
  private Group client;
  private Group server;

  @BeforeEach
  void meet() throws InterruptedException {
    a = start("a");
    b = start("b");
    client = a.group("g");
    server = b.group("g");
    client.ready(2, PATIENCE);
    server.ready(2, PATIENCE);
  }

  // Safety test: never retried.
  @Test
  void asynchronousMessagesKeepOrderAndContent() throws Exception {
    var reused = new byte[1];
    for (; reused[0] < 100; reused[0]++) {
      switch (reused[0] % 3) {
        case 0 -> client.publishAsync(reused);
        case 1 -> client.publishToAsync(List.of("b"), reused);
        default -> client.sendAsync("b", reused);
      }
    }
    for (var number = 0; number < 100; number++) {
      assertEquals(number, next(server.events(), MessageEvent.class).bytes()[0]);
    }
  }

  @Test
  void serveCallsTheHandlersOfSubjectsAndPresence() throws Exception {
    server.subscribeAsync("room.*").get();
    server.watchPresence(">");
    var release = new CountDownLatch(1);
    server.serveAsync(
        new Handlers()
            .stopOnError()
            .onSubjectMessage(it -> {
              seen.add(it.subject() + " " + it.text());
              release.await();
            })
            .onSubjectRequest(it -> bytes(it.subject() + " " + Integer.parseInt(it.text())))
            .onPresence(it -> seen.add(it.key() + " " + it.text() + " " + it.joined())));
    client.publishSubjectAsync("room.1", bytes("hello"));
    assertEquals("room.1 hello", seen.take());
    // Requests overtake the blocked handler, and their failures do not end serve.
    var failure =
        assertThrows(
            SeafoamException.class, () -> client.requestSubject("room.2", bytes("x"), PATIENCE));
    assertTrue(failure.getMessage().contains("NumberFormatException"), failure.getMessage());
    assertArrayEquals(bytes("room.2 7"), client.requestSubject("room.2", bytes("7"), PATIENCE));
    release.countDown();
    client.announce("room.1", "zoë", "away");
    assertEquals("zoë away true", seen.take());
    var entry = new PresenceEntry(a.localNode(), "room.1", "zoë", bytes("away"));
    assertEquals(List.of(entry), server.presenceAsync(">").get());
  }

  @Test
  void aRequestToASubjectNeedsItsOwnHandler() throws Exception {
    server.subscribe("room");
    server.serveAsync(new Handlers().onRequest(RequestEvent::bytes));
    var failure =
        assertThrows(
            SeafoamException.class, () -> client.requestSubject("room", bytes(""), PATIENCE));
    assertEquals(ErrorCode.NOT_AVAILABLE, failure.code());
  }

  // Safety test: never retried.
  @Test
  void aWithdrawalFollowsABurstOfAsynchronousAnnouncements() throws Exception {
    var calls =
        IntStream.range(0, 3000)
            .mapToObj(key -> client.announceAsync("room", "" + key, bytes("")))
            .toArray(CompletableFuture[]::new);
    client.withdraw("room", "2999");
    CompletableFuture.allOf(calls).get();
    assertEquals(2999, client.presence("room").size());
  }

  // Safety test: never retried.
  @Test
  void aBurstBeyondTheLimitsOfTheEngineWaitsInsteadOfFailing() throws Exception {
    var large = new byte[1 << 20];
    var calls =
        IntStream.range(0, 140)
            .mapToObj(_ -> client.sendAsync("b", large, PATIENCE))
            .toArray(CompletableFuture[]::new);
    server.serveAsync(new Handlers());
    CompletableFuture.allOf(calls).get();
  }

  @Test
  void theResponsesOfAllMembersCompleteOneFuture() throws Exception {
    var responses = client.askAsync(bytes("all"), PATIENCE);
    server.serveAsync(new Handlers().onRequest(RequestEvent::bytes));
    assertEquals(List.of("all"), responses.get().stream().map(AnswerEvent::text).toList());
  }

  @Test
  void largePayloadsArriveWhole() throws Exception {
    var large = new byte[3 << 20];
    new Random(1).nextBytes(large);
    server.serveAsync(new Handlers().onRequest(RequestEvent::bytes));
    assertArrayEquals(large, client.request("b", large, PATIENCE));
    assertArrayEquals(large, client.ask(large, PATIENCE).toList().get(0).bytes());
  }

  @Test
  void copiedAndLentPayloadsShareABatch() throws Exception {
    var random = new Random(1);
    var payloads =
        IntStream.of(0, 16, 2047, 2048, 1, 200_000, 16, 1 << 20, 2048, 0)
            .mapToObj(byte[]::new)
            .toList();
    for (var payload : payloads) {
      random.nextBytes(payload);
      client.send("b", payload, PATIENCE);
    }
    for (var payload : payloads) {
      assertArrayEquals(payload, next(server.events(), MessageEvent.class).bytes());
    }
  }

  // Safety test: never retried.
  @Test
  void whatWasPostedBeforeCloseArrives() throws Exception {
    client.post("last");
    client.close();
    client.close();
    assertEquals("last", next(server.events(), MessageEvent.class).text());
    assertFails(ErrorCode.CLOSED, client::members);
  }

  @Test
  void aFailingHandlerCostsOnlyItsEvent() throws Exception {
    b.setLogger(line -> line.thrown().ifPresent(_ -> seen.add(line.text())));
    server.serveAsync(
        new Handlers()
            .onMessage(message -> seen.add("got " + Integer.parseInt(message.text())))
            .onRequest(_ -> {
              throw new StackOverflowError("nul\0");
            }));
    client.post("x");
    client.post("2");
    assertTrue(
        next(seen).startsWith("group g: this program failed to handle a message event of a"));
    assertEquals("got 2", next(seen));
    assertFails(ErrorCode.NOT_AVAILABLE, () -> client.request("b", bytes(""), PATIENCE), "nul?");
    assertEquals(2, b.stats().groupFailures());
  }

  @Test
  void requestsAreRefusedWithoutAResponder() {
    server.serveAsync(new Handlers());
    assertFails(ErrorCode.BUSY, () -> server.serve(new Handlers()));
    assertFails(ErrorCode.NOT_AVAILABLE, () -> client.request("b", bytes(""), PATIENCE));
    assertEquals(0, b.stats().groupFailures());
  }

  @Test
  void stopOnErrorEndsServeAndLeaves() throws Exception {
    var thrown = new IOException("disk");
    Handler<MessageEvent> failing =
        message -> {
          seen.add(message.text());
          throw thrown;
        };
    client.post("1");
    client.publish("2");
    var served = server.serveAsync(new Handlers().onMessage(failing).stopOnError());
    assertSame(thrown, assertThrows(ExecutionException.class, served::get).getCause());
    assertEquals(List.of("1"), List.copyOf(seen));
    next(client.events(), MemberEvent.class, it -> !it.joined());
  }

  @Test
  void requestsWaitNeitherForAHandlerNorForEachOther() throws Exception {
    var all = new CountDownLatch(20);
    Handlers.Responder together =
        request -> {
          all.countDown();
          all.await();
          return request.bytes();
        };
    server.serveAsync(new Handlers().onMessage(_ -> all.await()).onRequest(together));
    client.publish("blocks");
    var answers =
        IntStream.range(0, 20).mapToObj(i -> client.requestAsync("b", bytes("" + i), PATIENCE));
    assertArrayEquals(bytes("19"), answers.toList().get(19).get());
  }

  @Test
  void requestsRunOnVirtualThreads() throws Exception {
    Handlers.Responder describe =
        request -> bytes(Thread.currentThread().isVirtual() + " " + Thread.currentThread());
    server.serveAsync(new Handlers().onRequest(describe));
    var said = new String(client.request("b", new byte[0], PATIENCE), StandardCharsets.UTF_8);
    assertTrue(said.startsWith("true VirtualThread["), said);
    assertTrue(said.contains("seafoam-answer"), said);
  }

  // Safety test: never retried.
  @Test
  void anInterruptWaitsUntilTheWorkOnExclusiveKeysHasStopped() throws Exception {
    var caller = Thread.currentThread();
    var handlers =
        new Handlers()
            .onWork(work -> {
              if (work.added().isEmpty()) {
                Thread.sleep(11_000); // other handlers have 10 s
                seen.add("stopped");
              } else {
                caller.interrupt();
              }
            });
    server.shareExclusively(List.of("k"));
    assertThrows(InterruptedException.class, () -> server.serve(handlers));
    assertEquals("stopped", seen.poll());
  }

  // Safety test: never retried.
  @Test
  void anInterruptEndsServeInOrder() throws Exception {
    var mayAnswer = new CountDownLatch(1);
    var handlers =
        new Handlers()
            .onWork(work -> seen.add(work.added() + "" + work.removed()))
            .onRequest(request -> {
              seen.add("asked");
              mayAnswer.await();
              return request.bytes();
            });
    var end = new CompletableFuture<Exception>();
    var thread =
        Threads.start(
            Threads.virtual("test"),
            () -> end.complete(assertThrows(Exception.class, () -> server.serve(handlers))));
    server.share(List.of("k"));
    assertEquals("[k][]", next(seen));
    var answer = client.requestAsync("b", bytes("open"), PATIENCE);
    assertEquals("asked", next(seen));
    thread.interrupt();
    assertEquals("[][k]", next(seen));
    assertFalse(end.isDone());
    mayAnswer.countDown();
    assertArrayEquals(bytes("open"), answer.get());
    assertInstanceOf(InterruptedException.class, end.get());
  }

  // Safety test: never retried.
  @Test
  void closeWaitsUntilTheWorkHasStopped() throws Exception {
    var served = server.serveAsync(new Handlers().onWork(it -> seen.add("" + it.removed())));
    server.share(List.of("k"));
    assertEquals("[]", next(seen));
    server.close();
    assertEquals("[k]", seen.poll());
    served.get();
    b.group("g").close();
  }

  @Test
  void aHandlerCanCloseItsGroup() throws Exception {
    client.post("stop");
    server.serve(new Handlers().onMessage(_ -> server.close()));
    assertFails(ErrorCode.CLOSED, () -> server.post("late"));
  }

  @Test
  void statesAreExchanged() throws Exception {
    var first = a.groupWithState("cache");
    first.serveAsync(new Handlers().onState(() -> bytes("old"), (member, state) -> {}));
    first.ready(PATIENCE);
    var second = b.groupWithState("cache");
    Handlers.Merger merge = (member, state) -> seen.add(member.name() + state.length);
    second.serveAsync(new Handlers().onState(() -> new byte[0], merge));
    second.ready(2, PATIENCE);
    assertEquals("a3", seen.poll());
  }
}
