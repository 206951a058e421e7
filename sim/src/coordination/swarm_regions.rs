//! Runs one seed of several datacenters: whole regions are cut off, in one direction or both, or vanish. After each
//! fault, every member must see what `docs/guide/hosts.md` and `docs/reference/guarantees.md` promise.

use std::time::Duration;

use seafoam_proto::{Config, Event, NodeStatus, Time};

use crate::age::Age;
use crate::driver::{Length, Outcome, Workload, drive};
use crate::network::Delay;
use crate::random::Random;
use crate::world::World;

const KEY: &str = "MDEyMzQ1Njc4OTAxMjM0NTY3ODkwMTIzNDU2Nzg5MDE=";
/// Number of faults in one run.
const ROUNDS: usize = 3;
/// Time after a cut from which only the side with most voters is valid: the life of a beacon, and the time until
/// the other side has stopped sending them to a region that only receives.
const VALID_FOR: Duration = Duration::from_secs(12);
/// Time within which both sides report the loss. The guide says about 5 s, but each of three probes
/// across a long distance can take seconds.
const REPORTED: Duration = Duration::from_secs(12);
/// Time until the lease of a lost leader is free, and the delay for each lost candidate that comes first.
const LEASE_FREE: Duration = Duration::from_millis(3200);
const TURN: Duration = Duration::from_millis(150);
/// Time until the other candidates move up, if eight or more may have been lost.
const MOVED_UP: Duration = Duration::from_millis(6000);
/// Number of round trips for an election. A distant candidate can lose a round to the next one.
const ROUND_TRIPS: u32 = 12;
/// Time for which a fault is watched after these times.
const WATCHED: Duration = Duration::from_secs(15);
const HEALING: Duration = Duration::from_secs(60);
const STEP: Duration = Duration::from_millis(100);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum RegionFault {
    Cut,
    CannotSend,
    CannotReceive,
    Vanishes,
    LeaderVanishes,
}

struct Run {
    world: World,
    random: Random,
    config: Config,
    /// The datacenter of each node. The first nodes are the voters, and no datacenter has half of them.
    regions: Vec<u8>,
    /// The one-way delay between two regions.
    distance: Duration,
    /// Whether each fault is only announced to the checkers.
    is_control: bool,
    drawn: String,
    violations: Vec<String>,
}

/// Runs one seed.
#[must_use]
pub fn run(seed: u64) -> Outcome {
    Run::new(seed, false).finish()
}

/// Runs one seed in which the network stays intact although the checkers expect a cut. They must object.
#[must_use]
pub fn run_control(seed: u64) -> Outcome {
    Run::new(seed, true).finish()
}

impl Run {
    fn new(seed: u64, is_control: bool) -> Self {
        let mut random = Random::new(seed ^ 0x04e6_10a5);
        let count = random.one_of(&[3, 3, 4]);
        let voters = random.one_of(&[3, 5]);
        let mut regions: Vec<_> = (1..=count).cycle().take(voters.max(count.into())).collect();
        for region in 1..=count {
            regions.extend(std::iter::repeat_n(region, random.one_of(&[0, 1, 2, 4, 7, 20])));
        }
        let config = Config::new().listen_ip("10.0.0.0").lighthouses(World::names(0..voters));
        let config = if seed % 2 == 1 { config.keys(KEY) } else { config.insecure(true) };
        let preferred: Vec<_> = random.chance(500).then_some(1_u8).into_iter().collect();
        let distance = Duration::from_millis(random.one_of(&[1, 10, 40, 80]));
        let mut age = Age::draw(seed);
        age.count = age.count.min(u32::MAX - 10_000); // the last ballot counter would end a tenure
        let drawn =
            format!("{regions:?}, {voters} voters, {distance:?}, prefers {preferred:?}, {age:?}");
        let config = config.prefer_datacenters(preferred);
        let mut world = World::new(seed, config.clone());
        world.set_age(age);
        world.give_disks();
        world.network.far_delay = Some(Delay::Uniform(distance, distance * 11 / 10));
        for (node, region) in regions.iter().enumerate() {
            world.add_host();
            world.network.move_to(node, *region);
        }
        Self { world, random, config, regions, distance, is_control, drawn, violations: Vec::new() }
    }

    fn finish(mut self) -> Outcome {
        drive(&mut self, Length::Rounds(ROUNDS));
        let Self { world, regions, drawn, mut violations, .. } = self;
        violations.extend_from_slice(world.leader_violations());
        let node_hours = world.now.0 as f64 / 3.6e9 * regions.len() as f64;
        Outcome { drawn, node_hours, counts: Vec::new(), violations, trace: world.trace() }
    }

    fn check(&mut self, holds: bool, violation: impl FnOnce() -> String) {
        if !holds {
            self.violations.push(format!("{:?}: {}", self.world.now, violation()));
        }
    }

    fn is_valid(&self, node: usize) -> bool {
        self.world.engine(node).is_some_and(seafoam_proto::Engine::is_valid)
    }

    /// Returns whether one of these nodes leads, and all of them know it.
    fn is_led(&self, nodes: &[usize]) -> bool {
        let leader = self.world.leading().find(|(node, _)| nodes.contains(node));
        let term_at = |node: &usize| Some(self.world.engine(*node)?.leader()?.1);
        leader.is_some_and(|(_, term)| nodes.iter().all(|node| term_at(node) == Some(term)))
    }

    fn describe(&self, node: usize) -> String {
        let is_alive = |of: &usize| self.world.status(*of, node) == Some(NodeStatus::Alive);
        let lacks: Vec<_> = self.world.running().filter(|of| !is_alive(of)).collect();
        let leader = self.world.engine(node).and_then(seafoam_proto::Engine::leader);
        format!("{node} lacks {lacks:?}, is valid: {}, follows {leader:?}", self.is_valid(node))
    }

