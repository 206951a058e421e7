//! Leadership callbacks. Each pair of callbacks has a thread that waits for tenures and for their
//! ends.

use std::fmt;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::thread::{self, ThreadId};
use std::time::{Duration, Instant};

use seafoam_proto::unstable::HoldKey;

use crate::events::callbacks::{is_this_callback_thread, spawn_for_callbacks};
use crate::log::logged;
use crate::shared::Shared;
use crate::shared::dispatch::Work;
use crate::shared::holders::WorkEvent;
use crate::shared::pending::Pending;
use crate::sync::{Condvar, Mutex};
use crate::system::fork::Home;
use crate::{Error, ErrorCode, Lease, Result, limits};

type Elected = Box<dyn FnMut(&Lease) + Send>;
type Lost = Box<dyn FnMut(u64) + Send>;

/// Interval at which closing checks whether the last callback has returned.
const POLL_INTERVAL: Duration = Duration::from_millis(1);

/// Delay before a thread waits again after too many calls were waiting.
const BUSY_PAUSE: Duration = Duration::from_millis(20);

/// All pairs of callbacks of one cluster.
#[derive(Default)]
pub(crate) struct LeadershipCallbacks {
    all: Mutex<Vec<Arc<Pair>>>,
}

/// State that the thread of one pair shares with the handle of the pair.
struct Pair {
    key: HoldKey,
    home: Home,
    state: Mutex<State>,
    changed: Condvar,
}

#[derive(Default)]
struct State {
    /// Whether the pair was removed. No callback starts after that.
    stopped: bool,
    /// Whether a result may have arrived.
    woken: bool,
    /// Whether the thread has ended and dropped the callbacks.
    ended: bool,
    thread: Option<ThreadId>,
}

/// Keeps a pair of leadership callbacks installed until it is dropped.
///
/// Removal waits up to 1 s for a running callback, unless that callback itself removes the pair. No
/// callback starts afterwards. The node does not give up the lead.
#[must_use = "dropping the handle removes the callbacks"]
pub struct LeadershipHandle {
    pair: Arc<Pair>,
    /// False after [`detach`](Self::detach).
    removes: bool,
}

impl LeadershipCallbacks {
    /// Installs a pair of callbacks, and starts its thread.
    pub(crate) fn add(
        &self,
        shared: &Arc<Shared>,
        key: HoldKey,
        elected: Elected,
        lost: Lost,
    ) -> Result<LeadershipHandle> {
        let mut all = self.all.lock();
        all.retain(|pair| !pair.state.lock().ended);
        let most = limits::LEADERSHIP_CALLBACKS;
        if all.len() >= most {
            let text =
                format!("{most} pairs of leadership callbacks are installed, which is the limit");
            return Err(Error::busy(text));
        }
        let pair = Arc::new(Pair {
            key,
            home: Home::here(),
            state: Mutex::default(),
            changed: Condvar::new(),
        });
        let (thread_pair, shared) = (Arc::clone(&pair), Arc::clone(shared));
        spawn_for_callbacks("seafoam-leads", move || thread_pair.run(&shared, elected, lost))?;
        all.push(Arc::clone(&pair));
        Ok(LeadershipHandle { pair, removes: true })
    }

    /// Waits, after the cluster has closed, until all threads have ended, at most for
    /// [`limits::CALLBACK_WAIT`]. No callback starts afterwards.
    pub(crate) async fn join(&self) {
        let all = self.all.lock().clone(); // the list itself is still needed for `is_own_thread`
        let deadline = Instant::now() + limits::CALLBACK_WAIT;
        while Instant::now() < deadline && all.iter().any(|pair| !pair.state.lock().ended) {
            tokio::time::sleep(POLL_INTERVAL).await;
        }
        all.iter().for_each(|pair| pair.stop());
    }

    /// Returns whether the current thread runs one of the callbacks.
    pub(crate) fn is_own_thread(&self) -> bool {
        self.all.lock().iter().any(|pair| is_this_callback_thread(pair.state.lock().thread))
    }
}

impl Pair {
    fn run(self: Arc<Self>, shared: &Arc<Shared>, elected: Elected, lost: Lost) {
        shared.log.mark(|| self.call_in_turn(shared, elected, lost));
    }

