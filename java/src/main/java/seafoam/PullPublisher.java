package seafoam;

import java.util.Objects;
import java.util.concurrent.Flow;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Supplier;

/** Opens a source for each subscriber, and reads it as fast as the subscriber requests. */
record PullPublisher<T>(Supplier<Source<T>> open) implements Flow.Publisher<T> {
  private static final ThreadFactory THREADS = Threads.virtual("seafoam-flow");

  interface Source<T> {
    /** Waits for the next item, and returns null at the end. */
    T take() throws InterruptedException;

    /** Ends a wait in {@link #take}. Any thread can call it, more than once. */
    void close();
  }

  /** Returns the source of a subscription's events, whose last one is the {@link ClosedEvent}. */
  static Source<Event> of(Events events) {
    var iterator = events.iterator();
    return new Source<>() {
      @Override
      public Event take() throws InterruptedException {
        if (iterator.hasNext()) {
          return iterator.next();
        } else if (Thread.interrupted()) {
          throw new InterruptedException();
        }
        return null;
      }

      @Override
      public void close() {
        events.close();
      }
    };
  }

  @Override
  public void subscribe(Flow.Subscriber<? super T> subscriber) {
    Objects.requireNonNull(subscriber, "subscriber");
    var subscription = new Subscription<T>(subscriber);
    try {
      subscription.source = open.get();
    } catch (SeafoamException rejected) {
      subscription.failure = rejected;
    }
    subscription.reader.start();
  }

  /** One thread makes all calls of the subscriber, so they are serial. */
  private static final class Subscription<T> implements Flow.Subscription {
    private final Thread reader = THREADS.newThread(this::run);
    private final AtomicLong demand = new AtomicLong();
    private Flow.Subscriber<? super T> subscriber;
    private volatile Source<T> source;
    private volatile Throwable failure;
    private volatile boolean isCancelled;

    Subscription(Flow.Subscriber<? super T> subscriber) {
      this.subscriber = subscriber;
    }

    @Override
    public void request(long count) {
      if (count <= 0) {
        failure = new IllegalArgumentException("a non-positive subscription request: " + count);
        stop();
      } else {
        demand.updateAndGet(old -> old + count < 0 ? Long.MAX_VALUE : old + count);
        LockSupport.unpark(reader);
      }
    }

    @Override
    public void cancel() {
      isCancelled = true;
      stop();
    }

    private void stop() {
      if (source != null) {
        source.close();
      }
      LockSupport.unpark(reader);
    }

    private void run() {
      try {
        subscriber.onSubscribe(this);
        forward();
      } catch (InterruptedException | RuntimeException | Error thrown) {
        failure = failure != null ? failure : thrown;
      }
      stop();
      var last = subscriber;
      subscriber = null; // the application may keep the subscription
      if (!isCancelled && failure != null) {
        last.onError(failure);
      } else if (!isCancelled) {
        last.onComplete();
      }
    }

    /** Reads one item ahead, so that the end is reported without a request for it. */
    private void forward() throws InterruptedException {
      for (T item; isOpen() && (item = source.take()) != null; ) {
        while (isOpen() && demand.get() == 0) {
          LockSupport.park(this);
          if (Thread.interrupted()) {
            throw new InterruptedException();
          }
        }
        if (isOpen()) {
          demand.decrementAndGet();
          subscriber.onNext(item);
        }
      }
    }

    private boolean isOpen() {
      return !isCancelled && failure == null;
    }
  }
}
