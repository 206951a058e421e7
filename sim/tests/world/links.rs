//! One-way links, in virtual time: both ends report them, and packet loss does not cause such
//! reports. Also tests `why`, which explains a suspicion.

use std::time::Duration;

use crate::steps::Steps;
use crate::support::{deaths, in_some_phase, millis, name_of, seeds_of_kinds};
use seafoam_proto::{Event, Hint, LinkDirection, NodeStatus};
use seafoam_sim::World;

/// Returns the link events: the reporting node, its peer and the direction that works.
fn links(world: &World) -> Vec<(usize, String, LinkDirection)> {
    let link = |event: &Event| match event {
        Event::Link { node, direction } => Some((node.name.to_string(), *direction)),
        _ => None,
    };
    let seen = world.seen.iter();
    seen.filter_map(|seen| link(&seen.event).map(|(of, way)| (seen.by, of, way))).collect()
}

/// Time limit for the detection of a one-way link: two rounds of probes at rest, and six seconds of
/// monitoring.
fn within(count: usize) -> Duration {
    millis(count as u64 * 7000 + 6000)
}

#[test]
fn both_ends_report_the_start_and_the_end_of_a_one_way_link_once() {
    let mut spans = Vec::new();
    for (count, runs) in [(3, 20), (5, 20), (30, 12)] {
        for seed in seeds_of_kinds(2, 0..runs) {
            let mut world = in_some_phase(seed, count);
            world.network.cut_one_way(1, 2); // what 1 sends does not reach 2
            let told = |world: &World| links(world).len() >= 2;
            spans.push((count, world.wait_until(within(count), told)));
            world.run(millis(30_000));
            let mut found = links(&world);
            found.sort_by_key(|(by, ..)| *by);
            let expected =
                [(1, name_of(2), LinkDirection::Inbound), (2, name_of(1), LinkDirection::Outbound)];
            assert_eq!(found, expected, "seed {seed}, {count} nodes");
            assert_eq!(world.stats(1).unwrap().links_one_way, 1);
            assert_eq!(deaths(&world), 0, "seed {seed}, {count} nodes");

            world.seen.clear();
            world.network.heal();
            world.wait_until(millis(5000), told);
            world.run(millis(10_000));
            let both = |(_, _, way): &(_, _, LinkDirection)| *way == LinkDirection::Both;
            assert!(links(&world).len() == 2 && links(&world).iter().all(both), "seed {seed}");
            assert_eq!(world.stats(1).unwrap().links_one_way, 0);
        }
    }
    for count in [3, 5, 30] {
        let mut of: Vec<_> =
            spans.iter().filter(|(n, _)| *n == count).map(|(_, span)| span.as_millis()).collect();
        of.sort_unstable();
        println!("{count} nodes: median {} ms, most {} ms", of[of.len() / 2], of[of.len() - 1]);
    }
}

#[test]
fn a_changed_direction_is_reported_again() {
    let mut world = in_some_phase(1, 5);
    world.network.cut_one_way(1, 2);
    world.wait_until(within(5), |world| links(world).len() == 2);
    world.seen.clear();
    world.network.heal();
    world.network.cut_one_way(2, 1);
    world.wait_until(millis(20_000), |world| links(world).len() == 2);
    let mut found = links(&world);
    found.sort_by_key(|(by, ..)| *by);
    let expected =
        [(1, name_of(2), LinkDirection::Outbound), (2, name_of(1), LinkDirection::Inbound)];
    assert_eq!(found, expected);
}

#[test]
fn packet_loss_is_not_reported_as_a_one_way_link() {
    for permille in [50, 200] {
        for seed in seeds_of_kinds(2, 0..4) {
            let mut world = in_some_phase(seed, 30);
            world.network.loss_permille = permille;
            world.network.stream_loss_permille = permille;
            world.run(millis(60_000));
            assert_eq!(links(&world), [], "seed {seed}, loss {permille}");
        }
    }
}

#[test]
fn a_link_that_fails_both_ways_is_not_reported_as_one_way() {
    let mut world = in_some_phase(3, 5);
    world.network.partition(&[1], &[2]);
    world.run(millis(40_000));
    assert_eq!(links(&world), []);
    assert_eq!(deaths(&world), 0);
    assert!(world.is_whole());
}

#[test]
fn the_link_to_a_dead_member_is_not_monitored() {
    let mut world = in_some_phase(4, 5);
    world.network.cut_one_way(1, 2);
    world.wait_until(within(5), |world| links(world).len() == 2);
    world.crash(2);
    let dead = |world: &World| world.status(2, 1) == Some(NodeStatus::Dead);
    world.wait_until(millis(20_000), dead);
    world.wait_until(millis(5000), |world| world.stats(1).unwrap().links_one_way == 0);
    assert_eq!(links(&world).len(), 2, "a death causes no link event");
}

#[test]
fn why_returns_the_failed_probes_the_witnesses_and_the_times() {
    let mut hints = Vec::new();
    for seed in 0..20 {
        let mut world = in_some_phase(seed, 6);
        if seed % 2 == 0 {
            world.vanish(5);
        } else {
            world.crash(5);
        }
        world.wait_until_dead(5, millis(10_000));
        for by in 0..5 {
            let now = world.now;
            let why = world.engine(by).unwrap().why(now, &name_of(5)).unwrap();
            assert_eq!(why.node.status, NodeStatus::Dead);
            assert!((0..5).any(|accuser| *why.accuser == name_of(accuser)), "{why:?}");
            assert!(why.suspected_millis >= why.since_millis, "{why:?}");
            assert!(why.heard_millis >= why.suspected_millis, "{why:?}");
            assert!(!why.witnesses.is_empty() && !why.witnesses.contains(&name_of(5).into()));
            assert_eq!(why.witnesses.len(), why.witness_hints.len());
            assert_eq!(why.witnesses.len(), why.witness_millis.len());
            assert!(why.witness_millis.is_sorted_by(|a, b| a >= b), "{why:?}");
            let helpers = why.helpers_failed.len() + why.helpers_silent.len();
            assert!(helpers == 0 || helpers == 3, "{why:?}");
            if seed % 2 == 0 && helpers > 0 {
                assert_eq!(why.helpers_failed.len(), 3, "all relays report a failure: {why:?}");
            }
            if why.own_ping_failed {
                hints.push((seed % 2 == 0, why.own_hint));
            }
        }
        let alive = world.engine(0).unwrap().why(world.now, &name_of(1)).unwrap();
        assert!(alive.accuser.is_empty() && alive.suspected_millis == 0, "{alive:?}");
        assert!(
            alive.witnesses.is_empty() && alive.own_hint == Hint::None && !alive.own_ping_failed
        );
    }
    assert!(hints.contains(&(true, Hint::Silent)) && hints.contains(&(false, Hint::Gone)));
    assert!(!hints.contains(&(true, Hint::Gone)) && !hints.contains(&(false, Hint::Silent)));
}

#[test]
fn why_reports_a_paused_process_as_hung() {
    let mut world = in_some_phase(7, 6);
    world.pause(5, millis(9000));
    let hung = |world: &World| {
        (0..5).any(|by| {
            let why = world.engine(by).unwrap().why(world.now, &name_of(5)).unwrap();
            why.own_hint == Hint::Hung && why.node.status == NodeStatus::Suspected
        })
    };
    world.wait_until(millis(8000), hung);
    world.wait_until_whole(millis(20_000));
    let why = world.engine(0).unwrap().why(world.now, &name_of(5)).unwrap();
    assert_eq!(
        (why.own_hint, why.suspected_millis),
        (Hint::None, 0),
        "the suspicion is over: {why:?}"
    );
}
