//! The queue of one subscription: a bounded ring of payloads, and the latest value of each state.

mod by_turn;
mod encoded;
mod requests;

use std::collections::{HashMap, VecDeque};
use std::mem;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::task::Waker;

use crate::api::event::StateKey;
use crate::events::hook::{Wake, call_hook};
use crate::events::wakeups::wake_soon;
use crate::shared::cancellation::Canceller;
use crate::sync::{Condvar, Mutex, MutexGuard};
use crate::system::fork::Home;
use crate::{Error, Event, EventKind, EventKinds, GroupEvent, NodeStatus, Result, limits};
pub(super) use by_turn::Place;
pub(crate) use encoded::Batch;
use encoded::Batches;
pub(crate) use requests::{Expiry, HandlerLoad, Scheduler};

/// A type of events that a queue can hold.
pub trait EventType: Sized + Send + Sync + 'static {
    /// Returns whether a subscription to these kinds receives the event.
    fn is_wanted(&self, kinds: EventKinds) -> bool;
    /// Returns whether this is the last event.
    fn is_closed(&self) -> bool;
    /// Returns the key of an event that describes a state. Readers need only the newest event of
    /// each key.
    fn state_key(&self) -> Option<StateKey>;
    /// Returns the length of the payload and its headers.
    fn payload_bytes(&self) -> usize;
    /// Creates the last event.
    fn closed(error: Option<Arc<Error>>) -> Self;
    /// Creates the event that reports losses. Types without one are only for queues that lose
    /// nothing.
    fn lagged(_missed: u64) -> Option<Self> {
        None
    }
    /// Returns the previous status if this is a change of status.
    fn previous(&self) -> Option<NodeStatus> {
        None
    }
    /// Returns the same change of status, but from another status.
    fn with_previous(&self, _previous: NodeStatus) -> Option<Self> {
        None
    }
    /// Returns the id of the event if a member waits for a response to it.
    fn request_id(&self) -> Option<u64> {
        None
    }
    /// Returns whether a member waits for a response to this event.
    fn is_request(&self) -> bool {
        self.request_id().is_some()
    }
    /// Returns the event if the engine can reuse its memory.
    fn reusable(_this: Arc<Self>) -> Option<Arc<Event>> {
        None
    }
}

impl EventType for Event {
    fn is_wanted(&self, kinds: EventKinds) -> bool {
        // The engine reports missed broadcasts. A queue adds its own losses when it is read.
        if self.kind() == EventKind::Lagged {
            return kinds.contains(EventKind::Broadcast) || kinds.selects_lagged();
        }
        kinds.contains(self.kind())
    }

    fn is_closed(&self) -> bool {
        self.kind() == EventKind::Closed
    }

    fn state_key(&self) -> Option<StateKey> {
        self.state_key()
    }

    fn payload_bytes(&self) -> usize {
        self.payload().map_or(0, <[u8]>::len)
    }

    fn closed(error: Option<Arc<Error>>) -> Self {
        Self::Closed { error }
    }

    fn lagged(missed: u64) -> Option<Self> {
        Some(Self::Lagged { missed })
    }

    fn previous(&self) -> Option<NodeStatus> {
        let Self::Status { previous, .. } = self else { return None };
        Some(*previous)
    }

    fn with_previous(&self, previous: NodeStatus) -> Option<Self> {
        let Self::Status { node, status, source, .. } = self else { return None };
        let (node, source) = (Arc::clone(node), Arc::clone(source));
        Some(Self::Status { node, status: *status, previous, source })
    }

    fn reusable(this: Arc<Self>) -> Option<Arc<Event>> {
        Some(this)
    }
}

impl EventType for GroupEvent {
    fn is_wanted(&self, _kinds: EventKinds) -> bool {
        true
    }

    fn is_closed(&self) -> bool {
        matches!(self, Self::Closed { .. })
    }

    fn request_id(&self) -> Option<u64> {
        let (Self::Request { id, .. } | Self::SubjectRequest { id, .. }) = self else {
            return None;
        };
        Some(*id)
    }

    fn state_key(&self) -> Option<StateKey> {
        self.state_key()
    }

    fn payload_bytes(&self) -> usize {
        self.size()
    }

    fn closed(error: Option<Arc<Error>>) -> Self {
        Self::Closed { error }
    }
}

