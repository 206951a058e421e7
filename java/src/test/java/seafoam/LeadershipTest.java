// Safety tests: never retried.

package seafoam;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.FutureTask;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.function.Function;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class LeadershipTest extends Support {
  @Test
  void closingATenureEndsOnlyThatOne() throws Exception {
    var a = startLeader();
    var first = a.leadershipAsync().get();
    assertTrue(first.isHeld() && a.isLeader() && a.isValid());
    assertEquals(first.term(), a.lease().orElseThrow().term());
    assertEquals(List.of("a"), a.validity().seen());
    assertFalse(first.awaitEnd(Duration.ofMillis(1)));
    var end = first.onEnd();
    first.close();
    end.get();

    var second = a.leadership(PATIENCE);
    first.close();
    assertTrue(second.isHeld() && !first.isHeld() && second.term() > first.term());
    a.abort();
    second.awaitEnd();
    second.close();
    assertFalse(second.isHeld() || a.isLeader());
  }

  @Test
  void theLeadMovesWhenTheLastOfItsTenuresIsClosed() throws Exception {
    var a = start(config("a").arbiter("in-process").leaderLeaseMillis(600_000));
    var first = a.leadership(PATIENCE);
    var second = a.leadership(PATIENCE);
    second.close();
    second.close();
    assertFails(ErrorCode.TIMEOUT, () -> a.leadership(Duration.ofSeconds(1)));
    first.close();
    try (var next = a.leadership(PATIENCE)) {
      assertTrue(next.term() > first.term());
    }
  }

  @Test
  void theLeadIsHandedOverAndGivenUp() throws Exception {
    var a = startLeader();
    a.readyValid(1, PATIENCE);
    var tenure = a.leadership(PATIENCE);
    var b = start(config("b").lighthouses("a=127.0.0.1:1").leaderLeaseMillis(3000));
    b.readyValidAsync(2, PATIENCE).get();
    assertFails(ErrorCode.NOT_LEADER, b::resign);
    var events = a.events(EventKind.LEADER);
    var transfer = a.transferLeadershipAsync("b");
    assertTrue(tenure.awaitEnd(PATIENCE));
    tenure.close(); // the transfer waits for the work
    transfer.get();
    var elected = next(events, LeaderEvent.class, it -> it.leader().isPresent());
    assertEquals("b", elected.leader().orElseThrow().name());
    assertTrue(elected.term() > tenure.term() && elected.scope().isEmpty());
    assertEquals("b", a.leader().orElseThrow().name());
  }

  @Test
  void workIsInterruptedWhenItsTenureEnds() throws Exception {
    var a = startLeader();
    var seen = new LinkedBlockingQueue<Object>();
    var job = a.job("mailer");
    var registration =
        job.onLeadership(tenure -> {
          seen.add(tenure);
          try {
            new CountDownLatch(1).await();
          } finally {
            seen.add("stopped");
          }
        });
    var first = (Tenure) next(seen);
    first.close();
    assertEquals("stopped", next(seen));
    assertTrue(((Tenure) next(seen)).term() > first.term());
    registration.close();
    assertEquals("stopped", next(seen));
    eventually(() -> !job.isLeader());
  }

  /** Installs work whose cleanup takes 1.5 s and then awaits the latch. Waits until it runs. */
  private static Registration slowWork(
      Leadership role, LinkedBlockingQueue<String> seen, CountDownLatch mayStop)
      throws InterruptedException {
    var registration =
        role.onLeadership(_ -> {
          seen.add("began");
          try {
            new CountDownLatch(1).await();
          } finally {
            Thread.sleep(1500);
            mayStop.await();
            seen.add("stopped");
          }
        });
    assertEquals("began", next(seen));
    return registration;
  }

  @Test
  void closeHandsAJobOverAfterItsWorkHasStopped() throws Exception {
    var a = startLeader();
    var b = start(config("b").lighthouses("a=127.0.0.1:1").leaderLeaseMillis(3000));
    var seen = new LinkedBlockingQueue<String>();
    slowWork(b.job("mailer"), seen, new CountDownLatch(0));
    var successor = a.job("mailer").leadershipAsync().thenRun(() -> seen.add("successor"));
    b.close();
    assertEquals("stopped", seen.poll());
    successor.get();
  }

  @Test
  void workThatDoesNotStopInTimeIsLoggedAndNotInterruptedAgain() throws Exception {
    var a = start(config("a").lighthouses("a=127.0.0.1:1").workTimeoutMillis(200));
    var warnings = new LinkedBlockingQueue<String>();
    a.setLogger(line -> {
      if (line.text().matches(".*(work_timeout_millis|is still running).*")) {
        warnings.add(line.text());
      }
    });
    var seen = new LinkedBlockingQueue<String>();
    var mayStop = new CountDownLatch(1);
    slowWork(a, seen, mayStop).close();
    assertTrue(next(warnings).contains("registration"));
    a.leave(PATIENCE);
    assertTrue(next(warnings).contains("this node keeps it"));
    mayStop.countDown();
    assertEquals("stopped", next(seen));
  }

  @Test
  void closeDoesNotWaitForTheWorkThatCallsItOrThatWasGivenBack() throws Exception {
    // A close that waits for the lease or the work timeout exceeds the time limit of the test.
    var a =
        start(config("a").arbiter("none").leaderLeaseMillis(600_000).workTimeoutMillis(600_000));
    var group = a.group("feeds");
    group.shareExclusively(List.of("feed"));
    next(group.events(), WorkEvent.class);
    group.close();
    a.job("left").leadership().close();
    var closed = new CountDownLatch(1);
    a.job("mailer")
        .onLeadership(_ -> {
          a.close();
          closed.countDown();
        });
    closed.await();
  }

  @ParameterizedTest
  @CsvSource({
    "lead, cluster",
    "lead, tenure",
    "lead, registration",
    "job, cluster",
    "job, tenure",
    "job, registration"
  })
  void workThatCallsCloseGivesItsTenureBackWhenItReturns(String role, String closed)
      throws Exception {
    // No lease and no work timeout ends the tenure within the time limit of the test.
    var a = start(config("a").leaderLeaseMillis(600_000).workTimeoutMillis(600_000));
    var b = start(config("b").leaderLeaseMillis(600_000));
    Function<Cluster, Leadership> roleOf = node -> role.equals("job") ? node.job("mailer") : node;
    var seen = new LinkedBlockingQueue<String>();
    var contested = new CompletableFuture<Registration>();
    Handler<Tenure> work =
        tenure -> {
          seen.add("began");
          var registration = contested.join();
          Map.of("cluster", a, "tenure", tenure, "registration", registration).get(closed).close();
          seen.add("returns");
        };
    var registration = roleOf.apply(a).onLeadership(work);
    assertEquals("began", next(seen));
    roleOf.apply(b).onLeadership(_ -> seen.add("successor"));
    contested.complete(registration);
    assertEquals("returns", next(seen));
    // The work runs again for as long as the leader has not heard of the other candidate.
    for (var step = next(seen); !step.equals("successor"); step = next(seen)) {
      assertEquals(List.of("began", "returns"), List.of(step, next(seen)));
    }
  }

  @Test
  void closeWaitsForATenureWhoseThreadHasExitedAndKeepsIt() throws Exception {
    var a = start(config("a").leaderLeaseMillis(600_000).workTimeoutMillis(200));
    var b = start(config("b").leaderLeaseMillis(600_000));
    var taken = new FutureTask<>(() -> a.job("mailer").leadership());
    Threads.start(Thread::new, taken).join();
    try (var tenure = taken.get()) {
      a.close();
      assertFails(ErrorCode.TIMEOUT, () -> b.job("mailer").leadership(Duration.ofMillis(500)));
    }
    b.job("mailer").leadership(PATIENCE).close();
  }

  @Test
  void aLostLockDoesNotHideTheEndOfTheTenureAroundIt() throws Exception {
    var a = start("a");
    var isStillInterrupted = new CompletableFuture<Boolean>();
    var brief = LockOptions.DEFAULT.atMost(Duration.ofMillis(200));
    ClusterLock.Block<RuntimeException> sleep = lock -> new CountDownLatch(1).await();
    Handler<Tenure> work =
        tenure -> {
          ClusterLock.Block<RuntimeException> loseBoth =
              lock -> {
                assertThrows(InterruptedException.class, () -> sleep.run(lock));
                tenure.close();
                sleep.run(lock);
              };
          assertFails(ErrorCode.NOT_LEADER, () -> a.lock("table", null, brief, loseBoth));
          isStillInterrupted.complete(Thread.interrupted());
        };
    try (var _ = a.job("mailer").onLeadership(work)) {
      assertTrue(isStillInterrupted.get());
    }
  }

  @Test
  void workThatFailsIsLoggedAndResigns() throws Exception {
    var a = startLeader();
    var errors = new LinkedBlockingQueue<Long>();
    var failure = Pattern.compile("IllegalStateException: term (\\d+)");
    a.setLogger(line ->
        failure
            .matcher(line.text())
            .results()
            .forEach(it -> errors.add(Long.valueOf(it.group(1)))));
    a.job("mailer")
        .onLeadership(tenure -> {
          throw new IllegalStateException("term " + tenure.term());
        });
    assertTrue(next(errors) < next(errors));
  }

  @Test
  void aCancelledWaitKeepsNoJob() throws Exception {
    var job = startLeader().job("mailer");
    job.leadership().close();
    for (var round = 0; round < 5; round++) {
      var wait = job.leadershipAsync();
      if (!wait.cancel(true)) {
        wait.get().close();
      }
    }
    eventually(() -> !job.isLeader());
  }

  @Test
  void aNodeThatCanNeverLeadFailsAtOnce() throws Exception {
    var a = start(config("a").fallback(true));
    assertFails(ErrorCode.NOT_VALID, a::leadership, "fallback");
    assertFails(ErrorCode.NOT_VALID, () -> a.onLeadership(_ -> {}));
  }
}
