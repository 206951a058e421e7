//! [`Dispatcher`]: the rules of `serve` in all languages.
//!
//! Locks are taken in this order: the engine, the group's queue, the dispatcher, a queue of overdue requests.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{Poll, Waker};
use std::time::{Duration, Instant};

use seafoam_proto::unstable::Refusal;
use tokio::sync::Notify;

use super::outcome::STOPPED;
use super::running::{Running, cancelled};
use super::schedule::{CHECK_INTERVAL, Concurrency, Pace, Schedule};
use crate::api::error::{ErrorCode, Result};
use crate::api::event::GroupEvent;
use crate::api::headers::Headers;
use crate::events::Events;
use crate::events::queue::{EventType, HandlerLoad, Inner, Queue, Scheduler};
use crate::limits;
use crate::log::logged;
use crate::messaging::group::Group;
use crate::shared::Shared;
use crate::shared::pending::Pending;
use crate::sync::Mutex;
use crate::system::executor::{EngineThread, Task};

/// Number of queued events from which an application whose handler does not return counts as hanging.
const HANGING_EVENTS: usize = 4096;
/// Time by which the deadline is postponed while the leave of the group goes on, or the work on exclusive keys has not stopped.
const POSTPONEMENT: Duration = Duration::from_millis(100);

/// Hands out the events of a group, and takes the results of their handlers.
///
/// After [`begin`](Self::begin), a binding runs two loops. One reads the group's events in batches, calls their
/// handlers in order, and finally calls [`end`](Self::end). The other one starts a handler for each overdue
/// request. `serve` is over when that loop ends.
///
/// The second loop also gets a *stop notice* when a request that was handed out is cancelled or expires: a `Work`
/// event with the request's id and no keys. The binding stops that handler, and reports its end as usual. The notice
/// can overtake the first loop's start of the handler, which [`is_cancelled`](Self::is_cancelled) then shows.
#[derive(Debug)]
pub struct Dispatcher<'group>(&'group Group);

/// What the dispatcher shares with the group's queue and with its timer.
pub(crate) struct Serving {
    state: Mutex<State>,
    changed: Notify,
    /// Whether the handlers of requests hang. Reading events is then no sign of life.
    hangs: Arc<AtomicBool>,
}

struct State {
    schedule: Schedule,
    /// A queue for each call of `serve` that is not over. The first one gets the overdue requests.
    overdue: Vec<Arc<Queue<GroupEvent>>>,
    /// Number of loops over the group's events that have not ended.
    loops: usize,
    /// When `serve` is over even if handlers are still running, unless they have yet to stop the work on
    /// exclusive keys, or the leave of the group still waits.
    deadline: Option<Instant>,
    /// Whether the timer checks the progress of the handlers.
    is_checking: bool,
    /// Whether the loop over the events lets an event loop run between two handlers.
    is_yielding: bool,
    /// Whether a `Timer` is running. All calls of `serve` for the group share one.
    has_timer: bool,
}

impl Group {
    /// Returns the dispatcher, for the `serve` of another language.
    #[doc(hidden)]
    #[must_use]
    pub const fn dispatcher(&self) -> Dispatcher<'_> {
        Dispatcher(self)
    }
}

