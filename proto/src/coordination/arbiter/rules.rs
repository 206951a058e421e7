//! The rules by which nodes compete for one record of a store. They are a pure state machine, which the
//! model checker explores. `docs/internals/arbiter.md` explains why they are safe.
//!
//! No timestamps are compared. A holder counts from the moment at which it sent its last successful
//! write. Everybody else counts from the moment at which it first learned of that write.

use std::time::Duration;

use crate::coordination::election::rules::Timing as DriftBounds;
use crate::coordination::times::arbiter_authority_of;
use crate::coordination::work::assignment::TERM_STEP;
use crate::time::Time;

/// The durations of one node. Nodes can have different ones, because each record states its own.
#[derive(Clone, Copy, Debug)]
pub struct Timing {
    /// Time after a write for which its sender may lead, and within which its permits expire.
    pub lease: Duration,
    /// Time after a write for which its sender may give permits.
    pub authority: Duration,
    /// Time before the end of the lease at which the leader stops leading.
    pub guard: Duration,
    /// Returns a time that outlasts the given one on any other clock.
    pub outlast: fn(Duration) -> Duration,
}

impl Timing {
    /// Returns the durations for a lease of this length.
    #[must_use]
    pub fn of(lease: Duration) -> Self {
        let outlast =
            |span: Duration| if span.is_zero() { span } else { DriftBounds::of(span).record };
        Self {
            lease,
            authority: arbiter_authority_of(lease),
            guard: DriftBounds::of(lease).guard,
            outlast,
        }
    }

    /// Returns the time by which the turns of two candidates differ, and the longest pause of a holder
    /// between two attempts.
    pub(super) fn step(&self) -> Duration {
        (self.lease / 20).min(Duration::from_millis(250))
    }
}

/// When the rights of all earlier holders end, as durations or as moments.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub struct Expiry<T> {
    /// None of them gives permits any more.
    pub authority: T,
    /// None of them leads any more.
    pub lead: T,
    /// Their permits have expired, and the work has stopped.
    pub permits: T,
}

impl<T: Copy> Expiry<T> {
    const fn all(value: T) -> Self {
        Self { authority: value, lead: value, permits: value }
    }

    fn map<U>(self, convert: impl Fn(T) -> U) -> Expiry<U> {
        let Self { authority, lead, permits } = self;
        Expiry { authority: convert(authority), lead: convert(lead), permits: convert(permits) }
    }
}

/// The part of the record on which safety depends.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub struct Entry {
    /// Term of the holder, or of the last one.
    pub term: u64,
    /// Rises with each write of one process. Some stores keep the version of an unchanged value.
    pub sequence: u32,
    /// Instance id of the holder, or `None` if the record is released.
    pub owner: Option<u64>,
    /// Whether no earlier holder can lead any more.
    pub leads: bool,
    /// How long a successor waits, from the moment at which it learns of this write.
    pub waits: Expiry<Duration>,
}

/// The result of a read.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Found<V> {
    /// `None` if the record is missing.
    pub version: Option<V>,
    /// `None` if the record is missing or malformed.
    pub entry: Option<Entry>,
    /// Whether the store may have lost later writes.
    pub may_be_stale: bool,
}

impl<V> Found<V> {
    /// Returns the entry, if it is certainly the last one that was written.
    fn reliable(&self) -> Option<&Entry> {
        self.entry.as_ref().filter(|_| !self.may_be_stale)
    }
}

/// A conditional write.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Write<V> {
    /// The version that it replaces, or `None` if it creates the record.
    pub expected: Option<V>,
    /// The new content.
    pub entry: Entry,
    /// When it was sent, or earlier.
    pub sent: Time,
}

/// How far a holder has got.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Stage {
    /// Its write is unconfirmed, or an unknown predecessor may still give permits.
    Waiting,
    /// It renews the permits of its predecessor, which may still lead.
    Assigning,
    /// It leads.
    Leading,
}

/// One attempt of this node to hold the record.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Hold {
    term: u64,
    /// The sequence of its first write. Entries of this node with a lower one belong to earlier
    /// attempts.
    first_sequence: u32,
    stage: Stage,
    /// When the rights of the earlier holders end.
    inherited: Expiry<Time>,
    /// Whether a write is unconfirmed that replaces a missing or stale record.
    is_blind: bool,
    /// When the last confirmed write was sent.
    renewed: Option<Time>,
    /// Whether only the release remains.
    is_ended: bool,
}

