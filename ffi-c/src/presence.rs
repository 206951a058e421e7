//! Presence: the entries that the members of a group announce under subjects.

use std::collections::HashMap;
use std::ffi::{CStr, CString};
use std::sync::Arc;

use seafoam_core::{Group, PresenceEntry, Result};

use crate::abi::{MaybeOut, Out, c_string, lend_bytes};
use crate::node::seafoam_node;

/// A list of presence entries, whose indexes start at 0. It never changes and can be read from any
/// thread.
pub struct seafoam_presence(Vec<Entry>);

struct Entry {
    /// Shared by the entries of one member, so that a binding converts each node once.
    node: Arc<seafoam_node>,
    subject: CString,
    key: CString,
    value: Arc<[u8]>,
}

impl seafoam_presence {
    pub(crate) fn new(entries: Vec<PresenceEntry>) -> Self {
        let mut nodes = HashMap::new();
        let convert = |PresenceEntry { node, subject, key, value, .. }| {
            let place = nodes.entry(Arc::clone(&node.name));
            let node = Arc::clone(place.or_insert_with(|| Arc::new(seafoam_node::new(node))));
            Entry { node, subject: c_string(&subject), key: c_string(&key), value }
        };
        Self(entries.into_iter().map(convert).collect())
    }
}

/// Adds a presence entry of this node under a subject, or replaces its value.
///
/// The entry vanishes when this node leaves the group or dies. If it has vanished because of a
/// network partition, it returns when the partition heals. The call waits for the other members as
/// `seafoam_group_subscribe` does.
///
/// Ownership: the arguments are copied.
/// Threads: any.
///
/// Errors: `SEAFOAM_INVALID_CONFIG` for an invalid subject, or for a key that is empty, contains
/// control characters or is longer than 255 bytes; `SEAFOAM_PAYLOAD_TOO_LARGE` for a value of more
/// than 1024 bytes; `SEAFOAM_BUSY` if this node would have more than 100,000 entries;
/// `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
pub(crate) fn seafoam_group_announce(
    group: &Group,
    subject: &str,
    key: &str,
    value: &[u8],
) -> Result<()> {
    let call = group.announce(subject, key, value);
    call.wait()
}

/// Removes a presence entry of this node, if it exists.
///
/// Ownership: the arguments are copied.
/// Threads: any.
///
/// Errors: `SEAFOAM_INVALID_CONFIG` for an invalid subject or key; `SEAFOAM_CLOSED`,
/// `SEAFOAM_FORKED`.
pub(crate) fn seafoam_group_withdraw(group: &Group, subject: &str, key: &str) -> Result<()> {
    group.withdraw(subject, key)
}

/// Gets the presence entries of all members under a subject, which can have wildcards.
///
/// The result includes this node's own entries, and is sorted by subject, key and node name. The
/// call has to wait only if the entries of a new member are still arriving.
///
/// Ownership: free `*presence` with `seafoam_presence_free`.
/// Threads: any.
///
/// Errors: `SEAFOAM_INVALID_CONFIG` for an invalid subject; `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
pub(crate) fn seafoam_group_presence(
    group: &Group,
    subject: &str,
    presence: Out<*mut seafoam_presence>,
) -> Result<()> {
    let call = group.presence(subject);
    presence.give(seafoam_presence::new(call.wait()?));
    Ok(())
}

/// Reports the presence entries under a subject, which can have wildcards, as events.
///
/// The application first receives a `SEAFOAM_EVENT_PRESENCE` event for each existing entry that it
/// was not already watching. After that, it receives such events when entries change. If an entry
/// changes several times in quick succession, the changes can arrive as one event.
///
/// Ownership: the subject is copied.
/// Threads: any.
///
/// Errors: `SEAFOAM_INVALID_CONFIG` for an invalid subject; `SEAFOAM_CONFLICT` if this application
/// has joined the group only to send; `SEAFOAM_BUSY` if the watches would exceed the limits that
/// `seafoam_group_subscribe` has for subscriptions; `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
pub(crate) fn seafoam_group_watch_presence(group: &Group, subject: &str) -> Result<()> {
    group.watch_presence(subject)
}

/// Removes the watch that was made with exactly this subject, if there is one.
///
/// Ownership: the subject is copied.
/// Threads: any.
///
/// Errors: `SEAFOAM_INVALID_CONFIG` for an invalid subject; `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
pub(crate) fn seafoam_group_unwatch_presence(group: &Group, subject: &str) -> Result<()> {
    group.unwatch_presence(subject)
}

/// Returns the number of entries, or 0 for NULL.
///
/// Threads: any.
pub(crate) fn seafoam_presence_length(presence: &seafoam_presence) -> usize {
    presence.0.len()
}

/// Returns the member that has announced an entry, or NULL after the last entry.
///
/// Ownership: borrowed, valid as long as `presence`.
/// Threads: any.
pub(crate) fn seafoam_presence_node(
    presence: &seafoam_presence,
    index: usize,
) -> Option<&seafoam_node> {
    Some(&presence.0.get(index)?.node)
}

/// Returns the subject of an entry, or NULL after the last entry.
///
/// Ownership: borrowed, valid as long as `presence`.
/// Threads: any.
pub(crate) fn seafoam_presence_subject(presence: &seafoam_presence, index: usize) -> Option<&CStr> {
    Some(&presence.0.get(index)?.subject)
}

/// Returns the key of an entry, or NULL after the last entry.
///
/// Ownership: borrowed, valid as long as `presence`.
/// Threads: any.
pub(crate) fn seafoam_presence_key(presence: &seafoam_presence, index: usize) -> Option<&CStr> {
    Some(&presence.0.get(index)?.key)
}

/// Returns the value of an entry, and stores its size in `*length`. There is no NUL after the value.
/// Returns NULL and a length of 0 after the last entry.
///
/// Ownership: borrowed, valid as long as `presence`. `length` can be NULL.
/// Threads: any.
pub(crate) fn seafoam_presence_value(
    presence: &seafoam_presence,
    index: usize,
    length: MaybeOut<usize>,
) -> Option<*const u8> {
    Some(lend_bytes(&presence.0.get(index)?.value, length))
}

/// Frees a list of presence entries. Does nothing for NULL.
///
/// Threads: any.
pub(crate) fn seafoam_presence_free(presence: Box<seafoam_presence>) {
    drop(presence);
}
