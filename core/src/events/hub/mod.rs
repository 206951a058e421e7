//! Distributes the events of one cluster to its subscriptions.

#[cfg(test)]
mod checker;
mod readers;
#[cfg(test)]
mod tests;

use std::mem;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Instant;

use crate::events::early::Early;
use crate::events::queue::Queue;
use crate::events::turns::Turns;
use crate::events::{EventOptions, Events};
use crate::log::ClusterLog;
use crate::sync::{Condvar, Mutex};
use crate::{Error, Event, EventKinds, Result, limits};

#[derive(Default)]
struct Queues {
    stage: Stage,
    open: Vec<Arc<Queue>>,
    /// Subscriptions that were opened before the cluster runs.
    prepared: Vec<(Arc<Queue>, EventOptions)>,
    /// Payloads that wait for the first subscription to their kind.
    early: Option<Early>,
    /// Recycled events, whose memory the next events reuse.
    reusable: Vec<Arc<Event>>,
    /// The events that are being published. The field keeps its allocation between calls.
    batch: Vec<(Option<u64>, Arc<Event>)>,
    turns: Turns,
    /// When a loss of a callback was last logged.
    warned_at: Option<Instant>,
    /// Why the cluster has closed itself.
    reason: Option<Error>,
}

/// Stage in the life of the cluster.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
enum Stage {
    #[default]
    Prepared,
    Starting,
    Running,
    Closed,
}

/// All subscriptions of one cluster.
#[derive(Default)]
pub(crate) struct Hub {
    pub(crate) log: Arc<ClusterLog>,
    /// Set once the cluster is leaving or closed, which ends its subscriptions and groups. Each reader of a last
    /// event then calls it.
    pub(crate) on_cut_off: std::sync::OnceLock<fn(&Self)>,
    queues: Mutex<Queues>,
    /// Notified when the wait of a callback may be over.
    turn_ended: Condvar,
    /// Events that readers have recycled. The publisher takes them when `reusable` is empty.
    recycled: Mutex<Vec<Arc<Event>>>,
    lost: Arc<AtomicU64>,
}

impl Hub {
    /// Marks the cluster as starting. Fails if it is starting, running or closed.
    pub(crate) fn begin_attempt(&self) -> Result<()> {
        let mut queues = self.queues.lock();
        match queues.stage {
            Stage::Prepared => queues.stage = Stage::Starting,
            Stage::Starting | Stage::Running => return Err(started()),
            Stage::Closed => return Err(closed(queues.reason.as_ref())),
        }
        Ok(())
    }

    /// Allows another attempt if the cluster does not run.
    pub(crate) fn end_attempt(&self) {
        let mut queues = self.queues.lock();
        if queues.stage == Stage::Starting {
            queues.stage = Stage::Prepared;
        }
    }

    /// Ends the subscriptions of a cluster that will never run.
    pub(crate) fn close_unless_running(&self) {
        let stage = self.queues.lock().stage;
        if stage != Stage::Running {
            self.close(None);
        }
    }

    /// Opens a subscription that begins with the cluster.
    pub(crate) fn prepare(self: &Arc<Self>, options: &EventOptions) -> Result<Events> {
        let queue = self.queue(options, *limits::EVENT_CAPACITY.start())?;
        let mut queues = self.queues.lock();
        if queues.stage == Stage::Running {
            return Err(started());
        }
        queues.check_room()?;
        queues.prepared.push((Arc::clone(&queue), *options));
        drop(queues);
        Ok(Events { queue, hub: Arc::clone(self) })
    }

    /// Marks the cluster as running and opens the prepared subscriptions. `capacity` is the default
    /// capacity, and `initial` has the first events of subscriptions with that option.
    pub(crate) fn begin(&self, capacity: usize, initial: &[Event]) {
        let mut queues = self.queues.lock();
        queues.stage = Stage::Running;
        queues.early = Some(Early::new(capacity));
        for (queue, options) in mem::take(&mut queues.prepared) {
            queue.set_capacity(options.capacity.unwrap_or(capacity));
            let first = if options.initial { initial } else { &[] };
            queues.open(queue, first.iter().cloned());
        }
    }