impl Hold {
    fn has_authority(&self, timing: &Timing, now: Time) -> bool {
        let is_active = self.stage > Stage::Waiting && !self.is_ended;
        is_active && self.renewed.is_some_and(|at| now < at + timing.authority)
    }
}

/// The rights of a holder.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Tenure {
    /// The fencing token.
    pub term: u64,
    /// Never [`Stage::Waiting`].
    pub stage: Stage,
    /// When the last confirmed write was sent.
    pub renewed: Time,
    /// When the tenure ends unless it is renewed.
    pub until: Time,
    /// When the rights of the earlier holders end.
    pub inherited: Expiry<Time>,
}

/// One node's view of the record, and its own attempt to hold it. It has one request in flight at most.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Contender<V> {
    me: u64,
    sequence: u32,
    /// The highest term that any node may have used.
    highest_term: u64,
    /// The longest wait in the last reliable entry of another node, and in all that this node has learned of since.
    foreign_wait: Duration,
    /// The last known state of the record, and when this node learned of it.
    seen: Option<(Found<V>, Time)>,
    /// Whether a write has found another version than `seen`.
    is_outdated: bool,
    hold: Option<Hold>,
}

impl<V: Clone + Eq> Contender<V> {
    /// Returns the state of the process with this instance id.
    #[must_use]
    pub const fn new(me: u64) -> Self {
        Self {
            me,
            sequence: 0,
            highest_term: 0,
            foreign_wait: Duration::ZERO,
            seen: None,
            is_outdated: false,
            hold: None,
        }
    }

    /// Returns whether the next request must be a read.
    #[must_use]
    pub const fn must_read(&self) -> bool {
        self.is_outdated || self.seen.is_none()
    }

    /// Returns the last known version of the record.
    pub(super) fn version(&self) -> Option<&V> {
        self.seen.as_ref()?.0.version.as_ref()
    }

    /// Returns whether this node holds the record, tries to, or has yet to release it.
    #[must_use]
    pub const fn is_holding(&self) -> bool {
        self.hold.is_some()
    }

    /// Returns whether the next write releases the record.
    #[must_use]
    pub fn is_releasing(&self) -> bool {
        self.hold.as_ref().is_some_and(|hold| hold.is_ended)
    }

    /// Returns when the permits of all earlier holders have expired.
    pub(super) fn inherited_permits(&self) -> Time {
        self.hold.as_ref().map_or(Time::NEVER, |hold| hold.inherited.permits)
    }

    /// Returns the lowest term that a new holder may use.
    #[must_use]
    pub const fn next_term(&self) -> u64 {
        self.highest_term.saturating_add(TERM_STEP)
    }

    /// Returns a sequence that no write has.
    pub const fn next_sequence(&mut self) -> u32 {
        self.sequence = self.sequence.saturating_add(1);
        self.sequence
    }

    /// Returns the rights of this node, until [`expire`](Self::expire) or [`end`](Self::end) ends them.
    #[must_use]
    pub fn tenure(&self, timing: &Timing) -> Option<Tenure> {
        let hold =
            self.hold.as_ref().filter(|hold| hold.stage > Stage::Waiting && !hold.is_ended)?;
        let (term, stage, inherited, renewed) =
            (hold.term, hold.stage, hold.inherited, hold.renewed?);
        Some(Tenure {
            term,
            stage,
            renewed,
            until: renewed + timing.lease - timing.guard,
            inherited,
        })
    }

    /// Returns whether this node may give permits at this moment.
    #[must_use]
    pub fn has_authority(&self, timing: &Timing, now: Time) -> bool {
        self.hold.as_ref().is_some_and(|hold| hold.has_authority(timing, now))
    }

    /// Ends a tenure whose lease has expired.
    pub fn expire(&mut self, timing: &Timing, now: Time) {
        if self.tenure(timing).is_some_and(|tenure| now >= tenure.until) {
            self.end();
        }
    }

