//! Replicas that reach the store, but not each other: by accident, or with `peers_enabled = false`.

use seafoam_sim::World;

use crate::arbiter::{
    JOB, LEASE, config, leader, leave, running, start, term_of_job, time_until, trouble, worker,
};
use crate::support::{millis, seconds};

/// Returns a world in which node 0 leads, and wants nothing.
fn with_web_process(seed: u64, has_peers: bool) -> World {
    let mut world = World::new(seed, config().peers_enabled(has_peers));
    world.start(&[]);
    time_until(&mut world, |world| leader(world) == Some(0));
    world.run(seconds(1) + millis(seed * 137));
    world
}

#[test]
fn an_isolated_worker_gets_its_job_and_both_sides_report_it() {
    let mut world = with_web_process(1, true);
    world.network.partition(&[0], &[1]);
    start(&mut world);
    let took = time_until(&mut world, |world| worker(world) == Some(1));
    assert!(took < LEASE * 3 / 2, "{took:?}");
    let token = term_of_job(&world, 1, JOB);
    for _ in 0..10 {
        world.run(LEASE);
        assert_eq!(trouble(&world, 0), Some("A replica cannot reach the leader"));
        assert_eq!(trouble(&world, 1), Some("This node cannot reach the leader"));
    }
    world.network.heal();
    time_until(&mut world, |world| (0..2).all(|node| trouble(world, node).is_none()));
    world.run(LEASE * 2);
    assert_eq!((term_of_job(&world, 1, JOB), world.tenures().len()), (token, 1));
}

#[test]
fn a_holder_keeps_its_job_through_a_partition() {
    for seed in 0..4 {
        let mut world = running(seed, 3);
        let holder = worker(&world).unwrap();
        let token = term_of_job(&world, holder, JOB);
        world.network.partition(&[holder], &[0, 1, 2]);
        for second in 0..40 {
            if second == 20 {
                world.network.heal();
            }
            world.run(seconds(1));
            let tokens = Vec::from_iter((0..3).filter_map(|node| term_of_job(&world, node, JOB)));
            assert_eq!(tokens, token.as_slice(), "seed {seed}, second {second}");
        }
    }
}

#[test]
fn a_candidate_without_the_store_does_not_block_the_job() {
    let mut world = with_web_process(1, true);
    let broken = world.start(&[]);
    time_until(&mut world, World::is_whole);
    world.store().unreachable_from.insert(broken);
    world.command(broken, |engine, now| engine.want_job(now, JOB, true));
    world.run(millis(100));
    let other = start(&mut world);
    let took = time_until(&mut world, |world| worker(world) == Some(other));
    assert!(took < LEASE, "{took:?}");
}

#[test]
fn candidates_that_cannot_write_do_not_block_the_job() {
    let mut world = with_web_process(1, true);
    world.command(0, |engine, now| engine.want_job(now, "other", true));
    world.store().read_only_for.extend([1, 2]);
    start(&mut world);
    start(&mut world);
    world.run(seconds(2));
    world.command(0, |engine, now| engine.want_job(now, JOB, true));
    assert!(world.run_until(LEASE * 5, |world| worker(world) == Some(0)));
    world.store().read_only_for.clear();
    world.command(0, |engine, now| engine.want_job(now, JOB, false));
    let took = time_until(&mut world, |world| worker(world) > Some(0));
    assert!(took < LEASE + seconds(1), "{took:?}");
}

#[test]
fn without_peers_a_job_outlasts_its_leader_and_moves_after_its_holder() {
    for seed in 0..8 {
        let mut world = with_web_process(seed, false);
        for _ in 0..3 {
            start(&mut world);
        }
        let took = time_until(&mut world, |world| worker(world).is_some());
        assert!(took < LEASE / 2, "seed {seed}: {took:?}");
        let first = worker(&world).unwrap();
        let token = term_of_job(&world, first, JOB);
        world.run(LEASE * 3);
        assert!(
            (0..4)
                .all(|node| trouble(&world, node).is_none()
                    && world.engine(node).unwrap().is_valid())
        );
        world.vanish(0);
        world.run(LEASE * 3);
        assert_eq!(term_of_job(&world, first, JOB), token, "seed {seed}");
        leave(&mut world, first);
        let took = time_until(&mut world, |world| worker(world).is_some());
        assert!(took < millis(1200), "seed {seed}: {took:?}");
        world.run(LEASE * 3);
        world.vanish(worker(&world).unwrap());
        let took = time_until(&mut world, |world| worker(world).is_some());
        assert!(took < LEASE + millis(1200), "seed {seed}: {took:?}");
    }
}

#[test]
fn without_peers_the_lead_goes_to_an_application_that_waits_for_it() {
    for seed in 0..8 {
        let mut world = with_web_process(seed, false);
        for _ in 0..2 {
            let node = world.start(&[]);
            world.command(node, |engine, now| engine.set_wants_leadership(now, true));
        }
        let took = time_until(&mut world, |world| leader(world) > Some(0));
        assert!(took < LEASE, "seed {seed}: {took:?}");
        world.run(LEASE * 4);
        assert_eq!(world.tenures().len(), 2, "seed {seed}");
    }
}
