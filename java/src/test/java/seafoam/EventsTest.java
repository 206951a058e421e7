package seafoam;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Flow;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** Subscriptions, callbacks and publishers. */
class EventsTest extends Support {
  // Safety test: never retried.
  @Test
  void eachEventGoesToOneOfManyReaders() throws Exception {
    var out = start("a").group("g");
    var in = start("b").group("g");
    out.ready(2);
    var numbers = new LinkedBlockingQueue<Integer>();
    var readers = Threads.perTask("test");
    try (in) {
      for (var reader = 0; reader < 50; reader++) {
        readers.execute(() -> {
          for (var event : in.events()) {
            if (event instanceof MessageEvent message) {
              numbers.add(Integer.valueOf(message.text()));
            }
          }
        });
      }
      IntStream.range(0, 3000).forEach(number -> out.post(Integer.toString(number)));
      eventually(() -> numbers.size() >= 3000);
    }
    readers.shutdown();
    assertTrue(readers.awaitTermination(PATIENCE.toSeconds(), TimeUnit.SECONDS));
    assertEquals(IntStream.range(0, 3000).boxed().toList(), numbers.stream().sorted().toList());
  }

  // Safety test: never retried.
  @Test
  void anInterruptEndsALoopAndLosesNoEvent() throws Exception {
    var a = start("a");
    var events = start("b").events(EventKind.BROADCAST);
    var staysInterrupted = new CompletableFuture<Boolean>();
    var reader =
        Threads.start(
            Threads.virtual("test"),
            () -> staysInterrupted.complete(!events.iterator().hasNext() && Thread.interrupted()));
    awaitParked(reader);
    reader.interrupt();
    assertTrue(staysInterrupted.get());
    assertEquals(Optional.empty(), events.poll(Duration.ofMillis(1)));
    a.broadcast("later");
    assertEquals("later", assertInstanceOf(BroadcastEvent.class, events.take()).text());
  }

  @Test
  void closingWakesAReader() throws Exception {
    var events = start("a").events(EventKind.BROADCAST);
    var read = new CompletableFuture<List<Event>>();
    awaitParked(Threads.start(Thread::new, () -> read.complete(events.stream().toList())));
    events.close();
    events.close();
    assertEquals(List.of(new ClosedEvent(Optional.empty())), read.get());
    assertFails(ErrorCode.CLOSED, events::take);
  }

  @Test
  void droppedSubscriptionsAreClosed() throws Exception {
    var a = start("a");
    var kept = IntStream.range(0, Limits.SUBSCRIPTIONS).mapToObj(_ -> a.events());
    var all = new ArrayList<>(kept.toList());
    assertFails(ErrorCode.BUSY, a::events);
    all.clear();
    eventually(() -> {
      System.gc();
      try (var _ = a.events()) {
        return true;
      } catch (SeafoamException busy) {
        return false;
      }
    });
  }

  @Test
  void aFailingCallbackIsLoggedAndStays() throws Exception {
    var a = start("a");
    var b = start("b");
    var errors = new LinkedBlockingQueue<Throwable>();
    b.setLogger(line -> line.thrown().ifPresent(errors::add));
    var thrown = new IOException("disk");
    b.onBroadcast(_ -> {
      Thread.currentThread().interrupt();
      throw thrown;
    });
    for (var round = 0; round < 2; round++) {
      a.broadcast("x");
      assertSame(thrown, next(errors));
    }
  }

  @Test
  void aRemovedCallbackIsNotCalled() throws Exception {
    var a = start("a");
    var seen = new LinkedBlockingQueue<String>();
    var removed = a.onStatus(event -> seen.add("removed " + event.node().name()));
    a.onStatus(event -> seen.add(event.node().name()));
    removed.close();
    start("b");
    assertEquals("b", next(seen));
    a.close();
    assertFalse(seen.stream().anyMatch(line -> line.startsWith("removed")));
  }

  @Test
  void aCallbackCanCloseItsCluster() throws Exception {
    var a = start("a");
    var b = start("b");
    var closed = new CompletableFuture<Boolean>();
    var last = new CompletableFuture<Event>();
    b.onEvent(last::complete, EventKind.CLOSED);
    b.onBroadcast(_ -> {
      b.close();
      closed.complete(b.isClosed());
    });
    a.broadcast("stop");
    assertTrue(closed.get());
    assertInstanceOf(ClosedEvent.class, last.get(), "the other callbacks get their last events");
  }

  @Test
  void aSubscriberGetsWhatItRequests() throws Exception {
    var a = start("a");
    start("b");
    var signals = new LinkedBlockingQueue<Object>();
    var publisher = a.publisher(EventOptions.of(EventKind.STATUS).withInitial());
    publisher.subscribe(new Recorder(signals));
    var subscription = (Flow.Subscription) next(signals);
    subscription.request(1);
    assertEquals("a", ((StatusEvent) next(signals)).node().name());
    a.abort();
    assertEquals(null, signals.peek());
    subscription.request(Long.MAX_VALUE);
    assertEquals("b", ((StatusEvent) next(signals)).node().name());
    eventually(() -> signals.contains("complete"));

    signals.clear();
    publisher.subscribe(new Recorder(signals));
    assertInstanceOf(Flow.Subscription.class, next(signals));
    assertEquals(ErrorCode.CLOSED, ((SeafoamException) next(signals)).code());
  }

  private record Recorder(LinkedBlockingQueue<Object> signals) implements Flow.Subscriber<Event> {
    @Override
    public void onSubscribe(Flow.Subscription subscription) {
      signals.add(subscription);
    }

    @Override
    public void onNext(Event event) {
      signals.add(event);
    }

    @Override
    public void onError(Throwable thrown) {
      signals.add(thrown);
    }

    @Override
    public void onComplete() {
      signals.add("complete");
    }
  }
}
