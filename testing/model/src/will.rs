//! A model of last wills: a leader with a child process, two custodians in turn, one voter, and two
//! successors. The voter, the candidates and the custodians run the rules that the engine uses.
//!
//! The leader can renew its lease, grant permits, pause, fork, change its custodian, close its cluster
//! or its socket, and end, in any order. A custodian reads late, or dies. The will can arrive at any
//! later time, or never. The election model covers majorities of several voters.

use std::collections::{BTreeSet, VecDeque};
use std::time::Duration;

use seafoam_proto::Time;
use seafoam_proto::election::rules::{
    Accept, AcceptOutcome, Acceptor, Candidate, Flaws, Next, Owner, Timing,
};
use seafoam_proto::will::{Deposit, Will, WillFrame};
use stateright::{HasDiscoveries, Model, Property};

const TICK: Duration = Duration::from_micros(1);
const LEASE: Duration = Duration::from_micros(2);
const TIMING: Timing =
    Timing { lease: LEASE, record: LEASE, silence: Duration::ZERO, guard: Duration::ZERO };
/// The leader, its restarted process, and another node.
const OWNERS: [Owner; 3] = [
    Owner { generation: 1, instance: 1, name: 1 },
    Owner { generation: 2, instance: 2, name: 1 },
    Owner { generation: 3, instance: 3, name: 2 },
];
/// Number of frames that fit into a socket's buffer, without its reserve.
const BUFFER: usize = 1;

/// Name of the property that two processes never act as the leader at once.
pub const ONE_LEADER: &str = "one process at most acts as the leader";
/// Name of the property that a will is never executed while its process or an awaited child works.
pub const ONE_HOLDER: &str = "a will is executed only after the work";
/// Name of the property that a successor never misses a permit of the leader.
pub const COMPLETE_NOTE: &str = "the voter's note lists every permit";

/// A rule of last wills that the model breaks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum BrokenWillRule {
    /// A cluster closes, or changes its custodian, without revoking the will.
    NoRevocation,
    /// The revocation is lost if the buffer is full.
    NoReserve,
    /// The custodian executes the will of a paused process.
    PauseCounts,
    /// The custodian takes the end of the connection for the end of the process.
    ProcessNotWatched,
    /// The custodian does not wait for a child that works.
    ChildNotWatched,
    /// The custodian executes the will before it has read all frames.
    UnreadFrames,
    /// A permit leaves the process before the note that lists it.
    PermitBeforeNote,
    /// The old note stays in the will if the buffer is full.
    StaleNote,
    /// The will releases the lease of any process with the leader's name.
    ByName,
    /// The custodian executes the will without a reason.
    LyingCustodian,
}

/// The limits of one exploration.
#[derive(Clone, Copy, Debug)]
pub struct Wills {
    /// Number of moments.
    pub ticks: u64,
    /// Number of permits that the leader grants.
    pub permits: u8,
    /// Number of custodians that the leader has in turn.
    pub custodians: usize,
    /// The rule that is broken, if any.
    pub broken: Option<BrokenWillRule>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Process {
    Running,
    Paused,
    /// The cluster is closed, and the program works until the end of its lease.
    Closed,
    Ended,
}

/// A child of the leader, which works until the end of the lease.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Child {
    Unborn,
    /// `has_socket`: the fork copied the socket before it was marked to be closed.
    Working {
        has_socket: bool,
    },
    Ended,
}

/// A connection to a custodian.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
struct Link {
    unread: VecDeque<WillFrame>,
    /// Whether the leader has closed its end.
    is_closed: bool,
    deposit: Deposit,
    /// Whether the custodian has died, or has executed the will.
    is_over: bool,
}

