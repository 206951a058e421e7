//! What the jobs of a node need from the record `leader`.

use seafoam_sim::World;

use crate::arbiter::{
    JOB, LEASE, has_worker, leader, leave, running, term_of_job, time_until, trouble, worker,
};
use crate::steps::Steps;

fn token(world: &World) -> Option<u64> {
    term_of_job(world, worker(world)?, JOB)
}

#[test]
fn no_job_runs_under_a_leader_whose_record_lacks_the_field_for_jobs() {
    let mut world = running(1, 6);
    let before = token(&world).unwrap();
    world.store().dropped_fields = &["jobs", "release"];
    let outdated = world.start(&[]);
    world.want_leadership(outdated);
    time_until(&mut world, |world| leader(world) == Some(outdated));
    // Such a leader waits for a lease before it lets any job run without its lock.
    let stopped = time_until(&mut world, |world| !has_worker(world));
    assert!(stopped < LEASE / 2, "{stopped:?}");
    let end = world.now + LEASE * 4;
    time_until(&mut world, |world| has_worker(world) || world.now > end);
    assert!(!has_worker(&world));
    // The leader has nominated each node in turn.
    for node in 0..6 {
        let report = world.engine(node).unwrap().arbiter_trouble().unwrap();
        assert_eq!(
            (report.title, report.fix),
            ("This node runs no jobs", "if this lasts, upgrade all nodes to 0.7.0 first")
        );
    }

    leave(&mut world, outdated);
    world.store().dropped_fields = &[];
    time_until(&mut world, has_worker);
    assert!(token(&world) > Some(before));
    world.run(LEASE * 2);
    assert!((0..6).all(|node| trouble(&world, node).is_none()));
}

#[test]
fn a_job_costs_only_the_renewals_of_its_lock() {
    let mut world = running(1, 8);
    let other = world.start(&[]);
    world.want_leadership(other);
    time_until(&mut world, |world| leader(world) == Some(other));
    let requests_per_lease = |world: &mut World| {
        world.run(LEASE * 2);
        let before = world.store().requests;
        world.run(LEASE * 10);
        (world.store().requests - before).div_ceil(10)
    };
    let with_job = requests_per_lease(&mut world);
    (0..8).for_each(|node| world.withdraw_from_job(node, JOB));
    let without = requests_per_lease(&mut world);
    // Each of the four renewals is a read and a write.
    assert!((without + 4..=without + 9).contains(&with_job), "{without}, {with_job}");
}

#[test]
fn a_job_continues_while_a_successor_replaces_the_lost_record_of_a_dead_leader() {
    let mut world = running(1, 4);
    let other = world.start(&[]);
    world.want_leadership(other);
    time_until(&mut world, |world| leader(world) == Some(other));
    let before = token(&world);
    world.crash(other);
    world.store().restart();
    time_until(&mut world, |world| token(world) != before || leader(world).is_some());
    assert_eq!(token(&world), before);
}
