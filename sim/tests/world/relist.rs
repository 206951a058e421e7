//! Changes of the list of lighthouses in a running cluster: one lighthouse is added or removed,
//! with and without faults.

mod conflicts;
mod doubling;
mod names;
mod terms;

use std::time::Duration;

use crate::steps::Steps;
use crate::support::{listing, millis, name_of, names_of, seconds, seeds, started, with_disks};
use seafoam_proto::ErrorCode;
use seafoam_sim::{Cluster, Delay, Options, World};

/// Time limit for the next leader: the silence of the lighthouses, the lifetime of a record, and
/// five seconds.
const AGAIN: Duration = millis(2 * 3027 + 5000);

/// Starts `count` nodes with disks, of which the first three are lighthouses. Waits until the
/// lighthouses are seen and there is a leader, and returns it.
fn led(seed: u64, count: usize) -> (World, usize) {
    let mut world = with_disks(seed, listing(0..3), count);
    world.wait_for_leader(seconds(20));
    world.run(seconds(2));
    let leader = world.leader();
    (world, leader)
}

fn sound(world: &World, what: &str) {
    assert_eq!(world.leader_violations(), &[] as &[String], "{what}");
}

fn last_term(world: &World) -> u64 {
    world.tenures().last().unwrap().term
}

/// Waits for a leader with a term above `term`. Returns it, and the time without a leader.
fn next_leader(world: &mut World, term: u64, what: &str) -> (usize, Duration) {
    let begun = world.now;
    let later = |world: &World| world.leading().find(|(_, of)| *of > term);
    assert!(world.run_until(AGAIN, |world| later(world).is_some()), "{what}: no new leader");
    (later(world).unwrap().0, world.now.since(begun))
}

/// Lets the leader change the list. Returns the next leader, and the time without one.
fn change(world: &mut World, leader: usize, list: &[usize], what: &str) -> (usize, Duration) {
    let term = last_term(world);
    world.relist(leader, list).unwrap();
    next_leader(world, term, what)
}

#[test]
fn voters_keep_their_terms_if_the_leases_change_after_the_list() {
    for lease in [500, 2999, 7001] {
        let (mut world, leader) = led(1, 4);
        world.relist(leader, &[0, 1, 2, 3]).unwrap();
        world.run(seconds(8));
        let term = last_term(&world);
        world.configure(listing(0..3).leader_lease_millis(lease));
        (0..4).for_each(|node| world.restart(node, &[0]));
        next_leader(&mut world, term, &format!("{lease} ms"));
        sound(&world, "after the restart");
    }
}

fn all_have(world: &World, nodes: usize, version: u32) -> bool {
    (0..nodes).all(|node| world.list_version(node) == Some(version))
}

#[test]
fn a_leader_is_elected_after_a_lighthouse_is_added_or_removed() {
    let mut gaps = Vec::new();
    for seed in seeds(0..10) {
        let what = format!("seed {seed}");
        let (mut world, leader) = led(seed, 7);
        let (leader, gap) = change(&mut world, leader, &[0, 1, 2, 3], &what);
        gaps.push(gap);
        assert!(world.run_until(seconds(10), |world| all_have(world, 7, 1)), "{what}");
        world.run(seconds(4));
        let (_, gap) = change(&mut world, leader, &[1, 2, 3], &what);
        gaps.push(gap);
        assert!(world.run_until(seconds(10), |world| all_have(world, 7, 2)), "{what}");
        world.run(seconds(10));
        for node in 0..7 {
            let validity = world.engine(node).unwrap().validity();
            let names: Vec<_> = validity.seen.iter().map(ToString::to_string).collect();
            assert_eq!(names, names_of(1..4), "{what}: node {node}");
            let own = world.view(node, &name_of(0)).unwrap();
            assert!(!own.is_lighthouse, "{what}: node {node}");
        }
        sound(&world, &what);
    }
    gaps.sort();
    println!("leaderless: {:?} to {:?}", gaps.first().unwrap(), gaps.last().unwrap());
    assert!(gaps.last().unwrap() < &millis(4500), "{gaps:?}");
}

/// Once no votes are cast under the old list, only a reminder would announce the new list, seconds
/// later. A member that was away must get the list when it joins.
#[test]
fn a_member_that_was_away_gets_the_new_list_when_it_joins() {
    for seed in seeds(0..10) {
        let what = format!("seed {seed}");
        let mut world = with_disks(seed, listing(0..1), 4);
        world.run(seconds(10));
        world.crash(1);
        for list in [&[0, 2][..], &[2]] {
            world.run(seconds(10));
            let (leader, term) = world.leading().next().unwrap();
            world.relist(leader, list).unwrap();
            next_leader(&mut world, term, &what);
        }
        world.run(seconds(20));
        world.restart(1, &[0]);
        assert!(world.run_until(seconds(1), |world| all_have(world, 4, 2)), "{what}");
        sound(&world, &what);
    }
}