/// A state of the model.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct WillState {
    now: Time,
    voter: Acceptor,
    /// The number of permits in the note that the voter has stored.
    stored_note: Option<u8>,
    candidates: [Candidate; 3],
    /// The Accept of the leader's renewal, on its way.
    accept: Option<Accept>,
    has_renewed: bool,
    process: Process,
    child: Child,
    /// The last one is the present connection.
    links: Vec<Link>,
    /// The number of permits that the leader has granted, that the driver has put into the will or
    /// replaced by no note, and that have left the process.
    granted: u8,
    covered: Option<u8>,
    sent: u8,
    /// The wills on their way to the voter.
    executed: BTreeSet<Will>,
}

/// A step of the model.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum WillStep {
    /// Time passes.
    Tick,
    /// The leader begins to renew its lease.
    Renew,
    /// The Accept of the renewal arrives, even if the leader has ended.
    Accept,
    /// The leader's engine grants a permit.
    Grant,
    /// The leader's driver writes the will.
    Write,
    /// The granted permits leave the process.
    Send,
    /// The leader gives its custodian up, and connects to another one.
    ChangeCustodian,
    /// The leader's process is paused, or resumes.
    Pause,
    /// The leader's program starts a child.
    Fork(bool),
    /// The child ends.
    ChildEnds,
    /// The cluster closes without leaving, or panics.
    Close,
    /// The leader's program closes the socket, which it does not own.
    CloseDescriptor,
    /// The leader's process ends.
    End,
    /// A custodian reads a frame.
    Read(usize),
    /// A custodian dies.
    CustodianDies(usize),
    /// A custodian executes the will.
    Execute(usize),
    /// One of the executed wills arrives at the voter, perhaps again.
    Arrive(usize),
    /// A successor campaigns.
    Campaign(usize),
}

impl WillState {
    /// Runs the first phase of a round.
    fn prepare(&mut self, who: usize) -> Option<Accept> {
        let (now, flaws, candidate) = (self.now, Flaws::default(), &mut self.candidates[who]);
        let promise = self.voter.on_prepare(now, &candidate.prepare(now, &TIMING), flaws)?;
        let Next::Accept(accept) = candidate.on_promise(now, 0, &promise, 0, &TIMING, flaws) else {
            return None;
        };
        Some(accept)
    }

    /// Runs the second phase of a round. Only a running candidate learns the result.
    fn accept(&mut self, who: usize, accept: &Accept) {
        let outcome = self.voter.on_accept(self.now, accept, &TIMING, Flaws::default());
        if let Some(AcceptOutcome::Reply(accepted)) = outcome
            && (who > 0 || self.process == Process::Running)
        {
            self.candidates[who].on_accepted(self.now, 0, &accepted, &TIMING, Flaws::default());
        }
    }

    fn has_lease(&self, who: usize) -> bool {
        self.candidates[who].leads(self.now, &TIMING).is_some()
    }

    /// Returns whether the first process or its child can work. A paused one can resume at any moment.
    fn lives(&self) -> bool {
        self.process != Process::Ended || matches!(self.child, Child::Working { .. })
    }

    fn acts(&self, who: usize) -> bool {
        self.has_lease(who) && (who > 0 || self.lives())
    }

    fn was_succeeded_early(&self) -> bool {
        self.has_lease(0) && (self.has_lease(1) || self.has_lease(2))
    }
}

impl Model for Wills {
    type State = WillState;
    type Action = WillStep;

    fn init_states(&self) -> Vec<WillState> {
        let mut state = WillState {
            now: Time(1),
            voter: Acceptor::new(Time::ZERO, &TIMING, None),
            stored_note: None,
            candidates: OWNERS.map(|owner| Candidate::new(owner, 1)),
            accept: None,
            has_renewed: false,
            process: Process::Running,
            child: Child::Unborn,
            links: vec![Link::default()],
            granted: 0,
            covered: None,
            sent: 0,
            executed: BTreeSet::new(),
        };
        state.prepare(0).into_iter().for_each(|accept| state.accept(0, &accept));
        vec![state]
    }

