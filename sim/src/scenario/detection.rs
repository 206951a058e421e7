//! Measures the time until a death is reported, and how often a pause is mistaken for a death.

use std::time::Duration;

use super::{Plan, Report, Sample, cluster, deaths, interval, rounded, sent, two};
use crate::random::Random;
use crate::world::World;

/// Maximum time to wait for a death report.
const PATIENCE: Duration = Duration::from_secs(120);
/// Time after which a cluster is at rest. Its nodes then send fewer probes.
const REST: Duration = Duration::from_secs(30);

/// Kills processes, while their hosts still answer.
#[must_use]
pub fn crash(plan: &Plan) -> Report {
    detection(plan, false, "process killed, its host answers")
}

/// Takes hosts off the network.
#[must_use]
pub fn silent(plan: &Plan) -> Report {
    detection(plan, true, "host silent")
}

/// One death: seconds until the first and until all other nodes report it, and bytes that each node
/// sent.
struct Death {
    first: f64,
    all: f64,
    bytes: f64,
}

fn detection(plan: &Plan, silent: bool, title: &str) -> Report {
    let mut report = Report::new(
        &format!("Seconds from a death until the others report DEAD: {title}"),
        &["nodes", "deaths", "first p50", "all p50", "all p99", "all max", "bytes p50"],
        ("seconds until all report DEAD", "percent of deaths"),
    );
    for &nodes in &plan.nodes {
        let found = plan.trials_of(|seed| trials(plan, seed, nodes, silent));
        let all = Sample::of(found.iter().map(|death| death.all).collect());
        let first = Sample::of(found.iter().map(|death| death.first).collect());
        let bytes = Sample::of(found.iter().map(|death| death.bytes).collect());
        report.rows.push(vec![
            nodes.to_string(),
            all.len().to_string(),
            two(first.at(50)),
            two(all.at(50)),
            two(all.at(99)),
            two(all.at(100)),
            rounded(bytes.at(50)),
        ]);
        report.lines.push((format!("{nodes} nodes"), all.shares()));
    }
    report
}

fn trials(plan: &Plan, seed: u64, nodes: usize, silent: bool) -> Vec<Death> {
    let mut world = cluster(plan, seed, nodes);
    world.run(REST);
    let mut random = Random::new(seed ^ 0xdead);
    let mut found = Vec::new();
    for _ in 0..plan.trials {
        // Spare node 0, because returning nodes need it as their seed. Wait for a random time, so
        // that each death happens at another point of the probe interval.
        let victim = 1 + random.place(nodes - 1);
        world.run(random.up_to(Duration::from_secs(2)));
        world.seen.clear();
        let (began, name) = (world.now, World::name(victim));
        let before = sent(&world);
        if silent {
            world.vanish(victim);
        } else {
            world.crash(victim);
        }
        let (mut first, mut read, mut know) = (None, 0, 0);
        world.run_until(PATIENCE, |world| {
            if read < world.seen.len() {
                read = world.seen.len();
                know = deaths(world, &name).count();
            }
            if know > 0 && first.is_none() {
                first = Some(world.now);
            }
            know >= nodes - 1
        });

        found.push(Death {
            first: first.unwrap_or(world.now).since(began).as_secs_f64(),
            all: world.now.since(began).as_secs_f64(),
            bytes: (sent(&world) - before) as f64 / nodes as f64,
        });
        world.restart(victim, &[0]);
        world.run_until(PATIENCE, World::is_whole);
        world.run(REST);
    }
    found
}

/// What is paused.
#[derive(Clone, Copy)]
enum Held {
    /// The whole host. Nothing on it answers.
    Host,
    /// The process. The kernel still accepts connections.
    Process,
}

/// Takes hosts off the network for 1 to 2 s and pauses processes for up to 12 s. Counts how many
/// are reported as DEAD.
#[must_use]
pub fn pause(plan: &Plan) -> Report {
    let seconds = Duration::from_secs_f64;
    let kinds = [
        ("host silent 1.0 s", Held::Host, seconds(1.0), seconds(1.0)),
        ("host silent 1.4 s", Held::Host, seconds(1.4), seconds(1.4)),
        ("host silent 2.0 s", Held::Host, seconds(2.0), seconds(2.0)),
        ("process stopped 1.4 s", Held::Process, seconds(1.4), seconds(1.4)),
        ("process stopped up to 8 s", Held::Process, seconds(0.0), seconds(8.0)),
        ("process stopped 9 to 12 s", Held::Process, seconds(9.0), seconds(12.0)),
    ];
    let mut report = Report::new(
        "Living nodes that are held for a while and called DEAD by anybody",
        &["held", "nodes", "trials", "called DEAD", "percent", "95 % interval"],
        ("seconds held", "percent called DEAD"),
    );
    for (name, held, least, most) in kinds.into_iter().filter(|kind| kind.0.contains(&plan.only)) {
        for &nodes in &plan.nodes {
            let found = plan.trials_of(|seed| holds(plan, seed, nodes, held, (least, most)));
            let (hits, count) = (found.iter().filter(|(_, dead)| *dead).count(), found.len());
            let (low, high) = interval(hits, count);
            let percent = hits as f64 * 100.0 / count.max(1) as f64;
            report.rows.push(vec![
                name.into(),
                nodes.to_string(),
                count.to_string(),
                hits.to_string(),
                two(percent),
                format!("{low:.2} to {high:.2}"),
            ]);
            let middle = (least + most).as_secs_f64() / 2.0;
            report.lines.push((name.into(), vec![(middle, percent)]));
        }
    }
    report
}

/// Pauses one node after another. Returns the duration of each pause, and whether another node
/// reported the paused one as DEAD.
fn holds(
    plan: &Plan,
    seed: u64,
    nodes: usize,
    held: Held,
    (least, most): (Duration, Duration),
) -> Vec<(f64, bool)> {
    let mut world = cluster(plan, seed, nodes);
    let mut random = Random::new(seed ^ 0xcafe);
    let mut found = Vec::new();
    for _ in 0..plan.trials {
        let (one, span) = (random.place(nodes), random.span(least, most));
        world.run(random.up_to(Duration::from_secs(1)));
        world.seen.clear();
        world.pause(one, span);
        world.network.silence(one, matches!(held, Held::Host));
        world.run(span);
        world.network.silence(one, false);
        world.run(Duration::from_secs(4));
        let dead = deaths(&world, &World::name(one)).any(|by| by != one);
        found.push((span.as_secs_f64(), dead));
        world.run_until(Duration::from_secs(60), World::is_whole);
    }
    found
}
