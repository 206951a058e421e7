//! The lock of a job in the arbiter's store.

use std::sync::Arc;
use std::time::Duration;

use crate::coordination::arbiter::jobs::Interest;
use crate::coordination::tasks::{RunId, RunStatus, TaskIo, Tasks};
use crate::time::Time;

/// A lock that this node has acquired.
#[derive(Clone, Copy)]
pub(super) struct HeldLock {
    pub(super) token: u64,
    pub(super) since: Time,
    pub(super) until: Time,
}

#[derive(Default)]
pub(super) struct JobLock {
    call: Option<RunId>,
    pub(super) held: Option<HeldLock>,
    /// A call that [`update`](Self::update) has yet to end.
    pub(super) released: Option<RunId>,
    /// When the call began.
    began: Time,
    /// Earliest time of the next call.
    retry_at: Time,
}

impl JobLock {
    /// Returns the end of the lock's lease, or zero if this node does not hold the lock.
    pub(super) fn until(&self) -> Time {
        self.held.map_or(Time::ZERO, |held| held.until)
    }

    /// Returns for how long this node has been waiting for the lock.
    pub(super) const fn waited(&self, now: Time) -> Duration {
        if self.call.is_some() && self.held.is_none() {
            now.since(self.began)
        } else {
            Duration::ZERO
        }
    }

    /// Gives up the lock or the place in its queue. Returns whether an update must follow.
    pub(super) fn release(&mut self) -> bool {
        self.held = None;
        self.released = self.call.take().or(self.released);
        self.released.is_some()
    }

    /// Ends a call that cannot lead to a tenure, and delays the next one.
    pub(super) fn retry_later(&mut self, tasks: &mut Tasks, io: &mut TaskIo<'_>) {
        self.retry_at = io.now + io.ctx.lease() / 5;
        self.release();
        self.end_released(tasks, io);
    }

    /// Ends the call that `release` has given up.
    fn end_released(&mut self, tasks: &mut Tasks, io: &mut TaskIo<'_>) {
        if let Some(id) = self.released.take() {
            tasks.remove(io, id);
        }
    }

    /// Begins, follows or ends the call for the lock. A new call asks for at least `least_token`.
    pub(super) fn update(
        &mut self,
        tasks: &mut Tasks,
        io: &mut TaskIo<'_>,
        job: &str,
        is_wanted: bool,
        least_token: u64,
    ) {
        if !is_wanted {
            self.release();
        }
        self.end_released(tasks, io);
        if is_wanted && self.call.is_none() && io.now >= self.retry_at {
            self.began = io.now;
            // A node with too many calls retries at the next update.
            self.call = tasks.begin_job(io, job, least_token).ok();
        }
        let Some(id) = self.call else { return };
        match tasks.last_status(id) {
            RunStatus::Offered => {
                let grant = tasks.start(io, id, Arc::default());
                self.held = grant.map(|grant| HeldLock {
                    token: grant.token,
                    since: io.now,
                    until: io.now,
                });
            }
            RunStatus::Over(_) => self.retry_later(tasks, io),
            RunStatus::Waiting
            | RunStatus::Running
            | RunStatus::Extending
            | RunStatus::Lost
            | RunStatus::Ending => {}
        }
        if let Some(held) = &mut self.held {
            held.until = tasks.held_until(id);
        }
    }

    /// Returns what this lock needs from the arbiter's record `leader`.
    pub(super) const fn interest(&self) -> Interest {
        match (self.held, self.call) {
            (Some(held), _) => Interest::Holding(held.since),
            (None, Some(_)) => Interest::Locking,
            (None, None) => Interest::None,
        }
    }
}
