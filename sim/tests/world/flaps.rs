//! Flap damping: a host loses most of the packets that it sends, or receives nothing for a while.

use seafoam_proto::{Event, NodeStatus};
use seafoam_sim::World;

use crate::steps::Steps;
use crate::support::{name_of, plain, seconds, seeds, started};

const NODES: usize = 40;
const GRAY: usize = NODES - 1;

fn cluster(seed: u64) -> World {
    let mut world = started(seed, plain(), NODES);
    world.wait_until_whole(seconds(30));
    world.run(seconds(10));
    world.seen.clear();
    world
}

/// Returns the names of the nodes that were reported with the status `wanted`, without the reports
/// of the faulty host itself.
fn told(world: &World, wanted: NodeStatus) -> Vec<String> {
    let others = world.seen.iter().filter(|seen| seen.by != GRAY);
    let of = |event: &Event| match event {
        Event::Status { node, status, .. } if *status == wanted => Some(node.name.to_string()),
        _ => None,
    };
    others.filter_map(|seen| of(&seen.event)).collect()
}

#[test]
fn a_host_with_heavy_outbound_loss_causes_little_traffic() {
    for seed in seeds(0..3) {
        let mut world = cluster(seed);
        let minute = |world: &mut World| {
            let before = world.datagrams;
            world.run(seconds(60));
            world.datagrams - before
        };
        let rest = minute(&mut world);
        world.network.spoil(GRAY, 800, 0);
        world.run(seconds(20));
        world.seen.clear();
        let busy = minute(&mut world);
        assert!(busy < rest * 5, "seed {seed}: {rest} datagrams in a minute at rest, then {busy}");
        assert!(told(&world, NodeStatus::Dead).is_empty(), "seed {seed}");
        // One suspicion causes one event at each of the other members.
        let suspicions = told(&world, NodeStatus::Suspected).len() / (NODES - 1);
        assert!(suspicions < 60, "seed {seed}: suspected {suspicions} times in a minute");
    }
}

#[test]
fn a_flapping_host_that_dies_is_declared_dead() {
    for seed in seeds(0..3) {
        let mut world = cluster(seed);
        world.network.spoil(GRAY, 800, 0);
        world.run(seconds(60));
        world.vanish(GRAY);
        world.wait_until_dead(GRAY, seconds(20));
    }
}

/// The flip-flop fault of Rapid: the host receives nothing for 20 seconds and everything for the
/// next 20 seconds, repeatedly.
#[test]
fn each_outage_causes_one_dead_event_at_each_other_member() {
    for seed in seeds(0..3) {
        let mut world = cluster(seed);
        for _ in 0..3 {
            world.network.spoil(GRAY, 0, 1000);
            world.run(seconds(20));
            world.network.spoil(GRAY, 0, 0);
            world.run(seconds(20));
        }
        let dead = told(&world, NodeStatus::Dead);
        let gray = name_of(GRAY);
        assert!(dead.iter().all(|name| *name == gray), "seed {seed}: {dead:?}");
        assert_eq!(dead.len(), 3 * (NODES - 1), "seed {seed}");
        assert!(world.is_whole(), "seed {seed}");
    }
}
