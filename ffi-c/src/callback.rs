//! Callbacks: functions of the program that are called for events.

use std::ffi::c_void;
use std::sync::Arc;

use seafoam_core::{
    CallbackHandle, Error, Event, EventKinds, LeadershipHandle, Node, NodeStatus, Result,
};

use crate::abi::{MaybeOut, UserData, bad_argument};
use crate::cluster::seafoam_cluster;
use crate::event::seafoam_event;
use crate::node::seafoam_node;
use crate::words::seafoam_status;

/// Called when the status of a node changes. `node` is borrowed and valid during the call.
pub type seafoam_status_function = Option<
    unsafe extern "C" fn(user_data: *mut c_void, node: *const seafoam_node, status: seafoam_status),
>;

/// Called for each broadcast from another member. `origin` and `bytes` are borrowed and valid
/// during the call.
pub type seafoam_broadcast_function = Option<
    unsafe extern "C" fn(
        user_data: *mut c_void,
        origin: *const seafoam_node,
        bytes: *const u8,
        length: usize,
    ),
>;

/// Called for each event of the selected kinds. `event` is borrowed and valid during the call.
pub type seafoam_event_function =
    Option<unsafe extern "C" fn(user_data: *mut c_void, event: *const seafoam_event)>;

/// An installed callback, or an installed pair of leadership callbacks.
pub struct seafoam_callback {
    handle: Installed,
}

/// A callback that is removed when this value is dropped.
pub(crate) enum Installed {
    Events(CallbackHandle),
    Leadership(LeadershipHandle),
}

/// Gives the handle to the caller. If `out` is NULL, the callback stays installed until the
/// cluster closes.
pub(crate) fn installed(handle: Installed, out: MaybeOut<*mut seafoam_callback>) {
    match handle {
        handle if out.is_wanted() => out.give(seafoam_callback { handle }),
        Installed::Events(handle) => handle.detach(),
        Installed::Leadership(handle) => handle.detach(),
    }
}

/// Calls a function at each change of a node's status.
///
/// The function gets the node and its new status. In all other respects, this call works like
/// `seafoam_cluster_on_event`.
///
/// Note: All callbacks of a cluster run one after the other on the same thread. A process that a
/// callback starts inherits the signal mask of the thread that installed the first callback of the
/// cluster. If `function` is NULL, the call fails with `SEAFOAM_INVALID_CONFIG`.
///
/// Ownership: `drop` is called exactly once with `user_data`, after the last call of `function`,
/// and even if this call fails. `drop` can be NULL. If `callback` is NULL, the function stays
/// installed until the cluster closes. Otherwise, remove it with `seafoam_callback_remove`.
/// Threads: any.
///
/// Errors: `SEAFOAM_BUSY` if too many subscriptions and callbacks are open; `SEAFOAM_CLOSED`,
/// `SEAFOAM_FORKED`.
pub(crate) fn seafoam_cluster_on_status(
    cluster: &seafoam_cluster,
    function: seafoam_status_function,
    user_data: UserData,
    callback: MaybeOut<*mut seafoam_callback>,
) -> Result<()> {
    let function = function.ok_or_else(no_function)?;
    let forward = move |node: &Arc<Node>, status: NodeStatus| {
        // SAFETY: the handle is dropped at the end of this call, before the node.
        let node = unsafe { seafoam_node::lent(node) };
        // SAFETY: the caller provided the function and its data for this call.
        unsafe { function(user_data.pointer(), &raw const node, status.number().into()) };
    };
    installed(Installed::Events(cluster.on_status(forward)?), callback);
    Ok(())
}

/// Calls a function for each broadcast of another member.
///
/// The function gets the sender and the payload. In all other respects, this call works like
/// `seafoam_cluster_on_event`.
///
/// Note: Thread and ownership are those of `seafoam_cluster_on_status`.
///
/// Threads: any.
///
/// Errors: `SEAFOAM_BUSY` if too many subscriptions and callbacks are open; `SEAFOAM_CLOSED`,
/// `SEAFOAM_FORKED`.
pub(crate) fn seafoam_cluster_on_broadcast(
    cluster: &seafoam_cluster,
    function: seafoam_broadcast_function,
    user_data: UserData,
    callback: MaybeOut<*mut seafoam_callback>,
) -> Result<()> {
    let function = function.ok_or_else(no_function)?;
    let forward = move |origin: &Arc<Node>, bytes: &[u8]| {
        // SAFETY: the handle is dropped at the end of this call, before the node.
        let origin = unsafe { seafoam_node::lent(origin) };
        // SAFETY: the caller provided the function and its data for this call.
        unsafe { function(user_data.pointer(), &raw const origin, bytes.as_ptr(), bytes.len()) };
    };
    installed(Installed::Events(cluster.on_broadcast(forward)?), callback);
    Ok(())
}

/// Calls a function for each event of the selected kinds.
///
/// The function gets one event at a time, and can make any call on the cluster. Use the returned
/// handle to remove the callback.
///
/// All callbacks of a cluster get the events in the same order, unless one callback is slow. A
/// callback can miss events without having selected the `SEAFOAM_EVENT_LAGGED` event, which reports
/// such a loss. That event then goes to each callback and subscription that has selected it. If
/// none has selected it, the node logs the loss.
///
/// Note: `kinds` is a set as in `seafoam_cluster_events`. Thread and ownership are those of
/// `seafoam_cluster_on_status`.
///
/// Threads: any.
///
/// Errors: `SEAFOAM_BUSY` if too many subscriptions and callbacks are open; `SEAFOAM_CLOSED`,
/// `SEAFOAM_FORKED`.
pub(crate) fn seafoam_cluster_on_event(
    cluster: &seafoam_cluster,
    kinds: u32,
    function: seafoam_event_function,
    user_data: UserData,
    callback: MaybeOut<*mut seafoam_callback>,
) -> Result<()> {
    seafoam_cluster_on_event_with(cluster, kinds, false, function, user_data, callback)
}

/// Calls a function for each event of the selected kinds, as `seafoam_cluster_on_event` does.
///
/// With `initial`, the first calls describe the present state, as in `seafoam_cluster_events`. They
/// include the local node.
///
/// Ownership: as for `seafoam_cluster_on_status`.
/// Threads: any.
///
/// Errors: those of `seafoam_cluster_on_event`.
pub(crate) fn seafoam_cluster_on_event_with(
    cluster: &seafoam_cluster,
    kinds: u32,
    initial: bool,
    function: seafoam_event_function,
    user_data: UserData,
    callback: MaybeOut<*mut seafoam_callback>,
) -> Result<()> {
    let function = function.ok_or_else(no_function)?;
    let forward = move |event: &Event| {
        // SAFETY: the handle is dropped at the end of this call, before the event.
        let event = unsafe { seafoam_event::lent(event) };
        // SAFETY: the caller provided the function and its data for this call.
        unsafe { function(user_data.pointer(), &raw const event) };
    };
    let handle = cluster.on_event(EventKinds::from_bits(kinds), initial, Box::new(forward))?;
    installed(Installed::Events(handle), callback);
    Ok(())
}

pub(crate) fn no_function() -> Error {
    bad_argument("function", "is NULL")
}

/// Removes a callback, or a pair of leadership callbacks, and frees the handle. Does nothing for
/// NULL.
///
/// Waits up to 1 s for a running call, unless the callback removes itself. No call starts
/// afterwards. The handle can also be removed after the cluster was closed and freed.
///
/// Threads: any.
pub(crate) fn seafoam_callback_remove(callback: Box<seafoam_callback>) {
    drop(callback.handle);
}