impl Dispatcher<'_> {
    /// Begins to serve, and returns the requests that must not wait for the other handlers any longer. The
    /// event `Closed` follows when `serve` is over.
    ///
    /// # Errors
    /// `busy` if the system provides no thread; `forked`.
    pub fn begin(&self, concurrency: Concurrency) -> Result<Events<GroupEvent>> {
        let Group { shared, id, events, membership, .. } = self.0;
        shared.check_not_forked()?;
        // Not a task of the cluster, because the deadline also applies after that has closed.
        let thread = EngineThread::acquire()?;
        let hangs = || Arc::clone(&membership.hangs);
        let serving =
            membership.serving.get_or_init(|| Arc::new(Serving::new(concurrency, hangs())));
        let overdue = Arc::new(overdue_queue(shared, *id, hangs()));
        shared.leaving.note_reader(*id);
        events.queue.inner.lock().scheduler = Some(Arc::clone(serving) as _);
        // This fails only if the engine has stopped.
        let _ = shared.with_kept_engine(|engine, _| {
            engine.serve_group(*id);
            // Requests that arrived before `serve` may need a thread of their own too.
            let queue = events.queue.inner.lock();
            let queued = queue.requests().filter_map(EventType::request_id);
            queued
                .filter(|request| engine.needs_own_thread(*id, *request))
                .for_each(|request| serving.set_aside(request));
        });
        let had_timer = serving.update(|state| {
            state.overdue.push(Arc::clone(&overdue));
            // Requests can be queued already, without having called `on_urgent`.
            (state.loops, state.is_checking) = (state.loops + 1, true);
            std::mem::replace(&mut state.has_timer, true)
        });
        if !had_timer {
            let (shared, queue) = (Arc::<Shared>::clone(shared), Arc::clone(&events.queue));
            let timer = Timer { serving: Arc::clone(serving), shared, id: *id, queue };
            thread.handle().clone().spawn(Box::pin(timer.run(thread)) as Task);
        }
        Ok(Events { queue: overdue, hub: Arc::clone(&shared.hub) })
    }

    /// Completes a request, an exchange of state, or work. It is no error if the group has ended meanwhile.
    ///
    /// # Errors
    /// Those of [`Group::reply`]. The binding treats them as a failure of the handler.
    pub fn respond(&self, id: u64, bytes: &[u8]) -> Result<()> {
        // The caller can still be waiting, if `serve` is over or the cluster has closed. What a handler returns
        // after it was told to stop must not look complete.
        let headers = self.running(|running| running.response_headers(id));
        let Some(headers) = headers.unwrap_or(Some(Headers::NONE)) else {
            self.reject(id, None);
            return Ok(());
        };
        match self.0.sender().with_headers(&headers).reply(id, bytes) {
            Err(error) if error.code() != ErrorCode::Closed => return Err(error),
            _ => self.update(|state| state.schedule.finish(id)),
        }
        Ok(())
    }

    /// Implements [`Request::set_response_headers`](super::Request::set_response_headers).
    pub fn set_response_headers(&self, id: u64, headers: Headers) {
        self.running(|running| running.set_response_headers(id, headers));
    }

    /// Sends a part of a response. Returns false if the next part must wait for [`room`](Self::room).
    ///
    /// # Errors
    /// `busy` if this part had to wait, and was not sent; those of [`Request::send_part`](super::Request::send_part).
    pub fn part(&self, id: u64, bytes: &[u8]) -> Result<bool> {
        Ok(self.reply_parts(id, &[bytes.into()])? > 0)
    }

    /// Waits until the reader of a stream allows more parts. Fails with `closed` if the request is cancelled.
    pub fn room(&self, id: u64) -> Pending<()> {
        // The wait begins before the check, so that credit or a close in between ends it.
        let room = self.running(|running| running.await_room(id));
        match self.reply_parts(id, &[]) {
            Ok(0) => {}
            Ok(_) => _ = self.running(|running| running.grant_room(id)),
            Err(error) => return Pending::ready(Err(error)),
        }
        room.unwrap_or_else(|| Pending::ready(Err(cancelled())))
    }

    /// Implements [`Request::send_part`](super::Request::send_part).
    ///
    /// # Errors
    /// Those of that call.
    pub fn send_part(&self, id: u64, bytes: &[u8]) -> Result<()> {
        loop {
            match self.part(id, bytes) {
                Err(error) if error.code() == ErrorCode::Busy => self.room(id).wait()?,
                result => return result.map(drop),
            }
        }
    }

    /// Returns whether a request in progress is cancelled or has expired, or `serve` or the cluster has ended.
    #[must_use]
    pub fn is_cancelled(&self, id: u64) -> bool {
        self.running(|running| running.report_cancellation(id)) == Some(true)
            || self.check_open(id).is_err()
    }

    /// Implements [`Request::remaining`](super::Request::remaining).
    #[must_use]
    pub fn remaining(&self, id: u64) -> Option<Duration> {
        let read =
            self.0.shared.read_engine(|engine, now| Ok(engine.request_deadline(id).since(now)));
        // A call without a timeout has the longest one.
        Some(read.unwrap_or_default()).filter(|remaining| *remaining < limits::WAIT / 2)
    }

    /// Waits until a request is cancelled or expires. Fails with `closed` if it ends in another way.
    pub fn cancellation(&self, id: u64) -> Pending<()> {
        // The wait begins before the check, so that a close in between ends it.
        let wait = self.running(|running| running.await_cancellation(id));
        match self.check_open(id) {
            Ok(()) => wait.unwrap_or_else(|| Pending::ready(Err(cancelled()))),
            Err(error) => Pending::ready(Err(error)),
        }
    }

    /// Implements [`Request::wait_cancelled`](super::Request::wait_cancelled).
    #[must_use]
    pub fn wait_cancelled(&self, id: u64, timeout: Duration) -> bool {
        if timeout.is_zero() {
            return self.is_cancelled(id);
        }
        self.cancellation(id).arrives_within(timeout)
    }

    /// Wakes a task when its request is cancelled or expires.
    pub(super) fn poll_cancellation(&self, id: u64, task: &Waker) -> Poll<()> {
        self.running(|running| running.poll_cancellation(id, task)).unwrap_or(Poll::Pending)
    }

    /// Counts a handler that has failed, and rejects its event, so that no member waits. Returns the line to log,
    /// to which the binding adds its stack trace for [`log_failure`](Self::log_failure).
    /// `id` is 0 and `origin` is empty if the event has none.
    ///
    /// The handler of a request is expected to fail if it has learned of its cancellation, or if it gives the caller a
    /// `code` other than 0. Nothing is counted then, and the line is empty.
    #[must_use]
    pub fn fail(&self, kind: &str, origin: &str, id: u64, reason: &str, code: i32) -> String {
        if code != 0 && self.running(|running| running.contains(id)) == Some(true) {
            self.refuse(id, Refusal::WithCode(reason, code));
            return String::new();
        }
        if self.has_seen_cancellation(id) {
            self.reject(id, Some(reason));
            return String::new();
        }
        self.0.count_failure();
        if id != 0 {
            self.reject(id, Some(reason));
        }
        let (name, of) = (self.0.name(), if origin.is_empty() { "" } else { " of " });
        format!("group {name}: this program failed to handle a {kind} event{of}{origin}")
    }

    /// Writes the line of a failed handler to the log of the cluster.
    pub fn log_failure(&self, line: &str) {
        self.0.shared.log.mark(|| logged!(Error, "{line}"));
    }

    /// Rejects a request without counting a failure. Without a reason, its handler has stopped as it was told, or
    /// the application has none.
    pub fn reject(&self, id: u64, reason: Option<&str>) {
        let reason = reason.unwrap_or_else(|| match self.is_stopped(id) {
            true if self.0.shared.check().is_err() => "its cluster has closed",
            true => STOPPED,
            false => "this program answers no requests",
        });
        self.refuse(id, Refusal::Rejected(reason));
    }

    fn refuse(&self, id: u64, refusal: Refusal<'_>) {
        // This fails only if the engine has stopped.
        let _ = self.0.shared.with_kept_engine(|engine, now| engine.refuse(now, id, refusal));
        self.update(|state| state.schedule.finish(id));
    }

    /// Rejects a request whose handler has not begun, so that its caller can try another member.
    pub fn decline(&self, id: u64, reason: &str) {
        self.refuse(id, Refusal::NotStarted(reason));
    }

    /// Reports that the loop over the events begins or ends a pause in which it lets the event loop run. Such a
    /// pause must not look like a handler that awaits, because requests would then overtake synchronous handlers.
    pub fn set_yielding(&self, is_yielding: bool) {
        self.update(|state| {
            state.is_yielding = is_yielding;
            if !is_yielding && state.is_checking {
                state.overdue.iter().for_each(|queue| queue.probe()); // a response during the pause does not count
            }
        });
    }

    /// Logs missed messages for an application that has no handler for them.
    pub fn warn_of_lag(&self, missed: u64) {
        let name = self.0.name();
        let number = if missed == 0 { "an unknown number of".into() } else { missed.to_string() };
        let warn = || logged!(Warn, "group {name}: this program missed {number} messages");
        self.0.shared.log.mark(warn);
    }

    /// Leaves the group. The handlers have as long as the leave waits for them, but at least 10 s, and no limit to
    /// stop the work on exclusive keys.
    pub fn cancel(&self) {
        self.0.leave();
        self.update(State::set_deadline);
    }

    /// Reports that the loop over the events has ended, and leaves the group. The requests in progress have 10 s,
    /// or as long as the leave waits for them, unless the loop `has_failed` or the cluster has closed itself.
    /// Exclusive keys whose removal no handler has completed stay until the process exits, because their work may
    /// still run.
    pub fn end(&self, has_failed: bool) {
        self.end_loop(has_failed);
        let Group { shared, id, .. } = self.0;
        if keeps_keys(shared, *id) {
            let name = self.0.name();
            shared.log.mark(|| {
                logged!(
                    Warn,
                    "group {name}: `serve` has ended before `work` has stopped the work on its exclusive keys, so \
                     this node keeps them until the process exits"
                );
            });
        }
    }

    /// Reports that the work on all keys has stopped after [`end_loop`](Self::end_loop). The exclusive keys move when
    /// their permit expires.
    pub(super) fn note_work_stopped(&self) {
        // This fails only if the engine has stopped.
        let _ = self.0.shared.with_kept_engine(|engine, _| engine.abandon_keys(self.0.id));
    }

    /// As [`end`](Self::end), for a caller that still stops the work.
    pub(super) fn end_loop(&self, has_failed: bool) {
        self.0.leave_unconfirmed(false);
        let shared = &self.0.shared;
        let has_failed =
            has_failed || shared.check_not_forked().is_err() || shared.reason().is_some();
        self.update(|state| {
            state.loops = state.loops.saturating_sub(1);
            if has_failed {
                state.close();
            } else if state.loops == 0 {
                state.set_deadline();
            }
        });
    }

    /// Changes the state of `serve`. Does nothing before `begin`, and in a forked child.
    fn update(&self, change: impl FnOnce(&mut State)) {
        if let Some(serving) = self.0.membership.serving.get()
            && self.0.shared.check_not_forked().is_ok()
        {
            serving.update(change);
        }
    }

    fn is_stopped(&self, id: u64) -> bool {
        self.running(|running| running.is_stopped(id)) == Some(true)
    }

    fn has_seen_cancellation(&self, id: u64) -> bool {
        self.running(|running| running.has_seen_cancellation(id)) == Some(true)
    }

    /// Fails if the cluster has closed, and notes that this tells the handler of a request to stop.
    fn check_open(&self, id: u64) -> Result<()> {
        self.0.shared.check().inspect_err(|_| _ = self.running(|running| running.interrupt(id)))
    }

    /// Sends parts of a response, and returns the remaining credit.
    fn reply_parts(&self, id: u64, parts: &[Arc<[u8]>]) -> Result<usize> {
        let sent = self.0.shared.with_engine(|engine, now| engine.reply_parts(now, id, parts));
        sent.or_else(|error| {
            self.check_open(id)?;
            if error.code() != ErrorCode::NotAvailable {
                return Err(error);
            }
            self.running(|running| running.report_cancellation(id));
            Err(cancelled())
        })
    }

    /// Accesses the requests in progress. Returns `None` before `begin`, and in a forked child.
    fn running<T>(&self, access: impl FnOnce(&mut Running) -> T) -> Option<T> {
        let serving = self.0.membership.serving.get()?;
        self.0.shared.check_not_forked().ok()?;
        Some(access(&mut serving.state.lock().schedule.running))
    }
}

