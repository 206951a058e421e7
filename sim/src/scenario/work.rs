//! Measures groups: how soon the keys of a lost member are worked on again, how long questions take,
//! and what groups send at rest.

use std::time::Duration;

use seafoam_proto::secure::{Key, KeyList};
use seafoam_proto::{Config, GroupEvent};

use super::{Plan, Report, Sample, sent, two};
use crate::cluster::{Cluster, Group, Options};

/// Maximum duration of any wait.
const PATIENCE: Duration = Duration::from_secs(60);
/// Duration of the measurement at rest.
const REST: Duration = Duration::from_secs(600);
const KEYS: usize = 1000;
const LIGHTHOUSES: usize = 3;

/// Kills a member that works on its share of 1000 keys. Measures the time until other members work
/// on all of them.
#[must_use]
pub fn work(plan: &Plan) -> Report {
    let mut report = Report::new(
        "Seconds until the keys of a killed member are worked on again, default lease",
        &["work", "nodes", "trials", "p50", "p99", "max"],
        ("seconds", "percent of trials"),
    );
    for (is_exclusive, name) in [(false, "balanced"), (true, "exclusive")] {
        for &nodes in &plan.nodes {
            let all =
                results(&mut report, plan, name, |seed| handover(plan, seed, nodes, is_exclusive));
            report.add_seconds(
                [name.into(), nodes.to_string()],
                format!("{name}, {nodes} nodes"),
                all,
            );
        }
    }
    report
}

/// Returns the defaults of a simulated cluster, which sets the addresses itself.
fn config(plan: &Plan) -> Config {
    let keys = plan.sealed.then(|| Key::new([0x5e; 32])).flatten();
    keys.map_or_else(Config::new, |key| Config::new().keys(KeyList([key].into())))
}

/// Returns the result of each seed. Adds a line to the report if some of the clusters gave none.
fn results<T: Send>(
    report: &mut Report,
    plan: &Plan,
    name: &str,
    trial: impl Fn(u64) -> Option<T> + Sync,
) -> Vec<T> {
    let all = plan.trials_of(trial);
    let (results, wanted) = (all.len(), plan.seeds.clone().count());
    if results != wanted {
        report.broken.push(format!("{name}: only {results} of {wanted} clusters gave a result"));
    }
    all
}

/// Returns the seconds that the handover took, or nothing if it did not end in time.
fn handover(plan: &Plan, seed: u64, nodes: usize, is_exclusive: bool) -> Option<f64> {
    let options = Options::new(nodes).seed(seed).lighthouses(LIGHTHOUSES.min(nodes));
    let mut cluster = Cluster::start(options.config(config(plan))).ok()?;
    cluster.run_until(PATIENCE, |cluster| cluster.leader().is_some()).ok()?;
    let keys: Vec<_> = (0..KEYS).map(|number| format!("job {number}")).collect();
    let names: Vec<_> = cluster.names().map(str::to_owned).collect();
    let mut groups = Vec::new();
    for name in &names {
        let group = cluster.join_group(name, "jobs", false).ok()?;
        match is_exclusive {
            true => cluster.share_exclusively(group, &keys, 1).ok()?,
            false => cluster.share(group, &keys, 1).ok()?,
        }
        groups.push(group);
    }
    let is_whole = |cluster: &Cluster| {
        groups.iter().map(|group| cluster.work(*group).len()).sum::<usize>() == KEYS
    };
    cluster.run_until(PATIENCE, is_whole).ok()?;
    cluster.advance(Duration::from_secs(10));
    let began = cluster.now();
    cluster.crash(names.last()?).ok()?;
    cluster.run_until(PATIENCE, is_whole).ok()?;
    Some((cluster.now() - began).as_secs_f64())
}

/// Measures the traffic of a cluster at rest whose nodes belong to no group, to one and to ten.
#[must_use]
pub fn groups(plan: &Plan) -> Report {
    let mut report = Report {
        title: "What a node sends a second at rest, with groups in which nobody speaks".into(),
        columns: vec!["nodes", "groups", "datagrams/s a node", "bytes/s a node"],
        ..Report::default()
    };
    for &nodes in &plan.nodes {
        for count in [0, 1, 10] {
            let all = results(&mut report, plan, &format!("{count} groups"), |seed| {
                at_rest(plan, seed, nodes, count)
            });
            let mean = |cost: fn(&(f64, f64)) -> f64| {
                two(Sample::of(all.iter().map(cost).collect()).mean())
            };
            let row = vec![nodes.to_string(), count.to_string(), mean(|it| it.0), mean(|it| it.1)];
            report.rows.push(row);
        }
    }
    report
}

