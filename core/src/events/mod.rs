//! Subscriptions: a bounded queue for each reader, filled by the engine, which never waits.

pub(crate) mod any_event;
pub(crate) mod callbacks;
pub(crate) mod early;
mod halves;
pub(crate) mod hook;
pub(crate) mod hub;
pub(crate) mod queue;
mod turns;
pub(crate) mod wakeups;

use std::fmt;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::task::{Context, Poll, Waker};
use std::time::{Duration, Instant};

pub use crate::events::hook::Wake;
use crate::events::hub::{Hub, is_recyclable};
use crate::events::queue::{EventType, Inner, Queue};
use crate::limits;
use crate::log::logged;
use crate::shared::pending::{Pending, Promise, pending};
use crate::sync::{Mutex, MutexGuard};
use crate::system::exit::outlast_pause;
use crate::{Event, EventKinds, Result};

/// Options of a subscription.
#[derive(Clone, Copy, Debug, Default)]
pub struct EventOptions {
    /// Kinds of events to receive. [`Event::Closed`] need not be listed, nor [`Event::Lagged`] for
    /// the losses of these kinds.
    pub kinds: EventKinds,
    /// Maximum number of queued events. `None` means `event_capacity`.
    pub capacity: Option<usize>,
    /// Whether the first events describe the current members (as changes of status from `unknown`),
    /// the leader and the quorum. No change is missed between these and later events.
    pub initial: bool,
}

/// A subscription to the events of a cluster, from the moment at which it was opened.
///
/// Read it from any thread with [`drain`](Self::drain) or [`next_timeout`](Self::next_timeout), or
/// as a `futures` stream. Each event goes to one reader. Dropping the value ends the subscription.
///
/// A slow reader loses the oldest broadcasts and messages, and [`Event::Lagged`] reports their
/// number. It can also miss intermediate states of a node, the leader, the quorum or a datacenter,
/// but never the latest one.
///
/// The events of a [`Group`](crate::Group) are `Events<GroupEvent>`.
pub struct Events<E: EventType = Event> {
    pub(crate) queue: Arc<Queue<E>>,
    pub(crate) hub: Arc<Hub>,
}

impl<E: EventType> Events<E> {
    /// Moves up to `most` queued events into `into` and returns their number. Does not block.
    ///
    /// # Errors
    /// `closed` after the `Closed` event has been read.
    pub fn drain(&self, into: &mut Vec<Arc<E>>, most: usize) -> Result<usize> {
        self.drain_as(into, most, Duration::ZERO)
    }

    /// Returns the next event, or `None` if none is queued.
    ///
    /// # Errors
    /// `closed` after the `Closed` event has been read.
    pub fn try_next(&self) -> Result<Option<Arc<E>>> {
        self.next_timeout(Duration::ZERO)
    }

    /// Blocks this thread until the next event arrives. Returns `None` after the timeout.
    ///
    /// # Errors
    /// `closed` after the `Closed` event has been read.
    pub fn next_timeout(&self, timeout: Duration) -> Result<Option<Arc<E>>> {
        let mut inner = self.wait_for_event(timeout)?;
        let event = inner.next_event();
        self.after_read(inner);
        event.map_err(|_| self.hub.closed_error())
    }

    fn after_read(&self, inner: MutexGuard<'_, Inner<E>>) {
        let is_ended = inner.ended;
        self.queue.after_read(inner);
        if is_ended && let Some(note) = self.on_cut_off() {
            note(&self.hub);
        }
    }

    /// Returns the function of the hub if the shutdown of the cluster ends these events, and not the application.
    /// The results of a call do not count, because they end with an error then.
    fn on_cut_off(&self) -> Option<&fn(&Hub)> {
        self.hub.on_cut_off.get().filter(|_| self.queue.canceller.is_none())
    }

    /// Like [`drain`](Self::drain), but blocks this thread for up to `timeout` if no event is
    /// queued.
    ///
    /// # Errors
    /// `closed` after the `Closed` event has been read.
    pub fn drain_timeout(
        &self,
        into: &mut Vec<Arc<E>>,
        most: usize,
        timeout: Duration,
    ) -> Result<usize> {
        self.drain_as(into, most, timeout)
    }

