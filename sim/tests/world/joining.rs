//! Joining in virtual time.

use std::collections::VecDeque;
use std::time::Duration;

use seafoam_proto::{Config, LogLevel, NodeStatus};
use seafoam_sim::World;

use crate::steps::Steps;
use crate::support::{deaths, millis, name_of, plain, seconds, seeds, status_events};

/// A newcomer with a configured name lists the node that it joined through before that node lists
/// the newcomer.
#[test]
fn a_node_that_leaves_right_after_another_joined_is_reported_as_left() {
    for seed in seeds(0..50) {
        let mut world = World::new(seed, plain());
        let (first, second) = (world.start(&[]), world.start(&[]));
        world.start_as(first, "first", &[]);
        world.start_as(second, "second", &[first]);
        world.wait_until(seconds(5), |world| world.healthy(second) == 2);
        world.leave_and_exit(first, seconds(1));
        world.run(seconds(5));
        assert_eq!(world.view(second, "first").map(|node| node.status), Some(NodeStatus::Left));
        assert_eq!((deaths(&world), status_events(&world, first, NodeStatus::Dead)), (0, vec![]));
    }
}

#[test]
fn a_node_that_is_refused_because_tables_are_full_learns_it() {
    for seed in seeds(0..10) {
        let mut world = World::new(seed, plain().max_members(3_u32));
        world.watch();
        world.start_many(3);
        world.run(seconds(5));
        assert_eq!(world.take_warnings("max_members"), []);
        world.restart(1, &[0]);
        world.run(seconds(5));
        assert_eq!(world.take_warnings("max_members"), [], "a restarted member has its place");
        let late = world.start(&[0]);
        world.run(seconds(30));
        let warnings = world.take_warnings("max_members");
        let by = |node| warnings.iter().filter(move |(by, _)| *by == node).map(|(_, line)| line);
        let name = name_of(late);
        assert!(by(0).any(|line| line.contains("max_members = 3") && line.contains(&name)));
        assert_eq!(by(late).filter(|line| line.contains("refuses this node")).count(), 1);
        assert!(warnings.len() <= 8, "{warnings:?}");
        assert!(world.engine(late).unwrap().refusal().is_some());
    }
}

/// Starts 300 nodes within a second. Each of them is paused for `pause` in every tenth of a second. Returns
/// the time from the last start until all know each other, and the bytes of all datagrams until then.
fn wave_of_joins(pause: Duration) -> (Duration, u64) {
    let mut world = World::new(1, plain());
    let run = |world: &mut World| {
        let turn = usize::try_from(world.now.millis() / 2 % 50).unwrap();
        (turn..world.nodes()).step_by(50).for_each(|node| world.pause(node, pause));
        world.run(millis(2));
    };
    for _ in 0..300 {
        world.start(&[0]);
        run(&mut world);
    }
    let began = world.now;
    while !world.is_counted() {
        assert!(world.now < began + seconds(10), "the nodes do not know each other");
        run(&mut world);
    }
    (world.now.since(began), world.bytes)
}

#[test]
#[ignore = "long"]
fn among_300_only_overloaded_nodes_wait_for_the_end_of_a_wave_of_joins() {
    let (usual, overloaded) = (wave_of_joins(Duration::ZERO), wave_of_joins(millis(60)));
    assert!(usual.0 < millis(1500), "{usual:?}");
    assert!(overloaded.1 < usual.1 / 2, "{overloaded:?}, and {usual:?} without pauses");
}

/// Starts 500 nodes concurrently, and applies `fault` to their seed when all have its table. Returns the
/// world when the running nodes list exactly each other.
fn large_wave(fault: fn(&mut World, usize)) -> World {
    let mut world = World::new(1, plain());
    world.keep_statuses_only();
    world.start_many(500);
    world.run(millis(100));
    fault(&mut world, 0);
    assert!(world.run_until(seconds(10), World::is_counted), "the nodes do not know each other");
    world
}