    /// Opens a subscription whose first events are `initial`, followed by the payloads that were
    /// kept for it. The caller must hold the view's lock, so that no event is published between
    /// `initial` and this call.
    pub(crate) fn subscribe(
        self: &Arc<Self>,
        options: &EventOptions,
        capacity: usize,
        initial: impl IntoIterator<Item = Event>,
    ) -> Result<Events> {
        let queue = self.queue(options, capacity)?;
        let mut queues = self.queues.lock();
        queues.check_room()?;
        queues.open(Arc::clone(&queue), initial);
        drop(queues);
        Ok(Events { queue, hub: Arc::clone(self) })
    }

    /// Creates the queue of a subscription. `capacity` applies unless the options have one.
    fn queue(&self, options: &EventOptions, capacity: usize) -> Result<Arc<Queue>> {
        let capacity = options.capacity.unwrap_or(capacity);
        if !limits::EVENT_CAPACITY.contains(&capacity) {
            let range = limits::EVENT_CAPACITY;
            return Err(Error::invalid(format!(
                "capacity = {capacity} is refused: it takes a whole number from {} to {}",
                range.start(),
                range.end()
            )));
        }
        Ok(Arc::new(Queue::new(options.kinds, capacity, Arc::clone(&self.lost))))
    }

    /// Changes the kinds of a subscription, which also gets the payloads that waited for them.
    pub(crate) fn select(&self, queue: &Arc<Queue>, change: impl FnOnce(EventKinds) -> EventKinds) {
        let mut queues = self.queues.lock();
        let mut inner = queue.inner.lock();
        inner.kinds = change(inner.kinds);
        drop(inner);
        // A prepared subscription gets these payloads when it opens, and a closed one must not take
        // them from others.
        if queues.open.iter().any(|other| Arc::ptr_eq(other, queue)) {
            queues.hand_over(queue);
        }
    }

    /// Fails with `busy` if the cluster runs.
    pub(crate) fn check_prepared(&self) -> Result<()> {
        if self.queues.lock().stage == Stage::Running { Err(started()) } else { Ok(()) }
    }

    /// Drops the payloads that still wait for a first subscription.
    pub(crate) fn expire_early(&self) {
        if let Some(early) = &mut self.queues.lock().early {
            early.expire();
        }
    }

    /// Publishes events in order. Each subscription is locked and woken once.
    pub(crate) fn publish(&self, events: impl IntoIterator<Item = Event>) {
        let mut queues = self.queues.lock();
        let Queues { open, early, reusable, batch, turns, .. } = &mut *queues;
        if open.is_empty() {
            let Some(early) = early else { return }; // no subscription will want the events
            if early.is_expired() {
                for event in events {
                    early.miss(event.kind());
                }
                return;
            }
        }
        let mut has_loss = false;
        for event in events {
            has_loss |= matches!(event, Event::Lagged { .. });
            if reusable.is_empty() {
                mem::swap(reusable, &mut *self.recycled.lock());
            }
            batch.push((Some(turns.next(&event)), allocate(reusable.pop(), event)));
        }
        if let Some(early) = early {
            batch.iter().for_each(|(_, event)| early.keep(event));
        }
        // The last queue, often the only one, takes the events without a change of their reference
        // counts.
        let Some((last, others)) = open.split_last() else { return batch.clear() };
        for queue in others {
            queue.push_in_turn(batch.iter().cloned());
        }
        last.push_in_turn(batch.drain(..));
        self.end_waits(&mut queues); // the queue of a waiting callback may fill up
        if has_loss {
            self.log.mark(|| queues.note_missed_broadcasts());
        }
    }

    /// Returns the number of recycled events.
    #[cfg(test)]
    pub(crate) fn recycled_count(&self) -> usize {
        self.queues.lock().reusable.len() + self.recycled.lock().len()
    }

    #[cfg(test)]
    pub(crate) fn publish_one(&self, event: Event) {
        self.publish([event]);
    }

    /// Keeps the last events of `read` for reuse, up to [`limits::SPENT_EVENTS`] in all. The caller
    /// drops the others, outside of the lock.
    pub(crate) fn recycle<T>(&self, read: &mut Vec<T>, event: fn(T) -> Option<Arc<Event>>) {
        let mut recycled = self.recycled.lock();
        let room = limits::SPENT_EVENTS.saturating_sub(recycled.len());
        let first = read.len().saturating_sub(room);
        recycled.extend(read.drain(first..).filter_map(event).filter(|event| is_recyclable(event)));
    }

