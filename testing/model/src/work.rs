//! A model of exclusive work: two workers, two leaders that follow each other, and messages that are
//! lost, repeated, late or reordered. Each step calls the rules that the engine uses.

use std::collections::BTreeSet;
use std::time::Duration;

use seafoam_proto::Time;
use seafoam_proto::assignment::{
    Ask, Assigner, Assignment, KeySet, Offer, Record, TERM_STEP, Tenure, Worker,
};
use stateright::{Model, Property};

const WORKERS: usize = 2;
/// Duration of a permit, and the time after which the leader regards it as expired.
const PERMIT: Duration = Duration::from_micros(2);
const HOLD: Duration = Duration::from_micros(2);
const FIRST_TERM: u64 = 1;
const SECOND_TERM: u64 = FIRST_TERM + TERM_STEP;
/// The ids under which a program confirms the end of its work on removed keys, and on a dropped one.
const STOP_ID: u64 = 9;
const DROP_ID: u64 = 10;
/// Hashes of two keys of the only slot.
const KEYS: [u32; 2] = [0, 1024];

/// A rule that the model breaks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum BrokenRule {
    /// A new leader does not wait for the permits of its predecessor.
    NoWait,
    /// The leader regards a permit as expired while the worker still uses it.
    ShortHold,
    /// A permit counts from the arrival of the answer.
    LateStart,
    /// A worker takes the duration of its permit from its own, longer lease.
    OwnLease,
    /// A program confirms that it has stopped before it has.
    EarlyStop,
    /// A worker keeps no note of a key that its program has dropped and is still stopping.
    ForgottenDrop,
    /// The handover note lists no holders.
    EmptyNote,
    /// A worker accepts answers of the last leader after it has reported to the next one.
    LateAnswer,
    /// An answer leaves before the record has a note that lists its worker.
    EarlyPermit,
}

/// What can happen in a run, besides messages and time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Incident {
    /// The leader is lost, and the next one knows nothing.
    Crash,
    /// The next leader gets the handover note.
    Handover,
    /// The next leader gets the last note that the store of a machine has recorded.
    RecordedNote,
    /// A program drops its keys from its list.
    Drop,
    /// Each worker lists only one of the two keys of the slot, and the leader is lost.
    DifferentLists,
    /// A program confirms its stop at any time after its permit has ended, as after a pause of its process.
    Pause,
}

/// The limits of one exploration.
#[derive(Clone, Copy, Debug)]
pub struct Work {
    /// Number of moments.
    pub ticks: u64,
    /// Number of questions that the workers ask.
    pub asks: u8,
    /// What happens once.
    pub incident: Incident,
    /// The rule that is broken, if any.
    pub broken: Option<BrokenRule>,
}

/// A worker and its program.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Side {
    worker: Worker,
    /// The keys on which the program works.
    busy: KeySet,
    /// Whether the program has dropped its keys from its list.
    has_dropped: bool,
    /// The term of the leader that the worker knows.
    term: u64,
}

/// A state of the model.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct WorkState {
    now: Time,
    asks_left: u8,
    sides: [Side; WORKERS],
    /// The term of the present leader, and its state.
    term: u64,
    leader: Assigner,
    asks: BTreeSet<(usize, Ask)>,
    answers: BTreeSet<(usize, Assignment)>,
    /// The holders that the note in the record lists, and the answers that wait for a newer note.
    recorded: BTreeSet<u32>,
    withheld: BTreeSet<(usize, Assignment)>,
    /// Whether the leader has taken the key from the worker that has it and should have it.
    has_interrupted: bool,
}

/// A step of the model.
#[derive(Clone, Debug, PartialEq, Eq)]
#[allow(clippy::large_enum_variant)] // steps are not stored
pub enum WorkStep {
    /// Time passes.
    Tick,
    /// The next leader takes over.
    NextLeader,
    /// The first leader writes its note into the record, and sends the answers that have waited.
    Record,
    /// A worker asks the leader of a term.
    Ask(usize, u64),
    /// A question arrives, perhaps again.
    Question(usize, Ask),
    /// An answer arrives, perhaps again.
    Answer(usize, Assignment),
    /// A program drops its keys from its list.
    Drop(usize),
    /// A program has stopped what it was told to stop.
    Stop(usize),
}

impl Model for Work {
    type State = WorkState;
    type Action = WorkStep;

    fn init_states(&self) -> Vec<WorkState> {
        let side = |_| {
            let (worker, busy) = (Worker::new(Time::ZERO), KeySet::default());
            Side { worker, busy, has_dropped: false, term: FIRST_TERM }
        };
        let state = self.leader(FIRST_TERM, Time::ZERO, Vec::new()).map(|leader| WorkState {
            now: Time(1),
            asks_left: self.asks,
            sides: std::array::from_fn(side),
            term: FIRST_TERM,
            leader,
            asks: BTreeSet::new(),
            answers: BTreeSet::new(),
            recorded: BTreeSet::new(),
            withheld: BTreeSet::new(),
            has_interrupted: false,
        });
        state.into_iter().collect()
    }

