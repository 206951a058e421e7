//! A shared map through deployments, crashes, partitions and outages.
// Safety tests: never retried.

use seafoam_proto::ErrorCode;
use seafoam_proto::api::map::{MapEventKind, MapOptions};
use seafoam_sim::World;

use crate::map_calls::{INCREMENT, Shared};
use crate::steps::Steps;
use crate::support::{millis, seconds};
use crate::task_calls::{one_machine, store, voters};

/// Returns a map whose counter is 1.
fn counting(count: usize) -> Shared {
    let mut map = Shared::with_store(count);
    assert_eq!(map.count(0), Ok(1));
    map
}

#[test]
fn a_deployment_fails_no_call() {
    for replicas in [1, 3, 5] {
        let map = &mut counting(replicas);
        let mut tickets = Vec::new();
        for old in 0..2 * replicas {
            let new = map.start();
            map.ready(new).unwrap();
            tickets.extend([old, new, old, new].map(|node| map.begin(node, "count", INCREMENT)));
            map.leave(old);
        }
        assert!(tickets.iter().all(|ticket| map.result(*ticket).is_ok()));
        assert_eq!(map.count(2 * replicas), Ok(2 + tickets.len() as i64));
    }
}

#[test]
fn ready_replicas_survive_the_kill_of_all_their_predecessors() {
    let map = &mut counting(3);
    let new = map.start();
    map.ready(new).unwrap();
    (0..3).for_each(|node| map.world.crash(node));
    assert_eq!(map.count(new), Ok(2));
}

#[test]
fn an_addition_counts_once_whenever_the_primary_fails() {
    let crash: fn(&mut World, usize) = World::crash;
    for (fail, most_millis) in [(crash, 500), (World::vanish, 3000)] {
        for delay in 0..6 {
            let map = &mut Shared::new(
                if delay % 2 == 0 { store() } else { voters() },
                4,
                MapOptions::default(),
            );
            let tickets = [1, 2, 3].map(|node| map.begin(node, "count", INCREMENT));
            map.world.run(millis(delay) / 3);
            fail(&mut map.world, 0);
            let began = map.world.now;
            assert!(tickets.iter().all(|ticket| map.result(*ticket).is_ok()));
            assert_eq!(map.count(1), Ok(4));
            let took = map.world.now.since(began);
            assert!(took < millis(most_millis), "{took:?}");
        }
    }
}

#[test]
fn an_isolated_copy_harms_only_itself_and_its_write_never_arrives_late() {
    for isolated in 0..3 {
        let map = &mut counting(3);
        let others = [(isolated + 1) % 3, (isolated + 2) % 3];
        map.world.network.partition(&[isolated], &others);
        let late = map.begin(isolated, "count", INCREMENT);
        assert_eq!(others.map(|node| map.count(node)), [Ok(2), Ok(3)]);
        assert_eq!(map.result(late).unwrap_err().code(), ErrorCode::Timeout);
        map.world.run(seconds(2));
        assert_eq!(map.count(isolated).unwrap_err().code(), ErrorCode::NotAvailable);
        map.world.network.heal();
        map.ready(isolated).unwrap();
        assert_eq!(map.count(isolated), Ok(4));
    }
}

#[test]
fn the_map_serves_through_an_outage_of_a_minute_and_keeps_its_entries_through_a_longer_one() {
    let map = &mut counting(4);
    map.world.store().unreachable_from.extend(0..4);
    map.world.run(seconds(65));
    assert_eq!(map.count(3), Ok(2));
    map.world.run(seconds(100));
    assert_eq!(map.count(3).unwrap_err().code(), ErrorCode::NotAvailable);
    map.world.store().unreachable_from.clear();
    map.ready(3).unwrap();
    assert_eq!(map.count(3), Ok(3));
}

#[test]
fn a_primary_that_loses_the_store_hands_over() {
    let map = &mut counting(2);
    map.world.store().unreachable_from.insert(0);
    map.world.run(seconds(100));
    assert_eq!((map.count(0), map.copies(0)), (Ok(2), vec![1, 0]));
}

#[test]
fn the_map_survives_the_loss_of_its_record() {
    for has_rows in [false, true] {
        let map = &mut counting(2);
        map.world.convert_store(has_rows, 1000).unwrap();
        map.world.run(seconds(10));
        map.world.store().delete_all();
        map.world.run(seconds(20));
        map.world.crash(0);
        assert_eq!(map.count(1), Ok(2));
    }
}

#[test]
fn a_copy_that_is_not_listed_starts_empty_after_the_lease_and_says_so() {
    let map = &mut counting(4);
    let listed = map.copies(0);
    let other = (0..4).find(|node| !listed.contains(node)).unwrap();
    let (version, cursor) =
        (map.get(other, "count").unwrap().version, map.changes(other, "", &[]).unwrap().cursor);
    map.world.network.partition(&listed, &[other]);
    map.world.store().unreachable_from.extend(listed);
    map.world.run(seconds(2));
    map.ready(other).unwrap();
    assert_eq!(map.count(0).unwrap_err().code(), ErrorCode::NotAvailable);
    assert_eq!((map.count(other), map.info(other).resets), (Ok(1), 1));
    assert!(map.get(other, "count").unwrap().version > version);
    assert_eq!(map.changes(other, "", &cursor).unwrap().events[0].kind, MapEventKind::Reset);
    map.world.network.heal();
    map.world.store().unreachable_from.clear();
    map.ready(0).unwrap();
    assert_eq!((map.count(0), map.info(0).resets), (Ok(2), 1));
}

