//! Clusters of several datacenters, in virtual time.

use std::collections::BTreeSet;

use crate::steps::Steps;
use crate::support::{
    deaths, has_leader, millis, name_of, names_of, plain, plain_or_encrypted, seconds, seeds,
    seeds_of_kinds, split, started,
};
use seafoam_proto::{Config, Event, EventKind, NodeStatus};
use seafoam_sim::{Delay, World, swarm_regions};

fn config(datacenter: u8) -> Config {
    plain().datacenter(datacenter)
}

/// Starts one datacenter for each entry of `sizes`, with that number of nodes. The first datacenter
/// has the number 1.
fn world_of(seed: u64, sizes: &[usize]) -> World {
    let mut world = World::new(seed, config(0));
    for (number, size) in (1..).zip(sizes) {
        world.configure(config(number));
        for _ in 0..*size {
            let node = world.start(&[0]);
            if number > 1 {
                world.network.move_far(node);
            }
        }
    }
    world.wait_until_whole(seconds(20));
    world.run(seconds(10));
    assert_eq!(deaths(&world), 0, "seed {seed}");
    world.seen.clear();
    world
}

/// Returns the datacenter events of one node: the number, whether the datacenter was lost, and how
/// many DEAD events came before.
fn told(world: &World, by: usize) -> Vec<(u8, bool, usize)> {
    let mut dead = 0;
    let mut told = Vec::new();
    for event in world.events_at(by) {
        match event {
            Event::Status { status: NodeStatus::Dead, .. } => dead += 1,
            Event::Datacenter { number, lost } => told.push((*number, *lost, dead)),
            _ => {}
        }
    }
    told
}

#[test]
fn a_single_datacenter_behaves_like_none() {
    let run = |datacenter| {
        let mut world = started(3, config(datacenter), 12);
        world.run(seconds(10));
        world.crash(4);
        world.run(seconds(10));
        let events = world.seen.iter().map(|seen| (seen.at, seen.by)).collect::<Vec<_>>();
        (world.datagrams, world.streams, events)
    };
    assert_eq!(run(7), run(255));
}

#[test]
fn traffic_between_datacenters_at_rest_does_not_grow_with_their_size() {
    let rest = |size| {
        let mut world = world_of(1, &[size, size]);
        world.run(seconds(20));
        let before = world.far_bytes;
        world.run(seconds(60));
        (world.far_bytes - before) as f64 / 60.0
    };
    let (small, large) = (rest(10), rest(60));
    println!("bytes a second across: {small:.0} of 2 x 10, {large:.0} of 2 x 60");
    assert!(small > 0.0 && large < small * 1.2, "{small} {large}");
}

#[test]
fn both_datacenters_report_a_death_within_three_seconds() {
    for seed in seeds(0..4) {
        let mut world = world_of(seed, &[20, 20]);
        for victim in [5, 25] {
            world.seen.clear();
            world.crash(victim);
            world.wait_until_dead(victim, seconds(3));
            assert!((0..40).all(|by| told(&world, by).is_empty()));
        }
    }
}

#[test]
fn an_isolated_datacenter_is_reported_once_and_before_its_members() {
    for seed in seeds(0..4) {
        let mut world = world_of(seed, &[20, 20]);
        let (left, right) = split(40, 20);
        world.network.partition(&left, &right);
        world.run(seconds(60));
        for by in 0..40 {
            let number = if by < 20 { 2 } else { 1 };
            assert_eq!(told(&world, by), [(number, true, 0)], "seed {seed}, node {by}");
            for of in 0..40 {
                let cut = (of < 20) != (by < 20);
                let status = if cut { NodeStatus::Dead } else { NodeStatus::Alive };
                assert_eq!(world.status(of, by), Some(status), "seed {seed}, {of} by {by}");
            }
        }
        // Each node reports each member of the other datacenter once, and no member of its own.
        assert_eq!(deaths(&world), 2 * 20 * 20, "seed {seed}");
        world.seen.clear();
        world.network.heal();
        let took = world.wait_until_whole(seconds(30));
        println!("seed {seed}: whole after {took:?}");
        world.run(seconds(10));
        assert_eq!(deaths(&world), 0, "seed {seed}");
        for by in 0..40 {
            let number = if by < 20 { 2 } else { 1 };
            assert_eq!(told(&world, by), [(number, false, 0)], "seed {seed}, node {by}");
        }
    }
}

