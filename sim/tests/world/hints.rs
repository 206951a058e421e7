//! TCP probes of silent members, in virtual time: dead processes are reported early, and paused
//! ones are not reported.

use crate::steps::Steps;
use crate::support::{deaths, in_some_phase, millis, seeds_of_kinds};
use seafoam_sim::World;

#[test]
fn a_killed_process_is_declared_dead_by_all_within_two_seconds() {
    for (count, runs) in [(2, 40), (3, 40), (5, 40), (30, 20)] {
        for seed in seeds_of_kinds(2, 0..runs) {
            let mut world = in_some_phase(seed, count);
            world.crash(count - 1);
            world.wait_until_dead(count - 1, millis(2000));
            assert_eq!(deaths(&world), count - 1, "seed {seed}, {count} nodes");
        }
    }
}

#[test]
fn a_process_paused_for_up_to_eight_seconds_is_not_declared_dead() {
    for (count, seeds) in [(3, 20), (20, 10)] {
        for seed in 0..seeds {
            let mut world = in_some_phase(seed, count);
            world.pause(1, millis(1000 + seed * 7000 / (seeds - 1)));
            world.run(millis(20_000));
            assert_eq!(deaths(&world), 0, "seed {seed}, {count} nodes");
            assert!(world.is_whole(), "seed {seed}, {count} nodes");
        }
    }
}

#[test]
fn a_hung_process_is_declared_dead_after_the_suspicion_timeout_and_rejoins() {
    for seed in seeds_of_kinds(2, 0..5) {
        let mut world = in_some_phase(seed, 10);
        world.pause(4, millis(30_000));
        let spared = world.run_until(millis(9_500), |world| deaths(world) > 0);
        assert!(!spared, "seed {seed}: declared dead too early");
        world.wait_until_dead(4, millis(6000));
        assert!(world.run_until(millis(30_000), World::is_whole), "seed {seed}: did not rejoin");
    }
}

#[test]
fn a_briefly_isolated_host_is_not_declared_dead() {
    for seed in seeds_of_kinds(2, 0..20) {
        let mut world = in_some_phase(seed, 20);
        world.isolate(19);
        world.run(millis(1400));
        world.network.heal();
        world.run(millis(10_000));
        assert_eq!(deaths(&world), 0, "seed {seed}");
        assert!(world.is_whole(), "seed {seed}");
    }
}

#[test]
fn a_vanished_host_is_declared_dead_by_all_within_three_seconds() {
    for seed in seeds_of_kinds(2, 0..20) {
        let mut world = in_some_phase(seed, 20);
        world.vanish(19);
        world.wait_until_dead(19, millis(3000));
    }
}
