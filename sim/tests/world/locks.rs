//! Locks through outages and lost records, their waiters, and what operators do with them.
// Safety tests: never retried.

use seafoam_proto::ErrorCode;
use seafoam_proto::api::task::{LockRecord, TaskOptions};
use seafoam_proto::unstable::{Finding, RunStatus};
use seafoam_sim::World;

use crate::steps::Steps;
use crate::support::{millis, name_of, seconds, started};
use crate::task_calls::{
    Call, finding, kubernetes, leased, one_machine, running, store, timed, voters,
};

const NAME: &str = "migrate";

fn is_free(world: &mut World, node: usize) -> bool {
    Call::lock(world, node, NAME, leased()).run(world).unwrap().is_some()
}

fn list(world: &mut World) -> Vec<LockRecord> {
    world.command(0, |engine, now| engine.list_locks(now, 1));
    let Ok(Finding::Locks(locks)) = finding(world) else { panic!("no list") };
    locks
}

fn revoke(world: &mut World, name: &str) -> Option<LockRecord> {
    world.command(0, |engine, now| engine.release_lock(now, name, 1));
    let Ok(Finding::Released(hold)) = finding(world) else { panic!("no release") };
    hold
}

#[test]
fn a_living_holder_goes_first_after_an_outage() {
    for outage_seconds in [6, 8, 12, 15, 23, 60] {
        let world = &mut running(store(), 2);
        let holder = Call::lock(world, 1, NAME, leased()).held(world);
        world.store().unreachable_from.extend([0, 1]);
        world.run(seconds(outage_seconds));
        world.store().unreachable_from.clear();
        for _ in 0..40 {
            assert!(!is_free(world, 0), "after {outage_seconds} s");
            world.run(millis(500));
        }
        assert_eq!(holder.status(world), RunStatus::Lost);
        holder.release(world);
        assert!(is_free(world, 0));
    }
}

#[test]
fn a_holder_that_stays_cut_off_gets_one_reprieve_and_a_crashed_one_none() {
    for (crashes, expected) in [(true, 4..6), (false, 9..12)] {
        let world = &mut running(store(), 3);
        Call::lock(world, 1, NAME, leased()).held(world);
        let began = world.now;
        world.store().unreachable_from.insert(1);
        if crashes {
            world.crash(1);
        }
        Call::waiter(world, 0, NAME, None).held(world);
        assert!(expected.contains(&world.now.since(began).as_secs()), "{:?}", world.now);
    }
}

#[test]
fn a_hold_survives_the_loss_of_its_record() {
    for options in [leased(), leased().lease(seconds(90)), timed()] {
        for (is_failover, was_used, delay) in [
            (true, true, 0),
            (true, false, 0),
            (false, true, 0),
            (false, false, 0),
            (false, false, 1100),
        ] {
            let world = &mut running(store(), 3);
            assert!(!was_used || is_free(world, 0));
            world.store().replicate();
            let holder = Call::lock(world, 1, NAME, options).held(world);
            match is_failover {
                true => world.store().promote(),
                false => world.store().delete_all(),
            }
            world.run(millis(delay));
            assert!(!is_free(world, 0));
            world.run(seconds(20));
            assert!(holder.status(world).is_held() && !is_free(world, 2));
        }
    }
}

#[test]
fn only_a_recent_restart_of_the_store_delays_a_lock() {
    let world = &mut started(1, store(), 1);
    let hurried = leased().timeout(millis(100));
    assert!(Call::lock(world, 0, NAME, hurried).run(world).unwrap().is_some(), "a new store");
    world.store().restart();
    world.run(seconds(8));
    assert!(Call::lock(world, 0, NAME, hurried).run(world).unwrap().is_some());
    world.store().restart();
    let error = Call::lock(world, 0, NAME, hurried).run(world).unwrap_err();
    assert!(error.message().contains("has restarted"), "{error}");
    world.store().restart();
    assert!(is_free(world, 0), "the default timeout outlasts the recovery");
}

#[test]
fn a_recovery_ends_while_no_node_runs() {
    let world = &mut running(store(), 1);
    world.store().restart();
    world.run(seconds(3));
    world.crash(0);
    world.run(seconds(10));
    world.start(&[]);
    Call::lock(world, 1, NAME, leased().timeout(millis(500))).held(world);
}

#[test]
fn only_a_short_recovery_prolongs_the_default_timeout() {
    for (lease, expected) in [(10_000, (true, 10)), (60_000, (false, 5))] {
        let world = &mut running(store().leader_lease_millis(lease), 1);
        world.store().restart();
        let began = world.now;
        let result = Call::lock(world, 0, NAME, leased()).acquire(world);
        assert_eq!((result.is_ok(), world.now.since(began).as_secs()), expected);
    }
}