/// Called with the memory that a reader has freed, and whether it has read the last event. It runs on
/// the reader's thread, without locks.
pub(crate) type OnRead = Box<dyn Fn(usize, bool) + Send + Sync>;

pub(crate) struct Queue<E = Event> {
    pub(crate) home: Home,
    /// Set for the queues of groups, which lose nothing: their senders wait for the reader.
    on_read: Option<OnRead>,
    /// Set if the queue can have requests.
    expiry: Option<Expiry>,
    /// Set if the events are the results of a call.
    pub(crate) canceller: Option<Canceller>,
    /// Whether the events are the parts of a response, so that a `Closed` without an error means "complete".
    pub(super) has_parts: bool,
    /// Whether callbacks get the events. Each read then passes the hub.
    pub(super) feeds_callbacks: AtomicBool,
    /// Counts the dropped events, for the statistics.
    lost: Arc<AtomicU64>,
    pub(crate) inner: Mutex<Inner<E>>,
    pub(crate) arrived: Arc<Condvar>,
}

struct Queued<E> {
    number: u64,
    /// Length of the payload.
    bytes: usize,
    event: Arc<E>,
}

pub(crate) struct Inner<E = Event> {
    pub(crate) kinds: EventKinds,
    /// Maximum length of `ring`.
    capacity: usize,
    /// Events that a reader has put back. They are read before all others.
    pub(super) returned: VecDeque<Arc<E>>,
    /// Events that are not states, such as broadcasts. Their numbers order them among the states.
    ring: VecDeque<Queued<E>>,
    ring_bytes: usize,
    /// The number of the last request that was added to `ring`, unless it was taken out of order.
    last_request: Option<u64>,
    /// Set if the application serves the group.
    pub(crate) scheduler: Option<Arc<dyn Scheduler<E>>>,
    /// Messages of a group that are still encoded. They are newer than `ring` and `states`.
    batches: Batches<E>,
    /// Cost of the events that were added to `ring` or `batches` and not yet reported to `on_read` as read.
    unreported: usize,
    /// Approximate cost of the last batch without its first event, until the reader asks for more. The engine counts
    /// those events as read, although they can wait for long behind a slow one.
    pub(crate) in_batch: usize,
    /// Events that describe states. The newest one of each key is kept.
    states: VecDeque<(u64, StateKey, Arc<E>)>,
    /// Length of `states` above which it is compacted. It grows with the number of keys, so that
    /// the amortised cost of an event is constant.
    compact_at: usize,
    /// The number of the next event. The events of a cluster have their [turn](super::turns) instead.
    next: u64,
    /// Number of dropped events that no `Lagged` has reported yet.
    pub(super) missed: u64,
    /// The last event, until it is read. It follows all others.
    closed: Option<Arc<E>>,
    /// Whether the last event has been read.
    pub(crate) ended: bool,
    /// Whether the last event was reported to `on_read` as read.
    end_reported: bool,
    /// Whether the engine checks that the application still reads. The next read must then call
    /// `on_read`, even if it finds no event.
    pub(crate) is_probed: bool,
    /// The tasks that wait for an event.
    wakers: Vec<Waker>,
    pub(crate) wake: Option<Wake>,
    /// Whether readers were woken and have not emptied the queue since. They are woken once each
    /// time it becomes non-empty.
    pub(crate) woken: bool,
}

impl<E> Inner<E> {
    const fn new(kinds: EventKinds, capacity: usize) -> Self {
        Self {
            kinds,
            capacity,
            returned: VecDeque::new(),
            ring: VecDeque::new(),
            ring_bytes: 0,
            last_request: None,
            scheduler: None,
            batches: Batches::new(),
            unreported: 0,
            in_batch: 0,
            states: VecDeque::new(),
            compact_at: capacity,
            next: 0,
            missed: 0,
            closed: None,
            ended: false,
            end_reported: false,
            is_probed: false,
            wakers: Vec::new(),
            wake: None,
            woken: false,
        }
    }

    /// Returns the number of queued events, without `Lagged` and `Closed`.
    pub(crate) fn len(&self) -> usize {
        self.returned.len() + self.ring.len() + self.states.len() + self.batches.len()
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.len() == 0 && self.missed == 0 && self.closed.is_none()
    }

    /// Returns whether the last event is queued or has been read.
    pub(crate) const fn has_last_event(&self) -> bool {
        self.closed.is_some() || self.ended
    }

