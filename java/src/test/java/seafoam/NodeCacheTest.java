package seafoam;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertThrows;

import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class NodeCacheTest extends Support {
  @Test
  void listsAndOwnersFollowTheTable() throws Exception {
    var a = start("a");
    var group = a.group("shop");
    for (var meta : List.of("old", "old", "new")) {
      a.setMeta(bytes(meta));
      var found = Stream.of(a.node("a"), a.owner("key"), group.owner("key"));
      var single = found.map(Optional::orElseThrow).toList();
      for (var nodes : List.of(single, a.allNodes(), a.healthyNodes(), group.members())) {
        nodes.forEach(node -> assertArrayEquals(bytes(meta), node.meta()));
      }
    }
    assertSame(group.members(), group.members());
    var b = start("b");
    assertEquals(List.of("a"), names(group.members()));
    b.group("shop");
    group.ready(2, PATIENCE);
    assertEquals(List.of("a", "b"), names(group.members()));
    for (var key = 0; key < 100; key++) {
      assertEquals(a.owners("" + key, 1, Map.of()).get(0), a.owner("" + key).orElseThrow());
    }
    a.abort();
    assertFails(ErrorCode.CLOSED, a::healthyNodes);
    assertFails(ErrorCode.CLOSED, group::members);
  }

  @Test
  void anUnchangedNodeIsDecodedOnce() throws Exception {
    var leader = startLeader();
    var name = leader.localNode().name();
    eventually(() -> leader.leader().isPresent());
    eventually(() -> leader.leader().orElseThrow() == leader.node(name).orElseThrow());
    leader.setTag("step", "2");
    assertEquals("2", leader.leader().orElseThrow().tags().get("step"));
    assertEquals(Optional.empty(), leader.node("nobody"));
  }

  @Test
  void aNewAgeCopiesNoTags() throws Exception {
    var a = start("a");
    start("b").setTag("role", "api");
    eventually(() -> a.node("b").filter(b -> b.tags().containsKey("role")).isPresent());
    eventually(() -> {
      var earlier = a.node("b").orElseThrow();
      eventually(() -> a.node("b").orElseThrow().ageMillis() != earlier.ageMillis());
      return a.node("b").orElseThrow().tags() == earlier.tags();
    });
    var tags = a.node("b").orElseThrow().tags();
    assertEquals(Map.of("role", "api"), tags);
    assertThrows(UnsupportedOperationException.class, tags::clear);
  }

  @Test
  void aMemberAgesWhileTheTableIsUnchanged() throws Exception {
    var a = start("a");
    start("b").abort();
    eventually(() -> a.healthyNodes().size() == 1);
    for (var round = 0; round < 20; round++) {
      var earlier = a.node("b").orElseThrow().ageMillis();
      eventually(() -> a.node("b").orElseThrow().ageMillis() >= earlier + 10);
      assertEquals(
          List.of(false, true), a.allNodes().stream().map(it -> it.ageMillis() > earlier).toList());
    }
  }
}
