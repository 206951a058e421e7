package seafoam;

import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.function.LongFunction;

/** Converts the results of a map's calls, and frees the originals. */
final class MapResults {
  private MapResults() {}

  record Changes(List<MapEvent> events, byte[] cursor) {}

  static Optional<MapEntry> entry(long entry) {
    return Results.taken(entry, C::entryFree, () -> borrowedIfAny(entry));
  }

  static Optional<MapEntry> awaitedEntry(long call) {
    return entry(C.callFinishEntry(call));
  }

  static List<MapEntry> awaitedEntries(long call) {
    return entries(C.callFinishEntries(call));
  }

  static OptionalLong version(long call) {
    var version = C.callFinishVersion(call);
    return version == 0 ? OptionalLong.empty() : OptionalLong.of(version);
  }

  static MapCounter counter(long call) {
    var counter = C.callFinishCounter(call);
    return new MapCounter(counter.sum(), counter.version(), ttl(counter.remainingMillis()));
  }

  static List<MapEntry> entries(long list) {
    LongFunction<MapEntry> entry = index -> borrowed(C.entriesGet(list, index));
    return Results.taken(list, C::entriesFree, () -> Results.list(C.entriesLength(list), entry));
  }

  static Changes changes(long call) {
    var changes = C.callFinishChanges(call);
    LongFunction<MapEvent> event =
        index ->
            new MapEvent(
                MapEventKind.of(C.changesKind(changes, index)),
                borrowedIfAny(C.changesEntry(changes, index)));
    return Results.taken(
        changes,
        C::changesFree,
        () -> new Changes(Results.list(C.changesLength(changes), event), C.changesCursor(changes)));
  }

  static List<MapInfo> infos(long maps) {
    LongFunction<MapInfo> info =
        index ->
            new MapInfo(
                C.mapsName(maps, index),
                C.mapsEntries(maps, index),
                C.mapsBytes(maps, index),
                C.mapsMaxBytes(maps, index),
                Results.list(
                    C.mapsCopiesLength(maps, index), copy -> C.mapsCopy(maps, index, copy)),
                C.mapsHasCopy(maps, index),
                C.mapsResets(maps, index),
                Optional.ofNullable(C.mapsProblem(maps, index)));
    return Results.taken(maps, C::mapsFree, () -> Results.list(C.mapsLength(maps), info));
  }

  private static Optional<MapEntry> borrowedIfAny(long entry) {
    return Native.isNull(entry) ? Optional.empty() : Optional.of(borrowed(entry));
  }

  private static MapEntry borrowed(long entry) {
    var ttl = ttl(C.entryTtlMillis(entry));
    return new MapEntry(C.entryKey(entry), C.entryValue(entry), C.entryVersion(entry), ttl);
  }

  private static Optional<Duration> ttl(long millis) {
    return millis == 0 ? Optional.empty() : Optional.of(Duration.ofMillis(millis));
  }
}
