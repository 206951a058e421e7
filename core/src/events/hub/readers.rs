//! Reads for callbacks: each waits for its [turn](crate::events::turns), and no loss goes unreported.

use std::sync::Arc;
use std::time::{Duration, Instant};

use super::{Hub, Queues, closed, is_same};
use crate::events::halves::Half;
use crate::events::queue::{EventType, Queue};
use crate::events::turns::{Reader, STEP};
use crate::log::logged;
use crate::{EventKind, Result};

/// Minimum interval between two warnings about losses. A flood overflows a queue at each read.
const WARNING_INTERVAL: Duration = Duration::from_secs(1);

impl Hub {
    pub(crate) fn add_reader(&self, queue: Arc<Queue>, may_block: bool) {
        self.queues.lock().turns.readers.push(Reader::new(queue, may_block));
    }

    /// Notes that a callback has handled the events that it has read.
    pub(crate) fn end_turn<E>(&self, queue: &Queue<E>, now: Instant) {
        let mut queues = self.queues.lock();
        Self::finish(&mut queues, queue, now);
        self.end_waits(&mut queues);
    }

    /// Notes whether a callback with unhandled events has returned to its event loop.
    pub(crate) fn set_paused<E>(&self, queue: &Queue<E>, is_paused: bool, now: Instant) {
        let mut queues = self.queues.lock();
        let Some(own) = queues.reader(queue) else { return };
        queues.turns.advance(now);
        queues.turns.set_paused(own, is_paused);
    }

    /// Wakes the callbacks that no longer need to wait.
    pub(super) fn end_waits(&self, queues: &mut Queues) {
        if queues.turns.end_waits() {
            self.turn_ended.notify_all();
        }
    }

    /// Ends the turn of a callback.
    fn finish<E>(queues: &mut Queues, queue: &Queue<E>, now: Instant) {
        queues.turns.advance(now);
        // Events that were put back belong to the read that continues now.
        let Some(own) = queues.reader(queue).filter(|_| queue.inner.lock().returned.is_empty())
        else {
            return;
        };
        queues.turns.finish(own);
        queues.forget_delivered();
    }

    /// Moves up to `most` events whose turn has come into `into`, and returns their number.
    ///
    /// If another callback comes first, one with a thread of its own waits. Any other gets no event
    /// although its queue has some. It must read again when it is woken, and after [`STEP`] at the latest.
    pub(crate) fn drain_in_turn<E: EventType, T: From<Arc<E>>>(
        &self,
        queue: &Queue<E>,
        into: &mut Vec<T>,
        most: usize,
        clock: impl Fn() -> Instant,
    ) -> Result<usize> {
        // The lock of the hub keeps the publisher out, which fills one queue after the other.
        let mut queues = self.queues.lock();
        let (allowed, missed) = loop {
            let now = clock();
            Self::finish(&mut queues, queue, now);
            let missed = queue.inner.lock().missed;
            // A subscription that has been removed takes no turns, and is read to its end.
            let Some(own) = queues.reader(queue) else { break (most, missed) };
            let allowed = self.log.mark(|| queues.turns.allowance(own, now));
            if allowed > 0 || !queues.turns.readers[own].may_block {
                break (allowed, missed);
            }
            self.end_waits(&mut queues);
            queues = self.turn_ended.wait_until(queues, now + STEP).0;
        };
        let mut inner = queue.inner.lock();
        let count = inner.drain(into, most.min(allowed));
        // A read that includes the event `lagged` resets the queue's count.
        let reported = missed - inner.missed;
        let takes_losses = inner.kinds.selects_lagged();
        drop(inner);
        // This callback has not selected `lagged`, so the loss must reach the listeners that have.
        if reported > 0 && !takes_losses {
            let what = format!("{reported} events, because it was too slow or too late");
            self.log.mark(|| queues.pass_on_loss(reported, &what));
        }
        self.end_waits(&mut queues);
        count.map_err(|_| closed(queues.reason.as_ref()))
    }
}

impl Queues {
    /// Returns the index of a queue among those of callbacks.
    fn reader<E>(&self, queue: &Queue<E>) -> Option<usize> {
        self.turns.readers.iter().position(|reader| is_same(&reader.queue, queue))
    }

    /// Forgets the delivered states of members once no queued event can need them. At their limit, the
    /// callbacks that could need them get a loss.
    fn forget_delivered(&mut self) {
        if self.turns.delivered.is_empty() {
            return;
        }
        let is_behind = |queue: &&Arc<Queue>| {
            let inner = queue.inner.lock();
            Half::of(inner.kinds).is_some() && inner.has_states()
        };
        let callbacks = || self.turns.readers.iter().map(|reader| &reader.queue).filter(is_behind);
        // An open subscription may be about to become that of a callback.
        let is_needed = callbacks().chain(self.open.iter().filter(is_behind)).next().is_some();
        if !is_needed || self.turns.delivered.is_full() {
            callbacks().for_each(|queue| queue.miss(1)); // there are none unless the table is full
            self.turns.delivered.clear();
        }
    }

    fn selecting_lagged(&self) -> impl Iterator<Item = &Arc<Queue>> {
        self.open.iter().filter(|queue| queue.inner.lock().kinds.selects_lagged())
    }

    /// Reports the loss of a callback that does not select `lagged` to the listeners that do.
    fn pass_on_loss(&mut self, missed: u64, what: &str) {
        for queue in self.selecting_lagged() {
            let mut inner = queue.inner.lock();
            inner.missed += missed;
            queue.wake(&mut inner);
        }
        self.warn_unless_selected(what);
    }

    /// Logs that the engine has reported a loss, if a callback for broadcasts would not notice.
    pub(super) fn note_missed_broadcasts(&mut self) {
        let mut kinds = self.turns.readers.iter().map(|reader| reader.queue.inner.lock().kinds);
        if kinds.any(|kinds| kinds.contains(EventKind::Broadcast)) {
            self.warn_unless_selected("broadcasts, because this node or their sender was cut off");
        }
    }

    fn warn_unless_selected(&mut self, what: &str) {
        let is_due = self.warned_at.is_none_or(|at| at.elapsed() >= WARNING_INTERVAL);
        if is_due && self.selecting_lagged().next().is_none() {
            self.warned_at = Some(Instant::now());
            logged!(
                Warn,
                "a callback may have missed {what}: listen to the event `lagged` to handle that"
            );
        }
    }
}
