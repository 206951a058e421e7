package seafoam.spring;

import java.util.Collection;
import org.springframework.beans.factory.ObjectProvider;
import org.springframework.cache.Cache;
import org.springframework.cache.interceptor.BasicOperation;
import org.springframework.cache.interceptor.CacheAspectSupport;
import org.springframework.cache.interceptor.CacheOperationInvocationContext;
import org.springframework.cache.interceptor.CachePutOperation;
import org.springframework.cache.interceptor.CacheResolver;
import org.springframework.cache.interceptor.CacheableOperation;
import org.springframework.context.SmartLifecycle;

/**
 * Tells a {@link ClusterCache} which annotation a call comes from.
 *
 * <p>{@code @Cacheable} and {@code @CachePut} both call {@link Cache#put}, and only the second must
 * invalidate the other copies. Otherwise the processes would keep evicting what the others have
 * loaded. Only a resolver learns the operation, so this class wraps the default one. That exists
 * once all singletons do.
 */
final class CacheOperations implements SmartLifecycle {
  private final ObjectProvider<CacheAspectSupport> aspects;
  private volatile boolean isInstalled;

  private record Resolver(CacheResolver original) implements CacheResolver {
    @Override
    public Collection<? extends Cache> resolveCaches(CacheOperationInvocationContext<?> context) {
      var operation = context.getOperation();
      return original.resolveCaches(context).stream().map(it -> view(it, operation)).toList();
    }

    private static Cache view(Cache cache, BasicOperation operation) {
      if (cache instanceof ClusterCache own && operation instanceof CacheableOperation) {
        return own.forLoad();
      }
      if (cache instanceof ClusterCache own && operation instanceof CachePutOperation) {
        return own.forUpdate();
      }
      return Transactions.mapTarget(cache, target -> view(target, operation));
    }
  }

  CacheOperations(ObjectProvider<CacheAspectSupport> aspects) {
    this.aspects = aspects;
  }

  @Override
  public void start() {
    for (var aspect : aspects) {
      var original = aspect.getCacheResolver();
      if (original != null && !(original instanceof Resolver)) {
        aspect.setCacheResolver(new Resolver(original));
      }
    }
    isInstalled = true;
  }

  @Override
  public void stop() {
    isInstalled = false;
  }

  @Override
  public boolean isRunning() {
    return isInstalled;
  }

  @Override
  public int getPhase() {
    return Integer.MIN_VALUE;
  }
}
