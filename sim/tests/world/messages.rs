//! Tags, and messages to single nodes, in virtual time.

use crate::steps::Steps;
use crate::support::{encrypted, joined, millis, name_of, plain, seconds, seeds};
use seafoam_proto::{Event, EventKind, NodeStatus, Notice, Settings};
use seafoam_sim::World;

fn settings(tags: &str) -> Settings {
    plain().without_env().multicast_enabled(false).tags(tags).resolve().unwrap()
}

pub fn tag(world: &mut World, node: usize, tags: &str) {
    world.command(node, |engine, now| engine.apply_settings(now, &settings(tags)));
}

fn tags(world: &World, of: usize, by: usize) -> String {
    let node = world.view(by, &name_of(of)).unwrap();
    node.tags.iter().map(|(key, value)| format!("{key}={value}")).collect::<Vec<_>>().join(",")
}

fn all_see(world: &World, of: usize, wanted: &str) -> bool {
    world.running().all(|by| tags(world, of, by) == wanted)
}

#[test]
fn the_last_tags_of_a_member_precede_its_departure() {
    for seed in seeds(0..10) {
        let mut world = joined(seed, plain(), 8);
        tag(&mut world, 3, "state=draining");
        world.leave(3);
        world.run(millis(seed * 20));
        tag(&mut world, 3, "state=gone");
        world.run(seconds(5));
        for by in 0..8 {
            let about = world.events_at(by).filter_map(|event| {
                let (Event::Status { node, .. } | Event::Node { node }) = event else {
                    return None;
                };
                (*node.name == name_of(3)).then_some((event.kind(), node))
            });
            let changes = about.skip_while(|(_, node)| node.tags.is_empty());
            let changes: Vec<_> = changes.map(|(kind, node)| (kind, node.status)).collect();
            let (last, earlier) = changes.split_last().unwrap();
            assert_eq!(*last, (EventKind::Status, NodeStatus::Left), "seed {seed}, node {by}");
            assert!(!earlier.is_empty(), "seed {seed}, node {by}");
            assert!(earlier.iter().all(|it| *it == (EventKind::Node, NodeStatus::Alive)));
        }
    }
}

#[test]
fn the_latest_tags_reach_all_members() {
    for (seed, loss) in [(1, 0), (2, 50), (3, 200)] {
        let mut world = joined(seed, plain(), 30);
        world.network.loss_permille = loss;
        for round in 0..5 {
            tag(&mut world, 4, &format!("round={round}"));
            world.run(millis(20));
        }
        let done = |world: &World| all_see(world, 4, "round=4");
        world.wait_until(millis(5000), done);
        tag(&mut world, 4, "");
        world.wait_until(millis(5000), |world| all_see(world, 4, ""));
    }
}

#[test]
fn a_member_that_missed_new_tags_receives_them_later() {
    let mut world = joined(4, plain(), 10);
    world.run(millis(4000));
    world.isolate(9);
    tag(&mut world, 2, "role=cache");
    world.run(millis(900));
    world.network.heal();
    world.wait_until(millis(8000), |world| all_see(world, 2, "role=cache"));
}

/// Members must compare their tables even if there are always updates to gossip.
#[test]
fn missed_tags_arrive_although_other_members_constantly_change_theirs() {
    let mut world = joined(6, plain(), 20);
    world.run(millis(4000));
    world.isolate(19);
    tag(&mut world, 2, "role=cache");
    world.run(millis(900));
    world.network.heal();
    for round in 0..600 {
        tag(&mut world, 3 + round % 16, &format!("load={round}"));
        world.run(millis(100));
        if all_see(&world, 2, "role=cache") {
            return;
        }
    }
    panic!("not within a minute");
}

#[test]
fn newcomers_receive_tags_and_a_new_instance_starts_without_any() {
    let mut world = joined(5, plain(), 5);
    tag(&mut world, 1, "zone=a,role=db");
    world.run(millis(1000));
    world.start(&[0]);
    world.wait_until_whole(millis(3000));
    world.wait_until(millis(2000), |world| all_see(world, 1, "role=db,zone=a"));
    world.crash(1);
    world.run(millis(100));
    world.restart(1, &[0]);
    world.wait_until(millis(5000), |world| World::is_whole(world) && all_see(world, 1, ""));
}

