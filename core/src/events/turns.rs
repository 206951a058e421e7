//! The order among callbacks that each have a subscription of their own.
//!
//! Each event of a cluster has a turn. A callback gets an event only when the other callbacks have
//! handled all events of earlier turns. Consecutive payloads of one kind share a turn, so that a flood
//! is still read in batches.
//!
//! A slow callback must not make the others late, or their queues overflow. So when a callback has waited
//! for [`PATIENCE`] in all, or its queue is half full, the one that it waits for becomes *late*: no callback
//! waits for its turns until it has caught up. Only the [order for each member](super::halves) remains.

use std::sync::Arc;
use std::time::{Duration, Instant};

use crate::events::halves::{Delivered, Half, member_of};
use crate::events::queue::{Place, Queue};
use crate::log::logged;
use crate::{Event, EventKind};

/// Time for which a callback waits for others, counted since its queue was last empty.
pub(super) const PATIENCE: Duration = Duration::from_millis(100);
/// Interval at which a waiting callback reads again. A longer gap between two reads counts only as
/// this long, because the process or its event loop was paused.
pub(super) const STEP: Duration = Duration::from_millis(20);
/// Time for which `status` events wait for the unread `node` events of a late callback.
pub(super) const MEMBER_PATIENCE: Duration = Duration::from_secs(1);

/// The subscription of a callback.
pub(super) struct Reader {
    pub(super) queue: Arc<Queue>,
    /// Whether the callback has a thread of its own, which can block until its turn.
    pub(super) may_block: bool,
    /// Set if the callback gets only one of the two kinds of events about members.
    half: Option<Half>,
    taken: Option<Taken>,
    wait: Option<Wait>,
    /// Time for which this callback has waited for others.
    waited: Duration,
    /// Time for which it has waited for late callbacks, since its queue was last empty.
    waited_for_late: Duration,
    /// The part of the others' waits in which this callback was running.
    delay: Duration,
    /// Whether the other callbacks have stopped waiting for this one, until it has caught up.
    is_late: bool,
    /// Whether its own calls have ever made it late.
    is_slow: bool,
}

/// The events that a callback has read and not finished.
struct Taken {
    /// The turn of the first one.
    turn: u64,
    at: Instant,
    /// Set if the callback gets half of the events about members, and this is one of them.
    member: Option<Arc<str>>,
    /// Whether the callback's event loop does other work before it continues.
    is_paused: bool,
    /// Whether [`MEMBER_PATIENCE`] has passed.
    is_overdue: bool,
}

/// Why a callback cannot read.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Wait {
    /// Other callbacks have events before this turn.
    Turn(u64),
    /// Its events are about members that late callbacks are handling.
    Members,
}

/// What a callback can read.
enum Next {
    /// Up to this number of events from the front of its queue.
    Batch(usize),
    /// One event, with its turn.
    Single(u64, Place),
    Wait(Wait),
}

impl Reader {
    pub(super) fn new(queue: Arc<Queue>, may_block: bool) -> Self {
        let half = Half::of(queue.inner.lock().kinds);
        Self {
            queue,
            may_block,
            half,
            taken: None,
            wait: None,
            waited: Duration::ZERO,
            waited_for_late: Duration::ZERO,
            delay: Duration::ZERO,
            is_late: false,
            is_slow: false,
        }
    }

    /// Returns the earliest turn that the callback has not handled.
    fn open_turn(&self) -> Option<u64> {
        self.taken.as_ref().map(|taken| taken.turn).or_else(|| self.queue.inner.lock().first_turn())
    }

    /// Returns whether the callback handles an event about `member` that must precede this turn of `half`.
    fn precedes(&self, half: Half, member: &str, turn: u64) -> bool {
        let is_earlier =
            |taken: &Taken| taken.turn < turn && taken.member.as_deref() == Some(member);
        self.half == Some(half.other()) && self.taken.as_ref().is_some_and(is_earlier)
    }

    /// Returns whether this is a late callback with an unread `node` event about `member` before
    /// this turn. A callback that hangs does not count.
    fn has_unread_change(&self, member: &str, turn: u64) -> bool {
        let hangs = self.taken.as_ref().is_some_and(|taken| taken.is_overdue);
        self.half == Some(Half::Node)
            && self.is_late
            && !hangs
            && self.queue.inner.lock().has_event_before(turn, member)
    }
}

#[derive(Default)]
pub(super) struct Turns {
    pub(super) readers: Vec<Reader>,
    pub(super) delivered: Delivered,
    last: u64,
    /// The kind of the last event, if it was a payload.
    last_payload: Option<EventKind>,
    /// The time up to which waits are counted.
    counted_until: Option<Instant>,
    /// Whether the cluster is closed. Callbacks then have little time left for their events, so none waits for a
    /// call about a member.
    pub(super) is_closed: bool,
}

