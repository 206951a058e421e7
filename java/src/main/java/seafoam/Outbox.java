package seafoam;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Supplier;

/**
 * Keeps the asynchronous messages of a group in order. C only reports when a message has arrived,
 * not when it was queued, so each call begins after the previous one has returned.
 */
final class Outbox {
  private static final int MOST_WAITING = 65_536;

  private final Semaphore room = new Semaphore(MOST_WAITING);
  private final AtomicReference<CompletableFuture<Void>> last =
      new AtomicReference<>(CompletableFuture.completedFuture(null));

  <T> CompletableFuture<T> add(Supplier<T> call) {
    if (!room.tryAcquire()) {
      var message = MOST_WAITING + " asynchronous messages wait, which is the limit";
      return CompletableFuture.failedFuture(new SeafoamException(ErrorCode.BUSY, message));
    }
    var done = new CompletableFuture<Void>();
    var previous = last.getAndSet(done);
    return Blocking.getAsync(
        () -> {
          try {
            previous.join();
            if (Thread.interrupted()) {
              throw new InterruptedException();
            }
            return Blocking.getUninterruptibly(call);
          } finally {
            room.release();
            done.complete(null);
          }
        });
  }
}
