//! Measures how old the last beacon of a lighthouse gets in a healthy cluster, and how soon a cut
//! is detected.

use std::time::Duration;

use seafoam_proto::{Config, ValidityState};

use super::{Plan, Report, Sample, listing, two};
use crate::random::Random;
use crate::world::World;

/// Number of lighthouses in each cluster. They are the first nodes.
const LIGHTHOUSES: usize = 3;
/// Duration of the measurement of beacon ages.
const WATCHED: Duration = Duration::from_secs(60);
/// Time after which a cluster is at rest. Its nodes then send fewer probes.
const REST: Duration = Duration::from_secs(30);
/// Interval between two measurements.
const CHECK_INTERVAL: Duration = Duration::from_millis(50);
/// Maximum time to wait for the effect of a cut or its end.
const PATIENCE: Duration = Duration::from_secs(60);

/// Returns how long a lighthouse counts after its last beacon: 5 s, and 250 ms for each doubling of
/// the cluster. A cut is detected within this time plus the network delay.
fn longest(nodes: usize) -> Duration {
    let rounds = usize::BITS - (nodes - 1).leading_zeros();
    Duration::from_secs(5) + Duration::from_millis(250) * rounds
}

fn settled(seed: u64, nodes: usize, config: Config) -> World {
    let mut world = World::new(seed, config);
    world.start_many(nodes);
    world.run_until(PATIENCE, |world| world.is_whole() && all(world, 0..nodes, true));
    world.run(REST);
    world.seen.clear();
    world
}

fn all(world: &World, mut nodes: impl Iterator<Item = usize>, valid: bool) -> bool {
    nodes.all(|node| {
        let state = world.engine(node).map(|engine| engine.validity().state);
        (state == Some(ValidityState::Valid)) == valid
    })
}

/// Measures the age of the last beacon on each node, for the lighthouse whose last beacon is the
/// oldest.
#[must_use]
pub fn evidence(plan: &Plan) -> Report {
    let mut report = Report::new(
        "Seconds since the last new beacon of the lighthouse heard of least recently",
        &["nodes", "lost", "looks", "p50", "p99", "max", "counts for", "not VALID"],
        ("seconds", "percent of looks"),
    );
    for &nodes in &plan.nodes {
        for permille in [0, 50, 200, 300] {
            let (mut ages, mut lapses) = (Vec::new(), 0);
            for (some, lapsed) in plan.results(|seed| watched(plan, seed, nodes, permille)) {
                ages.extend(some);
                lapses += lapsed;
            }
            let ages = Sample::of(ages);
            report.rows.push(vec![
                nodes.to_string(),
                format!("{} %", permille / 10),
                ages.len().to_string(),
                two(ages.at(50)),
                two(ages.at(99)),
                two(ages.at(100)),
                two(longest(nodes).as_secs_f64()),
                lapses.to_string(),
            ]);
            let name = format!("{nodes} nodes, {} % lost", permille / 10);
            report.lines.push((name, ages.shares()));
        }
    }
    report
}

fn watched(plan: &Plan, seed: u64, nodes: usize, permille: u64) -> (Vec<f64>, usize) {
    // With the rule `all`, validity ends when the oldest beacon expires.
    let mut world = settled(seed, nodes, listing(plan, LIGHTHOUSES).validity_rule("all"));
    world.network.lose(permille);
    let (end, mut ages, mut lapses) = (world.now + WATCHED, Vec::new(), 0);
    while world.now < end {
        world.run(CHECK_INTERVAL);
        for node in LIGHTHOUSES..nodes {
            let until = world.engine(node).map(|engine| engine.valid_until());
            let left = until.unwrap_or_default().since(world.now).as_secs_f64();
            if left > 0.0 {
                ages.push(longest(nodes).as_secs_f64() - left);
            } else {
                lapses += 1;
            }
        }
    }
    (ages, lapses)
}