/// Returns whether the node keeps exclusive keys of a group that it leaves, because their work has not stopped.
fn keeps_keys(shared: &Shared, id: u64) -> bool {
    shared.with_kept_engine(|engine, _| engine.keeps_keys(id)).unwrap_or(false)
}

/// Returns whether the leave of a group still waits, for example for open requests.
fn is_leaving(shared: &Shared, id: u64) -> bool {
    shared.with_kept_engine(|engine, _| engine.is_leaving_group(id)).unwrap_or(false)
}

/// Creates a queue of overdue requests, which reports to the engine what the application has read.
fn overdue_queue(shared: &Arc<Shared>, id: u64, hangs: Arc<AtomicBool>) -> Queue<GroupEvent> {
    let (expiry, shared) = (shared.expiry(), Arc::downgrade(shared));
    let on_read = move |cost, _| {
        if let Some(shared) = shared.upgrade() {
            shared.note_read_unless(&hangs, id, cost, false);
        }
    };
    Queue::for_requests(Box::new(on_read), expiry)
}

impl State {
    /// Limits the remaining time of `serve`, if it is running. An earlier deadline stays.
    fn set_deadline(&mut self) {
        if !self.overdue.is_empty() {
            self.deadline.get_or_insert_with(|| Instant::now() + limits::GROUP_LEAVE);
        }
    }

