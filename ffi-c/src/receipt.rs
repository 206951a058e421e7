//! Broadcasts with a receipt that lists the members that confirmed them.

use std::ffi::{CString, c_char, c_void};
use std::ptr;

use seafoam_core::Receipt;

use crate::abi::{Out, bytes, c_string, fallible, handle, maybe_handle, out, plain, take, timeout};
use crate::cluster::seafoam_cluster;
use crate::error::{seafoam_code, seafoam_error};
use crate::node::{node_at, seafoam_node};

/// Receipt of a broadcast: which members confirmed it in time, of those that were healthy when it
/// was sent. It never changes and can be read from any thread.
pub struct seafoam_receipt {
    label: CString,
    confirmed: Vec<seafoam_node>,
    missing: Vec<seafoam_node>,
    is_complete: bool,
}

impl seafoam_receipt {
    pub(crate) fn new(receipt: Receipt) -> Self {
        Self {
            label: c_string(&receipt.label),
            is_complete: receipt.is_complete(),
            confirmed: receipt.confirmed.into_iter().map(seafoam_node::new).collect(),
            missing: receipt.missing.into_iter().map(seafoam_node::new).collect(),
        }
    }
}

/// Sends a broadcast, and returns which members confirmed it and which did not.
///
/// The call waits until every member has confirmed the broadcast, has died or has left, or until
/// the timeout. Only members that are healthy at the time of the call count. The node retransmits
/// the payload directly to members that have not confirmed it. A missing confirmation is not an
/// error, and the member may have received the broadcast nevertheless.
///
/// A negative `timeout_millis` waits without limit.
///
/// Ownership: the payload is copied. Free `*receipt` with `seafoam_receipt_free`.
/// Threads: any.
///
/// Errors: `SEAFOAM_PAYLOAD_TOO_LARGE` if the payload exceeds `max_broadcast_bytes`; `SEAFOAM_BUSY`
/// if the queue is full or 64 receipts are pending; `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`. On failure,
/// nothing was sent.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_cluster_broadcast_with_receipt(
    cluster: *const seafoam_cluster,
    bytes: *const c_void,
    length: usize,
    timeout_millis: i64,
    receipt: *mut *mut seafoam_receipt,
    error: *mut *mut seafoam_error,
) -> seafoam_code {
    fallible!(error, {
        let out: Out<*mut seafoam_receipt> = out!(receipt);
        let cluster = handle!(cluster).running()?;
        let payload = bytes!(bytes, length);
        let call = cluster.broadcast_with_receipt(payload, timeout(timeout_millis));
        out.give(seafoam_receipt::new(call.wait()?));
        Ok(())
    })
}

/// Returns the label of the broadcast, `ip:port:index`, or NULL for NULL.
///
/// Ownership: borrowed, valid as long as `receipt`.
/// Threads: any.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_receipt_label(receipt: *const seafoam_receipt) -> *const c_char {
    plain!({ maybe_handle!(receipt).map_or(ptr::null(), |receipt| receipt.label.as_ptr()) })
}

/// Returns the number of members that confirmed the broadcast, or 0 for NULL.
///
/// Threads: any.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_receipt_confirmed_length(
    receipt: *const seafoam_receipt,
) -> usize {
    plain!({ maybe_handle!(receipt).map_or(0, |receipt| receipt.confirmed.len()) })
}

/// Returns a member that confirmed the broadcast, by its index, which starts at 0. Members are
/// sorted by name. Returns NULL after the last one.
///
/// Ownership: borrowed, valid as long as `receipt`.
/// Threads: any.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_receipt_confirmed(
    receipt: *const seafoam_receipt,
    index: usize,
) -> *const seafoam_node {
    plain!({ node_at(maybe_handle!(receipt).map(|receipt| &*receipt.confirmed), index) })
}

/// Returns the number of members that did not confirm the broadcast, or 0 for NULL.
///
/// Threads: any.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_receipt_missing_length(receipt: *const seafoam_receipt) -> usize {
    plain!({ maybe_handle!(receipt).map_or(0, |receipt| receipt.missing.len()) })
}

/// Returns a member that did not confirm the broadcast, by its index, which starts at 0. Members
/// are sorted by name. Returns NULL after the last one.
///
/// The member has died, has left or was unreachable. It may have received the broadcast
/// nevertheless.
///
/// Ownership: borrowed, valid as long as `receipt`.
/// Threads: any.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_receipt_missing(
    receipt: *const seafoam_receipt,
    index: usize,
) -> *const seafoam_node {
    plain!({ node_at(maybe_handle!(receipt).map(|receipt| &*receipt.missing), index) })
}

/// Returns whether every member confirmed the broadcast. Returns false for NULL.
///
/// Threads: any.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_receipt_is_complete(receipt: *const seafoam_receipt) -> bool {
    plain!({ maybe_handle!(receipt).is_some_and(|receipt| receipt.is_complete) })
}

/// Frees a receipt and its nodes. Does nothing for NULL.
///
/// Threads: any.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_receipt_free(receipt: *mut seafoam_receipt) {
    plain!({ drop(take!(receipt)) });
}
