//! Clusters in virtual time on a network with faults: joining, failure detection, restarts and
//! partitions.

use crate::steps::Steps;
use crate::support::{
    assert_crash_is_reported, assert_repeats, cluster, deaths, heard, is_death, joined, millis,
    name_of, plain, restart_unnoticed, seconds, seeds, split, started, status_events, traffic,
};
use seafoam_proto::{Event, EventKind, NodeStatus};
use seafoam_sim::{Bursts, World};

#[test]
fn nodes_that_know_one_seed_find_each_other() {
    for count in [2, 3, 6, 20, 100] {
        let mut world = started(7, plain(), count);
        world.wait_until_whole(seconds(2));
        assert_eq!(deaths(&world), 0);
    }
}

#[test]
fn the_same_seed_gives_the_same_world() {
    assert_repeats(&plain());
}

#[test]
fn a_crash_is_reported_by_all_within_three_seconds() {
    for (count, runs) in [(2, 20), (3, 20), (6, 20), (20, 5), (100, 2)] {
        for seed in seeds(0..runs) {
            assert_crash_is_reported(cluster(seed, count));
        }
    }
}

#[test]
fn packet_loss_causes_no_false_deaths() {
    for (loss, minutes) in [(0, 5), (50, 5), (200, 5)] {
        let mut world = cluster(11, 20);
        world.network.loss_permille = loss;
        world.run(seconds(minutes * 60));
        assert_eq!(deaths(&world), 0, "{loss} of 1000 lost");
    }
}

#[test]
fn a_process_paused_for_a_second_is_not_declared_dead() {
    for seed in seeds(0..10) {
        let mut world = cluster(seed, 12);
        world.pause(5, seconds(1));
        world.run(seconds(10));
        assert_eq!(deaths(&world), 0, "seed {seed}");
        assert!(world.is_whole(), "seed {seed}");
    }
}

#[test]
fn a_restarted_process_is_reported_as_a_new_instance() {
    let mut world = cluster(3, 6);
    restart_unnoticed(&mut world);
    assert!(world.is_whole());
    for by in [0, 1, 3, 4, 5] {
        let status = |event: &Event| match event {
            Event::Status { node, status, .. } if *node.name == *name_of(2) => Some(*status),
            _ => None,
        };
        let seen: Vec<_> = world.events_at(by).filter_map(status).collect();
        let end = &seen[seen.len() - 2..];
        assert_eq!(end, [NodeStatus::Dead, NodeStatus::Alive], "node {by} saw {seen:?}");
    }
}

#[test]
fn a_dead_node_rejoins_at_once_with_a_new_generation() {
    let mut world = cluster(4, 6);
    world.crash(2);
    world.run(seconds(20));
    assert_eq!(status_events(&world, 2, NodeStatus::Dead).len(), 5);
    world.restart(2, &[0]);
    world.wait_until_whole(seconds(1));
}

#[test]
fn a_broadcast_reaches_every_other_member_once() {
    for (count, loss) in [(2, 0), (6, 0), (100, 0), (100, 50)] {
        let mut world = cluster(6, count);
        world.network.loss_permille = loss;
        world.network.duplicate_permille = 200;
        for sender in [0, count - 1] {
            world.broadcast(sender, b"tide");
        }
        world.run(seconds(1));
        for by in 0..count {
            let delivered = heard(&world, by);
            let expected = usize::from(by != 0) + usize::from(by != count - 1);
            assert_eq!(
                delivered.len(),
                expected,
                "{count} nodes, {loss}: node {by}: {delivered:?}"
            );
        }
    }
}

#[test]
fn members_merge_after_a_partition_of_any_length() {
    for length in [5, 60, 600] {
        let mut world = cluster(8, 12);
        let (left, right) = split(12, 6);
        world.network.partition(&left, &right);
        world.run(seconds(length));
        if length >= 60 {
            assert_eq!(world.healthy(0), 6);
            assert_eq!(world.healthy(11), 6);
        }
        world.network.heal();
        world.seen.clear();
        assert!(world.run_until(seconds(15), World::is_whole), "after {length} s");
        world.run(seconds(2));
        let merged = world.seen.iter().filter_map(|seen| match seen.event {
            Event::Merged { members } => Some((seen.by, members)),
            _ => None,
        });
        let merged: Vec<_> = merged.collect();
        let tellers: std::collections::BTreeSet<_> = merged.iter().map(|(by, _)| *by).collect();
        match length {
            5 => assert!(merged.iter().all(|(_, members)| (2..=6).contains(members))),
            _ => assert_eq!(tellers.len(), 12, "all nodes report the merge: {merged:?}"),
        }
    }
}

