//! Leaving: members report LEFT and never DEAD, and a leave ends soon even if other members are
//! gone.

use std::time::Duration;

use seafoam_proto::api::task::{LockOptions, TaskOptions};
use seafoam_proto::unstable::{HoldKey, RunStatus, WorkState};
use seafoam_proto::{NodeStatus, Notice};
use seafoam_sim::{Happening, World};

use crate::map_calls::Shared;
use crate::steps::Steps;
use crate::support::{cluster, deaths, millis, plain, seconds, seeds, status_events};
use crate::task_calls::{Call, deciding, leased, one_machine, postgres, running, voters};

#[test]
fn a_member_that_leaves_is_reported_as_left_and_never_as_dead() {
    for count in [2, 6, 30] {
        let mut world = cluster(5, count);
        world.leave_and_exit(1, seconds(1));
        world.run(seconds(10));
        let others = status_events(&world, 1, NodeStatus::Left);
        let told = others.iter().filter(|by| **by != 1).count();
        assert_eq!(told, count - 1, "{count} nodes");
        assert_eq!(deaths(&world), 0);
        world.run(seconds(70));
        assert_eq!(world.status(1, 0), None, "listed for 60 s");
    }
}

#[test]
fn all_nodes_can_leave_at_the_same_time() {
    for seed in 0..40 {
        let mut world = cluster(seed, 8);
        let mut gone = vec![false; 8];
        for node in 0..8 {
            if seed >= 20 {
                world.broadcast(node, b"bye");
            }
            world.leave(node);
        }
        // Each process closes as soon as its leave is complete, as programs do.
        let end = world.now + seconds(2);
        while world.now < end {
            world.run(millis(1));
            for (node, gone) in gone.iter_mut().enumerate() {
                if world.has_left(node) && !std::mem::replace(gone, true) {
                    world.crash(node);
                }
            }
        }
        assert!(gone.iter().all(|gone| *gone), "seed {seed}: {gone:?}");
        assert_eq!(deaths(&world), 0, "seed {seed}");
    }
}

#[test]
fn a_node_that_leaves_while_it_joins_is_reported_as_left() {
    for seed in seeds(0..20) {
        let mut world = cluster(seed, 3);
        let newcomer = world.start(&[0]);
        let alive = |world: &World| world.status(newcomer, 0) == Some(NodeStatus::Alive);
        world.wait_until(seconds(1), alive);
        world.leave_and_exit(newcomer, seconds(1));
        world.run(seconds(8));
        assert_eq!(deaths(&world), 0, "seed {seed}");
        for by in 0..3 {
            assert_eq!(world.status(newcomer, by), Some(NodeStatus::Left), "seed {seed}");
        }
    }
}

#[test]
fn a_leave_completes_while_other_nodes_join() {
    for seed in seeds(0..60) {
        let mut world = cluster(seed, 2);
        world.start(&[0]);
        world.run(Duration::from_micros(seed * 100));
        world.leave(1);
        world.wait_until_left(1, seconds(1));
    }
}

#[test]
fn leave_does_not_wait_for_dead_members() {
    // First the processes are killed and their kernels refuse connections. Then the hosts vanish
    // and nothing answers.
    for (end, most) in [(World::crash as fn(&mut World, usize), 1500), (World::vanish, 4000)] {
        for count in [2, 3] {
            let mut world = cluster(4, count);
            (1..count).for_each(|node| end(&mut world, node));
            world.leave(0);
            let left = world.run_until(millis(most), |world| world.has_left(0));
            assert!(left, "{count} nodes, {most} ms");
        }
    }
}

#[test]
fn the_last_member_leaves_in_time_while_it_contacts_a_host_that_is_gone() {
    let mut world = cluster(4, 2);
    world.leave(1);
    world.run(seconds(1));
    world.vanish(1);
    world.contact(0, &[1]);
    world.leave(0);
    assert!(!world.run_until(seconds(1), |world| world.has_left(0)), "the host could be slow");
    world.wait_until_left(0, millis(600));
}

#[test]
fn slow_members_acknowledge_a_leave() {
    for count in [2, 4] {
        let mut world = cluster(8, count);
        // The hosts answer TCP probes at once. The processes answer long after a probe has ended.
        (1..count).for_each(|node| world.slow(node, millis(700)));
        world.leave(0);
        world.wait_until_left(0, seconds(5));
    }
}

#[test]
fn leave_does_not_wait_for_paused_members_and_they_learn_of_it_later() {
    for count in [2, 4] {
        let mut world = cluster(9, count);
        (1..count).for_each(|node| world.pause(node, seconds(6)));
        world.leave_and_exit(0, millis(1600));
        world.run(seconds(10));
        for by in 1..count {
            assert_eq!(world.status(0, by), Some(NodeStatus::Left), "{by} of {count} nodes");
        }
        assert_eq!(deaths(&world), 0, "{count} nodes");
    }
}

