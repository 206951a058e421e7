package seafoam;

import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.LongConsumer;
import java.util.function.Predicate;

/** A pointer of the C library, which is freed when it is closed and no call uses it. */
final class Handle {
  private final long pointer;
  private final String what;
  private final LongConsumer free;
  private final AtomicInteger users = new AtomicInteger(1);
  private final AtomicBoolean isClosed = new AtomicBoolean();

  Handle(long pointer, String what, LongConsumer free) {
    this.pointer = pointer;
    this.what = what;
    this.free = free;
  }

  /** Returns the pointer, which is valid until {@link #release}. */
  long acquire() {
    if (!tryAcquire()) {
      throw closed();
    }
    return pointer;
  }

  boolean tryAcquire() {
    return users.getAndUpdate(count -> count == 0 ? 0 : count + 1) != 0;
  }

  void release() {
    if (users.decrementAndGet() == 0) {
      free.accept(pointer);
    }
  }

  void close() {
    if (isClosed.compareAndSet(false, true)) {
      release();
    }
  }

  SeafoamException closed() {
    return new SeafoamException(ErrorCode.CLOSED, what + " is closed");
  }

  /** Asks a question whose answer is known once the pointer is freed. */
  boolean test(Predicate<Handle> question, boolean ifFreed) {
    try {
      return question.test(this);
    } catch (SeafoamException failure) {
      if (failure.code() != ErrorCode.CLOSED) {
        throw failure;
      }
      return ifFreed;
    }
  }
}
