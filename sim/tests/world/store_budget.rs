//! What claims, tasks and locks take from a store or from voters, and what happens at the limits.

use std::ops::Range;

use seafoam_proto::api::task::LockOptions;
use seafoam_proto::unstable::RunStatus;
use seafoam_proto::{ErrorCode, Result, Time};
use seafoam_sim::{Delay, World};

use crate::steps::Steps;
use crate::support::{millis, seconds};
use crate::task_calls::{Call, kubernetes, leased, running, store, timed, voters};

/// Tries a lock for each number, on all nodes in turn. Returns the calls that hold one.
fn hold(world: &mut World, orders: Range<usize>, options: LockOptions) -> Vec<Call> {
    let nodes = world.nodes();
    let begin = |order| Call::lock(world, order % nodes, &format!("order {order}"), options);
    let mut waiting: Vec<_> = orders.map(begin).collect();
    let mut held = Vec::new();
    while !waiting.is_empty() {
        world.run(millis(200));
        held.extend(waiting.extract_if(.., |call| call.start(world).is_some()));
        waiting.retain(|call| call.status(world) == RunStatus::Waiting);
    }
    held
}

fn claim(world: &mut World, node: usize, name: &str, remember_seconds: u64) -> Result<bool> {
    world.claim(node, name, seconds(remember_seconds), millis(300))
}

fn keeps_connection(world: &World, node: usize) -> bool {
    world.engine(node).unwrap().keeps_store_connection()
}

/// Returns a node that neither leads nor is a standby.
fn bystander(world: &World) -> usize {
    world.running().find(|node| !keeps_connection(world, *node)).unwrap()
}

fn has_trouble(world: &World, node: usize) -> bool {
    world.engine(node).unwrap().arbiter_trouble().is_some()
}

fn registers(world: &World, node: usize) -> usize {
    let sizes = world.engine(node).unwrap().sizes();
    sizes.iter().find(|size| size.name == "registers").unwrap().now
}

#[test]
fn a_node_keeps_its_connection_while_it_holds_a_lock() {
    let world = &mut running(store(), 4);
    let node = bystander(world);
    for options in [leased(), timed()] {
        let call = Call::lock(world, node, "migrate", options);
        call.acquire(world).unwrap().unwrap();
        world.run(seconds(10));
        assert!(keeps_connection(world, node));
        call.release(world);
        assert!(!keeps_connection(world, node));
    }
}

#[test]
fn released_locks_leave_the_store_and_tokens_rise_even_if_its_clock_falls() {
    let world = &mut running(store(), 2);
    let first = Call::lock(world, 0, "migrate", timed()).run(world).unwrap();
    hold(world, 0..320, timed()).into_iter().for_each(|call| call.release(world));
    world.run(seconds(6));
    let before = world.store().written_bytes;
    hold(world, 320..480, timed());
    let bytes_per_lock = (world.store().written_bytes - before) / 160;
    assert!(bytes_per_lock < 250, "{bytes_per_lock}");
    world.store().clock_offsets.insert(1, -60_000);
    assert!(Call::lock(world, 1, "migrate", timed()).run(world).unwrap() > first);
}

#[test]
fn voters_forget_a_released_lock_only_if_all_have_its_release() {
    let world = &mut running(voters(), 3);
    let first = Call::lock(world, 0, "migrate", timed()).run(world).unwrap();
    world.run(seconds(8));
    assert_eq!([0, 1, 2].map(|node| registers(world, node)), [0; 3]);

    let call = Call::lock(world, 0, "migrate", timed());
    assert!(call.acquire(world).unwrap() > first);
    world.run(seconds(1));
    world.network.partition(&[2], &[0, 1]);
    call.release(world);
    world.run(seconds(8));
    assert_eq!([0, 1, 2].map(|node| registers(world, node)), [1; 3]);
    world.network.heal();
    world.run(seconds(30));
    assert!(Call::lock(world, 2, "migrate", timed()).run(world).unwrap().is_some());
}

