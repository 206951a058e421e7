import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.SocketChannel;
import java.time.Duration;
import java.util.Locale;
import java.util.concurrent.atomic.AtomicLong;
import seafoam.BroadcastEvent;
import seafoam.Cluster;
import seafoam.Config;
import seafoam.EventOptions;
import seafoam.Events;
import seafoam.Lease;
import seafoam.Node;
import seafoam.NodeEvent;
import seafoam.Seafoam;
import seafoam.StatusEvent;

/**
 * The role member: a node that reports when it leads. It implements only the part of the protocol
 * that the demo needs. Names of nodes need no escaping in JSON.
 */
class Member {
  private static final Duration SAMPLE_INTERVAL = Duration.ofMillis(5);
  private static final long WRITE_NANOS = 20_000_000;
  private static final Duration RECEIPT_TIMEOUT = Duration.ofSeconds(3);

  private final Cluster cluster;
  private final SocketChannel register;
  private final String name;
  private final AtomicLong broadcasts = new AtomicLong();

  /** The fields of the last reported sample, without its times. */
  private String reported = "";

  private long writtenAt;

  Member(Cluster cluster, SocketChannel register) {
    this.cluster = cluster;
    this.register = register;
    this.name = cluster.localNode().name();
  }

  static void run() throws IOException, InterruptedException {
    var address = UnixDomainSocketAddress.of(System.getenv("LAB_REGISTER"));
    try (var register = SocketChannel.open(address);
        var cluster = Seafoam.start(new Config())) {
      var member = new Member(cluster, register);
      var generation = cluster.localNode().generation();
      print("started", "\"node\":\"%s\",\"generation\":%d", member.name, generation);
      var events = cluster.events(EventOptions.of().withInitial());
      Thread.startVirtualThread(() -> member.read(events));
      var commands = Thread.ofPlatform().daemon().start(member::runCommands);
      while (!commands.join(SAMPLE_INTERVAL)) {
        member.sample();
      }
    }
  }

  void sample() throws IOException {
    var before = System.nanoTime();
    long term = cluster.isLeader() ? cluster.lease().map(Lease::term).orElse(0L) : 0;
    var after = System.nanoTime();
    var leader = cluster.leader().map(node -> "\"" + node.name() + "\"").orElse("null");
    var view = "\"term\":" + term + ",\"valid\":" + cluster.isValid() + ",\"leader\":" + leader;
    if (term != 0 || !view.equals(reported)) {
      reported = view;
      printAt(after, "sample", "\"before\":" + before + "," + view);
    }
    if (term != 0 && after - writtenAt > WRITE_NANOS) {
      writtenAt = after;
      register.write(UTF_8.encode("write " + name + " " + term + "\n"));
    }
  }

  void read(Events events) {
    for (var event : events) {
      switch (event) {
        case StatusEvent it -> printStatus(it.node());
        case NodeEvent it -> printStatus(it.node());
        case BroadcastEvent _ -> broadcasts.incrementAndGet();
        default -> {}
      }
    }
  }

  /** Runs commands until quit or the end of the input. */
  void runCommands() {
    var input = new BufferedReader(new InputStreamReader(System.in, UTF_8));
    try {
      for (String line; (line = input.readLine()) != null && !line.equals("quit"); ) {
        var text = "";
        switch (line) {
          case "receipt" -> {
            var bytes = "with a receipt".getBytes(UTF_8);
            var receipt = cluster.broadcastWithReceipt(bytes, RECEIPT_TIMEOUT);
            text = receipt.confirmed().size() + " " + receipt.missing().size();
          }
          case "state" -> print("state", "\"heard\":%d", broadcasts.get());
          default -> throw new IllegalArgumentException(line + " is not receipt, state or quit");
        }
        print("did", "\"what\":\"%s\",\"ok\":true,\"text\":\"%s\"", line, text);
      }
    } catch (IOException | InterruptedException error) {
      throw new IllegalStateException(error);
    }
  }

  static void printStatus(Node node) {
    var fields = "\"node\":\"%s\",\"generation\":%d,\"status\":\"%s\"";
    print("status", fields, node.name(), node.generation(), node.status());
  }

  /** Prints one event. On Linux, nanoTime reads CLOCK_MONOTONIC, as the other agents do. */
  static void print(String event, String fields, Object... values) {
    printAt(System.nanoTime(), event, String.format(Locale.ROOT, fields, values));
  }

  static void printAt(long nanos, String event, String fields) {
    System.out.println("{\"event\":\"" + event + "\",\"at\":" + nanos + "," + fields + "}");
  }
}
