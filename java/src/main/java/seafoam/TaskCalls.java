package seafoam;

import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;

/** The calls of {@link Cluster} for scheduled tasks and the functions of leaders. */
abstract sealed class TaskCalls extends ClusterCalls permits LockCalls {
  /** Returns the role of a job, or for null that of the cluster's lead. */
  abstract Role role(String job);

  /** Converts a time for a C function to which 0 means the default. */
  static long positive(String name, Duration time) {
    if (time.isNegative() || time.isZero()) {
      throw Arguments.refused(name, time, "a positive time");
    }
    return Arguments.millis(time);
  }

  /**
   * Runs one occurrence of a scheduled task in one process of the cluster.
   *
   * <p>Make this call in every process, with the same name and the same scheduled time. The name
   * has 1 to 100 bytes. The result is true if the function has succeeded in this process, and false
   * if it did not run here.
   *
   * <p>The run must start within a grace period after the scheduled time, by default 60 s.
   * Otherwise it is recorded as missed. By default, a run waits until any earlier run of the task
   * has ended. With retries, a run starts again if it fails or its process is lost. The retry runs
   * in another process if one is waiting. With retries, the call therefore keeps waiting until no
   * further retry can be needed. The call fails if the last attempt that ran in this process has
   * failed.
   *
   * <p>A run holds a lease, and must stop if it loses that lease. A function that returns after it
   * could see that it must stop has failed. If it stops early for a reason of its own, it must
   * report a failure. {@link Cluster#leave} waits for runs in progress.
   *
   * <p>Note: With null as {@code scheduled}, the call requests an extra run. The function runs on
   * the calling thread, which is interrupted if the lease is lost. An ExecutionException has the
   * exception of the function as its cause.
   *
   * @throws SeafoamException {@code NOT_LEADER} if the function was stopped in this process; {@code
   *     TIMEOUT} if the cluster could not decide within the grace period which process runs the
   *     task; {@code INVALID_CONFIG} for an argument that is not accepted, or if {@code
   *     cluster_name} is required; {@code BUSY} if there are too many tasks, or too many calls in
   *     progress; {@code NOT_VALID} if no store or voters can decide and remember, or if a later
   *     version of seafoam has stored the task in a form that this one cannot read.
   */
  public boolean runTask(String name, Instant scheduled, TaskOptions options, Handler<Run> function)
      throws InterruptedException, ExecutionException {
    Objects.requireNonNull(function, "function");
    var at = scheduled == null ? 0 : Math.max(1, scheduled.toEpochMilli());
    var overlap = options.overlap.name();
    var runs =
        C.clusterRunTaskWithLease(
            handle(), name, at, options.graceMillis, options.retries, overlap, options.leaseMillis);
    try (var runner = new Runner(handle(), null, runs)) {
      var hasRun = runner.runTask(function);
      if (runner.thrown() != null) {
        throw new ExecutionException(runner.thrown());
      }
      return hasRun;
    }
  }

  /** See {@link #runTask}. The function runs on another thread. */
  public CompletableFuture<Boolean> runTaskAsync(
      String name, Instant scheduled, TaskOptions options, Handler<Run> function) {
    return Blocking.getAsync(() -> {
      try {
        return runTask(name, scheduled, options, function);
      } catch (ExecutionException failed) {
        throw (Exception) failed.getCause();
      }
    });
  }

  /**
   * Returns what the cluster has recorded about its tasks, sorted by name.
   *
   * @throws SeafoamException {@code TIMEOUT} if the arbiter or too many voters do not respond;
   *     {@code BUSY} if too many such calls are waiting.
   */
  public List<TaskRecord> tasks() throws InterruptedException {
    return listingTasks().get();
  }

  /** See {@link #tasks}. */
  public CompletableFuture<List<TaskRecord>> tasksAsync() {
    return listingTasks().async();
  }

  private Call<List<TaskRecord>> listingTasks() {
    return Call.of(() -> C.clusterTasksAsync(handle()), Results::tasks);
  }

  /**
   * Runs a function whenever this node leads the cluster or a job.
   *
   * <p>If the function fails, the node logs the error and gives up the lead. The node competes for
   * the lead again after 1 s. That delay doubles with each consecutive failure, up to 60 s. If the
   * function returns, the node also gives up the lead, and competes again after 1 s. The function
   * must stop when the node no longer leads, and {@link Cluster#leave} waits until it has stopped.
   *
   * <p>If you set a progress timeout, the function must report progress at least that often. If it
   * does not, it is told to stop, and the node gives up the lead even if the function hangs. With
   * the default leases, the node gives up the lead 1 to 3.3 s after the progress timeout has
   * expired. The node also gives up the lead if the function has not started within the progress
   * timeout, or within {@code work_timeout_millis}.
   *
   * <p>A second call for the same job in one process waits like another process.
   *
   * <p>Note: {@code job} and {@code progressTimeout} can be null. The function runs on a thread of
   * its own, which is interrupted when the tenure ends. Closing the registration stops it, and
   * waits for it for up to {@code work_timeout_millis}.
   *
   * @throws SeafoamException {@code NOT_VALID}, immediately, if this node can never lead; {@code
   *     INVALID_CONFIG} for an argument that is not accepted.
   */
  public Registration runAsLeader(String job, Duration progressTimeout, Handler<Run> function) {
    Objects.requireNonNull(function, "function");
    if (job != null && job.isEmpty()) {
      throw Arguments.refused("job", job, "a name, or null for the lead of the cluster");
    }
    var millis = progressTimeout == null ? 0 : positive("progressTimeout", progressTimeout);
    return role(job).run(millis, function);
  }
}
