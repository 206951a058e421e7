//! Tasks and locks, and the requests of operators about them.

use std::time::Duration;

use crate::api::error::Result;
use crate::api::task::{LockOptions, LockRecord, TaskOptions, TaskRecord};
use crate::coordination::tasks::registers::{Inspection, Listed};
use crate::coordination::tasks::{Grant, RunId, RunStatus};
use crate::engine::Engine;
use crate::ids::Ticket;
use crate::limits;
use crate::time::Time;

impl Engine {
    /// Starts a call for one occurrence of a task, or for an extra run without `scheduled_millis`. The call
    /// exists until [`remove_run`](Self::remove_run).
    ///
    /// # Errors
    /// `not_valid` without a store or voters; `invalid_config`; `busy` if too many calls are open; `closed` if this
    /// node leaves.
    pub fn begin_task(
        &mut self,
        now: Time,
        name: &str,
        scheduled_millis: Option<u64>,
        options: TaskOptions,
    ) -> Result<RunId> {
        self.coordination.check_decider(&self.membership.ctx, "a task")?;
        self.with_tasks(now, |tasks, io| tasks.begin_task(io, name, scheduled_millis, options))
    }

    /// Starts a call for a lock, as [`begin_task`](Self::begin_task) does for a task.
    pub fn begin_lock(&mut self, now: Time, name: &str, options: LockOptions) -> Result<RunId> {
        self.coordination.check_decider(&self.membership.ctx, "a lock")?;
        self.with_tasks(now, |tasks, io| tasks.begin_lock(io, name, options, None))
    }

    /// Starts a call that waits for a lock, for at most `wait` if that is given. With zero, it makes one attempt
    /// within the timeout of `options`.
    pub fn begin_waiting_lock(
        &mut self,
        now: Time,
        name: &str,
        options: LockOptions,
        wait: Option<Duration>,
    ) -> Result<RunId> {
        let wait = wait.unwrap_or(limits::WAIT);
        self.coordination.check_decider(&self.membership.ctx, "a lock")?;
        self.with_tasks(now, |tasks, io| tasks.begin_lock(io, name, options, Some(wait)))
    }

    /// Returns the state of a call of a task or lock.
    pub fn run_status(&mut self, now: Time, id: RunId) -> RunStatus {
        self.with_tasks(now, |tasks, io| tasks.status(io, id))
    }

    /// Returns whether a run or lock has excluded all others until now, even if a shutdown has told it to stop.
    pub fn is_run_exclusive(&mut self, now: Time, id: RunId) -> bool {
        self.with_tasks(now, |tasks, io| tasks.is_exclusive(io, id))
    }

    /// Notes that the work of a run or lock has asked for a shutdown. When that shutdown tells other work to stop, this
    /// work gets the work timeout to end by itself.
    pub fn spare_run(&mut self, id: RunId) {
        self.coordination.tasks.spare(id);
    }

    /// Returns whether a call of a task has stored its occurrence as missed.
    pub fn has_recorded_miss(&self, id: RunId) -> bool {
        self.coordination.tasks.has_recorded_miss(id)
    }

    /// Returns for how long a run or lock is held without a renewal.
    pub fn run_remaining(&self, now: Time, id: RunId) -> Duration {
        self.coordination.tasks.held_until(id).since(now)
    }

    /// Changes for how long a lock is held at least and at most.
    pub fn extend_lock(
        &mut self,
        now: Time,
        id: RunId,
        at_least: Duration,
        at_most: Duration,
    ) -> Result<()> {
        self.with_tasks(now, |tasks, io| tasks.extend(io, id, at_least, at_most))
    }

    /// Takes the run that a call offers. Returns `None` if it offers none at this instant.
    pub fn start_run(&mut self, now: Time, id: RunId) -> Option<Grant> {
        self.coordination.start_run(&mut self.membership, now, id)
    }

    /// Records that a run is done or has failed, or releases a lock.
    pub fn end_run(&mut self, now: Time, id: RunId, failure: Option<&str>) {
        self.with_tasks(now, |tasks, io| tasks.end(io, id, failure));
    }

    /// Returns whether a driver that stops should wait for the record of a release. The lock would
    /// otherwise stay held until it expires.
    pub fn is_releasing(&self, now: Time) -> bool {
        self.coordination.tasks.is_releasing(now)
    }

    /// Ends a call for good. A run in progress has failed.
    pub fn remove_run(&mut self, now: Time, id: RunId) {
        self.with_tasks(now, |tasks, io| tasks.remove(io, id));
    }

    /// Makes a call seek no further run. A run in progress continues.
    pub fn cancel_run(&mut self, now: Time, id: RunId) {
        self.with_tasks(now, |tasks, io| tasks.cancel(io, id));
    }

    /// Removes a call as [`remove_run`](Self::remove_run) does, but lets its present hold continue.
    pub fn detach_run(&mut self, now: Time, id: RunId) {
        self.with_tasks(now, |tasks, io| tasks.detach(io, id));
    }

    /// Requests the list of tasks. [`Notice::Found`](crate::Notice::Found) has it.
    ///
    /// # Errors
    /// `not_valid` without a store or voters; `busy` if too many such requests are open.
    pub fn list_tasks(&mut self, now: Time, ticket: u64) -> Result<()> {
        self.coordination.inspect(
            &mut self.membership.ctx,
            now,
            Ticket(ticket),
            Inspection::List(Listed::Tasks),
        )
    }

    /// Requests the list of held locks, as [`list_tasks`](Self::list_tasks) does.
    pub fn list_locks(&mut self, now: Time, ticket: u64) -> Result<()> {
        self.coordination.inspect(
            &mut self.membership.ctx,
            now,
            Ticket(ticket),
            Inspection::List(Listed::Locks),
        )
    }

    /// Takes a lock from its holder. The result is [`Finding::Released`].
    pub fn release_lock(&mut self, now: Time, name: &str, ticket: u64) -> Result<()> {
        self.coordination.check_decider(&self.membership.ctx, "a lock")?;
        self.with_tasks(now, |tasks, io| tasks.release_lock(io, name, Ticket(ticket)))
    }

    /// Removes the record of a task. The result is [`Finding::Removed`], or `busy` while the task runs.
    pub fn remove_task(&mut self, now: Time, name: &str, ticket: u64) -> Result<()> {
        self.coordination.check_decider(&self.membership.ctx, "a task")?;
        self.with_tasks(now, |tasks, io| tasks.remove_task(io, name, Ticket(ticket)))
    }

    /// Looks up a claim, and frees its name if `releases` is set. [`Notice::Found`](crate::Notice::Found) has the
    /// result.
    pub fn inspect_claim(
        &mut self,
        now: Time,
        name: &str,
        releases: bool,
        ticket: u64,
    ) -> Result<()> {
        self.coordination.inspect_claim(&mut self.membership.ctx, now, name, releases, ticket)
    }

    /// Returns the tasks that this node stores, without asking any other. It stores none with an arbiter.
    pub fn kept_tasks(&self, now: Time) -> Vec<TaskRecord> {
        self.coordination.claims.kept_registers(now).tasks(&self.membership.ctx)
    }

    /// Returns the held locks that this node stores, as [`kept_tasks`](Self::kept_tasks) does.
    pub fn kept_locks(&self, now: Time) -> Vec<LockRecord> {
        self.coordination.claims.kept_registers(now).locks(&self.membership.ctx)
    }
}
