//! What the record `leader` means for jobs: the terms that its holder writes, and what workers have read.

use std::time::Duration;

use super::job_rules::{Clearance, JobMode, JobTerms};
use super::record::LeaderRecord;
use super::rules::{Contender, Entry, Write};
use super::store::Snapshot;
use crate::context::Context;
use crate::coordination::store_policy::StorePolicy;
use crate::coordination::work::assignment::{TERM_STEP, TOKENS_PER_TERM};
use crate::time::Time;

/// Upper bound for the error of a recent estimate of the store's clock.
const CLOCK_ERROR: Duration = Duration::from_secs(2);
/// Number of leases for which a demand for locks counts. A visitor repeats it after about one.
const DEMAND_LEASES: u32 = 5;

/// The origin of the token of a tenure that begins now.
#[derive(Clone, Copy, Default)]
pub(crate) enum TokenSource {
    /// No tenure can begin.
    #[default]
    None,
    /// The permit, if the leader of this term has given it.
    Permit(u64),
    Lock(JobTerms),
}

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
    pub(crate) tokens: TokenSource,
    /// When the request was sent that has shown `tokens`.
    pub(crate) as_of: Time,
    pub(crate) interest: Interest,
    /// Whether any request of this node to the store fails.
    pub(crate) is_failing: bool,
}

impl JobView {
    /// Records the source of tokens that a request has shown. `record` is `None` unless it is
    /// reliable and of this node's cluster.
    pub(super) fn show(&mut self, sent: Time, record: Option<&LeaderRecord>) {
        self.as_of = sent;
        self.tokens = match record {
            Some(LeaderRecord { jobs: Some(terms), .. }) => TokenSource::Lock(*terms),
            Some(record) if record.entry.leads => TokenSource::Permit(record.entry.term),
            Some(_) | None => TokenSource::None,
        };
    }

    /// Returns whether this node asks the holder of `record`, which it cannot reach, to let locks decide jobs.
    pub(super) fn demands_locks(&self, ctx: &Context, record: &LeaderRecord) -> bool {
        // A partition that heals must not leave the load of locks to a cluster that has not chosen it.
        let is_lasting = ctx.members.by_short_id(record.short_id).is_none();
        // A holder without peers lists no addresses, and prefers locks anyway.
        let holder_has_peers = !record.addresses.is_empty();
        self.interest != Interest::None
            && holder_has_peers
            && (self.policy.prefers_job_locks || is_lasting)
    }

    /// Returns whether a job waits for a request that is more recent than the last one.
    pub(super) fn is_outdated(&self) -> bool {
        self.interest > Interest::Starting(self.as_of)
    }

    /// Returns when a node that does not hold the record reads it for its jobs.
    pub(super) fn next_read(&self, lease: Duration) -> Time {
        match (self.interest, self.tokens) {
            (Interest::None, _) => Time::NEVER,
            _ if self.is_outdated() => self.as_of,
            (_, TokenSource::Lock(terms)) => self.as_of + lease.min(terms.notice) / 5,
            (Interest::Waiting, _) => self.as_of + lease,
            (Interest::Locking | Interest::Starting(_), _) => self.as_of + lease / 5,
        }
    }
}

/// This node as the holder of the record.
#[derive(Default)]
pub(crate) struct JobPolicy {
    pub(super) mode: JobMode,
    /// See [`StorePolicy::prefers_job_locks`].
    pub(super) prefers_locks: bool,
    /// The short id of the last worker that takes no locks.
    legacy_worker: Option<u32>,
    /// Until when a node may exist that gets its job only by a lock.
    demanded_until: Time,
    /// Whether the last leader has stated terms, even if its record is lost.
    had_terms: bool,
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

    pub(super) fn note_terms(&mut self, entry: Entry, terms: Option<JobTerms>) {
        self.offset = self.offset.max(terms.map_or(0, |terms| terms.offset));
        // After the loss of the record, a holder omits the terms until it leads. Such a record does
        // not show that they have ended.
        self.had_terms = terms.is_some() || (self.had_terms && !entry.leads);
    }

    pub(super) fn on_demand(&mut self, ctx: &Context, now: Time) {
        self.demanded_until = now + ctx.lease() * DEMAND_LEASES;
    }

    /// Begins an attempt to hold the record. `record` is `None` unless it is reliable.
    pub(super) fn inherit(&mut self, ctx: &Context, now: Time, record: Option<&LeaderRecord>) {
        self.mode = JobMode::inheriting(record.and_then(|record| record.jobs));
        if record.map_or(self.had_terms, |record| record.jobs.is_some()) {
            self.on_demand(ctx, now); // visitors need time to mark the new record
        }
    }

    fn wants_locks(&self, now: Time) -> bool {
        self.prefers_locks || now < self.demanded_until
    }

    /// Handles a request of a worker that takes no locks. Returns whether it needs a new tenure.
    pub(crate) fn on_legacy_worker(&mut self, short_id: u32, wants_job: bool) -> bool {
        self.legacy_worker = Some(short_id);
        // Such a worker needs a plain permit for a job, and a tenure with terms gives none.
        let needs_tenure = wants_job && self.mode.terms().is_some();
        if needs_tenure {
            self.mode.end();
        }
        needs_tenure
    }

    /// Returns whether the permits that this node gives now are plain. If so, it records that they
    /// can be valid for a lease, in which no terms may be introduced.
    pub(crate) fn gives_plain_permits(&mut self, ctx: &Context, now: Time) -> bool {
        let has_legacy_worker = self.legacy_worker.is_some_and(|id| ctx.is_healthy(id));
        (has_legacy_worker || !self.wants_locks(now))
            && self.mode.allow_plain_permit(now + ctx.lease())
    }

    /// Completes a write, and returns the terms for its record.
    pub(super) fn complete(
        &mut self,
        ctx: &Context,
        contender: &mut Contender<String>,
        write: &mut Write<String>,
    ) -> Option<JobTerms> {
        if !self.wants_locks(write.sent) {
            // Inherited terms stay until the release, because the tokens of permits need a new term.
            // Recording a plain permit keeps this write from introducing terms.
            self.mode.allow_plain_permit(write.sent + ctx.lease());
            if contender.is_releasing() {
                self.mode.end();
            }
        }
        let elapsed = write.sent.since(self.clock_read);
        // The rates of the clocks can differ.
        let clock_micros = (self.clock + elapsed * 499 / 500).as_micros() as u64;
        // The offset puts the token of a lock, which follows the store's clock, above all tokens of
        // permits.
        let floor = (write.entry.term + TERM_STEP).saturating_mul(TOKENS_PER_TERM);
        let offset = self.offset.max(floor.saturating_sub(clock_micros));
        let own = JobTerms { notice: ctx.lease(), floor, offset };
        let terms = self.mode.complete(contender, write, own);
        self.note_terms(write.entry, terms);
        if terms.is_none() && self.mode.terms().is_some() && write.entry.owner.is_none() {
            // This release ends the terms. The tokens of the successor's permits follow from its
            // term, and must exceed those that locks have given.
            let token = clock_micros + CLOCK_ERROR.as_micros() as u64 + self.offset;
            write.entry.term = write.entry.term.max(token / TOKENS_PER_TERM);
            contender.note_term(write.entry.term);
        }
        terms
    }
}
