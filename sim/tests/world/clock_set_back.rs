//! The clock of a store is set back: no dead holder keeps anything for longer than it was granted, and no living one
//! loses it.
// Safety tests: never retried.

use std::time::Duration;

use seafoam_proto::ErrorCode;
use seafoam_proto::api::map::MapOptions;
use seafoam_proto::api::task::{LockOptions, TaskOptions};
use seafoam_proto::unstable::Finding;
use seafoam_sim::World;

use crate::arbiter::term_of_job;
use crate::map_calls::Shared;
use crate::steps::Steps;
use crate::store_load::with_rows;
use crate::support::{millis, seconds};
use crate::task_calls::{Call, finding, kubernetes, leased, one_machine, postgres, running};

const NAME: &str = "migrate";
/// What a test grants. It differs from each default.
const SPAN: Duration = seconds(20);
/// Time that a waiter needs to notice the end of a hold.
const POLLING: Duration = seconds(2);

/// Returns three nodes with each store that has one clock.
fn stores() -> [(&'static str, World); 3] {
    [
        ("machine", running(one_machine(), 3)),
        ("records", running(postgres(), 3)),
        ("rows", with_rows(3)),
    ]
}

fn set_back(world: &mut World) {
    world.store().clock_step_millis -= 7_200_000;
}

/// Returns the options with which a lock outlasts its process by [`SPAN`].
fn lasting_locks() -> [LockOptions; 3] {
    [leased().lease(SPAN), leased().at_most(SPAN), leased().at_least(SPAN)]
}

/// Returns how long node 0 waits for the lock.
fn wait_for_lock(world: &mut World) -> Duration {
    let began = world.now;
    Call::waiter(world, 0, NAME, Some(seconds(150))).held(world);
    world.now.since(began)
}

#[track_caller]
fn assert_is_span(waited: Duration, store: &str) {
    assert!((SPAN - seconds(1)..SPAN + POLLING).contains(&waited), "{store}: {waited:?}");
}

#[test]
fn a_dead_holder_keeps_its_lock_for_the_time_that_it_was_granted() {
    for options in lasting_locks() {
        for (store, mut world) in stores() {
            Call::lock(&mut world, 1, NAME, options).held(&mut world);
            world.crash(1);
            set_back(&mut world);
            assert_is_span(wait_for_lock(&mut world), store);
        }
    }
}

#[test]
fn on_kubernetes_a_dead_holder_also_gets_the_tolerance_for_the_clocks_of_the_servers() {
    let world = &mut running(kubernetes(), 2);
    Call::lock(world, 1, NAME, leased().lease(SPAN)).held(world);
    world.crash(1);
    set_back(world);
    assert_is_span(wait_for_lock(world) - seconds(30), "kubernetes");
}

#[test]
fn callers_that_do_not_wait_begin_the_span_once() {
    for (store, mut world) in stores() {
        let world = &mut world;
        Call::lock(world, 1, NAME, leased().at_most(SPAN)).held(world);
        world.crash(1);
        set_back(world);
        let began = world.now;
        while Call::lock(world, 0, NAME, leased()).run(world).unwrap().is_none() {
            assert!(world.now < began + SPAN * 2, "{store}");
            world.run(millis(20));
        }
        assert_is_span(world.now.since(began), store);
    }
}

#[test]
fn a_released_lock_stays_held_only_for_its_minimum() {
    for (store, mut world) in stores() {
        let world = &mut world;
        let token = Call::lock(world, 1, "free", leased()).run(world).unwrap();
        Call::lock(world, 1, NAME, leased().at_least(SPAN)).run(world).unwrap();
        set_back(world);
        assert!(Call::lock(world, 0, "free", leased()).run(world).unwrap() > token, "{store}");
        assert_is_span(wait_for_lock(world), store);
    }
}

#[test]
fn the_turn_of_a_silent_waiter_ends() {
    for (store, mut world) in stores() {
        let world = &mut world;
        let holder = Call::lock(world, 1, NAME, leased()).held(world);
        Call::waiter(world, 2, NAME, None);
        world.run(seconds(1));
        // The waiter stays a member, so only the time ends its turn.
        world.store().unreachable_from.insert(2);
        holder.release(world);
        set_back(world);
        let waited = wait_for_lock(world);
        assert!((seconds(3)..seconds(3) + POLLING).contains(&waited), "{store}: {waited:?}");
    }
}

#[test]
fn a_list_shows_no_more_than_was_granted() {
    for (store, mut world) in stores() {
        let world = &mut world;
        Call::lock(world, 1, NAME, leased().lease(SPAN)).held(world);
        world.crash(1);
        set_back(world);
        world.command(0, |engine, now| engine.list_locks(now, 1));
        let Ok(Finding::Locks(locks)) = finding(world) else { panic!("no list") };
        let times: Vec<_> = locks.iter().map(|lock| millis(lock.remaining_millis)).collect();
        assert_eq!(times, [SPAN], "{store}");
    }
}

#[test]
fn the_next_occurrence_follows_a_dead_run_or_reservation_after_its_lease() {
    for has_started in [false, true] {
        for (store, mut world) in stores() {
            let world = &mut world;
            let options = TaskOptions::default().lease(SPAN).grace(seconds(60));
            let scheduled = world.wall_millis();
            let first = Call::report(world, 1, scheduled, options);
            if has_started {
                first.held(world);
            }
            world.run(millis(200));
            world.crash(1);
            set_back(world);
            let began = world.now;
            Call::report(world, 0, scheduled + 1, options).held(world);
            assert_is_span(world.now.since(began), store);
        }
    }
}

#[test]
fn a_retry_waits_only_for_its_delay() {
    for (store, mut world) in stores() {
        let world = &mut world;
        let (scheduled, options) = (world.wall_millis(), TaskOptions::default().retries(1));
        Call::report(world, 1, scheduled, options).held(world).end(world, Some("no database"));
        world.run(millis(100));
        world.crash(1);
        set_back(world);
        let began = world.now;
        Call::report(world, 0, scheduled, options).held(world);
        assert!(world.now.since(began) < seconds(1) + POLLING, "{store}");
    }
}

#[test]
fn an_operator_removes_the_task_of_a_dead_run_after_its_lease() {
    let remove = |world: &mut World| {
        world.command(0, |engine, now| engine.remove_task(now, "report", 1));
        finding(world)
    };
    for (store, mut world) in stores() {
        let world = &mut world;
        let scheduled = world.wall_millis();
        Call::report(world, 1, scheduled, TaskOptions::default().lease(SPAN)).held(world);
        world.run(millis(200));
        world.crash(1);
        set_back(world);
        assert_eq!(remove(world).unwrap_err().code(), ErrorCode::Busy, "{store}");
        world.run(SPAN + millis(100));
        assert_eq!(remove(world), Ok(Finding::Removed(true)), "{store}");
    }
}

#[test]
fn the_job_of_a_holder_that_is_cut_off_moves() {
    for (store, mut world) in stores() {
        let world = &mut world;
        world.want_job(1, "mailer");
        world.wait_until(SPAN, |world| term_of_job(world, 1, "mailer").is_some());
        let term = term_of_job(world, 1, "mailer");
        world.want_job(0, "mailer");
        world.run(seconds(1));
        world.pause(1, seconds(3600));
        set_back(world);
        world.wait_until(SPAN, |world| term_of_job(world, 0, "mailer").is_some());
        assert!(term_of_job(world, 0, "mailer") > term, "{store}");
        assert_eq!(term_of_job(world, 1, "mailer"), None, "{store}");
    }
}

#[test]
fn a_new_job_starts_although_the_clock_is_behind_the_first_term() {
    for (store, mut world) in stores() {
        let world = &mut world;
        world.want_job(1, "mailer");
        world.wait_until(SPAN, |world| term_of_job(world, 1, "mailer").is_some());
        // Its lock is in another record than that of the first job, so no stored token raises its own.
        set_back(world);
        for job in ["crawler", "indexer", "reporter"] {
            world.want_job(0, job);
            world.wait_until(SPAN, |world| term_of_job(world, 0, job).is_some());
            assert_eq!(term_of_job(world, 1, job), None, "{store}");
        }
    }
}

#[test]
fn a_map_with_silent_copies_starts_empty_after_its_lease() {
    for (store, world) in stores() {
        let options = MapOptions::default().lease(SPAN);
        let map = &mut Shared::unopened(world, options);
        map.open(1, options).unwrap();
        map.ready(1).unwrap();
        map.world.pause(1, seconds(3600));
        set_back(&mut map.world);
        map.open(0, options).unwrap();
        let waited = map.ready(0).unwrap();
        assert!((SPAN..SPAN * 2).contains(&waited), "{store}: {waited:?}");
    }
}

#[test]
fn a_living_holder_keeps_its_lock_while_the_clock_keeps_falling() {
    for options in [leased(), leased().at_most(seconds(60)), leased().at_least(seconds(10))] {
        for (store, mut world) in stores() {
            let world = &mut world;
            let holder = Call::lock(world, 1, NAME, options).held(world);
            let waiter = Call::waiter(world, 0, NAME, None);
            for step in 0..150 {
                world.store().clock_step_millis -= [1, 400, 0, 7_200_000, 0, 0, 9000][step % 7];
                world.run(millis(330));
                assert!(holder.status(world).is_held(), "{store}");
                assert_eq!(waiter.start(world), None, "{store}");
            }
        }
    }
}

/// No renewal can repair a hold that the waiter has shortened too much.
#[test]
fn a_holder_that_is_cut_off_from_the_store_stops_before_its_successor_begins() {
    for options in lasting_locks() {
        for (store, mut world) in stores() {
            let world = &mut world;
            let holder = Call::lock(world, 1, NAME, options).held(world);
            world.store().unreachable_from.insert(1);
            world.isolate(1);
            set_back(world);
            wait_for_lock(world);
            assert!(!holder.status(world).is_held(), "{store}");
        }
    }
}
