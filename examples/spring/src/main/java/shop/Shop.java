package shop;

import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.cache.CacheManager;
import org.springframework.cache.annotation.EnableCaching;
import org.springframework.cache.caffeine.CaffeineCacheManager;
import org.springframework.context.annotation.Bean;
import seafoam.Cluster;
import seafoam.spring.ClusterCacheManager;
import seafoam.spring.LeaderInitiator;

/** Replicas that cache prices, and of which one sends mail. */
@SpringBootApplication
@EnableCaching
public class Shop {
  public static void main(String[] arguments) {
    SpringApplication.run(Shop.class, arguments);
  }

  @Bean
  CacheManager cacheManager(Cluster cluster) {
    var local = new CaffeineCacheManager();
    local.setCacheSpecification("maximumSize=10000,expireAfterWrite=10m");
    return new ClusterCacheManager(cluster, local);
  }

  @Bean
  LeaderInitiator mailerElection(Cluster cluster, Mailer mailer) {
    return new LeaderInitiator(cluster, mailer);
  }
}