/// Returns the datagrams and bytes that a node sends in a second.
fn at_rest(plan: &Plan, seed: u64, nodes: usize, groups: usize) -> Option<(f64, f64)> {
    let options = Options::new(nodes).seed(seed).config(config(plan));
    let mut cluster = Cluster::start(options).ok()?;
    let names: Vec<_> = cluster.names().map(str::to_owned).collect();
    for name in &names {
        for number in 0..groups {
            cluster.join_group(name, &format!("service-{number}"), false).ok()?;
        }
    }
    cluster.advance(PATIENCE);
    let before = (cluster.world().datagrams, sent(cluster.world()));
    cluster.advance(REST);
    let after = (cluster.world().datagrams, sent(cluster.world()));
    let share = |total: u64| total as f64 / REST.as_secs_f64() / nodes as f64;
    Some((share(after.0 - before.0), share(after.1 - before.1)))
}

/// Asks all other members of a group, whose programs answer at once, on a lossy network. Measures the
/// time until the last answer.
#[must_use]
pub fn ask(plan: &Plan) -> Report {
    let mut report = Report::new(
        "Seconds from a question to a group until the last answer, 5 % packet loss",
        &["question", "nodes", "trials", "p50", "max"],
        ("seconds", "percent of trials"),
    );
    for &nodes in &plan.nodes {
        let all = results(&mut report, plan, &format!("{nodes} nodes"), |seed| {
            questions(plan, seed, nodes)
        });
        let (firsts, seconds) = all.into_iter().unzip();
        for (name, times) in [("first", firsts), ("second", seconds)] {
            let times = Sample::of(times);
            let figures = [times.at(50), times.at(100)].map(two);
            let row = [name.into(), nodes.to_string(), times.len().to_string()];
            report.rows.push(row.into_iter().chain(figures).collect());
            report.lines.push((format!("{name}, {nodes} nodes"), times.shares()));
        }
    }
    report
}

/// Returns the duration of the first question, for which the members connect, and of the second one.
fn questions(plan: &Plan, seed: u64, nodes: usize) -> Option<(f64, f64)> {
    let options = Options::new(nodes).seed(seed).config(config(plan));
    let mut cluster = Cluster::start(options).ok()?;
    cluster.set_loss(50, 50).ok()?;
    let names: Vec<_> = cluster.names().map(str::to_owned).collect();
    let join = |name: &String| cluster.join_group(name, "service", false);
    let groups: Vec<_> = names.iter().map(join).collect::<Result<_, _>>().ok()?;
    let (first, others) = groups.split_first()?;
    let is_whole =
        |cluster: &Cluster| cluster.group_members(*first).is_ok_and(|all| all.len() == nodes);
    cluster.run_until(PATIENCE, is_whole).ok()?;
    cluster.advance(Duration::from_secs(10));
    let times = [question(&mut cluster, *first, others)?, question(&mut cluster, *first, others)?];
    Some(times.into())
}

fn question(cluster: &mut Cluster, asker: Group, others: &[Group]) -> Option<f64> {
    let began = cluster.now();
    let ticket = cluster.ask_group(asker, None, b"load?", PATIENCE).ok()?;
    let mut silent = others.to_vec();
    while cluster.outcome(ticket).is_none() && cluster.step(began + PATIENCE) {
        let mut answered = Vec::new();
        for group in &silent {
            let request = cluster.group_events(*group, began).into_iter().find_map(|event| {
                if let GroupEvent::Request { id, .. } = event { Some(id) } else { None }
            });
            if let Some(id) = request {
                cluster.reply(*group, id, Ok(b"1")).ok()?;
                answered.push(*group);
            }
        }
        silent.retain(|group| !answered.contains(group));
    }
    let has_answer = |event: &GroupEvent| matches!(event, GroupEvent::Answer { error: None, .. });
    let is_complete =
        cluster.answers(ticket).iter().filter(|it| has_answer(it)).count() == others.len();
    is_complete.then(|| (cluster.now() - began).as_secs_f64())
}
