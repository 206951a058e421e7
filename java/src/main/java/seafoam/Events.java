package seafoam;

import java.lang.ref.Cleaner;
import java.lang.ref.Reference;
import java.time.Duration;
import java.util.Iterator;
import java.util.Optional;
import java.util.Spliterator;
import java.util.Spliterators;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import java.util.stream.StreamSupport;

/**
 * A subscription: a bounded queue of events, whose last one is a {@link ClosedEvent}.
 *
 * <pre>{@code
 * try (var events = cluster.events()) {
 *   for (var event : events) {
 *     if (event instanceof StatusEvent change) {
 *       System.out.println(change.node().name() + " is " + change.status());
 *     }
 *   }
 * }
 * }</pre>
 *
 * <p>Several threads can read; each event goes to one of them. If the readers are too slow, the
 * queue drops the oldest broadcasts and messages, and a {@link LaggedEvent} has their number.
 * Readers can miss intermediate changes of a node's status, but never the latest one.
 *
 * <p>The garbage collector closes a subscription that is no longer reachable.
 */
public final class Events implements Iterable<Event>, AutoCloseable {
  private static final Cleaner CLEANER = Cleaner.create();

  private final EventQueue queue;
  private final Recovery recovery;
  private final Cleaner.Cleanable cleanable;

  Events(long pointer, Recovery recovery) {
    this.recovery = recovery;
    queue = new EventQueue(pointer);
    cleanable = CLEANER.register(this, queue::close);
  }

  /**
   * Waits for the next event.
   *
   * @throws SeafoamException {@code CLOSED} after the {@link ClosedEvent} was read
   */
  public Event take() throws InterruptedException {
    return read(Long.MAX_VALUE);
  }

  /**
   * Waits for the next event, and returns nothing if none arrives in time.
   *
   * @throws SeafoamException {@code CLOSED} after the {@link ClosedEvent} was read
   */
  public Optional<Event> poll(Duration timeout) throws InterruptedException {
    return Optional.ofNullable(read(TimeUnit.NANOSECONDS.convert(timeout)));
  }

  /** Makes the reads keep the order among all callbacks of the cluster. */
  void feedCallback() {
    queue.feedCallback();
  }

  /** Returns the next event, or null after the timeout. */
  Event read(long timeoutNanos) throws InterruptedException {
    try {
      return queue.read(timeoutNanos, recovery);
    } finally {
      Reference.reachabilityFence(this);
    }
  }

  /**
   * Returns an iterator that waits for each event. It ends after the {@link ClosedEvent}, or when
   * the thread is interrupted, whose interrupt status then stays set. A second loop continues with
   * the next event.
   */
  @Override
  public Iterator<Event> iterator() {
    return new BlockingIterator<>(this::take);
  }

  /** Returns the events of {@link #iterator} as a stream, which closes this subscription. */
  public Stream<Event> stream() {
    var traits = Spliterator.ORDERED | Spliterator.NONNULL;
    var events = Spliterators.spliteratorUnknownSize(iterator(), traits);
    return StreamSupport.stream(events, false).onClose(this::close);
  }

  /** Ends the subscription. Events that wait can be dropped; readers get a {@link ClosedEvent}. */
  @Override
  public void close() {
    cleanable.clean();
  }
}
