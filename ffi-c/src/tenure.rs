//! Leadership as a sequence of tenures: functions that wait for their begin and end, and callbacks
//! for both.

use std::ffi::c_void;
use std::sync::Arc;
use std::time::Duration;

use seafoam_core::{Cluster, Error, Lease, Pending, Result};

use crate::abi::{MaybeOut, Out, SharedData, UserData};
use crate::callback::{Installed, installed, no_function, seafoam_callback};
use crate::leadership::put_lease;
use crate::words::seafoam_quality;

/// Called when this node becomes the leader, with the term, the remaining time and the quality of
/// its lease.
pub type seafoam_elected_function = Option<
    unsafe extern "C" fn(
        user_data: *mut c_void,
        term: u64,
        remaining_millis: u64,
        quality: seafoam_quality,
    ),
>;

/// Called when the tenure with this term has ended.
pub type seafoam_lost_function = Option<unsafe extern "C" fn(user_data: *mut c_void, term: u64)>;

/// Waits until this node leads in a term higher than `after_term`, and gets its lease, as
/// `seafoam_cluster_lease` does.
///
/// A tenure is one period of leadership of one node. Its term is higher than the terms of all
/// tenures before it. Pass 0 to accept any term: if this node leads already, the function then
/// returns at once. Pass the last term to wait for the next tenure.
///
/// Call `seafoam_cluster_leadership_resign` when the work of a tenure has stopped, even if the tenure
/// has ended. Until then, `seafoam_cluster_leave` and `seafoam_cluster_resign` wait for that work.
///
/// `*term` is the fencing token. Write it to the store before you read anything from it, send it
/// with each write, and let the store reject writes with a lower term. `seafoam_cluster_is_leader`
/// alone is not enough, because the lease can expire before a write arrives.
///
/// Ownership: `remaining_millis` and `quality` can be NULL.
/// Threads: any. If another thread calls `seafoam_cluster_close`, the wait ends.
/// Errors: `SEAFOAM_TIMEOUT` after `timeout_millis` (a negative value waits without limit).
/// `SEAFOAM_NOT_VALID`, at once, if this node can never lead, because it lacks voters or
/// `fallback` is set. `SEAFOAM_BUSY` if 1024 calls are waiting, `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
pub(crate) fn seafoam_cluster_leadership(
    cluster: &Cluster,
    after_term: u64,
    timeout: Duration,
    term: Out<u64>,
    remaining_millis: MaybeOut<u64>,
    quality: MaybeOut<seafoam_quality>,
) -> Result<()> {
    let call = cluster.elected(after_term);
    put_lease(
        &wait(&call, timeout, "this node does not lead yet")?,
        term,
        remaining_millis,
        quality,
    );
    Ok(())
}

/// Waits until this node no longer leads in `term`. Returns at once if it does not lead in that
/// term now.
///
/// Returns when `seafoam_cluster_is_leader` turns false, apart from the time that the system needs
/// to wake this thread, and returns `SEAFOAM_OK` also when the cluster closes. A tenure that was
/// reported as ended never continues.
///
/// Threads: any.
/// Errors: `SEAFOAM_TIMEOUT` if this node still leads after `timeout_millis` (a negative value
/// waits without limit), `SEAFOAM_BUSY` if 1024 calls are waiting, `SEAFOAM_FORKED`.
pub(crate) fn seafoam_cluster_leadership_lost(
    cluster: &Cluster,
    term: u64,
    timeout: Duration,
) -> Result<()> {
    let call = cluster.deposed(term);
    wait(&call, timeout, "this node still leads")
}

/// Gives up the lead, as `seafoam_cluster_resign` does, but only if this node leads in `term`.
///
/// Returns when a majority of the voters has confirmed it. Returns `SEAFOAM_OK` at once if
/// that tenure has ended.
///
/// Threads: any.
/// Errors: `SEAFOAM_FORKED`.
pub(crate) fn seafoam_cluster_leadership_resign(cluster: &Cluster, term: u64) -> Result<()> {
    let call = cluster.step_down(term);
    call.wait()
}

