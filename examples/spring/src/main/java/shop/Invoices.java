package shop;

import java.time.Duration;
import java.time.LocalDate;
import java.time.ZoneOffset;
import java.util.concurrent.ExecutionException;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.stereotype.Component;
import seafoam.Cluster;
import seafoam.TaskOptions;

// snippet
/** Sends the invoices each night at 02:00 UTC, in one replica. */
@Component
class Invoices {
  private final Cluster cluster;

  Invoices(Cluster cluster) {
    this.cluster = cluster;
  }

  // Called each minute until 02:59, in case no replica was up at 02:00. The task runs once.
  @Scheduled(cron = "0 * 2 * * *", zone = "UTC")
  void send() throws InterruptedException, ExecutionException {
    var scheduled = LocalDate.now(ZoneOffset.UTC).atTime(2, 0).toInstant(ZoneOffset.UTC);
    var options = TaskOptions.DEFAULT.grace(Duration.ofHours(1)).retries(2);
    cluster.runTask("invoices", scheduled, options, run -> System.out.println("invoices sent"));
  }
}
// end