    /// Returns the number of events that were read, or `None` if the last one has arrived.
    pub(crate) fn count_read(&self) -> Option<u64> {
        (!self.has_last_event()).then(|| self.next - self.len() as u64)
    }

    /// Wakes a task when the next event arrives. The queue must be empty.
    pub(crate) fn wake_at_next(&mut self, task: &Waker) {
        self.woken = false;
        if !self.wakers.iter().any(|waker| waker.will_wake(task)) {
            // Tasks that were cancelled leave their wakers here. A task that still waits registers again.
            if self.wakers.len() >= limits::SUBSCRIPTIONS {
                let oldest = self.wakers.remove(0);
                call_hook(|| oldest.wake());
            }
            self.wakers.push(task.clone());
        }
    }

    /// Wakes the tasks and the event loop. Returns false if the readers were woken already.
    fn wake_tasks(&mut self) -> bool {
        if mem::replace(&mut self.woken, true) {
            return false;
        }
        self.wakers.drain(..).for_each(|waker| call_hook(|| waker.wake()));
        self.wake.iter().for_each(call_hook);
        true
    }

    /// Returns the cost of the events in `ring` and `batches`, as the engine counts it.
    pub(crate) fn cost(&self) -> usize {
        let count = self.ring.len() + self.batches.len();
        self.ring_bytes + self.batches.payload_bytes() + count * limits::GROUP_ITEM_BYTES
    }

    /// Returns the cost of the events that were read since the last report, however small it is.
    pub(crate) fn take_freed(&mut self) -> usize {
        let cost = self.cost();
        mem::replace(&mut self.unreported, cost).saturating_sub(cost)
    }

    /// Returns the cost of the events that were read since the last report, or 0 while it is too
    /// small to report. The sender waits when the cost reaches `window`.
    fn freed(&mut self, window: usize) -> usize {
        let cost = self.cost();
        let freed = self.unreported.saturating_sub(cost);
        // Each report takes the engine's lock, so small amounts add up first. An empty queue
        // reports the rest, because no further read may follow.
        let is_worth_reporting = cost == 0 || freed >= window / 4;
        // While the application leaves the group, the engine needs each read as a sign of progress.
        if !is_worth_reporting && self.closed.is_none() {
            return 0;
        }
        self.unreported = cost;
        freed
    }
}

impl<E: EventType> Inner<E> {
    /// Takes the next event. Those that were put back come first, then states and payloads in the
    /// order of their arrival, and `Closed` comes last.
    pub(crate) fn pop(&mut self) -> Option<Arc<E>> {
        if let Some(event) = self.returned.pop_front() {
            self.ended |= event.is_closed();
            return Some(event);
        }
        let oldest_state = self.states.front().map(|(number, ..)| *number);
        let oldest_payload = self.ring.front().map(|queued| queued.number);
        match (oldest_state, oldest_payload) {
            (Some(state), Some(payload)) if state < payload => self.pop_state(),
            (Some(_), None) => self.pop_state(),
            (_, Some(_)) => self.pop_payload(),
            (None, None) if self.batches.len() > 0 => self.batches.pop(E::payload_bytes),
            (None, None) if self.missed > 0 => self.pop_lagged(),
            (None, None) => {
                let closed = self.closed.take()?;
                self.ended = true;
                Some(closed)
            }
        }
    }

    /// Takes the next event.
    ///
    /// # Errors
    /// `closed` once the CLOSED event was read.
    pub(crate) fn next_event(&mut self) -> Result<Option<Arc<E>>> {
        if self.ended {
            return Err(Error::closed());
        }
        let event = self.pop();
        if self.is_empty() {
            self.woken = false;
        }
        Ok(event)
    }

    /// Moves up to `most` events into `into` and returns their number. It does not read the events:
    /// they are in the cache of the publishing core, and the engine may be queued for the lock.
    ///
    /// # Errors
    /// `closed` after the `Closed` event has been read.
    pub(crate) fn drain<T: From<Arc<E>>>(
        &mut self,
        into: &mut Vec<T>,
        most: usize,
    ) -> Result<usize> {
        if self.ended {
            return Err(Error::closed());
        }
        // A read of 0 events only waits. The scheduler would take it for the end of a batch.
        let most = match self.scheduler.clone() {
            Some(scheduler) if most > 0 => scheduler.next_batch(self, most),
            Some(_) | None => most,
        };
        let (before, cost_before) = (into.len(), self.cost());
        let has_only_payloads =
            self.states.is_empty() && self.missed == 0 && self.returned.is_empty();
        if has_only_payloads && !self.ring.is_empty() {
            // Fast path for a flood of payloads, which need not be merged with states.
            for queued in self.ring.drain(..most.min(self.ring.len())) {
                self.ring_bytes -= queued.bytes;
                into.push(queued.event.into());
            }
        }
        while into.len() - before < most {
            let Some(event) = self.pop() else { break };
            into.push(event.into());
        }
        if self.is_empty() {
            self.woken = false;
        }
        let (count, cost) = (into.len() - before, cost_before.saturating_sub(self.cost()));
        self.in_batch = cost - cost / count.max(1);
        Ok(count)
    }

