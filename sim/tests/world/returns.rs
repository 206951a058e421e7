//! Members that return after a cut: only a few exchange tables with them, and their verdicts accuse nobody.

mod sides;

use crate::groups::{chat, join};
use crate::messages::tag;
use crate::steps::Steps;
use crate::support::{
    cluster, millis, plain_or_encrypted, seconds, seeds, split, status_events, total, whole,
};
use seafoam_proto::{Event, GroupEvent, NodeStatus};
use seafoam_sim::World;

/// Cuts the first `away` nodes off until both sides have declared each other dead.
fn cut_off(world: &mut World, away: usize) {
    let (few, others) = split(world.nodes(), away);
    world.network.partition(&few, &others);
    world.wait_until(seconds(200), |world| {
        world.healthy(0) <= away && others.iter().all(|by| world.healthy(*by) <= others.len())
    });
    world.run(seconds(15));
    world.seen.clear();
}

#[test]
fn the_return_of_a_few_members_makes_no_other_one_suspected() {
    for (seed, away) in [(0, 1), (1, 1), (2, 4), (3, 4)] {
        let mut world = whole(seed, plain_or_encrypted(seed), 40);
        cut_off(&mut world, away);
        let (refutations, exchanges) =
            (total(&world, |it| it.refutations), total(&world, |it| it.syncs_started));
        world.network.heal();
        world.wait_until_whole(seconds(3));
        world.run(seconds(5));
        for of in away..40 {
            let by = status_events(&world, of, NodeStatus::Suspected);
            assert!(by.is_empty(), "seed {seed}: {of} is suspected by {by:?}");
        }
        let refutations = total(&world, |it| it.refutations) - refutations;
        assert!(refutations <= 5 * away as u64, "seed {seed}: {refutations} refutations");
        let exchanges = total(&world, |it| it.syncs_started) - exchanges;
        assert!(exchanges <= 12 * away as u64, "seed {seed}: {exchanges} exchanges");
    }
}

/// Asserts that only the five members that return refute, and the few that each is pinging at that moment.
fn assert_few_refute(mut world: World, seed: u64) {
    cut_off(&mut world, 5);
    let before = total(&world, |it| it.refutations);
    world.network.heal();
    world.wait_until_whole(seconds(3));
    world.run(seconds(5));
    let refutations = total(&world, |it| it.refutations) - before;
    assert!(refutations <= 30, "seed {seed}: {refutations} refutations");
}

fn in_datacenters(seed: u64, datacenter_of: fn(u8) -> u8) -> World {
    let mut world = World::new(seed, plain_or_encrypted(seed));
    for node in 0..76 {
        world.configure(plain_or_encrypted(seed).datacenter(datacenter_of(node)));
        world.start(&[0]);
    }
    world.wait_until_whole(seconds(10));
    world.run(seconds(10));
    world
}

#[test]
fn few_refute_when_members_of_a_group_return() {
    for seed in 0..2 {
        let mut world = whole(seed, plain_or_encrypted(seed), 50);
        for node in 0..50 {
            join(&mut world, node);
        }
        world.run(seconds(1));
        assert_few_refute(world, seed);
    }
}

#[test]
fn few_refute_when_members_of_two_datacenters_return() {
    for seed in 0..2 {
        assert_few_refute(in_datacenters(seed, |node| 1 + node % 2), seed);
    }
}

#[test]
fn few_refute_when_members_return_that_have_lost_another_datacenter() {
    for seed in 0..2 {
        assert_few_refute(in_datacenters(seed, |node| 1 + node / 38), seed);
    }
}

#[test]
fn most_members_of_a_small_datacenter_return() {
    for seed in 0..2 {
        // In that datacenter, the member that stays is on the smaller side.
        let mut world = in_datacenters(seed, |node| 1 + u8::from(node >= 3));
        cut_off(&mut world, 2);
        world.network.heal();
        world.wait_until_whole(seconds(3));
    }
}

#[test]
fn a_datacenter_whose_members_are_in_a_group_returns() {
    let mut world = in_datacenters(0, |node| 1 + node / 38);
    for node in 0..76 {
        join(&mut world, node);
    }
    world.run(seconds(10));
    cut_off(&mut world, 38);
    let before = total(&world, |it| it.syncs_started);
    world.network.heal();
    world.wait_until_whole(seconds(5));
    world.run(seconds(5));
    // Each member asks each returning one for a statement, and that counts as an exchange too.
    let exchanges = total(&world, |it| it.syncs_started) - before;
    assert!(exchanges <= 2 * 38 * 38 + 12 * 76, "{exchanges} exchanges");
}

