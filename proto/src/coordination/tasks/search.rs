//! For how long a call seeks its lock or run, and how often it reads the register meanwhile.
//!
//! Only the first waiting call of a node reads the register, so nodes take turns at a lock. For a
//! task, a node with a backlog runs several occurrences in a row, until another node's occurrence
//! demands its turn.

use std::time::Duration;

use crate::api::error::Error;
use crate::api::task::TaskOptions;
use crate::context::Context;
use crate::limits;
use crate::support::retransmit::Retransmit;
use crate::time::Time;

/// Bounds of the interval at which a call reads a register that another one holds.
const FIRST_POLL: Duration = Duration::from_millis(5);
pub(super) const LONGEST_POLL: Duration = Duration::from_secs(1);
/// The lower bound for the waiters of a lock that are told of their turn, and on Kubernetes, whose API server has
/// other users.
const FIRST_SLOW_POLL: Duration = Duration::from_millis(50);
/// The interval for an occurrence that waits for another run. Schedules repeat after whole seconds, so a read
/// each second could miss every gap between their runs.
const BLOCKED_POLL: Duration = Duration::from_millis(790);
/// Bounds of the time after which such an occurrence demands its turn: half of what remains of its grace period. The task
/// is idle while it moves to another node, so a backlog drains fastest if each node runs several occurrences in a row.
const EARLIEST_DEMAND: Duration = Duration::from_secs(1);
const LATEST_DEMAND: Duration = Duration::from_secs(5);
/// Time for which the application waits until the end of its run, or a missed occurrence, is recorded.
pub(super) const PATIENCE: Duration = Duration::from_secs(2);
/// Outage after which a call stops waiting for a retry, unless its grace period is longer.
const RETRY_PATIENCE: Duration = Duration::from_secs(3600);
/// Time without a verdict after which a lock without a timeout fails, if the store is up meanwhile. The setup is then
/// wrong, or the caller occupies what the engine needs, such as the last connection of a pooler.
const LOCK_PATIENCE: Duration = Duration::from_secs(30);

/// Time by which a recovery can extend the default timeout of `try_lock`. With the default lease of PostgreSQL, it covers
/// the three leases for which a restart protects a holder that may be alive.
const RECOVERY_ALLOWANCE: Duration = Duration::from_secs(12);

/// What a call seeks.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum SearchGoal {
    /// The lock, or the first attempt of the occurrence.
    First,
    /// The grace period is over: the occurrence is missed, unless it has started elsewhere.
    Miss,
    /// The next attempt, if the present one does not succeed.
    Retry,
}

/// The deadline of a call that is not the holder yet, and the state from which its polling interval follows.
pub(super) struct Search {
    pub(super) goal: SearchGoal,
    began: Time,
    deadline: Time,
    /// Since when this node has asked without getting a verdict.
    pub(super) stalled_since: Option<Time>,
    /// Whether it waits for a lock without a timeout.
    is_endless: bool,
    /// The deadline of a waiting lock, once its first attempt has failed.
    waits_until: Option<Time>,
    /// Time by which the recovery of a record can still postpone the deadline.
    recovery_allowance: Duration,
    /// Time without a response after which the goals `Miss` and `Retry` end.
    miss_patience: Duration,
    retry_patience: Duration,
    /// Why the last attempt has failed.
    pub(super) obstacle: Option<Error>,
    confirmation_poll: Retransmit,
    /// When an occurrence that another run blocks demands its turn.
    demands_at: Option<Time>,
    /// Since when it has demanded a turn, or given way to one.
    takes_turns_since: Option<Time>,
    /// The token of the hold for which a lock waits, and when the call first read it.
    awaited_token: u64,
    awaited_since: Time,
    /// Age of that hold from which the call reads it as rarely as possible.
    lasting_from: Duration,
}

impl Search {
    fn until(now: Time, deadline: Time) -> Self {
        Self {
            goal: SearchGoal::First,
            began: now,
            deadline,
            stalled_since: None,
            is_endless: false,
            waits_until: None,
            recovery_allowance: Duration::ZERO,
            miss_patience: PATIENCE,
            retry_patience: RETRY_PATIENCE,
            obstacle: None,
            confirmation_poll: Retransmit::doubling(FIRST_POLL, LONGEST_POLL / 4),
            demands_at: None,
            takes_turns_since: None,
            awaited_token: 0,
            awaited_since: now,
            lasting_from: Duration::MAX,
        }
    }

    /// Returns the search for an occurrence whose grace period ends at `deadline`.
    pub(super) fn for_task(now: Time, deadline: Time, options: &TaskOptions) -> Self {
        let mut search = Self::until(now, deadline);
        // Otherwise each restart of the database would cost a task with a short grace period an occurrence.
        search.recovery_allowance = limits::WAIT;
        search.retry_patience = RETRY_PATIENCE.max(options.grace);
        if options.retries > 0 {
            // A late call at the start of a process needs time to connect, and may be the only one left to retry.
            let unused = options.grace.min(limits::TASK_GRACE).saturating_sub(deadline.since(now));
            search.miss_patience = PATIENCE.max(unused);
        }
        search
    }

    /// Returns the search for a lock. `wait` is the maximum wait for other holders, or `None` for `try_lock`.
    pub(super) fn for_lock(now: Time, timeout: Duration, wait: Option<Duration>) -> Self {
        let after = |time: Duration| now + time.min(limits::WAIT);
        Self {
            waits_until: wait.map(after),
            is_endless: wait >= Some(limits::WAIT),
            // Otherwise the first `try_lock` after each restart of the database would fail with the defaults.
            recovery_allowance: match wait {
                None if timeout == limits::LOCK_TIMEOUT => RECOVERY_ALLOWANCE,
                Some(_) | None => Duration::ZERO,
            },
            // A wait of zero means one attempt.
            ..Self::until(now, after(wait.filter(|wait| !wait.is_zero()).unwrap_or(timeout)))
        }
    }

