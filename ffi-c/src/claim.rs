//! Claims: of all calls with the same name, at most one wins.

use std::time::Duration;

use seafoam_core::{Cluster, Result};

use crate::abi::Out;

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
pub(crate) fn seafoam_cluster_claim(
    cluster: &Cluster,
    name: &str,
    remember: Option<Duration>,
    timeout: Duration,
    won: Out<bool>,
) -> Result<()> {
    let call = cluster.claim_with(name, remember, Some(timeout));
    won.put(call.wait()?);
    Ok(())
}
