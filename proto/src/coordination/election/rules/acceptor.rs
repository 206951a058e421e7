//! The state of one voter in the election: the acceptor of Paxos.

use std::cmp::Ordering;

use super::flaws::Flaws;
use super::timing::Timing;
use crate::time::Time;
use crate::wire::votes::{
    Accept, Accepted, Answer, Ballot, HighestTerm, Owner, Prepare, Promise, Verdict,
};

/// The lease that a voter granted.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Record {
    /// The round in which the voter granted it.
    pub ballot: Ballot,
    /// The term of the leader.
    pub term: u64,
    /// The end of the record, by the voter's clock.
    pub until: Time,
}

impl HighestTerm {
    /// Combines the highest terms that other voters reported to a voter that lost its
    /// own.
    ///
    /// The owner of the highest term counts only if all reports of that term name it. The reports
    /// must come from enough voters that every majority which may have granted a lease
    /// includes one of them. Then no other owner can have led in that term, and the leader keeps it
    /// when it renews its lease.
    #[must_use]
    pub fn from_reports(reports: impl IntoIterator<Item = Self>, flaws: Flaws) -> Self {
        let combine = |highest: Self, report: Self| match report.term.cmp(&highest.term) {
            Ordering::Less => highest,
            Ordering::Greater => report,
            Ordering::Equal if flaws.owner_of_one_report() => highest.max(report),
            Ordering::Equal if report.owner == highest.owner => highest,
            Ordering::Equal => Self { owner: None, ..highest },
        };
        reports.into_iter().reduce(combine).unwrap_or_default()
    }
}

/// What the voter does with an [`Accept`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AcceptOutcome {
    /// It sends this response.
    Reply(Accepted),
    /// It writes this term to disk first. [`Acceptor::on_persisted`] then returns the response.
    Persist(HighestTerm),
}

/// The state of one voter. Only the highest term survives the process, so a voter does
/// not respond for a while after its start.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Acceptor {
    pub(crate) promised: Ballot,
    record: Option<Record>,
    silent_until: Time,
    highest: HighestTerm,
    /// The highest term on disk, or `None` if this voter has no disk.
    persisted: Option<HighestTerm>,
}

impl Acceptor {
    /// Returns the state of a voter that has just started. It does not respond for
    /// `timing.silence`, because it may have granted a lease that it no longer knows. `persisted`
    /// is the highest term on its disk, or `None` if it has no disk.
    #[must_use]
    pub fn new(now: Time, timing: &Timing, persisted: Option<HighestTerm>) -> Self {
        Self {
            promised: Ballot::default(),
            record: None,
            silent_until: now + timing.silence,
            highest: persisted.unwrap_or_default(),
            persisted,
        }
    }

    /// Drops the promise and the record, and stops responding for `timing.silence`.
    ///
    /// This is for a process that cannot tell which leases were granted under its name. The highest
    /// term stays, because it does not depend on time.
    pub fn reset(&mut self, now: Time, timing: &Timing) {
        self.promised = Ballot::default();
        self.record = None;
        self.silent_until = self.silent_until.max(now + timing.silence);
    }

    /// Prolongs the record and the silence by a pause, unless they had ended when it `began`. The clock may
    /// have jumped instead, and then the leader's lease has not advanced.
    pub(crate) fn discount_pause(&mut self, began: Time, pause: std::time::Duration) {
        let record = self.record.as_mut().map(|record| &mut record.until);
        for end in record.into_iter().chain([&mut self.silent_until]).filter(|end| **end > began) {
            *end = *end + pause;
        }
    }

    /// Stops responding until this time at least.
    pub(crate) fn extend_silence(&mut self, until: Time) {
        self.silent_until = self.silent_until.max(until);
    }

    /// Returns true while the voter responds to no message of a candidate.
    #[must_use]
    pub fn is_silent(&self, now: Time) -> bool {
        now < self.silent_until
    }

    /// Returns the end of the silence.
    #[must_use]
    pub const fn silent_until(&self) -> Time {
        self.silent_until
    }

    /// Returns the record if it has not expired.
    #[must_use]
    pub fn live_record(&self, now: Time) -> Option<Record> {
        self.record.filter(|record| now < record.until)
    }

    /// Returns the highest term that this voter knows.
    #[must_use]
    pub const fn highest_term(&self) -> HighestTerm {
        self.highest
    }

    /// Replaces a lost highest term with the one that the other voters reported. Call this
    /// before the voter responds to any message.
    pub fn recover(&mut self, highest: HighestTerm) {
        self.highest = highest;
    }

    /// Returns the highest term on disk, or `None` if this voter has no disk.
    #[must_use]
    pub const fn persisted_term(&self) -> Option<HighestTerm> {
        self.persisted
    }

