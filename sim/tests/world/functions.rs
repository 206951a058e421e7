//! The pauses and the progress timeout of `run_as_leader`.

use std::time::Duration;

use seafoam_proto::Time;
use seafoam_proto::unstable::{FailureKind, FunctionStatus, HoldKey, failure_report};
use seafoam_sim::swarm_functions::Behaviour::{Fails, Hangs, Returns, Works};
use seafoam_sim::swarm_functions::{self, Applications, Run};

use crate::steps::Steps;
use crate::support::{listing, millis, name_of, seconds, with_disks};

/// The nodes 0 to 2 vote, and these two run the functions.
const FIRST: usize = 3;
const SECOND: usize = 4;
const LEASE: Duration = Duration::from_secs(3);
const WORK_TIMEOUT: Duration = Duration::from_secs(10);
const PROGRESS_TIMEOUT: Duration = Duration::from_secs(2);
/// Time in which a node gets a job that is free.
const HANDOVER: Duration = Duration::from_millis(500);

fn job() -> HoldKey {
    HoldKey::Job("mailer".into())
}

fn start() -> Applications {
    let config = listing(0..3)
        .leader_lease_millis(LEASE.as_millis() as u32)
        .work_timeout_millis(WORK_TIMEOUT.as_millis() as u32);
    let mut world = with_disks(1, config, 5);
    world.wait_for_leader(seconds(20));
    world.run(seconds(10));
    Applications::new(world)
}

/// Lets time pass until `count` runs have begun, and returns the last of them.
#[track_caller]
fn await_run(applications: &mut Applications, count: usize) -> Run {
    let end = applications.world.now + seconds(400);
    while applications.runs.len() < count {
        assert!(applications.world.now < end, "{:?}", applications.runs);
        applications.run(millis(50)).unwrap();
    }
    applications.runs[count - 1].clone()
}

/// Returns a cluster in which the first node has begun a run that hangs, and the second one waits.
fn hanging(key: &HoldKey, progress_timeout: Option<Duration>, span: Duration) -> Applications {
    let mut applications = start();
    applications.add(FIRST, key, progress_timeout, Hangs(span));
    await_run(&mut applications, 1);
    applications.add(SECOND, key, progress_timeout, Works);
    applications
}

/// Moves the lead to a node without a function, and crashes that node.
fn crash_leader(applications: &mut Applications) {
    let leader = applications.world.leader();
    applications.world.resign(leader, Some(&name_of(0)), 1);
    applications.run(seconds(2)).unwrap();
    assert_eq!(applications.world.leader(), 0);
    applications.world.crash(0);
}

#[track_caller]
fn assert_after(later: Option<Time>, earlier: Time, span: Duration) {
    let passed = later.unwrap().since(earlier);
    assert!(span <= passed && passed < span + HANDOVER, "after {passed:?} instead of {span:?}");
}

/// Checks the attempt of each run but the first, and the pause before it in seconds.
#[track_caller]
fn assert_retries(applications: &mut Applications, expected: &[(u32, u64)]) {
    await_run(applications, expected.len() + 1);
    for (pair, (attempt, pause)) in applications.runs.windows(2).zip(expected) {
        assert_eq!(pair[1].attempt, *attempt, "{pair:?}");
        assert_after(Some(pair[1].began), pair[0].ended.unwrap(), seconds(*pause));
    }
}

fn failure_kinds(applications: &mut Applications, node: usize) -> Vec<FailureKind> {
    let report = applications.world.command(node, |engine, now| failure_report(engine, now));
    let failures = report.unwrap().functions.into_iter().flat_map(|function| function.failures);
    failures.map(|(_, failure)| failure.kind).collect()
}

#[test]
fn the_pause_doubles_with_each_failure_up_to_a_minute() {
    let mut applications = start();
    applications.add(FIRST, &job(), None, Fails(millis(100)));
    let expected = [(2, 1), (3, 2), (4, 4), (5, 8), (6, 16), (7, 32), (8, 60), (9, 60)];
    assert_retries(&mut applications, &expected);
    assert_eq!(failure_kinds(&mut applications, FIRST), [FailureKind::Failed]);
}

#[test]
fn a_return_or_a_long_run_resets_the_pause() {
    for (fourth, expected) in [
        (Returns(millis(100)), [(1, 1), (2, 1)]),
        (Fails(seconds(60)), [(2, 1), (3, 2)]),
        (Fails(seconds(59)), [(5, 8), (6, 16)]),
    ] {
        let mut applications = start();
        applications.add(FIRST, &job(), None, Fails(millis(100)));
        await_run(&mut applications, 3);
        applications.set_behaviour(FIRST, &job(), fourth);
        await_run(&mut applications, 4);
        applications.set_behaviour(FIRST, &job(), Fails(millis(100)));
        assert_retries(
            &mut applications,
            &[[(2, 1), (3, 2), (4, 4)].as_slice(), &expected].concat(),
        );
    }
}

#[test]
fn a_busy_node_pauses() {
    let mut applications = start();
    let began = applications.world.now;
    applications.add(FIRST, &job(), None, Works);
    applications.call(FIRST, &job(), |function| function.pause_while_busy());
    assert_after(Some(await_run(&mut applications, 1).began), began, seconds(6));
}

#[test]
fn another_node_takes_over_during_the_pause() {
    let mut applications = start();
    applications.add(FIRST, &job(), None, Fails(seconds(2)));
    await_run(&mut applications, 1);
    applications.add(SECOND, &job(), None, Works);
    let next = await_run(&mut applications, 2);
    assert_eq!((next.node, next.attempt), (SECOND, 1));
    assert_after(Some(next.began), applications.runs[0].ended.unwrap(), Duration::ZERO);
}