    /// Calls `elected` and `lost` alternately, until the pair is removed or the cluster closes.
    fn call_in_turn(self: Arc<Self>, shared: &Arc<Shared>, mut elected: Elected, mut lost: Lost) {
        self.state.lock().thread = Some(thread::current().id());
        let mut after = 0;
        while !self.state.lock().stopped
            && let Some(next) = self.wait(|| shared.elected(&self.key, after))
        {
            let lease = match next {
                Ok(lease) => lease,
                Err(error) if error.code() == ErrorCode::Closed => break,
                Err(error) => {
                    logged!(Error, "leadership callbacks have ended: {error}");
                    break;
                }
            };
            after = lease.term;
            shared.dispatch(&Work::Hold(self.key.clone(), after), None, || {
                let is_called = self.call("elected", || elected(&lease));
                if !is_called && matches!(self.key, HoldKey::Job(_)) {
                    // The application does not know that it leads, so the job must move on.
                    drop(shared.step_down(&self.key, after));
                }
                if self.wait(|| shared.deposed(&self.key, after)).is_some() {
                    self.call("lost", || lost(after));
                }
            });
            shared.note_work(&self.key, after, WorkEvent::OneReturned);
        }
        // Drop the callbacks before `ended` is set, because they can contain values of the application.
        if catch_unwind(AssertUnwindSafe(move || drop((elected, lost)))).is_err() {
            logged!(Error, "a value captured by a callback panicked when it was dropped");
        }
        let mut state = self.state.lock();
        state.ended = true;
        state.thread = None;
        self.changed.notify_all();
    }

    /// Waits for the result of `start`, and starts it again if it fails because too many calls are
    /// waiting. Returns `None` if the pair was removed meanwhile.
    fn wait<T>(self: &Arc<Self>, start: impl Fn() -> Pending<T>) -> Option<Result<T>> {
        loop {
            match self.result(&start())? {
                Err(error) if error.code() == ErrorCode::Busy => thread::sleep(BUSY_PAUSE),
                result => return Some(result),
            }
        }
    }

    /// Waits for a result. Returns `None` if the pair was removed meanwhile.
    fn result<T>(self: &Arc<Self>, pending: &Pending<T>) -> Option<Result<T>> {
        let pair = Arc::clone(self);
        pending.set_wake(Box::new(move || {
            pair.state.lock().woken = true;
            pair.changed.notify_all();
        }));
        let mut state = self.state.lock();
        loop {
            if state.stopped {
                return None;
            }
            if std::mem::take(&mut state.woken) {
                drop(state);
                if let Some(result) = pending.try_take() {
                    return Some(result);
                }
                state = self.state.lock();
            } else {
                let deadline = Instant::now() + limits::WAIT;
                (state, _) =
                    seafoam_os::without_signals(|| self.changed.wait_until(state, deadline));
            }
        }
    }

    /// Runs a callback. Returns false, without running it, if the pair was removed.
    fn call(&self, name: &str, call: impl FnOnce()) -> bool {
        if self.state.lock().stopped {
            return false;
        }
        if catch_unwind(AssertUnwindSafe(call)).is_err() {
            logged!(Error, "the leadership callback `{name}` panicked; it stays installed");
        }
        true
    }

    fn stop(&self) {
        self.state.lock().stopped = true;
        self.changed.notify_all();
    }
}

impl LeadershipHandle {
    /// Removes both callbacks.
    pub fn remove(self) {
        drop(self);
    }

    /// Keeps the callbacks installed until the cluster closes.
    pub fn detach(mut self) {
        self.removes = false;
    }
}

impl Drop for LeadershipHandle {
    fn drop(&mut self) {
        if !self.removes || !self.pair.home.is_here() {
            return;
        }
        self.pair.stop();
        let deadline = Instant::now() + limits::CALLBACK_WAIT;
        let mut state = self.pair.state.lock();
        // A callback that removes its own pair must not wait for itself.
        while !state.ended && !is_this_callback_thread(state.thread) {
            let timed_out;
            (state, timed_out) = self.pair.changed.wait_until(state, deadline);
            if timed_out {
                return;
            }
        }
    }
}

impl fmt::Debug for LeadershipHandle {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("LeadershipHandle").finish_non_exhaustive()
    }
}
