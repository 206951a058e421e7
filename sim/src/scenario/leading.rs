//! Measures how soon a new leader follows, how long leaders stay, and what they send.

use std::time::Duration;

use seafoam_proto::Engine;

use super::{Plan, Report, Sample, listing, two};
use crate::random::Random;
use crate::world::World;

/// Maximum duration of any wait.
const PATIENCE: Duration = Duration::from_secs(60);
/// Duration of the measurement in which the leader should not change.
const WATCHED: Duration = Duration::from_secs(600);
/// Time after a cut in which the leader may change.
const MOVES: Duration = Duration::from_secs(15);

/// Creates a cluster whose first nodes are lighthouses with disks, and waits until all nodes know
/// the leader.
fn led(plan: &Plan, seed: u64, nodes: usize, lighthouses: usize) -> World {
    let mut world = World::new(seed, listing(plan, lighthouses));
    world.give_disks();
    world.start_many(nodes);
    world.run_until(PATIENCE, World::is_whole);
    world.run_until(PATIENCE, |world| world.leading().next().is_some());
    world.run(Duration::from_secs(5));
    world.seen.clear();
    world
}

/// How a leader ends.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Ends {
    Killed,
    Silent,
    Resigns,
    HandsOver,
}

const ENDS: [(Ends, &str); 4] = [
    (Ends::Killed, "process killed"),
    (Ends::Silent, "host silent"),
    (Ends::Resigns, "resigns"),
    (Ends::HandsOver, "hands over"),
];

/// Ends the leader. Measures the time until another node leads and until all running nodes know it.
#[must_use]
pub fn failover(plan: &Plan) -> Report {
    let mut report = Report::new(
        "Seconds from the end of a leader until another one leads, default lease",
        &[
            "the leader",
            "nodes",
            "lighthouses",
            "trials",
            "p50",
            "p99",
            "max",
            "all know p50",
            "all know p99",
            "two at once",
        ],
        ("seconds", "percent of trials"),
    );
    for (ends, name) in ENDS.into_iter().filter(|(_, name)| name.contains(&plan.only)) {
        for &nodes in &plan.nodes {
            for lighthouses in [3, 5_usize].into_iter().filter(|count| *count < nodes) {
                let worlds = plan.results(|seed| ended(plan, seed, nodes, lighthouses, ends));
                let (leads, knows) = worlds.iter().flat_map(|(found, _)| found).copied().unzip();
                let (leads, knows) = (Sample::of(leads), Sample::of(knows));
                let wrong: usize = worlds.iter().map(|(_, violations)| violations).sum();
                let row = vec![
                    name.into(),
                    nodes.to_string(),
                    lighthouses.to_string(),
                    leads.len().to_string(),
                    two(leads.at(50)),
                    two(leads.at(99)),
                    two(leads.at(100)),
                    two(knows.at(50)),
                    two(knows.at(99)),
                    wrong.to_string(),
                ];
                (plan.progress)(&row.join(" | "));
                report.rows.push(row);
                let line = format!("{name}, {nodes} nodes, {lighthouses} lighthouses");
                report.lines.push((line, leads.shares()));
            }
        }
    }
    report
}

/// Returns the times of all trials in one world, and the number of violated rules.
fn ended(
    plan: &Plan,
    seed: u64,
    nodes: usize,
    lighthouses: usize,
    ends: Ends,
) -> (Vec<(f64, f64)>, usize) {
    let mut world = led(plan, seed, nodes, lighthouses);
    let mut random = Random::new(seed ^ 0x1ead);
    let mut found = Vec::new();
    for trial in 0..plan.trials {
        // Wait for a random time, so that each trial starts at another point between two renewals
        // of the lease.
        world.run(random.up_to(Duration::from_secs(3)));
        let Some((leader, _)) = world.leading().next() else { break };
        let began = world.now;
        match ends {
            Ends::Killed => world.crash(leader),
            Ends::Silent => world.vanish(leader),
            Ends::Resigns => {
                world.resign(leader, None, trial as u64);
            }
            Ends::HandsOver => {
                let heir = (leader + 1 + random.place(nodes - 1)) % nodes;
                let heir = World::name(heir);
                world.resign(leader, Some(&heir), trial as u64);
            }
        }
        let next = |world: &World| world.leading().find(|(node, _)| *node != leader);
        world.run_until(PATIENCE, |world| next(world).is_some());
        let led = world.now;
        world.run_until(PATIENCE, all_know);
        let seconds = |at: seafoam_proto::Time| at.since(began).as_secs_f64();
        found.push((seconds(led), seconds(world.now)));
        if !world.runs(leader) {
            world.restart(leader, &[(leader + 1) % nodes]);
        }
        world.run_until(PATIENCE, World::is_whole);
        world.run(Duration::from_secs(8)); // a restarted lighthouse is silent for a lease
        world.seen.clear();
    }
    (found, world.leader_violations().len())
}

