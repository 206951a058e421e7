//! Runs one seed of the election swarm: a random cluster with lighthouses under faults, which then
//! heals.
//!
//! The run ends at the first violation, for example two leaders at the same time or a reused term.

use std::time::Duration;

use seafoam_proto::Config;
use seafoam_proto::Time;
use seafoam_proto::unstable::HoldKey;

use crate::age::Age;
use crate::driver::{Fault, Faults, Length, Outcome, Workload, drive};
use crate::random::Random;
use crate::world::World;

/// Maximum error of a clock's rate. Two clocks may differ by less than 1000 ppm, so each of them
/// gets a little less than half.
const RATE_PPM: u64 = 480;
/// After healing, a node must lead within the silence, the length of a record and this time (L1 of
/// docs/internals/election.md).
const SLACK: Duration = Duration::from_secs(5);
/// Time in which all nodes must receive the current list of lighthouses. A node that missed it when
/// it joined gets it with a reminder. Each member sends one every 5 s, to one other member.
const REMINDED: Duration = Duration::from_secs(60);
/// Maximum time until the only node that wants the leadership has it. This includes a retry after a
/// failed transfer.
const SOUGHT: Duration = Duration::from_secs(45);
/// Time for the members to discover each other before these checks.
const HEALING: Duration = Duration::from_secs(30);

/// Faults and other actions.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Act {
    Crash,
    Restart,
    Wall,
    Wipe,
    Common(Fault),
}

struct Swarm {
    world: World,
    random: Random,
    /// Decides which programs wait for the leadership, and when. It is a separate generator, so
    /// that the other random numbers of a seed do not depend on it. `None` if no program waits.
    seeking: Option<Random>,
    nodes: usize,
    lighthouses: usize,
    lease: Duration,
    disks: bool,
    /// Configuration of all nodes, apart from their datacenter.
    config: Config,
    /// Number of datacenters, each of which elects its own leader. Nodes are assigned to them in
    /// turn.
    scopes: usize,
    acts: Vec<Act>,
    /// The last node whose disk was erased, and when. The next disk may be erased only after this
    /// node has stored its term again.
    wiped: Option<(usize, Time)>,
    node_micros: u128,
    faults: Faults,
    /// Violations of the recovery. The world records those of the election.
    violations: Vec<String>,
}

/// Runs one seed.
#[must_use]
pub fn run(seed: u64, span: Duration) -> Outcome {
    let mut swarm = Swarm::new(seed);
    let drawn = format!(
        "{} nodes, {} lighthouses, {}lease {:?}, {}, {} of 1000 lost, {:?}",
        swarm.nodes,
        swarm.lighthouses,
        if swarm.scopes > 1 { "a leader each of two datacenters, " } else { "" },
        swarm.lease,
        if swarm.disks { "disks" } else { "no disks" },
        swarm.world.network.loss_permille,
        swarm.acts,
    );
    drive(&mut swarm, Length::Time(span));
    let tenures = swarm.world.tenures().len();
    Outcome {
        drawn,
        node_hours: swarm.node_micros as f64 / 3.6e9,
        counts: vec![("tenures", tenures), ("changes of the list", swarm.faults.relisted)],
        trace: swarm.world.trace(),
        violations: [swarm.world.leader_violations(), &swarm.violations].concat(),
    }
}

