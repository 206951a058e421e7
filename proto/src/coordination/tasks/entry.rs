//! The values of the registers of tasks and locks.

use std::sync::Arc;
use std::time::Duration;

use super::undecided::Undecided;
use crate::api::task::{RunOutcome, RunRecord, TaskRecord};
use crate::context::Context;
use crate::coordination::node_of;

/// Limits of the names in an entry, which must fit into the smallest datagram.
pub(crate) const MEMBER_BYTES: usize = 47;
pub(crate) const HOST_BYTES: usize = 40;
pub(crate) const LOCK_NAME_BYTES: usize = 100;
/// Number of waiters that the entry of a lock lists. The others enter when a place is free, with their rank.
pub(crate) const WAITERS: usize = 8;
/// Number of waiting occurrences that the entry of a task lists. Later ones enter when a place is free.
pub(crate) const WAITING_OCCURRENCES: usize = 4;
/// Time for which a free lock or task is kept for the first waiter, which reads it at least once per second.
pub(crate) const TURN: Duration = Duration::from_secs(3);

/// What the hold time of a lock means. The numbers are stored.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(crate) enum LockState {
    /// The register is empty, or version 0.2.0 has stored it.
    #[default]
    Unknown = 0,
    Free = 1,
    /// The holder renews it.
    Leased = 2,
    /// The lease has expired, and the holder has its reprieve.
    Overdue = 3,
    /// It is the maximum hold time.
    Timed = 4,
    /// The work has ended, and the minimum hold time remains.
    Released = 5,
    /// The holder is the first waiter, which has yet to acquire the lock.
    Promised = 6,
    /// An operator has released the lock, and the holder must stop.
    Revoked = 7,
}

impl LockState {
    /// Returns whether the holder renews its hold.
    pub(crate) const fn has_lease(self) -> bool {
        matches!(self, Self::Leased | Self::Overdue)
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Waiter {
    pub(crate) caller: u64,
    /// The token of the first hold for which it has waited. Tokens order the waiters without any clock.
    pub(crate) rank: u64,
}

#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct LockEntry {
    /// The call that holds the lock or held it last. Its lower half is the short id of its node.
    pub(crate) holder: u64,
    pub(crate) token: u64,
    pub(crate) member: Arc<str>,
    pub(crate) state: LockState,
    pub(crate) name: Arc<str>,
    /// By the holder's wall clock, or 0 if it is unknown.
    pub(crate) acquired_millis: u64,
    /// Time within which the holder reads the register again and stops its work.
    pub(crate) lease: Duration,
    /// Sorted by rank, and then by arrival.
    pub(crate) waiters: Vec<Waiter>,
}

impl LockEntry {
    pub(crate) fn enqueue(&mut self, waiter: Waiter) {
        if self.waiters.iter().all(|other| other.caller != waiter.caller) {
            let place = self.waiters.partition_point(|other| other.rank <= waiter.rank);
            self.waiters.insert(place, waiter);
            self.waiters.truncate(WAITERS);
        }
    }

    pub(crate) fn dequeue(&mut self, caller: u64) {
        self.waiters.retain(|waiter| waiter.caller != caller);
    }
}

/// One attempt to run an occurrence.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Attempt {
    pub(crate) scheduled: u64,
    pub(crate) number: u32,
    /// Whether it is outside of the schedule, and leaves all scheduled times undecided.
    pub(crate) is_extra: bool,
}

#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct TaskEntry {
    /// The call of `reserved`, or else of the last run.
    pub(crate) holder: u64,
    pub(crate) token: u64,
    /// An attempt that the holder may have started, but can still withdraw.
    pub(crate) reserved: Option<Attempt>,
    pub(crate) undecided: Undecided,
    /// Its name is empty if an operator has removed it.
    pub(crate) record: TaskRecord,
    /// Whether the lease has expired, and the holder has its reprieve.
    pub(crate) is_overdue: bool,
    /// The last call whose reservation of a first attempt has expired, unless that attempt was retried.
    pub(crate) unconfirmed: Option<u64>,
    /// The sorted scheduled times of the occurrences that demand their turn. They only determine the order.
    pub(crate) waiting: Vec<u64>,
}

impl TaskEntry {
    pub(crate) fn outcome(&self) -> Option<RunOutcome> {
        self.record.last_run.as_ref().map(|run| run.outcome)
    }