#[test]
fn broadcasts_reach_all_members_over_a_slow_lossy_link() {
    let mut world = world_of(2, &[30, 30]);
    world.network.far_delay = Some(Delay::Uniform(millis(40), millis(45)));
    world.network.far_loss_permille = 50;
    world.run(seconds(20));
    assert_eq!(deaths(&world), 0);
    for trial in 0..20 {
        world.seen.clear();
        let origin = trial * 7 % 60;
        world.broadcast(origin, b"to all");
        world.run(seconds(4));
        let got: Vec<_> = world.seen_of(EventKind::Broadcast).iter().map(|seen| seen.by).collect();
        let distinct: BTreeSet<_> = got.iter().copied().collect();
        assert_eq!((got.len(), distinct.len()), (59, 59), "from {origin}");
        assert!(!distinct.contains(&origin));
    }
}

#[test]
fn a_datacenter_is_not_lost_if_all_its_bridges_fail_at_once() {
    for seed in seeds(0..3) {
        let mut world = world_of(seed, &[12, 12]);
        let number = 1;
        let mut names: Vec<_> = (12..24).collect();
        names.sort_by_key(|node| {
            let name = name_of(*node);
            std::cmp::Reverse(seafoam_proto::hash::bridge(number, &name))
        });
        for node in names.into_iter().take(3) {
            world.vanish(node);
        }
        world.run(seconds(30));
        for by in world.running().collect::<Vec<_>>() {
            assert_eq!(told(&world, by), [], "seed {seed}, node {by}");
        }
        assert!(world.is_whole(), "seed {seed}");
        assert_eq!(deaths(&world), 3 * 21, "seed {seed}: each survivor reports three deaths");
    }
}

#[test]
fn a_datacenter_is_lost_if_all_its_processes_die_and_back_after_their_restart() {
    for seed in seeds(0..3) {
        let mut world = world_of(seed, &[6, 6]);
        for node in 6..12 {
            world.crash(node);
        }
        world.run(seconds(20));
        for by in 0..6 {
            assert_eq!(told(&world, by), [(2, true, 0)], "seed {seed}, node {by}");
        }
        assert_eq!(deaths(&world), 36, "seed {seed}");
        world.seen.clear();
        world.configure(config(2));
        for node in 6..12 {
            world.restart(node, &[0]);
        }
        world.wait_until_whole(seconds(20));
        world.run(seconds(5));
        for by in 0..6 {
            assert_eq!(told(&world, by), [(2, false, 0)], "seed {seed}, node {by}");
        }
    }
}

/// A newcomer receives the reports of its datacenter about the others before it knows the members
/// of its own datacenter. It must not list the silent members as healthy forever.
#[test]
fn a_newcomer_does_not_keep_a_datacenter_that_fails_while_it_joins() {
    for seed in seeds(0..20) {
        let silent = || {
            let mut world = world_of(seed, &[3, 2]);
            world.vanish(3);
            world.vanish(4);
            world
        };
        let took = silent().wait_until(seconds(30), |world| !told(world, 0).is_empty());
        // Repeats the run. One of the three members crashes just before it would agree, and a
        // newcomer joins.
        let mut world = silent();
        world.run(took - millis(1000));
        world.crash(2);
        world.run(millis(900 + seed * 20));
        world.configure(config(1));
        let newcomer = world.start(&[0]);
        world.run(seconds(60));
        for by in [0, 1, newcomer] {
            let healthy = world.table(by).filter(|node| node.is_healthy()).count();
            assert_eq!(healthy, 3, "seed {seed}, node {by}");
        }
    }
}

