//! Invalidation of caches of which each process has its own copy.

use std::ffi::{c_char, c_void};

use seafoam_core::{Invalidator, Result};

use crate::abi::{
    SharedData, UserData, bad_argument, bytes, fallible, handle, maybe_handle, out, plain,
    seafoam_drop, take, text,
};
use crate::callback::no_function;
use crate::cluster::seafoam_cluster;
use crate::error::{seafoam_code, seafoam_error};

/// Removes entries from the caches with one name in all processes, in any language.
pub struct seafoam_invalidator {
    pub(crate) inner: Invalidator,
}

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
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_invalidator_new(
    cluster: *const seafoam_cluster,
    name: *const c_char,
    function: seafoam_remove_function,
    user_data: *mut c_void,
    drop: seafoam_drop,
    invalidator: *mut *mut seafoam_invalidator,
    error: *mut *mut seafoam_error,
) -> seafoam_code {
    let data = std::sync::Arc::new(SharedData(UserData::new(user_data, drop)));
    fallible!(error, {
        let out = out!(invalidator);
        let function = function.ok_or_else(no_function)?;
        let remove = move |key: Option<&str>| {
            let terminated = key.map(|key| format!("{key}\0"));
            let start = terminated.as_deref().map_or(std::ptr::null(), str::as_ptr);
            // SAFETY: the caller provided the function and its data for this call.
            unsafe { function(data.0.pointer(), start.cast(), key.map_or(0, str::len)) };
        };
        let inner = Invalidator::new(handle!(cluster).running()?, text!(name), remove)?;
        out.give(seafoam_invalidator { inner });
        Ok(())
    })
}

/// Removes an entry in this process immediately, and then in the others.
///
/// The call waits until the others are found and have received the message, or are too slow: at most
/// 1 s, or until 4 s after the node's start. Processes that are found later get the message too.
///
/// Threads: any.
/// Errors: `SEAFOAM_INVALID_CONFIG` if the key is not UTF-8; `SEAFOAM_BUSY` if the message cannot be
/// confirmed because too many are queued; `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_invalidator_invalidate(
    invalidator: *const seafoam_invalidator,
    key: *const c_void,
    length: usize,
    error: *mut *mut seafoam_error,
) -> seafoam_code {
    fallible!(error, {
        let call = handle!(invalidator).inner.invalidate(cache_key(bytes!(key, length))?);
        call.wait()
    })
}

/// Empties the cache in all processes. Otherwise like `seafoam_invalidator_invalidate`.
///
/// Threads: any.
/// Errors: `SEAFOAM_BUSY`, `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_invalidator_invalidate_all(
    invalidator: *const seafoam_invalidator,
    error: *mut *mut seafoam_error,
) -> seafoam_code {
    fallible!(error, {
        let call = handle!(invalidator).inner.invalidate_all();
        call.wait()
    })
}

/// Returns a number that changes before each removal, or 0 for NULL. A value can be stale if the number
/// changed while it was loaded, so compare it under the cache's lock before you store the value.
///
/// Threads: any.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_invalidator_version(
    invalidator: *const seafoam_invalidator,
) -> u64 {
    plain!({ maybe_handle!(invalidator).map_or(0, |handle| handle.inner.version()) })
}

/// Ends the invalidator, and waits until its function has cleared the cache. Does nothing for NULL.
///
/// Threads: any, when no other call uses the invalidator. Do not hold the cache's lock.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_invalidator_free(invalidator: *mut seafoam_invalidator) {
    plain!({ drop(take!(invalidator)) });
}

pub(crate) fn cache_key(bytes: &[u8]) -> Result<&str> {
    std::str::from_utf8(bytes).map_err(|_| bad_argument("key", "is not UTF-8"))
}
