//! Runs one seed of a group whose programs misbehave: a random cluster under faults, which then heals.
//!
//! The run ends at the first violation of what a group [promises](promises::Promises) to its members.

pub mod deeds;
pub mod drawn;
mod faults;
pub mod program;
pub mod promises;
pub mod scene;
mod streams;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use seafoam_proto::{Event, GroupEvent, Notice, Time};

use crate::driver::{Length, drive_catching_panic};
use crate::random::Random;
use deeds::{Deed, Process, Step, What};
use drawn::Drawn;
use program::Program;
use promises::Promises;
use scene::Scene;

/// Number of keys that the members share.
const KEYS: usize = 40;
/// Time between two measurements of all queues.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// Time after which a program that was told to end is killed.
const GRACE: Duration = Duration::from_secs(30);
/// Number of deeds that are kept for the report of a violation.
const KEPT: usize = 60;

/// Result of one seed.
#[derive(Debug)]
pub struct Outcome {
    /// The random options.
    pub drawn: String,
    /// Virtual time in hours, multiplied by the number of running nodes.
    pub node_hours: f64,
    /// Number of messages that programs have handled.
    pub handled: usize,
    /// Number of times that programs learned that they had missed messages.
    pub lagged: usize,
    /// Number of streams that have arrived whole.
    pub streams: usize,
    /// What went wrong.
    pub violations: Vec<String>,
    /// The last deeds before the first violation.
    pub story: Vec<String>,
    /// Hash of all packets, events and changes of member tables, with their times.
    pub trace: u64,
}

/// A group, its programs and the checkers.
struct Swarm {
    scene: Scene,
    drawn: Drawn,
    random: Random,
    programs: BTreeMap<usize, Program>,
    promises: Promises,
    keys: Vec<Arc<str>>,
    /// Nodes that are cut off from others.
    cut: BTreeSet<usize>,
    /// The programs that are told to end when a new one is ready, by the new one's process.
    replaced: BTreeMap<Process, Process>,
    /// When each program that was told to end is killed.
    ending: BTreeMap<Process, Time>,
    next_look: Time,
    next_fault: Time,
    node_micros: u128,
    handled: usize,
    lagged: usize,
    streams: usize,
    recent: VecDeque<Deed>,
}

/// Runs one seed with the checkers whose names contain a text. A panic of the engine counts as a
/// violation.
#[must_use]
pub fn run(seed: u64, only: &str) -> Outcome {
    run_with(seed, only, Drawn::of(seed))
}

/// Runs one seed with given options.
#[must_use]
pub fn run_with(seed: u64, only: &str, drawn: Drawn) -> Outcome {
    let length = Length::Time(drawn.span);
    let mut swarm = Swarm::new(seed, only, drawn);
    let panic = drive_catching_panic(&mut swarm, length).map(|text| format!("panic: {text}"));
    let violations =
        swarm.promises.violations.iter().map(ToString::to_string).chain(panic).collect();
    let line = |deed: &Deed| {
        let Deed { at, by, what } = deed;
        format!("{:>9.3} s  {by:?}: {what:?}", at.since(Time::ZERO).as_secs_f64())
    };
    Outcome {
        drawn: format!("{:?}", swarm.drawn),
        node_hours: swarm.node_micros as f64 / 3.6e9,
        handled: swarm.handled,
        lagged: swarm.lagged,
        streams: swarm.streams,
        violations,
        story: swarm.recent.iter().map(line).collect(),
        trace: swarm.scene.world.trace(),
    }
}

impl Swarm {
    fn new(seed: u64, only: &str, drawn: Drawn) -> Self {
        Self {
            scene: Scene::new(seed),
            drawn,
            random: Random::new(seed ^ 0x9709),
            programs: BTreeMap::new(),
            promises: Promises::named(only),
            keys: (0..KEYS).map(|number| format!("job {number}").into()).collect(),
            cut: BTreeSet::new(),
            replaced: BTreeMap::new(),
            ending: BTreeMap::new(),
            next_look: Time::ZERO,
            next_fault: Time::ZERO,
            node_micros: 0,
            handled: 0,
            lagged: 0,
            streams: 0,
            recent: VecDeque::new(),
        }
    }

    /// Starts a process that joins the group.
    fn start(&mut self, node: usize) {
        let seeds: Vec<_> = self.scene.world.running().collect();
        self.scene.world.restart(node, &seeds);
        let habits = self.drawn.habits;
        if let Some(program) = Program::join(&mut self.scene, node, &self.keys, habits) {
            self.programs.insert(node, program);
        }
        self.settle();
    }

    /// Ends a process.
    fn stop(&mut self, node: usize, has_left: bool) {
        if self.programs.remove(&node).is_some() {
            self.scene.end(node, has_left);
            self.settle();
        }
    }

    /// Advances the time by `span`, or to the first violation.
    fn pass(&mut self, span: Duration) {
        let end = self.scene.world.now + span;
        while self.promises.violations.is_empty() {
            let world = &self.scene.world;
            let awake = self.programs.iter().filter(|(node, _)| !world.is_held(**node));
            let next = awake.map(|(_, program)| program.next()).min().unwrap_or(Time::NEVER);
            let before = world.now;
            let goal = end.min(next.max(before)).min(self.next_look);
            let more = self.scene.world.step_until(goal);
            let passed = self.scene.world.now.since(before).as_micros();
            self.node_micros += passed * self.programs.len() as u128;
            self.settle();
            if !more && self.scene.world.now >= end {
                return;
            }
        }
    }

