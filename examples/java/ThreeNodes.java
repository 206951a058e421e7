import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import seafoam.BroadcastEvent;
import seafoam.Cluster;
import seafoam.Config;
import seafoam.EventOptions;
import seafoam.Events;
import seafoam.Seafoam;
import seafoam.StatusEvent;

/** Three nodes in one process: they meet, talk, and one leaves. Fails if a node misses a step. */
public class ThreeNodes {
  static final Duration PATIENCE = Duration.ofSeconds(15);

  /** A node, and the lines that it has printed. */
  record Peer(String name, Cluster cluster, Events events, Set<String> seen)
      implements AutoCloseable {

    static Peer start(String name, String... seeds) {
      var config =
          new Config()
              .name(name)
              .clusterName("three-nodes-java-" + ProcessHandle.current().pid())
              .listenPort(0) // any free one
              .multicastEnabled(false)
              .initialHosts(seeds);
      var cluster = Seafoam.start(config);
      return new Peer(
          name, cluster, cluster.events(EventOptions.of().withInitial()), new HashSet<>());
    }

    void await(String wanted) throws InterruptedException {
      while (!seen.contains(wanted)) {
        var next = events.poll(PATIENCE);
        var event = next.orElseThrow(() -> new IllegalStateException(name + " misses: " + wanted));
        switch (event) {
          case StatusEvent change -> note("sees " + change.node().name() + " " + change.status());
          case BroadcastEvent broadcast -> note("hears " + broadcast.text());
          default -> {}
        }
      }
    }

    void note(String line) {
      System.out.println(name + " " + line);
      seen.add(line);
    }

    @Override
    public void close() {
      cluster.close();
    }
  }

  public static void main(String[] arguments) throws InterruptedException {
    try (var first = Peer.start("node-1");
        var second = Peer.start("node-2", first.cluster().localNode().address());
        var third = Peer.start("node-3", first.cluster().localNode().address())) {
      var peers = List.of(first, second, third);
      awaitOthers(peers, "sees %s alive");
      System.out.println("-- everybody knows everybody");

      peers.forEach(peer -> peer.cluster().broadcast("hello from " + peer.name()));
      awaitOthers(peers, "hears hello from %s");
      System.out.println("-- everybody heard everybody");

      third.cluster().leave(PATIENCE);
      first.await("sees node-3 left");
      second.await("sees node-3 left");
      System.out.println("-- the others saw it leave");
    }
  }

  static void awaitOthers(List<Peer> peers, String line) throws InterruptedException {
    for (var peer : peers) {
      for (var other : peers) {
        if (other != peer) {
          peer.await(line.formatted(other.name()));
        }
      }
    }
  }
}
