//! Broadcasts with a receipt that lists the members that confirmed them.

use std::ffi::{CStr, CString};
use std::time::Duration;

use seafoam_core::{Cluster, Pending, Receipt, Result};

use crate::abi::{MaybeOut, Out, c_string};
use crate::node::seafoam_node;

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

/// Waits for a receipt, and converts it only if the caller wants it.
pub(crate) fn give_receipt(
    out: MaybeOut<*mut seafoam_receipt>,
    call: Pending<Receipt>,
) -> Result<()> {
    let receipt = call.wait()?;
    if out.is_wanted() {
        out.give(seafoam_receipt::new(receipt));
    }
    Ok(())
}

/// Sends a broadcast, and returns which members confirmed it and which did not.
///
/// The call waits until every member has confirmed the broadcast, has died or has left, or until
/// the timeout. The call considers only the members that are healthy when it begins. The node
/// retransmits the payload directly to members that have not confirmed it. A missing confirmation
/// is not an error, and the member may have received the broadcast nevertheless. A new node first
/// waits until it has found its cluster.
///
/// A negative `timeout_millis` waits without limit.
///
/// Ownership: the payload is copied. Free `*receipt` with `seafoam_receipt_free`.
/// Threads: any.
///
/// Errors: `SEAFOAM_TIMEOUT` if the node has not found its cluster in time;
/// `SEAFOAM_PAYLOAD_TOO_LARGE` if the payload exceeds `max_broadcast_bytes`; `SEAFOAM_BUSY` if the
/// queue is full, or if 64 broadcasts are already waiting for their receipts; `SEAFOAM_CLOSED`,
/// `SEAFOAM_FORKED`. On failure, nothing was sent, unless the error says that the broadcast is
/// still queued.
pub(crate) fn seafoam_cluster_broadcast_with_receipt(
    cluster: &Cluster,
    bytes: &[u8],
    timeout: Duration,
    receipt: Out<*mut seafoam_receipt>,
) -> Result<()> {
    let call = cluster.broadcast_with_receipt(bytes, timeout);
    give_receipt(receipt, call)
}

/// Returns the label of the broadcast, `ip:port:index`, or NULL for NULL.
///
/// Ownership: borrowed, valid as long as `receipt`.
/// Threads: any.
pub(crate) fn seafoam_receipt_label(receipt: &seafoam_receipt) -> &CStr {
    &receipt.label
}

/// Returns the number of members that confirmed the broadcast, or 0 for NULL.
///
/// Threads: any.
pub(crate) fn seafoam_receipt_confirmed_length(receipt: &seafoam_receipt) -> usize {
    receipt.confirmed.len()
}

/// Returns a member that confirmed the broadcast, by its index, which starts at 0. Members are
/// sorted by name. Returns NULL after the last one.
///
/// Ownership: borrowed, valid as long as `receipt`.
/// Threads: any.
pub(crate) fn seafoam_receipt_confirmed(
    receipt: &seafoam_receipt,
    index: usize,
) -> Option<&seafoam_node> {
    receipt.confirmed.get(index)
}

/// Returns the number of members that did not confirm the broadcast, or 0 for NULL.
///
/// Threads: any.
pub(crate) fn seafoam_receipt_missing_length(receipt: &seafoam_receipt) -> usize {
    receipt.missing.len()
}

/// Returns a member that did not confirm the broadcast, by its index, which starts at 0. Members
/// are sorted by name. Returns NULL after the last one.
///
/// The member has died, has left or was unreachable. It may have received the broadcast
/// nevertheless.
///
/// Ownership: borrowed, valid as long as `receipt`.
/// Threads: any.
pub(crate) fn seafoam_receipt_missing(
    receipt: &seafoam_receipt,
    index: usize,
) -> Option<&seafoam_node> {
    receipt.missing.get(index)
}

/// Returns whether every member confirmed the broadcast. Returns false for NULL.
///
/// Threads: any.
pub(crate) fn seafoam_receipt_is_complete(receipt: &seafoam_receipt) -> bool {
    receipt.is_complete
}

/// Frees a receipt and its nodes. Does nothing for NULL.
///
/// Threads: any.
pub(crate) fn seafoam_receipt_free(receipt: Box<seafoam_receipt>) {
    drop(receipt);
}
