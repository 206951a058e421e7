//! `serve`: a handler of the application for the events of a group.

use std::ffi::{CStr, c_char, c_void};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use seafoam_core::unstable::{Dispatcher, Failure, Handled, serve_on_threads};
use seafoam_core::{Error, EventType, Group, GroupEvent, Result};

use crate::abi::{NonConst, SharedData, UserData, lock, read_bytes};
use crate::callback::no_function;
use crate::event::seafoam_event;
use crate::submit::read_headers;

/// The result of one call of a `seafoam_handler`.
pub struct seafoam_outcome {
    handled: Mutex<Handled>,
    /// The group outlives the call of the handler, and so this value.
    group: *const Group,
    /// The id of the event if it is a request.
    request: Option<u64>,
}

impl seafoam_outcome {
    fn dispatcher(&self) -> Dispatcher<'_> {
        // SAFETY: `seafoam_group_serve` borrows the group until all handlers have returned.
        unsafe { &*self.group }.dispatcher()
    }
}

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
/// of up to 64 other threads, as a request of `seafoam_group_stream` always does. So the handling of
/// requests must be thread-safe. A handler that waits for a response or for its reader does not count.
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
        let request = event.request_id();
        let event = seafoam_event::shared(Arc::clone(event).into());
        let mut outcome = seafoam_outcome { handled: Mutex::new(Ok(None)), group, request };
        // SAFETY: the caller provided the function and its data for this call.
        unsafe { handler(data.pointer(), &raw const event, &raw mut outcome) };
        outcome.handled.into_inner().unwrap_or_else(PoisonError::into_inner)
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
    *lock(&outcome.handled) =
        response.map(|bytes| Some(bytes.to_vec())).map_err(|error| Failure::new(error.to_string()));
}

/// Sets the headers of the response to a request. `headers` has the name and then the value of each of
/// the `count` headers. Errors and streams have none.
///
/// Ownership: the strings are copied.
/// Threads: any, until the handler returns.
/// Errors: `SEAFOAM_INVALID_CONFIG` for a header that is not accepted; `SEAFOAM_PAYLOAD_TOO_LARGE`;
/// `SEAFOAM_CONFLICT` if the event is no request.
pub(crate) unsafe fn seafoam_outcome_set_headers(
    outcome: &NonConst<seafoam_outcome>,
    headers: *const *const c_char,
    count: usize,
) -> Result<()> {
    let id = outcome.request.ok_or_else(|| Error::conflict("the event is no request"))?;
    // SAFETY: the caller passes the pointers that the header describes.
    outcome.dispatcher().set_response_headers(id, unsafe { read_headers(headers, count) }?);
    Ok(())
}

/// Sends the next part of the response to a caller of `seafoam_group_stream`. Blocks while that
/// caller has 1 MiB of unread parts.
///
/// End the stream with `seafoam_outcome_respond`, whose bytes are the last part unless they are
/// empty. Otherwise the caller gets an error after the parts.
///
/// Ownership: the bytes are copied.
/// Threads: any, until the handler returns.
/// Errors: `SEAFOAM_CLOSED` if the request has been cancelled or has expired; `SEAFOAM_CONFLICT` if
/// the event is no request of `seafoam_group_stream`; `SEAFOAM_PAYLOAD_TOO_LARGE`; `SEAFOAM_FORKED`.
pub(crate) fn seafoam_outcome_send_part(
    outcome: &NonConst<seafoam_outcome>,
    bytes: &[u8],
) -> Result<()> {
    let id = outcome.request.ok_or_else(|| Error::conflict("the event is no request"))?;
    outcome.dispatcher().send_part(id, bytes)
}

/// Waits until the caller of the request has given up: it has cancelled the call, has timed out, or
/// is gone. Returns false after the timeout. With a `timeout_millis` of 0 it only checks, and with a
/// negative value it waits without limit. Returns false immediately for NULL and for other events.
///
/// A thread cannot be interrupted, so a long handler must call this. Its response is then discarded.
///
/// Threads: any, until the handler returns.
pub(crate) fn seafoam_outcome_wait_cancelled(
    outcome: &NonConst<seafoam_outcome>,
    timeout: Duration,
) -> bool {
    outcome.request.is_some_and(|id| outcome.dispatcher().wait_cancelled(id, timeout))
}

/// Returns the time until the caller's timeout in milliseconds, or a negative number if it has none. It
/// is 0 once the caller has given up, for other events, and for NULL.
///
/// Threads: any, until the handler returns.
pub(crate) fn seafoam_outcome_remaining_millis(outcome: &seafoam_outcome) -> f64 {
    outcome.request.map_or(0.0, |id| remaining_millis(&outcome.dispatcher(), id))
}

pub(crate) fn remaining_millis(dispatcher: &Dispatcher<'_>, id: u64) -> f64 {
    dispatcher.remaining(id).map_or(-1.0, |remaining| remaining.as_secs_f64() * 1000.0)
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
    // SAFETY: the caller gives the same guarantee.
    unsafe { seafoam_outcome_reject(outcome, 0, reason) }
}

/// Rejects a request with a code of the application, which its caller reads with
/// `seafoam_error_application_code`. That is no failure, so nothing is logged or counted. With the code
/// 0, or for another event, the call is `seafoam_outcome_fail`.
///
/// Ownership: the string is copied. It can be NULL.
/// Threads: any, until the handler returns.
pub(crate) unsafe fn seafoam_outcome_reject(
    outcome: &NonConst<seafoam_outcome>,
    code: i32,
    reason: *const c_char,
) {
    // SAFETY: the caller guarantees NULL, or bytes that end in NUL.
    let reason = if reason.is_null() { c"no reason" } else { unsafe { CStr::from_ptr(reason) } };
    *lock(&outcome.handled) = Err(Failure { reason: reason.to_string_lossy().into_owned(), code });
}