    /// Ends the tenure, or the attempt to get one. The next write releases the record.
    pub fn end(&mut self) {
        let is_own = self.seen.as_ref().is_some_and(|(found, _)| self.is_own(found));
        match &mut self.hold {
            Some(hold) if is_own => hold.is_ended = true,
            // There is nothing to release. A write that replaces another node's entry can still
            // succeed, and successors then wait a lease.
            Some(_) | None => self.hold = None,
        }
    }

    /// Records a term that another node has announced.
    pub fn note_term(&mut self, term: u64) {
        self.highest_term = self.highest_term.max(term);
    }

    /// Records the lease that a holder has announced, in case the record is lost before this node reads it.
    pub(super) fn note_lease(&mut self, timing: &Timing, lease: Duration) {
        if lease > timing.lease {
            self.foreign_wait = self.foreign_wait.max((timing.outlast)(lease));
        }
    }

    /// Records that the entry with this term and sequence had been written at this time.
    pub fn note_written(&mut self, term: u64, sequence: u32, at: Time) {
        if let Some((found, since)) = &mut self.seen
            && found
                .reliable()
                .is_some_and(|entry| (entry.term, entry.sequence) == (term, sequence))
        {
            *since = at.min(*since);
        }
    }

    /// Records that a process has exited. Its permits can still be valid.
    pub fn note_exit(&mut self, instance: u64) {
        let entry = self.seen.as_mut().and_then(|(found, _)| found.entry.as_mut());
        // A holder that does not lead yet states the waits of its predecessor, which may still run.
        if let Some(entry) = entry.filter(|entry| entry.owner == Some(instance) && entry.leads) {
            (entry.waits.authority, entry.waits.lead) = (Duration::ZERO, Duration::ZERO);
        }
    }

    /// Returns the time from which this node may [`take`](Self::take) the record.
    #[must_use]
    pub fn free_at(&self) -> Time {
        match &self.seen {
            Some((found, since)) if !self.is_outdated && self.hold.is_none() => {
                *since + found.reliable().map_or(Duration::ZERO, |entry| entry.waits.authority)
            }
            Some(_) | None => Time::NEVER,
        }
    }

    /// Begins an attempt to hold the record, if that is allowed at this time.
    pub fn take(&mut self, now: Time) {
        let Some((found, since)) = self.seen.as_ref().filter(|_| now >= self.free_at()) else {
            return;
        };
        // A missing record has no version that could prove that nobody has held it meanwhile. The wait
        // therefore begins when it exists again.
        let known = found.reliable().map(|entry| entry.waits.map(|wait| *since + wait));
        self.hold = Some(Hold {
            term: 0,
            first_sequence: self.sequence.saturating_add(1),
            stage: Stage::Waiting,
            inherited: known.unwrap_or(Expiry::all(Time::NEVER)),
            is_blind: false,
            renewed: None,
            is_ended: false,
        });
    }

    /// Turns an attempt that has written nothing yet into a release. Its write passes the inherited waits on, and
    /// gives this node no rights.
    pub(super) const fn forgo(&mut self) {
        if let Some(hold) = &mut self.hold {
            hold.is_ended = true;
        }
    }

    /// Returns the time from which a write takes this node to its next stage.
    #[must_use]
    pub fn advances_at(&self) -> Time {
        self.hold.as_ref().map_or(Time::NEVER, |hold| match hold.stage {
            Stage::Waiting => hold.inherited.authority,
            Stage::Assigning => hold.inherited.lead,
            Stage::Leading => Time::NEVER,
        })
    }

    /// Returns the write that takes, renews or releases the record. `clock_term` is the term of the wall
    /// clock.
    pub fn write(&mut self, timing: &Timing, now: Time, clock_term: u64) -> Option<Write<V>> {
        let (sequence, lowest_term) = (self.next_sequence(), self.next_term().max(clock_term));
        let (found, _) = self.seen.as_ref().filter(|_| !self.is_outdated)?;
        let hold = self.hold.as_mut()?;
        hold.is_blind |= found.reliable().is_none();
        // The term is fixed once the holder has used it.
        if hold.stage == Stage::Waiting {
            hold.term = hold.term.max(lowest_term);
        }
        let inherited = hold.inherited.map(|until| until.since(now));
        let waits = if hold.is_blind {
            // The predecessor is unknown, and may have had the longest lease that this node knows
            // of.
            Expiry::all(timing.lease.max(self.foreign_wait))
        } else if hold.is_ended {
            // After a release, only the permits of this node outlast the inherited waits.
            let own = hold.renewed.map_or(Time::ZERO, |at| at + timing.lease).since(now);
            Expiry { permits: inherited.permits.max(own), ..inherited }
        } else {
            // Each write includes the inherited waits, so they hold through any number of
            // takeovers.
            Expiry {
                authority: inherited.authority.max(timing.authority),
                lead: inherited.lead.max(timing.lease),
                permits: inherited.permits.max(timing.lease),
            }
        };
        let entry = Entry {
            term: hold.term,
            sequence,
            owner: (!hold.is_ended).then_some(self.me),
            leads: !hold.is_ended && !hold.is_blind && now >= hold.inherited.lead,
            waits: waits.map(timing.outlast),
        };
        Some(Write { expected: found.version.clone(), entry, sent: now })
    }

