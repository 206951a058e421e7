package seafoam;

import java.time.Duration;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BooleanSupplier;
import java.util.function.UnaryOperator;

/** Implements {@link Leadership} for a job, or for the lead of the cluster if job is null. */
record Role(Handle cluster, String job, Callbacks callbacks, Log log, RunningWork running) {
  private static final Duration PAUSE_AFTER_FAILURE = Duration.ofSeconds(1);

  static Role of(Leadership leadership) {
    return leadership instanceof Job job ? job.role() : ((Cluster) leadership).role();
  }

  Tenure await() throws InterruptedException {
    return await(Arguments.LONGEST);
  }

  Tenure await(Duration timeout) throws InterruptedException {
    return elected(timeout, Tenure::workHere).get();
  }

  CompletableFuture<Tenure> awaitAsync(Duration timeout) {
    return elected(timeout, Tenure::passOn).async(Tenure::close);
  }

  private Call<Tenure> elected(Duration timeout, UnaryOperator<Tenure> assign) {
    var millis = Arguments.millis(timeout);
    return Call.of(this::startWaiting, call -> assign.apply(tenureOf(call)))
        .within(
            millis,
            false,
            () -> "this node does not lead " + this + " yet, after " + millis + " ms");
  }

  private long startWaiting() {
    return job == null
        ? C.clusterLeadershipAsync(cluster, 0)
        : C.clusterJobLeadershipAsync(cluster, job, 0);
  }

  private Tenure tenureOf(long call) {
    var lease = C.callFinishLease(call);
    return new Tenure(this, lease.term(), TermQuality.of(lease.quality()));
  }

  private Optional<Tenure> current() {
    var found = new Tenure[1];
    Blocking.inTime(() -> found[0] = elected(Duration.ZERO, it -> it).getUninterruptibly());
    return Optional.ofNullable(found[0]);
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
    Runnable call =
        job == null
            ? Call.of(() -> C.clusterLeadershipResignAsync(cluster, term))::getUninterruptibly
            : () -> C.clusterJobLeadershipResign(cluster, job, term);
    SeafoamException.ignoring(call, ErrorCode.CLOSED);
    running.end(job, term);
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
    var first = current(); // fails if this node can never lead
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
