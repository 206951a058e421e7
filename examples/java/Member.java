import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.time.Duration;
import java.util.ArrayList;
import java.util.StringJoiner;
import seafoam.BroadcastEvent;
import seafoam.Cluster;
import seafoam.Config;
import seafoam.EventOptions;
import seafoam.Events;
import seafoam.Seafoam;
import seafoam.SeafoamException;
import seafoam.StatusEvent;

/**
 * One member of a mixed cluster. It reads commands from standard input, and prints each event as a
 * line of JSON. ../README.md has the contract.
 */
public class Member {
  public static void main(String[] arguments) throws IOException, InterruptedException {
    Thread printer;
    try (var cluster = Seafoam.start(config(arguments))) {
      var events = cluster.events(EventOptions.of().withInitial());
      var self = cluster.localNode();
      say(
          "started",
          "node",
          self.name(),
          "address",
          self.address(),
          "generation",
          self.generation());
      printer = Thread.startVirtualThread(() -> print(events));
      obey(cluster);
    }
    printer.join();
  }

  static Config config(String[] arguments) {
    var config = new Config();
    var seeds = new ArrayList<String>();
    for (var at = 0; at < arguments.length; at += 2) {
      switch (at + 1 < arguments.length ? arguments[at] : "") {
        case "--name" -> config.name(arguments[at + 1]);
        case "--port" -> config.set("listen_port", arguments[at + 1]);
        case "--join" -> seeds.add(arguments[at + 1]);
        default -> {
          System.err.println("usage: member [--name NAME] [--port PORT] [--join HOST:PORT]...");
          System.exit(2);
        }
      }
    }
    return seeds.isEmpty() ? config : config.initialHosts(seeds);
  }

  static void print(Events events) {
    for (var event : events) {
      switch (event) {
        case StatusEvent(var node, var now, var before, _) ->
            say(
                "status",
                "node",
                node.name(),
                "status",
                now,
                "previous",
                before,
                "generation",
                node.generation());
        case BroadcastEvent it -> say("broadcast", "origin", it.origin().name(), "text", it.text());
        default -> {}
      }
    }
  }

  /** Carries out commands until quit or the end of the input. */
  static void obey(Cluster cluster) throws IOException, InterruptedException {
    var input = new BufferedReader(new InputStreamReader(System.in, UTF_8));
    for (String line; (line = input.readLine()) != null && !line.equals("quit"); ) {
      var words = line.split(" ", 2);
      try {
        switch (words[0]) {
          case "broadcast" -> cluster.broadcast(words.length > 1 ? words[1] : "");
          case "leave" -> {
            cluster.leave(Duration.ofSeconds(5));
            say("left");
          }
          case "" -> {}
          default -> System.err.println("member: " + words[0] + ": no such command");
        }
      } catch (SeafoamException failure) {
        System.err.println("member: " + words[0] + ": " + failure.getMessage());
      }
    }
  }

  /** Prints an event with pairs of a name and a value. The JDK has no JSON library. */
  static void say(String event, Object... fields) {
    var line = new StringJoiner(",", "{", "}").add("\"event\":" + json(event));
    for (var at = 0; at < fields.length; at += 2) {
      line.add(json(fields[at]) + ":" + json(fields[at + 1]));
    }
    System.out.println(line);
  }

  static String json(Object value) {
    var text = new StringBuilder();
    for (var letter : value.toString().toCharArray()) {
      var isPlain = letter >= ' ' && letter <= '~' && letter != '"' && letter != '\\';
      text.append(isPlain ? letter : "\\u%04x".formatted((int) letter));
    }
    return value instanceof Number ? text.toString() : "\"" + text + "\"";
  }
}
