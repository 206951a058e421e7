//! [`MapLink`], on which the framework adapters of each language are built.

use std::fmt;
use std::ops::RangeInclusive;
use std::sync::Arc;
use std::time::{Duration, Instant};

use seafoam_proto::unstable::MapOperation;

use super::Map;
use super::batches::Batches;
use super::loading::{CopyState, Loading, POLL_INTERVAL, retries_scan};
use crate::runtime::spawn;
use crate::shared::pending::{Delivery, Pending, pending};
use crate::{ErrorCode, MapEntry, MapInfo, Result};

/// The times to live that a map accepts.
const TTL: RangeInclusive<Duration> = Duration::from_millis(1)..=Duration::from_hours(3650 * 24);

/// Maximum number of concurrent operations of one call. Each slice costs a round trip to the primary and its backups,
/// and must transfer its values within one timeout.
const SLICE: usize = 64;
/// Replaces [`SLICE`] for the reads of a process with a copy, which transfer no values.
const COPY_SLICE: usize = 256;
/// Approximate size of the values of concurrent writes.
const WRITE_SLICE_BYTES: usize = 512 << 10;

type Entries<K, V> = [(K, V)];

const REMOVAL: MapOperation<'static> = MapOperation::Delete { if_version: None };

/// A map that an adapter uses as a cache, or for rate limits.
///
/// The calls named `_each` return a result for each key, and those named `_all` one for all keys. Each key has the
/// guarantees and errors of the same call of [`Map`], and the keys of a call share their packets.
///
/// The calls named `_all` send their keys in slices, because the timeouts of concurrent calls begin together, and a
/// map limits its open calls. The first slice is queued before the call returns. No slice follows a failed one, or
/// the drop of the result.
#[derive(Clone)]
pub struct MapLink {
    map: Map,
    batches: Arc<Batches>,
    opened_at: Instant,
}

impl MapLink {
    /// Marks a map as a cache. If it evicts, it then takes the least recently used entry. On one machine, scripts
    /// then do not back up a server's map.
    ///
    /// # Errors
    /// `closed`, `forked`.
    pub fn open(map: &Map) -> Result<Self> {
        let has_terminal = std::io::IsTerminal::is_terminal(&std::io::stdin());
        map.shared.with_engine(|engine, _| {
            engine.serve_map_as_cache(map.id, has_terminal);
            Ok(())
        })?;
        let batches = Arc::new(Batches::new(Arc::clone(&map.shared), map.id, map.timeout));
        Ok(Self { map: map.clone(), batches, opened_at: Instant::now() })
    }

    /// Returns the nearest time to live that a map accepts, as a multiple of `unit`. NaN stays NaN.
    #[must_use]
    pub fn fitted_ttl(ttl: f64, unit: Duration) -> f64 {
        ttl.clamp(TTL.start().div_duration_f64(unit), TTL.end().div_duration_f64(unit))
    }

    /// Waits while this process receives its copy, or with `awaits_replicas` while another process may have the map.
    ///
    /// If no copy arrives, the result is a warning for the application's log.
    pub fn load(&self, awaits_replicas: bool) -> Pending<Option<String>> {
        let mut loading = Loading::new(self.opened_at, Instant::now(), awaits_replicas);
        self.in_background(|link, caller| async move {
            loop {
                match link.map.ready(POLL_INTERVAL).await {
                    Err(error) if error.code() == ErrorCode::Timeout => {
                        let state = link.copy_state()?;
                        if caller.is_abandoned() || !loading.continues(Instant::now(), state) {
                            let reason = error.message();
                            return Ok(Some(format!("the application starts, although {reason}")));
                        }
                    }
                    outcome => return outcome.map(|()| None),
                }
            }
        })
    }

    /// Returns the entry of each key.
    #[must_use]
    pub fn get_each(&self, keys: &[String]) -> Vec<Pending<Option<MapEntry>>> {
        self.batches.each(keys, MapOperation::Get)
    }

