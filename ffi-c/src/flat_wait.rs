//! Waiting for events in Java and Go. Java uses no file descriptor, nor does Go where its poller cannot watch one
//! of another library. Not part of the ABI.

use std::ffi::c_int;

use seafoam_core::Result;
use seafoam_core::unstable::wake_soon;

use crate::abi::{NonConst, Out};
use crate::call::seafoam_call;
use crate::events::seafoam_events;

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
