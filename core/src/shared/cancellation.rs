//! The tickets of cancelled calls, on their way to the engine.
//!
//! A result can be dropped anywhere, even in a wake function under the engine's lock. A cancellation therefore only
//! stores its ticket, which the engine takes before its next input. The cancellation of a request also wakes the
//! driver, because a handler is waiting for it.

use std::collections::VecDeque;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use tokio::sync::Notify;

use crate::sync::Mutex;

/// Maximum number of cancellations before one input. Each call is an input, so they cannot accumulate.
const BATCH: usize = 256;

#[derive(Default)]
pub(crate) struct Cancellations {
    tickets: Mutex<VecDeque<u64>>,
    /// Whether `tickets` has entries, so that most inputs need not lock it.
    has_tickets: AtomicBool,
    /// Wakes the driver.
    pub(super) wake: Arc<Notify>,
}

impl Cancellations {
    pub(crate) fn canceller(self: &Arc<Self>, ticket: u64) -> Canceller {
        Canceller { all: Arc::clone(self), ticket, is_urgent: false }
    }

    pub(crate) fn has_tickets(&self) -> bool {
        self.has_tickets.load(Ordering::Acquire)
    }

    /// Removes and returns up to [`BATCH`] tickets.
    pub(crate) fn take(&self) -> Vec<u64> {
        if !self.has_tickets() {
            return Vec::new();
        }
        let mut tickets = self.tickets.lock();
        self.has_tickets.store(tickets.len() > BATCH, Ordering::Release);
        if tickets.len() > BATCH {
            self.wake.notify_one();
        }
        std::iter::from_fn(|| tickets.pop_front()).take(BATCH).collect()
    }
}

/// Cancels one call.
pub(crate) struct Canceller {
    all: Arc<Cancellations>,
    ticket: u64,
    is_urgent: bool,
}

impl Canceller {
    /// Makes the cancellation wake the driver.
    pub(crate) fn urgent(self) -> Self {
        Self { is_urgent: true, ..self }
    }

    pub(crate) fn cancel(&self) {
        let mut tickets = self.all.tickets.lock();
        tickets.push_back(self.ticket);
        self.all.has_tickets.store(true, Ordering::Release);
        if self.is_urgent {
            self.all.wake.notify_one();
        }
    }
}
