//! Clusters whose nodes have different settings: each node relies on what the other one has sent,
//! not on its own configuration.

use crate::steps::Steps;
use crate::support::{listing, millis, plain, seconds, seeds, started};
use seafoam_proto::{Config, Event, EventKind, NodeRank, NodeStatus, ValidityState};
use seafoam_sim::World;

const LIGHTHOUSES: usize = 3;
/// The node with other settings.
const ODD: usize = 7;

fn listed() -> Config {
    listing(0..LIGHTHOUSES)
}

/// Starts seven nodes with `usual` and one with `odd`, waits until they are at rest, and clears the
/// events.
fn mixed(seed: u64, usual: Config, odd: Config) -> World {
    let mut world = started(seed, usual, ODD);
    world.configure(odd);
    world.start(&[0]);
    world.run(seconds(60));
    assert!(world.is_whole(), "seed {seed}");
    world.seen.clear();
    world
}

fn is_valid(world: &World, node: usize) -> bool {
    world.engine(node).unwrap().is_valid()
}

fn times_invalid(world: &World) -> usize {
    let is_invalid = |event: &Event| match event {
        Event::Validity { validity } => validity.state == ValidityState::Invalid,
        _ => false,
    };
    world.seen.iter().filter(|seen| is_invalid(&seen.event)).count()
}

#[test]
fn a_node_stays_valid_whatever_its_probe_interval_is() {
    for (usual, odd) in [(5000_u32, 500_u32), (3000, 100), (500, 5000), (500, 60_000), (1000, 4000)]
    {
        let config = |millis| listed().heartbeat_millis(millis);
        let mut world = mixed(1, config(usual), config(odd));
        world.network.loss_permille = 50;
        world.run(seconds(200));
        assert!(is_valid(&world, ODD), "{usual} and {odd} ms");
        assert_eq!(times_invalid(&world), 0, "{usual} and {odd} ms");
    }
}

#[test]
fn a_slow_node_notices_a_cut_as_soon_as_the_others() {
    for seed in seeds(0..4) {
        let mut world = mixed(seed, listed(), listed().heartbeat_millis(10_000_u32));
        assert!(is_valid(&world, ODD), "seed {seed}");
        world.isolate(ODD);
        world.wait_until(millis(5800), |world| !is_valid(world, ODD));
    }
}

#[test]
fn lighthouses_can_slow_down_while_they_run() {
    let mut world = mixed(2, listed(), listed());
    let slow = listed()
        .heartbeat_millis(20_000_u32)
        .without_env()
        .multicast_enabled(false)
        .resolve()
        .unwrap();
    for node in 0..LIGHTHOUSES {
        world.command(node, |engine, now| engine.apply_settings(now, &slow));
    }
    world.run(seconds(200));
    assert_eq!(times_invalid(&world), 0);
}

#[test]
fn a_node_with_a_short_lease_remembers_a_leader_with_a_long_one() {
    let lease = |millis: u32| listed().leader_lease_millis(millis);
    let mut world = mixed(3, lease(30_000), lease(1000).leader_eligible(false));
    world.run(seconds(120));
    assert_eq!(world.leading().count(), 1);
    assert!(world.seen_of(EventKind::Leader).is_empty());
    assert!(world.table(ODD).any(|node| node.rank == NodeRank::Leader));
}

#[test]
fn a_dead_member_stays_forgotten_although_others_keep_it() {
    let mut world = mixed(4, plain(), plain().forget_dead_after_seconds(5_u32));
    world.crash(3);
    world.run(seconds(60));
    world.seen.clear();
    world.restart(4, &[ODD]); // exchanges tables with the others
    for _ in 0..120 {
        world.run(seconds(1));
        assert_eq!((world.status(3, ODD), world.status(3, 0)), (None, Some(NodeStatus::Dead)));
    }
}

#[test]
fn a_broadcast_reaches_a_node_that_could_not_send_it() {
    let mut world =
        mixed(5, plain().max_broadcast_bytes(1000_u32), plain().max_datagram_bytes(508_u32));
    for _ in 0..2 {
        world.broadcast(0, [7; 1000]);
    }
    world.run(seconds(5));
    assert_eq!(world.seen_of(EventKind::Broadcast).len(), 2 * ODD);
    assert_eq!(world.stats(ODD).unwrap().broadcasts_refused, 2);
}

#[test]
fn lighthouses_with_small_datagrams_take_part_in_a_change_of_a_long_list() {
    let name = |node: usize| format!("{}{node}", "n".repeat(120));
    let list = |count: usize| -> Vec<String> {
        (0..count).map(|node| format!("{}={}", name(node), World::address(node))).collect()
    };
    let mut world = World::new(6, plain().lighthouses(list(3)));
    world.give_disks();
    for node in 0..4 {
        let config = plain().lighthouses(list(3)).leader_eligible(node == 0);
        world.configure(config.max_datagram_bytes(if node == 0 { 1200_u32 } else { 508 }));
        world.start(&[]);
        world.start_as(node, &name(node), &[0]);
    }
    world.run(seconds(20));
    world.call(0, |engine, now| engine.change_lighthouses(now, &list(4)));
    world.run(seconds(20));
    assert!((0..4).all(|node| world.list_version(node) == Some(1)));
    assert_eq!(world.leading().count(), 1);
}

#[test]
fn the_lead_passes_only_to_a_waiting_application_that_the_voters_can_elect() {
    let mut world =
        mixed(7, listed(), listed().leader_lease_millis(4000_u32).leader_priority(200_u8));
    let (leader, term) = world.leading().next().unwrap();
    world.want_leadership(ODD);
    assert!(!world.run_until(seconds(40), |world| world.leads(leader) != Some(term)));
    assert!([leader, ODD].iter().all(|node| world.stats(*node).unwrap().election_ignored > 0));
    let other = (LIGHTHOUSES..ODD).find(|node| *node != leader).unwrap();
    world.want_leadership(other);
    world.wait_until(millis(1300), |world| world.leads(other).is_some());
}
