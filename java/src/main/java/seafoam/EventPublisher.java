package seafoam;

import java.time.Duration;
import java.util.concurrent.Flow;
import java.util.concurrent.SubmissionPublisher;
import java.util.concurrent.ThreadFactory;
import java.util.function.Supplier;

/** Opens a subscription for each subscriber, and reads it as fast as the subscriber requests. */
record EventPublisher(Supplier<Events> open) implements Flow.Publisher<Event> {
  /** {@link SubmissionPublisher} does not report a cancellation, so an idle reader checks. */
  private static final Duration CHECK_INTERVAL = Duration.ofSeconds(1);

  private static final ThreadFactory THREADS = Threads.virtual("seafoam-flow");

  @Override
  public void subscribe(Flow.Subscriber<? super Event> subscriber) {
    var out = new SubmissionPublisher<Event>(task -> Threads.start(THREADS, task), 1);
    try {
      var events = open.get();
      out.subscribe(subscriber);
      Threads.start(THREADS, () -> forward(events, out));
    } catch (SeafoamException failure) {
      out.closeExceptionally(failure);
      out.subscribe(subscriber);
    }
  }

  private static void forward(Events events, SubmissionPublisher<Event> out) {
    try (events) {
      Event event = null;
      while (!(event instanceof ClosedEvent) && out.hasSubscribers()) {
        event = events.poll(CHECK_INTERVAL).orElse(null);
        if (event != null) {
          out.submit(event);
        }
      }
      out.close();
    } catch (InterruptedException | RuntimeException | Error failure) {
      out.closeExceptionally(failure);
    }
  }
}
