package seafoam;

import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;

/**
 * One period of leadership of this node, with one term. Close it when the work has stopped: {@link
 * Cluster#close} ends the tenure and waits for that.
 */
public final class Tenure implements AutoCloseable {
  private final Role role;
  private final long term;
  private final TermQuality termQuality;
  private final long rank = Work.nextRank();

  /** Other tenures can share the term, so the library must count the end of each only once. */
  private final AtomicBoolean isWorking;

  /** {@code isWorking} is false if a run, and not this object, reports the end of the work. */
  Tenure(Role role, long term, TermQuality termQuality, boolean isWorking) {
    this.isWorking = new AtomicBoolean(isWorking);
    this.role = role;
    this.term = term;
    this.termQuality = termQuality;
  }

  /**
   * Returns the fencing token, which is higher than the terms of all earlier tenures of any node.
   * Write it to the store before you read from the store, send it with each write, and let the
   * store reject lower terms.
   */
  public long term() {
    return term;
  }

  /** Returns how reliably the term is higher than all earlier ones. */
  public TermQuality termQuality() {
    return termQuality;
  }

  /** Returns whether this tenure still lasts. Each call reads the clock. */
  public boolean isHeld() {
    var isHeld =
        role.cluster()
            .test(handle -> role.lease().filter(it -> it.term() == term).isPresent(), false);
    return Work.reportHeld(rank, isHeld);
  }

  /** Waits until this tenure has ended. */
  public void awaitEnd() throws InterruptedException {
    awaitEnd(Arguments.LONGEST);
  }

  /** Waits until this tenure has ended, and returns false if it still lasts after the timeout. */
  public boolean awaitEnd(Duration timeout) throws InterruptedException {
    var millis = Arguments.millis(timeout);
    var ended = new CountDownLatch(1);
    var watch = new LossWatch(() -> role.startAwaitingEnd(term), ended::countDown);
    try (watch) {
      return !Work.reportHeld(rank, !ended.await(millis, TimeUnit.MILLISECONDS));
    }
  }

  /** Returns a new future that a platform thread completes when this tenure has ended. */
  public CompletableFuture<Void> onEnd() {
    return Blocking.runAsync(Threads.platform("seafoam-tenure-end"), this::awaitEnd);
  }

  /**
   * Ends this tenure, but no later one, so that another node can begin at once. For the lead of the
   * cluster, waits until a majority of the voters has confirmed it, for one lease at most.
   */
  @Override
  public void close() {
    role.resign(term, isWorking.getAndSet(false));
  }

  @Override
  public String toString() {
    return "Tenure[term " + term + " of " + role + "]";
  }
}
