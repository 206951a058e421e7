//! Measures what events cost as a cluster grows: joins, deployments, pauses and partitions.

use std::collections::BTreeSet;
use std::time::Duration;

use seafoam_proto::{Event, NodeStatus, Time};

use super::{Plan, Report, config, sent, two};
use crate::world::World;

/// Resolution of the time until all members agree.
const STEP: Duration = Duration::from_millis(50);
/// Maximum duration of any wait.
const PATIENCE: Duration = Duration::from_secs(200);
/// Time after the agreement in which traffic still counts, because gossip continues.
const AFTERMATH: Duration = Duration::from_secs(5);
/// Time in which a cluster comes to rest after an event.
const SETTLING: Duration = Duration::from_secs(20);
/// Duration of a pause. All others declare the member dead meanwhile.
const PAUSE: Duration = Duration::from_secs(20);
const CUT: Duration = Duration::from_secs(30);
/// Duration of a cut in which even a single member declares all others dead.
const ABSENCE: Duration = Duration::from_secs(600);
const SEEDS: [usize; 3] = [0, 1, 2];
const GROUP_MEMBERS: usize = 10;
/// Amount by which the exponent of a cost may exceed what its event needs. Gossip adds a factor of ln n.
const EXPONENT_SLACK: f64 = 0.4;
/// Maximum number of connections that one node may accept because of an event that concerns one member.
const FEW_CONNECTIONS: u64 = 40;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Setup {
    Plain,
    Groups,
    Datacenters,
}

const SETUPS: [(Setup, &str); 3] =
    [(Setup::Plain, "plain"), (Setup::Groups, "groups"), (Setup::Datacenters, "datacenters")];

/// How many members an event changes. Each member must learn of each change.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Changes {
    One,
    /// A number that does not grow with the cluster.
    Some,
    /// A share of the cluster.
    Many,
}

