//! Runs one seed of the swarm: a cluster under random faults, which then heals and runs
//! undisturbed. Checkers watch all phases.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;

use seafoam_proto::Time;

use crate::age::Age;
use crate::checkers::{Checkers, Violation};
use crate::driver::{Length, Workload, drive_catching_panic};
use crate::happening::{Happened, Happening};
use crate::network::Delay;
use crate::random::Random;
use crate::swarm_options::{Action, Options};
use crate::world::World;

/// Maximum time in which all nodes must discover each other after the faults have ended.
const HEALING: Duration = Duration::from_secs(90);
/// Time for which a world that received corrupted packets runs after the faults.
const NONSENSE: Duration = Duration::from_secs(10);
/// Time for updates and broadcasts to reach all nodes after the cluster has healed.
const SETTLING: Duration = Duration::from_secs(15);
/// Interval between two inspections of the whole world.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// More ballots than the election uses in any run.
const BALLOTS_OF_A_RUN: u32 = 1 << 16;
/// Number of lines in the timeline of a failure.
const TIMELINE: usize = 40;

/// Result of one seed.
#[derive(Debug)]
pub struct Outcome {
    /// The seed.
    pub seed: u64,
    /// Hash of all packets, events and changes of member tables, with their times.
    pub trace: u64,
    /// Virtual time that passed.
    pub passed: Duration,
    /// Virtual time in seconds, multiplied by the number of running nodes.
    pub node_seconds: f64,
    /// Number of datagrams sent.
    pub datagrams: u64,
    /// Time from the end of the faults until all nodes listed each other again, or `None` if they
    /// never did.
    pub healed: Option<Duration>,
    /// Violations that the checkers found.
    pub violations: Vec<Violation>,
    /// The last events before the first violation, one per line.
    pub timeline: Vec<String>,
}

/// A world with its random faults and checkers.
pub(crate) struct Swarm {
    pub(crate) options: Options,
    pub(crate) world: World,
    pub(crate) checkers: Checkers,
    pub(crate) random: Random,
    /// Number of the last payload. Each payload has its own.
    pub(crate) number: u64,
    /// Nodes that are leaving the cluster.
    pub(crate) leaving: Vec<usize>,
    /// Pairs of nodes of which the first has removed the second.
    pub(crate) removed: BTreeSet<(usize, usize)>,
    /// Random values behind the settings of nodes that changed them at run time.
    pub(crate) lives: BTreeMap<usize, u64>,
    recent: VecDeque<Happened>,
    timeline: Vec<String>,
    node_micros: u128,
    next_look: Time,
    healed: Option<Duration>,
}

/// Runs one seed. A panic of the engine counts as a violation.
#[must_use]
pub fn run(options: Options) -> Outcome {
    let length = Length::Time(options.span);
    let mut swarm = Swarm::new(options);
    let panic = drive_catching_panic(&mut swarm, length);
    let panic = panic.map(|text| Violation { checker: "no panic", at: swarm.now(), by: 0, text });
    Outcome {
        seed: swarm.options.seed,
        trace: swarm.world.trace(),
        passed: swarm.now().since(Time::ZERO),
        node_seconds: swarm.node_micros as f64 / 1e6,
        datagrams: swarm.world.datagrams,
        healed: swarm.healed,
        violations: swarm.checkers.violations().iter().cloned().chain(panic).collect(),
        timeline: swarm.timeline,
    }
}

impl Workload for Swarm {
    fn now(&self) -> Time {
        self.world.now
    }

    fn has_failed(&self) -> bool {
        !self.checkers.violations().is_empty()
    }

    fn begin(&mut self) {
        for node in 0..self.options.nodes {
            self.join();
            if self.options.far && node % 2 == 1 {
                self.world.network.move_far(node);
            }
        }
    }

    fn play_round(&mut self, _: usize) {
        let pause = self.random.exponential(self.options.pause);
        self.pass((self.world.now + pause).min(Time::ZERO + self.options.span));
        self.act();
    }

