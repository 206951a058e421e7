//! Jobs: named leaders. C has no handle for a job, so each function takes its name.

use std::time::Duration;

use seafoam_core::{Cluster, ErrorCode, Job, Pending, Result};

use crate::abi::{MaybeOut, Out, UserData};
use crate::callback::{Installed, installed, seafoam_callback};
use crate::leadership::put_lease;
use crate::tenure::{callbacks, seafoam_elected_function, seafoam_lost_function, wait};
use crate::words::seafoam_quality;

/// Waits until this node leads a job in a term higher than `after_term`, and gets its permit.
/// Otherwise like `seafoam_cluster_leadership`.
///
/// A job is a named leadership: at most one node leads each job, independently of other jobs and of
/// the lead of the cluster. `job` has 1 to 64 letters, digits and `._:/@-`. The node asks for the
/// job while this call waits, and keeps it until `seafoam_cluster_job_leadership_resign`. The terms
/// of a job are below 2^53, and are not comparable with those of other jobs.
///
/// A job runs once in a process too: while an earlier call has the job, this one waits, even on
/// the same thread. Resign before you call it again.
///
/// Ownership: `remaining_millis` and `quality` can be NULL.
/// Threads: any. If another thread calls `seafoam_cluster_close`, the wait ends.
/// Errors: `SEAFOAM_TIMEOUT` after `timeout_millis` (a negative value waits without limit).
/// `SEAFOAM_INVALID_CONFIG` for a name that is not accepted. `SEAFOAM_NOT_VALID`, at once, if the
/// cluster can never elect a leader. `SEAFOAM_BUSY` if this node has too many jobs or 1024 calls
/// wait for this one, `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
pub(crate) fn seafoam_cluster_job_leadership(
    cluster: &Cluster,
    job: &str,
    after_term: u64,
    timeout: Duration,
    term: Out<u64>,
    remaining_millis: MaybeOut<u64>,
    quality: MaybeOut<seafoam_quality>,
) -> Result<()> {
    let job = cluster.job(job)?;
    let call = job.elected(after_term);
    let what = format!("this node does not lead the job {:?} yet", job.name());
    put_lease(&wait(&call, timeout, &what)?, term, remaining_millis, quality);
    Ok(())
}

/// Waits until this node no longer leads a job in `term`. Returns at once if it does not lead the
/// job in that term now, and returns `SEAFOAM_OK` also when the cluster closes.
///
/// Threads: any.
/// Errors: `SEAFOAM_TIMEOUT` if this node still leads the job after `timeout_millis` (a negative
/// value waits without limit), `SEAFOAM_INVALID_CONFIG` for a name that is not accepted,
/// `SEAFOAM_BUSY` if 1024 calls wait for this job, `SEAFOAM_FORKED`.
pub(crate) fn seafoam_cluster_job_leadership_lost(
    cluster: &Cluster,
    job: &str,
    term: u64,
    timeout: Duration,
) -> Result<()> {
    let call = job_deposed(cluster, job, term)?;
    wait(&call, timeout, &format!("this node still leads the job {job:?}"))
}

/// Gives a job back if this node leads it in `term`, or has just lost that tenure. Call it when the
/// work has stopped, because another node can begin at once. Does not wait.
///
/// Threads: any.
/// Errors: `SEAFOAM_INVALID_CONFIG` for a name that is not accepted, `SEAFOAM_FORKED`.
pub(crate) fn seafoam_cluster_job_leadership_resign(
    cluster: &Cluster,
    job: &str,
    term: u64,
) -> Result<()> {
    cluster.step_down_from_job(job, term)?.wait()
}

/// Calls `elected` when this node gets a job, and `lost` with the term when that tenure ends.
/// Otherwise like `seafoam_cluster_on_leadership`.
///
/// Removal of the callbacks does not end a tenure: call `seafoam_cluster_job_leadership_resign`
/// when the work has stopped.
///
/// Ownership: as for `seafoam_cluster_on_leadership`.
/// Threads: any.
/// Errors: those of `seafoam_cluster_on_leadership`, and `SEAFOAM_INVALID_CONFIG` for a name that
/// is not accepted.
pub(crate) fn seafoam_cluster_job_on_leadership(
    cluster: &Cluster,
    job: &str,
    elected: seafoam_elected_function,
    lost: seafoam_lost_function,
    user_data: UserData,
    callback: MaybeOut<*mut seafoam_callback>,
) -> Result<()> {
    let job = cluster.job(job)?;
    let (elected, lost) = callbacks(elected, lost, user_data)?;
    installed(Installed::Leadership(job.on_leadership(elected, lost)?), callback);
    Ok(())
}

/// Returns whether this node leads the job at this instant.
///
/// Each call compares the job's lease with the clock. The result is false if the cluster is not
/// running.
///
/// Note: The result is false for NULL, and for a name that is not accepted.
///
/// Threads: any.
pub(crate) fn seafoam_cluster_job_is_leader(cluster: &Cluster, job: &str) -> bool {
    cluster.job(job).is_ok_and(|job| job.is_leader())
}

/// Gets the term and the remaining time of this node's hold on the job.
///
/// The term is the job's fencing token. Its quality is always given as `clock_floor`, the weaker of
/// the two, but the terms of a job are as reliable as those of the cluster's leaders.
///
/// The call succeeds and `*held` is false if this node does not lead the job.
///
/// Note: The results are those of `seafoam_cluster_lease`. A name that is not accepted gives
/// `SEAFOAM_INVALID_CONFIG`.
///
/// Ownership: `term`, `remaining_millis` and `quality` can be NULL.
/// Threads: any.
///
/// Errors: `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
pub(crate) fn seafoam_cluster_job_lease(
    cluster: &Cluster,
    job: &str,
    held: Out<bool>,
    term: MaybeOut<u64>,
    remaining_millis: MaybeOut<u64>,
    quality: MaybeOut<seafoam_quality>,
) -> Result<()> {
    if let Some(lease) = cluster.job(job)?.lease()? {
        held.put(true);
        put_lease(&lease, term, remaining_millis, quality);
    }
    Ok(())
}

/// Waits until this node no longer leads the job in `term`. Completes immediately if the cluster is
/// closed.
pub(crate) fn job_deposed(cluster: &Cluster, name: &str, term: u64) -> Result<Pending<()>> {
    match unless_closed(cluster, name)? {
        Some(job) => Ok(job.deposed(term)),
        None => Ok(Pending::ready(Ok(()))),
    }
}

/// Returns the job, or `None` if the cluster is closed, which has ended all tenures.
fn unless_closed(cluster: &Cluster, name: &str) -> Result<Option<Job>> {
    match cluster.job(name) {
        Ok(job) => Ok(Some(job)),
        Err(error) if matches!(error.code(), ErrorCode::InvalidConfig | ErrorCode::Forked) => {
            Err(error)
        }
        Err(_) => Ok(None),
    }
}
