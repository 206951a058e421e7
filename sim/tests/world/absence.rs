//! Broadcasts of the time in which a member was cut off or paused: they arrive later, or the program
//! learns that some are missing.

use std::collections::BTreeMap;

use crate::steps::Steps;
use crate::support::{
    heard, in_some_phase, joined, millis, plain, seconds, seeds, seeds_of_kinds, split,
};
use seafoam_proto::Event;
use seafoam_sim::World;

/// Returns the number of deliveries of `text` to a node.
fn deliveries(world: &World, by: usize, text: &str) -> usize {
    heard(world, by).iter().filter(|heard| *heard == text).count()
}

/// Returns what each node learned about missed broadcasts.
fn lagged(world: &World) -> BTreeMap<usize, Vec<u64>> {
    let mut all: BTreeMap<usize, Vec<u64>> = BTreeMap::new();
    for seen in &world.seen {
        if let Event::Lagged { missed } = seen.event {
            all.entry(seen.by).or_default().push(missed);
        }
    }
    all
}

fn each(nodes: impl IntoIterator<Item = usize>, missed: &[u64]) -> BTreeMap<usize, Vec<u64>> {
    nodes.into_iter().map(|node| (node, missed.to_vec())).collect()
}

#[test]
fn a_member_that_was_cut_off_for_seconds_gets_the_missed_broadcasts() {
    for count in [2, 5, 20] {
        for cut in [2000, 4000, 6000] {
            for seed in seeds_of_kinds(2, 0..10) {
                let mut world = in_some_phase(seed, count);
                world.isolate(count - 1);
                world.run(millis(300));
                world.broadcast(0, "early");
                world.run(millis(cut - 600));
                world.broadcast(0, "late");
                world.run(millis(300));
                world.network.heal();
                world.run(seconds(30));
                for text in ["early", "late"] {
                    let arrived = deliveries(&world, count - 1, text);
                    assert_eq!(arrived, 1, "seed {seed}, {count} nodes, {cut} ms: {text}");
                }
                // Two nodes alone find each other again some seconds later.
                if count > 2 || cut <= 4000 {
                    assert_eq!(
                        lagged(&world),
                        each([], &[]),
                        "seed {seed}, {count} nodes, {cut} ms"
                    );
                }
            }
        }
    }
}

#[test]
fn a_sender_that_exits_behind_a_long_cut_causes_lagged_if_its_side_has_a_survivor() {
    for seed in seeds_of_kinds(2, 0..10) {
        for (leaves, restarts) in [(true, false), (false, false), (true, true), (false, true)] {
            let mut world = in_some_phase(seed, 4);
            world.network.partition(&[0, 1], &[2, 3]);
            world.run(seconds(1));
            world.broadcast(0, "missed");
            match leaves {
                true => _ = world.leave_and_exit(0, seconds(6)),
                false => world.vanish(0),
            }
            world.run(seconds(3));
            if restarts {
                world.restart(0, &[1, 2]);
            }
            world.run(seconds(12));
            world.network.heal();
            world.run(seconds(45));
            let told = lagged(&world);
            assert!(
                told.contains_key(&2) && told.contains_key(&3),
                "seed {seed}, {leaves}, {restarts}: {told:?}"
            );
        }
    }
}

#[test]
fn a_paused_member_gets_the_missed_broadcasts() {
    for seed in seeds_of_kinds(2, 0..10) {
        let mut world = in_some_phase(seed, 5);
        world.pause(4, seconds(6));
        world.run(millis(300));
        world.broadcast(0, "missed");
        world.run(seconds(30));
        assert_eq!(deliveries(&world, 4, "missed"), 1, "seed {seed}");
        assert_eq!(lagged(&world), each([], &[]), "seed {seed}");
    }
}

#[test]
#[ignore = "long"]
fn a_member_learns_of_each_long_absence_once() {
    for count in [2, 3, 5, 30] {
        for absence in [11, 30, 70] {
            for seed in 0..6 {
                let mut world = in_some_phase(seed, count);
                let last = count - 1;
                for round in 1..=2 {
                    let is_paused = seed % 3 == 0;
                    if is_paused {
                        world.pause(last, seconds(absence));
                    } else {
                        world.isolate(last);
                    }
                    world.run(seconds(absence));
                    world.network.heal();
                    world.run(seconds(3));
                    let seen = lagged(&world);
                    // Two members cannot tell which of them was cut off.
                    let affected = if count == 2 && !is_paused { 0 } else { last };
                    let all = each(affected..count, &vec![0; round]);
                    assert_eq!(seen, all, "seed {seed}, {count} nodes, {absence} s, round {round}");
                    world.run(seconds(40));
                    assert_eq!(
                        lagged(&world),
                        all,
                        "seed {seed}, {count} nodes, {absence} s, later"
                    );
                }
            }
        }
    }
}

