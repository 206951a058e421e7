package seafoam.spring;

import java.util.Collection;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.springframework.cache.Cache;
import org.springframework.cache.CacheManager;
import seafoam.Cluster;
import seafoam.ErrorCode;
import seafoam.Invalidator;
import seafoam.SeafoamException;

/**
 * Keeps the caches of a local manager, such as Caffeine's, from going stale across replicas.
 *
 * <p>{@code @CacheEvict}, {@code @CachePut} and the corresponding methods of {@link Cache} also
 * remove the entry in the other processes, without waiting for them. Inside a transaction, they do
 * so again when it ends. Values are never sent. All caches are cleared whenever an invalidation may
 * have been missed: when a replica dies, and when this process has lost messages. Nothing is cached
 * while the node waits for its name, or after the cluster has closed. After it has closed,
 * invalidations throw a {@link SeafoamException}.
 *
 * <p>The property {@code seafoam.invalidate-caches} puts it around the manager that Spring Boot
 * configures.
 */
public final class ClusterCacheManager implements CacheManager, AutoCloseable {
  /** The name of the one invalidator of all caches. Its keys are encoded {@link Invalidation}s. */
  static final String NAME = "sf:spring-caches";

  private final Cluster cluster;
  private final CacheManager local;
  private final Invalidator invalidator;
  private final Map<String, ClusterCache> caches = new ConcurrentHashMap<>();

  /** Joins the other processes. The local manager must be initialised. */
  public ClusterCacheManager(Cluster cluster, CacheManager local) {
    this.cluster = cluster;
    this.local = local;
    invalidator =
        new Invalidator(cluster, NAME, key -> apply(Invalidation.decode(key)), this::clearAll);
  }

  @Override
  public Cache getCache(String name) {
    return caches.computeIfAbsent(
        name,
        _ -> {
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
    invalidator.close();
  }

  /** Returns whether invalidations arrive. A node outside the cluster finds no owner of a key. */
  boolean isConnected() {
    try {
      return !invalidator.isClosed() && cluster.owner(NAME).isPresent();
    } catch (SeafoamException failure) {
      if (failure.code() != ErrorCode.CLOSED) {
        throw failure;
      }
      return false;
    }
  }

  void send(Invalidation invalidation) {
    invalidator.invalidateOthers(invalidation.encode());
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
}