/// The members of a datacenter judge each other. If they have removed a member from their lists,
/// the other datacenter must detect its death.
#[test]
fn another_datacenter_detects_the_death_of_a_member_that_its_own_removed() {
    for seed in seeds(0..5) {
        let mut world = world_of(seed, &[2, 3]);
        let name = name_of(2);
        remove(&mut world, 3..5, &name);
        world.crash(2);
        let all_know =
            |world: &World| (0..2).all(|by| world.status(2, by) == Some(NodeStatus::Dead));
        world.wait_until(seconds(60), all_know);
        assert!((0..2).all(|by| told(&world, by).is_empty()), "seed {seed}");
    }
}

/// The other members of its datacenter remove a member while it is suspected. Their datacenter is
/// large enough to judge alone, so the other datacenter waits for a verdict that never arrives.
#[test]
fn another_datacenter_detects_a_death_after_a_removal_during_the_suspicion() {
    for seed in seeds(0..5) {
        let mut world = world_of(seed, &[6, 6]);
        let (gone, name) = (11, name_of(11));
        world.crash(gone);
        let held = Some(NodeStatus::Suspected);
        let heard = |world: &World| (0..6).any(|by| world.status(gone, by) == held);
        world.wait_until(seconds(20), heard);
        remove(&mut world, 6..11, &name);
        world.run(seconds(60));
        let healthy = |by: &usize| world.status(gone, *by).is_some_and(NodeStatus::is_healthy);
        let left: Vec<_> = (0..11).filter(healthy).collect();
        assert!(left.is_empty(), "seed {seed}: still listed by {left:?}");
    }
}

/// The other members of its datacenter remove a member before it is suspected. The other datacenter
/// receives no update about its death, only tables that do not list it.
#[test]
fn another_datacenter_detects_a_death_after_a_removal_by_a_large_datacenter() {
    for seed in seeds(0..5) {
        let mut world = world_of(seed, &[6, 6]);
        let (gone, name) = (11, name_of(11));
        remove(&mut world, 6..11, &name);
        world.crash(gone);
        let all_know =
            |world: &World| (0..6).all(|by| world.status(gone, by) == Some(NodeStatus::Dead));
        world.wait_until(seconds(90), all_know);
        assert!((0..6).all(|by| told(&world, by).is_empty()), "seed {seed}");
    }
}

fn remove(world: &mut World, by: std::ops::Range<usize>, name: &str) {
    for node in by {
        world.call(node, |engine, now| engine.remove_node(now, name));
    }
}

#[test]
fn the_death_of_the_only_node_of_a_datacenter_is_reported_for_the_node() {
    for seed in seeds(0..5) {
        let mut world = world_of(seed, &[8, 1]);
        world.vanish(8);
        world.wait_until_dead(8, seconds(6));
        assert!((0..8).all(|by| told(&world, by).is_empty()), "seed {seed}");
    }
}

#[test]
fn datacenters_of_one_node_each_detect_deaths_and_forward_broadcasts() {
    let mut world = world_of(1, &[1; 12]);
    world.broadcast(3, b"to all");
    world.run(seconds(3));
    assert_eq!(world.seen_of(EventKind::Broadcast).len(), 11);
    world.seen.clear();
    world.crash(5);
    world.wait_until_dead(5, seconds(6));
    world.run(seconds(10));
    assert_eq!(deaths(&world), 11);
}

#[test]
fn a_third_datacenter_connects_two_partitioned_ones() {
    let mut world = world_of(4, &[6, 6, 6]);
    let (first, second) = split(12, 6);
    world.network.partition(&first, &second);
    world.run(seconds(60));
    assert_eq!(deaths(&world), 0);
    assert!(world.seen_of(EventKind::Datacenter).is_empty());
    world.seen.clear();
    world.broadcast(2, b"around");
    world.run(seconds(10));
    assert_eq!(world.seen_of(EventKind::Broadcast).len(), 17);
    world.seen.clear();
    world.crash(8);
    world.run(seconds(10));
    assert!(world.is_dead_everywhere(8));
}

#[test]
fn a_one_way_partition_is_reported_by_both_sides() {
    let mut world = world_of(6, &[10, 10]);
    for from in 0..10 {
        for to in 10..20 {
            world.network.cut_one_way(from, to);
        }
    }
    world.run(seconds(60));
    for by in 10..20 {
        assert_eq!(told(&world, by), [(1, true, 0)], "node {by}");
    }
    for by in 0..10 {
        assert_eq!(told(&world, by), [(2, true, 0)], "node {by}");
    }
    assert_eq!(deaths(&world), 200);
    world.network.heal();
    world.wait_until_whole(seconds(30));
}

