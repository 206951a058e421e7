package seafoam.spring;

import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicLongArray;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import org.springframework.cache.Cache;

/**
 * A local cache whose changes invalidate the copies in other processes.
 *
 * <p>A value that is loaded or stored while its key is invalidated may be the old one. Each
 * invalidation therefore raises a version first, and whoever stores a value removes it again if the
 * version has changed meanwhile.
 *
 * <p>Until a transaction ends, others can load the old value, and the transaction itself one that
 * is rolled back. Its invalidations are therefore repeated then.
 */
class ClusterCache implements Cache {
  private static final int STRIPES = 256;

  private final Cache local;
  private final ClusterCacheManager manager;

  // The version of a key is the sum of these two. Keys with the same hash share it.
  private final AtomicLong clears;
  private final AtomicLongArray evictions;

  /** The keys whose loaders are running under a lock of the local cache. */
  private final Set<Object> loading;

  ClusterCache(Cache local, ClusterCacheManager manager) {
    this.local = local;
    this.manager = manager;
    clears = new AtomicLong();
    evictions = new AtomicLongArray(STRIPES);
    loading = ConcurrentHashMap.newKeySet();
  }

  private ClusterCache(ClusterCache original) {
    local = original.local;
    manager = original.manager;
    clears = original.clears;
    evictions = original.evictions;
    loading = original.loading;
  }

  final Cache local() {
    return local;
  }

  /** Returns this cache for one call of a method with {@code @Cacheable}. */
  Cache forLoad() {
    return new Load(this);
  }

  /** Returns this cache for one call of a method with {@code @CachePut}. */
  Cache forUpdate() {
    return new Update(this);
  }

  /** Another process can write a newer value while the method runs, before its key is known. */
  private static final class Update extends ClusterCache {
    private final long seen = allVersions();

    Update(ClusterCache cache) {
      super(cache);
    }

    @Override
    public void put(Object key, Object value) {
      try {
        super.put(key, value);
      } finally {
        if (allVersions() != seen + 1) {
          removeHere(key);
        }
      }
    }
  }

  /** Its {@code put} stores what was missing, so the other processes keep their copies. */
  private static final class Load extends ClusterCache {
    private volatile long seen = -1;

    Load(ClusterCache cache) {
      super(cache);
    }

    @Override
    public ValueWrapper get(Object key) {
      seen = version(key);
      return super.get(key);
    }

    @Override
    public CompletableFuture<?> retrieve(Object key) {
      seen = version(key);
      return super.retrieve(key);
    }

    @Override
    public void put(Object key, Object value) {
      store(key, value, seen);
    }
  }

  @Override
  public String getName() {
    return local.getName();
  }

  @Override
  public Object getNativeCache() {
    return local.getNativeCache();
  }

  @Override
  public ValueWrapper get(Object key) {
    return local.get(key);
  }

  @Override
  public <T> T get(Object key, Class<T> type) {
    return local.get(key, type);
  }

  @Override
  public <T> T get(Object key, Callable<T> loader) {
    var seen = version(key);
    try {
      return local.get(key, () -> load(key, loader));
    } finally {
      removeIfStale(key, seen);
    }
  }

  private <T> T load(Object key, Callable<T> loader) throws Exception {
    loading.add(key);
    try {
      return loader.call();
    } finally {
      loading.remove(key);
    }
  }

  @Override
  public CompletableFuture<?> retrieve(Object key) {
    return local.retrieve(key);
  }

  @Override
  public <T> CompletableFuture<T> retrieve(Object key, Supplier<CompletableFuture<T>> loader) {
    var seen = version(key);
    return local.retrieve(key, loader).whenComplete((value, failure) -> removeIfStale(key, seen));
  }

  @Override
  public void put(Object key, Object value) {
    var stored = putNow(key, value);
    Transactions.afterCompletion(isCommitted -> {
      if (isCommitted && version(key) == stored) {
        putNow(key, value);
      } else {
        evictNow(key);
      }
    });
  }

  /** Returns the version of the new entry. */
  private long putNow(Object key, Object value) {
    evictions.incrementAndGet(stripe(key));
    var version = version(key);
    store(key, value, version);
    manager.send(new Invalidation(getName(), key));
    return version;
  }

  @Override
  public ValueWrapper putIfAbsent(Object key, Object value) {
    var seen = version(key);
    var present = local.putIfAbsent(key, value);
    removeIfStale(key, seen);
    return present;
  }

  @Override
  public void evict(Object key) {
    evictIfPresent(key);
  }

  @Override
  public boolean evictIfPresent(Object key) {
    Transactions.afterCompletion(isCommitted -> evictNow(key));
    return evictNow(key);
  }

  private boolean evictNow(Object key) {
    var wasPresent = removeHere(key);
    manager.send(new Invalidation(getName(), key));
    return wasPresent;
  }

  @Override
  public void clear() {
    invalidate();
  }

  @Override
  public boolean invalidate() {
    return evictIfPresent(null);
  }

  /** Removes an entry in this process only, or all of them if the key is null. */
  final boolean removeHere(Object key) {
    if (key == null) {
      clears.incrementAndGet();
      return local.invalidate();
    }
    evictions.incrementAndGet(stripe(key));
    // The removal would wait for the loader, whose caller checks the version anyway.
    return !loading.contains(key) && local.evictIfPresent(key);
  }

  final long version(Object key) {
    return clears.get() + evictions.get(stripe(key));
  }

  final long allVersions() {
    return clears.get() + IntStream.range(0, STRIPES).mapToLong(evictions::get).sum();
  }

  final void store(Object key, Object value, long seen) {
    // The first check keeps readers from seeing the old value, and the second closes the race.
    if (isCurrent(key, seen)) {
      local.put(key, value);
    }
    removeIfStale(key, seen);
  }

  private void removeIfStale(Object key, long seen) {
    if (!isCurrent(key, seen)) {
      local.evictIfPresent(key);
    }
  }

  private boolean isCurrent(Object key, long seen) {
    return version(key) == seen && manager.isConnected();
  }

  private static int stripe(Object key) {
    return Math.floorMod(key.hashCode(), STRIPES);
  }
}