#[test]
#[ignore = "long"]
fn both_sides_of_a_partition_learn_that_they_missed_broadcasts() {
    for (count, side, cuts) in
        [(4, 2, &[11, 40][..]), (5, 2, &[11, 40]), (20, 10, &[11, 40]), (30, 3, &[40])]
    {
        for cut in cuts.iter().copied() {
            for seed in 0..6 {
                let mut world = in_some_phase(seed, count);
                let (one, other) = split(count, side);
                world.network.partition(&one, &other);
                world.run(seconds(cut));
                world.network.heal();
                world.run(seconds(60));
                let all = each(0..count, &[0]);
                assert_eq!(lagged(&world), all, "seed {seed}, {side} of {count} nodes, {cut} s");
            }
        }
    }
}

#[test]
fn a_member_learns_of_its_absence_if_a_newcomer_reaches_it_first() {
    for seed in seeds_of_kinds(2, 0..5) {
        let mut world = in_some_phase(seed, 4);
        world.isolate(3);
        world.run(seconds(12));
        world.start(&[3]);
        world.run(seconds(1));
        world.network.heal();
        world.run(seconds(10));
        assert_eq!(lagged(&world), each([3], &[0]), "seed {seed}");
    }
}

#[test]
fn loss_restarts_and_a_new_member_cause_no_report() {
    for seed in seeds(0..10) {
        let mut world = joined(seed, plain(), 8);
        world.network.loss_permille = 200;
        for round in 0..20 {
            world.broadcast(round % 5, "regular");
            world.run(seconds(1));
        }
        world.crash(6);
        world.run(seconds(20));
        world.restart(6, &[0]);
        world.start(&[1]);
        (1..5).for_each(|node| world.crash(node));
        world.run(seconds(20));
        world.broadcast(0, "after");
        world.run(seconds(30));
        assert_eq!(lagged(&world), each([], &[]), "seed {seed}");
    }
}

/// A member alone cannot know whether a broadcast reached anybody. Its next one has a later index.
#[test]
fn the_others_learn_that_they_missed_the_broadcasts_of_a_member_that_was_cut_off() {
    for seed in seeds_of_kinds(2, 0..10) {
        let mut world = in_some_phase(seed, 5);
        world.broadcast(4, "first");
        world.run(seconds(20));
        world.isolate(4);
        world.run(seconds(1));
        (0..3).for_each(|_| world.broadcast(4, "unheard"));
        world.run(seconds(20));
        world.network.heal();
        world.run(seconds(seed % 2 * 5)); // the gap comes before the tally, or after it
        world.broadcast(4, "next");
        world.run(seconds(25));
        let mut all = each(0..4, &[3]);
        all.insert(4, vec![0]);
        assert_eq!(lagged(&world), all, "seed {seed}");
    }
}

#[test]
fn members_learn_of_missed_broadcasts_although_a_newcomer_reached_both_sides() {
    for seed in seeds_of_kinds(2, 0..5) {
        let mut world = in_some_phase(seed, 6);
        world.network.partition(&[4, 5], &[0, 1, 2, 3]);
        world.broadcast(0, "first");
        world.broadcast(0, "second");
        world.run(seconds(1));
        world.start(&[0, 4]);
        world.run(seconds(12));
        world.network.heal();
        world.run(seconds(60));
        for node in [4, 5] {
            let told = lagged(&world).remove(&node).unwrap_or_default();
            let arrived = deliveries(&world, node, "first") + deliveries(&world, node, "second");
            assert_eq!(told.is_empty(), arrived == 2, "seed {seed}, node {node}: {told:?}");
        }
        assert!(!lagged(&world).contains_key(&6), "earlier broadcasts were not meant for it");
    }
}

#[test]
fn members_learn_of_the_last_broadcast_of_one_that_was_cut_off() {
    let mut world = in_some_phase(1, 5);
    world.isolate(4);
    world.broadcast(4, "unheard");
    world.run(seconds(30));
    world.network.heal();
    world.run(seconds(90));
    let mut told = lagged(&world);
    told.remove(&4);
    assert_eq!(told, each(0..4, &[1]));
}

/// A paused origin answers the PINGs of a process that has been replaced since.
#[test]
fn a_new_process_ignores_the_tally_for_its_predecessor() {
    for seed in seeds(0..5) {
        let mut world = joined(seed, plain(), 3);
        world.broadcast(0, "before");
        world.run(seconds(1));
        world.pause(0, seconds(16));
        world.run(seconds(3));
        world.restart(2, &[1]);
        world.run(seconds(30));
        assert_eq!(lagged(&world), each([0], &[0]), "seed {seed}");
    }
}
