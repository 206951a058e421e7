package seafoam.spring;

import java.util.Collection;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.springframework.cache.Cache;
import org.springframework.cache.CacheManager;
import seafoam.Cluster;
import seafoam.Group;
import seafoam.Handlers;
import seafoam.NodeStatus;

/**
 * Keeps the caches of a local manager, such as Caffeine's, from going stale across replicas.
 *
 * <p>{@code @CacheEvict}, {@code @CachePut} and the corresponding methods of {@link Cache} also
 * remove the entry in the other processes, without waiting for them. Values are never sent. All
 * caches are cleared whenever an invalidation may have been missed: when a member joins or dies,
 * and when this process has lost messages. After the cluster has closed, nothing is cached.
 *
 * <p>A cluster can have one such manager. Combine several local ones with {@code
 * CompositeCacheManager}.
 */
public final class ClusterCacheManager implements CacheManager, AutoCloseable {
  static final String GROUP = "sf:spring-caches";

  private final CacheManager local;
  private final Group group;
  private final Map<String, ClusterCache> caches = new ConcurrentHashMap<>();
  private volatile boolean isConnected = true;

  /** Joins the other processes. The local manager must be initialised. */
  public ClusterCacheManager(Cluster cluster, CacheManager local) {
    this.local = local;
    group = cluster.group(GROUP);
    var handlers =
        new Handlers()
            .onMessage(message -> apply(Invalidation.decode(message.bytes())))
            .onLagged(lagged -> clearAll())
            .onMember(
                member -> {
                  // Only a member that leaves in order has delivered all its invalidations.
                  if (member.joined() || member.node().status() == NodeStatus.DEAD) {
                    clearAll();
                  }
                });
    group.serveAsync(handlers).whenComplete((result, failure) -> disconnect());
  }

  @Override
  public Cache getCache(String name) {
    return caches.computeIfAbsent(
        name,
        unused -> {
          var cache = local.getCache(name);
          return cache == null ? null : new ClusterCache(cache, this);
        });
  }

  @Override
  public Collection<String> getCacheNames() {
    return local.getCacheNames();
  }

  /** Leaves the other processes, after delivering the invalidations of this one. */
  @Override
  public void close() {
    disconnect();
    group.close();
  }

  boolean isConnected() {
    return isConnected;
  }

  void send(Invalidation invalidation) {
    group.post(invalidation.encode());
  }

  /** A cache that this process has not used has no entries, and is not created for a message. */
  private void apply(Invalidation invalidation) {
    if (invalidation == null) {
      clearAll();
      return;
    }
    var cache = caches.get(invalidation.cache());
    if (cache != null) {
      cache.removeHere(invalidation.key());
    }
  }

  private void clearAll() {
    caches.values().forEach(cache -> cache.removeHere(null));
  }

  private void disconnect() {
    isConnected = false;
    clearAll();
  }
}
