//! A model of the lease of one job: three voters, and three nominations of two processes.
//!
//! It runs the engine's rules for voters and lessees. The leader may nominate anybody at any time, with
//! rising versions, so the result does not depend on the election. A request that was sent once can arrive
//! at any later time, and any number of times.

use std::time::Duration;

use seafoam_proto::Time;
use seafoam_proto::unstable::job_lease_rules::{Electorate, Intent, JobRecord, Lessee};
use stateright::{HasDiscoveries, Model, Property};

const VOTERS: usize = 3;
const ELECTORATE: Electorate = Electorate { configuration: 0, quorum: 2 };
/// The process of each nomination. Its index plus one is its version.
const PROCESSES: [u64; 3] = [1, 2, 1];
const TICK: Duration = Duration::from_secs(1);
/// Length of a lease, a record and a silence, in ticks.
const LEASE: u32 = 2;
const NOW: Time = Time(100_000_000);

/// A rule of job leases that the model breaks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum BrokenJobRule {
    /// A voter grants leases immediately after a restart.
    NoSilence,
    /// A record is shorter than the lease.
    ShortRecord,
    /// A nomination does not expire.
    LateBeginning,
    /// A voter does not compare the version of a new holder.
    AnyVersion,
}

/// The limits of one exploration.
#[derive(Clone, Copy, Debug)]
pub struct JobLeases {
    /// Number of nominations, up to three.
    pub nominations: usize,
    /// Number of times that a voter restarts without its memory.
    pub restarts: u8,
    /// The rule that is broken, if any.
    pub broken: Option<BrokenJobRule>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
struct Nomination {
    /// `None` after the release.
    lessee: Option<Lessee>,
    has_begun: bool,
    /// For each voter, the age in ticks of the request whose grant is in flight.
    grants: [Option<u32>; VOTERS],
}

/// A state of the model.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct JobLeasesState {
    /// The record of each voter, and the ticks for which it is still silent.
    voters: [(JobRecord, u32); VOTERS],
    nominations: Vec<Nomination>,
    restarts: u8,
    has_fallen: bool,
}

/// A step of the model.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum JobLeasesStep {
    /// The leader nominates the next process.
    Nominate,
    /// A request of a nomination arrives at a voter.
    Request(usize, usize, Intent),
    /// The grant of a voter arrives.
    Grant(usize, usize),
    /// The process of a nomination stops its work, or gives up.
    Stop(usize),
    /// This voter restarts.
    Restart(usize),
    /// Time passes.
    Tick,
}

impl JobLeases {
    fn request(&self, state: &mut JobLeasesState, index: usize, voter: usize, intent: Intent) {
        let (record, silence) = &mut state.voters[voter];
        let skips_check = self.broken == Some(BrokenJobRule::AnyVersion) && intent == Intent::Begin;
        let intent = if skips_check { Intent::Renew } else { intent };
        let length = TICK * (LEASE - u32::from(self.broken == Some(BrokenJobRule::ShortRecord)));
        let version = index as u64 + 1;
        if *silence == 0 && record.on_request(NOW, PROCESSES[index], intent, version, length) {
            // The latest possible time of the request gives the longest lease.
            let nomination = &mut state.nominations[index];
            nomination.grants[voter] = nomination.lessee.map(|_| 0);
        }
    }

    fn grant(state: &mut JobLeasesState, index: usize, voter: usize) -> Option<()> {
        let is_overtaken = state.nominations[index + 1..].iter().any(|later| later.has_begun);
        let nomination = &mut state.nominations[index];
        let (age, lessee) = (nomination.grants[voter].take()?, nomination.lessee.as_mut()?);
        lessee.on_grant(NOW, ELECTORATE, voter as u8, NOW - TICK * age);
        nomination.has_begun |= NOW < lessee.held_until();
        state.has_fallen |= is_overtaken && NOW < lessee.held_until();
        Some(())
    }

