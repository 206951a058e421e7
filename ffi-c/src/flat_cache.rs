//! Invalidations without a callback, for the Go and Java packages. Not in the header and not part of the ABI.

use std::ffi::{c_char, c_void};
use std::sync::Mutex;

use seafoam_core::unstable::CacheLink;

use crate::abi::{
    bytes, fallible, handle, lend_bytes, lock, maybe_handle, maybe_out, out, plain, take, text,
};
use crate::call::seafoam_call;
use crate::cluster::seafoam_cluster;
use crate::error::{seafoam_code, seafoam_error};
use crate::invalidator::cache_key;

/// A [`CacheLink`] with one cache.
///
/// cbindgen:ignore
pub struct seafoam_flat_cache {
    name: String,
    link: CacheLink,
    last_key: Mutex<Option<String>>,
}

/// Joins the other processes.
///
/// cbindgen:ignore
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_flat_cache_open(
    cluster: *const seafoam_cluster,
    name: *const c_char,
    cache: *mut *mut seafoam_flat_cache,
    error: *mut *mut seafoam_error,
) -> seafoam_code {
    fallible!(error, {
        let (out, name) = (out!(cache), text!(name));
        let link = CacheLink::open(handle!(cluster).running()?, name)?;
        out.give(seafoam_flat_cache { name: name.to_owned(), link, last_key: Mutex::default() });
        Ok(())
    })
}

/// Invalidates a key in the other processes, or all keys.
///
/// cbindgen:ignore
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_flat_cache_send(
    cache: *const seafoam_flat_cache,
    has_key: bool,
    key: *const c_void,
    length: usize,
    error: *mut *mut seafoam_error,
) -> seafoam_code {
    fallible!(error, {
        let (cache, key) = (handle!(cache), cache_key(bytes!(key, length))?);
        cache.link.send(&cache.name, has_key.then_some(key))
    })
}

/// Starts [`CacheLink::flush`].
///
/// cbindgen:ignore
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_flat_cache_flush_async(
    cache: *const seafoam_flat_cache,
    call: *mut *mut seafoam_call,
    error: *mut *mut seafoam_error,
) -> seafoam_code {
    fallible!(error, {
        out!(call).give(seafoam_call::new(handle!(cache).link.flush()));
        Ok(())
    })
}

/// Starts [`CacheLink::readable`].
///
/// cbindgen:ignore
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_flat_cache_readable_async(
    cache: *const seafoam_flat_cache,
    call: *mut *mut seafoam_call,
    error: *mut *mut seafoam_error,
) -> seafoam_code {
    fallible!(error, {
        out!(call).give(seafoam_call::new(handle!(cache).link.readable()));
        Ok(())
    })
}

/// Takes the next invalidation, if one is queued.
///
/// cbindgen:ignore
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_flat_cache_take(
    cache: *const seafoam_flat_cache,
    found: *mut bool,
    has_key: *mut bool,
    error: *mut *mut seafoam_error,
) -> seafoam_code {
    fallible!(error, {
        let (found, has_key, cache) = (out!(found), out!(has_key), handle!(cache));
        if let Some(invalidation) = cache.link.take()? {
            found.put(true);
            has_key.put(invalidation.key.is_some());
            *lock(&cache.last_key) = invalidation.key;
        }
        Ok(())
    })
}

/// Returns the key of the invalidation that was taken last. It is valid until the next one is taken.
///
/// cbindgen:ignore
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_flat_cache_key(
    cache: *const seafoam_flat_cache,
    length: *mut usize,
) -> *const u8 {
    plain!({
        let length = maybe_out!(length);
        let Some(cache) = maybe_handle!(cache) else { return std::ptr::null() };
        lend_bytes(lock(&cache.last_key).as_deref().map(str::as_bytes), length)
    })
}

/// Closes the link, which wakes its reader, and frees the handle.
///
/// cbindgen:ignore
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_flat_cache_free(cache: *mut seafoam_flat_cache) {
    plain!({
        drop(take!(cache));
    });
}
