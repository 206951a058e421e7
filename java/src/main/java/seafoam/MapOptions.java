package seafoam;

import java.time.Duration;
import java.util.Arrays;

/** Options of a {@link SharedMap}. Each method returns a changed copy. */
public final class MapOptions {
  /** A map of 64 MiB that rejects writes when it is full, with a copy in this process. */
  public static final MapOptions DEFAULT = new MapOptions(0, false, true, 0, 0);

  final long maxBytes;
  final boolean evict;
  final boolean copy;
  final long leaseMillis;
  final long timeoutMillis;

  private MapOptions(
      long maxBytes, boolean evict, boolean copy, long leaseMillis, long timeoutMillis) {
    this.maxBytes = maxBytes;
    this.evict = evict;
    this.copy = copy;
    this.leaseMillis = leaseMillis;
    this.timeoutMillis = timeoutMillis;
  }

  /** Sets the capacity: 4 KiB to 16 GiB. */
  public MapOptions maxBytes(long maxBytes) {
    if (maxBytes <= 0) {
      throw Arguments.refused("maxBytes", maxBytes, "4 KiB to 16 GiB");
    }
    return new MapOptions(maxBytes, evict, copy, leaseMillis, timeoutMillis);
  }

  /** Sets whether a full map removes entries instead of rejecting writes. */
  public MapOptions evict(boolean evict) {
    return new MapOptions(maxBytes, evict, copy, leaseMillis, timeoutMillis);
  }

  /** Sets whether this process keeps a copy, which local reads and watches need. */
  public MapOptions copy(boolean copy) {
    return new MapOptions(maxBytes, evict, copy, leaseMillis, timeoutMillis);
  }

  /**
   * Sets the lease: 1 s to 1 h, by default 90 s. The map works for 4/5 of it without the arbiter or
   * the voters.
   */
  public MapOptions lease(Duration lease) {
    return new MapOptions(maxBytes, evict, copy, TaskCalls.positive("lease", lease), timeoutMillis);
  }

  /** Sets the timeout of each call: 1 ms to 60 s. The default is 10 s. */
  public MapOptions timeout(Duration timeout) {
    return new MapOptions(
        maxBytes, evict, copy, leaseMillis, TaskCalls.positive("timeout", timeout));
  }

  /** Returns a value that is equal for the same name and options. */
  Object cacheKey(String name) {
    return Arrays.<Object>asList(name, maxBytes, evict, copy, leaseMillis, timeoutMillis);
  }
}
