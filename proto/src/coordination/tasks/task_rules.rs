//! How callers and operators change the register of a task.
//!
//! An occurrence that has waited for long *demands its turn*: it writes its scheduled time into the
//! entry. While any is listed, the end of a run holds the register for a [`TURN`], in which no
//! occurrence starts that is later than the first listed one, unless its grace period is nearly
//! over. After a failure, the delay of the retry replaces the turn. The list determines only the
//! order: if it is lost, the waiters enter again.

use std::sync::Arc;
use std::time::Duration;

use super::entry::{Attempt, TURN, TaskEntry};
use super::operation::{Applied, Found, Grant, Step, Verdict, is_node_healthy};
use crate::api::task::{Overlap, RunOutcome, RunRecord, TaskOptions, TaskRecord};
use crate::context::Context;
use crate::coordination::register::{Content, LINGER};
use crate::limits;

/// Bounds of the time between a failure and its retry. It doubles with each attempt.
const FIRST_RETRY_DELAY: Duration = Duration::from_secs(1);
const LONGEST_RETRY_DELAY: Duration = Duration::from_secs(60);
/// Time that a retry adds to the reprieve of a healthy member, which may have succeeded. Its request or login can take
/// that long even with a short lease.
const RETRY_REPRIEVE: Duration = Duration::from_secs(10);

/// What the caller of an occurrence wants.
#[derive(Clone, Debug)]
pub(crate) struct TaskRequest {
    pub(super) caller: u64,
    pub(super) name: Arc<str>,
    pub(super) first: Attempt,
    pub(super) options: TaskOptions,
    pub(super) lease: Duration,
    /// Number of the last attempt that the call has started, or 0.
    pub(super) last_attempt: u32,
    /// Whether this occurrence demands its turn. Later occurrences must then wait for it.
    pub(super) demands_turn: bool,
    /// Whether its grace period is nearly over.
    pub(super) is_last_chance: bool,
}

impl TaskRequest {
    /// Applies one step of this caller to the entry of the task.
    pub(super) fn apply(
        &self,
        ctx: &Context,
        found: Found<'_>,
        step: &Step,
        mut entry: TaskEntry,
    ) -> Applied {
        entry.record.name = Arc::clone(&self.name);
        if let Some(start) = step.start() {
            // The store has lost the grant, so the holder writes it again during the recovery.
            if found.has_lost(start, entry.token) {
                let attempt = Attempt { number: start.grant.attempt, ..self.first };
                entry.expire(ctx);
                entry.reserve(self.caller, start.grant.token, attempt);
            }
            if entry.holder == self.caller {
                entry.confirm(start.wall_millis, ctx.name(), Arc::clone(&start.host));
                entry.is_overdue = false;
            }
        }
        let is_own = entry.holder == self.caller;
        let (held, verdict) = match step {
            Step::Acquire | Step::Withdraw { .. } => self.seek(ctx, found, step, &mut entry),
            Step::Renew(start) if is_own => {
                entry.end(RunOutcome::Running, None); // an observer may have taken it for lost
                (Some(self.lease), Verdict::Held { grant: start.grant, held: self.lease })
            }
            Step::Yield(_, time_to_stop) if is_own => (Some(*time_to_stop), Verdict::Over(None)),
            Step::End(start, at, outcome) if is_own => {
                entry.end(*outcome, Some(at.since(start.at).as_millis() as u64));
                let delay = self.retriable_run(&entry).map(|run| retry_delay(run.attempt));
                let turn = if entry.waiting.is_empty() { Duration::ZERO } else { TURN };
                (Some(delay.unwrap_or(turn)), Verdict::Over(None))
            }
            // Another call has taken the register since, so its hold and its run must stay as they
            // are.
            Step::End(.., outcome) => {
                note_earlier_end(&mut entry.record, self.first.scheduled, *outcome);
                (Some(found.content.held), Verdict::Over(None))
            }
            Step::Renew(_) | Step::Verify(..) | Step::Yield(..) => (None, Verdict::Over(None)),
        };
        let content = |held| Content { value: entry.encode(), held, kept: limits::TASK_REMEMBER };
        (held.map(content), verdict)
    }

