//! Nodes that were configured with different voter lists.

use super::{change, led, sound};
use crate::steps::Steps;
use crate::support::{has_leader, listing, millis, name_of, plain, seconds, seeds, started};
use seafoam_proto::Engine;
use seafoam_proto::unstable::{VoteState, VoterReport};
use seafoam_sim::World;

/// Starts `count` nodes without disks, of which the first three vote, and waits for a leader.
fn three_voters(seed: u64, count: usize) -> World {
    let mut world = started(seed, listing([0, 1, 2]), count);
    world.wait_for_leader(seconds(20));
    world.run(seconds(2));
    world
}

fn conflict(world: &World, node: usize) -> Option<String> {
    world.engine(node).and_then(Engine::list_conflict).map(|text| text.to_string())
}

fn report(world: &mut World, node: usize) -> VoterReport {
    world.command(node, |engine, now| engine.survey_voters(now)).unwrap();
    world.wait_until(seconds(2), |world| !world.engine(node).unwrap().awaits_voters());
    world.command(node, |engine, now| engine.voter_report(now)).flatten().unwrap()
}

fn states(world: &mut World, node: usize) -> Vec<VoteState> {
    report(world, node).voters.iter().map(|voter| voter.state).collect()
}

#[test]
fn a_replaced_voter_stops_both_lists_until_the_restarts_are_complete() {
    for seed in seeds(0..12) {
        let what = format!("seed {seed}");
        let mut world = three_voters(seed, 5);
        world.network.loss_permille = 30;
        world.configure(listing([0, 1, 3]));
        world.restart(3, &[0]);
        world.run(seconds(8));
        assert!(has_leader(&world), "{what}: one voter of the new list is no majority");
        world.restart(0, &[1, 3]);
        world.run(seconds(15));
        assert!(!has_leader(&world), "{what}");
        for node in 0..5 {
            let text = conflict(&world, node).unwrap();
            for last in [2, 3] {
                let list = format!("[{}, {}, {}]", name_of(0), name_of(1), name_of(last));
                assert!(text.contains(&list), "{what}: {text}");
            }
        }
        let seen = report(&mut world, 4);
        assert!(seen.other_lists[0].blocks && seen.obstacle.unwrap().fix.is_some(), "{what}");
        world.restart(1, &[0, 3]);
        assert!(world.run_until(seconds(20), has_leader), "{what}");
        assert!(conflict(&world, 2).is_some(), "{what}: the last voter of the old list");
        sound(&world, &what);
    }
}

#[test]
fn rolling_updates_to_any_list_at_any_pace_never_give_two_leaders() {
    let lists: [&[usize]; 6] =
        [&[0, 1, 2, 3], &[0, 1], &[0, 1, 3], &[0, 1, 2, 3, 4], &[0], &[2, 3, 4]];
    for (seed, list) in (0..36).zip(lists.into_iter().cycle()) {
        let what = format!("seed {seed}, {list:?}");
        let mut world = three_voters(seed, 5);
        world.configure(listing(list.to_vec()));
        let pause = millis([0, 300, 1500, 2900, 3300, 8000][usize::try_from(seed / 6).unwrap()]);
        for node in (0..5).rev() {
            world.restart(node, &[(node + 1) % 5, (node + 4) % 5]);
            world.run(pause);
        }
        world.run(seconds(15));
        assert_eq!(world.leading().count(), 1, "{what}");
        assert!((0..5).all(|node| conflict(&world, node).is_none()), "{what}");
        sound(&world, &what);
    }
}

#[test]
fn one_more_name_in_the_configuration_is_no_conflict() {
    let mut world = three_voters(1, 4);
    world.configure(listing([0, 1, 2, 3]));
    for node in (0..4).rev() {
        world.restart(node, &[(node + 1) % 4]);
        world.run(seconds(8));
        for node in 0..4 {
            assert_eq!(conflict(&world, node), None);
            assert_eq!(world.stats(node).unwrap().election_ignored, 0);
        }
    }
    assert!(has_leader(&world));
    sound(&world, "added");
}

#[test]
fn replicas_that_name_only_themselves_do_not_lead() {
    let mut world = World::new(1, plain());
    for node in 0..3 {
        world.configure(listing([node]));
        world.start(&[0]);
    }
    world.run(seconds(30));
    assert_eq!(world.tenures(), []);
    assert!((0..3).all(|node| conflict(&world, node).is_some()));
    world.crash(1);
    world.crash(2);
    world.wait_for_leader(seconds(20));
}

#[test]
fn a_stray_member_with_a_wrong_list_stops_only_itself() {
    for (seed, list) in
        (0..12).zip([&[4][..], &[0, 1, 4], &[7, 8, 9], &[4, 8, 9]].into_iter().cycle())
    {
        let what = format!("seed {seed}, {list:?}");
        let mut world = three_voters(seed, 4);
        let leader = world.leader();
        world.configure(listing(list.to_vec()));
        let stray = world.start(&[0]);
        world.run(seconds(20));
        assert!(conflict(&world, stray).is_some(), "{what}");
        // The other two voters are still a majority.
        world.crash((0..3).find(|node| *node != leader).unwrap());
        world.run(seconds(20));
        assert_eq!(world.tenures().len(), 1, "{what}: {:?}", world.tenures());
        assert!(has_leader(&world), "{what}");
        let seen = report(&mut world, 3);
        assert_eq!(seen.other_lists[0].members, [name_of(stray).into()], "{what}");
        assert_eq!((seen.conflict, seen.obstacle), (None, None), "{what}");
    }
}

