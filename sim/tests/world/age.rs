//! Old clusters: high counters, and many dead members.
//!
//! These values grow with time, traffic or restarts, and so limit how long a cluster can run. Only those in the first
//! four rows outlive a process.
//!
//! | value | limit |
//! | --- | --- |
//! | ballot counter, 32 bits | It reaches 3.2 × 10⁸ in ten years with the default lease, and 5 × 10⁹ at the highest rate. It then restarts at 0. |
//! | term | Tokens need terms below 2⁴⁶, which last until 2109, and a clock beyond that is ignored. After a restart of all members, a candidate catches up by one year per response, so a clock that was once decades ahead delays that election. |
//! | version of the voter list | A node that has missed more than 65,536 changes does not adopt the list. |
//! | dead members | At `max_members`, a new member replaces the one that has been silent for longest. |
//! | sequence of the arbiter's record, 32 bits | It stops after one process has led for 136 years with a lease of 5 s, or 13 years at the highest rate. |
//! | sequence of a voter's beacons, 32 bits | After 68 years or more, the voter no longer counts until it restarts. |
//! | incarnation, 32 bits | The node takes a new generation. |
//! | version of a node's tags, groups and candidacy, 32 bits | After ten years at 13 changes per second, members miss further changes until the node restarts. |
//! | index of broadcasts, 32 bits | It wraps every 50 days at 1,000 per second. The broadcast with the last index is not repaired, so its loss causes `lagged`, and a `leave` within 10 s of it can use its whole timeout. |
//! | other sequences, ids of runs, versions of reports, times in cookies, 32 bits | They wrap, and are compared for equality, as in RFC 1982, or by small differences. A receiver forgets a sender's sequence numbers after 10 minutes of silence. |
//! | counter of encrypted packets, 64 bits | A short packet has 24 bits of it. A member that got none of the last 2²¹ packets gets long packets until it responds. |
//! | stream ids of a connection, 32 bits | No further stream opens on it. A new stream per second uses a seventh of them in ten years. |
//! | ages in records, 32 bits of milliseconds | They stop at 49 days, and are compared with a day or less. |
//! | the engine's clock and all other counters, 64 bits | They stay below 10¹⁵ after ten years at a million per second. |
//! | the file `claims` | It is rewritten at twice its live rows plus 4,096 lines. The other files in `state_dir` are replaced at each write. |

use std::collections::BTreeSet;
use std::time::Duration;

use seafoam_proto::unstable::age_engine;
use seafoam_proto::wire::{MemberRecord, Status};
use seafoam_proto::{Config, EventKind, NodeStatus};
use seafoam_sim::{Age, Delay, World};

use crate::steps::Steps;
use crate::support::{
    encrypted, has_leader, heard, listing, millis, name_of, plain, seconds, seeds, seeds_of_kinds,
};

fn aged(seed: u64, config: Config, age: Age, count: usize) -> World {
    let mut world = World::new(seed, config);
    world.set_age(age);
    world.give_disks();
    world.start_many(count);
    world.wait_until_whole(seconds(10));
    world
}

/// Returns the ballot counter of the lease that a voter has granted.
fn ballot_counter(world: &mut World, voter: usize) -> u32 {
    let view = world.command(voter, |engine, now| engine.election_view(now)).flatten().unwrap();
    view.voter.unwrap().record.unwrap().ballot.counter
}

/// Ends the leader's process, and returns the time without a leader.
fn replace_leader(world: &mut World, leaves: bool) -> Duration {
    let old = world.leader();
    if leaves {
        world.leave(old);
        world.wait_until(seconds(1), |world| world.leads(old).is_none());
    } else {
        world.crash(old);
    }
    let gap = world.wait_until(seconds(600), |world| world.leading().any(|(node, _)| node != old));
    world.restart(old, &[(old + 1) % 3]);
    gap
}

#[test]
fn a_failover_takes_as_long_after_ten_years_as_on_the_first_day() {
    for days in [0, 30, 3650] {
        for (leaves, most) in [(false, millis(3300)), (true, millis(200))] {
            let mut world = aged(days.into(), listing(0..3), Age::of_days(days), 5);
            let gaps = [(); 4].map(|()| {
                world.run(seconds(20));
                let voter = (world.leader() + 1) % 3;
                assert!(ballot_counter(&mut world, voter) > days * 86_400);
                replace_leader(&mut world, leaves)
            });
            println!("{days} days, leaves: {leaves}, no leader for {gaps:?}");
            assert!(gaps.iter().all(|gap| *gap < most), "{days} days: {gaps:?}");
            world.assert_sound_leaders();
        }
    }
}

