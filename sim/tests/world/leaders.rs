//! Elections in virtual time: there is at most one leader, whatever fails.

use std::time::Duration;

use crate::steps::Steps;
use crate::support::{
    has_leader, listing, millis, name_of, plain, seconds, seeds, started, with_disks,
};
use seafoam_proto::unstable::HoldKey;
use seafoam_proto::{Event, EventKind, NodeRank};
use seafoam_sim::{Random, Tenure, World};

/// Starts `count` nodes with disks, of which the first three are voters. Waits for a leader
/// and returns it.
fn led(seed: u64, count: usize) -> (World, usize) {
    let mut world = with_disks(seed, listing(0..3), count);
    let leader = world.wait_for_leader(seconds(12));
    (world, leader)
}

/// Waits for a leader other than `old`. Returns it, and the time that this took.
fn successor(world: &mut World, old: usize, most: Duration) -> (usize, Duration) {
    let other = |world: &World| world.leading().find(|(node, _)| *node != old);
    let took = world.wait_until(most, |world| other(world).is_some());
    (other(world).unwrap().0, took)
}

fn hand_over(world: &mut World, leader: usize, heir: usize) {
    let name = name_of(heir);
    world.resign(leader, Some(&name), 9).unwrap().unwrap();
}

#[test]
fn all_nodes_agree_on_one_leader() {
    for seed in seeds(0..10) {
        let (mut world, leader) = led(seed, 7);
        let name = name_of(leader);
        world.run(seconds(2));
        for node in 0..7 {
            let seen = world.engine(node).unwrap().leader().map(|(name, _)| name.to_string());
            assert_eq!(seen.as_deref(), Some(&*name), "seed {seed}: node {node}");
            assert_eq!(world.view(node, &name).unwrap().rank, NodeRank::Leader);
        }
        world.run(seconds(60));
        world.assert_tenures(1);
        world.assert_sound_leaders();
    }
}

/// Leader announcements spread by random gossip, so a node can miss several in a row. It must not
/// report the loss of a leader that still leads.
#[test]
#[ignore = "long"]
fn no_node_reports_the_loss_of_a_leader_at_rest() {
    for seed in 0..4 {
        let (mut world, _) = led(seed, 10);
        world.run(seconds(10));
        world.seen.clear();
        world.run(seconds(3 * 3600));
        let told = world.seen_of(EventKind::Leader);
        assert!(told.is_empty(), "seed {seed}: {told:?}");
    }
}

#[test]
fn a_killed_leader_is_replaced_after_its_lease() {
    for seed in seeds(0..20) {
        let (mut world, leader) = led(seed, 7);
        world.run(millis(1000 + 137 * seed));
        world.crash(leader);
        let (next, took) = successor(&mut world, leader, seconds(6));
        assert!(took < millis(3700), "seed {seed}: {took:?}");
        world.run(seconds(2));
        let terms: Vec<_> = world.tenures().iter().map(|tenure| tenure.term).collect();
        assert!(terms.is_sorted() && terms.len() == 2, "seed {seed}: {terms:?}");
        assert_ne!(next, leader);
        world.assert_sound_leaders();
    }
}

#[test]
fn a_leader_that_resigns_is_replaced_at_once() {
    for seed in seeds(0..20) {
        let (mut world, leader) = led(seed, 7);
        world.run(seconds(3));
        world.resign(leader, None, 9).unwrap().unwrap();
        assert_eq!(world.leads(leader), None);
        let (_, took) = successor(&mut world, leader, seconds(6));
        assert!(took < millis(500), "seed {seed}: {took:?}");
        world.assert_sound_leaders();
    }
}

#[test]
fn leadership_is_transferred_to_the_chosen_node() {
    for seed in seeds(0..20) {
        let (mut world, leader) = led(seed, 7);
        world.run(seconds(3));
        let heir = (leader + 3) % 7;
        hand_over(&mut world, leader, heir);
        let (next, took) = successor(&mut world, leader, seconds(6));
        assert_eq!(next, heir, "seed {seed}");
        assert!(took < millis(500), "seed {seed}: {took:?}");
        world.assert_sound_leaders();
    }
}

fn seek(world: &mut World, node: usize, seeks: bool) {
    world.call(node, |engine, now| engine.want_hold(now, &HoldKey::Lead, seeks));
}

