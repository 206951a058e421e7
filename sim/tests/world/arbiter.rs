//! Clusters whose only seed and only judge is a store: how long things take, and what they cost.

use std::time::Duration;

use seafoam_proto::{Config, Time, ValidityState};
use seafoam_sim::World;

use crate::steps::Steps;
use crate::support::{has_leader, listing, millis, plain, seconds, seeds, started};

pub const LEASE: Duration = seconds(5);
pub const JOB: &str = "mailer";

pub fn config() -> Config {
    plain().arbiter("custom")
}

pub fn start(world: &mut World) -> usize {
    let node = world.start(&[]);
    world.want_job(node, JOB);
    node
}

pub fn running(seed: u64, count: usize) -> World {
    running_with(seed, count, config())
}

pub fn running_with(seed: u64, count: usize, config: Config) -> World {
    let mut world = World::new(seed, config);
    for _ in 0..count {
        start(&mut world);
    }
    time_until(&mut world, |world| world.is_whole() && is_working(world));
    world.run(seconds(3) + millis(seed * 137));
    world
}

pub fn leader(world: &World) -> Option<usize> {
    world.leading().next().map(|(node, _)| node)
}

pub fn term_of_job(world: &World, node: usize, job: &str) -> Option<u64> {
    world.engine(node)?.job_term(world.now, job)
}

pub fn worker(world: &World) -> Option<usize> {
    world.running().find(|node| term_of_job(world, *node, JOB).is_some())
}

pub fn has_worker(world: &World) -> bool {
    worker(world).is_some()
}

fn is_working(world: &World) -> bool {
    has_leader(world) && has_worker(world)
}

#[track_caller]
pub fn time_until(world: &mut World, done: impl FnMut(&World) -> bool) -> Duration {
    let took = world.wait_until(seconds(60), done);
    world.assert_sound_leaders();
    took
}

pub fn leave(world: &mut World, node: usize) {
    world.leave(node);
    time_until(world, |world| world.has_left(node));
    world.crash(node);
}

pub fn trouble(world: &World, node: usize) -> Option<&'static str> {
    Some(world.engine(node)?.arbiter_trouble()?.title)
}

#[test]
fn the_first_start_waits_a_lease_and_later_ones_do_not() {
    let mut world = World::new(1, config());
    start(&mut world);
    let first = time_until(&mut world, has_worker);
    assert!((LEASE..LEASE + millis(500)).contains(&first), "{first:?}");
    leave(&mut world, 0);
    world.run(millis(200));
    start(&mut world);
    let later = time_until(&mut world, |world| worker(world) == Some(1));
    assert!(later < millis(100), "{later:?}");
}

#[test]
fn an_idle_leader_yields_to_each_of_several_scripts_in_a_row() {
    let mut world = running(1, 1);
    for _ in 0..3 {
        let script = world.start(&[]);
        world.want_leadership(script);
        let took = time_until(&mut world, |world| leader(world) == Some(script));
        assert!(took < LEASE, "{took:?}");
        world.run(millis(100));
        leave(&mut world, script);
        time_until(&mut world, |world| leader(world) == Some(0));
    }
}

#[test]
fn the_lead_and_the_job_of_a_node_that_leaves_move_immediately() {
    for seed in seeds(0..4) {
        let mut world = running(seed, 4);
        for _ in 0..3 {
            let (old, began) = (leader(&world).unwrap(), world.now);
            leave(&mut world, old);
            time_until(&mut world, is_working);
            let took = world.now.since(began);
            assert!(took < millis(200), "seed {seed}: {took:?}");
            world.run(seconds(1));
        }
    }
}

#[test]
fn after_a_crash_the_work_of_the_leader_moves_within_a_lease_and_other_work_continues() {
    for seed in seeds(0..8) {
        let mut world = running(seed, 4);
        let (old, other) = (leader(&world).unwrap(), (leader(&world).unwrap() + 1) % 4);
        let want = |world: &mut World, node, job| {
            world.want_job(node, job);
            world.run(seconds(1));
        };
        want(&mut world, old, "own");
        want(&mut world, other, "own");
        want(&mut world, other, "other");
        let kept = term_of_job(&world, other, "other").unwrap();
        world.vanish(old);
        let took = time_until(&mut world, |world| {
            term_of_job(world, other, "own").is_some() && has_leader(world)
        });
        assert!(took < LEASE + millis(200), "seed {seed}: {took:?}");
        assert_eq!(term_of_job(&world, other, "other"), Some(kept), "seed {seed}");
    }
}

