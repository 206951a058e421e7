//! Nodes on a copy of the store, or with another key, beside a running cluster.

use std::ops::Range;

use seafoam_proto::{Config, NodeStatus, Time};
use seafoam_sim::World;

use crate::arbiter::{
    JOB, LEASE, config, leader, leave, running, start, term_of_job, time_until, trouble, worker,
};
use crate::steps::Steps;
use crate::support::{millis, seconds, seeds, seeds_of_kinds};

const OTHER_STORE: Option<&str> = Some("A node uses another store");
const OTHER_KEYS: Option<&str> = Some("Another cluster uses the same arbiter");

/// Returns the holder of the job among these nodes, and its token.
fn job_in(world: &World, mut nodes: Range<usize>) -> Option<(usize, u64)> {
    nodes.find_map(|node| Some((node, term_of_job(world, node, JOB)?)))
}

fn keyed(digit: &str) -> Config {
    config().cluster_name("shop").keys(digit.repeat(64))
}

/// Starts three nodes with one key, and then node 3 with this configuration.
fn production_and(seed: u64, stray: Config) -> World {
    let mut world = World::new(seed, keyed("1"));
    for _ in 0..3 {
        start(&mut world);
    }
    time_until(&mut world, |world| world.is_whole() && worker(world).is_some());
    world.run(seconds(2) + millis(seed * 137));
    world.configure(stray);
    start(&mut world);
    world
}

#[test]
fn nodes_on_a_copy_never_become_members_and_both_sides_report_them() {
    for (seed, seeds) in [(0, &[][..]), (1, &[]), (2, &[0]), (3, &[1, 2])] {
        let mut world = running(seed, 3);
        let job = job_in(&world, 0..3);
        // Both nodes must read the copied addresses before one of them replaces the record.
        world.network.delay = seafoam_sim::Delay::Uniform(millis(1), millis(2));
        world.store().copy_for(&[3, 4]);
        world.start(seeds);
        start(&mut world);
        world.run(LEASE * 4);
        assert_eq!(job_in(&world, 0..3), job, "seed {seed}");
        assert!(job_in(&world, 3..5).is_some());
        for node in 0..5 {
            assert_eq!(world.table(node).count(), if node < 3 { 3 } else { 2 }, "seed {seed}");
            assert_eq!(trouble(&world, node), OTHER_STORE, "seed {seed}, node {node}");
        }
        (3..5).for_each(|node| world.crash(node));
        world.run(LEASE * 4);
        assert!((0..3).all(|node| trouble(&world, node).is_none()));
    }
}

#[test]
fn a_node_of_another_store_at_the_address_of_a_crashed_member_stays_outside() {
    for seed in seeds(0..4) {
        let mut world = running(seed, 4);
        world.crash(3);
        world.store().copy_for(&[3]);
        world.restart(3, &[]);
        world.run(LEASE * 6);
        assert_eq!(world.table(3).count(), 1, "seed {seed}");
        assert!((0..3).all(|node| world.status(3, node) != Some(NodeStatus::Alive)), "seed {seed}");
        assert!(job_in(&world, 0..3).is_some());
    }
}

#[test]
fn a_member_that_leads_by_another_store_is_not_followed() {
    for seed in seeds(0..4) {
        let mut world = running(seed, 5);
        let (old, job) = (leader(&world).unwrap(), job_in(&world, 0..5));
        world.store().copy_for(&[5]);
        // It joins by a seed before it can know its store.
        world.store().unreachable_from.insert(5);
        world.start(&[0]);
        time_until(&mut world, World::is_whole);
        world.store().unreachable_from.clear();
        world.run(LEASE * 8);
        assert!(world.leads(old).is_some() && world.leads(5).is_some(), "seed {seed}");
        assert_eq!(job_in(&world, 0..5), job, "seed {seed}");
        // Nobody passes its announcements on, so only their direct receivers can report it.
        assert!((0..5).any(|node| trouble(&world, node) == OTHER_STORE), "seed {seed}");
        assert_eq!(trouble(&world, 5), OTHER_STORE, "seed {seed}");
    }
}

#[test]
fn a_failover_is_never_mistaken_for_a_copy() {
    for seed in seeds_of_kinds(4, 0..12) {
        let mut world = running(seed, 6);
        world.store().down_until = world.now + seconds(seed % 4 * 2);
        world.store().fail_over(seed as usize % 3, true);
        world.run(seconds(seed / 2));
        start(&mut world);
        let is_reported = |world: &World| (0..7).any(|node| trouble(world, node) == OTHER_STORE);
        assert!(!world.run_until(LEASE * 4, is_reported), "seed {seed}");
        assert!(world.is_whole() && worker(&world).is_some(), "seed {seed}");
        assert!((0..7).all(|node| world.engine(node).unwrap().is_valid()), "seed {seed}");
        world.assert_sound_leaders();
    }
}

