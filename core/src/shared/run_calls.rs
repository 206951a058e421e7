//! The calls that wait for a task or lock, and the work under their leases.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::api::error::{Error, ErrorCode, Result};
use crate::limits;
use crate::log::logged;
use crate::pending::Promise;
use crate::sync::Mutex;
use crate::thread_mark::ThreadMark;
use seafoam_proto::unstable::{EngineExt, RunId, RunStatus};
use seafoam_proto::{Engine, Time};

/// What a caller waits for.
#[derive(Clone, Copy)]
pub(crate) enum Until {
    /// A run is offered, which gives true, or the call is over.
    Decided,
    /// The present run is no longer held.
    Lost,
    /// The end of the run is recorded.
    Ended,
    /// The new hold times of a lock are recorded, which gives true, or it is lost.
    Extended,
}

impl Until {
    pub(crate) fn result(self, status: &RunStatus) -> Option<Result<bool>> {
        match (self, status) {
            (Self::Decided, RunStatus::Offered) => Some(Ok(true)),
            (Self::Decided, RunStatus::Over(result)) => Some(result.clone().map(|_| false)),
            (Self::Decided, _) => None,
            (Self::Lost, _) if status.is_held() => None,
            (Self::Ended, RunStatus::Ending) | (Self::Extended, RunStatus::Extending) => None,
            (Self::Extended, _) => Some(Ok(status.is_held())),
            (Self::Lost | Self::Ended, _) => Some(Ok(true)),
        }
    }

    fn result_after(self, closed: &Error) -> Result<bool> {
        if matches!(self, Self::Decided | Self::Extended) { Err(closed.clone()) } else { Ok(true) }
    }
}

/// Results to deliver after the engine's lock is released.
pub(super) type Decided = Vec<(Promise<bool>, Result<bool>)>;

/// Its lock is taken after that of the engine.
#[derive(Default)]
pub(crate) struct RunCalls(Mutex<State>);

#[derive(Default)]
struct State {
    waiting: BTreeMap<RunId, Vec<(Until, Promise<bool>)>>,
    /// The thread that has started each run in progress.
    threads: BTreeMap<RunId, ThreadMark>,
    /// The time at which a leave stops waiting for them.
    deadline: Option<Time>,
    closed: Option<Error>,
}

impl RunCalls {
    /// Returns the results that the changes of the engine determine.
    pub(super) fn collect(&self, engine: &mut Engine, now: Time) -> Decided {
        let mut decided = Vec::new();
        while let Some(id) = engine.poll_run_change() {
            let (status, mut state) = (engine.run_status(now, id), self.0.lock());
            if !engine.is_run_working(id) {
                state.threads.remove(&id);
            }
            for (until, promise) in state.waiting.remove(&id).unwrap_or_default() {
                match until.result(&status) {
                    Some(result) => decided.push((promise, result)),
                    None => state.waiting.entry(id).or_default().push((until, promise)),
                }
            }
        }
        decided
    }

    /// Notes that the calling thread has started a run. Call this under the engine's lock.
    pub(crate) fn note_start(&self, id: RunId) {
        self.0.lock().threads.insert(id, ThreadMark::current());
    }

    /// Gives the runs in progress `timeout` to end; zero means no limit.
    pub(super) fn leave(&self, now: Time, timeout: Duration) {
        self.0.lock().deadline = (!timeout.is_zero()).then_some(now + timeout);
    }

    /// Returns whether a leave must wait for runs, other than those of the `callers`, which block in it.
    pub(super) fn is_working(&self, now: Time, callers: &[ThreadMark]) -> bool {
        let mut state = self.0.lock();
        let count = state.threads.values().filter(|thread| thread.can_work(callers)).count();
        let is_late = count > 0 && state.deadline.is_some_and(|deadline| deadline <= now);
        if is_late {
            state.threads.clear();
            logged!(
                Warn,
                "this node leaves although {count} of its tasks and locks have not ended within \
                 work_timeout_millis: they are lost, and another node can begin"
            );
        }
        count > 0 && !is_late
    }

    pub(super) fn note_all_returned(&self) {
        self.0.lock().threads.clear();
    }

    pub(super) fn close(&self, reason: &Error) {
        let mut state = self.0.lock();
        state.closed = Some(reason.clone());
        let waiting = std::mem::take(&mut state.waiting);
        drop(state);
        for (until, promise) in waiting.into_values().flatten() {
            promise.deliver(until.result_after(reason));
        }
    }

    /// Adds a waiting call. Returns it with its result if it cannot wait.
    pub(crate) fn add(
        &self,
        id: RunId,
        until: Until,
        promise: Promise<bool>,
    ) -> Option<(Promise<bool>, Result<bool>)> {
        let mut state = self.0.lock();
        if let Some(reason) = &state.closed {
            return Some((promise, until.result_after(reason)));
        }
        let waiting = state.waiting.entry(id).or_default();
        waiting.retain(|(_, promise)| !promise.is_abandoned());
        if waiting.len() >= limits::TENURE_WAITERS {
            let text = format!("{} calls wait for this run, which is the limit", waiting.len());
            return Some((promise, Err(Error::new(ErrorCode::Busy, text))));
        }
        waiting.push((until, promise));
        None
    }
}