impl Turns {
    /// Returns the turn of the next event.
    pub(super) fn next(&mut self, event: &Event) -> u64 {
        let payload = event.payload().map(|_| event.kind());
        if payload.is_none() || payload != self.last_payload {
            (self.last, self.last_payload) = (self.last + 1, payload);
        }
        self.last
    }

    /// Adds the time since the last call to the callbacks that wait, and charges it to those whose
    /// running calls they wait for. Must precede each change of a callback's state.
    pub(super) fn advance(&mut self, now: Instant) {
        let before = self.counted_until.replace(now).unwrap_or(now);
        let elapsed = now.saturating_duration_since(before).min(STEP);
        let mut latest_awaited = 0;
        for reader in &mut self.readers {
            match reader.wait {
                Some(Wait::Turn(turn)) => {
                    reader.waited += elapsed;
                    latest_awaited = latest_awaited.max(turn);
                }
                Some(Wait::Members) => reader.waited_for_late += elapsed,
                None => {}
            }
        }
        for reader in &mut self.readers {
            let Some(taken) = &mut reader.taken else { continue };
            taken.is_overdue = now.saturating_duration_since(taken.at) >= MEMBER_PATIENCE;
            // A paused callback is not using this time, and no callback waits for a late one.
            if taken.turn < latest_awaited && !taken.is_paused && !reader.is_late {
                reader.delay += elapsed;
            }
        }
    }

    /// Returns how many events a callback must read now, at most. With 0, it must wait.
    pub(super) fn allowance(&mut self, own: usize, now: Instant) -> usize {
        self.readers[own].wait = None;
        loop {
            match self.next_of(own) {
                Next::Batch(count) => {
                    let turn = self.readers[own].queue.inner.lock().first_turn();
                    self.begin(own, turn, None, now);
                    return count;
                }
                Next::Single(turn, place) if self.take_single(own, turn, place, now) => return 1,
                // The event was dropped, and may have been the last one.
                Next::Single(..) => self.note_idle(own),
                Next::Wait(Wait::Turn(_)) if self.is_out_of_patience(own) => self.overtake(own),
                Next::Wait(wait) => {
                    let reader = &mut self.readers[own];
                    reader.wait = Some(wait);
                    // Otherwise the other callbacks would wait for the late one through this one.
                    reader.is_late |= wait == Wait::Members;
                    return 0;
                }
            }
        }
    }

    /// Returns the earliest turn for which a callback must wait.
    fn limit(&self, own: usize) -> Option<u64> {
        let others = self.readers.iter().enumerate();
        let others = others.filter(|(index, other)| *index != own && !other.is_late);
        others.filter_map(|(_, other)| other.open_turn()).min()
    }

    /// Decides what a callback can read, without changing anything.
    fn next_of(&self, own: usize) -> Next {
        let limit = self.limit(own).unwrap_or(u64::MAX);
        let Reader { queue, half, .. } = &self.readers[own];
        let inner = queue.inner.lock();
        // The events of a batch can no longer be updated, so a half reads its states one at a time.
        let Some(half) = half.filter(|_| inner.has_states()) else {
            return match inner.count_until(limit) {
                0 => Next::Wait(Wait::Turn(inner.first_turn().unwrap_or(limit))),
                count => Next::Batch(count),
            };
        };
        // Events that were put back have been delivered already, and come before all others.
        if !inner.returned.is_empty() {
            return Next::Batch(inner.returned.len());
        }
        // The wait of a departure is limited, so that a slow `node` callback cannot hide a death.
        let awaits_changes =
            half == Half::Status && self.readers[own].waited_for_late < MEMBER_PATIENCE;
        let is_blocked = |turn, event: &Event| {
            let Some(node) = member_of(event).filter(|_| !self.is_closed) else { return false };
            self.readers.iter().any(|other| {
                // This wait has no limit, because the running call could otherwise store its old
                // state last. A callback that is not late is awaited for its turn anyway.
                let is_handling = other.is_late && other.precedes(half, &node.name, turn);
                // After a departure, the member's unread `node` events would be dropped. Its other
                // statuses wait too, or they would overtake the departure.
                is_handling || awaits_changes && other.has_unread_change(&node.name, turn)
            })
        };
        match inner.first_except(is_blocked) {
            Some((turn, place)) if turn <= limit => Next::Single(turn, place),
            Some((turn, _)) => Next::Wait(Wait::Turn(turn)),
            None => Next::Wait(Wait::Members),
        }
    }

    /// Notes that a callback reads events from this turn on. An event without a turn delays no
    /// other callback.
    fn begin(&mut self, own: usize, turn: Option<u64>, member: Option<Arc<str>>, at: Instant) {
        let Some(turn) = turn else { return };
        let taken = Taken { turn, at, member, is_paused: false, is_overdue: false };
        self.readers[own].taken.get_or_insert(taken);
    }

