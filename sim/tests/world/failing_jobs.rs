//! Any member reports the functions of jobs and of the leader that fail in another one.

use std::time::Duration;

use seafoam_proto::unstable::FunctionEvent::{Cleared, Failed, NotStarted, Started};
use seafoam_proto::unstable::{
    FailureKind, FailureReport, FunctionEvent, HoldKey, Severity, awaits_failures, failure_report,
    note_function, survey_failures,
};
use seafoam_sim::World;

use crate::steps::Steps;
use crate::support::{listing, seconds};

const JOB: &str = "mailer";
const ERROR: FunctionEvent<'_> = Failed { after: Duration::ZERO, text: "no database" };
/// The nodes 0 to 2 vote, 3 and 4 are replicas, and this one does nothing.
const AGENT: usize = 5;

fn start() -> World {
    let mut world = World::new(1, listing(0..3));
    world.start_many(AGENT + 1);
    world.wait_for_leader(seconds(20));
    world.run(seconds(10));
    world
}

fn note(world: &mut World, node: usize, key: &HoldKey, events: &[FunctionEvent<'_>]) {
    for event in events {
        world.command(node, |engine, now| note_function(engine, now, key, 1, *event)).unwrap();
    }
    world.run(seconds(1));
}

fn name(node: usize) -> String {
    World::address(node).to_string()
}

fn job() -> HoldKey {
    HoldKey::Job(JOB.into())
}

fn ask(world: &mut World, node: usize) -> FailureReport {
    world.command(node, survey_failures).unwrap();
    world.wait_until(seconds(2), |world| !awaits_failures(world.engine(node).unwrap()));
    world.command(node, |engine, now| failure_report(engine, now)).unwrap()
}

/// Returns whether the agent reports nothing, and sends nothing for that.
fn is_quiet(world: &mut World) -> bool {
    world.command(AGENT, survey_failures).unwrap();
    !awaits_failures(world.engine(AGENT).unwrap()) && ask(world, AGENT) == FailureReport::default()
}

#[test]
fn a_failure_causes_no_event_and_no_traffic_remains_after_a_good_run() {
    let mut world = start();
    let events = world.seen.len();
    note(&mut world, 3, &job(), &[Started]);
    assert!(is_quiet(&mut world));
    note(&mut world, 3, &job(), &[ERROR, Started]);
    assert_eq!(ask(&mut world, AGENT).functions[0].severity, Severity::Harmless);
    world.run(seconds(15));
    assert!(is_quiet(&mut world));
    assert_eq!(world.seen.len(), events);
}

#[test]
fn a_job_that_fails_in_turn_stays_a_problem_through_the_longest_pauses() {
    let mut world = start();
    note(&mut world, 3, &job(), &[ERROR]);
    for _ in 0..3 {
        note(&mut world, 3, &job(), &[Started, ERROR]);
        note(&mut world, 4, &job(), &[Started, ERROR]);
        for node in 0..=AGENT {
            let function = ask(&mut world, node).functions.remove(0);
            assert_eq!(
                (function.job.as_deref(), function.severity),
                (Some(JOB), Severity::Problem)
            );
            let members = function.failures.iter().map(|(name, it)| (name.to_string(), &*it.text));
            assert_eq!(members.collect::<Vec<_>>(), [4, 3].map(|node| (name(node), "no database")));
            world.run(seconds(12));
        }
    }
    world.run(seconds(60));
    assert!(is_quiet(&mut world), "the applications have stopped trying");
}

#[test]
fn work_that_has_moved_to_a_member_without_failures_is_a_warning() {
    for key in [job(), HoldKey::Lead] {
        for events in [&[ERROR; 5][..], &[NotStarted(seconds(2))]] {
            let mut world = start();
            let failing = (0..3).find(|node| *node != world.leader()).unwrap();
            note(&mut world, failing, &key, events);
            assert_eq!(ask(&mut world, AGENT).functions[0].severity, Severity::Problem);
            let successor = if key == HoldKey::Lead { world.leader() } else { 4 };
            if key == HoldKey::Lead {
                world.want_leadership(successor);
            } else {
                world.want_job(successor, JOB);
            }
            world.run(seconds(3));
            for node in [failing, successor, AGENT] {
                let function = ask(&mut world, node).functions.remove(0);
                assert_eq!(function.severity, Severity::Warning, "{node}: {function:?}");
                assert_eq!(function.successor, Some(name(successor).into()));
            }
        }
    }
}

#[test]
fn the_mark_outlasts_changes_of_groups_and_ends_with_its_member() {
    let mut world = start();
    note(&mut world, 3, &job(), &[NotStarted(seconds(2))]);
    for number in 0..60 {
        world.call(3, |engine, now| engine.join_group(now, &format!("group-{number}"), false));
    }
    world.run(seconds(300));
    let function = ask(&mut world, AGENT).functions.remove(0);
    assert_eq!(function.failures[0].1.kind, FailureKind::NotStarted);
    note(&mut world, 3, &job(), &[Cleared]);
    assert!(is_quiet(&mut world));
    assert_eq!(world.engine(AGENT).unwrap().groups().len(), 60);

    note(&mut world, 3, &job(), &[ERROR; 3]);
    world.pause(3, seconds(2));
    assert_eq!(ask(&mut world, AGENT).unanswered, [name(3).into()]);
    world.crash(3);
    world.wait_until_dead(3, seconds(30));
    assert!(is_quiet(&mut world));
}

#[test]
fn a_node_asks_only_some_members_of_a_large_cluster() {
    let mut world = World::new(1, listing(0..3));
    world.start_many(40);
    world.wait_until_whole(seconds(20));
    for node in 1..40 {
        world.command(node, |engine, now| note_function(engine, now, &job(), 1, ERROR)).unwrap();
    }
    world.run(seconds(3));
    let report = ask(&mut world, 0);
    assert_eq!(report.functions[0].severity, Severity::Problem);
    let described = report.functions[0].failures.len();
    assert!(described <= 33 && described + report.unanswered.len() == 39, "{report:?}");
}
