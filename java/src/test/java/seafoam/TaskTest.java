// Safety tests: never retried.

package seafoam;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

/** What the binding adds to tasks, locks and leader functions: exceptions and interrupts. */
class TaskTest extends Support {
  @Test
  void aTaskThrowsTheExceptionOfItsFunction() throws Exception {
    var a = start("a");
    var intended = new IOException("intended\0");
    Handler<Run> fail =
        run -> {
          throw intended;
        };
    var thrown =
        assertThrows(
            ExecutionException.class, () -> a.runTask("report", null, TaskOptions.DEFAULT, fail));
    assertEquals(intended, thrown.getCause());
    assertFalse(Thread.interrupted());
    var tooShort = TaskOptions.DEFAULT.lease(Duration.ofMillis(1)).retries(1);
    var rejected = assertThrows(RuntimeException.class, () -> a.runTask("a", null, tooShort, fail));
    assertTrue(rejected.getMessage().contains("lease = 1ms"));
  }

  @Test
  void aLockThrowsTheExceptionOfItsBlockUnlessItWasLost() throws Exception {
    var a = start("a");
    ClusterLock.Block<IOException> fail =
        lock -> {
          throw new IOException("intended");
        };
    assertThrows(IOException.class, () -> a.lock("migrate", fail));
    ClusterLock.Block<IOException> lose =
        lock -> {
          lock.extend(Duration.ZERO, Duration.ofMillis(20));
          new CountDownLatch(1).await();
        };
    var options = LockOptions.DEFAULT.atMost(Duration.ofHours(1));
    var lost = assertThrows(SeafoamException.class, () -> a.lock("migrate", null, options, lose));
    assertEquals(ErrorCode.NOT_LEADER, lost.code());
    assertEquals(InterruptedException.class, lost.getSuppressed()[0].getClass());
    assertFalse(Thread.interrupted());
  }

  @Test
  void aTaskThatReturnsOnAnInterruptedThreadHasFailed() throws Exception {
    var a = start(config("a"));
    Handler<Run> stopEarly = run -> Thread.currentThread().interrupt();
    assertThrows(Exception.class, () -> a.runTask("report", null, TaskOptions.DEFAULT, stopEarly));
    Thread.interrupted();
    assertTrue(a.tasks().toString().toLowerCase().contains("failed"));
  }

  @Test
  void aTaskThatClosesItsOwnClusterSucceeds() throws Exception {
    var a = start(config("a"));
    var b = start(config("b"));
    Handler<Run> closeAndFinish =
        run -> {
          a.close();
          Thread.sleep(100); // an interrupt would arrive here
        };
    assertTrue(a.runTask("report", null, TaskOptions.DEFAULT, closeAndFinish));
    assertEquals("done", b.tasks().get(0).lastRun().orElseThrow().outcome());
  }

  @Test
  void theInterruptOfAJobArrivesAfterItsTask() throws Exception {
    var a = start(config("a"));
    var seen = new CompletableFuture<List<Boolean>>();
    Handler<Run> task =
        run -> {
          a.close();
          Thread.sleep(300); // an interrupt would arrive here
        };
    a.runAsLeader(
        "mailer",
        null,
        run -> {
          var hasRun = a.runTask("report", null, TaskOptions.DEFAULT, task);
          seen.complete(List.of(hasRun, Thread.interrupted()));
        });
    assertEquals(List.of(true, true), seen.get(20, TimeUnit.SECONDS));
  }

  @Test
  void aTaskThatHasSeenTheEndOfItsJobFails() throws Exception {
    var a = start(config("a"));
    var tenure = a.job("mailer").leadership();
    Handler<Run> task =
        run -> {
          tenure.close();
          tenure.awaitEnd();
        };
    var stopped =
        assertThrows(
            SeafoamException.class, () -> a.runTask("report", null, TaskOptions.DEFAULT, task));
    assertEquals(ErrorCode.NOT_LEADER, stopped.code());
    assertTrue(a.runTask("other", null, TaskOptions.DEFAULT, Run::isHeld));
  }

  @Test
  void aJobIsNotHeldAfterItsRegistrationIsClosed() throws Exception {
    var present = new CompletableFuture<Run>();
    var isHeld = new CompletableFuture<Boolean>();
    Handler<Run> work =
        run -> {
          try {
            present.complete(run);
            new CountDownLatch(1).await();
          } finally {
            isHeld.complete(run.isHeld());
          }
        };
    var registration = start("a").runAsLeader("mailer", null, work);
    assertTrue(present.get(20, TimeUnit.SECONDS).isHeld());
    registration.close();
    assertFalse(isHeld.get(20, TimeUnit.SECONDS));
  }

  @Test
  void aBlockThatAbortsItsOwnClusterSucceeds() throws Exception {
    var a = start(config("a"));
    a.lock(
        "migrate",
        lock -> {
          a.abort();
          Thread.sleep(100); // an interrupt would arrive here
        });
    assertFalse(Thread.interrupted());
  }

  @Test
  void aTenureKeepsItsJobAfterTheClusterHasClosed() throws Exception {
    var a = start(config("a").leaderLeaseMillis(600_000));
    var b = start(config("b").leaderLeaseMillis(600_000));
    try (var tenure = a.job("mailer").leadership()) {
      a.abort();
      assertFalse(tenure.isHeld());
      assertFails(ErrorCode.TIMEOUT, () -> b.job("mailer").leadership(Duration.ofSeconds(1)));
    }
    b.job("mailer").leadership(PATIENCE).close();
    eventually(() -> b.node("a").orElseThrow().status() == NodeStatus.LEFT);
  }

  @Test
  void theFunctionOfALeaderIsRetriedAndInterrupted() throws Exception {
    var a = start("a");
    var second = new CountDownLatch(1);
    Handler<Run> work =
        run -> {
          if (run.attempt() == 1) {
            throw new IOException("intended");
          }
          second.countDown();
          new CountDownLatch(1).await();
        };
    var registration = a.runAsLeader("mailer", null, work);
    assertTrue(second.await(20, TimeUnit.SECONDS));
    registration.close();
    assertFalse(a.job("mailer").isLeader());
  }

  @Test
  void aFunctionThatInterruptsItselfRunsAgain() throws Exception {
    var runs = new CountDownLatch(2);
    Handler<Run> work =
        run -> {
          runs.countDown();
          Thread.currentThread().interrupt();
        };
    var registration = start("a").runAsLeader("mailer", null, work);
    assertTrue(runs.await(20, TimeUnit.SECONDS));
    registration.close();
  }

  @Test
  void leaveDoesNotWaitForTheFunctionsThatCallIt() throws Exception {
    var a = start("a");
    var hasLeft = new CountDownLatch(1);
    ClusterLock.Block<RuntimeException> leave =
        lock -> {
          a.close();
          hasLeft.countDown();
        };
    Handler<Run> task = run -> a.lock("table", leave);
    a.runAsLeader("mailer", null, job -> a.runTask("report", null, TaskOptions.DEFAULT, task));
    assertTrue(hasLeft.await(15, TimeUnit.SECONDS));
  }
}
