//! Waiters get their turn: earlier occurrences of a task, and distant callers of a lock.
// Safety tests: never retried.

use std::time::Duration;

use seafoam_proto::Time;
use seafoam_proto::api::task::TaskOptions;
use seafoam_proto::unstable::RunStatus;
use seafoam_sim::{Delay, World};

use crate::steps::Steps;
use crate::store_load::{record, with_rows};
use crate::support::{millis, seconds};
use crate::task_calls::{Call, kubernetes, leased, running, store, voters};

const NAME: &str = "stock";
/// The node that is far from the store and the voters.
const FAR: usize = 3;

fn worlds() -> [World; 4] {
    [running(store(), 4), with_rows(4), running(voters(), 4), running(kubernetes(), 4)]
}

/// Starts a run on node 3. Returns it, and the calls of nodes 0 to 2 for the next occurrences, which demand their turns.
fn backlog(world: &mut World) -> (Call, [Call; 3]) {
    let options = TaskOptions::default().grace(seconds(120)).lease(seconds(5));
    let first = world.wall_millis();
    let run = Call::report(world, 3, first, options).held(world);
    let waiters = [0, 1, 2].map(|node| Call::report(world, node, first + 1 + node as u64, options));
    world.run(seconds(6));
    (run, waiters)
}

/// Runs each call as soon as it can start. Returns their nodes in that order.
fn order_of_runs(world: &mut World, mut calls: Vec<Call>) -> Vec<usize> {
    let (mut order, deadline) = (Vec::new(), world.now + seconds(30));
    while !calls.is_empty() {
        assert!(world.now < deadline, "only {order:?} have run");
        world.run(millis(10));
        if let Some(index) = calls.iter().position(|call| call.start(world).is_some()) {
            let call = calls.remove(index);
            call.release(world);
            order.push(call.node);
        }
    }
    order
}

#[test]
fn waiting_occurrences_run_in_the_order_of_their_times() {
    for world in &mut worlds() {
        let (run, waiters) = backlog(world);
        // The node of the run learns of its end first.
        let next = Call::report(world, 3, world.wall_millis(), TaskOptions::default());
        run.release(world);
        assert_eq!(order_of_runs(world, [&waiters[..], &[next]].concat()), [0, 1, 2, 3]);
    }
}

#[test]
fn that_order_survives_a_crash_of_the_run() {
    for delay in [0, 300, 600] {
        let world = &mut running(store(), 4);
        let (_, waiters) = backlog(world);
        world.crash(3);
        world.run(millis(delay));
        let options = TaskOptions::default().grace(seconds(60));
        let next = Call::report(world, 2, world.wall_millis(), options);
        world.pause(0, seconds(4));
        world.run(seconds(4));
        assert_eq!(order_of_runs(world, [&waiters[..], &[next]].concat()), [0, 1, 2, 2]);
    }
}

#[test]
fn an_occurrence_whose_caller_is_gone_delays_the_next_ones_at_most_once() {
    for (crashes, longest) in [(true, seconds(5)), (false, seconds(2))] {
        let world = &mut running(store(), 4);
        let (run, [gone, second, third]) = backlog(world);
        if crashes {
            world.crash(gone.node);
        } else {
            world.command(gone.node, |engine, now| engine.cancel_run(now, gone.id));
            world.run(millis(100));
        }
        run.release(world);
        let began = world.now;
        order_of_runs(world, vec![second, third]);
        assert!(world.now < began + longest, "{:?}", world.now.since(began));
    }
}

#[test]
fn an_occurrence_whose_caller_is_gone_does_not_cost_one_with_a_short_grace_period() {
    for world in &mut worlds() {
        let (run, waiters) = backlog(world);
        world.crash(waiters[0].node);
        for waiter in &waiters[1..] {
            world.command(waiter.node, |engine, now| engine.cancel_run(now, waiter.id));
        }
        world.run(millis(100));
        run.release(world);
        let options = TaskOptions::default().grace(seconds(2));
        Call::report(world, 3, world.wall_millis(), options).held(world);
    }
}

