package shop;

import net.javacrumbs.shedlock.spring.annotation.SchedulerLock;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.stereotype.Component;

/** Scheduled in every replica. The starter provides the lock. */
@Component
class Reports {
  @Scheduled(cron = "*/2 * * * * *")
  @SchedulerLock(name = "report", lockAtLeastFor = "1s")
  void write() throws InterruptedException {
    System.out.println("report begins at " + System.currentTimeMillis());
    Thread.sleep(2500);
    System.out.println("report ends at " + System.currentTimeMillis());
  }
}
