//! A model of one register: three keepers, two proposers, and messages that are lost, repeated, late or
//! reordered. Keepers copy from each other, and one can restart without its memory.
//!
//! It runs the engine's rules for keepers and readings. Each change appends the proposer's number to the
//! value, so of two results, one must begin with the other.
//!
//! The expiry of registers is not modelled.

use std::collections::BTreeSet;
use std::sync::Arc;

use seafoam_proto::Time;
use seafoam_proto::unstable::register_rules::{Ballot, Content, Reading, Register, RegisterState};
use stateright::{HasDiscoveries, Model, Property};

const KEEPERS: usize = 3;
const QUORUM: usize = 2;
const NOW: Time = Time::ZERO;

/// A rule of registers that the model breaks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum BrokenRegisterRule {
    /// A prepare only reads.
    NoPromises,
    /// A reader counts a copied value as accepted.
    CopiesCount,
    /// A keeper without its memory votes without a copy.
    NoCopy,
}

/// The limits of one exploration.
#[derive(Clone, Copy, Debug)]
pub struct Registers {
    /// Whether keeper 0 restarts without its memory. Otherwise it copies from keeper 1 once.
    pub restarts: bool,
    /// The counter of the first ballot of proposer 1. Those of proposer 0 are 2 and 3.
    pub rival_counter: u64,
    /// The rule that is broken, if any.
    pub broken: Option<BrokenRegisterRule>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
struct Proposer {
    states: [Option<RegisterState>; KEEPERS],
    /// Its proposals. The second one skips the prepares.
    proposals: Vec<Arc<[u8]>>,
    /// The keepers that have accepted the last one, as bits.
    accepted: u8,
}

/// A state of the model.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct RegistersState {
    keepers: [Register; KEEPERS],
    proposers: [Proposer; 2],
    has_copied: bool,
    /// The values that a proposer has written or a reader has found chosen.
    results: BTreeSet<Arc<[u8]>>,
}

/// A step of the model.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RegistersStep {
    /// The prepare of a proposer arrives at a keeper.
    Prepare(usize, usize),
    /// A proposer makes its next proposal.
    Propose(usize),
    /// A proposal of a proposer, by its index, arrives at a keeper.
    Accept(usize, usize, usize),
    /// A reader asks all keepers but this one.
    Read(usize),
    /// Keeper 0 copies, after a restart if the model has one.
    Copy,
}

impl Registers {
    const fn ballot(&self, proposer: usize, index: usize) -> Ballot {
        let first = if proposer == 0 { 2 } else { self.rival_counter };
        Ballot { counter: first + index as u64, proposer: proposer as u32 }
    }

    fn propose(&self, state: &mut RegistersState, number: usize) -> Option<()> {
        let proposer = &mut state.proposers[number];
        let value = match proposer.proposals.as_slice() {
            [] => {
                let states: Vec<_> = proposer.states.iter().flatten().collect();
                let reading = Reading::of(&states, self.ballot(number, 0), QUORUM)?;
                let needs_none = self.broken == Some(BrokenRegisterRule::NoPromises);
                (reading.is_promised || needs_none).then_some(reading.latest.value)?
            }
            [first] if proposer.accepted.count_ones() as usize >= QUORUM => Arc::clone(first),
            _ => return None,
        };
        proposer.proposals.push([&value[..], &[number as u8]].concat().into());
        (proposer.states, proposer.accepted) = Default::default();
        Some(())
    }

    fn accept(&self, state: &mut RegistersState, number: usize, index: usize, keeper: usize) {
        let proposer = &mut state.proposers[number];
        let content =
            Content { value: Arc::clone(&proposer.proposals[index]), ..Content::default() };
        let is_accepted = state.keepers[keeper].accept(NOW, self.ballot(number, index), &content);
        if is_accepted && index + 1 == proposer.proposals.len() {
            proposer.accepted |= 1 << keeper;
            if proposer.accepted.count_ones() as usize >= QUORUM {
                state.results.insert(content.value);
            }
        }
    }

