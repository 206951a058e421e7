//! A node that waits for its name reports that it is outside the cluster.

use std::sync::mpsc;
use std::time::Duration;

use crate::net_support::{LONG, address, cluster_name, config, crash, ready, start, wait_for};
use seafoam::{Cluster, ErrorCode, Event, EventKind, EventOptions, Invalidator, LogLevel};

#[test]
fn it_warns_of_the_name_and_of_nothing_else() {
    let name = cluster_name();
    let seed = start(config(&name));
    let twin = || config(&name).name("twin").initial_hosts([address(&seed).as_str()]);
    let first = start(twin());
    ready(&[&seed, &first], 2);

    let prepared = Cluster::prepare(twin().wait_for_name(true));
    let (sender, lines) = mpsc::channel();
    prepared.set_logger(Some(Box::new(move |line| drop(sender.send(line.clone()))))).unwrap();
    let events = prepared.events(EventOptions::default()).unwrap();
    let second = prepared.start().wait().unwrap();
    let (conflict, _) = wait_for(&events, "conflict", |it| it.kind() == EventKind::Conflict);
    let Event::Conflict { other_address, .. } = &*conflict else { panic!("{conflict:?}") };
    assert_eq!(**other_address, address(&first));

    let reason = format!("the process at {} frees the name twin", address(&first));
    let error = second.ready(2, false, Duration::ZERO).wait().unwrap_err();
    assert!(error.message().contains(&reason) && !error.message().contains("keys"), "{error}");
    let mut lines = std::iter::from_fn(|| lines.recv_timeout(LONG).ok());
    let warning = lines.find(|line| line.level == LogLevel::Warn).unwrap().text;
    assert!(warning.contains(&reason), "{warning}");

    crash(first);
    ready(&[&seed, &second], 2);
    crash(second);
    crash(seed);
}

#[test]
fn a_node_that_was_alone_keeps_its_name_when_it_finds_a_later_one() {
    let twin = config(&cluster_name()).name("twin").wait_for_name(true);
    let first = start(twin.clone());
    std::thread::sleep(Duration::from_secs(3)); // until then, the engine regards a node as new
    let second = start(twin);
    let events = second.events(EventOptions::default()).unwrap();
    first.add_node(&address(&second)).unwrap();
    wait_for(&events, "conflict", |it| it.kind() == EventKind::Conflict);
    let reason = |it: &Cluster| it.ready(2, false, Duration::ZERO).wait().unwrap_err().to_string();
    assert!(reason(&second).contains("frees the name"), "{}", reason(&second));
    assert!(!reason(&first).contains("frees the name"), "{}", reason(&first));
    crash(second);
    crash(first);
}

#[test]
fn its_caches_keep_nothing_and_its_invalidations_are_not_confirmed() {
    let twin = config(&cluster_name()).name("twin").wait_for_name(true);
    let seed = start(twin.clone().name("seed"));
    let twin = twin.initial_hosts([address(&seed).as_str()]);
    let first = start(twin.clone());
    ready(&[&seed, &first], 2);
    let cache = |cluster: &Cluster| {
        let (sender, removed) = mpsc::channel();
        let remove = move |key: Option<&str>| drop(sender.send(key.map(str::to_owned)));
        (Invalidator::new(cluster, "prices", remove).unwrap(), removed)
    };
    let second = start(twin);
    let ((waiting, cleared), (_member, removed)) = (cache(&second), cache(&seed));
    for _ in 0..3 {
        assert_eq!(cleared.recv_timeout(LONG), Ok(None));
    }
    assert_eq!(waiting.invalidate("tea").wait().unwrap_err().code(), ErrorCode::Conflict);

    crash(first);
    let mut keys = std::iter::from_fn(|| removed.recv_timeout(LONG).ok()).flatten();
    assert_eq!(keys.next().as_deref(), Some("tea"));
    crash(second);
    crash(seed);
}
