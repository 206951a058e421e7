//! Callbacks: calls from inside, panics, removal and closing.

use crate::net_support;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{self, Receiver};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use crate::net_support::{LONG, cluster_name, config, crash, join, ping, ready, start, within};
use seafoam::limits::CALLBACK_WAIT;
use seafoam::{CallbackHandle, Cluster, ErrorCode, Event, EventKind, EventKinds, EventOptions};

/// Starts two members of a cluster.
fn pair() -> (Cluster, Cluster) {
    let name = cluster_name();
    let first = start(config(&name));
    let second = join(&name, &first);
    ready(&[&first, &second], 2);
    (first, second)
}

fn next<T>(from: &Receiver<T>) -> T {
    from.recv_timeout(LONG).expect("the callback was called")
}

#[test]
fn a_callback_can_call_every_method() {
    let (first, second) = pair();
    let (sender, receiver) = mpsc::channel();
    let inner = first.clone();
    let handle = first
        .on_broadcast(move |origin, bytes| {
            let members = inner.all_nodes().unwrap().len();
            let label = inner.broadcast(b"answer").is_ok();
            let events = inner.events(EventOptions::default()).is_ok();
            let millis = ping(&inner, &origin.name);
            let another = inner.on_status(|_, _| ()).is_ok();
            sender
                .send((bytes.to_vec(), members, label && events && another, millis >= 0.0))
                .unwrap();
        })
        .unwrap();
    second.broadcast(b"question").unwrap();
    assert_eq!(next(&receiver), (b"question".to_vec(), 2, true, true));
    handle.remove();
    crash(first);
}

#[test]
fn a_callback_that_panics_stays_installed() {
    let (first, second) = pair();
    let (sender, receiver) = mpsc::channel();
    let handle = first
        .on_broadcast(move |_, bytes| {
            sender.send(bytes.to_vec()).unwrap();
            assert_ne!(bytes, b"one", "intended");
        })
        .unwrap();
    second.broadcast(b"one").unwrap();
    assert_eq!(next(&receiver), b"one");
    second.broadcast(b"two").unwrap();
    assert_eq!(next(&receiver), b"two");
    let panic = handle.take_panic().expect("it panicked");
    assert!(panic.downcast_ref::<String>().is_some_and(|text| text.contains("intended")));
    assert!(handle.take_panic().is_none());
}

#[test]
fn a_callback_can_remove_itself() {
    let (first, second) = pair();
    let (sender, receiver) = mpsc::channel();
    let slot: Arc<Mutex<Option<CallbackHandle>>> = Arc::default();
    let own = Arc::clone(&slot);
    let once = sender.clone();
    let handle = first.on_broadcast(move |_, _| {
        drop(own.lock().unwrap().take());
        once.send("once").unwrap();
    });
    *slot.lock().unwrap() = Some(handle.unwrap());
    let _always = first.on_broadcast(move |_, _| sender.send("always").unwrap()).unwrap();
    second.broadcast(b"one").unwrap();
    assert_eq!([next(&receiver), next(&receiver)], ["once", "always"]);
    second.broadcast(b"two").unwrap();
    assert_eq!(next(&receiver), "always");
}

#[test]
fn removal_waits_for_a_running_call_and_prevents_further_ones() {
    let (first, second) = pair();
    within(CALLBACK_WAIT, || {
        let (sender, receiver) = mpsc::channel();
        let ended = Arc::new(AtomicBool::new(false));
        let end = Arc::clone(&ended);
        let handle = first.on_broadcast(move |_, _| {
            sender.send(()).unwrap();
            std::thread::park_timeout(Duration::from_millis(100)); // the call takes some time
            end.store(true, Ordering::SeqCst);
        });
        second.broadcast(b"one").unwrap();
        next(&receiver);
        let begin = Instant::now();
        handle.unwrap().remove();
        let took = begin.elapsed();
        assert!(ended.load(Ordering::SeqCst) || took >= CALLBACK_WAIT, "it still runs");
        receiver.try_iter().for_each(drop);
        second.broadcast(b"two").unwrap();
        assert!(receiver.recv_timeout(LONG).is_err(), "the callback still exists");
        took
    });
}

