//! The field `jobs` of the record `leader`, which turns the token of a job's lock into that of the job.
//!
//! Earlier releases gave tokens that follow the term, and are about twice as high as those of locks. A database that
//! has stored one would reject every later holder, so the record has an offset. That offset rises whenever a
//! leader finds none to inherit.

use std::sync::Arc;
use std::time::Duration;

use super::record::LeaderRecord;
use super::rules::Write;
use super::store::Snapshot;
use crate::coordination::store_policy::StorePolicy;
use crate::coordination::times::CLOCK_RATE_DIVISOR;
use crate::coordination::work::assignment::{TERM_STEP, TOKENS_PER_TERM};
use crate::limits::TERMS_PER_MILLI;
use crate::release::UNSTATED;
use crate::time::Time;

/// How the token of a job follows from that of its lock.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct JobTokens {
    /// No job has had a higher token before the offset was chosen.
    pub(super) floor: u64,
    pub(super) offset: u64,
}

impl JobTokens {
    /// Returns the lowest token of a lock under which a job can run. The store's clock exceeds it, unless it was set back.
    pub(crate) const fn least_lock_token(self) -> u64 {
        self.floor.saturating_sub(self.offset).saturating_add(1)
    }
}

/// What the jobs of this node need from the record.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default)]
pub(crate) enum Interest {
    #[default]
    None,
    /// A job waits, and no leader serves it.
    Waiting,
    /// A job requests its lock.
    Locking,
    /// A job has held its lock since this time, and needs a request that is sent then or later.
    Holding(Time),
}

/// What this node, as a worker, has last read or written.
#[derive(Clone, Default)]
pub(crate) struct JobView {
    pub(crate) policy: StorePolicy,
    /// No tenure begins without them.
    pub(crate) tokens: Option<JobTokens>,
    /// The term of the record that has shown `tokens`, and when that request was sent.
    term: u64,
    pub(crate) as_of: Time,
    /// A leader whose record lacks the field `jobs`. One of 0.6.0 then lets jobs run without their locks, so this
    /// node runs none until a record has the field again.
    pub(crate) outdated_leader: Option<Arc<str>>,
    pub(crate) interest: Interest,
    /// Whether any request of this node to the store fails.
    pub(crate) is_failing: bool,
}

impl JobView {
    /// Handles a request that was sent at `sent`. `record` is `None` unless it is reliable and of this node's cluster.
    pub(super) fn show(&mut self, sent: Time, record: Option<&LeaderRecord>) {
        (self.as_of, self.tokens) = (sent, record.and_then(|record| record.jobs));
        let Some(record) = record else { return };
        self.term = record.entry.term;
        if record.jobs.is_some() {
            self.outdated_leader = None;
        } else if record.entry.leads && record.release == UNSTATED {
            // Any holder omits the field while it waits for an unknown predecessor, which is no evidence. A
            // leader of 0.7.0 can omit it for up to a lease too. Waiting that long would let a job run twice beside
            // 0.6.0, and the workers of 0.7.0 stop as well.
            self.outdated_leader = Some(record.label());
        }
    }

    /// Returns the token of a tenure under a lock with this token, or `None` if none can begin.
    pub(crate) fn token(&self, lock_token: u64) -> Option<u64> {
        let JobTokens { floor, offset } = self.tokens?;
        let token = lock_token.checked_add(offset).filter(|token| *token > floor)?;
        if !self.policy.is_local {
            return Some(token);
        }
        // On one machine, jobs have always had tokens that follow the clock as terms do. Those rise faster than the
        // lock's microseconds, so the fixed offset would not exceed them.
        let (millis, micros) = (lock_token / 1000, lock_token % 1000);
        Some(token.max(millis.checked_mul(TERMS_PER_MILLI * TOKENS_PER_TERM)? + micros))
    }

    /// Returns whether a job waits for a request that is more recent than the last one.
    pub(super) fn is_awaited(&self) -> bool {
        self.interest > Interest::Holding(self.as_of)
    }

    /// Returns when a node that does not hold the record reads it for its jobs. `leader_term` is the term of the
    /// holder whose announcements this node hears.
    pub(super) fn next_read(&self, lease: Duration, leader_term: Option<u64>) -> Time {
        // Only a new leader can omit the field `jobs`, or change it. Without announcements, only a read shows one.
        let is_known = self.tokens.is_some() && leader_term.is_some_and(|term| self.term >= term);
        match self.interest {
            _ if self.is_awaited() => self.as_of,
            Interest::None => Time::NEVER,
            Interest::Waiting | Interest::Holding(_) if is_known => Time::NEVER,
            Interest::Waiting => self.as_of + lease,
            // A nominee that cannot reach the store learns that from these reads, and lets another one try.
            Interest::Locking | Interest::Holding(_) => self.as_of + lease / 5,
        }
    }
}

/// What this node writes into the field `jobs` as the holder of the record.
#[derive(Default)]
pub(super) struct JobTokenSource {
    /// Those that it has inherited or chosen in its present attempt to hold the record.
    tokens: Option<JobTokens>,
    /// The highest offset that this node has seen. It keeps tokens rising if the record is lost.
    highest_offset: u64,
    /// A lower bound for the store's clock at the time `clock_read`.
    clock: Duration,
    clock_read: Time,
}

impl JobTokenSource {
    pub(super) fn on_clock(&mut self, now: Time, snapshot: &Snapshot) {
        self.clock = snapshot.clock.saturating_sub(snapshot.clock_resolution);
        self.clock_read = now;
    }

    pub(super) fn note(&mut self, tokens: Option<JobTokens>) {
        self.highest_offset = self.highest_offset.max(tokens.map_or(0, |tokens| tokens.offset));
    }

    /// Begins an attempt to hold the record. `record` is `None` unless it is reliable.
    pub(super) fn inherit(&mut self, record: Option<&LeaderRecord>) {
        self.tokens = record.and_then(|record| record.jobs);
    }

    /// Returns the field for a write. The permits of all earlier holders have expired at `inherited_permits`.
    pub(super) fn for_write(
        &mut self,
        write: &Write<String>,
        inherited_permits: Time,
    ) -> Option<JobTokens> {
        // The term is final only once this node leads. And a predecessor without the field may have let a job run
        // by a permit alone.
        if self.tokens.is_none() && write.entry.leads && write.sent >= inherited_permits {
            let elapsed = write.sent.since(self.clock_read);
            // The rates of the clocks can differ.
            let least_elapsed = elapsed * (CLOCK_RATE_DIVISOR - 1) / CLOCK_RATE_DIVISOR;
            let clock_micros = (self.clock + least_elapsed).as_micros() as u64;
            let floor = (write.entry.term + TERM_STEP).saturating_mul(TOKENS_PER_TERM);
            self.highest_offset = self.highest_offset.max(floor.saturating_sub(clock_micros));
            self.tokens = Some(JobTokens { floor, offset: self.highest_offset });
        }
        self.tokens
    }
}
