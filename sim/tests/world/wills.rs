//! Last wills: a member on the same machine reports the end of a leader or a worker.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use seafoam_proto::api::task::TaskOptions;
use seafoam_proto::hash::cluster_tag;
use seafoam_proto::secure::{Key, KeyList};
use seafoam_proto::unstable::HoldKey;
use seafoam_proto::unstable::RunStatus;
use seafoam_proto::will::{REVOKE, Will, WillAction, WillFrame};
use seafoam_proto::wire::{Carrier, Message, Packet};
use seafoam_proto::{Config, Engine, IoAction, LocalNode, Time, limits};
use seafoam_sim::World;

use crate::arbiter;
use crate::steps::Steps;
use crate::support::{listing, millis, name_of, seconds, seeds, total};
use crate::task_calls::{Call, leased, postgres, voters};

const NODES: usize = 6;
const KEYS: usize = 40;
/// Shorter than the rest of any lease or permit at the moment of a crash.
const SOON: Duration = millis(900);
const LONG: Duration = seconds(15);

/// Returns a cluster at rest, and its leader.
fn led(seed: u64, config: Config, per_machine: usize) -> (World, usize) {
    let mut world = World::new(seed, config);
    world.share_machines(per_machine);
    world.watch_election();
    world.start_many(NODES);
    world.run(LONG);
    let leader = world.leader();
    (world, leader)
}

fn is_succeeded_within(world: &mut World, leader: usize, span: Duration) -> bool {
    world.run_until(span, |world| world.leading().any(|(node, _)| node != leader))
}

fn executed(world: &World) -> u64 {
    total(world, |stats| stats.wills_executed)
}

/// Lets all nodes share keys exclusively. Returns a function that lists the keys of a node.
fn share(world: &mut World) -> impl Fn(&World, usize) -> Vec<Arc<str>> + use<> {
    let keys: Vec<Arc<str>> = (0..KEYS).map(|number| format!("job {number}").into()).collect();
    let join = |engine: &mut Engine, now| {
        let group = engine.join_group(now, "jobs", false).unwrap();
        engine.share_work_exclusively(now, group, keys.clone(), 1).unwrap();
        group
    };
    let groups: Vec<_> = (0..NODES).map(|node| world.command(node, join).unwrap()).collect();
    world.run(LONG);
    move |world, node| {
        let fence = |key: &str| world.engine(node)?.fence(world.now, groups[node], key);
        keys.iter().filter(|key| fence(key).is_some()).cloned().collect()
    }
}

#[test]
fn a_killed_leader_is_succeeded_at_once_if_it_has_a_custodian() {
    for seed in seeds(0..4) {
        let (mut world, leader) = led(seed, listing(0..3), 2);
        let with_will: Vec<_> = (0..NODES).filter(|it| world.witness_of(*it).is_some()).collect();
        assert_eq!(with_will, [leader], "the others neither lead nor work");
        assert_eq!(world.stats(leader).unwrap().will_deposited, 1);
        world.crash(leader);
        assert!(is_succeeded_within(&mut world, leader, SOON), "seed {seed}");
        assert_eq!((executed(&world), world.leader_violations()), (1, &[][..]));
    }
}

#[test]
fn the_lease_decides_for_a_lone_leader_and_if_wills_are_off() {
    for (config, per_machine) in [(listing(0..3), 1), (listing(0..3).last_will(false), 2)] {
        let (mut world, leader) = led(1, config, per_machine);
        assert_eq!(world.stats(leader).unwrap().will_deposited, 0);
        world.crash(leader);
        assert!(!is_succeeded_within(&mut world, leader, SOON));
        assert!(is_succeeded_within(&mut world, leader, LONG));
    }
}

/// Returns whether a node on another machine gets a run or a lock within 10 s of a crash that a custodian sees.
fn moves_soon_after_a_crash(config: Config, is_lock: bool, lease: Duration) -> bool {
    let mut world = World::new(1, config);
    world.share_machines(2);
    world.give_user_directories();
    world.start_many(NODES);
    world.run(LONG);
    let call = |world: &mut World, node| match is_lock {
        true => Call::lock(world, node, "migrate", leased().lease(lease)),
        false => {
            Call::report(world, node, world.wall_millis(), TaskOptions::default().lease(lease))
        }
    };
    // Only a leader or a worker has a will.
    world.want_job(5, "mailer");
    call(&mut world, 5).held(&mut world);
    world.run(seconds(1));
    world.crash(5);
    world.run(seconds(5));
    let next = call(&mut world, 3);
    (0..100).any(|_| {
        world.run(millis(50));
        next.status(&mut world) == RunStatus::Offered
    })
}