    /// Puts the events that were drained last back at the front, in their order.
    fn unread(&mut self, events: impl DoubleEndedIterator<Item = Arc<E>>) {
        for event in events.rev() {
            if event.is_closed() {
                self.ended = false; // it is popped once more
            }
            self.returned.push_front(event);
        }
    }

    /// Moves the messages of `batches` to the ring, so that another event can follow them.
    #[cold]
    fn decode_batches(&mut self) {
        while let Some(event) = self.batches.pop(E::payload_bytes) {
            let bytes = event.payload_bytes();
            self.ring.push_back(Queued { number: self.next, bytes, event });
            self.ring_bytes += bytes;
            self.next += 1;
        }
    }

    /// Takes the oldest payload. The report of an overflow comes first, because the dropped
    /// payloads were older.
    fn pop_payload(&mut self) -> Option<Arc<E>> {
        if self.missed > 0 {
            return self.pop_lagged();
        }
        let queued = self.ring.pop_front()?;
        self.ring_bytes -= queued.bytes;
        Some(queued.event)
    }

    fn pop_state(&mut self) -> Option<Arc<E>> {
        let popped = self.states.pop_front();
        if self.states.is_empty() {
            self.states = VecDeque::new(); // after a start, it had capacity for all members
        }
        popped.map(|(_, _, event)| event)
    }

    fn pop_lagged(&mut self) -> Option<Arc<E>> {
        E::lagged(mem::take(&mut self.missed)).map(Arc::new)
    }

    /// Keeps only the newest state of each key, and sets its `previous` to the status that the
    /// reader saw last.
    fn compact(&mut self) {
        let mut last: HashMap<StateKey, u64> = HashMap::new();
        for (number, key, _) in &self.states {
            last.insert(key.clone(), *number);
        }
        let mut first_previous = HashMap::new();
        for (_, key, event) in &self.states {
            if let Some(previous) = event.previous() {
                first_previous.entry(key.clone()).or_insert(previous);
            }
        }
        self.states.retain(|(number, key, _)| last.get(key) == Some(number));
        for (_, key, event) in &mut self.states {
            let Some(first) = first_previous.get(key) else { continue };
            if event.previous() != Some(*first)
                && let Some(changed) = event.with_previous(*first)
            {
                *event = Arc::new(changed);
            }
        }
        let most = self.capacity.max(limits::STATES);
        self.compact_at = self.capacity.max(self.states.len() * 2).min(most);
    }
}

impl<E: EventType> Queue<E> {
    pub(crate) fn new(kinds: EventKinds, capacity: usize, lost: Arc<AtomicU64>) -> Self {
        Self {
            home: Home::here(),
            on_read: None,
            expiry: None,
            canceller: None,
            has_parts: false,
            feeds_callbacks: AtomicBool::new(false),
            lost,
            inner: Mutex::new(Inner::new(kinds, capacity)),
            arrived: Arc::default(),
        }
    }

    /// Creates a queue that drops no event.
    pub(crate) fn lossless(on_read: Option<OnRead>) -> Self {
        let on_read = Some(on_read.unwrap_or_else(|| Box::new(|_, _| ())));
        Self { on_read, ..Self::new(EventKinds::ALL, limits::STATES, Arc::default()) }
    }

    /// Creates the queue for the parts of a response.
    pub(crate) fn for_parts(on_read: OnRead, canceller: Canceller) -> Self {
        Self { canceller: Some(canceller), has_parts: true, ..Self::lossless(Some(on_read)) }
    }

