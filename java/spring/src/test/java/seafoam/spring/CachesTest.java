package seafoam.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.micrometer.core.instrument.simple.SimpleMeterRegistry;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.function.Supplier;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.boot.actuate.metrics.cache.CacheMeterBinderProvider;
import org.springframework.boot.actuate.metrics.cache.CacheMetricsRegistrar;
import org.springframework.boot.autoconfigure.ImportAutoConfiguration;
import org.springframework.boot.autoconfigure.cache.CacheAutoConfiguration;
import org.springframework.boot.autoconfigure.task.TaskExecutionAutoConfiguration;
import org.springframework.cache.Cache;
import org.springframework.cache.CacheManager;
import org.springframework.cache.annotation.CacheEvict;
import org.springframework.cache.annotation.CachePut;
import org.springframework.cache.annotation.Cacheable;
import org.springframework.cache.annotation.EnableCaching;
import org.springframework.cache.concurrent.ConcurrentMapCache;
import org.springframework.cache.concurrent.ConcurrentMapCacheManager;
import org.springframework.cache.transaction.TransactionAwareCacheManagerProxy;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Import;
import org.springframework.integration.transaction.PseudoTransactionManager;
import org.springframework.scheduling.concurrent.ThreadPoolTaskExecutor;
import org.springframework.transaction.support.TransactionTemplate;
import seafoam.Cluster;
import seafoam.SeafoamException;

class CachesTest extends Support {
  @EnableCaching
  static class Shop {
    @Bean
    CacheManager cacheManager(Cluster cluster) {
      return new ClusterCacheManager(cluster, new ConcurrentMapCacheManager());
    }

    @Bean
    Prices prices() {
      return new Prices();
    }
  }

  @EnableCaching
  @Import(Prices.class)
  static class WithProxy {
    @Bean
    CacheManager cacheManager(Cluster cluster) {
      return new TransactionAwareCacheManagerProxy(
          new ClusterCacheManager(cluster, new ConcurrentMapCacheManager()));
    }
  }

  @EnableCaching
  @Import(Prices.class)
  @ImportAutoConfiguration(CacheAutoConfiguration.class)
  static class ConfiguredByBoot {}

  static class Prices {
    @Cacheable(cacheNames = "prices", key = "#key")
    public String get(Object key, Supplier<String> load) {
      return load.get();
    }

    @Cacheable(cacheNames = "prices", key = "#key")
    public CompletableFuture<String> getAsync(Object key, CompletableFuture<String> load) {
      return load;
    }

    @CachePut(cacheNames = "prices", key = "#key")
    public String set(Object key, Supplier<String> write) {
      return write.get();
    }

    @CacheEvict(cacheNames = "prices", key = "#key")
    public void remove(Object key) {}

    @CacheEvict(cacheNames = "prices", allEntries = true)
    public void removeAll() {}
  }

  private record Replica(ConfigurableApplicationContext context, Prices prices, Cache cache) {
    Replica(ConfigurableApplicationContext context) {
      this(
          context,
          context.getBean(Prices.class),
          context.getBean(CacheManager.class).getCache("prices"));
    }

    void load(Object key) {
      prices.get(key, () -> "old");
    }

    boolean has(Object key) {
      return cache.get(key) != null;
    }

    /**
     * Waits until another replica has applied what this one has sent. Messages keep their order.
     */
    void flushTo(Replica other) {
      var marker = (ClusterCache) other.context.getBean(CacheManager.class).getCache("marker");
      var seen = marker.version("");
      context.getBean(CacheManager.class).getCache("marker").evict("");
      eventually(() -> marker.version("") != seen);
    }
  }

  private Replica a;
  private Replica b;

  @BeforeEach
  void startReplicas() {
    a = new Replica(run(application(Shop.class)));
    b = new Replica(run(application(Shop.class)));
    for (var pair : List.of(List.of(a, b), List.of(b, a))) {
      // Only a message removes one entry and keeps the other, and the join precedes it.
      eventually(() -> {
        var kept = pair.get(1).has("kept") && !pair.get(1).has("sent");
        pair.get(1).load("sent");
        pair.get(1).load("kept");
        pair.get(0).prices.remove("sent");
        return kept;
      });
      pair.get(0).flushTo(pair.get(1));
    }
  }

