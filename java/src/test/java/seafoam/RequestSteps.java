package seafoam;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.time.Duration;
import java.util.HashMap;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.stream.Stream;
import seafoam.Story.Step;

/** The steps of a story about served groups and streamed responses. */
final class RequestSteps {
  private final Duration deadline;
  private final Map<String, Served> served = new HashMap<>();
  private final Map<String, Stream<byte[]>> streams = new HashMap<>();
  private final Map<String, Iterator<byte[]>> parts = new HashMap<>();
  private final Map<String, SeafoamException> rejected = new HashMap<>();

  RequestSteps(Duration deadline) {
    this.deadline = deadline;
  }

  void make(Group group, Step step, Duration timeout) throws Exception {
    switch (step.action()) {
      case "serve" -> {
        served.put(step.on(), new Served());
        group.serveAsync(new Handlers().onAnyRequest(served.get(step.on())::handle));
      }
      case "handler" -> served.get(step.on()).await(step.text(), step.value());
      case "release" -> served.get(step.on()).released.countDown();
      case "stream" -> {
        try {
          streams.put(step.as(), group.stream(step.target(), step.payload(), timeout));
        } catch (SeafoamException failure) {
          rejected.put(step.as(), failure);
        }
      }
      case "parts" -> read(step);
      case "cancel" -> streams.get(step.on()).close();
      default -> throw new UnsupportedOperationException(step.action());
    }
  }

  void releaseAll() {
    served.values().forEach(it -> it.released.countDown());
  }

  private void read(Step step) {
    if (rejected.containsKey(step.on())) {
      assertEquals(null, step.entries());
      throw rejected.get(step.on());
    }
    var stream = parts.computeIfAbsent(step.on(), name -> streams.get(name).iterator());
    for (var entry : Objects.requireNonNullElse(step.entries(), List.<String>of())) {
      try {
        assertEquals(entry, stream.hasNext() ? Transcript.payload(stream.next()) : "end");
      } catch (SeafoamException early) {
        throw new AssertionError("the stream failed before " + entry, early);
      }
    }
    if (step.error() != null) {
      stream.hasNext();
    }
  }

  /** The handler of the stories. */
  private final class Served {
    private final Map<String, String> states = new ConcurrentHashMap<>();
    private final CountDownLatch released = new CountDownLatch(1);

    void await(String text, String state) throws InterruptedException, TimeoutException {
      var begin = System.nanoTime();
      while (!states.getOrDefault(text, "none").equals(state)) {
        if (System.nanoTime() - begin > deadline.toNanos()) {
          throw new TimeoutException(text + " is not " + state + " in " + states);
        }
        Thread.sleep(1);
      }
    }

    byte[] handle(Request request) throws InterruptedException {
      states.put(request.text(), "begun");
      var state = "ended";
      try {
        return respond(request);
      } catch (InterruptedException | SeafoamException stop) {
        var isStop = !(stop instanceof SeafoamException it) || it.code() == ErrorCode.CLOSED;
        state = isStop ? "stopped" : state;
        throw stop;
      } finally {
        states.put(request.text(), state);
      }
    }

    private byte[] respond(Request request) throws InterruptedException {
      switch (request.text()) {
        case "wait" -> Thread.sleep(deadline.toMillis());
        case "hold" -> {
          released.await(deadline.toMillis(), TimeUnit.MILLISECONDS);
          return Support.bytes("held");
        }
        case "drip" -> {
          request.sendPart("1");
          released.await(deadline.toMillis(), TimeUnit.MILLISECONDS);
          request.sendPart("");
          request.sendPart("3");
        }
        case "break" -> {
          request.sendPart("1");
          throw new IllegalStateException("broken");
        }
        case "reject" -> throw SeafoamException.application(-404, "no such order");
        case "time" -> {
          var seconds = request.remaining().orElse(Duration.ZERO).toSeconds();
          return Arguments.utf8(seconds > 3000 && seconds <= 3600 ? "hour" : "other");
        }
        case "flood" -> {
          for (var sent = 0; sent < 4096; sent++) {
            request.sendPart(new byte[16384]);
          }
        }
        default -> {
          request.setResponseHeaders(request.headers());
          return request.bytes();
        }
      }
      return new byte[0];
    }
  }
}
