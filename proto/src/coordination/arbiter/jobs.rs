//! What the record `leader` means for jobs: the terms that its holder writes, and what workers have read.

use std::time::Duration;

use super::job_rules::{Clearance, JobMode, JobTerms};
use super::record::LeaderRecord;
use super::rules::{Contender, Write};
use super::store::Snapshot;
use crate::context::Context;
use crate::coordination::store_policy::StorePolicy;
use crate::coordination::times::CLOCK_RATE_DIVISOR;
use crate::coordination::work::assignment::{TERM_STEP, TOKENS_PER_TERM};
use crate::limits::TERMS_PER_MILLI;
use crate::time::Time;

/// Upper bound for the error of a recent estimate of the store's clock.
const CLOCK_ERROR: Duration = Duration::from_secs(2);

/// What the jobs of this node need from the record.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default)]
pub(crate) enum Interest {
    #[default]
    None,
    /// A job waits, and no leader responds.
    Waiting,
    /// A job holds or requests its lock.
    Locking,
    /// A job needs a request that is sent at this time or later.
    Starting(Time),
}

/// This node as a worker.
#[derive(Clone, Default)]
pub(crate) struct JobView {
    pub(crate) policy: StorePolicy,
    pub(crate) clearance: Clearance,
    /// The terms in the record. No tenure begins without them, because they have the offset of its token.
    pub(crate) terms: Option<JobTerms>,
    /// When the request was sent that has shown `terms`.
    pub(crate) as_of: Time,
    pub(crate) interest: Interest,
    /// Whether any request of this node to the store fails.
    pub(crate) is_failing: bool,
}

impl JobView {
    /// Records the terms that a request has shown. `record` is `None` unless it is
    /// reliable and of this node's cluster.
    pub(super) fn show(&mut self, sent: Time, record: Option<&LeaderRecord>) {
        self.as_of = sent;
        self.terms = record.and_then(|record| record.jobs);
    }

    /// Returns the token of a tenure under a lock with this token, or `None` if none can begin.
    pub(crate) fn token(&self, lock_token: u64) -> Option<u64> {
        let token = self.terms?.token(lock_token)?;
        if !self.policy.is_local {
            return Some(token);
        }
        // After a rollback, 0.6.0 gives tokens on this machine without the record. They follow the clock, as
        // the lock's microseconds do, but rise faster, so the fixed offset would not exceed them.
        let (millis, micros) = (lock_token / 1000, lock_token % 1000);
        Some(token.max(millis.checked_mul(TERMS_PER_MILLI * TOKENS_PER_TERM)? + micros))
    }

    /// Returns whether this node asks the holder of `record`, which it cannot reach, to let locks decide jobs. A holder
    /// of 0.6.0 without `defaults` would otherwise give its permits only to the members that it reaches.
    pub(super) fn demands_locks(&self, record: &LeaderRecord) -> bool {
        // A holder without peers lists no addresses, and always lets locks decide.
        self.interest != Interest::None && !record.addresses.is_empty()
    }

    /// Returns whether a job waits for a request that is more recent than the last one.
    pub(super) fn is_outdated(&self) -> bool {
        self.interest > Interest::Starting(self.as_of)
    }

    /// Returns when a node that does not hold the record reads it for its jobs.
    pub(super) fn next_read(&self, lease: Duration) -> Time {
        match (self.interest, self.terms) {
            (Interest::None, _) => Time::NEVER,
            _ if self.is_outdated() => self.as_of,
            (_, Some(terms)) => self.as_of + lease.min(terms.notice) / 5,
            (Interest::Waiting, _) => self.as_of + lease,
            (Interest::Locking | Interest::Starting(_), _) => self.as_of + lease / 5,
        }
    }
}

/// This node as the holder of the record.
#[derive(Default)]
pub(crate) struct JobPolicy {
    pub(super) mode: JobMode,
    /// The highest offset that this node has seen. It keeps tokens rising if the record is lost.
    offset: u64,
    /// A lower bound for the store's clock at the time `clock_read`.
    clock: Duration,
    clock_read: Time,
}

impl JobPolicy {
    pub(super) fn on_clock(&mut self, now: Time, snapshot: &Snapshot) {
        self.clock = snapshot.clock.saturating_sub(snapshot.clock_resolution);
        self.clock_read = now;
    }

    pub(super) fn note_terms(&mut self, terms: Option<JobTerms>) {
        self.offset = self.offset.max(terms.map_or(0, |terms| terms.offset));
    }

    /// Begins an attempt to hold the record. `record` is `None` unless it is reliable.
    pub(super) fn inherit(&mut self, record: Option<&LeaderRecord>) {
        self.mode = JobMode::inheriting(record.and_then(|record| record.jobs));
    }

    /// Completes a write, and returns the terms for its record.
    pub(super) fn complete(
        &mut self,
        ctx: &Context,
        contender: &mut Contender<String>,
        write: &mut Write<String>,
    ) -> Option<JobTerms> {
        let elapsed = write.sent.since(self.clock_read);
        // The rates of the clocks can differ.
        let least_elapsed = elapsed * (CLOCK_RATE_DIVISOR - 1) / CLOCK_RATE_DIVISOR;
        let clock_micros = (self.clock + least_elapsed).as_micros() as u64;
        // The offset puts the token of a lock, which follows the store's clock, above all tokens of
        // permits.
        let floor = (write.entry.term + TERM_STEP).saturating_mul(TOKENS_PER_TERM);
        let offset = self.offset.max(floor.saturating_sub(clock_micros));
        let own = JobTerms { notice: ctx.lease(), floor, offset };
        let terms = self.mode.complete(contender, write, own);
        self.note_terms(terms);
        if terms.is_none() && self.mode.terms().is_some() && write.entry.owner.is_none() {
            // This release omits the terms, because the record was lost. The successor's tokens then follow
            // from its term, and must exceed those that locks have given.
            let token = clock_micros + CLOCK_ERROR.as_micros() as u64 + self.offset;
            write.entry.term = write.entry.term.max(token / TOKENS_PER_TERM);
            contender.note_term(write.entry.term);
        }
        terms
    }
}
