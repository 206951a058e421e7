//! The calls of a shared map.

use std::time::Duration;

use seafoam_core::{Cluster, Error, Map, MapCounter, MapEntry, MapOptions, Result};

use crate::abi::{MaybeOut, Out};
use crate::call::seafoam_call;
use crate::map_entries::{seafoam_changes, seafoam_entries, seafoam_entry, ttl_millis};

/// The `if_version` of a write without a condition.
pub const SEAFOAM_ANY_VERSION: u64 = u64::MAX;

/// A map from text to bytes in the memory of the members. The handle stays valid after its cluster
/// was freed.
pub struct seafoam_map(pub(crate) Map);

/// Returns the version that an entry must have, or `None` if any version is accepted.
pub(crate) fn condition(if_version: u64) -> Option<u64> {
    (if_version != SEAFOAM_ANY_VERSION).then_some(if_version)
}

fn put_counter(
    counter: MapCounter,
    sum: Out<i64>,
    version: MaybeOut<u64>,
    remaining_millis: MaybeOut<u64>,
) {
    sum.put(counter.value);
    version.put(counter.version);
    remaining_millis.put(ttl_millis(counter.ttl));
}

/// Opens a map that all members share.
///
/// The name has 1 to 64 characters, which can be letters, digits and `._:/@-`. A node can open up
/// to 64 maps, and can open the same map more than once. A map stays open until the cluster closes.
///
/// Note: `max_bytes` is the capacity, by default 64 MiB. With `evict`, a full map removes entries
/// instead of rejecting writes. With `copy`, this process keeps a copy. Without the arbiter or
/// the voters, the map works for 4/5 of `lease_millis`, by default 90 s. `timeout_millis`
/// limits each call, by default to 10 s. For each number, 0 selects the default.
///
/// Ownership: free `*map` with `seafoam_map_free`.
/// Threads: any.
///
/// Errors: `SEAFOAM_INVALID_CONFIG` for a name or option that is not accepted, or if `cluster_name`
/// is required; `SEAFOAM_CONFLICT` if this node has already opened the map with different options
/// (only the timeout may differ); `SEAFOAM_NOT_VALID` if no store or voters can decide;
/// `SEAFOAM_NOT_AVAILABLE` if `peers_enabled` is false; `SEAFOAM_BUSY` if too many maps are open;
/// `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
pub(crate) fn seafoam_cluster_map(
    cluster: &Cluster,
    name: &str,
    max_bytes: u64,
    evict: bool,
    copy: bool,
    lease: Option<Duration>,
    timeout: Option<Duration>,
    map: Out<*mut seafoam_map>,
) -> Result<()> {
    let mut options = MapOptions::default().evict(evict).copy(copy);
    if max_bytes != 0 {
        options.max_bytes = max_bytes;
    }
    options.lease = lease.unwrap_or(options.lease);
    options.timeout = timeout.unwrap_or(options.timeout);
    map.give(seafoam_map(cluster.map_with(name, options)?));
    Ok(())
}

