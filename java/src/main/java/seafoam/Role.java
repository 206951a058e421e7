package seafoam;

import java.time.Duration;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BooleanSupplier;

/** Implements {@link Leadership} for a job, or for the lead of the cluster if job is null. */
record Role(Handle cluster, String job, Callbacks callbacks, Log log, RunningWork running) {
  /** A wait cannot be abandoned: it could get a job that nobody would give back. */
  private static final long SLICE_MILLIS = 200;

  private static final Duration PAUSE_AFTER_FAILURE = Duration.ofSeconds(1);

  Tenure await() throws InterruptedException {
    return await(Duration.ofMillis(Limits.WAIT_MILLIS));
  }

  Tenure await(Duration timeout) throws InterruptedException {
    var millis = Arguments.millis(timeout);
    var begin = System.nanoTime();
    for (var left = millis; !Thread.interrupted(); ) {
      var slice = Math.min(left, SLICE_MILLIS);
      var tenure = Blocking.getUninterruptibly(() -> elected(slice));
      if (tenure.isPresent()) {
        return tenure.get().workHere();
      }
      left = millis - TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - begin);
      if (left <= 0) {
        var message = "this node does not lead " + this + " yet, after " + millis + " ms";
        throw new SeafoamException(ErrorCode.TIMEOUT, message);
      }
    }
    throw new InterruptedException();
  }

  private Optional<Tenure> elected(long millis) {
    try {
      if (job == null) {
        var lease = C.clusterLeadership(cluster, 0, millis);
        return Optional.of(new Tenure(this, lease.term(), TermQuality.of(lease.quality())));
      }
      var lease = C.clusterJobLeadership(cluster, job, 0, millis);
      return Optional.of(new Tenure(this, lease.term(), TermQuality.of(lease.quality())));
    } catch (SeafoamException failure) {
      if (failure.code() != ErrorCode.TIMEOUT) {
        throw failure;
      }
      return Optional.empty();
    }
  }

  /** Blocks until a tenure has ended, and fails with TIMEOUT if it has not. */
  void awaitEnd(long term, long millis) {
    Runnable call =
        job == null
            ? () -> C.clusterLeadershipLost(cluster, term, millis)
            : () -> C.clusterJobLeadershipLost(cluster, job, term, millis);
    SeafoamException.ignoring(call, ErrorCode.CLOSED);
  }

  void resign(long term) {
    running.end(job, term);
    Runnable call =
        job == null
            ? () -> C.clusterLeadershipResign(cluster, term)
            : () -> C.clusterJobLeadershipResign(cluster, job, term);
    SeafoamException.ignoring(() -> Blocking.runUninterruptibly(call), ErrorCode.CLOSED);
  }

  boolean isLeader() {
    return cluster.test(
        it -> job == null ? C.clusterIsLeader(it) : C.clusterJobIsLeader(it, job), false);
  }

  Optional<Lease> lease() {
    if (job == null) {
      var it = C.clusterLease(cluster);
      return Results.lease(it.held(), it.term(), it.remainingMillis(), it.quality());
    }
    var it = C.clusterJobLease(cluster, job);
    return Results.lease(it.held(), it.term(), it.remainingMillis(), it.quality());
  }

  Registration install(Handler<Tenure> work) {
    Objects.requireNonNull(work, "work");
    var first = elected(0); // fails if this node can never lead
    var timeout = workTimeout();
    var interrupter = new Interrupter();
    return callbacks.install(
        isRemoved -> lead(first, work, isRemoved, interrupter),
        thread -> stop(thread, interrupter, timeout));
  }

  /** Interrupts the work once in each tenure, so that its cleanup is not interrupted again. */
  private static final class Interrupter {
    private final AtomicBoolean isUsed = new AtomicBoolean();

    void interrupt(Thread worker) {
      if (!isUsed.getAndSet(true)) {
        worker.interrupt();
      }
    }

    void reset() {
      isUsed.set(false);
    }
  }

  private Duration workTimeout() {
    var millis = Long.parseLong(C.clusterGet(cluster, "work_timeout_millis"));
    return Duration.ofMillis(millis == 0 ? Limits.WAIT_MILLIS : millis);
  }

  private void stop(Thread worker, Interrupter interrupter, Duration timeout) {
    if (worker == Thread.currentThread()) {
      return;
    }
    interrupter.interrupt(worker);
    Threads.join(worker, timeout);
    if (worker.isAlive() && !Thread.currentThread().isInterrupted()) {
      var text =
          "the work of the leader of %s has not returned within %d ms (work_timeout_millis)"
              + " after its registration was closed; this node resigns when it has";
      log.write(LogLevel.WARN, text.formatted(this, timeout.toMillis()), Optional.empty());
    }
  }

  private void lead(
      Optional<Tenure> first,
      Handler<Tenure> work,
      BooleanSupplier isRemoved,
      Interrupter interrupter) {
    for (var next = first; next.isPresent() || !isRemoved.getAsBoolean(); next = Optional.empty()) {
      try {
        var tenure = next.isPresent() ? next.get().workHere() : await();
        if (!hold(tenure, work, isRemoved, interrupter) && !isRemoved.getAsBoolean()) {
          Thread.sleep(PAUSE_AFTER_FAILURE.toMillis());
        }
      } catch (InterruptedException removedOrLost) {
        // The condition of the loop tells which.
      } catch (OutOfMemoryError full) {
        Recovery.pause();
      } catch (SeafoamException failure) {
        if (failure.code() != ErrorCode.CLOSED) {
          log.error("this node no longer waits for the lead of " + this, failure);
        }
        return;
      }
    }
  }

  /** Runs the work of one tenure, and returns false if it failed. */
  private boolean hold(
      Tenure tenure, Handler<Tenure> work, BooleanSupplier isRemoved, Interrupter interrupter) {
    var worker = Thread.currentThread();
    Runnable stop = null;
    try {
      stop = () -> interrupter.interrupt(worker);
      tenure.end().add(stop);
      if (!isRemoved.getAsBoolean()) {
        work.handle(tenure);
      }
    } catch (InterruptedException ended) {
      // This is how the work learns of the end.
    } catch (Throwable thrown) {
      log.error("the work of the leader of " + this + " failed; this node resigns", thrown);
      return false;
    } finally {
      tenure.end().remove(stop); // it must not interrupt the work of a later tenure
      Thread.interrupted();
      interrupter.reset();
      while (!tryResign(tenure)) {
        Recovery.pause();
      }
    }
    return true;
  }

  private static boolean tryResign(Tenure tenure) {
    try {
      tenure.close();
      return true;
    } catch (OutOfMemoryError full) {
      return false;
    }
  }

  @Override
  public String toString() {
    return job == null ? "the cluster" : "the job \"" + job + "\"";
  }
}