/// The name of an event, and a function that causes it and waits until all members agree.
type Case = (&'static str, Changes, fn(&mut Trial));

/// The first one starts the cluster, in which the others follow.
const CASES: [Case; 10] = [
    ("all start", Changes::Many, Trial::start_all),
    ("one joins", Changes::One, Trial::join_one),
    ("one pauses", Changes::One, |trial| trial.pause(1)),
    ("one returns", Changes::One, |trial| trial.return_after_absence(1)),
    ("five return", Changes::Some, |trial| trial.return_after_absence(5)),
    ("a tenth pause", Changes::Many, |trial| trial.pause(trial.size / 10)),
    ("each changes a tag", Changes::Many, Trial::change_tags),
    ("halves are cut", Changes::Many, Trial::cut_halves),
    ("the cut heals", Changes::Many, Trial::heal_halves),
    ("deployment", Changes::Many, Trial::deploy),
];

/// What one event has cost.
#[derive(Clone, Copy)]
struct Cost {
    nodes: usize,
    bytes: u64,
    /// The most TCP connections that one node has accepted.
    connections: u64,
    /// Number of members that were suspected by a member that could reach them.
    false_suspicions: usize,
    /// `None` if the members have not agreed in time.
    agreement: Option<Duration>,
}

impl Cost {
    /// Combines the trials of one event: the mean of their bytes, and the worst of all else.
    fn of_trials(trials: &[Self]) -> Self {
        let agreements: Option<Vec<_>> = trials.iter().map(|cost| cost.agreement).collect();
        Self {
            nodes: trials[0].nodes,
            bytes: trials.iter().map(|cost| cost.bytes).sum::<u64>() / trials.len() as u64,
            connections: trials.iter().map(|cost| cost.connections).fold(0, u64::max),
            false_suspicions: trials.iter().map(|cost| cost.false_suspicions).fold(0, usize::max),
            agreement: agreements.and_then(|times| times.into_iter().max()),
        }
    }
}

/// Measures each event in clusters of each size: plain ones, ones whose members are in groups of ten, and
/// ones with two datacenters. [`Plan::only`] selects by a text such as `plain: one`.
///
/// Returns are measured [`Plan::trials`] times. Their cost can vary threefold, with the number of
/// pings that cross when the cut ends.
///
/// The scenario fails if a cost grows faster than its event needs, or if the return of a single
/// member makes another one suspected.
#[must_use]
pub fn events(plan: &Plan) -> Report {
    let mut report = Report::new(
        "What events cost in the whole cluster, until 5 s after all members agree",
        &["cluster", "event", "nodes", "MB", "connections", "false suspicions", "seconds"],
        ("nodes", "MB"),
    );
    for (setup, cluster) in SETUPS {
        let is_wanted = |case: &Case| format!("{cluster}: {}", case.0).contains(&plan.only);
        let cases: Vec<_> = CASES.into_iter().filter(is_wanted).collect();
        if cases.is_empty() {
            continue;
        }
        let sizes: Vec<_> = plan
            .nodes
            .iter()
            .map(|size| {
                let costs = Trial::new(plan, setup, *size).measure_all(&cases, plan.trials);
                (plan.progress)(&format!("{cluster}: {size} nodes are done"));
                costs
            })
            .collect();
        for (place, (event, changes, _)) in cases.into_iter().enumerate() {
            let costs: Vec<_> = sizes.iter().map(|costs| costs[place]).collect();
            report.rows.extend(costs.iter().map(|cost| row(cluster, event, cost)));
            let name = format!("{cluster}: {event}");
            let excesses = excesses(setup, changes, &costs);
            report.broken.extend(excesses.into_iter().map(|text| format!("{name}: {text}")));
            let points = costs.iter().map(|cost| (cost.nodes as f64, megabytes(cost)));
            report.lines.push((name, points.collect()));
        }
    }
    report
}

fn megabytes(cost: &Cost) -> f64 {
    cost.bytes as f64 / 1e6
}

fn row(cluster: &str, event: &str, cost: &Cost) -> Vec<String> {
    vec![
        cluster.into(),
        event.into(),
        cost.nodes.to_string(),
        two(megabytes(cost)),
        cost.connections.to_string(),
        cost.false_suspicions.to_string(),
        cost.agreement.map_or("never".into(), |time| two(time.as_secs_f64())),
    ]
}

/// Describes each limit that the costs of one event exceed. They are in the order of the sizes.
fn excesses(setup: Setup, changes: Changes, costs: &[Cost]) -> Vec<String> {
    let mut found = Vec::new();
    for Cost { nodes, connections, false_suspicions, agreement, .. } in costs {
        if agreement.is_none() {
            found.push(format!("{nodes} nodes do not agree"));
        }
        if changes == Changes::One && *false_suspicions > 0 {
            found.push(format!("{false_suspicions} of {nodes} nodes are falsely suspected"));
        }
        // Each member of a group asks a member that returns whether it has seen a sender depart.
        if changes == Changes::One && setup != Setup::Groups && *connections > FEW_CONNECTIONS {
            found.push(format!("one of {nodes} nodes accepts {connections} connections"));
        }
    }
    if let [first, .., last] = costs {
        let needed = if changes == Changes::Many { 2.0 } else { 1.0 };
        let growth = last.bytes as f64 / first.bytes as f64;
        let exponent = growth.log(last.nodes as f64 / first.nodes as f64);
        if exponent > needed + EXPONENT_SLACK {
            found.push(format!("the bytes grow as n^{exponent:.1}, where n^{needed} suffices"));
        }
    }
    found
}

/// One cluster, and the measurement of its current event.
struct Trial {
    world: World,
    setup: Setup,
    is_sealed: bool,
    size: usize,
    /// For each node, the part of the network that it is in. Nodes may suspect those of other parts.
    parts: Vec<usize>,
    tally: Tally,
}

#[derive(Default)]
struct Tally {
    /// The time from which the agreement counts.
    began: Time,
    bytes_before: u64,
    falsely_suspected: BTreeSet<usize>,
    /// Number of `node` events.
    descriptions: usize,
    has_timed_out: bool,
}

impl Trial {
    fn new(plan: &Plan, setup: Setup, size: usize) -> Self {
        let world = World::new(plan.seeds.start, config(plan.sealed));
        let (parts, tally) = Default::default();
        Self { world, setup, is_sealed: plan.sealed, size, parts, tally }
    }

    fn measure_all(mut self, cases: &[Case], return_trials: usize) -> Vec<Cost> {
        if cases[0].0 != CASES[0].0 {
            self.measure(Self::start_all);
        }
        let measure_case = |(name, _, cause): &Case| {
            let count = if name.contains("return") { return_trials.max(1) } else { 1 };
            let trials: Vec<_> = (0..count).map(|_| self.measure(*cause)).collect();
            Cost::of_trials(&trials)
        };
        cases.iter().map(measure_case).collect()
    }

    fn measure(&mut self, cause: fn(&mut Self)) -> Cost {
        self.begin();
        cause(self);
        let agreement = self.world.now.since(self.tally.began);
        self.run(AFTERMATH);
        let cost = Cost {
            nodes: self.size,
            bytes: sent(&self.world) - self.tally.bytes_before,
            connections: self.world.hosts.iter().map(|host| host.accepted).max().unwrap_or(0),
            false_suspicions: self.tally.falsely_suspected.len(),
            agreement: (!self.tally.has_timed_out).then_some(agreement),
        };
        self.world.network.heal();
        self.run_until(Self::is_whole);
        self.run(SETTLING);
        self.parts.fill(0);
        cost
    }

    /// Discards what was measured so far.
    fn begin(&mut self) {
        let (began, bytes_before) = (self.world.now, sent(&self.world));
        self.tally = Tally { began, bytes_before, ..Tally::default() };
        self.world.hosts.iter_mut().for_each(|host| host.accepted = 0);
    }

    fn step(&mut self) {
        self.world.run(STEP);
        self.world.seen_in_groups.clear();
        for seen in self.world.seen.drain(..) {
            self.tally.descriptions += usize::from(matches!(seen.event, Event::Node { .. }));
            if let Event::Status { node, status: NodeStatus::Suspected, .. } = seen.event
                && let Some(suspect) = node.address.parse().ok().and_then(World::node_at)
                && self.parts[suspect] == self.parts[seen.by]
            {
                self.tally.falsely_suspected.insert(suspect);
            }
        }
    }

    fn run(&mut self, span: Duration) {
        let end = self.world.now + span;
        while self.world.now < end {
            self.step();
        }
    }

    fn run_until(&mut self, is_done: impl Fn(&Self) -> bool) {
        let end = self.world.now + PATIENCE;
        while !is_done(self) && self.world.now < end {
            self.step();
        }
        self.tally.has_timed_out |= !is_done(self);
    }

    fn is_whole(&self) -> bool {
        self.world.is_counted()
    }

    /// Starts a node. Its name has 20 bytes, like that of a pod.
    fn start_node(&mut self) {
        let node = self.world.add_host();
        self.parts.push(0);
        if self.setup == Setup::Datacenters {
            let datacenter = 1 + u8::from(node % 2 == 1);
            self.world.configure(config(self.is_sealed).datacenter(datacenter));
        }
        self.world.start_as(node, &format!("shop-5d9f7c6b5-{node:05}"), &SEEDS);
        if self.setup == Setup::Groups {
            let group = format!("room-{}", node / GROUP_MEMBERS);
            self.world.command(node, |engine, now| engine.join_group(now, &group, false).is_ok());
        }
    }

    fn start_all(&mut self) {
        (0..self.size).for_each(|_| self.start_node());
        self.run_until(Self::is_whole);
    }

    fn join_one(&mut self) {
        self.start_node();
        self.run_until(Self::is_whole);
    }

    /// Pauses some members. The traffic of the pause counts, but the time counts from its end.
    fn pause(&mut self, count: usize) {
        for node in (SEEDS.len()..).take(count) {
            self.parts[node] = node;
            self.world.pause(node, PAUSE);
        }
        self.run(PAUSE);
        self.tally.began = self.world.now;
        self.run_until(Self::is_whole);
    }

    fn cut(&mut self, is_cut_off: impl Fn(usize) -> bool) {
        let (away, others): (Vec<_>, Vec<_>) = self.world.running().partition(|it| is_cut_off(*it));
        away.iter().for_each(|node| self.parts[*node] = 1);
        self.world.network.partition(&away, &others);
    }

    fn heal_after(&mut self, span: Duration) {
        self.run(span);
        self.begin();
        self.world.network.heal();
        self.run_until(Self::is_whole);
    }

    /// Cuts some members off together, as on one host. Only their return counts.
    fn return_after_absence(&mut self, count: usize) {
        self.cut(|node| (SEEDS.len()..SEEDS.len() + count).contains(&node));
        self.heal_after(ABSENCE);
    }

    /// Cuts the cluster in two, between its datacenters if it has any.
    fn cut_halves(&mut self) {
        self.cut(|node| node % 2 == 1);
        let half = self.world.nodes().div_ceil(2);
        self.run_until(|it| it.world.running().all(|node| it.world.healthy(node) <= half));
    }

    fn heal_halves(&mut self) {
        self.cut(|node| node % 2 == 1);
        self.heal_after(CUT);
    }

    fn change_tags(&mut self) {
        let nodes = self.world.nodes();
        for node in 0..nodes {
            self.world.command(node, |engine, now| engine.set_meta(now, b"v=123"));
        }
        self.run_until(|it| it.tally.descriptions >= nodes * nodes);
    }

    /// Replaces all members but the seeds, a quarter at a time. The new ones start first.
    fn deploy(&mut self) {
        let old: Vec<_> = (SEEDS.len()..self.world.nodes()).collect();
        for quarter in old.chunks(old.len().div_ceil(4).max(1)) {
            quarter.iter().for_each(|_| self.start_node());
            self.run_until(Self::is_whole);
            for node in quarter {
                self.parts[*node] = *node;
                self.world.begin_shutdown(*node);
            }
            self.run_until(|it| quarter.iter().all(|node| it.world.has_left(*node)));
            quarter.iter().for_each(|node| self.world.crash(*node));
            self.run_until(Self::is_whole);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_kind_of_excess_is_found() {
        let agreement = Some(Duration::ZERO);
        let small = Cost { nodes: 100, bytes: 100, connections: 5, false_suspicions: 0, agreement };
        let large = Cost { nodes: 1000, bytes: 1500, ..small };
        let count = |changes, large| excesses(Setup::Plain, changes, &[small, large]).len();
        assert_eq!(count(Changes::One, large), 0);
        assert_eq!(count(Changes::One, Cost { bytes: 10_000, ..large }), 1);
        assert_eq!(count(Changes::Many, Cost { bytes: 10_000, ..large }), 0);
        assert_eq!(count(Changes::Many, Cost { bytes: 100_000, ..large }), 1);
        assert_eq!(count(Changes::One, Cost { connections: 999, ..large }), 1);
        assert_eq!(count(Changes::One, Cost { false_suspicions: 1, ..large }), 1);
        assert_eq!(count(Changes::Many, Cost { agreement: None, ..large }), 1);
    }
}
