//! Scheduled tasks, work that runs while this node leads, and the handle that they share with locks.

use std::any::Any;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use seafoam_core::{Cluster, Overlap, Pending, Result, Run, Runner, TaskOptions, WakeOnce};

use crate::abi::{Out, bad_argument, lock};
use crate::call::{Operation, Progress, WithoutValue, seafoam_call};
use crate::cluster::seafoam_cluster;
use crate::tenure::wait;

/// The runs that this process gets of a task or as a leader, or a lock. Keeps the cluster open.
///
/// Call `seafoam_run_next` until it starts no run, and after each run `seafoam_run_end`.
#[derive(Clone)]
pub struct seafoam_run {
    pub(crate) runner: Runner,
    /// The last run that has started.
    run: Arc<Mutex<Option<Run>>>,
}

impl seafoam_run {
    pub(crate) fn new(runner: Runner) -> Self {
        Self { runner, run: Arc::default() }
    }

    pub(crate) fn next(&self) -> Next<bool> {
        Next::new(self.clone(), |has_started| has_started)
    }

    /// Waits until the last run is no longer held. Completes immediately if none has started.
    pub(crate) fn lost(&self) -> Pending<bool> {
        self.last().map_or_else(|| Pending::ready(Ok(true)), |run| run.lost())
    }

    pub(crate) fn watch(&self) -> Pending<bool> {
        self.last().map_or_else(|| Pending::ready(Ok(true)), |run| run.watch())
    }

    pub(crate) fn last(&self) -> Option<Run> {
        lock(&self.run).clone()
    }
}

/// An operation that waits for the next offer of a runner, and starts the run on the thread that
/// polls. It also completes if no run follows.
pub(crate) struct Next<T> {
    run: seafoam_run,
    offer: Pending<bool>,
    /// Creates the result from whether a run has started. `None` after that.
    conclude: Option<Box<dyn FnOnce(bool) -> T + Send>>,
    result: Option<Pending<T>>,
}

impl<T> Next<T> {
    pub(crate) fn new(run: seafoam_run, conclude: impl FnOnce(bool) -> T + Send + 'static) -> Self {
        Self { offer: run.runner.ready(), run, conclude: Some(Box::new(conclude)), result: None }
    }
}

impl<T: Send + 'static> Operation for Next<T> {
    fn poll(&mut self, timeout: Duration) -> Progress {
        if !self.offer.arrives_within(timeout) {
            return Progress::Waiting;
        }
        let has_started = match self.offer.try_take().filter(|_| self.result.is_none()) {
            None => return Progress::Done, // an earlier poll has stored the result
            Some(Ok(true)) => match self.run.runner.start() {
                Ok(Some(run)) => {
                    *lock(&self.run.run) = Some(run);
                    Ok(true)
                }
                Ok(None) => {
                    // The offer has expired meanwhile.
                    self.offer = self.run.runner.ready();
                    return Progress::Restarted;
                }
                Err(error) => Err(error),
            },
            Some(no_offer) => no_offer,
        };
        self.result =
            self.conclude.take().map(|conclude| Pending::ready(has_started.map(conclude)));
        Progress::Done
    }

    fn set_wake(&self, wake: WakeOnce) {
        self.offer.set_wake(wake);
    }

    fn result(&self) -> &dyn Any {
        self.result.as_ref().map_or(&(), |result| result)
    }
}