#[test]
fn a_lone_node_leaves_at_once() {
    let mut world = World::new(1, plain());
    world.start(&[]);
    world.leave(0);
    assert!(world.has_left(0));
}

/// Returns a world in which node 3 has a lock, whose work is in this state, and has begun to shut down.
fn leaving_with_lock(config: seafoam_proto::Config, work: WorkState) -> (World, Call) {
    let mut world = deciding(1, config);
    world.start_many(4);
    world.run(seconds(20));
    let lock = Call::lock(&mut world, 3, "migrate", leased());
    let token = lock.acquire(&mut world).unwrap().unwrap();
    world.command(3, |engine, _| engine.report_work(&HoldKey::Run(lock.id), token, work));
    world.watch();
    world.shut_down(3);
    (world, lock)
}

fn progress_lines(world: &mut World) -> Vec<String> {
    let lines = world.take_happened().into_iter().filter_map(|happened| match happened.what {
        Happening::Told(Notice::Log(_, line)) if line.contains("has been leaving") => Some(line),
        _ => None,
    });
    lines.collect()
}

#[test]
fn a_slow_leave_logs_its_phase_and_what_it_waits_for() {
    let (mut world, _) = leaving_with_lock(postgres(), WorkState::Running);
    world.run(seconds(60));
    let phases = [
        (2, "StoppingWork"),
        (4, "StoppingWork"),
        (8, "StoppingWork"),
        (16, "StoppingWork"),
        (32, "Keeping"),
    ];
    let mut expected = phases.map(|(age, phase)| {
        format!("this node has been leaving for {age} s: in the phase {phase}, it waits for the work of a task or lock")
    });
    expected[4] += ", which was told to stop. If the work is done, give it back before you call `leave`: \
        end its run, or release its lock";
    assert_eq!(progress_lines(&mut world), expected);
    assert!(world.has_left(3));
}

#[test]
fn a_node_stays_for_running_work_although_its_leave_completes() {
    for config in [postgres(), voters(), one_machine()] {
        let (mut world, lock) = leaving_with_lock(config, WorkState::Running);
        let waiter = Call::waiter(&mut world, 0, "migrate", None);
        world.run(seconds(21));
        assert!(world.has_left(3), "the call has returned");
        assert_eq!(lock.status(&mut world), RunStatus::Lost, "the work is told to stop");
        world.run(seconds(200));
        assert_eq!(waiter.status(&mut world), RunStatus::Waiting);
        assert_eq!(world.status(3, 0), Some(NodeStatus::Alive));
        lock.end(&mut world, None);
        let ended = world.now;
        waiter.held(&mut world);
        assert!(world.now < ended + seconds(1));
        world.wait_until(seconds(2), |world| world.status(3, 0) == Some(NodeStatus::Left));
    }
}

#[test]
fn a_slow_leave_names_the_maps_that_it_waits_for() {
    let mut map = Shared::with_store(3);
    for backup in [1, 2] {
        map.world.pause(backup, seconds(30));
    }
    map.world.watch();
    map.world.leave_within(0, seconds(10));
    map.world.run(seconds(3));
    let expected =
        "this node has been leaving for 2 s: in the phase HandingOverMaps, it waits for its maps";
    assert_eq!(progress_lines(&mut map.world), [expected]);
}

#[test]
fn all_work_keeps_its_lock_after_leave_has_returned() {
    for (work, leave_seconds) in [(WorkState::Running, 21), (WorkState::Waiting, 1)] {
        for config in [postgres(), voters()] {
            let (mut world, lock) = leaving_with_lock(config, work);
            let waiter = Call::waiter(&mut world, 0, "migrate", None);
            world.run(seconds(leave_seconds));
            assert!(world.has_left(3), "the call has returned");
            world.run(seconds(40));
            assert_eq!(waiter.status(&mut world), RunStatus::Waiting);
            assert_eq!(world.status(3, 0), Some(NodeStatus::Alive));
            lock.end(&mut world, None);
            let ended = world.now;
            waiter.held(&mut world);
            assert!(world.now < ended + seconds(1));
            world.wait_until(seconds(2), |world| world.status(3, 0) == Some(NodeStatus::Left));
        }
    }
}

