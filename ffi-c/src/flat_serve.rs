//! The [`Dispatcher`](seafoam_core::unstable::Dispatcher) of a group, for the Go and Java packages. Not in the
//! header and not part of the ABI.

use std::ffi::{c_char, c_void};

use seafoam_core::unstable::Concurrency;

use crate::abi::{bytes, fallible, handle, out, text};
use crate::error::{seafoam_code, seafoam_error};
use crate::events::seafoam_events;
use crate::group::seafoam_group;

/// Begins to serve, with limits for the requests in progress, or the default ones if both are 0.
///
/// cbindgen:ignore
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_flat_serve_begin(
    group: *const seafoam_group,
    requests: u64,
    bytes: u64,
    overdue: *mut *mut seafoam_events,
    error: *mut *mut seafoam_error,
) -> seafoam_code {
    fallible!(error, {
        let (out, mut limits) = (out!(overdue), Concurrency::TASKS);
        if requests != 0 {
            (limits.requests, limits.bytes) = (requests as usize, bytes as usize);
        }
        out.give(seafoam_events::new(handle!(group).group.dispatcher().begin(limits)?));
        Ok(())
    })
}

/// Completes an event.
///
/// cbindgen:ignore
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_flat_serve_respond(
    group: *const seafoam_group,
    id: u64,
    bytes: *const c_void,
    length: usize,
    error: *mut *mut seafoam_error,
) -> seafoam_code {
    fallible!(error, { handle!(group).group.dispatcher().respond(id, bytes!(bytes, length)) })
}

/// Reports a failed handler, and gets the line to log.
///
/// cbindgen:ignore
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_flat_serve_fail(
    group: *const seafoam_group,
    kind: *const c_char,
    origin: *const c_char,
    id: u64,
    reason: *const c_char,
    line: *mut *mut c_char,
    error: *mut *mut seafoam_error,
) -> seafoam_code {
    fallible!(error, {
        let (out, dispatcher) = (out!(line), handle!(group).group.dispatcher());
        out.give_text(&dispatcher.fail(text!(kind), text!(origin), id, text!(reason)));
        Ok(())
    })
}

/// Rejects a request that has no handler.
///
/// cbindgen:ignore
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_flat_serve_reject(
    group: *const seafoam_group,
    id: u64,
    error: *mut *mut seafoam_error,
) -> seafoam_code {
    fallible!(error, {
        handle!(group).group.dispatcher().reject(id, None);
        Ok(())
    })
}

/// Logs missed messages that have no handler.
///
/// cbindgen:ignore
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_flat_serve_lagged(
    group: *const seafoam_group,
    missed: u64,
    error: *mut *mut seafoam_error,
) -> seafoam_code {
    fallible!(error, {
        handle!(group).group.dispatcher().warn_of_lag(missed);
        Ok(())
    })
}

/// Leaves the group, and sets the deadline for the handlers.
///
/// cbindgen:ignore
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_flat_serve_cancel(
    group: *const seafoam_group,
    error: *mut *mut seafoam_error,
) -> seafoam_code {
    fallible!(error, {
        handle!(group).group.dispatcher().cancel();
        Ok(())
    })
}

/// Reports that the loop over the events has ended.
///
/// cbindgen:ignore
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_flat_serve_end(
    group: *const seafoam_group,
    has_failed: bool,
    error: *mut *mut seafoam_error,
) -> seafoam_code {
    fallible!(error, {
        handle!(group).group.dispatcher().end(has_failed);
        Ok(())
    })
}
