//! A model of the upgrade from plain permits to locks in the store, and of the way back. The record passes
//! between current nodes and those of 0.6.0 without `defaults`, which give plain permits and cannot be told apart on the
//! wire. Meanwhile, a worker that reaches only the store wants the job.
//!
//! The steps call the rules of the engine for the record, and add those of 0.6.0 for plain permits. Requests take no
//! time, because the model of the arbiter covers their delays. The lock is exclusive by assumption, and tokens are not modelled.

use std::time::Duration;

use seafoam_proto::Time;
use seafoam_proto::unstable::arbiter_rules::{
    Clearance, Contender, Entry, Found, JobMode, JobTerms, Timing, Write,
};
use stateright::{Model, Property};

const TICK: Duration = Duration::from_micros(5);
const LEASE: Duration = Duration::from_micros(10);
const TIMING: Timing =
    Timing { lease: LEASE, authority: TICK, guard: Duration::ZERO, outlast: |span| span };
const TERMS: JobTerms = JobTerms { notice: LEASE, floor: 0, offset: 0 };

/// A rule that the model breaks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum BrokenUpgradeRule {
    /// A worker relies on its lock alone, and ignores the record of the leader.
    LockAlone,
    /// A leader states the terms while its own plain permits are valid.
    EarlyTerms,
    /// A release that removes the terms does not make the successor wait for their notice.
    NoNotice,
    /// Every successor uses the handover note.
    ReadableNote,
    /// A leader nominates without a wait for inherited permits, although its record has no terms.
    EarlyNomination,
    /// A nominee of 0.6.0 starts to work when a leader confirms its nomination by a plain permit.
    TrustsNomination,
    /// A worker starts without reading the record after it has acquired the lock.
    NoSecondRead,
}

/// The limits of one exploration.
#[derive(Clone, Debug)]
pub struct JobLocks {
    /// For each candidate for the lead, whether it can give plain permits.
    pub gives_permits: [bool; 2],
    /// Number of moments. A lease has two.
    pub ticks: u32,
    /// Number of writes, deletions and failovers.
    pub writes: u8,
    /// The rule that is broken, if any.
    pub broken: Option<BrokenUpgradeRule>,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Record {
    found: Found<u8>,
    written: Time,
    terms: Option<JobTerms>,
    /// Whether it has a handover note for locks.
    has_note: bool,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Candidate {
    rules: Contender<u8>,
    mode: JobMode,
    has_note: bool,
    /// Whether the write that began its tenure has stated terms.
    began_with_terms: bool,
    /// When its plain permits have expired.
    plain_until: Time,
    /// Whether its release omits the terms, so that the next tenure can give plain permits.
    ends_terms: bool,
}

impl Candidate {
    /// Returns whether it may give a plain permit that has expired at `until`, and records it if so.
    fn allow_plain_permit(&mut self, until: Time) -> bool {
        let is_allowed = self.mode.terms().is_none();
        if is_allowed {
            self.plain_until = self.plain_until.max(until);
        }
        is_allowed
    }
}

/// Who has the lock.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Lock {
    Free,
    Nominee,
    Isolated { has_started: bool },
}

/// A state of the model.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct JobLocksState {
    now: Time,
    record: Record,
    writes_left: u8,
    candidates: [Candidate; 2],
    lock: Lock,
    clearance: Clearance,
    /// End of the permit of a nominee that reaches the leader.
    nominated_until: Time,
    /// End of the work under plain permits.
    plain_until: Time,
}

/// A step of the model. A number selects a candidate.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum JobLocksStep {
    /// Time passes.
    Tick,
    /// It reads the record, and takes or renews it. With `true`, a worker has just asked for a plain permit.
    Write(usize, bool),
    /// It releases the record, with `true` for a worker that asks for a plain permit.
    Release(usize, bool),
    /// It gives the job to a worker by a plain permit.
    Permit(usize),
    /// It nominates a worker, which acquires the lock if that is free.
    Nominate(usize),
    /// It renews the nominee's permit as a plain one, which only a worker of 0.6.0 accepts.
    Confirm(usize),
    /// The isolated worker acquires the lock.
    Acquire,
    /// The isolated worker reads the record.
    Read,
    /// The record is deleted, or with `true` becomes possibly stale.
    Lose(bool),
}

impl JobLocksState {
    fn store(&mut self, entry: Option<Entry>, may_be_stale: bool) -> Option<()> {
        self.writes_left = self.writes_left.checked_sub(1)?;
        let found = Found { version: entry.map(|_| self.writes_left), entry, may_be_stale };
        self.record = Record { found, written: self.now, terms: None, has_note: false };
        Some(())
    }

