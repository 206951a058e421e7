package seafoam;

import java.util.List;
import java.util.OptionalInt;
import java.util.Set;

/**
 * The options of a subscription, such as {@code EventOptions.of(EventKind.STATUS).withInitial()}.
 *
 * @param kinds the kinds to receive, or none for all. A subscription also gets the lagged events
 *     for its own losses, and the closed event
 * @param capacity the number of events that can wait. The default is {@code event_capacity}
 * @param initial whether the subscription begins with the current members (as status events from
 *     {@code UNKNOWN}), the leader and the validity. Later events follow without a gap
 */
public record EventOptions(Set<EventKind> kinds, OptionalInt capacity, boolean initial) {
  /**
   * Checks the options.
   *
   * @throws SeafoamException {@code INVALID_CONFIG} if the capacity is out of range
   */
  public EventOptions {
    kinds = Set.copyOf(kinds);
    capacity.ifPresent(events ->
        Arguments.within(
            "capacity", events, Limits.EVENT_CAPACITY_MINIMUM, Limits.EVENT_CAPACITY_MAXIMUM));
  }

  /** Returns the default options for these kinds, or for all kinds if none is given. */
  public static EventOptions of(EventKind... kinds) {
    return new EventOptions(Set.copyOf(List.of(kinds)), OptionalInt.empty(), false);
  }

  /** Returns a copy with another capacity. */
  public EventOptions withCapacity(int events) {
    return new EventOptions(kinds, OptionalInt.of(events), initial);
  }

  /** Returns a copy whose subscription begins with the current state. */
  public EventOptions withInitial() {
    return new EventOptions(kinds, capacity, true);
  }

  int kindBits() {
    return kinds.stream().mapToInt(kind -> 1 << kind.number).sum();
  }
}