#[test]
fn work_that_has_asked_for_the_leave_is_told_to_stop_a_work_timeout_later() {
    for config in [postgres(), voters()] {
        let mut world = running(config, 4);
        let lock = Call::lock(&mut world, 3, "migrate", leased().lease(seconds(300)));
        let (key, token) = (HoldKey::Run(lock.id), lock.acquire(&mut world).unwrap().unwrap());
        world.command(3, |engine, _| engine.spare_run(lock.id));
        world.command(3, |engine, _| engine.report_work(&key, token, WorkState::Waiting));
        world.shut_down(3);
        world.run(seconds(1));
        assert!(world.has_left(3), "the call has returned");
        assert_eq!(world.command(3, |engine, now| engine.stay_after_close(now)), Some(true));
        world.run(seconds(18));
        assert_eq!(lock.status(&mut world), RunStatus::Running);
        let left = world.command(3, |engine, now| engine.run_remaining(now, lock.id)).unwrap();
        assert!(left < seconds(60), "the lease is shortened: {left:?}");
        world.run(seconds(2));
        assert_eq!(lock.status(&mut world), RunStatus::Lost);
    }
}

#[test]
fn close_ends_the_wait_for_work_but_keeps_its_lock() {
    let (mut world, lock) = leaving_with_lock(postgres(), WorkState::Running);
    assert_eq!(world.command(3, |engine, now| engine.stay_after_close(now)), Some(true));
    world.run(seconds(1));
    assert_eq!(lock.status(&mut world), RunStatus::Lost, "the work is told to stop");
    assert_eq!(world.command(3, |engine, _| engine.has_kept_work()), Some(true));
}

/// Returns a world in which `leave` has just returned on node 3, the run that continues there, and a call for its retry.
fn keeping_a_run(config: seafoam_proto::Config) -> (World, Call, Call) {
    let mut world = deciding(1, config);
    world.start_many(4);
    world.run(seconds(20));
    let (scheduled, options) = (world.wall_millis(), TaskOptions::default().retries(1));
    let run = Call::report(&mut world, 3, scheduled, options);
    let (key, token) = (HoldKey::Run(run.id), run.acquire(&mut world).unwrap().unwrap());
    world.command(3, |engine, _| engine.report_work(&key, token, WorkState::Running));
    let retry = Call::report(&mut world, 0, scheduled, options);
    world.shut_down(3);
    world.wait_until(seconds(21), |world| world.has_left(3));
    (world, run, retry)
}

#[test]
fn a_kept_run_has_a_short_lease_when_leave_returns() {
    for config in [postgres(), voters()] {
        let (mut world, _, retry) = keeping_a_run(config);
        world.crash(3);
        let crashed = world.now;
        retry.held(&mut world);
        let waited = world.now.since(crashed);
        assert!(seconds(17) < waited && waited < seconds(20), "{waited:?}");
    }
}

#[test]
fn the_end_of_a_kept_run_waits_for_the_store_up_to_the_work_timeout() {
    for (outage, is_retried) in [(8, false), (40, true)] {
        let (mut world, run, retry) = keeping_a_run(postgres());
        world.run(seconds(30));
        world.store().down_until = world.now + seconds(outage);
        run.end(&mut world, None);
        world.wait_until(seconds(25), |world| world.status(3, 0) == Some(NodeStatus::Left));
        world.crash(3);
        assert_eq!(retry.acquire(&mut world).unwrap().is_some(), is_retried);
    }
}

#[test]
fn the_end_of_kept_work_is_recorded_although_leave_had_no_time() {
    let long_lease = LockOptions::default().lease(seconds(300));
    for config in [postgres(), voters(), one_machine()] {
        for options in [leased(), long_lease] {
            let mut world = deciding(1, config.clone());
            world.start_many(4);
            world.run(seconds(20));
            let lock = Call::lock(&mut world, 3, "migrate", options);
            let (key, token) = (HoldKey::Run(lock.id), lock.acquire(&mut world).unwrap().unwrap());
            world.command(3, |engine, _| engine.report_work(&key, token, WorkState::Waiting));
            world.command(3, |engine, now| engine.shut_down(now, Duration::ZERO));
            world.wait_until(seconds(1), |world| world.has_left(3));

            // The first attempt to record the release is lost.
            world.isolate(3);
            world.store().down_until = world.now + millis(100);
            lock.end(&mut world, None);
            let ended = world.now;
            while world.command(3, |engine, _| engine.has_announced_leave()) == Some(false) {
                assert!(world.now < ended + seconds(3), "the node stays");
                if world.now >= ended + millis(100) {
                    world.network.heal();
                }
                world.run(millis(10));
            }
            world.crash(3);
            world.network.heal();
            Call::waiter(&mut world, 0, "migrate", None).held(&mut world);
            assert!(world.now < ended + seconds(3), "{:?}", world.now.since(ended));
        }
    }
}
