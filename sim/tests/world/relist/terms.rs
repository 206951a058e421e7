//! Terms rise when all voters lose their memory.

use super::sound;
use crate::steps::Steps;
use crate::support::{listing, millis, name_of, seconds, started};
use seafoam_sim::World;

fn restart_all(world: &mut World, what: &str) {
    let tenures = world.tenures().len();
    (0..world.nodes()).for_each(|node| world.crash(node));
    (0..world.nodes()).for_each(|node| world.restart(node, &[0]));
    assert!(world.run_until(seconds(20), |world| world.tenures().len() > tenures), "{what}");
    sound(world, what);
}

#[test]
fn short_tenures_do_not_overtake_the_wall_clock() {
    let mut world = started(1, listing(0..3).leader_lease_millis(1000_u32), 8);
    // Each leader passes the lead on as soon as it has it.
    for _ in 0..200 {
        world.wait_for_leader(seconds(10));
        let (leader, term) = world.leading().next().unwrap();
        assert!(term / 16 <= world.wall_millis() + 1, "{term} at {}", world.wall_millis());
        let next = name_of((leader + 1) % 8);
        world.resign(leader, Some(&next), 1).unwrap().unwrap();
        world.run(millis(1));
    }
    restart_all(&mut world, "short tenures");
}

#[test]
fn terms_follow_the_wall_clock_and_not_a_fast_hardware_clock() {
    let mut world = World::new(1, listing(0..1));
    world.start(&[]);
    world.set_clock(0, seconds(130), 0);
    let wall_millis = world.wall_millis();
    world.command(0, |engine, now| engine.set_wall_clock(now, wall_millis * 1000));
    world.wait_for_leader(seconds(20));
    restart_all(&mut world, "drift");
}
