//! The order and the losses of callbacks that each have a subscription.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use super::Hub;
use crate::events::Events;
use crate::events::tests::{all, broadcast, node, open};
use crate::events::turns::{MEMBER_PATIENCE, STEP};
use crate::{Error, ErrorCode, Event, EventKind, EventKinds, NodeStatus};

const LOOP: bool = false;
const OWN_THREAD: bool = true;

fn callback(hub: &Arc<Hub>, kinds: &[EventKind], may_block: bool) -> Events {
    let events = open(hub, EventKinds::of(kinds), 4);
    events.feed_callbacks(may_block);
    events
}

fn status(status: NodeStatus) -> Event {
    status_of("a", status)
}

fn status_of(name: &str, status: NodeStatus) -> Event {
    let (node, source) = (node(name, status), name.into());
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

/// Reads as a callback does that waits for its turn.
fn wait_for(events: &Events) -> Vec<Arc<Event>> {
    loop {
        let read = all(events);
        if !read.is_empty() || !events.has_events() {
            return read;
        }
        std::thread::sleep(Duration::from_millis(5));
    }
}

#[test]
fn a_blocked_callback_delays_only_the_events_about_its_member() {
    for may_block in [OWN_THREAD, LOOP] {
        let hub = Arc::new(Hub::default());
        let changes = callback(&hub, &[EventKind::Node], may_block);
        let statuses = callback(&hub, &[EventKind::Status], may_block);
        let (left, other_left) = (status(NodeStatus::Left), status_of("b", NodeStatus::Left));
        hub.publish([change(), left.clone(), other_left.clone()]);
        assert_eq!(kinds(&changes), [EventKind::Node]); // and it blocks
        let logged = warnings(&hub, || assert_eq!(wait_for(&statuses), [Arc::new(other_left)]));
        assert!(matches!(&*logged, [line] if line.contains("is slow")), "{logged:?}");
        std::thread::scope(|scope| {
            let waiting = scope.spawn(|| wait_for(&statuses));
            assert_eq!(wait_for(&changes), []);
            assert_eq!(waiting.join().ok(), Some(vec![Arc::new(left)]));
        });
        assert_eq!([&statuses, &changes].map(kinds), [[], []]);
    }
}

/// Lets members change a tag and leave, while each call for a change takes 60 ms. Returns the
/// number of changes that were delivered, and the time of the last departure.
fn leave_with_results(members: usize) -> (usize, Duration) {
    let hub = Arc::new(Hub::default());
    let [changes, statuses] =
        [EventKind::Node, EventKind::Status].map(|kind| callback(&hub, &[kind], LOOP));
    for name in (0..members).map(|number| format!("worker-{number}")) {
        let change = Event::Node { node: node(&name, NodeStatus::Alive) };
        hub.publish([change, status_of(&name, NodeStatus::Left)]);
    }
    let (start, mut results, mut departures) = (Instant::now(), Vec::new(), Vec::new());
    let mut last_departure = Duration::ZERO;
    for step in 0..1000 {
        let read = |events: &Events, into: &mut Vec<Arc<Event>>| {
            hub.drain_in_turn(&events.queue, into, 1, || start + STEP * step) == Ok(1)
        };
        if step % 3 == 0 {
            read(&changes, &mut results);
        }
        while read(&statuses, &mut departures) {
            last_departure = STEP * step;
        }
    }
    assert_eq!(departures.len(), members);
    (results.len(), last_departure)
}

#[test]
fn a_departure_waits_for_the_last_tags_of_its_member_but_not_for_long() {
    assert_eq!(leave_with_results(12).0, 12);
    let (results, last_departure) = leave_with_results(100);
    assert!(results < 100, "later changes would add their members again");
    assert!(last_departure < MEMBER_PATIENCE * 2, "{last_departure:?}");
}

#[test]
fn a_return_does_not_overtake_a_death_that_waits() {
    let hub = Arc::new(Hub::default());
    let [changes, statuses] =
        [EventKind::Node, EventKind::Status].map(|kind| callback(&hub, &[kind], LOOP));
    let expected = [status(NodeStatus::Dead), status(NodeStatus::Alive)];
    hub.publish([Event::Node { node: node("b", NodeStatus::Alive) }, change()]);
    hub.publish(expected.clone());
    assert_eq!(kinds(&changes), [EventKind::Node]); // and it blocks
    let (start, mut read) = (Instant::now(), Vec::<Arc<Event>>::new());
    for step in 0..200 {
        assert!(hub.drain_in_turn(&statuses.queue, &mut read, 1, || start + STEP * step).is_ok());
    }
    assert_eq!(read, expected.map(Arc::new));
}

#[test]
fn a_departure_does_not_wait_for_each_change_in_a_backlog() {
    let hub = Arc::new(Hub::default());
    let changes = open(&hub, EventKinds::of(&[EventKind::Node]), 100);
    changes.feed_callbacks(LOOP);
    let statuses = callback(&hub, &[EventKind::Status], LOOP);
    hub.publish((0..20).map(|_| change()));
    hub.publish([status(NodeStatus::Dead), status_of("b", NodeStatus::Alive)]);
    assert_eq!(kinds(&changes), [EventKind::Node]); // and it blocks
    warnings(&hub, || assert_eq!(wait_for(&statuses).len(), 1));
    let counts = [&changes, &changes, &statuses].map(|it| kinds(it).len());
    assert_eq!(counts, [1, 0, 1], "only the latest change precedes the death");
}

#[test]
fn a_departure_does_not_wait_for_a_call_about_its_member_after_close() {
    let hub = Arc::new(Hub::default());
    let [changes, statuses] =
        [EventKind::Node, EventKind::Status].map(|kind| callback(&hub, &[kind], LOOP));
    hub.publish([change(), status(NodeStatus::Left)]);
    assert_eq!(kinds(&changes), [EventKind::Node]); // and it blocks
    let (start, mut read) = (Instant::now(), Vec::<Arc<Event>>::new());
    let mut read_at =
        |step| hub.drain_in_turn(&statuses.queue, &mut read, 1, || start + STEP * step);
    assert!((0..10).all(|step| read_at(step) == Ok(0)));
    hub.close(None);
    assert_eq!(read_at(10), Ok(1));
}

#[test]
fn a_death_waits_for_a_call_about_its_member_however_long_it_runs() {
    let hub = Arc::new(Hub::default());
    let [changes, statuses, losses] = [EventKind::Node, EventKind::Status, EventKind::Lagged]
        .map(|kind| callback(&hub, &[kind], LOOP));
    hub.publish([change(), status(NodeStatus::Dead)]);
    assert_eq!(kinds(&changes), [EventKind::Node]); // and it blocks
    let (start, mut read) = (Instant::now(), Vec::<Arc<Event>>::new());
    for step in 1..1000 {
        assert_eq!(hub.drain_in_turn(&statuses.queue, &mut read, 1, || start + STEP * step), Ok(0));
    }
    assert_eq!(
        [&changes, &statuses, &losses].map(kinds),
        [vec![], vec![EventKind::Status], vec![]]
    );
}

#[test]
fn a_waiting_event_loop_is_woken_once_when_its_turn_has_come() {
    let hub = Arc::new(Hub::default());
    let first = callback(&hub, &[EventKind::Node], LOOP);
    let second = callback(&hub, &[EventKind::Status], LOOP);
    hub.publish([change(), change(), status(NodeStatus::Left)]);
    let wakes = Arc::new(AtomicUsize::new(0));
    let count = Arc::clone(&wakes);
    second.set_wake(Some(Box::new(move || {
        count.fetch_add(1, Ordering::Relaxed);
    })));
    assert_eq!(kinds(&second), []);
    let after_read = || (kinds(&first).len(), wakes.load(Ordering::Relaxed));
    assert_eq!([(); 4].map(|()| after_read()), [(1, 1), (1, 1), (0, 2), (0, 2)]);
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
