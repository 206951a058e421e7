//! The calls of a shared map.

use std::ffi::{c_char, c_void};

use seafoam_core::{Error, ErrorCode, Map, MapCounter, MapOptions};

use crate::abi::{
    Out, bytes, fallible, handle, maybe_out, out, plain, take, text, timeout, unless_zero,
};
use crate::call::seafoam_call;
use crate::cluster::seafoam_cluster;
use crate::error::{seafoam_code, seafoam_error};
use crate::map_entries::{give_entry, seafoam_changes, seafoam_entries, seafoam_entry, ttl_millis};

/// The `if_version` of a write without a condition.
pub const SEAFOAM_ANY_VERSION: u64 = u64::MAX;

/// A map from text to bytes in the memory of the members. The handle stays valid after its cluster
/// was freed.
pub struct seafoam_map(pub(crate) Map);

pub(crate) fn condition(if_version: u64) -> Option<u64> {
    (if_version != SEAFOAM_ANY_VERSION).then_some(if_version)
}

fn put_counter(
    counter: MapCounter,
    sum: &Out<i64>,
    version: Option<Out<u64>>,
    remaining_millis: Option<Out<u64>>,
) {
    sum.put(counter.value);
    version.inspect(|out| out.put(counter.version));
    remaining_millis.inspect(|out| out.put(ttl_millis(counter.ttl)));
}

/// Opens a map that all members share.
///
/// The name has 1 to 64 letters, digits and `._:/@-`. A node can open 64 maps, and each of them
/// repeatedly. A map stays open until the cluster closes.
///
/// Note: `max_bytes` is the capacity, by default 64 MiB. With `evict`, a full map removes entries
/// instead of rejecting writes. With `copy`, this process keeps a copy. Without the arbiter or
/// the voters, the map works for 4/5 of `lease_millis`, by default 90 s. `timeout_millis`
/// limits each call, by default to 10 s. For each number, 0 selects the default.
///
/// Ownership: free `*map` with `seafoam_map_free`.
/// Threads: any.
///
/// Errors: `SEAFOAM_INVALID_CONFIG` for a name or option that is not accepted; `SEAFOAM_CONFLICT`
/// if this node has opened the map with other options, apart from the timeout; `SEAFOAM_NOT_VALID`
/// if the cluster can span hosts but has no arbiter or voters; `SEAFOAM_NOT_AVAILABLE` if the node
/// runs without peers; `SEAFOAM_BUSY` if too many maps are open; `SEAFOAM_CLOSED`,
/// `SEAFOAM_FORKED`.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_cluster_map(
    cluster: *const seafoam_cluster,
    name: *const c_char,
    max_bytes: u64,
    evict: bool,
    copy: bool,
    lease_millis: u64,
    timeout_millis: u64,
    map: *mut *mut seafoam_map,
    error: *mut *mut seafoam_error,
) -> seafoam_code {
    fallible!(error, {
        let out = out!(map);
        let mut options = MapOptions::default().evict(evict).copy(copy);
        if max_bytes != 0 {
            options.max_bytes = max_bytes;
        }
        options.lease = unless_zero(lease_millis).unwrap_or(options.lease);
        options.timeout = unless_zero(timeout_millis).unwrap_or(options.timeout);
        out.give(seafoam_map(handle!(cluster).running()?.map_with(text!(name), options)?));
        Ok(())
    })
}

/// Waits until the map accepts calls, and this process has its copy.
///
/// A replica should not report that it is ready before that, because its predecessor may have the
/// only copy.
///
/// A negative `timeout_millis` waits without limit.
///
/// Threads: any.
///
/// Errors: `SEAFOAM_TIMEOUT`, with the reason; `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_map_ready(
    map: *const seafoam_map,
    timeout_millis: i64,
    error: *mut *mut seafoam_error,
) -> seafoam_code {
    fallible!(error, {
        let call = handle!(map).0.ready(timeout(timeout_millis));
        call.wait()
    })
}

