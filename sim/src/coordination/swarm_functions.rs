//! Runs one seed of `run_as_leader`: the functions of a job and of the leader return, fail and hang, while the
//! cluster suffers faults, leaves and restarts.
//!
//! The run ends when two functions may work on one hold, or when a later run has no higher term. After the faults,
//! each hold must get a function that works, even though some functions still hang.

mod applications;

use std::time::Duration;

use seafoam_proto::unstable::HoldKey;
use seafoam_proto::{Config, Time};

use crate::age::Age;
use crate::driver::{Faults, Length, Outcome, Workload, drive};
use crate::random::Random;
use crate::world::World;
pub use applications::{Applications, Behaviour, Run};

/// Number of faults, or of times without one.
const ROUNDS: usize = 80;
/// Time after the faults until each hold has a function. It covers the longest pause.
const HEALING: Duration = Duration::from_secs(90);
const FOREVER: Duration = Duration::from_secs(1_000_000);

struct Swarm {
    applications: Applications,
    random: Random,
    faults: Faults,
    lease: Duration,
    violations: Vec<String>,
}

fn keys() -> [HoldKey; 2] {
    [HoldKey::Lead, HoldKey::Job("mailer".into())]
}

/// Runs one seed.
#[must_use]
pub fn run(seed: u64) -> Outcome {
    let mut random = Random::new(seed);
    let voters = random.one_of(&[1, 3, 3, 5]);
    let nodes = voters + 1 + random.place(3);
    let millis = 500 + random.below(2600);
    let config = Config::new()
        .insecure(true)
        .listen_ip("10.0.0.0")
        .lighthouses(World::names(0..voters))
        .leader_lease_millis(millis as u32)
        .work_timeout_millis(random.one_of(&[3000, 10_000]));
    let mut world = World::new(seed, config);
    world.set_age(Age::draw(seed));
    world.give_disks();
    world.start_many(nodes);
    let (lease, loss) = (Duration::from_millis(millis), random.below(100));
    world.network.loss_permille = loss;
    let drawn = format!("{nodes} nodes, {voters} voters, lease {lease:?}, loss {loss} permille");
    let faults = Faults { longest: lease * 4, drift_ppm: 900, may_relist: false, relisted: 0 };
    let applications = Applications::new(world);
    let mut swarm = Swarm { applications, random, faults, lease, violations: Vec::new() };
    drive(&mut swarm, Length::Rounds(ROUNDS));
    let Applications { world, runs, .. } = swarm.applications;
    let counts = vec![
        ("runs", runs.len()),
        ("retries", runs.iter().filter(|run| run.attempt > 1).count()),
        ("runs given up", runs.iter().filter(|run| run.given_up.is_some()).count()),
    ];
    let node_hours = world.now.0 as f64 / 3.6e9 * nodes as f64;
    Outcome { drawn, node_hours, counts, violations: swarm.violations, trace: world.trace() }
}

impl Workload for Swarm {
    fn now(&self) -> Time {
        self.applications.world.now
    }

    fn has_failed(&self) -> bool {
        !self.violations.is_empty()
    }

    fn begin(&mut self) {
        (0..self.applications.world.nodes()).for_each(|node| self.add_functions(node));
    }

    fn play_round(&mut self, _: usize) {
        self.violations = self.disturb().err().into_iter().collect();
    }

    fn recover(&mut self) {
        self.violations = self.heal().err().into_iter().collect();
    }
}

impl Swarm {
    fn draw_behaviour(&mut self) -> Behaviour {
        let span = self.random.up_to(self.lease * 2);
        match self.random.below(10) {
            0 => Behaviour::Works,
            1 | 2 => Behaviour::Returns(span),
            3..=6 => Behaviour::Fails(span),
            7 | 8 => Behaviour::Hangs(span * 4),
            _ => Behaviour::Hangs(FOREVER),
        }
    }

    fn add_functions(&mut self, node: usize) {
        for key in keys() {
            let progress_timeout = self.lease / 2 + self.random.up_to(self.lease);
            let behaviour = self.draw_behaviour();
            self.applications.add(node, &key, Some(progress_timeout), behaviour);
        }
    }

    fn restart(&mut self, node: usize) {
        let world = &mut self.applications.world;
        world.restart(node, &[(node + 1) % world.nodes()]);
        self.add_functions(node);
    }

    fn disturb(&mut self) -> Result<(), String> {
        let node = self.random.place(self.applications.world.nodes());
        match self.random.below(12) {
            0..=3 => {
                let (key, behaviour) = (&keys()[self.random.place(2)], self.draw_behaviour());
                self.applications.set_behaviour(node, key, behaviour);
            }
            4 => self.restart(node),
            5 => {
                self.applications.world.begin_shutdown(node);
                self.applications.run(self.random.up_to(self.lease * 4))?;
                self.restart(node);
            }
            6..=9 => self.faults.inject_any(node, &mut self.applications.world, &mut self.random),
            _ => {}
        }
        self.applications.run(self.random.up_to(self.lease * 2))
    }

    fn heal(&mut self) -> Result<(), String> {
        let nodes = self.applications.world.nodes();
        self.applications.world.network.heal();
        self.applications.world.network.loss_permille = 0;
        self.restart(nodes - 1); // at least one application does not hang
        for key in keys() {
            (0..nodes)
                .for_each(|node| self.applications.set_behaviour(node, &key, Behaviour::Works));
        }
        self.applications.run(HEALING)?;
        for key in keys() {
            let holders = self.applications.holders(&key);
            let last = self.applications.runs.iter().rfind(|run| run.key == key);
            if holders.len() != 1 {
                return Err(format!("{holders:?} run the function of {key} after {last:?}"));
            }
        }
        Ok(())
    }
}
