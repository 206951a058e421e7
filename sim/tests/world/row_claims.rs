//! Claims that are rows need no read before their write.

use std::time::Duration;

use seafoam_sim::World;

use crate::arbiter::config;
use crate::steps::Steps;
use crate::support::{millis, seconds, started};

const REMEMBER: Duration = seconds(20);

/// Returns two nodes that have recently seen the store's clock.
fn start() -> World {
    let mut world = started(1, config().peers_enabled(false), 2);
    world.run(seconds(10));
    world.convert_store(true, 1000).unwrap();
    for node in 0..2 {
        assert!(wins(&mut world, node, &format!("first of {node}")));
    }
    world.run(seconds(1));
    world
}

fn wins(world: &mut World, node: usize, name: &str) -> bool {
    world.claim(node, name, REMEMBER, seconds(5)).unwrap()
}

/// Returns the result of a claim, and the number of requests until it is confirmed.
fn cost(world: &mut World, node: usize, name: &str) -> (bool, u64) {
    let before = world.store().row_requests;
    let has_won = wins(world, node, name);
    world.run(millis(100));
    (has_won, world.store().row_requests - before)
}

#[test]
fn a_winner_makes_two_requests_and_a_loser_one() {
    let mut world = start();
    assert_eq!(cost(&mut world, 0, "mail"), (true, 2));
    assert_eq!(cost(&mut world, 1, "mail"), (false, 1));
    world.run(REMEMBER);
    assert_eq!(cost(&mut world, 1, "mail"), (true, 3), "the expired row is not vacant yet");
    world.run(seconds(600));
    assert_eq!(cost(&mut world, 0, "mail"), (true, 3), "the sample of the clock is too old");
}

// Safety test: never retried.
#[test]
fn a_claim_lasts_its_time_although_the_clock_has_jumped_ahead_since_the_last_request() {
    for jump in [0, 2000, 15_000, 3_600_000] {
        let mut world = start();
        world.store().clock_step_millis = jump;
        assert!(wins(&mut world, 0, "mail"));
        world.run(REMEMBER - millis(200));
        assert!(!wins(&mut world, 1, "mail"), "{jump}");
        world.run(millis(500));
        assert!(wins(&mut world, 1, "mail"), "{jump}");
    }
}