#[test]
fn a_waiter_without_a_timeout_outlasts_an_outage() {
    let world = &mut running(store(), 1);
    world.store().down_until = world.now + seconds(120);
    Call::waiter(world, 0, NAME, None).held(world);
}

#[test]
fn waiters_without_a_timeout_fail_if_the_store_is_up_but_does_not_serve_them() {
    let world = &mut running(store(), 1);
    world.store().unreachable_from.insert(0);
    let waiters = [(); 5].map(|()| Call::waiter(world, 0, NAME, None));
    world.run(seconds(50));
    world.command(0, |engine, now| engine.set_store_up(now, true));
    let began = world.now;
    for waiter in waiters {
        assert_eq!(waiter.acquire(world).unwrap_err().code(), ErrorCode::Timeout);
        assert_eq!(world.now.since(began).as_secs(), 30);
    }
}

#[test]
fn a_release_wakes_the_next_waiter() {
    for config in [store(), voters(), one_machine()] {
        let world = &mut running(config, 3);
        let mut holder = Call::lock(world, 0, NAME, leased()).held(world);
        for turn in 1..9 {
            let waiter = Call::waiter(world, turn % 3, NAME, None);
            world.run(millis(3000 + 37 * turn as u64));
            holder.release(world);
            let released = world.now;
            holder = waiter.held(world);
            assert!(world.now.since(released) < millis(40), "{:?}", world.now.since(released));
        }
    }
}

#[test]
fn a_shutdown_grants_locks_only_while_earlier_work_runs() {
    let world = &mut World::new(1, store());
    world.start_many(1);
    let earlier = Call::lock(world, 0, "earlier", leased()).held(world);
    world.shut_down(0);
    let later = Call::lock(world, 0, NAME, leased()).held(world);
    let waiter = Call::waiter(world, 0, NAME, None);
    earlier.release(world);
    assert_eq!(waiter.acquire(world).unwrap_err().code(), ErrorCode::Closed);
    assert!(later.status(world).is_held());
}

#[test]
fn tokens_rise_if_the_store_loses_its_records_and_its_clock_falls() {
    let world = &mut running(store(), 2);
    let first = Call::lock(world, 0, NAME, leased()).run(world).unwrap();
    world.store().delete_all();
    world.store().clock_step_millis = -3_600_000;
    let waiter = Call::waiter(world, 1, NAME, Some(seconds(10)));
    world.run(seconds(1));
    world.store().clock_step_millis *= 2;
    assert!(waiter.run(world).unwrap() > first);
}

#[test]
#[ignore = "long"]
fn more_waiters_than_a_register_lists_take_turns() {
    // An even share is 10. On Kubernetes the waiters poll, so the lowest one is 5 to 8, by the seed.
    for (config, least) in [(store(), 7), (kubernetes(), 5), (voters(), 7), (one_machine(), 7)] {
        let world = &mut running(config, 12);
        let mut calls: Vec<_> = (0..24).map(|n| Call::waiter(world, n % 12, NAME, None)).collect();
        let (mut grants, deadline) = ([0; 24], world.now + seconds(120));
        while grants.iter().sum::<u32>() < 240 {
            assert!(world.now < deadline, "{grants:?}");
            world.run(millis(5));
            let Some(index) = calls.iter().position(|call| call.start(world).is_some()) else {
                continue;
            };
            world.run(millis(20));
            assert!(calls.iter().all(|call| call.start(world).is_none()));
            calls[index].release(world);
            calls[index] = Call::waiter(world, index % 12, NAME, None);
            grants[index] += 1;
        }
        assert!(grants.iter().all(|count| *count >= least), "{grants:?}");
    }
}

#[test]
fn a_waiter_is_not_overtaken_and_blocks_nobody_when_it_is_gone() {
    for config in [store(), voters()] {
        let world = &mut running(config, 4);
        let holder = Call::waiter(world, 0, NAME, Some(seconds(0))).held(world);
        let error = Call::waiter(world, 1, NAME, Some(seconds(2))).run(world).unwrap_err();
        assert_eq!(error.code(), ErrorCode::Timeout);
        assert!(error.message().contains(&name_of(0)), "{error}");
        Call::waiter(world, 3, NAME, None);
        world.run(seconds(1));
        assert_eq!(list(world)[0].waiters, 1);
        world.vanish(3);
        holder.release(world);
        assert!(!is_free(world, 0));
        Call::waiter(world, 2, NAME, Some(seconds(4))).held(world);
    }
}

