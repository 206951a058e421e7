//! Reports about the application's work, for the Go and Java packages. Their tasks move between threads, so the
//! package itself reports which work cannot be waited for. Not part of the ABI.

use seafoam_core::{Cluster, Group, Result};

use crate::call::{WithoutValue, seafoam_call};
use crate::run::seafoam_run;

/// Fails if the last leave has not delivered messages, and no earlier call has reported that.
pub(crate) fn seafoam_flat_check_delivery(cluster: &Cluster) -> Result<()> {
    cluster.check_delivery()
}

/// Does what `seafoam_flat_run_note_idle` does, for the work in a tenure. An empty `job` means the lead of the cluster.
pub(crate) fn seafoam_flat_work_waits(
    cluster: &Cluster,
    job: Option<&str>,
    term: u64,
) -> Result<()> {
    cluster.work_waits(job, term);
    Ok(())
}

/// Leaves a group whose events nothing can read. With `has_stopped`, its exclusive keys move immediately,
/// and otherwise when the permit expires. Does nothing for NULL.
pub(crate) fn seafoam_flat_leave_unconfirmed(group: &Group, has_stopped: bool) {
    group.leave_unconfirmed(has_stopped);
}

/// Returns whether the node runs. It can outlast `seafoam_cluster_close`, but not the last handle.
pub(crate) fn seafoam_flat_is_node_running(cluster: &Cluster) -> Option<bool> {
    Some(cluster.is_node_running())
}

/// Waits as `seafoam_run_lost` does, but for the package. The result does not count as seen by the function.
pub(crate) fn seafoam_flat_run_watch(run: &seafoam_run) -> Result<()> {
    let call = WithoutValue::new(run.watch());
    seafoam_call::new(call).finish()
}

/// Does what `seafoam_run_cancel` does, and makes the run of a leader count as lost.
pub(crate) fn seafoam_flat_run_stop(run: &seafoam_run) {
    run.runner.stop();
}

/// Declares that the function of the run in progress could see that it must stop.
pub(crate) fn seafoam_flat_run_note_stop(run: &seafoam_run) {
    if let Some(run) = run.last() {
        run.note_stop();
    }
}

/// Declares that the function of the run in progress waits for a leave, which therefore must not wait for it.
pub(crate) fn seafoam_flat_run_note_idle(run: &seafoam_run) {
    if let Some(run) = run.last() {
        run.note_idle();
    }
}
