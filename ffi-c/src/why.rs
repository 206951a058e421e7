//! The explanation why a node is suspected or dead, with one function for each field.

use std::ffi::{CStr, CString, c_int};
use std::sync::Arc;

use seafoam_core::Why;

use crate::abi::{c_string, c_strings};
use crate::node::seafoam_node;
use crate::words::seafoam_hint;

/// Explains why a node is suspected or dead, from the point of view of this process. It never
/// changes and can be read from any thread.
pub struct seafoam_why {
    why: Why,
    node: seafoam_node,
    source: CString,
    witnesses: Vec<CString>,
    accuser: CString,
    helpers_failed: Vec<CString>,
    helpers_silent: Vec<CString>,
    stuck_groups: Vec<CString>,
}

impl seafoam_why {
    pub(crate) fn new(why: Why) -> Self {
        Self {
            node: seafoam_node::new(Arc::clone(&why.node)),
            source: c_string(&why.source),
            witnesses: c_strings(&why.witnesses),
            accuser: c_string(&why.accuser),
            helpers_failed: c_strings(&why.helpers_failed),
            helpers_silent: c_strings(&why.helpers_silent),
            stuck_groups: c_strings(&why.stuck_groups),
            why,
        }
    }
}

/// Returns the suspected or dead node, or NULL for NULL.
///
/// Ownership: borrowed, valid as long as `why`.
/// Threads: any.
pub(crate) fn seafoam_why_node(why: &seafoam_why) -> &seafoam_node {
    &why.node
}

/// Returns the time since this process changed the status of the node, in milliseconds, or 0 for
/// NULL.
///
/// Threads: any.
pub(crate) fn seafoam_why_since_millis(why: &seafoam_why) -> u64 {
    why.why.since_millis
}

/// Returns the name of the member that first reported the status, or NULL for NULL.
///
/// Ownership: borrowed, valid as long as `why`.
/// Threads: any.
pub(crate) fn seafoam_why_source(why: &seafoam_why) -> &CStr {
    &why.source
}

/// Returns the number of witnesses, or 0 for NULL. A witness is a member that reported that it
/// could not reach the node. There are at most 16.
///
/// Threads: any.
pub(crate) fn seafoam_why_witnesses_length(why: &seafoam_why) -> usize {
    why.witnesses.len()
}

/// Returns the name of a witness by its index, which starts at 0. Witnesses are in the order in
/// which their reports arrived. Returns NULL after the last one.
///
/// Ownership: borrowed, valid as long as `why`.
/// Threads: any.
pub(crate) fn seafoam_why_witness(why: &seafoam_why, index: usize) -> Option<&CString> {
    why.witnesses.get(index)
}

/// Returns whether a ping of this process has failed since the suspicion began. Returns false for
/// NULL.
///
/// Threads: any.
pub(crate) fn seafoam_why_own_ping_failed(why: &seafoam_why) -> bool {
    why.why.own_ping_failed
}

/// Returns the health score of this process (Lifeguard) at the time of the snapshot: 0 is healthy,
/// 8 the worst. Returns -1 for NULL.
///
/// Threads: any.
pub(crate) fn seafoam_why_own_health(why: &seafoam_why) -> Option<c_int> {
    why.why.own_health.try_into().ok()
}

/// Returns the name of the member that started the suspicion. Returns an empty string if there was
/// no suspicion, and NULL for NULL.
///
/// Ownership: borrowed, valid as long as `why`.
/// Threads: any.
pub(crate) fn seafoam_why_accuser(why: &seafoam_why) -> &CStr {
    &why.accuser
}

/// Returns the time since the suspicion began, in milliseconds, even if the node is dead by now.
/// Returns 0 if there was no suspicion, and for NULL.
///
/// Threads: any.
pub(crate) fn seafoam_why_suspected_millis(why: &seafoam_why) -> u64 {
    why.why.suspected_millis
}

/// Returns the time since the last packet from the node, directly or through a relay, in
/// milliseconds. Returns 0 for NULL.
///
/// Threads: any.
pub(crate) fn seafoam_why_heard_millis(why: &seafoam_why) -> u64 {
    why.why.heard_millis
}

/// Returns the result of the TCP probe of a witness (`SEAFOAM_HINT_...`) by the index of the
/// witness. Returns -1 after the last one.
///
/// Threads: any.
pub(crate) fn seafoam_why_witness_hint(why: &seafoam_why, index: usize) -> Option<seafoam_hint> {
    Some(why.why.witness_hints.get(index)?.number().into())
}

/// Returns the time since the first report of a witness arrived, in milliseconds, by the index of
/// the witness. Returns 0 after the last one.
///
/// Threads: any.
pub(crate) fn seafoam_why_witness_millis(why: &seafoam_why, index: usize) -> Option<u64> {
    why.why.witness_millis.get(index).copied()
}

/// Returns the result of this process's own TCP probe of the node (`SEAFOAM_HINT_...`), or -1 for
/// NULL.
///
/// Threads: any.
pub(crate) fn seafoam_why_own_hint(why: &seafoam_why) -> seafoam_hint {
    why.why.own_hint.number().into()
}

/// Returns the number of relays in the last indirect probe that reported that they could not reach
/// the node. Returns 0 for NULL.
///
/// Threads: any.
pub(crate) fn seafoam_why_helpers_failed_length(why: &seafoam_why) -> usize {
    why.helpers_failed.len()
}

/// Returns the name of a relay that reported that it could not reach the node, by its index, which
/// starts at 0. Returns NULL after the last one.
///
/// Ownership: borrowed, valid as long as `why`.
/// Threads: any.
pub(crate) fn seafoam_why_helpers_failed(why: &seafoam_why, index: usize) -> Option<&CString> {
    why.helpers_failed.get(index)
}

/// Returns the number of relays in the last indirect probe that did not answer in time, or 0 for
/// NULL.
///
/// Threads: any.
pub(crate) fn seafoam_why_helpers_silent_length(why: &seafoam_why) -> usize {
    why.helpers_silent.len()
}

/// Returns the name of a relay that did not answer in time, by its index, which starts at 0.
/// Returns NULL after the last one.
///
/// Ownership: borrowed, valid as long as `why`.
/// Threads: any.
pub(crate) fn seafoam_why_helpers_silent(why: &seafoam_why, index: usize) -> Option<&CString> {
    why.helpers_silent.get(index)
}

/// Returns the number of groups from which the node's program has read nothing for a second,
/// although messages of this process wait. The node can be alive meanwhile. Returns 0 for NULL.
///
/// Threads: any.
pub(crate) fn seafoam_why_stuck_groups_length(why: &seafoam_why) -> usize {
    why.stuck_groups.len()
}

/// Returns the name of a group from which the node's program does not read, by its index, which
/// starts at 0. Returns NULL after the last one.
///
/// Ownership: borrowed, valid as long as `why`.
/// Threads: any.
pub(crate) fn seafoam_why_stuck_groups(why: &seafoam_why, index: usize) -> Option<&CString> {
    why.stuck_groups.get(index)
}

/// Frees the result of `seafoam_cluster_why`. Does nothing for NULL.
///
/// Threads: any.
pub(crate) fn seafoam_why_free(why: Box<seafoam_why>) {
    drop(why);
}