/// Starts a datacenter for each entry of `sizes`. Its first node is a voter.
fn with_voters(seed: u64, config: Config, sizes: &[usize]) -> World {
    let firsts = (0..sizes.len()).map(|count| sizes[..count].iter().sum());
    let config = config.lighthouses(names_of(firsts));
    let mut world = World::new(seed, config.clone());
    for (number, size) in (1_u8..).zip(sizes) {
        world.configure(config.clone().datacenter(number));
        world.start_many(*size);
    }
    world.wait_until_whole(seconds(20));
    world.wait_for_leader(seconds(20));
    world.run(seconds(10 + seed * 3));
    world
}

fn valid(world: &World) -> Vec<usize> {
    world.running().filter(|node| world.engine(*node).unwrap().is_valid()).collect()
}

#[test]
fn a_datacenter_that_cannot_send_loses_its_quorum() {
    for seed in seeds_of_kinds(2, 0..4) {
        let mut world = with_voters(seed, plain_or_encrypted(seed), &[5, 5, 5]);
        for from in 0..5 {
            (5..15).for_each(|to| world.network.cut_one_way(from, to));
        }
        world.run(seconds(8));
        for _ in 0..30 {
            assert_eq!(valid(&world), (5..15).collect::<Vec<_>>(), "seed {seed}");
            assert!((0..15).all(|by| world.healthy(by) == if by < 5 { 5 } else { 10 }));
            world.run(seconds(1));
        }
    }
}

#[test]
fn a_datacenter_is_not_lost_if_most_of_its_members_fail_together() {
    for seed in seeds(0..4) {
        let mut world = world_of(seed, &[6, 30]);
        (6..31).for_each(|node| world.vanish(node));
        world.run(seconds(40));
        assert!((0..6).all(|by| told(&world, by).is_empty()), "seed {seed}");
    }
}

/// All members of the datacenter were reaped, and a seed finds them again. The datacenter must be
/// reported as back.
#[test]
fn a_reaped_datacenter_returns_through_the_seeds() {
    let mut world = World::new(5, config(0));
    for number in 1..3 {
        world.configure(config(number).forget_dead_after_seconds(60_u32));
        for _ in 0..5 {
            world.start(&[0]);
        }
    }
    world.wait_until_whole(seconds(20));
    let (left, right) = split(10, 5);
    world.network.partition(&left, &right);
    world.run(seconds(300));
    assert!((0..10).all(|by| world.table(by).count() == 5));
    world.network.heal();
    world.wait_until_whole(seconds(90));
    let told = told(&world, 1).into_iter().map(|(number, lost, _)| (number, lost));
    assert_eq!(told.collect::<Vec<_>>(), [(2, true), (2, false)]);
}

#[test]
fn a_leader_follows_as_soon_as_the_preferred_datacenter_is_lost() {
    for seed in seeds(0..3) {
        let mut world = with_voters(seed, plain().prefer_datacenters(vec![1_u8, 2]), &[60, 2, 1]);
        assert!(world.leader() < 60);
        (0..60).for_each(|node| world.vanish(node));
        let gap = world.wait_until(seconds(60), has_leader);
        println!("seed {seed}: no leader for {gap:?}");
        assert!(gap < millis(6200), "seed {seed}: {gap:?}");
    }
}

#[test]
fn each_promise_holds_while_random_regions_fail() {
    for seed in seeds(0..6) {
        let outcome = swarm_regions::run(seed);
        assert_eq!(outcome.violations, [""; 0], "seed {seed}: {}", outcome.drawn);
    }
}

#[test]
fn the_checks_of_regions_find_each_broken_promise() {
    let found: Vec<_> =
        (0..4).flat_map(|seed| swarm_regions::run_control(seed).violations).collect();
    for text in ["no leader", "validity", "healthy members", "know the leader"] {
        assert!(found.iter().any(|violation| violation.contains(text)), "{text}: {found:?}");
    }
}