    /// Implements [`drain_timeout`](Self::drain_timeout) for any type that an event converts to.
    pub(crate) fn drain_as<T: From<Arc<E>>>(
        &self,
        into: &mut Vec<T>,
        most: usize,
        timeout: Duration,
    ) -> Result<usize> {
        // A read of 0 events only waits, and so needs no turn.
        if self.queue.feeds_callbacks.load(Ordering::Relaxed) && most > 0 {
            self.queue.home.check()?;
            if !timeout.is_zero() {
                self.hub.end_turn(&self.queue, Instant::now()); // other callbacks must not wait meanwhile
                drop(self.wait_for_event(timeout)?);
            }
            return self.hub.drain_in_turn(&self.queue, into, most, Instant::now);
        }
        let mut inner = self.wait_for_event(timeout)?;
        let count = inner.drain(into, most);
        self.after_read(inner);
        count.map_err(|_| self.hub.closed_error())
    }

    /// Locks the queue once it has an event or has ended, or after the timeout.
    pub(crate) fn wait_for_event(&self, timeout: Duration) -> Result<MutexGuard<'_, Inner<E>>> {
        self.queue.home.check()?;
        let mut inner = self.queue.without_expired(self.queue.inner.lock());
        inner.in_batch = 0;
        let mut deadline = None;
        while !timeout.is_zero() && inner.is_empty() && !inner.ended {
            let deadline =
                *deadline.get_or_insert_with(|| Instant::now() + timeout.min(limits::WAIT));
            // A waiting reader is alive, so it responds to the engine's probe and keeps waiting.
            if inner.is_probed {
                self.queue.after_read(inner);
                inner = self.queue.without_expired(self.queue.inner.lock());
                continue;
            }
            let timed_out;
            (inner, timed_out) = self.queue.arrived.wait_until(inner, deadline);
            inner = self.queue.without_expired(inner);
            if timed_out {
                break;
            }
        }
        Ok(outlast_pause(inner, timeout, &self.queue.inner))
    }

    /// Like [`drain_timeout`](Self::drain_timeout), but stops at the first event for which `fits`
    /// returns false. That event and all later ones stay queued.
    ///
    /// # Errors
    /// `closed` after the `Closed` event has been read.
    pub fn drain_fitting(
        &self,
        into: &mut Vec<Arc<E>>,
        most: usize,
        timeout: Duration,
        mut fits: impl FnMut(&E) -> bool,
    ) -> Result<usize> {
        let before = into.len();
        self.drain_timeout(into, most, timeout)?;
        let count = into[before..].iter().take_while(|event| fits(event)).count();
        if before + count < into.len() {
            self.queue.unread(into.drain(before + count..));
        }
        Ok(count)
    }

    /// Empties `read` and lets the engine reuse the memory of its events.
    ///
    /// This is cheaper than dropping them on the reader's thread, because reference counts and
    /// allocations do not move between cores. Large events and events with other references are
    /// dropped.
    pub fn recycle(&self, read: &mut Vec<Arc<E>>) {
        self.recycle_as(read, E::reusable);
    }

    /// Implements [`recycle`](Self::recycle) for any type from which `event` extracts an event.
    pub(crate) fn recycle_as<T>(&self, read: &mut Vec<T>, event: fn(T) -> Option<Arc<Event>>) {
        if self.queue.home.is_here() {
            self.hub.recycle(read, event);
        }
        read.clear();
    }

    /// Sets a function that is called each time the queue becomes non-empty, and at once if events
    /// are queued. `None` removes it. A removed function is not called again.
    pub fn set_wake(&self, wake: Option<Wake>) {
        if !self.queue.home.is_here() {
            return;
        }
        let mut inner = self.queue.inner.lock();
        let before = std::mem::replace(&mut inner.wake, wake);
        self.queue.wake_again(&mut inner);
        drop(inner);
        drop(before); // without the lock, because it is code of the program
    }

    /// Returns whether events are queued.
    #[must_use]
    pub fn has_events(&self) -> bool {
        if !self.queue.home.is_here() {
            return false;
        }
        let inner = self.queue.inner.lock();
        // This call also shows that the application is alive, so it responds to a probe.
        let has_events = !inner.is_empty();
        if inner.is_probed {
            self.queue.after_read(inner);
        }
        has_events
    }

    /// Returns true if no more events will arrive: after the `Closed` event has been read, and in a
    /// forked child process.
    #[must_use]
    pub fn is_ended(&self) -> bool {
        !self.queue.home.is_here() || self.queue.inner.lock().ended
    }

    /// Ends the subscription. Readers receive the queued events and then `Closed`.
    pub fn close(&self) {
        if !self.queue.home.is_here() {
            return;
        }
        self.detach();
        let cancelled = || Arc::new(crate::Error::closed_because("the stream was cancelled"));
        self.queue.push([Arc::new(E::closed(self.queue.has_parts.then(cancelled)))]);
    }

    /// Stops the source of the events.
    fn detach(&self) {
        match &self.queue.canceller {
            Some(_) if self.queue.inner.lock().has_last_event() => {} // the call has ended
            Some(canceller) => canceller.cancel(),
            None => self.hub.remove(&self.queue),
        }
    }
}

