//! Calls that end, or are cancelled, while the store is unreachable or loses writes.

use std::time::Duration;

use seafoam_proto::api::map::MapOptions;
use seafoam_proto::api::task::TaskOptions;
use seafoam_proto::unstable::{HoldKey, RunStatus, WorkState};
use seafoam_proto::{Config, Result};
use seafoam_sim::World;

use crate::arbiter::{JOB, LEASE, has_worker, start, term_of_job, time_until, worker};
use crate::map_calls::Shared;
use crate::steps::Steps;
use crate::support::{listing, millis, seconds, seeds};
use crate::task_calls::{self, Call, deciding, leased, running, timed, voters};

fn postgres() -> Config {
    task_calls::postgres().peers_enabled(false)
}

/// Returns two nodes without peers for each format.
fn worlds() -> [World; 2] {
    [false, true].map(|has_rows| {
        let mut world = World::new(1, postgres());
        world.start(&[]);
        world.start(&[]);
        world.convert_store(has_rows, 1000).unwrap();
        world.run(LEASE * 3);
        world
    })
}

fn begin_claim(world: &mut World, node: usize) {
    let times = (seconds(86_400), seconds(20));
    world.command(node, |engine, now| engine.claim(now, "invoice", times, 1));
}

fn claim(world: &mut World, node: usize) -> Result<bool> {
    world.claimed.clear();
    world.claim(node, "invoice", seconds(86_400), seconds(20))
}

/// Lets a claim of node 0 fail although its row is written, which takes this many round trips.
fn lose_response(world: &mut World, round_trips: u64) {
    world.store().distances.insert(0, millis(100));
    begin_claim(world, 0);
    world.run(millis(round_trips * 100 - 50));
    world.store().unreachable_from.insert(0);
    world.store().loss_permille = 1000;
    world.run(millis(100));
    world.store().loss_permille = 0;
    world.run(seconds(21));
    assert!(world.claimed.pop().unwrap().1.is_err());
}

#[test]
fn without_peers_a_claim_waits_for_a_caller_that_is_cut_off() {
    for (world, round_trips) in worlds().iter_mut().zip([2, 3]) {
        lose_response(world, round_trips);
        let error = claim(world, 1).unwrap_err();
        assert!(error.message().contains("neither confirmed nor withdrawn"), "{error}");
        world.store().unreachable_from.clear();
        assert_eq!(claim(world, 1), Ok(true));
    }
}

#[test]
fn without_peers_the_claim_of_a_crashed_caller_counts_in_the_end() {
    let [world, _] = &mut worlds();
    lose_response(world, 2);
    world.vanish(0);
    world.run(seconds(600));
    assert_eq!(claim(world, 1), Ok(false));
}

#[test]
fn a_cancelled_claim_leaves_its_name_free() {
    let cancel_after = |world: &mut World, delay| {
        begin_claim(world, 0);
        world.run(delay);
        let has_won = !world.claimed.is_empty();
        world.command(0, |engine, now| engine.cancel_call(now, 1));
        world.run(seconds(1));
        assert_eq!(claim(world, 1), Ok(!has_won), "{delay:?}");
    };
    cancel_after(&mut running(voters(), 3), Duration::ZERO);
    for delay in [50, 150, 250] {
        for world in &mut worlds() {
            world.store().distances.insert(0, millis(100));
            cancel_after(world, millis(delay));
        }
    }
}

#[test]
fn a_node_writes_the_ends_again_that_a_failover_has_lost() {
    for world in &mut worlds() {
        let (scheduled, options) = (world.wall_millis(), TaskOptions::default());
        let run = Call::report(world, 0, scheduled, options).held(world);
        let lock = Call::lock(world, 0, "released", timed()).held(world);
        let kept = Call::lock(world, 0, "kept", timed()).held(world);
        world.run(millis(100));
        world.store().replicate();
        run.release(world);
        lock.release(world);
        world.store().promote();
        let began = world.now;
        Call::report(world, 0, scheduled + 1, options).held(world);
        assert!(world.now < began + LEASE * 2, "{:?}", world.now.since(began));
        world.run(LEASE);
        Call::lock(world, 0, "released", timed()).held(world);
        assert_eq!(Call::lock(world, 0, "kept", timed()).run(world), Ok(None));
        assert_eq!(kept.status(world), RunStatus::Running);
    }
}

