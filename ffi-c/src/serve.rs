//! `serve`: a handler of the application for the events of a group.

use std::ffi::{CStr, c_char, c_void};
use std::sync::{Arc, Mutex, PoisonError};

use seafoam_core::unstable::{Handled, serve_on_threads};
use seafoam_core::{Group, GroupEvent, Result};

use crate::abi::{NonConst, SharedData, UserData, lock, read_bytes};
use crate::callback::no_function;
use crate::event::seafoam_event;

/// The result of one call of a `seafoam_handler`.
pub struct seafoam_outcome(Mutex<Handled>);

/// Called for each event of a group. `event` and `outcome` are valid during the call.
pub type seafoam_handler = Option<
    unsafe extern "C" fn(
        user_data: *mut c_void,
        event: *const seafoam_event,
        outcome: *mut seafoam_outcome,
    ),
>;

/// Calls `handler` for the events of a group, on this thread, until the group or the cluster ends.
/// Nothing else must read the group's events meanwhile.
///
/// Events are handled in order. A request waits at most 20 ms for a slow handler, and then gets one
/// of up to 64 other threads, so the handling of requests must be thread-safe.
///
/// Call `seafoam_outcome_respond` for a request, and for a state event that wants the state. When
/// the handler returns, the library sends that response, or confirms a work event. Without a
/// response, it rejects a request and logs a lagged event.
///
/// To end the call, use `seafoam_group_leave` on any thread. It then handles what still arrives, and
/// returns when all handlers have.
///
/// Threads: any.
/// Errors: `SEAFOAM_NOT_AVAILABLE` if `stop_on_error` is set and the handler has failed for an event
/// other than a request; the reason if the cluster closes itself; `SEAFOAM_BUSY` if the system
/// provides no thread; `SEAFOAM_FORKED`.
pub(crate) fn seafoam_group_serve(
    group: &Group,
    handler: seafoam_handler,
    user_data: *mut c_void,
    stop_on_error: bool,
) -> Result<()> {
    let handler = handler.ok_or_else(no_function)?;
    let data = SharedData(UserData::new(user_data, None));
    let handle = move |event: &Arc<GroupEvent>| {
        let event = seafoam_event::shared(Arc::clone(event).into());
        let mut outcome = seafoam_outcome(Mutex::new(Ok(None)));
        // SAFETY: the caller provided the function and its data for this call.
        unsafe { handler(data.pointer(), &raw const event, &raw mut outcome) };
        outcome.0.into_inner().unwrap_or_else(PoisonError::into_inner)
    };
    serve_on_threads(group, stop_on_error, &mut &handle, &handle)
}

/// Sets the response to the event, which can be empty. A response that cannot be sent counts as a
/// failure of the handler. Does nothing if `outcome` is NULL.
///
/// Ownership: the bytes are copied.
/// Threads: any, until the handler returns.
pub(crate) unsafe fn seafoam_outcome_respond(
    outcome: &NonConst<seafoam_outcome>,
    bytes: *const c_void,
    length: usize,
) {
    // SAFETY: the caller guarantees NULL, or `length` bytes.
    let response = unsafe { read_bytes(bytes, length, "bytes") };
    *lock(&outcome.0) =
        response.map(|bytes| Some(bytes.to_vec())).map_err(|error| error.to_string());
}

/// Reports that the handler has failed. The library logs and counts that, and rejects the event as
/// `seafoam_group_refuse` does. Does nothing if `outcome` is NULL.
///
/// Ownership: the string is copied. It can be NULL.
/// Threads: any, until the handler returns.
pub(crate) unsafe fn seafoam_outcome_fail(
    outcome: &NonConst<seafoam_outcome>,
    reason: *const c_char,
) {
    // SAFETY: the caller guarantees NULL, or bytes that end in NUL.
    let reason = if reason.is_null() { c"no reason" } else { unsafe { CStr::from_ptr(reason) } };
    *lock(&outcome.0) = Err(reason.to_string_lossy().into_owned());
}
