//! The tickets of cancelled calls, on their way to the engine.
//!
//! A result can be dropped anywhere, even in a wake function under the engine's lock. A cancellation therefore only
//! stores its ticket, which the engine takes before its next input.

use std::collections::VecDeque;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use crate::sync::Mutex;

/// Maximum number of cancellations before one input. Each call is an input, so they cannot accumulate.
const BATCH: usize = 256;

#[derive(Default)]
pub(crate) struct Cancellations {
    tickets: Mutex<VecDeque<u64>>,
    /// Whether `tickets` has entries, so that most inputs need not lock it.
    has_tickets: AtomicBool,
}

impl Cancellations {
    pub(crate) fn canceller(self: &Arc<Self>, ticket: u64) -> Canceller {
        Canceller { all: Arc::clone(self), ticket }
    }

    /// Removes and returns up to [`BATCH`] tickets.
    pub(crate) fn take(&self) -> Vec<u64> {
        if !self.has_tickets.load(Ordering::Acquire) {
            return Vec::new();
        }
        let mut tickets = self.tickets.lock();
        self.has_tickets.store(tickets.len() > BATCH, Ordering::Release);
        std::iter::from_fn(|| tickets.pop_front()).take(BATCH).collect()
    }
}

/// Cancels one call.
pub(crate) struct Canceller {
    all: Arc<Cancellations>,
    ticket: u64,
}

impl Canceller {
    pub(crate) fn cancel(&self) {
        let mut tickets = self.all.tickets.lock();
        tickets.push_back(self.ticket);
        self.all.has_tickets.store(true, Ordering::Release);
    }
}