/// Gossip alone takes 66 kB per node.
#[test]
#[ignore = "long"]
fn a_large_wave_of_joins_is_hardly_gossiped() {
    let world = large_wave(|_, _| ());
    assert!(world.bytes / 500 < 40_000, "{} bytes", world.bytes);
    assert_eq!(deaths(&world), 0);
}

/// Gossip alone takes 1.7 s after the crash.
#[test]
#[ignore = "long"]
fn a_seed_that_fails_during_a_wave_of_joins_is_replaced() {
    for (world, limit_millis) in
        [(large_wave(World::crash), 1200), (large_wave(World::vanish), 2500)]
    {
        assert!(world.now.millis() < limit_millis, "{:?}", world.now);
        assert_eq!(deaths(&world), 499);
    }
}

#[test]
fn tables_that_share_their_entries_behave_like_separate_ones() {
    let trace = |start: fn(&mut World, usize)| {
        let mut world = World::new(1, plain());
        start(&mut world, 10);
        world.crash(3);
        world.run(seconds(5));
        world.restart(3, &[0]);
        world.run(seconds(5));
        world.trace()
    };
    assert_eq!(trace(World::start_filled), trace(World::start_filled_shared));
}

#[test]
fn replicas_whose_seed_is_a_load_balancer_form_one_cluster() {
    for seed in seeds(0..200) {
        let mut world = World::new(seed, plain());
        let balancer = world.add_balancer();
        // Their first attempts fail, so all become reachable together.
        let replicas: Vec<_> = (1..=10).collect();
        world.network.partition(&replicas, &replicas);
        replicas.iter().for_each(|_| _ = world.start(&[balancer]));
        world.network.heal();
        world.wait_until_whole(seconds(60));
    }
}

#[test]
fn only_a_few_members_contact_a_load_balancer_and_its_parts_still_merge() {
    let mut world = World::new(1, plain().forget_dead_after_seconds(10_u32));
    let balancer = world.add_balancer();
    (0..60).for_each(|_| _ = world.start(&[balancer]));
    world.wait_until_whole(seconds(30));
    world.run(seconds(20));
    let (streams, bytes) = (world.streams, world.stream_bytes);
    world.run(seconds(50));
    let (streams, bytes) = (world.streams - streams, world.stream_bytes - bytes);
    assert!((25..=80).contains(&streams), "ten in 10 s are expected");
    assert!(bytes < streams * 400, "{streams} exchanges had {bytes} bytes, so they had tables");

    let (left, right) = crate::support::split(61, 31);
    world.network.partition(&left, &right);
    world.wait_until(seconds(60), |world| (1..=60).all(|by| world.table(by).count() == 30));
    world.network.heal();
    world.wait_until_whole(seconds(20));
}

#[test]
fn a_seed_that_a_member_advertises_is_not_contacted_again() {
    let mut world = crate::support::cluster(1, 5);
    let before = world.streams;
    world.run(seconds(60));
    assert_eq!(world.streams, before);
}

/// Returns the warnings of the nodes that `start` starts, during their first 20 s.
fn warnings(config: Config, start: fn(&mut World)) -> Vec<String> {
    let mut world = World::new(1, config);
    world.log = Some(VecDeque::new());
    start(&mut world);
    world.run(seconds(20));
    let lines = world.log.into_iter().flatten();
    lines.filter(|(_, level, _)| *level == LogLevel::Warn).map(|(.., text)| text).collect()
}

#[test]
fn a_lighthouse_without_a_list_warns_once_and_names_the_settings() {
    let lines = warnings(plain().is_lighthouse(true), |world| world.start_many(1));
    assert!(matches!(&lines[..], [line] if line.contains("SEAFOAM_VALIDITY_RULE")), "{lines:?}");
}

#[test]
fn a_member_of_the_other_address_family_is_explained() {
    let lines = warnings(plain(), |world| {
        world.start_many(2);
        world.run(seconds(1));
        world.command(1, |engine, now| engine.move_to(now, "[fd00::1]:7000".parse().unwrap()));
    });
    assert!(lines.iter().any(|line| line.contains("one uses IPv4")), "{lines:?}");
}
