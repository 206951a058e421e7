//! The invalidations of `seafoam/caches`.

use std::sync::Arc;

use napi_derive::napi;
use seafoam::Cluster;
use seafoam::unstable::CacheLink;

use crate::error::{Result, guard};
use crate::pending::NativePending;
use crate::wake::Bell;

/// Maximum number of invalidations that JavaScript handles before the event loop runs again.
const BATCH: usize = 256;

/// A [`CacheLink`] with one cache. A key of null means all keys.
#[napi(js_name = "Cache")]
pub struct NativeCache {
    name: String,
    link: CacheLink,
    bell: Arc<Bell>,
}

impl NativeCache {
    pub fn new(cluster: &Cluster, name: String, bell: &Arc<Bell>) -> seafoam::Result<Self> {
        Ok(Self { link: CacheLink::open(cluster, &name)?, name, bell: Arc::clone(bell) })
    }
}

#[napi]
impl NativeCache {
    #[napi]
    pub fn send(&self, key: Option<String>) -> Result<()> {
        guard(|| self.link.send(&self.name, key.as_deref()))
    }

    #[napi]
    pub fn flush(&self) -> Result<NativePending> {
        guard(|| Ok(NativePending::done(self.link.flush(), &self.bell)))
    }

    #[napi]
    pub fn readable(&self) -> Result<NativePending> {
        guard(|| Ok(NativePending::done(self.link.readable(), &self.bell)))
    }

    /// Returns the next keys, or null after the last one.
    #[napi]
    pub fn take(&self) -> Option<Vec<Option<String>>> {
        let first = self.link.take().ok()?;
        let later = std::iter::from_fn(|| self.link.take().ok().flatten());
        Some(first.into_iter().chain(later).take(BATCH).map(|next| next.key).collect())
    }

    #[napi]
    pub fn close(&self) {
        self.link.close();
    }
}