impl Swarm {
    fn new(seed: u64) -> Self {
        let mut random = Random::new(seed ^ 0x1ead_e125);
        let r = &mut random;
        let lighthouses = r.one_of(&[1, 2, 3, 3, 3, 4, 5]);
        let nodes = lighthouses + r.place(5);
        let lease = r.one_of(&[500_u32, 1000, 3000, 3000]);
        let disks = r.chance(700);
        let scopes = if lighthouses > 1 && r.chance(200) { 2 } else { 1 };
        let entry = |node| match scopes {
            1 => World::name(node),
            _ => format!("{}@{}", World::address(node), datacenter(node, scopes)),
        };
        let list = (0..lighthouses).map(entry);
        let mut config = Config::new()
            .insecure(true)
            .listen_ip("10.0.0.0")
            .leader_lease_millis(lease)
            .lighthouses(list.collect::<Vec<_>>());
        if scopes > 1 {
            config = config.leader_scope("datacenter").datacenter(1_u8);
        }
        let mut world = World::new(seed, config.clone());
        world.set_age(Age::draw(seed));
        world.network.loss_permille = r.one_of(&[0, 0, 20, 100, 200]);
        world.network.duplicate_permille = r.one_of(&[0, 50]);
        world.network.reorder_permille = r.one_of(&[0, 100]);
        if disks {
            world.give_disks();
        }
        world.share_machines(nodes_per_machine(seed));
        world.watch_election();
        let mut acts = vec![Act::Crash, Act::Restart, Act::Restart, Act::Wall, Act::Wipe];
        acts.extend(Faults::weighted().into_iter().map(Act::Common));
        acts.retain(|_| r.chance(600));
        // Without disks, the wall clock keeps terms from being reused, so it must not go back.
        acts.retain(|act| disks || !matches!(act, Act::Wall | Act::Wipe));
        let lease = Duration::from_millis(u64::from(lease));
        let may_relist = disks && scopes == 1;
        let mut faults =
            Faults { longest: 3 * lease, drift_ppm: RATE_PPM, may_relist, relisted: 0 };
        for node in 0..nodes {
            if scopes > 1 {
                world.configure(config.clone().datacenter(datacenter(node, scopes)));
            }
            let node = world.start(&[usize::from(node == 0), 0]);
            faults.inject(Fault::Clock, node, &mut world, r);
        }
        Self {
            world,
            random,
            seeking: (seed % 2 == 1).then(|| Random::new(seed ^ 0x5ee_c5ee)),
            nodes,
            lighthouses,
            lease,
            disks,
            config,
            scopes,
            acts,
            wiped: None,
            node_micros: 0,
            faults,
            violations: Vec::new(),
        }
    }

    fn pass(&mut self, span: Duration) {
        let running = self.world.running().count() as u128;
        let before = self.world.now;
        self.world.run(span);
        self.node_micros += running * self.world.now.since(before).as_micros();
        self.world.seen.clear();
        self.world.notices.clear();
    }

    fn pass_until(&mut self, limit: Duration, is_done: impl Fn(&Self) -> bool) -> bool {
        let end = self.world.now + limit;
        while !is_done(self) && self.world.now < end {
            self.pass(Duration::from_millis(200));
        }
        is_done(self)
    }

    fn act(&mut self, act: Act) {
        let node = self.random.place(self.nodes);
        let other = self.random.place(self.nodes);
        match act {
            Act::Crash => self.world.crash(node),
            Act::Restart => self.restart(node, &[other, 0]),
            Act::Wall => {
                let offset = i64::try_from(self.random.below(7_200_000)).unwrap_or(0);
                self.world.set_wall(node, offset - 3_600_000);
            }
            Act::Wipe => self.wipe(node % self.lighthouses),
            Act::Common(fault) => {
                self.faults.inject(fault, node, &mut self.world, &mut self.random);
            }
        }
    }

    /// Sometimes makes a program start or stop waiting for the leadership.
    fn seek_or_not(&mut self) {
        let Some(random) = &mut self.seeking else { return };
        if random.chance(300) {
            let (node, seeks) = (random.place(self.nodes), random.chance(500));
            self.seek(node, seeks);
        }
    }

    fn seek(&mut self, node: usize, seeks: bool) {
        let _ =
            self.world.command(node, |engine, now| engine.want_hold(now, &HoldKey::Lead, seeks));
    }

    /// Checks that the only node that wants the leadership gets it.
    fn check_seeker(&mut self) {
        let Some(random) = &mut self.seeking else { return };
        let seeker = random.place(self.nodes);
        (0..self.nodes).for_each(|node| self.seek(node, node == seeker));
        if !self.pass_until(SOUGHT, |swarm| swarm.world.leads(seeker).is_some()) {
            let leading: Vec<_> = self.world.leading().collect();
            self.violations
                .push(format!("node {seeker} alone waits for the lead, and {leading:?} lead"));
        }
    }

