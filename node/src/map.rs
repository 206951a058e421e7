//! Shared maps, with their entries and events as plain objects.

use std::sync::Arc;
use std::time::Duration;

use napi::bindgen_prelude::{BigInt, Buffer, i64n};
use napi_derive::napi;
use seafoam::{
    Cluster, Map, MapChanges, MapCounter, MapEntry, MapEvent, MapInfo, MapOptions, Pending,
};

use crate::error::{Result, guard, refused};
use crate::map_link::NativeMapLink;
use crate::parse;
use crate::pending::{NativePending, Taken};
use crate::wake::Bell;

/// `Number.MAX_SAFE_INTEGER`
const MAX_SAFE_INTEGER: f64 = 9_007_199_254_740_991.0;

/// Stands for a result of null, because null means that a result has not arrived.
const NOTHING: Taken = Taken::C(false);

#[napi(object, object_to_js = false)]
pub struct MapArguments {
    pub max_bytes: Option<f64>,
    pub evict: bool,
    pub copy: bool,
    pub lease_millis: Option<f64>,
    pub timeout_millis: Option<f64>,
}

#[napi(js_name = "SharedMap")]
pub struct NativeMap {
    map: Map,
    bell: Arc<Bell>,
}

impl NativeMap {
    pub fn open(
        cluster: &Cluster,
        name: &str,
        given: &MapArguments,
        bell: &Arc<Bell>,
    ) -> seafoam::Result<Self> {
        let mut options = MapOptions::default().evict(given.evict).copy(given.copy);
        options.max_bytes = unsigned("maxBytes", given.max_bytes)?.unwrap_or(options.max_bytes);
        options.lease = duration("leaseMillis", given.lease_millis)?.unwrap_or(options.lease);
        options.timeout =
            duration("timeoutMillis", given.timeout_millis)?.unwrap_or(options.timeout);
        Ok(Self { map: cluster.map_with(name, options)?, bell: Arc::clone(bell) })
    }

    fn pending_version(&self, pending: Pending<Option<u64>>) -> NativePending {
        NativePending::new(pending, &self.bell, |written| {
            written.map_or(NOTHING, |version| Taken::B(version as f64))
        })
    }
}

#[napi]
impl NativeMap {
    #[napi]
    pub fn ready(&self, timeout: f64) -> Result<NativePending> {
        guard(|| Ok(NativePending::done(self.map.ready(parse::timeout(timeout)?), &self.bell)))
    }

    #[napi]
    pub fn get(&self, key: String) -> Result<NativePending> {
        guard(|| Ok(pending_entry(self.map.get(&key), &self.bell)))
    }

    #[napi]
    pub fn set(
        &self,
        key: String,
        value: &[u8],
        ttl_millis: Option<f64>,
        if_version: Option<f64>,
    ) -> Result<NativePending> {
        guard(|| {
            let ttl = duration("ttlMillis", ttl_millis)?;
            let pending = self.map.set(&key, value, ttl, unsigned("ifVersion", if_version)?);
            Ok(self.pending_version(pending))
        })
    }

    #[napi]
    pub fn delete(&self, key: String, if_version: Option<f64>) -> Result<NativePending> {
        guard(|| {
            Ok(pending_entry(self.map.delete(&key, unsigned("ifVersion", if_version)?), &self.bell))
        })
    }

    /// `lib/map.js` has checked that the amount has 64 bits.
    #[napi]
    pub fn add(
        &self,
        key: String,
        amount: BigInt,
        ttl_millis: Option<f64>,
    ) -> Result<NativePending> {
        guard(|| {
            let (amount, _) = amount.get_i128();
            let pending = self.map.add(&key, amount as i64, duration("ttlMillis", ttl_millis)?);
            Ok(NativePending::new(pending, &self.bell, |counter| Taken::K(counter.into())))
        })
    }

    #[napi]
    pub fn touch(&self, key: String, ttl_millis: Option<f64>) -> Result<NativePending> {
        guard(|| Ok(self.pending_version(self.map.touch(&key, duration("ttlMillis", ttl_millis)?))))
    }

    #[napi]
    pub fn scan(&self, prefix: String) -> Result<NativePending> {
        guard(|| Ok(pending_entries(self.map.scan(&prefix), &self.bell)))
    }

    #[napi]
    pub fn link(&self) -> Result<NativeMapLink> {
        guard(|| NativeMapLink::open(&self.map, &self.bell))
    }

    #[napi]
    pub fn peek(&self, key: String) -> Result<Option<NativeMapEntry>> {
        guard(|| Ok(self.map.peek(&key)?.map(From::from)))
    }