    /// Moves one event to the front of a half's queue. Returns false if it was dropped instead.
    fn take_single(&mut self, own: usize, turn: u64, place: Place, now: Instant) -> bool {
        let Reader { queue, half: Some(half), is_late, is_slow, .. } = &self.readers[own] else {
            return false;
        };
        let (half, mut inner) = (*half, queue.inner.lock());
        let event = inner.take(place);
        // A slow callback skips a `node` event if it has a later one about the member, and a status
        // of that member is queued. The status would otherwise wait for one call for each of them.
        let is_superseded = |event: &Event| {
            let Event::Node { node } = event else { return false };
            let mut statuses =
                self.readers.iter().filter(|reader| reader.half == Some(Half::Status));
            inner.has_event_about(&node.name)
                && statuses.any(|reader| reader.queue.inner.lock().has_event_about(&node.name))
        };
        let event = event.filter(|event| !(*is_late && *is_slow && is_superseded(event)));
        // Drops or updates the event if it would undo a later state that the other half has received.
        let event = event.and_then(|event| {
            self.delivered.deliver(half, turn, event, |member| inner.has_event_about(member))
        });
        let Some(event) = event else { return false };
        let member = member_of(&event).map(|node| Arc::clone(&node.name));
        inner.returned.push_back(event); // read before all other events
        drop(inner);
        self.begin(own, Some(turn), member, now);
        true
    }

    /// Returns whether a callback must stop waiting: it has waited for [`PATIENCE`], or its queue
    /// is half full while the awaited callback is running.
    fn is_out_of_patience(&self, own: usize) -> bool {
        let Reader { queue, waited, .. } = &self.readers[own];
        let is_half_full = queue.inner.lock().is_half_full();
        // A callback that has not begun with its event may only need the processor, or the event loop.
        let has_begun = || {
            let limit = self.limit(own);
            self.readers.iter().any(|reader| reader.taken.as_ref().map(|taken| taken.turn) == limit)
        };
        *waited >= PATIENCE || (is_half_full && has_begun())
    }

    /// Stops waiting for the callbacks that have the earliest turn.
    fn overtake(&mut self, own: usize) {
        let limit = self.limit(own);
        for late in self.readers.iter_mut().filter(|reader| reader.open_turn() == limit) {
            late.is_late = true;
            // Otherwise the time has passed in other callbacks, or in other work of the event loop.
            let is_slow = late.delay >= PATIENCE / 2;
            if is_slow && !std::mem::replace(&mut late.is_slow, true) {
                logged!(
                    Warn,
                    "a callback is slow, so the others now get later events before it: \
                     use one callback for all kinds if their order matters"
                );
            }
        }
        self.reset_wait(own); // the next callback may only have waited for the same one
    }

    /// Renews the patience of a callback. When no callback has any waiting time left, the delays
    /// that were charged for it are forgotten too.
    fn reset_wait(&mut self, own: usize) {
        let has_waited = !std::mem::take(&mut self.readers[own].waited).is_zero();
        if has_waited && self.readers.iter().all(|reader| reader.waited.is_zero()) {
            self.readers.iter_mut().for_each(|reader| reader.delay = Duration::ZERO);
        }
    }

    /// Notes that a callback has handled the events that it has taken.
    pub(super) fn finish(&mut self, own: usize) {
        self.readers[own].taken = None;
        self.note_idle(own);
    }

    /// Gives a callback its turns again if it has caught up.
    fn note_idle(&mut self, own: usize) {
        let reader = &mut self.readers[own];
        if reader.open_turn().is_none() {
            (reader.is_late, reader.delay) = (false, Duration::ZERO);
            reader.waited_for_late = Duration::ZERO;
            self.reset_wait(own);
        }
    }

    pub(super) fn set_paused(&mut self, own: usize, is_paused: bool) {
        if let Some(taken) = &mut self.readers[own].taken {
            taken.is_paused = is_paused;
        }
    }

    /// Ends each wait whose reason is gone, and wakes those event loops. Returns whether threads must be woken.
    pub(super) fn end_waits(&mut self) -> bool {
        let mut has_threads = false;
        for own in 0..self.readers.len() {
            let Some(before) = self.readers[own].wait else { continue };
            // A lack of patience ends only a wait for a turn. Only `next_of` ends a wait for members.
            if matches!(self.next_of(own), Next::Wait(wait) if wait == before)
                && (before == Wait::Members || !self.is_out_of_patience(own))
            {
                continue;
            }
            let reader = &mut self.readers[own];
            reader.wait = None;
            has_threads |= reader.may_block;
            if !reader.may_block {
                reader.queue.wake_again(&mut reader.queue.inner.lock());
            }
        }
        has_threads
    }
}
