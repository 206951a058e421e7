//! Broadcasts in virtual time: each member receives each broadcast exactly once, even if the
//! network loses packets.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use crate::steps::Steps;
use crate::support::{heard, joined, millis, name_of, plain, seeds, total};
use seafoam_proto::{ErrorCode, Event, Notice, limits};
use seafoam_sim::World;

/// Returns the number of deliveries of `text` at each node.
fn deliveries(world: &World, text: &str) -> BTreeMap<usize, usize> {
    let mut counts = BTreeMap::new();
    for seen in &world.seen {
        if matches!(&seen.event, Event::Broadcast { bytes, .. } if **bytes == *text.as_bytes()) {
            *counts.entry(seen.by).or_default() += 1;
        }
    }
    counts
}

fn once_each(of: impl IntoIterator<Item = usize>) -> BTreeMap<usize, usize> {
    of.into_iter().map(|node| (node, 1)).collect()
}

/// Random gossip alone occasionally misses a member, under packet loss or right after a mass join.
/// The repair of missed broadcasts must reach that member as well.
#[test]
fn a_broadcast_right_after_a_mass_join_reaches_all() {
    for (seed, loss) in [(1, 0), (2, 50), (3, 200)] {
        let mut world = joined(seed, plain(), 100);
        world.network.loss_permille = loss;
        for round in 0..10 {
            let text = format!("round {round}");
            world.broadcast(round * 7, &text);
            world.run(millis(1500));
            let all = once_each((0..100).filter(|node| *node != round * 7));
            assert_eq!(deliveries(&world, &text), all, "seed {seed}, round {round}");
        }
    }
}

#[test]
fn a_member_that_was_isolated_receives_the_broadcast_afterwards() {
    for seed in seeds(0..10) {
        let mut world = joined(seed, plain(), 20);
        world.run(millis(3000));
        (0..19).for_each(|other| world.network.cut_one_way(other, 19));
        world.broadcast(3, "missed");
        world.run(millis(900));
        assert!(
            !deliveries(&world, "missed").contains_key(&19),
            "seed {seed}: the partition has no effect"
        );
        world.network.heal();
        world.run(millis(1500));
        let all = once_each((0..20).filter(|node| *node != 3));
        assert_eq!(deliveries(&world, "missed"), all, "seed {seed}");
    }
}

#[test]
fn a_member_receives_all_broadcasts_that_it_missed() {
    let mut world = joined(5, plain(), 10);
    world.run(millis(3000));
    world.isolate(9);
    let texts: Vec<_> = (0..60).map(|number| format!("number {number}")).collect();
    for (number, text) in texts.iter().enumerate() {
        world.broadcast(number % 3, text);
        world.run(millis(10));
    }
    world.network.heal();
    world.run(millis(6000));
    for text in &texts {
        assert_eq!(deliveries(&world, text).get(&9), Some(&1), "{text}");
    }
}

#[test]
fn a_newcomer_does_not_receive_earlier_broadcasts() {
    let mut world = joined(8, plain(), 10);
    world.broadcast(0, "before");
    world.run(millis(600));
    let late = world.start(&[0]);
    world.run(millis(12_000));
    assert!(world.is_whole());
    assert_eq!(deliveries(&world, "before"), once_each(1..10));
    assert_eq!(late, 10);
}

#[test]
fn a_newcomer_does_not_receive_a_broadcast_that_is_still_spreading() {
    for seed in seeds(0..10) {
        let mut world = joined(seed, plain(), 2);
        world.run(millis(3000));
        world.broadcast(0, "before");
        world.run(millis(60));
        let late = world.start(&[0]);
        world.wait_until_whole(millis(3000));
        world.broadcast(1, "after");
        world.run(millis(12_000));
        assert_eq!(heard(&world, late), ["after"], "seed {seed}");
    }
}

/// Most relays learn of the last newcomers only after the broadcast.
#[test]
#[ignore = "long"]
fn a_broadcast_during_a_wave_of_joins_reaches_the_members_that_its_origin_lists() {
    const NODES: usize = 400;
    for seed in 0..3 {
        let mut world = World::new(seed, plain());
        for _ in 0..NODES {
            world.start(&[0]);
            world.run(millis(1));
        }
        while (1..NODES).any(|node| world.status(node, 0).is_none()) {
            world.run(millis(2));
        }
        world.broadcast(0, "go");
        world.run(millis(2000));
        world.start(&[0]);
        world.run(millis(1000));
        assert_eq!(deliveries(&world, "go"), once_each(1..NODES), "seed {seed}");
    }
}

#[test]
fn a_network_without_loss_needs_almost_no_repair() {
    let mut world = joined(9, plain(), 30);
    world.run(millis(3000));
    for round in 0..10 {
        world.broadcast(round, "calm");
        world.run(millis(1000));
    }
    let repaired = total(&world, |stats| stats.broadcasts_repaired);
    assert!(
        repaired <= 3,
        "{repaired} of 290 deliveries by repair on a network that loses nothing"
    );
}

fn with_receipt(world: &mut World, origin: usize, ticket: u64, timeout: Duration) {
    world
        .call(origin, |engine, now| engine.broadcast_with_receipt(now, b"heard?", ticket, timeout));
}

/// Returns the members that a receipt names: those that confirmed the broadcast, and the missing
/// ones.
fn receipt(world: &World, wanted: u64) -> Option<(Vec<String>, Vec<String>)> {
    let names = |nodes: &[std::sync::Arc<seafoam_proto::Node>]| {
        nodes.iter().map(|node| node.name.to_string()).collect()
    };
    world.notices.iter().find_map(|(_, notice)| match notice {
        Notice::Receipt { ticket, confirmed, missing, .. } if *ticket == wanted => {
            Some((names(confirmed), names(missing)))
        }
        _ => None,
    })
}