#[test]
fn all_members_merge_in_one_step_after_each_was_isolated() {
    for (seed, count) in [(0, 6), (1, 6), (2, 6), (3, 12)] {
        let mut world = whole(seed, plain_or_encrypted(seed), count);
        (0..count).for_each(|node| world.network.silence(node, true));
        world.wait_until(seconds(200), |world| (0..count).all(|by| world.healthy(by) == 1));
        world.run(seconds(25));
        world.seen.clear();
        (0..count).for_each(|node| world.network.silence(node, false));
        world.wait_until_whole(millis(1500));
        world.run(seconds(2));
        for by in 0..count {
            let merged = world.events_at(by).filter_map(|event| match event {
                Event::Merged { members } => Some(*members as usize),
                _ => None,
            });
            assert_eq!(merged.collect::<Vec<_>>(), [count - 1], "seed {seed}, node {by}");
        }
    }
}

#[test]
fn tags_that_were_set_behind_a_cut_cause_one_node_event_after_the_return() {
    for (seed, away) in [(0, 1), (1, 1), (2, 3), (3, 3)] {
        for changed in [0, 6] {
            let mut world = cluster(seed, 7);
            cut_off(&mut world, away);
            tag(&mut world, changed, "zone=b");
            world.run(seconds(5));
            world.network.heal();
            world.run(seconds(20));
            for by in (0..7).filter(|by| *by != changed) {
                let events = world.events_at(by).filter(|it| matches!(it, Event::Node { .. }));
                assert_eq!(events.count(), 1, "seed {seed}: {changed} at {by}");
            }
        }
    }
}

#[test]
fn a_newcomer_learns_the_members_that_an_isolated_node_suspects() {
    let mut world = cluster(1, 5);
    (1..5).for_each(|node| world.network.silence(node, true));
    world.run(seconds(8));
    let newcomer = world.start(&[0]);
    world.wait_until(millis(100), |world| world.healthy(newcomer) == 6);
}

#[test]
fn an_outdated_table_does_not_revive_dead_members() {
    let mut world = cluster(1, 8);
    world.pause(1, seconds(90));
    (2..8).for_each(|node| world.vanish(node));
    world.wait_until(seconds(80), |world| world.healthy(0) == 1);
    world.seen.clear();
    world.resume(1);
    world.wait_until_whole(seconds(60));
    assert!((2..8).all(|of| !status_events(&world, of, NodeStatus::Alive).contains(&0)));
}

#[test]
fn a_member_that_returns_learns_of_a_death_from_a_table() {
    let mut world = cluster(2, 20);
    world.pause(0, seconds(30));
    world.run(seconds(15));
    world.crash(7);
    world.run(seconds(15));
    world.wait_until(seconds(4), |world| world.status(7, 0) == Some(NodeStatus::Dead));
}

#[test]
fn a_member_that_only_others_reach_is_taken_back_too() {
    for seed in seeds(0..4) {
        let mut world = cluster(seed, 12);
        cut_off(&mut world, 1);
        world.network.heal();
        world.network.partition(&[0], &[5]);
        world.wait_until(seconds(10), |world| world.healthy(0) == 12);
    }
}

#[test]
fn members_of_a_group_ask_one_that_returns_for_no_table() {
    let (mut world, _) = chat(1, 60);
    world.run(seconds(10));
    world.isolate(7);
    world.wait_until(seconds(5), |world| world.is_dead_everywhere(7));
    world.run(millis(500));
    world.seen_in_groups.clear();
    let (bytes, exchanges) = (world.stream_bytes, world.streams);
    world.network.heal();
    world.run(seconds(5));
    let mean = (world.stream_bytes - bytes) / (world.streams - exchanges);
    assert!(world.is_whole() && mean < 1500, "{mean} bytes in each exchange");
    let lagged =
        world.seen_in_groups.iter().filter(|it| matches!(it.event, GroupEvent::Lagged { .. }));
    assert_eq!(lagged.map(|it| it.by).filter(|by| *by != 7).collect::<Vec<_>>(), [0; 0]);
}