#[test]
fn an_overtaken_occurrence_finds_a_gap_between_runs_that_start_each_second() {
    for config in [store(), voters()] {
        let world = &mut running(config, 3);
        let (options, mut waiter) = (TaskOptions::default(), None);
        let has_started = (0..5).any(|_| {
            let scheduled = world.wall_millis();
            let run = Call::report(world, 1, scheduled, options).held(world);
            world.run(millis(300));
            let waiter =
                waiter.get_or_insert_with(|| Call::report(world, 0, scheduled - 1000, options));
            world.run(millis(300));
            run.release(world);
            world.run(millis(scheduled + 1000 - world.wall_millis()));
            waiter.start(world).is_some()
        });
        assert!(has_started);
    }
}

/// Returns the time for 30 extra runs of 100 ms, whose calls alternate between `nodes` and have waited for a long run.
fn time_to_drain(world: &mut World, nodes: [usize; 2], blocked: Duration) -> Duration {
    let long = Call::task(world, 0, "sync").held(world);
    let options = TaskOptions::default().grace(seconds(60));
    let call = |number: usize| {
        let node = nodes[number % 2];
        world.run(millis(2));
        Call { node, id: world.call(node, |it, now| it.begin_task(now, "sync", None, options)) }
    };
    let mut calls: Vec<_> = (0..30).map(call).collect();
    world.run(blocked);
    long.release(world);
    let began = world.now;
    while !calls.is_empty() {
        assert!(world.now < began + seconds(20), "{} calls remain", calls.len());
        world.run(millis(10));
        // Each node runs its own calls in order.
        let mut firsts =
            nodes.iter().filter_map(|node| calls.iter().position(|it| it.node == *node));
        if let Some(index) = firsts.find(|index| calls[*index].start(world).is_some()) {
            world.run(millis(100));
            calls.remove(index).release(world);
        }
    }
    world.now.since(began)
}

#[test]
fn a_backlog_drains_about_as_fast_from_two_nodes_as_from_one() {
    let mut distant = with_rows(2);
    distant.store().distances.extend([(0, millis(40)), (1, millis(40))]);
    let mut without_peers = World::new(1, store().peers_enabled(false));
    (0..2).for_each(|_| _ = without_peers.start(&[]));
    for world in &mut [running(store(), 2), running(voters(), 3), distant, without_peers] {
        let alone = time_to_drain(world, [0, 0], seconds(1));
        // After the longer wait, the first call of each node demands its turn.
        for blocked in [seconds(1), seconds(7)] {
            let split = time_to_drain(world, [0, 1], blocked);
            assert!(split < alone + millis(1500), "{split:?} instead of {alone:?}");
        }
    }
}

/// Nodes 0 and 1, which always want the lock, and hold it for 30 ms.
struct NearCallers {
    calls: [Call; 2],
    /// The node that holds the lock, and since when.
    holder: Option<(usize, Time)>,
    released_at: Time,
    longest_gap: Duration,
}

impl NearCallers {
    fn start(world: &mut World) -> Self {
        world.store().distances.insert(FAR, millis(150));
        world.network.far_delay = Some(Delay::Uniform(millis(74), millis(76)));
        world.network.move_far(FAR);
        let calls = [0, 1].map(|node| Call::waiter(world, node, NAME, None));
        let mut near =
            Self { calls, holder: None, released_at: world.now, longest_gap: Duration::ZERO };
        near.run(world, millis(500));
        near
    }

    fn run(&mut self, world: &mut World, span: Duration) {
        let end = world.now + span;
        while world.now < end {
            world.run(millis(5));
            let is_done = |(_, since): &mut (usize, Time)| world.now >= *since + millis(30);
            if let Some((node, _)) = self.holder.take_if(is_done) {
                self.calls[node].release(world);
                self.calls[node] = Call::waiter(world, node, NAME, None);
                self.released_at = world.now;
            }
            for call in self.calls {
                if call.start(world).is_some() {
                    assert!(self.holder.replace((call.node, world.now)).is_none());
                    self.longest_gap = self.longest_gap.max(world.now.since(self.released_at));
                }
            }
        }
    }
}

/// Lets the distant node acquire and release the lock. `disturb` is called every 20 ms until then.
fn take_turn(world: &mut World, near: &mut NearCallers, disturb: impl Fn(&mut World)) {
    let (call, deadline) = (Call::waiter(world, FAR, NAME, None), world.now + seconds(5));
    while call.start(world).is_none() {
        assert!(world.now < deadline, "the waiter starves");
        disturb(world);
        near.run(world, millis(20));
    }
    near.run(world, millis(100));
    assert_eq!(near.holder, None);
    call.release(world);
    near.run(world, millis(500));
}

