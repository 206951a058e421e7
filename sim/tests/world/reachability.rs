//! Lasting cuts of one link, for each direction and protocol, and clusters without UDP.

#![allow(clippy::expect_used)] // in helpers of tests

use std::sync::Arc;
use std::time::Duration;

use seafoam_proto::unstable::{GroupMessage, LinkFault, Response, SubjectCall, Target};
use seafoam_proto::{Config, Engine, Event, GroupEvent, NodeStatus, Notice, Result, Time};
use seafoam_sim::Sending;
use seafoam_sim::{Network, World};

use crate::groups::join;
use crate::steps::Steps;
use crate::support::{
    deaths, millis, name_of, names_of, plain, seconds, seeds, seeds_of_kinds, status_events,
};
use crate::task_calls::{self, deciding, leased, voters};

/// The node that makes the calls, and the one behind the cut.
const NEAR: usize = 1;
const FAR: usize = 2;
const TICKET: u64 = 77;
const HOUR: Duration = seconds(3600);
const KEY: &str = "AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8=";
/// Too long for a datagram.
const MESSAGE: [u8; 5000] = [7; 5000];

type Cut = fn(&mut Network);

/// Each cut with the fault that [`NEAR`] must report.
pub(crate) const CUTS: [(&str, Cut, LinkFault); 6] = [
    ("all", |network| network.partition(&[NEAR], &[FAR]), LinkFault::Cut),
    ("outbound", |network| network.cut_one_way(NEAR, FAR), LinkFault::NoTcp),
    ("inbound", |network| network.cut_one_way(FAR, NEAR), LinkFault::NoTcp),
    ("TCP", |network| network.cut_tcp(NEAR, FAR), LinkFault::NoTcp),
    ("outbound UDP", |network| network.cut_udp(NEAR, FAR), LinkFault::NoUdp),
    ("UDP", |network| (0..3).for_each(|node| network.close_udp(node, true)), LinkFault::NoUdp),
];

type Call = fn(&mut Engine, Time, u64) -> Result<()>;

/// The calls with the bounds that docs/reference/groups.md states, in milliseconds.
const CALLS: [(&str, u64, Call); 11] = [
    ("publish", 4000, publish),
    ("send", 12_000, send),
    ("publish_subject", 4000, |engine, now, group| {
        let message = GroupMessage::new(Target::Subject("far".into()), &MESSAGE, Response::None);
        engine.send_message(now, group, message, Some((TICKET, None)))
    }),
    ("subscribe", 4000, |engine, now, group| {
        engine.subject_call(now, group, SubjectCall::Subscribe { pattern: "a", ticket: TICKET })
    }),
    ("announce", 4000, |engine, now, group| {
        let call = SubjectCall::Announce { subject: "a", key: "b", value: b"", ticket: TICKET };
        engine.subject_call(now, group, call)
    }),
    ("presence", 5000, |engine, now, group| {
        engine.subject_call(now, group, SubjectCall::List { pattern: "a", ticket: TICKET })
    }),
    ("request", 12_000, request),
    ("request_subject", 12_000, |engine, now, group| {
        let request = GroupMessage::new(Target::Subject("far".into()), &MESSAGE, Response::Whole);
        engine.send_message(now, group, request, Some((TICKET, Some(HOUR))))
    }),
    ("send to a node", 5000, |engine, now, _| engine.send_to(now, &far(), &MESSAGE, TICKET)),
    ("broadcast_with_receipt", 2000, |engine, now, _| {
        engine.broadcast_with_receipt(now, b"x", TICKET, seconds(2)).map(drop)
    }),
    ("claim", 2000, |engine, now, _| engine.claim(now, "a", (HOUR, seconds(2)), TICKET)),
];

fn far() -> Arc<str> {
    name_of(FAR).into()
}

fn publish(engine: &mut Engine, now: Time, group: u64) -> Result<()> {
    engine.send_to_group(now, (group, None), &[MESSAGE.into()], TICKET)
}

fn send(engine: &mut Engine, now: Time, group: u64) -> Result<()> {
    engine.send_to_group(now, (group, Some(&far())), &[MESSAGE.into()], TICKET)
}