#[test]
fn an_invalid_list_is_rejected_and_changes_nothing() {
    let (mut world, leader) = led(1, 6);
    let other = (0..6).find(|node| *node != leader).unwrap();
    let code = |outcome: seafoam_proto::Result<()>| outcome.unwrap_err().code();
    assert_eq!(code(world.relist(other, &[0, 1, 2, 3])), ErrorCode::NotLeader);
    for list in [&[0, 1, 3][..], &[0, 1, 2, 3, 4], &[0], &[]] {
        assert_eq!(code(world.relist(leader, list)), ErrorCode::InvalidConfig, "{list:?}");
    }
    // Node 77 does not exist.
    assert_eq!(code(world.relist(leader, &[0, 1, 2, 77])), ErrorCode::InvalidConfig);
    world.relist(leader, &[2, 1, 0]).unwrap(); // the same one
    world.run(seconds(5));
    assert!(all_have(&world, 6, 0));
    assert_eq!(world.tenures().len(), 1);
    sound(&world, "refused");
}

#[test]
fn the_list_cannot_change_without_disks() {
    let mut world = started(3, listing(0..3), 5);
    world.wait_for_leader(seconds(20));
    world.run(seconds(2));
    let leader = world.leader();
    let error = world.relist(leader, &[0, 1, 2, 3]).unwrap_err();
    assert!(error.to_string().contains("has no state_dir"), "{error}");
    world.run(seconds(5));
    assert!(all_have(&world, 5, 0));
}

#[test]
fn a_change_is_rejected_until_all_lighthouses_have_the_previous_one() {
    for seed in seeds(0..4) {
        let what = format!("seed {seed}");
        let (mut world, leader) = led(seed, 7);
        let late = (0..3).find(|node| *node != leader).unwrap();
        world.isolate(late);
        let (leader, _) = change(&mut world, leader, &[0, 1, 2, 3], &what);
        world.run(seconds(5));
        let removed: Vec<_> = (0..4).filter(|node| *node != (late + 1) % 4).collect();
        let error = world.relist(leader, &removed).unwrap_err();
        assert_eq!(error.code(), ErrorCode::Busy, "{what}");
        assert!(error.to_string().contains(&name_of(late)), "{what}: {error}");
        world.network.heal();
        assert!(world.run_until(seconds(40), |world| all_have(world, 7, 1)), "{what}");
        world.run(seconds(10));
        let (leader, term) = world.leading().next().unwrap();
        world.relist(leader, &removed).unwrap();
        next_leader(&mut world, term, &what);
        sound(&world, &what);
    }
}

/// A lighthouse or the leader restarts at each point of the change, with the list that it was
/// configured with.
#[test]
fn a_restart_at_any_point_of_the_change_leaves_one_list() {
    for step in 0..24 {
        for victim in 0..4 {
            let what = format!("step {step}, victim {victim}");
            let (mut world, leader) = led(100 + step, 6);
            let term = last_term(&world);
            world.relist(leader, &[0, 1, 2, 3]).unwrap();
            world.run(millis(2 * step * step));
            let node = if victim == 3 { leader } else { victim };
            world.restart(node, &[(node + 1) % 6, (node + 2) % 6]);
            next_leader(&mut world, term, &what);
            let whole = |world: &World| all_have(world, 6, 0) || all_have(world, 6, 1);
            assert!(world.run_until(seconds(30), whole), "{what}");
            world.run(seconds(10));
            assert!(whole(&world), "{what}");
            assert_eq!(world.leading().count(), 1, "{what}");
            sound(&world, &what);
        }
    }
}

#[test]
fn the_list_on_disk_survives_a_restart_of_all_nodes() {
    let (mut world, leader) = led(5, 6);
    change(&mut world, leader, &[0, 1, 2, 3], "added");
    world.wait_until(seconds(10), |world| all_have(world, 6, 1));
    let term = last_term(&world);
    for node in 0..6 {
        world.crash(node);
    }
    world.run(seconds(5));
    for node in 0..6 {
        world.restart(node, &[(node + 1) % 6]);
    }
    next_leader(&mut world, term, "restarted");
    assert!(all_have(&world, 6, 1), "a node fell back to the configured list");
    sound(&world, "restarted");
}

