//! The requests in the queue of a group, which `serve` can take out of order.

use std::sync::Arc;

use super::{EventType, Inner, OnRead, Queue, Queued};
use crate::limits;
use crate::sync::MutexGuard;

/// Controls the batches of a queue. Its methods run under the queue's lock.
pub(crate) trait Scheduler<E>: Send + Sync {
    /// Returns how many events a reader gets that asks for `most`.
    fn next_batch(&self, queue: &mut Inner<E>, most: usize) -> usize;
    /// Called when a request or the last event arrives. Returns true if the scheduler takes the `only_request`, which
    /// is given if nothing is queued.
    fn on_urgent(&self, only_request: Option<&Arc<E>>) -> bool;
    /// Called when the engine wants to know whether the application still runs.
    fn on_probe(&self, queue: &Inner<E>);
    /// Called before a request is queued whose handler must not delay other events.
    fn set_aside(&self, id: u64);
    /// Called when the handler of a request can send parts again.
    fn on_room(&self, id: u64);
    /// Called when a request is cancelled. Returns the request if the scheduler still had it, and has dropped it.
    fn on_cancel(&self, id: u64) -> Option<Arc<E>>;
    /// Called when the cluster has closed.
    fn on_close(&self);
    fn load(&self) -> HandlerLoad;
}

/// How busy the handlers of a group's requests are.
#[derive(Clone, Copy, Default)]
pub(crate) struct HandlerLoad {
    pub(crate) running: usize,
    /// Whether a request waits for a free handler.
    pub(crate) is_full: bool,
}

/// Lets the reader of a queue drop the requests that have expired.
pub(crate) struct Expiry {
    /// Returns whether there may be any. It runs under the queue's lock.
    pub(crate) is_due: Box<dyn Fn() -> bool + Send + Sync>,
    /// Removes them from all queues. It runs without locks.
    pub(crate) drop_requests: Box<dyn Fn() + Send + Sync>,
}

impl<E: EventType> Queue<E> {
    /// Creates a queue that loses no event, except requests whose caller has given up.
    pub(crate) fn for_requests(on_read: OnRead, expiry: Expiry) -> Self {
        Self { expiry: Some(expiry), ..Self::lossless(Some(on_read)) }
    }

    /// Drops the requests that have expired. Must be called before each read, and can release the lock meanwhile.
    pub(crate) fn without_expired<'a>(
        &'a self,
        inner: MutexGuard<'a, Inner<E>>,
    ) -> MutexGuard<'a, Inner<E>> {
        let expiry = self.expiry.as_ref().filter(|it| inner.has_requests() && (it.is_due)());
        let Some(expiry) = expiry else { return inner };
        drop(inner);
        (expiry.drop_requests)();
        self.inner.lock()
    }

    /// Adds an event that the engine has not counted as unread, so that reading it frees nothing.
    pub(crate) fn push_unaccounted(&self, event: Arc<E>) {
        let mut inner = self.inner.lock();
        inner.returned.push_back(event);
        self.unlock_and_wake(inner);
    }
}

impl<E: EventType> Inner<E> {
    /// Records a new request, and notifies the scheduler of a request or of the last event. Returns false if the
    /// scheduler has taken the event.
    pub(super) fn note_arrival(&mut self, event: &Arc<E>, number: u64) -> bool {
        if let Some(scheduler) = &self.scheduler
            && (event.is_request() || event.is_closed())
            && scheduler.on_urgent((event.is_request() && self.is_empty()).then_some(event))
        {
            return false;
        }
        if event.is_request() {
            self.last_request = Some(number);
        }
        true
    }

    /// Returns the position behind all events that have arrived.
    pub(crate) const fn end(&self) -> u64 {
        self.next
    }

    /// Returns whether the last event is queued.
    pub(crate) const fn is_closing(&self) -> bool {
        self.closed.is_some()
    }

    /// Returns whether the ring still has a request, without searching it.
    pub(crate) fn has_requests(&self) -> bool {
        self.ring.front().is_some_and(|first| Some(first.number) <= self.last_request)
    }