fn request(engine: &mut Engine, now: Time, group: u64) -> Result<()> {
    engine.ask_group(now, (group, Some(&far())), &MESSAGE.into(), (TICKET, HOUR))
}

/// Returns three members of a group, and its id at [`NEAR`]. With an odd seed, they have connections.
fn three(seed: u64) -> (World, u64) {
    three_with(seed, plain())
}

fn three_with(seed: u64, config: Config) -> (World, u64) {
    let mut world = deciding(seed, config);
    world.start_many(3);
    world.wait_until_whole(seconds(10));
    let groups = [0, NEAR, FAR].map(|node| join(&mut world, node));
    world.run(seconds(1));
    if seed % 2 == 1 {
        let subscribe = SubjectCall::Subscribe { pattern: "far", ticket: 1 };
        world.command(FAR, |engine, now| engine.subject_call(now, groups[FAR], subscribe));
        begin(&mut world, groups[NEAR], publish);
    }
    world.run(millis(5000 + seed * 137));
    world.notices.clear();
    world.seen_in_groups.clear();
    (world, groups[NEAR])
}

fn begin(world: &mut World, group: u64, call: Call) {
    world.call(NEAR, |engine, now| call(engine, now, group));
}

fn has_result(world: &World) -> bool {
    !world.notices.is_empty() || !world.claimed.is_empty()
}

fn faults(world: &World, node: usize) -> Vec<(Arc<str>, LinkFault)> {
    world.engine(node).expect("it runs").link_faults()
}

fn count_at_far(world: &World, kind: &str) -> usize {
    let events = world.seen_in_groups.iter().filter(|seen| seen.by == FAR);
    events.filter(|seen| seen.event.kind().word().ends_with(kind)).count()
}

#[test]
fn each_call_ends_within_its_bound_under_each_lasting_cut() {
    let mut late = Vec::new();
    for seed in seeds_of_kinds(2, 0..4) {
        for (cut_name, cut, _) in CUTS {
            for (name, bound, call) in CALLS {
                let (mut world, group) =
                    three_with(seed, if name == "claim" { voters() } else { plain() });
                cut(&mut world.network);
                let began = world.now;
                begin(&mut world, group, call);
                // No application responds here, so a request counts as done when it arrives.
                world.run_until(seconds(30), |world| {
                    has_result(world) || count_at_far(world, "request") > 0
                });
                let took = world.now.since(began);
                if took > millis(bound + 20) {
                    late.push(format!("seed {seed}, cut {cut_name}: {name} took {took:?}"));
                }
            }
        }
    }
    assert!(late.is_empty(), "{late:#?}");
}

#[test]
fn a_lock_and_a_leave_end_within_their_timeouts_under_each_lasting_cut() {
    for seed in 0..2 {
        for (name, cut, fault) in CUTS {
            let (mut world, group) = three_with(seed, voters());
            world.run(seconds(15));
            cut(&mut world.network);
            let deadline = world.now + seconds(5);
            let lock = task_calls::Call::lock(&mut world, NEAR, "a", leased()).run(&mut world);
            assert!(matches!(lock, Ok(Some(_))) && world.now < deadline, "{name}: {lock:?}");

            begin(&mut world, group, publish);
            world.leave_within(NEAR, seconds(5));
            assert!(world.run_until(seconds(5), |world| world.has_left(NEAR)), "{name}");
            world.crash(NEAR);
            world.run(seconds(10));
            let expected = if fault == LinkFault::NoUdp { "message" } else { "lagged" };
            assert!(count_at_far(&world, expected) > 0, "seed {seed}, cut {name}");
        }
    }
}

