package seafoam;

import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;
import java.util.function.LongFunction;
import java.util.function.LongSupplier;
import java.util.function.Supplier;

/**
 * One asynchronous call of the C library, which needs no thread while it waits. Use exactly one of
 * {@link #get}, {@link #getUninterruptibly} and {@link #async}. The lock of a {@link Window} is
 * taken before that of its calls.
 */
final class Call<T> {
  /**
   * How long a platform thread waits in C itself, which saves the wake-up of a second thread. It
   * notices an interrupt only afterwards.
   */
  static final long DIRECT_MILLIS = 10;

  /** Completes futures, whose actions can block. */
  private static final Executor ASYNC = Threads.perTask("seafoam-async");

  private final LongSupplier start;
  private final LongFunction<T> finish;
  private Object key;
  private int weight = 1;
  private Window window;
  private Limit limit;

  // Guarded by this.
  private long pointer;
  private boolean hasStarted;
  private boolean isOver;
  private Runnable wake;
  private Throwable failure;

  /** A timeout that C does not know. It can apply to the time in the window alone. */
  private record Limit(long deadline, boolean endsAtStart, Supplier<String> message) {}

  private Call(LongSupplier start, LongFunction<T> finish) {
    this.start = start;
    this.finish = finish;
  }

  /**
   * Takes a C function with the suffix {@code _async}, and one that gets the result from its
   * pointer.
   */
  static <T> Call<T> of(LongSupplier start, LongFunction<T> finish) {
    return new Call<>(start, finish);
  }

  static Call<Void> of(LongSupplier start) {
    return of(start, Results::nothing);
  }

  /** Makes the call wait for its turn among those to a member. */
  Call<T> to(String member) {
    return inWindow(Objects.requireNonNull(member, "node"), 1);
  }

  Call<T> inWindow(Object key, int weight) {
    this.key = key;
    this.weight = weight;
    return this;
  }

  Call<T> within(long millis, boolean endsAtStart, Supplier<String> message) {
    limit =
        new Limit(System.nanoTime() + TimeUnit.MILLISECONDS.toNanos(millis), endsAtStart, message);
    return this;
  }

  /** Parks until the result arrives. An interrupt cancels the call. */
  T get() throws InterruptedException {
    try {
      if (Thread.interrupted() || !begin(DIRECT_MILLIS) && !park()) {
        throw new InterruptedException();
      }
      return result();
    } finally {
      end();
    }
  }

  /** Returns the result of a short call that must finish. An interrupt stays set. */
  T getUninterruptibly() {
    var wasInterrupted = false;
    try {
      for (var isDone = begin(Limits.WAIT_MILLIS); !isDone && !park(); ) {
        wasInterrupted = true;
      }
      return result();
    } finally {
      end();
      if (wasInterrupted) {
        Thread.currentThread().interrupt();
      }
    }
  }

  CompletableFuture<T> async() {
    return async(_ -> {});
  }

  /**
   * Returns a future whose cancellation cancels the call. A result that comes too late for that
   * goes to discard.
   */
  CompletableFuture<T> async(Consumer<T> discard) {
    var future = new CompletableFuture<T>();
    future.whenComplete((result, thrown) -> end());
    var loader = Thread.currentThread().getContextClassLoader();
    Runnable task =
        () -> {
          Thread.currentThread().setContextClassLoader(loader); // for the actions of the future
          complete(future, discard);
        };
    Runnable poll = () -> ASYNC.execute(task);
    try {
      begin(0);
      wakeWith(poll);
      if (nanosLeft() != Long.MAX_VALUE) {
        var alarm = Threads.ALARMS.schedule(poll, nanosLeft(), TimeUnit.NANOSECONDS);
        future.whenComplete((result, thrown) -> alarm.cancel(false));
      }
    } catch (RuntimeException | OutOfMemoryError thrown) {
      future.completeExceptionally(thrown);
    }
    return future;
  }

  private void complete(CompletableFuture<T> future, Consumer<T> discard) {
    try {
      T result;
      synchronized (this) {
        if (isOver || !isDone(0)) {
          return;
        }
        isOver = true;
        result = result();
      }
      end(); // first, because the actions of the future can block
      if (!future.complete(result)) {
        discard.accept(result);
      }
    } catch (Throwable thrown) {
      try {
        end();
      } finally {
        Blocking.fail(future, thrown);
      }
    }
  }

  /**
   * Starts the call or queues it, and returns whether it is done. Only a platform thread waits for
   * that.
   */
  private boolean begin(long millis) {
    if (key == null) {
      start();
    } else {
      window = Window.of(key);
      window.enter(this);
    }
    var left = TimeUnit.NANOSECONDS.toMillis(nanosLeft());
    return isDone(Thread.currentThread().isVirtual() ? 0 : Math.min(millis, left));
  }

  /** Returns false after an interrupt. */
  private boolean park() {
    var thread = Thread.currentThread();
    for (wakeWith(() -> LockSupport.unpark(thread)); !isDone(0); ) {
      if (Thread.interrupted()) {
        return false;
      }
      var nanos = nanosLeft();
      if (nanos == Long.MAX_VALUE) {
        LockSupport.park(this);
      } else {
        LockSupport.parkNanos(this, nanos);
      }
    }
    return true;
  }

  synchronized void start() {
    hasStarted = true;
    try {
      pointer = isOver || failure != null ? 0 : start.getAsLong();
      wakeWith(wake);
    } catch (RuntimeException | Error thrown) {
      failure = thrown;
      wakeWith(wake);
    }
  }

  synchronized boolean hasStarted() {
    return hasStarted;
  }

  int weight() {
    return weight;
  }

  private synchronized void wakeWith(Runnable action) {
    wake = action;
    if (action != null && failure != null) {
      action.run();
    } else if (action != null && pointer != 0) {
      Completions.CALLS.watch(pointer, action);
    }
  }

  private synchronized long nanosLeft() {
    var applies = limit != null && !(limit.endsAtStart && hasStarted);
    return applies ? Math.max(0, limit.deadline - System.nanoTime()) : Long.MAX_VALUE;
  }

  private synchronized boolean isDone(long millis) {
    if (failure != null || pointer != 0 && C.callPoll(pointer, millis)) {
      return true;
    }
    if (nanosLeft() == 0) {
      failure = new SeafoamException(ErrorCode.TIMEOUT, limit.message.get());
    }
    return failure != null;
  }

  private synchronized T result() {
    if (failure != null) {
      throw Blocking.here(failure);
    }
    return finish.apply(pointer);
  }

  private void end() {
    Window entered;
    synchronized (this) {
      isOver = true;
      if (pointer != 0) {
        Completions.CALLS.free(pointer);
      }
      pointer = 0;
      entered = window;
      window = null;
    }
    if (entered != null) {
      entered.leave(this);
    }
  }
}