#[test]
fn a_released_lock_is_held_for_its_minimum_time() {
    for config in [store(), voters()] {
        let world = &mut running(config, 3);
        Call::lock(world, 0, "report", timed().at_least(seconds(30))).run(world).unwrap().unwrap();
        world.run(seconds(28));
        assert_eq!(Call::lock(world, 1, "report", timed()).run(world), Ok(None));
        world.run(seconds(3));
        assert!(Call::lock(world, 1, "report", timed()).run(world).unwrap().is_some());
    }
}

#[test]
#[ignore = "long"]
fn tasks_run_when_locks_have_taken_all_their_capacity() {
    for (config, thousands) in [(store(), 31), (voters(), 11)] {
        let world = &mut running(config, 8);
        for batch in 0..thousands {
            hold(world, batch * 1000..(batch + 1) * 1000, timed());
        }
        let error = Call::lock(world, 0, "migrate", timed()).run(world).unwrap_err();
        assert_eq!(error.code(), ErrorCode::Busy);
        for number in 0..200 {
            Call::task(world, 0, &format!("report {number}")).run(world).unwrap().unwrap();
        }
    }
}

#[test]
#[ignore = "long"]
fn released_locks_keep_out_neither_locks_nor_tasks() {
    // While a voter is down, these stay stored for their maximum hold time.
    let world = &mut running(crate::task_calls::voters(), 3);
    world.crash(2);
    let is_granted =
        |order: &usize| Call::lock(world, 0, &format!("order {order}"), timed()).run(world).is_ok();
    assert_eq!((0..17_000).take_while(is_granted).count(), 16_000);
    assert!(Call::task(world, 0, "report").run(world).unwrap().is_some());
}

#[test]
fn a_damaged_record_does_not_block_the_others() {
    let world = &mut running(store(), 1);
    let held = hold(world, 0..100, leased());
    world.store().damage("tasks-00");
    world.run(seconds(10));
    assert!((90..100).contains(&held.iter().filter(|call| call.status(world).is_held()).count()));
    assert!(hold(world, 100..200, leased()).len() >= 90);
}

#[test]
fn renewals_in_a_distant_store_leave_turns_to_new_calls() {
    let world = &mut running(store(), 1);
    let held = hold(world, 0..14, leased());
    world.network.delay = Delay::Uniform(millis(35), millis(36));
    world.run(seconds(10));
    for number in 0..20 {
        Call::task(world, 0, &format!("report {number}")).held(world).release(world);
    }
    assert!(held.iter().all(|call| call.status(world).is_held()));
}

/// Takes one lock in a loop, on each node in turn. Returns the number of grants.
fn hammer(world: &mut World, tries: usize) -> usize {
    let options = leased().timeout(millis(100));
    let is_granted = |turn: &usize| {
        let result = Call::lock(world, turn % world.nodes(), "hot", options).run(world);
        let Err(error) = result else { return true };
        if error.message().ends_with("did not take the result") {
            return true; // the grant came in the last instant of the timeout
        }
        assert!(error.code() == ErrorCode::Busy && error.message().contains("etcd"), "{error}");
        false
    };
    (0..tries).filter(is_granted).count()
}

#[test]
fn all_nodes_share_the_budget_of_kubernetes_and_it_delays_only_new_locks() {
    let world = &mut running(kubernetes(), 4);
    let held = hold(world, 0..100, leased());
    let (began, grants) = (world.now, hammer(world, 1000));
    // Each lock takes two writes of more than 1 kB from 8 kB per second, after a burst of a minute.
    let most = (61 + world.now.since(began).as_secs() as usize) * 4;
    assert!((most / 2..most).contains(&grants), "{grants} of {most}");
    let is_reported = |world: &World| (0..4).any(|node| has_trouble(world, node));
    assert!(is_reported(world));
    assert!(Call::lock(world, 0, "hot", leased()).run(world).unwrap().is_some(), "it waits");
    for number in 0..100 {
        hammer(world, 1);
        let began = world.now;
        Call::task(world, number % 4, &format!("report {number}")).run(world).unwrap().unwrap();
        assert!(world.now.since(began) < millis(100));
    }
    assert_eq!(held.iter().filter(|call| call.status(world).is_held()).count(), 100);
    assert_eq!(world.tenures().len(), 1);
    world.wait_until(seconds(80), |world| !is_reported(world));
}

