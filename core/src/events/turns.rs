//! The order among callbacks that each have a subscription of their own.
//!
//! Each event of a cluster has a turn. A callback gets an event only when the other callbacks have
//! handled all events of earlier turns. Consecutive payloads of one kind share a turn, so that a flood
//! is still read in batches.
//!
//! A slow callback must not make the others late, or their queues overflow. So when a callback has waited
//! for [`PATIENCE`] in all, or its queue is half full, it overtakes the slow one until that has caught up.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use crate::events::queue::Queue;
use crate::log::logged;
use crate::{Event, EventKind, EventKinds, Node, limits};

/// Time for which a callback waits for others, counted since its queue was last empty.
const PATIENCE: Duration = Duration::from_millis(100);
/// The most that the time between two reads counts. A longer gap is a pause of the process or of its event
/// loop, for which no other callback is to blame.
pub(super) const STEP: Duration = Duration::from_millis(20);

/// The subscription of a callback.
pub(super) struct Reader {
    pub(super) queue: Arc<Queue>,
    /// Whether the callback has a thread of its own, which can block until its turn.
    pub(super) may_block: bool,
    pub(super) progress: Progress,
}

#[derive(Default)]
pub(super) struct Progress {
    /// The first turn of the events that the callback has taken, until it reads again.
    pub(super) handling: Option<u64>,
    /// The time of the last read, if it had to wait.
    waits_since: Option<Instant>,
    waited: Duration,
    is_overtaken: bool,
    has_warned: bool,
}

impl Reader {
    /// Returns the earliest turn that the callback has not handled.
    fn open_turn(&self) -> Option<u64> {
        self.progress.handling.or_else(|| self.queue.inner.lock().first_turn())
    }
}

/// Returns whether a callback gets only one of the two kinds that describe a member.
pub(super) fn has_half_of_members(kinds: EventKinds) -> bool {
    kinds.contains(EventKind::Status) != kinds.contains(EventKind::Node)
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

    /// Returns how many events a callback may read now. With 0, it must try again.
    pub(super) fn allowance(&mut self, own: usize) -> usize {
        let others = self.readers.iter().enumerate();
        let others = others.filter(|(index, it)| *index != own && !it.progress.is_overtaken);
        let limit = others.filter_map(|(_, other)| other.open_turn()).min();
        // A callback that has not begun with its event may only need the processor, or the event loop.
        let is_in_call = self.readers.iter().any(|it| it.progress.handling == limit);
        let Reader { queue, progress, .. } = &mut self.readers[own];
        let inner = queue.inner.lock();
        let (allowed, is_half_full) =
            (inner.count_until(limit.unwrap_or(u64::MAX)), inner.is_half_full());
        drop(inner);
        if let Some(since) = progress.waits_since.take() {
            progress.waited += since.elapsed().min(STEP);
        }
        if allowed > 0 {
            return allowed;
        }
        if progress.waited < PATIENCE && !(is_half_full && is_in_call) {
            progress.waits_since = Some(Instant::now());
            return 0;
        }
        progress.waited = Duration::ZERO; // the next callback may only have waited for the same one
        for late in self.readers.iter_mut().filter(|it| it.open_turn() == limit) {
            late.progress.is_overtaken = true;
            if !std::mem::replace(&mut late.progress.has_warned, true) {
                logged!(
                    Warn,
                    "a callback is slow, so the others now get later events before it: \
                     use one callback for all kinds if their order matters"
                );
            }
        }
        self.allowance(own)
    }

    /// Returns whether one callback gets only the statuses of members, and another only their changes.
    fn splits_members(&self) -> bool {
        let kinds = self.readers.iter().map(|it| it.queue.inner.lock().kinds);
        let mut halves = kinds.filter(|kinds| has_half_of_members(*kinds));
        halves.next().is_some_and(|first| {
            halves.any(|it| it.contains(EventKind::Node) != first.contains(EventKind::Node))
        })
    }

    /// Notes that a callback has handled the events that it has taken.
    ///
    /// If it was overtaken and has caught up, the application may have applied an old state of a member
    /// after a newer one. The result then repeats the latest state of each such member.
    pub(super) fn finish(&mut self, own: usize) -> Vec<Arc<Event>> {
        let Reader { queue, progress, .. } = &mut self.readers[own];
        progress.handling = None;
        if queue.inner.lock().first_turn().is_some() {
            return Vec::new();
        }
        progress.waited = Duration::ZERO;
        let is_late_half = |it: &Reader| {
            it.progress.is_overtaken && has_half_of_members(it.queue.inner.lock().kinds)
        };
        let needs_repetition = is_late_half(&self.readers[own]) && self.splits_members();
        self.readers[own].progress.is_overtaken = false;
        // The last one that catches up takes the list, so a repetition causes no further one.
        if needs_repetition && !self.readers.iter().any(is_late_half) {
            let mixed = std::mem::take(&mut self.changed).into_values();
            let mixed = mixed.filter(|(_, seen)| *seen == [true; 2]);
            return mixed.map(|(node, _)| Arc::new(repetition(node))).collect();
        }
        if !self.changed.is_empty() && self.readers.iter().all(|it| it.open_turn().is_none()) {
            self.changed.clear();
        }
        Vec::new()
    }
}

/// Returns an event that restores this state of a member. A `node` event about a member that is gone
/// could add it to an application's list again.
fn repetition(node: Arc<Node>) -> Event {
    if node.is_healthy() {
        return Event::Node { node };
    }
    let (status, source) = (node.status, Arc::clone(&node.status_source));
    Event::Status { node, status, previous: status, source }
}