#[test]
fn a_change_at_run_time_is_neither_a_conflict_nor_counted() {
    for seed in seeds(0..6) {
        let (mut world, mut leader) = led(seed, 8);
        world.network.loss_permille = 30;
        for list in [&[0, 1, 2, 3][..], &[1, 2, 3]] {
            change(&mut world, leader, list, "changed");
            world.run(seconds(6));
            leader = world.leader();
        }
        for node in 0..8 {
            assert_eq!(conflict(&world, node), None, "seed {seed}");
            assert_eq!(world.stats(node).unwrap().election_ignored, 0, "seed {seed}");
        }
    }
}

#[test]
fn the_report_follows_a_restart_of_a_voter() {
    use VoteState::{Ready, Silent, Unreachable};
    let mut world = three_voters(1, 4);
    assert_eq!(states(&mut world, 3), [Ready; 3]);
    world.crash(1);
    world.run(seconds(5));
    assert_eq!(states(&mut world, 3), [Ready, Unreachable, Ready]);
    world.restart(1, &[0]);
    world.restart(2, &[0]);
    world.run(seconds(1));
    assert_eq!(states(&mut world, 3), [Ready, Silent, Silent]);
    assert_eq!(report(&mut world, 3).obstacle.unwrap().fix, None);
    world.run(seconds(4));
    // Without another survey.
    let seen = world.command(3, |engine, now| engine.voter_report(now)).flatten().unwrap();
    assert!(seen.voters.iter().all(|voter| voter.state == Ready), "{seen:?}");
}

#[test]
fn the_report_names_voters_that_have_lost_their_disks_and_the_fix() {
    let (mut world, _) = led(1, 4);
    for node in [1, 2] {
        world.crash(node);
        world.wipe_disk(node);
    }
    [1, 2].into_iter().for_each(|node| world.restart(node, &[0]));
    world.run(seconds(10));
    assert_eq!(states(&mut world, 3), [VoteState::Ready, VoteState::LostTerm, VoteState::LostTerm]);
    let obstacle = report(&mut world, 3).obstacle.unwrap();
    assert!(obstacle.cause.starts_with("1 of 3 voters can vote, 2 needed"), "{obstacle:?}");
    assert!(obstacle.fix.unwrap().contains("delete `term`"));
}

#[test]
fn a_cluster_at_rest_sends_nothing_about_lists() {
    let mut world = three_voters(1, 8);
    report(&mut world, 7);
    world.run(seconds(10));
    world.record();
    world.run(seconds(60));
    let list = format!("{},{}", name_of(0), name_of(1));
    let has_list = |bytes: &[u8]| bytes.windows(list.len()).any(|it| it == list.as_bytes());
    let sent = |world: &World| world.recorded().iter().filter(|it| has_list(&it.2)).count();
    assert_eq!(sent(&world), 0);
    report(&mut world, 7);
    assert_eq!(sent(&world), 6, "a request and a response for each voter");
}

#[test]
fn a_stray_voter_that_checks_its_name_or_leaves_does_not_depose_the_leader() {
    let mut world = three_voters(1, 4);
    world.configure(listing([4]));
    let stray = world.start(&[0]);
    world.command(stray, |engine, now| engine.set_name_doubt(now, Some("not yet".into())));
    world.run(seconds(1));
    world.command(stray, |engine, now| engine.set_name_doubt(now, None));
    world.run(seconds(10));
    world.leave(stray);
    world.run(seconds(10));
    assert!(has_leader(&world) && world.tenures().len() == 1, "{:?}", world.tenures());
}

#[test]
fn no_claim_is_decided_while_both_lists_have_a_majority() {
    let (mut world, _) = led(1, 5);
    world.configure(listing([0, 1, 2, 3, 4]));
    [3, 4, 2].into_iter().for_each(|node| world.restart(node, &[0]));
    world.run(seconds(8));
    for node in [0, 4] {
        let times = (seconds(60), seconds(3));
        world.call(node, |engine, now| engine.claim(now, "task", times, 1));
    }
    world.run(seconds(5));
    assert_eq!(world.claimed.len(), 2);
    for (_, result) in &world.claimed {
        assert!(result.as_ref().unwrap_err().message().contains("the voter lists conflict"));
    }
}

#[test]
fn datacenters_with_lists_of_their_own_keep_their_leaders_but_decide_no_claims() {
    let mut world = World::new(1, plain());
    for node in 0..2_u8 {
        let list = vec![format!("{}@{node}", name_of(node.into()))];
        let mut config = plain().lighthouses(list).datacenter(node);
        config.set("leader_scope", "datacenter").unwrap();
        world.configure(config);
        world.start(&[0]);
    }
    world.run(seconds(15));
    assert_eq!(world.leading().count(), 2);
    assert!(conflict(&world, 0).is_some() && conflict(&world, 1).is_some());
    assert_eq!(report(&mut world, 0).obstacle, None);
}