/// Ends a tenure for one of several parts of the application that have each waited for it. The lead or
/// the job moves when all of them have stopped their work, whereas
/// `seafoam_cluster_leadership_resign` declares that for all. `job` is NULL for the lead of the cluster.
///
/// Pass true as `was_working`, unless this part has already called this function or
/// `seafoam_cluster_leadership_keep` for its result. For the last part, the function waits as
/// `seafoam_cluster_leadership_resign` does.
///
/// Threads: any.
/// Errors: `SEAFOAM_FORKED`.
pub(crate) fn seafoam_cluster_leadership_end(
    cluster: &Cluster,
    job: Option<&str>,
    term: u64,
    was_working: bool,
) -> Result<()> {
    let call = cluster.end_tenure(job, term, was_working);
    call.wait()
}

/// Declares that the work for one result of `seafoam_cluster_leadership` or
/// `seafoam_cluster_job_leadership` has stopped, without giving up the lead or the job.
/// `seafoam_cluster_leave` then does not wait for that work. `job` is NULL for the lead of the cluster.
///
/// Threads: any.
/// Errors: none for a valid `cluster`.
pub(crate) fn seafoam_cluster_leadership_keep(
    cluster: &Cluster,
    job: Option<&str>,
    term: u64,
) -> Result<()> {
    cluster.work_returned(job, term);
    Ok(())
}

/// Calls `elected` when this node becomes the leader, or at once if it already is, and `lost` with
/// the term when that tenure ends.
///
/// The two functions alternate on a thread of their own. `lost` cannot run before `elected`
/// returns, so do work that takes longer than a lease on another thread. `lost` also runs when the
/// cluster closes, but not when the callbacks are removed. Removal does not give up the lead: call
/// `seafoam_cluster_leadership_resign` for that. Both functions can call any function of this
/// library.
///
/// Ownership: `drop` is called exactly once with `user_data`, after the last call of both
/// functions, and even if this call fails. `drop` can be NULL. If `callback` is NULL, the functions
/// stay installed until the cluster closes. Otherwise, remove them with `seafoam_callback_remove`.
/// Threads: any.
/// Errors: `SEAFOAM_INVALID_CONFIG` if a function is NULL, `SEAFOAM_NOT_VALID` if this node can
/// never lead, `SEAFOAM_BUSY` if 64 pairs are installed, `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
pub(crate) fn seafoam_cluster_on_leadership(
    cluster: &Cluster,
    elected: seafoam_elected_function,
    lost: seafoam_lost_function,
    user_data: UserData,
    callback: MaybeOut<*mut seafoam_callback>,
) -> Result<()> {
    let (elected, lost) = callbacks(elected, lost, user_data)?;
    installed(Installed::Leadership(cluster.on_leadership(elected, lost)?), callback);
    Ok(())
}

/// Converts a pair of leadership callbacks, which share their user data.
pub(crate) fn callbacks(
    elected: seafoam_elected_function,
    lost: seafoam_lost_function,
    user_data: UserData,
) -> Result<(impl FnMut(&Lease) + Send, impl FnMut(u64) + Send)> {
    let (elected, lost) = (elected.ok_or_else(no_function)?, lost.ok_or_else(no_function)?);
    let data = Arc::new(SharedData(user_data));
    let lost_data = Arc::clone(&data);
    let elected = move |lease: &Lease| {
        let quality = lease.term_quality.number().into();
        // SAFETY: the caller provided the function and its data for this call.
        unsafe { elected(data.pointer(), lease.term, lease.remaining_millis, quality) };
    };
    // SAFETY: the caller provided the function and its data for this call.
    let lost = move |term: u64| unsafe { lost(lost_data.pointer(), term) };
    Ok((elected, lost))
}

/// Waits for a result. After `timeout`, fails with a message that begins with `what`.
pub(crate) fn wait<T>(pending: &Pending<T>, timeout: Duration, what: &str) -> Result<T> {
    pending.wait_for(timeout).unwrap_or_else(|| {
        let text = format!("{what}, after {} ms", timeout.as_millis());
        Err(Error::timeout(text))
    })
}