    /// Handles the success of a write.
    pub fn on_written(&mut self, timing: &Timing, now: Time, write: &Write<V>, version: V) {
        let (version, entry) = (Some(version), write.entry);
        self.seen = Some((Found { version, entry: Some(entry), may_be_stale: false }, now));
        // A response that arrives after the end of the lease must not revive the tenure.
        self.expire(timing, now);
        self.confirm(timing, now);
        if entry.owner.is_none() {
            self.hold = None; // the release is complete
        }
        let is_in_time = now < write.sent + timing.lease - timing.guard;
        let Some(hold) = self.hold.as_mut().filter(|hold| !hold.is_ended && is_in_time) else {
            return;
        };
        // The lease counts from the sending, which precedes the start of any successor's wait.
        hold.renewed = Some(write.sent);
        if write.sent >= hold.inherited.authority {
            hold.stage =
                hold.stage.max(if entry.leads { Stage::Leading } else { Stage::Assigning });
            self.highest_term = self.highest_term.max(hold.term);
        }
    }

    /// Handles a write that has found another version.
    pub const fn on_conflict(&mut self) {
        self.is_outdated = true;
    }

    /// Handles the result of a read.
    pub fn on_read(&mut self, timing: &Timing, now: Time, found: Found<V>) {
        let is_same = self.seen.as_ref().is_some_and(|(seen, _)| {
            seen.version == found.version && seen.may_be_stale == found.may_be_stale
        });
        if self.is_own(&found) {
            self.confirm(timing, now); // the response to that write was lost
        } else {
            if let Some(entry) = &found.entry {
                self.note_term(entry.term);
                if entry.owner != Some(self.me) {
                    // A stale entry can be older than that of a holder with a longer lease.
                    let known = if found.may_be_stale { self.foreign_wait } else { Duration::ZERO };
                    self.foreign_wait = entry.waits.permits.max(known);
                }
            }
            let continues = |hold: &Hold| match hold.stage {
                // No write of this node has succeeded yet, and the record is still the one to
                // replace.
                Stage::Waiting => is_same && !hold.is_ended,
                // No other node can have taken the record before it was deleted or lost.
                Stage::Assigning | Stage::Leading => {
                    found.reliable().is_none() && hold.has_authority(timing, now)
                }
            };
            self.hold.take_if(|hold| !continues(hold));
        }
        self.is_outdated = false;
        // The waits count from the first read of a version, so reading it again must not restart
        // them.
        if !is_same {
            self.seen = Some((found, now));
        }
    }

    /// Returns whether the present hold has written this entry.
    fn is_own(&self, found: &Found<V>) -> bool {
        let (Some(entry), Some(hold)) = (found.reliable(), &self.hold) else { return false };
        entry.owner == Some(self.me) && entry.sequence >= hold.first_sequence
    }

    /// Records that a write of the present hold has succeeded.
    fn confirm(&mut self, timing: &Timing, now: Time) {
        let Some(hold) = self.hold.as_mut().filter(|hold| hold.is_blind) else { return };
        hold.is_blind = false;
        // An unknown node may have held the record until now, unless this one has kept its
        // authority throughout. The wait for that node starts now, and ends an earlier tenure of
        // this one.
        if !hold.has_authority(timing, now) {
            let wait = (timing.outlast)(timing.lease).max(self.foreign_wait);
            hold.inherited = Expiry::all(now + wait);
            hold.is_ended |= hold.stage > Stage::Waiting;
        }
    }
}
