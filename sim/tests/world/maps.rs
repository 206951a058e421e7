//! The calls of a shared map, its limits and its watches.
// Safety tests: never retried.

use std::collections::BTreeMap;
use std::time::Duration;

use seafoam_proto::ErrorCode;
use seafoam_proto::api::map::{MapEventKind, MapOptions};
use seafoam_proto::unstable::{MapOperation, MapReply};

use crate::map_calls::{INCREMENT, Shared, expiring, set};
use crate::steps::Steps;
use crate::support::{millis, plain, seconds};
use crate::task_calls::{kubernetes, running, store, voters};

const DELETE: MapOperation<'_> = MapOperation::Delete { if_version: None };

#[test]
fn one_of_concurrent_callers_creates_and_one_deletes() {
    for config in [store(), kubernetes(), voters()] {
        let map = &mut Shared::new(config, 4, MapOptions::default());
        let create = MapOperation::Set { value: b"a", ttl: None, if_version: Some(0) };
        for (operation, lost) in
            [(create, MapReply::Version(None)), (DELETE, MapReply::Entry(None))]
        {
            let tickets = [0, 1, 2, 3].map(|node| map.begin(node, "token", operation));
            assert_eq!(
                tickets.iter().filter(|ticket| map.result(**ticket).unwrap() != lost).count(),
                1
            );
        }
        assert_eq!(map.copies(3).len(), 3);
    }
}

#[test]
fn entries_expire_and_a_counter_keeps_its_first_expiry() {
    let map = &mut Shared::with_store(2);
    map.fill(1, 3000, expiring(b"x", seconds(3)));
    map.call(1, "count", MapOperation::Add { amount: -5, ttl: Some(seconds(3)) }).unwrap();
    map.world.set_wall(0, 3_600_000);
    map.world.run(seconds(2));
    assert_eq!((map.count(1), map.info(1).entries), (Ok(-4), 3001));
    map.world.run(seconds(1));
    assert_eq!(map.get(1, "count"), None);
    map.world.run(millis(400));
    assert_eq!((map.info(1).entries, map.info(1).bytes), (0, 0));
}

#[test]
fn touch_changes_only_the_expiry() {
    let map = &mut Shared::with_store(2);
    let touch = MapOperation::Touch { ttl: Some(seconds(2)) };
    map.count(1).unwrap();
    map.call(1, "count", touch).unwrap();
    assert_eq!(map.count(1), Ok(2));
    map.world.run(seconds(2));
    assert_eq!(map.call(1, "count", touch), Ok(MapReply::Version(None)));
}

#[test]
fn wrong_input_changes_nothing() {
    let map = &mut Shared::new(store(), 2, MapOptions::default().max_bytes(4096));
    map.call(1, "text", set(&[b'x'; 3500])).unwrap();
    map.call(1, "most", MapOperation::Add { amount: i64::MAX, ttl: None }).unwrap();
    let before = map.local(1, "").unwrap();
    for (key, operation, code) in [
        ("", set(b""), ErrorCode::InvalidConfig),
        ("a\0", set(b""), ErrorCode::InvalidConfig),
        (&"k".repeat(1025), set(b""), ErrorCode::InvalidConfig),
        ("a", expiring(b"", Duration::ZERO), ErrorCode::InvalidConfig),
        ("a", set(&vec![0; (1 << 20) + 1]), ErrorCode::PayloadTooLarge),
        ("a", set(&[0; 4096]), ErrorCode::PayloadTooLarge),
        ("a", set(&[0; 500]), ErrorCode::Busy),
        ("text", INCREMENT, ErrorCode::Conflict),
        ("most", INCREMENT, ErrorCode::Conflict),
    ] {
        assert_eq!(map.call(1, key, operation).unwrap_err().code(), code, "{key}");
    }
    assert_eq!((before.len(), map.local(1, "")), (2, Ok(before)));
    assert_eq!(map.open(1, MapOptions::default()).unwrap_err().code(), ErrorCode::Conflict);
    map.open(1, map.options.timeout(millis(5))).unwrap();
}

