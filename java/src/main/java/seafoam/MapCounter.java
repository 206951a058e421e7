package seafoam;

import java.time.Duration;
import java.util.Optional;

/**
 * A counter after an addition.
 *
 * @param value the sum
 * @param version the version of the entry
 * @param ttl the time until the entry expires, if it does
 */
public record MapCounter(long value, long version, Optional<Duration> ttl) {}