    /// Ends all calls of `serve`, by closing their queues of overdue requests.
    fn close(&mut self) {
        self.deadline = None;
        // A binding stops its handlers when it reads `Closed`, so none of them may complete a response from now on.
        self.schedule.running.cancel_all();
        for queue in self.overdue.drain(..) {
            queue.push([Arc::new(GroupEvent::Closed { error: None })]);
        }
    }

    /// Hands out the overdue requests that can start.
    fn start_overdue(&mut self) {
        while let Some(queue) = self.overdue.first()
            && let Some(request) = self.schedule.next_overdue()
        {
            queue.push([request]);
        }
    }

    /// Drops a request and returns it if the application has not read it. Otherwise tells its handler to stop.
    fn cancel(&mut self, id: u64) -> Option<Arc<GroupEvent>> {
        let overdue = self.overdue.first();
        let unread = self.schedule.remove_due(id).or_else(|| {
            // Replacements are not in the order of their ids, so all requests are searched.
            overdue?.inner.lock().remove_unordered_request(id)
        });
        if unread.is_some() || !self.schedule.running.contains(id) {
            self.schedule.finish(id);
        } else if self.schedule.running.cancel(id) {
            let stop = GroupEvent::Work { id, added: Arc::default(), removed: Arc::default() };
            overdue?.push_unaccounted(Arc::new(stop));
        }
        unread
    }

