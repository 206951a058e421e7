//! Claims: of all calls with the same name, at most one wins.

use std::time::Duration;

use seafoam_core::{Cluster, REMEMBER_FOREVER, Result};

use crate::abi::{Out, unless_zero};

/// The `remember_millis` of a claim that never expires.
pub const SEAFOAM_REMEMBER_FOREVER: u64 = u64::MAX;

pub(crate) fn remembered(millis: u64) -> Option<Duration> {
    if millis == SEAFOAM_REMEMBER_FOREVER { Some(REMEMBER_FOREVER) } else { unless_zero(millis) }
}

/// Claims a name, which only the first caller in the cluster wins.
///
/// The name has 1 to 1024 bytes. The result is true for the winner. It is false for all other
/// callers for as long as the cluster remembers the claim. Two calls in one process count as two
/// callers, so at most one of them wins.
///
/// If this call wins, `remember_millis` sets how long the claim is remembered: 1 s to 3650 days, or
/// forever. It has no default. Choose forever if the work must never run again. Choose a time if
/// you keep claiming new names, such as one for each order, because each remembered claim takes
/// space in the store.
///
/// A store or a majority of the voters decides which caller wins, and remembers that across
/// restarts.
///
/// The name stays claimed if the winner crashes. A call that its caller has stopped waiting for can
/// still win the name, and in that case no caller gets the result true.
///
/// A negative `timeout_millis` waits without limit.
///
/// Note: Forever is `SEAFOAM_REMEMBER_FOREVER`.
///
/// Threads: any. If another thread calls `seafoam_cluster_close`, the wait ends.
///
/// Errors: `SEAFOAM_TIMEOUT`; `SEAFOAM_INVALID_CONFIG` for a name or a time that is missing or not
/// accepted, or if `cluster_name` is required; `SEAFOAM_BUSY` if too many claims are remembered or
/// undecided; `SEAFOAM_NOT_VALID` if no store or voters can decide and remember; the message names
/// the setting that is missing; `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`. In these cases the call has not
/// won, and can be retried.
pub(crate) fn seafoam_cluster_claim(
    cluster: &Cluster,
    name: &str,
    remember_millis: u64,
    timeout: Duration,
    won: Out<bool>,
) -> Result<()> {
    let call = cluster.claim_with(name, remembered(remember_millis), Some(timeout));
    won.put(call.wait()?);
    Ok(())
}
