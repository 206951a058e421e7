//! A model of one claim: three voters, two callers, and messages that are lost, repeated, late or
//! reordered. A voter can restart with or without its memory, and a caller can crash. In each state,
//! the model also asks what a later call would return.
//!
//! Unlike the other models, this one restates the rules; the simulator checks the engine's code. It
//! has no expiry, and one list of voters. A caller that prolongs its votes begins a new attempt, and one
//! that has been unreachable for 10 minutes counts as crashed.

use stateright::{HasDiscoveries, Model, Property};

const VOTERS: usize = 3;
const CALLERS: usize = 2;
const MAJORITY: u32 = 2;

/// A rule of claims that the model breaks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum BrokenClaimRule {
    /// A voter answers before its vote is on disk.
    NoSync,
    /// A caller counts votes of an attempt that it has given up.
    OldVotes,
    /// A voter removes a vote for a later attempt than the one that was given up.
    LateRelease,
    /// A voter without its memory copies from one other voter only.
    OneSource,
    /// Such a voter copies while votes of its previous process still count.
    NoQuiet,
    /// A call loses only to a single crashed caller, and not to several that share the votes.
    OneRival,
    /// A call also loses to callers that still run.
    Impatient,
}

/// The limits of one exploration.
#[derive(Clone, Copy, Debug)]
pub struct Claim {
    /// Number of attempts of each caller.
    pub attempts: [u8; CALLERS],
    /// Whether the voters have disks.
    pub disks: bool,
    /// The rule that is broken, if any.
    pub broken: Option<BrokenClaimRule>,
}

/// The attempt of each caller for which a voter has voted; 0 = none.
type Votes = [u8; CALLERS];

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
struct Caller {
    /// The questions of this attempt and all earlier ones, and the releases of the earlier ones,
    /// can arrive at any time.
    attempt: u8,
    /// Voters, as bits, whose votes it has received or can still receive.
    votes: u8,
    has_won: bool,
    /// Its messages can still arrive.
    has_crashed: bool,
}

/// A state of the model.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct ClaimState {
    callers: [Caller; CALLERS],
    voters: [Votes; VOTERS],
    /// Voters are alike, so only voter 0 restarts.
    has_restarted: bool,
    /// The voters, as bits, that voter 0 has copied, while it may not vote.
    copied: Option<u8>,
}

/// A step of the model.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ClaimStep {
    /// A question of a caller's attempt arrives at a voter.
    Ask(usize, u8, usize),
    /// The release of a caller's attempt arrives at a voter.
    Release(usize, u8, usize),
    /// A caller gives up its attempt and begins the next one.
    Yield(usize),
    /// A caller has received the votes of a majority.
    Win(usize),
    /// A caller crashes.
    Crash(usize),
    /// Voter 0 restarts.
    Restart,
    /// Voter 0 copies the votes of another one.
    Copy(usize),
}

impl Model for Claim {
    type State = ClaimState;
    type Action = ClaimStep;

    fn init_states(&self) -> Vec<ClaimState> {
        let caller = Caller { attempt: 1, ..Caller::default() };
        vec![ClaimState { callers: [caller; CALLERS], ..ClaimState::default() }]
    }

    fn actions(&self, state: &ClaimState, steps: &mut Vec<ClaimStep>) {
        for (number, caller) in state.callers.iter().enumerate() {
            for voter in 0..VOTERS {
                steps.extend((1..=caller.attempt).map(|it| ClaimStep::Ask(number, it, voter)));
                steps.extend((1..caller.attempt).map(|it| ClaimStep::Release(number, it, voter)));
            }
            if caller.has_crashed {
                continue;
            }
            steps.push(ClaimStep::Crash(number));
            if !caller.has_won && caller.attempt < self.attempts[number] {
                steps.push(ClaimStep::Yield(number));
            }
            if caller.votes.count_ones() >= MAJORITY {
                steps.push(ClaimStep::Win(number));
            }
        }
        if !state.has_restarted {
            steps.push(ClaimStep::Restart);
        }
        if state.copied.is_some() {
            steps.extend((1..VOTERS).map(ClaimStep::Copy));
        }
    }