#[test]
fn a_last_will_moves_the_lead_and_the_job_immediately() {
    let mut world = World::new(1, config());
    world.share_machines(3);
    for _ in 0..3 {
        start(&mut world);
    }
    world.run(seconds(10));
    for _ in 0..2 {
        world.crash(leader(&world).unwrap());
        let took = time_until(&mut world, is_working);
        assert!(took < millis(200), "{took:?}");
        world.run(seconds(5));
    }
}

#[test]
fn the_load_on_the_store_does_not_grow_with_the_cluster() {
    for count in [5, 25] {
        let mut world = running(1, count);
        world.run(seconds(10));
        let before = world.store().requests;
        world.run(LEASE * 6);
        // Per lease, the leader writes 5 times. The job's holder reads that record 5 times, and renews its lock 4 times
        // with a read and a write each. A standby reads once.
        let requests = world.store().requests - before;
        assert!(requests <= 6 * 20, "{count} nodes: {requests} in six leases");
        let connected =
            world.running().filter(|it| world.engine(*it).unwrap().keeps_store_connection());
        let others = connected.filter(|it| Some(*it) != worker(&world)).count();
        assert!(
            (2..=3).contains(&others),
            "the leader and two standbys, but {others} besides the holder"
        );
    }
}

/// The last renewal can be a fifth of a lease old, and the tenure ends a fifth early so that its work can stop.
#[test]
fn the_leader_outlasts_a_stall_of_55_percent_of_its_lease_and_a_deleted_record() {
    for seed in seeds(0..8) {
        let mut world = running(seed, 3);
        world.store().stalls_until = world.now + LEASE * 55 / 100;
        world.run(LEASE * 2);
        world.store().delete_leader();
        world.run(LEASE * 2);
        assert!(world.tenures().len() == 1 && leader(&world).is_some(), "seed {seed}");
    }
}

#[test]
fn without_the_store_nothing_is_decided_and_the_members_stay_together() {
    let mut world = running(1, 3);
    world.store().down_until = Time::NEVER;
    let took = time_until(&mut world, |world| leader(world).is_none() && worker(world).is_none());
    assert!(took <= LEASE, "{took:?}");
    world.command(0, |engine, now| engine.claim(now, "a", (seconds(60), seconds(3)), 1));
    world.run(seconds(10));
    let error = world.claimed.pop().unwrap().1.unwrap_err();
    assert!(error.message().ends_with("the store has failed: connection refused"), "{error}");
    for node in 0..3 {
        assert_eq!(trouble(&world, node), Some("The arbiter has failed"));
        assert_eq!(world.engine(node).unwrap().validity().state, ValidityState::Invalid);
    }
    assert!(world.is_whole());
    world.store().down_until = Time::ZERO;
    let took = time_until(&mut world, is_working);
    assert!(took < LEASE + seconds(1), "{took:?}");
    time_until(&mut world, |world| (0..3).all(|node| trouble(world, node).is_none()));
}

#[test]
fn a_leader_that_loses_the_store_is_replaced() {
    let mut world = running(1, 3);
    let old = leader(&world).unwrap();
    world.store().unreachable_from.insert(old);
    let took = time_until(&mut world, |world| leader(world).is_some_and(|node| node != old));
    assert!(took < LEASE + millis(200), "{took:?}");
    let took = time_until(&mut world, has_worker);
    assert!(took < millis(500), "{took:?}");
}

#[test]
fn a_node_that_reaches_only_the_store_says_so_and_returns_through_it() {
    let mut world = running(1, 3);
    let lonely = (leader(&world).unwrap() + 1) % 3;
    world.network.partition(&[lonely], &[0, 1, 2]);
    world.run(seconds(700)); // both sides forget each other
    assert_eq!(trouble(&world, lonely), Some("This node cannot reach the leader"));
    assert!(!world.engine(lonely).unwrap().is_valid() && world.tenures().len() == 1);
    world.network.heal();
    let took = time_until(&mut world, |it| it.is_whole() && trouble(it, lonely).is_none());
    assert!(took < LEASE * 2, "{took:?}");
}

