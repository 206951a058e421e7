//! The order among callbacks that each have a subscription of their own.
//!
//! Each event of a cluster has a turn. A callback gets an event only when the other callbacks of its
//! dispatcher have handled all events of earlier turns. Consecutive payloads of one kind share a turn,
//! so that a flood is still read in batches.
//!
//! Callbacks with [`OWN_THREAD`] must not delay each other. One that takes longer than [`PATIENCE`] is
//! therefore overtaken until it has caught up.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use crate::events::queue::Queue;
use crate::log::logged;
use crate::{Event, EventKind, Node, limits};

/// The dispatcher of all callbacks that run on a thread or goroutine of their own.
pub const OWN_THREAD: usize = 0;
/// Time for which such a callback waits for another one. It exceeds the usual delays of a scheduler.
pub(super) const PATIENCE: Duration = Duration::from_millis(100);

/// The subscription of a callback.
pub(super) struct Reader {
    pub(super) queue: Arc<Queue>,
    /// Identifies the thread or event loop that calls the callback.
    pub(super) dispatcher: usize,
    /// The first turn of the events that the callback has taken, until it reads again.
    pub(super) handling: Option<u64>,
    is_overtaken: bool,
    has_warned: bool,
}

impl Reader {
    /// Returns the earliest turn that the callback has not handled.
    fn open_turn(&self) -> Option<u64> {
        self.handling.or_else(|| self.queue.inner.lock().first_turn())
    }
}

#[derive(Default)]
pub(super) struct Turns {
    pub(super) readers: Vec<Reader>,
    last: u64,
    /// The kind of the last event, if it was a payload.
    last_payload: Option<EventKind>,
    /// The latest state of each member that has changed since all callbacks were idle, and whether
    /// it had a `status` event and a `node` event in that time.
    changed: BTreeMap<Arc<str>, (Arc<Node>, [bool; 2])>,
}

impl Turns {
    pub(super) fn add(&mut self, queue: Arc<Queue>, dispatcher: usize) {
        let reader =
            Reader { queue, dispatcher, handling: None, is_overtaken: false, has_warned: false };
        self.readers.push(reader);
    }

    /// Returns the turn of the next event.
    pub(super) fn next(&mut self, event: &Event) -> u64 {
        let payload = event.payload().map(|_| event.kind());
        if payload.is_none() || payload != self.last_payload {
            (self.last, self.last_payload) = (self.last + 1, payload);
        }
        if let Event::Status { node, .. } | Event::Node { node } = event {
            let has_room = self.readers.len() > 1 && self.changed.len() < limits::STATES;
            let seen = self.changed.get(&node.name).map(|(_, seen)| *seen);
            if let Some(mut seen) = seen.or(has_room.then_some([false; 2])) {
                seen[usize::from(event.kind() == EventKind::Node)] = true;
                self.changed.insert(Arc::clone(&node.name), (Arc::clone(node), seen));
            }
        }
        self.last
    }

    /// Returns the earliest turn that another callback of the reader's dispatcher must still handle.
    pub(super) fn limit(&self, own: usize) -> Option<u64> {
        let dispatcher = self.readers[own].dispatcher;
        let others = self.readers.iter().enumerate().filter(|(index, other)| {
            *index != own && other.dispatcher == dispatcher && !other.is_overtaken
        });
        others.filter_map(|(_, other)| other.open_turn()).min()
    }

    /// Stops waiting for the callbacks that have not handled this turn.
    pub(super) fn overtake(&mut self, turn: u64) {
        let is_late =
            |it: &&mut Reader| it.dispatcher == OWN_THREAD && it.open_turn() == Some(turn);
        for reader in self.readers.iter_mut().filter(is_late) {
            reader.is_overtaken = true;
            if !std::mem::replace(&mut reader.has_warned, true) {
                logged!(
                    Warn,
                    "a callback has taken longer than {PATIENCE:?}, so other callbacks get later \
                     events before it: use one callback for all kinds if their order matters"
                );
            }
        }
    }

    /// Notes that a callback has handled the events that it has taken.
    ///
    /// If it was overtaken and has caught up, the application may have applied an old state of a member
    /// after a newer one. The result has a `node` event with the latest state of each such member.
    pub(super) fn finish(&mut self, own: usize) -> Vec<Event> {
        let reader = &mut self.readers[own];
        reader.handling = None;
        if reader.is_overtaken && reader.open_turn().is_none() {
            reader.is_overtaken = false;
            let stale = self.changed.values();
            let stale = stale.filter(|(node, seen)| node.is_healthy() && *seen == [true; 2]);
            return stale.map(|(node, _)| Event::Node { node: Arc::clone(node) }).collect();
        }
        if !self.changed.is_empty() && self.readers.iter().all(|it| it.open_turn().is_none()) {
            self.changed.clear();
        }
        Vec::new()
    }
}
