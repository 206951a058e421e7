//! Leaving, for the Go and Java packages. Their tasks move between threads, so the package itself reports
//! which work cannot be waited for. Not in the header and not part of the ABI.

use std::ffi::c_char;

use crate::abi::{fallible, handle, maybe_handle, plain, text, timeout};
use crate::cluster::seafoam_cluster;
use crate::error::{seafoam_code, seafoam_error};
use crate::group::seafoam_group;

/// Leaves as `seafoam_cluster_leave` does, but also waits for work that began on the calling thread.
///
/// cbindgen:ignore
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_flat_leave(
    cluster: *const seafoam_cluster,
    timeout_millis: i64,
    error: *mut *mut seafoam_error,
) -> seafoam_code {
    fallible!(error, {
        let call = handle!(cluster).running()?.leave_from_task(timeout(timeout_millis));
        call.wait()
    })
}

/// Declares that a leave need not wait for the work in a tenure. An empty `job` means the lead of the
/// cluster.
///
/// cbindgen:ignore
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_flat_work_returned(
    cluster: *const seafoam_cluster,
    job: *const c_char,
    term: u64,
    error: *mut *mut seafoam_error,
) -> seafoam_code {
    fallible!(error, {
        let job = Some(text!(job)).filter(|job| !job.is_empty());
        handle!(cluster).running()?.work_returned(job, term);
        Ok(())
    })
}

/// Leaves a group whose events nothing can read. With `has_stopped`, its exclusive keys move immediately,
/// and otherwise when the permit expires. Does nothing for NULL.
///
/// cbindgen:ignore
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_flat_leave_unconfirmed(
    group: *const seafoam_group,
    has_stopped: bool,
) {
    plain!({
        if let Some(handle) = maybe_handle!(group) {
            handle.group.leave_unconfirmed(has_stopped);
        }
    });
}