    fn for_timer(&self) -> Alarms {
        let is_checking = self.is_checking || self.schedule.has_due();
        Alarms { is_checking, deadline: self.deadline, is_over: self.overdue.is_empty() }
    }
}

/// The part of the state that the timer depends on. It is woken only if this changes.
#[derive(PartialEq, Eq)]
struct Alarms {
    is_checking: bool,
    deadline: Option<Instant>,
    is_over: bool,
}

impl Serving {
    fn new(concurrency: Concurrency, hangs: Arc<AtomicBool>) -> Self {
        let state = State {
            schedule: Schedule::new(concurrency, Instant::now()),
            overdue: Vec::new(),
            loops: 0,
            deadline: None,
            is_checking: false,
            is_yielding: false,
            has_timer: false,
        };
        Self { state: Mutex::new(state), changed: Notify::new(), hangs }
    }

    /// Ends `serve` without waiting for any handler.
    pub(crate) fn abandon(&self) {
        self.update(State::close);
    }

    /// Changes the state, and then starts the requests that can start, or ends `serve`.
    fn update<T>(&self, change: impl FnOnce(&mut State) -> T) -> T {
        let state = &mut *self.state.lock();
        let before = state.for_timer();
        let result = change(state);
        state.start_overdue();
        let hangs = state.schedule.hangs();
        if hangs != self.hangs.load(Ordering::Relaxed) {
            self.hangs.store(hangs, Ordering::Relaxed);
            state.overdue.iter().for_each(|queue| queue.probe()); // the engine does not repeat its probe
        }
        // `serve` is over when its last loop has ended and each request has its response.
        if state.loops == 0 && !state.schedule.has_requests() {
            state.close();
        }
        if state.for_timer() != before {
            self.changed.notify_one();
        }
        result
    }
}

