package seafoam;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.net.InetAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.time.temporal.ChronoUnit;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletionException;
import java.util.concurrent.LinkedBlockingQueue;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Arguments and results on their way to C and back. */
class ClusterTest extends Support {
  @Test
  void nodesHaveAllFields() throws Exception {
    var tags = Map.of("zone", "süd 🌊", "empty", "");
    var meta = new byte[] {0, -1, 7};
    var a = start(config("a").datacenter(200).tags(tags).meta("replaced").meta(meta));
    var node = start("b").node("a").orElseThrow();
    assertEquals("127.0.0.1:" + a.get("listen_port"), node.address());
    assertEquals(a.get("listen_port"), Integer.toString(node.port()));
    assertEquals(Optional.of(InetAddress.getByName("127.0.0.1")), node.ip());
    assertEquals(List.of(200, tags), List.of(node.datacenter(), node.tags()));
    assertTrue(node.isHealthy() && !node.isLighthouse());
    assertEquals(Seafoam.nowMillis(), node.generation(), 60_000);
    assertEquals(Seafoam.nowMillis(), node.timestampMillis(), 60_000);
    node.meta()[0] = 1;
    assertArrayEquals(meta, node.meta());
    a.setMeta(new byte[0]);
    assertEquals(0, a.localNode().meta().length);
    assertEquals(Optional.empty(), a.node("nobody"));
    assertEquals("org.junit.platform.console.ConsoleLauncher", a.get("program"));
  }

  @Test
  void snapshotsOfOneProcessAreEqual() throws Exception {
    var a = start("a");
    var b = start("b");
    var online = new HashSet<>(a.healthyNodes());
    var events = a.events(EventKind.STATUS);
    b.close();
    var left = next(events, StatusEvent.class, it -> !it.node().isHealthy()).node();
    assertTrue(online.remove(left));
    assertEquals(Set.of(a.localNode()), online);
    try (var successor = Seafoam.start(config("b"))) {
      assertNotEquals(left, successor.localNode());
    }
  }

  @Test
  void waitsWithoutANumberAndForALeadHaveAsynchronousForms() throws Exception {
    var a = start("a");
    var b = start("b");
    a.readyAsync().get();
    var group = a.group("g");
    b.group("g");
    group.readyAsync().get();
    group.ready(2);
    var receipt = group.publishToAsync(List.of("b"), bytes("one"), PATIENCE).get();
    assertEquals(List.of("b"), names(receipt.confirmed()));
    try (var _ = a.job("j").leadershipAsync(PATIENCE).get()) {
      var late = b.job("j").leadershipAsync(Duration.ofMillis(1));
      var failure = assertThrows(CompletionException.class, late::join).getCause();
      assertEquals(ErrorCode.TIMEOUT, ((SeafoamException) failure).code());
    }
  }

  @Test
  void recordsCompareBytesByContent() throws Exception {
    var node = start("a").localNode();
    var event = new MessageEvent(node, bytes("one"), Map.of());
    assertEquals(event, new MessageEvent(node, bytes("one"), Map.of()));
    assertEquals(event.hashCode(), new MessageEvent(node, bytes("one"), Map.of()).hashCode());
    assertNotEquals(event, new MessageEvent(node, bytes("two"), Map.of()));
    assertTrue(event.toString().endsWith("bytes=3 bytes, headers={}]"), event.toString());
  }

  @Test
  void singleTagsChangeAndKeysCanBeText() throws Exception {
    var a = start("a");
    var b = start("b");
    try (var events = a.events(EventKind.NODE)) {
      b.setTag("role", "db");
      b.setTag("gone", "soon");
      b.removeTag("gone");
      next(events, NodeEvent.class, it -> it.node().tags().equals(Map.of("role", "db")));
    }
    assertEquals("b", a.owner("key", Map.of("role", "db")).orElseThrow().name());
    var owners = names(a.owners("key", 5, Map.of()));
    assertEquals(owners.get(0), b.owner("key").orElseThrow().name());
  }

  @Test
  void broadcastsHaveLabelsAndReceipts() throws Exception {
    var a = start("a");
    var events = start("b").events();
    var label = a.broadcast("grüß");
    var heard = next(events, BroadcastEvent.class);
    assertEquals(List.of(label, "grüß"), List.of(heard.label(), heard.text()));
    var receipt = a.broadcastWithReceiptAsync(new byte[0], PATIENCE).get();
    assertEquals(List.of("b"), names(receipt.confirmed()));
    assertTrue(receipt.isComplete());
    assertEquals(receipt.label(), next(events, BroadcastEvent.class).label());
    assertTrue(a.pingNode("b").toNanos() > 0);
    assertEquals(2, a.stats().broadcastsSent());
  }

