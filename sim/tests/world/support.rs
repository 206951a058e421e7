//! Helpers for the tests in virtual time.

use std::ops::Range;
use std::time::Duration;

use seafoam_proto::{Config, Event, NodeStatus, Stats};
use seafoam_sim::{Cluster, World};

use crate::steps::Steps;

pub const fn seconds(count: u64) -> Duration {
    Duration::from_secs(count)
}

pub const fn millis(count: u64) -> Duration {
    Duration::from_millis(count)
}

/// Returns the first of these seeds, or all of them with `SLOW_TESTS=1`, as in the release check.
///
/// Not for controls or statistics, which need all their seeds.
pub fn seeds(all: Range<u64>) -> Range<u64> {
    seeds_of_kinds(1, all)
}

/// Like [`seeds`], for a test in which the first `kinds` seeds select different cases.
pub fn seeds_of_kinds(kinds: u64, all: Range<u64>) -> Range<u64> {
    let runs_all = std::env::var_os("SLOW_TESTS").is_some_and(|value| value == "1");
    if runs_all { all } else { all.start..all.end.min(all.start + kinds) }
}

pub fn plain() -> Config {
    Config::new().insecure(true).listen_ip("10.0.0.0")
}

pub fn encrypted() -> Config {
    Config::new().listen_ip("10.0.0.0").keys("MDEyMzQ1Njc4OTAxMjM0NTY3ODkwMTIzNDU2Nzg5MDE=")
}

/// Returns a configuration without encryption for even seeds, and one with it for odd ones.
pub fn plain_or_encrypted(seed: u64) -> Config {
    if seed.is_multiple_of(2) { plain() } else { encrypted() }
}

/// Returns a configuration without encryption, in which these nodes are the voters.
pub fn listing(voters: impl IntoIterator<Item = usize>) -> Config {
    plain().lighthouses(names_of(voters))
}

/// Returns the name of a node that was started without one.
pub fn name_of(node: usize) -> String {
    World::address(node).to_string()
}

pub fn names_of(nodes: impl IntoIterator<Item = usize>) -> Vec<String> {
    nodes.into_iter().map(name_of).collect()
}

/// The inverse of [`name_of`].
pub fn node_named(name: &str) -> usize {
    (0..1000).find(|node| name_of(*node) == name).unwrap()
}

/// Returns the nodes `0..first`, and the others below `count`.
pub fn split(count: usize, first: usize) -> (Vec<usize>, Vec<usize>) {
    (0..count).partition(|node| *node < first)
}

/// Starts `count` nodes, and lets no time pass.
pub fn started(seed: u64, config: Config, count: usize) -> World {
    let mut world = World::new(seed, config);
    world.start_many(count);
    world
}

/// Starts `count` nodes with disks, and lets no time pass.
pub fn with_disks(seed: u64, config: Config, count: usize) -> World {
    let mut world = World::new(seed, config);
    world.give_disks();
    world.start_many(count);
    world
}

/// Starts `count` nodes and waits until all of them know each other.
pub fn joined(seed: u64, config: Config, count: usize) -> World {
    let mut world = started(seed, config, count);
    world.wait_until_whole(seconds(10));
    world
}

/// Starts `count` nodes, waits until their first exchanges are over, and clears the events.
pub fn whole(seed: u64, config: Config, count: usize) -> World {
    let mut world = joined(seed, config, count);
    world.run(seconds(5));
    world.seen.clear();
    world
}

/// Starts `count` unencrypted nodes, waits until their first exchanges are over, and clears the
/// events.
pub fn cluster(seed: u64, count: usize) -> World {
    whole(seed, plain(), count)
}

/// Starts `count` unencrypted nodes like `cluster`. The seed selects the phase of the probe
/// interval. With an odd seed the cluster is at rest: its nodes send heartbeats and fewer probes.
pub fn in_some_phase(seed: u64, count: usize) -> World {
    let mut world = cluster(seed, count);
    if seed % 2 == 1 {
        world.run(seconds(30));
    }
    world.run(Duration::from_micros(seed * 137_123));
    world.seen.clear();
    world
}

/// Checks that a seed always gives the same run, and another seed a different one.
pub fn assert_repeats(config: &Config) {
    let run = |seed| {
        let mut world = World::new(seed, config.clone());
        world.network.loss_permille = 100;
        world.network.duplicate_permille = 50;
        world.start_many(12);
        world.run(seconds(5));
        world.crash(3);
        world.run(seconds(5));
        (world.trace(), world.datagrams, world.seen.len())
    };
    assert_eq!(run(1), run(1));
    assert_ne!(run(1).0, run(2).0);
}

/// Kills one node of a cluster, and checks that each survivor reports that once within three seconds.
pub fn assert_crash_is_reported(mut world: World) {
    let last = world.nodes() - 1;
    world.crash(last);
    world.wait_until_dead(last, seconds(3));
    assert_eq!(deaths(&world), last, "{world:?}: each survivor reports it once");
}

/// Restarts node 2 before any member can know of its crash, and waits until all list the new process.
pub fn restart_unnoticed(world: &mut World) {
    let name = name_of(2);
    let before = world.view(0, &name).unwrap().generation;
    world.crash(2);
    world.run(millis(300));
    world.restart(2, &[0]);
    world.wait_until(seconds(1), |world| {
        world.running().all(|by| world.view(by, &name).is_some_and(|node| node.generation > before))
    });
}

/// Runs the world for a minute. Returns the datagrams and their bytes, per node and second.
pub fn traffic(world: &mut World) -> (f64, f64) {
    let (datagrams, bytes) = (world.datagrams, world.bytes);
    world.run(seconds(60));
    let rate = |total: u64| total as f64 / (world.nodes() as f64 * 60.0);
    (rate(world.datagrams - datagrams), rate(world.bytes - bytes))
}

/// Returns the nodes that reported this status for node `of`, once for each event.
pub fn status_events(world: &World, of: usize, status: NodeStatus) -> Vec<usize> {
    let name = name_of(of);
    let wanted = |event: &Event| match event {
        Event::Status { node, status: seen, .. } => *node.name == *name && *seen == status,
        _ => false,
    };
    world.seen.iter().filter(|seen| wanted(&seen.event)).map(|seen| seen.by).collect()
}

pub fn is_death(event: &Event) -> bool {
    matches!(event, Event::Status { status: NodeStatus::Dead, .. })
}

/// Returns the number of DEAD events at all nodes.
pub fn deaths(world: &World) -> usize {
    world.seen.iter().filter(|seen| is_death(&seen.event)).count()
}

/// Returns the broadcasts that a node received, in order.
pub fn heard(world: &World, by: usize) -> Vec<String> {
    let text = |event: &Event| match event {
        Event::Broadcast { bytes, .. } => String::from_utf8(bytes.to_vec()).ok(),
        _ => None,
    };
    world.events_at(by).filter_map(text).collect()
}

/// Returns the sum of a counter over all running nodes.
pub fn total(world: &World, counter: fn(&Stats) -> u64) -> u64 {
    world.running().map(|node| counter(&world.stats(node).unwrap())).sum()
}

pub fn has_leader(world: &World) -> bool {
    world.leading().next().is_some()
}

/// Waits until a cluster has a leader.
pub fn wait_for_leader(cluster: &mut Cluster, most: Duration) {
    cluster.run_until(most, |cluster| cluster.leader().is_some()).unwrap();
}
