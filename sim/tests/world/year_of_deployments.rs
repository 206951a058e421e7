//! A cluster that really lives through a year, in which each process is replaced every day.

use std::time::Duration;

use seafoam_proto::EventKind;
use seafoam_sim::World;

use crate::steps::Steps;
use crate::support::{has_leader, heard, listing, millis, seconds};
use crate::task_calls::{Call, leased};

const VOTERS: usize = 3;
const DAY: Duration = seconds(86_400);
/// The intervals are this many times the default, which divides the cost of a day. `age.rs` covers high counters.
const SLOWER: u32 = 10;

/// Restarts each voter, and replaces the one other member by a process with a new name.
fn deploy(world: &mut World, member: usize) -> usize {
    let successor = world.start(&[0, 1]);
    world.wait_until(seconds(60), World::is_counted);
    world.leave_and_exit(member, seconds(60));
    for voter in 0..VOTERS {
        world.leave_and_exit(voter, seconds(60));
        world.restart(voter, &[successor]);
        world.run(seconds(10) * SLOWER);
    }
    successor
}

#[allow(clippy::print_stdout)] // the figure for the measurements
fn live(days: u32) {
    let config =
        listing(0..VOTERS).heartbeat_millis(500 * SLOWER).leader_lease_millis(3000 * SLOWER);
    let mut world = World::new(1, config);
    world.give_disks();
    world.start_many(VOTERS + 1);
    let (mut member, mut token, mut longest) = (VOTERS, 0, Duration::ZERO);
    for day in 1..=days {
        let end = world.now + DAY;
        world.run(seconds(600));
        world.seen.clear();
        member = deploy(&mut world, member);

        world.broadcast(member, day.to_string());
        world.run(seconds(60));
        assert!((0..VOTERS).all(|voter| heard(&world, voter) == [day.to_string()]), "day {day}");
        assert!(world.seen_of(EventKind::Lagged).is_empty(), "day {day}");
        let next = Call::lock(&mut world, member, "migrate", leased()).run(&mut world).unwrap();
        assert!(next > Some(token), "day {day}");
        token = next.unwrap();

        let leader = world.leader();
        world.crash(leader);
        let gap = world.wait_until(seconds(600), has_leader);
        assert!(gap < millis(3300) * SLOWER, "day {day}: no leader for {gap:?}");
        longest = longest.max(gap);
        world.restart(leader, &[(leader + 1) % VOTERS]);

        world.run(end.since(world.now));
        assert_eq!(
            (world.healthy(0), world.table(0).count()),
            (VOTERS + 1, VOTERS + 1),
            "day {day}"
        );
    }
    println!("{days} days: no leader for at most {longest:?} after a crash");
    world.assert_sound_leaders();
}

#[test]
fn a_day_ends_as_it_began() {
    live(1);
}

#[test]
#[ignore = "long"]
fn the_last_day_of_a_year_is_like_the_first() {
    live(365);
}