  @ImportAutoConfiguration(TaskExecutionAutoConfiguration.class)
  static class WithExecutor {}

  @Test
  void aTaskThatTheShutdownAwaitsCanEvict() throws Exception {
    var awaits = "spring.task.execution.shutdown.await-termination";
    var builder = application(Shop.class, WithExecutor.class);
    var c = new Replica(run(builder.properties(awaits + "=true", awaits + "-period=60s")));
    c.flushTo(b);
    b.load("tea");
    var closer = new Thread(c.context::close);
    var isRunning = new CountDownLatch(1);
    var task =
        c.context
            .getBean(ThreadPoolTaskExecutor.class)
            .submit(() -> {
              isRunning.countDown();
              eventually(() -> closer.getState() == Thread.State.TIMED_WAITING);
              c.prices.remove("tea");
            });
    isRunning.await();
    closer.start();
    task.get();
    closer.join();
    eventually(() -> !b.has("tea"));
  }

  @Test
  void aLoadLeavesTheOtherCopy() {
    b.load("tea");
    a.load("tea");
    a.prices.getAsync("jam", CompletableFuture.completedFuture("old")).join();
    b.prices.getAsync("jam", CompletableFuture.completedFuture("old")).join();
    a.flushTo(b);
    b.flushTo(a);
    assertThat(List.of(a, b)).allMatch(it -> it.has("tea") && it.has("jam"));
  }