#[test]
fn a_near_replica_leaves_the_record_to_a_distant_holder_after_a_restart() {
    for seed in seeds(0..20) {
        let world = &mut World::new(seed, postgres());
        world.convert_store(true, 1000).unwrap();
        world.store().distances.insert(0, millis(100));
        start(world);
        time_until(world, has_worker);
        world.run(millis(seed * 53));
        world.start(&[]);
        world.run(LEASE * 2 + millis(seed * 137));
        let token = term_of_job(world, 0, JOB);
        world.store().down_until = world.now + millis(300);
        world.store().restart();
        assert!(
            !world.run_until(LEASE * 2, |world| term_of_job(world, 0, JOB) != token),
            "seed {seed}"
        );
    }
}

#[test]
fn a_shutdown_waits_for_the_release_of_a_timed_lock_as_long_as_for_work() {
    for (outage, is_released) in [(seconds(12), true), (seconds(60), false)] {
        for world in &mut worlds() {
            let lock = Call::lock(world, 0, "report", timed()).held(world);
            world.store().down_until = world.now + outage;
            lock.release(world);
            world.shut_down(0);
            assert!(
                time_until(world, |world| world.has_left(0)) < outage.min(seconds(20)) + seconds(1)
            );
            world.crash(0);
            world.run(outage);
            assert_eq!(
                Call::lock(world, 1, "report", timed()).run(world).unwrap().is_some(),
                is_released
            );
        }
    }
}

/// Shuts a node down, and ends its process as soon as it has left. Returns how long that took.
fn stop(world: &mut World, node: usize) -> Duration {
    world.shut_down(node);
    let time = time_until(world, |world| world.has_left(node));
    world.crash(node);
    time
}

#[test]
fn a_shutdown_during_an_outage_records_the_success_of_a_run() {
    let retried = TaskOptions::default().retries(2);
    for options in [retried, retried.lease(LEASE)] {
        for world in &mut worlds() {
            let scheduled = world.wall_millis();
            let run = Call::report(world, 0, scheduled, options).held(world);
            world.run(millis(100));
            world.store().down_until = world.now + seconds(8);
            run.release(world);
            assert!(stop(world, 0) < seconds(10));
            assert_eq!(Call::report(world, 1, scheduled, options).run(world), Ok(None));
            Call::report(world, 1, scheduled + 1, options).held(world);
        }
    }
}

#[test]
fn a_shutdown_during_an_outage_waits_only_for_the_release_of_a_long_lease() {
    for lease in [LEASE, seconds(600)] {
        for world in &mut worlds() {
            let lock = Call::lock(world, 0, "report", leased().lease(lease)).held(world);
            world.store().down_until = world.now + seconds(15);
            lock.release(world);
            assert_eq!(stop(world, 0) > seconds(10), lease > LEASE);
            world.run(seconds(15));
            Call::waiter(world, 1, "report", Some(seconds(30))).held(world);
        }
    }
}

#[test]
fn a_shutdown_during_an_outage_withdraws_a_run_that_has_not_started() {
    for world in &mut worlds() {
        let offered = Call::task(world, 0, "report");
        world.run(millis(200));
        assert_eq!(offered.status(world), RunStatus::Offered);
        world.store().down_until = world.now + seconds(8);
        stop(world, 0);
        Call::task(world, 1, "report").held(world);
    }
}

