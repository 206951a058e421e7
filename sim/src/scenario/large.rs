//! Measures clusters with thousands of nodes that know each other from the start.

use std::time::{Duration, Instant};

use super::scale::report_death;
use super::spread::{missed_and_millis, one_broadcast, resident_kib};
use super::{Plan, Report, Sample, config, rounded, sent, two};
use crate::world::World;

/// Size above which the tables share their entries. The memory per node is then below that of a real one.
const MAX_UNSHARED: usize = 3000;
/// Time until all nodes have completed their first probes and are at rest.
const SETTLING: Duration = Duration::from_secs(35);
/// Duration of the measurement at rest.
const REST: Duration = Duration::from_secs(30);
/// Maximum duration of any wait.
const PATIENCE: Duration = Duration::from_secs(300);
/// Resolution of the time until new nodes are known. It is coarse because checking all tables is
/// slow.
const STEP: Duration = Duration::from_millis(10);
/// Interval between two restarts. It corresponds to ten thousand nodes that restart once a day.
const CHANGE: Duration = Duration::from_millis(8640);
const CHANGES: usize = 14;
/// Time between the end of a process and its restart.
const DOWN: Duration = Duration::from_secs(3);

/// Traffic of one node per second.
struct Rate {
    datagrams: f64,
    bytes: f64,
    exchanges: f64,
    /// Seconds that the simulator needs for one virtual second.
    cost: f64,
}

/// Measures clusters of each size whose member tables are filled at the start: at rest, with
/// broadcasts, killed processes, silent hosts, new nodes and restarts.
#[must_use]
pub fn large(plan: &Plan) -> Report {
    let columns = vec![
        "nodes",
        "KiB a node",
        "s for a second",
        "datagrams/s a node",
        "bytes/s a node",
        "broadcast ms p50",
        "max",
        "missed",
        "killed s p50",
        "killed max",
        "silent s p50",
        "silent max",
        "newcomers",
        "known to all, s",
        "with dead ones",
        "amid restarts",
        "tables exchanged/s a node",
        "told DEAD wrongly",
    ];
    let title = "Clusters that know themselves from the first moment".into();
    let mut report = Report { title, columns, ..Report::default() };
    for &nodes in &plan.nodes {
        let row = of_size(plan, nodes, &mut report);
        (plan.progress)(&format!("| {} |", row.join(" | ")));
        report.rows.push(row);
    }
    report
}

fn of_size(plan: &Plan, nodes: usize, report: &mut Report) -> Vec<String> {
    let say = |what: &str| (plan.progress)(&format!("{nodes} nodes: {what}"));
    let before = resident_kib();
    let mut world = World::new(plan.seeds.start, config(plan.sealed));
    world.keep_statuses_only();
    if nodes > MAX_UNSHARED {
        world.start_filled_shared(nodes);
    } else {
        world.start_filled(nodes);
    }
    world.seen.clear();
    let kib = resident_kib().saturating_sub(before) as f64 / nodes as f64;
    say(&format!("tables filled, {kib:.0} KiB a node"));
    world.run(SETTLING);
    if !world.is_whole() {
        report.broken.push(format!("{nodes} nodes do not know each other after they were filled"));
    }
    let mut wrong = world.seen.len();
    world.seen.clear();
    let rest = watched(&mut world, |world| world.run(REST));
    say(&format!("at rest: {:.1} bytes/s, {:.2} s for a second", rest.bytes, rest.cost));
    wrong += world.seen.len();
    let broadcasts: Vec<_> =
        (0..plan.trials).map(|trial| one_broadcast(&mut world, trial)).collect();
    let (missed, millis) = missed_and_millis(&broadcasts);
    say(&format!("broadcasts: {:.0} ms", millis.at(50)));
    let trials = plan.trials.min(nodes / 4);
    let killed = (1..=trials).map(|place| report_death(&mut world, nodes - place, World::crash));
    let killed = Sample::of(killed.collect());
    say(&format!("killed: {:.2} s", killed.at(50)));
    let silent =
        (1..=trials).map(|place| report_death(&mut world, nodes - trials - place, World::vanish));
    let silent = Sample::of(silent.collect());
    say(&format!("silent: {:.2} s", silent.at(50)));
    world.run(SETTLING);
    let newcomers = (nodes / 100).max(1);
    let known = newcomers_known(&mut world, newcomers);
    say(&format!("{newcomers} newcomers: {known:.2} s"));
    world.run(SETTLING);
    let after = watched(&mut world, |world| world.run(REST));
    say(&format!("at rest, with dead members: {:.1} bytes/s", after.bytes));
    let changes = watched(&mut world, restarts);
    if !world.run_until(PATIENCE, World::is_counted) {
        report.broken.push(format!("{nodes} nodes are not whole after restarts"));
    }
    let mut row = vec![nodes.to_string(), format!("{kib:.0}"), two(rest.cost)];
    row.extend([two(rest.datagrams), format!("{:.1}", rest.bytes)]);
    row.extend([50, 100].map(|share| rounded(millis.at(share))));
    row.push(missed.to_string());
    row.extend([killed.at(50), killed.at(100), silent.at(50), silent.at(100)].map(two));
    row.extend([newcomers.to_string(), two(known)]);
    row.extend([format!("{:.1}", after.bytes), format!("{:.1}", changes.bytes)]);
    row.push(format!("{:.3}", changes.exchanges));
    row.push(wrong.to_string());
    row
}

/// Measures the traffic of a node while `what` runs.
fn watched(world: &mut World, what: impl FnOnce(&mut World)) -> Rate {
    let nodes = world.running().count() as f64;
    let (now, clock) = (world.now, Instant::now());
    let (datagrams, bytes, streams) = (world.datagrams, sent(world), world.streams);
    what(world);
    let seconds = world.now.since(now).as_secs_f64();
    let per = |total: u64| total as f64 / seconds / nodes;
    Rate {
        datagrams: per(world.datagrams - datagrams),
        bytes: per(sent(world) - bytes),
        exchanges: per(world.streams - streams),
        cost: clock.elapsed().as_secs_f64() / seconds,
    }
}

/// Starts new nodes at the same time, with node 0 as their seed. Returns the seconds until all
/// nodes know each other.
fn newcomers_known(world: &mut World, count: usize) -> f64 {
    let began = world.now;
    world.start_many(count);
    while world.now.since(began) < PATIENCE && !world.is_whole() {
        world.run(STEP);
        world.seen.clear();
    }
    world.now.since(began).as_secs_f64()
}

/// Restarts processes one after the other.
fn restarts(world: &mut World) {
    for change in 0..CHANGES {
        let node = 1 + change * 7919 % (world.nodes() / 2);
        world.crash(node);
        world.run(DOWN);
        world.restart(node, &[0]);
        world.run(CHANGE - DOWN);
        world.seen.clear();
    }
}