    /// Lets the programs act on what has happened, and shows it to the checkers.
    fn settle(&mut self) {
        loop {
            self.hand_out();
            for program in self.programs.values_mut() {
                program.serve(&mut self.scene);
            }
            let world = &self.scene.world;
            if world.seen_in_groups.is_empty() && world.notices.is_empty() {
                break;
            }
        }
        self.note_faults();
        if self.scene.world.now >= self.next_look {
            self.next_look = self.scene.world.now + CHECK_INTERVAL;
            self.scene.measure();
        }
        for deed in std::mem::take(&mut self.scene.deeds) {
            self.handled += usize::from(matches!(deed.what, What::Handles { .. }));
            self.lagged += usize::from(matches!(deed.what, What::Lagged));
            let is_whole =
                matches!(deed.what, What::Streams { step: Step::Ends { error: None }, .. });
            self.streams += usize::from(is_whole);
            let is_first = self.promises.violations.is_empty();
            self.promises.observe(&deed);
            if is_first
                && !matches!(
                    deed.what,
                    What::Holds { .. } | What::Streams { step: Step::GetsPart { .. }, .. }
                )
            {
                self.recent.push_back(deed);
            }
        }
        while self.recent.len() > KEPT {
            self.recent.pop_front();
        }
        self.end_programs();
    }

    /// Passes events and results to the programs that they are for.
    fn hand_out(&mut self) {
        for seen in std::mem::take(&mut self.scene.world.seen) {
            if let Event::Broadcast { bytes, .. } = &seen.event
                && let Some(number) = crate::checkers::number(bytes)
            {
                self.scene.note(seen.by, What::Hears(number));
            }
            if let Event::Lagged { .. } = seen.event {
                self.scene.note(seen.by, What::LaggedInCluster);
            }
        }
        for seen in std::mem::take(&mut self.scene.world.seen_in_groups) {
            let program = self.programs.get_mut(&seen.by);
            if let Some(program) = program.filter(|it| it.group() == seen.group) {
                program.receive(&mut self.scene, seen.event);
            }
        }
        for (node, notice) in std::mem::take(&mut self.scene.world.notices) {
            self.take_result(node, notice);
        }
    }

    fn take_result(&mut self, node: usize, notice: Notice) {
        let Some(program) = self.programs.get_mut(&node) else { return };
        if program.streams.take(&mut self.scene, node, &notice) {
            return;
        }
        let now = self.scene.world.now;
        if let Notice::GroupCurrent { group } = notice
            && group == program.group()
        {
            program.has_state(&mut self.scene);
        }
        if matches!(notice, Notice::Sent { ticket: Program::READY, .. }) && program.is_serving() {
            self.scene.note(node, What::IsReady);
        }
        if let Notice::GroupSent { ticket: number, confirmed, .. } = &notice {
            let confirmed = confirmed.iter().map(|node| self.scene.process_of(node)).collect();
            self.scene.note(node, What::Sent { number: *number, confirmed });
            program.call_ended(now, *number);
        }
        if let Notice::GroupAnswer { ticket: number, event, .. } = notice {
            let error = match event {
                Some(GroupEvent::Answer { error, .. }) => error.map(|error| error.to_string()),
                Some(_) | None => None,
            };
            self.scene.note(node, What::IsAnswered { number, error });
            program.call_ended(now, number);
        }
    }

    /// Records which programs and connections are in trouble.
    fn note_faults(&mut self) {
        for ((from, to), until) in std::mem::take(&mut self.scene.world.connections.stalls) {
            self.scene.note(from, What::Stalls { to: self.scene.process(to), until });
        }
        for (node, program) in &self.programs {
            let process = self.scene.process(*node);
            let Some(life) = self.promises.facts.life(process).copied() else { continue };
            let is_cut_off = self.scene.world.is_held(*node) || self.cut.contains(node);
            let hangs = program.hangs(self.scene.world.now);
            if is_cut_off != life.is_cut_off {
                self.scene.note(*node, What::IsCutOff(is_cut_off));
            }
            if hangs != life.hangs {
                self.scene.note(*node, What::Hangs(hangs));
            }
        }
    }

    /// Tells programs to end whose successor is ready, and ends the processes of those that have left.
    fn end_programs(&mut self) {
        let nodes: Vec<_> = self.programs.keys().copied().collect();
        for node in nodes {
            let process = self.scene.process(node);
            let Some(program) = self.programs.get(&node) else { continue };
            let is_overdue =
                self.ending.get(&process).is_some_and(|at| *at <= self.scene.world.now);
            if program.is_done() && self.scene.world.has_left(node) || is_overdue {
                self.stop(node, !is_overdue);
            } else if program.is_ready()
                && let Some(old) = self.replaced.remove(&process)
                && self.scene.process(old.0) == old
            {
                self.end(old.0);
            }
        }
    }

    /// Tells a program to end.
    fn end(&mut self, node: usize) {
        let process = self.scene.process(node);
        let Some(program) = self.programs.get_mut(&node).filter(|it| it.is_serving()) else {
            return;
        };
        program.end(&mut self.scene);
        self.ending.insert(process, self.scene.world.now + GRACE);
    }
}
