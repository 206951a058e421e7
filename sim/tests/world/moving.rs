//! Hosts whose address changes while their processes run.

use std::time::Duration;

use crate::steps::Steps;
use crate::support::{deaths, plain_or_encrypted, seconds, seeds_of_kinds, whole};
use seafoam_proto::NodeStatus;
use seafoam_sim::World;

const MOVED: usize = 3;

/// Returns true if all nodes list the moved node as ALIVE at its new address.
fn all_follow(world: &World) -> bool {
    let (name, address) = (World::address(MOVED), world.current_address(MOVED));
    let follows = |by| {
        let node = world.view(by, &name.to_string());
        node.is_some_and(|node| {
            node.status == NodeStatus::Alive && *node.address == address.to_string()
        })
    };
    world.running().all(follows)
}

#[test]
fn a_node_that_detects_its_new_address_at_once_is_never_declared_dead() {
    for seed in seeds_of_kinds(2, 0..20) {
        let mut world = whole(seed, plain_or_encrypted(seed), 10);
        for turn in 0..3 {
            world.move_host(MOVED, Duration::ZERO);
            assert!(world.run_until(seconds(2), all_follow), "seed {seed}, turn {turn}");
            world.run(seconds(20));
            assert!(all_follow(&world), "seed {seed}, turn {turn}: back at an old address");
        }
        assert_eq!(deaths(&world), 0, "seed {seed}");
    }
}

#[test]
fn a_node_that_detects_its_new_address_late_is_soon_alive_again() {
    for seed in seeds_of_kinds(2, 0..20) {
        let mut world = whole(seed, plain_or_encrypted(seed), 10);
        world.move_host(MOVED, seconds(30));
        world.run(seconds(30));
        // An encrypted packet identifies its sender at any address, so the node learns that it is
        // suspected and refutes it.
        assert_eq!(deaths(&world) > 0, seed.is_multiple_of(2), "seed {seed}");
        world.wait_until(seconds(5), all_follow);
        world.seen.clear();
        world.run(seconds(20));
        assert_eq!((all_follow(&world), deaths(&world)), (true, 0), "seed {seed}");
    }
}
