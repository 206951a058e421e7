//! Claims: of all calls with the same name, at most one wins.

use std::time::Duration;

use seafoam_core::{Cluster, Result};

use crate::abi::Out;

/// Claims a name, which only the first caller in the cluster wins.
///
/// The name has 1 to 1024 bytes. The result is true for the winner. It is false for all other
/// callers for as long as the cluster remembers the claim, by default 35 days. If this call wins,
/// `remember_millis` sets how long the claim is remembered, from 1 s to 3650 days. Two calls in one
/// process count as two callers, so at most one of them wins.
///
/// A store or a majority of the voters decides which caller wins, and remembers that across
/// restarts.
///
/// The name stays claimed if the winner crashes. A call that its caller has stopped waiting for can
/// still win the name, and in that case no caller gets the result true.
///
/// A negative `timeout_millis` waits without limit.
///
/// Note: A `remember_millis` of 0 selects the default.
///
/// Threads: any. If another thread calls `seafoam_cluster_close`, the wait ends.
///
/// Errors: `SEAFOAM_TIMEOUT`; `SEAFOAM_INVALID_CONFIG` for a name or a time that is not accepted,
/// or if `cluster_name` is required; `SEAFOAM_BUSY` if too many claims are remembered or undecided;
/// `SEAFOAM_NOT_VALID` if no store or voters can decide and remember; the message names the setting
/// that is missing; `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`. In these cases the call has not won, and
/// can be retried.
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