impl Scheduler<GroupEvent> for Serving {
    fn next_batch(&self, queue: &mut Inner<GroupEvent>, most: usize) -> usize {
        self.update(|state| {
            if state.overdue.is_empty() {
                return most; // the application reads the rest itself
            }
            state.schedule.next_batch(queue, most, Instant::now())
        })
    }

    fn on_urgent(&self, only_request: Option<&Arc<GroupEvent>>) -> bool {
        self.update(|state| {
            let is_taken = !state.overdue.is_empty()
                && only_request.is_some_and(|request| state.schedule.take_directly(request));
            if !is_taken && !std::mem::replace(&mut state.is_checking, true) {
                state.schedule.restart_checks();
            }
            is_taken
        })
    }

    /// Lets the loop over the overdue requests show that the application lives, because a handler
    /// can run for hours. With a large backlog, the application counts as hanging instead.
    fn on_probe(&self, queue: &Inner<GroupEvent>) {
        if queue.len() < HANGING_EVENTS && queue.cost() < limits::SUBSCRIPTION_BYTES {
            self.state.lock().overdue.iter().for_each(|queue| queue.probe());
        }
    }

    fn set_aside(&self, id: u64) {
        self.state.lock().schedule.set_aside(id);
    }

    fn on_room(&self, id: u64) {
        self.state.lock().schedule.running.grant_room(id);
    }

    fn on_cancel(&self, id: u64) -> Option<Arc<GroupEvent>> {
        self.update(|state| state.cancel(id))
    }

    fn on_close(&self) {
        self.state.lock().schedule.running.end_waits();
    }

    fn load(&self) -> HandlerLoad {
        let schedule = &self.state.lock().schedule;
        HandlerLoad { running: schedule.running.len(), is_full: schedule.has_due() }
    }
}

/// The task that watches the handlers while a request waits, and the deadline.
struct Timer {
    serving: Arc<Serving>,
    shared: Arc<Shared>,
    id: u64,
    queue: Arc<Queue<GroupEvent>>,
}

impl Timer {
    /// Runs until the group has ended and all calls of `serve` are over, and ends them at the deadline.
    /// It polls only while the handlers need checks, and otherwise sleeps until the alarms change.
    /// `_thread` keeps the engine's thread running, even after the cluster has closed.
    async fn run(self, _thread: EngineThread) {
        loop {
            let (Alarms { is_checking, deadline, is_over }, has_ended) = self.update_state();
            if is_over {
                self.decline_waiting();
                if has_ended {
                    return;
                }
                // The last event can have arrived before `is_checking` was cleared.
                if !self.queue.inner.lock().has_last_event() {
                    self.serving.changed.notified().await;
                }
            } else if is_checking {
                tokio::time::sleep(CHECK_INTERVAL).await;
                self.check();
                self.replace_blocked_handlers();
            } else if let Some(deadline) = deadline {
                let changed = self.serving.changed.notified();
                let _expired = tokio::time::timeout_at(deadline.into(), changed).await;
            } else {
                self.serving.changed.notified().await;
            }
        }
    }