    fn actions(&self, state: &WillState, steps: &mut Vec<WillStep>) {
        use WillStep::*;
        steps.extend([Tick, Accept, Pause, ChildEnds, End, Campaign(1), Campaign(2)]);
        if state.process == Process::Running && state.has_lease(0) {
            steps.extend([Renew, Grant, Write, Send, ChangeCustodian, Close, CloseDescriptor]);
            steps.extend([Fork(false), Fork(true)]);
        }
        for (index, _) in state.links.iter().enumerate().filter(|(_, link)| !link.is_over) {
            steps.extend([Read(index), CustodianDies(index), Execute(index)]);
        }
        steps.extend((0..state.executed.len()).map(Arrive));
    }

    fn next_state(&self, last: &WillState, step: WillStep) -> Option<WillState> {
        let mut state = last.clone();
        self.apply(&mut state, step)?;
        (state != *last).then_some(state)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        vec![
            Property::always(ONE_LEADER, |_, state: &WillState| {
                (0..OWNERS.len()).filter(|who| state.acts(*who)).count() <= 1
            }),
            // Permits can outlast the lease, so its expiry must not be needed.
            Property::always(ONE_HOLDER, |_, state: &WillState| {
                state.executed.is_empty() || !state.lives()
            }),
            Property::always(COMPLETE_NOTE, |_, state: &WillState| {
                state.stored_note.is_none_or(|listed| listed >= state.sent)
            }),
            // Without these, a model in which no will is executed would pass.
            Property::sometimes("a will releases a later renewal", |_, state: &WillState| {
                let is_renewed = state.candidates[0].led_until(&TIMING) > Some(Time(1) + LEASE);
                is_renewed && state.was_succeeded_early()
            }),
            Property::sometimes("a note with all permits arrives", |model, state: &WillState| {
                state.stored_note == Some(model.permits) && state.was_succeeded_early()
            }),
            Property::sometimes("the will waits for a child", |_, state: &WillState| {
                state.child == Child::Ended && state.was_succeeded_early()
            }),
        ]
    }
}

impl Wills {
    fn breaks(&self, rule: BrokenWillRule) -> bool {
        self.broken == Some(rule)
    }

    /// Takes a step. Returns `None` if it is not possible in this state.
    fn apply(&self, state: &mut WillState, step: WillStep) -> Option<()> {
        match (step, state.process, state.child) {
            (WillStep::Tick, ..) if state.now.0 < self.ticks => state.now = state.now + TICK,
            (WillStep::Renew, ..) if !state.has_renewed => {
                (state.accept, state.has_renewed) = (state.prepare(0), true);
            }
            (WillStep::Accept, ..) => {
                let accept = state.accept.take()?;
                state.accept(0, &accept);
            }
            (WillStep::Grant, ..) if state.granted < self.permits => state.granted += 1,
            (WillStep::Write, ..) => self.write(state)?,
            (WillStep::Send, ..) => {
                // A will that was never written needs no update.
                let is_covered = state.covered.is_none_or(|covered| covered == state.granted);
                (is_covered || self.breaks(BrokenWillRule::PermitBeforeNote)).then_some(())?;
                state.sent = state.granted;
            }
            (WillStep::ChangeCustodian, ..) if state.links.len() < self.custodians => {
                self.revoke(state)?;
                state.links.push(Link::default());
                state.covered = None;
            }
            (WillStep::Close, ..) => {
                self.revoke(state)?;
                state.process = Process::Closed;
            }
            (WillStep::CloseDescriptor, ..) => state.links.last_mut()?.is_closed = true,
            (WillStep::Pause, Process::Running, _) => state.process = Process::Paused,
            (WillStep::Pause, Process::Paused, _) => state.process = Process::Running,
            (WillStep::Fork(has_socket), _, Child::Unborn) => {
                state.child = Child::Working { has_socket };
            }
            (WillStep::ChildEnds, _, Child::Working { .. }) => state.child = Child::Ended,
            (WillStep::End, ..) => {
                state.process = Process::Ended;
                state.links.last_mut()?.is_closed = true;
            }
            (WillStep::Read(index), ..) => {
                let link = &mut state.links[index];
                link.deposit.apply(link.unread.pop_front()?);
            }
            (WillStep::CustodianDies(index), ..) => state.links[index] = Self::over(state, index),
            (WillStep::Execute(index), ..) if self.may_execute(state, index) => {
                state.executed.insert(state.links[index].deposit.will()?.clone());
                state.links[index] = Self::over(state, index);
            }
            (WillStep::Arrive(index), ..) => self.arrive(state, index)?,
            (WillStep::Campaign(who), ..) if state.candidates[who].led_until(&TIMING).is_none() => {
                // The first round learns the promised ballot. Failed campaigns change nothing.
                let accept = state.prepare(who).or_else(|| state.prepare(who))?;
                state.accept(who, &accept);
            }
            _ => return None,
        }
        Some(())
    }