#[test]
fn a_receipt_arrives_as_soon_as_all_members_have_confirmed() {
    for (seed, loss, within) in [(1, 0, 1500), (2, 50, 2500), (3, 200, 4000)] {
        let mut world = joined(seed, plain(), 50);
        world.network.loss_permille = loss;
        with_receipt(&mut world, 7, 1, millis(10_000));
        world.wait_until(millis(within), |world| receipt(world, 1).is_some());
        let (confirmed, missing) = receipt(&world, 1).unwrap();
        assert_eq!((confirmed.len(), missing.len()), (49, 0), "seed {seed}");
        assert_eq!(deliveries(&world, "heard?"), once_each((0..50).filter(|node| *node != 7)));
    }
}

#[test]
fn a_receipt_names_the_members_that_did_not_confirm() {
    let mut world = joined(4, plain(), 10);
    world.run(millis(3000));
    world.vanish(9);
    with_receipt(&mut world, 0, 1, millis(1000));
    assert!(!world.run_until(millis(900), |world| receipt(world, 1).is_some()));
    world.wait_until(millis(200), |world| receipt(world, 1).is_some());
    let (confirmed, missing) = receipt(&world, 1).unwrap();
    assert_eq!(confirmed.len(), 8);
    assert_eq!(missing, [name_of(9)]);
    // A receipt does not wait for dead members.
    with_receipt(&mut world, 0, 2, millis(60_000));
    world.wait_until(millis(5000), |world| receipt(world, 2).is_some());
    assert_eq!(receipt(&world, 2).unwrap().1, [name_of(9)]);
}

#[test]
fn a_lone_node_gets_its_receipt_at_once() {
    let mut world = World::new(1, plain());
    world.start(&[]);
    with_receipt(&mut world, 0, 1, millis(1000));
    assert_eq!(receipt(&world, 1), Some((Vec::new(), Vec::new())));
}

/// One node sends as many broadcasts at once as the engine keeps for repair. Every member must
/// receive all of them.
#[test]
#[ignore = "long"]
fn a_burst_of_broadcasts_from_one_node_reaches_all_members() {
    for count in [2, 10, 20] {
        let mut world = joined(1, plain(), count);
        let all = limits::BROADCASTS_KEPT;
        for _ in 0..all {
            world.broadcast(0, [7; 64]);
        }
        let full = world.command(0, |engine, now| engine.broadcast(now, b"one more")).unwrap();
        assert_eq!(full.unwrap_err().code(), ErrorCode::Busy);
        let (mut arrived, mut read) = (vec![BTreeSet::new(); count], 0);
        let everywhere = world.run_until(millis(10_000), |world| {
            for seen in world.seen.iter().skip(read) {
                if let Event::Broadcast { index, .. } = &seen.event {
                    assert!(arrived[seen.by].insert(*index), "{index} came twice");
                }
            }
            read = world.seen.len();
            arrived.iter().skip(1).all(|one| one.len() == all)
        });
        let counts: Vec<_> = arrived.iter().map(BTreeSet::len).collect();
        assert!(everywhere, "{all} were sent, and {counts:?} came");
    }
}

/// Checks the throughput of a program that broadcasts whenever the engine accepts one.
#[test]
#[ignore = "long"]
fn a_node_sends_hundreds_of_broadcasts_per_second() {
    for (count, least) in [(2, 150), (10, 400)] {
        let mut world = joined(1, plain(), count);
        let mut taken = 0;
        for _ in 0..1000 {
            while world.command(0, |engine, now| engine.broadcast(now, &[7; 64])).unwrap().is_ok() {
                taken += 1;
            }
            world.run(millis(10));
        }
        let a_second = (taken - limits::BROADCAST_QUEUE) / 10;
        assert!(a_second >= least, "{count} nodes: {a_second} a second");
    }
}

#[test]
fn consecutive_broadcasts_arrive_in_order() {
    let mut world = joined(11, plain(), 30);
    world.run(millis(3000));
    let texts: Vec<_> = (0..9).map(|number| format!("number {number}")).collect();
    for text in &texts {
        world.broadcast(4, text);
    }
    world.run(millis(1500));
    for node in (0..30).filter(|node| *node != 4) {
        assert_eq!(heard(&world, node), texts, "node {node}");
    }
}

/// One member broadcasts as often as its engine accepts it. The few broadcasts of the others must not
/// fail, and must arrive everywhere.
#[test]
#[ignore = "long"]
fn a_member_that_broadcasts_in_a_loop_does_not_affect_the_others() {
    for (seed, count, rounds) in [(1, 4, 1000), (3, 12, 200)] {
        let mut world = joined(seed, plain(), count);
        world.run(millis(3000));
        let mut texts = Vec::new();
        for round in 0..rounds {
            while world.command(0, |engine, now| engine.broadcast(now, &[7; 200])).unwrap().is_ok()
            {
            }
            if round % 5 == 0 {
                let text = format!("notice {round}");
                world.broadcast(1 + texts.len() % (count - 1), &text);
                texts.push(text);
            }
            world.run(millis(10));
        }
        world.run(millis(8000));
        for (number, text) in texts.iter().enumerate() {
            let all = once_each((0..count).filter(|node| *node != 1 + number % (count - 1)));
            assert_eq!(deliveries(&world, text), all, "seed {seed}, {count} nodes: {text}");
        }
    }
}
