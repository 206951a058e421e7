//! Exclusive work and jobs: one member at most works on a key, and hardly ever none.

#![allow(clippy::expect_used)] // in the helpers of tests

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use crate::steps::Steps;
use crate::support::{listing, millis, name_of, seconds, started, with_disks};
use seafoam_proto::{Config, ErrorCode, GroupEvent, Time};
use seafoam_sim::World;
use seafoam_sim::swarm_work::{self, JOBS, Workers};

const NODES: usize = 6;

/// Returns a cluster in which all keys and jobs have a worker.
fn working(seed: u64) -> Workers {
    let mut workers = Workers::start(seed, NODES, 3, seconds(3));
    run(&mut workers, seconds(15));
    assert_eq!(workers.idle(), []);
    workers
}

fn run(workers: &mut Workers, span: Duration) {
    workers.run(span).expect("one worker");
    workers.look().expect("one token");
}

fn idle(workers: &mut Workers, span: Duration) -> Duration {
    workers.longest_idle(span).expect("one worker")
}

/// Returns a node that neither leads nor votes.
fn follower(workers: &Workers) -> usize {
    (3..NODES).find(|node| *node != workers.world.leader()).expect("a follower")
}

fn keys_of(workers: &Workers, node: usize) -> Vec<Arc<str>> {
    workers.programs[node].busy.iter().cloned().collect()
}

#[test]
fn workers_keep_their_keys_when_the_leader_is_lost() {
    let mut workers = working(1);
    let (lost, before) = (workers.world.leader(), workers.last.clone());
    workers.world.crash(lost);
    assert!(idle(&mut workers, seconds(12)) < seconds(11));
    for (key, (node, token)) in before.iter().filter(|(_, (node, _))| *node != lost) {
        assert_eq!(workers.last[key], (*node, *token), "{key} has moved");
    }
}

#[test]
fn a_member_that_leaves_hands_its_keys_over_although_packets_are_lost() {
    let mut workers = working(2);
    let node = follower(&workers);
    for _ in 0..15 {
        workers.world.network.loss_permille = 100;
        workers.leave(node);
        assert!(idle(&mut workers, seconds(2)) < millis(1500));
        workers.world.network.loss_permille = 0;
        workers.work(node);
        assert!(idle(&mut workers, seconds(1)) <= millis(100));
    }
    assert!(workers.moves > 100);
}

/// Lets a node leave whose application needs `stop_time` to stop. Returns when its first key has moved.
fn leave_slowly(
    workers: &mut Workers,
    node: usize,
    how: &str,
    stop_time: Duration,
) -> Result<Duration, String> {
    let (keys, began) = (keys_of(workers, node), workers.world.now);
    assert!(!keys.is_empty());
    workers.programs[node].stop_time = stop_time;
    workers.leave_while_working(node, how == "cluster");
    if how == "rejoin" {
        workers.world.command(node, |engine, now| engine.join_group(now, "jobs", false));
    }
    while keys.iter().all(|key| workers.last[key].0 == node) {
        assert!(workers.world.now < began + seconds(30) && !workers.world.has_left(node));
        workers.run(millis(10))?;
        workers.look()?;
    }
    Ok(workers.world.now.since(began))
}

#[test]
fn the_keys_of_a_slow_worker_move_when_it_has_stopped_after_leaving() {
    for (how, leads) in [("group", false), ("cluster", false), ("cluster", true)] {
        let mut workers = working(13);
        let node = if leads { workers.world.leader() } else { follower(&workers) };
        let moved = leave_slowly(&mut workers, node, how, seconds(18)).expect("one worker");
        assert!((seconds(18)..millis(18_500)).contains(&moved), "{how}: {moved:?}");
        run(&mut workers, seconds(1));
        assert_eq!((workers.world.has_left(node), workers.idle()), (how == "cluster", vec![]));
    }
}

#[test]
fn the_keys_of_a_worker_that_is_busy_when_it_leaves_wait_for_it() {
    for how in ["group", "cluster", "rejoin"] {
        let mut workers = working(14);
        let node = follower(&workers);
        workers.programs[node].hangs_until = workers.world.now + seconds(12);
        let moved = leave_slowly(&mut workers, node, how, Duration::ZERO).expect("one worker");
        assert!((seconds(12)..millis(12_500)).contains(&moved), "{how}: {moved:?}");
    }
}