  @Test
  void anUpdateRemovesTheOtherCopy() {
    b.load("tea");
    a.prices.set("tea", () -> "new");
    a.flushTo(b);
    assertThat(a.cache.get("tea", String.class)).isEqualTo("new");
    assertThat(b.has("tea")).isFalse();
    assertThat(b.has("kept")).isTrue();
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void aTransactionInvalidatesAgainWhenItEnds(boolean commits) {
    new TransactionTemplate(new PseudoTransactionManager())
        .executeWithoutResult(transaction -> {
          a.prices.remove("tea");
          a.prices.set("jam", () -> "new");
          a.flushTo(b);
          a.load("tea");
          List.of("tea", "jam").forEach(b::load);
          if (!commits) {
            transaction.setRollbackOnly();
          }
        });
    a.flushTo(b);
    assertThat(List.of(a.has("tea"), b.has("tea"), b.has("jam"))).containsOnly(false);
    assertThat(a.has("jam")).isEqualTo(commits);
    assertThat(b.has("kept")).isTrue();
  }

  @Test
  void aLoadThroughTheTransactionAwareProxyLeavesTheOtherCopy() {
    var c = new Replica(run(application(WithProxy.class)));
    c.flushTo(b);
    c.load("kept");
    c.flushTo(b);
    assertThat(b.has("kept")).isTrue();
  }

  @Test
  void theManagerOfBootKeepsItsSettings() {
    var enabled = "seafoam.invalidate-caches=true";
    var names = "spring.cache.cache-names=prices,marker";
    var c = new Replica(run(application(ConfiguredByBoot.class).properties(enabled, names)));
    assertThat(c.context.getBean(CacheManager.class).getCache("unlisted")).isNull();
    c.prices.remove("kept");
    eventually(() -> !b.has("kept"));
    assertThatThrownBy(() -> run(application().properties(enabled)))
        .hasMessageContaining("@EnableCaching");
  }

  @Test
  void anUpdateThatAnotherOvertakesIsNotKept() {
    a.prices.set(
        "tea",
        () -> {
          b.prices.set("tea", () -> "newer");
          b.flushTo(a);
          return "new";
        });
    assertThat(a.has("tea")).isFalse();
  }

  @Test
  void anEvictionRemovesOnlyItsKey() {
    var keys = List.<Object>of("7", 7, 7L, UUID.randomUUID(), "", "tea\0🍵");
    keys.forEach(b::load);
    for (var index = 0; index < keys.size(); index++) {
      a.prices.remove(keys.get(index));
      a.flushTo(b);
      assertThat(keys.stream().filter(b::has)).isEqualTo(keys.subList(index + 1, keys.size()));
    }
  }

  @Test
  void aKeyThatCannotBeSentClearsTheOtherCache() {
    for (var key : List.of(List.of(1, 2), "x".repeat(5000), "half \ud83c")) {
      b.load(key);
      a.prices.remove(key);
      a.flushTo(b);
      assertThat(b.has(key)).isFalse();
      assertThat(a.has("kept")).isTrue();
    }
  }

  @Test
  void allEntriesAreRemovedEverywhere() {
    a.prices.removeAll();
    a.flushTo(b);
    assertThat(List.of(a, b)).noneMatch(it -> it.has("kept"));
  }

  @Test
  void aValueThatWasLoadedDuringAnInvalidationIsNotKept() throws Exception {
    var loading = new CountDownLatch(1);
    var value = new CompletableFuture<String>();
    Supplier<String> slow =
        () -> {
          loading.countDown();
          return value.join();
        };
    var loaded = CompletableFuture.supplyAsync(() -> b.prices.get("tea", slow));
    var loadedAsync = b.prices.getAsync("jam", value);
    loading.await();
    a.prices.remove("tea");
    a.prices.remove("jam");
    a.flushTo(b);
    value.complete("old");
    assertThat(List.of(loaded.get(), loadedAsync.get())).containsOnly("old");
    assertThat(b.has("tea") || b.has("jam")).isFalse();
  }

  @Test
  void aSynchronizedLoadDelaysNoInvalidation() {
    b.cache.get(
        "tea",
        () -> {
          a.prices.remove("tea");
          a.flushTo(b);
          return "old";
        });
    assertThat(b.has("tea")).isFalse();
  }

  @Test
  void bootFindsTheMetersOfTheLocalCache() {
    CacheMeterBinderProvider<ConcurrentMapCache> local =
        (cache, tags) -> registry -> registry.counter("cache.gets", tags);
    a.context.getBeanFactory().registerSingleton("localMeters", local);
    CacheMeterBinderProvider<?> wrapper =
        a.context.getBean("seafoamCacheMetersOfBoot3", CacheMeterBinderProvider.class);
    var registry = new SimpleMeterRegistry();
    new CacheMetricsRegistrar(registry, List.of(local, wrapper)).bindCacheToRegistry(a.cache);
    assertThat(registry.find("cache.gets").tag("name", "prices").counter()).isNotNull();
  }

  @Test
  void aMemberThatJoinsClearsNothing() {
    var c = new Replica(run(application(Shop.class)));
    a.flushTo(c);
    b.flushTo(c);
    c.load("tea");
    new Replica(run(application(Shop.class))).flushTo(c);
    assertThat(c.has("tea")).isTrue();
  }

  @Test
  void aMemberThatDiesClearsTheCachesButOneThatLeavesDoesNot() {
    var c = new Replica(run(application(Shop.class)));
    c.flushTo(b);
    b.load("tea");
    c.context.close();
    eventually(() -> cluster(b.context).healthyNodes().size() == 2);
    a.flushTo(b);
    assertThat(b.has("tea")).isTrue();
    cluster(a.context).abort();
    eventually(() -> !b.has("tea"));
  }

  @ParameterizedTest
  @ValueSource(strings = {"no name", "prices\0?", "prices\0iseven"})
  void aMessageThatCannotBeReadClearsTheCache(String message) throws Exception {
    var group = cluster(run(application())).group("sf:caches");
    group.ready(3, PATIENCE);
    b.load("tea");
    // The byte 1 announces a key.
    group.post((ClusterCacheManager.NAME + "\0\1" + message).getBytes(StandardCharsets.UTF_8));
    eventually(() -> !b.has("tea"));
    group.close();
  }

  @Test
  void withoutItsClusterNothingIsCachedAndEvictionsFail() {
    cluster(a.context).abort();
    eventually(() -> !a.has("kept"));
    a.load("tea");
    a.cache.get("jam", () -> "old");
    a.cache.putIfAbsent("egg", "old");
    assertThat(List.of("tea", "jam", "egg")).noneMatch(a::has);
    assertThatThrownBy(() -> a.prices.remove("tea")).isInstanceOf(SeafoamException.class);
  }
}