#[test]
fn no_map_opens_where_nobody_decides() {
    let opened = running(plain(), 1)
        .command(0, |engine, now| engine.open_map(now, "a", MapOptions::default(), 0));
    assert!(opened.unwrap().unwrap_err().message().contains("SEAFOAM_ARBITER"));
}

#[test]
fn a_map_names_state_dir_if_the_voters_would_forget_its_list() {
    let mut world = crate::support::started(1, crate::task_calls::voters(), 4);
    world.run(seconds(10));
    let map = &mut Shared::unopened(world, MapOptions::default());
    map.open(3, map.options).unwrap();
    for error in [map.ready(3).unwrap_err(), map.call(3, "a", set(b"x")).unwrap_err()] {
        assert_eq!(error.code(), ErrorCode::NotValid);
        assert!(error.message().contains("Set state_dir"), "{error}");
    }
}

#[test]
fn eviction_takes_the_oldest_entries_however_soon_others_expire() {
    for count in [1, 2] {
        let map =
            &mut Shared::new(store(), count, MapOptions::default().max_bytes(300_000).evict(true));
        map.call(0, "lasting", set(b"x")).unwrap();
        map.fill(count - 1, 2000, expiring(b"x", seconds(600)));
        map.call(0, "large", set(&vec![0; 299_600])).unwrap();
        assert_eq!(
            map.local(0, "").unwrap().keys().collect::<Vec<_>>(),
            ["k01998", "k01999", "large"]
        );
        map.fill(count - 1, 20, set(&vec![0; 100_000]));
        assert_eq!(map.local(0, "").unwrap().keys().collect::<Vec<_>>(), ["k00018", "k00019"]);
    }
}

#[test]
fn only_a_cache_keeps_the_entries_that_are_in_use() {
    for (is_cache, kept) in [(false, ["d", "e", "f", "g"]), (true, ["a", "e", "f", "g"])] {
        let map = &mut Shared::new(store(), 2, MapOptions::default().max_bytes(4096).evict(true));
        if is_cache {
            map.serve_as_cache(0, false);
        }
        for key in ["a", "b", "c", "d", "e", "f", "g"] {
            map.call(1, key, set(&[0; 900])).unwrap();
            map.get(1, if key == "b" { "b" } else { "a" });
        }
        assert_eq!(map.scan(0).unwrap().keys().collect::<Vec<_>>(), kept);
        assert_eq!(map.world.command(0, |engine, _| engine.stats().map_evictions), Some(3));
    }
}

#[test]
fn a_scan_has_each_completed_write_even_while_its_copy_loads() {
    let map = &mut Shared::with_store(4);
    for (node, key) in ["a", "b", "c", "d"].into_iter().enumerate() {
        map.call(0, key, set(b"")).unwrap();
        assert!(map.scan(node).unwrap().contains_key(key));
    }
    map.fill(0, 200, set(&vec![0; 100_000]));
    let newcomer = map.start();
    assert_eq!(map.scan(newcomer).unwrap().len(), 204);
}

#[test]
fn a_map_is_reported_from_80_percent_unless_it_evicts() {
    for (evict, bytes, reports) in [(false, 7800, 0), (false, 7900, 1), (true, 7900, 0)] {
        let map =
            &mut Shared::new(store(), 2, MapOptions::default().max_bytes(10_000).evict(evict));
        map.call(1, "a", set(&vec![0; bytes])).unwrap();
        let fills = map.world.command(1, |engine, _| engine.fills()).unwrap();
        assert_eq!(fills.iter().filter(|fill| fill.is_nearly_full()).count(), reports);
    }
}

#[test]
fn each_filling_map_is_logged_once_in_ten_minutes() {
    let map = &mut Shared::new(store(), 1, MapOptions::default().max_bytes(10_000));
    map.world.watch();
    for name in ["carts", "prices"] {
        map.open_named(0, name, map.options).unwrap();
        map.ready(0).unwrap();
        map.call(0, "a", set(&[0; 7900])).unwrap();
        map.world.run(seconds(10));
        let warnings = map.world.take_warnings("% full");
        assert!(matches!(&*warnings, [(0, line)] if line.contains(name)), "{warnings:?}");
    }
    map.world.run(seconds(600));
    assert_eq!(map.world.take_warnings("% full").len(), 2);
}

