//! Runs one seed of exclusive work: a random cluster shares keys and jobs under faults, and then heals.
//!
//! The run ends when two programs work on a key at once, or when a later worker of a key has no
//! higher token.

mod program;
mod workers;

use std::time::Duration;

use seafoam_proto::Time;

use crate::age::Age;
use crate::driver::{Faults, Length, Outcome, Workload, drive};
use crate::random::Random;
pub use program::Program;
pub use workers::{JOBS, Workers};

/// Number of faults, or of times without one.
const ROUNDS: usize = 100;
/// Time after the faults until every key has a worker. Programs that have failed pause for up to 60 s.
const HEALING: Duration = Duration::from_secs(90);

/// The settings that change during a run.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Changes {
    None,
    /// Nodes restart with this lease.
    Lease(Duration),
    Lighthouses,
}

struct Run {
    workers: Workers,
    random: Random,
    faults: Faults,
    lease: Duration,
    changes: Changes,
    /// Upper bound of the number of checks between two faults.
    looks: u64,
    violations: Vec<String>,
}

/// Runs one seed.
#[must_use]
pub fn run(seed: u64) -> Outcome {
    let mut random = Random::new(seed);
    let lighthouses = random.one_of(&[1, 3, 3, 5]);
    let nodes = lighthouses + random.place(5);
    let [lease, other] = [(); 2].map(|()| Duration::from_millis(500 + random.below(2600)));
    let changes = random.one_of(&[Changes::None, Changes::Lease(other), Changes::Lighthouses]);
    let has_disks = changes != Changes::None || random.chance(300);
    let mut workers = Workers::new(seed, lighthouses, lease);
    workers.world.set_age(Age::draw(seed));
    workers.set_lease(lease);
    if has_disks {
        workers.world.give_disks();
    }
    workers.world.share_machines(crate::swarm_leaders::nodes_per_machine(seed));
    workers.add(nodes);
    let loss = random.below(150);
    workers.world.network.loss_permille = loss;
    let drawn = format!(
        "{nodes} nodes, {lighthouses} lighthouses, disks {has_disks}, lease {lease:?}, loss {loss} \
         permille, changes {changes:?}"
    );
    let may_relist = changes == Changes::Lighthouses;
    let faults = Faults { longest: lease * 4, drift_ppm: 900, may_relist, relisted: 0 };
    let looks = random.between(4, 24);
    let mut run = Run { workers, random, faults, lease, changes, looks, violations: Vec::new() };
    drive(&mut run, Length::Rounds(ROUNDS));
    let Run { workers, violations, .. } = run;
    let node_hours = workers.world.now.0 as f64 / 3.6e9 * nodes as f64;
    let counts = vec![("moves of keys", workers.moves)];
    Outcome { drawn, node_hours, counts, violations, trace: workers.world.trace() }
}

impl Workload for Run {
    fn now(&self) -> Time {
        self.workers.world.now
    }

    fn has_failed(&self) -> bool {
        !self.violations.is_empty()
    }

    fn play_round(&mut self, round: usize) {
        if let Changes::Lease(other) = self.changes
            && round == ROUNDS / 4
        {
            self.workers.set_lease(other);
        }
        self.violations = self.disturb().err().into_iter().collect();
    }

    fn recover(&mut self) {
        self.violations = self.heal().err().into_iter().collect();
    }
}

impl Run {
    fn heal(&mut self) -> Result<(), String> {
        let workers = &mut self.workers;
        workers.world.network.heal();
        workers.world.network.loss_permille = 0;
        if let Changes::Lease(lease) = self.changes {
            for node in 0..workers.programs.len() {
                workers.restart(node);
                workers.run(lease)?;
            }
        }
        workers.run(HEALING)?;
        workers.look()?;
        match workers.idle().as_slice() {
            [] => Ok(()),
            idle => Err(format!("{idle:?} have no worker after the faults")),
        }
    }

    fn disturb(&mut self) -> Result<(), String> {
        let Self { workers, random, .. } = self;
        let node = random.place(workers.programs.len());
        match random.below(28) {
            0 => {
                workers.leave(node);
                workers.work(node);
            }
            1 => workers.fail(node),
            2..=4 => {
                let keys = workers.keys.iter().filter(|_| random.chance(800)).cloned().collect();
                workers.list(node, keys, 1 + u8::from(random.chance(300)));
            }
            5 | 6 => workers.programs[node].stop_time = random.up_to(self.lease * 2),
            7 if random.chance(300) => {
                workers.programs[node].hangs_until = workers.world.now + self.lease * 10;
            }
            8 => workers.resign_jobs(node),
            9 => {
                workers.leave_while_working(node, false);
                workers.run(random.up_to(self.lease * 3))?;
                workers.work(node);
            }
            10 | 11 => workers.restart(node),
            13.. => self.faults.inject_any(node, &mut workers.world, random),
            _ => {}
        }
        for _ in 0..random.below(self.looks) {
            workers.run(Duration::from_millis(random.below(250)))?;
            workers.look()?;
        }
        Ok(())
    }
}