    fn read(&self, state: &mut RegistersState, absent: usize) -> Option<()> {
        let asked = (0..KEEPERS).filter(|keeper| *keeper != absent);
        let mut states: Vec<_> = asked.map(|keeper| state.keepers[keeper].state(NOW)).collect();
        if self.broken == Some(BrokenRegisterRule::CopiesCount) {
            states.iter_mut().for_each(|state| state.is_copy = false);
        }
        let reading = Reading::of(&states.iter().collect::<Vec<_>>(), Ballot::default(), QUORUM)?;
        state.results.extend(reading.is_chosen.then_some(reading.latest.value));
        Some(())
    }

    fn copy(&self, state: &mut RegistersState) {
        state.has_copied = true;
        let mut sources = 1..2;
        if self.restarts {
            state.keepers[0] = Register::default();
            // It copies only when the responses of its previous process count no longer.
            for proposer in &mut state.proposers {
                proposer.states[0] = None;
                if (proposer.accepted.count_ones() as usize) < QUORUM {
                    proposer.accepted &= !1;
                }
            }
            sources.end = if self.broken == Some(BrokenRegisterRule::NoCopy) { 1 } else { KEEPERS };
        }
        for source in sources {
            let copied = state.keepers[source].state(NOW);
            state.keepers[0].merge(NOW, &copied);
        }
    }

    /// Explores all states. Returns their number and the names of the properties that do not hold.
    #[must_use]
    pub fn explore(self) -> (usize, Vec<&'static str>) {
        crate::explore::violated(self, HasDiscoveries::All)
    }
}

impl Model for Registers {
    type State = RegistersState;
    type Action = RegistersStep;

    fn init_states(&self) -> Vec<RegistersState> {
        vec![RegistersState::default()]
    }

    fn actions(&self, state: &RegistersState, steps: &mut Vec<RegistersStep>) {
        for (number, proposer) in state.proposers.iter().enumerate() {
            steps.push(RegistersStep::Propose(number));
            for keeper in 0..KEEPERS {
                steps.push(RegistersStep::Prepare(number, keeper));
                steps.extend(
                    (0..proposer.proposals.len())
                        .map(|it| RegistersStep::Accept(number, it, keeper)),
                );
            }
        }
        steps.extend((0..KEEPERS).map(RegistersStep::Read));
        steps.extend((!state.has_copied).then_some(RegistersStep::Copy));
    }

    fn next_state(&self, last: &RegistersState, step: RegistersStep) -> Option<RegistersState> {
        let mut state = last.clone();
        match step {
            RegistersStep::Prepare(number, keeper) => {
                if self.broken != Some(BrokenRegisterRule::NoPromises) {
                    state.keepers[keeper].prepare(NOW, self.ballot(number, 0), true);
                }
                let proposer = &mut state.proposers[number];
                if proposer.proposals.is_empty() {
                    proposer.states[keeper] = Some(state.keepers[keeper].state(NOW));
                }
            }
            RegistersStep::Propose(number) => self.propose(&mut state, number)?,
            RegistersStep::Accept(number, index, keeper) => {
                self.accept(&mut state, number, index, keeper);
            }
            RegistersStep::Read(absent) => self.read(&mut state, absent)?,
            RegistersStep::Copy => self.copy(&mut state),
        }
        (state != *last).then_some(state)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        vec![
            Property::always("no change is lost", |_, state: &RegistersState| {
                let later = state.results.iter().skip(1);
                state.results.iter().zip(later).all(|(one, next)| next.starts_with(one))
            }),
            // Without this, a model in which nothing happens would pass.
            Property::sometimes("all changes take effect", |_, state: &RegistersState| {
                state.has_copied && state.results.iter().any(|value| value.len() == 3)
            }),
        ]
    }
}
