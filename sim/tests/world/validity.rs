//! Validity: which side may act after a partition, how soon all nodes know, and that the state does
//! not flap.

use std::time::Duration;

use seafoam_proto::ValidityState::{Fallback, Forming, Invalid, Valid};
use seafoam_proto::{Config, Event, EventKind, Time, Validity, ValidityBasis, ValidityState};
use seafoam_sim::World;

use crate::steps::Steps;
use crate::support::{listing, millis, name_of, plain, seconds, started};

const LIGHTHOUSES: usize = 3;

/// Returns a configuration in which the first `count` nodes are the lighthouses.
fn listed(count: usize, rule: &str) -> Config {
    listing(0..count).validity_rule(rule)
}

fn validity(world: &World, node: usize) -> Validity {
    Validity::clone(world.engine(node).unwrap().validity())
}

fn state(world: &World, node: usize) -> ValidityState {
    validity(world, node).state
}

fn all(world: &World, nodes: impl IntoIterator<Item = usize>, wanted: ValidityState) -> bool {
    nodes.into_iter().all(|node| state(world, node) == wanted)
}

/// Returns how often the state of a node changed in the recorded events.
fn changes(world: &World, node: usize) -> usize {
    let mut last = None;
    let mut count = 0;
    for event in world.events_at(node) {
        if let Event::Validity { validity } = event {
            count += usize::from(last.replace(validity.state) != Some(validity.state));
        }
    }
    count
}

/// Starts a cluster and waits until it is at rest and all nodes are VALID.
fn at_rest(seed: u64, nodes: usize, config: Config) -> World {
    let mut world = started(seed, config, nodes);
    let valid = |world: &World| world.is_whole() && all(world, 0..nodes, Valid);
    assert!(world.run_until(seconds(30), valid), "never valid");
    world.run(seconds(10));
    world.seen.clear();
    world
}

/// Time limit for the detection of a cut: five beacons, and half a probe interval for each doubling
/// of the cluster size.
fn longest(nodes: usize) -> Duration {
    let rounds = usize::BITS - (nodes - 1).leading_zeros();
    seconds(5) + millis(250) * rounds
}

#[test]
fn a_new_cluster_is_valid_within_four_seconds() {
    for (seed, nodes) in [(1, 4), (2, 10), (3, 100)] {
        let mut world = World::new(seed, listed(LIGHTHOUSES, "majority"));
        world.start(&[0]);
        assert_eq!(state(&world, 0), Forming);
        assert_eq!(validity(&world, 0).seen.len(), 1, "a lighthouse counts itself");
        world.start_many(nodes - 1);
        let valid = |world: &World| all(world, 0..nodes, Valid);
        world.wait_until(seconds(4), valid);
        eprintln!(
            "{nodes} nodes: all VALID after {:.2} s",
            world.now.since(Time::ZERO).as_secs_f64()
        );
        world.run(seconds(5));
        let last = validity(&world, nodes - 1);
        assert_eq!((last.basis, last.needed), (ValidityBasis::Listed, 2));
        assert_eq!((last.seen.len(), last.missing.len()), (3, 0));
    }
}

#[test]
#[ignore = "long"]
fn after_a_partition_the_minority_is_invalid_and_the_majority_stays_valid() {
    for (seed, nodes) in [(1, 10), (2, 100), (3, 100), (4, 33)] {
        let mut world = at_rest(seed, nodes, listed(LIGHTHOUSES, "majority"));
        // The left side has one lighthouse and about half of the other nodes.
        let (left, right): (Vec<_>, Vec<_>) = (0..nodes)
            .partition(|node| *node == 0 || *node >= LIGHTHOUSES && node.is_multiple_of(2));
        world.network.partition(&left, &right);
        let cut = world.now;
        let invalid = |world: &World| all(world, left.clone(), Invalid);
        world.wait_until(longest(nodes) + millis(300), invalid);
        let took = world.now.since(cut).as_secs_f64();
        world.run(seconds(20));
        assert!(all(&world, left.clone(), Invalid));
        for node in &right {
            assert_eq!(changes(&world, *node), 1, "{node} saw a lighthouse go and stayed VALID");
            assert_eq!(state(&world, *node), Valid);
        }
        world.network.heal();
        let healed = world.now;
        // Contact begins when the first node of the left side sees a lighthouse of the other side
        // again.
        let lists = |world: &World| left.iter().any(|node| validity(world, *node).seen.len() > 1);
        assert!(world.run_until(seconds(30), lists), "no contact");
        let contact = world.now;
        let valid = |world: &World| all(world, 0..nodes, Valid);
        assert!(world.run_until(seconds(4), valid), "{nodes} nodes not valid again");
        eprintln!(
            "{nodes} nodes: INVALID {took:.2} s after the cut, contact {:.2} s after the heal, VALID \
             {:.2} s later",
            contact.since(healed).as_secs_f64(),
            world.now.since(contact).as_secs_f64()
        );
    }
}

#[test]
fn an_unstable_link_does_not_make_validity_flap() {
    let nodes = 9;
    let mut world = at_rest(5, nodes, listed(LIGHTHOUSES, "all"));

    for _ in 0..30 {
        // Shorter than the time after which a member is reported as DEAD.
        world.isolate(nodes - 1);
        world.run(millis(900));
        world.network.heal();
        world.run(millis(900));
    }
    assert_eq!((0..nodes).map(|node| changes(&world, node)).sum::<usize>(), 0);
    assert!(all(&world, 0..nodes, Valid));
    // Longer cuts: nodes become INVALID once, and VALID after the contact has lasted for two
    // seconds.
    for _ in 0..5 {
        world.isolate(0);
        world.run(seconds(9));
        assert!(all(&world, 0..nodes, Invalid));
        for _ in 0..6 {
            world.network.heal();
            world.run(seconds(1));
            world.isolate(0);
            world.run(millis(1500));
        }
        world.network.heal();
        world.run(seconds(6));
        assert!(all(&world, 0..nodes, Valid));
    }
    for node in 0..nodes {
        let changes = changes(&world, node);
        assert!(changes <= 30, "{node}: {changes} changes");
    }
}

