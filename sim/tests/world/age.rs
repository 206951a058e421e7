//! Old clusters: high counters, and many dead members.

use std::time::Duration;

use seafoam_proto::{Config, Time};
use seafoam_sim::{Age, World};

use crate::steps::Steps;
use crate::support::{listing, millis, seconds};

fn aged(seed: u64, config: Config, age: Age, count: usize) -> World {
    let mut world = World::new(seed, config);
    world.set_age(age);
    world.give_disks();
    world.start_many(count);
    world.wait_until_whole(seconds(10));
    world
}

/// Returns the ballot counter of the lease that a voter has granted.
fn ballot_counter(world: &mut World, voter: usize) -> u32 {
    let view = world.command(voter, |engine, now| engine.election_view(now)).flatten().unwrap();
    view.voter.unwrap().record.unwrap().ballot.counter
}

/// Ends the leader's process, and returns the time without a leader.
fn replace_leader(world: &mut World, leaves: bool) -> Duration {
    let old = world.leader();
    if leaves {
        world.leave(old);
        world.wait_until(seconds(1), |world| world.leads(old).is_none());
    } else {
        world.crash(old);
    }
    let gap = world.wait_until(seconds(600), |world| world.leading().any(|(node, _)| node != old));
    world.restart(old, &[(old + 1) % 3]);
    gap
}

#[test]
fn a_failover_takes_as_long_after_ten_years_as_on_the_first_day() {
    for days in [0, 30, 3650] {
        for (leaves, most) in [(false, millis(3300)), (true, millis(200))] {
            let mut world = aged(days.into(), listing(0..3), Age::of_days(days), 5);
            let gaps = [(); 4].map(|()| {
                world.run(seconds(20));
                let voter = (world.leader() + 1) % 3;
                assert!(ballot_counter(&mut world, voter) > days * 86_400);
                replace_leader(&mut world, leaves)
            });
            println!("{days} days, leaves: {leaves}, no leader for {gaps:?}");
            assert!(gaps.iter().all(|gap| *gap < most), "{days} days: {gaps:?}");
            world.assert_sound_leaders();
        }
    }
}

/// The rare probes and the long lease only make the year cheaper.
#[test]
#[ignore = "long"]
fn a_cluster_lives_through_a_year_of_daily_deployments() {
    let config = listing(0..3).heartbeat_millis(20_000_u32).leader_lease_millis(120_000_u32);
    let mut world = aged(1, config, Age::default(), 5);
    for day in 1..=365 {
        world.run((Time::ZERO + seconds(day * 86_400)).since(world.now));
        assert!(world.is_counted(), "day {day}");
        let gap = replace_leader(&mut world, true);
        assert!(gap < seconds(1), "day {day}: no leader for {gap:?}");
        // One voter restarts. A worker is killed, and its replacement has a new name.
        world.run(seconds(600));
        world.restart(day as usize % 3, &[(day as usize + 1) % 3]);
        world.crash(world.nodes() - 2);
        world.start(&[0, 1, 2]);
        world.seen.clear();
        world.notices.clear();
    }
    world.run(seconds(3600));
    assert!(world.is_counted());
    assert!(ballot_counter(&mut world, 0) > 700_000, "the counter has outlived each process");
    world.assert_sound_leaders();
}