/// Gets the entry of a key.
///
/// The result reflects each write that has completed before the call, in any process.
///
/// The call succeeds and `*entry` is NULL if the key has no entry.
///
/// Ownership: free `*entry` with `seafoam_entry_free`.
/// Threads: any.
///
/// Errors: `SEAFOAM_INVALID_CONFIG` unless the key has 1 to 1024 bytes and no NUL;
/// `SEAFOAM_TIMEOUT` after the map's timeout; `SEAFOAM_NOT_AVAILABLE`, immediately, if the map has
/// been unavailable for longer than that; `SEAFOAM_BUSY` if too many calls wait; `SEAFOAM_CLOSED`,
/// `SEAFOAM_FORKED`.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_map_get(
    map: *const seafoam_map,
    key: *const c_char,
    entry: *mut *mut seafoam_entry,
    error: *mut *mut seafoam_error,
) -> seafoam_code {
    fallible!(error, {
        let out = out!(entry);
        let call = handle!(map).0.get(text!(key));
        give_entry(&out, call.wait()?);
        Ok(())
    })
}

/// Writes an entry of up to 1 MiB, and returns its version.
///
/// The entry expires after `ttl_millis`. With `if_version`, the call writes only if the entry has
/// that version, where 0 stands for no entry.
///
/// The call succeeds and `*version` is 0 if `if_version` does not match.
///
/// Note: A `ttl_millis` of 0 stands for no expiry, and `SEAFOAM_ANY_VERSION` for no condition.
///
/// Ownership: the arguments are copied. `version` can be NULL.
/// Threads: any.
///
/// Errors: the same as `seafoam_map_get`; `SEAFOAM_PAYLOAD_TOO_LARGE` for a longer value;
/// `SEAFOAM_INVALID_CONFIG` unless `ttl_millis` is 1 ms to 3650 days; `SEAFOAM_BUSY` if the map is
/// full. After a timeout, a cancellation or a shutdown, the write may have happened.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_map_set(
    map: *const seafoam_map,
    key: *const c_char,
    value: *const c_void,
    length: usize,
    ttl_millis: u64,
    if_version: u64,
    version: *mut u64,
    error: *mut *mut seafoam_error,
) -> seafoam_code {
    fallible!(error, {
        let out = maybe_out!(version);
        let (value, ttl) = (bytes!(value, length), unless_zero(ttl_millis));
        let call = handle!(map).0.set(text!(key), value, ttl, condition(if_version));
        let written = call.wait()?;
        out.inspect(|out| out.put(written.unwrap_or(0)));
        Ok(())
    })
}

/// Removes an entry and returns it, to one caller only.
///
/// With `if_version`, the call removes the entry only if it has that version.
///
/// The call succeeds and `*entry` is NULL if nothing was removed.
///
/// Note: `SEAFOAM_ANY_VERSION` stands for no condition.
///
/// Ownership: free `*entry` with `seafoam_entry_free`. `entry` can be NULL.
/// Threads: any.
///
/// Errors: the same as `seafoam_map_get`. After a timeout, a cancellation or a shutdown, the entry
/// may have been removed.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_map_delete(
    map: *const seafoam_map,
    key: *const c_char,
    if_version: u64,
    entry: *mut *mut seafoam_entry,
    error: *mut *mut seafoam_error,
) -> seafoam_code {
    fallible!(error, {
        let out = maybe_out!(entry);
        let call = handle!(map).0.delete(text!(key), condition(if_version));
        let removed = call.wait()?;
        out.inspect(|out| give_entry(out, removed));
        Ok(())
    })
}

/// Adds to a counter, and returns the sum.
///
/// The value of a counter is a signed 64-bit integer in decimal digits. A missing one starts at 0,
/// and only then does `ttl_millis` apply.
///
/// Note: `*remaining_millis` is the time until the counter expires. For it and `ttl_millis`, 0 stands
/// for no expiry.
///
/// Ownership: `version` and `remaining_millis` can be NULL.
/// Threads: any.
///
/// Errors: the same as `seafoam_map_set`; `SEAFOAM_CONFLICT` if the value or the sum is no such
/// integer.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_map_add(
    map: *const seafoam_map,
    key: *const c_char,
    amount: i64,
    ttl_millis: u64,
    sum: *mut i64,
    version: *mut u64,
    remaining_millis: *mut u64,
    error: *mut *mut seafoam_error,
) -> seafoam_code {
    fallible!(error, {
        let sum = out!(sum);
        let version = maybe_out!(version);
        let remaining_millis = maybe_out!(remaining_millis);
        let call = handle!(map).0.add(text!(key), amount, unless_zero(ttl_millis));
        put_counter(call.wait()?, &sum, version, remaining_millis);
        Ok(())
    })
}

