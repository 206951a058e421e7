//! Subscriptions: one class for event loops, which never waits, and one for threads, which does.

use std::cell::Cell;
use std::collections::VecDeque;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};
use std::vec::Drain;

use pyo3::exceptions::PyStopIteration;
use pyo3::prelude::*;
use seafoam::{AnyEvent, AnyEvents, ErrorCode};

use crate::arguments::DurationArgument;
use crate::error::failure;
use crate::event::{EventObject, to_python};
use crate::green::GreenSelect;
use crate::held::give_back;
use crate::pending::{SLICE, limit, timedelta_seconds};
use crate::process::{Home, lock};
use crate::runner::note_last_event;
use crate::wake::{Bell, WakeHub};

/// Maximum number of events that are handed over at once. A large batch is efficient, but it must
/// not block an event loop for long. It must also stay below 2000 new objects, which start a garbage
/// collection.
const BATCH: usize = 512;

/// A subscription for an event loop. Its methods never wait.
#[pyclass(frozen, module = "seafoam._native")]
pub(crate) struct Subscription {
    home: Home,
    events: AnyEvents,
}

impl Subscription {
    pub(crate) fn new(events: impl Into<AnyEvents>) -> Self {
        Self { home: Home::here(), events: events.into() }
    }
}

#[pymethods]
impl Subscription {
    /// Returns up to `most` waiting events, or None if no event will follow.
    #[pyo3(signature = (most = 512))]
    fn drain(&self, py: Python<'_>, most: usize) -> PyResult<Option<Vec<EventObject>>> {
        self.home.check()?;
        let most = most.min(BATCH);
        give_back(&self.events);
        take_batch(&self.events, most, |batch| list(py, batch)).transpose()
    }

    /// Marks `token` as ready in the hub each time that events start to wait, or at once if events
    /// are waiting.
    fn wake(&self, hub: &WakeHub, token: u64) -> PyResult<()> {
        self.home.check()?;
        let bell = hub.bell.clone();
        self.events.set_wake(Some(Box::new(move || bell.ring(token))));
        Ok(())
    }

    /// Makes this the subscription of a callback. `drain` then returns no event while another callback
    /// comes first. Call it again after a wake-up, or after 20 ms.
    fn feed_callback(&self) {
        if let Some(events) = self.events.of_cluster() {
            events.feed_callbacks(false);
        }
    }

    /// Declares that the callback has handled all events that `drain` has returned.
    fn end_turn(&self) {
        if let Some(events) = self.events.of_cluster() {
            events.end_turn();
        }
    }

    /// Declares whether the callback lets other work run before it handles the rest of these events.
    fn set_paused(&self, is_paused: bool) {
        if let Some(events) = self.events.of_cluster() {
            events.set_paused(is_paused);
        }
    }

    /// Declares that the application gets the last event now.
    fn note_last_event(&self, py: Python<'_>) -> PyResult<()> {
        note_last_event(py, &self.events)
    }

    /// Returns whether events are waiting.
    fn has_events(&self) -> bool {
        self.home.is_here() && self.events.has_events()
    }

    /// Ends the subscription. CLOSED follows the events that are already waiting.
    fn close(&self) {
        if self.home.is_here() {
            self.events.close();
        }
    }
}

thread_local! {
    /// An empty vector that each read reuses, because allocating one costs more than an event.
    static SPARE_BATCH: Cell<Vec<AnyEvent>> = const { Cell::new(Vec::new()) };
}

