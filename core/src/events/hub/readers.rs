//! Reads for callbacks: each waits for its [turn](crate::events::turns), and no loss goes unreported.

use std::sync::Arc;
use std::time::{Duration, Instant};

use super::{Hub, Queues, closed, is_same};
use crate::events::queue::{EventType, Queue};
use crate::events::turns::{Progress, Reader, STEP, has_half_of_members};
use crate::log::logged;
use crate::{EventKind, Result};

/// Minimum interval between two warnings about losses. A flood overflows a queue at each read.
const WARNING_INTERVAL: Duration = Duration::from_secs(1);

impl Hub {
    pub(crate) fn add_reader(&self, queue: Arc<Queue>, may_block: bool) {
        self.queues.lock().turns.readers.push(Reader {
            queue,
            may_block,
            progress: Progress::default(),
        });
    }

    /// Notes that a callback has handled the events that it has read.
    pub(crate) fn end_turn<E>(&self, queue: &Queue<E>) {
        self.finish(&mut self.queues.lock(), queue);
    }

    fn finish<E>(&self, queues: &mut Queues, queue: &Queue<E>) {
        // Events that were put back belong to the read that continues now.
        let Some(own) = queues.reader(queue).filter(|_| queue.inner.lock().returned.is_empty())
        else {
            return;
        };
        let latest = queues.turns.finish(own);
        if !latest.is_empty() {
            for other in queues.open.clone() {
                let kinds = other.inner.lock().kinds;
                if has_half_of_members(kinds) && queues.reader(&other).is_some() {
                    queues.give(&other, latest.iter().cloned());
                }
            }
        }
        self.turn_ended.notify_all();
    }

    /// Moves up to `most` events whose turn has come into `into`, and returns their number.
    ///
    /// If another callback comes first, one with a thread of its own waits. Any other gets no event
    /// although its queue has some, and must read again after the other callbacks have run.
    pub(crate) fn drain_in_turn<E: EventType, T: From<Arc<E>>>(
        &self,
        queue: &Queue<E>,
        into: &mut Vec<T>,
        most: usize,
    ) -> Result<usize> {
        // The lock of the hub keeps the publisher out, which fills one queue after the other.
        let mut queues = self.queues.lock();
        self.finish(&mut queues, queue);
        let (own, allowed) = loop {
            let Some(own) = queues.reader(queue) else { break (None, most) };
            let allowed = self.log.mark(|| queues.turns.allowance(own));
            if allowed > 0 || !queues.turns.readers[own].may_block {
                break (Some(own), allowed);
            }
            queues = self.turn_ended.wait_until(queues, Instant::now() + STEP).0;
        };
        let mut inner = queue.inner.lock();
        let (turn, missed, takes_losses) =
            (inner.first_turn(), inner.missed, inner.kinds.selects_lagged());
        let count = inner.drain(into, most.min(allowed));
        let reported = missed - inner.missed;
        drop(inner);
        let count = count.map_err(|_| closed(queues.reason.as_ref()))?;
        if let Some(own) = own.filter(|_| count > 0) {
            let handling = &mut queues.turns.readers[own].progress.handling;
            *handling = handling.or(turn);
        }
        if reported > 0 && !takes_losses {
            self.log.mark(|| queues.pass_on_loss(reported));
        }
        Ok(count)
    }
}

impl Queues {
    /// Returns the index of a queue among those of callbacks.
    fn reader<E>(&self, queue: &Queue<E>) -> Option<usize> {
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
