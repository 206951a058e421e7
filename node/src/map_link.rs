//! The calls of a map for the framework integrations.

use std::sync::Arc;
use std::time::Duration;

use napi::bindgen_prelude::Buffer;
use napi_derive::napi;
use seafoam::unstable::{MapLink, is_valid_map_key};
use seafoam::{Map, MapEntry, Pending};

use crate::error::{Result, guard};
use crate::map::{duration, pending_entries, pending_entry};
use crate::pending::{NativePending, Taken};
use crate::wake::Bell;

/// A map that an integration uses as a cache, or for rate limits.
#[napi(js_name = "MapLink")]
pub struct NativeMapLink {
    link: MapLink,
    bell: Arc<Bell>,
}

impl NativeMapLink {
    pub fn open(map: &Map, bell: &Arc<Bell>) -> seafoam::Result<Self> {
        Ok(Self { link: MapLink::open(map)?, bell: Arc::clone(bell) })
    }

    fn each_entry(&self, calls: Vec<Pending<Option<MapEntry>>>) -> Vec<NativePending> {
        calls.into_iter().map(|call| pending_entry(call, &self.bell)).collect()
    }
}

#[napi]
impl NativeMapLink {
    /// The result is a list whose only element is a warning, or null if the copy has arrived.
    #[napi]
    pub fn load(&self, awaits_replicas: bool) -> Result<NativePending> {
        let convert = |warning| Taken::N(vec![warning]);
        guard(|| Ok(NativePending::new(self.link.load(awaits_replicas), &self.bell, convert)))
    }

    #[napi]
    pub fn get_each(&self, keys: Vec<String>) -> Result<Vec<NativePending>> {
        guard(|| Ok(self.each_entry(self.link.get_each(&keys))))
    }

    #[napi]
    pub fn delete_each(&self, keys: Vec<String>) -> Result<Vec<NativePending>> {
        guard(|| Ok(self.each_entry(self.link.delete_each(&keys))))
    }

    /// Takes the key, the value and the time to live of each entry.
    #[napi]
    pub fn set_each(
        &self,
        entries: Vec<(String, Buffer, Option<f64>)>,
    ) -> Result<Vec<NativePending>> {
        guard(|| {
            let entries = entries
                .iter()
                .map(|(key, value, ttl)| Ok((&**key, &**value, duration("ttlMillis", *ttl)?)))
                .collect::<seafoam::Result<Vec<_>>>()?;
            let calls = self.link.set_each(&entries);
            Ok(calls.into_iter().map(|call| NativePending::done(call, &self.bell)).collect())
        })
    }

    /// The result has the value of each key as a string, or null. Returns null, without reading, if a map rejects
    /// one of the keys.
    #[napi]
    pub fn get_texts(&self, keys: Vec<String>) -> Result<Option<NativePending>> {
        let texts = |values: Vec<Option<Vec<u8>>>| {
            Taken::N(
                values.into_iter().map(|found| found.map(String::from_utf8_lossy_owned)).collect(),
            )
        };
        guard(|| {
            let is_accepted = keys.iter().all(|key| is_valid_map_key(key));
            Ok(is_accepted.then(|| NativePending::new(self.link.get_all(keys), &self.bell, texts)))
        })
    }

    /// The result is whether each key had an entry.
    #[napi]
    pub fn delete_all(&self, keys: Vec<String>) -> Result<NativePending> {
        let all = |removed: Vec<bool>| Taken::C(!removed.contains(&false));
        guard(|| Ok(NativePending::new(self.link.delete_all(keys), &self.bell, all)))
    }

    #[napi]
    pub fn scan(&self, prefix: String) -> Result<NativePending> {
        guard(|| Ok(pending_entries(self.link.scan(&prefix), &self.bell)))
    }

    #[napi]
    pub fn clear(&self, prefix: String) -> Result<NativePending> {
        guard(|| Ok(NativePending::new(self.link.clear(&prefix), &self.bell, |_| Taken::C(true))))
    }

    #[napi]
    pub fn accepts_key(key: String) -> bool {
        is_valid_map_key(&key)
    }

    #[napi]
    pub fn fitted_ttl(millis: f64) -> f64 {
        MapLink::fitted_ttl(millis, Duration::from_millis(1))
    }
}