/// Passes up to `most` waiting events to `read`. Returns `None` if no event will follow.
fn take_batch<T>(
    events: &AnyEvents,
    most: usize,
    read: impl FnOnce(Drain<'_, AnyEvent>) -> T,
) -> Option<T> {
    let mut batch = SPARE_BATCH.try_with(Cell::take).unwrap_or_default();
    batch.reserve(most); // not while the queue is locked
    let result = events.drain(&mut batch, most, Duration::ZERO).ok().map(|_| read(batch.drain(..)));
    let _destroyed = SPARE_BATCH.try_with(|kept| kept.set(batch));
    result
}

fn list(
    py: Python<'_>,
    events: impl ExactSizeIterator<Item = AnyEvent>,
) -> PyResult<Vec<EventObject>> {
    let mut objects = Vec::with_capacity(events.len());
    for event in events {
        objects.push(to_python(py, event)?);
    }
    Ok(objects)
}

/// A subscription to events, for threads. `seafoam.blocking.Cluster.events` opens one.
///
/// Iterate over it, or call `next` or `next_batch`. Several threads can read one subscription; each
/// event goes to one of them. Ctrl-C ends a wait of the main thread within 200 ms.
#[pyclass(frozen, weakref, name = "Events", module = "seafoam.blocking")]
pub(crate) struct BlockingEvents {
    home: Home,
    events: AnyEvents,
    /// Events that were taken from the queue and not returned yet. Locked only by threads that are
    /// attached to the interpreter.
    ready: Mutex<VecDeque<AnyEvent>>,
    /// Number of threads that are waiting for events.
    readers: AtomicUsize,
    /// The bells of readers that are greenlets.
    bells: Arc<Mutex<Vec<Arc<Bell>>>>,
    /// Maximum time that an iteration waits for an event.
    timeout: Option<Duration>,
    /// Maximum time between two checks for signals.
    slice: Duration,
    /// The group of these events. The node would leave it if the application has no other reference.
    _group: Option<seafoam::Group>,
}

/// What a reader takes from the events that are ready.
struct ReadMode<T> {
    /// Whether a whole batch is moved from the queue, even if other threads are waiting. Otherwise
    /// they get events too.
    takes_whole_batch: bool,
    take: fn(&mut VecDeque<AnyEvent>) -> Option<T>,
}

const ONE_EVENT: ReadMode<AnyEvent> =
    ReadMode { takes_whole_batch: false, take: VecDeque::pop_front };
const ALL_EVENTS: ReadMode<VecDeque<AnyEvent>> = ReadMode {
    takes_whole_batch: true,
    take: |ready| (!ready.is_empty()).then(|| std::mem::take(ready)),
};

/// Result of a wait.
enum Waited<T> {
    Ready(T),
    Ended,
    TimedOut,
}

impl BlockingEvents {
    pub(crate) fn new(events: impl Into<AnyEvents>, timeout: Option<Duration>) -> Self {
        Self {
            home: Home::here(),
            events: events.into(),
            ready: Mutex::default(),
            readers: AtomicUsize::new(0),
            bells: Arc::default(),
            timeout,
            slice: SLICE,
            _group: None,
        }
    }

    pub(crate) fn of_group(group: &seafoam::Group, timeout: Option<Duration>) -> Self {
        Self { _group: Some(group.clone()), ..Self::new(group.any_events(), timeout) }
    }

    /// Creates a subscription for one thread of the package, which need not wake up for signals.
    pub(crate) fn in_background(events: impl Into<AnyEvents>) -> Self {
        Self { slice: seafoam::limits::WAIT, ..Self::new(events, None) }
    }

    fn pop(&self) -> Option<AnyEvent> {
        lock(&self.ready).pop_front()
    }

    /// Calls [`wait`](Self::wait), and counts this thread among the readers meanwhile.
    fn fill<T>(
        &self,
        py: Python<'_>,
        timeout: Option<Duration>,
        mode: &ReadMode<T>,
    ) -> PyResult<Waited<T>> {
        self.home.check()?;
        give_back(&self.events);
        self.readers.fetch_add(1, Ordering::AcqRel);
        let waited = self.wait(py, timeout, mode);
        self.readers.fetch_sub(1, Ordering::AcqRel);
        if matches!(waited, Ok(Waited::Ended)) {
            note_last_event(py, &self.events)?; // another reader can have taken that event
        }
        waited
    }

    /// Waits until events are ready, and takes them. Checks for signals at regular intervals.
    fn wait<T>(
        &self,
        py: Python<'_>,
        timeout: Option<Duration>,
        mode: &ReadMode<T>,
    ) -> PyResult<Waited<T>> {
        let limit = timeout.map(|limit| (limit, Instant::now()));
        loop {
            if let Some(waited) = self.take(mode) {
                return Ok(waited);
            }
            let left = limit.map(|(limit, begun)| limit.saturating_sub(begun.elapsed()));
            if left.is_some_and(|left| left.is_zero()) {
                return Ok(Waited::TimedOut);
            }
            if let Some(select) = GreenSelect::find(py)? {
                self.wait_green(&select, left)?;
            } else {
                let slice = left.map_or(self.slice, |left| left.min(self.slice));
                // This only waits. How many events to take depends on the number of readers after
                // the wait.
                let _ = py.detach(|| self.events.drain(&mut Vec::new(), 0, slice));
                py.check_signals()?;
            }
            // A signal handler or another greenlet can have forked.
            self.home.check()?;
        }
    }

    /// Lets other greenlets run until events are waiting or `timeout` has passed. Each reader has
    /// its own bell, because eventlet lets only one greenlet wait for a file descriptor.
    fn wait_green(&self, select: &GreenSelect<'_>, timeout: Option<Duration>) -> PyResult<()> {
        let bell = Bell::new()?;
        lock(&self.bells).push(Arc::clone(&bell));
        let bells = Arc::clone(&self.bells);
        // The subscription calls it at once if events wait already.
        let ring_all = move || lock(&bells).iter().for_each(|bell| bell.ring(0));
        self.events.set_wake(Some(Box::new(ring_all)));
        let waited = select.wait(&bell, timeout);
        lock(&self.bells).retain(|other| !Arc::ptr_eq(other, &bell));
        waited
    }

    /// Takes ready events, and moves more from the queue if there are none. Returns `None` if the
    /// queue is empty, too.
    fn take<T>(&self, mode: &ReadMode<T>) -> Option<Waited<T>> {
        // The lock is held until this reader has its event: another one could take it in between.
        let mut ready = lock(&self.ready);
        // Check this first: the queue can have ended while events of another reader are still left
        // here.
        if let Some(taken) = (mode.take)(&mut ready) {
            return Some(Waited::Ready(taken));
        }
        // Other readers are awake now and take the next events.
        let is_shared = !mode.takes_whole_batch && self.readers.load(Ordering::Acquire) > 1;
        let most = if is_shared { 1 } else { BATCH };
        if take_batch(&self.events, most, |batch| ready.extend(batch)).is_none() {
            return Some(Waited::Ended);
        }
        (mode.take)(&mut ready).map(Waited::Ready)
    }

    /// Converts an event that the application gets now.
    fn hand_over(&self, py: Python<'_>, event: AnyEvent) -> PyResult<EventObject> {
        if event.is_last() {
            note_last_event(py, &self.events)?;
        }
        to_python(py, event)
    }

    fn timed_out(timeout: Option<Duration>) -> PyErr {
        let seconds = timeout.unwrap_or_default().as_secs_f64();
        let text = format!("no event came within {seconds} s; the subscription goes on");
        failure(ErrorCode::Timeout, text)
    }
}

#[pymethods]
impl BlockingEvents {
    fn __iter__(slf: PyRef<'_, Self>) -> PyRef<'_, Self> {
        slf
    }

    /// Return the next event. The iteration ends after CLOSED.
    fn __next__(&self, py: Python<'_>) -> PyResult<EventObject> {
        if let Some(event) = self.pop() {
            return self.hand_over(py, event);
        }
        match self.fill(py, self.timeout, &ONE_EVENT)? {
            Waited::Ready(event) => self.hand_over(py, event),
            Waited::Ended => Err(PyStopIteration::new_err(())),
            Waited::TimedOut => Err(Self::timed_out(self.timeout)),
        }
    }

    /// Return the next event, or None if none arrives within `timeout` seconds or the subscription
    /// has ended.
    #[pyo3(signature = (timeout = None))]
    fn next(
        &self,
        py: Python<'_>,
        timeout: Option<&DurationArgument<'_>>,
    ) -> PyResult<Option<EventObject>> {
        let timeout = limit(timeout.map(timeout_seconds).transpose()?)?;
        if let Some(event) = self.pop() {
            return self.hand_over(py, event).map(Some);
        }
        match self.fill(py, timeout, &ONE_EVENT)? {
            Waited::Ready(event) => self.hand_over(py, event).map(Some),
            Waited::Ended | Waited::TimedOut => Ok(None),
        }
    }

    /// Return all waiting events. If there are none, wait for the first one.
    ///
    /// Returns an empty list if no event arrives within `timeout` seconds or the subscription has
    /// ended.
    #[pyo3(signature = (timeout = None))]
    fn next_batch(
        &self,
        py: Python<'_>,
        timeout: Option<&DurationArgument<'_>>,
    ) -> PyResult<Vec<EventObject>> {
        let timeout = limit(timeout.map(timeout_seconds).transpose()?)?;
        match self.fill(py, timeout, &ALL_EVENTS)? {
            Waited::Ready(events) => events.into_iter().map(|it| self.hand_over(py, it)).collect(),
            Waited::Ended | Waited::TimedOut => Ok(Vec::new()),
        }
    }

    /// End the subscription. Its readers still get the waiting events and then CLOSED.
    fn close(&self) {
        if self.home.is_here() {
            self.events.close();
        }
    }

    fn __enter__(slf: PyRef<'_, Self>) -> PyRef<'_, Self> {
        slf
    }

    #[pyo3(signature = (*_exc_info))]
    fn __exit__(&self, _exc_info: &Bound<'_, PyAny>) {
        self.close();
    }
}

fn timeout_seconds(timeout: &DurationArgument<'_>) -> PyResult<f64> {
    let seconds = timeout.extract::<f64>().ok().or_else(|| timedelta_seconds(timeout));
    seconds.ok_or_else(|| {
        let text = format!("timeout takes seconds or a timedelta, not {}", timeout.get_type());
        pyo3::exceptions::PyTypeError::new_err(text)
    })
}
