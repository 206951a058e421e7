//! The order in which members learn of a node's broadcasts and of its leave.

use seafoam_proto::{Event, NodeStatus};
use seafoam_sim::World;

use crate::steps::Steps;
use crate::support::{joined, millis, name_of, plain, seconds, seeds};

/// The node that broadcasts and leaves.
const LEAVER: usize = 1;

/// Returns how many broadcasts a member received from the leaver before its LEFT event, and after
/// it.
fn told(world: &World, by: usize) -> (usize, usize) {
    let name = name_of(LEAVER);

    let (mut before, mut after, mut left) = (0, 0, false);
    for event in world.events_at(by) {
        match event {
            Event::Broadcast { .. } if left => after += 1,
            Event::Broadcast { .. } => before += 1,
            Event::Status { node, status: NodeStatus::Left, .. } if *node.name == *name => {
                left = true;
            }
            _ => {}
        }
    }
    assert!(left, "node {by} never reported LEFT");
    (before, after)
}

fn assert_in_order(world: &World, count: usize, broadcasts: usize, what: &str) {
    for by in (0..count).filter(|by| *by != LEAVER) {
        assert_eq!(told(world, by), (broadcasts, 0), "node {by}: {what}");
    }
}

#[test]
fn a_broadcast_arrives_before_the_leave_that_follows_it() {
    for (count, runs) in [(2, 100), (3, 50), (5, 50), (8, 50), (13, 20), (30, 10)] {
        for seed in seeds(0..runs) {
            for pause in [0, 5, 30] {
                let mut world = joined(seed, plain(), count);
                world.broadcast(LEAVER, "last words");
                world.run(millis(pause));
                let took = world.leave_and_exit(LEAVER, seconds(2));
                assert!(took < millis(100), "{count} nodes, seed {seed}: {took:?}");
                world.run(seconds(3));
                let what = format!("{count} nodes, seed {seed}, left after {pause} ms");
                assert_in_order(&world, count, 1, &what);
            }
        }
    }
}

#[test]
#[ignore = "long"]
fn many_broadcasts_arrive_before_the_leave_that_follows_them() {
    for count in [2, 8, 30] {
        for seed in 0..30 {
            let mut world = joined(seed, plain(), count);
            for number in 0..100 {
                world.broadcast(LEAVER, format!("{number:0100}"));
            }
            world.leave_and_exit(LEAVER, seconds(2));
            world.run(seconds(3));
            assert_in_order(&world, count, 100, &format!("{count} nodes, seed {seed}"));
        }
    }
}

/// A lost datagram delays the LEFT event but does not change the order.
#[test]
fn the_order_is_kept_under_packet_loss() {
    for count in [2, 5, 12] {
        for seed in seeds(0..30) {
            let mut world = joined(seed, plain(), count);
            world.network.loss_permille = 100;
            world.broadcast(LEAVER, "last words");
            world.run(millis(5));
            world.leave_and_exit(LEAVER, seconds(2));
            world.run(seconds(5));
            for by in (0..count).filter(|by| *by != LEAVER) {
                let (_, after) = told(&world, by);
                assert_eq!(after, 0, "{count} nodes, seed {seed}, node {by}");
            }
        }
    }
}

#[test]
fn a_full_queue_of_broadcasts_arrives_before_the_leave() {
    for (count, loss_permille) in [(2, 0), (3, 100), (6, 0)] {
        let mut world = joined(1, plain(), count);
        world.network.loss_permille = loss_permille;
        (0..1000).for_each(|number| world.broadcast(LEAVER, format!("{number:0200}")));
        world.leave_and_exit(LEAVER, seconds(2));
        world.run(seconds(2));
        assert_in_order(&world, count, 1000, &format!("{count} nodes"));
    }
}

#[test]
fn messages_to_one_member_arrive_before_the_leave() {
    let mut world = joined(1, plain(), 3);
    for ticket in 0..40 {
        world.call(LEAVER, |engine, now| engine.send(now, World::address(0), &[0; 5000], ticket));
    }
    world.leave_and_exit(LEAVER, seconds(2));
    assert_eq!(world.stats(0).unwrap().messages_received, 40);
}

#[test]
fn a_leave_warns_of_what_paused_members_lack() {
    for kind in ["broadcasts", "messages"] {
        let mut world = joined(1, plain(), 3);
        world.log = Some(std::collections::VecDeque::new());
        (0..3).filter(|node| *node != LEAVER).for_each(|node| world.pause(node, seconds(4)));
        world.command(LEAVER, |engine, now| {
            match kind {
                "broadcasts" => engine.broadcast(now, b"x").map(drop).unwrap(),
                _ => engine.send(now, World::address(0), b"x", 1).unwrap(),
            }
            engine.shut_down(now, seconds(2));
        });
        world.run(seconds(2));
        assert_eq!(world.engine(LEAVER).unwrap().undelivered(), None);
        let warning = format!("{kind}: 1 for {}", World::address(0));
        assert!(world.log.unwrap().iter().any(|(.., text)| text.contains(&warning)), "{kind}");
    }
}

#[test]
fn a_leave_waits_neither_for_an_exited_member_nor_for_a_paused_one_that_others_can_repair() {
    for (has_exited, age) in [(true, 0), (false, 0), (false, 5)] {
        let mut world = joined(1, plain(), 6);
        world.log.get_or_insert_default();
        world.broadcast(LEAVER, "news");
        if has_exited {
            world.crash(0);
        } else {
            if age > 0 {
                world.run(seconds(age));
            }
            world.pause(0, seconds(5));
        }
        world.leave(LEAVER);
        world.wait_until_left(LEAVER, seconds(1));
        let log = world.log.unwrap();
        let has_logged = |words| log.iter().any(|(.., text)| text.contains(words));
        assert!(!has_logged("unacknowledged"));
        assert_eq!(has_logged("1 silent or dead"), !has_exited);
    }
}