    /// Kills a process and erases its disk, unless the last node with an erased disk has not stored
    /// its term again.
    fn wipe(&mut self, node: usize) {
        let settled = self.lease * 3 + Duration::from_secs(20);
        // In a list of two, every lost disk belongs to a majority, even if its process is down.
        if self.world.shortest_list().unwrap_or(0).min(self.lighthouses) < 3
            || self.wiped.is_some_and(|(_, at)| self.world.now.since(at) < settled)
            || self.wiped.is_some_and(|(last, _)| !self.world.has_term(last))
        {
            return;
        }
        self.world.crash(node);
        self.world.wipe_disk(node);
        self.wiped = Some((node, self.world.now));
        self.restart(node, &[(node + 1) % self.nodes, 0]);
    }

    fn restart(&mut self, node: usize, seeds: &[usize]) {
        if self.scopes > 1 {
            let datacenter = datacenter(node, self.scopes);
            self.world.configure(self.config.clone().datacenter(datacenter));
        }
        self.world.restart(node, seeds);
    }

    /// Returns the only leader of a datacenter, or `None` if there is not exactly one.
    fn leader_of(&self, scope: usize) -> Option<(usize, u64)> {
        let mut leading = self.world.leading().filter(|(node, _)| node % self.scopes == scope);
        leading.next().filter(|_| leading.next().is_none())
    }
}

impl Workload for Swarm {
    fn now(&self) -> Time {
        self.world.now
    }

    fn has_failed(&self) -> bool {
        !self.world.leader_violations().is_empty() || !self.violations.is_empty()
    }

    fn play_round(&mut self, _: usize) {
        let pause = self.random.exponential(Duration::from_millis(1100));
        self.pass(pause);
        if let Some(act) = self.random.pick(&self.acts).copied() {
            self.act(act);
        }
        self.seek_or_not();
    }

    fn recover(&mut self) {
        self.world.network.calm();
        self.world.wake_all();
        for node in 0..self.nodes {
            self.world.set_wall(node, 0);
            if !self.world.runs(node) {
                self.restart(node, &[(node + 1) % self.nodes, 0]);
            }
        }
        if self.seeking.is_some() {
            (0..self.nodes).for_each(|node| self.seek(node, false)); // prevents transfers
        }
        self.pass_until(HEALING, |swarm| swarm.world.is_whole());
        // An earlier leader can still lead. Only the leader at the end of this time counts.
        self.pass(self.lease * 3 + SLACK);
        if self.disks && self.wiped.is_some_and(|(node, _)| !self.world.has_term(node)) {
            return; // two terms were lost in one election: a leader is not guaranteed
        }
        let leaders: Vec<_> = (0..self.scopes).filter_map(|scope| self.leader_of(scope)).collect();
        if leaders.len() != self.scopes {
            let (at, leading) = (self.world.now, self.world.leading().collect::<Vec<_>>());
            self.violations.push(format!("{at:?}: after the heal {leading:?} lead"));
            return;
        }
        let versions = |of: &Self| -> Vec<_> {
            (0..of.nodes).map(|node| of.world.list_version(node)).collect()
        };
        let differ = |all: &[Option<u32>]| all.windows(2).any(|two| two[0] != two[1]);
        self.pass_until(REMINDED, |swarm| !differ(&versions(swarm)));
        self.pass(Duration::from_secs(3));
        let versions = versions(self);
        if differ(&versions) {
            self.violations.push(format!("after the heal nodes work by the lists {versions:?}"));
        }
        for node in 0..self.nodes {
            let Some((leader, term)) = leaders.get(node % self.scopes) else { continue };
            let name = World::name(*leader);
            let heard = self.world.engine(node).and_then(seafoam_proto::Engine::leader);
            if heard.as_ref().map(|(name, term)| (&**name, *term)) != Some((&*name, *term)) {
                self.violations
                    .push(format!("node {node} hears {heard:?}, but {name} leads in {term}"));
            }
        }
        if !self.has_failed() {
            self.check_seeker();
        }
    }
}

/// Returns the datacenter of a node.
fn datacenter(node: usize, scopes: usize) -> u8 {
    1 + u8::try_from(node % scopes).unwrap_or_default()
}

/// Returns how many nodes share a machine. In two of three seeds, they give no wills.
pub(crate) const fn nodes_per_machine(seed: u64) -> usize {
    match seed % 12 {
        2 | 5 => 2,
        8 => 3,
        11 => usize::MAX,
        _ => 0,
    }
}
