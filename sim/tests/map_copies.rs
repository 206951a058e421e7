//! How often the engines copy a long value of a map. This is a program of its own, because it replaces
//! the allocator.
#![allow(clippy::unwrap_used)]

use std::time::Duration;

use seafoam_proto::Config;
use seafoam_proto::api::map::MapOptions;
use seafoam_proto::unstable::{MapCall, MapId, MapOperation, MapReply};
use seafoam_sim::World;

/// Far more than all other allocations during a call.
const VALUE_BYTES: usize = 1_000_000;
/// With an even seed, the simulated connections copy no frames.
const SEED: u64 = 2;
const TIMEOUT: Duration = Duration::from_secs(60);

fn complete(world: &mut World, node: usize, map: MapId, call: MapCall<'_>) -> MapReply {
    world.command(node, |engine, now| engine.map_call(now, map, 1, call)).unwrap().unwrap();
    loop {
        world.run(Duration::from_millis(50));
        if let Some((_, result)) =
            world.command(node, |engine, _| engine.poll_map_result()).unwrap()
        {
            return result.unwrap();
        }
    }
}

/// Returns three nodes and their map. Node 0 is the primary, and the others are its backups.
fn three_copies() -> (World, MapId) {
    let config = Config::new().insecure(true).listen_ip("10.0.0.0").arbiter("custom");
    let mut world = World::new(SEED, config);
    world.give_user_directories();
    world.start_many(3);
    world.run(Duration::from_secs(20));
    let [map, ..] = [0, 1, 2].map(|node| {
        let options = MapOptions::default();
        let opened = world.command(node, |engine, now| engine.open_map(now, "pages", options, 0));
        let map = opened.unwrap().unwrap();
        complete(&mut world, node, map, MapCall::Ready { timeout: TIMEOUT });
        map
    });
    world.run(Duration::from_secs(2));
    let infos = world.command(0, |engine, now| engine.map_infos(now)).unwrap();
    assert_eq!(infos[0].copies.len(), 3);
    (world, map)
}

#[test]
fn a_value_is_copied_only_to_send_or_keep_it() {
    let (mut world, map) = three_copies();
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
        // The frame of the response, and the caller's entry.
        assert_eq!(copies(node, MapOperation::Get), 2, "get in node {node}");
    }
}