    /// Returns the search for a job, which has no deadline. A hold that has lasted two leases
    /// usually lasts for days, so it is then read rarely.
    pub(super) fn for_job(now: Time, lease: Duration) -> Self {
        Self { lasting_from: lease * 2, ..Self::until(now, Time::NEVER) }
    }

    /// Returns when the call gives up its goal.
    pub(super) fn deadline(&self) -> Time {
        let stalled_since = self.stalled_since.filter(|_| self.is_endless);
        stalled_since.map_or(self.deadline, |since| since.max(self.began) + LOCK_PATIENCE)
    }

    /// Keeps the time of an outage from counting as a stall.
    pub(super) fn discount_outage(&mut self, up_since: Time) {
        self.stalled_since = self.stalled_since.map(|since| since.max(up_since));
    }

    pub(super) fn duration(&self) -> Duration {
        self.deadline().since(self.began)
    }

    /// Returns whether too little time remains to take over the place of another waiter for a lock, or
    /// to give way to an earlier occurrence of a task.
    pub(super) fn is_nearly_over(&self, now: Time) -> bool {
        self.deadline.since(now) < (self.duration() / 2).min(LONGEST_POLL)
    }

    /// Returns whether the occurrence has been blocked for long enough to make later ones wait for it.
    pub(super) fn demands_turn(&self, now: Time) -> bool {
        self.goal == SearchGoal::First && self.demands_at.is_some_and(|at| now >= at)
    }

    pub(super) fn aim_at(&mut self, goal: SearchGoal, now: Time) {
        self.goal = goal;
        self.on_response(now);
    }

    /// Notes that a verdict has arrived. The goals `Miss` and `Retry` limit only the time without
    /// one, so their deadline moves.
    pub(super) fn on_response(&mut self, now: Time) {
        self.obstacle = None;
        self.stalled_since = None;
        match self.goal {
            SearchGoal::First => {}
            SearchGoal::Miss => self.deadline = now + self.miss_patience,
            SearchGoal::Retry => self.deadline = now + self.retry_patience,
        }
    }

    /// Stores why the last attempt has failed. From then on, a waiting lock has the deadline of its wait.
    fn note_obstacle(&mut self, obstacle: Error) {
        self.obstacle = Some(obstacle);
        self.deadline = self.waits_until.unwrap_or(self.deadline);
    }

    pub(super) fn wait_behind_own_call(&mut self) {
        let text = "an earlier call of this process holds it or waits for it";
        self.note_obstacle(Error::timeout(text));
    }

    // The following functions return the time of the next read.

    pub(super) fn wait_for_confirmation(&mut self, now: Time) -> Time {
        self.confirmation_poll.on_sent(now)
    }

    /// Waits for the run of another occurrence. No message announces its end, so a call that
    /// demands a turn, or gives way to one, reads often at first. The task is then hardly idle
    /// between the two.
    pub(super) fn wait_for_run(&mut self, now: Time, held: Duration, gives_way: bool) -> Time {
        let patience = (self.deadline.since(now) / 2).clamp(EARLIEST_DEMAND, LATEST_DEMAND);
        let demands_at = *self.demands_at.get_or_insert(now + patience);
        if gives_way || now >= demands_at {
            self.takes_turns_since.get_or_insert(now);
        }
        let interval = self.takes_turns_since.map_or(BLOCKED_POLL, |since| now.since(since) / 16);
        let next = now + held.min(interval.clamp(FIRST_SLOW_POLL, BLOCKED_POLL));
        if now < demands_at { next.min(demands_at) } else { next }
    }

    pub(super) fn wait_for_capacity(&mut self, now: Time, error: Error) -> Time {
        self.note_obstacle(error);
        now + LONGEST_POLL
    }

    /// Waits for a recovery or a reprieve. The first one can postpone the deadline, if its end is
    /// within the allowance.
    pub(super) fn wait_for_recovery(&mut self, now: Time, left: Duration) -> Time {
        let latest = self.deadline + std::mem::take(&mut self.recovery_allowance);
        if now + left < latest {
            self.deadline = (now + left + PATIENCE).clamp(self.deadline, latest);
        }
        let text = "the arbiter has restarted or lost a record, or an earlier run has expired: nothing is granted for one lease";
        self.note_obstacle(Error::timeout(text));
        now + left.clamp(FIRST_SLOW_POLL, LONGEST_POLL)
    }

    /// Waits for the hold with this token. The interval grows with the age of the hold, and with
    /// the number of waiters that are `ahead`.
    pub(super) fn wait_in_queue(
        &mut self,
        ctx: &Context,
        now: Time,
        holder: &str,
        token: u64,
        ahead: u32,
        polls_slowly: bool,
    ) -> Time {
        self.note_obstacle(Error::timeout(format!("{holder} holds it")));
        if std::mem::replace(&mut self.awaited_token, token) != token {
            self.awaited_since = now;
        }
        if now.since(self.awaited_since) > self.lasting_from {
            return now + LONGEST_POLL.min(ctx.lease() / 5);
        }
        let least = if polls_slowly { FIRST_SLOW_POLL } else { FIRST_POLL };
        let interval = (now.since(self.awaited_since) / 4).clamp(least, LONGEST_POLL / 4);
        now + (interval * (ahead + 1)).min(LONGEST_POLL)
    }
}