/// Runs one occurrence of a scheduled task in one process of the cluster.
///
/// Make this call in every process, with the same name and the same scheduled time. The name has 1
/// to 100 bytes. The result is true if the function has succeeded in this process, and false if it
/// did not run here.
///
/// The run must start within a grace period after the scheduled time, by default 60 s. Otherwise it
/// is recorded as missed. By default, a run waits until any earlier run of the task has ended. With
/// retries, a run starts again if it fails or its process is lost. The retry runs in another
/// process if one is waiting. With retries, the call therefore keeps waiting until no further retry
/// can be needed. The call fails if the last attempt that ran in this process has failed.
///
/// A run holds a lease, and must stop if it loses that lease. A function that returns after it
/// could see that it must stop has failed. If it stops early for a reason of its own, it must
/// report a failure. `seafoam_cluster_leave` waits for runs in progress.
///
/// Note: The function returns immediately. `seafoam_run_next` waits for each run, and reports the errors
/// that occur later. `scheduled_millis` is the time since the epoch, or 0 for an extra run. A
/// `grace_millis` of 0 selects the default. `overlap` is "wait", "skip", "allow", or NULL for the first.
///
/// Ownership: free `*run` with `seafoam_run_free`.
/// Threads: any.
///
/// Errors: `SEAFOAM_NOT_LEADER` if the function was stopped in this process; `SEAFOAM_TIMEOUT` if
/// the cluster could not decide within the grace period which process runs the task;
/// `SEAFOAM_INVALID_CONFIG` for an argument that is not accepted, or if `cluster_name` is required;
/// `SEAFOAM_BUSY` if there are too many tasks, or too many calls in progress; `SEAFOAM_NOT_VALID`
/// if no store or voters can decide and remember, or if a later version of seafoam has stored the
/// task in a form that this one cannot read; `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
pub(crate) fn seafoam_cluster_run_task(
    cluster: &seafoam_cluster,
    name: &str,
    scheduled_millis: u64,
    grace: Option<Duration>,
    retries: u32,
    overlap: Option<&str>,
    run: Out<*mut seafoam_run>,
) -> Result<()> {
    seafoam_cluster_run_task_with_lease(
        cluster,
        name,
        scheduled_millis,
        grace,
        retries,
        overlap,
        None,
        run,
    )
}

/// Does what `seafoam_cluster_run_task` does, with a lease of 1 s to 1 h. A longer lease outlasts longer
/// outages, and delays the next run after a crash. A `lease_millis` of 0 selects the default.
///
/// Ownership: free `*run` with `seafoam_run_free`.
/// Threads: any.
///
/// Errors: those of `seafoam_cluster_run_task`.
pub(crate) fn seafoam_cluster_run_task_with_lease(
    cluster: &seafoam_cluster,
    name: &str,
    scheduled_millis: u64,
    grace: Option<Duration>,
    retries: u32,
    overlap: Option<&str>,
    lease: Option<Duration>,
    run: Out<*mut seafoam_run>,
) -> Result<()> {
    let word = overlap.unwrap_or("wait");
    let rejected = || {
        let word = seafoam_core::api::text::shown(word);
        bad_argument("overlap", &format!("= {word} is none of wait, skip, allow"))
    };
    let mut options = TaskOptions::default()
        .overlap(Overlap::from_word(word).ok_or_else(rejected)?)
        .retries(retries);
    options.grace = grace.unwrap_or(options.grace);
    options.lease = lease;
    let scheduled = Some(scheduled_millis).filter(|millis| *millis != 0);
    run.give(seafoam_run::new(cluster.running()?.task_runner(name, scheduled, options)?));
    Ok(())
}

/// Runs a function whenever this node leads the cluster or a job.
///
/// If the function fails, the node logs the error and gives up the lead. The node competes for the
/// lead again after 1 s. That delay doubles with each consecutive failure, up to 60 s. If the
/// function returns, the node also gives up the lead, and competes again after 1 s. The function
/// must stop when the node no longer leads, and `seafoam_cluster_leave` waits until it has stopped.
///
/// If you set a progress timeout, the function must report progress at least that often. If it does
/// not, it is told to stop, and the node gives up the lead even if the function hangs. With the
/// default leases, the node gives up the lead 1 to 3.3 s after the progress timeout has expired.
/// The node also gives up the lead if the function has not started within the progress timeout, or
/// within `work_timeout_millis`.
///
/// A second call for the same job in one process waits like another process.
///
/// Note: The function returns immediately, and `seafoam_run_next` waits for each tenure. `job` is NULL or empty for
/// the lead of the cluster. A `progress_timeout_millis` of 0 stands for none.
///
/// Ownership: free `*run` with `seafoam_run_free`.
/// Threads: any.
///
/// Errors: `SEAFOAM_NOT_VALID`, immediately, if this node can never lead; `SEAFOAM_INVALID_CONFIG`
/// for an argument that is not accepted; `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
pub(crate) fn seafoam_cluster_run_as_leader(
    cluster: &Cluster,
    job: Option<&str>,
    progress_timeout: Option<Duration>,
    run: Out<*mut seafoam_run>,
) -> Result<()> {
    run.give(seafoam_run::new(cluster.leader_runner(job, progress_timeout)?));
    Ok(())
}

/// Waits until the next run starts. `*started` is false if no further run follows.
///
/// Threads: one at a time. `seafoam_run_cancel` and `seafoam_cluster_close` end the wait.
/// Errors: those of the call that has returned `run`.
pub(crate) fn seafoam_run_next(run: &seafoam_run, started: Out<bool>) -> Result<()> {
    let call = run.next();
    started.put(seafoam_call::new(call).finish()?);
    Ok(())
}

