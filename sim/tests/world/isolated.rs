//! Replicas that reach the store, but not each other: by accident, or with `peers_enabled = false`.

use seafoam_proto::GroupEvent;
use seafoam_sim::World;

use crate::arbiter::{
    JOB, LEASE, config, has_worker, leader, leave, running, start, term_of_job, time_until,
    trouble, worker,
};
use crate::steps::Steps;
use crate::support::{millis, seconds, seeds};
use crate::task_calls::{Call, leased, postgres};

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
    for seed in seeds(0..4) {
        let mut world = running(seed, 3);
        let holder = worker(&world).unwrap();
        let token = term_of_job(&world, holder, JOB);
        world.network.partition(&[holder], &[0, 1, 2]);
        for second in 0..40 {
            if second == 20 {
                world.network.heal();
            }
            world.run(seconds(1));
            let tokens: Vec<_> = (0..3).filter_map(|node| term_of_job(&world, node, JOB)).collect();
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
    world.want_job(broken, JOB);
    world.run(millis(100));
    let other = start(&mut world);
    let took = time_until(&mut world, |world| worker(world) == Some(other));
    assert!(took < LEASE, "{took:?}");
}

#[test]
fn candidates_that_cannot_write_do_not_block_the_job() {
    let mut world = with_web_process(1, true);
    world.want_job(0, "other");
    world.store().read_only_for.extend([1, 2]);
    start(&mut world);
    start(&mut world);
    world.run(seconds(2));
    world.want_job(0, JOB);
    world.wait_until(LEASE * 5, |world| worker(world) == Some(0));
    world.store().read_only_for.clear();
    world.withdraw_from_job(0, JOB);
    let took = time_until(&mut world, |world| worker(world) > Some(0));
    assert!(took < LEASE + seconds(1), "{took:?}");
}

#[test]
fn without_peers_a_job_outlasts_its_leader_and_moves_after_its_holder() {
    for seed in seeds(0..8) {
        let mut world = with_web_process(seed, false);
        for _ in 0..3 {
            start(&mut world);
        }
        let took = time_until(&mut world, has_worker);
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
        let took = time_until(&mut world, has_worker);
        assert!(took < millis(1200), "seed {seed}: {took:?}");
        world.run(LEASE * 3);
        world.vanish(worker(&world).unwrap());
        let took = time_until(&mut world, has_worker);
        assert!(took < LEASE + millis(1200), "seed {seed}: {took:?}");
    }
}

#[test]
fn without_peers_the_lead_goes_to_an_application_that_waits_for_it() {
    for seed in seeds(0..8) {
        let mut world = with_web_process(seed, false);
        for _ in 0..2 {
            let node = world.start(&[]);
            world.want_leadership(node);
        }
        let took = time_until(&mut world, |world| leader(world) > Some(0));
        assert!(took < LEASE, "seed {seed}: {took:?}");
        world.run(LEASE * 4);
        assert_eq!(world.tenures().len(), 2, "seed {seed}");
    }
}

#[test]
fn many_jobs_keep_running_far_from_the_store() {
    let mut world = running(1, 4);
    // At this distance, a node with 60 jobs has no time for conflicts with another holder in their records.
    (0..4).for_each(|node| world.withdraw_from_job(node, JOB));
    let jobs: Vec<_> = (0..60).map(|number| format!("tenant-{number}")).collect();
    for node in 0..4 {
        world.store().distances.insert(node, millis(300));
        for job in &jobs {
            world.want_job(node, job);
        }
    }
    let tokens = |world: &World| {
        let token = |job: &String| (0..4).find_map(|node| term_of_job(world, node, job));
        jobs.iter().filter_map(token).collect::<Vec<_>>()
    };
    world.wait_until(LEASE * 2, |world| tokens(world).len() == jobs.len());
    let first = tokens(&world);
    world.run(LEASE * 9);
    assert_eq!(tokens(&world), first);
}

#[test]
fn without_peers_a_resigned_job_passes_killed_candidates() {
    let mut world = with_web_process(1, false);
    for _ in 0..4 {
        start(&mut world);
        world.run(LEASE);
    }
    world.vanish(2);
    world.vanish(3);
    let term = term_of_job(&world, 1, JOB).unwrap();
    world.release_job(1, JOB, term);
    let took = time_until(&mut world, |world| worker(world) == Some(4));
    assert!(took < millis(1200), "{took:?}");
    world.run(LEASE);
    world.vanish(1);
    world.vanish(4);
    start(&mut world);
    let took = time_until(&mut world, has_worker);
    assert!(took < LEASE + millis(600), "{took:?}");
}

#[test]
fn without_peers_a_crashed_holder_blocks_its_lock_for_one_lease() {
    for has_rows in [false, true] {
        let config = postgres();
        let world = &mut World::new(1, config.peers_enabled(false));
        let (holder, rival) = (world.start(&[]), world.start(&[]));
        world.convert_store(has_rows, 1000).unwrap();
        world.run(LEASE * 3);
        Call::lock(world, holder, "migrate", leased()).held(world);
        world.vanish(holder);
        world.run(LEASE + millis(100));
        Call::lock(world, rival, "migrate", leased()).held(world);
    }
}

/// Lets a node work on an exclusive key of its own. Returns the group.
fn share_key(world: &mut World, node: usize) -> u64 {
    world.call(node, |engine, now| {
        let group = engine.join_group(now, &format!("feeds-{node}"), false)?;
        engine.share_work_exclusively(now, group, vec!["news".into()], 1).map(|()| group)
    })
}

/// Runs applications that confirm each change of their keys.
fn run_workers(world: &mut World, leases: u32) {
    for _ in 0..leases * 10 {
        world.run(LEASE / 10);
        for seen in std::mem::take(&mut world.seen_in_groups) {
            if let GroupEvent::Work { id, .. } = seen.event {
                world.command(seen.by, |engine, now| engine.reply(now, id, Ok([].into())));
            }
        }
    }
}

#[test]
fn an_isolated_leader_passes_the_lead_to_workers_unless_that_stops_as_much_work() {
    // The nodes, those with keys, those that wait for the lead, and whether it moves.
    let cases = [
        (2, 1..2, 0..0, true),
        (3, 0..3, 0..0, true),
        (3, 0..3, 0..3, true),
        (8, 7..8, 0..0, true),
        (2, 0..2, 0..0, false),
        (3, 1..3, 0..1, false),
        (3, 0..0, 0..3, false),
    ];
    for (seed, (count, workers, seekers, moves)) in (0..14).zip(cases.into_iter().cycle()) {
        let world = &mut World::new(seed, config().work_timeout_millis(0_u32));
        for node in 0..count {
            world.start(&[]);
            if seekers.contains(&node) {
                world.want_leadership(node);
            }
            time_until(world, |world| leader(world) == Some(0) && world.is_whole());
        }
        let groups: Vec<_> = workers.map(|node| (node, share_key(world, node))).collect();
        run_workers(world, 1);
        world.isolate(0);
        // Without confirmations, the leader needs up to 35 s to declare the others dead.
        for leases in [9, 3] {
            run_workers(world, leases);
            assert_eq!(world.tenures().len(), 1 + usize::from(moves), "seed {seed}");
            for &(node, group) in &groups {
                let token = world.command(node, |engine, now| engine.fence(now, group, "news"));
                assert_eq!(
                    token.flatten().is_some(),
                    (node > 0) == moves,
                    "seed {seed}, node {node}"
                );
            }
        }
        world.assert_sound_leaders();
    }
}