impl Events {
    /// Returns whether [`recycle`](Self::recycle) can reuse this event. A caller that collects
    /// events for it can drop the others at once.
    #[must_use]
    pub fn keeps(event: &Event) -> bool {
        is_recyclable(event)
    }

    /// Adds kinds to this subscription. It also receives the payloads of these kinds that were kept
    /// for a first subscription, so it can serve listeners that are installed one after the other.
    pub fn add_kinds(&self, kinds: EventKinds) {
        if self.queue.home.is_here() {
            self.hub.select(&self.queue, |before| before.and(kinds));
        }
    }

    /// Replaces the kinds of this subscription, after one of its callbacks was removed.
    #[doc(hidden)]
    pub fn set_kinds(&self, kinds: EventKinds) {
        if self.queue.home.is_here() {
            self.hub.select(&self.queue, |_| kinds);
        }
    }

    /// Declares that callbacks get these events, so that the cluster keeps their order and reports their
    /// losses. With `may_block`, a read waits until its turn has come. Otherwise it returns no event until then,
    /// and the reader must try again when it is woken, or after 20 ms.
    ///
    /// The reader must use [`drain`](Self::drain) or [`drain_timeout`](Self::drain_timeout), and call it
    /// again as soon as it has handled the events.
    ///
    /// A subscription that all callbacks share must get its kinds after this call. Otherwise a read may return
    /// only one of the queued events about members.
    #[doc(hidden)]
    pub fn feed_callbacks(&self, may_block: bool) {
        if self.queue.home.is_here() && !self.queue.feeds_callbacks.swap(true, Ordering::Relaxed) {
            self.hub.add_reader(Arc::clone(&self.queue), may_block);
        }
    }

    /// Declares that the callback has handled the events that it has read, if it does not read again immediately.
    #[doc(hidden)]
    pub fn end_turn(&self) {
        if self.queue.home.is_here() {
            self.hub.end_turn(&self.queue, Instant::now());
        }
    }

    /// Declares whether the callback lets its event loop do other work before it handles the rest of the events
    /// that it has read. That time does not make it a slow callback.
    #[doc(hidden)]
    pub fn set_paused(&self, is_paused: bool) {
        if self.queue.home.is_here() {
            self.hub.set_paused(&self.queue, is_paused, Instant::now());
        }
    }

    /// Returns a function that writes the error of a callback to the log of this cluster.
    #[doc(hidden)]
    pub fn error_log(&self) -> impl Fn(&str) + Send + use<> {
        let log = Arc::clone(&self.hub.log);
        move |text| log.mark(|| Self::log_callback_error(text))
    }

    /// Returns a function that creates the log line for the error of a callback, if errors are logged.
    ///
    /// A binding passes that line to the cluster's logger itself, because callbacks can fail after the log has ended.
    #[doc(hidden)]
    pub fn error_line(&self) -> impl Fn(&str) -> Option<crate::LogRecord> + Send + use<> {
        let (log, level) = (Arc::clone(&self.hub.log), crate::LogLevel::Error);
        move |text| crate::log::is_logged(level).then(|| log.line(level, text.to_owned()))
    }

