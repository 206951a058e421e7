//! Two datacenters: traffic between them, the time until both report a death, and cuts between
//! them.

use std::collections::BTreeSet;
use std::time::Duration;

use seafoam_proto::{Event, NodeStatus};

use super::{Plan, Report, Sample, config, deaths, rounded, seconds_until_whole, told, two};
use crate::network::Delay;
use crate::random::Random;
use crate::world::World;

/// Maximum duration of any wait.
const PATIENCE: Duration = Duration::from_secs(120);
/// Time for a broadcast and its repair.
const BROADCAST: Duration = Duration::from_secs(12);
/// Duration of a cut.
const CUT: Duration = Duration::from_secs(60);

/// Creates two datacenters with half of the nodes each and lets them settle. With `bad`, the link
/// between them has a delay of 40 to 45 ms and a loss of 5 %.
fn datacenters(plan: &Plan, seed: u64, nodes: usize, bad: bool) -> World {
    let mut world = World::new(seed, config(plan.sealed));
    for node in 0..nodes {
        let second = node >= nodes / 2;
        world.configure(config(plan.sealed).datacenter(1 + u8::from(second)));
        world.start(&[0]);
        if second {
            world.network.move_far(node);
        }
    }
    if bad {
        let (least, most) = (Duration::from_millis(40), Duration::from_millis(45));
        world.network.far_delay = Some(Delay::Uniform(least, most));
        world.network.far_loss_permille = 50;
    }
    world.run_until(PATIENCE, World::is_whole);
    world.run(Duration::from_secs(20));
    world.seen.clear();
    world
}

/// Measures the traffic between two datacenters at rest and for a broadcast.
#[must_use]
pub fn across(plan: &Plan) -> Report {
    let mut report = Report::new(
        "Two datacenters: what goes across in 60 s at rest, with 28 of IP and UDP a \
                datagram, and for a broadcast of 100 bytes",
        &[
            "nodes",
            "datagrams/s across",
            "bytes/s across",
            "bytes a broadcast",
            "missed",
            "deliveries",
            "p50 ms",
            "max ms",
        ],
        ("nodes", "bytes a second across"),
    );
    let mut line = Vec::new();
    for &nodes in &plan.nodes {
        let work = |seed| {
            let mut world = datacenters(plan, seed, nodes, false);
            let before = (world.far_datagrams, world.far_bytes);
            world.run(Duration::from_secs(60));
            let per_second = |now: u64, before: u64| (now - before) as f64 / 60.0;
            let rest = per_second(world.far_bytes, before.1);
            let datagrams = per_second(world.far_datagrams, before.0);
            let sent = (0..plan.trials).map(|trial| broadcast(&mut world, trial * 31, rest));
            (datagrams, rest, sent.collect::<Vec<_>>())
        };
        let rows = plan.results(work);
        let mean = |numbers: Vec<f64>| Sample::of(numbers).mean();
        let rest = mean(rows.iter().map(|row| row.1).collect());
        let sent: Vec<_> = rows.iter().flat_map(|row| row.2.iter().copied()).collect();
        let millis = Sample::of(sent.iter().map(|sent| sent.2).collect());
        report.rows.push(vec![
            nodes.to_string(),
            two(mean(rows.iter().map(|row| row.0).collect())),
            format!("{rest:.0}"),
            rounded(mean(sent.iter().map(|sent| sent.0).collect())),
            sent.iter().map(|sent| sent.1).sum::<usize>().to_string(),
            (sent.len() * (nodes - 1)).to_string(),
            rounded(millis.at(50)),
            rounded(millis.at(100)),
        ]);
        line.push((nodes as f64, rest));
    }
    report.lines.push(("seafoam".into(), line));
    report
}

/// Returns the bytes of a broadcast between the datacenters beyond the traffic at rest, the number
/// of nodes that missed it, and the time until the last node received it, in milliseconds.
fn broadcast(world: &mut World, origin: usize, rest: f64) -> (f64, usize, f64) {
    let nodes = world.nodes();
    world.seen.clear();
    let (began, before) = (world.now, world.far_bytes);
    world.command(origin % nodes, |engine, now| engine.broadcast(now, &[7; 100]).map(drop));
    world.run(BROADCAST);
    let got = world.seen.iter().filter(|seen| matches!(seen.event, Event::Broadcast { .. }));
    let by: BTreeSet<_> = got.clone().map(|seen| seen.by).collect();
    let took = got.map(|seen| seen.at).max().unwrap_or(began).since(began);
    let bytes = (world.far_bytes - before) as f64 - rest * BROADCAST.as_secs_f64();
    (bytes, nodes - 1 - by.len(), took.as_secs_f64() * 1000.0)
}

