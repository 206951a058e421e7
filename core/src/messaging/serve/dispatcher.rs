//! [`Dispatcher`]: the rules of `serve` in all languages.
//!
//! Locks are taken in this order: the group's queue, the dispatcher, a queue of overdue requests.

use std::sync::Arc;
use std::time::Instant;

use tokio::sync::Notify;

use super::schedule::{CHECK_INTERVAL, Concurrency, Pace, Schedule};
use crate::api::error::{ErrorCode, Result};
use crate::api::event::GroupEvent;
use crate::events::Events;
use crate::events::queue::{Inner, Queue, Scheduler};
use crate::limits;
use crate::log::logged;
use crate::messaging::group::Group;
use crate::shared::Shared;
use crate::sync::Mutex;
use crate::system::executor::{EngineThread, Task};

/// Number of queued events from which an application whose handler does not return counts as hanging.
const HANGING_EVENTS: usize = 4096;

/// Hands out the events of a group, and takes the results of their handlers.
///
/// After [`begin`](Self::begin), a binding runs two loops. One reads the group's events in batches, calls their
/// handlers in order, and finally calls [`end`](Self::end). The other one starts a handler for each overdue
/// request. `serve` is over when that loop ends.
#[derive(Debug)]
pub struct Dispatcher<'group>(&'group Group);

/// What the dispatcher shares with the group's queue and with its timer.
pub(crate) struct Serving {
    state: Mutex<State>,
    changed: Notify,
}

struct State {
    schedule: Schedule,
    /// A queue for each call of `serve` that is not over. The first one gets the overdue requests.
    overdue: Vec<Arc<Queue<GroupEvent>>>,
    /// Number of loops over the group's events that have not ended.
    loops: usize,
    /// When `serve` is over even if handlers are still running.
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
        shared.check_home()?;
        // Not a task of the cluster, because the deadline also applies after that has closed.
        let thread = EngineThread::acquire()?;
        let serving = membership.serving.get_or_init(|| Arc::new(Serving::new(concurrency)));
        let overdue = Arc::new(overdue_queue(shared, *id));
        shared.leaving.note_served(*id);
        events.queue.inner.lock().scheduler = Some(Arc::clone(serving) as _);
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
        match self.0.reply(id, bytes) {
            Err(error) if error.code() != ErrorCode::Closed => return Err(error),
            _ => self.update(|state| state.schedule.finish(id)),
        }
        Ok(())
    }

    /// Counts a handler that has failed, and rejects its event, so that no member waits. Returns the line to log,
    /// to which the binding adds its stack trace for [`log_failure`](Self::log_failure).
    /// `id` is 0 and `origin` is empty if the event has none.
    #[must_use]
    pub fn fail(&self, kind: &str, origin: &str, id: u64, reason: &str) -> String {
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

    /// Rejects a request without counting a failure. Without a reason, the application has no handler for it.
    pub fn reject(&self, id: u64, reason: Option<&str>) {
        // If this fails, the sender's timeout applies.
        let _ = self.0.refuse(id, reason.unwrap_or("this program answers no requests"));
        self.update(|state| state.schedule.finish(id));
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

    /// Leaves the group. The handlers have 10 s for what still arrives.
    pub fn cancel(&self) {
        self.0.leave();
        self.update(State::set_deadline);
    }

    /// Reports that the loop over the events has ended, and leaves the group. The requests in progress have 10 s,
    /// unless the loop `has_failed` or the cluster has closed itself.
    pub fn end(&self, has_failed: bool) {
        // Nothing confirms later events, and work that a handler has started may still run.
        self.0.leave_unconfirmed(false);
        let shared = &self.0.shared;
        let has_failed = has_failed || shared.check_home().is_err() || shared.reason().is_some();
        self.update(|state| {
            state.loops = state.loops.saturating_sub(1);
            if has_failed {
                state.close();
            } else if state.loops == 0 {
                state.set_deadline();
            }
        });
    }

    fn update(&self, change: impl FnOnce(&mut State)) {
        if let Some(serving) = self.0.membership.serving.get()
            && self.0.shared.check_home().is_ok()
        {
            serving.update(change);
        }
    }
}

/// Creates a queue of overdue requests, which reports to the engine what the application has read.
fn overdue_queue(shared: &Arc<Shared>, id: u64) -> Queue<GroupEvent> {
    let shared = Arc::downgrade(shared);
    Queue::lossless(Some(Box::new(move |cost, _| {
        if let Some(shared) = shared.upgrade() {
            shared.note_read(id, cost, false);
        }
    })))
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
        for queue in self.overdue.drain(..) {
            queue.push([Arc::new(GroupEvent::Closed { error: None })]);
        }
    }

    const fn for_timer(&self) -> Alarms {
        let Self { is_checking, deadline, .. } = *self;
        Alarms { is_checking, deadline, is_over: self.overdue.is_empty() }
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
    fn new(concurrency: Concurrency) -> Self {
        let state = State {
            schedule: Schedule::new(concurrency, Instant::now()),
            overdue: Vec::new(),
            loops: 0,
            deadline: None,
            is_checking: false,
            is_yielding: false,
            has_timer: false,
        };
        Self { state: Mutex::new(state), changed: Notify::new() }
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
        while let Some(queue) = state.overdue.first()
            && let Some(request) = state.schedule.next_overdue()
        {
            queue.push([request]);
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

    fn on_urgent(&self) {
        self.update(|state| {
            if !std::mem::replace(&mut state.is_checking, true) {
                state.schedule.restart_checks();
            }
        });
    }

    /// Lets the loop over the overdue requests show that the application lives, because a handler
    /// can run for hours. With a large backlog, the application counts as hanging instead.
    fn on_probe(&self, queue: &Inner<GroupEvent>) {
        if queue.len() < HANGING_EVENTS && queue.cost() < limits::SUBSCRIPTION_BYTES {
            self.state.lock().overdue.iter().for_each(|queue| queue.probe());
        }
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
    /// Runs until all calls of `serve` are over, and ends them at the deadline. It polls only while
    /// the handlers need checks, and otherwise sleeps until the alarms change. `_thread` keeps the
    /// engine's thread running, even after the cluster has closed.
    async fn run(self, _thread: EngineThread) {
        loop {
            let Alarms { is_checking, deadline, is_over } = self.serving.update(|state| {
                if state.deadline.is_some_and(|deadline| deadline <= Instant::now()) {
                    state.close();
                }
                // Cleared under the same lock as the decision to return, so that a concurrent
                // `begin` either keeps this timer running or starts a new one.
                state.has_timer = !state.overdue.is_empty();
                state.for_timer()
            });
            if is_over {
                return;
            } else if is_checking {
                tokio::time::sleep(CHECK_INTERVAL).await;
                self.check();
            } else if let Some(deadline) = deadline {
                let changed = self.serving.changed.notified();
                let _expired = tokio::time::timeout_at(deadline.into(), changed).await;
            } else {
                self.serving.changed.notified().await;
            }
        }
    }

    /// Checks the progress of the handlers while a request or the last event waits behind them. If
    /// they are slow, the requests become overdue, and the last event is reported as read.
    fn check(&self) {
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