/// A node can be elected because it is eligible. If a program on another node waits for leadership,
/// the leader transfers it to that node. If both programs wait, the leader keeps it.
#[test]
fn a_node_that_wants_leadership_gets_it_from_one_that_does_not() {
    for seed in seeds(0..20) {
        let (mut world, leader) = led(seed, 7);
        world.run(seconds(5));
        let heir = (leader + 3) % 7;
        seek(&mut world, heir, true);
        let (next, took) = successor(&mut world, leader, seconds(6));
        assert_eq!(next, heir, "seed {seed}");
        assert!(took < millis(1500), "seed {seed}: {took:?}");
        seek(&mut world, leader, true);
        world.run(seconds(20));
        world.assert_tenures(2);
        seek(&mut world, heir, false);
        assert_eq!(successor(&mut world, heir, seconds(6)).0, leader, "seed {seed}");
        world.assert_sound_leaders();
    }
}

/// An explicit transfer also holds if the receiver's program does not wait for leadership.
#[test]
fn transferred_leadership_stays_for_half_a_minute() {
    let (mut world, leader) = led(1, 7);
    seek(&mut world, leader, true);
    world.run(seconds(5));
    let heir = (leader + 3) % 7;
    hand_over(&mut world, leader, heir);
    assert_eq!(successor(&mut world, leader, seconds(6)).0, heir);
    world.run(seconds(29));
    assert_eq!(world.leading().next().map(|(node, _)| node), Some(heir));
    assert_eq!(successor(&mut world, heir, seconds(6)).0, leader);
    world.assert_sound_leaders();
}

/// The waiting node may have no connection to the lighthouses. Each leader tries to transfer
/// leadership to it once in 30 s.
#[test]
fn failed_transfers_do_not_interrupt_the_leader_repeatedly() {
    let (mut world, leader) = led(2, 7);
    let others: Vec<_> = (3..7).filter(|node| *node != leader).collect();
    let seeker = others[0];
    for lighthouse in 0..3 {
        world.network.cut_one_way(seeker, lighthouse);
    }
    seek(&mut world, seeker, true);
    world.run(seconds(95));
    let now = world.now;
    let led = |tenure: &Tenure| tenure.to.unwrap_or(now).since(tenure.from);
    let all: Duration = world.tenures().iter().map(led).sum();
    assert!(all > seconds(70), "{:?}", world.tenures());
    assert!(world.tenures().iter().all(|tenure| tenure.node != seeker), "{:?}", world.tenures());
    world.assert_sound_leaders();
}

#[test]
#[ignore = "long"]
fn pauses_below_the_lease_rarely_depose_a_leader() {
    let shares: Vec<_> = (0..10)
        .map(|seed| {
            let (mut world, _) = led(seed, 7);
            let mut random = Random::new(seed);
            let mut pauses = [(); 7].map(|()| world.now + random.span(seconds(0), seconds(8)));
            let samples = (0..1000).filter(|_| {
                for (node, next) in pauses.iter_mut().enumerate() {
                    if *next <= world.now {
                        let pause = random.span(millis(500), seconds(2));
                        world.pause(node, pause);
                        *next = world.now + pause + random.span(seconds(4), seconds(12));
                    }
                }
                world.run(millis(100));
                has_leader(&world)
            });
            let permille = samples.count();
            world.assert_sound_leaders();
            permille
        })
        .collect();
    println!("permille of the time with a leader: {shares:?}");
    assert!(shares.iter().sum::<usize>() >= 9700);
}

#[test]
fn a_paused_leader_does_not_lead_when_it_resumes() {
    for seed in seeds(0..10) {
        let (mut world, leader) = led(seed, 7);
        world.run(seconds(2));
        world.pause(leader, seconds(6));
        world.run(seconds(4));
        assert_eq!(world.leads(leader), None, "seed {seed}: its lease expired during the pause");
        let (_, took) = successor(&mut world, leader, seconds(2));
        assert!(took < seconds(1), "seed {seed}");
        world.run(seconds(10));
        assert_eq!(world.leads(leader), None, "seed {seed}");
        world.assert_sound_leaders();
    }
}

