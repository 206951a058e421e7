package seafoam;

import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import java.util.function.LongConsumer;
import java.util.function.Supplier;

/** Turns calls that block in C into waits that park, can be interrupted, or complete a future. */
final class Blocking {
  /** Maximum number of calls that block in C. Further calls wait for their turn. */
  private static final Semaphore TURNS = new Semaphore(1024, true);

  /** How long a wait without a timeout continues in C after an interrupt. */
  private static final long SLICE_MILLIS = 1000;

  private Blocking() {}

  /** A wait without a result. */
  interface Wait {
    void run() throws InterruptedException;
  }

  /** Returns the result of a call. After an interrupt, the call finishes in the background. */
  static <T> T get(Supplier<T> call) throws InterruptedException {
    TURNS.acquire();
    var result = begin(call, TURNS::release);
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
    if (!Thread.currentThread().isVirtual()) {
      return call.get();
    }
    try {
      return begin(call, () -> {}).join();
    } catch (CompletionException failure) {
      throw here(failure.getCause());
    }
  }

  static void runUninterruptibly(Runnable call) {
    getUninterruptibly(returningNull(call));
  }

  static CompletableFuture<Void> runAsync(Wait wait) {
    return getAsync(
        () -> {
          wait.run();
          return null;
        });
  }

  static <T> CompletableFuture<T> getAsync(Callable<T> wait) {
    return getAsync(wait, _ -> {});
  }

  /** Waits on a virtual thread. A result that comes after a cancellation goes to discard. */
  static <T> CompletableFuture<T> getAsync(Callable<T> wait, Consumer<T> discard) {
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
            future.completeExceptionally(thrown);
          }
        };
    var thread = Thread.ofVirtual().name("seafoam-async").start(task);
    future.whenComplete(
        (_, _) -> {
          if (isWaiting.get()) {
            thread.interrupt();
          }
        });
    return future;
  }

  private static <T> CompletableFuture<T> begin(Supplier<T> call, Runnable after) {
    try {
      Supplier<T> task =
          () -> {
            try {
              return call.get();
            } finally {
              after.run();
            }
          };
      return CompletableFuture.supplyAsync(task, Threads.WAITERS);
    } catch (OutOfMemoryError noThread) {
      after.run();
      throw noThread;
    }
  }

  static Supplier<Void> returningNull(Runnable call) {
    return () -> {
      call.run();
      return null;
    };
  }

  /** Throws the failure of another thread, with the stack of the caller if it is ours. */
  private static AssertionError here(Throwable thrown) {
    return Native.rethrow(thrown instanceof SeafoamException ? thrown.fillInStackTrace() : thrown);
  }
}