    /// Returns whether the hold time is a lease, and not the delay of a retry or the turn of a waiter.
    pub(crate) fn has_lease(&self) -> bool {
        self.reserved.is_some() || self.outcome() == Some(RunOutcome::Running)
    }

    /// Gives the register to a caller for an attempt that it has yet to start.
    pub(crate) fn reserve(&mut self, caller: u64, token: u64, attempt: Attempt) {
        match self.outcome() {
            Some(RunOutcome::Running) => self.end(RunOutcome::Overlapped, None),
            // A retry has taken over, so the caller of the expired reservation may no longer start.
            Some(RunOutcome::Lost) if attempt.number > 1 => self.unconfirmed = None,
            Some(_) | None => {}
        }
        (self.holder, self.token) = (caller, token);
        (self.reserved, self.is_overdue) = (Some(attempt), false);
        // Earlier occurrences have not taken their turn, so their calls may be gone. Those that
        // still wait enter again.
        self.waiting.retain(|scheduled| *scheduled > attempt.scheduled);
    }

    /// Lists an occurrence as waiting, or removes it. Returns whether that changes the stored value.
    pub(crate) fn set_waiting(&mut self, scheduled: u64, is_waiting: bool) -> bool {
        let before = self.encode();
        match (self.waiting.binary_search(&scheduled), is_waiting) {
            (Err(place), true) => self.waiting.insert(place, scheduled),
            (Ok(place), false) => {
                self.waiting.remove(place);
            }
            (Ok(_), true) | (Err(_), false) => return false,
        }
        self.waiting.truncate(WAITING_OCCURRENCES);
        // The occurrence may not have fitted into the list, or into the encoded value.
        self.encode() != before
    }

    /// Turns the reservation into the last run.
    pub(crate) fn confirm(&mut self, started_millis: u64, member: Arc<str>, host: Arc<str>) {
        let Some(Attempt { scheduled, number, is_extra }) = self.reserved.take() else { return };
        if !is_extra {
            self.undecided.remove(scheduled);
        }
        self.record.last_run = Some(RunRecord {
            outcome: RunOutcome::Running,
            scheduled_millis: scheduled,
            started_millis,
            duration_millis: None,
            attempt: number,
            member: cut(member, MEMBER_BYTES),
            host: cut(host, HOST_BYTES),
        });
    }

    /// Records the end of the last run.
    pub(crate) fn end(&mut self, outcome: RunOutcome, duration_millis: Option<u64>) {
        let Some(run) = &mut self.record.last_run else { return };
        (run.outcome, run.duration_millis) = (outcome, duration_millis);
        match outcome {
            RunOutcome::Done => self.record.last_success_millis = Some(run.scheduled_millis),
            RunOutcome::Failed | RunOutcome::Lost => {
                self.record.last_failure_millis = Some(run.scheduled_millis);
            }
            RunOutcome::Running | RunOutcome::Overlapped => {}
        }
    }

    /// Records that the hold has expired. A reservation counts as a run, because its function may have
    /// been called.
    pub(crate) fn expire(&mut self, ctx: &Context) {
        if let Some(attempt) = self.reserved {
            // If the function was not called, its caller may still start the first attempt.
            self.unconfirmed = (attempt.number == 1).then_some(self.holder);
            self.confirm(
                attempt.scheduled,
                ctx.members.name_of(node_of(self.holder)),
                Arc::default(),
            );
        }
        if self.outcome() == Some(RunOutcome::Running) {
            self.end(RunOutcome::Lost, None);
        }
    }

    pub(crate) fn miss(&mut self, attempt: Attempt) {
        if !attempt.is_extra {
            self.undecided.remove(attempt.scheduled);
        }
        // An operation can be applied to its own result, which must not count the miss twice.
        if self.record.last_missed_millis.replace(attempt.scheduled) != Some(attempt.scheduled) {
            self.record.missed = self.record.missed.saturating_add(1);
        }
    }
}

/// Returns how the records of holds name a node to operators.
pub(crate) fn label_of(name: Arc<str>, host: Option<&str>) -> Arc<str> {
    host.map(|host| format!("{name}@{host}").into()).unwrap_or(name)
}

/// Shortens a text to at most `most_bytes`, at a character boundary.
pub(crate) fn cut(text: Arc<str>, most_bytes: usize) -> Arc<str> {
    if text.len() <= most_bytes {
        return text;
    }
    let shorter = (0..=most_bytes).rev().find_map(|end| text.get(..end));
    shorter.map(Arc::from).unwrap_or(text)
}
