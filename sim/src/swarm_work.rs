//! Runs one seed of exclusive work: a random cluster shares keys and jobs under faults, and then heals.
//!
//! The run ends when two programs work on a key at once, or when a later worker of a key has no
//! higher token.

mod program;
mod workers;

use std::time::Duration;

use crate::random::Random;
pub use program::Program;
pub use workers::{JOBS, Workers};

/// Number of faults, or of times without one.
const ROUNDS: usize = 100;
/// Time after the faults until every key has a worker. Programs that have failed pause for up to 60 s.
const HEALING: Duration = Duration::from_secs(90);

/// Result of one seed.
#[derive(Debug)]
pub struct Outcome {
    /// The random cluster.
    pub drawn: String,
    /// Virtual time in hours, multiplied by the number of nodes.
    pub node_hours: f64,
    /// Number of times that a key got another worker.
    pub moves: usize,
    /// What went wrong.
    pub violations: Vec<String>,
    /// Hash of all packets, events and changes of member tables, with their times.
    pub trace: u64,
}

/// The settings that change during a run.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Changes {
    None,
    /// Nodes restart with this lease, and this value of `job_leases`.
    Lease(Duration, bool),
    Lighthouses,
}

/// Runs one seed.
#[must_use]
#[allow(clippy::cast_precision_loss)] // figures for people
pub fn run(seed: u64) -> Outcome {
    let mut random = Random::new(seed);
    let lighthouses = [1, 3, 3, 5][random.place(4)];
    let nodes = lighthouses + random.place(5);
    let [lease, other] = [(); 2].map(|()| Duration::from_millis(500 + random.below(2600)));
    let [job_leases, later] = [seed % 2 == 1, seed % 4 >= 2];
    let other = if job_leases != later && seed % 8 >= 4 { lease } else { other };
    let changes = [Changes::None, Changes::Lease(other, later), Changes::Lighthouses];
    let changes = changes[random.place(3)];
    let has_disks = changes != Changes::None || random.chance(300);
    let mut workers = Workers::new(seed, lighthouses, lease);
    workers.set_job_leases(job_leases);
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
         permille, job leases {job_leases}, changes {changes:?}"
    );
    let outcome = disturb(&mut workers, &mut random, lease, changes);
    let outcome = outcome.and_then(|()| heal(&mut workers, changes));
    let hours = workers.world.now.0 as f64 / 3.6e9;
    Outcome {
        drawn,
        node_hours: hours * nodes as f64,
        moves: workers.moves,
        violations: outcome.err().into_iter().collect(),
        trace: workers.world.trace(),
    }
}

fn heal(workers: &mut Workers, changes: Changes) -> Result<(), String> {
    workers.world.network.heal();
    workers.world.network.loss_permille = 0;
    if let Changes::Lease(lease, _) = changes {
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

fn disturb(
    workers: &mut Workers,
    random: &mut Random,
    lease: Duration,
    changes: Changes,
) -> Result<(), String> {
    let (nodes, rounds) = (workers.programs.len(), random.between(4, 24));
    for round in 0..ROUNDS {
        if let Changes::Lease(other, job_leases) = changes
            && round == ROUNDS / 4
        {
            workers.set_job_leases(job_leases);
            workers.set_lease(other);
        }
        let node = random.place(nodes);
        if random.chance(500) {
            disturb_node(workers, random, node, lease);
        } else {
            disturb_program(workers, random, node, (lease, changes))?;
        }
        for _ in 0..random.below(rounds) {
            workers.run(Duration::from_millis(random.below(250)))?;
            workers.look()?;
        }
    }
    Ok(())
}

fn disturb_node(workers: &mut Workers, random: &mut Random, node: usize, lease: Duration) {
    let other = random.place(workers.programs.len());
    match random.below(16) {
        0 | 1 => workers.restart(node),
        2 => workers.world.network.partition(&[node], &[other]),
        3 => workers.world.network.cut_one_way(node, other),
        4 => {
            let others: Vec<_> = (0..workers.programs.len()).filter(|it| *it != node).collect();
            workers.world.network.partition(&[node], &others);
        }
        5 => workers.pause(node, random.span(Duration::ZERO, lease * 4)),
        6 => {
            let rate = 900 - i64::try_from(random.below(1800)).unwrap_or_default();
            workers.world.set_clock(node, Duration::ZERO, rate);
        }
        7 => workers.world.network.clog(node, other, workers.world.now + lease),
        8..=11 => workers.world.network.heal(),
        _ => {}
    }
}

fn disturb_program(
    workers: &mut Workers,
    random: &mut Random,
    node: usize,
    (lease, changes): (Duration, Changes),
) -> Result<(), String> {
    let leader = workers.world.leading().next().map(|(leader, _)| leader);
    match random.below(14) {
        0 => {
            workers.leave(node);
            workers.work(node);
        }
        1 => workers.fail(node),
        2..=4 => {
            let keys = workers.keys.iter().filter(|_| random.chance(800)).cloned().collect();
            workers.list(node, keys, 1 + u8::from(random.chance(300)));
        }
        5 | 6 => workers.programs[node].stop_time = random.span(Duration::ZERO, lease * 2),
        7 if random.chance(300) => {
            workers.programs[node].hangs_until = workers.world.now + lease * 10;
        }
        8 => workers.resign_jobs(node),
        12 => {
            workers.leave_while_working(node, false);
            workers.run(random.span(Duration::ZERO, lease * 3))?;
            workers.work(node);
        }
        9 | 10 => {
            let name = crate::World::address(node).to_string();
            let transfers = random.chance(500);
            workers.world.command(leader.unwrap_or(node), |engine, now| match transfers {
                true => engine.transfer_leadership(now, &name, 0),
                false => engine.resign(now, 0),
            });
        }
        11 if changes == Changes::Lighthouses => {
            let Some(leader) = leader else { return Ok(()) };
            let mut list = workers.world.listed(leader).unwrap_or_default();
            let length = list.len();
            list.retain(|listed| *listed != node);
            list.extend((list.len() == length).then_some(node));
            let _ = workers.world.relist(leader, &list); // it is refused during an earlier change
        }
        _ => {}
    }
    Ok(())
}