/// The members of the leader's datacenter used up the datagrams for each announcement among themselves.
#[test]
fn a_datacenter_that_returns_learns_of_the_new_leader() {
    assert_eq!(swarm_regions::run(23).violations, [""; 0]);
}

/// All remaining voters are needed, and a round trip takes about as long as the next candidate waits.
#[test]
fn distant_candidates_do_not_block_each_other_for_a_lease() {
    for seed in [14, 28, 76] {
        assert_eq!(swarm_regions::run(seed).violations, [""; 0], "seed {seed}");
    }
}

/// Their checks are timed by an earlier renewal, and coincide with that of the first candidate.
#[test]
fn late_candidates_do_not_split_the_votes() {
    for seed in [45, 143] {
        assert_eq!(swarm_regions::run(seed).violations, [""; 0], "seed {seed}");
    }
}

#[test]
fn the_candidates_of_a_datacenter_that_cannot_receive_do_not_delay_the_others() {
    assert_eq!(swarm_regions::run(38).violations, [""; 0]);
}

/// The node has no announcement at all after its restart, and is alone in its datacenter.
#[test]
fn a_leader_that_restarts_far_away_learns_of_its_successor() {
    assert_eq!(swarm_regions::run(9102).violations, [""; 0]);
}

/// The nodes of two datacenters that elect a leader each. The first three of each are its voters.
const SIDES: [[usize; 4]; 2] = [[0, 1, 2, 3], [4, 5, 6, 7]];

fn with_two_leaders(seed: u64) -> World {
    let voters = (1..).zip(SIDES).flat_map(|(number, side)| {
        side.into_iter().take(3).map(move |node| format!("{}@{number}", name_of(node)))
    });
    let config = plain().lighthouses(voters.collect::<Vec<_>>()).leader_scope("datacenter");
    let mut world = World::new(seed, config.clone().datacenter(1_u8));
    world.give_disks();
    world.watch_election();
    for number in [1_u8, 2] {
        world.configure(config.clone().datacenter(number));
        world.start_many(4);
    }
    world.wait_until(seconds(20), |world| world.leading().count() == 2);
    world.run(seconds(10 + seed * 7));
    world
}

/// Returns the leader of a side, if all its running nodes know it.
fn leader_of(world: &World, side: &[usize]) -> Option<usize> {
    let (leader, term) = world.leading().find(|(node, _)| side.contains(node))?;
    let mut engines = side.iter().filter_map(|node| world.engine(*node));
    engines.all(|it| it.leader().is_some_and(|known| known.1 == term)).then_some(leader)
}

#[test]
fn datacenters_keep_and_replace_their_leaders_during_a_cut_but_decide_no_claims() {
    for seed in seeds(0..4) {
        let mut world = with_two_leaders(seed);
        let tenures = world.tenures().len();
        world.network.partition(&SIDES[0], &SIDES[1]);
        world.run(seconds(30));
        world.assert_tenures(tenures);
        assert_eq!(valid(&world), [0; 0]);
        for side in SIDES {
            assert!(world.claim(side[3], "once", seconds(600), seconds(5)).is_err());
            world.vanish(leader_of(&world, &side).unwrap());
            world.wait_until(seconds(6), |world| leader_of(world, &side).is_some());
        }
        world.network.heal();
        world.wait_until(seconds(30), |world| valid(world).len() == 6);
        world.assert_tenures(tenures + 2);
        world.assert_sound_leaders();
    }
}

#[test]
fn a_datacenter_without_most_of_its_voters_has_no_leader_until_they_return() {
    let mut world = with_two_leaders(1);
    world.network.partition(&[0, 1], &[2, 3, 4, 5, 6, 7]);
    world.run(seconds(20));
    assert_eq!(valid(&world), [2, 3, 4, 5, 6, 7]);
    assert!(leader_of(&world, &[0, 1]).is_some() && leader_of(&world, &[2, 3]).is_none());
    world.vanish(0);
    world.run(seconds(20));
    assert_eq!(world.leading().count(), 1);
    world.network.heal();
    world.wait_until(seconds(30), |world| leader_of(world, &SIDES[0]).is_some());
    world.assert_sound_leaders();
}
