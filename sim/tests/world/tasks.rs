//! A call with retries ends only by a success, its last attempt, a later occurrence or an error.
// Safety tests: never retried.

use seafoam_proto::api::task::{Overlap, TaskOptions};
use seafoam_proto::unstable::{Finding, RunStatus};
use seafoam_proto::{ErrorCode, Result, Time};
use seafoam_sim::World;

use crate::steps::Steps;
use crate::support::{millis, seconds};
use crate::task_calls::{Call, finding, one_machine, running, store, voters};

fn retried() -> TaskOptions {
    TaskOptions::default().retries(5).grace(seconds(4))
}

/// Starts a run on node 1. Returns its call and its scheduled time.
fn start_run(world: &mut World, options: TaskOptions) -> (Call, u64) {
    let scheduled = world.wall_millis();
    let call = Call::report(world, 1, scheduled, options).held(world);
    world.run(seconds(1));
    (call, scheduled)
}

#[test]
fn a_failure_during_a_long_outage_is_retried() {
    let world = &mut running(store(), 2);
    let (call, _) = start_run(world, retried());
    world.store().down_until = world.now + seconds(100);
    call.end(world, Some("intended"));
    world.run(seconds(3));
    call.held(world);
}

#[test]
fn a_success_during_an_outage_is_not_repeated() {
    let world = &mut running(store(), 2);
    let (call, scheduled) = start_run(world, retried());
    let waiter = Call::report(world, 0, scheduled, retried());
    world.run(seconds(1));
    world.store().down_until = world.now + seconds(20);
    world.store().unreachable_from.insert(1);
    call.release(world);
    world.run(seconds(20));
    world.store().unreachable_from.clear();
    assert_eq!(waiter.acquire(world), Ok(None));
}

#[test]
fn a_success_is_not_repeated_while_only_its_process_needs_long_to_connect() {
    let world = &mut running(store().leader_lease_millis(1000), 2);
    let (call, scheduled) = start_run(world, retried());
    let waiter = Call::report(world, 0, scheduled, retried());
    world.run(seconds(1));
    world.store().unreachable_from.insert(1);
    call.release(world);
    for _ in 0..40 {
        world.run(millis(100));
        assert_eq!(waiter.start(world), None);
    }
    world.store().unreachable_from.clear();
    assert_eq!(waiter.acquire(world), Ok(None));
}

#[test]
fn a_call_after_the_grace_period_takes_part_in_the_retries() {
    for config in [store(), voters()] {
        let world = &mut running(config, 3);
        let (_, scheduled) = start_run(world, retried());
        world.run(seconds(30));
        let late = Call::report(world, 0, scheduled, retried());
        world.run(seconds(30));
        world.leave_and_exit(1, seconds(21));
        let began = world.now;
        late.held(world);
        assert!(world.now.since(began) < seconds(20), "a leave shortens a long lease");
    }
}

#[test]
fn a_call_that_stops_waiting_for_a_retry_fails() {
    let world = &mut running(store(), 3);
    let (_, scheduled) = start_run(world, retried());
    let [stays, leaves] = [0, 2].map(|node| Call::report(world, node, scheduled, retried()));
    world.run(seconds(1));
    world.leave(2);
    assert_eq!(leaves.acquire(world).unwrap_err().code(), ErrorCode::Closed);
    world.store().down_until = Time::NEVER;
    world.run(seconds(3590));
    assert_eq!(stays.status(world), RunStatus::Waiting);
    assert_eq!(stays.acquire(world).unwrap_err().code(), ErrorCode::Timeout);
}

#[test]
fn a_restart_of_the_store_does_not_use_up_the_grace_period() {
    let world = &mut running(store(), 2);
    world.store().restart();
    start_run(world, TaskOptions::default().grace(seconds(1)));
}

#[test]
fn an_earlier_occurrence_does_not_end_the_retries() {
    let world = &mut running(store(), 2);
    let (call, scheduled) = start_run(world, retried());
    let earlier = Call::report(world, 0, scheduled - 1000, retried().grace(seconds(60)));
    call.end(world, Some("intended"));
    world.run(seconds(2));
    assert_eq!(earlier.status(world), RunStatus::Waiting);
    call.held(world).release(world);
    earlier.held(world);
}

#[test]
fn an_expired_reservation_runs_once() {
    for retries in [0, 1] {
        let world = &mut running(store(), 3);
        let options = TaskOptions::default().retries(retries).lease(seconds(5));
        let scheduled = world.wall_millis();
        let call = Call::report(world, 1, scheduled, options);
        world.run(millis(100));
        world.store().unreachable_from.insert(1);
        let retry = Call::report(world, 0, scheduled, options).run(world).unwrap();
        Call::report(world, 0, scheduled + 1000, options).held(world).release(world);
        world.store().unreachable_from.clear();
        let first = call.run(world).unwrap();
        assert_eq!((first.is_some(), retry.is_some()), (retries == 0, retries == 1));
    }
}

#[test]
fn a_long_lease_outlasts_an_outage_of_a_minute() {
    for (options, survives) in [
        (retried(), true),
        (retried().lease(seconds(90)), true),
        (retried().lease(seconds(5)), false),
    ] {
        let world = &mut running(store(), 2);
        let (call, _) = start_run(world, options);
        world.run(seconds(20));
        world.store().unreachable_from.insert(1);
        world.run(seconds(60));
        world.store().restart();
        world.store().unreachable_from.clear();
        world.run(seconds(100));
        assert_eq!(call.status(world).is_held(), survives);
    }
}

#[test]
fn a_run_survives_the_loss_of_its_record() {
    let world = &mut running(store(), 2);
    let (call, scheduled) = start_run(world, retried());
    world.store().delete_all();
    let rival = Call::report(world, 0, scheduled, retried());
    world.run(seconds(20));
    assert!(call.status(world).is_held());
    call.release(world);
    assert_eq!(rival.acquire(world), Ok(None));
}

fn remove(world: &mut World) -> Result<Finding> {
    world.command(0, |engine, now| engine.remove_task(now, "report", 1));
    finding(world)
}

#[test]
fn an_operator_removes_a_task_unless_it_runs() {
    for config in [store(), voters(), one_machine()] {
        let world = &mut running(config, 3);
        let (call, scheduled) = start_run(world, retried());
        assert_eq!(remove(world).unwrap_err().code(), ErrorCode::Busy);
        call.release(world);
        assert_eq!(remove(world), Ok(Finding::Removed(true)));
        assert_eq!(remove(world), Ok(Finding::Removed(false)));
        assert_eq!(Call::report(world, 2, scheduled, retried()).run(world), Ok(None));
        world.command(0, |engine, now| engine.list_tasks(now, 1));
        assert_eq!(finding(world), Ok(Finding::Tasks(Vec::new())));
        start_run(world, retried());
    }
}

#[test]
fn without_peers_a_crash_does_not_cost_the_next_run() {
    for (lease, later, longest_delay) in [(5, 35, 16), (90, 120, 16), (90, 4000, 0)] {
        let world = &mut World::new(1, store().peers_enabled(false));
        (0..2).for_each(|_| _ = world.start(&[]));
        let options =
            TaskOptions::default().overlap(Overlap::Skip).grace(seconds(1)).lease(seconds(lease));
        start_run(world, options);
        world.crash(1);
        world.run(seconds(later));
        let (began, scheduled) = (world.now, world.wall_millis());
        Call::report(world, 0, scheduled, options).held(world);
        assert!(world.now.since(began).as_secs() <= longest_delay);
    }
}
