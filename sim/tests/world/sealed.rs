//! Encrypted clusters in virtual time: they work like unencrypted ones, and replayed or forged
//! packets have no effect.

use crate::steps::Steps;
use crate::support::{
    assert_crash_is_reported, assert_repeats, deaths, heard, joined, millis, name_of, plain,
    restart_unnoticed, seconds, seeds, started, total, traffic, whole,
};
use seafoam_proto::secure::{Key, KeyId, KeyList, Seeded};
use seafoam_proto::{Config, Goal, NodeStatus};
use seafoam_sim::{Delay, World};

fn key(seed: u64) -> Key {
    Key::generate(&mut Seeded::new(seed)).unwrap()
}

fn sealed(keys: &[Key]) -> Config {
    Config::new().listen_ip("10.0.0.0").keys(KeyList(keys.to_vec()))
}

fn cluster(seed: u64, count: usize) -> World {
    whole(seed, sealed(&[key(1)]), count)
}

#[test]
fn an_encrypted_cluster_forms_within_two_seconds() {
    for count in [2, 3, 6, 20, 100] {
        let mut whole_after = Vec::new();
        for config in [plain(), sealed(&[key(1)])] {
            let mut world = started(7, config, count);
            world.wait_until_whole(seconds(2));
            whole_after.push(world.now.millis());
            world.run(seconds(60));
            assert_eq!(deaths(&world), 0);
        }
        println!("{count} nodes, milliseconds to join, plain and sealed: {whole_after:?}");
    }
}

#[test]
fn a_crash_is_reported_by_all_within_three_seconds() {
    for (count, runs) in [(2, 10), (3, 10), (20, 5), (100, 1)] {
        for seed in seeds(0..runs) {
            assert_crash_is_reported(cluster(seed, count));
        }
    }
}

#[test]
fn packet_loss_causes_no_false_deaths() {
    for (loss, minutes) in [(50, 3), (200, 5)] {
        let mut world = cluster(11, 20);
        world.network.loss_permille = loss;
        world.network.duplicate_permille = 100;
        world.run(seconds(minutes * 60));
        assert_eq!(deaths(&world), 0, "{loss} of 1000 lost");
    }
}

#[test]
fn the_same_seed_gives_the_same_world() {
    assert_repeats(&sealed(&[key(1)]));
}

#[test]
fn encryption_adds_bytes_but_no_datagrams_at_rest() {
    let rate = |config: Config| {
        let mut world = joined(15, config, 20);
        world.run(seconds(30));
        traffic(&mut world)
    };
    let (open, shut) = (rate(plain()), rate(sealed(&[key(1)])));
    let with_headers = shut.1 + 28.0 * shut.0;
    println!("per node and second: {open:?} plain, {shut:?} sealed, {with_headers} with IPv4, UDP");
    assert!(shut.0 < open.0 * 1.01, "{open:?} {shut:?}");
    assert!(with_headers < 300.0, "{with_headers}");
}

type Belief = (String, NodeStatus, u64, u32);

/// Returns the member table of every node, without times.
fn beliefs(world: &World) -> Vec<(usize, Vec<Belief>)> {
    let count = world.running().count();
    let of = |by: usize| {
        let node = |of: usize| {
            let node = world.view(by, &name_of(of)).unwrap();
            (node.name.to_string(), node.status, node.generation, node.incarnation)
        };
        (by, (0..count).map(node).collect())
    };
    (0..count).map(of).collect()
}

