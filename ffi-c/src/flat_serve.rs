//! The [`Dispatcher`](seafoam_core::unstable::Dispatcher) of a group, for the Go and Java packages. Not in the
//! header and not part of the ABI.

use std::ffi::c_char;

use seafoam_core::unstable::Concurrency;
use seafoam_core::{Group, Result};

use crate::abi::Out;
use crate::events::seafoam_events;
use crate::submit::seafoam_message;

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

/// Sets the headers of the response to a request to those of a message.
pub(crate) unsafe fn seafoam_flat_serve_headers(
    group: &Group,
    id: u64,
    message: &seafoam_message,
) -> Result<()> {
    // SAFETY: the caller passes the pointers that the header describes.
    let (_, headers) = unsafe { message.read() }?;
    group.dispatcher().set_response_headers(id, headers);
    Ok(())
}

/// Sends a part of a response, and gets whether the next one can follow immediately.
pub(crate) fn seafoam_flat_serve_part(
    group: &Group,
    id: u64,
    bytes: &[u8],
    has_room: Out<bool>,
) -> Result<()> {
    has_room.put(group.dispatcher().part(id, bytes)?);
    Ok(())
}

/// Waits until more parts of a response can follow.
pub(crate) fn seafoam_flat_serve_room(group: &Group, id: u64) -> Result<()> {
    let call = group.dispatcher().room(id);
    call.wait()
}

/// Gets whether a request in progress is cancelled or has expired.
pub(crate) fn seafoam_flat_serve_is_cancelled(
    group: &Group,
    id: u64,
    is_cancelled: Out<bool>,
) -> Result<()> {
    is_cancelled.put(group.dispatcher().is_cancelled(id));
    Ok(())
}

/// Gets the milliseconds until the caller of a request gives up, or a negative number if it has no timeout.
pub(crate) fn seafoam_flat_serve_remaining(group: &Group, id: u64, millis: Out<f64>) -> Result<()> {
    millis.put(crate::serve::remaining_millis(&group.dispatcher(), id));
    Ok(())
}

/// Rejects a request whose handler has not begun, so that its caller can try another member.
pub(crate) fn seafoam_flat_serve_decline(group: &Group, id: u64, reason: &str) -> Result<()> {
    group.dispatcher().decline(id, reason);
    Ok(())
}

/// Reports a failed handler, and gets the line to log, which is empty if there is none.
pub(crate) fn seafoam_flat_serve_fail(
    group: &Group,
    kind: &str,
    origin: &str,
    id: u64,
    reason: &str,
    code: i32,
    line: Out<*mut c_char>,
) -> Result<()> {
    line.give_text(&group.dispatcher().fail(kind, origin, id, reason, code));
    Ok(())
}

/// Writes the line of a failed handler to the log of the cluster.
pub(crate) fn seafoam_flat_serve_log(group: &Group, line: &str) -> Result<()> {
    group.dispatcher().log_failure(line);
    Ok(())
}

/// Rejects a request that has no handler, or whose handler has stopped.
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
