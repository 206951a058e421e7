//! The times of a request, a request to 99 members and a transfer of state, on loopback.

#![allow(clippy::print_stdout)] // a command
#![allow(clippy::wildcard_enum_match_arm)] // each part waits for one kind of event

use std::process::ExitCode;
use std::thread;
use std::time::{Duration, Instant};

use seafoam::{Cluster, Config, Group, GroupEvent, GroupOptions};

type Outcome<T> = Result<T, Box<dyn std::error::Error + Send + Sync>>;

const LONG: Duration = Duration::from_secs(60);
const REQUESTS: usize = 5000;
const STATE_BYTES: usize = 10 << 20;
const KEY: &str = "c2VhZm9hbSBzZWFmb2FtIHNlYWZvYW0gc2VhZm9hbS4=";

/// Starts nodes that know each other. An empty `key` turns encryption off.
fn start(name: &str, count: usize, key: &str) -> Outcome<Vec<Cluster>> {
    let config = || Config::new().without_env().listen_port(0_u16).multicast_enabled(false);
    // In a container, groups need a value for `arbiter`.
    let config = || config().arbiter("none");
    let config = || config().keys(key).cluster_name(format!("bench-{name}-{}", std::process::id()));
    let first = Cluster::start(config()).wait()?;
    let seed = first.local_node()?.address.to_string();
    let others = (1..count).map(|_| Cluster::start(config().initial_hosts([seed.as_str()])).wait());
    let mut clusters = vec![first];
    clusters.extend(others.collect::<Result<Vec<_>, _>>()?);
    Ok(clusters)
}

fn join(clusters: &[Cluster], name: &str) -> Outcome<Vec<Group>> {
    let groups = clusters.iter().map(|cluster| cluster.group(name));
    let groups = groups.collect::<Result<Vec<_>, _>>()?;
    for group in &groups {
        group.ready(clusters.len(), LONG).wait()?;
    }
    Ok(groups)
}

/// Answers requests with their own payloads, until the group ends.
fn answer(group: &Group) -> Outcome<()> {
    while let Some(event) = group.events().next_timeout(LONG)? {
        match &*event {
            GroupEvent::Request { id, bytes, .. } => group.reply(*id, bytes)?,
            GroupEvent::Closed { .. } => break,
            _ => {}
        }
    }
    Ok(())
}

fn requests(key: &str) -> Outcome<()> {
    let clusters = start("requests", 2, key)?;
    let groups = join(&clusters, "echo")?;
    let to = clusters.last().ok_or("no node")?.local_node()?.name.to_string();
    thread::scope(|scope| {
        let [asking, answering] = &groups[..] else { return Err("two groups".into()) };
        scope.spawn(|| answer(answering));
        let mut times = Vec::with_capacity(REQUESTS);
        for _ in 0..REQUESTS {
            let begun = Instant::now();
            asking.request(&to, &[7; 100], LONG).wait()?;
            times.push(begun.elapsed());
        }
        answering.leave();
        times.sort_unstable();
        let at = |part: usize| times.get(times.len() * part / 100).copied().unwrap_or_default();
        let with = if key.is_empty() { "without" } else { "with" };
        println!("request and answer, 100 B, {with} a key: p50 {:?}, p99 {:?}", at(50), at(99));
        Ok(())
    })
}

fn question(count: usize) -> Outcome<()> {
    let clusters = start("question", count, "")?;
    let groups = join(&clusters, "load")?;
    thread::scope(|scope| {
        let (asking, others) = groups.split_first().ok_or("no group")?;
        others.iter().for_each(|group| drop(scope.spawn(|| answer(group))));
        for round in ["first", "second"] {
            let begun = Instant::now();
            let answers = asking.ask(b"load?", LONG)?;
            let mut answered = 0;
            while let Some(event) = answers.next_timeout(LONG)? {
                match &*event {
                    GroupEvent::Answer { error: None, .. } => answered += 1,
                    _ => break,
                }
            }
            println!("{round} question to {answered} members: {:?}", begun.elapsed());
        }
        others.iter().for_each(Group::leave);
        Ok(())
    })
}

/// A newcomer takes over the state of a group with two members.
fn state() -> Outcome<()> {
    let clusters = start("state", 3, "")?;
    for cluster in &clusters {
        cluster.ready(3, false, LONG).wait()?;
    }
    let bytes = vec![7; STATE_BYTES];
    let share =
        |cluster: &Cluster| cluster.group_with("cache", GroupOptions { shares_state: true });
    let groups = clusters.iter().take(2).map(share).collect::<Result<Vec<_>, _>>()?;
    let serve = |group: &Group, own: &[u8]| -> Outcome<()> {
        while let Some(event) = group.events().next_timeout(LONG)? {
            match &*event {
                GroupEvent::State { id, wanted, .. } => {
                    group.reply(*id, if *wanted { own } else { b"" })?;
                }
                GroupEvent::Closed { .. } => break,
                _ => {}
            }
        }
        Ok(())
    };
    thread::scope(|scope| {
        groups.iter().for_each(|group| drop(scope.spawn(|| serve(group, &bytes))));
        for group in &groups {
            group.ready(2, LONG).wait()?;
        }
        let begun = Instant::now();
        let newcomer = share(clusters.last().ok_or("no node")?)?;
        thread::scope(|scope| {
            scope.spawn(|| serve(&newcomer, b""));
            let ready = newcomer.ready(3, LONG).wait();
            println!("newcomer has {} MiB of state: {:?}", STATE_BYTES >> 20, begun.elapsed());
            groups.iter().chain([&newcomer]).for_each(Group::leave);
            Ok(ready?)
        })
    })
}

fn measure() -> Outcome<()> {
    requests("")?;
    requests(KEY)?;
    state()?;
    question(100)
}

fn main() -> ExitCode {
    seafoam::set_log_level(seafoam::LogLevel::Warn);
    match measure() {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("{error}");
            ExitCode::FAILURE
        }
    }
}