#[test]
fn there_is_a_subscription_only_while_callbacks_are_installed() {
    let (first, second) = pair();
    let subscriptions = || first.stats().unwrap().subscriptions;
    let (sender, receiver) = mpsc::channel();
    for round in 0..50_u8 {
        let sender = sender.clone();
        let install = move || first_of(&sender);
        let handles = [install(), install()].map(|call| first.on_broadcast(call).unwrap());
        assert_eq!(subscriptions(), 1, "one subscription feeds all callbacks");
        second.broadcast(&[round]).unwrap();
        assert_eq!([next(&receiver), next(&receiver)], [round, round]);
        drop(handles);
        assert_eq!(subscriptions(), 0);
    }
    first.close().wait().expect("it closes");
    assert!(receiver.try_recv().is_err());
}

/// Returns a callback that sends the first byte of each payload.
fn first_of(sender: &mpsc::Sender<u8>) -> impl FnMut(&Arc<seafoam::Node>, &[u8]) + Send + use<> {
    let sender = sender.clone();
    move |_, bytes| sender.send(bytes[0]).unwrap()
}

#[test]
fn the_last_callback_can_replace_itself() {
    let (first, second) = pair();
    let (sender, receiver) = mpsc::channel();
    let slot: Arc<Mutex<Option<CallbackHandle>>> = Arc::default();
    let (own, inner) = (Arc::clone(&slot), first.clone());
    let handle = first.on_broadcast(move |_, _| {
        drop(own.lock().unwrap().take());
        *own.lock().unwrap() = Some(inner.on_broadcast(first_of(&sender)).unwrap());
        sender.send(0).unwrap();
    });
    *slot.lock().unwrap() = Some(handle.unwrap());
    second.broadcast(&[1]).unwrap();
    assert_eq!(next(&receiver), 0);
    second.broadcast(&[2]).unwrap();
    assert_eq!(next(&receiver), 2);
    drop(slot.lock().unwrap().take());
    assert_eq!(first.stats().unwrap().subscriptions, 0);
}

#[test]
fn closing_from_a_callback_does_not_wait_for_it() {
    within(CALLBACK_WAIT, || {
        let (first, second) = pair();
        let (sender, receiver) = mpsc::channel();
        let inner = first.clone();
        let _handle = first
            .on_broadcast(move |_, _| {
                let begin = Instant::now();
                let closed = inner.close().wait();
                sender.send((closed, begin.elapsed(), inner.all_nodes().is_err())).unwrap();
            })
            .unwrap();
        second.broadcast(b"end").unwrap();
        let (closed, took, is_closed) = next(&receiver);
        assert_eq!((closed, is_closed), (Ok(()), true));
        took
    });
}

#[test]
fn closing_waits_up_to_a_second_for_callbacks() {
    within(Duration::from_millis(1900), || {
        let (first, second) = pair();
        let (sender, receiver) = mpsc::channel();
        let (_hold, wait) = mpsc::channel::<()>();
        let _handle = first
            .on_broadcast(move |_, _| {
                sender.send(()).unwrap();
                let _ = wait.recv_timeout(LONG);
            })
            .unwrap();
        second.broadcast(b"hold").unwrap();
        next(&receiver);
        let begin = Instant::now();
        first.close().wait().expect("it closes");
        let took = begin.elapsed();
        assert!(took >= Duration::from_millis(900), "{took:?}");
        took
    });
}

#[test]
fn callbacks_receive_the_closed_event() {
    within(CALLBACK_WAIT, || {
        let cluster = start(config(&cluster_name()));
        let (sender, receiver) = mpsc::channel();
        let call = Box::new(move |event: &Event| sender.send(event.kind()).unwrap());
        let _handle = cluster.on_event(EventKinds::of(&[EventKind::Closed]), call);
        let begin = Instant::now();
        cluster.close().wait().expect("it closes");
        let (observed, took) = (receiver.try_recv(), begin.elapsed());
        assert!(observed == Ok(EventKind::Closed) || took >= CALLBACK_WAIT, "{observed:?}");
        took
    });
}

#[test]
fn the_number_of_subscriptions_is_limited() {
    let (first, second) = pair();
    let open = || first.events(EventOptions::default());
    let all: Vec<_> = (0..seafoam::limits::SUBSCRIPTIONS).map(|_| open().unwrap()).collect();
    assert_eq!(open().unwrap_err().code(), ErrorCode::Busy);
    assert_eq!(first.on_status(|_, _| ()).unwrap_err().code(), ErrorCode::Busy);
    second.broadcast(b"to all").unwrap();
    for events in &all {
        net_support::wait_for(events, "broadcast", |event| event.kind() == EventKind::Broadcast);
    }
    drop(all);
    assert_eq!(first.stats().unwrap().subscriptions, 0);
    assert!(open().is_ok());
    let wrong = EventOptions { capacity: Some(0), ..EventOptions::default() };
    assert_eq!(first.events(wrong).unwrap_err().code(), ErrorCode::InvalidConfig);
}

