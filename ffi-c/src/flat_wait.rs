//! Waiting for events in Java and Go. Java uses no file descriptor, nor does Go where its poller cannot watch one
//! of another library. Not in the header and not part of the ABI.

use std::ffi::c_int;
use std::sync::mpsc::sync_channel;
use std::time::Duration;

use seafoam_core::Result;
use seafoam_core::unstable::wake_soon;

use crate::abi::{NonConst, Out};
use crate::call::seafoam_call;
use crate::events::seafoam_events;

/// Waits until events are waiting in a subscription, without reading them, or for `timeout_millis`
/// (a negative value waits without limit). Returns at once for NULL.
///
/// It remains for the packages of version 0.1.0, which can load a newer library.
///
/// Only one thread can wait for a subscription, and `seafoam_events_fd` must not be used for it.
pub(crate) fn seafoam_flat_wait(events: &seafoam_events, timeout: Duration) {
    let (raise, raised) = sync_channel(1);
    events.events.set_wake(Some(Box::new(move || {
        let _ = raise.try_send(()); // fails if it was raised already
    })));
    // After a timeout, the caller looks at the queue as well.
    let _ = raised.recv_timeout(timeout);
    events.events.set_wake(None);
}

/// Starts a call that completes when a subscription should be read.
pub(crate) fn seafoam_flat_readable_async(
    events: &seafoam_events,
    call: Out<*mut seafoam_call>,
) -> Result<()> {
    call.give(seafoam_call::new(events.events.readable()));
    Ok(())
}

/// Returns a descriptor as `seafoam_events_fd` does, for an edge-triggered poller. It is signalled outside the locks
/// of the engine, so it can be readable without an event.
pub(crate) fn seafoam_flat_events_fd(
    events: &NonConst<seafoam_events>,
    fd: Out<c_int>,
) -> Result<()> {
    fd.put(events.descriptor(wake_soon)?);
    Ok(())
}