    fn recover(&mut self) {
        self.healed = self.heal();
        if self.healed.is_some() && !self.has_failed() {
            self.settle();
        }
    }
}

impl Swarm {
    fn new(options: Options) -> Self {
        let mut world = World::new(options.seed, options.config(0));
        // The checkers of events would find members that nobody has started.
        world.set_age(Age { dead: 0, ..Age::draw(options.seed) });
        world.watch();
        options.lay(&mut world.network);
        let mut checkers =
            if options.nonsense { Checkers::for_nonsense() } else { Checkers::all() };
        checkers.facts.fair = !options.harsh;
        checkers.facts.floods = options.actions.iter().any(|(action, _)| *action == Action::Flood);
        checkers.facts.datacenters = options.datacenters;
        checkers.facts.datagram_bytes = options.datagram_bytes as usize;
        Self {
            random: Random::new(options.seed ^ 0xfa17),
            options,
            world,
            checkers,
            number: 0,
            leaving: Vec::new(),
            removed: BTreeSet::new(),
            lives: BTreeMap::new(),
            recent: VecDeque::new(),
            timeline: Vec::new(),
            node_micros: 0,
            next_look: Time::ZERO,
            healed: None,
        }
    }

    /// Advances the time while the checkers watch.
    fn pass(&mut self, end: Time) {
        while !self.has_failed() {
            let before = self.world.now;
            let more = self.world.step_until(end);
            let passed = self.world.now.since(before).as_micros();
            self.node_micros += passed * self.world.running().count() as u128;
            self.watch();
            if !more {
                return;
            }
        }
    }

    pub(crate) fn watch(&mut self) {
        self.world.seen.clear();
        self.world.notices.clear();
        let happened = self.world.take_happened();
        self.checkers.observe(&happened);
        self.recent.extend(happened.into_iter().filter(tells));
        if self.world.now >= self.next_look {
            self.next_look = self.world.now + CHECK_INTERVAL;
            self.checkers.inspect(&self.world);
        }
        while self.recent.len() > TIMELINE * 8 {
            self.recent.pop_front();
        }
        if self.timeline.is_empty()
            && let Some(violation) = self.checkers.violations().first()
        {
            let skipped = self.recent.len().saturating_sub(TIMELINE);
            let lines = self.recent.iter().skip(skipped).map(line);
            self.timeline = lines.collect();
            self.timeline.push(violation.to_string());
        }
    }

    /// Ends all faults and waits until all nodes list each other again. Returns how long that took.
    fn heal(&mut self) -> Option<Duration> {
        self.world.network.calm();
        // Delays of seconds are faults as well.
        let (least, most) = (Duration::from_micros(200), Duration::from_millis(2));
        self.world.network.delay = Delay::Uniform(least, most);
        self.world.wake_all();
        for node in std::mem::take(&mut self.leaving) {
            self.world.crash(node);
        }
        // Node 0 must run, because every node has it as a seed. A node that no other member lists
        // rejoins through it.
        if !self.world.runs(0) {
            let mut name = self.options.name_of(0);
            if self.is_taken(&name) {
                name = "first-again".into();
            }
            self.start_as(0, &name, &[]);
        }
        self.watch();
        let began = self.world.now;
        while !self.has_failed() {
            // Corrupted packets can create members that do not exist, and these stay for a long
            // time. Only the bounds are checked then.
            let patience = if self.options.nonsense { NONSENSE } else { self.healing() };
            if self.world.now.since(began) >= patience {
                self.checkers.conclude(&self.world);
                self.watch();
                return None;
            }
            if self.is_together() {
                return Some(self.world.now.since(began));
            }
            self.pass(self.world.now + Duration::from_millis(200));
        }
        None
    }

    /// Returns the maximum time for healing. A removed node returns only when it contacts the node
    /// that removed it, which can take a full round of its probes: at rest, one every 3.5 s with the
    /// default settings.
    fn healing(&self) -> Duration {
        let heartbeat = Duration::from_millis(self.options.heartbeat_millis.into());
        let nodes = u32::try_from(self.world.nodes()).unwrap_or(u32::MAX);
        HEALING.max(heartbeat * nodes * 14)
    }