/// The leader has forgotten the holder, which therefore takes the job's lock without a nomination.
#[test]
fn a_job_that_began_behind_a_cut_outlasts_the_reunion_and_a_new_leader() {
    let mut world = World::new(1, config());
    world.start_many(3);
    time_until(&mut world, |world| world.is_whole() && has_leader(world));
    let holder = (leader(&world).unwrap() + 1) % 3;
    world.network.partition(&[holder], &[0, 1, 2]);
    world.run(seconds(700));
    world.want_job(holder, JOB);
    time_until(&mut world, has_worker);
    let term = world.start_job(holder, JOB);
    (0..3).for_each(|node| world.want_job(node, JOB));
    world.run(LEASE);
    world.network.heal();
    time_until(&mut world, World::is_whole);
    world.run(LEASE * 12);
    assert_eq!(term_of_job(&world, holder, JOB), Some(term));
    world.resign(leader(&world).unwrap(), None, 0);
    world.run(LEASE * 4);
    assert_eq!(term_of_job(&world, holder, JOB), Some(term));
    world.release_job(holder, JOB, term);
    let has_moved = |world: &World| worker(world).is_some_and(|node| node != holder);
    // The nominee has been waiting for the lock, which it reads five times per lease.
    let took = time_until(&mut world, has_moved);
    assert!(took < LEASE / 5 + millis(100), "{took:?}");
}

#[test]
fn frequent_handovers_do_not_let_the_terms_run_ahead_of_the_clocks() {
    let mut world = World::new(1, config());
    for node in 0..2 {
        start(&mut world);
        world.set_wall(node, 40 * node as i64);
        world.restart(node, &[]);
    }
    for _ in 0..50 {
        time_until(&mut world, has_leader);
        world.resign(leader(&world).unwrap(), None, 0);
    }
    let term_millis = world.tenures().last().unwrap().term / 16;
    assert!(term_millis < world.wall_millis() + 200);
}

/// The steps of `docs/reference/arbiter.md`: the replicas are replaced first, and the voters stop
/// last.
#[test]
fn a_migration_from_voters_never_has_two_leaders() {
    let mut world = started(1, listing(0..3), 3);
    world.run(seconds(15));
    world.configure(config());
    for _ in 0..2 {
        let node = world.start(&[0]);
        world.command(node, |engine, now| engine.set_unreached_seeds(now, Some("seeds".into())));
        time_until(&mut world, World::is_whole);
        world.command(node, |engine, now| engine.set_unreached_seeds(now, None));
        world.want_job(node, JOB);
    }
    world.run(LEASE * 3);
    assert!(leader(&world) < Some(3) && worker(&world).is_none(), "the store grants no lock yet");
    assert_eq!(trouble(&world, 3), Some("The arbiter decides nothing while there are voters"));
    (0..3).for_each(|node| leave(&mut world, node));
    let took = time_until(&mut world, |world| leader(world) >= Some(3) && worker(world).is_some());
    assert!(took < LEASE * 6, "{took:?}");
}

#[test]
fn a_lost_record_is_awaited_for_the_longest_lease_that_a_node_has_learned_of() {
    for (seed, is_deleted) in [(0, true), (1, true), (2, false), (3, false)] {
        let mut world = running_with(seed, 4, config().leader_lease_millis(1000_u32));
        world.store().replicate();
        world.configure(config().leader_lease_millis(30_000_u32));
        let patient = world.start(&[]);
        world.want_leadership(patient);
        time_until(&mut world, |world| leader(world) == Some(patient));
        world.run(millis(300 + seed % 2 * 3000));
        world.store().unreachable_from.insert(patient);
        world.network.partition(&[patient], &[0, 1, 2, 3]);
        if is_deleted {
            world.store().delete_leader();
        } else {
            world.store().promote();
        }
        time_until(&mut world, |world| (0..4).any(|node| world.leads(node).is_some()));
    }
}

/// The store loses a whole tenure, and a newcomer takes the same term. Its renewals count through the sequence that a
/// paused standby has last heard from the first holder.
#[test]
fn a_term_that_two_holders_have_used_does_not_shorten_a_lease() {
    const TENURE: Duration = seconds(12);
    // The standby resumes at least once between any two renewals around that sequence.
    for resumes in (0..12).map(|step| TENURE - seconds(3) + millis(500) * step) {
        // After a leader whose clock is ahead, each term follows from the record alone.
        let mut world = World::new(1, config());
        let ahead = world.start(&[]);
        world.set_wall(ahead, 3_600_000);
        world.restart(ahead, &[]);
        time_until(&mut world, has_leader);
        leave(&mut world, ahead);
        world.store().replicate();
        let first = world.start(&[]);
        time_until(&mut world, has_leader);
        let (term, standby) = (world.leads(first), world.start(&[]));
        world.run(TENURE);
        world.pause(standby, resumes);
        world.vanish(first);
        world.store().promote();
        let newcomer = world.start(&[]);
        world.isolate(newcomer);
        world.run(resumes - millis(1));
        assert_eq!(world.leads(newcomer), term);
        assert!(!world.run_until(LEASE, |world| world.leads(standby).is_some()), "{resumes:?}");
    }
}
