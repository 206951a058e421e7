//! Claims: of all calls with the same name, at most one wins.

use std::ffi::c_char;
use std::time::Duration;

use crate::abi::{fallible, handle, out, text, timeout};
use crate::cluster::seafoam_cluster;
use crate::error::{seafoam_code, seafoam_error};

/// Claims a name of 1 to 1024 bytes. `*won` is true for the first caller in the cluster, and false
/// for all others while the claim is remembered. Two calls in one process are two callers.
///
/// `remember_millis` is the time for which the name stays claimed if this call wins: 1 s to 3650
/// days, or 0 for the default of 35 days. The name also stays claimed if the winner crashes.
///
/// With lighthouses, a majority of them decides. Without them, the healthy members decide, and each
/// side of a network partition can have a winner.
///
/// Threads: any. If another thread calls `seafoam_cluster_close`, the wait ends.
/// Errors: `SEAFOAM_TIMEOUT` after `timeout_millis` (a negative value waits without limit),
/// `SEAFOAM_INVALID_CONFIG` for a name or a time that is not accepted, `SEAFOAM_BUSY` if too many
/// claims are remembered or undecided, `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`. A call that fails has
/// not won, and can be repeated.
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
        let remember = (remember_millis != 0).then(|| Duration::from_millis(remember_millis));
        won.put(cluster.claim_with(text!(name), remember, Some(timeout(timeout_millis))).wait()?);
        Ok(())
    })
}