#[test]
fn keys_stay_with_work_that_outlasts_the_work_timeout() {
    let leave: fn(&mut Workers, usize) = |workers, node| workers.leave_while_working(node, false);
    let endings = [
        leave,
        |workers, node| workers.leave_while_working(node, true),
        |workers, node| workers.list(node, Vec::new(), 1),
        // The weight of another worker moves most keys.
        |workers, node| workers.list((node + 1) % NODES, workers.keys.clone(), 100),
    ];
    for (number, end) in endings.into_iter().enumerate() {
        for leads in [false, true] {
            let mut workers = working(15);
            let node = if leads { workers.world.leader() } else { follower(&workers) };
            let keys = keys_of(&workers, node);
            let kept =
                |workers: &Workers| keys.iter().filter(|key| workers.last[*key].0 == node).count();
            workers.programs[node].stop_time = seconds(60);
            workers.programs[node].is_always_slow = true;
            end(&mut workers, node);
            run(&mut workers, seconds(59));
            assert_eq!(kept(&workers), keys.len(), "ending {number}");
            workers.programs[node].stop_time = Duration::ZERO;
            run(&mut workers, seconds(3));
            assert!(kept(&workers) < keys.len() / 2, "ending {number}");
            assert_eq!(workers.idle(), [], "ending {number}");
        }
    }
}

#[test]
fn kept_keys_move_after_their_permit_if_nothing_can_confirm_their_end() {
    for rejoins in [false, true] {
        let mut workers = working(15);
        let node = follower(&workers);
        let (keys, group) = (keys_of(&workers, node), workers.programs[node].group);
        workers.programs[node].hangs_until = Time::NEVER;
        workers.leave_while_working(node, false);
        run(&mut workers, seconds(40));
        if rejoins {
            workers.world.call(node, |engine, now| {
                let group = engine.join_group(now, "jobs", false)?;
                engine.share_work_exclusively(now, group, vec!["another".into()], 1)
            });
        }
        workers.world.command(node, |engine, _| engine.abandon_keys(group));
        run(&mut workers, seconds(4));
        assert!(keys.iter().all(|key| workers.last[key].0 == node));
        run(&mut workers, seconds(5));
        assert!(keys.iter().all(|key| workers.last[key].0 != node), "{rejoins}");
    }
}

/// Starts three voters and two other nodes. `holder` gets a job for which node 4 waits too.
fn holding_a_job(holder: impl Fn(&World) -> usize) -> (World, usize) {
    let mut world = with_disks(16, listing(0..3), 5);
    world.run(seconds(12));
    let holder = holder(&world);
    for node in [holder, 4] {
        world.want_job(node, "mailer");
        world.run(seconds(2));
    }
    assert_ne!(holder, 4);
    world.start_job(holder, "mailer");
    (world, holder)
}

fn job_term(world: &mut World, node: usize) -> Option<u64> {
    world.command(node, |engine, now| engine.job_term(now, "mailer")).flatten()
}

/// Returns the time until a node holds the job, or no longer holds it.
fn time_until(world: &mut World, node: usize, holds: bool) -> Duration {
    let began = world.now;
    while job_term(world, node).is_some() != holds {
        assert!(world.now < began + seconds(20));
        world.run(millis(10));
    }
    world.now.since(began)
}

#[test]
fn after_a_healed_partition_a_job_moves_when_its_work_has_stopped() {
    let (mut world, holder) =
        holding_a_job(|world| usize::from(world.leading().any(|(node, _)| node == 0)));
    let term = job_term(&mut world, holder).expect("a tenure");
    world.isolate(holder);
    assert!(time_until(&mut world, holder, false) <= millis(2410), "0.8 leases");
    world.network.heal();
    world.run(seconds(10));
    assert_eq!([holder, 4].map(|node| job_term(&mut world, node)), [None, None]);
    world.release_job(holder, "mailer", term);
    assert!(time_until(&mut world, 4, true) < millis(100));
}

