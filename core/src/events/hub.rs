//! Distributes the events of one cluster to its subscriptions.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use crate::events::early::Early;
use crate::events::queue::Queue;
use crate::events::{EventOptions, Events};
use crate::sync::Mutex;
use crate::{Error, ErrorCode, Event, EventKinds, Result, limits};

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
    batch: Vec<Arc<Event>>,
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
    queues: Mutex<Queues>,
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
            Stage::Closed => return Err(Error::closed()),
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
        for (queue, options) in std::mem::take(&mut queues.prepared) {
            queue.set_capacity(options.capacity.unwrap_or(capacity));
            let first = if options.initial { initial } else { &[] };
            queues.open(queue, options.kinds, first.iter().cloned());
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
        queues.open(Arc::clone(&queue), options.kinds, initial);
        drop(queues);
        Ok(Events { queue, hub: Arc::clone(self) })
    }

    fn queue(&self, options: &EventOptions, capacity: usize) -> Result<Arc<Queue>> {
        let capacity = options.capacity.unwrap_or(capacity);
        if !limits::EVENT_CAPACITY.contains(&capacity) {
            let range = limits::EVENT_CAPACITY;
            return Err(Error::new(
                ErrorCode::InvalidConfig,
                format!(
                    "capacity = {capacity} is refused: it takes a whole number from {} to {}",
                    range.start(),
                    range.end()
                ),
            ));
        }
        Ok(Arc::new(Queue::new(options.kinds, capacity, Arc::clone(&self.lost))))
    }

    /// Adds kinds to a subscription, which also gets the payloads that waited for them.
    pub(crate) fn add_kinds(&self, queue: &Arc<Queue>, kinds: EventKinds) {
        let mut queues = self.queues.lock();
        let is_own = |other: &Arc<Queue>| Arc::ptr_eq(other, queue);
        if let Some((_, options)) = queues.prepared.iter_mut().find(|(other, _)| is_own(other)) {
            options.kinds = options.kinds.and(kinds);
        }
        queue.add_kinds(kinds);
        if queues.open.iter().any(is_own) {
            queues.hand_over(queue, kinds);
        }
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
        let Queues { open, early, reusable, batch, .. } = &mut *queues;
        if open.is_empty() {
            let Some(early) = early else { return }; // no subscription will want the events
            if early.is_expired() {
                return events.into_iter().for_each(|event| early.miss(event.kind()));
            }
        }
        for event in events {
            if reusable.is_empty() {
                std::mem::swap(reusable, &mut *self.recycled.lock());
            }
            batch.push(allocate(reusable.pop(), event));
        }
        if let Some(early) = early {
            batch.iter().for_each(|event| early.keep(event));
        }
        // The last queue, often the only one, takes the events without a change of their reference
        // counts.
        let Some((last, others)) = open.split_last() else { return batch.clear() };
        for queue in others {
            queue.push(batch.iter().cloned());
        }
        last.push(batch.drain(..));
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

    /// Keeps events for reuse, up to [`limits::SPENT_EVENTS`].
    pub(crate) fn recycle<T>(&self, read: &mut Vec<T>, event: fn(T) -> Option<Arc<Event>>) {
        let mut recycled = self.recycled.lock();
        let room = limits::SPENT_EVENTS.saturating_sub(recycled.len());
        let first = read.len().saturating_sub(room);
        recycled.extend(read.drain(first..).filter_map(event).filter(|event| is_recyclable(event)));
    }

    /// Ends every subscription with `Closed`. No subscription can be opened afterwards.
    pub(crate) fn close(&self, error: Option<Error>) {
        let event = Arc::new(Event::Closed { error: error.map(Arc::new) });
        let mut queues = self.queues.lock();
        queues.stage = Stage::Closed;
        queues.early = None;
        let prepared = std::mem::take(&mut queues.prepared).into_iter().map(|(queue, _)| queue);
        for queue in queues.open.drain(..).chain(prepared) {
            queue.push([Arc::clone(&event)]);
        }
    }

    /// Removes a queue. Does nothing for those of groups, which the hub does not have.
    pub(crate) fn remove<E>(&self, queue: &Arc<Queue<E>>) {
        let own = Arc::as_ptr(queue).cast::<()>();
        let is_other = |other: &Arc<Queue>| Arc::as_ptr(other).cast::<()>() != own;
        let mut queues = self.queues.lock();
        queues.open.retain(is_other);
        queues.prepared.retain(|(other, _)| is_other(other));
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
            return Err(Error::closed());
        }
        if self.open.len() + self.prepared.len() < limits::SUBSCRIPTIONS {
            return Ok(());
        }
        let text = format!("{} subscriptions are open, which is the limit", limits::SUBSCRIPTIONS);
        Err(Error::new(ErrorCode::Busy, text))
    }

    fn open(
        &mut self,
        queue: Arc<Queue>,
        kinds: EventKinds,
        initial: impl IntoIterator<Item = Event>,
    ) {
        queue.push(initial.into_iter().map(Arc::new));
        self.hand_over(&queue, kinds);
        self.open.push(queue);
    }

    /// Moves the payloads of these kinds that were kept for a first subscription into `queue`.
    fn hand_over(&mut self, queue: &Queue, kinds: EventKinds) {
        let Some(early) = &mut self.early else { return };
        let (missed, waiting) = early.claim(kinds);
        queue.miss(missed);
        queue.push(waiting);
        if early.is_done() {
            self.early = None;
        }
    }
}

fn started() -> Error {
    let text = "the cluster has been started: subscribe to the running cluster";
    Error::new(ErrorCode::Busy, text)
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