/// Waits until the map accepts calls, and this process has its copy.
///
/// A new replica should not report that it is ready until this call has returned, because the
/// replica that it replaces may have the only copy of the map.
///
/// A negative `timeout_millis` waits without limit.
///
/// Threads: any.
///
/// Errors: `SEAFOAM_TIMEOUT`, whose message gives the reason why the map is not ready;
/// `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
pub(crate) fn seafoam_map_ready(map: &Map, timeout: Duration) -> Result<()> {
    let call = map.ready(timeout);
    call.wait()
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
/// `SEAFOAM_TIMEOUT` if the call does not complete within the map's timeout;
/// `SEAFOAM_NOT_AVAILABLE`, immediately, if the map has been unavailable for longer than that
/// timeout and than 5 s; `SEAFOAM_BUSY` if too many calls are waiting; `SEAFOAM_CLOSED`,
/// `SEAFOAM_FORKED`.
pub(crate) fn seafoam_map_get(map: &Map, key: &str, entry: Out<*mut seafoam_entry>) -> Result<()> {
    let call = map.get(key);
    entry.give_some(call.wait()?.map(seafoam_entry::new));
    Ok(())
}

/// Writes an entry of up to 1 MiB, and returns its version.
///
/// The entry expires after `ttl_millis`. With `if_version`, the call writes only if the entry has
/// that version; the version 0 means that the key must have no entry.
///
/// The call succeeds and `*version` is 0 if `if_version` does not match.
///
/// Note: A `ttl_millis` of 0 stands for no expiry, and `SEAFOAM_ANY_VERSION` for no condition.
///
/// Ownership: the arguments are copied. `version` can be NULL.
/// Threads: any.
///
/// Errors: the same as `seafoam_map_get`; `SEAFOAM_PAYLOAD_TOO_LARGE` for a value of more than
/// 1 MiB; `SEAFOAM_INVALID_CONFIG` unless `ttl_millis` is between 1 ms and 3650 days;
/// `SEAFOAM_BUSY` if the map is full. After a timeout, a cancellation or a shutdown, the write may
/// have happened.
pub(crate) fn seafoam_map_set(
    map: &Map,
    key: &str,
    value: &[u8],
    ttl: Option<Duration>,
    if_version: u64,
    version: MaybeOut<u64>,
) -> Result<()> {
    let call = map.set(key, value, ttl, condition(if_version));
    version.put(call.wait()?.unwrap_or(0));
    Ok(())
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
pub(crate) fn seafoam_map_delete(
    map: &Map,
    key: &str,
    if_version: u64,
    entry: MaybeOut<*mut seafoam_entry>,
) -> Result<()> {
    let call = map.delete(key, condition(if_version));
    entry.give_some(call.wait()?.map(seafoam_entry::new));
    Ok(())
}

/// Adds to a counter, and returns the sum.
///
/// A counter is an entry whose value is a signed 64-bit integer, written in decimal digits. If the
/// key has no entry, the counter starts at 0. `ttl_millis` applies only if the call creates the
/// counter.
///
/// Note: `*remaining_millis` is the time until the counter expires. For it and `ttl_millis`, 0 stands
/// for no expiry.
///
/// Ownership: `version` and `remaining_millis` can be NULL.
/// Threads: any.
///
/// Errors: the same as `seafoam_map_set`; `SEAFOAM_CONFLICT` if the existing value or the sum is
/// not a signed 64-bit integer.
pub(crate) fn seafoam_map_add(
    map: &Map,
    key: &str,
    amount: i64,
    ttl: Option<Duration>,
    sum: Out<i64>,
    version: MaybeOut<u64>,
    remaining_millis: MaybeOut<u64>,
) -> Result<()> {
    let call = map.add(key, amount, ttl);
    put_counter(call.wait()?, sum, version, remaining_millis);
    Ok(())
}

/// Changes only the expiry of an entry, and returns its new version.
///
/// The entry now expires after `ttl_millis`. Without `ttl_millis`, it never expires.
///
/// The call succeeds and `*version` is 0 if the key has no entry.
///
/// Note: A `ttl_millis` of 0 stands for no expiry.
///
/// Ownership: `version` can be NULL.
/// Threads: any.
///
/// Errors: the same as `seafoam_map_get`; `SEAFOAM_INVALID_CONFIG` unless `ttl_millis` is between
/// 1 ms and 3650 days. After a timeout, a cancellation or a shutdown, the expiry may have been
/// changed.
pub(crate) fn seafoam_map_touch(
    map: &Map,
    key: &str,
    ttl: Option<Duration>,
    version: MaybeOut<u64>,
) -> Result<()> {
    let call = map.touch(key, ttl);
    version.put(call.wait()?.unwrap_or(0));
    Ok(())
}

/// Gets the entries whose keys begin with a prefix, sorted by key.
///
/// The result reflects each write that has completed before the call, in any process. A long result
/// is not an atomic snapshot: it can include writes that happen during the call.
///
/// Ownership: free `*entries` with `seafoam_entries_free`.
/// Threads: any.
///
/// Errors: the same as `seafoam_map_get`; `SEAFOAM_NOT_AVAILABLE` if this process keeps no copy of
/// the map.
pub(crate) fn seafoam_map_scan(
    map: &Map,
    prefix: &str,
    entries: Out<*mut seafoam_entries>,
) -> Result<()> {
    let call = map.scan(prefix);
    entries.give(seafoam_entries::new(call.wait()?));
    Ok(())
}

/// Gets the entry of a key from this process's copy.
///
/// The copy is usually some milliseconds behind the writes of other processes. While this process
/// cannot reach the others, the copy stays out of date.
///
/// The call succeeds and `*entry` is NULL if the key has no entry.
///
/// Ownership: free `*entry` with `seafoam_entry_free`.
/// Threads: any.
///
/// Errors: `SEAFOAM_INVALID_CONFIG` for a key that is not accepted; `SEAFOAM_NOT_AVAILABLE` if this
/// process keeps no copy of the map, or has not loaded its copy yet; `SEAFOAM_CLOSED`,
/// `SEAFOAM_FORKED`.
pub(crate) fn seafoam_map_peek(map: &Map, key: &str, entry: Out<*mut seafoam_entry>) -> Result<()> {
    entry.give_some(map.peek(key)?.map(seafoam_entry::new));
    Ok(())
}

/// Gets the entries of this process's copy whose keys begin with a prefix.
///
/// The entries are sorted by key. A long result is not an atomic snapshot: it can include writes
/// that happen during the call.
///
/// Ownership: free `*entries` with `seafoam_entries_free`.
/// Threads: any.
///
/// Errors: the same as `seafoam_map_peek`.
pub(crate) fn seafoam_map_entries(
    map: &Map,
    prefix: &str,
    entries: Out<*mut seafoam_entries>,
) -> Result<()> {
    entries.give(seafoam_entries::new(map.entries(prefix)?));
    Ok(())
}

/// Waits for the events of a watch that follow a cursor.
///
/// Pass an empty cursor to start a watch. A cancelled call loses no events, because it can be
/// retried with the same cursor.
///
/// Note: The call fails with `SEAFOAM_TIMEOUT` after `timeout_millis`, unless that is negative.
///
/// Ownership: free `*changes` with `seafoam_changes_free`.
/// Threads: any.
///
/// Errors: `SEAFOAM_INVALID_CONFIG` for a prefix or cursor that is not accepted;
/// `SEAFOAM_NOT_AVAILABLE` if this process keeps no copy of the map; `SEAFOAM_BUSY` if too many
/// watches are waiting; `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
pub(crate) fn seafoam_map_changes(
    map: &Map,
    prefix: &str,
    cursor: &[u8],
    timeout: Duration,
    changes: Out<*mut seafoam_changes>,
) -> Result<()> {
    let call = map.changes(prefix, cursor);
    let unchanged = || Error::timeout("no watched key has changed in time");
    let result = call.wait_for(timeout).ok_or_else(unchanged)?;
    changes.give(seafoam_changes::new(result?));
    Ok(())
}

/// Frees a handle of a map, which stays open. Does nothing for NULL.
///
/// Threads: any, but not while another function uses this handle.
pub(crate) fn seafoam_map_free(map: Box<seafoam_map>) {
    drop(map);
}

/// Waits for a call, as `seafoam_call_finish` does, and gets its entry, or NULL.
///
/// Ownership: free `*entry` with `seafoam_entry_free`.
/// Threads: one at a time for each call.
/// Errors: those of `seafoam_call_finish`.
pub(crate) fn seafoam_call_finish_entry(
    call: &seafoam_call,
    entry: Out<*mut seafoam_entry>,
) -> Result<()> {
    entry.give_some(call.finish::<Option<MapEntry>>()?.map(seafoam_entry::new));
    Ok(())
}

/// Waits for a call, as `seafoam_call_finish` does, and gets its entries.
///
/// Ownership: free `*entries` with `seafoam_entries_free`.
/// Threads: one at a time for each call.
/// Errors: those of `seafoam_call_finish`.
pub(crate) fn seafoam_call_finish_entries(
    call: &seafoam_call,
    entries: Out<*mut seafoam_entries>,
) -> Result<()> {
    entries.give(seafoam_entries::new(call.finish()?));
    Ok(())
}

/// Waits for a call, as `seafoam_call_finish` does, and gets the version of its write, or 0.
///
/// Threads: one at a time for each call.
/// Errors: those of `seafoam_call_finish`.
pub(crate) fn seafoam_call_finish_version(call: &seafoam_call, version: Out<u64>) -> Result<()> {
    version.put(call.finish::<Option<u64>>()?.unwrap_or(0));
    Ok(())
}

/// Waits for a call, as `seafoam_call_finish` does, and gets its counter.
///
/// Ownership: `version` and `remaining_millis` can be NULL.
/// Threads: one at a time for each call.
/// Errors: those of `seafoam_call_finish`.
pub(crate) fn seafoam_call_finish_counter(
    call: &seafoam_call,
    sum: Out<i64>,
    version: MaybeOut<u64>,
    remaining_millis: MaybeOut<u64>,
) -> Result<()> {
    put_counter(call.finish()?, sum, version, remaining_millis);
    Ok(())
}

/// Waits for a call, as `seafoam_call_finish` does, and gets its events.
///
/// Ownership: free `*changes` with `seafoam_changes_free`.
/// Threads: one at a time for each call.
/// Errors: those of `seafoam_call_finish`.
pub(crate) fn seafoam_call_finish_changes(
    call: &seafoam_call,
    changes: Out<*mut seafoam_changes>,
) -> Result<()> {
    changes.give(seafoam_changes::new(call.finish()?));
    Ok(())
}
