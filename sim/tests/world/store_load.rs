//! Many calls at a distant store, in both of its formats, and the way from one format to the other.

use std::time::Duration;

use seafoam_proto::api::task::TaskOptions;
use seafoam_proto::unstable::RunStatus;
use seafoam_proto::{Result, Time};
use seafoam_sim::World;

use crate::arbiter::trouble;
use crate::steps::Steps;
use crate::support::{millis, seconds};
use crate::task_calls::{Call, kubernetes, leased, postgres, running, store, timed};

pub fn record(name: &str) -> u8 {
    seafoam_proto::hash::claim(name)[0] % 32
}

pub fn with_rows(nodes: usize) -> World {
    let mut world = running(postgres(), nodes);
    world.convert_store(true, 1000).unwrap();
    for node in 0..nodes {
        Call::lock(&mut world, node, "first", leased()).run(&mut world).unwrap().unwrap();
    }
    world
}

/// Returns how many of these tasks of node 0 start and keep running, with the store 70 ms away.
fn long_tasks(world: &mut World, count: usize) -> usize {
    world.store().distances.insert(0, millis(70));
    // The default lease would need no renewal in this time.
    let options = TaskOptions::default().lease(seconds(5));
    let begin = |task| {
        world.call(0, |engine, now| engine.begin_task(now, &format!("t{task}"), None, options))
    };
    let calls: Vec<_> = (0..count).map(begin).map(|id| Call { node: 0, id }).collect();
    let mut waiting = calls.clone();
    for _ in 0..30 {
        world.run(millis(300));
        waiting.retain(|call| call.start(world).is_none());
    }
    calls.iter().filter(|call| call.status(world) == RunStatus::Running).count()
}

fn claim(world: &mut World, node: usize, name: &str) -> Result<bool> {
    world.claim(node, name, seconds(600), seconds(1))
}

#[test]
fn renewals_of_all_records_leave_time_for_new_calls() {
    for config in [postgres(), kubernetes(), store()] {
        let world = &mut running(config, 1);
        assert_eq!(long_tasks(world, 150), 150);
        let began = world.now;
        Call::lock(world, 0, "migrate", leased()).held(world);
        assert!(world.now < began + millis(500));
    }
}

#[test]
fn overload_is_called_overload() {
    let world = &mut running(store(), 1);
    long_tasks(world, 150);
    // At this distance, the renewals need more round trips than fit into their interval.
    world.store().distances.insert(0, millis(300));
    world.run(seconds(2));
    let options = leased().timeout(millis(100));
    let error = Call::lock(world, 0, "migrate", options).acquire(world).unwrap_err();
    assert!(error.message().contains("the arbiter is overloaded"), "{error}");
}

#[test]
fn a_full_record_is_reported_for_a_minute() {
    let world = &mut running(store(), 1);
    let names = (0..16_000).map(|order| format!("{order:0100}"));
    for name in names.filter(|name| record(&format!("lock {name}")) == 0) {
        Call::lock(world, 0, &name, leased());
    }
    world.run(seconds(1));

    assert_eq!(trouble(world, 0), Some("The arbiter's records are full"));
    world.run(seconds(70));
    assert_eq!(trouble(world, 0), None);
}

#[test]
fn a_busy_lock_lets_a_distant_task_of_its_record_renew() {
    let mut names = (0..1000).map(|account| format!("account {account}"));
    let name = names.find(|name| record(&format!("lock {name}")) == record("task report")).unwrap();
    let world = &mut running(store(), 2);
    world.store().distances.insert(1, millis(70));
    let task = Call::task(world, 1, "report").held(world);
    let end = world.now + seconds(12);
    while world.now < end {
        Call::lock(world, 0, &name, leased()).run(world).unwrap().unwrap();
    }
    assert_eq!(task.status(world), RunStatus::Running);
}

#[test]
fn one_request_renews_a_thousand_rows_and_a_lock_takes_at_most_two_round_trips() {
    let world = &mut with_rows(1);
    assert_eq!(long_tasks(world, 1000), 1000);
    let before = world.store().requests;
    world.run(seconds(5));
    assert!(world.store().requests - before <= 10, "the leader makes five");
    for _ in 0..5 {
        Call::lock(world, 0, "in flight", leased());
        world.run(millis(20));
        let began = world.now;
        let call = Call::lock(world, 0, "migrate", leased()).held(world);
        assert!(world.now < began + millis(2 * 70), "{:?}", world.now.since(began));
        call.release(world);
    }
}

#[test]
fn callers_that_lock_in_a_loop_need_one_round_trip_each() {
    let world = &mut with_rows(1);
    world.store().distances.insert(0, millis(70));
    let mut callers = [None::<(Call, Time)>; 4];
    let mut times = Vec::new();
    for tick in 0..5000 {
        world.run(millis(1));
        for (number, caller) in callers.iter_mut().enumerate().filter(|it| tick > 13 * it.0) {
            match caller.map(|(call, since)| (call, call.status(world), world.now.since(since))) {
                None | Some((_, RunStatus::Over(_), _)) => {
                    let call = Call::lock(world, 0, &format!("order {number} {tick}"), timed());
                    *caller = Some((call, world.now));
                }
                Some((call, RunStatus::Offered, took)) => {
                    call.start(world).unwrap();
                    times.push(took);
                    *caller = Some((call, world.now));
                }
                Some((call, RunStatus::Running, held)) if held >= millis(20) => {
                    call.end(world, None);
                }
                Some(_) => {}
            }
        }
    }
    times.sort();
    assert!(times.len() > 50 && times[times.len() * 9 / 10] < millis(80), "{times:?}");
}

