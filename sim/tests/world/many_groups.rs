//! Members whose groups do not fit into their tags.

#![allow(clippy::expect_used)] // in the helpers of tests

use std::collections::BTreeSet;
use std::sync::Arc;

use crate::steps::Steps;
use crate::support::{listing, millis, plain, seconds, started};
use seafoam_proto::GroupEvent;
use seafoam_sim::World;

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