  @Test
  void aClusterStartsAsynchronously() throws Exception {
    try (var cluster = Seafoam.startAsync(config("b")).get()) {
      assertEquals("b", cluster.localNode().name());
    }
  }

  @Test
  void whyExplainsACrash() throws Exception {
    var a = start("a");
    var events = a.events();
    start("b").abort();
    next(events, StatusEvent.class, it -> it.status() == NodeStatus.DEAD);
    var why = a.why("b");
    assertEquals(List.of("b", "a"), List.of(why.node().name(), why.accuser()));
    assertEquals(Hint.GONE, why.ownHint());
    assertEquals(why.witnesses().size(), why.witnessHints().size());
    assertEquals("b", a.forget("b").name());
  }

  @Test
  void keysAreRotated(@TempDir Path folder) throws Exception {
    var file = Files.writeString(folder.resolve("keys"), Seafoam.generateKey());
    Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rw-------"));
    var keyring = start(config("a").keysFile(file)).keyring();
    var old = keyring.list().get(0);
    var id = keyring.install(Seafoam.generateKey());
    assertEquals(
        List.of(new MemberKeys("a", true, List.of(old.id(), id))), keyring.report(PATIENCE));
    assertEquals(id, keyring.rotate(id, PATIENCE).get(0).keys().get(0));
    assertFails(ErrorCode.BAD_KEY, () -> keyring.retire(id));
    keyring.useKey(old.id());
    keyring.retire(id);
    assertEquals(List.of(new KeyInfo(old.id(), true)), keyring.reload());
  }

  @Test
  void typedSettingsReachTheLibrary() throws Exception {
    var a = start(config("a").profile(Profile.ONE_SECOND).preferDatacenters(3, 1));
    a.setHeartbeatMillis(75);
    a.setLeaderEligible(false);
    var keys = List.of("profile", "prefer_datacenters", "heartbeat_millis", "leader_eligible");
    assertEquals(List.of("one_second", "3,1", "75", "false"), keys.stream().map(a::get).toList());
  }

  @Test
  void wrongArgumentsAreRefusedByName() throws Exception {
    var a = start("a");
    var refused = ErrorCode.INVALID_CONFIG;
    assertFails(refused, () -> a.setTag("role", "db\0admin"), "value", "U+0000 at index 2");
    assertFails(refused, () -> a.node("\ud800"), "U+D800");
    assertFails(refused, () -> a.ready(-1, PATIENCE), "minMembers = -1");
    assertFails(refused, () -> a.owners("key", -2, Map.of()), "count = -2");
    assertFails(refused, () -> a.group("g").share(List.of("k"), 257), "weight = 257", "0 to 100");
    assertFails(refused, () -> a.claim("c", Duration.ZERO, PATIENCE), "remember");
    assertFails(refused, () -> new Config().initialHosts("a,b"), "initial_hosts", "comma");
    assertFails(refused, () -> new Config().tags(Map.of("k", "v,admin=yes")), "tags", "v,admin");
    assertEquals(
        "name", assertThrows(NullPointerException.class, () -> a.group(null)).getMessage());
    assertEquals(Map.of(), a.localNode().tags());
  }

  @Test
  void timeoutsOfAnySizeAreAccepted() throws Exception {
    var a = start("a");
    a.ready(1, ChronoUnit.FOREVER.getDuration());
    assertFails(ErrorCode.TIMEOUT, () -> a.ready(2, Duration.ofMillis(-1)));
    var failure = assertFails(ErrorCode.TIMEOUT, () -> a.ready(2, Duration.ofNanos(1)), "1 ms");
    var frames = List.of(failure.getStackTrace()).toString();
    assertTrue(frames.contains("timeoutsOfAnySizeAreAccepted"), frames);
  }

  @Test
  void aPreparedClusterLogsItsStart() throws Exception {
    var lines = new LinkedBlockingQueue<LogLine>();
    try (var cluster = Seafoam.prepare(config("a"))) {
      cluster.setLogger(lines::add);
      assertFalse(cluster.isClosed());
      cluster.start();
      assertEquals(cluster.get("cluster_name"), next(lines).cluster());
      assertFails(ErrorCode.BUSY, cluster::start);
    }
  }
}