    fn tick(&self, state: &mut JobLeasesState) {
        for (record, silence) in &mut state.voters {
            record.age(NOW, TICK);
            *silence = silence.saturating_sub(1);
        }
        for Nomination { lessee, has_begun, grants } in &mut state.nominations {
            *grants = grants.map(|age| age.map(|age| age + 1).filter(|age| *age < LEASE));
            if *has_begun || self.broken != Some(BrokenJobRule::LateBeginning) {
                lessee.iter_mut().for_each(|lessee| lessee.age(NOW, TICK));
            }
        }
    }

    /// Explores all states. Returns their number and the names of the properties that do not hold.
    #[must_use]
    pub fn explore(self) -> (usize, Vec<&'static str>) {
        crate::explore::violated(self, HasDiscoveries::All)
    }
}

impl Model for JobLeases {
    type State = JobLeasesState;
    type Action = JobLeasesStep;

    fn init_states(&self) -> Vec<JobLeasesState> {
        vec![JobLeasesState::default()]
    }

    fn actions(&self, state: &JobLeasesState, steps: &mut Vec<JobLeasesStep>) {
        let next = state.nominations.len();
        let is_busy = |(it, process): (&Nomination, u64)| {
            it.lessee.is_some() && PROCESSES.get(next) == Some(&process)
        };
        if next < self.nominations && !state.nominations.iter().zip(PROCESSES).any(is_busy) {
            steps.push(JobLeasesStep::Nominate);
        }
        for (index, nomination) in state.nominations.iter().enumerate() {
            steps.push(JobLeasesStep::Stop(index));
            let renew = nomination.has_begun.then_some(Intent::Renew);
            let release = nomination.lessee.is_none().then_some(Intent::Release);
            for voter in 0..VOTERS {
                let intents = [Some(Intent::Begin), renew, release].into_iter().flatten();
                steps.extend(intents.map(|intent| JobLeasesStep::Request(index, voter, intent)));
                steps.push(JobLeasesStep::Grant(index, voter));
            }
        }
        if state.restarts < self.restarts {
            // The voters are alike, so the order of their restarts does not matter.
            steps.extend((0..=usize::from(state.restarts)).map(JobLeasesStep::Restart));
        }
        steps.push(JobLeasesStep::Tick);
    }

    fn next_state(&self, last: &JobLeasesState, step: JobLeasesStep) -> Option<JobLeasesState> {
        let mut state = last.clone();
        match step {
            JobLeasesStep::Nominate => {
                let lessee =
                    Some(Lessee::new(state.nominations.len() as u64 + 1, NOW, TICK * LEASE));
                state.nominations.push(Nomination {
                    lessee,
                    has_begun: false,
                    grants: [None; VOTERS],
                });
            }
            JobLeasesStep::Request(index, voter, intent) => {
                self.request(&mut state, index, voter, intent);
            }
            JobLeasesStep::Grant(index, voter) => Self::grant(&mut state, index, voter)?,
            JobLeasesStep::Stop(index) => {
                let nomination = &mut state.nominations[index];
                (nomination.lessee, nomination.grants) = (None, [None; VOTERS]);
            }
            JobLeasesStep::Restart(voter) => {
                let silence = if self.broken == Some(BrokenJobRule::NoSilence) { 0 } else { LEASE };
                state.voters[voter] = (JobRecord::default(), silence);
                state.restarts += 1;
            }
            JobLeasesStep::Tick => self.tick(&mut state),
        }
        (state != *last).then_some(state)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        vec![
            Property::always("one holder", |_, state: &JobLeasesState| {
                let lessees = state.nominations.iter().filter_map(|it| it.lessee);
                lessees.filter(|lessee| NOW < lessee.held_until()).count() <= 1
            }),
            Property::always("terms rise", |_, state: &JobLeasesState| !state.has_fallen),
            // Without this, a model in which nothing happens would pass.
            Property::sometimes("all begin", |model: &Self, state: &JobLeasesState| {
                state.nominations.iter().filter(|it| it.has_begun).count() == model.nominations
            }),
        ]
    }
}
