//! Locks. Their handle is that of a run.

use std::time::Duration;

use seafoam_core::{Cluster, Error, ErrorCode, LockOptions, Result, Runner};

use crate::abi::Out;
use crate::call::{WithoutValue, seafoam_call, seafoam_call_finish_run};
use crate::run::{Next, seafoam_run};

/// The result of an attempt to lock, which is released unless the application takes it.
pub(crate) struct Locked {
    run: seafoam_run,
    is_kept: bool,
}

impl Locked {
    /// Returns the operation that waits for the decision. Dropping it or its result releases the
    /// lock.
    pub(crate) fn acquire(runner: Runner) -> Next<Self> {
        let run = seafoam_run::new(runner);
        let locked = Self { run: run.clone(), is_kept: false };
        Next::new(run, move |_| locked)
    }

    /// Passes the lock to the application, which must then release it. A held lock is an error, because
    /// a caller that checks only the code must not work without the lock.
    pub(crate) fn keep(result: Result<Self>) -> Result<seafoam_run> {
        // `conflict` must mean only that the lock is held, but a cluster can also close itself with it.
        let mut locked = result.map_err(|error| match error.code() == ErrorCode::Conflict {
            true => Error::new(ErrorCode::Closed, error.message()),
            false => error,
        })?;
        if locked.run.last().is_none() {
            return Err(Error::new(ErrorCode::Conflict, "another caller holds the lock"));
        }
        locked.is_kept = true;
        Ok(locked.run.clone())
    }
}

impl Drop for Locked {
    fn drop(&mut self) {
        if !self.is_kept {
            self.run.runner.close();
        }
    }
}

pub(crate) fn lock_options(
    at_least_millis: u64,
    at_most: Option<Duration>,
    lease: Option<Duration>,
) -> LockOptions {
    let mut options = LockOptions::default().at_least(Duration::from_millis(at_least_millis));
    options.at_most = at_most;
    options.lease = lease;
    options
}

/// Waits for a lock, and holds it while a block of code runs.
///
/// The block runs only if the lock was acquired. If the lock is lost while the block runs, the
/// block is told to stop, and the call fails even if the block completes. Waiting nodes get the
/// lock in turn.
///
/// By default, the call waits without a time limit, even during an outage of the arbiter or the
/// voters. However, it fails after 30 s if PostgreSQL or its connection pooler is running but does
/// not serve this node's requests. The lock is not reentrant. The rules for names, leases and hold
/// times are the same as for `seafoam_cluster_try_lock`.
///
/// Note: The function succeeds only with the lock. The block is the code up to `seafoam_run_unlock`,
/// which reports a loss. It must watch `seafoam_run_is_held` or `seafoam_run_lost`. An `at_most_millis`
/// of 0 stands for no maximum, and a `lease_millis` of 0 for the default.
///
/// Ownership: free `*run` with `seafoam_run_free`.
/// Threads: any. If another thread calls `seafoam_cluster_close`, the wait ends.
///
/// Errors: `SEAFOAM_NOT_LEADER` if the lock was lost before the block ended; `SEAFOAM_TIMEOUT` if
/// the lock was not acquired in time; `SEAFOAM_INVALID_CONFIG` for an argument that is not
/// accepted, or if `cluster_name` is required; `SEAFOAM_BUSY` if too many calls are in progress;
/// `SEAFOAM_NOT_VALID` if no store or voters can decide, or if a later version of seafoam has
/// stored the lock in a form that this one cannot read; `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
pub(crate) fn seafoam_cluster_lock(
    cluster: &Cluster,
    name: &str,
    at_least_millis: u64,
    at_most: Option<Duration>,
    lease: Option<Duration>,
    timeout_millis: i64,
    run: Out<*mut seafoam_run>,
) -> Result<()> {
    let options = lock_options(at_least_millis, at_most, lease);
    let wait = u64::try_from(timeout_millis).ok().map(Duration::from_millis);
    let call = Locked::acquire(cluster.waiting_lock_runner(name, wait, options)?);
    seafoam_call_finish_run(&seafoam_call::new(call), run)
}