#[test]
fn the_job_of_an_isolated_leader_moves_within_a_lease() {
    let (mut world, holder) = holding_a_job(World::leader);
    world.isolate(holder);
    let kept = time_until(&mut world, holder, false);
    let moved = kept + time_until(&mut world, 4, true);
    assert!((seconds(2)..=millis(2410)).contains(&kept), "{kept:?}");
    assert!((kept + millis(600)..millis(3500)).contains(&moved), "{moved:?}");
}

#[test]
fn a_rolling_restart_leaves_no_key_idle_for_a_second() {
    let mut longest = Duration::ZERO;
    for (seed, nodes) in [(1, 3), (2, 3), (3, 5)] {
        let mut workers = Workers::new(seed, 3, seconds(3));
        if seed > 1 {
            workers.world.give_disks();
        }
        workers.add(nodes);
        run(&mut workers, seconds(15));
        for node in 0..nodes {
            workers.world.leave(node);
            longest = longest.max(idle(&mut workers, millis(400)));
            assert!(workers.world.has_left(node));
            workers.restart(node);
            longest = longest.max(idle(&mut workers, seconds(5)));
        }
    }
    println!("longest time without a worker: {longest:?}");
    assert!(longest < millis(400), "{longest:?}");
}

#[test]
fn keys_move_at_once_after_an_orderly_change_of_the_leader() {
    let mut workers = working(3);
    for change in ["resign", "transfer", "relist"] {
        let (old, node, mut before) =
            (workers.world.leader(), follower(&workers), workers.last.clone());
        let name = name_of(node);
        let done = match change {
            "resign" => workers.world.resign(old, None, 0),
            "transfer" => workers.world.resign(old, Some(&name), 0),
            _ => Some(workers.world.relist(old, &[0, 1, 2, 3])),
        };
        assert_eq!(done, Some(Ok(())));
        if change == "relist" {
            // The voters are silent for a lease. Jobs need their votes, and keys do not.
            for _ in 0..100 {
                run(&mut workers, millis(50));
                assert!(workers.idle().iter().all(|idle| JOBS.contains(&&**idle)));
            }
            before.extend(JOBS.map(|job| (job.into(), workers.last[job])));
        }
        assert_eq!(idle(&mut workers, millis(500)), Duration::ZERO, "{change}");
        assert_eq!(workers.last, before, "{change}");
        workers.leave(node);
        assert!(idle(&mut workers, seconds(1)) < millis(500), "{change}");
        workers.work(node);
        run(&mut workers, seconds(2));
    }
}

#[test]
fn work_begins_although_no_leader_stays_for_long() {
    let mut workers = Workers::start(4, 3, 3, seconds(3));
    run(&mut workers, seconds(4));
    for _ in 0..5 {
        workers.world.resign(workers.world.leader(), None, 0);
        run(&mut workers, seconds(2));
    }
    assert_eq!(workers.idle(), []);
}

/// Lets a program that needs 3 s to stop drop its keys, while another one gets a higher weight.
fn drop_keys(confirms_early: bool) -> Result<Duration, String> {
    let mut workers = working(5);
    let dropped = keys_of(&workers, 0);
    workers.programs[0].stop_time = seconds(3);
    workers.programs[0].confirms_early = confirms_early;
    let rest = workers.keys.iter().filter(|key| !dropped.contains(key)).cloned().collect();
    workers.list(0, rest, 1);
    workers.list(1, workers.keys.clone(), 100);
    workers.longest_idle(seconds(8))
}

#[test]
fn a_dropped_key_moves_when_its_work_has_ended() {
    let waited = drop_keys(false).expect("one worker");
    assert!((seconds(3)..seconds(7)).contains(&waited), "{waited:?}");
    let violation = drop_keys(true).expect_err("the program confirms too early");
    assert!(violation.contains("while 0 works on it"), "{violation}");
}

#[test]
fn a_worker_with_a_longer_lease_stops_before_others_begin() {
    let mut workers = Workers::start(6, 3, 3, seconds(1));
    workers.set_lease(seconds(6));
    workers.add(1);
    run(&mut workers, seconds(10));
    assert!(!keys_of(&workers, 3).is_empty());
    workers.world.network.partition(&[3], &[0, 1, 2]);
    assert!(idle(&mut workers, seconds(5)) < seconds(1));
}

