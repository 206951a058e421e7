//! The copies and round trips that a call of a map costs. This is a program of its own, because it replaces
//! the allocator.
#![allow(clippy::unwrap_used)]

use std::time::Duration;

use seafoam_proto::Config;
use seafoam_proto::api::map::MapOptions;
use seafoam_proto::unstable::{MapCall, MapId, MapOperation, MapReply};
use seafoam_sim::{Delay, World};

/// Far more than all other allocations during a call.
const VALUE_BYTES: usize = 1_000_000;
/// With an even seed, the simulated connections copy no frames.
const SEED: u64 = 2;
const TIMEOUT: Duration = Duration::from_secs(60);

fn complete(world: &mut World, node: usize, map: MapId, call: MapCall<'_>) -> MapReply {
    world.command(node, |engine, now| engine.map_call(now, map, 1, call)).unwrap().unwrap();
    loop {
        world.run(Duration::from_millis(1));
        if let Some((.., result)) = world.map_results.pop() {
            return result.unwrap();
        }
    }
}

/// Returns up to three nodes and their map. Node 0 is the primary, and the others are its backups.
fn with_copies(count: usize) -> (World, MapId) {
    let config = Config::new().insecure(true).listen_ip("10.0.0.0").arbiter("custom");
    let mut world = World::new(SEED, config);
    world.give_user_directories();
    world.start_many(count);
    world.run(Duration::from_secs(20));
    let open = |node| {
        let options = MapOptions::default();
        let opened = world.command(node, |engine, now| engine.open_map(now, "pages", options, 0));
        let map = opened.unwrap().unwrap();
        complete(&mut world, node, map, MapCall::Ready { timeout: TIMEOUT });
        map
    };
    let map = (0..count).map(open).collect::<Vec<_>>()[0];
    world.run(Duration::from_secs(2));
    let infos = world.command(0, |engine, now| engine.map_infos(now)).unwrap();
    assert_eq!(infos[0].copies.len(), count);
    (world, map)
}

#[test]
fn a_value_is_copied_only_to_send_or_keep_it() {
    let (mut world, map) = with_copies(3);
    let value = vec![7; VALUE_BYTES];
    let mut copies = |node, operation| {
        let call = MapCall::Operate { key: "page", operation, timeout: TIMEOUT };
        let used = allocation_counter::measure(|| _ = complete(&mut world, node, map, call));
        used.bytes_total / VALUE_BYTES as u64
    };
    for node in [0, 1] {
        // The open call, a frame to the primary and to each backup, and the row of each copy.
        let set = MapOperation::Set { value: &value, ttl: None, if_version: None };
        assert_eq!(copies(node, set), 7, "set in node {node}");
    }
    // The frame of the response, and the caller's entry.
    assert_eq!(copies(0, MapOperation::Get), 2, "get in the primary");
    // The value is not sent to a member that has it.
    assert_eq!(copies(1, MapOperation::Get), 1, "get in a backup");
}

#[test]
fn a_read_waits_for_no_acknowledgement_of_its_own_caller() {
    const ONE_WAY: Duration = Duration::from_millis(5);
    let (mut world, map) = with_copies(2);
    world.network.delay = Delay::Uniform(ONE_WAY, ONE_WAY);
    let mut round_trips = |operation| {
        let (call, began) =
            (MapCall::Operate { key: "page", operation, timeout: TIMEOUT }, world.now);
        complete(&mut world, 1, map, call);
        world.now.since(began).as_millis() / (2 * ONE_WAY).as_millis()
    };
    let set = MapOperation::Set { value: b"1", ttl: None, if_version: None };
    // A read beside a heartbeat waits for that round.
    let reads = (0..10).map(|_| round_trips(MapOperation::Get)).min();
    assert_eq!((reads, round_trips(set)), (Some(1), 2));
}