/// Ends the run in progress, or releases the lock. Returns when that is recorded, or after 2 s. If the node has outlasted
/// `seafoam_cluster_close` for this work alone, the function returns when the node has left.
///
/// `failure` is NULL or empty if the work has succeeded, and otherwise describes the error for the log.
///
/// Threads: any.
/// Errors: `SEAFOAM_NOT_LEADER` if a lock was lost, so that another holder may have begun; `SEAFOAM_FORKED`.
pub(crate) fn seafoam_run_end(run: &seafoam_run, failure: Option<&str>) -> Result<()> {
    let call = WithoutValue::new(run.runner.end(failure));
    seafoam_call::new(call).finish()
}

/// Makes `seafoam_run_next` start no further run. A run in progress continues.
///
/// Threads: any.
pub(crate) fn seafoam_run_cancel(run: &seafoam_run) {
    run.runner.cancel();
}

/// Returns the fencing token of the last run, or 0 if none has started. For a leader, it is the term.
///
/// Threads: any.
pub(crate) fn seafoam_run_token(run: &seafoam_run) -> Option<u64> {
    Some(run.last()?.token())
}

/// Returns 1 for the first attempt, higher numbers for retries, and 0 if no run has started.
///
/// Threads: any.
pub(crate) fn seafoam_run_attempt(run: &seafoam_run) -> Option<u32> {
    Some(run.last()?.attempt())
}

/// Returns whether a run is in progress and still excludes all others. Each call reads the clock.
///
/// Threads: any.
pub(crate) fn seafoam_run_is_held(run: &seafoam_run) -> Option<bool> {
    Some(run.last()?.is_held())
}

/// Waits until the last run is no longer held, for any reason.
///
/// Threads: any.
/// Errors: `SEAFOAM_TIMEOUT` if it is still held after `timeout_millis` (a negative value waits without
/// limit), `SEAFOAM_BUSY` if 1024 calls are waiting, `SEAFOAM_FORKED`.
pub(crate) fn seafoam_run_lost(run: &seafoam_run, timeout: Duration) -> Result<()> {
    let call = WithoutValue::new(run.lost());
    wait(call.inner(), timeout, "the run is still held").map(drop)
}

/// Reports progress, which restarts the progress timeout of `seafoam_cluster_run_as_leader`.
///
/// Threads: any.
pub(crate) fn seafoam_run_progress(run: &seafoam_run) {
    if let Some(run) = run.last() {
        run.progress();
    }
}

/// Returns whether a wrapper for another language should treat a panic of the work like any failure, and continue
/// with `seafoam_run_next`. Otherwise it ends the run as failed, and passes the panic to its caller.
///
/// The result is true for `seafoam_cluster_run_as_leader`.
///
/// Threads: any.
pub(crate) fn seafoam_run_retries_after_panic(run: &seafoam_run) -> Option<bool> {
    Some(run.runner.retries_after_panic())
}

/// Frees the handle. A lock is released, and a run in progress counts as failed. `run` can be NULL.
///
/// If the node has outlasted `seafoam_cluster_close` only for this work, the call returns when the
/// node has left, which an outage can delay by `work_timeout_millis`. It does not wait in a
/// callback, or after `seafoam_run_end_async`.
///
/// Threads: any, when no other call uses `run`.
pub(crate) fn seafoam_run_free(run: Box<seafoam_run>) {
    // A failure cannot be reported here, and the memory is freed in any case.
    let _ = run.runner.close_and_finish().wait();
    drop(run);
}

/// Declares that this thread begins (true) or ends (false) a function that does the work of this run or
/// lock. If that function calls `seafoam_cluster_leave`, or as the leader `seafoam_cluster_resign`, the call
/// does not wait for it. The node keeps the run until `seafoam_run_end`. If the function of a task learns that
/// an earlier tenure, run or lock has ended, or reads the last event of a subscription during the shutdown,
/// it counts as stopped. Does nothing for NULL.
///
/// Threads: any. End the declaration on the same thread, before the next `seafoam_run_next`.
pub(crate) fn seafoam_run_set_inside(run: &seafoam_run, is_inside: bool) {
    if let Some(run) = run.last() {
        run.set_dispatching(is_inside);
    }
}
