package seafoam;

import java.time.Duration;

/** Options of a lock. Each method returns a changed copy. */
public final class LockOptions {
  /** A lease of {@code leader_lease_millis}, and no hold times. */
  public static final LockOptions DEFAULT = new LockOptions(0, 0, 0, 5000);

  final long atLeastMillis;
  final long atMostMillis;
  final long leaseMillis;
  final long decisionMillis;

  private LockOptions(
      long atLeastMillis, long atMostMillis, long leaseMillis, long decisionMillis) {
    this.atLeastMillis = atLeastMillis;
    this.atMostMillis = atMostMillis;
    this.leaseMillis = leaseMillis;
    this.decisionMillis = decisionMillis;
  }

  static LockOptions of(Duration atLeast, Duration atMost) {
    var options = DEFAULT.atLeast(atLeast);
    return atMost == null ? options : options.atMost(atMost);
  }

  /** Sets the time for which the lock stays held even if it is released or its process exits. */
  public LockOptions atLeast(Duration atLeast) {
    var millis = atLeast.isZero() ? 0 : TaskCalls.positive("atLeast", atLeast);
    return new LockOptions(millis, atMostMillis, leaseMillis, decisionMillis);
  }

  /** Sets the time after which the lock expires. It then has no lease, and outlives its process. */
  public LockOptions atMost(Duration atMost) {
    return new LockOptions(
        atLeastMillis, TaskCalls.positive("atMost", atMost), leaseMillis, decisionMillis);
  }

  /** Sets the length of the lease: 1 s to 1 h. */
  public LockOptions lease(Duration lease) {
    return new LockOptions(
        atLeastMillis, atMostMillis, TaskCalls.positive("lease", lease), decisionMillis);
  }

  /**
   * Sets how long {@link Cluster#tryLock} waits for the arbiter or the voters. The default is 5 s.
   */
  public LockOptions decisionTimeout(Duration timeout) {
    return new LockOptions(
        atLeastMillis, atMostMillis, leaseMillis, TaskCalls.positive("timeout", timeout));
  }
}
