//! The processes of one cell, and the loop that runs them.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use seafoam_proto::Config;

use super::cell::{Cell, Control, Decider, Setup};
use super::judge::{Judge, Rule};
use super::replica::Replica;
use crate::network::Delay;
use crate::random::Random;
use crate::world::World;

pub(super) const VOTERS: [usize; 3] = [0, 1, 2];
pub(super) const REPLICAS: usize = 3;
/// Maximum time between two turns of an application. It also gets a turn after each input of any engine.
const TICK: Duration = Duration::from_millis(10);
/// Maximum error of a clock's rate, in parts per million.
const DRIFT_PPM: u64 = 400;

pub(super) struct Site {
    pub(super) setup: Setup,
    pub(super) world: World,
    pub(super) random: Random,
    pub(super) judge: Judge,
    pub(super) replicas: BTreeMap<usize, Replica>,
    /// The present occurrence of the task.
    pub(super) scheduled_millis: u64,
}

impl Site {
    pub(super) fn new(cell: Cell, seed: u64, control: Option<Control>) -> Self {
        // Each cell draws differently, so that one seed of the matrix has all variants.
        let seed =
            seed << 12 | (cell.kind as u64) << 8 | (cell.decider as u64) << 4 | cell.ending as u64;
        let mut random = Random::new(seed);
        let setup = Setup::draw(cell, control, &mut random);
        let mut world = World::new(seed, config(&setup));
        world.leave_reading_to_caller();
        world.log = Some(VecDeque::new());
        world.network.delay = Delay::Uniform(setup.delay / 10, setup.delay);
        world.network.loss_permille = setup.loss_permille;
        world.store.has_whole_seconds = cell.decider == Decider::Kubernetes;
        world.share_machines(if setup.has_wills { usize::MAX } else { 0 });
        if cell.decider == Decider::Machine {
            world.use_one_machine();
            // A member whose application never needs the store must not delay the others.
            world.start(&[]);
        } else if cell.decider == Decider::Voters {
            world.give_disks();
            world.start_many(VOTERS.len());
        }
        let mut site = Self {
            setup,
            scheduled_millis: world.wall_millis(),
            world,
            random,
            judge: Judge::new(&setup),
            replicas: BTreeMap::new(),
        };
        if cell.decider == Decider::Rows {
            site.convert_store(true);
        }
        site.add_replicas(REPLICAS);
        site
    }

    pub(super) fn convert_store(&mut self, to_rows: bool) {
        self.note(if to_rows { "the store moves to rows" } else { "the store moves to records" });
        let failure = self.world.convert_store(to_rows, 1000).err();
        self.judge.check(self.world.now, Rule::Progress, failure);
    }

    pub(super) fn note(&mut self, text: impl std::fmt::Display) {
        self.judge.note(self.world.now, text);
    }

    pub(super) fn add_replicas(&mut self, count: usize) {
        for _ in 0..count {
            let has_seeds = !self.setup.cell.has_arbiter();
            let seeds: Vec<_> = self.world.running().filter(|_| has_seeds).collect();
            let node = self.world.add_host();
            if self.world.is_one_machine {
                self.world.set_wall(node, self.world.hosts[0].wall_offset_millis);
            } else {
                let ppm = self.random.below(2 * DRIFT_PPM) as i64 - DRIFT_PPM as i64;
                self.world.set_clock(node, Duration::ZERO, ppm);
            }
            self.world.start_as(node, &name_of(node), &seeds);
            let asks_at = self.world.now + self.random.span(TICK * 10, Duration::from_secs(1));
            self.replicas.insert(node, Replica::new(node, self.setup, asks_at));
            self.note(format_args!("node {node} starts"));
        }
    }

    pub(super) fn kill(&mut self, node: usize) {
        self.note(format_args!("node {node} exits"));
        self.judge.stopped(self.world.now, node);
        self.replicas.remove(&node);
        self.world.crash(node);
    }

    pub(super) fn holder(&self) -> Option<usize> {
        self.replicas.iter().find_map(|(node, replica)| replica.is_settled().then_some(*node))
    }

    pub(super) fn wait(&mut self, span: Duration) {
        self.wait_until(span, |_| false);
    }

    /// Waits for a condition, and reports a lack of progress if that takes longer than `limit`.
    pub(super) fn require(&mut self, what: &str, limit: Duration, done: fn(&mut Self) -> bool) {
        let is_late = !self.wait_until(limit, done);
        let violation = is_late.then(|| format!("{what} takes over {limit:.1?}"));
        self.judge.check(self.world.now, Rule::Progress, violation);
    }

    fn wait_until(&mut self, limit: Duration, done: fn(&mut Self) -> bool) -> bool {
        let end = self.world.now + limit;
        while !done(self) {
            if self.world.now >= end {
                return false;
            }
            self.world.step_until(end.min(self.world.now + TICK));
            // A conversion cannot distinguish an empty store from a new one.
            if self.setup.converts_store
                && self.random.chance(2)
                && self.world.store.is_in_use(self.world.now)
            {
                let to_rows = self.random.chance(500);
                self.convert_store(to_rows);
            }
            self.take_outputs();
            self.run_replicas();
        }
        true
    }

    fn take_outputs(&mut self) {
        let now = self.world.now;
        for (node, level, text) in self.world.log.iter_mut().flat_map(|log| log.drain(..)) {
            self.judge.note(now, format_args!("  node {node} logs: {level:?}: {text}"));
        }
        for seen in self.world.seen_in_groups.drain(..) {
            if let Some(replica) = self.replicas.get_mut(&seen.by) {
                replica.handle.events.push_back(seen.event);
            }
        }
    }

    fn run_replicas(&mut self) {
        let mut finished = None;
        for (&node, replica) in &mut self.replicas {
            if self.world.is_held_up(node) {
                continue;
            }
            replica.run(&mut self.world, &mut self.judge, self.scheduled_millis);
            // The process outlives its work, so that its exit cannot hide an early handover.
            let is_keeping =
                self.world.hosts[node].engine.as_ref().is_some_and(|it| !it.has_announced_leave());
            if self.world.has_left(node) && !is_keeping && !replica.works() {
                finished = Some(node);
            }
        }
        if let Some(node) = finished {
            self.kill(node);
        }
        self.judge.observe(self.world.now);
    }
}

pub(super) fn name_of(node: usize) -> String {
    format!("replica-{node}")
}

fn config(setup: &Setup) -> Config {
    let config = Config::new().insecure(true).cluster_name("shop").listen_ip("10.0.0.0");
    let config = config.peers_enabled(setup.cell.has_peers);
    match setup.cell.decider {
        Decider::Machine => config.listen_ip("127.0.0.1"),
        Decider::Voters => config.lighthouses(World::names(VOTERS)),
        Decider::Postgres | Decider::Rows => config.arbiter("postgres://database.invalid/shop"),
        Decider::Kubernetes => config.arbiter("kubernetes"),
    }
}
