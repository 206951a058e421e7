//! A model of the arbiter: nodes compete for one record, while requests are late or lost, and the store
//! loses the record or its last write. Each step calls the rules that the engine uses.
//!
//! A node may read, take and renew at any moment, so the model covers every schedule and every pause.
//!
//! `make model ARGS=arbiter` explores five requests by two nodes with two faults, or by three nodes with one, and
//! six requests by two nodes with one fault. Claims are not modelled.

use std::time::Duration;

use seafoam_proto::Time;
use seafoam_proto::assignment::TERM_STEP;
use seafoam_proto::unstable::arbiter_rules::{Contender, Entry, Found, Stage, Timing, Write};
use stateright::{Model, Property};

const TIMING: Timing = Timing {
    lease: Duration::from_micros(2),
    authority: Duration::from_micros(1),
    guard: Duration::ZERO,
    outlast: |span| span,
};

/// A rule that the model breaks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum BrokenArbiterRule {
    /// The store ignores the expected version.
    NoCondition,
    /// A lease counts from the arrival of the response.
    LateStart,
    /// A node waits half as long as the record demands.
    ShortWait,
    /// A missing record counts as released.
    MissingIsFree,
    /// The store does not reveal that it has lost a write.
    HiddenFailover,
    /// A will is executed while its process runs.
    FalseWill,
}

/// What can happen in a run, besides requests and time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ArbiterFault {
    /// A request times out. A write can still take effect.
    Timeout,
    /// A node gives the record up.
    Release,
    /// Somebody deletes the record.
    Deletion,
    /// The store loses its last write, and says that it may have.
    Failover,
    /// A process exits, and the others learn that.
    Will,
    /// A node with other keys marks the record, which gives the same entry a new version.
    Mark,
}

/// The limits of one exploration.
#[derive(Clone, Debug)]
pub struct Arbiter {
    /// Number of nodes.
    pub nodes: u8,
    /// Number of moments.
    pub ticks: u64,
    /// Number of requests of all nodes, besides their first read.
    pub requests: u8,
    /// What happens once each, in any order.
    pub faults: Vec<ArbiterFault>,
    /// The rule that is broken, if any.
    pub broken: Option<BrokenArbiterRule>,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
enum Request {
    /// The result of a read, and when the store got that value.
    Read(Found<u8>, Time),
    Sent(Write<u8>),
    /// A write, and its version unless it has found another one.
    Done(Write<u8>, Option<u8>),
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Node {
    rules: Contender<u8>,
    request: Option<Request>,
    has_exited: bool,
}

/// A state of the model.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct ArbiterState {
    now: Time,
    nodes: Vec<Node>,
    /// The record, and when it was written.
    record: (Found<u8>, Time),
    /// The entry before the last write.
    previous: Option<Entry>,
    versions: u8,
    /// Writes whose senders have stopped waiting.
    abandoned: Vec<Write<u8>>,
    requests_left: u8,
    /// A bit for each fault that has happened.
    happened: u8,
    /// The node whose will all others have.
    will: Option<u8>,
    /// The last tenure that has given permits, and when they expire.
    permits: (u64, Time),
    /// When the permits of all tenures before it expire.
    earlier_permits: Time,
    has_falling_term: bool,
}

/// A step of the model.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ArbiterStep {
    /// Time passes.
    Tick,
    /// A node reads the record.
    Read(u8),
    /// A node takes, renews or releases the record.
    Write(u8),
    /// The request of a node reaches the store, or its response reaches the node.
    Deliver(u8),
    /// An abandoned write reaches the store.
    LateWrite(usize),
    /// The fault with this index happens to a node.
    Fault(usize, u8),
}

impl ArbiterState {
    fn running(&self) -> impl Iterator<Item = &Contender<u8>> {
        self.nodes.iter().filter(|node| !node.has_exited).map(|node| &node.rules)
    }

    fn leaders(&self) -> usize {
        let tenures = self.running().filter_map(|rules| rules.tenure(&TIMING));
        tenures.filter(|it| it.stage == Stage::Leading && self.now < it.until).count()
    }

    fn assigners(&self) -> impl Iterator<Item = &Contender<u8>> {
        self.running().filter(|rules| rules.has_authority(&TIMING, self.now))
    }