#[test]
fn an_isolated_node_does_not_declare_the_others_dead_at_once() {
    let mut world = cluster(9, 12);
    world.isolate(0);
    world.run(seconds(8));
    let own: Vec<_> = world.events_at(0).filter(|event| is_death(event)).collect();
    assert!(own.is_empty(), "an isolated node declares nobody dead: {own:?}");
    world.network.heal();
    world.wait_until_whole(seconds(15));
}

#[test]
fn the_last_running_node_eventually_declares_all_others_dead() {
    for (count, seed) in [(3, 0), (3, 1), (6, 2), (12, 3)] {
        let mut world = cluster(seed, count);
        for node in 1..count {
            world.crash(node);
        }
        let all_dead =
            |world: &World| (1..count).all(|of| world.status(of, 0) == Some(NodeStatus::Dead));
        // Each member is suspected when it is probed, and stays SUSPECTED for ten seconds.
        let most = seconds(16 + count as u64);
        assert!(world.run_until(most, all_dead), "{count} nodes, seed {seed}");
    }
}

#[test]
fn a_node_without_any_answers_first_assumes_that_it_is_isolated() {
    let mut world = cluster(4, 12);

    world.isolate(0);
    world.run(seconds(29));
    assert!(
        (1..12).all(|of| world.status(of, 0) != Some(NodeStatus::Dead)),
        "an isolated node waits for 30 s"
    );
    let all_dead = |world: &World| (1..12).all(|of| world.status(of, 0) == Some(NodeStatus::Dead));
    assert!(world.run_until(seconds(20), all_dead), "all others are declared dead eventually");
}

#[test]
fn a_running_process_whose_clock_was_set_back_is_not_reported_as_left() {
    let mut world = cluster(21, 3);
    world.run(seconds(2));
    world.leave(2);
    world.run(seconds(2));
    world.crash(2);
    // Node 3 knows no earlier instance of node 2. It meets the new instance before the members that
    // know the old one.
    world.network.partition(&[2, 3], &[0, 1]);
    world.start(&[0]);
    world.set_wall(2, -3_600_000);
    world.restart(2, &[3]);
    world.run(seconds(2));
    assert_eq!(world.status(2, 3), Some(NodeStatus::Alive));
    world.seen.clear();
    world.network.heal();
    world.wait_until_whole(seconds(20));
    // Node 3 may learn first that node 2 took a later generation. It must never report node 2 as
    // LEFT.
    assert!(status_events(&world, 2, NodeStatus::Left).iter().all(|by| *by != 3));
}

#[test]
fn an_isolated_node_does_not_spread_its_suspicions() {
    let mut world = cluster(17, 12);

    world.isolate(0);
    world.run(millis(900)); // too short for anybody to be called dead
    world.network.heal();
    world.run(seconds(5));
    world.seen.clear();
    world.isolate(0);
    world.run(seconds(7));
    world.network.heal();
    world.wait_until_whole(seconds(10));
    world.run(seconds(5));
    for of in 1..12 {
        let by_others: Vec<_> = status_events(&world, of, NodeStatus::Suspected)
            .into_iter()
            .filter(|by| *by != 0)
            .collect();
        assert!(by_others.is_empty(), "{of} was suspected by {by_others:?}");
        assert!(status_events(&world, of, NodeStatus::Dead).is_empty());
    }
}

#[test]
fn a_removed_node_returns_only_if_it_is_running() {
    let mut world = cluster(10, 6);
    world.crash(5);
    world.run(seconds(5));
    for node in [4, 5] {
        let name = name_of(node);
        world.call(0, |engine, now| engine.remove_node(now, &name));
        assert_eq!(world.status(node, 0), None);
    }
    world.run(seconds(20));
    assert_eq!(world.status(4, 0), Some(NodeStatus::Alive));
    assert_eq!(world.status(5, 0), None);
}

