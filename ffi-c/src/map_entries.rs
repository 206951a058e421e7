//! The entries and events that a shared map returns.

use std::ffi::{CString, c_char};
use std::ptr;
use std::time::Duration;

use seafoam_core::{MapChanges, MapEntry, MapEvent, MapEventKind};

use crate::abi::{Out, c_string, lend_bytes, maybe_handle, maybe_out, plain, take};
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
    fn new(MapEntry { key, value, version, ttl, .. }: MapEntry) -> Self {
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

pub(crate) fn give_entry(out: &Out<*mut seafoam_entry>, entry: Option<MapEntry>) {
    if let Some(entry) = entry {
        out.give(seafoam_entry::new(entry));
    }
}

fn change_at(changes: Option<&seafoam_changes>, index: usize) -> Option<&Change> {
    changes?.events.get(index)
}

/// Returns the key of an entry, or NULL for NULL.
///
/// Ownership: borrowed, valid as long as `entry`.
/// Threads: any.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_entry_key(entry: *const seafoam_entry) -> *const c_char {
    plain!({ maybe_handle!(entry).map_or(ptr::null(), |entry| entry.key.as_ptr()) })
}

/// Returns the value of an entry, and stores its size in `*length`. There is no NUL after the value.
/// Returns NULL and a length of 0 for NULL.
///
/// Ownership: borrowed, valid as long as `entry`. `length` can be NULL.
/// Threads: any.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_entry_value(
    entry: *const seafoam_entry,
    length: *mut usize,
) -> *const u8 {
    plain!({ lend_bytes(maybe_handle!(entry).map(|entry| &*entry.value), maybe_out!(length)) })
}

/// Returns the version of an entry, or 0 for NULL. It is below 2^53, and higher than that of each
/// earlier write to the map.
///
/// Threads: any.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_entry_version(entry: *const seafoam_entry) -> u64 {
    plain!({ maybe_handle!(entry).map_or(0, |entry| entry.version) })
}

/// Returns the time from the read until an entry expires, or 0 if it never does.
///
/// Threads: any.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_entry_ttl_millis(entry: *const seafoam_entry) -> u64 {
    plain!({ maybe_handle!(entry).map_or(0, |entry| entry.ttl_millis) })
}

/// Frees an entry. Does nothing for NULL.
///
/// Threads: any.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_entry_free(entry: *mut seafoam_entry) {
    plain!({ drop(take!(entry)) });
}

/// Returns the number of entries, or 0 for NULL.
///
/// Threads: any.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_entries_length(entries: *const seafoam_entries) -> usize {
    plain!({ maybe_handle!(entries).map_or(0, |entries| entries.0.len()) })
}

/// Returns an entry, or NULL after the last one.
///
/// Ownership: borrowed, valid as long as `entries`.
/// Threads: any.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_entries_get(
    entries: *const seafoam_entries,
    index: usize,
) -> *const seafoam_entry {
    plain!({
        let entry = maybe_handle!(entries).and_then(|entries| entries.0.get(index));
        entry.map_or(ptr::null(), ptr::from_ref)
    })
}

/// Frees a list of entries. Does nothing for NULL.
///
/// Threads: any.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_entries_free(entries: *mut seafoam_entries) {
    plain!({ drop(take!(entries)) });
}

/// Returns the number of events, or 0 for NULL.
///
/// Threads: any.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_changes_length(changes: *const seafoam_changes) -> usize {
    plain!({ maybe_handle!(changes).map_or(0, |changes| changes.events.len()) })
}

/// Returns the kind of an event, or -1 after the last one.
///
/// Threads: any.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_changes_kind(
    changes: *const seafoam_changes,
    index: usize,
) -> seafoam_map_event_kind {
    plain!({
        change_at(maybe_handle!(changes), index)
            .map_or(-1, |change| i32::from(change.kind.number()))
    })
}

/// Returns the entry of a `SEAFOAM_MAP_SET` or `SEAFOAM_MAP_REMOVED` event, and otherwise NULL.
///
/// Ownership: borrowed, valid as long as `changes`.
/// Threads: any.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_changes_entry(
    changes: *const seafoam_changes,
    index: usize,
) -> *const seafoam_entry {
    plain!({
        let change = change_at(maybe_handle!(changes), index);
        change.and_then(|change| change.entry.as_ref()).map_or(ptr::null(), ptr::from_ref)
    })
}

/// Returns the cursor for the next call of `seafoam_map_changes`, and stores its size in `*length`.
/// For NULL, it returns the empty cursor, with which a watch starts.
///
/// Ownership: borrowed, valid as long as `changes`. `length` can be NULL.
/// Threads: any.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_changes_cursor(
    changes: *const seafoam_changes,
    length: *mut usize,
) -> *const u8 {
    plain!({
        lend_bytes(maybe_handle!(changes).map(|changes| &*changes.cursor), maybe_out!(length))
    })
}

/// Frees the events of a watch. Does nothing for NULL.
///
/// Threads: any.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_changes_free(changes: *mut seafoam_changes) {
    plain!({ drop(take!(changes)) });
}
