//! The order and the losses of callbacks that each have a subscription.

use std::sync::Arc;
use std::time::Duration;

use super::Hub;
use crate::events::Events;
use crate::events::tests::{all, broadcast, node, open};
use crate::events::turns::OWN_THREAD;
use crate::{Error, ErrorCode, Event, EventKind, EventKinds, NodeStatus};

const LOOP: usize = 7;

fn callback(hub: &Arc<Hub>, kinds: &[EventKind], dispatcher: usize) -> Events {
    let events = open(hub, EventKinds::of(kinds), 4);
    events.feed_callbacks(dispatcher);
    events
}

fn status(status: NodeStatus) -> Event {
    let (node, source) = (node("a", status), "a".into());
    Event::Status { node, status, previous: NodeStatus::Unknown, source }
}

fn change() -> Event {
    Event::Node { node: node("a", NodeStatus::Alive) }
}

fn kinds(events: &Events) -> Vec<EventKind> {
    all(events).iter().map(|event| event.kind()).collect()
}

fn warnings(hub: &Hub, during: impl FnOnce()) -> Vec<String> {
    let lines = hub.log.read();
    during();
    lines.drain(usize::MAX, Duration::ZERO).into_iter().map(|line| line.text).collect()
}

#[test]
fn callbacks_of_one_dispatcher_get_events_in_their_order() {
    use EventKind::{Broadcast, Node, Status};
    let hub = Arc::new(Hub::default());
    let readers = [Status, Node, Broadcast].map(|kind| callback(&hub, &[kind], LOOP));
    hub.publish([change(), broadcast(1, 1), broadcast(2, 1), status(NodeStatus::Left)]);
    hub.publish([status(NodeStatus::Alive), change(), broadcast(3, 1)]);
    let read: Vec<_> = readers.iter().cycle().take(30).flat_map(kinds).collect();
    assert_eq!(read, [Node, Broadcast, Broadcast, Status, Status, Node, Broadcast]);
}

#[test]
fn a_callback_is_woken_when_the_earlier_one_has_finished_or_is_removed() {
    let hub = Arc::new(Hub::default());
    let first = callback(&hub, &[EventKind::Node], LOOP);
    let second = callback(&hub, &[EventKind::Status], LOOP);
    let (sender, wakes) = std::sync::mpsc::channel();
    second.set_wake(Some(Box::new(move || sender.send(()).expect("the test listens"))));
    hub.publish([change(), status(NodeStatus::Left), change(), status(NodeStatus::Alive)]);
    assert_eq!((kinds(&first).len(), kinds(&second).len(), wakes.try_iter().count()), (1, 0, 1));
    assert_eq!((kinds(&first).len(), wakes.try_iter().count(), kinds(&second).len()), (0, 1, 1));
    assert_eq!(kinds(&second), []);
    drop(first);
    assert_eq!((wakes.try_iter().count(), kinds(&second).len()), (1, 1));
}

#[test]
fn callbacks_of_other_dispatchers_and_streams_do_not_wait() {
    let hub = Arc::new(Hub::default());
    let _stuck = callback(&hub, &[EventKind::Node], LOOP);
    let other = callback(&hub, &[EventKind::Status], LOOP + 1);
    let stream = open(&hub, EventKinds::of(&[EventKind::Status]), 4);
    hub.publish([change(), status(NodeStatus::Left)]);
    assert_eq!((kinds(&other), kinds(&stream)), (vec![EventKind::Status], vec![EventKind::Status]));
}

#[test]
fn a_blocked_callback_is_overtaken_once_and_then_gets_the_latest_state() {
    let hub = Arc::new(Hub::default());
    let changes = callback(&hub, &[EventKind::Node], OWN_THREAD);
    let statuses = callback(&hub, &[EventKind::Status], OWN_THREAD);
    hub.publish([change(), status(NodeStatus::Left)]);
    assert_eq!(kinds(&changes), [EventKind::Node]); // and it blocks
    let logged = warnings(&hub, || {
        assert_eq!(kinds(&statuses), [EventKind::Status]);
        hub.publish_one(status(NodeStatus::Suspected));
        assert_eq!(kinds(&statuses), [EventKind::Status]);
    });
    assert!(matches!(&*logged, [line] if line.contains("longer than 100ms")), "{logged:?}");
    assert_eq!(kinds(&statuses), []);
    let latest = Event::Node { node: node("a", NodeStatus::Suspected) };
    assert_eq!(all(&changes), [Arc::new(latest)]);
    assert_eq!((kinds(&changes), kinds(&statuses)), (vec![], vec![]));
}

#[test]
fn the_loss_of_a_callback_reaches_the_listeners_that_select_lagged() {
    let hub = Arc::new(Hub::default());
    let slow = callback(&hub, &[EventKind::Broadcast], LOOP);
    let selecting = callback(&hub, &[EventKind::Lagged], LOOP + 1);
    let stream = open(&hub, EventKinds::of(&[EventKind::Status, EventKind::Lagged]), 4);
    let unconcerned = open(&hub, EventKinds::of(&[EventKind::Status]), 4);
    hub.publish((1..=7).map(|index| broadcast(index, 1)));
    assert_eq!(warnings(&hub, || assert_eq!(kinds(&slow).len(), 5)), [""; 0]);
    let lagged = [Arc::new(Event::Lagged { missed: 3 })];
    assert_eq!((&*all(&selecting), &*all(&stream)), (&lagged[..], &lagged[..]));
    assert_eq!((all(&unconcerned), hub.lost()), (vec![], 3));

    hub.publish_one(Event::Lagged { missed: 0 });
    assert_eq!([&selecting, &stream, &unconcerned].map(|it| kinds(it).len()), [1, 1, 0]);
}

#[test]
fn a_loss_that_no_listener_selects_is_logged() {
    for is_cut in [false, true] {
        let hub = Arc::new(Hub::default());
        let slow = callback(&hub, &[EventKind::Broadcast], LOOP);
        let logged = warnings(&hub, || {
            match is_cut {
                true => hub.publish_one(Event::Lagged { missed: 0 }),
                false => hub.publish((1..=7).map(|index| broadcast(index, 1))),
            }
            all(&slow);
        });
        let what = if is_cut { "missed broadcasts" } else { "missed 3 events" };
        assert!(matches!(&*logged, [line] if line.contains(what)), "{logged:?}");
    }
}

#[test]
fn a_read_after_the_last_event_fails_with_the_reason() {
    let hub = Arc::new(Hub::default());
    let readers = [open(&hub, EventKinds::ALL, 4), callback(&hub, &[], LOOP)];
    hub.close(Some(Error::new(ErrorCode::Conflict, "the name is taken")));
    for events in readers {
        assert_eq!(kinds(&events), [EventKind::Closed]);
        for error in [events.try_next().err(), events.drain(&mut Vec::new(), 1).err()] {
            let error = error.expect("an error");
            assert_eq!(error.code(), ErrorCode::Closed);
            assert!(error.message().contains("the name is taken"), "{error}");
        }
    }
}
