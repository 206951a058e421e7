//! The requests in the queue of a group, which `serve` can take out of order.

use std::sync::Arc;

use super::{EventType, Inner, Queued};
use crate::limits;

/// Controls the batches of a queue. Its methods run under the queue's lock.
pub(crate) trait Scheduler<E>: Send + Sync {
    /// Returns how many events a reader gets that asks for `most`.
    fn next_batch(&self, queue: &mut Inner<E>, most: usize) -> usize;
    /// Called when a request or the last event arrives.
    fn on_urgent(&self);
    /// Called when the engine wants to know whether the application still runs.
    fn on_probe(&self, queue: &Inner<E>);
}

impl<E: EventType> Inner<E> {
    /// Records a new request, and notifies the scheduler of a request or of the last event.
    pub(super) fn note_arrival(&mut self, event: &E, number: u64) {
        if event.is_request() {
            self.last_request = Some(number);
        }
        if let Some(scheduler) = &self.scheduler
            && (event.is_request() || event.is_closed())
        {
            scheduler.on_urgent();
        }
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
        let due;
        (due, self.ring) = std::mem::take(&mut self.ring).into_iter().partition(is_due);
        self.last_request.take_if(|last| *last < end);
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
