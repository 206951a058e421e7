package seafoam;

import java.time.Duration;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;

/** Implements {@link Leadership} for a job, or for the lead of the cluster if job is null. */
record Role(Handle cluster, String job, Log log, OpenTenures open) {
  static Role of(Leadership leadership) {
    return leadership instanceof Job job ? job.role() : ((Cluster) leadership).role(null);
  }

  Tenure await() throws InterruptedException {
    return await(Arguments.LONGEST);
  }

  Tenure await(Duration timeout) throws InterruptedException {
    return elected(timeout).get();
  }

  CompletableFuture<Tenure> awaitAsync(Duration timeout) {
    return elected(timeout).async(Tenure::close);
  }

  private Call<Tenure> elected(Duration timeout) {
    var millis = Arguments.millis(timeout);
    return Call.of(this::startWaiting, this::tenureOf)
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
    open.begin();
    return new Tenure(this, lease.term(), TermQuality.of(lease.quality()), true);
  }

  /** Starts the call that waits for the end of a tenure. */
  long startAwaitingEnd(long term) {
    return job == null
        ? C.clusterLeadershipLostAsync(cluster, term)
        : C.clusterJobLeadershipLostAsync(cluster, job, term);
  }

  void resign(long term, boolean wasWorking) {
    var name = job == null ? "" : job;
    var call = Call.of(() -> C.clusterLeadershipEndAsync(cluster, name, term, wasWorking));
    SeafoamException.ignoring(call::getUninterruptibly, ErrorCode.CLOSED);
    if (wasWorking) {
      open.end();
    }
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
    return run(0, run -> work.handle(tenureOf(run)));
  }

  /** If the tenure has ended already, its term gets the weaker quality. */
  private Tenure tenureOf(Run run) {
    var quality = lease().filter(it -> it.term() == run.token()).map(Lease::termQuality);
    return new Tenure(this, run.token(), quality.orElse(TermQuality.CLOCK_FLOOR), false);
  }

  /** Runs a function in each tenure, on a thread of its own. */
  Registration run(long progressMillis, Handler<Run> function) {
    var timeout = Cluster.workTimeout(cluster);
    var runs = C.clusterRunAsLeader(cluster, job == null ? "" : job, progressMillis);
    var runner = new Runner(cluster, this, runs);
    var thread = Threads.start(Threads.platform("seafoam-leads"), () -> runner.lead(function));
    return () -> {
      runner.stop();
      if (!Threads.join(thread, timeout)) {
        var text =
            "the work of the leader of %s has not returned within %d ms (work_timeout_millis)"
                + " after its registration was closed; this node resigns when it has";
        log.write(LogLevel.WARN, text.formatted(this, timeout.toMillis()), Optional.empty());
      }
    };
  }

  @Override
  public String toString() {
    return job == null ? "the cluster" : "the job \"" + job + "\"";
  }
}
