//! Events that arrive around the start of a program.

use std::sync::mpsc;
use std::time::Duration;

use seafoam::{Cluster, ErrorCode, Event, EventKind, EventKinds, EventOptions, Events};

use crate::net_support::{
    LONG, cluster_name, config, crash, join, ran_in_own_process, ready, start,
};

/// Starts two members without subscriptions.
fn pair() -> (Cluster, Cluster) {
    let name = cluster_name();
    let first = start(config(&name));
    let second = join(&name, &first);
    ready(&[&first, &second], 2);
    (first, second)
}

fn only(kinds: &[EventKind]) -> EventOptions {
    EventOptions { kinds: EventKinds::of(kinds), ..EventOptions::default() }
}

/// Returns the next payload that has already arrived.
fn payload(events: &Events) -> Option<Vec<u8>> {
    loop {
        let event = events.try_next().expect("it is open")?;
        if let Event::Message { bytes, .. } | Event::Broadcast { bytes, .. } = &*event {
            return Some(bytes.to_vec());
        }
    }
}

fn send(from: &Cluster, to: &Cluster, bytes: &[u8]) {
    let name = to.local_node().expect("it is open").name.clone();
    from.send(&name, bytes).wait().expect("it is acknowledged");
}

#[test]
fn acknowledged_payloads_wait_for_the_first_subscription() {
    let (first, second) = pair();
    send(&first, &second, b"one");
    let receipt = first.broadcast_with_receipt(b"two", LONG).wait().expect("a receipt");
    assert_eq!((receipt.confirmed.len(), receipt.missing.len()), (1, 0));
    send(&first, &second, b"three");
    let events = second.events(EventOptions::default()).expect("a subscription");
    let all: Vec<_> = std::iter::from_fn(|| payload(&events)).collect();
    assert_eq!(all, [b"one".to_vec(), b"two".to_vec(), b"three".to_vec()]);
    let later = second.events(EventOptions::default()).expect("a subscription");
    assert_eq!(payload(&later), None, "each payload is handed over once");
    [first, second].into_iter().for_each(crash);
}

#[test]
fn a_callback_receives_earlier_payloads_of_its_kind() {
    let (first, second) = pair();
    let status = second.on_status(|_, _| ()).expect("a callback");
    send(&first, &second, b"early");
    let (sender, receiver) = mpsc::channel();
    let kinds = EventKinds::of(&[EventKind::Message]);
    let message = move |event: &Event| {
        if let Event::Message { bytes, .. } = event {
            sender.send(bytes.to_vec()).expect("the test listens");
        }
    };
    let message = second.on_event(kinds, Box::new(message)).expect("a callback");
    assert_eq!(receiver.recv_timeout(LONG), Ok(b"early".to_vec()));
    send(&first, &second, b"late");
    assert_eq!(receiver.recv_timeout(LONG), Ok(b"late".to_vec()));
    assert_eq!(receiver.recv_timeout(Duration::ZERO).ok(), None);
    [status, message].into_iter().for_each(seafoam::CallbackHandle::remove);
    [first, second].into_iter().for_each(crash);
}

#[test]
fn a_subscription_to_other_kinds_does_not_take_the_payloads() {
    let (first, second) = pair();
    let status = second.events(only(&[EventKind::Status])).expect("a subscription");
    let broadcasts = second.events(only(&[EventKind::Broadcast])).expect("a subscription");
    send(&first, &second, b"early");
    let events = EventOptions { initial: true, ..only(&[EventKind::Message, EventKind::Status]) };
    let events = second.events(events).expect("a subscription");
    let kinds: Vec<_> = std::iter::from_fn(|| events.try_next().expect("it is open"))
        .map(|event| event.kind())
        .collect();
    assert_eq!(kinds, [EventKind::Status, EventKind::Status, EventKind::Message]);
    assert_eq!((payload(&status), payload(&broadcasts)), (None, None));
    [first, second].into_iter().for_each(crash);
}

#[test]
fn a_prepared_subscription_receives_every_event() {
    let name = cluster_name();
    let first = start(config(&name));
    let seed = first.get("advertise_address").expect("it is open");
    let prepared = Cluster::prepare(config(&name).initial_hosts([seed.as_str()]));
    let changes = prepared.events(EventOptions::default()).expect("a subscription");
    let options = EventOptions { initial: true, ..EventOptions::default() };
    let initial = prepared.events(options).expect("a subscription");
    let (sender, receiver) = mpsc::channel();
    let status = move |node: &std::sync::Arc<seafoam::Node>, _| {
        sender.send(node.name.clone()).expect("the test listens");
    };
    let callback = prepared.on_status(status).expect("a callback");
    let second = prepared.start().wait().expect("it starts");
    let own = second.local_node().expect("it is open").name.clone();
    let other = first.local_node().expect("it is open").name.clone();
    let next = |events: &Events| loop {
        let event = events.next_timeout(LONG).expect("it is open").expect("an event");
        if let Event::Status { node, .. } = &*event {
            return node.name.clone();
        }
    };
    assert_eq!(next(&changes), other);
    assert_eq!([next(&initial), next(&initial)], [own, other.clone()]);
    assert_eq!(receiver.recv_timeout(LONG), Ok(other));
    let again = prepared.start().wait().expect_err("it runs already");
    assert_eq!(again.code(), ErrorCode::Busy);
    let late = prepared.events(EventOptions::default()).expect_err("it runs already");
    assert_eq!(late.code(), ErrorCode::Busy);
    callback.remove();
    [first, second].into_iter().for_each(crash);
}

#[test]
fn a_failed_start_can_be_repeated_with_its_subscriptions() {
    if ran_in_own_process() {
        return;
    }
    let name = cluster_name();
    let first = start(config(&name));
    let port = first.local_node().expect("it is open").port;
    let prepared = Cluster::prepare(config(&name).listen_port(port));
    let options = EventOptions { initial: true, ..EventOptions::default() };
    let events = prepared.events(options).expect("a subscription");
    let refused = prepared.start().wait().expect_err("the port is taken");
    assert_eq!(refused.code(), ErrorCode::AddressInUse);
    crash(first);
    let second = prepared.start().wait().expect("the port is free");
    let event = events.next_timeout(LONG).expect("it is open").expect("an event");
    assert_eq!(event.kind(), EventKind::Status);
    crash(second);
}

#[test]
fn subscriptions_end_if_the_cluster_never_starts() {
    let prepared = Cluster::prepare(config(&cluster_name()));
    let events = prepared.events(EventOptions::default()).expect("a subscription");
    let callback = prepared.on_status(|_, _| ()).expect("a callback");
    drop(prepared);
    let event = events.next_timeout(LONG).expect("it is open").expect("an event");
    assert_eq!(event.kind(), EventKind::Closed);
    callback.remove();
}
