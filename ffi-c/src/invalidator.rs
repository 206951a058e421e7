//! Invalidation of caches of which each process has its own copy.

use std::ffi::{c_char, c_void};

use seafoam_core::{Cluster, Invalidator, Result};

use crate::abi::{Out, SharedData, UserData, bad_argument};
use crate::callback::no_function;

/// Removes entries from the caches that have the same name in all processes, in any language.
pub struct seafoam_invalidator(pub(crate) Invalidator);

/// Removes a key from the cache of this process, or all entries if `key` is NULL. `key` has `length`
/// bytes of UTF-8 and a NUL after them, and is valid during the call.
pub type seafoam_remove_function =
    Option<unsafe extern "C" fn(user_data: *mut c_void, key: *const c_char, length: usize)>;

/// Joins the processes that have a cache with this name, of up to 58 letters, digits and `._:/@-`.
///
/// `function` runs on a thread of the invalidator and on those that invalidate, so it must be
/// thread-safe. It also gets NULL whenever entries may be stale: after this process has missed
/// messages or was cut off, when a process that has made invalidations dies, and when the cluster
/// closes.
///
/// Ownership: free `*invalidator` with `seafoam_invalidator_free`. `drop` can be NULL. It gets
/// `user_data` after the last call of `function`, or if this call fails.
/// Threads: any.
/// Errors: `SEAFOAM_INVALID_CONFIG` for a name that is not accepted; `SEAFOAM_BUSY` if this node is
/// in too many groups, or the system provides no thread; `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
pub(crate) fn seafoam_invalidator_new(
    cluster: &Cluster,
    name: &str,
    function: seafoam_remove_function,
    user_data: UserData,
    invalidator: Out<*mut seafoam_invalidator>,
) -> Result<()> {
    let function = function.ok_or_else(no_function)?;
    let data = SharedData(user_data);
    let remove = move |key: Option<&str>| {
        let terminated = key.map(|key| format!("{key}\0"));
        let start = terminated.as_deref().map_or(std::ptr::null(), str::as_ptr);
        // SAFETY: the caller provided the function and its data for this call.
        unsafe { function(data.pointer(), start.cast(), key.map_or(0, str::len)) };
    };
    invalidator.give(seafoam_invalidator(Invalidator::new(cluster, name, remove)?));
    Ok(())
}

/// Removes an entry in this process immediately, and then in the others.
///
/// The call waits until the others are found and have received the message, or are too slow: at most
/// 1 s, or until 4 s after the node's start. Processes that are found later get the message too.
///
/// Threads: any.
/// Errors: `SEAFOAM_INVALID_CONFIG` if the key is not UTF-8; `SEAFOAM_BUSY` if the message cannot be
/// confirmed because too many are queued; `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
pub(crate) fn seafoam_invalidator_invalidate(
    invalidator: &seafoam_invalidator,
    key: &[u8],
) -> Result<()> {
    let call = invalidator.0.invalidate(cache_key(key)?);
    call.wait()
}

/// Empties the cache in all processes. Otherwise like `seafoam_invalidator_invalidate`.
///
/// Threads: any.
/// Errors: `SEAFOAM_BUSY`, `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
pub(crate) fn seafoam_invalidator_invalidate_all(invalidator: &seafoam_invalidator) -> Result<()> {
    let call = invalidator.0.invalidate_all();
    call.wait()
}

/// Returns a number that changes before each removal, or 0 for NULL. A value can be stale if the number
/// changed while it was loaded, so compare it under the cache's lock before you store the value.
///
/// Threads: any.
pub(crate) fn seafoam_invalidator_version(invalidator: &seafoam_invalidator) -> u64 {
    invalidator.0.version()
}

/// Ends the invalidator, and waits until its function has cleared the cache. Does nothing for NULL.
///
/// Threads: any, when no other call uses the invalidator. Do not hold the cache's lock.
pub(crate) fn seafoam_invalidator_free(invalidator: Box<seafoam_invalidator>) {
    drop(invalidator);
}

pub(crate) fn cache_key(bytes: &[u8]) -> Result<&str> {
    str::from_utf8(bytes).map_err(|_| bad_argument("key", "is not UTF-8"))
}