/// A child process of the holder can still do the work, and need not have inherited any descriptor.
#[test]
fn a_run_or_lock_outlasts_its_process_until_its_lease_has_expired() {
    for config in [voters(), postgres()] {
        for awaits_children in [false, true] {
            let config = config.clone().last_will_awaits_children(awaits_children);
            for is_lock in [false, true] {
                assert!(!moves_soon_after_a_crash(config.clone(), is_lock, seconds(90)));
                assert!(moves_soon_after_a_crash(config.clone(), is_lock, seconds(5)));
            }
        }
    }
}

#[test]
fn without_a_note_the_job_of_an_exited_leader_moves_immediately_and_other_jobs_continue() {
    for seed in seeds(0..8) {
        let mut world = arbiter::running_with(seed, 4, arbiter::config().last_will(false));
        let leader = world.leader();
        let other = (leader + 1) % 4;
        for (job, first) in [("own", leader), ("other", other)] {
            world.want_job(first, job);
            world.run(seconds(1));
            (0..4).for_each(|node| world.want_job(node, job));
        }
        world.run(seconds(1));
        let kept = arbiter::term_of_job(&world, other, "other").unwrap();
        let (instance, short_id) = world.engine(leader).unwrap().process_ids();
        world.crash(leader);
        for node in 0..4 {
            world.command(node, |engine, now| engine.handle_exit(now, instance, short_id));
        }
        let moved = world.wait_until(LONG, |world| {
            (0..4).any(|node| arbiter::term_of_job(world, node, "own").is_some())
        });
        assert!(moved < millis(100), "seed {seed}: {moved:?}");
        world.run(LONG);
        assert_eq!(arbiter::term_of_job(&world, other, "other"), Some(kept), "seed {seed}");
    }
}

#[test]
fn a_pause_executes_no_will() {
    let (mut world, leader) = led(1, listing(0..3), 2);
    world.pause(leader, LONG);
    assert!(is_succeeded_within(&mut world, leader, LONG));
    world.run(LONG);
    assert_eq!((executed(&world), world.leader_violations()), (0, &[][..]));
}

#[test]
fn the_checks_find_a_will_that_is_executed_too_early() {
    let (mut world, leader) = led(1, listing(0..3), 2);
    world.pause(leader, LONG);
    world.feign_end(leader);
    world.run(SOON);
    let found = world.leader_violations().join("\n");
    assert!(found.contains("S7") && found.contains("leads in term"), "{found}");
}

#[test]
fn a_custodian_that_ends_or_hangs_is_replaced() {
    for hangs in [false, true] {
        let (mut world, leader) = led(2, listing(0..3), NODES);
        let first = world.witness_of(leader).unwrap();
        if hangs {
            world.pause(first, LONG);
        } else {
            world.crash(first);
        }
        world.run(2 * LONG);
        assert!(world.witness_of(leader).is_some_and(|second| second != first));
        assert_eq!((executed(&world), world.leads(leader).is_some()), (0, true));
        if !hangs {
            world.restart(first, &[leader]);
            world.run(LONG);
        }
        world.crash(leader);
        assert!(is_succeeded_within(&mut world, leader, SOON));
        assert_eq!(executed(&world), 1, "the first custodian has no will any more");
    }
}

#[test]
fn a_will_is_repeated_until_it_arrives() {
    let (mut world, leader) = led(3, listing(0..3), 2);
    world.network.loss_permille = 1000;
    world.crash(leader);
    world.run(millis(100));
    world.network.loss_permille = 0;
    assert!(is_succeeded_within(&mut world, leader, SOON));
}

#[test]
fn a_late_will_leaves_the_lease_of_a_restarted_process_alone() {
    let (mut world, leader) = led(1, listing(0..3), 2);
    let custodian = world.witness_of(leader).unwrap();
    world.pause(custodian, LONG);
    world.configure(listing(0..3).leader_priority(9_u8));
    world.restart(leader, &[(leader + 2) % NODES]);
    world.wait_until(LONG, |world| world.leads(leader).is_some());
    let term = world.leads(leader);
    world.run(2 * LONG);
    assert_eq!((executed(&world), world.leads(leader)), (1, term));
    world.assert_sound_leaders();
}