    fn is_together(&self) -> bool {
        let facts = &self.checkers.facts;
        let count = facts.lives().count();
        self.world.is_counted()
            && facts.lives().all(|(by, _)| {
                self.world.healthy(by) == count
                    && facts.lives().all(|(_, life)| {
                        let node = self.world.view(by, &life.name);
                        node.is_some_and(|node| node.generation == life.generation)
                    })
            })
    }

    /// Checks the healthy cluster: no running node may be reported as dead, and every broadcast and
    /// message must arrive.
    fn settle(&mut self) {
        // A slow uplink, or the socket of a slow process, can still hold packets from the time of the
        // faults, which may be minutes old.
        let read = self.world.hosts.iter().map(|host| host.busy_until);
        let drained = read.fold(self.world.now.max(self.world.network.drained()), Time::max);
        self.pass(drained + Duration::from_secs(3));
        // Those packets can contain updates about processes that have ended. An isolated node also
        // needs time before it reports a death.
        let end = self.world.now + self.healing();
        while !self.is_together() && self.world.now < end && !self.has_failed() {
            self.pass(self.world.now + Duration::from_millis(200));
        }
        self.checkers.facts.fair = true;
        let nodes: Vec<_> = self.world.running().collect();
        for round in 0..3 {
            let node = self.random.pick(&nodes).copied().unwrap_or(0);
            self.broadcast(node, true);
            if self.options.programs.is_some() {
                self.receipt(node, true);
            }
            let to = self.random.pick(&nodes).copied().unwrap_or(0);
            self.message(node, to, true);
            self.tag(node, round % 2 == 0);
            self.pass(self.world.now + Duration::from_millis(300));
        }
        self.pass(self.world.now + SETTLING);
        let generations = self.generations();
        self.rest();
        // A candidate that uses up the ballot counters takes a new generation, so the cluster was not
        // at rest. It gets one more attempt.
        let is_old = Age::draw(self.options.seed).count > u32::MAX - BALLOTS_OF_A_RUN;
        if is_old && generations != self.generations() {
            self.rest();
        }
        self.checkers.conclude(&self.world);
        self.watch();
    }

    /// Passes a time in which the tables must not change. The checkers compare them with the
    /// inspection at its start.
    fn rest(&mut self) {
        self.checkers.inspect(&self.world);
        self.next_look = Time::NEVER;
        self.pass(self.world.now + Duration::from_secs(10));
    }

    fn generations(&self) -> Vec<u64> {
        self.checkers.facts.lives().map(|(_, life)| life.generation).collect()
    }
}

/// Returns true for actions that a timeline contains.
fn tells(happened: &Happened) -> bool {
    match &happened.what {
        Happening::Started { .. } | Happening::Ended { .. } | Happening::Removed(_) => true,
        Happening::Told(notice) => matches!(notice, seafoam_proto::Notice::Event(_)),
        Happening::Sent { .. } | Happening::Put(_) => false,
    }
}

fn line(happened: &Happened) -> String {
    use seafoam_proto::Event;
    use seafoam_proto::Notice;
    let Happened { at, by, what } = happened;
    let at = at.since(Time::ZERO).as_secs_f64();
    let what = match what {
        Happening::Started { name, run, generation } => {
            format!("starts as {name}, run {run}, generation {generation}")
        }
        Happening::Ended { left } => format!("ends{}", if *left { ", having left" } else { "" }),
        Happening::Removed(name) => format!("lists {name} no longer"),
        Happening::Told(Notice::Event(Event::Status { node, status, previous, source })) => {
            let claim = (node.generation, node.incarnation);
            format!("{} {previous} -> {status} {claim:?} as {source} says", node.name)
        }
        Happening::Told(Notice::Event(event)) => format!("is told of {}", event.kind()),
        Happening::Told(_) | Happening::Sent { .. } | Happening::Put(_) => String::new(),
    };
    format!("{at:>9.3} s  node {by}: {what}")
}
