//! Waiting for events in Java and Go. Java uses no file descriptor, nor does Go where its poller cannot watch one
//! of another library. Not in the header and not part of the ABI.

use std::ffi::c_int;
use std::sync::mpsc::sync_channel;

use seafoam_core::unstable::wake_soon;

use crate::abi::{fallible, handle, maybe_handle, out, plain, timeout};
use crate::call::seafoam_call;
use crate::error::{seafoam_code, seafoam_error};
use crate::events::seafoam_events;

/// Waits until events are waiting in a subscription, without reading them, or for `timeout_millis`
/// (a negative value waits without limit). Returns at once for NULL.
///
/// It remains for the packages of version 0.1.0, which can load a newer library.
///
/// Only one thread can wait for a subscription, and `seafoam_events_fd` must not be used for it.
///
/// cbindgen:ignore
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_flat_wait(events: *const seafoam_events, timeout_millis: i64) {
    plain!({
        if let Some(handle) = maybe_handle!(events) {
            let (raise, raised) = sync_channel(1);
            handle.events.set_wake(Some(Box::new(move || {
                let _ = raise.try_send(()); // fails if it was raised already
            })));
            // After a timeout, the caller looks at the queue as well.
            let _ = raised.recv_timeout(timeout(timeout_millis));
            handle.events.set_wake(None);
        }
    });
}

/// Starts a call that completes when a subscription should be read.
///
/// cbindgen:ignore
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_flat_readable_async(
    events: *const seafoam_events,
    call: *mut *mut seafoam_call,
    error: *mut *mut seafoam_error,
) -> seafoam_code {
    fallible!(error, {
        out!(call).give(seafoam_call::new(handle!(events).events.readable()));
        Ok(())
    })
}

/// Returns a descriptor as `seafoam_events_fd` does, for an edge-triggered poller. It is signalled outside the locks
/// of the engine, so it can be readable without an event.
///
/// cbindgen:ignore
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_flat_events_fd(
    events: *mut seafoam_events,
    fd: *mut c_int,
    error: *mut *mut seafoam_error,
) -> seafoam_code {
    fallible!(error, {
        out!(fd).put(handle!(events).descriptor(wake_soon)?);
        Ok(())
    })
}