#[test]
fn a_minority_has_no_leader() {
    for seed in seeds(0..10) {
        let (mut world, leader) = led(seed, 7);
        world.run(seconds(2));
        // The leader's side of the partition has one lighthouse.
        let other = (0..3).find(|node| *node != leader).unwrap();
        let minority = [leader, other];
        let minority = if leader < 3 { &minority[..1] } else { &minority[..] };
        let others: Vec<_> = (0..7).filter(|node| !minority.contains(node)).collect();
        world.network.partition(minority, &others);
        let (next, _) = successor(&mut world, leader, seconds(6));
        assert!(!minority.contains(&next), "seed {seed}");
        assert_eq!(world.leads(leader), None);
        world.run(seconds(20));
        world.network.heal();
        world.run(seconds(20));
        assert_eq!(world.leading().count(), 1, "seed {seed}");
        world.assert_sound_leaders();
    }
}

#[test]
fn packet_loss_does_not_depose_a_leader() {
    for seed in seeds(0..4) {
        let (mut world, leader) = led(seed, 7);
        world.network.loss_permille = 100;
        world.run(seconds(600));
        world.assert_tenures(1);
        assert!(world.leads(leader).is_some());
        world.assert_sound_leaders();
    }
}

#[test]
fn a_rolling_restart_of_the_lighthouses_keeps_the_leader() {
    for seed in seeds(0..6) {
        let (mut world, leader) = led(seed, 7);
        for node in (0..3).filter(|node| *node != leader) {
            world.run(seconds(6));
            world.restart(node, &[(node + 1) % 7]);
        }
        world.run(seconds(6));
        world.assert_tenures(1);
        world.assert_sound_leaders();
    }
}

#[test]
fn the_loss_of_leadership_is_reported_before_the_next_leader() {
    for seed in seeds(0..10) {
        let (mut world, leader) = led(seed, 5);
        world.run(seconds(2));
        world.seen.clear();
        world.pause(leader, seconds(5));
        world.run(seconds(12));
        let told: Vec<_> = world
            .events_at(leader)
            .filter_map(|event| match event {
                Event::Leader { leader, term, .. } => Some((leader.is_some(), *term)),
                _ => None,
            })
            .collect();
        assert_eq!(told.first().map(|(some, _)| *some), Some(false), "seed {seed}: {told:?}");
        assert!(told.iter().map(|(_, term)| term).is_sorted(), "seed {seed}: {told:?}");
        world.assert_sound_leaders();
    }
}

/// Random faults, then a healed network. `seafoam-sim run --scenario leaders` tries more seeds.
#[test]
fn random_faults_cause_neither_two_leaders_nor_a_repeated_term() {
    for seed in seeds(0..60) {
        let outcome = seafoam_sim::swarm_leaders::run(seed, seconds(60));
        assert_eq!(outcome.violations, [] as [String; 0], "seed {seed}: {}", outcome.drawn);
    }
}

#[test]
fn a_waiting_node_gets_the_lead_after_changes_of_the_voters() {
    assert_eq!(seafoam_sim::swarm_leaders::run(5, seconds(300)).violations, [] as [String; 0]);
}

#[test]
fn a_lighthouse_with_another_configuration_is_ignored() {
    for seed in seeds(0..4) {
        let mut world = World::new(seed, listing(0..3).leader_lease_millis(2000_u32));
        world.start(&[0]);
        world.configure(listing(0..3));
        world.start_many(4);
        // The first lighthouse has a different lease. The other two still are a majority.
        world.run(seconds(20));
        let leading: Vec<_> = world.leading().map(|(node, _)| node).collect();
        assert_eq!(leading.len(), 1, "seed {seed}");
        assert_ne!(leading[0], 0, "seed {seed}: no majority has its configuration");
        assert!(world.stats(0).unwrap().election_ignored > 0, "seed {seed}");
        world.assert_sound_leaders();
    }
}

#[test]
fn candidates_that_reach_one_lighthouse_do_not_disturb_the_leader() {
    for seed in seeds(0..4) {
        let (mut world, leader) = led(seed, 9);
        world.run(seconds(2));
        for node in (3..9).filter(|node| *node != leader) {
            let cut: Vec<_> = (0..3).filter(|lighthouse| lighthouse % 3 != node % 3).collect();
            world.network.partition(&[node], &cut);
        }
        world.run(seconds(120));
        world.assert_tenures(1);
        assert!(world.leads(leader).is_some(), "seed {seed}");
        world.assert_sound_leaders();
    }
}

