package seafoam.spring;

import java.util.LinkedHashMap;
import java.util.Map;
import seafoam.Cluster;
import seafoam.ErrorCode;
import seafoam.NodeStatus;
import seafoam.SeafoamException;
import seafoam.ValidityState;

/**
 * The health of a node, in the words of Spring Boot.
 *
 * <p>A missing quorum is UNKNOWN, which does not affect the health of the application. With DOWN,
 * the failure of two voters would take every other replica out of its load balancer. A wait for the
 * node's name is UNKNOWN too, because a rolling update frees the name only when this replica is
 * healthy.
 */
record ClusterHealth(String status, Map<String, Object> details) {
  static ClusterHealth of(Cluster cluster) {
    try {
      if (!cluster.isClosed()) {
        return ofOpen(cluster);
      }
    } catch (SeafoamException failure) {
      if (failure.code() != ErrorCode.CLOSED) {
        throw failure;
      }
    }
    return new ClusterHealth("DOWN", Map.of("reason", "the cluster is closed"));
  }

  private static ClusterHealth ofOpen(Cluster cluster) {
    var details = new LinkedHashMap<String, Object>();
    details.put("node", cluster.localNode().name());
    if (cluster.localNode().status() == NodeStatus.LEFT) {
      details.put("reason", "this node has left the cluster");
      return new ClusterHealth("DOWN", details);
    }
    details.put("members", cluster.healthyNodes().size());
    cluster.leader().ifPresent(leader -> details.put("leader", leader.name()));
    var quorum = cluster.validity();
    if (quorum.state() == ValidityState.FORMING || quorum.state() == ValidityState.INVALID) {
      if (cluster.get("arbiter").isEmpty()) {
        details.put("reason", "no quorum of the voters, so nobody can lead");
        details.put("missingVoters", quorum.missing());
      } else {
        details.put("reason", "no member leads by the arbiter");
      }
      return new ClusterHealth("UNKNOWN", details);
    }
    // A member always finds an owner, at least itself.
    if (cluster.get("peers_enabled").equals("true") && cluster.owner("").isEmpty()) {
      details.put("reason", "this node has not found its cluster, or its name is in use");
      return new ClusterHealth("UNKNOWN", details);
    }
    return new ClusterHealth("UP", details);
  }
}