#[test]
fn replayed_packets_change_nothing_and_get_only_short_answers() {
    let mut world = World::new(21, sealed(&[key(1)]));
    world.record();
    world.start_many(6);
    world.wait_until_whole(seconds(10));
    world.run(seconds(20));
    let captured = world.recorded().to_vec();
    let (before, stats) = (beliefs(&world), world.stats(2).unwrap());
    world.seen.clear();
    // Replays each packet to its receiver, to another node, and to its receiver from an unknown
    // address.
    let bytes: usize = captured.iter().map(|(.., bytes)| bytes.len()).sum();
    let (sent, began) = (world.bytes, world.now);
    for (from, to, bytes) in &captured {
        for (from, to) in [(*from, *to), (*from, (*to + 1) % 6), (40, *to)] {
            world.inject(from, to, bytes.clone());
        }
    }
    world.run(seconds(1));
    let answered = world.bytes - sent;
    assert!(
        answered < bytes as u64 / 4 + 6000,
        "{answered} bytes in answer to three replays of {bytes}"
    );
    world.run(seconds(20));
    assert_eq!(deaths(&world), 0);
    assert!(world.seen.is_empty(), "{:?}", world.seen);
    assert_eq!(beliefs(&world), before);
    let after = world.stats(2).unwrap();
    assert!(after.dropped_replayed > stats.dropped_replayed + 50, "{after:?}");
    assert!(after.dropped_unknown_session > 0, "{after:?}");
    assert_eq!((after.sessions, after.members), (stats.sessions, stats.members));
    assert!(world.now > began);
}

#[test]
fn replayed_packets_of_an_earlier_instance_are_ignored() {
    let mut world = World::new(22, sealed(&[key(1)]));
    world.record();
    world.start_many(4);
    world.wait_until_whole(seconds(10));
    world.leave(1);
    world.run(seconds(2));
    let captured = world.recorded().to_vec();
    world.crash(1);
    world.crash(2);
    world.restart(1, &[0]);
    world.restart(2, &[0]);
    world.wait_until_whole(seconds(5));
    world.run(seconds(5));
    world.seen.clear();
    for (from, to, bytes) in &captured {
        world.inject(*from, *to, bytes.clone());
    }
    world.run(seconds(20));
    assert!(world.seen.is_empty(), "{:?}", world.seen);
    assert!(world.is_whole());
}

#[test]
fn forged_packets_are_dropped_counted_and_never_answered() {
    let mut world = cluster(23, 4);
    let mut random = Seeded::new(5);
    let sent = world.datagrams;
    let mut source = |length: usize| {
        let mut bytes = vec![0; length];
        assert!(seafoam_proto::secure::Entropy::fill(&mut random, &mut bytes));
        bytes
    };
    let tag = seafoam_proto::hash::cluster_tag("seafoam").to_le_bytes();
    let id = key(1).id().0.to_le_bytes();
    let count = 3000;
    for round in 0..count {
        let mut bytes = source(round % 400);
        let head = match round % 4 {
            0 => [&[1][..], &id, &tag].concat(),
            1 => [&[0x81][..], &id].concat(),
            2 => [&[1, 0, 0][..], &tag].concat(),
            _ => Vec::new(),
        };
        for (place, byte) in bytes.iter_mut().zip(head) {
            *place = byte;
        }
        // From the address of a member, and from an unknown address.
        world.inject(if round % 2 == 0 { 1 } else { 50 }, 0, bytes);
    }
    world.run(millis(100));
    assert!(world.datagrams - sent < 10, "{} answers", world.datagrams - sent);
    let stats = world.stats(0).unwrap();
    let dropped = stats.dropped_forged
        + stats.dropped_malformed
        + stats.dropped_version
        + stats.dropped_unsealed
        + stats.dropped_sealed
        + stats.dropped_foreign_cluster
        + stats.dropped_replayed
        + stats.dropped_unknown_session;
    assert!(dropped >= count as u64, "{stats:?}");
    world.run(seconds(20));
    assert!(world.is_whole() && deaths(&world) == 0);
}

