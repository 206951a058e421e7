//! [`Map`]: entries that all members share, with expiry and atomic operations.

mod batches;
pub(crate) mod link;
mod loading;

use std::collections::VecDeque;
use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use seafoam_proto::unstable::{MapCall, MapId, MapOperation, MapPage};

use crate::cluster::Cluster;
use crate::cluster::handle::Handle;
use crate::coordination::usage::Feature;
use crate::runtime::spawn;
use crate::shared::calls::Call;
use crate::shared::pending::{Pending, Promise, pending};
use crate::system::host::machine_id;
use crate::{MapChanges, MapCounter, MapEntry, MapEvent, MapInfo, MapOptions, Result};

/// A map from text to bytes in the memory of the members, for caches, rate limits and one-time tokens.
///
/// Calls that wait are linearizable. The map stays open until the cluster closes, even without a handle.
///
/// ```no_run
/// # use std::time::Duration;
/// # fn main() -> seafoam::Result<()> {
/// # let cluster = seafoam::Cluster::start(seafoam::Config::new()).wait()?;
/// let requests = cluster.map("requests")?;
/// let count = requests.add("203.0.113.7", 1, Some(Duration::from_secs(60))).wait()?;
/// println!("allowed: {}", count.value <= 100);
/// # Ok(())
/// # }
/// ```
#[derive(Clone)]
pub struct Map {
    shared: Arc<Handle>,
    id: MapId,
    name: Arc<str>,
    timeout: Duration,
}

/// **Shared maps**
impl Cluster {
    /// Opens a map that all members share.
    ///
    /// The name has 1 to 64 characters, which can be letters, digits and `._:/@-`. A node can open
    /// up to 64 maps, and can open the same map more than once. A map stays open until the cluster
    /// closes.
    ///
    /// # Errors
    /// `invalid_config` for a name or option that is not accepted, or if `cluster_name` is
    /// required; `conflict` if this node has already opened the map with different options (only
    /// the timeout may differ); `not_valid` if no store or voters can decide; `not_available` if
    /// `peers_enabled` is false; `busy` if too many maps are open; `closed`, `forked`.
    pub fn map(&self, name: &str) -> Result<Map> {
        self.map_with(name, MapOptions::default())
    }

    /// Opens a map, as [`map`](Self::map) does, with these options.
    ///
    /// # Errors
    /// Those of [`map`](Self::map).
    pub fn map_with(&self, name: &str, options: MapOptions) -> Result<Map> {
        self.open_map(name, options, false)
    }

    /// Opens a map for `seafoam map`, whose node must never have the only copy.
    #[doc(hidden)]
    pub fn map_for_observing(&self, name: &str, options: MapOptions) -> Result<Map> {
        self.open_map(name, options, true)
    }

    fn open_map(&self, name: &str, options: MapOptions, only_observes: bool) -> Result<Map> {
        self.shared.check_peers("a map")?;
        self.shared.begin_use(Feature::Map)?;
        let machine = machine_id();
        let id = self.shared.with_engine(|engine, now| {
            let id = engine.open_map(now, name, options, machine)?;
            if only_observes {
                engine.only_observe_maps(now);
            }
            Ok(id)
        })?;
        Ok(Map {
            shared: Arc::clone(&self.shared),
            id,
            name: name.into(),
            timeout: options.timeout,
        })
    }

    /// Returns the maps that this node has opened, sorted by name.
    ///
    /// # Errors
    /// `closed`, `forked`.
    pub fn maps(&self) -> Result<Vec<MapInfo>> {
        self.shared.read_engine(|engine, now| Ok(engine.map_infos(now)))
    }
}

impl Map {
    /// Returns the name of the map.
    #[must_use]
    pub fn name(&self) -> &str {
        &self.name
    }

    /// Waits until the map accepts calls, and this process has its copy.
    ///
    /// A new replica should not report that it is ready until this call has returned, because the
    /// replica that it replaces may have the only copy of the map.
    ///
    /// # Errors
    /// `timeout`, whose message gives the reason why the map is not ready; `closed`, `forked`.
    pub fn ready(&self, timeout: Duration) -> Pending<()> {
        self.call(Call::Change, MapCall::Ready { timeout })
    }

    /// Returns the entry of a key.
    ///
    /// The result reflects each write that has completed before the call, in any process.
    ///
    /// Returns `None` if the key has no entry.
    ///
    /// # Errors
    /// `invalid_config` unless the key has 1 to 1024 bytes and no NUL; `timeout` if the call does
    /// not complete within the map's timeout; `not_available`, immediately, if the map has been
    /// unavailable for longer than that timeout and than 5 s; `busy` if too many calls are waiting;
    /// `closed`, `forked`.
    pub fn get(&self, key: &str) -> Pending<Option<MapEntry>> {
        self.operate(Call::MapEntry, key, MapOperation::Get)
    }

