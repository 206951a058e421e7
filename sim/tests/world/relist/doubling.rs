//! Voters with empty disks that could decide without those that store the terms and claims.

use seafoam_proto::Config;
use seafoam_sim::World;

use super::{last_term, next_leader, sound};
use crate::steps::Steps;
use crate::support::{listing, seconds, with_disks};

/// Returns whether the node wins, or `None` if nobody decides.
fn claim(world: &mut World, node: usize, name: &str) -> Option<bool> {
    let times = (seconds(3600), seconds(10));
    world.call(node, |engine, now| engine.claim(now, name, times, 1));
    world.run(seconds(11));
    let (_, result) = std::mem::take(&mut world.claimed).into_iter().next().unwrap();
    result.ok()
}

fn settled(config: Config, nodes: usize) -> World {
    let mut world = with_disks(1, config, nodes);
    world.run(seconds(10));
    world
}

#[test]
fn terms_and_claims_survive_a_list_that_doubles() {
    for (before, after) in [(1, 3), (1, 5), (2, 4), (2, 5), (3, 7)] {
        for overlap in [5, 0] {
            let what = &format!("{before} to {after} voters, {overlap} s together");
            let world = &mut settled(listing(0..before), before);
            assert_eq!(claim(world, 0, "old"), Some(true));
            let term = last_term(world);
            world.configure(listing(0..after));
            (before..after).for_each(|_| _ = world.start(&[0, before]));
            world.run(seconds(overlap));
            (0..before).for_each(|node| world.crash(node));
            world.run(seconds(10));
            assert_ne!(claim(world, before, "old"), Some(true), "{what}");
            assert_eq!(world.leading().next(), None, "{what}");
            (0..before).for_each(|node| world.restart(node, &[before]));
            next_leader(world, term, what);
            assert_eq!(claim(world, before, "old"), Some(false), "{what}");
            assert_eq!(claim(world, before, "new"), Some(true), "{what}");
            sound(world, what);
        }
    }
}

#[test]
fn new_voters_wait_for_the_lease_of_the_earlier_list() {
    let world = &mut settled(listing(0..1).leader_eligible(false), 3);
    world.configure(listing(0..1));
    let leader = world.start(&[0]);
    next_leader(world, 0, "one voter");
    world.network.partition(&[1, 2], &[0, leader]);
    world.configure(listing(0..3));
    world.restart(1, &[2]);
    world.restart(2, &[1]);
    world.run(seconds(10));
    let term = world.leads(leader).unwrap();
    world.network.heal();
    world.network.partition(&[leader], &[0, 1, 2]);
    world.restart(0, &[1]);
    next_leader(world, term, "three voters");
    sound(world, "three voters");
}

#[test]
fn a_voter_that_lost_its_disk_waits_for_the_one_that_has_the_claim() {
    let world = &mut settled(listing(0..3), 3);
    world.crash(2);
    assert_eq!(claim(world, 0, "job"), Some(true), "the first claim needs only a majority");
    world.crash(0);
    world.crash(1);
    world.wipe_disk(1);
    world.restart(1, &[2]);
    world.restart(2, &[1]);
    assert_eq!(claim(world, 2, "job"), None);
    world.restart(0, &[1]);
    assert_eq!(claim(world, 2, "job"), Some(false));
}