/// The tags fit the wire format but not the datagrams of some nodes. The table exchange delivers
/// them.
#[test]
fn tags_that_fit_no_datagram_reach_all_members() {
    let mut world = joined(6, plain().max_datagram_bytes(508_u32), 6);
    let long = format!("a={}", "x".repeat(480));
    tag(&mut world, 3, &long);
    world.wait_until(millis(15_000), |world| all_see(world, 3, &long));
}

/// The tags of the member fit no datagram of the others. These must still gossip its status to each
/// other and to the member itself.
#[test]
fn long_tags_do_not_delay_updates_about_the_member() {
    for seed in seeds(0..5) {
        let mut world = joined(seed, plain().max_datagram_bytes(508_u32), 30);
        let long = format!("a={}", "x".repeat(480));
        tag(&mut world, 3, &long);
        world.wait_until(millis(30_000), |world| all_see(world, 3, &long));
        let name = name_of(3);
        world.call(5, |engine, now| engine.update_node_status(now, &name, NodeStatus::Suspected));
        let refuted = |world: &World| world.view(5, &name).is_some_and(|node| node.incarnation > 0);
        assert!(
            world.run_until(millis(500), refuted),
            "seed {seed}: the member does not refute the suspicion"
        );
        world.run(millis(5000));
        world.crash(3);
        world.wait_until_dead(3, millis(3000));
    }
}

fn send(world: &mut World, from: usize, to: usize, bytes: &[u8], ticket: u64) {
    world.call(from, |engine, now| engine.send(now, World::address(to), bytes, ticket));
}

fn received(world: &World, by: usize) -> Vec<(String, Vec<u8>)> {
    let of = |event: &Event| match event {
        Event::Message { sender, bytes } => Some((sender.name.to_string(), bytes.to_vec())),
        _ => None,
    };
    world.events_at(by).filter_map(of).collect()
}

fn outcome(world: &World, from: usize, wanted: u64) -> Option<bool> {
    world.notices.iter().find_map(|(by, notice)| match notice {
        Notice::Sent { ticket, acknowledged, .. } if *by == from && *ticket == wanted => {
            Some(*acknowledged)
        }
        _ => None,
    })
}

#[test]
fn a_message_of_any_size_arrives_exactly_once_under_packet_loss() {
    for (seed, loss) in [(1, 0), (2, 200), (3, 250)] {
        let mut world = joined(seed, plain(), 5);
        world.network.loss_permille = loss;
        world.network.duplicate_permille = 100;
        for (ticket, size) in [0, 1, 1000, 1023, 1024, 1025, 1200, 5000, 65_536].iter().enumerate()
        {
            let bytes: Vec<u8> = (0..*size).map(|at| (at % 251) as u8).collect();
            let ticket = ticket as u64;
            send(&mut world, 1, 3, &bytes, ticket);
            let done = world.run_until(millis(6000), |world| outcome(world, 1, ticket).is_some());
            assert!(done, "seed {seed}, {size} bytes");
            assert_eq!(outcome(&world, 1, ticket), Some(true), "seed {seed}, {size} bytes");
            world.run(millis(3000));
            let sender = name_of(1);
            assert_eq!(received(&world, 3), [(sender, bytes)], "seed {seed}, {size} bytes");
            world.seen.clear();
            world.notices.clear();
        }
    }
}

#[test]
fn a_message_fails_once_its_receiver_is_known_to_be_dead() {
    let mut world = joined(7, plain(), 3);
    world.crash(2);
    send(&mut world, 0, 2, b"anybody?", 1);
    send(&mut world, 0, 2, &[0; 5000], 2);
    let dead = |world: &World| world.status(2, 0) == Some(NodeStatus::Dead);
    world.wait_until(millis(4000), dead);
    assert_eq!((outcome(&world, 0, 1), outcome(&world, 0, 2)), (Some(false), Some(false)));
    send(&mut world, 0, 2, b"still nobody?", 3);
    world.run(millis(1));
    assert_eq!(outcome(&world, 0, 3), Some(false));
}

