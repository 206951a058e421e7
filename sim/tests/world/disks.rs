//! Voters whose disks are full, or hang.

use seafoam_proto::unstable::VoteState;
use seafoam_sim::World;

use crate::steps::Steps;
use crate::support::{listing, millis, seconds, with_disks};

/// The nodes that have once asked for the voters' states, as those with an admin endpoint do.
const WATCHERS: [usize; 3] = [0, 2, 4];

/// Starts three voters and two other nodes.
fn watched() -> World {
    let mut world = with_disks(1, listing(0..3), 5);
    world.wait_for_leader(seconds(20));
    assert!(world.claim(4, "first", seconds(600), seconds(10)).unwrap());
    for node in WATCHERS {
        world.command(node, |engine, now| engine.survey_voters(now));
    }
    world.run(seconds(5));
    assert_states(&mut world, [VoteState::Ready; 3]);
    world
}

/// Checks what the watchers report, without another survey.
#[track_caller]
fn assert_states(world: &mut World, expected: [VoteState; 3]) {
    for node in WATCHERS {
        let report = world.command(node, |engine, now| engine.voter_report(now)).flatten().unwrap();
        let states: Vec<_> = report.voters.iter().map(|voter| voter.state).collect();
        assert_eq!(states, expected, "at node {node}");
        assert_eq!(report.obstacle.is_some(), expected[1] == VoteState::DiskError);
    }
}

#[test]
fn voters_with_full_disks_are_reported_until_they_can_write() {
    let mut world = watched();
    (0..2).for_each(|voter| world.fill_disk(voter, true));
    assert!(world.claim(4, "second", seconds(600), seconds(2)).is_err());
    assert_states(&mut world, [VoteState::DiskError, VoteState::DiskError, VoteState::Ready]);
    (0..2).for_each(|voter| world.fill_disk(voter, false));
    world.run(seconds(3));
    assert_states(&mut world, [VoteState::Ready; 3]);
}

#[test]
fn voters_are_reported_while_their_disks_are_too_slow_for_an_election() {
    let mut world = watched();
    world.slow_disks(millis(2990));
    world.resign(world.leader(), None, 1).unwrap().unwrap();
    world.run(seconds(4));
    assert_states(&mut world, [VoteState::Ready; 3]); // this could be a single stall
    world.run(seconds(10));
    for _ in 0..8 {
        world.run(seconds(1));
        assert_eq!(world.leading().next(), None);
        assert_states(&mut world, [VoteState::DiskError; 3]);
    }
    world.slow_disks(millis(10));
    world.run(seconds(20));
    assert_states(&mut world, [VoteState::Ready; 3]);
}

#[test]
fn voters_are_reported_while_a_write_of_the_claims_the_term_or_the_list_hangs() {
    let writes: [fn(&mut World); 3] = [
        |world| drop(world.claim(4, "second", seconds(600), seconds(1))),
        |world| world.resign(world.leader(), None, 1).unwrap().unwrap(),
        |world| world.relist(world.leader(), &[0, 1, 2, 3]).unwrap(),
    ];
    for write in writes {
        let mut world = watched();
        world.slow_disks(seconds(600));
        write(&mut world);
        world.run(seconds(6));
        assert_states(&mut world, [VoteState::DiskError; 3]);
    }
}

#[test]
fn idle_voters_notice_a_full_disk_and_its_repair_within_a_minute() {
    let mut world = watched();
    let tenures = world.tenures().len();
    for (is_full, state) in [(true, VoteState::DiskError), (false, VoteState::Ready)] {
        (0..2).for_each(|voter| world.fill_disk(voter, is_full));
        world.run(seconds(65));
        assert_states(&mut world, [state, state, VoteState::Ready]);
    }
    world.assert_tenures(tenures);
}

#[test]
fn idle_voters_notice_a_hanging_disk_and_grant_no_term_until_it_responds() {
    let mut world = watched();
    world.slow_disks(seconds(100));
    world.run(seconds(65));
    assert_states(&mut world, [VoteState::DiskError; 3]);
    // A later write would now overtake the one that hangs.
    world.slow_disks(millis(10));
    world.resign(world.leader(), None, 1).unwrap().unwrap();
    world.run(seconds(10));
    assert_eq!(world.leading().next(), None);
    world.wait_for_leader(seconds(100));
    world.assert_sound_leaders();
}