/// Cuts half of the nodes off for 20 s, with one of three lighthouses.
///
/// Measures the time until all of them are INVALID, and the time from the first contact until all
/// nodes are VALID. Counts the cuts after which other nodes are INVALID too.
#[must_use]
pub fn cut(plan: &Plan) -> Report {
    let mut report = Report::new(
        "Seconds from a cut until all of its side are INVALID, and from contact until VALID",
        &["nodes", "cuts", "INVALID p50", "max", "bound", "others INVALID", "VALID p50", "max "],
        ("seconds", "percent of cuts"),
    );
    for &nodes in &plan.nodes {
        let trials = plan.trials_of(|seed| cuts(plan, seed, nodes));
        let others = trials.iter().filter(|(.., has_other)| *has_other).count();
        let (ends, starts) = trials.into_iter().map(|(end, start, _)| (end, start)).unzip();
        let (ends, starts) = (Sample::of(ends), Sample::of(starts));
        report.rows.push(vec![
            nodes.to_string(),
            ends.len().to_string(),
            two(ends.at(50)),
            two(ends.at(100)),
            two(longest(nodes).as_secs_f64()),
            others.to_string(),
            two(starts.at(50)),
            two(starts.at(100)),
        ]);
        report.lines.push((format!("{nodes} nodes"), ends.shares()));
    }
    report
}

fn cuts(plan: &Plan, seed: u64, nodes: usize) -> Vec<(f64, f64, bool)> {
    let mut world = settled(seed, nodes, listing(plan, LIGHTHOUSES).validity_rule("majority"));
    let mut random = Random::new(seed ^ 0xc07);
    let mut found = Vec::new();
    for _ in 0..plan.trials {
        world.run(random.up_to(Duration::from_secs(2)));
        let lost = random.place(LIGHTHOUSES);
        let side = |node: &usize| *node == lost || *node >= LIGHTHOUSES && node.is_multiple_of(2);
        let (left, right): (Vec<_>, Vec<_>) = (0..nodes).partition(side);
        world.network.partition(&left, &right);
        let began = world.now;
        world.run_until(PATIENCE, |world| all(world, left.iter().copied(), false));
        let end = world.now.since(began).as_secs_f64();
        world.run(Duration::from_secs(20));
        let other = !all(&world, right.iter().copied(), true);
        world.network.heal();
        let contact = |world: &World| {
            let seen = |node: &usize| world.engine(*node).map_or(0, |e| e.validity().seen.len());
            left.iter().any(|node| seen(node) > 1)
        };
        world.run_until(PATIENCE, contact);
        let met = world.now;
        world.run_until(PATIENCE, |world| all(world, 0..nodes, true));
        found.push((end, world.now.since(met).as_secs_f64(), other));
        world.run_until(PATIENCE, World::is_whole);
        world.run(REST);
        world.seen.clear();
    }
    found
}

/// Measures what lighthouses cost a cluster at rest in 60 s.
#[must_use]
pub fn beacons(plan: &Plan) -> Report {
    let mut report = Report::new(
        "A cluster at rest for 60 s: what beacons cost; bytes with 28 of IP and UDP",
        &["nodes", "lighthouses", "datagrams/s a node", "bytes/s a node"],
        ("lighthouses", "bytes a second and node"),
    );
    for &nodes in &plan.nodes {
        let mut line = Vec::new();
        for lighthouses in [0, 3, 15_usize].into_iter().filter(|count| *count <= nodes) {
            // Measure only the beacons: without candidates there is no election.
            let config = listing(plan, lighthouses).leader_eligible(false);
            let mut world = World::new(plan.seeds.start, config);
            world.start_many(nodes);
            world.run_until(PATIENCE, World::is_whole);
            world.run(REST);
            let (datagrams, bytes) = (world.datagrams, world.bytes);
            world.run(Duration::from_secs(60));
            let sent = world.datagrams - datagrams;
            let per = |total: u64| total as f64 / 60.0 / nodes as f64;
            let bytes = per(world.bytes - bytes + sent * 28);
            report.rows.push(vec![
                nodes.to_string(),
                lighthouses.to_string(),
                two(per(sent)),
                format!("{bytes:.0}"),
            ]);
            line.push((lighthouses as f64, bytes));
        }
        report.lines.push((format!("{nodes} nodes"), line));
    }
    report
}