#[test]
fn elections_continue_while_lighthouses_get_disks_one_by_one() {
    for seed in seeds(0..4) {
        let mut world = started(seed, listing(0..3), 5);
        world.wait_for_leader(seconds(20));
        for node in 0..3 {
            world.run(seconds(30));
            world.give_disk(node);
            world.restart(node, &[(node + 1) % 3]);
        }
        world.run(seconds(5));
        world.wait_for_leader(seconds(20));
        assert!((0..3).all(|node| world.has_term(node)), "seed {seed}");
        world.assert_sound_leaders();
    }
}

/// An ACK carries the incarnation of the sender's latest record. The receiver must not mistake it
/// for the record.
#[test]
fn a_leader_that_missed_the_update_learns_that_a_node_is_eligible() {
    for seed in seeds(0..30) {
        let (mut world, leader) = led(seed, 5);
        let configured = |eligible: bool| {
            let config = listing(0..3).without_env().multicast_enabled(false);
            config.leader_eligible(eligible)
        };
        world.configure(configured(false));
        let late = world.start(&[0]);
        world.run(seconds(4));
        world.isolate(leader);
        let settings = configured(true).resolve().unwrap();
        world.command(late, |engine, now| engine.apply_settings(now, &settings));
        world.run(millis(900));
        world.network.heal();
        world.run(seconds(10));
        let name = name_of(late);
        let asked = world.resign(leader, Some(&name), 1);
        assert!(asked.unwrap().is_ok(), "seed {seed}: the leader considers the node ineligible");
    }
}

/// For example, on a machine without a battery-backed clock.
#[test]
fn a_node_whose_clock_is_years_behind_learns_of_the_leader() {
    const YEARS_MILLIS: i64 = 50 * 365 * 24 * 3_600_000;
    for seed in seeds(0..4) {
        let (mut world, leader) = led(seed, 5);
        let late = (leader + 1) % 5;
        world.crash(late);
        world.set_wall(late, -YEARS_MILLIS);
        world.restart(late, &[leader]);
        let hears = |world: &World| world.engine(late).unwrap().leader().is_some();
        assert!(
            world.run_until(seconds(10), hears),
            "seed {seed}: it does not learn of the leader"
        );
        world.assert_sound_leaders();
    }
}

#[test]
fn a_leader_whose_clock_is_wrong_by_decades_does_not_slow_down_later_elections() {
    for (seed, years) in [(0, 0), (1, 20), (2, 40), (3, -50), (4, 100)] {
        let (mut world, first) = led(seed, 5);
        let wrong = if first == 3 { 4 } else { 3 };
        world.crash(wrong);
        world.set_wall(wrong, years * 365 * 24 * 3_600_000);
        world.restart(wrong, &[first]);
        world.run(seconds(12));
        hand_over(&mut world, first, wrong);
        assert_eq!(successor(&mut world, first, seconds(2)).0, wrong, "{years} years");
        world.run(seconds(2));
        world.crash(wrong);
        successor(&mut world, wrong, seconds(6));
        let term = world.tenures().last().unwrap().term;
        assert!(term < 1 << 46, "{years} years: jobs cannot use the term {term}");
        world.assert_sound_leaders();
    }
}

#[test]
fn the_node_with_the_highest_priority_leads_a_new_cluster() {
    let first = (0..20).filter(|seed| {
        let mut world = World::new(*seed, listing(0..3));
        world.give_disks();
        for priority in [0_u8, 0, 0, 0, 9] {
            world.configure(listing(0..3).leader_priority(priority));
            world.start(&[0]);
        }
        world.wait_for_leader(seconds(12));
        world.assert_sound_leaders();
        world.leads(4).is_some()
    });
    let count = first.count();
    assert!(count >= 18, "{count} of 20");
}

#[test]
fn a_leader_whose_renewal_fails_logs_one_warning_with_the_reason() {
    for has_voters in [true, false] {
        let config = if has_voters { listing(0..3) } else { plain().arbiter("custom") };
        let mut world = World::new(1, config);
        world.start_many(3);
        let leader = world.wait_for_leader(seconds(20));
        world.run(seconds(3));
        world.watch();
        world.isolate(leader);
        if !has_voters {
            world.store().unreachable_from.insert(leader);
        }
        world.run(seconds(10));
        let warnings = world.take_warnings("stopped leading");
        let reason =
            if has_voters { "in time; no response from 10." } else { "arbiter has failed" };
        assert!(
            matches!(&*warnings, [(node, line)] if *node == leader && line.contains(reason)),
            "{warnings:?}"
        );
    }
}
