//! Watch connections: a killed process is detected at once, and a lost connection harms nobody.

use crate::steps::Steps;
use crate::support::{
    cluster, in_some_phase, millis, plain, seconds, started, status_events, total, whole,
};
use seafoam_proto::NodeStatus;
use seafoam_sim::World;

fn is_ring(world: &World) -> bool {
    world.running().all(|node| world.watchers(node).len() == 2)
}

#[test]
fn all_members_report_a_killed_process_within_400_ms() {
    for (seed, count) in (0..8).zip([2, 3, 5, 40].into_iter().cycle()) {
        let mut world = in_some_phase(seed + seed / 4, count);
        assert!(is_ring(&world), "seed {seed}");
        world.crash(1);
        world.wait_until_dead(1, millis(400));
    }
}

#[test]
fn the_ring_closes_again_after_deaths_and_joins() {
    let mut world = cluster(1, 12);
    world.crash(3);
    world.vanish(4);
    world.start_many(5);
    world.run(seconds(10));
    assert!(is_ring(&world));
    assert!(world.running().flat_map(|node| world.watchers(node)).all(|node| world.runs(node)));
}

#[test]
fn a_reset_costs_neither_a_suspicion_nor_a_tcp_probe() {
    let mut world = in_some_phase(1, 8);
    for node in 0..8 {
        world.reset_watches(node);
        world.run(seconds(1));
    }
    assert_eq!(total(&world, |stats| stats.suspicions_raised + stats.knocks_sent), 0);
    world.wait_until(seconds(60), is_ring);
}

#[test]
fn a_reset_during_a_short_outage_of_the_host_is_no_evidence() {
    let mut world = in_some_phase(0, 8);
    world.network.silence(2, true);
    world.reset_watches(2);
    world.run(millis(100));
    world.network.silence(2, false);
    world.run(seconds(5));
    assert_eq!(total(&world, |stats| stats.suspicions_raised), 0);
}

#[test]
fn a_firewall_that_resets_each_connection_gets_about_one_a_minute() {
    let mut world = cluster(2, 4);
    let (end, mut connections) = (world.now + seconds(600), 0);
    while world.run_until(end.since(world.now), |world| !world.watchers(0).is_empty()) {
        connections += world.watchers(0).len();
        world.reset_watches(0);
        world.run(millis(10));
    }
    // Two connections, each after 2, 4, 8, 16 and 32 s and then after 64 s or more.
    assert!((14..=30).contains(&connections), "{connections}");
    assert_eq!(total(&world, |stats| stats.suspicions_raised), 0);
}

#[test]
fn a_member_that_leaves_is_not_suspected_by_neighbours_that_miss_its_datagrams() {
    let mut world = cluster(3, 10);
    let neighbours = world.watchers(5);
    neighbours.iter().for_each(|node| world.network.close_udp(*node, true));
    world.leave(5);
    world.run(millis(5));
    world.crash(5);
    world.run(millis(50));
    neighbours.iter().for_each(|node| world.network.close_udp(*node, false));
    world.run(seconds(3));
    assert_eq!(status_events(&world, 5, NodeStatus::Suspected), []);
}

#[test]
fn other_datacenters_get_no_connections() {
    let mut world = started(4, plain().datacenter(1), 6);
    world.configure(plain().datacenter(2));
    world.start_many(3);
    world.run(seconds(10));
    let counts = |nodes: std::ops::Range<usize>| nodes.map(|it| world.watchers(it).len()).sum();
    assert_eq!((counts(0..6), counts(6..9)), (12_usize, 6_usize));
    assert!((6..9).flat_map(|node| world.watchers(node)).all(|node| node >= 6));
}

#[test]
fn a_suspected_member_keeps_its_connections() {
    let mut world = whole(5, plain(), 6);
    let before = world.watchers(2);
    world.pause(2, seconds(4));
    world.run(seconds(3));
    assert_eq!(world.status(2, 0), Some(NodeStatus::Suspected));
    assert!(before.iter().all(|node| world.watchers(*node).contains(&2)));
}