#[test]
fn a_distant_waiter_gets_a_lock_that_near_nodes_pass_on_within_its_round_trip() {
    for world in &mut worlds() {
        let near = &mut NearCallers::start(world);
        (0..3).for_each(|_| take_turn(world, near, |_| {}));
    }
}

#[test]
fn it_also_gets_it_while_another_lock_keeps_their_record_busy() {
    let mut names = (0..1000).map(|account| format!("account {account}"));
    let other = names.find(|name| record(&format!("lock {name}")) == record("lock stock")).unwrap();
    let world = &mut running(store(), 4);
    let near = &mut NearCallers::start(world);
    take_turn(world, near, |world| _ = Call::lock(world, 2, &other, leased()).run(world));
}

#[test]
fn a_waiter_that_is_entered_after_its_timeout_does_not_keep_the_lock_idle() {
    let world = &mut with_rows(4);
    let near = &mut NearCallers::start(world);
    let until = world.now + millis(1500);
    (0..2).for_each(|node| world.network.clog(FAR, node, until));
    let call = Call::waiter(world, FAR, NAME, Some(millis(800)));
    near.run(world, seconds(6));
    assert!(matches!(call.status(world), RunStatus::Over(Err(_))));
    assert!((millis(150)..seconds(1)).contains(&near.longest_gap), "{:?}", near.longest_gap);
}

/// Lets three nodes take one lock in a loop, and hold it for `work`. Returns the requests to the store per 100 holds.
fn requests_to_pass_on(work: Duration) -> u64 {
    let world = &mut with_rows(3);
    world.store().distances.extend((0..3).map(|node| (node, millis(4))));
    let mut calls = [0, 1, 2].map(|node| Call::waiter(world, node, NAME, None));
    let mut hold = |world: &mut World| {
        let deadline = world.now + seconds(5);
        let holder = loop {
            assert!(world.now < deadline, "nobody gets the lock");
            world.run(Duration::from_micros(100));
            if let Some(holder) = calls.into_iter().find(|call| call.start(world).is_some()) {
                break holder;
            }
        };
        world.run(work);
        holder.end(world, None);
        while holder.status(world) == RunStatus::Ending {
            assert!(world.now < deadline, "the release is not recorded");
            world.run(Duration::from_micros(100));
        }
        calls[holder.node] = Call::waiter(world, holder.node, NAME, None);
    };
    (0..10).for_each(|_| hold(world));
    let before = world.store().row_requests;
    (0..100).for_each(|_| hold(world));
    world.store().row_requests - before
}

#[test]
fn a_caller_that_passes_a_lock_on_enters_its_queue_again_without_a_read() {
    let requests = [0, 20].map(|work| requests_to_pass_on(millis(work)));
    // The next holder reads and writes, and the last one writes twice: to release the lock, and to wait again.
    assert!(requests.iter().all(|requests| (400..450).contains(requests)), "{requests:?}");
}

#[test]
fn locked_rows_neither_flood_the_store_nor_delay_other_names() {
    let world = &mut with_rows(1);
    world.store().distances.insert(0, millis(1));
    let blocked = ["a", "b", "c"].map(|name| Call::waiter(world, 0, name, None).held(world));
    world.store().lock_rows(true);
    for call in blocked {
        call.end(world, None);
        world.run(millis(13));
    }
    let before = world.store().row_requests;
    world.run(seconds(1));
    // A read and a write after each pause.
    let requests = world.store().row_requests - before;
    assert!((10..=25).contains(&requests), "{requests}");
    for number in 0..20 {
        let other = Call::waiter(world, 0, &format!("other {number}"), None);
        world.run(millis(15));
        assert!(other.start(world).is_some(), "{number}");
    }
    assert!(blocked.iter().all(|call| call.status(world) == RunStatus::Ending));
    world.store().lock_rows(false);
    world.run(millis(150));
    assert!(blocked.iter().all(|call| call.status(world) == RunStatus::Over(Ok(None))));
}
