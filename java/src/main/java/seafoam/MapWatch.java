package seafoam;

import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Iterator;
import java.util.Optional;
import java.util.Queue;

/**
 * The events of {@link SharedMap#watch}, for one thread at a time. A watch needs no closing, and
 * loses no event at a timeout or an interrupt.
 */
public final class MapWatch implements Iterable<MapEvent> {
  private final Handle map;
  private final String prefix;
  private final Queue<MapEvent> events = new ArrayDeque<>();
  private byte[] cursor = {};

  MapWatch(Handle map, String prefix) {
    this.map = map;
    this.prefix = prefix;
  }

  /**
   * Waits for the next event.
   *
   * @throws SeafoamException {@code NOT_AVAILABLE} if this process keeps no copy; {@code BUSY} if
   *     too many watches wait; {@code CLOSED}.
   */
  public MapEvent take() throws InterruptedException {
    return next(changes());
  }

  /** Like {@link #take}, but the result is empty after the timeout. */
  public Optional<MapEvent> poll(Duration timeout) throws InterruptedException {
    try {
      return Optional.of(
          next(changes().within(Arguments.millis(timeout), false, () -> "no event")));
    } catch (SeafoamException failure) {
      if (failure.code() != ErrorCode.TIMEOUT) {
        throw failure;
      }
      return Optional.empty();
    }
  }

  /** Returns an iterator that ends when the cluster closes, or at an interrupt, which stays set. */
  @Override
  public Iterator<MapEvent> iterator() {
    return new BlockingIterator<>(this::take);
  }

  private Call<MapResults.Changes> changes() {
    return Call.of(() -> C.mapChangesAsync(map, prefix, cursor), MapResults::changes);
  }

  private MapEvent next(Call<MapResults.Changes> ifEmpty) throws InterruptedException {
    if (events.isEmpty()) {
      var changes = ifEmpty.get();
      events.addAll(changes.events());
      cursor = changes.cursor();
    }
    return events.remove();
  }
}