    /// Responds to a [`Prepare`], or returns `None` while the voter is silent.
    ///
    /// The voter checks for a live record of another owner before it looks at the promised
    /// ballot. So no candidate can change any state while another node leads. The same ballot gets
    /// a promise again, because the first response may have been lost.
    pub fn on_prepare(&mut self, now: Time, prepare: &Prepare, flaws: Flaws) -> Option<Promise> {
        if self.is_silent(now) {
            return None;
        }
        let candidate = prepare.ballot.owner;
        let live = self.live_record(now);
        let foreign = live.filter(|record| record.ballot.owner != candidate);
        let answer = match foreign.filter(|_| !flaws.prepare_ignores_foreign()) {
            Some(record) => {
                Answer::Held { owner: record.ballot.owner, remaining: record.until.since(now) }
            }
            None if !prepare.pre_vote && prepare.ballot < self.promised => {
                Answer::Rejected { promised: self.promised.counter }
            }
            None => {
                if !prepare.pre_vote {
                    self.promised = prepare.ballot;
                }
                let own = live.filter(|record| record.ballot.owner == candidate);
                Answer::Free { own: own.map(|record| record.ballot.counter) }
            }
        };
        Some(Promise {
            ballot: prepare.ballot,
            pre_vote: prepare.pre_vote,
            answer,
            term: self.highest.term,
            term_is_yours: self.highest.owner == Some(candidate),
        })
    }

    /// Decides about an [`Accept`], or returns `None` while the voter is silent.
    ///
    /// A granted record is in memory immediately. If it were stored only after the disk write, it could
    /// replace a record that another candidate got in the meantime.
    pub fn on_accept(
        &mut self,
        now: Time,
        accept: &Accept,
        timing: &Timing,
        flaws: Flaws,
    ) -> Option<AcceptOutcome> {
        if self.is_silent(now) {
            return None;
        }
        let Accept { ballot, term } = *accept;
        let owner = ballot.owner;
        // The other owner may lead for as long as its record is live.
        let is_held_by_other =
            self.live_record(now).is_some_and(|record| record.ballot.owner != owner);
        // This also rejects a late Accept of an owner that has released its lease.
        let breaks_promise = ballot < self.promised;
        // Only the owner of the highest term may use it again, so terms stay unique even with broken clocks.
        let is_of_other_owner =
            self.highest.owner != Some(owner) && !flaws.equal_term_of_any_owner();
        let is_term_used =
            term < self.highest.term || (term == self.highest.term && is_of_other_owner);
        let is_rejected = (is_held_by_other && !flaws.accept_replaces_foreign())
            || (breaks_promise && !flaws.accept_ignores_promise())
            || (is_term_used && !flaws.accept_ignores_term());
        if is_rejected {
            let verdict =
                Verdict::Refused { promised: self.promised.counter, term: self.highest.term };
            return Some(AcceptOutcome::Reply(Accepted { ballot, verdict }));
        }
        self.promised = self.promised.max(ballot);
        self.record = Some(Record { ballot, term, until: now + timing.record });
        if term > self.highest.term {
            self.highest = HighestTerm { term, owner: Some(owner) };
        }
        // A term that is granted before it is on disk could be granted again after a restart.
        let on_disk = self.persisted.is_none_or(|persisted| persisted.term >= self.highest.term);
        Some(if on_disk || flaws.accepted_before_write() {
            AcceptOutcome::Reply(Accepted { ballot, verdict: Verdict::Granted })
        } else {
            AcceptOutcome::Persist(self.highest)
        })
    }

    /// Notes that `highest` is on disk. Returns the response that waited for the write, if its record
    /// has not expired.
    pub fn on_persisted(&mut self, now: Time, highest: HighestTerm) -> Option<Accepted> {
        let persisted = self.persisted.as_mut()?;
        *persisted = highest.max(*persisted);
        // A higher term may have been accepted during the write. Its grant waits for the next write.
        let on_disk = persisted.term >= self.highest.term;
        let record = self.live_record(now).filter(|_| on_disk && !self.is_silent(now))?;
        Some(Accepted { ballot: record.ballot, verdict: Verdict::Granted })
    }

    /// Clears the record of the ballot's owner, unless it belongs to a later round. Returns whether
    /// there was such a record, or `None` while the voter is silent.
    ///
    /// The voter also promises the ballot, so that it rejects an older Accept of this owner
    /// that arrives late.
    pub fn on_release(&mut self, now: Time, ballot: Ballot, flaws: Flaws) -> Option<bool> {
        if self.is_silent(now) {
            return None;
        }
        let live = self.live_record(now);
        // A delayed release must not clear the record of a later lease of the same owner, which still leads.
        let covers = |record: Record| {
            let older = record.ballot <= ballot || flaws.release_by_owner();
            record.ballot.owner == ballot.owner && older
        };
        let cleared = live.is_some_and(covers);
        if cleared {
            self.record = None;
        }
        // While another record stays live, a higher promise would only reject the renewals of its leader.
        if cleared || live.is_none() {
            self.promised = self.promised.max(ballot);
        }
        Some(cleared)
    }

    /// Releases the live record of a process that has ended, whichever round it belongs to. Returns
    /// the record, or `None` if there is none of this owner.
    pub fn on_owner_ended(&mut self, now: Time, owner: Owner) -> Option<Record> {
        let record = self.live_record(now).filter(|record| record.ballot.owner == owner)?;
        self.on_release(now, record.ballot, Flaws::default())?.then_some(record)
    }
}

/// For the model checker: time passes by moving every moment towards a fixed `now`, so that states
/// which differ only by the time of day are equal.
#[cfg(feature = "model")]
impl Acceptor {
    /// Moves every moment closer to `now` by `by`.
    pub fn age(&mut self, now: Time, by: std::time::Duration) {
        let earlier = |moment: Time| (moment - by).max(now);
        self.silent_until = earlier(self.silent_until);
        if let Some(record) = &mut self.record {
            record.until = earlier(record.until);
        }
        self.record = self.live_record(now);
    }
}