    /// Removes and returns the entry of each key.
    #[must_use]
    pub fn delete_each(&self, keys: &[String]) -> Vec<Pending<Option<MapEntry>>> {
        self.batches.each(keys, REMOVAL)
    }

    /// Writes each key, value and time to live.
    ///
    /// An oversized value fails with `payload_too_large`, and removes the key's old value, which would otherwise be
    /// served as current. It never removes a later write of this link.
    #[must_use]
    pub fn set_each(&self, entries: &[(&str, &[u8], Option<Duration>)]) -> Vec<Pending<()>> {
        self.batches.set_each(entries)
    }

    /// Returns the value of each key.
    pub fn get_all(&self, keys: Vec<String>) -> Pending<Vec<Option<Vec<u8>>>> {
        let has_copy = || self.info().ok().flatten().is_some_and(|info| info.has_copy);
        let length = if keys.len() > SLICE && has_copy() { COPY_SLICE } else { SLICE };
        self.in_slices(keys, length, MapOperation::Get, |entry| entry.map(|entry| entry.value))
    }

    /// Removes the entry of each key, and returns whether it existed.
    pub fn delete_all(&self, keys: Vec<String>) -> Pending<Vec<bool>> {
        self.in_slices(keys, SLICE, REMOVAL, |entry| entry.is_some())
    }

    /// Writes each value as [`set_each`](Self::set_each) does. An oversized one fails the call only after the others
    /// are written.
    pub fn set_all(&self, entries: &[(&str, &[u8])], ttl: Option<Duration>) -> Pending<()> {
        let (first, later) = split_writes(entries);
        let first: Vec<_> = first.iter().map(|&(key, value)| (key, value, ttl)).collect();
        let mut writes = self.set_each(&first);
        if entries.len() <= 1 {
            return writes.pop().unwrap_or_else(|| Pending::ready(Ok(())));
        }
        let later: Vec<_> =
            later.iter().map(|&(key, value)| (key.to_owned(), value.to_vec())).collect();
        self.in_background(|link, caller| async move {
            let (mut rest, mut outcome) = (&*later, Ok(()));
            loop {
                for write in writes {
                    match write.await {
                        Err(error) if error.code() == ErrorCode::PayloadTooLarge => {
                            outcome = Err(error);
                        }
                        other => other?,
                    }
                }
                if rest.is_empty() || caller.is_abandoned() {
                    return outcome;
                }
                let slice;
                (slice, rest) = split_writes(rest);
                let slice: Vec<_> =
                    slice.iter().map(|(key, value)| (&**key, &**value, ttl)).collect();
                writes = link.set_each(&slice);
            }
        })
    }

    /// Returns the entries with a prefix. Retries while the copy loads, which can outlast the timeout of one call.
    pub fn scan(&self, prefix: &str) -> Pending<Vec<MapEntry>> {
        let (first, prefix) = (self.map.scan(prefix), prefix.to_owned());
        self.in_background(
            |link, caller| async move { link.retry_scan(first, &prefix, &caller).await },
        )
    }

    /// Removes the entries with a prefix that were written before this call, and returns their number.
    pub fn clear(&self, prefix: &str) -> Pending<usize> {
        let (first, prefix) = (self.map.scan(prefix), prefix.to_owned());
        self.in_background(|link, caller| async move {
            let entries = link.retry_scan(first, &prefix, &caller).await?;
            let keys: Vec<_> = entries.into_iter().map(|entry| entry.key).collect();
            let mut count = 0;
            for slice in keys.chunks(SLICE).take_while(|_| !caller.is_abandoned()) {
                let removed = link.batches.all(slice, REMOVAL, |entry| entry.is_some()).await?;
                count += removed.into_iter().filter(|has_existed| *has_existed).count();
            }
            Ok(count)
        })
    }

