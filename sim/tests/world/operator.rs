//! What an operator requests and reads: changes of voters through any member, and missing keys.

use crate::steps::Steps;
use crate::support::{listing, millis, name_of, seconds, started, with_disks};
use seafoam_proto::api::lighthouses::LighthouseEntry;
use seafoam_proto::secure::{Key, KeyList, Seeded};
use seafoam_proto::unstable::VoterChange;
use seafoam_proto::{Config, ErrorCode, Result, limits};
use seafoam_sim::World;

fn add(node: usize) -> VoterChange {
    VoterChange::Add(LighthouseEntry::parse(&name_of(node)).unwrap())
}

/// Starts five nodes with disks, of which the first three vote.
fn led(seed: u64) -> World {
    let mut world = with_disks(seed, listing(0..3), 5);
    world.wait_for_leader(seconds(20));
    world
}

/// Retries a change on `node` as the command does, and returns the last message.
fn complete(world: &mut World, node: usize, change: &VoterChange) -> Result<String> {
    let mut last = None;
    for _ in 0..240 {
        let token = world.command(node, |it, now| it.request_voter_change(now, change)).unwrap()?;
        let progress = loop {
            world.run(millis(250));
            if let Some(it) = world.command(node, |it, _| it.take_voter_progress(token)).unwrap()? {
                break it;
            }
        };
        if progress.is_complete {
            return Ok(progress.message);
        }
        last = Some(progress.message);
    }
    panic!("{change:?} is not complete: {last:?}");
}

fn voters(nodes: &[usize]) -> String {
    format!("the voters are {}", nodes.iter().map(|it| name_of(*it)).collect::<Vec<_>>().join(", "))
}

#[test]
fn any_member_can_replace_a_voter() {
    for node in 0..5 {
        let mut world = led(node as u64);
        world.network.loss_permille = 30;
        assert_eq!(complete(&mut world, node, &add(3)), Ok(voters(&[0, 1, 2, 3])));
        for _ in 0..2 {
            let removed = complete(&mut world, node, &VoterChange::Remove(name_of(0)));
            assert_eq!(removed, Ok(voters(&[1, 2, 3])));
        }
        world.run(seconds(10));
        assert!((0..5).all(|node| world.list_version(node) == Some(2)));
        world.assert_sound_leaders();
    }
}

#[test]
fn a_change_that_would_end_all_elections_or_list_a_name_twice_is_rejected() {
    let mut world = led(1);
    world.crash(2);
    world.run(seconds(15));
    let twice = LighthouseEntry::parse(&format!("{}=elsewhere:1", name_of(0))).unwrap();
    for (change, reason) in [
        (VoterChange::Remove(name_of(1)), "would have no majority"),
        (VoterChange::Add(twice), "is already a voter"),
        (add(9), "start it first"),
    ] {
        let error = complete(&mut world, 4, &change).unwrap_err();
        assert!(error.message().contains(reason), "{error}");
    }
    assert_eq!(complete(&mut world, 4, &VoterChange::Remove(name_of(2))), Ok(voters(&[0, 1])));
}

#[test]
fn abandoned_requests_are_limited_and_expire() {
    let mut world = led(1);
    let request = |world: &mut World| {
        world.command(4, |engine, now| engine.request_voter_change(now, &add(0))).unwrap()
    };
    assert!((0..limits::SURVEYS).all(|_| request(&mut world).is_ok()));
    assert_eq!(request(&mut world).unwrap_err().code(), ErrorCode::Busy);
    world.run(2 * limits::STREAM_TIME + seconds(1));
    assert!(request(&mut world).is_ok());
}

#[test]
fn a_retired_key_that_is_still_in_use_is_named_instead_of_udp() {
    let [old, new] = [1, 2].map(|seed| Key::generate(&mut Seeded::new(seed)).unwrap());
    let keys = KeyList(vec![old.clone(), new.clone()]);
    let mut world = started(1, Config::new().listen_ip("10.0.0.0").keys(keys), 3);
    world.wait_until_whole(seconds(5));
    world.watch();
    for node in [0, 2] {
        world.command(node, |it, _| {
            it.use_key(new.id()).and_then(|()| it.retire_key(old.id())).unwrap();
        });
    }
    for _ in 0..60 {
        // As the runtime does with a seed that is not a healthy member.
        world.contact(0, &[1]);
        world.run(seconds(2));
    }
    let (old, new) = (old.id(), new.id());
    let mismatch = |world: &mut World, by, of| {
        world.command(by, |engine, now| engine.key_mismatch(now, &name_of(of))).unwrap()
    };
    let lacking = format!("encrypts with key {old}, which this node lacks; this node uses {new}");
    assert!(mismatch(&mut world, 0, 1).unwrap().ends_with(&lacking));
    assert!(mismatch(&mut world, 1, 0).unwrap().contains(&format!("may lack key {old}")));
    let warnings: Vec<_> = world.take_warnings("").into_iter().map(|(_, line)| line).collect();
    let dropped = format!("a key that this node does not have, key {old}");
    assert!(warnings.iter().any(|line| line.contains(&dropped)), "{warnings:?}");
    assert!(warnings.iter().any(|line| line.contains("rotate again")), "{warnings:?}");
    assert!(!warnings.iter().any(|line| line.contains("UDP")), "{warnings:?}");

    world.call(1, |engine, _| engine.use_key(new));
    world.wait_until_whole(seconds(60));
    world.run(seconds(5));
    assert_eq!((mismatch(&mut world, 0, 1), mismatch(&mut world, 1, 0)), (None, None));
}
