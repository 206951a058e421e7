package seafoam;

import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import java.util.function.LongConsumer;
import java.util.function.LongFunction;
import java.util.function.Supplier;

/** Turns calls that block in C into waits that park, can be interrupted, or complete a future. */
final class Blocking {
  /** How long a wait without a timeout continues in C after an interrupt. */
  private static final long SLICE_MILLIS = 1000;

  private static final ThreadFactory ASYNC = Threads.virtual("seafoam-async");

  private Blocking() {}

  /** A wait without a result. */
  interface Wait {
    void run() throws InterruptedException;
  }

  /** Returns the result of a call. After an interrupt, the call finishes in the background. */
  static <T> T get(Supplier<T> call) throws InterruptedException {
    return get(Turn.ANY_MEMBER, call);
  }

  /** Returns the result of a call that waits for one member. */
  static <T> T get(String member, Supplier<T> call) throws InterruptedException {
    return get(member, Limits.WAIT_MILLIS, left -> call.get());
  }

  /** The same for a call with a timeout. It gets the time that is left when it has its turn. */
  static <T> T get(String member, long millis, LongFunction<T> call) throws InterruptedException {
    var begin = System.nanoTime();
    var turn = Turn.take(Objects.requireNonNull(member, "node"), millis);
    Future<T> result;
    try {
      var left = Math.max(0, millis - TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - begin));
      result =
          begin(
              () -> {
                try {
                  return call.apply(left);
                } finally {
                  turn.release();
                }
              });
    } catch (OutOfMemoryError noThread) {
      turn.release();
      throw noThread;
    }
    try {
      return result.get();
    } catch (ExecutionException failure) {
      throw here(failure.getCause());
    }
  }

  static void run(Runnable call) throws InterruptedException {
    get(returningNull(call));
  }

  /** Repeats a call that takes a timeout until it does not time out. */
  static void forever(LongConsumer call) throws InterruptedException {
    while (!get(() -> inTime(() -> call.accept(SLICE_MILLIS)))) {
      // The next slice begins.
    }
  }

  /** Returns false if a call fails with a timeout. */
  static boolean inTime(Runnable call) {
    try {
      call.run();
      return true;
    } catch (SeafoamException failure) {
      if (failure.code() != ErrorCode.TIMEOUT) {
        throw failure;
      }
      return false;
    }
  }

  /** Returns the result of a short call that must finish. It does not wait for a turn. */
  static <T> T getUninterruptibly(Supplier<T> call) {
    if (!Threads.isCurrentVirtual()) {
      return call.get();
    }
    var result = begin(call::get);
    var wasInterrupted = false;
    try {
      while (true) {
        try {
          return result.get();
        } catch (InterruptedException interrupted) {
          wasInterrupted = true;
        } catch (ExecutionException failure) {
          throw here(failure.getCause());
        }
      }
    } finally {
      if (wasInterrupted) {
        Thread.currentThread().interrupt();
      }
    }
  }

  static void runUninterruptibly(Runnable call) {
    getUninterruptibly(returningNull(call));
  }

  static CompletableFuture<Void> runAsync(Wait wait) {
    return runAsync(ASYNC, wait);
  }

  static CompletableFuture<Void> runAsync(ThreadFactory threads, Wait wait) {
    Callable<Void> call =
        () -> {
          wait.run();
          return null;
        };
    return getAsync(threads, call, unused -> {});
  }

  static <T> CompletableFuture<T> getAsync(Callable<T> wait) {
    return getAsync(wait, unused -> {});
  }

  /** Waits on a virtual thread. A result that comes after a cancellation goes to discard. */
  static <T> CompletableFuture<T> getAsync(Callable<T> wait, Consumer<T> discard) {
    return getAsync(ASYNC, wait, discard);
  }

  private static <T> CompletableFuture<T> getAsync(
      ThreadFactory threads, Callable<T> wait, Consumer<T> discard) {
    var future = new CompletableFuture<T>();
    var isWaiting = new AtomicBoolean(true); // the actions of the future must not be interrupted
    Runnable task =
        () -> {
          try {
            var result = wait.call();
            isWaiting.set(false);
            if (!future.complete(result)) {
              discard.accept(result);
            }
          } catch (Throwable thrown) {
            isWaiting.set(false);
            fail(future, thrown);
          }
        };
    var thread = Threads.start(threads, task);
    future.whenComplete(
        (result, thrown) -> {
          if (isWaiting.get()) {
            thread.interrupt();
          }
        });
    return future;
  }

  private static void fail(CompletableFuture<?> future, Throwable thrown) {
    while (!future.isDone()) {
      try {
        future.completeExceptionally(thrown);
      } catch (OutOfMemoryError full) {
        Recovery.pause();
      }
    }
  }

  /** Unlike a CompletableFuture, a FutureTask can complete while the heap is full. */
  private static <T> Future<T> begin(Callable<T> call) {
    var task = new FutureTask<>(call);
    Threads.WAITERS.execute(task);
    return task;
  }

  static Supplier<Void> returningNull(Runnable call) {
    return () -> {
      call.run();
      return null;
    };
  }

  /** Throws the failure of another thread, with the stack of the caller if it is ours. */
  private static AssertionError here(Throwable thrown) {
    if (thrown instanceof SeafoamException) {
      thrown.fillInStackTrace();
    }
    if (thrown instanceof RuntimeException exception) {
      throw exception;
    }
    if (thrown instanceof Error error) {
      throw error;
    }
    return new AssertionError(thrown);
  }
}
