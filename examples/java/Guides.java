import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.concurrent.ExecutionException;
import seafoam.Cluster;
import seafoam.Group;
import seafoam.Handlers;
import seafoam.TaskOptions;
import seafoam.Tenure;

/** The passages that the guides show. Abstract methods stand for those of an application. */
abstract class Guides {
  abstract void sendMails(Tenure tenure);

  abstract void sendInvoices();

  abstract void sendReport();

  abstract void migrate(long token);

  void greet(Cluster cluster) throws InterruptedException {
    // snippet group
    try (var group = cluster.group("greeters")) {
      group.ready();
      group.post("hello");
      var handlers =
          new Handlers().onMessage(m -> System.out.println(m.sender().name() + " " + m.text()));
      group.serve(handlers);
    }
    // end
  }

  void chat(Group group) throws InterruptedException {
    // snippet subject
    group.subscribe("room.*");
    group.postSubject("room.lobby", "hello");
    group.serve(
        new Handlers().onSubjectMessage(m -> System.out.println(m.subject() + " " + m.text())));
    // end
  }

  void share(Group group) throws InterruptedException {
    // snippet share
    group.share(List.of("news", "sports", "weather"));
    group.serve(
        new Handlers()
            .onWork(
                work -> System.out.println("stop " + work.removed() + " start " + work.added())));
    // end
  }

  void lead(Cluster cluster) throws InterruptedException {
    // snippet job
    try (var tenure = cluster.job("mailer").leadership()) {
      sendMails(tenure); // until !tenure.isHeld()
    } // closing the tenure resigns
    // end
  }

  void claim(Cluster cluster) throws InterruptedException {
    // snippet claim
    if (cluster.claim("send invoices 2026-12", Cluster.REMEMBER_FOREVER, Duration.ofSeconds(30))) {
      sendInvoices();
    }
    // end
  }

  void report(Cluster cluster, Instant scheduled) throws InterruptedException, ExecutionException {
    // snippet task
    cluster.runTask("report", scheduled, TaskOptions.DEFAULT.retries(2), run -> sendReport());
    // end
  }

  void upgrade(Cluster cluster) throws InterruptedException {
    // snippet lock
    cluster.lock("migrate", lock -> migrate(lock.token()));
    // end
  }
}
