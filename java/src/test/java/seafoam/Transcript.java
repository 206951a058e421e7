package seafoam;

import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.function.BooleanSupplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** A stream of a story: its events as the lines that testing/scenarios/README.md defines. */
final class Transcript {
  final List<String> lines = new ArrayList<>();

  /** The id of the last event that can be answered. */
  long asked;

  private final Events events;
  private final Map<String, Integer> found = new HashMap<>();

  Transcript(Events events) {
    this.events = events;
  }

  /** The transcript of a stream that has ended. */
  Transcript(List<AnswerEvent> answers) {
    this.events = null;
    answers.forEach(this::add);
    lines.add("closed");
  }

  /** Reads until a condition holds, the stream ends or the time is up. */
  boolean until(Duration timeout, BooleanSupplier condition) throws InterruptedException {
    var deadline = System.nanoTime() + timeout.toNanos();
    while (!condition.getAsBoolean()) {
      if (isClosed()) {
        return false;
      }
      var event = events.poll(Duration.ofNanos(deadline - System.nanoTime()));
      if (event.isEmpty()) {
        return false;
      }
      add(event.get());
    }
    return true;
  }

  boolean await(String line, Duration timeout) throws InterruptedException {
    int from = found.getOrDefault(subject(line), 0);
    if (!until(timeout, () -> lines.lastIndexOf(line) >= from)) {
      return false;
    }
    found.put(subject(line), from + lines.subList(from, lines.size()).indexOf(line) + 1);
    return true;
  }

  /** Reads to the end, and returns whether the only closed event was the last event. */
  boolean endsInOrder(Duration timeout) throws InterruptedException {
    until(timeout, () -> false);
    var hasMore = events != null && events.iterator().hasNext();
    return !hasMore && isClosed();
  }

  private boolean isClosed() {
    return !lines.isEmpty() && lines.getLast().startsWith("closed");
  }

  private void add(Event event) {
    switch (event) {
      case RequestEvent request -> asked = request.id();
      case SubjectRequestEvent request -> asked = request.id();
      case StateEvent state -> asked = state.id();
      default -> {}
    }
    if (event instanceof WorkEvent work) {
      asked = work.id();
      work.added().forEach(key -> lines.add("work " + key + " added"));
      work.removed().forEach(key -> lines.add("work " + key + " removed"));
    } else {
      Stream.ofNullable(words(event))
          .forEach(it -> lines.add((event.kind() + " " + it).strip() + ending(event)));
    }
  }

  /** Returns the end of a line: the headers, or the sender in lagged. */
  static String ending(Event event) {
    var ending =
        switch (event) {
          case MessageEvent it -> pairs(it.headers());
          case RequestEvent it -> pairs(it.headers());
          case AnswerEvent it -> pairs(it.headers());
          case SubjectMessageEvent it -> pairs(it.headers());
          case SubjectRequestEvent it -> pairs(it.headers());
          case LaggedEvent it -> it.sender().map(Node::name).orElse("");
          default -> "";
        };
    return ending.isEmpty() ? "" : " " + ending;
  }

  private static String pairs(Map<String, String> pairs) {
    return pairs.entrySet().stream().map(Object::toString).collect(Collectors.joining(","));
  }

  private static String words(Event event) {
    return switch (event) {
      case StatusEvent it -> it.node().name() + " " + it.previous() + ">" + it.status();
      case BroadcastEvent it -> it.origin().name() + " " + payload(it.bytes());
      case MessageEvent it -> it.sender().name() + " " + payload(it.bytes());
      case RequestEvent it -> it.sender().name() + " " + payload(it.bytes());
      case SubjectMessageEvent it ->
          it.sender().name() + " " + it.subject() + " " + payload(it.bytes());
      case SubjectRequestEvent it ->
          it.sender().name() + " " + it.subject() + " " + payload(it.bytes());
      case PresenceEvent it -> entry(it.entry()) + (it.joined() ? " joined" : " gone");
      case AnswerEvent it ->
          it.node().name() + " " + it.error().map(Transcript::code).orElse(payload(it.bytes()));
      case StateEvent it -> it.node().map(Node::name).orElse("-") + " " + payload(it.bytes());
      case MemberEvent it -> it.node().name() + (it.joined() ? " joined" : " gone");
      case NodeEvent it -> it.node().name() + " " + tags(it.node());
      case ConflictEvent it -> it.node().name();
      case DatacenterEvent it -> it.number() + (it.lost() ? " lost" : " back");
      case ValidityEvent it -> validity(it);
      case LeaderEvent it -> it.leader().map(Node::name).orElse("-");
      case LaggedEvent it -> Long.toString(it.missed());
      case ClosedEvent it -> it.error().map(Transcript::code).orElse("");
      default -> null;
    };
  }

  static String entry(PresenceEntry it) {
    return String.join(" ", it.key(), it.subject(), it.node().name(), payload(it.value()));
  }

  private static String validity(ValidityEvent event) {
    var words = event.basis() + " " + event.state() + " " + event.needed();
    var lists = " " + String.join(",", event.seen()) + " " + String.join(",", event.missing());
    return event.state() == ValidityState.INVALID ? words + lists : words;
  }

  private static String code(SeafoamException error) {
    return error.getMessage().split(":")[0];
  }

  static String payload(byte[] bytes) {
    if (bytes.length > 1024) {
      return bytes.length + " bytes";
    }
    return bytes.length == 0 ? "-" : HexFormat.of().formatHex(bytes);
  }

  private static String tags(Node node) {
    return node.tags().isEmpty() ? "-" : pairs(node.tags());
  }

  private static String subject(String line) {
    var words = line.split(" ");
    return switch (words[0]) {
      case "lagged" -> "";
      case "closed" -> "~";
      default -> words[1];
    };
  }

  static List<String> normalised(List<String> lines) {
    var beforeSuspicion = new HashMap<String, String>();
    var kept = new ArrayList<String>();
    for (var line : lines) {
      if (line.startsWith("validity ") || line.startsWith("leader ")) {
        continue;
      }
      if (!line.startsWith("status ")) {
        kept.add(line);
        continue;
      }
      var words = line.split("[ >]");
      var name = words[1];
      var before = words[2];
      if (before.equals("suspected") && beforeSuspicion.containsKey(name)) {
        before = beforeSuspicion.remove(name);
      }
      if (words[3].equals("suspected")) {
        beforeSuspicion.put(name, before);
      } else if (!words[3].equals(before)) {
        kept.add("status " + name + " " + before + ">" + words[3]);
      }
    }
    kept.sort(Comparator.comparing(Transcript::subject));
    return kept;
  }
}