#[test]
fn a_suspicion_is_refuted_with_a_higher_incarnation() {
    let mut world = cluster(12, 6);
    let name = name_of(3);
    let before = world.view(0, &name).unwrap().incarnation;
    world.call(0, |engine, now| engine.update_node_status(now, &name, NodeStatus::Dead));
    assert_eq!(world.status(3, 0), Some(NodeStatus::Suspected));
    world.run(seconds(5));
    assert_eq!(deaths(&world), 0);
    assert!(world.is_whole());
    assert!(world.view(0, &name).unwrap().incarnation > before);
}

#[test]
fn a_newcomer_learns_that_its_name_is_the_address_of_another_member() {
    let mut world = cluster(13, 4);
    let newcomer = world.start(&[]);
    world.start_as(newcomer, &name_of(1), &[0]);
    world.run(seconds(5));
    let conflicts = world.seen_of(EventKind::Conflict);
    assert_eq!(conflicts.len(), 1, "{conflicts:#?}");
    assert_eq!(conflicts[0].by, newcomer);
}

#[test]
fn an_added_address_is_unknown_until_it_answers() {
    let mut world = World::new(14, plain());
    world.start(&[]);
    let address = World::address(1);
    let text = address.to_string();
    let node = world.command(0, |engine, now| engine.add_node(now, &text, &[address])).unwrap();
    assert_eq!(node.unwrap().status, NodeStatus::Unknown);
    assert_eq!(world.status(1, 0), Some(NodeStatus::Unknown));
    world.run(seconds(30));
    assert_eq!(world.status(1, 0), Some(NodeStatus::Unknown));
    world.start(&[]);
    world.wait_until_whole(seconds(12));
    let told = |event: &Event| matches!(event, Event::Node { node } if *node.name == *text);
    assert!(world.events_at(0).any(told));
}

#[test]
fn traffic_per_node_at_rest_does_not_grow_with_the_cluster() {
    let rate = |count: usize| {
        let mut world = cluster(15, count);
        world.run(seconds(30));
        traffic(&mut world)
    };
    let (small, large) = (rate(10), rate(100));
    println!("datagrams, payload bytes per node and second: {small:?} at 10, {large:?} at 100");
    assert!(small.0 < 4.2 && large.0 < 4.2, "{small:?} {large:?}");
    assert!(large.1 < small.1 * 1.2, "{small:?} {large:?}");
}

/// A probe that starts under heavy packet loss can last for up to a minute. It must not accuse a
/// member that has answered a later probe.
#[test]
#[ignore = "long"]
fn a_failed_probe_is_ignored_after_an_answer_to_a_later_one() {
    for seed in 0..4 {
        let mut world = cluster(seed, 25);
        let (good, bad) = (millis(750), millis(4700));
        world.network.bursts = Some(Bursts { good, bad, loss_permille: 700 });
        world.run(seconds(30));
        world.network.bursts = None;
        world.wait_until_whole(seconds(30));
        world.run(seconds(12));
        world.seen.clear();
        world.run(seconds(50));
        let late = world.seen_of(EventKind::Status);
        assert!(late.is_empty(), "seed {seed}: {late:?}");
    }
}

/// Without this setting, containers that get a new name at each start would fill the table with
/// dead members.
#[test]
fn dead_members_are_reaped_and_the_seeds_still_heal_a_partition() {
    let mut world = joined(3, plain().forget_dead_after_seconds(60_u32), 10);
    world.crash(9);
    world.run(seconds(50));
    assert_eq!(world.status(9, 4), Some(NodeStatus::Dead));
    world.run(seconds(15));
    assert!((0..9).all(|by| world.status(9, by).is_none()));
    world.restart(9, &[0]);
    assert!(world.run_until(seconds(5), World::is_whole), "a new instance can join");

    let halves: Vec<_> = (0..10).collect();
    world.network.partition(&halves[..5], &halves[5..]);
    world.run(seconds(300));
    assert!((0..5).all(|by| world.table(by).count() == 5));
    world.network.heal();
    assert!(world.run_until(seconds(90), World::is_whole), "node 0 is a seed of all nodes");
}