#[test]
fn a_node_whose_waiters_keep_timing_out_gets_its_turns() {
    let world = &mut running(store(), 3);
    let (mut calls, mut grants) = (Vec::<(usize, Call)>::new(), [0; 3]);
    let mut holder: Option<(u32, Call)> = None;
    for tick in 0..1200 {
        for node in 0..3 {
            let is_idle = calls.iter().all(|(other, _)| *other != node);
            if is_idle || (node == 0 && tick % 5 == 0) {
                calls.push((node, Call::waiter(world, node, NAME, Some(seconds(2)))));
            }
        }
        world.run(millis(10));
        if let Some((_, call)) = holder.take_if(|(ends, _)| *ends <= tick) {
            call.release(world);
        }
        calls.retain(|(_, call)| !matches!(call.status(world), RunStatus::Over(_)));
        if let Some(index) = calls.iter().position(|(_, call)| call.start(world).is_some()) {
            let (node, call) = calls.remove(index);
            grants[node] += 1;
            assert!(holder.replace((tick + 20, call)).is_none());
        }
    }
    assert!(grants.iter().all(|count| *count >= 12), "{grants:?}");
}

#[test]
fn waiters_fail_in_time_if_the_store_does_not_respond() {
    for (timeout, expected) in [(Some(seconds(1)), 1), (Some(seconds(50)), 50)] {
        let world = &mut running(store(), 1);
        world.store().unreachable_from.insert(0);
        let began = world.now;
        let waiters = [(); 5].map(|()| Call::waiter(world, 0, NAME, timeout));
        for (index, waiter) in waiters.into_iter().enumerate() {
            let error = waiter.acquire(world).unwrap_err();
            let cause = if expected == 1 { "has not responded" } else { "store has failed" };
            assert!(index > 0 || error.message().contains(cause), "{error}");
            assert_eq!(world.now.since(began).as_secs(), expected);
        }
    }
}

#[test]
fn waiters_do_not_displace_tasks() {
    let world = &mut running(store(), 1);
    world
        .command(0, |engine, now| {
            while engine.begin_waiting_lock(now, NAME, leased(), None).is_ok() {}
            engine.begin_task(now, "report", None, TaskOptions::default()).unwrap();
        })
        .unwrap();
}

#[test]
fn the_waiters_of_a_node_share_four_reads_per_second() {
    let world = &mut running(store(), 2);
    Call::lock(world, 0, NAME, leased()).held(world);
    for _ in 0..100 {
        Call::waiter(world, 1, NAME, None);
    }
    world.run(seconds(2));
    let before = world.store().requests;
    world.run(seconds(10));
    assert!(world.store().requests - before <= 40 + 30, "the rest is for the two leases");
}

#[test]
fn a_holder_learns_of_an_operators_release_before_the_next_one_starts() {
    for config in [store(), voters(), one_machine()] {
        let world = &mut running(config, 4);
        for options in [leased(), leased().at_least(seconds(600)), timed()] {
            let holder = Call::lock(world, 3, NAME, options).held(world);
            let [listed] = <[_; 1]>::try_from(list(world)).unwrap();
            assert_eq!((&*listed.name, listed.has_lease), (NAME, options.at_most.is_none()));
            assert!(revoke(world, &format!("id:{}", listed.id)).unwrap().is_revoked);
            let deadline = world.now + seconds(3);
            while holder.status(world).is_held() {
                assert!(!is_free(world, 1) && world.now < deadline);
                world.run(millis(100));
            }
            assert_eq!(holder.status(world), RunStatus::Lost);
            assert!(!is_free(world, 1), "the work has time to stop");
            Call::waiter(world, 1, NAME, Some(seconds(6))).held(world).release(world);
            assert_eq!((revoke(world, NAME), list(world)), (None, Vec::new()));
        }
        Call::lock(world, 3, NAME, timed().at_least(seconds(600))).held(world).release(world);
        assert_eq!(revoke(world, NAME).unwrap().remaining_millis, 0);
        Call::lock(world, 3, NAME, timed()).held(world);
        world.vanish(3);
        world.run(seconds(30));
        assert!(revoke(world, NAME).unwrap().remaining_millis <= 5000);
        Call::waiter(world, 1, NAME, Some(seconds(6))).held(world);
    }
}

#[test]
fn a_release_waits_for_a_living_holder_that_cannot_read_it() {
    let world = &mut running(store(), 2);
    let holder = Call::lock(world, 1, NAME, timed()).held(world);
    world.store().unreachable_from.insert(1);
    revoke(world, NAME).unwrap();
    world.run(seconds(60));
    assert!(holder.status(world).is_held() && !is_free(world, 0));
    world.crash(1);
    Call::waiter(world, 0, NAME, Some(seconds(20))).held(world);
}

#[test]
fn a_lock_is_acquired_although_its_maximum_hold_time_is_shorter_than_a_round_trip() {
    for config in [store(), voters(), one_machine()] {
        let mut world = running(config, 4);
        let began = world.now;
        let lock = Call::lock(&mut world, 3, NAME, leased().at_most(millis(1))).held(&mut world);
        assert!(world.now < began + seconds(1));
        world.run(millis(1));
        assert_eq!(lock.status(&mut world), RunStatus::Lost);
        world.run(seconds(1));
        assert!(is_free(&mut world, 0));
    }
}
