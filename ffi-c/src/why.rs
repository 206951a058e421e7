//! The explanation why a node is suspected or dead, with one function for each field.

use std::ffi::{CString, c_char, c_int};
use std::ptr;
use std::sync::Arc;

use seafoam_core::Why;

use crate::abi::{c_string, maybe_handle, plain, take};
use crate::leadership::text_at;
use crate::node::seafoam_node;
use crate::words::seafoam_hint;

fn texts(texts: &[Arc<str>]) -> Vec<CString> {
    texts.iter().map(|text| c_string(text)).collect()
}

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
            witnesses: texts(&why.witnesses),
            accuser: c_string(&why.accuser),
            helpers_failed: texts(&why.helpers_failed),
            helpers_silent: texts(&why.helpers_silent),
            stuck_groups: texts(&why.stuck_groups),
            why,
        }
    }
}

/// Returns the suspected or dead node, or NULL for NULL.
///
/// Ownership: borrowed, valid as long as `why`.
/// Threads: any.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_why_node(why: *const seafoam_why) -> *const seafoam_node {
    plain!({ maybe_handle!(why).map_or(ptr::null(), |why| ptr::from_ref(&why.node)) })
}

/// Returns the time since this process changed the status of the node, in milliseconds, or 0 for
/// NULL.
///
/// Threads: any.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_why_since_millis(why: *const seafoam_why) -> u64 {
    plain!({ maybe_handle!(why).map_or(0, |why| why.why.since_millis) })
}

/// Returns the name of the member that first reported the status, or NULL for NULL.
///
/// Ownership: borrowed, valid as long as `why`.
/// Threads: any.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_why_source(why: *const seafoam_why) -> *const c_char {
    plain!({ maybe_handle!(why).map_or(ptr::null(), |why| why.source.as_ptr()) })
}

/// Returns the number of witnesses, or 0 for NULL. A witness is a member that reported that it
/// could not reach the node. There are at most 16.
///
/// Threads: any.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_why_witnesses_length(why: *const seafoam_why) -> usize {
    plain!({ maybe_handle!(why).map_or(0, |why| why.witnesses.len()) })
}

/// Returns the name of a witness by its index, which starts at 0. Witnesses are in the order in
/// which their reports arrived. Returns NULL after the last one.
///
/// Ownership: borrowed, valid as long as `why`.
/// Threads: any.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_why_witness(
    why: *const seafoam_why,
    index: usize,
) -> *const c_char {
    plain!({ text_at(maybe_handle!(why).map(|why| &*why.witnesses), index) })
}

/// Returns whether a ping of this process has failed since the suspicion began. Returns false for
/// NULL.
///
/// Threads: any.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_why_own_ping_failed(why: *const seafoam_why) -> bool {
    plain!({ maybe_handle!(why).is_some_and(|why| why.why.own_ping_failed) })
}

/// Returns the health score of this process (Lifeguard) at the time of the snapshot: 0 is healthy,
/// 8 the worst. Returns -1 for NULL.
///
/// Threads: any.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_why_own_health(why: *const seafoam_why) -> c_int {
    plain!({
        maybe_handle!(why).map_or(-1, |why| c_int::try_from(why.why.own_health).unwrap_or(-1))
    })
}

/// Returns the name of the member that started the suspicion. Returns an empty string if there was
/// no suspicion, and NULL for NULL.
///
/// Ownership: borrowed, valid as long as `why`.
/// Threads: any.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_why_accuser(why: *const seafoam_why) -> *const c_char {
    plain!({ maybe_handle!(why).map_or(ptr::null(), |why| why.accuser.as_ptr()) })
}

/// Returns the time since the suspicion began, in milliseconds, even if the node is dead by now.
/// Returns 0 if there was no suspicion, and for NULL.
///
/// Threads: any.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_why_suspected_millis(why: *const seafoam_why) -> u64 {
    plain!({ maybe_handle!(why).map_or(0, |why| why.why.suspected_millis) })
}