#[test]
fn elections_begin_again_when_the_ballot_counters_are_used_up() {
    for (seed, (voters, nodes)) in (0..).zip([(1, 1), (3, 3), (3, 5), (5, 5)]) {
        let age = Age { count: u32::MAX - 20, ..Age::of_days(3650) };
        let mut world = aged(seed, listing(0..voters), age, nodes);
        world.watch_election();
        let first = world.wait_for_leader(seconds(10));
        assert!(ballot_counter(&mut world, first % voters) > age.count);
        world.wait_until(seconds(25), |world| !has_leader(world));
        let gap = world.wait_until(seconds(8), has_leader);
        println!("{voters} voters: no leader for {gap:?}");
        // A candidate can still have a high counter, and use it up again.
        world.run(seconds(30));
        let tenures = world.tenures().len();
        world.run(seconds(60));
        assert!(has_leader(&world) && ballot_counter(&mut world, 0) < 1000);
        world.assert_tenures(tenures);
        world.assert_sound_leaders();
    }
}

/// With the third voter gone, one that kept its high promise would pass it on to each new candidate.
#[test]
fn one_restart_of_the_ballot_counters_reaches_all_running_voters() {
    for seed in seeds(0..12) {
        let age = Age { count: u32::MAX - 30, ..Age::of_days(3650) };
        let mut world = aged(seed, listing(0..3), age, 4);
        world.watch_election();
        let gone = (world.wait_for_leader(seconds(10)) + 1) % 3;
        world.crash(gone);
        // Packets overtake each other, and some are lost.
        world.network.delay = Delay::Uniform(millis(1), millis(20));
        world.network.loss_permille = 50;
        world.wait_until(seconds(40), |world| !has_leader(world));
        world.wait_until(seconds(3), has_leader);
        for voter in (0..3).filter(|voter| *voter != gone) {
            assert!(ballot_counter(&mut world, voter) < 1000, "seed {seed}");
        }
        world.run(seconds(40));
        world.assert_tenures(2);
        world.assert_sound_leaders();
    }
}

#[test]
fn a_leader_that_leaves_during_its_last_ballot_keeps_its_generation() {
    let age = Age { count: u32::MAX - 20, ..Age::of_days(3650) };
    let mut world = aged(0, listing(0..3), age, 4);
    let leader = world.wait_for_leader(seconds(10));
    let other = (leader + 1) % 3;
    let generation = |world: &World| world.view(leader, &name_of(leader)).unwrap().generation;
    let before = generation(&world);
    while ballot_counter(&mut world, other) < u32::MAX - 1 {
        world.run(millis(10));
    }
    // The next renewal has the last ballot.
    world.run(millis(1200));
    assert!(world.leads(leader).is_some());
    world.leave(leader);
    world.run(seconds(2));
    assert_eq!(generation(&world), before);
}

/// Fills the table but for a few entries. Further deaths would replace earlier ones.
const FULL_OF_DEAD: Age = Age { dead: 16_370, ..Age::of_days(3650) };

#[test]
fn dead_members_add_little_to_a_join_and_stay_listed() {
    let join = |age| {
        let mut world = aged(1, plain(), age, 3);
        world.run(seconds(5));
        let bytes = world.stream_bytes;
        world.start(&[0]);
        let took = world.wait_until(seconds(5), World::is_counted);
        (took, world.stream_bytes - bytes, world.table(0).count())
    };
    let (new, old) = (join(Age::default()), join(FULL_OF_DEAD));
    println!("time, bytes and members of a join: {new:?} without the dead, {old:?} with them");
    assert!(old.0 <= new.0 * 2 && old.1 < 20_000, "{new:?}, {old:?}");
    assert_eq!(old.2, 16_374);
}

#[test]
fn a_table_that_is_too_long_for_one_exchange_arrives_in_several() {
    let tags = format!("a={0},b={0}", "x".repeat(245));
    let mut world = World::new(1, plain().tags(&*tags));
    world.start(&[]);
    let own = world.engine(0).unwrap().bench_record();
    let others = (1..=6000).map(|number| {
        let mut record = MemberRecord { address: World::address(100 + number), ..own.clone() };
        record.identity.name = format!("{number:0250}").into();
        record
    });
    world.command(0, |engine, now| engine.bench_fill(now, others));
    let mut learned = BTreeSet::new();
    for _ in 0..6 {
        let newcomer = world.start(&[0]);
        world.wait_until(seconds(1), |world| world.table(newcomer).count() > 1);
        assert!((4000..6000).contains(&world.table(newcomer).count()));
        learned.extend(world.table(newcomer).map(|node| node.name.clone()));
        world.crash(newcomer);
    }
    assert_eq!(learned.iter().filter(|name| name.len() == 250).count(), 6000);
}

/// Starts nodes that have no seeds, as if they had met by multicast.
fn without_seeds(seed: u64, age: Age, count: usize) -> World {
    let mut world = World::new(seed, plain());
    world.set_age(age);
    for _ in 0..count {
        let node = world.start(&[]);
        world.contact(node, &[0]);
        world.run(Duration::ZERO);
    }
    world.wait_until(seconds(10), World::is_counted);
    world
}