    /// Returns whether a candidate may give the job to a worker that does not have it.
    fn may_assign(&self, index: usize) -> bool {
        let Candidate { rules, has_note, .. } = &self.candidates[index];
        let has_waited =
            rules.tenure(&TIMING).is_some_and(|tenure| self.now >= tenure.inherited.permits);
        let is_free = self.now >= self.plain_until.max(self.nominated_until);
        rules.has_authority(&TIMING, self.now) && (has_waited || *has_note) && is_free
    }
}

impl JobLocks {
    fn breaks(&self, rule: BrokenUpgradeRule) -> bool {
        self.broken == Some(rule)
    }

    /// Returns whether a candidate may nominate a worker. With terms in its record, it waits for no permit.
    fn may_nominate(&self, state: &JobLocksState, index: usize) -> bool {
        let has_authority = state.candidates[index].rules.has_authority(&TIMING, state.now);
        let skips_wait = state.candidates[index].began_with_terms
            || self.breaks(BrokenUpgradeRule::EarlyNomination);
        state.may_assign(index) || (has_authority && skips_wait)
    }

    fn isolated_works(&self, state: &JobLocksState) -> bool {
        let Lock::Isolated { has_started } = state.lock else { return false };
        self.breaks(BrokenUpgradeRule::LockAlone)
            || (has_started && state.now < state.clearance.until())
    }

    fn write(&self, state: &mut JobLocksState, index: usize, is_asked: bool) -> Option<()> {
        let now = state.now;
        let Record { found, written, terms, has_note } = state.record.clone();
        let node = &mut state.candidates[index];
        let entry = found.entry;
        node.rules.expire(&TIMING, now);
        node.rules.on_read(&TIMING, now, found);
        // No announcement can arrive earlier than this.
        entry.inspect(|entry| node.rules.note_written(entry.term, entry.sequence, written));
        if !node.rules.is_holding() {
            node.mode = JobMode::inheriting(terms);
            (node.plain_until, node.ends_terms) = (Time::ZERO, false);
            node.has_note =
                has_note && (terms.is_some() || self.breaks(BrokenUpgradeRule::ReadableNote));
            node.rules.take(now);
        }
        if is_asked {
            node.allow_plain_permit(now + TICK);
        }
        let mut write = node.rules.write(&TIMING, now, now.0 << 16)?;
        let terms = self.complete(node, &mut write);
        if node.rules.tenure(&TIMING).is_none() {
            node.began_with_terms = terms.is_some();
        }
        node.rules.on_written(&TIMING, now, &write, state.writes_left.checked_sub(1)?);
        node.mode.on_written(now);
        let has_note = write.entry.owner.is_none() && node.mode.terms().is_some();
        state.store(Some(write.entry), false)?;
        (state.record.terms, state.record.has_note) = (terms, has_note);
        Some(())
    }

    /// Completes a write, and returns the terms for its record.
    fn complete(&self, node: &mut Candidate, write: &mut Write<u8>) -> Option<JobTerms> {
        if node.mode.terms().is_none() && write.sent < node.plain_until {
            return None;
        }
        let terms = node.mode.complete(&node.rules, write, TERMS)?;
        if !node.ends_terms || write.entry.owner.is_some() {
            return Some(terms);
        }
        if !self.breaks(BrokenUpgradeRule::NoNotice) {
            write.entry.waits.permits = write.entry.waits.permits.max(terms.notice);
        }
        None
    }

    fn give_plain_permit(&self, state: &mut JobLocksState, index: usize) -> Option<()> {
        let node = &mut state.candidates[index];
        let until = node.rules.tenure(&TIMING)?.until;
        let noted = if self.breaks(BrokenUpgradeRule::EarlyTerms) { Time::ZERO } else { until };
        let is_allowed =
            node.rules.has_authority(&TIMING, state.now) && node.allow_plain_permit(noted);
        is_allowed.then(|| state.plain_until = until)
    }

    fn read(&self, state: &mut JobLocksState) {
        let Record { found: Found { entry, .. }, terms, .. } = state.record;
        state.clearance.on_read(LEASE, state.now, entry, terms);
        if let Lock::Isolated { has_started } = &mut state.lock {
            *has_started |= terms.is_some();
        }
    }

    /// Explores all states. Returns their number and the names of the properties that do not hold.
    #[must_use]
    pub fn explore(self) -> (usize, Vec<&'static str>) {
        let enough = crate::explore::enough(self.broken.is_some());
        crate::explore::violated(self, enough)
    }
}