/// Acquires a lock if it is free, without waiting for its holder.
///
/// The name of a lock has 1 to 1024 bytes. While a lock is held, no other call can acquire it, not
/// even a call in the same process. The lock has a lease, which the node renews until the lock is
/// released. If the process dies, the lease expires. If the lock was lost before its release, the
/// release fails with `SEAFOAM_NOT_LEADER`.
///
/// If you set a minimum hold time, the lock stays held for that long, even if it is released or its
/// process exits. If you set a maximum hold time, the lock has no lease: it stays held even if its
/// process exits, and expires after that time.
///
/// Note: If another caller holds the lock, the function fails with `SEAFOAM_CONFLICT`. Otherwise the work
/// must watch `seafoam_run_is_held` or `seafoam_run_lost`, and end with `seafoam_run_unlock`. An
/// `at_most_millis` of 0 stands for no maximum.
///
/// Ownership: free `*run` with `seafoam_run_free`.
/// Threads: any. If another thread calls `seafoam_cluster_close`, the wait ends.
///
/// Errors: `SEAFOAM_TIMEOUT` if the cluster could not decide in time (by default 5 s) whether this
/// call gets the lock; `SEAFOAM_INVALID_CONFIG` for an argument that is not accepted, or if
/// `cluster_name` is required; `SEAFOAM_BUSY` if there are too many locks, or too many calls in
/// progress; `SEAFOAM_NOT_VALID` if no store or voters can decide, or if a later version of seafoam
/// has stored the lock in a form that this one cannot read; `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`. In
/// these cases the lock was not acquired.
pub(crate) fn seafoam_cluster_try_lock(
    cluster: &Cluster,
    name: &str,
    at_least_millis: u64,
    at_most: Option<Duration>,
    timeout: Duration,
    run: Out<*mut seafoam_run>,
) -> Result<()> {
    let options = lock_options(at_least_millis, at_most, None).timeout(timeout);
    let call = Locked::acquire(cluster.lock_runner(name, options)?);
    seafoam_call_finish_run(&seafoam_call::new(call), run)
}

/// Does what `seafoam_cluster_try_lock` does, with a lease of its own: 1 s to 1 h, or 0 for the default.
///
/// Ownership: free `*run` with `seafoam_run_free`.
/// Threads: any. If another thread calls `seafoam_cluster_close`, the wait ends.
/// Errors: those of `seafoam_cluster_try_lock`.
pub(crate) fn seafoam_cluster_try_lock_with_lease(
    cluster: &Cluster,
    name: &str,
    at_least_millis: u64,
    at_most: Option<Duration>,
    lease: Option<Duration>,
    timeout: Duration,
    run: Out<*mut seafoam_run>,
) -> Result<()> {
    let options = lock_options(at_least_millis, at_most, lease).timeout(timeout);
    let call = Locked::acquire(cluster.lock_runner(name, options)?);
    seafoam_call_finish_run(&seafoam_call::new(call), run)
}

/// Releases a lock, and checks that it was held until now. Unlike `seafoam_run_end`, it also fails for a
/// lock that is released already.
///
/// Threads: any.
/// Errors: `SEAFOAM_NOT_LEADER` if the lock was lost, so that another holder may have begun;
/// `SEAFOAM_FORKED`.
pub(crate) fn seafoam_run_unlock(run: &seafoam_run) -> Result<()> {
    let call = WithoutValue::new(run.runner.unlock());
    seafoam_call::new(call).finish()
}

/// Replaces the minimum and the maximum hold time of a lock, which then count from now.
///
/// `*is_held` is false if the lock has expired, or if nobody can decide within the timeout with which it
/// was acquired. It then counts as lost.
///
/// Threads: any. If another thread calls `seafoam_cluster_close`, the wait ends.
/// Errors: `SEAFOAM_INVALID_CONFIG` if the lock has a lease, or for a time that is not accepted;
/// `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
pub(crate) fn seafoam_run_extend(
    run: &seafoam_run,
    at_least_millis: u64,
    at_most_millis: u64,
    is_held: Out<bool>,
) -> Result<()> {
    let [at_least, at_most] = [at_least_millis, at_most_millis].map(Duration::from_millis);
    let call = run.runner.extend(at_least, at_most);
    is_held.put(call.wait()?);
    Ok(())
}
