//! The two sides of a cut merge: neither makes members of the other suspect each other.

use std::time::Duration;

use crate::steps::Steps;
use crate::support::{millis, plain_or_encrypted, seconds, seeds_of_kinds, split, status_events};
use seafoam_proto::{DATACENTER_NONE, NodeStatus};
use seafoam_sim::World;

const MEMBERS: u8 = 30;

/// Starts the members, cuts the first `away` off for a while, and heals the network.
fn healed(seed: u64, datacenter_of: fn(u8) -> u8, away: usize, cut: Duration) -> World {
    let mut world = World::new(seed, plain_or_encrypted(seed));
    for node in 0..MEMBERS {
        world.configure(plain_or_encrypted(seed).datacenter(datacenter_of(node)));
        world.start(&[0]);
    }
    world.wait_until_whole(seconds(10));
    world.run(seconds(10));
    let (few, others) = split(world.nodes(), away);
    world.network.partition(&few, &others);
    world.run(cut);
    world.seen.clear();
    world.network.heal();
    world
}

/// Asserts that no member reports one of its own side as suspected or dead. The cuts end while the
/// sides still gossip suspicions and deaths.
fn assert_nobody_is_accused(datacenter_of: fn(u8) -> u8) {
    for away in [1, 3, 10, 15] {
        for (seed, cut) in [(0, 5), (1, 5), (0, 12), (1, 25)] {
            let mut world = healed(seed, datacenter_of, away, seconds(cut));
            world.wait_until_whole(seconds(2));
            world.run(seconds(10));
            for of in 0..world.nodes() {
                let reports = [NodeStatus::Suspected, NodeStatus::Dead];
                let mut by = reports.map(|status| status_events(&world, of, status)).concat();
                by.retain(|by| (*by < away) == (of < away));
                assert!(by.is_empty(), "seed {seed}, {away} for {cut} s: {by:?} report {of}");
            }
        }
    }
}

#[test]
fn a_side_of_any_size_accuses_nobody() {
    assert_nobody_is_accused(|_| DATACENTER_NONE);
}

#[test]
fn a_side_with_members_of_two_datacenters_accuses_nobody() {
    assert_nobody_is_accused(|node| 1 + node % 2);
}

#[test]
fn a_side_that_has_lost_another_datacenter_accuses_nobody() {
    assert_nobody_is_accused(|node| 1 + node / 15);
}

#[test]
fn a_real_death_is_found_in_time_while_the_sides_merge() {
    for seed in seeds_of_kinds(2, 0..4) {
        for (crashes, limit) in [(true, 1500), (false, 3000)] {
            let mut world = healed(seed, |_| DATACENTER_NONE, 15, seconds(12));
            world.wait_until_whole(seconds(2));
            if crashes {
                world.crash(20);
            } else {
                world.vanish(20);
            }
            world.wait_until(millis(limit), |world| world.is_dead_everywhere(20));
        }
    }
}