    /// Writes the error of a callback to the log of the cluster whose thread calls it.
    #[doc(hidden)]
    pub fn log_callback_error(text: &str) {
        logged!(Error, "{text}");
    }
}

impl<E: EventType> futures_core::Stream for Events<E> {
    type Item = Arc<E>;

    fn poll_next(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        self.poll_recv(context)
    }
}

impl<E: EventType> futures_core::Stream for &Events<E> {
    type Item = Arc<E>;

    fn poll_next(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        self.poll_recv(context)
    }
}

impl<E: EventType> Events<E> {
    /// Waits for the next event, on any async runtime. Returns `None` after the last one.
    ///
    /// Several tasks can wait at the same time, and each event goes to one of them. No event is lost if
    /// the future is dropped, so it can be used in `select!`.
    pub async fn recv(&self) -> Option<Arc<E>> {
        std::future::poll_fn(|context| self.poll_recv(context)).await
    }

    fn poll_recv(&self, context: &Context<'_>) -> Poll<Option<Arc<E>>> {
        if !self.queue.home.is_here() {
            return Poll::Ready(None);
        }
        let mut inner = self.queue.without_expired(self.queue.inner.lock());
        if inner.ended {
            return Poll::Ready(None);
        }
        if let Some(event) = inner.pop() {
            if inner.is_empty() {
                inner.woken = false;
            }
            self.queue.after_read(inner);
            return Poll::Ready(Some(event));
        }
        inner.wake_at_next(context.waker());
        self.queue.after_read(inner);
        Poll::Pending
    }

    /// Completes when a read is due, without reading.
    pub(crate) fn readable(&self) -> Pending<()> {
        let (promise, pending) = pending();
        let waker = Waker::from(Arc::new(Readable(Mutex::new(Some(promise)))));
        if self.poll_readable(&waker).is_ready() {
            waker.wake();
        }
        pending
    }

    /// Returns `Ready` if a read is due, and otherwise registers the waker.
    pub(crate) fn poll_readable(&self, waker: &Waker) -> Poll<()> {
        let inner = self.queue.home.is_here().then(|| self.queue.inner.lock());
        let idle = inner.filter(|inner| inner.is_empty() && !inner.ended && !inner.is_probed);
        let Some(mut inner) = idle else { return Poll::Ready(()) };
        inner.wake_at_next(waker);
        Poll::Pending
    }
}

/// A waker that completes a promise.
struct Readable(Mutex<Option<Promise<()>>>);

impl std::task::Wake for Readable {
    fn wake(self: Arc<Self>) {
        if let Some(promise) = self.0.lock().take() {
            promise.deliver(Ok(()));
        }
    }
}

impl<E: EventType> Drop for Events<E> {
    fn drop(&mut self) {
        if self.queue.home.is_here() {
            self.detach();
        }
    }
}

impl<E: EventType> fmt::Debug for Events<E> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let waiting = if self.queue.home.is_here() { self.queue.inner.lock().len() } else { 0 };
        f.debug_struct("Events").field("waiting", &waiting).finish_non_exhaustive()
    }
}

#[cfg(test)]
#[allow(clippy::wildcard_enum_match_arm)] // a test looks for one kind
pub(crate) mod tests {
    use std::collections::BTreeMap;
    use std::net::{IpAddr, Ipv4Addr};
    use std::sync::atomic::{AtomicUsize, Ordering};

    use super::*;
    use crate::ErrorCode;
    use crate::EventKind;
    use crate::api::node::{DATACENTER_NONE, Node, NodeRank, NodeStatus, PING_NO_DATA};

    pub(crate) fn node(name: &str, status: NodeStatus) -> Arc<Node> {
        Arc::new(Node {
            name: name.into(),
            address: "127.0.0.1:1".into(),
            ip: Some(IpAddr::V4(Ipv4Addr::LOCALHOST)),
            port: 1,
            status,
            rank: NodeRank::Normal,
            is_lighthouse: false,
            datacenter: DATACENTER_NONE,
            generation: 1,
            incarnation: 0,
            ping_millis: PING_NO_DATA,
            age_millis: 0,
            timestamp_millis: 0,
            emit_counter: 0,
            status_source: name.into(),
            tags: Arc::new(BTreeMap::new()),
        })
    }