/// Changes only the expiry of an entry, and returns its new version.
///
/// The entry then expires after `ttl_millis`, or never if there is none.
///
/// The call succeeds and `*version` is 0 if the key has no entry.
///
/// Note: A `ttl_millis` of 0 stands for no expiry.
///
/// Ownership: `version` can be NULL.
/// Threads: any.
///
/// Errors: the same as `seafoam_map_get`; `SEAFOAM_INVALID_CONFIG` unless `ttl_millis` is 1 ms to
/// 3650 days. After a timeout, a cancellation or a shutdown, the expiry may have been changed.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_map_touch(
    map: *const seafoam_map,
    key: *const c_char,
    ttl_millis: u64,
    version: *mut u64,
    error: *mut *mut seafoam_error,
) -> seafoam_code {
    fallible!(error, {
        let out = maybe_out!(version);
        let call = handle!(map).0.touch(text!(key), unless_zero(ttl_millis));
        let written = call.wait()?;
        out.inspect(|out| out.put(written.unwrap_or(0)));
        Ok(())
    })
}

/// Gets the entries whose keys begin with a prefix, sorted by key.
///
/// The result reflects each write that has completed before the call, in any process. A long list
/// is no snapshot: it can include writes that happen during the call.
///
/// Ownership: free `*entries` with `seafoam_entries_free`.
/// Threads: any.
///
/// Errors: the same as `seafoam_map_get`; `SEAFOAM_NOT_AVAILABLE` if this process keeps no copy.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_map_scan(
    map: *const seafoam_map,
    prefix: *const c_char,
    entries: *mut *mut seafoam_entries,
    error: *mut *mut seafoam_error,
) -> seafoam_code {
    fallible!(error, {
        let out = out!(entries);
        let call = handle!(map).0.scan(text!(prefix));
        out.give(seafoam_entries::new(call.wait()?));
        Ok(())
    })
}

/// Gets the entry of a key from this process's copy.
///
/// The copy is usually some milliseconds behind the writes of other processes. It stays behind
/// while this process is cut off.
///
/// The call succeeds and `*entry` is NULL if the key has no entry.
///
/// Ownership: free `*entry` with `seafoam_entry_free`.
/// Threads: any.
///
/// Errors: `SEAFOAM_INVALID_CONFIG` for a key that is not accepted; `SEAFOAM_NOT_AVAILABLE` if this
/// process has no copy, or has not loaded it yet; `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_map_peek(
    map: *const seafoam_map,
    key: *const c_char,
    entry: *mut *mut seafoam_entry,
    error: *mut *mut seafoam_error,
) -> seafoam_code {
    fallible!(error, {
        give_entry(&out!(entry), handle!(map).0.peek(text!(key))?);
        Ok(())
    })
}

/// Gets the entries of this process's copy whose keys begin with a prefix.
///
/// They are sorted by key. A long list is no snapshot: it can include writes that happen during the
/// call.
///
/// Ownership: free `*entries` with `seafoam_entries_free`.
/// Threads: any.
///
/// Errors: the same as `seafoam_map_peek`.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_map_entries(
    map: *const seafoam_map,
    prefix: *const c_char,
    entries: *mut *mut seafoam_entries,
    error: *mut *mut seafoam_error,
) -> seafoam_code {
    fallible!(error, {
        out!(entries).give(seafoam_entries::new(handle!(map).0.entries(text!(prefix))?));
        Ok(())
    })
}