#[test]
fn renewals_do_not_queue_behind_calls_while_commits_are_slow() {
    let world = &mut with_rows(1);
    let held = Call::lock(world, 0, "migrate", leased()).held(world);
    world.store().commit_time = millis(400);
    for order in 0..300 {
        let call = Call::lock(world, 0, &format!("order {order}"), leased());
        world.run(millis(150));
        assert_eq!(held.status(world), RunStatus::Running, "after {order} orders");
        call.start(world);
    }
    assert_eq!(trouble(world, 0), None);
}

#[test]
fn tokens_rise_after_a_row_was_removed_and_the_clock_set_back() {
    let world = &mut with_rows(2);
    world.store().clock_step_millis = 60_000;
    let first = Call::lock(world, 0, "migrate", timed()).run(world).unwrap();
    world.run(seconds(7));
    Call::lock(world, 0, "other", timed()).run(world).unwrap();
    assert_eq!(world.store().row_count(), 1);
    world.store().clock_step_millis = 0;
    assert!(Call::lock(world, 1, "migrate", timed()).run(world).unwrap() > first);
}

#[test]
fn a_write_that_arrives_after_its_call_has_failed_takes_no_name() {
    let world = &mut with_rows(2);
    world.store().distances.insert(0, seconds(20));
    let options = timed().timeout(seconds(1));
    Call::lock(world, 0, "migrate", options).acquire(world).unwrap_err();
    world.store().distances.clear();
    world.run(seconds(25));
    Call::lock(world, 1, "migrate", timed()).held(world);
}

#[test]
fn the_failed_write_of_a_rival_does_not_keep_a_holder_from_its_lost_row() {
    let world = &mut with_rows(2);
    let holder = Call::lock(world, 0, "migrate", timed()).held(world);
    world.store().delete_rows();
    world.store().down_until = world.now + millis(50);
    assert_eq!(Call::lock(world, 1, "migrate", timed()).run(world), Ok(None));
    assert_eq!(holder.status(world), RunStatus::Running);
}

#[test]
fn claims_and_holds_survive_each_step_of_a_conversion_and_its_reversal() {
    let world = &mut running(postgres(), 2);
    let mut held = Vec::new();
    for (to_rows, permille) in [(true, 0), (true, 500), (true, 1000), (false, 500), (false, 1000)] {
        world.convert_store(to_rows, permille).unwrap();
        for options in [leased(), timed(), leased(), timed()] {
            let name = format!("order {}", held.len());
            assert_eq!(claim(world, 0, &name), Ok(true));
            held.push((Call::lock(world, 0, &name, options).held(world), name));
        }
        world.run(seconds(6));
        for (call, name) in &held {
            assert_eq!(claim(world, 1, name), Ok(false));
            assert_eq!(Call::lock(world, 1, name, leased()).run(world), Ok(None));
            assert_eq!(call.status(world), RunStatus::Running);
        }
    }
    assert_eq!(world.store().row_count(), 0);
}

/// Lets each node claim the same 100 names, 20 per second, 70 ms from the store. Returns the number of wins.
fn steady_claims(world: &mut World, nodes: usize, timeout: Duration) -> usize {
    world.store().distances.extend((0..nodes).map(|node| (node, millis(70))));
    for order in 0..100 {
        for node in 0..nodes {
            let (name, times) = (format!("order {order}"), (seconds(600), timeout));
            world.command(node, |engine, now| engine.claim(now, &name, times, order));
        }
        world.run(millis(50));
    }
    world.wait_until(timeout, |world| world.claimed.len() == 100 * nodes);
    world.claimed.drain(..).filter(|claimed| claimed.1.clone().unwrap()).count()
}

#[test]
fn claims_share_their_requests_to_a_distant_store() {
    assert_eq!(steady_claims(&mut with_rows(1), 1, millis(400)), 100);
    assert_eq!(steady_claims(&mut with_rows(3), 3, seconds(1)), 100);
    assert_eq!(steady_claims(&mut running(postgres(), 1), 1, seconds(1)), 100);
}

#[test]
fn claims_that_wait_for_their_records_take_turns() {
    let world = &mut running(store(), 1);
    world.store().distances.insert(0, millis(70));
    for order in 0..300 {
        let (name, times) = (format!("order {order}"), (seconds(600), seconds(15)));
        world.command(0, |engine, now| engine.claim(now, &name, times, order));
        world.run(millis(100));
    }
    assert!(world.claimed.drain(..).all(|claimed| claimed.1 == Ok(true)));
    world.command(0, |engine, now| engine.claim(now, "hasty", (seconds(600), millis(100)), 300));
    world.run(millis(110));
    let error = world.claimed.iter().find_map(|claimed| claimed.1.clone().err()).unwrap();
    assert!(error.message().contains("the arbiter is overloaded"), "{error}");
}

#[test]
fn a_distant_waiter_gets_a_row_that_a_near_node_keeps_locking() {
    let world = &mut with_rows(2);
    world.store().distances.insert(1, millis(100));
    let mut waiter = None;
    for round in 0..30 {
        let near = Call::lock(world, 0, "account", leased()).run(world).unwrap();
        world.run(millis(37));
        if round == 5 {
            waiter = Some(Call::waiter(world, 1, "account", None));
        }
        if near.is_none() {
            waiter.unwrap().held(world);
            return;
        }
    }
    panic!("the waiter starves");
}