#[test]
fn a_dead_lighthouse_can_be_replaced() {
    for seed in seeds(0..4) {
        let what = format!("seed {seed}");
        let (mut world, leader) = led(seed, 7);
        let dead = (0..3).find(|node| *node != leader).unwrap();
        world.crash(dead);
        world.run(seconds(10));
        let (leader, term) = world.leading().next().unwrap();
        let left: Vec<_> = (0..3).filter(|node| *node != dead).collect();
        world.relist(leader, &left).unwrap();
        let (leader, _) = next_leader(&mut world, term, &what);
        world.run(seconds(4));
        change(&mut world, leader, &[left[0], left[1], 3], &what);
        // The lighthouse restarts with its old list, and learns that it has been removed.
        world.restart(dead, &[left[0]]);
        assert!(world.run_until(seconds(20), |world| all_have(world, 7, 2)), "{what}");
        sound(&world, &what);
    }
}

/// A lighthouse sends a vote only after it is on disk. Nothing else waits for the disk.
#[test]
fn slow_disks_delay_only_votes_during_a_change_of_the_list() {
    let (mut world, leader) = led(3, 5);
    world.relist(leader, &[0, 1, 2, 3]).unwrap();
    let over = |world: &World| (0..5).any(|node| world.list_version(node) == Some(1));
    world.wait_until(seconds(5), over);
    world.slow_disks(seconds(8));
    world.run(seconds(20));
    assert!(world.is_whole());
    world.slow_disks(millis(5));
    world.wait_for_leader(seconds(30));
    sound(&world, "slow disks");
}

/// A lighthouse keeps the high ballot of an earlier leader, and refuses those of the next one. The leader
/// does not notice, because the other lighthouses answer first.
#[test]
fn a_distant_lighthouse_that_refuses_the_leader_does_not_block_a_change() {
    for seed in seeds(0..4) {
        let what = format!("seed {seed}");
        let (mut world, leader) = led(seed, 4);
        let term = last_term(&world);
        world.network.far_delay = Some(Delay::Uniform(millis(20), millis(30)));
        world.network.move_far(3);
        world.relist(leader, &[0, 1, 2, 3]).unwrap();
        next_leader(&mut world, term, &what);
        world.run(seconds(60));
        world.network.partition(&[3], &[0, 1, 2]);
        (0..3).for_each(|node| world.restart(node, &[0, 1, 2]));
        world.run(seconds(8));
        world.network.heal();
        world.run(seconds(15));
        let leader = world.leader();
        assert_eq!(world.relist(leader, &[0, 1, 2]), Ok(()), "{what}");
        assert!(world.run_until(seconds(10), |world| all_have(world, 4, 2)), "{what}");
        sound(&world, &what);
    }
}

#[test]
fn lost_lighthouses_can_be_removed_after_an_earlier_change() {
    for seed in seeds(0..4) {
        let what = format!("seed {seed}");
        let (mut world, mut leader) = led(seed, 5);
        for list in [&[0, 1, 2, 3][..], &[0, 1, 2, 3, 4]] {
            (leader, _) = change(&mut world, leader, list, &what);
            world.run(seconds(4));
        }
        let (lost, mut list) = ([leader, (leader + 1) % 5], vec![0, 1, 2, 3, 4]);
        lost.into_iter().for_each(|node| world.vanish(node));
        for node in lost {
            world.run(seconds(15));
            let (leader, term) = world.leading().next().unwrap();
            list.retain(|listed| *listed != node);
            assert_eq!(world.relist(leader, &list), Ok(()), "{what}");
            next_leader(&mut world, term, &what);
        }
        // They return with a list that is two versions old.
        lost.into_iter().for_each(|node| world.restart(node, &list));
        assert!(world.run_until(seconds(20), |world| all_have(world, 5, 4)), "{what}");
        sound(&world, &what);
    }
}

#[test]
fn a_change_is_rejected_until_the_lighthouses_have_copied_the_claims() {
    let mut cluster = Cluster::start(Options::new(4).seed(1).lighthouses(3).disks()).unwrap();
    cluster.advance(seconds(10));
    for batch in 0..20 {
        for number in 0..100 {
            cluster.claim("n0", &format!("task {batch} {number}")).unwrap();
        }
        cluster.advance(millis(200));
    }
    // Without connections, the copy needs many round trips and outlasts the election.
    cluster.set_loss(0, 1000).unwrap();
    cluster.set_delay(millis(50), millis(50)).unwrap();
    let change = |cluster: &mut Cluster, first: usize| {
        let list: Vec<_> = (first..4).map(|it| format!("n{it}={}", World::address(it))).collect();
        let leader = cluster.leader().unwrap().to_owned();
        cluster.set(&leader, "lighthouses", &list.join(","))
    };
    change(&mut cluster, 0).unwrap();
    cluster.advance(seconds(8));
    let error = change(&mut cluster, 1).unwrap_err();
    assert_eq!(error.code(), ErrorCode::Busy);
    assert!(error.message().contains("have not copied the claims"), "{error}");
    cluster.advance(seconds(12));
    change(&mut cluster, 1).unwrap();
}