#[test]
fn a_leader_with_a_shorter_lease_waits_for_the_permits_of_its_predecessor() {
    let mut workers = Workers::new(7, 1, seconds(10));
    workers.world.give_disks();
    workers.add(4);
    run(&mut workers, seconds(40));
    let node = (1..4).find(|node| *node != workers.world.leader()).expect("a follower");
    assert!(!keys_of(&workers, node).is_empty());
    workers.world.network.partition(&[node], &[0, 1, 2, 3]);
    workers.set_lease(millis(500));
    workers.restart(0);
    idle(&mut workers, seconds(35));
    assert_eq!(workers.idle(), []);
}

#[test]
fn voters_without_disks_wait_for_the_leader_and_the_permits_of_a_longer_lease() {
    for (seed, (before, after)) in (0..).zip([(10_000, 3000), (10_000, 500), (3000, 500)]) {
        for is_cut_off in [false, true] {
            let before = millis(before);
            let mut workers = Workers::new(seed, 3, before);
            workers.add(4);
            run(&mut workers, before * 5);
            let old = workers.world.leader();
            let voters: Vec<_> = (0..3).filter(|node| *node != old).collect();
            workers.set_lease(millis(after));
            workers.restart(voters[0]);
            run(&mut workers, before * 2);
            if is_cut_off {
                workers.world.network.partition(&[old, 3], &voters);
            }
            workers.restart(voters[1]);
            run(&mut workers, before * 5);
            assert_eq!(workers.world.leader_violations(), [""; 0], "{before:?} to {after} ms");
            assert!(voters.contains(&workers.world.leader()));
            assert_eq!(workers.idle(), []);
        }
    }
}

#[test]
fn each_key_goes_to_a_worker_that_lists_it() {
    let mut workers = working(8);
    let keys = workers.keys.clone();
    (1..NODES).for_each(|node| workers.list(node, keys[..50].to_vec(), 1));
    assert!(idle(&mut workers, seconds(2)) < seconds(1), "only one worker has ten of the rows");
    for node in 0..NODES {
        workers.list(node, keys.iter().skip(node).step_by(NODES).cloned().collect(), 1);
    }
    assert!(idle(&mut workers, seconds(3)) < seconds(2), "each has its own keys, in common slots");
}

#[test]
fn a_key_stays_with_its_only_lister_while_other_lists_change() {
    let mut workers = working(12);
    let keys = workers.keys.clone();
    workers.list(0, keys[..20].to_vec(), 1);
    (1..NODES).for_each(|node| workers.list(node, keys[20..40].to_vec(), 1));
    run(&mut workers, seconds(3));
    let tokens =
        |workers: &Workers| keys[1..20].iter().map(|key| workers.last[key]).collect::<Vec<_>>();
    let before = tokens(&workers);
    workers.list(0, keys[1..20].to_vec(), 1);
    workers.list(1, [&keys[..1], &keys[20..40]].concat(), 1);
    idle(&mut workers, seconds(3));
    assert_eq!(tokens(&workers), before);
}

#[test]
fn a_program_that_hangs_keeps_its_keys_and_continues_when_it_runs_again() {
    let mut workers = working(9);
    let node = follower(&workers);
    let keys = keys_of(&workers, node);
    workers.programs[node].hangs_until = workers.world.now + seconds(40);
    run(&mut workers, seconds(39));
    assert!(keys.iter().all(|key| workers.last[key].0 == node));
    run(&mut workers, seconds(4));
    assert_eq!(keys_of(&workers, node), keys);
}

#[test]
fn jobs_spread_over_the_hosts_and_stay_with_their_holders() {
    let mut workers = working(10);
    let holders = |workers: &Workers| JOBS.map(|job| workers.last[job]);
    let before = holders(&workers);
    assert_eq!(BTreeSet::from(before.map(|(node, _)| node)).len(), JOBS.len());
    workers.add(2);
    run(&mut workers, seconds(3));
    assert_eq!(holders(&workers), before);
    workers.resign_jobs(before[0].0);
    assert!(idle(&mut workers, seconds(1)) <= millis(50));
    let after = holders(&workers);
    assert!(after[0].0 != before[0].0 && after[0].1 > before[0].1 && after[1..] == before[1..]);
}