    /// Reports what the reader has freed. Must be called after each read.
    pub(crate) fn after_read(&self, mut inner: MutexGuard<'_, Inner<E>>) {
        let Some(on_read) = &self.on_read else { return };
        let window =
            if self.has_parts { limits::STREAM_WINDOW_BYTES } else { limits::SUBSCRIPTION_BYTES };
        let freed = inner.freed(window);
        let is_end = inner.ended && !inner.end_reported;
        inner.end_reported = inner.ended;
        let is_probed = mem::take(&mut inner.is_probed);
        drop(inner);
        if freed > 0 || is_end || is_probed {
            on_read(freed, is_end);
        }
    }

    /// Checks that the application still reads: wakes the readers, and reports their next read to `on_read`.
    pub(crate) fn probe(&self) {
        let mut inner = self.inner.lock();
        inner.is_probed = true;
        inner.scheduler.iter().for_each(|scheduler| scheduler.on_probe(&inner));
        self.wake(&mut inner);
        inner.woken = !inner.is_empty(); // the next event needs a wake of its own
    }

    /// Changes the maximum number of events, before there are any.
    pub(crate) fn set_capacity(&self, capacity: usize) {
        let mut inner = self.inner.lock();
        (inner.capacity, inner.compact_at) = (capacity, capacity);
    }

    /// Counts payloads that were dropped before they reached this queue.
    pub(crate) fn miss(&self, missed: u64) {
        if missed > 0 {
            let mut inner = self.inner.lock();
            inner.missed += missed;
            self.lost.fetch_add(missed, Ordering::Relaxed);
            self.wake(&mut inner);
        }
    }

    /// Puts events into the queue, and wakes readers once for all of them.
    pub(crate) fn push(&self, events: impl IntoIterator<Item = Arc<E>>) {
        self.push_in_turn(events.into_iter().map(|event| (None, event)));
    }

    /// Like [`push`](Self::push), but an event that has a turn is numbered with it.
    pub(super) fn push_in_turn(&self, events: impl IntoIterator<Item = (Option<u64>, Arc<E>)>) {
        let mut inner = self.inner.lock();
        let mut has_added = false;
        for (turn, event) in events {
            if event.is_wanted(inner.kinds) && !inner.has_last_event() {
                inner.next = turn.unwrap_or(inner.next);
                self.put(&mut inner, event);
                has_added = true;
            }
        }
        if has_added && !inner.is_empty() {
            self.unlock_and_wake(inner);
        }
    }

    /// Puts messages into the queue of a group. The reader's thread decodes them.
    pub(crate) fn push_batch(&self, batch: Batch<E>, payload_bytes: usize) {
        let mut inner = self.inner.lock();
        if !inner.has_last_event() {
            inner.unreported += payload_bytes + batch.len() * limits::GROUP_ITEM_BYTES;
            inner.batches.push(batch, payload_bytes);
            self.unlock_and_wake(inner);
        }
    }

    /// Adds one event to the states or the ring, and enforces their limits. A lossless queue counts
    /// its cost instead of dropping payloads.
    fn put(&self, inner: &mut Inner<E>, event: Arc<E>) {
        // Batches are read after the ring and the states, so this event would overtake them.
        if inner.batches.len() > 0 && !event.is_closed() {
            inner.decode_batches();
        }
        let number = inner.next;
        inner.next += 1;
        if !inner.note_arrival(&event, number) {
            return;
        }
        match event.state_key() {
            Some(key) => {
                inner.states.push_back((number, key, event));
                if inner.states.len() > inner.compact_at {
                    inner.compact();
                    self.drop_oldest_states(inner);
                }
            }
            None if event.is_closed() => inner.closed = Some(event),
            None => {
                let bytes = event.payload_bytes();
                inner.ring.push_back(Queued { number, bytes, event });
                inner.ring_bytes += bytes;
                if self.on_read.is_some() {
                    inner.unreported += bytes + limits::GROUP_ITEM_BYTES;
                } else {
                    self.drop_oldest(inner);
                }
            }
        }
    }

    /// Drops the oldest payloads until the ring is within its limits, and counts them as missed.
    fn drop_oldest(&self, inner: &mut Inner<E>) {
        while inner.ring.len() > inner.capacity || inner.ring_bytes > limits::SUBSCRIPTION_BYTES {
            let Some(queued) = inner.ring.pop_front() else {
                break;
            };
            inner.ring_bytes -= queued.bytes;
            inner.missed += 1;
            self.lost.fetch_add(1, Ordering::Relaxed);
        }
    }