#[test]
fn the_keys_of_a_killed_worker_or_leader_move_at_once() {
    for kills_leader in [false, true] {
        let (mut world, leader) = led(4, listing(0..3), 2);
        let keys_of = share(&mut world);
        let victim = if kills_leader { leader } else { (leader + 1) % NODES };
        assert!(!keys_of(&world, victim).is_empty());
        world.crash(victim);
        let all = |world: &World| (0..NODES).map(|it| keys_of(world, it).len()).sum::<usize>();
        assert!(world.run_until(SOON, |world| all(world) == KEYS), "leader: {kills_leader}");
    }
}

/// Returns an engine that has this key and instance id, and keeps wills at this place.
fn custodian(key: u8, instance: u64, place: &str) -> Engine {
    let settings = sealed(key).without_env().resolve().unwrap();
    let address = World::address(9);
    let me = LocalNode { name: "custodian".into(), address, generation: 1, instance, seed: 1 };
    let mut engine = Engine::new(Time::ZERO, 0, &settings, me);
    engine.enable_wills(place).unwrap();
    engine
}

fn sealed(key: u8) -> Config {
    listing(0..3).insecure(false).keys(KeyList(vec![Key::new([key; 32]).unwrap()]))
}

#[test]
fn with_keys_only_the_intended_custodian_accepts_a_will() {
    let (mut world, leader) = led(1, sealed(1), 0);
    let given = world.command(leader, |engine, now| {
        engine.enable_wills("here").unwrap();
        engine.want_hold(now, &HoldKey::Job("mailer".into()), true).unwrap();
        let later = now + millis(50);
        engine.handle_timeout(later);
        let Some(IoAction::Will(WillAction::Connect(names))) = engine.poll_io(later) else {
            return None;
        };
        assert!(names.len() <= limits::WITNESSES_TRIED);
        engine.handle_witness(Some(0));
        let Some(IoAction::Will(WillAction::Write(frame))) = engine.poll_io(later) else {
            return None;
        };
        Some((names, frame))
    });
    let (names, frame) = given.flatten().unwrap();
    let engine = world.engine(leader).unwrap();
    let instances = (0..NODES).map(|node| engine.record_of(&name_of(node)));
    let mut instances = instances.map(|record| record.unwrap().identity.instance);
    let is_first = |it: &u64| custodian(1, *it, "").enable_wills("here").as_ref() == names.first();
    let instance = instances.find(is_first).unwrap();

    let mut right = custodian(1, instance, "here");
    assert!(matches!(right.read_will(&frame), Some(WillFrame::Will(_))));
    assert_eq!(right.read_will(REVOKE), Some(WillFrame::Revoke));
    for mut wrong in [
        custodian(2, instance, "here"),
        custodian(1, instance ^ 1, "here"),
        custodian(1, instance, "far"),
    ] {
        assert_eq!((wrong.read_will(&frame), wrong.stats().wills_refused), (None, 1));
    }
    for length in 0..frame.len() {
        let mut changed = frame.clone();
        changed[length] ^= 0x40;
        assert_eq!((right.read_will(&frame[..length]), right.read_will(&changed)), (None, None));
    }
}

#[test]
fn a_custodian_repeats_a_limited_number_of_wills() {
    let (mut world, _) = led(1, listing(0..3), 2);
    world.network.loss_permille = 1000;
    for short_id in 1..=2 * limits::WILLS as u32 {
        let will = Will { owner: Default::default(), short_id, note: Vec::new() };
        world.command(5, |engine, now| engine.execute_will(now, will));
    }
    world.record();
    world.run(millis(100));
    let mut repeated = BTreeSet::new();
    for (_, _, bytes) in world.recorded() {
        let packet = Packet::decode(bytes, cluster_tag("seafoam"), Carrier::Datagram).unwrap();
        if let Message::Ended { short_id, .. } = packet.message {
            repeated.insert(short_id);
        }
    }
    assert_eq!(repeated.len(), limits::WILLS);
}