#[test]
fn a_successor_does_not_wait_for_the_lease_of_a_process_that_has_provably_exited() {
    let map = &mut counting(1);
    map.world.crash(0);
    map.world.restart(0, &[]);
    map.open(0, map.options).unwrap();
    assert!(map.ready(0).unwrap() < seconds(7));
    map.leave(0);
    for lifetime in 0..20 {
        let script = map.start();
        map.world.run(millis(lifetime));
        map.leave(script);
    }
    let node = map.start();
    assert!(map.ready(node).unwrap() < seconds(1));
    assert_eq!(map.count(node), Ok(1));
}

#[test]
fn old_replicas_survive_the_kill_of_all_new_ones() {
    let map = &mut counting(2);
    let new = [(); 3].map(|()| {
        map.world.run(seconds(5));
        map.start()
    });
    assert!(new.iter().all(|node| map.ready(*node).is_ok()));
    map.leave(0);
    map.world.run(seconds(2));
    new.into_iter().for_each(|node| map.world.crash(node));
    assert_eq!(map.count(1), Ok(2));
}

#[test]
fn a_leave_waits_for_a_copy_that_was_briefly_cut_off() {
    let map = &mut counting(2);
    map.world.network.partition(&[0], &[1]);
    map.world.run(seconds(4));
    let primary = map.copies(0)[0];
    map.world.leave_within(primary, seconds(10));
    map.world.run(millis(200));
    map.world.network.heal();
    map.world.wait_until_left(primary, seconds(10));
    assert_eq!(map.count(1 - primary), Ok(2));
}

#[test]
fn a_copy_whose_writes_were_lost_by_a_failover_reports_that_and_converges() {
    for later_writes in [0, 5] {
        let map = &mut counting(2);
        map.world.store().replicate();
        map.world.store().unreachable_from.insert(1);
        map.world.network.partition(&[0], &[1]);
        map.call(0, "lost", INCREMENT).unwrap();
        map.world.store().promote();
        map.world.store().unreachable_from = [0].into();
        map.world.run(seconds(2));
        map.ready(1).unwrap();
        map.fill(1, later_writes, INCREMENT);
        map.world.network.heal();
        map.world.run(seconds(40));
        assert_eq!((map.info(0).resets, map.local(0, "")), (1, map.local(1, "")));
    }
}

#[test]
fn copies_that_leave_during_an_outage_do_not_stop_the_map() {
    for [first, second, last] in [[1, 2, 0], [0, 1, 2], [0, 2, 1], [1, 0, 2]] {
        let map = &mut counting(3);
        map.world.store().unreachable_from.extend(0..3);
        map.world.run(seconds(3));
        for (node, count) in [(first, 2), (second, 3)] {
            map.leave_slowly(&[node]);
            map.world.run(seconds(10));
            assert_eq!(map.count(last), Ok(count));
        }
        map.world.run(seconds(42));
        assert!(map.count(last).is_err(), "a handover must not extend the lease");
        map.world.store().unreachable_from.clear();
        map.ready(last).unwrap();
        map.world.run(seconds(20));
        assert_eq!((map.count(last), map.copies(last)), (Ok(4), vec![last]));
    }
}

#[test]
fn another_copy_continues_after_all_listed_ones_have_left_during_an_outage() {
    let map = &mut counting(4);
    let listed = map.copies(0);
    map.world.store().unreachable_from.extend(0..5);
    map.leave_slowly(&listed);
    let newcomer = map.start();
    map.world.run(seconds(3));
    map.world.store().unreachable_from.remove(&newcomer);
    map.world.run(seconds(20));
    map.world.store().unreachable_from.clear();
    map.ready(newcomer).unwrap();
    assert_eq!(map.count(newcomer), Ok(2));
}

#[test]
fn a_broken_link_to_the_primary_fails_no_call() {
    for (count, has_store) in [(3, true), (3, false), (5, true)] {
        for node in 1..count {
            let map = &mut counting(count);
            map.world.store().unreachable_from.extend((0..count).filter(|_| !has_store));
            map.world.network.partition(&[0], &[node]);
            for expected in 2..60 {
                if expected == 40 {
                    map.world.network.heal();
                }
                assert_eq!(map.count(node), Ok(expected));
                map.world.run(seconds(1));
            }
        }
    }
}

#[test]
fn a_primary_that_leaves_does_not_remove_its_last_backup() {
    let map = &mut counting(2);
    map.world.network.partition(&[0], &[1]);
    map.leave_slowly(&[0]);
    assert_eq!(map.count(1), Ok(2));
}

#[test]
fn the_last_copies_release_the_map_while_the_store_recovers() {
    let map = &mut counting(2);
    map.world.store().replicate();
    map.world.store().promote();
    map.leave_slowly(&[0, 1]);
    let node = map.start();
    assert!(map.ready(node).unwrap() < seconds(20));
}

#[test]
fn a_server_stays_listed_beside_workers_that_never_call_ready() {
    let map = &mut counting(1);
    let [_, server, _] = [(); 3].map(|()| {
        map.world.run(seconds(5));
        map.start()
    });
    map.ready(server).unwrap();
    map.world.run(seconds(40));
    assert!(map.copies(0).contains(&server));
}

#[test]
fn a_process_that_starts_while_all_copies_on_its_machine_are_paused_waits_for_them() {
    let map = &mut Shared::new(one_machine(), 2, MapOptions::default());
    assert_eq!([0, 1].map(|node| map.count(node)), [Ok(1), Ok(2)]);
    (0..2).for_each(|node| map.world.pause(node, seconds(12)));
    let new = map.start();
    assert_eq!(map.count(new).unwrap_err().code(), ErrorCode::Timeout);
    map.world.run(seconds(12));
    map.ready(new).unwrap();
    // The call that has timed out may have taken effect.
    assert!(matches!(map.count(new), Ok(3 | 4)));
}
