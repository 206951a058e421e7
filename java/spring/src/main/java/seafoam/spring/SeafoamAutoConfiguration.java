package seafoam.spring;

import java.util.Objects;
import net.javacrumbs.shedlock.core.LockProvider;
import org.springframework.beans.factory.ObjectProvider;
import org.springframework.boot.autoconfigure.AutoConfiguration;
import org.springframework.boot.autoconfigure.condition.ConditionalOnBooleanProperty;
import org.springframework.boot.autoconfigure.condition.ConditionalOnClass;
import org.springframework.boot.autoconfigure.condition.ConditionalOnMissingBean;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.boot.util.LambdaSafe;
import org.springframework.cache.CacheManager;
import org.springframework.cache.interceptor.CacheAspectSupport;
import org.springframework.context.ApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Import;
import org.springframework.core.env.Environment;
import seafoam.Cluster;
import seafoam.Seafoam;

/** Starts a cluster with the application, and connects it to the frameworks that are present. */
@AutoConfiguration
@ConditionalOnBooleanProperty(name = "seafoam.enabled", matchIfMissing = true)
@Import(Migrations.class)
public final class SeafoamAutoConfiguration {
  SeafoamAutoConfiguration() {}

  /** It has no shutdown hook, which would run beside that of Spring. */
  @Bean
  @ConditionalOnMissingBean
  Cluster seafoamCluster(Environment environment, ApplicationContext context) {
    if (Settings.usesDatabase(environment)) {
      Migrations.run(context);
    }
    var binder = Binder.get(environment);
    var config = Settings.read(environment);
    var cluster =
        Settings.usesDataSource(binder)
            ? DataSourceArbiter.read(binder, context).start(config)
            : Seafoam.start(config);
    cluster.setLogger(ClusterLog::write);
    return cluster;
  }

  @Bean
  Shutdown seafoamShutdown(Cluster cluster, ApplicationContext context) {
    return new Shutdown(cluster, context);
  }

  @Bean
  CacheOperations seafoamCacheOperations(ObjectProvider<CacheAspectSupport> aspects) {
    return new CacheOperations(aspects);
  }

  @Bean
  @ConditionalOnBooleanProperty("seafoam.invalidate-caches")
  static CacheManagerWrapper seafoamCacheManagerWrapper(
      ObjectProvider<Cluster> cluster, ObjectProvider<CacheManager> managers) {
    return new CacheManagerWrapper(cluster, managers);
  }

  @Configuration(proxyBeanMethods = false)
  @ConditionalOnClass(name = "net.javacrumbs.shedlock.core.LockProvider")
  static final class ShedLock {
    @Bean
    @ConditionalOnMissingBean(LockProvider.class)
    ClusterLockProvider seafoamLockProvider(Cluster cluster, ApplicationContext context) {
      var binder = Binder.get(context.getEnvironment());
      DataSourceArbiter.checkRouting(binder, context);
      return Settings.lockTimeout(binder)
          .map(timeout -> new ClusterLockProvider(cluster, timeout))
          .orElseGet(() -> new ClusterLockProvider(cluster));
    }
  }

  @Configuration(proxyBeanMethods = false)
  @ConditionalOnClass(name = "io.micrometer.core.instrument.binder.MeterBinder")
  static final class Metrics {
    @Bean
    ClusterMetrics seafoamMetrics(Cluster cluster) {
      return new ClusterMetrics(cluster);
    }
  }

  @Configuration(proxyBeanMethods = false)
  @ConditionalOnClass(
      name = {
        "org.springframework.boot.actuate.metrics.cache.CacheMeterBinderProvider",
        "io.micrometer.core.instrument.binder.MeterBinder"
      })
  static final class CacheMetricsOfBoot3 {
    /** Spring Boot chooses the meters of a cache by its class. */
    @Bean
    @SuppressWarnings("unchecked") // LambdaSafe skips the providers for other classes
    org.springframework.boot.actuate.metrics.cache.CacheMeterBinderProvider<ClusterCache>
        seafoamCacheMetersOfBoot3(ApplicationContext context) {
      var type = org.springframework.boot.actuate.metrics.cache.CacheMeterBinderProvider.class;
      return (cache, tags) ->
          LambdaSafe.callbacks(type, context.getBeansOfType(type).values(), cache.local())
              .invokeAnd(provider -> provider.getMeterBinder(cache.local(), tags))
              .filter(Objects::nonNull)
              .findFirst()
              .orElse(null);
    }
  }

  @Configuration(proxyBeanMethods = false)
  @ConditionalOnClass(
      name = {
        "org.springframework.boot.cache.metrics.CacheMeterBinderProvider",
        "io.micrometer.core.instrument.binder.MeterBinder"
      })
  static final class CacheMetricsOfBoot4 {
    /** Spring Boot chooses the meters of a cache by its class. */
    @Bean
    @SuppressWarnings("unchecked") // LambdaSafe skips the providers for other classes
    org.springframework.boot.cache.metrics.CacheMeterBinderProvider<ClusterCache>
        seafoamCacheMetersOfBoot4(ApplicationContext context) {
      var type = org.springframework.boot.cache.metrics.CacheMeterBinderProvider.class;
      return (cache, tags) ->
          LambdaSafe.callbacks(type, context.getBeansOfType(type).values(), cache.local())
              .invokeAnd(provider -> provider.getMeterBinder(cache.local(), tags))
              .filter(Objects::nonNull)
              .findFirst()
              .orElse(null);
    }
  }

  @Configuration(proxyBeanMethods = false)
  @ConditionalOnClass(name = "org.springframework.boot.actuate.health.HealthIndicator")
  @ConditionalOnBooleanProperty(name = "management.health.seafoam.enabled", matchIfMissing = true)
  static final class HealthOfBoot3 {
    @Bean
    @ConditionalOnMissingBean(name = "seafoamHealthIndicator")
    org.springframework.boot.actuate.health.HealthIndicator seafoamHealthIndicator(
        Cluster cluster) {
      return () -> {
        var health = ClusterHealth.of(cluster);
        return org.springframework.boot.actuate.health.Health.status(health.status())
            .withDetails(health.details())
            .build();
      };
    }
  }

  @Configuration(proxyBeanMethods = false)
  @ConditionalOnClass(name = "org.springframework.boot.health.contributor.HealthIndicator")
  @ConditionalOnBooleanProperty(name = "management.health.seafoam.enabled", matchIfMissing = true)
  static final class HealthOfBoot4 {
    @Bean
    @ConditionalOnMissingBean(name = "seafoamHealthIndicator")
    org.springframework.boot.health.contributor.HealthIndicator seafoamHealthIndicator(
        Cluster cluster) {
      return () -> {
        var health = ClusterHealth.of(cluster);
        return org.springframework.boot.health.contributor.Health.status(health.status())
            .withDetails(health.details())
            .build();
      };
    }
  }
}
