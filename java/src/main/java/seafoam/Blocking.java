package seafoam;

import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.concurrent.ThreadFactory;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;

/**
 * Threads for what is no {@link Call}: the start and the end of a cluster, and the application's
 * own functions.
 */
final class Blocking {
  private static final ThreadFactory ASYNC = Threads.virtual("seafoam-async");

  private Blocking() {}

  /** A wait without a result. */
  interface Wait {
    void run() throws InterruptedException;
  }

  /** Waits for a call that blocks in C. After an interrupt, it finishes in the background. */
  static void run(Runnable call) throws InterruptedException {
    try {
      begin(call).get();
    } catch (ExecutionException failure) {
      throw here(failure.getCause());
    }
  }

  /** Waits for a short call that must finish. */
  static void runUninterruptibly(Runnable call) {
    if (!Thread.currentThread().isVirtual()) {
      call.run();
      return;
    }
    var result = begin(call);
    var wasInterrupted = false;
    try {
      while (true) {
        try {
          result.get();
          return;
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

  /** Waits on a platform thread, which no virtual one can delay. It gets each interrupt. */
  static void runOnPlatformThread(String name, Wait wait) throws InterruptedException {
    if (!Thread.currentThread().isVirtual()) {
      wait.run();
      return;
    }
    var task =
        new FutureTask<Void>(() -> {
          wait.run();
          return null;
        });
    var thread = Threads.start(Threads.platform(name), task);
    for (var wasInterrupted = false; ; wasInterrupted = true) {
      try {
        task.get();
        if (wasInterrupted) {
          Thread.currentThread().interrupt(); // the wait has ended before it could see that
        }
        return;
      } catch (InterruptedException interrupted) {
        thread.interrupt();
      } catch (ExecutionException failure) {
        if (failure.getCause() instanceof InterruptedException interrupted) {
          throw interrupted;
        }
        throw here(failure.getCause());
      }
    }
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
    return getAsync(threads, call, _ -> {});
  }

  static <T> CompletableFuture<T> getAsync(Callable<T> wait) {
    return getAsync(wait, _ -> {});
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
    future.whenComplete((result, thrown) -> {
      if (isWaiting.get()) {
        thread.interrupt();
      }
    });
    return future;
  }

  static void fail(CompletableFuture<?> future, Throwable thrown) {
    while (!future.isDone()) {
      try {
        future.completeExceptionally(thrown);
      } catch (OutOfMemoryError full) {
        Recovery.pause();
      }
    }
  }

  /** Unlike a CompletableFuture, a FutureTask can complete while the heap is full. */
  private static Future<?> begin(Runnable call) {
    var task = new FutureTask<>(call, null);
    Threads.WAITERS.execute(task);
    return task;
  }

  /** Throws the failure of another thread, with the stack of the caller if it is ours. */
  static AssertionError here(Throwable thrown) {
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