#[test]
fn a_new_leader_does_not_send_all_members_to_the_store() {
    for count in [5, 50] {
        let mut world = running(1, count);
        world.store().fail_over(0, true);
        world.run(LEASE * 3);
        let (old, before) = (leader(&world).unwrap(), world.store().requests);
        leave(&mut world, old);
        world.run(seconds(2));
        // These include the requests for the job's lock.
        let requests = world.store().requests - before;
        assert!(requests <= 20 && worker(&world).is_some(), "{count} nodes: {requests}");
    }
}

#[test]
fn a_node_with_another_key_is_reported_and_never_leads_after_a_restart_of_the_store() {
    for seed in seeds(0..8) {
        let mut world = production_and(seed, keyed("2"));
        let job = job_in(&world, 0..3);
        world.run(LEASE * 4);
        assert_eq!(job_in(&world, 0..3), job, "seed {seed}");
        let ends = [leader(&world).unwrap(), 3];
        let is_quiet = |world: &World| ends.map(|node| trouble(world, node)) != [OTHER_KEYS; 2];
        assert!(!world.run_until(LEASE * 8, is_quiet), "seed {seed}");
        world.store().down_until = Time::NEVER;
        world.run(seconds(6));
        world.store().fail_over(0, true);
        world.store().down_until = Time::ZERO;
        let took = time_until(&mut world, |world| job_in(world, 0..3).is_some());
        assert!(took < LEASE + seconds(2), "seed {seed}: {took:?}");
        assert!(world.tenures().iter().all(|tenure| tenure.node != 3), "seed {seed}");
    }
}

#[test]
fn a_cluster_gets_its_record_back_from_a_node_with_another_key() {
    for (seed, pause) in [(0, 3), (1, 20), (2, 900)] {
        let mut world = production_and(seed, keyed("2"));
        world.run(LEASE);
        (0..3).for_each(|node| leave(&mut world, node));
        world.run(seconds(pause));
        world.configure(keyed("1"));
        start(&mut world);
        start(&mut world);
        let took = time_until(&mut world, |world| job_in(world, 4..6).is_some());
        assert!(took < LEASE * 2, "seed {seed}: {took:?}");
        let job = job_in(&world, 4..6);
        world.run(LEASE * 4);
        assert_eq!(job_in(&world, 4..6), job, "seed {seed}");
    }
}

#[test]
fn the_key_can_change_in_one_step_and_the_old_one_loses_its_precedence() {
    let mut world = production_and(1, keyed("2"));
    start(&mut world);
    start(&mut world);
    for node in 0..3 {
        world.run(LEASE);
        leave(&mut world, node);
    }
    let took = time_until(&mut world, |world| job_in(world, 3..6).is_some());
    assert!(took < LEASE * 2, "{took:?}");
    world.run(LEASE * 2);
    assert!((3..6).all(|node| world.healthy(node) == 3 && trouble(&world, node).is_none()));
    let job = job_in(&world, 3..6);
    world.configure(keyed("1"));
    start(&mut world);
    world.run(LEASE * 4);
    assert_eq!(job_in(&world, 3..6), job);
}

#[test]
fn after_a_change_of_the_key_a_single_host_still_precedes_a_third_key() {
    let mut world = production_and(1, keyed("2"));
    (0..3).for_each(|node| leave(&mut world, node));
    time_until(&mut world, |world| leader(world) == Some(3));
    world.configure(keyed("3"));
    start(&mut world);
    world.store().unreachable_from.insert(3);
    time_until(&mut world, |world| leader(world) == Some(4));
    world.store().unreachable_from.clear();
    time_until(&mut world, |world| worker(world) == Some(3));
    assert!(!world.run_until(LEASE * 8, |world| worker(world) != Some(3)));
}

#[test]
fn another_key_wins_no_claim_until_the_cluster_is_gone() {
    let claim = |world: &mut World| {
        world.command(3, |engine, now| engine.claim(now, "a", (seconds(60), LEASE * 3), 1));
        world.run(LEASE * 4);
        world.claimed.pop().unwrap().1
    };
    for is_eligible in [true, false] {
        let mut world = production_and(1, keyed("2").leader_eligible(is_eligible));
        let error = claim(&mut world).unwrap_err();
        assert!(error.message().contains("uses the arbiter with other keys"), "{error}");
        (0..3).for_each(|node| world.vanish(node));
        world.run(LEASE);
        assert!(claim(&mut world).unwrap());
    }
}