    fn actions(&self, state: &WorkState, steps: &mut Vec<WorkStep>) {
        if state.now.0 < self.ticks {
            steps.push(WorkStep::Tick);
        }
        let drops = self.incident == Incident::Drop;
        if state.term == FIRST_TERM && self.changes_leader() {
            steps.push(WorkStep::NextLeader);
        }
        if self.records_note(state) {
            steps.push(WorkStep::Record);
        }
        for (place, side) in state.sides.iter().enumerate() {
            if state.asks_left > 0 && side.worker.asked() < state.now {
                // Only a handover depends on whether a worker knows the next leader.
                let known = if self.has_note() { side.term } else { state.term };
                let terms = BTreeSet::from([known, state.term]);
                steps.extend(terms.into_iter().map(|term| WorkStep::Ask(place, term)));
            }
            if drops && !side.busy.is_empty() {
                steps.push(WorkStep::Drop(place));
            }
            steps.push(WorkStep::Stop(place));
        }
        steps.extend(state.asks.iter().cloned().map(|(place, it)| WorkStep::Question(place, it)));
        steps.extend(state.answers.iter().cloned().map(|(place, it)| WorkStep::Answer(place, it)));
    }

    fn next_state(&self, last: &WorkState, step: WorkStep) -> Option<WorkState> {
        let mut state = last.clone();
        match step {
            WorkStep::Tick => {
                state.now = state.now + Duration::from_micros(1);
                for side in &mut state.sides {
                    // The program has stopped when its permit ends.
                    side.worker.expire(state.now, STOP_ID);
                    if state.now >= side.worker.until() {
                        if self.incident != Incident::Pause {
                            side.worker.stopped_all();
                        }
                        side.busy = KeySet::default();
                    }
                }
            }
            WorkStep::NextLeader => {
                (state.term, state.leader) = (SECOND_TERM, self.successor(last)?);
                state.recorded.clear();
                state.withheld.clear();
            }
            WorkStep::Record => {
                state.recorded = holders_of(last);
                state.answers.append(&mut state.withheld);
            }
            WorkStep::Ask(place, term) => self.ask(&mut state, place, term),
            WorkStep::Question(place, ask) => self.answer(&mut state, place, &ask),
            WorkStep::Answer(place, answer) => {
                state.answers.remove(&(place, answer.clone())); // a repetition is ignored
                self.receive(&mut state, place, answer);
            }
            WorkStep::Drop(place) => {
                let side = &mut state.sides[place];
                let is_first = !std::mem::replace(&mut side.has_dropped, true);
                if is_first && self.broken != Some(BrokenRule::ForgottenDrop) {
                    side.worker.stop(side.worker.keys().clone(), DROP_ID);
                }
            }
            WorkStep::Stop(place) => {
                let side = &mut state.sides[place];
                side.worker.stopped_all();
                side.busy =
                    if side.has_dropped { KeySet::default() } else { side.worker.keys().clone() };
            }
        }
        if self.broken != Some(BrokenRule::LateStart) {
            // Nobody accepts these any more.
            state.answers.retain(|(_, answer)| state.now < answer.sent + PERMIT);
        }
        (state != *last).then_some(state)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        vec![
            Property::always("one worker at most works on a key", |_, state: &WorkState| {
                KEYS.iter().all(|key| !state.sides.iter().all(|side| side.busy.contains(*key)))
            }),
            Property::always("a late stop interrupts no other worker", |_, state: &WorkState| {
                !state.has_interrupted
            }),
            // Without these, a model in which nothing happens would pass.
            Property::sometimes(
                "keys move to the other worker",
                |model: &Self, state: &WorkState| {
                    // Two moments are enough for a handover, but not for the questions of a move.
                    model.ticks < 3 || state.sides.iter().all(|side| side.worker.version() > 0)
                },
            ),
            Property::sometimes(
                "the incident has its effect",
                |model: &Self, state: &WorkState| {
                    let mut working = state.sides.iter().filter(|side| !side.busy.is_empty());
                    let is_new = |side: &Side| side.worker.version() >> 18 >= SECOND_TERM;
                    match model.incident {
                        Incident::Crash => working.any(is_new),
                        Incident::Handover | Incident::RecordedNote => {
                            working.any(is_new) && state.now < Time(1) + HOLD
                        }
                        Incident::Drop => working.any(|side| side.has_dropped),
                        Incident::DifferentLists => working.count() == WORKERS,
                        Incident::Pause => {
                            working.count() == 1
                                && state.leader.holders(state.now).count() == WORKERS
                        }
                    }
                },
            ),
        ]
    }
}

