//! How long claims and undecided attempts last, and what callers that vanish leave behind.

use std::time::Duration;

use seafoam_proto::limits::{self, CLAIM_ATTEMPT, CLAIM_FOREVER, CLAIM_SETTLEMENT};
use seafoam_proto::unstable::Finding;
use seafoam_proto::{ErrorCode, Result};
use seafoam_sim::{Delay, World};

use crate::steps::Steps;
use crate::support::{millis, seconds};
use crate::task_calls::{finding, kubernetes, one_machine, postgres, running, voters};

const NAME: &str = "import";
/// Two nodes that do not vote.
const CALLERS: [usize; 2] = [3, 4];

/// Returns five nodes with each kind of decider.
fn worlds() -> [(&'static str, World); 5] {
    let mut rows = running(postgres(), 5);
    rows.convert_store(true, 1000).unwrap();
    rows.run(seconds(10));
    [
        ("voters", running(voters(), 5)),
        ("records", running(postgres(), 5)),
        ("rows", rows),
        ("kubernetes", running(kubernetes(), 5)),
        ("machine", running(one_machine(), 5)),
    ]
}

fn begin_claim(world: &mut World, node: usize) {
    world.call(node, |engine, now| engine.claim(now, NAME, (CLAIM_FOREVER, seconds(30)), 1));
}

fn claim(world: &mut World, node: usize) -> Result<bool> {
    world.claim(node, NAME, CLAIM_FOREVER, seconds(30))
}

/// Returns for how long the name is stored.
fn look_up(world: &mut World, releases: bool) -> Option<Duration> {
    world.call(0, |engine, now| engine.inspect_claim(now, NAME, releases, 2));
    let Ok(Finding::Claim(remaining)) = finding(world) else { panic!("the lookup has failed") };
    remaining
}

#[test]
fn a_claim_lasts_forever_until_it_is_released() {
    for (decider, world) in &mut worlds() {
        assert_eq!(claim(world, CALLERS[0]), Ok(true), "{decider}");
        assert_eq!(claim(world, CALLERS[1]), Ok(false), "{decider}");
        world.run(seconds(1));
        assert!(look_up(world, true).is_some_and(limits::is_forever), "{decider}");
        assert_eq!(claim(world, CALLERS[1]), Ok(true), "{decider}");
    }
}

#[test]
fn a_win_lasts_forever_even_if_its_confirmation_is_lost() {
    for config in [voters, postgres] {
        let mut wins = 0;
        // The requests of the caller are lost from this time on. Each takes 50 ms.
        for cut_at in (25..600).step_by(50) {
            let world = &mut running(config(), 5);
            world.network.delay = Delay::Uniform(millis(50), millis(50));
            begin_claim(world, CALLERS[0]);
            world.run(millis(cut_at));
            let was_open = world.claimed.is_empty();
            (0..3).for_each(|voter| world.network.cut_one_way(CALLERS[0], voter));
            world.store().unreachable_from.insert(CALLERS[0]);
            world.run_until(millis(100), |world| !world.claimed.is_empty());
            world.crash(CALLERS[0]);
            if world.claimed.pop().is_some_and(|(_, result)| result == Ok(true)) {
                wins += usize::from(was_open);
                assert!(look_up(world, false).is_some_and(limits::is_forever), "{cut_at} ms");
            }
        }
        assert!(wins > 0);
    }
}

#[test]
fn a_claim_that_lasts_forever_survives_restarts_and_conversions() {
    let [(_, voters), (_, records), ..] = &mut worlds();
    assert_eq!(claim(voters, CALLERS[0]), Ok(true));
    voters.run(seconds(1));
    (0..3).for_each(|voter| voters.crash(voter));
    (0..3).for_each(|voter| voters.restart(voter, &[0, 1, 2]));
    voters.run(seconds(10));
    assert!(look_up(voters, false).is_some_and(limits::is_forever));

    assert_eq!(claim(records, CALLERS[0]), Ok(true));
    for to_rows in [true, false] {
        records.convert_store(to_rows, 1000).unwrap();
        records.run(seconds(10));
        assert!(look_up(records, false).is_some_and(limits::is_forever));
    }
}

#[test]
fn the_attempt_of_a_caller_that_crashes_expires() {
    let [(_, voters), (_, records), ..] = &mut worlds();
    begin_claim(voters, CALLERS[0]);
    // The read takes 100 ms, and the write arrives 50 ms later.
    records.store().distances.insert(CALLERS[0], millis(100));
    begin_claim(records, CALLERS[0]);
    records.run(millis(170));
    for world in [voters, records] {
        world.crash(CALLERS[0]);
        world.run(seconds(2));
        let remaining = look_up(world, false).unwrap();
        assert!((CLAIM_ATTEMPT - seconds(10)..CLAIM_ATTEMPT).contains(&remaining), "{remaining:?}");
    }
}

/// Lets the host of a caller vanish when it has asked all voters.
fn with_vanished_caller() -> World {
    let mut world = running(voters(), 5);
    begin_claim(&mut world, CALLERS[0]);
    world.vanish(CALLERS[0]);
    world.run(seconds(20));
    world
}

#[test]
fn calls_fail_quickly_with_the_remedy_until_a_vanished_caller_counts_as_the_winner() {
    let world = &mut with_vanished_caller();
    let began = world.now;
    let error = claim(world, CALLERS[1]).unwrap_err();
    assert!(world.now.since(began) < seconds(3));
    assert_eq!(error.code(), ErrorCode::Timeout);
    assert!(error.message().contains("seafoam claims NAME --release"), "{error}");
    world.run(CLAIM_SETTLEMENT - seconds(30));
    assert!(claim(world, CALLERS[1]).is_err());
    world.run(seconds(30));
    assert_eq!(claim(world, CALLERS[1]), Ok(false));
}

#[test]
fn an_operator_frees_the_name_of_a_vanished_caller() {
    let world = &mut with_vanished_caller();
    assert!(look_up(world, true).is_some());
    assert_eq!(claim(world, CALLERS[1]), Ok(true));
}

#[test]
fn a_caller_that_vanishes_behind_a_partition_leaves_no_vote() {
    for cut_for in [Duration::ZERO, seconds(20)] {
        let world = &mut running(voters(), 5);
        world.network.partition(&[0, CALLERS[0]], &[1, 2, CALLERS[1]]);
        world.run(cut_for);
        begin_claim(world, CALLERS[0]);
        world.run(seconds(20));
        world.vanish(CALLERS[0]);
        world.network.heal();
        // The next call needs the vote of the voter that the caller has reached.
        world.crash(1);
        world.run(seconds(20));
        assert_eq!(claim(world, CALLERS[1]), Ok(true), "{cut_for:?}");
    }
}