#[test]
fn nodes_with_another_key_or_cluster_are_rejected_and_counted_separately() {
    let mut world = cluster(24, 3);
    world.configure(sealed(&[key(2)]));
    let wrong = world.start(&[0]);
    world.configure(sealed(&[key(1)]).cluster_name("another"));
    let foreign = world.start(&[0]);
    world.configure(plain());
    let open = world.start(&[0]);
    for node in [wrong, foreign, open] {
        let to = World::address(0);
        world.call(node, |engine, now| engine.ping(now, to, 1, seconds(1)));
    }
    world.run(seconds(5));
    let stats = world.stats(0).unwrap();
    assert!(stats.dropped_sealed > 0, "{stats:?}");
    assert!(stats.dropped_foreign_cluster > 0, "{stats:?}");
    assert!(stats.dropped_unsealed > 0, "{stats:?}");
    for node in [wrong, foreign, open] {
        assert_eq!(world.healthy(node), 1);
    }
    assert_eq!(world.healthy(0), 3);
}

#[test]
fn a_restart_is_detected_at_once() {
    for seed in seeds(0..5) {
        let mut world = cluster(seed, 6);
        restart_unnoticed(&mut world);
        world.wait_until_whole(seconds(1));
        // A broadcast right after the restart reaches the new instance.
        world.seen.clear();
        world.broadcast(5, b"tide");
        world.wait_until(seconds(1), |world| heard(world, 2) == ["tide"]);
        world.run(seconds(10));
        assert_eq!(deaths(&world), 0, "seed {seed}");
    }
}

fn install_second_key(world: &mut World, nodes: std::ops::Range<usize>) {
    for node in nodes {
        world.call(node, |engine, _| engine.install_key(key(2)));
    }
}

fn key_in_use(world: &World, node: usize) -> KeyId {
    world.engine(node).unwrap().ring().first().unwrap().id()
}

#[test]
fn a_key_rotation_under_packet_loss_loses_no_member() {
    for seed in seeds(0..5) {
        let mut world = cluster(seed, 12);
        world.network.loss_permille = 200;
        let (old, new) = (key(1).id(), key(2).id());
        install_second_key(&mut world, 0..12);
        world.call(3, |engine, now| engine.survey_keys(now, 7, Goal::Rotate(new), seconds(20)));
        let rotated = |world: &World| (0..12).all(|node| key_in_use(world, node) == new);
        world.wait_until(seconds(20), rotated);
        for node in 0..12 {
            world.call(node, |engine, _| engine.retire_key(old));
        }
        world.run(seconds(30));
        assert_eq!(deaths(&world), 0, "seed {seed}");
        assert!(world.running().all(|by| world.healthy(by) == 12), "seed {seed}");
    }
}

#[test]
fn a_rotation_waits_for_all_members_and_a_late_key_restores_a_lost_member() {
    let mut world = cluster(26, 6);
    let (old, new) = (key(1).id(), key(2).id());
    install_second_key(&mut world, 0..5);
    let rotate = |world: &mut World| {
        world.call(0, |engine, now| engine.survey_keys(now, 7, Goal::Rotate(new), seconds(3)));
        world.run(seconds(5));
    };
    rotate(&mut world);

    assert!(
        (0..6).all(|node| key_in_use(&world, node) == old),
        "the key must not change while a member lacks the new one"
    );
    // Rotates by hand. The member without the new key is lost, and comes back once it has the key.
    for node in 0..5 {
        world.call(node, |engine, _| engine.use_key(new));
        world.call(node, |engine, _| engine.retire_key(old));
    }
    world.run(seconds(30));
    assert_eq!(world.status(5, 0), Some(NodeStatus::Dead));
    install_second_key(&mut world, 5..6);
    world.call(5, |engine, _| engine.use_key(new));
    world.wait_until_whole(seconds(20));
}

/// The paused member is SUSPECTED for a moment. If the rotation did not wait for it, it would be
/// isolated when it resumes.
#[test]
fn a_rotation_waits_for_a_paused_member() {
    for seed in seeds(0..10) {
        let mut world = cluster(seed, 5);
        install_second_key(&mut world, 0..4);
        let goal = Goal::Rotate(key(2).id());
        world.call(0, |engine, now| engine.survey_keys(now, 7, goal, seconds(20)));
        world.run(seconds(1));
        world.pause(4, millis(2500));
        world.run(seconds(10));

        assert!((0..5).all(|node| key_in_use(&world, node) == key(1).id()), "seed {seed}");
        assert!(world.is_whole(), "seed {seed}");
    }
}