#[test]
#[ignore = "long"]
fn dead_members_do_not_delay_a_merge() {
    let merges = |age| {
        let mut world = without_seeds(1, age, 4);
        let mut merge = |trial: u64| {
            world.network.partition(&[0, 1], &[2, 3]);
            world.run(seconds(30) + millis(trial * 137));
            assert_eq!(world.healthy(0), 2);
            world.network.heal();
            world.wait_until(seconds(20), World::is_counted)
        };
        (0..48).map(&mut merge).sum::<Duration>() / 48
    };
    let (new, old) = (merges(Age::default()), merges(Age { dead: 2000, ..FULL_OF_DEAD }));
    println!("mean time of a merge: {new:?} without the dead, {old:?} with them");
    assert!(old <= new * 2, "{new:?}, {old:?}");
}

#[test]
fn a_member_that_died_long_ago_adds_little_to_the_traffic_at_rest() {
    let mut world = without_seeds(1, Age::default(), 20);
    let bytes_in_a_minute = |world: &mut World, after| {
        world.run(after);
        let before = world.bytes;
        world.run(seconds(60));
        world.bytes - before
    };
    let whole = bytes_in_a_minute(&mut world, seconds(60));
    world.crash(7);
    let with_dead = bytes_in_a_minute(&mut world, seconds(600));
    println!("bytes in a minute: {whole} without a dead member, {with_dead} with one");
    assert!(with_dead < whole * 5 / 4, "{whole}, {with_dead}");
}

#[test]
fn the_sides_of_a_long_partition_meet_within_seconds() {
    let sides: Vec<_> = (0..20).collect();
    for (seed, minority) in seeds_of_kinds(3, 0..12).zip([1, 2, 10].into_iter().cycle()) {
        let mut world = without_seeds(seed, Age::default(), 20);
        world.network.partition(&sides[..minority], &sides[minority..]);
        world.run(seconds(700));
        assert_eq!(world.healthy(0), minority);
        world.network.heal();
        println!("{minority}: {:?}", world.wait_until(seconds(5), World::is_counted));
    }
}

#[test]
fn a_node_learns_of_an_early_death_that_it_has_missed() {
    let time_to_learn = |exchanges_tables: bool| {
        // The node's own probes would find the death too, so they are rare here.
        let mut world = World::new(1, plain().heartbeat_millis(10_000_u32));
        world.start(&[]);
        world.set_age(Age { dead: 300, ..FULL_OF_DEAD });
        world.start(&[]);
        let dead = world.engine(1).unwrap().record_of("10.255.1.7:7000").unwrap();
        let outdated = MemberRecord { status: Status::Alive, ..dead };
        world.command(0, |engine, now| engine.bench_fill(now, [outdated].into_iter()));
        if exchanges_tables {
            world.contact(0, &[1]);
        }
        world.wait_until(seconds(120), |world| {
            world.view(0, "10.255.1.7:7000").unwrap().status != NodeStatus::Alive
        })
    };
    // It first pings the member that the table lists as dead.
    let (told, alone) = (time_to_learn(true), time_to_learn(false));
    println!("{told:?} with the table, {alone:?} without it");
    assert!(told < seconds(3) && told < alone, "{told:?}, {alone:?}");
}

#[test]
fn an_address_can_be_added_to_a_table_that_is_full_of_dead_members() {
    let mut world = aged(1, plain().max_members(10_u32), Age { dead: 9, ..FULL_OF_DEAD }, 1);
    let other = world.add_balancer();
    world.call(0, |engine, now| engine.add_node(now, "other:7000", &[World::address(other)]));
}

#[test]
fn an_encrypted_packet_arrives_after_millions_to_other_members() {
    let mut world = aged(1, encrypted(), Age::default(), 2);
    world.run(seconds(5));
    world.command(0, |engine, _| age_engine(engine, 10_000_000));
    world.broadcast(0, "hello");
    world.run(seconds(3));
    assert_eq!(heard(&world, 1), ["hello"]);
    let stats = world.stats(1).unwrap();
    assert_eq!((stats.dropped_forged, stats.dropped_replayed), (0, 0));
}

#[test]
fn a_lost_broadcast_is_reported_whatever_its_index() {
    for count in [5, (1 << 31) + 5, u32::MAX] {
        let mut world = aged(1, plain(), Age { count, ..Age::of_days(3650) }, 4);
        world.run(seconds(30));
        assert!(world.seen_of(EventKind::Lagged).is_empty(), "{count}");
        // The others do not take a single member that returns for an absence of their own.
        world.isolate(0);
        world.broadcast(0, "lost");
        world.run(seconds(14));
        world.network.heal();
        world.run(seconds(60));
        for node in 1..4 {
            let is_told = world.events_at(node).any(|event| event.kind() == EventKind::Lagged);
            assert!(is_told || heard(&world, node) == ["lost"], "{count}: node {node}");
        }
    }
}
