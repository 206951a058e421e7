package seafoam;

import java.time.Duration;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/**
 * The open tenures, functions and groups of a cluster. The library makes a leave wait for their
 * work. This class tells it which work cannot stop meanwhile, because its thread leaves or has
 * exited.
 */
final class RunningWork {
  private static final Duration CHECK_INTERVAL = Duration.ofMillis(50);

  /** What all {@link Tenure} objects of one tenure share. */
  record Held(long term, Workers workers, TenureEnd end) {}

  private final Handle cluster;
  private final Set<Group> groups = ConcurrentHashMap.newKeySet();

  /** The last tenure of each job, and under the empty name that of the cluster's lead. */
  private final Map<String, Held> tenures = new ConcurrentHashMap<>();

  /**
   * The threads that call the function of a task, a leader or a lock, by the handle of its runs.
   */
  private final Map<Handle, Workers> functions = new ConcurrentHashMap<>();

  private volatile boolean isClosed;

  RunningWork(Handle cluster) {
    this.cluster = cluster;
  }

  Held begin(Role role, long term) {
    var next = new Held(term, new Workers(), new TenureEnd(role, term));
    var last = tenures.merge(key(role.job()), next, (old, added) -> old.term >= term ? old : next);
    return last.term == term ? last : next;
  }

  void end(String job, long term) {
    tenures.computeIfPresent(key(job), (name, held) -> held.term == term ? null : held);
    closeHandleIfUnused();
  }

  void beginFunction(Handle runs) {
    var workers = new Workers();
    workers.addCurrent();
    functions.put(runs, workers);
  }

  void endFunction(Handle runs) {
    functions.remove(runs);
  }

  /**
   * Frees the handle of a closed cluster. If its node has stayed for work, that waits until all
   * tenures are closed, because their end must still reach the library.
   */
  void closeHandle() {
    isClosed = true;
    closeHandleIfUnused();
  }

  private void closeHandleIfUnused() {
    if (isClosed && (tenures.isEmpty() || !cluster.test(C::flatIsNodeRunning, false))) {
      cluster.close();
    }
  }

  private static String key(String job) {
    return job == null ? "" : job;
  }

  Set<Group> groups() {
    return groups;
  }

  /** Leaves the cluster on this thread. The caller is the application's thread that waits. */
  void leave(Thread caller, long millis) {
    skipIdleWork(caller);
    var checker = Threads.start(Threads.platform("seafoam-leave"), () -> keepChecking(caller));
    try {
      C.flatLeave(cluster, millis);
    } finally {
      checker.interrupt();
    }
  }

  private void keepChecking(Thread caller) {
    try {
      while (true) {
        Thread.sleep(CHECK_INTERVAL.toMillis());
        SeafoamException.ignoring(() -> skipIdleWork(caller), ErrorCode.CLOSED);
      }
    } catch (InterruptedException hasLeft) {
      // Nothing waits for the work any more.
    }
  }

  private void skipIdleWork(Thread caller) {
    tenures.forEach(
        (job, held) -> {
          if (held.workers.areIdle(caller)) {
            C.flatWorkReturned(cluster, job, held.term);
          }
        });
    functions.forEach(
        (runs, workers) -> {
          if (workers.areIdle(caller)) {
            SeafoamException.ignoring(() -> C.flatRunNoteIdle(runs), ErrorCode.CLOSED);
          }
        });
    groups.forEach(group -> group.skipIdleWork(caller));
  }
}