    /// Lets the node that may give permits give the longest one.
    fn give_permits(&mut self) {
        let Some(tenure) = self.assigners().find_map(|rules| rules.tenure(&TIMING)) else { return };
        if tenure.term != self.permits.0 {
            self.has_falling_term |= tenure.term < self.permits.0;
            self.earlier_permits = self.earlier_permits.max(self.permits.1);
        }
        self.permits = (tenure.term, tenure.until);
    }

    fn store(&mut self, entry: Option<Entry>, may_be_stale: bool) -> Option<u8> {
        self.versions += 1;
        let version = entry.map(|_| self.versions);
        self.previous = self.record.0.entry;
        self.record = (Found { version, entry, may_be_stale }, self.now);
        version
    }
}

impl Arbiter {
    fn breaks(&self, rule: BrokenArbiterRule) -> bool {
        self.broken == Some(rule)
    }

    fn apply(&self, state: &mut ArbiterState, write: &Write<u8>) -> Option<u8> {
        let matches = write.expected == state.record.0.version;
        (matches || self.breaks(BrokenArbiterRule::NoCondition))
            .then(|| state.store(Some(write.entry), false))?
    }

    fn write(state: &mut ArbiterState, index: usize) -> Option<()> {
        let (now, node) = (state.now, &mut state.nodes[index]);
        let clock_term = now.0 * 2 * TERM_STEP;
        node.rules.expire(&TIMING, now);
        if !node.rules.is_holding() && node.rules.next_term() <= clock_term {
            node.rules.take(now);
        }
        node.request = Some(Request::Sent(node.rules.write(&TIMING, now, clock_term)?));
        Some(())
    }

    fn deliver(&self, state: &mut ArbiterState, index: usize) -> Option<()> {
        let now = state.now;
        match state.nodes[index].request.take()? {
            Request::Sent(write) => {
                let version = self.apply(state, &write);
                state.nodes[index].request = Some(Request::Done(write, version));
            }
            Request::Done(mut write, Some(version)) => {
                if self.breaks(BrokenArbiterRule::LateStart) {
                    write.sent = now;
                }
                state.nodes[index].rules.on_written(&TIMING, now, &write, version);
            }
            Request::Done(_, None) => state.nodes[index].rules.on_conflict(),
            Request::Read(mut found, written) => {
                if self.breaks(BrokenArbiterRule::MissingIsFree) {
                    found.entry.get_or_insert_default();
                }
                if let Some(entry) = &mut found.entry
                    && self.breaks(BrokenArbiterRule::ShortWait)
                {
                    entry.waits.lead /= 2;
                }
                let (rules, entry) = (&mut state.nodes[index].rules, found.entry);
                rules.on_read(&TIMING, now, found);
                // No announcement can arrive earlier than this.
                entry.inspect(|it| rules.note_written(it.term, it.sequence, written));
                state.will.inspect(|node| rules.note_exit((*node).into()));
            }
        }
        Some(())
    }

    fn suffer(&self, state: &mut ArbiterState, fault: ArbiterFault, index: u8) -> Option<()> {
        let node = &mut state.nodes[usize::from(index)];
        match fault {
            ArbiterFault::Timeout => match node.request.take()? {
                Request::Sent(write) => state.abandoned.push(write),
                Request::Done(..) => {}
                Request::Read(..) => return None, // it changes nothing
            },
            ArbiterFault::Release if node.rules.is_holding() => node.rules.end(),
            ArbiterFault::Deletion if index == 0 => drop(state.store(None, false)),
            ArbiterFault::Failover if index == 0 => {
                state.store(state.previous, !self.breaks(BrokenArbiterRule::HiddenFailover));
            }
            ArbiterFault::Mark if index == 0 && !state.record.0.may_be_stale => {
                let (entry, written) = (state.record.0.entry?, state.record.1);
                state.store(Some(entry), false);
                state.record.1 = written; // its announcement is as old as before
            }
            ArbiterFault::Will if index == 0 => {
                node.has_exited = !self.breaks(BrokenArbiterRule::FalseWill);
                if let Some(Request::Sent(write)) = node.request.take() {
                    state.abandoned.push(write);
                }
                state.will = Some(index);
                state.nodes[1..].iter_mut().for_each(|it| it.rules.note_exit(index.into()));
            }
            ArbiterFault::Release
            | ArbiterFault::Deletion
            | ArbiterFault::Failover
            | ArbiterFault::Mark
            | ArbiterFault::Will => return None,
        }
        Some(())
    }