    fn status(name: &str, previous: NodeStatus, status: NodeStatus) -> Event {
        Event::Status { node: node(name, status), status, previous, source: name.into() }
    }

    pub(crate) fn broadcast(index: u32, length: usize) -> Event {
        let origin = node("origin", NodeStatus::Alive);
        Event::Broadcast { origin, index, label: "x".into(), bytes: vec![0; length].into() }
    }

    pub(crate) fn open(hub: &Arc<Hub>, kinds: EventKinds, capacity: usize) -> Events {
        let options = EventOptions { kinds, capacity: Some(capacity), initial: false };
        hub.subscribe(&options, 1, []).expect("a subscription")
    }

    pub(crate) fn all(events: &Events) -> Vec<Arc<Event>> {
        let mut all = Vec::new();
        let _ = events.drain(&mut all, usize::MAX); // fails after the end, when there are no events
        all
    }

    #[test]
    fn a_slow_reader_loses_the_oldest_and_learns_how_many() {
        let hub = Arc::new(Hub::default());
        let events = open(&hub, EventKinds::ALL, 3);
        (1..=10).for_each(|index| hub.publish_one(broadcast(index, 1)));
        let read = all(&events);
        assert_eq!(*read[0], Event::Lagged { missed: 7 });
        let indexes = read.iter().filter_map(|event| match **event {
            Event::Broadcast { index, .. } => Some(index),
            _ => None,
        });
        assert_eq!(indexes.collect::<Vec<_>>(), [8, 9, 10]);
        assert_eq!((read.len(), hub.lost()), (4, 7));
        hub.publish_one(broadcast(11, 1));
        assert_eq!(all(&events).len(), 1, "a loss is reported once");
    }

    #[test]
    fn payloads_are_bounded_in_bytes_too() {
        let hub = Arc::new(Hub::default());
        let events = open(&hub, EventKinds::ALL, *limits::EVENT_CAPACITY.end());
        let count = 3 * limits::SUBSCRIPTION_BYTES / limits::BROADCAST_BYTES;
        (0..count).for_each(|_| hub.publish_one(broadcast(1, limits::BROADCAST_BYTES)));
        let kept = limits::SUBSCRIPTION_BYTES / limits::BROADCAST_BYTES;
        assert_eq!(all(&events).len(), kept + 1);
        assert_eq!(hub.lost(), (count - kept) as u64);
    }

    #[test]
    fn the_last_status_of_every_node_survives_any_flood() {
        use NodeStatus::{Alive, Dead, Suspected};
        let hub = Arc::new(Hub::default());
        let events = open(&hub, EventKinds::ALL, 8);
        hub.publish_one(status("once", NodeStatus::Unknown, Alive));
        for round in 0..1000 {
            hub.publish_one(status("flaps", if round == 0 { Dead } else { Suspected }, Alive));
            hub.publish_one(status("flaps", Alive, Suspected));
            hub.publish_one(broadcast(round, 1));
        }
        hub.publish_one(status("flaps", Suspected, Dead));
        let read = all(&events);
        let last = |wanted: &str| {
            let mut of_node = read.iter().filter_map(|event| match &**event {
                Event::Status { node, status, .. } if &*node.name == wanted => Some(*status),
                _ => None,
            });
            of_node.next_back()
        };
        assert_eq!((last("once"), last("flaps")), (Some(Alive), Some(Dead)));
        assert!(read.len() <= 8 + 2 * 8 + 1, "{}", read.len());
        // The `previous` of each event is the status that the reader saw last.
        let mut seen = Dead;
        for event in &read {
            if let Event::Status { node, status, previous, .. } = &**event
                && &*node.name == "flaps"
            {
                assert_eq!(*previous, seen);
                seen = *status;
            }
        }
    }