impl Model for JobLocks {
    type State = JobLocksState;
    type Action = JobLocksStep;

    /// A leader without terms has released the record long ago, and the isolated worker has read it.
    fn init_states(&self) -> Vec<JobLocksState> {
        let found = Found {
            version: Some(self.writes),
            entry: Some(Entry::default()),
            may_be_stale: false,
        };
        let candidate = |id| Candidate {
            rules: Contender::new(id),
            mode: JobMode::default(),
            has_note: false,
            began_with_terms: false,
            plain_until: Time::ZERO,
            ends_terms: false,
        };
        let mut state = JobLocksState {
            now: Time::ZERO,
            record: Record { found, written: Time::ZERO, terms: None, has_note: false },
            writes_left: self.writes,
            candidates: [0, 1].map(candidate),
            lock: Lock::Free,
            clearance: Clearance::default(),
            nominated_until: Time::ZERO,
            plain_until: Time::ZERO,
        };
        self.read(&mut state);
        vec![state]
    }

    fn actions(&self, state: &JobLocksState, steps: &mut Vec<JobLocksStep>) {
        use JobLocksStep::{Acquire, Confirm, Lose, Nominate, Permit, Read, Release, Tick, Write};
        steps.extend((state.now < Time::ZERO + TICK * self.ticks).then_some(Tick));
        steps.extend((state.lock == Lock::Free).then_some(Acquire));
        steps.extend([Read, Lose(false), Lose(true)]);
        for (index, node) in state.candidates.iter().enumerate() {
            steps.push(Write(index, false));
            steps.extend(node.rules.is_holding().then_some(Release(index, false)));
            steps.extend(self.may_nominate(state, index).then_some(Nominate(index)));
            if !self.gives_permits[index] {
                continue;
            }
            steps.push(Write(index, true));
            if node.rules.is_holding() {
                steps.extend(node.mode.terms().map(|_| Release(index, true)));
            }
            steps.extend(state.may_assign(index).then_some(Permit(index)));
            let accepts =
                state.lock == Lock::Nominee || self.breaks(BrokenUpgradeRule::TrustsNomination);
            steps.extend((accepts && state.now < state.nominated_until).then_some(Confirm(index)));
        }
    }

    fn next_state(&self, last: &JobLocksState, step: JobLocksStep) -> Option<JobLocksState> {
        let mut state = last.clone();
        match step {
            JobLocksStep::Tick => state.now = state.now + TICK,
            JobLocksStep::Write(index, is_asked) => self.write(&mut state, index, is_asked)?,
            JobLocksStep::Release(index, ends_terms) => {
                state.candidates[index].ends_terms |= ends_terms;
                state.candidates[index].rules.end();
                self.write(&mut state, index, false)?;
            }
            JobLocksStep::Permit(index) => self.give_plain_permit(&mut state, index)?,
            JobLocksStep::Nominate(index) => {
                state.nominated_until = state.candidates[index].rules.tenure(&TIMING)?.until;
                if state.lock == Lock::Free {
                    state.lock = Lock::Nominee;
                }
            }
            JobLocksStep::Confirm(index) => {
                self.give_plain_permit(&mut state, index)?;
                state.nominated_until = Time::ZERO;
            }
            JobLocksStep::Acquire => {
                state.lock =
                    Lock::Isolated { has_started: self.breaks(BrokenUpgradeRule::NoSecondRead) };
            }
            JobLocksStep::Read => self.read(&mut state),
            JobLocksStep::Lose(is_stale) => {
                state.store(last.record.found.entry.filter(|_| is_stale), is_stale)?;
            }
        }
        if state.lock == Lock::Nominee && state.now >= state.nominated_until {
            state.lock = Lock::Free;
        }
        Some(state)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        vec![
            Property::always("one worker", |model: &Self, state: &JobLocksState| {
                let nominee_works =
                    state.lock == Lock::Nominee && state.now < state.nominated_until;
                !(model.isolated_works(state) || nominee_works) || state.now >= state.plain_until
            }),
            Property::sometimes(
                "a lock follows a permit",
                |model: &Self, state: &JobLocksState| {
                    model.isolated_works(state) && state.plain_until > Time::ZERO
                },
            ),
            Property::sometimes("a permit follows a lock", |_, state: &JobLocksState| {
                state.lock == Lock::Isolated { has_started: true } && state.now < state.plain_until
            }),
        ]
    }
}