    /// Ends every subscription with `Closed`. No subscription can be opened afterwards.
    pub(crate) fn close(&self, error: Option<Error>) {
        let event = Arc::new(Event::Closed { error: error.clone().map(Arc::new) });
        let mut queues = self.queues.lock();
        (queues.stage, queues.reason) = (Stage::Closed, error);
        queues.early = None;
        let prepared = mem::take(&mut queues.prepared).into_iter().map(|(queue, _)| queue);
        for queue in queues.open.drain(..).chain(prepared) {
            queue.push([Arc::clone(&event)]);
        }
        queues.turns.is_closed = true;
        self.end_waits(&mut queues);
    }

    /// Returns the error of a read after the last event.
    pub(crate) fn closed_error(&self) -> Error {
        closed(self.queues.lock().reason.as_ref())
    }

    /// Removes a queue. Does nothing for those of groups, which the hub does not have.
    pub(crate) fn remove<E>(&self, queue: &Queue<E>) {
        let mut queues = self.queues.lock();
        queues.open.retain(|other| !is_same(other, queue));
        queues.prepared.retain(|(other, _)| !is_same(other, queue));
        queues.turns.readers.retain(|other| !is_same(&other.queue, queue));
        self.end_waits(&mut queues);
        self.turn_ended.notify_all(); // the removed callback may be waiting
    }

    pub(crate) fn count(&self) -> usize {
        self.queues.lock().open.len()
    }

    pub(crate) fn lost(&self) -> u64 {
        self.lost.load(Ordering::Relaxed)
    }
}

impl Queues {
    /// Fails if the cluster was closed or has too many subscriptions.
    fn check_room(&self) -> Result<()> {
        if self.stage == Stage::Closed {
            return Err(closed(self.reason.as_ref()));
        }
        if self.open.len() + self.prepared.len() < limits::SUBSCRIPTIONS {
            return Ok(());
        }
        let text = format!("{} subscriptions are open, which is the limit", limits::SUBSCRIPTIONS);
        Err(Error::busy(text))
    }

    /// Adds a queue, with the `initial` events followed by the payloads that were kept for it.
    fn open(&mut self, queue: Arc<Queue>, initial: impl IntoIterator<Item = Event>) {
        self.give(&queue, initial.into_iter().map(Arc::new));
        self.hand_over(&queue);
        self.open.push(queue);
    }

    /// Puts events into one queue only.
    fn give(&mut self, queue: &Queue, events: impl IntoIterator<Item = Arc<Event>>) {
        queue.push_in_turn(events.into_iter().map(|event| (Some(self.turns.next(&event)), event)));
    }

    /// Moves the payloads of its kinds that were kept for a first subscription into `queue`.
    fn hand_over(&mut self, queue: &Queue) {
        let Some(early) = &mut self.early else { return };
        let (missed, waiting) = early.claim(queue.inner.lock().kinds);
        if early.is_done() {
            self.early = None;
        }
        queue.miss(missed);
        self.give(queue, waiting);
    }
}

fn is_same<E>(queue: &Queue, other: &Queue<E>) -> bool {
    std::ptr::addr_eq(queue, other)
}

/// Returns the error `closed`, with the reason if the cluster has closed itself.
pub(crate) fn closed(reason: Option<&Error>) -> Error {
    let Some(reason) = reason else { return Error::closed() };
    let text = format!("the cluster closed itself ({reason}): start a new one to continue");
    Error::closed_because(text)
}

fn started() -> Error {
    let text = "the cluster has been started: subscribe to the running cluster";
    Error::busy(text)
}

/// Stores the event in the memory of a recycled one, unless that still has other references.
fn allocate(reusable: Option<Arc<Event>>, event: Event) -> Arc<Event> {
    let Some(mut reusable) = reusable else { return Arc::new(event) };
    match Arc::get_mut(&mut reusable) {
        Some(memory) => {
            *memory = event;
            reusable
        }
        None => Arc::new(event),
    }
}

/// Returns whether an event is worth keeping for reuse: it has a payload, and a small one.
pub(crate) fn is_recyclable(event: &Event) -> bool {
    event.payload().is_some_and(|payload| payload.len() <= limits::SPENT_EVENT_BYTES)
}