    #[test]
    fn states_and_payloads_keep_their_common_order() {
        let hub = Arc::new(Hub::default());
        let events = open(&hub, EventKinds::ALL, 16);
        hub.publish_one(broadcast(1, 1));
        hub.publish_one(status("a", NodeStatus::Unknown, NodeStatus::Alive));
        hub.publish_one(broadcast(2, 1));
        let kinds: Vec<_> = all(&events).iter().map(|event| event.kind()).collect();
        assert_eq!(kinds, [EventKind::Broadcast, EventKind::Status, EventKind::Broadcast]);
    }

    #[test]
    fn a_subscription_receives_its_kinds_and_the_end() {
        let hub = Arc::new(Hub::default());
        let events = open(&hub, EventKinds::of(&[EventKind::Broadcast]), 16);
        hub.publish_one(status("a", NodeStatus::Unknown, NodeStatus::Alive));
        hub.publish_one(broadcast(1, 1));
        hub.close(None);
        hub.publish_one(broadcast(2, 1));
        let kinds: Vec<_> = all(&events).iter().map(|event| event.kind()).collect();
        assert_eq!(kinds, [EventKind::Broadcast, EventKind::Closed]);
        assert!(events.is_ended());
        assert_eq!(events.try_next().map_err(|error| error.code()), Err(ErrorCode::Closed));
        let refused = hub.subscribe(&EventOptions::default(), 1, []).map(drop);
        assert_eq!(refused.map_err(|error| error.code()), Err(ErrorCode::Closed));
    }

    #[test]
    fn closing_one_subscription_leaves_the_others_open() {
        let hub = Arc::new(Hub::default());
        let (ends, stays) = (open(&hub, EventKinds::ALL, 4), open(&hub, EventKinds::ALL, 4));
        ends.close();
        hub.publish_one(broadcast(1, 1));
        assert_eq!(*all(&ends)[0], Event::Closed { error: None });
        assert_eq!((all(&ends).len(), all(&stays).len(), hub.count()), (0, 1, 1));
    }

    #[test]
    fn the_wake_function_runs_each_time_the_queue_becomes_non_empty() {
        let hub = Arc::new(Hub::default());
        let events = open(&hub, EventKinds::ALL, 16);
        hub.publish_one(broadcast(1, 1));
        let wakes = Arc::new(AtomicUsize::new(0));
        let count = Arc::clone(&wakes);
        events.set_wake(Some(Box::new(move || {
            count.fetch_add(1, Ordering::Relaxed);
        })));
        let woken = || wakes.load(Ordering::Relaxed);
        assert_eq!(woken(), 1, "at once, because an event is queued");
        hub.publish_one(broadcast(2, 1));
        assert_eq!(woken(), 1, "nothing was read meanwhile");
        assert!(events.try_next().is_ok_and(|event| event.is_some()));
        hub.publish_one(broadcast(3, 1));
        assert_eq!(woken(), 1, "one event is still queued");
        assert_eq!(all(&events).len(), 2);
        hub.publish_one(broadcast(4, 1));
        assert_eq!(woken(), 2);
        events.set_wake(None);
        assert_eq!(all(&events).len(), 1);
        hub.publish_one(broadcast(5, 1));
        assert_eq!((woken(), Arc::strong_count(&wakes)), (2, 1));
    }

    #[test]
    fn recycled_events_are_reused() {
        let hub = Arc::new(Hub::default());
        let events = open(&hub, EventKinds::ALL, 16);
        hub.publish_one(broadcast(1, 1));
        let mut read = all(&events);
        let place = Arc::as_ptr(&read[0]);
        events.recycle(&mut read);
        assert!(read.is_empty());
        hub.publish_one(broadcast(2, 3));
        let mut read = all(&events);
        assert_eq!((Arc::as_ptr(&read[0]), &*read[0]), (place, &broadcast(2, 3)));
        // An event with another reference is not overwritten.
        let held = Arc::clone(&read[0]);
        events.recycle(&mut read);
        hub.publish_one(broadcast(3, 1));
        assert_eq!((&*held, &*all(&events)[0]), (&broadcast(2, 3), &broadcast(3, 1)));
    }