    /// Returns a connection whose custodian does nothing any more.
    fn over(state: &WillState, index: usize) -> Link {
        Link { is_over: true, is_closed: state.links[index].is_closed, ..Link::default() }
    }

    /// Writes the will, or drops its note if the buffer is full.
    fn write(&self, state: &mut WillState) -> Option<()> {
        let link = state.links.last_mut().filter(|link| !link.is_closed)?;
        (state.covered != Some(state.granted)).then_some(())?;
        state.covered = Some(state.granted);
        if link.is_over {
            return Some(());
        }
        if link.unread.len() < BUFFER {
            let note = vec![state.granted];
            link.unread.push_back(WillFrame::Will(Will { owner: OWNERS[0], short_id: 1, note }));
        } else if !self.breaks(BrokenWillRule::StaleNote) {
            link.unread.push_back(WillFrame::DropNote);
        }
        Some(())
    }

    /// Revokes the will and closes the connection. That fails if the descriptor was closed.
    fn revoke(&self, state: &mut WillState) -> Option<()> {
        let link = state.links.last_mut().filter(|link| !link.is_closed)?;
        let is_lost = self.breaks(BrokenWillRule::NoRevocation)
            || (self.breaks(BrokenWillRule::NoReserve) && link.unread.len() >= BUFFER);
        if !is_lost && !link.is_over {
            link.unread.push_back(WillFrame::Revoke);
        }
        link.is_closed = true;
        Some(())
    }

    fn may_execute(&self, state: &WillState, index: usize) -> bool {
        use BrokenWillRule::*;
        let link = &state.links[index];
        let is_closed = link.is_closed && state.child != Child::Working { has_socket: true };
        let works = matches!(state.child, Child::Working { .. });
        let has_ended = is_closed
            && (link.unread.is_empty() || self.breaks(UnreadFrames))
            && (state.process == Process::Ended || self.breaks(ProcessNotWatched))
            && (!works || self.breaks(ChildNotWatched));
        has_ended
            || (state.process == Process::Paused && self.breaks(PauseCounts))
            || self.breaks(LyingCustodian)
    }

    fn arrive(&self, state: &mut WillState, index: usize) -> Option<()> {
        let will = state.executed.iter().nth(index)?;
        let holder = state.voter.live_record(state.now).map(|record| record.ballot.owner);
        let by_name = holder
            .filter(|holder| self.breaks(BrokenWillRule::ByName) && holder.name == will.owner.name);
        state.voter.on_owner_ended(state.now, by_name.unwrap_or(will.owner));
        state.stored_note = state.stored_note.or(will.note.first().copied());
        Some(())
    }

    /// Explores all states, or stops when the property `until` fails. Returns the number of states
    /// and the names of the properties that do not hold.
    #[must_use]
    pub fn explore(self, until: Option<&'static str>) -> (usize, Vec<&'static str>) {
        let enough = until.map_or(HasDiscoveries::All, |name| HasDiscoveries::AnyOf([name].into()));
        crate::explore::violated(self, enough)
    }
}
