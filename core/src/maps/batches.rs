//! Calls for several keys of a map, which the engine receives together, and the removal of the old value after an
//! oversized write.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use seafoam_proto::unstable::{MapCall, MapId, MapOperation, MapReply};

use crate::runtime::spawn;
use crate::shared::Shared;
use crate::shared::calls::{Call, OnMapReply, Reply, wrong_reply};
use crate::shared::pending::{Pending, Promise, pending};
use crate::sync::Mutex;
use crate::{Error, ErrorCode, MapEntry, Result};

/// The call for one key.
struct KeyCall<'a> {
    ticket: u64,
    key: &'a str,
    operation: MapOperation<'a>,
}

/// The batches of one map. Unlike a [`Map`](super::Map), it does not keep the cluster open.
pub(super) struct Batches {
    shared: Arc<Shared>,
    id: MapId,
    timeout: Duration,
    /// The ticket of the last write of each key, until it has finished. The engine's limit on open calls bounds it.
    /// Tickets are added under the engine's lock, so "last" is the order in which the map applies the writes.
    last_writes: Mutex<BTreeMap<String, u64>>,
}

impl Batches {
    pub(super) fn new(shared: Arc<Shared>, id: MapId, timeout: Duration) -> Self {
        Self { shared, id, timeout, last_writes: Mutex::default() }
    }

    /// Reads or removes each key, with a result for each.
    pub(super) fn each(
        &self,
        keys: &[String],
        operation: MapOperation<'_>,
    ) -> Vec<Pending<Option<MapEntry>>> {
        let (promises, results): (Vec<_>, _) = keys.iter().map(|_| pending()).unzip();
        self.begin(keys.iter().zip(promises).map(|(key, promise)| {
            let receive: OnMapReply = Box::new(|reply| promise.deliver(entry_of(reply)));
            (self.key_call(key, operation), receive)
        }));
        results
    }

    /// Reads or removes each key, with one result. It arrives after the last reply, and is the error of the first key
    /// that has one.
    pub(super) fn all<T: Send + 'static>(
        &self,
        keys: &[String],
        operation: MapOperation<'_>,
        convert: fn(Option<MapEntry>) -> T,
    ) -> Pending<Vec<T>> {
        if keys.is_empty() {
            return Pending::ready(Ok(Vec::new()));
        }
        let (promise, result) = pending();
        let collector = Arc::new(Collector::new(keys.len(), promise));
        self.begin(keys.iter().enumerate().map(|(index, key)| {
            let collector = Arc::clone(&collector);
            let receive: OnMapReply =
                Box::new(move |reply| collector.put(index, entry_of(reply).map(convert)));
            (self.key_call(key, operation), receive)
        }));
        result
    }

    /// See [`MapLink::set_each`](super::link::MapLink::set_each).
    pub(super) fn set_each(
        self: &Arc<Self>,
        entries: &[(&str, &[u8], Option<Duration>)],
    ) -> Vec<Pending<()>> {
        let (promises, results): (Vec<_>, _) = entries.iter().map(|_| pending()).unzip();
        self.begin(entries.iter().zip(promises).map(|(&(key, value, ttl), promise)| {
            let call = self.key_call(key, MapOperation::Set { value, ttl, if_version: None });
            let (this, key, ticket) = (Arc::clone(self), key.to_owned(), call.ticket);
            let receive: OnMapReply =
                Box::new(move |reply| this.finish_write(key, ticket, reply, promise));
            (call, receive)
        }));
        results
    }

    fn key_call<'a>(&self, key: &'a str, operation: MapOperation<'a>) -> KeyCall<'a> {
        KeyCall { ticket: self.shared.calls.ticket(), key, operation }
    }

    /// Queues all calls before the engine sends any, so that they need one round of the backups. Each call succeeds
    /// or fails by itself. None can be cancelled.
    fn begin<'a>(&self, calls: impl Iterator<Item = (KeyCall<'a>, OnMapReply)>) {
        if let Err(forked) = self.shared.check_not_forked() {
            return calls.for_each(|(_, receive)| receive(Err(forked.clone())));
        }
        let register = |(call, receive): (KeyCall<'a>, _)| {
            self.shared.calls.insert(call.ticket, Call::MapKey(receive));
            call
        };
        let calls: Vec<_> = calls.map(register).collect();
        let rejected = self.shared.with_engine(|engine, now| {
            let errors = calls.iter().filter_map(|&KeyCall { ticket, key, operation }| {
                if matches!(operation, MapOperation::Set { .. }) {
                    self.last_writes.lock().insert(key.to_owned(), ticket);
                }
                let call = MapCall::Operate { key, operation, timeout: self.timeout };
                Some((ticket, engine.map_call(now, self.id, ticket, call).err()?))
            });
            Ok(errors.collect::<Vec<_>>())
        });
        let reject_all =
            |error: Error| calls.iter().map(|call| (call.ticket, error.clone())).collect();
        for (ticket, error) in rejected.unwrap_or_else(reject_all) {
            self.shared.calls.complete(ticket, Reply::Failed(error));
        }
    }

    fn finish_write(
        self: Arc<Self>,
        key: String,
        ticket: u64,
        reply: Result<MapReply>,
        promise: Promise<()>,
    ) {
        match reply {
            Err(error) if error.code() == ErrorCode::PayloadTooLarge => {
                let shared = Arc::clone(&self.shared);
                spawn(&shared, async move {
                    let removed = self.remove_old_value(&key, ticket).await;
                    promise.deliver(removed.and_then(|_| Err(without_value(&error))));
                });
            }
            reply => {
                if self.shared.check_not_forked().is_ok() {
                    self.forget_write(&key, ticket);
                }
                promise.deliver(reply.map(drop));
            }
        }
    }

    /// Removes the entry of a key, unless a write has followed the one with this ticket. That write replaces the old
    /// value, and the removal would follow it.
    fn remove_old_value(&self, key: &str, write: u64) -> Pending<Option<MapEntry>> {
        let mut is_replaced = false;
        let operation = MapOperation::Delete { if_version: None };
        let removal = self.shared.call(Call::MapEntry, |engine, now, ticket| {
            is_replaced = !self.forget_write(key, write);
            if is_replaced {
                return Err(Error::conflict("a later write has replaced the value"));
            }
            let call = MapCall::Operate { key, operation, timeout: self.timeout };
            engine.map_call(now, self.id, ticket, call)
        });
        if is_replaced { Pending::ready(Ok(None)) } else { removal }
    }

    /// Ends the tracking of a write. Returns whether it was the last one of its key.
    fn forget_write(&self, key: &str, ticket: u64) -> bool {
        let mut last_writes = self.last_writes.lock();
        last_writes.get(key) == Some(&ticket) && last_writes.remove(key).is_some()
    }
}

