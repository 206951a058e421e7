//! Members whose groups do not fit into their tags.

#![allow(clippy::expect_used)] // in the helpers of tests

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use crate::steps::Steps;
use crate::support::{listing, millis, plain, seconds, started};
use seafoam_proto::GroupEvent;
use seafoam_proto::unstable::group_visits;
use seafoam_sim::Sending;
use seafoam_sim::{Delay, World};

fn name(number: usize) -> String {
    format!("orders.region-{number}")
}

fn join(world: &mut World, node: usize, count: usize) -> Vec<u64> {
    (0..count)
        .map(|number| world.call(node, |it, now| it.join_group(now, &name(number), false)))
        .collect()
}

fn others(world: &World, node: usize, groups: &[u64]) -> BTreeSet<usize> {
    groups.iter().map(|group| world.engine(node).expect("a node").group_others(*group)).collect()
}

#[test]
fn every_key_gets_a_worker_in_many_groups() {
    for (count, is_exclusive) in [(8, false), (9, true), (100, false), (100, true)] {
        let mut world = started(1, listing([0]), 2);
        world.network.loss_permille = 20;
        let mut idle = BTreeSet::new();
        for node in 0..2 {
            for group in join(&mut world, node, count) {
                let keys = (0..10).map(|key| Arc::from(format!("{node}/{group}/{key}")));
                let keys: Vec<Arc<str>> = keys.collect();
                idle.extend(keys.iter().cloned());
                world.call(node, |engine, now| match is_exclusive {
                    true => engine.share_work_exclusively(now, group, keys, 1),
                    false => engine.share_work(now, group, keys, 1),
                });
            }
        }
        for _ in 0..60 {
            world.run(millis(250));
            for seen in std::mem::take(&mut world.seen_in_groups) {
                if let GroupEvent::Work { id, added, removed } = seen.event {
                    idle.retain(|key| !added.contains(key));
                    idle.extend(removed.iter().cloned());
                    world.command(seen.by, |engine, now| engine.reply(now, id, Ok(Arc::default())));
                }
            }
        }
        assert_eq!(idle.len(), 0, "{count} groups, exclusive: {is_exclusive}");
    }
}

#[test]
fn a_process_joins_a_thousand_groups_and_leaves_some() {
    let mut world = started(2, plain(), 3);
    world.run(seconds(2));
    let groups = [0, 1].map(|node| join(&mut world, node, 1000));
    world.run(seconds(1));
    assert_eq!(others(&world, 0, &groups[0]), [1].into());
    let listed = world.engine(2).expect("a node").groups();
    assert!(listed.len() == 1000 && listed.values().all(|members| members.len() == 2));

    world.leave_group(1, groups[1][999]);
    world.run(seconds(1));
    assert_eq!(others(&world, 0, &groups[0][..999]), [1].into());
    assert_eq!(others(&world, 0, &groups[0][999..]), [0].into());
    world.restart(1, &[0]);
    join(&mut world, 1, 500);
    world.run(seconds(3));
    assert_eq!(others(&world, 0, &groups[0][..500]), [1].into());
    assert_eq!(others(&world, 0, &groups[0][500..]), [0].into());
}

#[test]
fn a_message_that_overtakes_the_record_of_its_sender_arrives_and_the_sender_joins_once() {
    for length in [1, 5000] {
        let mut world = started(3, plain(), 2);
        join(&mut world, 0, 50);
        join(&mut world, 1, 49);
        world.run(seconds(2));
        // A request that has just been answered delays the next one.
        world.command(1, |engine, now| engine.set_meta(now, b"x"));
        world.run(millis(40));
        world.seen_in_groups.clear();
        world.call(1, |engine, now| {
            let group = engine.join_group(now, &name(49), false)?;
            engine.post_to_group(now, group, &[vec![7; length].into()])
        });
        world.run(seconds(3));
        let events: Vec<_> =
            world.seen_in_groups.iter().filter(|it| it.by == 0).map(|it| &it.event).collect();
        assert!(
            matches!(
                events[..],
                [GroupEvent::Member { joined: true, .. }, GroupEvent::Message { .. }]
            ),
            "{events:?}"
        );
    }
}

/// Lets three members send their first message in each group, and then one of them leave. Returns how many groups a
/// receiver and that member visit in each of the two steps.
fn visits(count: usize) -> [u64; 4] {
    let mut world = started(4, plain(), 4);
    let groups = [0, 1, 2, 3].map(|node| join(&mut world, node, count));
    world.run(seconds(3));
    let measure =
        |world: &World| [0, 1].map(|node| group_visits(world.engine(node).expect("a node")));
    let before = measure(&world);
    for index in 0..count {
        for (node, groups) in groups.iter().enumerate().skip(1) {
            world.call(node, |engine, now| engine.post_to_group(now, groups[index], &[[7].into()]));
        }
        world.run(Duration::from_micros(100));
    }
    world.run(seconds(2));
    let sent = measure(&world);
    world.leave(1);
    world.wait_until_left(1, seconds(2));
    let left = measure(&world);
    [sent[0] - before[0], sent[1] - before[1], left[0] - sent[0], left[1] - sent[1]]
}

#[test]
fn ten_times_the_groups_cost_at_most_twelve_times_as_much() {
    let (few, many) = (visits(100), visits(1000));
    assert!(few.iter().zip(many).all(|(few, many)| many <= 12 * few), "{few:?} and {many:?}");
}

#[test]
fn a_leave_closes_its_groups_after_one_round_trip() {
    let mut world = started(5, plain(), 3);
    let groups = [0, 1, 2].map(|node| join(&mut world, node, 1)[0]);
    world.run(seconds(3));
    world.call(1, |engine, now| engine.post_to_group(now, groups[1], &[[7].into()]));
    world.run(seconds(1));
    // With random delays, the poll can overtake the news of the leave, and is then repeated.
    world.network.delay = Delay::Uniform(millis(5), millis(5));
    world.leave(0);
    world.wait_until(millis(11), |world| {
        world.seen_in_groups.iter().any(|seen| matches!(seen.event, GroupEvent::Closed { .. }))
    });
    world.command(0, |engine, now| engine.group_read_to_end(now, groups[0]));
    assert_eq!(world.engine(0).expect("a node").joined_group(&name(0)), None);
}
