package seafoam.spring;

import java.util.function.Consumer;
import java.util.function.UnaryOperator;
import org.springframework.cache.Cache;
import org.springframework.cache.transaction.TransactionAwareCacheDecorator;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.util.ClassUtils;

/** Spring's transactions, whose modules are optional. Only the nested classes refer to them. */
final class Transactions {
  private static final boolean IS_PRESENT =
      exists("org.springframework.transaction.support.TransactionSynchronization");
  private static final boolean HAS_DECORATOR =
      IS_PRESENT && exists("org.springframework.cache.transaction.TransactionAwareCacheDecorator");

  private Transactions() {}

  /** If this thread has a transaction, calls the action at its end, with true after a commit. */
  static void afterCompletion(Consumer<Boolean> action) {
    if (IS_PRESENT) {
      Completion.register(action);
    }
  }

  /** Replaces the cache inside a transaction-aware one. Returns any other cache unchanged. */
  static Cache mapTarget(Cache cache, UnaryOperator<Cache> replace) {
    return HAS_DECORATOR ? Decorators.mapTarget(cache, replace) : cache;
  }

  private static boolean exists(String name) {
    return ClassUtils.isPresent(name, Transactions.class.getClassLoader());
  }

  private record Completion(Consumer<Boolean> action) implements TransactionSynchronization {
    static void register(Consumer<Boolean> action) {
      if (TransactionSynchronizationManager.isSynchronizationActive()) {
        TransactionSynchronizationManager.registerSynchronization(new Completion(action));
      }
    }

    @Override
    public void afterCompletion(int status) {
      action.accept(status == STATUS_COMMITTED);
    }
  }

  private static final class Decorators {
    static Cache mapTarget(Cache cache, UnaryOperator<Cache> replace) {
      if (cache instanceof TransactionAwareCacheDecorator decorator
          && decorator.getTargetCache() instanceof ClusterCache target) {
        return new TransactionAwareCacheDecorator(replace.apply(target));
      }
      return cache;
    }
  }
}