    /// Limits the number of states. If there are more than a full member table has, the oldest
    /// describe nodes that are gone.
    fn drop_oldest_states(&self, inner: &mut Inner<E>) {
        while inner.states.len() >= inner.capacity.max(limits::STATES) {
            inner.states.pop_front();
            // A group's queue cannot report this loss, because `GroupEvent` keeps the default
            // of this module's `fn lagged`. `GroupEvent::Lagged` is created elsewhere.
            if self.on_read.is_none() {
                inner.missed += 1;
                self.lost.fetch_add(1, Ordering::Relaxed);
            }
        }
    }

    /// Puts the events that were drained last back at the front, and wakes the readers.
    pub(crate) fn unread(&self, events: impl DoubleEndedIterator<Item = Arc<E>>) {
        let mut inner = self.inner.lock();
        inner.unread(events);
        self.wake_again(&mut inner);
    }

    /// Wakes the readers if events are queued, even if they were woken for these already.
    pub(super) fn wake_again(&self, inner: &mut Inner<E>) {
        if !inner.is_empty() {
            inner.woken = false;
            self.wake(inner);
        }
    }

    pub(crate) fn wake(&self, inner: &mut Inner<E>) {
        if inner.wake_tasks() {
            self.arrived.notify_all();
        }
    }

    /// Wakes the readers. Threads are woken after the lock is released, because they would
    /// otherwise only block again.
    fn unlock_and_wake(&self, mut inner: MutexGuard<'_, Inner<E>>) {
        if inner.wake_tasks() && self.arrived.has_waiters() {
            drop(inner);
            wake_soon(Arc::clone(&self.arrived).into());
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Validity;

    #[test]
    fn batches_keep_their_place_among_other_events_and_are_reported_as_read() {
        let freed = Arc::new(AtomicU64::new(0));
        let sum = Arc::clone(&freed);
        let queue = Queue::lossless(Some(Box::new(move |cost, _| {
            sum.fetch_add(cost as u64, Ordering::Relaxed);
        })));
        let event = |missed: u8| GroupEvent::Lagged { missed: missed.into(), sender: None };
        queue.push_batch(Box::new((0..3).map(event)), 0);
        queue.push([Arc::new(event(3))]);
        queue.push_batch(Box::new((4..6).map(event)), 0);
        queue.push_batch(Box::new((6..7).map(event)), 0);
        queue.push([Arc::new(GroupEvent::closed(None))]);
        queue.push_batch(Box::new((7..9).map(event)), 0);

        let (mut inner, mut read) = (queue.inner.lock(), Vec::<Arc<GroupEvent>>::new());
        assert_eq!(inner.drain(&mut read, 99), Ok(8));
        queue.after_read(inner);
        let expected: Vec<_> = (0..7).map(event).chain([GroupEvent::closed(None)]).collect();
        assert!(read.iter().map(|event| &**event).eq(&expected), "{read:?}");
        assert_eq!(freed.load(Ordering::Relaxed), 7 * limits::GROUP_ITEM_BYTES as u64);
    }

    #[test]
    fn events_that_were_put_back_are_read_first() {
        let queue = Queue::<Event>::new(EventKinds::ALL, 2, Arc::default());
        for members in 1..=3 {
            queue.push([Arc::new(Event::Merged { members })]);
        }
        queue.push([Arc::new(Event::Validity { validity: Arc::new(Validity::fallback()) })]);
        queue.push([Arc::new(Event::Closed { error: None })]);
        let read = |most: usize| {
            let mut read = Vec::<Arc<Event>>::new();
            let count = queue.inner.lock().drain(&mut read, most).expect("not the end yet");
            assert_eq!(count, read.len());
            read
        };
        let all = read(9);
        let kinds: Vec<_> = all.iter().map(|event| event.kind()).collect();
        let expected = [
            EventKind::Lagged,
            EventKind::Merged,
            EventKind::Merged,
            EventKind::Validity,
            EventKind::Closed,
        ];
        assert_eq!(kinds, expected);
        assert!(queue.inner.lock().ended);
        queue.unread(all[1..].iter().cloned());
        assert_eq!(queue.inner.lock().len(), 4);
        assert_eq!(read(2), all[1..3]);
        queue.unread(all[2..3].iter().cloned());
        assert_eq!(read(9), all[2..]);
        assert!(
            queue.inner.lock().drain(&mut Vec::<Arc<Event>>::new(), 9).is_err(),
            "it has ended"
        );
    }
}