#[test]
fn members_that_use_share_yield_to_exclusive_work() {
    let mut workers = Workers::start(11, 3, 3, seconds(3));
    (0..3).for_each(|node| workers.list(node, Vec::new(), 1));
    run(&mut workers, seconds(15));
    let keys = workers.keys.clone();
    for node in 0..2 {
        let (program, keys) = (&mut workers.programs[node], keys.clone());
        (program.list, program.stop_time) = (keys.clone(), seconds(2));
        let group = program.group;
        workers.world.call(node, |engine, now| engine.share_work(now, group, keys, 1));
    }
    // The programs of the simulator do not tolerate two workers, so only the events are read here.
    let events_until = |workers: &mut Workers, end: Time| {
        workers.world.run(end.since(workers.world.now));
        let events = std::mem::take(&mut workers.world.seen_in_groups).into_iter();
        let work = events.filter_map(|seen| {
            let GroupEvent::Work { added, removed, .. } = seen.event else { return None };
            Some((seen.by, added.len() as i64 - removed.len() as i64))
        });
        work.fold([0; 3], |mut sums, (node, change)| {
            sums[node] += change;
            sums
        })
    };
    let (start, all) = (workers.world.now, keys.len() as i64);
    let shared = events_until(&mut workers, start + seconds(2));
    assert_eq!(shared[0] + shared[1], all);
    workers.list(2, keys, 1);
    let lost = events_until(&mut workers, start + seconds(6));
    assert_eq!(lost, [-shared[0], -shared[1], 0], "they have 5 s to stop");
    assert_eq!(events_until(&mut workers, start + seconds(8)), [0, 0, all]);
    workers.world.crash(2);
    assert_eq!(events_until(&mut workers, start + seconds(12)), shared);
}

#[test]
#[ignore = "long"]
fn no_fault_gives_a_key_to_two_members() {
    let mut moves = 0;
    for seed in 0..12 {
        let outcome = swarm_work::run(seed);
        assert!(outcome.violations.is_empty(), "seed {seed}: {outcome:?}");
        moves += outcome.counts[0].1;
    }
    assert!(moves > 1000, "{moves}");
}

#[test]
fn a_restarted_application_gets_no_events_of_its_predecessor() {
    let mut workers = working(1);
    let node = follower(&workers);
    let keys = keys_of(&workers, node);
    workers.list(node, keys[..1].to_vec(), 1);
    workers.list(node, keys, 1);
    assert!(workers.world.seen_in_groups.iter().any(|seen| seen.by == node));
    workers.restart(node);
    run(&mut workers, Duration::ZERO);
    assert_eq!(keys_of(&workers, node), []);
}

#[test]
fn exclusive_work_needs_lighthouses() {
    let mut world = started(1, Config::new(), 1);
    let refused = world.command(0, |engine, now| {
        let group = engine.join_group(now, "jobs", false)?;
        engine.share_work_exclusively(now, group, vec!["job".into()], 1)
    });
    let error = refused.expect("the node runs").expect_err("there is no leader");
    assert_eq!(error.code(), ErrorCode::NotAvailable);
    assert!(error.to_string().contains("lighthouses"));
}

#[test]
fn keys_that_are_used_only_through_their_tokens_move_after_their_permit() {
    let mut world = World::new(1, listing(0..3));
    world.leave_reading_to_caller();
    world.start_many(NODES);
    let leader = world.wait_for_leader(seconds(12));
    let nodes: Vec<_> = (3..NODES).filter(|node| *node != leader).take(2).collect();
    let groups: Vec<_> = nodes
        .iter()
        .map(|node| {
            world.call(*node, |engine, now| {
                let group = engine.join_group(now, "feeds", false)?;
                engine.share_work_exclusively(now, group, vec!["news".into()], 1).map(|()| group)
            })
        })
        .collect();
    let has_token = |world: &World, place: usize| {
        let engine = world.engine(nodes[place]).unwrap();
        engine.token(world.now, groups[place], "news").is_some()
    };
    world.run(seconds(10));
    let first = (0..2).find(|place| has_token(&world, *place)).expect("a worker");
    world.shut_down(nodes[first]);
    let moved = world.wait_until(seconds(10), |world| has_token(world, 1 - first));
    assert!(moved > seconds(5), "{moved:?}");
}