    /// Acquires or withdraws. Returns the new hold time if anything changes.
    fn seek(
        &self,
        ctx: &Context,
        mut found: Found<'_>,
        step: &Step,
        entry: &mut TaskEntry,
    ) -> (Option<Duration>, Verdict) {
        // A healthy holder may still be logging in to the store to record its success. An early
        // retry would repeat that run.
        if self.options.retries > 0 && found.store.is_some() && is_node_healthy(ctx, entry.holder) {
            found.holder_delay = found.holder_delay.max(RETRY_REPRIEVE);
        }
        // The caller's own reservation is undone first: it withdraws, or has missed the response.
        let was_reserved = entry.holder == self.caller && entry.reserved.take().is_some();
        let had_lease = entry.has_lease();
        let mut held = if was_reserved { Duration::ZERO } else { review_holder(ctx, found, entry) };
        // The end of a run begins the turn of the first waiter. A lost run has written no end, so a
        // later occurrence that finds it begins that turn instead of starting.
        if had_lease && held.is_zero() && self.is_undecided(entry) && self.is_behind(entry) {
            held = TURN;
        }
        let decision = if let Step::Withdraw { is_late } = step {
            Err(if *is_late { self.decide_late(entry, held) } else { Verdict::Over(None) })
        } else if self.is_undecided(entry) {
            self.decide_first(entry, held, ctx.wall_millis(found.basis))
        } else {
            self.decide_retry(entry, held)
        };
        // The store may have lost the run of an occurrence that seems to be missed.
        let seems_missed =
            matches!((step, &decision), (Step::Withdraw { .. }, Err(Verdict::Missed)));
        let needs_whole_record = decision.is_ok() || seems_missed;
        match decision {
            _ if needs_whole_record && !found.recovery.is_zero() => {
                (was_reserved.then_some(held), Verdict::Recovering(found.recovery))
            }
            Ok(attempt) => {
                entry.reserve(self.caller, found.token_after(entry.token), attempt);
                let grant = Grant { token: entry.token, attempt: attempt.number };
                (Some(self.lease), Verdict::Held { grant, held: self.lease })
            }
            Err(Verdict::Missed) => {
                entry.miss(self.first);
                entry.set_waiting(self.first.scheduled, false);
                (Some(held), Verdict::Missed)
            }
            Err(verdict) => {
                let changes_order = match (step, &verdict) {
                    (Step::Withdraw { .. }, _) => entry.set_waiting(self.first.scheduled, false),
                    (_, Verdict::Blocked(_) | Verdict::GivesWay(_)) if self.demands_turn => {
                        entry.set_waiting(self.first.scheduled, true)
                    }
                    _ => false,
                };
                // Without a grant, the call writes only what others must see: the end of its
                // reservation, a reprieve or turn that it has begun, or a new order.
                let is_prolonged = held > found.content.held;
                ((was_reserved || is_prolonged || changes_order).then_some(held), verdict)
            }
        }
    }

    /// Returns whether an earlier occurrence waits, and this one must let it go first.
    fn is_behind(&self, entry: &TaskEntry) -> bool {
        // The caller of the earlier one may be gone, which must not cost this occurrence.
        self.options.overlap == Overlap::Wait
            && !self.is_last_chance
            && entry.waiting.first().is_some_and(|first| *first < self.first.scheduled)
    }

    /// Returns whether the first attempt of this occurrence can still start.
    fn is_undecided(&self, entry: &TaskEntry) -> bool {
        // Only the caller of an expired reservation knows that it has not called the function.
        // An extra run is not among the undecided times, so its caller alone knows that too.
        let is_own = self.first.is_extra || entry.unconfirmed == Some(self.caller);
        (is_own && self.last_attempt == 0)
            || (!self.first.is_extra && entry.undecided.contains(self.first.scheduled))
    }