fn record_of(leader: &Assigner, id: u32) -> Option<&Record> {
    leader.workers().find(|(worker, _)| *worker == id).map(|(_, record)| record)
}

fn holders_of(state: &WorkState) -> BTreeSet<u32> {
    state.leader.holders(state.now).map(|(id, _)| id).collect()
}

impl Work {
    const fn has_note(&self) -> bool {
        matches!(self.incident, Incident::Handover | Incident::RecordedNote)
    }

    /// The second leader has no successor that could read its note.
    fn records_note(&self, state: &WorkState) -> bool {
        self.incident == Incident::RecordedNote && state.term == FIRST_TERM
    }

    const fn changes_leader(&self) -> bool {
        !matches!(self.incident, Incident::Drop | Incident::Pause)
    }

    fn leader(&self, term: u64, ready: Time, holders: Vec<(u32, Time)>) -> Option<Assigner> {
        let hold = if self.broken == Some(BrokenRule::ShortHold) { PERMIT / 2 } else { HOLD };
        Assigner::new(Tenure { term, permit: PERMIT, hold, ready }, holders, 1)
    }

    fn successor(&self, state: &WorkState) -> Option<Assigner> {
        let knows_all = matches!(self.broken, Some(BrokenRule::NoWait | BrokenRule::EmptyNote));
        if knows_all {
            self.leader(SECOND_TERM, Time::ZERO, Vec::new())
        } else if self.incident == Incident::Handover {
            self.leader(SECOND_TERM, Time::ZERO, state.leader.holders(state.now).collect())
        } else if self.incident == Incident::RecordedNote {
            let holders = state.recorded.iter().map(|id| (*id, state.now + HOLD));
            self.leader(SECOND_TERM, Time::ZERO, holders.collect())
        } else {
            self.leader(SECOND_TERM, state.now + HOLD, Vec::new())
        }
    }

    fn ask(&self, state: &mut WorkState, place: usize, term: u64) {
        let lacks = (self.incident == Incident::DifferentLists).then_some(KEYS[place]);
        let offer = Offer { weight: 1, declined: KeySet::of_keys(lacks), takes_exceptions: true };
        let side = &mut state.sides[place];
        side.term = term;
        let noted = if self.broken == Some(BrokenRule::LateAnswer) { FIRST_TERM } else { term };
        let ask = Ask { term, ..side.worker.ask(state.now, noted, offer) };
        state.asks.insert((place, ask));
        state.asks_left -= 1;
    }

    fn answer(&self, state: &mut WorkState, place: usize, ask: &Ask) {
        // The same leader ignores a repetition, but the next one may get it.
        if state.term == SECOND_TERM || !self.changes_leader() {
            state.asks.remove(&(place, ask.clone()));
        }
        let (now, id) = (state.now, u32::from(place == 0) + 1);
        let had_key = record_of(&state.leader, id).is_some_and(|record| {
            now < record.until
                && record.told == (ask.version, ask.keys.clone())
                && !ask.keys.is_empty()
        });
        if !state.leader.on_ask(now, id, &["b", "a"][place].into(), ask) {
            return;
        }
        let Some(answer) = state.leader.answer(now, id, ask, || true) else { return };
        let is_wanted = record_of(&state.leader, id).is_some_and(|it| !it.wanted.is_empty());
        state.has_interrupted |=
            self.incident == Incident::Pause && had_key && is_wanted && answer.keys.is_empty();
        let is_unrecorded = self.records_note(state) && holders_of(state) != state.recorded;
        if is_unrecorded && self.broken != Some(BrokenRule::EarlyPermit) {
            state.withheld.insert((place, answer));
        } else {
            state.answers.insert((place, answer));
        }
    }

    fn receive(&self, state: &mut WorkState, place: usize, mut answer: Assignment) {
        if self.broken == Some(BrokenRule::LateStart) {
            answer.permit += state.now.since(answer.sent);
        } else if self.broken == Some(BrokenRule::OwnLease) {
            answer.permit *= 2;
        }
        let side = &mut state.sides[place];
        let Some(change) = side.worker.on_answer(state.now, &answer, STOP_ID) else { return };
        if !side.has_dropped {
            side.busy = side.busy.union(&change.added);
        }
        // The program gets no event about keys that it does not list.
        if side.has_dropped || self.broken == Some(BrokenRule::EarlyStop) {
            side.worker.stopped(STOP_ID);
        }
    }

    /// Explores all states. Returns their number and the names of the properties that do not hold.
    #[must_use]
    pub fn explore(self) -> (usize, Vec<&'static str>) {
        crate::explore::violated(self, crate::explore::enough(self.broken.is_some()))
    }
}