#[test]
fn other_stores_delay_nothing() {
    assert_eq!(hammer(&mut running(store(), 1), 400), 400);
}

#[test]
#[ignore = "long"]
fn renewals_stay_within_the_budget_of_kubernetes() {
    let world = &mut running(kubernetes(), 12);
    let held = hold(world, 0..3000, leased());
    assert!((500..3000).contains(&held.len()), "{}", held.len());
    let before = world.store().written_bytes;
    world.run(seconds(20));
    let bytes_per_second = (world.store().written_bytes - before) / 20;
    assert!(bytes_per_second < 512_000, "{bytes_per_second}");
    assert!(held.iter().all(|call| call.status(world).is_held()));
    assert!(Call::task(world, 0, "report").run(world).unwrap().is_some());
}

#[test]
fn calls_that_lose_read_kubernetes_at_a_limited_rate() {
    let world = &mut running(kubernetes(), 1);
    assert_eq!(claim(world, 0, "order", 3600), Ok(true));
    Call::lock(world, 0, "migrate", timed()).held(world);
    let began = world.now;
    (0..1000).for_each(|_| assert_eq!(claim(world, 0, "order", 3600), Ok(false)));
    for _ in 0..1000 {
        assert_eq!(Call::lock(world, 0, "migrate", timed()).run(world), Ok(None));
    }
    assert!((seconds(19)..seconds(25)).contains(&world.now.since(began)));
}

#[test]
fn a_failure_counts_until_the_node_finds_that_the_store_works() {
    for (is_claim, reads_work) in [(true, true), (true, false), (false, true), (false, false)] {
        let world = &mut running(store(), 4);
        let node = bystander(world);
        world.store().rejects_work = reads_work;
        world.store().unreachable_from.extend((!reads_work).then_some(node));
        match is_claim {
            true => assert!(claim(world, node, "order", 60).is_err()),
            false => assert!(Call::lock(world, node, "migrate", leased()).run(world).is_err()),
        }
        // The withdrawal of a lock is retried for an hour.
        world.run(seconds(if reads_work && !is_claim { 3610 } else { 30 }));
        let requests = |world: &World| world.engine(node).unwrap().stats().arbiter_requests;
        let before = requests(world);
        assert!(!world.run_until(seconds(60), |world| !has_trouble(world, node)));
        let most = if reads_work && is_claim { 122 } else { 12 };
        assert!((1..=most).contains(&(requests(world) - before)));
        world.store().rejects_work = false;
        world.store().unreachable_from.clear();
        world.wait_until(seconds(16), |world| !has_trouble(world, node));
    }
}

#[test]
fn a_store_that_is_down_gets_few_requests_however_many_calls_wait() {
    let world = &mut running(store(), 1);
    world.store().down_until = Time::NEVER;
    for number in 0..200 {
        let name = format!("order {number}");
        Call::task(world, 0, &name);
        world
            .command(0, |engine, now| engine.claim(now, &name, (seconds(60), seconds(60)), number));
    }
    world.run(seconds(10));
    let before = world.store().requests;
    world.run(seconds(30));
    assert!(world.store().requests - before <= 4 * 31);
}

#[test]
fn api_servers_with_different_clocks_end_no_hold_early() {
    for offset_millis in [25_000, -25_000] {
        let world = &mut running(kubernetes(), 2);
        world.store().clock_offsets.insert(1, offset_millis);
        for (holder, rival) in [(0, 1), (1, 0)] {
            let name = &format!("payout {holder}");
            Call::lock(world, holder, name, leased()).held(world);
            assert_eq!(claim(world, holder, name, 10), Ok(true));
            world.run(seconds(9));
            assert_eq!(Call::lock(world, rival, name, leased()).run(world), Ok(None));
            assert_eq!(claim(world, rival, name, 10), Ok(false));
        }
        world.vanish(0);
        world.run(seconds(36));
        assert!(Call::lock(world, 1, "payout 0", leased()).run(world).unwrap().is_some());
    }
}
