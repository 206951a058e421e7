//! Jobs with voters: a job moves within about one lease, and never has two holders.

#![allow(clippy::expect_used)] // in the helpers of tests

use std::time::Duration;

use crate::steps::Steps;
use crate::support::{has_leader, listing, millis, seconds, seeds, seeds_of_kinds};
use seafoam_proto::{Config, limits};
use seafoam_sim::World;

const NODES: usize = 6;
const JOB: &str = "mailer";
const GOAL: Duration = millis(3500);

fn config() -> Config {
    listing(0..3)
}

fn start(seed: u64, has_disks: bool) -> World {
    let mut world = World::new(seed, config());
    if has_disks {
        world.give_disks();
    }
    world.start_many(NODES);
    world
}

/// Returns the holder of a job and its term. Fails if there are two.
fn holder(world: &mut World, job: &str) -> Option<(usize, u64)> {
    let term = |node| Some((node, world.command(node, |it, now| it.job_term(now, job))??));
    let holders: Vec<_> = (0..NODES).filter_map(term).collect();
    assert!(holders.len() <= 1, "{holders:?} at {:?}", world.now);
    holders.first().copied()
}

/// Returns the time until a job has a holder in a term above `after`.
fn time_to_holder(world: &mut World, job: &str, after: u64) -> Duration {
    let began = world.now;
    while holder(world, job).is_none_or(|(_, term)| term <= after) {
        assert!(world.now < began + seconds(30), "{job} has no holder");
        world.run(millis(10));
    }
    world.now.since(began)
}

/// Asserts that a job keeps its tenure without a gap.
fn assert_kept(world: &mut World, job: &str, span: Duration) {
    let (before, end) = (holder(world, job).expect("a holder"), world.now + span);
    while world.now < end {
        world.run(millis(10));
        assert_eq!(holder(world, job), Some(before), "at {:?}", world.now);
    }
}

/// Lets one node work on a job for which all others wait. Returns its term.
fn give(world: &mut World, node: usize, job: &str) -> u64 {
    world.want_job(node, job);
    time_to_holder(world, job, 0);
    (0..NODES).for_each(|other| world.want_job(other, job));
    world.run(seconds(2));
    let (holder, term) = holder(world, job).expect("a holder");
    assert_eq!((holder, world.start_job(node, job)), (node, term));
    term
}

/// Returns a cluster with a leader, and a node that neither leads nor votes.
fn led(seed: u64) -> (World, usize) {
    let mut world = start(seed, true);
    world.run(seconds(12) + millis(seed * 137));
    let follower = (3..NODES).find(|node| *node != world.leader()).expect("a follower");
    (world, follower)
}

#[test]
fn a_job_moves_within_a_lease_after_a_crash_even_if_its_holder_led() {
    for (seed, leads) in seeds(0..8).flat_map(|seed| [(seed, false), (seed, true)]) {
        let (mut world, follower) = led(seed);
        let node = if leads { world.leader() } else { follower };
        let term = give(&mut world, node, JOB);
        world.run(millis(seed * 130));
        world.crash(node);
        let moved = time_to_holder(&mut world, JOB, term);
        assert!((seconds(2)..GOAL).contains(&moved), "seed {seed}, {leads}: {moved:?}");
    }
}

#[test]
fn the_first_job_begins_a_lease_after_the_start() {
    for has_disks in [false, true] {
        let mut world = start(1, has_disks);
        for has_term in [false, has_disks, has_disks] {
            (0..NODES).for_each(|node| world.want_job(node, JOB));
            let first = time_to_holder(&mut world, JOB, 0);
            assert!(
                (seconds(3)..millis(4500)).contains(&first),
                "disks {has_disks}, term {has_term}: {first:?}"
            );
            world.run(seconds(2));
            (0..NODES).for_each(|node| world.crash(node));
            (0..NODES).for_each(|node| world.restart(node, &[0]));
        }
    }
}

#[test]
fn a_leaving_leader_hands_its_job_over_although_a_voter_without_a_disk_has_just_restarted() {
    for seed in seeds(0..4) {
        let mut world = start(seed, false);
        world.run(seconds(12));
        let leader = world.leader();
        let term = give(&mut world, leader, JOB);
        world.restart((leader + 1) % 3, &[leader]);
        world.run(seconds(4));
        world.leave(leader);
        world.release_job(leader, JOB, term);
        let moved = time_to_holder(&mut world, JOB, term);
        assert!(moved < millis(600), "seed {seed}: {moved:?}");
    }
}

#[test]
fn a_candidate_that_starts_before_the_voters_does_not_delay_the_first_job() {
    for seed in seeds(0..8) {
        let (mut world, _) = led(seed);
        (0..NODES).for_each(|node| world.crash(node));
        world.restart(3, &[0]);
        world.want_job(3, JOB);
        world.run(seconds(5) + millis(seed * 250));
        (0..3).for_each(|node| world.restart(node, &[0]));
        let first = time_to_holder(&mut world, JOB, 0);
        assert!(first < seconds(5), "seed {seed}: {first:?}");
    }
}

