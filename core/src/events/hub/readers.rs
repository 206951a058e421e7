//! Reads for callbacks: each waits for its [turn](crate::events::turns), and no loss goes unreported.

use std::sync::Arc;
use std::time::{Duration, Instant};

use super::{Hub, Queues, Stage, closed, is_same};
use crate::events::queue::{EventType, Queue};
use crate::events::turns::{OWN_THREAD, PATIENCE};
use crate::log::logged;
use crate::{EventKind, Result};

/// Minimum interval between two warnings about losses. A flood overflows a queue at each read.
const WARNING_INTERVAL: Duration = Duration::from_secs(1);

impl Hub {
    pub(crate) fn add_reader(&self, queue: &Arc<Queue>, dispatcher: usize) {
        self.queues.lock().turns.add(Arc::clone(queue), dispatcher);
    }

    /// Notes that a callback has handled the events that it has read.
    pub(crate) fn end_turn<E>(&self, queue: &Queue<E>) {
        self.finish(&mut self.queues.lock(), queue);
    }

    fn finish<E>(&self, queues: &mut Queues, queue: &Queue<E>) {
        let Some(own) = queues.reader(queue) else { return };
        // Events that were put back belong to the read that continues now.
        if queues.turns.readers[own].handling.is_none() || !queue.inner.lock().returned.is_empty() {
            return;
        }
        let latest: Vec<_> = queues.turns.finish(own).into_iter().map(Arc::new).collect();
        if !latest.is_empty() {
            for other in queues.open.clone() {
                // A callback that gets both kinds has them in order.
                let needs_them = !other.inner.lock().kinds.contains(EventKind::Status);
                if needs_them && queues.reader(&other).is_some() {
                    queues.give(&other, latest.iter().cloned());
                }
            }
        }
        self.wake_others(queues, own);
    }

    /// Wakes the callbacks that may wait for this one.
    pub(super) fn wake_others(&self, queues: &Queues, own: usize) {
        let readers = &queues.turns.readers;
        if readers[own].dispatcher == OWN_THREAD {
            return self.turn_ended.notify_all();
        }
        for (index, other) in readers.iter().enumerate() {
            if index != own && other.dispatcher == readers[own].dispatcher {
                other.queue.wake_again(&mut other.queue.inner.lock());
            }
        }
    }

    /// Moves up to `most` events whose turn has come into `into`, and returns their number.
    ///
    /// If another callback comes first, one with a thread of its own waits. Any other gets no event, and
    /// is woken later.
    pub(crate) fn drain_in_turn<E: EventType, T: From<Arc<E>>>(
        &self,
        queue: &Queue<E>,
        into: &mut Vec<T>,
        most: usize,
    ) -> Result<usize> {
        // The lock of the hub keeps the publisher out, which fills one queue after the other.
        let mut queues = self.queues.lock();
        self.finish(&mut queues, queue);
        let mut waiting = None;
        let (mut inner, own, allowed) = loop {
            let own = queues.reader(queue);
            let limit = own.and_then(|own| queues.turns.limit(own)).unwrap_or(u64::MAX);
            let inner = queue.inner.lock();
            let allowed = inner.count_until(limit);
            let may_wait =
                own.is_some_and(|own| queues.turns.readers[own].dispatcher == OWN_THREAD);
            if allowed > 0 || !may_wait {
                break (inner, own, allowed);
            }
            drop(inner);
            let deadline = *waiting.get_or_insert_with(|| Instant::now() + PATIENCE);
            if Instant::now() < deadline {
                queues = self.turn_ended.wait_until(queues, deadline).0;
            } else {
                self.log.mark(|| queues.turns.overtake(limit));
                self.turn_ended.notify_all();
                waiting = None; // the next one may only have waited for the same callback
            }
        };
        let (turn, missed, takes_losses) =
            (inner.first_turn(), inner.missed, inner.kinds.selects_lagged());
        let count = inner.drain(into, most.min(allowed));
        let reported = missed - inner.missed;
        drop(inner);
        let count = count.map_err(|_| closed(queues.reason.as_ref()))?;
        if let Some(own) = own.filter(|_| count > 0) {
            // No callback waits for events without a turn.
            queues.turns.readers[own].handling.get_or_insert(turn.unwrap_or(u64::MAX));
        }
        if reported > 0 && !takes_losses && queues.stage != Stage::Closed {
            self.log.mark(|| queues.pass_on_loss(reported));
        }
        Ok(count)
    }
}

impl Queues {
    /// Returns the index of a queue among those of callbacks.
    pub(super) fn reader<E>(&self, queue: &Queue<E>) -> Option<usize> {
        self.turns.readers.iter().position(|reader| is_same(&reader.queue, queue))
    }

    fn selecting_lagged(&self) -> impl Iterator<Item = &Arc<Queue>> {
        self.open.iter().filter(|queue| queue.inner.lock().kinds.selects_lagged())
    }

    /// Reports the loss of a callback that does not select `lagged` to the listeners that do.
    fn pass_on_loss(&mut self, missed: u64) {
        for queue in self.selecting_lagged() {
            let mut inner = queue.inner.lock();
            inner.missed += missed;
            queue.wake(&mut inner);
        }
        self.warn_unless_selected(&format!("{missed} events, because it was too slow or too late"));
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
