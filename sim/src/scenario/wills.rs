//! Measures how soon a successor follows a killed leader or worker, with and without a custodian.

use std::sync::Arc;
use std::time::Duration;

use super::{Plan, Report, listing};
use crate::parallel::each_seed;
use crate::random::Random;
use crate::world::World;

/// Maximum duration of any wait.
const PATIENCE: Duration = Duration::from_secs(60);
/// Time for a cluster to come to rest. A new leader can wait this long for old permits.
const REST: Duration = Duration::from_secs(15);
const LIGHTHOUSES: usize = 3;
const KEYS: usize = 100;

/// What is killed, and what is awaited.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Case {
    Leader,
    Worker,
    LeadingWorker,
}

const CASES: [(Case, &str); 3] = [
    (Case::Leader, "leader: the next one leads"),
    (Case::Worker, "worker: its keys are worked on"),
    (Case::LeadingWorker, "leader: its keys are worked on"),
];

/// Kills one process at a time, in a cluster with two nodes on each machine and in one with one.
#[must_use]
pub fn wills(plan: &Plan) -> Report {
    let mut report = Report::new(
        "Seconds from the kill of a process until its successor works, default lease",
        &["killed", "on its host", "nodes", "trials", "p50", "p99", "max"],
        ("seconds", "percent of trials"),
    );
    for (case, name) in CASES.into_iter().filter(|(_, name)| name.contains(&plan.only)) {
        for (per_machine, host) in [(2, "another member"), (1, "alone")] {
            for &nodes in &plan.nodes {
                let mut all = Vec::new();
                let work = |seed| trials(plan, seed, (nodes, per_machine), case);
                each_seed(plan.seeds.clone(), plan.jobs, work, |seed, found| match found {
                    Some(seconds) => all.extend(seconds),
                    None => report.broken.push(format!("{name}, {host}: seed {seed} fails")),
                });
                report.add_seconds(
                    [name.into(), host.into(), nodes.to_string()],
                    format!("{name}, {host}, {nodes} nodes"),
                    all,
                );
            }
        }
    }
    report
}

/// Returns the seconds of each trial, or `None` if no successor came or a rule was violated.
fn trials(plan: &Plan, seed: u64, sizes: (usize, usize), case: Case) -> Option<Vec<f64>> {
    let (nodes, per_machine) = sizes;
    let mut world = World::new(seed, listing(plan, LIGHTHOUSES.min(nodes)));
    world.give_disks();
    world.share_machines(per_machine);
    world.start_many(nodes);
    let keys: Vec<Arc<str>> = (0..KEYS).map(|number| format!("job {number}").into()).collect();
    let mut groups: Vec<_> = (0..nodes).map(|node| share(&mut world, node, &keys)).collect();
    let mut random = Random::new(seed ^ 0x0d1e);
    let mut seconds = Vec::new();
    for _ in 0..plan.trials {
        world.run(random.span(REST, REST + Duration::from_secs(3)));
        let (leader, _) = world.leading().next()?;
        let others = (1..nodes).map(|step| (leader + step) % nodes);
        let works = |world: &World, node: usize, key: &str| {
            let engine = world.engine(node).zip(groups.get(node).copied().flatten());
            engine.is_some_and(|(engine, group)| engine.fence(world.now, group, key).is_some())
        };
        let keys_of = |node| keys.iter().filter(|key| works(&world, node, key)).collect::<Vec<_>>();
        let workers: Vec<_> = others.filter(|node| !keys_of(*node).is_empty()).collect();
        let victim = if case == Case::Worker { *random.pick(&workers)? } else { leader };
        let (lost, began) = (keys_of(victim), world.now);
        world.crash(victim);
        let is_done = |world: &World| {
            let has_worker = |key: &&Arc<str>| (0..nodes).any(|node| works(world, node, key));
            world.leading().next().is_some()
                && (case == Case::Leader || lost.iter().all(has_worker))
        };
        world.run_until(PATIENCE, is_done).then_some(())?;
        seconds.push(world.now.since(began).as_secs_f64());
        world.run(REST / 3);
        world.restart(victim, &[(victim + 1) % nodes]);
        *groups.get_mut(victim)? = share(&mut world, victim, &keys);
        world.seen.clear();
        world.seen_in_groups.clear();
    }
    world.leader_violations().is_empty().then_some(seconds)
}

/// Lets a node share the keys exclusively, and returns the id of its group.
fn share(world: &mut World, node: usize, keys: &[Arc<str>]) -> Option<u64> {
    world.command(node, |engine, now| {
        let group = engine.join_group(now, "jobs", false).ok()?;
        engine.share_work_exclusively(now, group, keys.to_vec(), 1).ok().map(|()| group)
    })?
}