    /// Ends all faults, and waits until the cluster is whole, valid and led.
    fn heal(&mut self) {
        self.world.network.heal();
        for node in self.world.stopped() {
            self.world.configure(self.config.clone().datacenter(self.regions[node]));
            self.world.restart(node, &[0, 1, 2]);
        }
        let all: Vec<_> = (0..self.regions.len()).collect();
        let end = self.world.now + HEALING;
        let works = |run: &Self| {
            run.world.is_whole() && run.is_led(&all) && all.iter().all(|node| run.is_valid(*node))
        };
        while !works(self) && self.world.now < end {
            self.world.run(STEP);
        }
        if !works(self) {
            let states: Vec<_> = all.iter().map(|node| self.describe(*node)).collect();
            self.check(false, || format!("the cluster does not recover: {states:?}"));
        }
        // Restarted voters are silent at first, and a cluster at rest probes less.
        self.world.run(self.random.span(Duration::from_secs(8), Duration::from_secs(40)));
        self.world.seen.clear();
    }

    fn inject(&mut self, fault: RegionFault, inside: &[usize], outside: &[usize]) {
        for (one, other) in inside.iter().flat_map(|one| outside.iter().map(move |it| (*one, *it)))
        {
            match fault {
                RegionFault::Cut => self.world.network.partition(&[one], &[other]),
                RegionFault::CannotSend => self.world.network.cut_one_way(one, other),
                RegionFault::CannotReceive => self.world.network.cut_one_way(other, one),
                RegionFault::Vanishes | RegionFault::LeaderVanishes => self.world.vanish(one),
            }
        }
    }

    /// Watches a fault that separates `inside` from `outside`, which has most voters.
    fn watch(&mut self, inside: &[usize], outside: &[usize]) {
        let began = self.world.now;
        let free =
            if inside.len() >= 8 { MOVED_UP } else { LEASE_FREE + TURN * inside.len() as u32 };
        let failover = free + self.distance * 2 * ROUND_TRIPS;
        let mut unled_until = Duration::ZERO;
        while !self.has_failed() && self.world.now.since(began) < VALID_FOR + WATCHED {
            self.world.run(STEP);
            let passed = self.world.now.since(began);
            let has_leader = self.world.leading().any(|(node, _)| outside.contains(&node));
            if !has_leader {
                unled_until = passed;
            }
            if passed >= VALID_FOR {
                let wrong =
                    self.world.running().find(|it| self.is_valid(*it) != outside.contains(it));
                self.check(wrong.is_none(), || format!("the validity of {wrong:?} is wrong"));
            }
            if passed >= REPORTED {
                self.check_tables(outside);
                // A node that is cut off alone reports the others later.
                if inside.len() > 1 {
                    self.check_tables(inside);
                }
            }
        }
        self.drawn += &format!(", led after {unled_until:?}");
        self.check(unled_until < failover, || {
            format!("the majority has no leader for {unled_until:?}")
        });
        self.check(self.is_led(outside), || "not all members know the leader".to_owned());
    }

    /// Checks that the nodes of one side list exactly each other as healthy.
    fn check_tables(&mut self, side: &[usize]) {
        let mut running = side.iter().copied().filter(|node| self.world.runs(*node));
        let wrong = running.find(|node| self.world.healthy(*node) != side.len());
        let wrong = wrong.map(|node| (node, self.world.healthy(node)));
        self.check(wrong.is_none(), || format!("{side:?}: (node, healthy members) is {wrong:?}"));
    }

    /// Checks that each node has reported a lost region of several members exactly once.
    fn check_events(&mut self, region: u8, nodes: &[usize]) {
        for &node in nodes {
            let is_loss = |event: &Event| matches!(event, Event::Datacenter { number, lost: true } if *number == region);
            let count =
                self.world.seen.iter().filter(|it| it.by == node && is_loss(&it.event)).count();
            self.check(count == 1, || {
                format!("node {node} has {count} events for region {region}")
            });
        }
    }
}

impl Workload for Run {
    fn now(&self) -> Time {
        self.world.now
    }

    fn has_failed(&self) -> bool {
        !self.violations.is_empty() || !self.world.leader_violations().is_empty()
    }

    fn begin(&mut self) {
        self.heal();
    }

    fn play_round(&mut self, _: usize) {
        use RegionFault::{CannotReceive, CannotSend, Cut, LeaderVanishes, Vanishes};
        let fault = self.random.one_of(&[Cut, CannotSend, CannotReceive, Vanishes, LeaderVanishes]);
        let leader = self.world.leading().next().map_or(0, |(node, _)| node);
        let any = self.random.one_of(&self.regions);
        let region = if self.random.chance(500) { self.regions[leader] } else { any };
        let is_inside = |node: &usize| match fault {
            LeaderVanishes => *node == leader,
            Cut | CannotSend | CannotReceive | Vanishes => self.regions[*node] == region,
        };
        let (inside, outside): (Vec<_>, Vec<_>) = (0..self.regions.len()).partition(is_inside);
        self.drawn += &format!("; {:?}: {fault:?} {inside:?}", self.world.now);
        if !self.is_control {
            self.inject(fault, &inside, &outside);
        }
        self.watch(&inside, &outside);
        if inside.len() > 1 && !self.has_failed() {
            self.check_events(region, &outside);
        }
        if !self.has_failed() {
            self.heal();
        }
    }

    /// Each round ends with the recovery.
    fn recover(&mut self) {}
}
