//! Shared maps, and their entries and events.

use std::time::Duration;

use pyo3::prelude::*;
use pyo3::types::PyInt;
use seafoam::{MapEventKind, MapOptions};

use crate::arguments::Payload;
use crate::cluster::ClusterBase;
use crate::config::bytes_of;
use crate::error::{raise, refused};
use crate::node::texts;
use crate::pending::{Pending, seconds};
use crate::record::record;
use crate::words::Word;

record! {
    /// An entry of a shared map.
    #[derive(PartialEq)]
    MapEntry(seafoam::MapEntry) |this| {
        /// The key, of 1 to 1024 bytes in UTF-8.
        key: &str = &this.key;
        /// The value. Each access copies it.
        value: &[u8] = &this.value;
        /// Above 0, and higher than that of each earlier write to the map.
        version: u64 = this.version;
        /// Seconds until the entry expires, or None if it never does.
        ttl: Option<f64> = this.ttl.map(|ttl| ttl.as_secs_f64());
    }
}

record! {
    /// A counter after an addition.
    #[derive(PartialEq)]
    MapCounter(seafoam::MapCounter) |this| {
        /// The sum, including this addition.
        value: i64 = this.value;
        /// The version of the entry.
        version: u64 = this.version;
        /// Seconds until the entry expires, or None if it never does.
        ttl: Option<f64> = this.ttl.map(|ttl| ttl.as_secs_f64());
    }
}

record! {
    /// An event of a watch.
    #[derive(PartialEq)]
    MapEvent(seafoam::MapEvent) |this| {
        /// What has happened: a `MapEventKind`.
        kind: Word<MapEventKind> = Word(this.kind);
        /// The entry for the kinds SET and REMOVED, and None otherwise.
        entry: Option<MapEntry> = this.entry.clone().map(MapEntry);
    }
}

record! {
    /// What a node knows about a map that it has opened.
    MapInfo(seafoam::MapInfo) |this| {
        /// The name of the map.
        name: &str = &this.name;
        /// The number of entries.
        entries: u64 = this.entries;
        /// What the entries count against `max_bytes`.
        bytes: u64 = this.bytes;
        /// The capacity that the primary enforces.
        max_bytes: u64 = this.max_bytes;
        /// The members that have every acknowledged write: the primary, and then its backups.
        copies: Vec<String> = texts(&this.copies);
        /// Whether this node has a complete copy, listed or not.
        has_copy: bool = this.has_copy;
        /// How often this node has seen the map start empty because all copies were lost.
        resets: u64 = this.resets;
        /// Why calls do not complete, or None if they do.
        problem: Option<&str> = this.problem.as_deref();
    }
}

/// Compares only the fields that Python has, so that an unpickled copy is equal.
impl PartialEq for MapInfo {
    fn eq(&self, other: &Self) -> bool {
        let mut own = self.0.clone();
        own.may_be_held = other.0.may_be_held;
        own == other.0
    }
}

/// The native part of both map classes.
#[pyclass(frozen, module = "seafoam._native")]
pub(crate) struct NativeMap(pub(crate) seafoam::Map);

#[pymethods]
impl NativeMap {
    #[new]
    fn new(
        cluster: &ClusterBase,
        name: &str,
        max_bytes: Option<&Bound<'_, PyInt>>,
        evict: bool,
        copy: bool,
        lease: Option<f64>,
        timeout: Option<f64>,
    ) -> PyResult<Self> {
        let mut options = MapOptions::default().evict(evict).copy(copy);
        options.max_bytes = unsigned("max_bytes", max_bytes)?.unwrap_or(options.max_bytes);
        options.lease = duration("lease", lease)?.unwrap_or(options.lease);
        options.timeout = duration("timeout", timeout)?.unwrap_or(options.timeout);
        cluster.call(|cluster| cluster.map_with(name, options)).map(Self)
    }

    fn name(&self) -> &str {
        self.0.name()
    }

    fn ready(&self, timeout: Option<f64>) -> PyResult<Pending> {
        Ok(Pending::nothing(self.0.ready(seconds(timeout)?)))
    }

    fn get(&self, key: &str) -> Pending {
        pending_entry(self.0.get(key))
    }

    fn set(
        &self,
        key: &str,
        value: &Payload<'_>,
        ttl: Option<f64>,
        if_version: Option<&Bound<'_, PyInt>>,
    ) -> PyResult<Pending> {
        let ttl = duration("ttl", ttl)?;
        let if_version = unsigned("if_version", if_version)?;
        Ok(Pending::of(self.0.set(key, &bytes_of("value", value)?, ttl, if_version)))
    }

    fn touch(&self, key: &str, ttl: Option<f64>) -> PyResult<Pending> {
        Ok(Pending::of(self.0.touch(key, duration("ttl", ttl)?)))
    }

    fn delete(&self, key: &str, if_version: Option<&Bound<'_, PyInt>>) -> PyResult<Pending> {
        Ok(pending_entry(self.0.delete(key, unsigned("if_version", if_version)?)))
    }

    fn add(&self, key: &str, amount: &Bound<'_, PyInt>, ttl: Option<f64>) -> PyResult<Pending> {
        let ttl = duration("ttl", ttl)?;
        let signed = amount.extract().map_err(|_| out_of_range("amount", amount, "a signed"))?;
        Ok(Pending::new(self.0.add(key, signed, ttl), MapCounter))
    }

    fn scan(&self, prefix: &str) -> Pending {
        Pending::new(self.0.scan(prefix), entries)
    }

    fn peek(&self, key: &str) -> PyResult<Option<MapEntry>> {
        Ok(self.0.peek(key).map_err(raise)?.map(MapEntry))
    }

    fn entries(&self, py: Python<'_>, prefix: &str) -> PyResult<Vec<MapEntry>> {
        py.detach(|| self.0.entries(prefix)).map(entries).map_err(raise)
    }

    /// The result is a list of events, and the next cursor.
    fn changes(&self, prefix: &str, cursor: &[u8]) -> Pending {
        Pending::new(self.0.changes(prefix, cursor), |changes| {
            let events: Vec<_> = changes.events.into_iter().map(MapEvent).collect();
            (events, changes.cursor)
        })
    }
}

fn pending_entry(pending: seafoam::Pending<Option<seafoam::MapEntry>>) -> Pending {
    Pending::new(pending, |entry| entry.map(MapEntry))
}

fn entries(entries: Vec<seafoam::MapEntry>) -> Vec<MapEntry> {
    entries.into_iter().map(MapEntry).collect()
}

/// Converts seconds. Unlike a timeout, an infinite time is not shortened to one that is accepted.
pub(crate) fn duration(name: &str, given: Option<f64>) -> PyResult<Option<Duration>> {
    let Some(seconds) = given else { return Ok(None) };
    Duration::try_from_secs_f64(seconds).map(Some).map_err(|_| {
        refused(format!(
            "{name} = {seconds:?} is rejected: it takes a positive, finite number of seconds"
        ))
    })
}

fn unsigned(name: &str, given: Option<&Bound<'_, PyInt>>) -> PyResult<Option<u64>> {
    let Some(number) = given else { return Ok(None) };
    number.extract().map(Some).map_err(|_| out_of_range(name, number, "an unsigned"))
}

fn out_of_range(name: &str, number: &Bound<'_, PyInt>, sign: &str) -> PyErr {
    refused(format!("{name} = {number} is rejected: it takes {sign} 64-bit integer"))
}
