import static java.nio.charset.StandardCharsets.UTF_8;

import io.nats.client.Nats;
import io.nats.client.Options;
import java.sql.DriverManager;
import java.sql.PreparedStatement;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.IntStream;
import redis.clients.jedis.Jedis;
import seafoam.Cluster;
import seafoam.Group;
import seafoam.Handlers;
import seafoam.Seafoam;
import seafoam.SharedMap;
import seafoam.TaskOptions;

/** The worker for Java. team.py describes the protocol. */
final class Worker {
  private interface Step {
    void run(long number) throws Exception;
  }

  private static final Duration MINUTE = Duration.ofMinutes(1);
  private static final int BURST = 100;
  private static final byte[] EMPTY = {};
  private static final String[] KEYS =
      IntStream.range(0, 1024)
          .mapToObj(index -> System.getenv("WIDE_KEY") + ":" + index)
          .toArray(String[]::new);

  private final AtomicLong received = new AtomicLong();
  private final List<PreparedStatement> statements = new ArrayList<>();
  private long sent;
  private byte[] payload = EMPTY;
  private Cluster cluster;
  private Group group;
  private SharedMap map;
  private io.nats.client.Connection nats;
  private Jedis redis;
  private java.sql.Connection postgres;

  private static void expect(boolean isRight) {
    if (!isRight) {
      throw new IllegalStateException("wrong result");
    }
  }

  private static String nameOf(long number) {
    return KEYS[0] + "-" + number;
  }

  private static String mapKey(long number) {
    return KEYS[(int) number & 15];
  }

  private void expectPayload(byte[] bytes) {
    expect(Arrays.equals(bytes, payload));
  }

  private byte[] respond(byte[] request) {
    return request.length > 0 ? request : received.toString().getBytes(UTF_8);
  }

  private void sendBurst(Step send, Callable<byte[]> ask) throws Exception {
    for (int index = 0; index < BURST; index++) {
      send.run(sent++);
    }
    while (Long.parseLong(new String(ask.call(), UTF_8)) != sent) {}
  }

  private void joinGroup(int members) throws InterruptedException {
    group = cluster.group("wide");
    var handlers =
        new Handlers()
            .onMessage(_ -> received.incrementAndGet())
            .onRequest(request -> respond(request.bytes()));
    Thread.ofPlatform()
        .daemon()
        .start(() -> {
          try {
            group.serve(handlers);
          } catch (InterruptedException error) {
            throw new IllegalStateException(error);
          }
        });
    group.ready(members, MINUTE);
  }

  private Step ofSeafoam(String operation, int size) {
    return switch (operation) {
      case "ready" ->
          _ -> {
            cluster = Seafoam.shared();
            cluster.ready(size, MINUTE);
          };
      case "members" ->
          n -> {
            var nodes = cluster.healthyNodes();
            expect(nodes.size() == size && !nodes.get((int) n & 1).name().isEmpty());
          };
      case "node" -> _ -> expect(!cluster.node("b").orElseThrow().name().isEmpty());
      case "leader" -> _ -> expect(!cluster.leader().orElseThrow().name().isEmpty());
      case "owner" ->
          n -> expect(!cluster.owner(KEYS[(int) n & 1023]).orElseThrow().name().isEmpty());
      case "group.join" -> _ -> joinGroup(size);
      case "request" -> _ -> expectPayload(group.request("b", payload, MINUTE));
      case "post" ->
          _ -> sendBurst(_ -> group.post(payload), () -> group.request("b", EMPTY, MINUTE));
      case "map.open" ->
          _ -> {
            map = cluster.map("wide");
            map.ready(MINUTE);
          };
      case "map.set" -> n -> map.set(mapKey(n), payload);
      case "map.get" -> n -> expectPayload(map.get(mapKey(n)).orElseThrow().value());
      case "lock" -> n -> cluster.lock(nameOf(n), _ -> {});
      case "claim" -> n -> expect(cluster.claim(nameOf(n), Duration.ofHours(1), MINUTE));
      case "task" ->
          n ->
              expect(
                  cluster.runTask(KEYS[0], Instant.ofEpochMilli(n), TaskOptions.DEFAULT, _ -> {}));
      default -> ofClients(operation, size);
    };
  }

  private void connectNats() throws Exception {
    var options = Options.builder().server(System.getenv("WIDE_NATS")).connectionTimeout(MINUTE);
    nats = Nats.connect(options.build());
    var dispatcher =
        nats.createDispatcher(message -> {
          if (message.getReplyTo() == null) {
            received.incrementAndGet();
          } else {
            nats.publish(message.getReplyTo(), respond(message.getData()));
          }
        });
    dispatcher.subscribe(System.getenv("SEAFOAM_NAME"));
    nats.flush(MINUTE);
  }

  private void prepare(int script) throws Exception {
    if (postgres == null) {
      postgres = DriverManager.getConnection(System.getenv("WIDE_JDBC"));
    }
    statements.clear();
    for (var sql : System.getenv("WIDE_SQL_" + script).split(";")) {
      statements.add(postgres.prepareStatement(sql.replace("$1", "?")));
    }
  }

  private Step ofClients(String operation, int size) {
    return switch (operation) {
      case "nats.connect" -> _ -> connectNats();
      case "nats.request" -> _ -> expectPayload(nats.request("b", payload, MINUTE).getData());
      case "nats.post" ->
          _ ->
              sendBurst(
                  _ -> nats.publish("b", payload),
                  () -> nats.request("b", EMPTY, MINUTE).getData());
      case "redis.connect" -> _ -> redis = new Jedis("127.0.0.1", size);
      case "redis.set" -> n -> redis.set(mapKey(n).getBytes(UTF_8), payload);
      case "redis.wait" ->
          n -> {
            try (var pipeline = redis.pipelined()) {
              var stored = pipeline.set(mapKey(n).getBytes(UTF_8), payload);
              var replicas = pipeline.waitReplicas(2, 0);
              pipeline.sync();
              expect(stored.get().equals("OK") && replicas.get() == 2);
            }
          };
      case "redis.get" -> n -> expectPayload(redis.get(mapKey(n).getBytes(UTF_8)));
      case "sql.prepare" -> _ -> prepare(size);
      case "sql" ->
          n -> {
            for (var statement : statements) {
              statement.setString(1, nameOf(n));
              try (var rows = statement.executeQuery()) {
                expect(rows.next());
              }
            }
          };
      default -> throw new IllegalArgumentException(operation);
    };
  }

  private void run(String operation, int size, long first, long count) throws Exception {
    if (payload.length != size) {
      payload = "x".repeat(size).getBytes(UTF_8);
    }
    var step = ofSeafoam(operation, size);
    var start = System.nanoTime();
    for (var number = first; number < first + count; number++) {
      step.run(number);
    }
    IO.println("done " + (System.nanoTime() - start));
  }

  void main() {
    try {
      for (String line; (line = IO.readln()) != null; ) {
        var words = line.split(" ");
        run(
            words[0],
            Integer.parseInt(words[1]),
            Long.parseLong(words[2]),
            Long.parseLong(words[3]));
      }
    } catch (Exception error) {
      System.err.println(error);
    }
    Runtime.getRuntime().halt(1); // the clients' threads would keep the process alive
  }
}
