//! Measures how fast clusters form, how far broadcasts reach, and what a cluster at rest costs.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use seafoam_proto::Event;

use super::{
    Plan, Report, Sample, cluster, config, rounded, scale, seconds_until_whole, sent, two,
};
use crate::world::World;

/// Maximum duration of any wait.
const PATIENCE: Duration = Duration::from_secs(120);

/// Starts all nodes at the same time with node 0 as their seed. Measures the time until all know
/// each other.
#[must_use]
pub fn join(plan: &Plan) -> Report {
    let mut report = Report::new(
        "Seconds from the start of all until all see all ALIVE",
        &["nodes", "runs", "p50", "max", "bytes a node p50", "processor ms a node"],
        ("seconds", "percent of runs"),
    );
    for &nodes in &plan.nodes {
        let work = |seed| {
            let mut world = World::new(seed, config(plan.sealed));
            world.keep_statuses_only();
            let before = scale::processor_nanos();
            world.start_many(nodes);
            scale::join(plan, &mut world, nodes);
            let millis = scale::processor_nanos().saturating_sub(before) as f64 / 1e6;
            let each = nodes as f64;
            (world.now.0 as f64 / 1e6, sent(&world) as f64 / each, millis / each)
        };
        let (found, bytes, costs): (Vec<_>, Vec<_>, Vec<_>) =
            plan.results(work).into_iter().collect();
        let (found, bytes) = (Sample::of(found), Sample::of(bytes));
        report.rows.push(vec![
            nodes.to_string(),
            found.len().to_string(),
            two(found.at(50)),
            two(found.at(100)),
            rounded(bytes.at(50)),
            two(Sample::of(costs).at(50)),
        ]);
        report.lines.push((format!("{nodes} nodes"), found.shares()));
    }
    report
}

/// Sends broadcasts of 100 bytes at 5 % loss. Counts the nodes that miss them within five seconds,
/// and measures how long they take.
#[must_use]
pub fn broadcast(plan: &Plan) -> Report {
    let mut report = Report::new(
        "Broadcasts of 100 bytes, 5 % of datagrams lost",
        &["nodes", "broadcasts", "missed", "deliveries", "p50 ms", "p99 ms", "max ms"],
        ("milliseconds until all have it", "percent of broadcasts"),
    );
    for &nodes in &plan.nodes {
        let work = |seed| {
            let mut world = cluster(plan, seed, nodes);
            world.network.lose(50);
            (0..plan.trials).map(|trial| one_broadcast(&mut world, trial)).collect::<Vec<_>>()
        };
        let (missed, millis) = missed_and_millis(&plan.trials_of(work));
        report.rows.push(vec![
            nodes.to_string(),
            millis.len().to_string(),
            missed.to_string(),
            (millis.len() * (nodes - 1)).to_string(),
            rounded(millis.at(50)),
            rounded(millis.at(99)),
            rounded(millis.at(100)),
        ]);
        report.lines.push((format!("{nodes} nodes"), millis.shares()));
    }
    report
}

/// Returns the sum of the nodes that missed these broadcasts, and their durations in milliseconds.
pub(super) fn missed_and_millis(broadcasts: &[(usize, Duration)]) -> (usize, Sample) {
    let millis = broadcasts.iter().map(|(_, took)| took.as_secs_f64() * 1000.0);
    (broadcasts.iter().map(|(missed, _)| missed).sum(), Sample::of(millis.collect()))
}

pub(super) fn one_broadcast(world: &mut World, trial: usize) -> (usize, Duration) {
    let nodes = world.nodes();
    world.run(Duration::from_millis(700));
    world.seen.clear();
    let began = world.now;
    world.command(trial * 31 % nodes, |engine, now| engine.broadcast(now, &[7; 100]).map(drop));
    let (mut read, mut got) = (0, BTreeSet::new());
    world.run_until(Duration::from_secs(5), |world| {
        for seen in world.seen.iter().skip(read) {
            if matches!(seen.event, Event::Broadcast { .. }) {
                got.insert(seen.by);
            }
        }
        read = world.seen.len();
        got.len() == nodes - 1
    });
    (nodes - 1 - got.len(), world.now.since(began))
}

/// Cuts two halves of a cluster off from each other. Measures the time from the end of the cut
/// until all nodes list each other as ALIVE.
#[must_use]
pub fn partition(plan: &Plan) -> Report {
    let mut report = Report::new(
        "Seconds from the end of a partition into halves until all see all ALIVE",
        &["nodes", "cut for s", "runs", "p50", "p99", "max"],
        ("seconds", "percent of runs"),
    );
    for &nodes in &plan.nodes {
        let lengths = [10, 60, 600, 3600];
        for cut in lengths.into_iter().filter(|cut| format!("{cut} s").contains(&plan.only)) {
            let work = |seed| {
                let mut world = cluster(plan, seed, nodes);
                let (left, right): (Vec<_>, Vec<_>) = (0..nodes).partition(|node| node % 2 == 0);
                world.network.partition(&left, &right);
                world.run(Duration::from_secs(cut));
                world.network.heal();
                seconds_until_whole(&mut world, PATIENCE)
            };
            report.add_seconds(
                [nodes.to_string(), cut.to_string()],
                format!("cut for {cut} s"),
                plan.results(work),
            );
        }
    }
    report
}

/// Measures what a cluster at rest sends in 60 s, and the time and memory that its simulation
/// takes.
#[must_use]
pub fn steady(plan: &Plan) -> Report {
    let mut report = Report::new(
        "A cluster at rest for 60 virtual seconds; bytes with 28 of IP and UDP a datagram",
        &["nodes", "datagrams/s a node", "bytes/s a node", "real s a virtual s", "KiB a pair"],
        ("nodes", "bytes a second and node"),
    );
    let mut line = Vec::new();
    for &nodes in &plan.nodes {
        let before = resident_kib();
        let mut world = cluster(plan, plan.seeds.start, nodes);
        // With encryption, two nodes that communicate for the first time exchange two more
        // datagrams.
        world.run(Duration::from_secs(20) + Duration::from_millis(nodes as u64 * 3600));
        let (datagrams, bytes) = (world.datagrams, sent(&world));
        let began = Instant::now();
        world.run(Duration::from_secs(60));
        let took = began.elapsed().as_secs_f64() / 60.0;
        let per = |total: u64| total as f64 / 60.0 / nodes as f64;
        let bytes = per(sent(&world) - bytes);
        let pairs = (nodes * nodes) as f64;
        report.rows.push(vec![
            nodes.to_string(),
            two(per(world.datagrams - datagrams)),
            format!("{bytes:.0}"),
            format!("{took:.4}"),
            two(resident_kib().saturating_sub(before) as f64 / pairs),
        ]);
        line.push((nodes as f64, bytes));
    }
    report.lines.push(("seafoam".into(), line));
    report
}

/// Returns the memory of this process in KiB, including swapped pages, or 0 if the system does not
/// report it.
pub(super) fn resident_kib() -> u64 {
    let text = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
    let figure = |line: &str| line.split_whitespace().nth(1)?.parse::<u64>().ok();
    let kept = |line: &&str| line.starts_with("VmRSS:") || line.starts_with("VmSwap:");
    text.lines().filter(kept).filter_map(figure).sum()
}