#[test]
fn a_node_without_a_copy_is_never_listed() {
    let map = &mut Shared::with_store(1);
    map.options.copy = false;
    let client = map.start();
    assert_eq!((map.count(client), map.copies(client)), (Ok(1), vec![0]));
    assert_eq!(map.local(client, "").unwrap_err().code(), ErrorCode::NotAvailable);
    assert_eq!(map.changes(client, "", &[]).unwrap_err().code(), ErrorCode::NotAvailable);
    map.leave(0);
    assert!(map.count(client).unwrap_err().message().contains("no process that keeps a copy"));
}

#[test]
fn a_snapshot_includes_the_changes_that_happen_meanwhile() {
    let map = &mut Shared::with_store(1);
    map.fill(0, 3000, set(&[7; 4000]));
    let node = map.start();
    for number in (0..3000).step_by(13).cycle().take(600) {
        let key = format!("k{number:05}");
        map.begin(0, &key, if number % 2 == 0 { DELETE } else { set(b"new") });
        map.world.run(millis(1) / 4);
    }
    map.ready(node).unwrap();
    map.count(node).unwrap();
    assert_eq!(map.local(node, ""), map.local(0, ""));
}

#[test]
fn a_watch_reproduces_the_entries_even_if_it_falls_behind() {
    let map = &mut Shared::with_store(2);
    map.fill(1, 2500, set(b"x"));
    let (mut seen, mut cursor, mut marks) = (BTreeMap::new(), Vec::new(), Vec::new());
    for turn in 0..8 {
        map.call(1, &format!("k{:05}", turn * 300), DELETE).unwrap();
        map.call(1, &format!("k{:05}", 2499 - turn), set(b"y")).unwrap();
        for _ in 0..if turn == 3 { 10 } else { 0 } {
            map.call(1, "k", set(&vec![0; 1 << 20])).unwrap();
        }
        let changes = map.changes(1, "k", &cursor).unwrap();
        cursor = changes.cursor;
        for event in changes.events {
            match (event.kind, event.entry) {
                (MapEventKind::Set, Some(entry)) => {
                    assert!(seen.insert(entry.key, entry.version) < Some(entry.version));
                }
                (_, Some(entry)) => assert!(seen.remove(&entry.key).is_some()),
                (kind, None) => marks.push(kind),
            }
            if event.kind == MapEventKind::Reload {
                seen.clear();
            }
        }
    }
    assert_eq!(marks, [MapEventKind::Synced, MapEventKind::Reload, MapEventKind::Synced]);
    assert_eq!(map.local(1, "k"), Ok(seen));
}

#[test]
fn changes_to_other_keys_do_not_restart_a_slow_watch() {
    let map = &mut Shared::with_store(1);
    map.fill(0, 1500, set(b"x"));
    let first = map.changes(0, "k", &[]).unwrap();
    map.call(0, "k00000", DELETE).unwrap();
    for _ in 0..10 {
        map.call(0, "other", set(&vec![0; 1 << 20])).unwrap();
    }
    let rest = map.changes(0, "k", &first.cursor).unwrap().events;
    assert_eq!(
        (rest[0].kind, rest.last().unwrap().kind),
        (MapEventKind::Removed, MapEventKind::Synced)
    );
    assert_eq!(first.events.len() + rest.len(), 1502);
}

#[test]
fn a_newcomer_knows_whether_a_running_process_may_have_the_map() {
    for has_crashed in [false, true] {
        let map = &mut Shared::with_store(1);
        if has_crashed {
            map.world.crash(0);
        } else {
            map.world.store().unreachable_from.insert(1);
        }
        let newcomer = map.world.start(&[]);
        map.open(newcomer, MapOptions::default()).unwrap();
        map.world.run(seconds(4));
        let info = map.info(newcomer);
        assert_eq!((info.has_copy, info.may_be_held), (false, !has_crashed));
    }
}

#[test]
fn a_script_is_no_backup_if_there_is_another() {
    let map = &mut Shared::with_store(2);
    let script = map.start();
    map.world.run(seconds(20));
    assert_eq!((map.count(script), map.copies(0)), (Ok(1), vec![0, 1]));
    map.world.run(seconds(20));
    assert!(map.copies(0).contains(&script));
}