#[test]
fn a_process_that_wants_a_free_job_before_it_has_joined_gets_it_within_half_a_second() {
    let (mut world, follower) = led(1);
    world.crash(follower);
    world.run(seconds(10));
    world.restart(follower, &[0]);
    world.want_job(follower, JOB);
    let first = time_to_holder(&mut world, JOB, 0);
    assert!(first < millis(500), "{first:?}");
}

#[test]
fn a_job_continues_within_five_seconds_of_a_restart_of_all_voters() {
    for seed in seeds(0..8) {
        let (mut world, _) = led(seed);
        world.want_job(3, JOB);
        time_to_holder(&mut world, JOB, 0);
        let term = world.start_job(3, JOB);
        (0..3).for_each(|node| world.crash(node));
        world.run(seconds(5) + millis(seed * 1250));
        world.release_job(3, JOB, term);
        world.want_job(3, JOB);
        (0..3).for_each(|node| world.restart(node, &[0]));
        let again = time_to_holder(&mut world, JOB, term);
        assert!(again < seconds(5), "seed {seed}: {again:?}");
    }
}

#[test]
fn other_jobs_continue_when_the_leader_or_a_voter_crashes() {
    for seed in seeds_of_kinds(2, 0..6) {
        let (mut world, follower) = led(seed);
        give(&mut world, follower, JOB);
        let node = if seed % 2 == 0 { world.leader() } else { 2 };
        world.crash(node);
        assert_kept(&mut world, JOB, seconds(10));
    }
}

#[test]
fn a_holder_that_cannot_reach_the_leader_for_a_lease_keeps_its_job() {
    let (mut world, follower) = led(2);
    give(&mut world, follower, JOB);
    let leader = world.leader();
    world.network.partition(&[follower], &[leader]);
    assert_kept(&mut world, JOB, seconds(4));
    world.network.heal();
    assert_kept(&mut world, JOB, seconds(10));
}

#[test]
fn a_holder_keeps_its_job_while_no_member_may_lead() {
    let (mut world, follower) = led(2);
    give(&mut world, follower, JOB);
    let settings =
        config().without_env().multicast_enabled(false).leader_eligible(false).resolve().unwrap();
    for node in 0..NODES {
        world.command(node, |engine, now| engine.apply_settings(now, &settings));
    }
    assert_kept(&mut world, JOB, seconds(20));
    assert!(!has_leader(&world));
}

#[test]
fn a_holder_that_is_cut_off_has_a_fifth_of_a_lease_to_stop() {
    let (mut world, follower) = led(3);
    let term = give(&mut world, follower, JOB);
    world.isolate(follower);
    let began = world.now;
    while holder(&mut world, JOB).is_some() {
        world.run(millis(10));
    }
    assert!(world.now.since(began) <= millis(2410));
    assert!(time_to_holder(&mut world, JOB, term) >= millis(600));
}

#[test]
fn a_lost_job_waits_for_its_work_to_stop_although_the_leader_changes() {
    let (mut world, follower) = led(4);
    let term = give(&mut world, follower, JOB);
    world.isolate(follower);
    world.run(millis(2500));
    world.network.heal();
    assert_eq!(holder(&mut world, JOB), None);
    world.crash(world.leader());
    world.run(seconds(10));
    assert_eq!(holder(&mut world, JOB), None);
    world.release_job(follower, JOB, term);
    assert!(time_to_holder(&mut world, JOB, term) < millis(300));
}

/// Connections return one after the other, and that of the holder is the last.
#[test]
fn a_lost_job_waits_for_its_work_to_stop_after_an_outage_of_all_links() {
    for (seed, outage) in (0..).zip([2700, 3300, 3300, 5000, 20_000].map(millis)) {
        let (mut world, follower) = led(seed);
        world.want_job(follower, JOB);
        time_to_holder(&mut world, JOB, 0);
        // A voter would reach the others sooner than any process that is not one.
        (3..NODES).for_each(|node| world.want_job(node, JOB));
        world.run(seconds(2));
        let term = world.start_job(follower, JOB);
        (3..NODES).for_each(|node| world.isolate(node));
        world.run(outage);
        world.network.heal();
        world.isolate(follower);
        world.run(millis(1500));
        world.network.heal();
        world.run(seconds(10));
        assert_eq!(holder(&mut world, JOB), None, "after {outage:?}");
        world.release_job(follower, JOB, term);
        assert!(time_to_holder(&mut world, JOB, term) < millis(300));
    }
}

#[test]
fn a_holder_that_does_not_return_from_an_outage_is_awaited_for_one_lease() {
    let (mut world, follower) = led(11);
    let term = give(&mut world, follower, JOB);
    (0..NODES).for_each(|node| world.isolate(node));
    world.run(seconds(4));
    world.crash(follower);
    world.network.heal();
    let moved = time_to_holder(&mut world, JOB, term);
    assert!((seconds(3)..seconds(5)).contains(&moved), "{moved:?}");
}