/// Waits for the events of a watch that follow a cursor.
///
/// The empty cursor is the start. A cancelled call loses nothing, because it can be retried with
/// the same cursor.
///
/// Note: The call fails with `SEAFOAM_TIMEOUT` after `timeout_millis`, unless that is negative.
///
/// Ownership: free `*changes` with `seafoam_changes_free`.
/// Threads: any.
///
/// Errors: `SEAFOAM_INVALID_CONFIG` for a prefix or cursor that is not accepted;
/// `SEAFOAM_NOT_AVAILABLE` if this process keeps no copy; `SEAFOAM_BUSY` if too many watches wait;
/// `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_map_changes(
    map: *const seafoam_map,
    prefix: *const c_char,
    cursor: *const c_void,
    length: usize,
    timeout_millis: i64,
    changes: *mut *mut seafoam_changes,
    error: *mut *mut seafoam_error,
) -> seafoam_code {
    fallible!(error, {
        let out = out!(changes);
        let call = handle!(map).0.changes(text!(prefix), bytes!(cursor, length));
        let unchanged = || Error::new(ErrorCode::Timeout, "no watched key has changed in time");
        let result = call.wait_for(timeout(timeout_millis)).ok_or_else(unchanged)?;
        out.give(seafoam_changes::new(result?));
        Ok(())
    })
}

/// Frees a handle of a map, which stays open. Does nothing for NULL.
///
/// Threads: any, but not while another function uses this handle.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_map_free(map: *mut seafoam_map) {
    plain!({ drop(take!(map)) });
}

/// Waits for a call, as `seafoam_call_finish` does, and gets its entry, or NULL.
///
/// Ownership: free `*entry` with `seafoam_entry_free`.
/// Threads: one at a time for each call.
/// Errors: those of `seafoam_call_finish`.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_call_finish_entry(
    call: *const seafoam_call,
    entry: *mut *mut seafoam_entry,
    error: *mut *mut seafoam_error,
) -> seafoam_code {
    fallible!(error, {
        give_entry(&out!(entry), handle!(call).finish()?);
        Ok(())
    })
}

/// Waits for a call, as `seafoam_call_finish` does, and gets its entries.
///
/// Ownership: free `*entries` with `seafoam_entries_free`.
/// Threads: one at a time for each call.
/// Errors: those of `seafoam_call_finish`.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_call_finish_entries(
    call: *const seafoam_call,
    entries: *mut *mut seafoam_entries,
    error: *mut *mut seafoam_error,
) -> seafoam_code {
    fallible!(error, {
        out!(entries).give(seafoam_entries::new(handle!(call).finish()?));
        Ok(())
    })
}

/// Waits for a call, as `seafoam_call_finish` does, and gets the version of its write, or 0.
///
/// Threads: one at a time for each call.
/// Errors: those of `seafoam_call_finish`.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_call_finish_version(
    call: *const seafoam_call,
    version: *mut u64,
    error: *mut *mut seafoam_error,
) -> seafoam_code {
    fallible!(error, {
        out!(version).put(handle!(call).finish::<Option<u64>>()?.unwrap_or(0));
        Ok(())
    })
}

/// Waits for a call, as `seafoam_call_finish` does, and gets its counter.
///
/// Ownership: `version` and `remaining_millis` can be NULL.
/// Threads: one at a time for each call.
/// Errors: those of `seafoam_call_finish`.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_call_finish_counter(
    call: *const seafoam_call,
    sum: *mut i64,
    version: *mut u64,
    remaining_millis: *mut u64,
    error: *mut *mut seafoam_error,
) -> seafoam_code {
    fallible!(error, {
        let sum = out!(sum);
        let version = maybe_out!(version);
        let remaining_millis = maybe_out!(remaining_millis);
        put_counter(handle!(call).finish()?, &sum, version, remaining_millis);
        Ok(())
    })
}

/// Waits for a call, as `seafoam_call_finish` does, and gets its events.
///
/// Ownership: free `*changes` with `seafoam_changes_free`.
/// Threads: one at a time for each call.
/// Errors: those of `seafoam_call_finish`.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_call_finish_changes(
    call: *const seafoam_call,
    changes: *mut *mut seafoam_changes,
    error: *mut *mut seafoam_error,
) -> seafoam_code {
    fallible!(error, {
        out!(changes).give(seafoam_changes::new(handle!(call).finish()?));
        Ok(())
    })
}