    /// Ends `serve` if its deadline has passed, or postpones that. Returns what the timer waits for next, and whether
    /// the group has ended.
    fn update_state(&self) -> (Alarms, bool) {
        let now = Instant::now();
        let deadline = self.serving.state.lock().deadline;
        let is_due = deadline.is_some_and(|deadline| deadline <= now);
        let is_stopping_work = is_due && keeps_keys(&self.shared, self.id);
        let is_leaving = is_due && is_leaving(&self.shared, self.id);
        let has_ended = self.queue.inner.lock().has_last_event();
        let alarms = self.serving.update(|state| {
            if is_due && state.deadline == deadline {
                // A binding cancels its handlers when `serve` is over, and their work would go on unseen.
                if (is_stopping_work && state.loops > 0) || is_leaving {
                    state.deadline = Some(now + POSTPONEMENT);
                } else {
                    state.close();
                }
            }
            // Cleared under the same lock as the decision to return, so that a concurrent
            // `begin` either keeps this timer running or starts a new one.
            state.has_timer = !state.overdue.is_empty() || !has_ended;
            state.is_checking &= !state.overdue.is_empty(); // so that the next request wakes this task
            state.for_timer()
        });
        (alarms, has_ended)
    }

    /// Declines the requests that no handler will get, because `serve` is over. The leave would wait for them.
    fn decline_waiting(&self) {
        // This fails only if the engine has stopped.
        let _ = self.shared.with_kept_engine(|engine, now| {
            let mut queue = self.queue.inner.lock();
            let waiting = self.serving.update(|state| {
                if !state.overdue.is_empty() {
                    return Vec::new(); // another call has begun
                }
                let end = queue.end();
                state.schedule.take_due().chain(queue.remove_requests_before(end)).collect()
            });
            for request in waiting {
                request.request_id().into_iter().for_each(|id| engine.decline(now, id, STOPPED));
                engine.group_dropped(self.id, request.payload_bytes() + limits::GROUP_ITEM_BYTES);
            }
        });
    }

    /// Starts requests in place of the handlers that may be waiting for a response or a reader. Otherwise two members whose
    /// handlers send each other requests could use up their threads, and wait for each other.
    fn replace_blocked_handlers(&self) {
        if !self.serving.state.lock().schedule.has_due() {
            return;
        }
        let awaited = self.shared.calls.count_requests();
        self.serving.update(|state| {
            if let Some(queue) = state.overdue.first() {
                queue.push(state.schedule.replace_blocked(awaited));
            }
        });
    }

    /// Checks the progress of the handlers while a request or the last event waits behind them. If
    /// they are slow, the requests become overdue, and the last event is reported as read.
    fn check(&self) {
        if !self.serving.state.lock().is_checking {
            return;
        }
        let mut queue = self.queue.inner.lock();
        let is_stuck_at_end = self.serving.update(|state| {
            state.is_checking = queue.has_requests() || queue.is_closing();
            let Some(overdue) = state.overdue.first().filter(|_| state.is_checking) else {
                return false;
            };
            // A check counts only if the application has run since the last one. Otherwise a blocked
            // event loop or a garbage collection would change the order.
            let has_run = !state.is_yielding && !overdue.inner.lock().is_probed;
            let pace = if has_run { state.schedule.check(&mut queue) } else { Pace::Slow };
            // The next read of the overdue requests shows that the application has run.
            if pace != Pace::Quick {
                overdue.probe();
            }
            // The checks end when all requests have overtaken. `on_urgent` resumes them.
            state.is_checking = pace != Pace::Overtaken || queue.has_requests();
            !state.is_checking && queue.is_closing()
        });
        drop(queue);
        if is_stuck_at_end {
            // A node that leaves waits for responses only if the application reads.
            self.shared.note_read(self.id, 0, true);
        }
    }
}
