//! Leaving, for the Go and Java packages. Their tasks move between threads, so the package itself reports
//! which work cannot be waited for. Not in the header and not part of the ABI.

use std::time::Duration;

use seafoam_core::{Cluster, Group, Result};

/// Leaves as `seafoam_cluster_leave` does, but also waits for work that began on the calling thread.
pub(crate) fn seafoam_flat_leave(cluster: &Cluster, timeout: Duration) -> Result<()> {
    let call = cluster.leave_from_task(timeout);
    call.wait()
}

/// Declares that a leave need not wait for the work in a tenure. An empty `job` means the lead of the
/// cluster.
pub(crate) fn seafoam_flat_work_returned(
    cluster: &Cluster,
    job: Option<&str>,
    term: u64,
) -> Result<()> {
    cluster.work_returned(job, term);
    Ok(())
}

/// Leaves a group whose events nothing can read. With `has_stopped`, its exclusive keys move immediately,
/// and otherwise when the permit expires. Does nothing for NULL.
pub(crate) fn seafoam_flat_leave_unconfirmed(group: &Group, has_stopped: bool) {
    group.leave_unconfirmed(has_stopped);
}