fn all_know(world: &World) -> bool {
    let Some((leader, term)) = world.leading().next() else { return false };
    let name = World::name(leader);
    world.running().all(|node| {
        let heard = world.engine(node).and_then(Engine::leader);
        heard.is_some_and(|(heard, of)| *heard == *name && of == term)
    })
}

/// A network in which the leader should not change.
#[derive(Clone, Copy)]
enum Links {
    /// Loses this many packets per thousand.
    Lossy(u64),
    /// Every node except the leader and the lighthouses reaches only one lighthouse.
    One,
    /// Five lighthouses. The first three reach each other, the fourth reaches only the second, and
    /// the fifth only the third (the topology of Howard and Abraham, 2020).
    Tails,
    /// Five lighthouses in a ring. Each reaches its two neighbours.
    Ring,
}

const LINKS: [(Links, &str); 7] = [
    (Links::Lossy(0), "nothing lost"),
    (Links::Lossy(50), "5 % lost"),
    (Links::Lossy(100), "10 % lost"),
    (Links::Lossy(200), "20 % lost"),
    (Links::One, "one link each to the lighthouses"),
    (Links::Tails, "three lighthouses, two behind one link each"),
    (Links::Ring, "five lighthouses in a ring"),
];

impl Links {
    const fn lighthouses(self) -> usize {
        match self {
            Self::Lossy(_) | Self::One => 3,
            Self::Tails | Self::Ring => 5,
        }
    }

    fn cut(self, world: &mut World, nodes: usize, leader: usize) {
        let mut cut = |one: usize, other: usize| world.network.partition(&[one], &[other]);
        match self {
            Self::Lossy(permille) => {
                world.network.lose(permille);
            }
            Self::One => {
                for node in (3..nodes).filter(|node| *node != leader) {
                    (0..3).filter(|light| light % 3 != node % 3).for_each(|it| cut(node, it));
                }
            }
            Self::Tails => {
                for (one, other) in [(3, 0), (3, 2), (3, 4), (4, 0), (4, 1)] {
                    cut(one, other);
                }
            }
            Self::Ring => (0..5).for_each(|node| cut(node, (node + 2) % 5)),
        }
    }
}

/// Counts how often the leader changes in ten minutes on bad links.
#[must_use]
pub fn tenures(plan: &Plan) -> Report {
    let mut report = Report::new(
        "Changes of the lead in ten minutes, from 15 s after the links went bad",
        &["links", "nodes", "runs", "changes", "at first", "not led, s", "two at once"],
        ("case", "changes"),
    );
    for (links, name) in LINKS.into_iter().filter(|(_, name)| name.contains(&plan.only)) {
        for &nodes in &plan.nodes {
            let worlds = plan.results(|seed| stayed(plan, seed, nodes, links));
            let total = |count: fn(&Stayed) -> usize| worlds.iter().map(count).sum::<usize>();
            let changes = total(|it| it.changes);
            let row = vec![
                name.into(),
                nodes.to_string(),
                worlds.len().to_string(),
                changes.to_string(),
                total(|it| it.first).to_string(),
                two(worlds.iter().map(|it| it.not_led).fold(0.0, f64::max)),
                total(|it| it.violations).to_string(),
            ];
            (plan.progress)(&row.join(" | "));
            report.rows.push(row);
            report.lines.push((format!("{name}, {nodes} nodes"), vec![(0.0, changes as f64)]));
        }
    }
    report
}

struct Stayed {
    changes: usize,
    /// Changes within [`MOVES`].
    first: usize,
    /// Seconds without a leader after [`MOVES`].
    not_led: f64,
    violations: usize,
}

fn stayed(plan: &Plan, seed: u64, nodes: usize, links: Links) -> Stayed {
    let mut world = led(plan, seed, nodes, links.lighthouses());
    let leader = world.leading().next().map_or(0, |(node, _)| node);
    let before = world.tenures().len();
    links.cut(&mut world, nodes, leader);
    world.run(MOVES);
    let first = world.tenures().len() - before;
    let (began, moved) = (world.now, world.tenures().len());
    let mut not_led = 0.0;
    while world.now < began + WATCHED {
        world.run(Duration::from_millis(100));
        world.seen.clear();
        if world.leading().next().is_none() {
            not_led += 0.1;
        }
    }
    let changes = world.tenures().len() - moved;
    Stayed { changes, first, not_led, violations: world.leader_violations().len() }
}
