package seafoam;

import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReferenceArray;
import java.util.function.LongSupplier;
import java.util.function.Supplier;

/** Reuses decoded nodes until they change. */
final class NodeCache {
  /** The number of nodes that are kept. Those of a larger table share slots. */
  private static final int SLOTS = 4096;

  private final Handle cluster;
  private final AtomicReferenceArray<Known> known = new AtomicReferenceArray<>(SLOTS);
  private volatile Table table = new Table(0);

  /** The library gives a node a new id when anything but its age changes. */
  private record Known(long id, Node node) {}

  /**
   * The lists of one revision. The revision is always read before the nodes, so that a change in
   * between makes the next call read them again.
   */
  private record Table(long revision, Map<Object, Listed> lists) {
    Table(long revision) {
      this(revision, new ConcurrentHashMap<>());
    }
  }

  /** Nodes whose ages were right at {@code nanos}, and the name of the one that never ages. */
  private record Listed(List<Node> nodes, long nanos, String local) {}

  NodeCache(Handle cluster) {
    this.cluster = cluster;
  }

  /** Returns an empty table if the cluster is not running, so that the actual call fails. */
  private Table current() {
    var revision = C.flatTableRevision(cluster);
    var last = table;
    if (last.revision != revision || revision == 0) {
      last = new Table(revision);
      table = last;
    }
    return last;
  }

  /** Returns a list of the member table, with the present ages. The key identifies the call. */
  List<Node> aged(String key, Supplier<List<Node>> read) {
    var lists = current().lists;
    var listed = lists.get(key);
    if (listed == null) {
      var local = Results.node(C.clusterLocalNode(cluster)).name();
      var readAt = System.nanoTime(); // the ages precede the decoding, which can be slow
      var nodes = read.get();
      lists.put(key, new Listed(nodes, readAt, local));
      return nodes;
    }
    var millis = TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - listed.nanos);
    if (millis == 0) {
      return listed.nodes;
    }
    var nodes = listed.nodes.toArray(Node[]::new);
    for (var index = 0; index < nodes.length; index++) {
      if (!nodes[index].name().equals(listed.local)) {
        nodes[index] = withAge(nodes[index], nodes[index].ageMillis() + millis);
      }
    }
    var nanos = listed.nanos + TimeUnit.MILLISECONDS.toNanos(millis);
    var later = new Listed(List.of(nodes), nanos, listed.local);
    lists.put(key, later);
    return later.nodes;
  }

  /** Returns the members of a group. The library gives them no age. */
  List<Node> members(Handle group) {
    var lists = current().lists;
    var digest = C.flatGroupDigest(group);
    var listed = lists.get(digest);
    if (listed == null) {
      listed = new Listed(Results.nodes(C.groupMembers(group)), 0, null);
      // Groups with equal members share the list, so it must be that of this digest.
      if (C.flatGroupDigest(group) == digest) {
        lists.put(digest, listed);
      }
    }
    return listed.nodes;
  }

  /** Returns the result of a lookup. If the id is already out of date, fetch repeats the lookup. */
  Optional<Node> found(long id, long ageMillis, LongSupplier fetch) {
    if (id == 0) {
      return Optional.empty();
    }
    var slot = Math.floorMod(id, SLOTS);
    var last = known.get(slot);
    if (last == null || last.id != id) {
      var raw = C.flatNodeWithId(cluster, id);
      if (Native.isNull(raw)) {
        return Results.nodeIfAny(fetch.getAsLong());
      }
      last = new Known(id, Results.node(raw));
      known.set(slot, last);
    }
    return Optional.of(withAge(last.node, ageMillis));
  }

  private static Node withAge(Node node, long ageMillis) {
    if (node.ageMillis() == ageMillis) {
      return node;
    }
    return new Node(
        node.name(),
        node.address(),
        node.ip(),
        node.port(),
        node.status(),
        node.rank(),
        node.isLighthouse(),
        node.datacenter(),
        node.generation(),
        node.incarnation(),
        node.pingMillis(),
        ageMillis,
        node.timestampMillis(),
        node.emitCounter(),
        node.statusSource(),
        node.tags(),
        node.meta());
  }
}