    /// Writes an entry of up to 1 MiB, and returns its version.
    ///
    /// The entry expires after `ttl`. With `if_version`, the call writes only if the entry has that
    /// version; the version 0 means that the key must have no entry.
    ///
    /// Returns `None` if `if_version` does not match.
    ///
    /// # Errors
    /// The same as [`get`](Self::get); `payload_too_large` for a value of more than 1 MiB;
    /// `invalid_config` unless `ttl` is between 1 ms and 3650 days; `busy` if the map is full.
    /// After a timeout, a cancellation or a shutdown, the write may have happened.
    pub fn set(
        &self,
        key: &str,
        value: &[u8],
        ttl: Option<Duration>,
        if_version: Option<u64>,
    ) -> Pending<Option<u64>> {
        self.operate(Call::MapVersion, key, MapOperation::Set { value, ttl, if_version })
    }

    /// Removes an entry and returns it, to one caller only.
    ///
    /// With `if_version`, the call removes the entry only if it has that version.
    ///
    /// Returns `None` if nothing was removed.
    ///
    /// # Errors
    /// The same as [`get`](Self::get). After a timeout, a cancellation or a shutdown, the entry may
    /// have been removed.
    pub fn delete(&self, key: &str, if_version: Option<u64>) -> Pending<Option<MapEntry>> {
        self.operate(Call::MapEntry, key, MapOperation::Delete { if_version })
    }

    /// Adds to a counter, and returns the sum.
    ///
    /// A counter is an entry whose value is a signed 64-bit integer, written in decimal digits. If
    /// the key has no entry, the counter starts at 0. `ttl` applies only if the call creates the
    /// counter.
    ///
    /// # Errors
    /// The same as [`set`](Self::set); `conflict` if the existing value or the sum is not a signed
    /// 64-bit integer.
    pub fn add(&self, key: &str, amount: i64, ttl: Option<Duration>) -> Pending<MapCounter> {
        self.operate(Call::MapCounter, key, MapOperation::Add { amount, ttl })
    }

    /// Changes only the expiry of an entry, and returns its new version.
    ///
    /// The entry now expires after `ttl`. Without `ttl`, it never expires.
    ///
    /// Returns `None` if the key has no entry.
    ///
    /// # Errors
    /// The same as [`get`](Self::get); `invalid_config` unless `ttl` is between 1 ms and 3650 days.
    /// After a timeout, a cancellation or a shutdown, the expiry may have been changed.
    pub fn touch(&self, key: &str, ttl: Option<Duration>) -> Pending<Option<u64>> {
        self.operate(Call::MapVersion, key, MapOperation::Touch { ttl })
    }

    /// Returns the entries whose keys begin with a prefix, sorted by key.
    ///
    /// The result reflects each write that has completed before the call, in any process. A long
    /// result is not an atomic snapshot: it can include writes that happen during the call.
    ///
    /// # Errors
    /// The same as [`get`](Self::get); `not_available` if this process keeps no copy of the map.
    pub fn scan(&self, prefix: &str) -> Pending<Vec<MapEntry>> {
        if let Err(error) = self.shared.check_not_forked() {
            return Pending::ready(Err(error));
        }
        let caught_up = self.call(Call::Change, MapCall::CatchUp { prefix, timeout: self.timeout });
        let (pages, (promise, result)) = (self.pages(prefix), pending());
        let list = async move {
            caught_up.await?;
            let mut entries = Vec::new();
            for page in pages {
                entries.extend(page?.into_entries());
                tokio::task::yield_now().await;
            }
            Ok(entries)
        };
        spawn(&self.shared, async move { promise.deliver(list.await) });
        result
    }

    /// Returns the entry of a key from this process's copy.
    ///
    /// The copy is usually some milliseconds behind the writes of other processes. While this
    /// process cannot reach the others, the copy stays out of date.
    ///
    /// Returns `None` if the key has no entry.
    ///
    /// # Errors
    /// `invalid_config` for a key that is not accepted; `not_available` if this process keeps no
    /// copy of the map, or has not loaded its copy yet; `closed`, `forked`.
    pub fn peek(&self, key: &str) -> Result<Option<MapEntry>> {
        self.shared.read_engine(|engine, now| engine.peek_map(now, self.id, key))
    }