    #[napi]
    pub fn entries(&self, prefix: String) -> Result<Vec<NativeMapEntry>> {
        guard(|| Ok(self.map.entries(&prefix)?.into_iter().map(From::from).collect()))
    }

    #[napi]
    pub fn changes(&self, prefix: String, cursor: &[u8]) -> Result<NativePending> {
        guard(|| {
            let pending = self.map.changes(&prefix, cursor);
            Ok(NativePending::new(pending, &self.bell, |changes| Taken::L(changes.into())))
        })
    }
}

pub fn pending_entry(pending: Pending<Option<MapEntry>>, bell: &Arc<Bell>) -> NativePending {
    NativePending::new(pending, bell, |found| found.map_or(NOTHING, |entry| Taken::J(entry.into())))
}

pub fn pending_entries(pending: Pending<Vec<MapEntry>>, bell: &Arc<Bell>) -> NativePending {
    NativePending::new(pending, bell, |entries| {
        Taken::M(entries.into_iter().map(From::from).collect())
    })
}

/// Converts milliseconds. Unlike a timeout, an infinite time is not shortened to one that is accepted.
pub fn duration(name: &str, given: Option<f64>) -> seafoam::Result<Option<Duration>> {
    let Some(millis) = given else { return Ok(None) };
    Duration::try_from_secs_f64(millis / 1000.0).map(Some).map_err(|_| {
        refused(name, &millis.to_string(), "a positive, finite number of milliseconds")
    })
}

fn unsigned(name: &str, given: Option<f64>) -> seafoam::Result<Option<u64>> {
    let Some(number) = given else { return Ok(None) };
    if number.fract() != 0.0 || !(0.0..=MAX_SAFE_INTEGER).contains(&number) {
        return Err(refused(name, &number.to_string(), "a safe integer that is not negative"));
    }
    Ok(Some(number as u64))
}

#[napi(object, object_from_js = false, use_nullable = true)]
pub struct NativeMapEntry {
    pub key: String,
    pub value: Buffer,
    pub version: f64,
    pub ttl_millis: Option<f64>,
}

impl From<MapEntry> for NativeMapEntry {
    fn from(entry: MapEntry) -> Self {
        Self {
            key: entry.key,
            value: entry.value.into(),
            version: entry.version as f64,
            ttl_millis: entry.ttl.map(|ttl| ttl.as_millis() as f64),
        }
    }
}

#[napi(object, object_from_js = false, use_nullable = true)]
pub struct NativeMapCounter {
    pub value: i64n,
    pub version: f64,
    pub ttl_millis: Option<f64>,
}

impl From<MapCounter> for NativeMapCounter {
    fn from(counter: MapCounter) -> Self {
        Self {
            value: i64n(counter.value),
            version: counter.version as f64,
            ttl_millis: counter.ttl.map(|ttl| ttl.as_millis() as f64),
        }
    }
}

#[napi(object, object_from_js = false, use_nullable = true)]
pub struct NativeMapEvent {
    pub kind: String,
    pub entry: Option<NativeMapEntry>,
}

impl From<MapEvent> for NativeMapEvent {
    fn from(event: MapEvent) -> Self {
        Self { kind: event.kind.word().to_owned(), entry: event.entry.map(From::from) }
    }
}

#[napi(object, object_from_js = false)]
pub struct NativeMapChanges {
    pub events: Vec<NativeMapEvent>,
    pub cursor: Buffer,
}

impl From<MapChanges> for NativeMapChanges {
    fn from(changes: MapChanges) -> Self {
        Self {
            events: changes.events.into_iter().map(From::from).collect(),
            cursor: changes.cursor.into(),
        }
    }
}

#[napi(object, object_from_js = false, use_nullable = true)]
pub struct NativeMapInfo {
    pub name: String,
    pub entries: f64,
    pub bytes: f64,
    pub max_bytes: f64,
    pub copies: Vec<String>,
    pub has_copy: bool,
    pub resets: f64,
    pub problem: Option<String>,
}

impl From<MapInfo> for NativeMapInfo {
    fn from(info: MapInfo) -> Self {
        Self {
            name: info.name.to_string(),
            entries: info.entries as f64,
            bytes: info.bytes as f64,
            max_bytes: info.max_bytes as f64,
            copies: info.copies.iter().map(ToString::to_string).collect(),
            has_copy: info.has_copy,
            resets: info.resets as f64,
            problem: info.problem,
        }
    }
}