/// Measures deaths, cuts and a bad link between two datacenters.
#[must_use]
pub fn apart(plan: &Plan) -> Report {
    let mut report = Report::new(
        "Two datacenters: seconds until all who shall have said so, and living nodes called \
                DEAD by their own datacenter",
        &["nodes", "what", "runs", "p50", "p99", "max", "wrong"],
        ("seconds", "percent of runs"),
    );
    for &nodes in &plan.nodes {
        for bad in [false, true] {
            let link = if bad { ", 40 ms and 5 % lost across" } else { "" };
            let found = plan
                .results(|seed| {
                    let cuts = [false, true].map(|one_way| cut(plan, seed, nodes, (bad, one_way)));
                    [killed(plan, seed, nodes, bad), cuts.concat()].concat()
                })
                .concat();
            let whats: BTreeSet<_> = found.iter().map(|row| row.0).collect();
            for what in whats {
                let rows = found.iter().filter(|row| row.0 == what);
                let wrong: usize = rows.clone().map(|row| row.2).sum();
                let seconds = Sample::of(rows.map(|row| row.1).collect());
                report.rows.push(vec![
                    nodes.to_string(),
                    format!("{what}{link}"),
                    seconds.len().to_string(),
                    two(seconds.at(50)),
                    two(seconds.at(99)),
                    two(seconds.at(100)),
                    wrong.to_string(),
                ]);
                report.lines.push((format!("{nodes} nodes: {what}{link}"), seconds.shares()));
            }
        }
    }
    report
}

/// Ends one node after another, as a process or with its host. Measures the time until its own
/// datacenter and the other one report its death.
fn killed(plan: &Plan, seed: u64, nodes: usize, bad: bool) -> Vec<(&'static str, f64, usize)> {
    let mut world = datacenters(plan, seed, nodes, bad);
    let mut random = Random::new(seed ^ 0xdead);
    let (mut found, half) = (Vec::new(), nodes / 2);
    for trial in 0..plan.trials {
        let (victim, silent) = (1 + random.place(nodes - 1), trial % 2 == 1);
        world.run(random.up_to(Duration::from_secs(2)));
        world.seen.clear();
        let (began, name) = (world.now, World::name(victim));
        if silent {
            world.vanish(victim);
        } else {
            world.crash(victim);
        }
        let (mut own, mut other, mut read) = (None, None, 0);
        world.run_until(PATIENCE, |world| {
            if read < world.seen.len() {
                read = world.seen.len();
                let near = |by: &usize| (*by < half) == (victim < half);
                let (here, there): (Vec<_>, Vec<_>) = deaths(world, &name).partition(near);
                let size = if victim < half { half } else { nodes - half };
                own = own.or((here.len() >= size - 1).then_some(world.now));
                other = other.or((there.len() >= nodes - size).then_some(world.now));
            }
            own.is_some() && other.is_some()
        });
        let wrong = wrong(&world, half, Some(&name));
        for (at, what) in [
            (own, ["process killed: its own", "host silent: its own"]),
            (other, ["process killed: the other", "host silent: the other"]),
        ] {
            let seconds = at.unwrap_or(world.now).since(began).as_secs_f64();
            let [killed, vanished] = what;
            found.push((if silent { vanished } else { killed }, seconds, wrong));
        }
        let second = victim >= half;
        world.configure(config(plan.sealed).datacenter(1 + u8::from(second)));
        world.restart(victim, &[0]);
        world.run_until(PATIENCE, World::is_whole);
        world.run(Duration::from_secs(8));
    }
    found
}

/// Cuts the two datacenters off from each other, in one or both directions, and heals the network.
fn cut(
    plan: &Plan,
    seed: u64,
    nodes: usize,
    (bad, one_way): (bool, bool),
) -> Vec<(&'static str, f64, usize)> {
    let mut world = datacenters(plan, seed, nodes, bad);
    let half = nodes / 2;
    let left: Vec<_> = (0..half).collect();
    let right: Vec<_> = (half..nodes).collect();
    let began = world.now;
    if one_way {
        left.iter().for_each(|from| {
            right.iter().for_each(|to| world.network.cut_one_way(*from, *to));
        });
    } else {
        world.network.partition(&left, &right);
    }
    world.run(CUT);
    let lost = |event: &Event| matches!(event, Event::Datacenter { lost: true, .. });
    let times = world.seen.iter().filter(|seen| lost(&seen.event)).map(|seen| seen.at);
    let last = times.max().map_or(f64::NAN, |at| at.since(began).as_secs_f64());
    let wrong = wrong(&world, half, None);
    world.network.heal();
    let back = seconds_until_whole(&mut world, PATIENCE);
    match one_way {
        false => vec![("cut for 60 s: lost", last, wrong), ("cut for 60 s: whole again", back, 0)],
        true => vec![
            ("one way cut for 60 s: lost", last, wrong),
            ("one way cut for 60 s: whole again", back, 0),
        ],
    }
}

/// Counts DEAD events for nodes in the reporter's own datacenter, apart from the node that did die.
fn wrong(world: &World, half: usize, died: Option<&str>) -> usize {
    let near = |by: usize, name: &str| {
        let mut own = if by < half { 0..half } else { half..world.nodes() };
        own.any(|node| *World::name(node) == *name)
    };
    told(world, NodeStatus::Dead).filter(|(by, name)| died != Some(name) && near(*by, name)).count()
}
