//! Messages in the queue of a group that the reader has yet to decode ([`seafoam_proto::GroupRun`]).

use std::collections::VecDeque;
use std::sync::Arc;

/// Events that are made as they are read. There is at least one.
pub(crate) type Batch<E> = Box<dyn ExactSizeIterator<Item = E> + Send>;

/// Batches in the order of their arrival.
pub(crate) struct Batches<E> {
    batches: VecDeque<Batch<E>>,
    events: usize,
    payload_bytes: usize,
}

impl<E> Batches<E> {
    pub(crate) const fn new() -> Self {
        Self { batches: VecDeque::new(), events: 0, payload_bytes: 0 }
    }

    /// Returns the number of events.
    pub(crate) const fn len(&self) -> usize {
        self.events
    }

    pub(crate) const fn payload_bytes(&self) -> usize {
        self.payload_bytes
    }

    pub(crate) fn push(&mut self, batch: Batch<E>, payload_bytes: usize) {
        self.events += batch.len();
        self.payload_bytes += payload_bytes;
        self.batches.push_back(batch);
    }

    /// Returns the oldest event. `payload_bytes` gives the length of its payload.
    pub(crate) fn pop(&mut self, payload_bytes: impl Fn(&E) -> usize) -> Option<Arc<E>> {
        let batch = self.batches.front_mut()?;
        let event = batch.next()?;
        if batch.len() == 0 {
            self.batches.pop_front();
        }
        self.events -= 1;
        self.payload_bytes -= payload_bytes(&event);
        Some(Arc::new(event))
    }
}