    /// Returns the entries of this process's copy whose keys begin with a prefix.
    ///
    /// The entries are sorted by key. A long result is not an atomic snapshot: it can include
    /// writes that happen during the call.
    ///
    /// # Errors
    /// The same as [`peek`](Self::peek).
    pub fn entries(&self, prefix: &str) -> Result<Vec<MapEntry>> {
        let mut entries = Vec::new();
        for page in self.pages(prefix) {
            entries.extend(page?.into_entries());
        }
        Ok(entries)
    }

    /// Reports the entries whose keys begin with a prefix, and then each change, in order.
    ///
    /// The watch begins when the application first reads from it. While the application does not
    /// read, the watch keeps at most 1024 events. If the watch falls too far behind, it starts over
    /// and reports the existing entries again. Reading fails with `not_available` if this process
    /// keeps no copy of the map.
    #[must_use]
    pub fn watch(&self, prefix: &str) -> MapWatch {
        MapWatch {
            map: self.clone(),
            prefix: prefix.into(),
            cursor: Vec::new(),
            events: VecDeque::new(),
            call: None,
        }
    }

    /// Waits for the events of a watch that follow a cursor.
    ///
    /// Pass an empty cursor to start a watch. A cancelled call loses no events, because it can be
    /// retried with the same cursor.
    ///
    /// # Errors
    /// `invalid_config` for a prefix or cursor that is not accepted; `not_available` if this
    /// process keeps no copy of the map; `busy` if too many watches are waiting; `closed`,
    /// `forked`.
    pub fn changes(&self, prefix: &str, cursor: &[u8]) -> Pending<MapChanges> {
        self.call(Call::MapChanges, MapCall::Changes { prefix, cursor })
    }

    /// Returns the local entries page by page. The engine is not locked between two pages.
    fn pages(&self, prefix: &str) -> impl Iterator<Item = Result<MapPage>> + use<> {
        let (shared, id, prefix) = (Arc::clone(&**self.shared), self.id, prefix.to_owned());
        let mut after = Some(String::new());
        std::iter::from_fn(move || {
            let key = after.take()?;
            let page = shared.read_engine(|engine, now| engine.list_map(now, id, &prefix, &key));
            Some(page.inspect(|page| after.clone_from(&page.continues_after)))
        })
    }

    fn operate<T>(
        &self,
        kind: fn(Promise<T>) -> Call,
        key: &str,
        operation: MapOperation<'_>,
    ) -> Pending<T> {
        self.call(kind, MapCall::Operate { key, operation, timeout: self.timeout })
    }

    fn call<T>(&self, kind: fn(Promise<T>) -> Call, call: MapCall<'_>) -> Pending<T> {
        self.shared.call(kind, |engine, now, ticket| engine.map_call(now, self.id, ticket, call))
    }
}

impl fmt::Debug for Map {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Map").field("name", &self.name).finish_non_exhaustive()
    }
}

/// The events of [`Map::watch`].
#[derive(Debug)]
pub struct MapWatch {
    map: Map,
    prefix: String,
    cursor: Vec<u8>,
    events: VecDeque<MapEvent>,
    /// The call in progress. It is kept after a timeout, because it keeps advancing past the
    /// changes of other keys.
    call: Option<Pending<MapChanges>>,
}

impl MapWatch {
    /// Waits for the next event. The future is cancel safe.
    ///
    /// # Errors
    /// Those of [`Map::changes`].
    pub async fn recv(&mut self) -> Result<MapEvent> {
        loop {
            if let Some(event) = self.events.pop_front() {
                return Ok(event);
            }
            let changes = self.call().await;
            self.store(changes)?;
        }
    }

    /// Blocks this thread until the next event. Returns `None` after the timeout.
    ///
    /// # Errors
    /// Those of [`Map::changes`].
    pub fn next_timeout(&mut self, timeout: Duration) -> Result<Option<MapEvent>> {
        if self.events.is_empty()
            && let Some(changes) = self.call().wait_for(timeout)
        {
            self.store(changes)?;
        }
        Ok(self.events.pop_front())
    }

    /// Returns the call in progress, or starts one at the cursor.
    fn call(&mut self) -> &mut Pending<MapChanges> {
        self.call.get_or_insert_with(|| self.map.changes(&self.prefix, &self.cursor))
    }

    fn store(&mut self, changes: Result<MapChanges>) -> Result<()> {
        self.call = None;
        let changes = changes?;
        self.events = changes.events.into();
        self.cursor = changes.cursor;
        Ok(())
    }
}