#[test]
fn two_lost_probes_of_the_only_candidate_do_not_delay_a_handover() {
    let (mut world, follower) = led(12);
    let leader = world.leader();
    world.want_job(leader, JOB);
    time_to_holder(&mut world, JOB, 0);
    let (_, term) = holder(&mut world, JOB).expect("a holder");
    world.want_job(follower, JOB);
    world.run(millis(1950)); // it probes once per second
    world.isolate(follower);
    world.run(millis(1100));
    world.network.heal();
    world.run(millis(1500));
    world.withdraw_from_job(leader, JOB);
    let moved = time_to_holder(&mut world, JOB, term);
    assert!(moved < millis(300), "{moved:?}");
}

#[test]
fn a_job_moves_immediately_after_a_leave_or_a_last_will() {
    for has_will in [false, true] {
        let mut world = World::new(5, config());
        world.share_machines(if has_will { NODES } else { 1 });
        world.start_many(NODES);
        world.run(seconds(12));
        let term = give(&mut world, 4, JOB);
        if has_will {
            world.crash(4);
        } else {
            world.leave(4);
            world.release_job(4, JOB, term);
        }
        let moved = time_to_holder(&mut world, JOB, term);
        assert!(moved < millis(300), "will {has_will}: {moved:?}");
    }
}

#[test]
fn a_holder_that_wakes_from_a_pause_does_not_stop_its_successor() {
    for seed in seeds(0..12) {
        let (mut world, follower) = led(seed);
        let old = give(&mut world, follower, JOB);
        world.pause(follower, seconds(9));
        world.run(millis(9001));
        assert_kept(&mut world, JOB, seconds(2));
        world.release_job(follower, JOB, old);
        assert_kept(&mut world, JOB, seconds(3));
        assert_ne!(holder(&mut world, JOB).expect("a holder").0, follower, "seed {seed}");
    }
}

#[test]
fn a_node_that_reaches_only_the_leader_is_not_nominated() {
    let (mut world, follower) = led(6);
    let leader = world.leader();
    let others: Vec<_> = (0..3).filter(|voter| *voter != leader).collect();
    world.network.partition(&[follower], &others);
    world.want_job(follower, JOB);
    world.run(seconds(5));
    assert_eq!(holder(&mut world, JOB), None);
    world.want_job(leader, JOB);
    assert!(time_to_holder(&mut world, JOB, 0) < millis(300));
}

#[test]
fn a_process_can_hold_the_maximum_number_of_jobs() {
    let (mut world, follower) = led(7);
    let jobs: Vec<_> = (0..limits::JOBS).map(|number| format!("job-{number}")).collect();
    jobs.iter().for_each(|job| world.want_job(follower, job));
    world.run(seconds(1));
    let before: Vec<_> = jobs.iter().map(|job| holder(&mut world, job).expect("held")).collect();
    world.run(seconds(4));
    assert!(jobs.iter().zip(before).all(|(job, it)| holder(&mut world, job) == Some(it)));
}

/// The lead is no reason to exclude a node from jobs: nodes without peers must not lead, and run jobs.
#[test]
fn free_jobs_go_to_the_preferred_nodes_and_are_spread_among_them() {
    let base = || config().prefer_datacenters(vec![1_u8]).datacenter(2_u8);
    for preferred in [base().leader_priority(200_u8), base().datacenter(1_u8)] {
        let mut world = World::new(1, base());
        world.start_many(NODES - 2);
        world.configure(preferred.leader_eligible(false));
        let nodes = [world.start(&[0]), world.start(&[0])];
        world.run(seconds(12));
        let jobs = ["a", "b", "c", "d"];
        let terms = jobs.map(|job| give(&mut world, 3, job));
        world.crash(3);
        let mut holders = Vec::new();
        for (job, term) in jobs.into_iter().zip(terms) {
            time_to_holder(&mut world, job, term);
            holders.push(holder(&mut world, job).expect("a holder").0);
        }
        let counts = nodes.map(|node| holders.iter().filter(|holder| **holder == node).count());
        assert_eq!(counts, [2, 2], "{holders:?}");
    }
}

#[test]
fn a_job_that_the_only_preferred_node_gives_up_moves_to_another() {
    let mut world = World::new(1, config());
    world.start_many(NODES - 1);
    world.configure(config().leader_priority(200_u8));
    let preferred = world.start(&[0]);
    world.run(seconds(12));
    let term = give(&mut world, preferred, JOB);
    world.release_job(preferred, JOB, term);
    world.want_job(preferred, JOB);
    time_to_holder(&mut world, JOB, term);
    assert_ne!(holder(&mut world, JOB).expect("a holder").0, preferred);
}