#[test]
fn the_pause_outlasts_a_failover_and_the_leave_of_the_successor() {
    let mut applications = start();
    applications.add(FIRST, &job(), None, Fails(millis(100)));
    await_run(&mut applications, 6);
    applications.add(SECOND, &job(), None, Works);
    assert_eq!(await_run(&mut applications, 7).node, SECOND);
    crash_leader(&mut applications);
    applications.run(seconds(15)).unwrap();
    applications.world.shut_down(SECOND);
    applications.run(seconds(5)).unwrap();
    assert_eq!(applications.holders(&job()), []);
    let count = applications.runs.len();
    let retry = await_run(&mut applications, count + 1);
    assert_eq!((retry.node, retry.attempt), (FIRST, 7));
    assert_after(Some(retry.began), applications.runs[5].ended.unwrap(), seconds(32));
}

#[test]
fn an_error_after_the_loss_of_the_job_is_no_failure() {
    let mut applications = start();
    applications.add(FIRST, &job(), None, Works);
    await_run(&mut applications, 1);
    applications.world.isolate(FIRST);
    while applications.runs[0].ended.is_none() {
        applications.run(millis(50)).unwrap();
    }
    assert_eq!(applications.status(FIRST, &job()), Some(FunctionStatus::Idle));
    assert_eq!(failure_kinds(&mut applications, FIRST), []);
    applications.world.network.heal();
    assert_eq!(await_run(&mut applications, 2).attempt, 1);
}

#[test]
fn a_function_that_reports_progress_keeps_its_hold() {
    for key in [job(), HoldKey::Lead] {
        let mut applications = start();
        applications.add(FIRST, &key, Some(PROGRESS_TIMEOUT), Works);
        await_run(&mut applications, 1);
        applications.run(seconds(60)).unwrap();
        assert_eq!((applications.holders(&key), applications.runs.len()), (vec![FIRST], 1));
    }
}

#[test]
fn a_hung_function_loses_its_hold_a_third_of_a_lease_after_the_progress_timeout() {
    for key in [job(), HoldKey::Lead] {
        let mut applications = hanging(&key, Some(PROGRESS_TIMEOUT), seconds(30));
        let next = await_run(&mut applications, 2);
        let hung = applications.runs[0].clone();
        assert_after(hung.told_to_stop, hung.began, PROGRESS_TIMEOUT);
        assert_after(hung.given_up, hung.began, PROGRESS_TIMEOUT + LEASE / 3);
        assert_after(Some(next.began), hung.given_up.unwrap(), Duration::ZERO);
        assert_eq!((next.node, hung.ended), (SECOND, None));
        assert_eq!(failure_kinds(&mut applications, FIRST), [FailureKind::Stalled]);

        applications.world.shut_down(SECOND);
        let retry = await_run(&mut applications, 3);
        assert_eq!((retry.node, retry.attempt), (FIRST, 2), "a stall counts as a failure");
        assert!(retry.began >= hung.began + seconds(31), "{retry:?}");
    }
}

#[test]
fn a_stalled_function_that_returns_in_time_is_not_given_up() {
    let span = PROGRESS_TIMEOUT + LEASE / 6;
    let mut applications = hanging(&job(), Some(PROGRESS_TIMEOUT), span);
    assert_after(Some(await_run(&mut applications, 2).began), applications.runs[0].began, span);
    applications.run(LEASE).unwrap();
    assert_eq!(applications.runs[0].given_up, None);
}

#[test]
fn the_progress_timeout_continues_through_a_failover() {
    let limit = seconds(20);
    let mut applications = hanging(&job(), Some(limit), seconds(100));
    crash_leader(&mut applications);
    let next = await_run(&mut applications, 2);
    assert_after(Some(next.began), applications.runs[0].began, limit + LEASE / 3);
}

#[test]
fn a_function_that_hangs_during_a_leave_has_the_work_timeout_first() {
    let mut applications = hanging(&job(), Some(PROGRESS_TIMEOUT), seconds(100));
    let left = applications.world.now;
    applications.world.shut_down(FIRST);
    let next = await_run(&mut applications, 2);
    assert_after(applications.runs[0].told_to_stop, left, Duration::ZERO);
    assert_after(Some(next.began), left, WORK_TIMEOUT + LEASE / 3);
}

// Safety test: never retried.
#[test]
fn without_a_progress_timeout_a_leaving_node_keeps_the_job_for_a_hung_function() {
    let mut applications = hanging(&job(), None, seconds(40));
    applications.world.shut_down(FIRST);
    applications.run(WORK_TIMEOUT - millis(100)).unwrap();
    assert_eq!(failure_kinds(&mut applications, FIRST), []);
    applications.run(millis(200)).unwrap();
    assert_eq!(failure_kinds(&mut applications, FIRST), [FailureKind::Stalled]);
    let next = await_run(&mut applications, 2);
    assert_after(Some(next.began), applications.runs[0].began, seconds(40));
}

// Safety test: never retried.
#[test]
fn no_fault_lets_two_failing_or_hanging_functions_share_a_hold() {
    let mut totals = [0; 3];
    for seed in 0..3 {
        let outcome = swarm_functions::run(seed);
        assert!(outcome.violations.is_empty(), "seed {seed}: {outcome:?}");
        totals.iter_mut().zip(outcome.counts).for_each(|(total, (_, count))| *total += count);
    }
    assert!(totals.iter().all(|total| *total >= 5), "runs, retries, given up: {totals:?}");
}
