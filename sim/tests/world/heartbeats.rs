//! Heartbeats between members at rest.

use crate::steps::Steps;
use crate::support::{deaths, listing, millis, plain, seconds, seeds, traffic, whole};
use seafoam_proto::{Config, Event};
use seafoam_sim::World;

/// Starts a cluster and waits until it is at rest.
fn at_rest(seed: u64, count: usize) -> World {
    at_rest_with(plain(), seed, count)
}

fn at_rest_with(config: Config, seed: u64, count: usize) -> World {
    let mut world = whole(seed, config, count);
    world.run(seconds(40) + millis(seed * 137));
    world.seen.clear();
    world
}

#[test]
fn a_node_at_rest_sends_two_datagrams_per_second() {
    let rate = traffic(&mut at_rest(1, 30)).0;
    assert!((1.95..2.1).contains(&rate), "{rate}");
}

#[test]
#[ignore = "long"]
fn a_cluster_at_rest_detects_a_silent_host_and_no_other() {
    for seed in 0..60 {
        let count = 12;
        let mut world = at_rest(seed, count);
        let victim = seed as usize % count;
        world.vanish(victim);
        world.wait_until_dead(victim, millis(2600));
        world.run(seconds(5));
        assert_eq!(deaths(&world), count - 1, "seed {seed}: only the victim is DEAD");
    }
}

/// A member that probes rarely asks for rare heartbeats, and sends frequent ones to a member that
/// probes often.
#[test]
fn the_probe_interval_may_differ_between_members() {
    for seed in seeds(0..10) {
        let mut world = at_rest(seed, 6);
        for node in [1, 3] {
            let settings = plain()
                .heartbeat_millis(3000)
                .without_env()
                .multicast_enabled(false)
                .resolve()
                .unwrap();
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
        let rate = traffic(&mut at_rest_with(config, 1, count)).0;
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
fn quorum_and_leader_last_at_rest_although_packets_are_lost() {
    let mut world = at_rest_with(with_voters(), 1, 40);
    world.network.loss_permille = 20;
    assert_stable(world, 60, "2 % loss");
}

#[test]
fn quorum_and_leader_last_with_other_probe_intervals() {
    for interval in [100, 300, 1000] {
        let world = at_rest_with(with_voters().heartbeat_millis(interval), 1, 6);
        assert_stable(world, 200, &format!("{interval} ms"));
    }
}

/// With the short lease, an announcement of the leader expires after 6 s instead of 8 s.
#[test]
#[ignore = "long"]
fn quorum_and_leader_last_in_a_large_cluster_at_rest() {
    for (lease, loss) in [(3000, 50), (1000, 0)] {
        let config = with_voters().leader_lease_millis(lease);
        let mut world = at_rest_with(config, 1, 256);
        world.network.loss_permille = loss;
        assert_stable(world, 300, &format!("lease of {lease} ms"));
    }
}
