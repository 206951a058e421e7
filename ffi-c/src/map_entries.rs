//! The entries and events that a shared map returns.

use std::ffi::{CStr, CString};
use std::time::Duration;

use seafoam_core::{MapChanges, MapEntry, MapEvent, MapEventKind};

use crate::abi::{MaybeOut, c_string, lend_bytes};
use crate::words::seafoam_map_event_kind;

/// An entry of a shared map. It never changes and can be read from any thread.
pub struct seafoam_entry {
    key: CString,
    value: Vec<u8>,
    version: u64,
    ttl_millis: u64,
}

/// A list of entries, whose indexes start at 0. It never changes and can be read from any thread.
pub struct seafoam_entries(Vec<seafoam_entry>);

/// The next events of a watch, whose indexes start at 0. They never change and can be read from any
/// thread.
pub struct seafoam_changes {
    events: Vec<Change>,
    cursor: Vec<u8>,
}

struct Change {
    kind: MapEventKind,
    entry: Option<seafoam_entry>,
}

impl seafoam_entry {
    pub(crate) fn new(MapEntry { key, value, version, ttl, .. }: MapEntry) -> Self {
        Self { key: c_string(&key), value, version, ttl_millis: ttl_millis(ttl) }
    }
}

impl seafoam_entries {
    pub(crate) fn new(entries: Vec<MapEntry>) -> Self {
        Self(entries.into_iter().map(seafoam_entry::new).collect())
    }
}

impl seafoam_changes {
    pub(crate) fn new(MapChanges { events, cursor, .. }: MapChanges) -> Self {
        let convert =
            |MapEvent { kind, entry, .. }| Change { kind, entry: entry.map(seafoam_entry::new) };
        Self { events: events.into_iter().map(convert).collect(), cursor }
    }
}

/// Converts the time until an expiry, which is at least 1 ms. 0 stands for no expiry.
pub(crate) fn ttl_millis(ttl: Option<Duration>) -> u64 {
    ttl.map_or(0, |ttl| u64::try_from(ttl.as_millis()).unwrap_or(u64::MAX))
}

/// Returns the key of an entry, or NULL for NULL.
///
/// Ownership: borrowed, valid as long as `entry`.
/// Threads: any.
pub(crate) fn seafoam_entry_key(entry: &seafoam_entry) -> &CStr {
    &entry.key
}

/// Returns the value of an entry, and stores its size in `*length`. There is no NUL after the value.
/// Returns NULL and a length of 0 for NULL.
///
/// Ownership: borrowed, valid as long as `entry`. `length` can be NULL.
/// Threads: any.
pub(crate) fn seafoam_entry_value(entry: &seafoam_entry, length: MaybeOut<usize>) -> *const u8 {
    lend_bytes(&entry.value, length)
}

/// Returns the version of an entry, or 0 for NULL. It is below 2^53, and higher than that of each
/// earlier write to the map.
///
/// Threads: any.
pub(crate) fn seafoam_entry_version(entry: &seafoam_entry) -> u64 {
    entry.version
}

/// Returns the time from the read until an entry expires, or 0 if it never does.
///
/// Threads: any.
pub(crate) fn seafoam_entry_ttl_millis(entry: &seafoam_entry) -> u64 {
    entry.ttl_millis
}

/// Frees an entry. Does nothing for NULL.
///
/// Threads: any.
pub(crate) fn seafoam_entry_free(entry: Box<seafoam_entry>) {
    drop(entry);
}

/// Returns the number of entries, or 0 for NULL.
///
/// Threads: any.
pub(crate) fn seafoam_entries_length(entries: &seafoam_entries) -> usize {
    entries.0.len()
}

/// Returns an entry, or NULL after the last one.
///
/// Ownership: borrowed, valid as long as `entries`.
/// Threads: any.
pub(crate) fn seafoam_entries_get(
    entries: &seafoam_entries,
    index: usize,
) -> Option<&seafoam_entry> {
    entries.0.get(index)
}

/// Frees a list of entries. Does nothing for NULL.
///
/// Threads: any.
pub(crate) fn seafoam_entries_free(entries: Box<seafoam_entries>) {
    drop(entries);
}

/// Returns the number of events, or 0 for NULL.
///
/// Threads: any.
pub(crate) fn seafoam_changes_length(changes: &seafoam_changes) -> usize {
    changes.events.len()
}

/// Returns the kind of an event, or -1 after the last one.
///
/// Threads: any.
pub(crate) fn seafoam_changes_kind(
    changes: &seafoam_changes,
    index: usize,
) -> Option<seafoam_map_event_kind> {
    Some(changes.events.get(index)?.kind.number().into())
}

/// Returns the entry of a `SEAFOAM_MAP_SET` or `SEAFOAM_MAP_REMOVED` event, and otherwise NULL.
///
/// Ownership: borrowed, valid as long as `changes`.
/// Threads: any.
pub(crate) fn seafoam_changes_entry(
    changes: &seafoam_changes,
    index: usize,
) -> Option<&seafoam_entry> {
    changes.events.get(index)?.entry.as_ref()
}

/// Returns the cursor for the next call of `seafoam_map_changes`, and stores its size in `*length`.
/// For NULL, it returns the empty cursor, with which a watch starts.
///
/// Ownership: borrowed, valid as long as `changes`. `length` can be NULL.
/// Threads: any.
pub(crate) fn seafoam_changes_cursor(
    changes: &seafoam_changes,
    length: MaybeOut<usize>,
) -> *const u8 {
    lend_bytes(&changes.cursor, length)
}

/// Frees the events of a watch. Does nothing for NULL.
///
/// Threads: any.
pub(crate) fn seafoam_changes_free(changes: Box<seafoam_changes>) {
    drop(changes);
}