    /// Explores all states. Returns their number and the names of the properties that do not hold.
    #[must_use]
    pub fn explore(self) -> (usize, Vec<&'static str>) {
        let enough = crate::explore::enough(self.broken.is_some());
        crate::explore::violated(self, enough)
    }
}

impl Model for Arbiter {
    type State = ArbiterState;
    type Action = ArbiterStep;

    /// All nodes have read a record that was released long ago.
    fn init_states(&self) -> Vec<ArbiterState> {
        let found = Found { version: Some(0), entry: Some(Entry::default()), may_be_stale: false };
        let node = |index: u8| {
            let mut rules = Contender::new(index.into());
            rules.on_read(&TIMING, Time::ZERO, found.clone());
            Node { rules, request: None, has_exited: false }
        };
        vec![ArbiterState {
            now: Time(1),
            nodes: (0..self.nodes).map(node).collect(),
            record: (found.clone(), Time::ZERO),
            previous: None,
            versions: 0,
            abandoned: Vec::new(),
            requests_left: self.requests,
            happened: 0,
            will: None,
            permits: (0, Time::ZERO),
            earlier_permits: Time::ZERO,
            has_falling_term: false,
        }]
    }

    fn actions(&self, state: &ArbiterState, steps: &mut Vec<ArbiterStep>) {
        steps.extend((state.now.0 < self.ticks).then_some(ArbiterStep::Tick));
        steps.extend((0..state.abandoned.len()).map(ArbiterStep::LateWrite));
        for (index, node) in (0..).zip(&state.nodes) {
            let faults = (0..self.faults.len()).filter(|it| state.happened & 1 << it == 0);
            steps.extend(faults.map(|fault| ArbiterStep::Fault(fault, index)));
            if node.request.is_some() {
                steps.push(ArbiterStep::Deliver(index));
            } else if state.requests_left > 0 && !node.has_exited {
                steps.extend([ArbiterStep::Read(index), ArbiterStep::Write(index)]);
            }
        }
    }

    fn next_state(&self, last: &ArbiterState, step: ArbiterStep) -> Option<ArbiterState> {
        let mut state = last.clone();
        match step {
            ArbiterStep::Tick => state.now = state.now + Duration::from_micros(1),
            ArbiterStep::Read(index) => {
                let (found, written) = state.record.clone();
                state.nodes[usize::from(index)].request = Some(Request::Read(found, written));
                state.requests_left -= 1;
            }
            ArbiterStep::Write(index) => {
                Self::write(&mut state, index.into())?;
                state.requests_left -= 1;
            }
            ArbiterStep::Deliver(index) => self.deliver(&mut state, index.into())?,
            ArbiterStep::LateWrite(index) => {
                let write = state.abandoned.remove(index);
                self.apply(&mut state, &write)?;
            }
            ArbiterStep::Fault(fault, index) => {
                self.suffer(&mut state, self.faults[fault], index)?;
                state.happened |= 1 << fault;
            }
        }
        state.give_permits();
        Some(state)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        vec![
            Property::always("one leader", |_, state: &ArbiterState| state.leaders() <= 1),
            Property::always("one assigner", |_, it: &ArbiterState| it.assigners().count() <= 1),
            Property::always("terms rise", |_, state: &ArbiterState| !state.has_falling_term),
            Property::always("earlier permits are awaited", |_, state: &ArbiterState| {
                let mut tenures = state.assigners().filter_map(|rules| rules.tenure(&TIMING));
                tenures.all(|it| it.inherited.permits.max(state.now) >= state.earlier_permits)
            }),
            // Without this, a model in which nothing happens would pass.
            Property::sometimes(
                "a second leader follows all faults",
                |model: &Self, it: &ArbiterState| {
                    let has_all = it.happened.count_ones() as usize == model.faults.len();
                    has_all && it.leaders() == 1 && it.earlier_permits > Time::ZERO
                },
            ),
        ]
    }
}
