//! The order and the losses of callbacks that each have a subscription.

use std::sync::Arc;
use std::time::Duration;

use super::Hub;
use crate::events::Events;
use crate::events::tests::{all, broadcast, node, open};
use crate::{Error, ErrorCode, Event, EventKind, EventKinds, NodeStatus};

const LOOP: bool = false;
const OWN_THREAD: bool = true;

fn callback(hub: &Arc<Hub>, kinds: &[EventKind], may_block: bool) -> Events {
    let events = open(hub, EventKinds::of(kinds), 4);
    events.feed_callbacks(may_block);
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
fn callbacks_get_events_in_their_order() {
    use EventKind::{Broadcast, Node, Status};
    let hub = Arc::new(Hub::default());
    let readers = [Status, Node, Broadcast].map(|kind| callback(&hub, &[kind], LOOP));
    hub.publish([change(), broadcast(1, 1), status(NodeStatus::Left)]);
    hub.publish([status(NodeStatus::Alive), change(), broadcast(3, 1)]);
    let read: Vec<_> = readers.iter().cycle().take(30).flat_map(kinds).collect();
    assert_eq!(read, [Node, Broadcast, Status, Status, Node, Broadcast]);
}

#[test]
fn a_callback_waits_until_the_earlier_one_has_finished_or_is_removed() {
    let hub = Arc::new(Hub::default());
    let first = callback(&hub, &[EventKind::Node], LOOP);
    let second = callback(&hub, &[EventKind::Status], LOOP);
    let stream = open(&hub, EventKinds::of(&[EventKind::Status]), 4);
    hub.publish([change(), status(NodeStatus::Left), change(), status(NodeStatus::Alive)]);
    assert_eq!([&stream, &first, &second].map(|it| kinds(it).len()), [2, 1, 0]);
    assert_eq!([&first, &second, &second].map(|it| kinds(it).len()), [0, 1, 0]);
    drop(first);
    assert_eq!(kinds(&second).len(), 1);
}

#[test]
fn a_blocked_callback_is_overtaken_once_and_the_latest_state_is_repeated() {
    for (may_block, last) in [(OWN_THREAD, NodeStatus::Suspected), (LOOP, NodeStatus::Dead)] {
        let hub = Arc::new(Hub::default());
        let changes = callback(&hub, &[EventKind::Node], may_block);
        let statuses = callback(&hub, &[EventKind::Status], may_block);
        hub.publish([change(), status(NodeStatus::Left)]);
        assert_eq!(kinds(&changes), [EventKind::Node]); // and it blocks
        let logged = warnings(&hub, || {
            while kinds(&statuses).is_empty() {
                assert!(!may_block);
            }
            hub.publish_one(status(last));
            assert_eq!(kinds(&statuses), [EventKind::Status]);
        });
        assert!(matches!(&*logged, [line] if line.contains("is slow")), "{logged:?}");
        assert_eq!(kinds(&statuses), []);
        let (node, source) = (node("a", last), "a".into());
        let latest = match node.is_healthy() {
            true => Event::Node { node },
            false => Event::Status { node, status: last, previous: last, source },
        };
        assert_eq!([all(&changes), all(&statuses)].concat(), [Arc::new(latest)]);
        assert_eq!((kinds(&changes), kinds(&statuses)), (vec![], vec![]));
    }
}

#[test]
fn a_status_is_not_repeated_without_a_callback_for_changes() {
    let hub = Arc::new(Hub::default());
    let statuses = callback(&hub, &[EventKind::Status], OWN_THREAD);
    let broadcasts = callback(&hub, &[EventKind::Broadcast], OWN_THREAD);
    hub.publish([change(), status(NodeStatus::Left), broadcast(1, 1)]);
    assert_eq!(kinds(&statuses), [EventKind::Status]); // and it blocks
    assert_eq!(kinds(&broadcasts), [EventKind::Broadcast]);
    assert_eq!([&statuses, &statuses].map(kinds), [[], []]);
}

#[test]
fn a_repetition_causes_no_further_one() {
    let hub = Arc::new(Hub::default());
    let statuses = callback(&hub, &[EventKind::Status], OWN_THREAD);
    let changes = callback(&hub, &[EventKind::Node], OWN_THREAD);
    let other = |status| node("b", status);
    let left = Event::Status {
        node: node("a", NodeStatus::Left),
        status: NodeStatus::Left,
        previous: NodeStatus::Alive,
        source: "a".into(),
    };
    let (alive, source) = (NodeStatus::Alive, "b".into());
    let joined = Event::Status { node: other(alive), status: alive, previous: alive, source };
    hub.publish([joined, change(), Event::Node { node: other(alive) }, left]);
    // Each read of `statuses` stands for a slow call, which `changes` overtakes.
    let round = || kinds(&statuses).len() + kinds(&changes).len() + kinds(&changes).len();
    let counts = [(); 8].map(|()| round());
    assert_eq!((counts.iter().sum(), counts[7]), (4 + 2, 0), "{counts:?}");
}

#[test]
fn a_callback_does_not_wait_until_its_queue_overflows() {
    let hub = Arc::new(Hub::default());
    let slow = callback(&hub, &[EventKind::Node], LOOP);
    let quick = callback(&hub, &[EventKind::Broadcast], LOOP);
    hub.publish([change(), broadcast(1, 1), broadcast(2, 1), broadcast(3, 1)]);
    assert_eq!([&quick, &slow, &quick].map(|it| kinds(it).len()), [0, 1, 3]);
}

#[test]
fn a_callback_that_is_slow_with_each_event_is_overtaken_too() {
    let hub = Arc::new(Hub::default());
    let slow = open(&hub, EventKinds::of(&[EventKind::Broadcast]), 100);
    let quick = open(&hub, EventKinds::of(&[EventKind::Status]), 100);
    [&slow, &quick].iter().for_each(|events| events.feed_callbacks(LOOP));
    (0..50).for_each(|index| hub.publish([broadcast(index, 1), status(NodeStatus::Alive)]));
    let mut read = 0;
    while quick.has_events() {
        let taken = kinds(&slow).len();
        read += taken;
        while !kinds(&quick).is_empty() {}
        if taken > 0 {
            std::thread::sleep(Duration::from_millis(10)); // the work of the slow one
        }
    }
    assert!(read < 25, "the quick one has waited for {read} events");
}

#[test]
fn the_loss_of_a_callback_reaches_the_listeners_that_select_lagged() {
    let hub = Arc::new(Hub::default());
    let slow = callback(&hub, &[EventKind::Broadcast], LOOP);
    let selecting = callback(&hub, &[EventKind::Lagged], LOOP);
    let stream = open(&hub, EventKinds::of(&[EventKind::Status, EventKind::Lagged]), 4);
    let unconcerned = open(&hub, EventKinds::of(&[EventKind::Status]), 4);
    hub.publish((1..=7).map(|index| broadcast(index, 1)));
    assert_eq!(warnings(&hub, || assert_eq!(kinds(&slow).len(), 5)), [""; 0]);
    let lagged = [Arc::new(Event::Lagged { missed: 3 })];
    assert_eq!((&*all(&selecting), &*all(&stream)), (&lagged[..], &lagged[..]));
    assert_eq!((all(&unconcerned), hub.lost()), (vec![], 3));

    assert_eq!(kinds(&slow), []);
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
fn a_loss_that_shows_after_the_close_is_logged() {
    let hub = Arc::new(Hub::default());
    let slow = callback(&hub, &[EventKind::Broadcast], LOOP);
    hub.publish((1..=7).map(|index| broadcast(index, 1)));
    hub.close(None);
    let logged = warnings(&hub, || drop(all(&slow)));
    assert!(matches!(&*logged, [line] if line.contains("may have missed")), "{logged:?}");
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
