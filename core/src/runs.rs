//! Messages in the queue of a group that the reader has yet to decode ([`seafoam_proto::GroupRun`]).

use std::collections::VecDeque;
use std::sync::Arc;

/// Events that are made as they are read. There is at least one.
pub(crate) type Run<E> = Box<dyn ExactSizeIterator<Item = E> + Send>;

/// Runs in the order of their arrival.
pub(crate) struct Runs<E> {
    runs: VecDeque<Run<E>>,
    events: usize,
    payload_bytes: usize,
}

impl<E> Runs<E> {
    pub(crate) const fn new() -> Self {
        Self { runs: VecDeque::new(), events: 0, payload_bytes: 0 }
    }

    /// Returns the number of events.
    pub(crate) const fn len(&self) -> usize {
        self.events
    }

    pub(crate) const fn payload_bytes(&self) -> usize {
        self.payload_bytes
    }

    pub(crate) fn push(&mut self, run: Run<E>, payload_bytes: usize) {
        self.events += run.len();
        self.payload_bytes += payload_bytes;
        self.runs.push_back(run);
    }

    /// Returns the oldest event. `payload_bytes` gives the length of its payload.
    pub(crate) fn pop(&mut self, payload_bytes: impl Fn(&E) -> usize) -> Option<Arc<E>> {
        let run = self.runs.front_mut()?;
        let event = run.next()?;
        if run.len() == 0 {
            self.runs.pop_front();
        }
        self.events -= 1;
        self.payload_bytes -= payload_bytes(&event);
        Some(Arc::new(event))
    }
}
