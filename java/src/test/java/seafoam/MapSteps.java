package seafoam;

import static java.util.Objects.requireNonNullElse;
import static org.junit.jupiter.api.Assertions.assertEquals;

import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.ObjLongConsumer;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import seafoam.Story.Step;

/** The steps of a story that use a map. */
final class MapSteps {
  private final Duration deadline;
  private final Map<String, Long> numbers;
  private final ObjLongConsumer<Step> checkNumber;
  private final Map<String, SharedMap> maps = new HashMap<>();
  private final Map<String, MapWatch> watches = new HashMap<>();

  MapSteps(Duration deadline, Map<String, Long> numbers, ObjLongConsumer<Step> checkNumber) {
    this.deadline = deadline;
    this.numbers = numbers;
    this.checkNumber = checkNumber;
  }

  void make(Cluster cluster, Step step) throws InterruptedException {
    var expected = requireNonNullElse(step.entries(), List.<String>of());
    switch (step.action()) {
      case "open_map" -> open(cluster, step);
      case "maps" ->
          Support.eventually(
              () -> cluster.maps().stream().map(MapSteps::line).toList().equals(expected));
      default -> assertEquals(expected, call(maps.get(step.on()), step).toList(), step.action());
    }
  }

  private void open(Cluster cluster, Step step) throws InterruptedException {
    var copy = requireNonNullElse(step.copy(), true);
    var options = MapOptions.DEFAULT.timeout(deadline).evict(step.evict()).copy(copy);
    options = step.maxBytes() == null ? options : options.maxBytes(step.maxBytes());
    maps.put(step.as(), cluster.map(step.map(), options));
    maps.get(step.as()).ready(deadline);
  }

  private Stream<String> call(SharedMap map, Step step) throws InterruptedException {
    var key = step.key();
    var ttl = step.ttlMillis() == null ? null : Duration.ofMillis(step.ttlMillis());
    var ifVersion = step.ifVersion() == null ? null : numbers.getOrDefault(step.ifVersion(), 0L);
    return switch (step.action()) {
      case "map_set" -> {
        var value = step.payload();
        var written =
            ifVersion == null ? map.set(key, value, ttl) : map.set(key, value, ttl, ifVersion);
        yield written.stream().mapToObj(version -> numbered(step, version, "written"));
      }
      case "map_add" -> {
        var counter = map.add(key, step.amount(), ttl);
        yield Stream.of(numbered(step, counter.version(), counter.value(), hours(counter.ttl())));
      }
      case "map_touch" ->
          map.touch(key, ttl).stream().mapToObj(version -> numbered(step, version, "written"));
      case "map_scan" -> lines(step, map.scan(key).stream());
      case "map_get" -> lines(step, map.get(key).stream());
      case "map_peek" -> lines(step, map.peek(key).stream());
      case "map_entries" -> lines(step, map.entries(key).stream());
      case "map_delete" ->
          lines(step, (ifVersion == null ? map.delete(key) : map.delete(key, ifVersion)).stream());
      case "map_watch" -> read(watches.computeIfAbsent(step.on(), _ -> map.watch(key)), step);
      default -> throw new UnsupportedOperationException(step.action());
    };
  }

  private Stream<String> read(MapWatch watch, Step step) throws InterruptedException {
    var lines = new ArrayList<String>();
    while (lines.size() < step.entries().size()) {
      var event = watch.poll(deadline).orElseThrow();
      lines.add(event.kind() + event.entry().map(entry -> " " + pair(entry)).orElse(""));
    }
    return lines.stream();
  }

  private Stream<String> lines(Step step, Stream<MapEntry> entries) {
    return entries.map(entry -> numbered(step, entry.version(), pair(entry), hours(entry.ttl())));
  }

  private String numbered(Step step, long version, Object... words) {
    checkNumber.accept(step, version);
    return joined(words);
  }

  private static String pair(MapEntry entry) {
    return joined(entry.key(), Transcript.payload(entry.value()));
  }

  private static String line(MapInfo info) {
    var sizes = joined(info.entries(), info.bytes(), info.maxBytes(), info.copies().size());
    return joined(info.name(), sizes, info.hasCopy(), info.resets(), info.problem().isPresent());
  }

  private static String joined(Object... words) {
    return Stream.of(words).map(Object::toString).collect(Collectors.joining(" "));
  }

  private static long hours(Optional<Duration> ttl) {
    return ttl.map(time -> time.minusMillis(1).toHours() + 1).orElse(0L);
  }
}
