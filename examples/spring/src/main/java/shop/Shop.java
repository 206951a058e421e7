package shop;

import net.javacrumbs.shedlock.spring.annotation.EnableSchedulerLock;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.cache.annotation.EnableCaching;
import org.springframework.context.annotation.Bean;
import org.springframework.scheduling.annotation.EnableScheduling;
import seafoam.Cluster;
import seafoam.spring.LeaderInitiator;

/** Replicas that cache prices, and of which one at a time sends mail or writes a report. */
@SpringBootApplication
@EnableCaching
@EnableScheduling
@EnableSchedulerLock(defaultLockAtMostFor = "10s")
public class Shop {
  public static void main(String[] arguments) {
    SpringApplication.run(Shop.class, arguments);
  }

  @Bean
  LeaderInitiator mailerElection(Cluster cluster, Mailer mailer) {
    return new LeaderInitiator(cluster, mailer);
  }
}
