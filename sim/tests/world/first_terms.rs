//! The first terms of a new cluster.

use std::time::Duration;

use crate::steps::Steps;
use crate::support::{has_leader, listing, millis, seconds, seeds};
use seafoam_sim::World;

/// Starts lighthouses with empty disks one after the other, then two more nodes. Returns the time from the
/// start of the last lighthouse to the first leader.
fn begin(world: &mut World, lighthouses: usize, pause: impl Fn(u64) -> Duration) -> Duration {
    world.give_disks();
    for node in 0..lighthouses {
        world.run(if node == 0 { Duration::ZERO } else { pause(node as u64) });
        world.start(&[0]);
    }
    world.start_many(2);
    world.wait_until(seconds(12), has_leader)
}

/// A lighthouse that finishes its start after the first election learns the term from the others. It must
/// not force the leader into a new term.
#[test]
#[ignore = "long"]
fn the_first_leader_of_a_new_cluster_keeps_its_term() {
    for (lighthouses, longest_pause, loss) in [(3, 900, 0), (3, 6000, 0), (5, 900, 0), (3, 900, 50)]
    {
        let mut cancelled = Vec::new();
        let mut slowest = Duration::ZERO;
        for seed in 0..100 {
            let mut world = World::new(seed, listing(0..lighthouses));
            world.network.loss_permille = loss;
            let pause = |place: u64| millis((seed * 377 + place * 4111) % longest_pause);
            slowest = slowest.max(begin(&mut world, lighthouses, pause));
            world.run(seconds(10));
            world.assert_sound_leaders();
            if world.tenures().len() != 1 {
                cancelled.push((seed, world.tenures().to_vec()));
            }
        }
        println!(
            "{lighthouses} lighthouses within {longest_pause} ms each, {loss} of 1000 lost: {} of 100 first \
             tenures end early, the slowest leader came {slowest:?} after the last lighthouse",
            cancelled.len()
        );
        // Under packet loss, a second candidate can start a term at one lighthouse. The leader must
        // then take a higher term.
        let most = if loss == 0 { 0 } else { 3 };
        assert!(cancelled.len() <= most, "{cancelled:?}");
        assert!(slowest < millis(3500), "{slowest:?}");
    }
}

#[test]
fn a_lighthouse_that_lost_its_disk_does_not_end_the_term() {
    for seed in seeds(0..20) {
        let mut world = World::new(seed, listing(0..3));
        begin(&mut world, 3, millis);
        world.run(seconds(10));
        let leader = world.leader();
        let node = (0..3).find(|node| *node != leader).unwrap();
        world.crash(node);
        world.wipe_disk(node);
        world.restart(node, &[(node + 1) % 3]);
        world.run(seconds(20));
        assert!(world.has_term(node), "seed {seed}");
        world.assert_tenures(1);
        world.assert_sound_leaders();
    }
}

/// After a change of the list, each lighthouse asks for the highest known term, at different times.
#[test]
fn the_first_leader_after_a_change_of_the_list_keeps_its_term() {
    for seed in seeds(0..20) {
        let mut world = World::new(seed, listing(0..3));
        begin(&mut world, 3, millis);
        world.run(seconds(10));
        let leader = world.leader();
        world.relist(leader, &[0, 1, 2, 3]).unwrap();
        world.run(seconds(30));
        world.assert_tenures(2);
        world.assert_sound_leaders();
    }
}