    async fn retry_scan<T: Send>(
        &self,
        first: Pending<Vec<MapEntry>>,
        prefix: &str,
        caller: &Delivery<T>,
    ) -> Result<Vec<MapEntry>> {
        let began = Instant::now();
        let mut outcome = first.await;
        while let Err(error) = &outcome
            && !caller.is_abandoned()
            && retries_scan(error, began.elapsed(), self.copy_state().unwrap_or_default())
        {
            outcome = self.map.scan(prefix).await;
        }
        outcome
    }

    fn info(&self) -> Result<Option<MapInfo>> {
        let infos = self.map.shared.read_engine(|engine, now| Ok(engine.map_infos(now)))?;
        Ok(infos.into_iter().find(|info| info.name == self.map.name))
    }

    fn copy_state(&self) -> Result<CopyState> {
        Ok(self.info()?.map_or_else(CopyState::default, |info| CopyState {
            is_loading: info.problem.is_none() && !info.has_copy,
            may_be_held: info.may_be_held,
        }))
    }

    /// Applies an operation to each key, `length` keys at a time.
    fn in_slices<T: Send + 'static>(
        &self,
        mut keys: Vec<String>,
        length: usize,
        operation: MapOperation<'static>,
        convert: fn(Option<MapEntry>) -> T,
    ) -> Pending<Vec<T>> {
        let later = keys.split_off(length.min(keys.len()));
        let first = self.batches.all(&keys, operation, convert);
        if later.is_empty() {
            return first;
        }
        self.in_background(|link, caller| async move {
            let mut results = first.await?;
            for slice in later.chunks(length).take_while(|_| !caller.is_abandoned()) {
                results.extend(link.batches.all(slice, operation, convert).await?);
            }
            Ok(results)
        })
    }

    /// Runs work on the engine's thread, and returns its result. The work can ask whether its caller still waits.
    fn in_background<T, F>(&self, work: impl FnOnce(Self, Delivery<T>) -> F) -> Pending<T>
    where
        T: Send + 'static,
        F: Future<Output = Result<T>> + Send + 'static,
    {
        if let Err(error) = self.map.shared.check() {
            return Pending::ready(Err(error));
        }
        let (promise, result) = pending();
        let work = work(self.clone(), promise.delivery());
        spawn(&self.map.shared, async move { promise.deliver(work.await) });
        result
    }
}

impl fmt::Debug for MapLink {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("MapLink").field("name", &self.map.name).finish_non_exhaustive()
    }
}

/// Splits off the first slice of writes. It ends with the value that reaches [`WRITE_SLICE_BYTES`].
fn split_writes<K, V: AsRef<[u8]>>(entries: &Entries<K, V>) -> (&Entries<K, V>, &Entries<K, V>) {
    let (mut length, mut bytes) = (0, 0);
    while length < SLICE.min(entries.len()) && bytes < WRITE_SLICE_BYTES {
        bytes += entries[length].1.as_ref().len();
        length += 1;
    }
    entries.split_at(length)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn few_long_values_are_written_at_a_time() {
        let first_slice = |bytes| split_writes(&vec![((), vec![0; bytes]); 70]).0.len();
        assert_eq!([0, 100, 300_000, 1 << 20].map(first_slice), [64, 64, 2, 1]);
    }

    #[test]
    fn a_long_value_ends_only_its_own_slice() {
        let mut entries = vec![((), Vec::new()); 100];
        entries[9].1 = vec![0; 600_000];
        let (first, rest) = split_writes(&entries);
        assert_eq!((first.len(), split_writes(rest).0.len()), (10, 64));
    }

    #[test]
    fn a_ttl_is_fitted_in_the_unit_of_the_caller() {
        let fit = |unit| [-1.0, 1001.0, f64::INFINITY].map(|ttl| MapLink::fitted_ttl(ttl, unit));
        assert_eq!(fit(Duration::from_secs(1)), [0.001, 1001.0, 315_360_000.0]);
        assert_eq!(fit(Duration::from_millis(1)), [1.0, 1001.0, 315_360_000_000.0]);
        assert!(MapLink::fitted_ttl(f64::NAN, Duration::from_secs(1)).is_nan());
    }
}