#[test]
fn each_cut_is_reported_until_it_heals_and_loses_no_message() {
    for seed in seeds(0..4) {
        for (name, cut, fault) in CUTS {
            let (mut world, group) = three(seed);
            cut(&mut world.network);
            begin(&mut world, group, publish);
            world.run(seconds(10));
            let case = format!("seed {seed}, cut {name}: {:?}", faults(&world, NEAR));
            assert!(faults(&world, NEAR).contains(&(far(), fault)), "{case}");
            let [(NEAR, Notice::GroupSent { missing, .. })] = &world.notices[..] else {
                panic!("{case}")
            };
            let is_broken = fault != LinkFault::NoUdp;
            let missing: Vec<_> = missing.iter().map(|node| Arc::clone(&node.name)).collect();
            assert_eq!(missing, is_broken.then(far).into_iter().collect::<Vec<_>>(), "{case}");
            assert_eq!(count_at_far(&world, "lagged") > 0, is_broken, "{case}");

            world.network.heal();
            (0..3).for_each(|node| world.network.close_udp(node, false));
            world.run(seconds(15));
            assert!((0..3).all(|node| faults(&world, node).is_empty()), "{case}");
            assert_eq!((count_at_far(&world, "message"), deaths(&world)), (1, 0), "{case}");
        }
    }
}

#[test]
fn the_crash_of_a_sender_behind_a_cut_causes_lagged() {
    let (mut world, group) = three(0);
    world.network.partition(&[NEAR], &[FAR]);
    world.wait_until(seconds(15), |world| count_at_far(world, "lagged") == 1);
    begin(&mut world, group, publish);
    world.crash(NEAR);
    world.wait_until(seconds(15), |world| count_at_far(world, "lagged") > 1);
}

#[test]
fn a_request_that_arrived_before_the_cut_fails() {
    let (mut world, group) = three(1);
    begin(&mut world, group, request);
    assert!(!world.run_until(seconds(20), has_result), "a slow handler is no broken link");
    world.network.partition(&[NEAR], &[FAR]);
    world.wait_until(seconds(25), has_result);
    assert!(matches!(&world.notices[0].1,
        Notice::GroupAnswer { event: Some(GroupEvent::Answer { error: Some(error), .. }), .. }
        if error.message().contains("cannot reach")));
}

#[test]
fn without_udp_members_stay_healthy_elect_broadcast_and_detect_a_crash() {
    const COUNT: usize = 12;

    let sealed = Config::new().listen_ip("10.0.0.0").keys(KEY);
    for (seed, config) in (0..).zip([plain(), sealed.clone(), sealed.udp(false)]) {
        let mut world = World::new(seed, config.lighthouses(names_of(0..3)));
        (0..COUNT).for_each(|node| world.network.close_udp(node, true));
        world.start_many(COUNT);
        world.run(seconds(30));
        world.broadcast(5, b"x");
        world.run(seconds(2));
        let count =
            |is: fn(&Event) -> bool| world.seen.iter().filter(|seen| is(&seen.event)).count();
        assert_eq!(count(|event| matches!(event, Event::Broadcast { .. })), COUNT - 1);
        assert_eq!(count(|event| matches!(event, Event::Leader { leader: Some(_), .. })), COUNT);
        assert!(
            (0..COUNT).all(|node| status_events(&world, node, NodeStatus::Suspected).is_empty())
        );
        assert_eq!(world.datagrams == 0, seed == 2);
        world.crash(7);
        world.wait_until(seconds(2), |world| deaths(world) == COUNT - 1);
    }
}

#[test]
fn loss_and_pauses_report_no_fault_and_leave_no_tunnel_in_use() {
    let mut world = World::new(1, plain());
    world.start_many(10);
    world.run(seconds(5));
    let has_fault = |world: &World| (0..10).any(|node| !faults(world, node).is_empty());
    world.network.loss_permille = 100;
    for node in 0..10 {
        world.pause(node, seconds(4));
        assert!(!world.run_until(seconds(8), has_fault));
    }
    world.network.calm();
    world.run(seconds(15));
    let before = world.stream_bytes;
    world.run(seconds(10));
    assert_eq!(world.stream_bytes, before);
}

#[test]
fn a_node_that_receives_no_udp_reports_it() {
    let (mut world, _) = three(0);
    for is_closed in [true, false] {
        world.network.close_udp(NEAR, is_closed);
        world.run(seconds(4));
        let stats = world.engine(NEAR).expect("it runs").stats();
        assert_eq!((stats.links_without_udp > 0, stats.links_broken), (is_closed, 0));
    }
}