    /// Returns the number of events before the first request, up to `most`. The `started` leading requests count as
    /// other events.
    pub(crate) fn count_before_request(&self, started: usize, most: usize) -> usize {
        let searched = if self.has_requests() { most.min(self.ring.len()) } else { 0 };
        let found = (started..searched).find(|index| self.ring[*index].event.is_request());
        let count = match found {
            Some(index) => {
                let request = self.ring[index].number;
                let earlier_states = self.states.partition_point(|(number, ..)| *number < request);
                self.returned.len() + earlier_states + index
            }
            None => self.len() + usize::from(self.is_closing()),
        };
        count.min(most)
    }

    /// Returns the requests that no other event precedes.
    pub(crate) fn leading_requests(&self) -> impl Iterator<Item = &E> {
        let first_state = self.states.front().map_or(u64::MAX, |(number, ..)| *number);
        let end = if self.returned.is_empty() { first_state } else { 0 };
        let leading = self.ring.iter().take_while(move |queued| queued.number < end);
        leading.map(|queued| &*queued.event).take_while(|event| event.is_request())
    }

    /// Removes the first of the [`leading_requests`](Self::leading_requests), which must exist.
    pub(crate) fn remove_leading_request(&mut self) -> Option<Arc<E>> {
        self.ring.pop_front().map(|request| self.hand_over(request))
    }

    /// Removes the requests that had arrived when [`end`](Self::end) returned this position.
    pub(crate) fn remove_requests_before(&mut self, end: u64) -> Vec<Arc<E>> {
        let is_due = |queued: &Queued<E>| queued.number < end && queued.event.is_request();
        self.remove_where(is_due)
    }

    /// Returns all requests in the ring.
    pub(crate) fn requests(&self) -> impl Iterator<Item = &E> {
        let searched =
            self.ring.iter().take_while(|queued| Some(queued.number) <= self.last_request);
        searched.map(|queued| &*queued.event).filter(|event| event.is_request())
    }

    /// Removes the request with this id, if it is queued. The caller reports its cost.
    pub(crate) fn remove_request(&mut self, id: u64) -> Option<Arc<E>> {
        // Ids rise in the order of arrival, and most requests expire in that order.
        let searched =
            self.ring.iter().take_while(|queued| Some(queued.number) <= self.last_request);
        let (index, _) = searched
            .map(|queued| queued.event.request_id())
            .enumerate()
            .find(|(_, found)| *found >= Some(id))
            .filter(|(_, found)| *found == Some(id))?;
        self.remove_request_at(index)
    }

    /// As [`remove_request`](Self::remove_request), in a queue whose ids have no order.
    pub(crate) fn remove_unordered_request(&mut self, id: u64) -> Option<Arc<E>> {
        let index = self.ring.iter().position(|queued| queued.event.request_id() == Some(id))?;
        self.remove_request_at(index)
    }

    fn remove_request_at(&mut self, index: usize) -> Option<Arc<E>> {
        let request = self.ring.remove(index)?;
        if self.last_request == Some(request.number) {
            let last = self.ring.range(..index).rfind(|queued| queued.event.is_request());
            self.last_request = last.map(|queued| queued.number);
        }
        self.woken &= !self.is_empty(); // as after a read, so that the next event wakes the reader
        Some(self.hand_over(request))
    }

    fn remove_where(&mut self, is_removed: impl Fn(&Queued<E>) -> bool) -> Vec<Arc<E>> {
        let due;
        (due, self.ring) = std::mem::take(&mut self.ring).into_iter().partition(is_removed);
        let last = self.ring.iter().rfind(|queued| queued.event.is_request());
        self.last_request = last.map(|queued| queued.number);
        self.woken &= !self.is_empty(); // as after a read, so that the next event wakes the reader
        due.into_iter().map(|request| self.hand_over(request)).collect()
    }

    /// Takes a request out of this queue's accounting, without reporting it as read. The queue that
    /// gets the request reports its cost when it is read there.
    fn hand_over(&mut self, request: Queued<E>) -> Arc<E> {
        self.ring_bytes -= request.bytes;
        self.unreported -= request.bytes + limits::GROUP_ITEM_BYTES;
        request.event
    }
}