    fn next_state(&self, last: &ClaimState, step: ClaimStep) -> Option<ClaimState> {
        let mut state = last.clone();
        match step {
            ClaimStep::Ask(caller, attempt, voter) => self.ask(&mut state, caller, attempt, voter),
            ClaimStep::Release(caller, attempt, voter) => {
                let vote = &mut state.voters[voter][caller];
                if *vote <= attempt || self.breaks(BrokenClaimRule::LateRelease) {
                    *vote = 0;
                }
            }
            ClaimStep::Yield(caller) => {
                state.callers[caller].attempt += 1;
                if !self.breaks(BrokenClaimRule::OldVotes) {
                    state.callers[caller].votes = 0;
                }
            }
            ClaimStep::Win(caller) => state.callers[caller].has_won = true,
            ClaimStep::Crash(caller) => {
                let caller = &mut state.callers[caller];
                (caller.has_crashed, caller.votes) = (true, 0);
            }
            ClaimStep::Restart => {
                state.has_restarted = true;
                state.copied = (!self.disks).then_some(0);
                if !self.disks || self.breaks(BrokenClaimRule::NoSync) {
                    state.voters[0] = Votes::default();
                }
            }
            ClaimStep::Copy(source) => self.copy(&mut state, source),
        }
        (state != *last).then_some(state)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        vec![
            Property::always("one caller at most wins", |_, state: &ClaimState| {
                !state.callers.iter().all(|caller| caller.has_won)
            }),
            Property::always("a later call is decided", |model: &Self, state: &ClaimState| {
                let state = model.after_faults(state);
                let is_reported = |caller: &Caller| caller.has_won && !caller.has_crashed;
                state.callers.iter().any(is_reported) || model.later_call(&state).is_some()
            }),
            Property::always("no call loses a free name", |model: &Self, state: &ClaimState| {
                model.later_call(state) != Some(false)
                    || model.later_call(&model.after_faults(state)) != Some(true)
            }),
            // Without these, a model in which nothing happens would pass.
            Property::sometimes("a later attempt wins", |_, state: &ClaimState| {
                state.callers.iter().any(|caller| caller.has_won && caller.attempt > 1)
            }),
            Property::sometimes("a restarted voter votes", |_, state: &ClaimState| {
                let counts = |caller: &Caller| caller.has_won && caller.votes & 1 != 0;
                state.has_restarted && state.copied.is_none() && state.callers.iter().any(counts)
            }),
        ]
    }
}

impl Claim {
    fn breaks(&self, rule: BrokenClaimRule) -> bool {
        self.broken == Some(rule)
    }

    fn ask(&self, state: &mut ClaimState, caller: usize, attempt: u8, voter: usize) {
        let votes = &mut state.voters[voter];
        if votes[1 - caller] != 0 || (voter == 0 && state.copied.is_some()) {
            return;
        }
        votes[caller] = votes[caller].max(attempt);
        let caller = &mut state.callers[caller];
        if attempt == caller.attempt || self.breaks(BrokenClaimRule::OldVotes) {
            caller.votes |= 1 << voter;
        }
    }

    fn copy(&self, state: &mut ClaimState, source: usize) {
        if !self.breaks(BrokenClaimRule::NoQuiet) {
            state.callers.iter_mut().for_each(|caller| caller.votes &= !1);
        }
        for caller in 0..CALLERS {
            state.voters[0][caller] = state.voters[0][caller].max(state.voters[source][caller]);
        }
        let needed = if self.breaks(BrokenClaimRule::OneSource) { 1 } else { 2 };
        let copied = state.copied.map(|copied| copied | 1 << source);
        state.copied = copied.filter(|copied| copied.count_ones() < needed);
    }

    /// Returns the state after voter 0 has completed its copy, and the calls that can still fail have
    /// returned their votes.
    fn after_faults(&self, state: &ClaimState) -> ClaimState {
        let mut state = state.clone();
        for source in 1..VOTERS {
            if state.copied.is_some_and(|copied| copied & 1 << source == 0) {
                self.copy(&mut state, source);
            }
        }
        for (number, caller) in state.callers.iter().enumerate() {
            if !caller.has_won && !caller.has_crashed {
                state.voters.iter_mut().for_each(|votes| votes[number] = 0);
            }
        }
        state
    }

    /// Returns the result of a third caller that reaches all voters, or `None` if it must wait.
    fn later_call(&self, state: &ClaimState) -> Option<bool> {
        let ready = &state.voters[usize::from(state.copied.is_some())..];
        // A voter that has copied the votes of both callers names only the first one.
        let rival_of = |votes: &Votes| votes.iter().position(|attempt| *attempt != 0);
        let count = |rival| ready.iter().filter(|votes| rival_of(votes) == rival).count();
        let is_gone = |caller: &usize| {
            state.callers[*caller].has_crashed || self.breaks(BrokenClaimRule::Impatient)
        };
        let abandoned = (0..CALLERS).filter(is_gone).map(|caller| count(Some(caller)));
        let abandoned = match self.breaks(BrokenClaimRule::OneRival) {
            true => abandoned.max().unwrap_or(0),
            false => abandoned.sum(),
        };
        let is_majority = |voters: usize| voters >= MAJORITY as usize;
        if is_majority(count(None)) {
            Some(true)
        } else {
            (!is_majority(VOTERS - abandoned)).then_some(false)
        }
    }

    /// Explores all states. Returns their number and the names of the properties that do not hold.
    #[must_use]
    pub fn explore(self) -> (usize, Vec<&'static str>) {
        crate::explore::violated(self, HasDiscoveries::All)
    }
}
