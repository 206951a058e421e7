package seafoam.spring;

import java.time.Duration;

/** What the setting {@code defaults} selects in the starter. */
record Policy(boolean followsBean, boolean rejectsUnsafeSetup, Duration lockTimeout) {
  static Policy of(String defaults) {
    // 45 s: the 30 s for which HikariCP lets ShedLock's JDBC provider wait, and time to reconnect
    // and for the lease in which a restarted arbiter grants nothing.
    return defaults.equals("0.2")
        ? new Policy(false, false, Duration.ofSeconds(5))
        : new Policy(true, true, Duration.ofSeconds(45));
  }
}