#[test]
fn a_cloned_machine_repeats_no_nonce() {
    use seafoam_proto::{Engine, IoAction, LocalNode, Time, Transmit};
    let settings = sealed(&[key(1)]).without_env().multicast_enabled(false).resolve().unwrap();
    // Two machines that were restored from one image have the same seed, name and instance. Only
    // the random bytes of the operating system differ.
    let packets = |entropy: u64| {
        let me = LocalNode {
            name: "clone".into(),
            address: World::address(1),
            generation: 1,
            instance: 2,
            seed: 3,
        };
        let source =
            Box::new(Repeats { session: Seeded::new(9), draws: 0, rest: Seeded::new(entropy) });
        let mut engine = Engine::with_entropy(Time::ZERO, 0, &settings, me, source);
        for ticket in 0..20 {
            engine.ping(Time::ZERO, World::address(ticket + 5), ticket as u64, seconds(1)).unwrap();
        }
        let mut nonces = Vec::new();
        while let Some(action) = engine.poll_io(Time::ZERO) {
            if let IoAction::Transmit(Transmit::Datagram { bytes, .. }) = action {
                nonces.push(bytes[7..31].to_vec());
            }
        }
        nonces
    };
    let (one, two) = (packets(1), packets(2));
    assert_eq!((one.len(), two.len()), (20, 20));
    for (one, two) in one.iter().zip(&two) {
        assert_eq!(one[..16], two[..16], "session and counter repeat");
        assert_ne!(one[16..], two[16..]);
    }
}

/// Returns the same session for every clone, and different bytes afterwards.
struct Repeats {
    session: Seeded,
    draws: u32,
    rest: Seeded,
}

impl seafoam_proto::secure::Entropy for Repeats {
    fn fill(&mut self, bytes: &mut [u8]) -> bool {
        self.draws += 1;
        if self.draws <= 2 { self.session.fill(bytes) } else { self.rest.fill(bytes) }
    }
}

/// A packet cannot be decrypted if its sender or its receiver restarts while it is in flight. It
/// must not count as forged.
#[test]
fn restarts_on_a_slow_network_do_not_count_as_forgery() {
    for seed in seeds(0..10) {
        let mut world = cluster(seed, 6);
        world.network.delay = Delay::Uniform(millis(10), millis(12));
        for node in 1..6 {
            world.run(seconds(3));
            world.restart(node, &[0]);
        }
        world.run(seconds(3));
        assert_eq!(total(&world, |stats| stats.dropped_forged), 0, "seed {seed}");
    }
}

/// A node has one counter for all receivers, so a burst puts hundreds between two packets to one.
#[test]
fn reordering_in_a_burst_to_many_members_drops_nothing() {
    let mut world = cluster(3, 12);
    world.network.delay = Delay::Uniform(millis(1), millis(2));
    let replayed = |world: &World| total(world, |stats| stats.dropped_replayed);
    world.run(seconds(10));
    let before = replayed(&world);
    world.command(0, |engine, now| {
        for ticket in 0..330 {
            engine.send(now, World::address(1 + ticket % 11), b"message", ticket as u64).unwrap();
        }
    });
    world.run(seconds(1));
    assert_eq!(replayed(&world), before);
}

#[test]
fn only_the_sessions_of_exited_processes_are_freed() {
    let mut world = cluster(1, 6);
    let sessions = |world: &World| world.stats(0).unwrap().sessions;
    assert_eq!(sessions(&world), 5);
    world.leave_and_exit(1, seconds(5));
    world.run(seconds(45));
    world.crash(2);
    world.network.silence(3, true);
    world.wait_until(seconds(100), |world| sessions(world) == 3);
    world.run(seconds(100));
    assert_eq!(sessions(&world), 3, "a silent member may still run");
    world.network.silence(3, false);
    world.restart(2, &[0]);
    world.wait_until_whole(seconds(10));
}