#[test]
fn packet_loss_of_20_percent_makes_no_node_invalid() {
    let mut world = at_rest(6, 50, listed(5, "majority"));
    world.network.loss_permille = 200;
    world.network.stream_loss_permille = 200;
    world.run(seconds(120));
    let states = |seen: &seafoam_sim::Seen| matches!(&seen.event, Event::Validity { validity } if validity.state != Valid);
    assert_eq!(world.seen.iter().filter(|seen| states(seen)).count(), 0);
}

#[test]
fn only_the_new_instance_of_a_restarted_lighthouse_counts() {
    let mut world = at_rest(7, 8, listed(LIGHTHOUSES, "all"));
    world.record();
    world.run(seconds(3));
    let old: Vec<_> = world.recorded().iter().filter(|one| one.0 == 0).cloned().collect();
    world.crash(0);
    world.wait_until(seconds(10), |world| all(world, 1..8, Invalid));
    // Replayed packets of the dead instance do not count.
    for (from, to, bytes) in old {
        world.inject(from, to, bytes);
    }
    world.run(seconds(3));
    assert!(all(&world, 1..8, Invalid));
    world.restart(0, &[1]);
    let back = world.now;
    world.wait_until(seconds(4), |world| all(world, 0..8, Valid));
    assert!(world.now.since(back) >= seconds(2), "VALID is delayed by the hold time");
}

#[test]
fn a_node_is_invalid_after_a_long_pause_and_valid_again_after_the_hold_time() {
    let mut world = at_rest(8, 8, listed(LIGHTHOUSES, "majority"));
    world.pause(7, seconds(9));
    world.run(seconds(9) + millis(10));
    assert_eq!(state(&world, 7), Invalid, "beacons that waited in its socket are outdated");
    world.run(seconds(4));
    assert_eq!(state(&world, 7), Valid);
}

#[test]
fn rules_that_allow_two_valid_sides_log_a_warning() {
    let warned = |rule: &str, count: usize| {
        let mut world = World::new(9, listed(count, rule));
        world.watch();
        world.start(&[]);
        let said = world.take_happened();
        said.iter().any(|one| format!("{one:?}").contains("both sides can be VALID"))
    };
    assert!(warned("any", 3) && warned("2", 4) && warned("1", 2));
    assert!(!warned("any", 1) && !warned("2", 3) && !warned("majority", 4) && !warned("all", 2));
}

#[test]
fn learned_lighthouses_count_only_if_the_rule_is_a_number() {
    for (rule, counts) in [("majority", false), ("2", true)] {
        let mut world = World::new(10, plain().validity_rule(rule));
        world.start(&[]);
        world.configure(plain().validity_rule(rule).is_lighthouse(true));
        world.start(&[0]);
        world.start(&[0]);
        world.configure(plain().validity_rule(rule));
        world.start(&[0]);
        assert_eq!(state(&world, 0), Fallback);
        world.wait_until(seconds(6), |world| all(world, 0..4, Valid));
        world.run(seconds(3));
        for node in 0..4 {
            let validity = validity(&world, node);
            assert_eq!((validity.basis, validity.needed), (ValidityBasis::Learned, 2));
            assert_eq!(validity.seen.len(), 2);
            let until = world.engine(node).unwrap().valid_until();
            assert_eq!(until > world.now, counts, "{rule}");
            assert!(!world.engine(node).unwrap().is_valid(), "no election without a list");
        }
        // A dead lighthouse still counts. One that leaves does not.
        world.crash(1);
        world.run(seconds(12));
        assert_eq!(validity(&world, 3).missing, [name_of(1).into()]);
        assert_eq!(state(&world, 3), Invalid);
        world.leave(2);
        world.run(seconds(3));
        let after = validity(&world, 3);
        assert_eq!(after.seen.len() + after.missing.len(), 1, "{after}");
    }
}

#[test]
fn fallback_disables_validity() {
    let mut world = started(11, listed(LIGHTHOUSES, "majority").fallback(true), 4);
    world.run(seconds(10));
    assert!(world.is_whole());
    assert!(all(&world, 0..4, Fallback));
    assert!(world.seen_of(EventKind::Validity).is_empty());
}

/// Beacons add only a few bytes to each datagram, and need few datagrams of their own.
#[test]
fn beacons_add_few_bytes_to_datagrams() {
    let cost = |lighthouses: usize| {
        let config = if lighthouses == 0 { plain() } else { listed(lighthouses, "majority") };
        let config = config.leader_eligible(false);
        let mut world = started(12, config, 30);
        world.run(seconds(30));
        let (bytes, datagrams) = (world.bytes, world.datagrams);
        world.run(seconds(60));
        (world.bytes - bytes, world.datagrams - datagrams)
    };
    let (none, sent) = cost(0);
    for (lighthouses, most) in [(3, 9 * 3), (15, 9 * 15)] {
        let (bytes, datagrams) = cost(lighthouses);
        let more = bytes as f64 / datagrams as f64 - none as f64 / sent as f64;
        eprintln!("{lighthouses} lighthouses: {more:.1} bytes a datagram more, {datagrams} sent");
        assert!(more <= f64::from(most));
        assert!(datagrams * 10 < sent * 14, "{datagrams} datagrams, {sent} without lighthouses");
    }
}
