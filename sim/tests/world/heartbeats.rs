//! Heartbeats between members at rest, also in clusters with nodes that do not know them.

use crate::steps::Steps;
use crate::support::{deaths, listing, millis, plain, seconds, traffic, whole};
use seafoam_proto::{Config, Event};
use seafoam_sim::World;

/// Starts a cluster and waits until it is at rest. `is_old` selects the nodes that probe like
/// version 0.1.0.
fn at_rest(seed: u64, count: usize, is_old: impl Fn(usize) -> bool) -> World {
    at_rest_with(plain(), seed, count, is_old)
}

fn at_rest_with(config: Config, seed: u64, count: usize, is_old: impl Fn(usize) -> bool) -> World {
    let mut world = whole(seed, config, count);
    for node in (0..count).filter(|node| is_old(*node)) {
        world.command(node, |engine, _| engine.disable_heartbeats());
    }
    world.run(seconds(40) + millis(seed * 137));
    world.seen.clear();
    world
}

#[test]
fn heartbeats_halve_the_traffic_at_rest_once_all_nodes_know_them() {
    let new = traffic(&mut at_rest(1, 30, |_| false)).0;
    let mixed = traffic(&mut at_rest(1, 30, |node| node % 2 == 0)).0;
    let old = traffic(&mut at_rest(1, 30, |_| true)).0;
    assert!((3.95..4.05).contains(&old), "{old}");
    assert!((1.95..2.1).contains(&new), "{new}");
    assert!(new < mixed && mixed < old, "{new} {mixed} {old}");
}

/// The median time until all others report a silent host as DEAD, and the longest one.
fn detection(is_old: impl Fn(usize) -> bool) -> (f64, f64) {
    let mut times: Vec<f64> = (0..60)
        .map(|seed| {
            let count = 12;
            let mut world = at_rest(seed, count, &is_old);
            let victim = seed as usize % count;
            world.vanish(victim);
            let took = world.wait_until_dead(victim, seconds(5)).as_secs_f64();
            world.run(seconds(5));
            assert_eq!(deaths(&world), count - 1, "seed {seed}: only the victim is DEAD");
            took
        })
        .collect();
    times.sort_by(f64::total_cmp);
    (times[times.len() / 2], times[times.len() - 1])
}

#[test]
#[ignore = "long"]
fn a_mixed_cluster_detects_deaths_as_fast_as_one_without_heartbeats() {
    let old = detection(|_| true);
    for (what, found) in [
        ("half of the nodes send heartbeats", detection(|node| node % 2 == 0)),
        ("one node does not", detection(|node| node == 3)),
        ("all send heartbeats", detection(|_| false)),
    ] {
        eprintln!("{what}: median {:.2} s, most {:.2} s; none: {old:.2?}", found.0, found.1);
        assert!(found.0 < old.0 + 0.15 && found.1 < 2.6, "{what}: {found:?}, none: {old:?}");
    }
}

/// A member that probes rarely asks for rare heartbeats, and sends frequent ones to a member that
/// probes often.
#[test]
fn the_probe_interval_may_differ_between_members() {
    for seed in 0..10 {
        let mut world = at_rest(seed, 6, |_| false);
        for node in [1, 3] {
            let settings = plain().heartbeat_millis(3000).resolve().unwrap();
            world.command(node, |engine, now| engine.apply_settings(now, &settings));
        }
        world.run(seconds(60));
        assert_eq!(deaths(&world), 0, "seed {seed}");
        world.vanish(3);
        world.wait_until_dead(3, seconds(12));
    }
}

/// Three voters, all of which a node needs to be VALID.
fn with_voters() -> Config {
    listing(0..3).validity_rule("all")
}

#[test]
fn a_cluster_with_voters_comes_to_rest() {
    for count in [3, 10, 40] {
        let config = with_voters().leader_eligible(false);
        let rate = traffic(&mut at_rest_with(config, 1, count, |_| false)).0;
        assert!(rate < 2.5, "{count} nodes: {rate}");
    }
}

/// Checks that all nodes keep their quorum and their leader for `span` seconds.
fn assert_stable(mut world: World, span: u64, case: &str) {
    world.run(seconds(span));
    let changes = world
        .seen
        .iter()
        .filter(|seen| matches!(seen.event, Event::Validity { .. } | Event::Leader { .. }));
    let changes: Vec<_> = changes.map(|seen| (seen.at, seen.by, seen.event.kind())).collect();
    assert_eq!(changes, [], "{case}");
    let mut engines = world.running().map(|node| world.engine(node).unwrap());
    assert!(engines.all(|engine| engine.is_valid() && engine.leader().is_some()), "{case}");
}

#[test]
fn quorum_and_leader_last_at_rest_with_any_share_of_released_nodes() {
    for every in [2, 10, 100] {
        let mut world = at_rest_with(with_voters(), 1, 40, |node| node % every == every - 1);
        world.network.loss_permille = 20;
        assert_stable(world, 60, &format!("one node of {every} is released"));
    }
}

#[test]
fn quorum_and_leader_last_with_other_probe_intervals() {
    for interval in [100, 300, 1000] {
        let world = at_rest_with(with_voters().heartbeat_millis(interval), 1, 6, |_| false);
        assert_stable(world, 200, &format!("{interval} ms"));
    }
}

/// With the short lease, an announcement of the leader expires after 6 s instead of 8 s.
#[test]
#[ignore = "long"]
fn quorum_and_leader_last_in_a_large_cluster_at_rest() {
    for (lease, loss) in [(3000, 50), (1000, 0)] {
        let config = with_voters().leader_lease_millis(lease);
        let mut world = at_rest_with(config, 1, 256, |node| node % 64 == 63);
        world.network.loss_permille = loss;
        assert_stable(world, 300, &format!("lease of {lease} ms"));
    }
}