/// Returns the time since the last packet from the node, directly or through a relay, in
/// milliseconds. Returns 0 for NULL.
///
/// Threads: any.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_why_heard_millis(why: *const seafoam_why) -> u64 {
    plain!({ maybe_handle!(why).map_or(0, |why| why.why.heard_millis) })
}

/// Returns the result of the TCP probe of a witness (`SEAFOAM_HINT_...`) by the index of the
/// witness. Returns -1 after the last one.
///
/// Threads: any.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_why_witness_hint(
    why: *const seafoam_why,
    index: usize,
) -> seafoam_hint {
    plain!({
        let hint = maybe_handle!(why).and_then(|why| why.why.witness_hints.get(index));
        hint.map_or(-1, |hint| hint.number().into())
    })
}

/// Returns the time since the first report of a witness arrived, in milliseconds, by the index of
/// the witness. Returns 0 after the last one.
///
/// Threads: any.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_why_witness_millis(why: *const seafoam_why, index: usize) -> u64 {
    plain!({
        let millis = maybe_handle!(why).and_then(|why| why.why.witness_millis.get(index));
        millis.copied().unwrap_or(0)
    })
}

/// Returns the result of this process's own TCP probe of the node (`SEAFOAM_HINT_...`), or -1 for
/// NULL.
///
/// Threads: any.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_why_own_hint(why: *const seafoam_why) -> seafoam_hint {
    plain!({ maybe_handle!(why).map_or(-1, |why| why.why.own_hint.number().into()) })
}

/// Returns the number of relays in the last indirect probe that reported that they could not reach
/// the node. Returns 0 for NULL.
///
/// Threads: any.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_why_helpers_failed_length(why: *const seafoam_why) -> usize {
    plain!({ maybe_handle!(why).map_or(0, |why| why.helpers_failed.len()) })
}

/// Returns the name of a relay that reported that it could not reach the node, by its index, which
/// starts at 0. Returns NULL after the last one.
///
/// Ownership: borrowed, valid as long as `why`.
/// Threads: any.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_why_helpers_failed(
    why: *const seafoam_why,
    index: usize,
) -> *const c_char {
    plain!({ text_at(maybe_handle!(why).map(|why| &*why.helpers_failed), index) })
}

/// Returns the number of relays in the last indirect probe that did not answer in time, or 0 for
/// NULL.
///
/// Threads: any.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_why_helpers_silent_length(why: *const seafoam_why) -> usize {
    plain!({ maybe_handle!(why).map_or(0, |why| why.helpers_silent.len()) })
}

/// Returns the name of a relay that did not answer in time, by its index, which starts at 0.
/// Returns NULL after the last one.
///
/// Ownership: borrowed, valid as long as `why`.
/// Threads: any.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_why_helpers_silent(
    why: *const seafoam_why,
    index: usize,
) -> *const c_char {
    plain!({ text_at(maybe_handle!(why).map(|why| &*why.helpers_silent), index) })
}

/// Returns the number of groups from which the node's program has read nothing for a second,
/// although messages of this process wait. The node can be alive meanwhile. Returns 0 for NULL.
///
/// Threads: any.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_why_stuck_groups_length(why: *const seafoam_why) -> usize {
    plain!({ maybe_handle!(why).map_or(0, |why| why.stuck_groups.len()) })
}

/// Returns the name of a group from which the node's program does not read, by its index, which
/// starts at 0. Returns NULL after the last one.
///
/// Ownership: borrowed, valid as long as `why`.
/// Threads: any.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_why_stuck_groups(
    why: *const seafoam_why,
    index: usize,
) -> *const c_char {
    plain!({ text_at(maybe_handle!(why).map(|why| &*why.stuck_groups), index) })
}

/// Frees the result of `seafoam_cluster_why`. Does nothing for NULL.
///
/// Threads: any.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_why_free(why: *mut seafoam_why) {
    plain!({ drop(take!(why)) });
}