#[test]
fn a_shutdown_releases_a_job_with_a_long_lease() {
    for outage in [Duration::ZERO, seconds(8)] {
        let world = &mut World::new(1, postgres().leader_lease_millis(50_000_u32));
        let key = HoldKey::Job(JOB.into());
        world.start(&[]);
        world.run(seconds(60));
        for node in [world.start(&[]), 0] {
            world.call(node, |engine, now| engine.want_hold(now, &key, true));
            time_until(world, |world| worker(world) == Some(1));
        }
        let token = term_of_job(world, 1, JOB).unwrap();
        world.command(1, |engine, _| engine.report_work(&key, token, WorkState::Running));
        world.run(seconds(5));
        world.store().down_until = world.now + outage;
        world.shut_down(1);
        world.command(1, |engine, _| engine.report_work(&key, token, WorkState::Returned));
        assert!(stop(world, 1) < outage * 2 + seconds(1));
        assert!(time_until(world, |world| worker(world) == Some(0)) < seconds(15));
    }
}

#[test]
fn a_shutdown_waits_for_the_voters_to_record_a_run_unless_they_have_left() {
    for have_left in [false, true] {
        let world = &mut deciding(1, voters());
        world.start_many(4);
        world.run(seconds(20));
        let run = Call::task(world, 3, "report").held(world);
        world.run(millis(100));
        for voter in [0, 1] {
            if have_left {
                stop(world, voter);
            } else {
                world.pause(voter, seconds(12));
            }
        }
        run.release(world);
        assert_eq!(stop(world, 3) < seconds(8), have_left);
        if !have_left {
            Call::task(world, 2, "report").held(world);
        }
    }
}

/// Returns three voters with disks, and further members.
fn voters_with_disks(members: usize) -> World {
    let mut world = deciding(1, voters());
    world.give_disks();
    world.start_many(members);
    world.run(seconds(20));
    world
}

/// Runs the world, and ends the process of each voter as soon as it has left.
fn run_with_exits(world: &mut World, time: Duration) {
    for _ in 0..time.as_millis() / 10 {
        world.run(millis(10));
        for voter in 0..3 {
            if world.has_left(voter) && world.engine(voter).is_some() {
                world.crash(voter);
            }
        }
    }
}

#[test]
fn voters_that_stop_with_the_whole_cluster_record_the_end_of_its_work() {
    let retried = TaskOptions::default().retries(2);
    for (members, gap) in [(4, millis(0)), (4, millis(500)), (16, millis(0))] {
        let world = &mut voters_with_disks(members);
        let scheduled = world.wall_millis();
        let run = Call::report(world, 3, scheduled, retried).held(world);
        let lock = Call::lock(world, 3, "timed", timed()).held(world);
        let renewed = Call::lock(world, 3, "renewed", leased()).held(world);
        for node in 0..4 {
            world.shut_down(node);
            run_with_exits(world, gap);
        }
        run_with_exits(world, seconds(12));
        assert_eq!(renewed.status(world), RunStatus::Running, "{members} members, {gap:?}");
        for call in [lock, renewed, run] {
            call.release(world);
        }
        run_with_exits(world, seconds(2));
        assert!((0..3).all(|voter| world.engine(voter).is_none()));
        (0..4).for_each(|node| world.restart(node, &[0, 1, 2]));
        world.run(seconds(5));
        assert_eq!(Call::report(world, 3, scheduled, retried).run(world), Ok(None));
        Call::lock(world, 3, "timed", timed()).held(world);
    }
}

#[test]
fn voters_that_stop_before_the_primary_of_a_map_let_it_release_the_map() {
    for (members, gap) in [(3, millis(0)), (3, millis(500)), (4, millis(500))] {
        let mut world = deciding(1, voters());
        world.give_disks();
        world.start_many(members);
        world.run(seconds(20));
        let map = &mut Shared::in_world(world, MapOptions::default());
        assert_eq!(map.count(0), Ok(1));
        for node in [1, 2, 0, 3].into_iter().filter(|node| *node < members) {
            map.world.shut_down(node);
            run_with_exits(&mut map.world, gap);
        }
        run_with_exits(&mut map.world, seconds(3));
        assert!((0..3).all(|voter| map.world.engine(voter).is_none()), "{members}, {gap:?}");
        // Voter 2 stays down, because new processes at all addresses would prove the exit of the copies.
        (0..2).for_each(|voter| map.world.restart(voter, &[0, 1, 2]));
        map.open(0, map.options).unwrap();
        assert!(map.ready(0).unwrap() < seconds(15), "{members} members, {gap:?}");
    }
}