    /// Returns the last run, of any occurrence, if it has not succeeded and has retries left.
    fn retriable_run<'a>(&self, entry: &'a TaskEntry) -> Option<&'a RunRecord> {
        entry.record.last_run.as_ref().filter(|run| {
            // A run can report its success after it was taken for lost. Extra runs can share their time.
            let has_succeeded = !self.first.is_extra
                && entry.record.last_success_millis == Some(run.scheduled_millis);
            let is_over = matches!(run.outcome, RunOutcome::Done | RunOutcome::Overlapped);
            !has_succeeded && !is_over && run.attempt <= self.options.retries
        })
    }

    /// Returns the first attempt, or why it cannot be reserved.
    fn decide_first(
        &self,
        entry: &TaskEntry,
        held: Duration,
        wall_millis: u64,
    ) -> Result<Attempt, Verdict> {
        // A delayed occurrence must not end the retries of a later one, unless that has a wrong clock.
        let later = self.first.scheduled + 1..=wall_millis;
        let awaits_retry =
            self.retriable_run(entry).is_some_and(|run| later.contains(&run.scheduled_millis));
        let is_running = entry.outcome() == Some(RunOutcome::Running);
        match self.options.overlap {
            // The holder is probably dead, so the wait for it must not cost this occurrence.
            Overlap::Wait | Overlap::Skip if entry.is_overdue && entry.has_lease() => {
                Err(Verdict::Recovering(held))
            }
            _ if entry.reserved.is_some() => Err(Verdict::Reserved),
            Overlap::Wait if is_running => Err(Verdict::Blocked(held)),
            Overlap::Wait if awaits_retry => Err(Verdict::Blocked(FIRST_RETRY_DELAY)),
            // The turn ends with the hold time, so a waiter that is gone delays the others only once.
            Overlap::Wait if self.is_behind(entry) && !held.is_zero() => {
                Err(Verdict::GivesWay(held))
            }
            Overlap::Skip if is_running || awaits_retry => Err(Verdict::Missed),
            Overlap::Wait | Overlap::Skip | Overlap::Allow => {
                // The caller's earlier attempts count even if the store has lost them.
                Ok(Attempt { number: self.last_attempt + 1, ..self.first })
            }
        }
    }

    /// Returns the next attempt of a decided occurrence, or why it cannot be reserved.
    fn decide_retry(&self, entry: &TaskEntry, held: Duration) -> Result<Attempt, Verdict> {
        let last = self.retriable_run(entry);
        match last.filter(|run| run.scheduled_millis == self.first.scheduled) {
            None => Err(Verdict::Over(None)),
            Some(_) if entry.reserved.is_some() => Err(Verdict::Reserved),
            Some(_) if !held.is_zero() => Err(Verdict::Retriable(held)),
            Some(run) => Ok(Attempt { number: run.attempt + 1, ..self.first }),
        }
    }

    /// Decides for a caller whose grace period is over. That limits only the first attempt.
    fn decide_late(&self, entry: &TaskEntry, held: Duration) -> Verdict {
        if !self.first.is_extra && self.decide_retry(entry, held) != Err(Verdict::Over(None)) {
            Verdict::Retriable(held)
        } else if !self.is_undecided(entry) {
            Verdict::Over(None)
        } else if entry.reserved.is_some_and(|other| other.scheduled == self.first.scheduled) {
            Verdict::Reserved
        } else {
            Verdict::Missed
        }
    }
}

/// Returns for how long the register is still held, and records a run whose lease is over as lost.
fn review_holder(ctx: &Context, found: Found<'_>, entry: &mut TaskEntry) -> Duration {
    if !entry.has_lease() {
        return found.content.held;
    }
    let held = found.lease_left(ctx, entry.holder, &mut entry.is_overdue);
    if held.is_zero() {
        entry.expire(ctx);
    }
    held
}

/// Removes the record of a task that neither runs nor waits for a retry.
pub(super) fn remove(
    ctx: &Context,
    found: Found<'_>,
    caller: u64,
    mut entry: TaskEntry,
) -> Applied {
    if entry.record.name.is_empty() {
        // The record is gone. If this call has removed it, the response to that write was lost.
        return (None, if entry.holder == caller { Verdict::Removed } else { Verdict::Over(None) });
    }
    entry.is_overdue |= found.policy().lacks_peers; // a reprieve that is not written would never end
    let held = review_holder(ctx, found, &mut entry);
    if !held.is_zero() {
        return (None, Verdict::Blocked(held));
    }
    // Calls that still wait for the last run must find their occurrence decided.
    let TaskEntry { token, undecided, .. } = entry;
    let value = TaskEntry { holder: caller, token, undecided, ..TaskEntry::default() }.encode();
    (Some(Content { value, held, kept: LINGER }), Verdict::Removed)
}

pub(super) fn retry_delay(attempt: u32) -> Duration {
    let factor = 1 << attempt.saturating_sub(1).min(16);
    FIRST_RETRY_DELAY.saturating_mul(factor).min(LONGEST_RETRY_DELAY)
}

/// Records the outcome of a run that is no longer the last one.
fn note_earlier_end(record: &mut TaskRecord, scheduled: u64, outcome: RunOutcome) {
    let last = if outcome == RunOutcome::Done {
        &mut record.last_success_millis
    } else {
        &mut record.last_failure_millis
    };
    *last = Some(scheduled).max(*last);
}

/// Returns what a register records about its task, or `None` if it is not that of a task.
pub(crate) fn task_record(ctx: &Context, content: &Content) -> Option<TaskRecord> {
    let mut entry = TaskEntry::decode(&content.value).ok()?;
    if content.held.is_zero() {
        entry.expire(ctx);
    }
    Some(entry.record).filter(|record| record.last_run.is_some() || record.missed > 0)
}
