import com.hazelcast.core.Hazelcast;
import java.io.BufferedReader;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import seafoam.Config;
import seafoam.LaggedEvent;
import seafoam.LogLevel;
import seafoam.MessageEvent;
import seafoam.Seafoam;

/**
 * Measures a group beside a topic of Hazelcast. One process sends messages of 100 bytes to two
 * others, without encryption. A batch ends when both have passed all of it to their applications.
 */
final class Rival {
  private static final int PROCESSES = 3;
  private static final int ROUNDS = 3;
  private static final Duration WARM_UP = Duration.ofSeconds(12);
  private static final int BATCHES = 25;
  private static final int BATCH = 50_000;
  private static final byte[] PAYLOAD = new byte[100];
  private static final AtomicLong RECEIVED = new AtomicLong();

  private Rival() {}

  public static void main(String[] arguments) throws Exception {
    if (arguments.length > 0) {
      member(
          arguments[0],
          Integer.parseInt(arguments[1]),
          Arrays.copyOfRange(arguments, 2, 2 + PROCESSES));
      return;
    }
    for (var round = 0; round < ROUNDS; round++) {
      for (var system : List.of("seafoam", "hazelcast")) {
        System.out.printf(Locale.ROOT, "%s: %.0f messages a second%n", system, rate(system));
      }
    }
  }

  /** Returns the median rate of the batches. */
  private static double rate(String system) throws IOException {
    var addresses = new ArrayList<String>();
    while (addresses.size() < PROCESSES) {
      try (var free = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
        addresses.add("127.0.0.1:" + free.getLocalPort());
      }
    }
    var members = new ArrayList<Process>();
    try {
      while (members.size() < PROCESSES) {
        var words =
            new ArrayList<>(
                List.of(Path.of(System.getProperty("java.home"), "bin", "java").toString()));
        words.addAll(ManagementFactory.getRuntimeMXBean().getInputArguments());
        words.addAll(
            List.of(
                "-cp",
                System.getProperty("java.class.path"),
                "Rival",
                system,
                "" + members.size()));
        words.addAll(addresses);
        members.add(
            new ProcessBuilder(words).redirectError(ProcessBuilder.Redirect.INHERIT).start());
      }
      var outputs = members.stream().map(Process::inputReader).toList();
      expect(outputs, "ready");
      for (var end = Instant.now().plus(WARM_UP); Instant.now().isBefore(end); ) {
        batch(members.get(0), outputs);
      }
      var rates = new double[BATCHES];
      for (var index = 0; index < BATCHES; index++) {
        rates[index] = batch(members.get(0), outputs);
      }
      Arrays.sort(rates);
      return rates[BATCHES / 2];
    } finally {
      members.forEach(it -> it.destroyForcibly().onExit().join());
    }
  }

  private static double batch(Process sender, List<BufferedReader> outputs) throws IOException {
    var begin = System.nanoTime();
    sender.getOutputStream().write(0);
    sender.getOutputStream().flush();
    expect(outputs.subList(1, PROCESSES), "received");
    return 1e9 * BATCH / (System.nanoTime() - begin);
  }

  private static void expect(List<BufferedReader> outputs, String wanted) throws IOException {
    for (var output : outputs) {
      var line = output.readLine();
      if (!wanted.equals(line)) {
        throw new IllegalStateException("a member printed " + line + " instead of " + wanted);
      }
    }
  }

  /** Sends a batch for each byte of the input. The first member only sends. */
  private static void member(String system, int index, String[] addresses) throws Exception {
    var port = Integer.parseInt(addresses[index].split(":")[1]);
    var send =
        system.equals("seafoam")
            ? seafoam(port, addresses, index > 0)
            : hazelcast(port, addresses, index > 0);
    System.out.println("ready");
    while (System.in.read() >= 0) {
      for (var count = 0; count < BATCH; count++) {
        send.accept(PAYLOAD);
      }
    }
    System.exit(0);
  }

  private static void receive(byte[] payload) {
    if (payload.length == PAYLOAD.length && RECEIVED.incrementAndGet() % BATCH == 0) {
      System.out.println("received");
    }
  }

  private static Consumer<byte[]> seafoam(int port, String[] addresses, boolean receives)
      throws InterruptedException {
    var config =
        new Config().withoutEnvironment().listenPort(port).initialHosts(List.of(addresses));
    config.clusterName("rival").arbiter("none");
    var group =
        Seafoam.start(config.multicastEnabled(false).logLevel(LogLevel.ERROR)).group("bench");
    var events = group.events();
    Thread.ofPlatform()
        .start(() -> {
          for (var event : events) {
            if (receives && event instanceof MessageEvent message) {
              receive(message.bytes());
            } else if (event instanceof LaggedEvent) {
              System.out.println(event); // ends the measurement
            }
          }
        });
    group.ready(PROCESSES, Duration.ofMinutes(1));
    return group::post;
  }

  private static Consumer<byte[]> hazelcast(int port, String[] addresses, boolean receives) {
    var config = new com.hazelcast.config.Config();
    config.setProperty("hazelcast.phone.home.enabled", "false");
    config.setProperty("hazelcast.logging.type", "none");
    config.setProperty("hazelcast.socket.bind.any", "false");
    config.setProperty("hazelcast.initial.min.cluster.size", "" + PROCESSES);
    var network = config.getNetworkConfig().setPort(port).setPortAutoIncrement(false);
    network.getInterfaces().setEnabled(true).addInterface("127.0.0.1");
    network.getJoin().getAutoDetectionConfig().setEnabled(false);
    network.getJoin().getMulticastConfig().setEnabled(false);
    network.getJoin().getTcpIpConfig().setEnabled(true).setMembers(List.of(addresses));
    var topic = Hazelcast.newHazelcastInstance(config).<byte[]>getTopic("bench");
    if (receives) {
      topic.addMessageListener(message -> receive(message.getMessageObject()));
    }
    return topic::publish;
  }
}
