//! Claims: of all calls with the same name, at most one wins.

use std::ffi::c_char;

use crate::abi::{fallible, handle, out, text, timeout, unless_zero};
use crate::cluster::seafoam_cluster;
use crate::error::{seafoam_code, seafoam_error};

/// Claims a name, which only the first caller in the cluster wins.
///
/// The name has 1 to 1024 bytes. The result is true for the winner, and false for all other callers
/// while the claim is remembered, by default for 35 days. `remember_millis` sets that time, 1 s to
/// 3650 days, if this call wins. Two calls in one process are two callers.
///
/// The arbiter decides, or a majority of the voters. Without either, the healthy members decide,
/// and each side of a network partition can have a winner.
///
/// The name stays claimed if the winner crashes. A call that is abandoned can still win, although
/// no caller gets true.
///
/// A negative `timeout_millis` waits without limit.
///
/// Note: A `remember_millis` of 0 selects the default.
///
/// Threads: any. If another thread calls `seafoam_cluster_close`, the wait ends.
///
/// Errors: `SEAFOAM_TIMEOUT`; `SEAFOAM_INVALID_CONFIG` for a name or a time that is not accepted;
/// `SEAFOAM_BUSY` if too many claims are remembered or undecided; `SEAFOAM_NOT_VALID` if a
/// container needs `arbiter`; `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`. In these cases the call has not
/// won, and can be retried.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_cluster_claim(
    cluster: *const seafoam_cluster,
    name: *const c_char,
    remember_millis: u64,
    timeout_millis: i64,
    won: *mut bool,
    error: *mut *mut seafoam_error,
) -> seafoam_code {
    fallible!(error, {
        let won = out!(won);
        let cluster = handle!(cluster).running()?;
        let remember = unless_zero(remember_millis);
        let call = cluster.claim_with(text!(name), remember, Some(timeout(timeout_millis)));
        won.put(call.wait()?);
        Ok(())
    })
}