/// Replaces the end of the engine's message, which is "nothing was changed".
fn without_value(oversized: &Error) -> Error {
    let message = oversized.message();
    let reason = message.split_once(';').map_or(message, |(reason, _)| reason);
    Error::too_large(format!("{reason}; the key has no value now"))
}

fn entry_of(reply: Result<MapReply>) -> Result<Option<MapEntry>> {
    let MapReply::Entry(entry) = reply? else { return Err(wrong_reply()) };
    Ok(entry)
}

/// Collects the results of several keys, and delivers them together.
struct Collector<T>(Mutex<Option<Collected<T>>>);

struct Collected<T> {
    results: Vec<Option<Result<T>>>,
    missing: usize,
    promise: Promise<Vec<T>>,
}

impl<T> Collector<T> {
    fn new(count: usize, promise: Promise<Vec<T>>) -> Self {
        let results = std::iter::repeat_with(|| None).take(count).collect();
        Self(Mutex::new(Some(Collected { results, missing: count, promise })))
    }

    fn put(&self, index: usize, result: Result<T>) {
        let complete = self.0.lock().take_if(|collected| {
            collected.results[index] = Some(result);
            collected.missing -= 1;
            collected.missing == 0
        });
        if let Some(Collected { results, promise, .. }) = complete {
            promise.deliver(results.into_iter().flatten().collect());
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn results_arrive_together_in_the_order_of_their_keys() {
        let (promise, result) = pending();
        let collector = Collector::new(2, promise);
        collector.put(1, Ok("second"));
        assert_eq!(result.try_take(), None);
        collector.put(0, Ok("first"));
        assert_eq!(result.try_take(), Some(Ok(vec!["first", "second"])));
    }

    #[test]
    fn the_error_is_that_of_the_first_key_that_has_one() {
        let (promise, result) = pending();
        let collector = Collector::new(3, promise);
        collector.put(2, Err(Error::busy("third")));
        collector.put(1, Err(Error::timeout("second")));
        assert_eq!(result.try_take(), None);
        collector.put(0, Ok(()));
        assert_eq!(result.try_take(), Some(Err(Error::timeout("second"))));
    }
}
