package seafoam;

import java.util.Spliterator;
import java.util.Spliterators;
import java.util.function.Consumer;
import java.util.stream.Stream;
import java.util.stream.StreamSupport;

/** Reads a streamed response. It ends without an exception only if the response is complete. */
final class Parts implements PullPublisher.Source<byte[]> {
  private final Events events;
  private volatile boolean isCancelled;
  private ClosedEvent end;

  Parts(Events events) {
    this.events = events;
  }

  @Override
  public byte[] take() throws InterruptedException {
    if (end == null) {
      var event = events.take();
      if (event instanceof AnswerEvent part) {
        return part.bytes();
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

  Stream<byte[]> stream() {
    var traits = Spliterator.ORDERED | Spliterator.NONNULL;
    var parts =
        new Spliterators.AbstractSpliterator<byte[]>(Long.MAX_VALUE, traits) {
          @Override
          public boolean tryAdvance(Consumer<? super byte[]> action) {
            var part = takeOrCancel();
            if (part != null) {
              action.accept(part);
            }
            return part != null;
          }

          /** A split would read ahead without a bound. */
          @Override
          public Spliterator<byte[]> trySplit() {
            return null;
          }
        };
    return StreamSupport.stream(parts, false).onClose(this::close);
  }

  private byte[] takeOrCancel() {
    try {
      return take();
    } catch (InterruptedException interrupted) {
      close();
      Thread.currentThread().interrupt();
      throw new SeafoamException(ErrorCode.CLOSED, "an interrupt has cancelled the stream");
    }
  }
}
