//! The [`Dispatcher`](seafoam_core::unstable::Dispatcher) of a group, for the Go and Java packages. Not in the
//! header and not part of the ABI.

use std::ffi::c_char;

use seafoam_core::unstable::Concurrency;
use seafoam_core::{Group, Result};

use crate::abi::Out;
use crate::events::seafoam_events;

/// Begins to serve, with limits for the requests in progress, or the default ones if both are 0.
pub(crate) fn seafoam_flat_serve_begin(
    group: &Group,
    requests: u64,
    bytes: u64,
    overdue: Out<*mut seafoam_events>,
) -> Result<()> {
    let mut limits = Concurrency::TASKS;
    // 0 selects the default for both limits.
    if requests != 0 {
        (limits.requests, limits.bytes) = (requests as usize, bytes as usize);
    }
    overdue.give(seafoam_events::new(group.dispatcher().begin(limits)?));
    Ok(())
}

/// Completes an event.
pub(crate) fn seafoam_flat_serve_respond(group: &Group, id: u64, bytes: &[u8]) -> Result<()> {
    group.dispatcher().respond(id, bytes)
}

/// Reports a failed handler, and gets the line to log.
pub(crate) fn seafoam_flat_serve_fail(
    group: &Group,
    kind: &str,
    origin: &str,
    id: u64,
    reason: &str,
    line: Out<*mut c_char>,
) -> Result<()> {
    line.give_text(&group.dispatcher().fail(kind, origin, id, reason));
    Ok(())
}

/// Writes the line of a failed handler to the log of the cluster.
pub(crate) fn seafoam_flat_serve_log(group: &Group, line: &str) -> Result<()> {
    group.dispatcher().log_failure(line);
    Ok(())
}

/// Rejects a request that has no handler.
pub(crate) fn seafoam_flat_serve_reject(group: &Group, id: u64) -> Result<()> {
    group.dispatcher().reject(id, None);
    Ok(())
}

/// Logs missed messages that have no handler.
pub(crate) fn seafoam_flat_serve_lagged(group: &Group, missed: u64) -> Result<()> {
    group.dispatcher().warn_of_lag(missed);
    Ok(())
}

/// Leaves the group, and sets the deadline for the handlers.
pub(crate) fn seafoam_flat_serve_cancel(group: &Group) -> Result<()> {
    group.dispatcher().cancel();
    Ok(())
}

/// Reports that the loop over the events has ended.
pub(crate) fn seafoam_flat_serve_end(group: &Group, has_failed: bool) -> Result<()> {
    group.dispatcher().end(has_failed);
    Ok(())
}
