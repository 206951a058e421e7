//! Measures large clusters that are ten years old, with five voters, a leader and three datacenters.

use std::time::Duration;

use super::{Plan, Report, Sample, config, listing, two};
use crate::world::World;
use crate::{Age, Delay, Happening};

const VOTERS: usize = 5;
const DATACENTERS: usize = 3;
/// Number of members that a cut separates from the others, including one voter.
const CUT_OFF: usize = 10;
const SETTLING: Duration = Duration::from_secs(35);
const REST: Duration = Duration::from_secs(30);
const PATIENCE: Duration = Duration::from_secs(60);
/// Resolution of the times. It is coarse because checking all nodes is slow.
const STEP: Duration = Duration::from_millis(20);

type Measure = fn(&mut World) -> Option<f64>;
const MEASURES: [(&str, Measure); 3] =
    [("lost leader", failover), ("cut", loss_of_quorum), ("lost region", loss_of_region)];

/// Measures the traffic at rest, the failover after a silent crash, the loss of the quorum in a cut,
/// and the loss of the leader's datacenter.
#[must_use]
pub fn lead(plan: &Plan) -> Report {
    let title =
        "Five voters in three datacenters, 20 ms apart; bytes/s sent at rest, with IP and UDP"
            .into();
    let columns = vec![
        "nodes",
        "median bytes/s",
        "mean",
        "busiest other member",
        "busiest voter",
        "leader known to all, s",
        "quorum lost, s",
        "region lost and leader known, s",
    ];
    let mut report = Report { title, columns, ..Report::default() };
    for &nodes in &plan.nodes {
        let mut world = settled(plan, nodes);
        let sent = bytes_at_rest(&mut world);
        if let Some(event) = world.seen.first() {
            report
                .broken
                .push(format!("{nodes} nodes have {} events at rest: {event:?}", world.seen.len()));
        }
        let mean = sent.iter().sum::<f64>() / nodes as f64;
        let (voters, others) = sent.split_at(VOTERS.min(nodes));
        let (voters, others) = (Sample::of(voters.to_vec()), Sample::of(others.to_vec()));
        let mut row = vec![nodes.to_string()];
        row.extend(
            [others.at(50), mean, others.at(100), voters.at(100)].map(|it| format!("{it:.0}")),
        );
        (plan.progress)(&row.join(" | "));
        for (name, measure) in MEASURES {
            if !name.contains(&plan.only) {
                row.push(String::new());
                continue;
            }
            let seconds = measure(&mut world);
            report.broken.extend(seconds.is_none().then(|| format!("{nodes} nodes do not react")));
            row.push(two(seconds.unwrap_or(f64::INFINITY)));
            (plan.progress)(&row.join(" | "));
        }
        report.rows.push(row);
    }
    report
}

fn settled(plan: &Plan, nodes: usize) -> World {
    let mut world = World::new(plan.seeds.start, config(plan.sealed));
    world.set_age(Age::of_days(3650));
    world.keep_statuses_only();
    world.give_disks();
    world.network.far_delay =
        Some(Delay::Uniform(Duration::from_millis(9), Duration::from_millis(11)));
    for (node, datacenter) in (0..nodes).zip((1..=DATACENTERS as u8).cycle()) {
        // Voters do not lead, so that the cluster rests again after the leader's crash.
        let is_eligible = node >= VOTERS || nodes <= VOTERS + 1;
        let config = listing(plan, VOTERS.min(nodes)).leader_eligible(is_eligible);
        world.configure(config.datacenter(datacenter));
        world.start(&[]);
        world.network.move_to(node, datacenter);
    }
    world.share_entries((0..nodes).collect());
    world.run(SETTLING);
    world.seen.clear();
    world
}

/// Returns the bytes per second that each node sends in datagrams.
fn bytes_at_rest(world: &mut World) -> Vec<f64> {
    world.watch();
    let mut sent = vec![0.0; world.nodes()];
    for _ in 0..REST.as_secs() {
        world.run(Duration::from_secs(1));
        for happened in world.take_happened() {
            if let (Happening::Sent { bytes }, Some(sent)) =
                (&happened.what, sent.get_mut(happened.by))
            {
                *sent += (bytes + 28) as f64 / REST.as_secs_f64();
            }
        }
    }
    world.happened = None;
    sent
}

fn failover(world: &mut World) -> Option<f64> {
    let (leader, _) = world.leading().next()?;
    let (_, term) = world.engine(leader)?.leader()?;
    world.vanish(leader);
    let term_at = |world: &World, node| Some(world.engine(node)?.leader()?.1);
    seconds_until(world, |world| world.running().all(|node| term_at(world, node) > Some(term)))
}

fn loss_of_quorum(world: &mut World) -> Option<f64> {
    world.run(SETTLING);
    let cut_off = VOTERS - 1..VOTERS - 1 + CUT_OFF;
    let (few, many): (Vec<_>, Vec<_>) = world.running().partition(|node| cut_off.contains(node));
    let is_valid =
        |world: &World, node: &usize| world.engine(*node).is_some_and(|it| it.is_valid());
    few.iter().all(|node| is_valid(world, node)).then_some(())?;
    world.network.partition(&few, &many);
    let seconds = seconds_until(world, |world| !few.iter().any(|node| is_valid(world, node)));
    seconds.filter(|_| many.iter().all(|node| is_valid(world, node)))
}

/// Returns the time until all other members have reported the leader's datacenter as lost, and know the next leader.
fn loss_of_region(world: &mut World) -> Option<f64> {
    world.network.heal();
    world.run(SETTLING);
    let (leader, term) = world.leading().next()?;
    let (lost, others): (Vec<_>, Vec<_>) =
        world.running().partition(|node| node % DATACENTERS == leader % DATACENTERS);
    lost.into_iter().for_each(|node| world.vanish(node));
    let knows = |world: &World, node: usize| {
        let known = world.engine(node).and_then(|engine| engine.leader());
        world.healthy(node) == others.len() && known.is_some_and(|(_, known)| known > term)
    };
    seconds_until(world, |world| others.iter().all(|node| knows(world, *node)))
}

fn seconds_until(world: &mut World, is_done: impl Fn(&World) -> bool) -> Option<f64> {
    let began = world.now;
    while !is_done(world) {
        (world.now.since(began) < PATIENCE).then_some(())?;
        // The loss of a datacenter causes millions of events, which would not fit into memory together.
        for _ in 0..STEP.as_millis() {
            world.run(Duration::from_millis(1));
            world.seen.clear();
        }
    }
    Some(world.now.since(began).as_secs_f64())
}