#[test]
fn a_message_to_a_paused_node_fails_after_five_seconds() {
    let mut world = joined(7, plain(), 3);
    world.pause(2, seconds(8));
    send(&mut world, 0, 2, b"anybody?", 1);
    send(&mut world, 0, 2, &[0; 5000], 2);
    world.run(millis(4900));
    assert_eq!((outcome(&world, 0, 1), outcome(&world, 0, 2)), (None, None));
    world.run(millis(200));
    assert_eq!((outcome(&world, 0, 1), outcome(&world, 0, 2)), (Some(false), Some(false)));
}

/// Short and long messages, both in flight and queued.
#[test]
fn messages_to_a_replaced_process_fail_and_do_not_reach_its_successor() {
    for (seed, config) in (0..20).flat_map(|seed| [(seed, plain()), (seed, encrypted())]) {
        let mut world = joined(seed, config, 3);
        let old = world.start(&[]);
        world.start_as(old, "old", &[0]);
        world.run(millis(3000));
        world.pause(old, seconds(60));
        let count = 3000;
        for ticket in 0..count {
            let bytes = vec![7; if ticket % 300 == 0 { 5000 } else { 10 }];
            let sent = world.command(0, |engine, now| engine.send_to(now, "old", &bytes, ticket));
            if ticket < 1024 {
                sent.unwrap().unwrap();
            }
        }
        // The new process has the same name or another one.
        let next = if seed % 2 == 0 { "old" } else { "new" };
        world.start_as(old, next, &[1]);
        let failed = |world: &World| (0..1024).all(|ticket| outcome(world, 0, ticket).is_some());
        world.wait_until(millis(4000), failed);
        assert!((0..1024).all(|ticket| outcome(&world, 0, ticket) == Some(false)), "seed {seed}");
        assert!(received(&world, old).is_empty(), "seed {seed}");
        world.call(0, |engine, now| engine.send_to(now, next, b"new", count));
        let done = |world: &World| outcome(world, 0, count) == Some(true);
        world.wait_until(millis(4000), done);
        assert_eq!(received(&world, old).len(), 1, "seed {seed}");
    }
}

#[test]
fn a_message_to_an_unknown_node_introduces_both_nodes() {
    let mut world = World::new(8, plain());
    world.start(&[]);
    world.start(&[]);
    send(&mut world, 0, 1, b"hello", 1);
    world.wait_until(millis(4000), |world| outcome(world, 0, 1) == Some(true));
    assert_eq!(received(&world, 1).len(), 1);
    world.wait_until_whole(millis(3000));
}

#[test]
fn a_message_to_the_sender_itself_arrives_at_once() {
    let mut world = joined(9, plain(), 2);
    send(&mut world, 0, 0, b"note", 1);
    assert_eq!(outcome(&world, 0, 1), Some(true));
    assert_eq!(received(&world, 0).len(), 1);
    assert!(received(&world, 1).is_empty());
}

#[test]
fn a_late_acknowledgement_for_an_earlier_instance_is_ignored() {
    let mut world = joined(9, plain(), 2);
    world.record();
    send(&mut world, 0, 1, &[1; 8], 1);
    world.run(millis(500));
    let answers: Vec<_> =
        world.recorded().iter().filter(|sent| (sent.0, sent.1) == (1, 0)).cloned().collect();
    assert_eq!(outcome(&world, 0, 1), Some(true));
    world.restart(0, &[]);
    world.network.partition(&[0], &[1]);
    world.notices.clear();
    send(&mut world, 0, 1, &[2; 8], 2);
    for (from, to, bytes) in answers {
        world.inject(from, to, bytes);
    }
    world.run(millis(60_000));
    assert_eq!(outcome(&world, 0, 2), Some(false), "the message was not delivered");
}
