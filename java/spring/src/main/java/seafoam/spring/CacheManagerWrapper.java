package seafoam.spring;

import org.springframework.beans.factory.ObjectProvider;
import org.springframework.beans.factory.SmartInitializingSingleton;
import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.cache.CacheManager;
import seafoam.Cluster;

/** Wraps the manager that Spring Boot configures. The wrapper ends with the cluster. */
final class CacheManagerWrapper implements BeanPostProcessor, SmartInitializingSingleton {
  private final ObjectProvider<Cluster> cluster;
  private final ObjectProvider<CacheManager> managers;

  CacheManagerWrapper(ObjectProvider<Cluster> cluster, ObjectProvider<CacheManager> managers) {
    this.cluster = cluster;
    this.managers = managers;
  }

  @Override
  public Object postProcessAfterInitialization(Object bean, String name) {
    if (name.equals("cacheManager")
        && bean instanceof CacheManager local
        && !(bean instanceof ClusterCacheManager)) {
      return new ClusterCacheManager(cluster.getObject(), local);
    }
    return bean;
  }

  @Override
  public void afterSingletonsInstantiated() {
    if (managers.stream().noneMatch(ClusterCacheManager.class::isInstance)) {
      throw new IllegalStateException(
          "seafoam.invalidate-caches is true, but there is no bean named cacheManager: add"
              + " @EnableCaching, or wrap your manager in a ClusterCacheManager");
    }
  }
}
