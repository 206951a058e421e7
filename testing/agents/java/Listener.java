import java.io.IOException;
import java.util.List;
import seafoam.BroadcastEvent;
import seafoam.Cluster;
import seafoam.Config;
import seafoam.Event;
import seafoam.EventKind;
import seafoam.EventOptions;
import seafoam.LaggedEvent;
import seafoam.Node;
import seafoam.NodeEvent;
import seafoam.Seafoam;
import seafoam.StatusEvent;

/** The role listener. */
class Listener {
  private static final Cluster CLUSTER = Seafoam.prepare(new Config());

  private static String describe(Node node, String separator) {
    return node.name() + separator + node.tags().getOrDefault("state", "-");
  }

  private static void blockIfAsked(String word) throws IOException {
    if (word.equals("block")) {
      System.out.println("blocked");
      System.in.read();
    }
  }

  private static void onEvent(Event event) throws IOException {
    switch (event) {
      case StatusEvent change -> {
        var side = change.node().isHealthy() ? "in " : "out ";
        System.out.println(side + describe(change.node(), " "));
      }
      case NodeEvent change -> {
        blockIfAsked(change.node().tags().getOrDefault("state", "-"));
        System.out.println("changed " + describe(change.node(), " "));
      }
      case BroadcastEvent broadcast -> {
        blockIfAsked(broadcast.text());
        System.out.println("broadcast " + broadcast.text());
        if (broadcast.text().equals("report")) {
          var members = CLUSTER.healthyNodes().stream().map(node -> describe(node, "="));
          System.out.println("healthy " + String.join(" ", members.toList()));
        }
      }
      case LaggedEvent _ -> System.out.println("lagged");
      default -> {}
    }
  }

  private static void install(String way) {
    if (way.equals("single")) {
      CLUSTER.onEventWith(EventOptions.of().withInitial(), Listener::onEvent);
    } else if (!way.equals("stream")) {
      CLUSTER.onBroadcast(Listener::onEvent);
    }
    if (List.of("callbacks", "early", "unheard").contains(way)) {
      CLUSTER.onEventWith(EventOptions.of(EventKind.STATUS).withInitial(), Listener::onEvent);
      CLUSTER.onEvent(Listener::onEvent, EventKind.NODE);
    }
    if (List.of("callbacks", "early").contains(way)) {
      CLUSTER.onEvent(Listener::onEvent, EventKind.LAGGED);
    }
  }

  static void run(String way) throws IOException {
    if (way.equals("early")) {
      install(way);
    }
    CLUSTER.start();
    if (!way.equals("early")) {
      install(way);
    }
    var options =
        switch (way) {
          case "stream" -> EventOptions.of();
          case "filtered" -> EventOptions.of(EventKind.STATUS, EventKind.NODE, EventKind.LAGGED);
          default -> EventOptions.of(EventKind.CLOSED);
        };
    for (var event : CLUSTER.events(options.withInitial())) {
      onEvent(event);
    }
  }
}
