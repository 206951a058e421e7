package seafoam;

import java.util.function.LongSupplier;

/** Runs an action when a hold has ended, unless it is closed before that. */
final class LossWatch implements AutoCloseable {
  /** Waking a virtual thread allocates, and the thread is lost if that fails. */
  private final Completions queue =
      Thread.currentThread().isVirtual() ? Completions.CALLS : Completions.LOSSES;

  private final Runnable action;
  private long call;

  /**
   * Starts a C call that completes at the end of the hold. Its failure counts as the end too,
   * because a hold that cannot be watched cannot be relied on. The action must only wake the
   * calling thread.
   */
  LossWatch(LongSupplier start, Runnable action) {
    this.action = action;
    SeafoamException.ignoring(() -> watch(start.getAsLong()), ErrorCode.CLOSED);
    check();
  }

  private synchronized void watch(long started) {
    call = started;
    queue.watch(call, this::checkUnlessClosed);
  }

  private synchronized void check() {
    if (call == 0 || C.callPoll(call, 0)) {
      action.run();
    }
  }

  private synchronized void checkUnlessClosed() {
    if (call != 0) {
      check();
    }
  }

  @Override
  public synchronized void close() {
    if (call != 0) {
      queue.free(call);
      call = 0;
    }
  }
}
