package seafoam;

import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

/**
 * A role that at most one node has at a time: the lead of a {@link Cluster}, or a {@link Job}.
 *
 * <pre>{@code
 * try (var tenure = cluster.leadership()) {
 *   while (tenure.isHeld()) {
 *     store.write(work(), tenure.term());
 *   }
 * }
 * }</pre>
 */
public sealed interface Leadership permits Cluster, Job {
  /**
   * Waits until this node leads. If it leads the cluster already, returns the current tenure. A job
   * runs once in a process too, so close its tenure before you call this again.
   *
   * @throws SeafoamException {@code NOT_VALID}, at once, if this node can never lead; {@code BUSY}
   *     if it has too many jobs
   */
  Tenure leadership() throws InterruptedException;

  /**
   * Waits until this node leads, as {@link #leadership()} does.
   *
   * @throws SeafoamException also {@code TIMEOUT}
   */
  Tenure leadership(Duration timeout) throws InterruptedException;

  /** Waits until this node leads. A tenure that begins during a cancellation is resigned. */
  default CompletableFuture<Tenure> leadershipAsync() {
    return leadershipAsync(Arguments.LONGEST);
  }

  /** See {@link #leadership(Duration)} and {@link #leadershipAsync()}. */
  default CompletableFuture<Tenure> leadershipAsync(Duration timeout) {
    return Role.of(this).awaitAsync(timeout);
  }

  /**
   * Runs work in each tenure of this node, on a platform thread. The thread is interrupted when the
   * tenure ends, the cluster leaves or the registration is closed. When the work returns or throws,
   * the node resigns, and competes again after the delays of {@link Cluster#runAsLeader}. No other
   * node begins before the work has returned, even if the work closes its tenure.
   *
   * @throws SeafoamException as {@link #leadership()} does
   */
  Registration onLeadership(Handler<Tenure> work);

  /**
   * Returns whether this node leads at this instant.
   *
   * <p>Each call compares the lease with the clock, but the process can be paused right after the
   * call, and lose the lease meanwhile. To let your database reject the writes of a former leader,
   * send the term (the fencing token) from {@link #lease} with each write. The result is false if
   * the cluster is not running.
   */
  boolean isLeader();

  /**
   * Returns the lease of this node at this instant, with its term.
   *
   * <p>The result is empty if this node does not lead.
   */
  Optional<Lease> lease();
}