#[test]
fn no_call_starts_after_a_callback_has_closed_the_cluster() {
    let (first, second) = pair();
    let (sender, receiver) = mpsc::channel();
    let (go, wait) = mpsc::channel::<()>();
    let inner = first.clone();
    let _handle = first
        .on_broadcast(move |_, _| {
            let _ = wait.recv_timeout(LONG);
            inner.close().wait().unwrap();
            sender.send(()).unwrap();
        })
        .unwrap();
    let before = first.stats().unwrap().broadcasts_received;
    (0..50).for_each(|_| drop(second.broadcast(b"many").unwrap()));
    net_support::eventually("all are there", || {
        first.stats().unwrap().broadcasts_received - before == 50
    });
    go.send(()).unwrap();
    next(&receiver);
    first.close().wait().unwrap(); // waits for the callback
    assert!(receiver.try_recv().is_err(), "another call began");
}

#[test]
fn closing_waits_for_a_callback_that_also_closes() {
    within(CALLBACK_WAIT, || {
        let (first, second) = pair();
        let (sender, receiver) = mpsc::channel();
        let ended = Arc::new(AtomicBool::new(false));
        let (inner, end) = (first.clone(), ended.clone());
        let _handle = first
            .on_broadcast(move |_, _| {
                inner.close().wait().unwrap();
                sender.send(()).unwrap();
                std::thread::park_timeout(Duration::from_millis(300)); // the call takes some time
                end.store(true, Ordering::SeqCst);
            })
            .unwrap();
        let begin = Instant::now();
        second.broadcast(b"end").unwrap();
        next(&receiver);
        first.close().wait().unwrap();
        let took = begin.elapsed();
        assert!(ended.load(Ordering::SeqCst) || took >= CALLBACK_WAIT, "it still runs");
        took
    });
}

#[test]
fn only_the_callback_that_asks_for_it_begins_with_the_present_state() {
    let (first, second) = pair();
    let (sender, calls) = mpsc::channel();
    let (release, gate) = mpsc::channel::<()>();
    let recorder = |name: &'static str| {
        let sender = sender.clone();
        move |event: &Event| sender.send((name, event.kind())).unwrap_or_default()
    };
    let record = recorder("old");
    let blocking = move |event: &Event| {
        record(event);
        let _ = gate.recv();
    };
    let kinds = EventKinds::of(&[EventKind::Status, EventKind::Message]);
    let _old = first.on_event(kinds, Box::new(blocking)).unwrap();
    let send = || second.send(&first.local_node().unwrap().name, b"x").wait().unwrap();
    send();
    assert_eq!(next(&calls), ("old", EventKind::Message));
    send(); // it waits in the queue, and precedes the new callbacks
    let _new = ["b", "c"].map(|name| first.on_event_with(kinds, true, Box::new(recorder(name))));
    drop(release);
    send();
    let (status, message) = (EventKind::Status, EventKind::Message);
    let present = [("b", status), ("b", status), ("c", status), ("c", status)];
    let later = [("old", message), ("b", message), ("c", message)];
    let expected = [&[("old", message)][..], &present, &later].concat();
    assert_eq!(expected.iter().map(|_| next(&calls)).collect::<Vec<_>>(), expected);
    crash(first);
    crash(second);
}

#[test]
fn a_callback_from_before_the_start_gets_the_local_node_only_with_initial() {
    let prepared = Cluster::prepare(config(&cluster_name()));
    let (sender, calls) = mpsc::channel();
    let statuses = EventKinds::of(&[EventKind::Status]);
    let _handles = [false, true].map(|initial| {
        let sender = sender.clone();
        let record = move |event: &Event| sender.send((initial, event.kind())).unwrap_or_default();
        prepared.on_event_with(statuses, initial, Box::new(record)).unwrap()
    });
    let cluster = prepared.start().wait().unwrap();
    let late = prepared.on_event_with(statuses, true, Box::new(|_| ()));
    assert_eq!(late.unwrap_err().code(), ErrorCode::Busy);
    crash(cluster);
    let expected =
        [(true, EventKind::Status), (false, EventKind::Closed), (true, EventKind::Closed)];
    assert_eq!(expected.map(|_| next(&calls)), expected);
}