#[test]
fn a_voter_stays_only_if_the_majority_ends_and_only_as_long_as_for_work() {
    let world = &mut voters_with_disks(4);
    Call::lock(world, 3, "report", timed()).held(world);
    assert!(stop(world, 0) < seconds(3));
    assert!((seconds(19)..seconds(21)).contains(&stop(world, 1)));
}

#[test]
fn a_shutdown_warns_and_does_not_wait_if_the_voters_have_another_list() {
    let world = &mut deciding(1, voters());
    world.start_many(5);
    world.run(seconds(20));
    let run = Call::task(world, 4, "report").held(world);
    world.configure(listing(0..4));
    for voter in [3, 0, 1] {
        world.restart(voter, &[4]);
        world.run(seconds(6));
    }
    world.log.get_or_insert_default();
    run.release(world);
    assert!(stop(world, 4) < seconds(8));
    assert!(world.log.iter().flatten().any(|(.., text)| text.contains("leaves before the end")));
}

/// Each process runs once, on a database that scales to zero in between.
#[test]
fn without_peers_a_restart_of_the_store_does_not_revive_the_lock_of_a_dead_holder() {
    for world in &mut worlds() {
        Call::lock(world, 0, "report", leased()).held(world);
        world.crash(0);
        world.crash(1);
        world.run(seconds(25));
        world.store().restart();
        let script = world.start(&[]);
        Call::lock(world, script, "report", leased()).held(world);
    }
}

#[test]
fn without_peers_callers_that_give_up_do_not_keep_the_lock_of_a_dead_holder() {
    for world in &mut worlds() {
        Call::lock(world, 0, "report", leased()).held(world);
        world.crash(0);
        world.crash(1);
        let mut run_script = || {
            world.run(seconds(25));
            world.store().restart();
            let script = world.start(&[]);
            let is_held =
                Call::waiter(world, script, "report", Some(seconds(10))).acquire(world).is_ok();
            world.crash(script);
            is_held
        };
        assert!(run_script() || run_script());
    }
}

#[test]
fn without_peers_a_process_that_missed_the_outage_does_not_cancel_the_reprieve() {
    let on_kubernetes = running(task_calls::kubernetes().peers_enabled(false), 2);
    for (format, world) in worlds().into_iter().chain([on_kubernetes]).enumerate() {
        let world = &mut { world };
        Call::lock(world, 0, "report", leased()).held(world);
        world.store().unreachable_from.extend([0, 1]);
        let rival = Call::waiter(world, 1, "report", None);
        world.run(seconds(20));
        let bystander = world.start(&[]);
        write_each_record(world, bystander);
        let began = world.now;
        world.store().unreachable_from.remove(&1);
        rival.held(world);
        // Without a reprieve, the rival waits only for its lost request, which takes up to 10 s.
        let waited = world.now.since(began);
        assert!(waited >= LEASE + seconds(10), "format {format}: {waited:?}");
    }
}

fn write_each_record(world: &mut World, node: usize) {
    for number in 0..200 {
        Call::lock(world, node, &format!("other-{number}"), leased()).run(world).unwrap();
    }
}

#[test]
fn without_peers_the_leases_of_crashed_holders_take_little_space() {
    let world = &mut running(task_calls::kubernetes().peers_enabled(false), 1);
    for number in 0..640 {
        Call::lock(world, 0, &format!("order-{number}"), leased()).held(world);
    }
    let held = world.store().largest_record();
    world.crash(0);
    world.run(seconds(20));
    let bystander = world.start(&[]);
    for _ in 0..2 {
        write_each_record(world, bystander);
        world.run(seconds(10));
    }
    let kept = world.store().largest_record();
    assert!(held > 3000 && kept < 2400, "{held} bytes, and then {kept}");
}
