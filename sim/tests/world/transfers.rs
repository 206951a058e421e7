//! Transfers of the lead to a member that is slow or fails.
// Safety tests: never retried.

use seafoam_proto::{Config, Notice};
use seafoam_sim::World;

use crate::steps::Steps;
use crate::support::{millis, name_of, seconds};
use crate::task_calls::{one_machine, running, store};

/// Its application has asked for nothing, so it has not opened the store of its machine.
const IDLE: usize = 2;

/// Returns a cluster in which node 0 leads, and node 1 waits for the lead.
fn contested(config: Config) -> World {
    let mut world = running(config, 3);
    world.want_leadership(0);
    world.wait_until(seconds(10), |world| world.leads(0).is_some());
    world.want_leadership(1);
    world.run(seconds(1));
    world
}

fn begin_transfer(world: &mut World) {
    world.notices.clear();
    world.resign(0, Some(&name_of(IDLE)), 1).unwrap().unwrap();
}

/// Waits for the end of the transfer, and returns whether it has succeeded.
fn transfer_result(world: &mut World) -> bool {
    let result = |world: &World| {
        world.notices.iter().find_map(|(_, notice)| match notice {
            Notice::Resigned { done, .. } => Some(*done),
            _ => None,
        })
    };
    world.wait_until(seconds(4), |world| result(world).is_some());
    result(world).unwrap()
}

#[test]
fn no_candidate_takes_the_lead_from_a_slow_successor() {
    let pause: fn(&mut World) = |world| world.pause(IDLE, millis(2500));
    let slow_store: fn(&mut World) = |world| _ = world.store().distances.insert(IDLE, millis(700));
    for config in [one_machine(), store()] {
        for delay in [pause, slow_store] {
            let mut world = contested(config.clone());
            delay(&mut world);
            begin_transfer(&mut world);
            assert!(transfer_result(&mut world), "{:?}", world.tenures());
            assert_eq!(world.leader(), IDLE);
            world.assert_sound_leaders();
        }
    }
}

#[test]
fn a_successor_that_fails_delays_the_next_leader_by_the_timeout_and_not_by_the_lease() {
    let lose_store: fn(&mut World, usize) =
        |world, node| _ = world.store().unreachable_from.insert(node);
    for config in [one_machine(), store()] {
        for (fail, most) in [(lose_store, 4000), (World::vanish, 4000), (World::crash, 1000)] {
            let mut world = contested(config.clone().leader_lease_millis(15_000));
            world.pause(IDLE, millis(100));
            begin_transfer(&mut world);
            world.run(millis(50));
            fail(&mut world, IDLE);
            assert_ne!(world.wait_for_leader(millis(most)), IDLE);
            assert!(!transfer_result(&mut world));
            world.assert_sound_leaders();
        }
    }
}