    #[test]
    fn the_number_of_recycled_events_is_limited() {
        let hub = Arc::new(Hub::default());
        let events = open(&hub, EventKinds::ALL, 3 * limits::SPENT_EVENTS);
        hub.publish_one(broadcast(1, limits::SPENT_EVENT_BYTES + 1));
        hub.publish_one(status("a", NodeStatus::Unknown, NodeStatus::Alive));
        events.recycle(&mut all(&events));
        assert_eq!(hub.recycled_count(), 0, "large events and states are not kept");
        hub.publish((0..3 * limits::SPENT_EVENTS as u32).map(|index| broadcast(index, 1)));
        events.recycle(&mut all(&events));
        assert_eq!(hub.recycled_count(), limits::SPENT_EVENTS);
        hub.publish_one(broadcast(1, 1));
        hub.publish((0..2 * limits::SPENT_EVENTS as u32).map(|index| broadcast(index, 1)));
        events.recycle(&mut all(&events));
        assert_eq!(hub.recycled_count(), limits::SPENT_EVENTS);
    }

    #[test]
    fn a_batch_reaches_each_subscription_in_order_and_wakes_it_once() {
        let hub = Arc::new(Hub::default());
        let subscriptions = [(); 3].map(|()| open(&hub, EventKinds::ALL, 16));
        let wakes = Arc::new(AtomicUsize::new(0));
        for events in &subscriptions {
            let count = Arc::clone(&wakes);
            events.set_wake(Some(Box::new(move || {
                count.fetch_add(1, Ordering::Relaxed);
            })));
        }
        hub.publish((1..=5).map(|index| broadcast(index, 1)));
        assert_eq!(wakes.load(Ordering::Relaxed), 3);
        for events in &subscriptions {
            let read = all(events);
            let expected: Vec<_> = (1..=5).map(|index| Arc::new(broadcast(index, 1))).collect();
            assert_eq!(read, expected);
        }
    }

    #[test]
    fn a_stream_is_woken_and_ends() {
        let hub = Arc::new(Hub::default());
        let mut events = open(&hub, EventKinds::ALL, 16);
        let runtime = tokio::runtime::Builder::new_current_thread().build().expect("a runtime");
        let publisher = Arc::clone(&hub);
        let kinds = runtime.block_on(async {
            tokio::spawn(async move {
                publisher.publish_one(broadcast(1, 1));
                tokio::task::yield_now().await;
                publisher.close(None);
            });
            let mut kinds = Vec::new();
            let next = |context: &mut Context<'_>| {
                futures_core::Stream::poll_next(Pin::new(&mut events), context)
            };
            let mut next = next;
            while let Some(event) = std::future::poll_fn(&mut next).await {
                kinds.push(event.kind());
            }
            kinds
        });
        assert_eq!(kinds, [EventKind::Broadcast, EventKind::Closed]);
    }

    #[test]
    fn several_tasks_can_wait_for_one_subscription() {
        let hub = Arc::new(Hub::default());
        let events = Arc::new(open(&hub, EventKinds::ALL, 16));
        let runtime = tokio::runtime::Builder::new_current_thread().enable_time().build();
        runtime.expect("a runtime").block_on(async {
            let readers = [(); 2].map(|()| {
                let events = Arc::clone(&events);
                tokio::spawn(async move { events.recv().await })
            });
            tokio::task::yield_now().await;
            hub.publish((1..=2).map(|index| broadcast(index, 1)));
            for reader in readers {
                let event = tokio::time::timeout(Duration::from_secs(10), reader).await;
                assert!(matches!(event, Ok(Ok(Some(_)))), "{event:?}");
            }
        });
    }

    #[test]
    fn missed_broadcasts_are_reported_to_subscriptions_to_broadcasts() {
        let hub = Arc::new(Hub::default());
        let broadcasts = open(&hub, EventKinds::of(&[EventKind::Broadcast]), 8);
        let statuses = open(&hub, EventKinds::of(&[EventKind::Status]), 8);
        hub.publish_one(Event::Lagged { missed: 0 });
        assert_eq!(all(&broadcasts), [Arc::new(Event::Lagged { missed: 0 })]);
        assert_eq!(all(&statuses), []);
    }
}
