package seafoam;

import java.util.Spliterator;
import java.util.Spliterators;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.stream.Stream;
import java.util.stream.StreamSupport;

/** Reads parts or answers. They end without an exception only if they are complete. */
final class Responses<T> implements PullPublisher.Source<T> {
  private final Events events;
  private final Function<AnswerEvent, T> convert;
  private volatile boolean isCancelled;
  private ClosedEvent end;

  Responses(Events events, Function<AnswerEvent, T> convert) {
    this.convert = convert;
    this.events = events;
  }

  @Override
  public T take() throws InterruptedException {
    if (end == null) {
      var event = events.take();
      if (event instanceof AnswerEvent part) {
        return convert.apply(part);
      }
      // The end of a subscription that was closed here has no error.
      if (isCancelled) {
        throw new SeafoamException(ErrorCode.CLOSED, "the stream was closed before its end");
      }
      end = (ClosedEvent) event;
    }
    if (end.error().isPresent()) {
      throw Blocking.here(end.error().get());
    }
    return null;
  }

  @Override
  public void close() {
    isCancelled = true;
    events.close();
  }

  Stream<T> stream() {
    var traits = Spliterator.ORDERED | Spliterator.NONNULL;
    var parts =
        new Spliterators.AbstractSpliterator<T>(Long.MAX_VALUE, traits) {
          @Override
          public boolean tryAdvance(Consumer<? super T> action) {
            var part = takeOrCancel();
            if (part != null) {
              action.accept(part);
            }
            return part != null;
          }

          /** A split would read ahead without a bound. */
          @Override
          public Spliterator<T> trySplit() {
            return null;
          }
        };
    return StreamSupport.stream(parts, false).onClose(this::close);
  }

  private T takeOrCancel() {
    try {
      return take();
    } catch (InterruptedException interrupted) {
      close();
      Thread.currentThread().interrupt();
      throw new SeafoamException(ErrorCode.CLOSED, "an interrupt has cancelled the stream");
    }
  }
}
