//! The swarm: random faults, then a healed network at rest. Also tests that the checkers detect
//! violations.

use std::sync::Arc;

use seafoam_proto::{Event, Node, NodeStatus, Notice, Time, Validity, ValidityState};
use seafoam_sim::checkers::{Checkers, Sent, payload};
use seafoam_sim::swarm_options::Options;
use seafoam_sim::{Happened, Happening, World, swarm};

use crate::steps::Steps;
use crate::support::{name_of, plain, seconds};

/// Seeds that have revealed defects: members of other datacenters that stayed listed forever
/// (2004503 to 2010243, 2013476), reports of a member with an older clock about a newer process, a
/// ping that waited in an uplink for half a minute (2011726, 2014072), a timeout of twelve seconds
/// (2014028), a newcomer that died with the datacenter that it had just joined (2014527, 2030508),
/// a node that judged others while it left (2024356), survivors that exchanged too few packets
/// among many dead members (2018805, 2019629), a last remaining member (2021781, 2026839), two
/// members with one address (2015450, 2021131), endless pings to an ended process of another
/// datacenter (4000666), a message that was repeated under a later generation of its sender
/// (4013643), and an earlier generation that did not learn which generation it had to exceed
/// (4061961).
#[test]
#[ignore = "long"]
fn seeds_that_revealed_defects_pass() {
    for seed in [
        2_000_754, 2_001_319, 2_004_503, 2_004_811, 2_006_866, 2_007_498, 2_007_520, 2_008_154,
        2_008_989, 2_009_474, 2_009_616, 2_010_043, 2_010_243, 2_011_726, 2_013_476, 2_014_028,
        2_014_072, 2_014_527, 2_010_594, 2_012_287, 2_019_629, 2_024_356, 2_030_508, 2_015_450,
        2_018_805, 2_021_131, 2_021_781, 2_026_839, 3_000_684, 3_095_077, 3_064_688, 3_085_621,
        4_000_666, 4_013_643, 4_021_326, 4_061_961,
    ] {
        let outcome = swarm::run(Options::draw(seed, None));
        assert!(outcome.violations.is_empty(), "seed {seed}: {:?}", outcome.violations);
    }
}

/// When the cluster should have been at rest, a survivor had learned of dead members but had not
/// judged them (52506), and the election used up its ballot counters again and again (224002).
#[test]
fn seeds_with_programs_that_revealed_defects_pass() {
    for seed in [52_506, 224_002] {
        let outcome = swarm::run(Options::draw(seed, None).with_programs());
        assert!(outcome.violations.is_empty(), "seed {seed}: {:?}", outcome.violations);
    }
}

#[test]
fn a_seed_repeats_its_run_and_another_seed_gives_a_different_one() {
    for seed in [3, 11, 17] {
        let run = |seed| swarm::run(Options::draw(seed, None));
        let (first, again) = (run(seed), run(seed));
        assert_eq!(first.trace, again.trace, "seed {seed}");
        assert_eq!(first.datagrams, again.datagrams, "seed {seed}");
        assert_ne!(first.trace, run(seed + 1000).trace, "seed {seed}");
    }
}

/// Four nodes and their checkers. The tests pass invented events to the checkers.
struct Made {
    world: World,
    checkers: Checkers,
}

fn made() -> Made {
    let mut world = World::new(1, plain());
    world.watch();
    world.start_many(4);
    world.wait_until_whole(seconds(10));
    world.run(seconds(3));
    let mut checkers = Checkers::all();
    checkers.facts.datagram_bytes = 1200;
    checkers.facts.fair = true;
    let happened = world.take_happened();
    checkers.observe(&happened);
    checkers.inspect(&world);
    checkers.conclude(&world);
    assert!(checkers.violations().is_empty(), "{:?}", checkers.violations());
    Made { world, checkers }
}

impl Made {
    fn node(&self, of: usize) -> Node {
        self.world.view(0, &name_of(of)).unwrap().clone()
    }

    fn happens(&mut self, by: usize, what: Happening) {
        self.checkers.observe(&[Happened { at: Time(9_000_000), by, what }]);
    }

    fn told(&mut self, by: usize, event: Event) {
        self.happens(by, Happening::Told(Notice::Event(event)));
    }

    fn status(&mut self, by: usize, of: usize, from: NodeStatus, to: NodeStatus) {
        let node = Node { status: to, ..self.node(of) };
        let source = node.name.clone();
        self.told(by, Event::Status { node: node.into(), status: to, previous: from, source });
    }

    /// Returns the names of the checkers that found a violation.
    fn found(&self) -> Vec<&'static str> {
        let mut names: Vec<_> = self.checkers.violations().iter().map(|v| v.checker).collect();
        names.dedup();
        names
    }
}

#[test]
fn the_checkers_detect_false_deaths_and_invalid_events() {
    let mut made = made();
    made.status(1, 2, NodeStatus::Alive, NodeStatus::Dead);
    assert_eq!(made.found(), ["accuracy"]);

    let mut made = self::made();
    made.status(1, 2, NodeStatus::Suspected, NodeStatus::Alive);
    assert_eq!(made.found(), ["order"], "the node was not suspected");

    let mut made = self::made();
    made.status(1, 2, NodeStatus::Alive, NodeStatus::Left);
    made.status(1, 2, NodeStatus::Left, NodeStatus::Alive);
    assert_eq!(made.found(), ["order"], "a node that left does not return");

    let mut made = self::made();
    made.world.crash(3);
    let happened = made.world.take_happened();
    made.checkers.observe(&happened);
    made.checkers.conclude(&made.world);
    assert_eq!(made.found(), ["completeness"], "no node has reported the crash");

    let mut made = self::made();
    let (node, other_address) = (made.node(1).into(), "10.0.0.9:7000".into());
    made.told(1, Event::Conflict { node, other_address });
    assert_eq!(made.found(), ["accuracy"]);
}

