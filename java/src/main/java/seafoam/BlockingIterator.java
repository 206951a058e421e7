package seafoam;

import java.util.Iterator;
import java.util.NoSuchElementException;

/** Waits for each event. It ends when its source is closed, or at an interrupt, which stays set. */
final class BlockingIterator<T> implements Iterator<T> {
  interface Source<T> {
    T take() throws InterruptedException;
  }

  private final Source<T> source;
  private T next;

  BlockingIterator(Source<T> source) {
    this.source = source;
  }

  @Override
  public boolean hasNext() {
    if (next == null) {
      next = takeOrNull();
    }
    return next != null;
  }

  @Override
  public T next() {
    if (!hasNext()) {
      throw new NoSuchElementException("the subscription has ended");
    }
    var event = next;
    next = null;
    return event;
  }

  private T takeOrNull() {
    try {
      return source.take();
    } catch (InterruptedException interrupted) {
      Thread.currentThread().interrupt();
    } catch (SeafoamException failure) {
      if (failure.code() != ErrorCode.CLOSED) {
        throw failure;
      }
    }
    return null;
  }
}
