//! Invalidations without a callback, for the Go and Java packages. Not part of the ABI.

use std::sync::Mutex;

use seafoam_core::unstable::CacheLink;
use seafoam_core::{Cluster, Result};

use crate::abi::{MaybeOut, Out, lend_bytes, lock};
use crate::call::seafoam_call;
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
pub(crate) fn seafoam_flat_cache_open(
    cluster: &Cluster,
    name: &str,
    cache: Out<*mut seafoam_flat_cache>,
) -> Result<()> {
    let link = CacheLink::open(cluster, name)?;
    cache.give(seafoam_flat_cache { name: name.to_owned(), link, last_key: Mutex::default() });
    Ok(())
}

/// Invalidates a key in the other processes, or all keys.
pub(crate) fn seafoam_flat_cache_send(
    cache: &seafoam_flat_cache,
    has_key: bool,
    key: &[u8],
) -> Result<()> {
    cache.link.send(&cache.name, has_key.then_some(cache_key(key)?))
}

/// Starts [`CacheLink::flush`].
pub(crate) fn seafoam_flat_cache_flush_async(
    cache: &seafoam_flat_cache,
    call: Out<*mut seafoam_call>,
) -> Result<()> {
    call.give(seafoam_call::new(cache.link.flush()));
    Ok(())
}

/// Starts [`CacheLink::readable`].
pub(crate) fn seafoam_flat_cache_readable_async(
    cache: &seafoam_flat_cache,
    call: Out<*mut seafoam_call>,
) -> Result<()> {
    call.give(seafoam_call::new(cache.link.readable()));
    Ok(())
}

/// Takes the next invalidation, if one is queued.
pub(crate) fn seafoam_flat_cache_take(
    cache: &seafoam_flat_cache,
    found: Out<bool>,
    has_key: Out<bool>,
) -> Result<()> {
    if let Some(invalidation) = cache.link.take()? {
        found.put(true);
        has_key.put(invalidation.key.is_some());
        *lock(&cache.last_key) = invalidation.key;
    }
    Ok(())
}

/// Returns the key of the invalidation that was taken last. It is valid until the next one is taken.
pub(crate) fn seafoam_flat_cache_key(
    cache: &seafoam_flat_cache,
    length: MaybeOut<usize>,
) -> Option<*const u8> {
    Some(lend_bytes(lock(&cache.last_key).as_ref()?.as_bytes(), length))
}

/// Closes the link, which wakes its reader, and frees the handle.
pub(crate) fn seafoam_flat_cache_free(cache: Box<seafoam_flat_cache>) {
    drop(cache);
}
