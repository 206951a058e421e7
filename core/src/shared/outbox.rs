//! Short messages that an application publishes faster than the engine thread sends them.
//!
//! A thread that locks the engine for each message competes with the engine thread for the lock and for
//! the engine's memory. So a [burst](super::batching) opens the outbox. Its later
//! messages wait here, and the engine takes them together before its next [input](super::Shared::feed). To the
//! application, each call therefore still takes effect before everything that follows it.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use tokio::sync::Notify;

use crate::shared::pending::{Pending, Promise, pending};
use crate::sync::Mutex;
use crate::{Error, Receipt, limits};

#[derive(Default)]
pub(crate) struct Outbox {
    /// Whether `state` has a burst. Most inputs of the engine read only this.
    is_open: AtomicBool,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    burst: Option<Burst>,
    /// Whether the cluster has closed.
    has_ended: bool,
}

/// Messages to one group, each with the promise of its receipt.
pub(super) struct Burst {
    pub(super) group: u64,
    pub(super) payloads: Vec<Arc<[u8]>>,
    pub(super) promises: Vec<Promise<Receipt>>,
}

impl Burst {
    fn new(group: u64, capacity: usize) -> Self {
        Self {
            group,
            payloads: Vec::with_capacity(capacity),
            promises: Vec::with_capacity(capacity),
        }
    }
}

impl Outbox {
    /// Accepts messages of this group from now on. Does nothing if messages are already queued.
    pub(super) fn open(&self, group: u64) {
        let mut state = self.state.lock();
        if !state.has_ended && state.burst.as_ref().is_none_or(|burst| burst.payloads.is_empty()) {
            state.burst = Some(Burst::new(group, 0));
            self.is_open.store(true, Ordering::Release);
        }
    }

    pub(crate) fn is_open(&self) -> bool {
        self.is_open.load(Ordering::Acquire)
    }

    /// Queues a message, and wakes the `driver` for the first one. Returns the payload as the error
    /// if the outbox is closed, full or open for another group: the caller must then pass it to the
    /// engine.
    pub(super) fn add(
        &self,
        group: u64,
        payload: Arc<[u8]>,
        driver: &Notify,
    ) -> Result<Pending<Receipt>, Arc<[u8]>> {
        let mut state = self.state.lock();
        let accepts = |burst: &&mut Burst| {
            burst.group == group && burst.payloads.len() < limits::OUTBOX_MESSAGES
        };
        let Some(burst) = state.burst.as_mut().filter(accepts) else { return Err(payload) };
        let (promise, pending) = pending();
        let is_first = burst.payloads.is_empty();
        burst.payloads.push(payload);
        burst.promises.push(promise);
        drop(state);
        if is_first {
            driver.notify_one();
        }
        Ok(pending)
    }

    /// Returns the waiting messages. If there are none, the burst is over and the outbox accepts no more.
    /// The caller holds the engine's lock, so that no input overtakes the messages.
    pub(super) fn take(&self) -> Option<Burst> {
        if !self.is_open() {
            return None;
        }
        let mut state = self.state.lock();
        let burst = state.burst.take().filter(|burst| !burst.payloads.is_empty());
        state.burst = burst.as_ref().map(|burst| Burst::new(burst.group, burst.payloads.len()));
        self.is_open.store(burst.is_some(), Ordering::Release);
        burst
    }

    /// Fails the waiting calls, because the cluster has closed.
    pub(super) fn close(&self, reason: &Error) {
        let ended = State { burst: None, has_ended: true };
        let waiting = std::mem::replace(&mut *self.state.lock(), ended).burst;
        for promise in waiting.into_iter().flat_map(|burst| burst.promises) {
            promise.deliver(Err(reason.clone()));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn add(outbox: &Outbox, group: u64, byte: u8) -> Option<Pending<Receipt>> {
        outbox.add(group, [byte].into(), &Notify::new()).ok()
    }

    fn take(outbox: &Outbox) -> Option<(u64, Vec<u8>)> {
        outbox.take().map(|burst| (burst.group, burst.payloads.concat()))
    }

    #[test]
    fn it_accepts_messages_of_one_group_until_it_is_found_empty() {
        let outbox = Outbox::default();
        assert!(add(&outbox, 1, 10).is_none());
        outbox.open(1);
        assert!(add(&outbox, 1, 11).is_some() && add(&outbox, 2, 20).is_none());
        outbox.open(2);
        assert!(add(&outbox, 1, 12).is_some() && add(&outbox, 2, 21).is_none());
        assert_eq!(take(&outbox), Some((1, vec![11, 12])));
        assert!(add(&outbox, 1, 13).is_some());
        assert_eq!((take(&outbox), take(&outbox)), (Some((1, vec![13])), None));
        assert!(add(&outbox, 1, 14).is_none());
    }

    #[test]
    fn it_has_a_limit() {
        let outbox = Outbox::default();
        outbox.open(1);
        assert_eq!((0..999).filter_map(|_| add(&outbox, 1, 0)).count(), limits::OUTBOX_MESSAGES);
    }

    #[test]
    fn closing_fails_the_waiting_calls_and_is_final() {
        let (outbox, reason) = (Outbox::default(), crate::shared::defect());
        outbox.open(1);
        let waiting = add(&outbox, 1, 0).expect("it is open");
        outbox.close(&reason);
        assert_eq!(waiting.try_take(), Some(Err(reason)));
        outbox.open(1);
        assert!(add(&outbox, 1, 0).is_none() && take(&outbox).is_none());
    }
}