#[test]
fn only_a_running_process_may_return_without_a_higher_incarnation() {
    for (runs, expected) in [(false, vec!["order"]), (true, vec![])] {
        let mut made = made();
        made.checkers.facts.fair = false;
        if !runs {
            let what = Happening::Ended { left: false };
            made.checkers.observe(&[Happened { at: Time(8_000_000), by: 2, what }]);
        }
        made.status(1, 2, NodeStatus::Alive, NodeStatus::Dead);
        made.status(1, 2, NodeStatus::Dead, NodeStatus::Alive);
        assert_eq!(made.found(), expected);
    }
}

#[test]
fn the_identity_checker_detects_invented_records() {
    let mut made = made();
    let node = Node { incarnation: 77, ..made.node(2) };
    made.happens(1, Happening::Put(Box::new(node)));
    assert_eq!(made.found(), ["identity"]);

    let mut made = self::made();
    let node = Node { name: "nobody".into(), ..made.node(2) };
    made.happens(1, Happening::Put(Box::new(node)));
    assert_eq!(made.found(), ["identity"]);
}

#[test]
fn the_payload_checkers_detect_duplicates_losses_and_inventions() {
    let bytes = payload(5, 20);
    let sent = Sent { at: Time::ZERO, from: (0, 1), wanted: vec![(1, 1), (2, 1)], bytes };
    let bytes: std::sync::Arc<[u8]> = sent.bytes.clone().into();
    let broadcast = |made: &Made| Event::Broadcast {
        origin: made.node(0).into(),
        index: 1,
        label: seafoam_proto::Label::new("10.0.0.0:7000".parse().unwrap(), 1),
        bytes: bytes.clone(),
    };

    let mut made = made();
    let event = broadcast(&made);
    made.told(1, event.clone());
    assert_eq!(made.found(), ["broadcast at most once"], "no node sent it");

    let mut made = self::made();
    made.checkers.facts.broadcasts.insert(5, sent.clone());
    made.told(1, event.clone());
    assert!(made.found().is_empty());
    made.checkers.conclude(&made.world);
    assert_eq!(made.found(), ["broadcast to all"], "node 2 did not receive it");

    let mut made = self::made();
    made.checkers.facts.broadcasts.insert(5, sent.clone());
    made.told(1, event.clone());
    made.told(1, event.clone());
    assert_eq!(made.found(), ["broadcast at most once"], "a duplicate");

    let mut made = self::made();
    made.checkers.facts.broadcasts.insert(5, sent.clone());
    made.told(0, event);
    assert_eq!(made.found(), ["broadcast at most once"], "delivered to its origin");

    let mut made = self::made();
    made.checkers.facts.messages.insert(5, sent);
    let message = Event::Message { sender: made.node(0).into(), bytes };
    made.told(1, message.clone());
    made.told(1, message);
    assert_eq!(made.found(), ["message at most once"]);
    let outcome = Notice::Sent { ticket: 6, acknowledged: true, is_member_gone: false };
    let lost = Sent { at: Time::ZERO, from: (0, 1), wanted: Vec::new(), bytes: payload(6, 20) };
    made.checkers.facts.messages.insert(6, lost);
    made.happens(0, Happening::Told(outcome));
    made.checkers.conclude(&made.world);
    assert_eq!(made.found(), ["message at most once", "message delivery"]);
}

#[test]
fn the_receipt_checker_detects_false_and_missing_receipts() {
    let receipt = |confirmed, missing| {
        Happening::Told(Notice::Receipt { ticket: 7, index: 1, confirmed, missing })
    };
    let asked = || {
        let mut made = made();
        let process = made.checkers.facts.process(1).unwrap();
        made.checkers.facts.receipts.insert(7, (Time(9_000_000), process, true));
        made
    };
    let mut never_had_it = made();
    let node = Arc::new(never_had_it.node(2));
    never_had_it.happens(1, receipt(vec![Arc::clone(&node)], vec![]));
    assert_eq!(never_had_it.found(), ["receipts"]);

    let mut lives = asked();
    lives.happens(1, receipt(vec![], vec![node]));
    assert_eq!(lives.found(), ["receipts"]);

    let mut made = asked();
    made.checkers.conclude(&made.world);
    assert_eq!(made.found(), ["receipts"]);
}

#[test]
fn the_checkers_detect_wrong_tables_sizes_and_validity() {
    let mut made = made();
    made.checkers.facts.tags.insert(2, "a=b".into());
    made.checkers.conclude(&made.world);
    assert_eq!(made.found(), ["tags"]);

    let mut made = self::made();
    let name = name_of(3);
    made.world.command(1, |engine, now| drop(engine.remove_node(now, &name)));
    made.checkers.conclude(&made.world);
    assert!(made.found().contains(&"agreement"), "{:?}", made.found());

    let mut made = self::made();
    made.happens(1, Happening::Sent { bytes: 1201 });
    assert_eq!(made.found(), ["bounds"]);

    // VALID, although one lighthouse is needed and none is seen.
    let mut made = self::made();
    let needed = Validity { state: ValidityState::Valid, needed: 1, ..Validity::fallback() };
    made.told(1, Event::Validity { validity: needed.into() });
    assert_eq!(made.found(), ["validity"]);

    let names: Vec<_> = made.checkers.names().collect();
    assert_eq!(names.len(), 13, "a checker without a test: {names:?}");
}
