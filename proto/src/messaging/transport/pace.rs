//! Delayed acknowledgements. One for each message would double the packets and the wake-ups of a sender.
//!
//! While nothing waits for acknowledgements, a sender allows the receiver to delay them: it writes a frame of kind 7
//! with the number 1 to its connection, and revokes that with the number 0. The receiver then acknowledges with
//! each response, and otherwise once per [`INTERVAL`].
//!
//! The interval is longer between members on the same host. Acknowledgements are immediate after a
//! full queue, and while either member leaves.

use std::time::Duration;

use crate::time::Time;

/// Interval between two delayed acknowledgements. It is far enough below the 40 ms after which a
/// sender retransmits.
const INTERVAL: Duration = Duration::from_millis(20);
/// Replaces [`INTERVAL`] for a sender on this host, which retransmits after 400 ms.
const LOCAL_INTERVAL: Duration = Duration::from_millis(100);
/// Cost of received frames from which they are acknowledged immediately, so that the sender frees them.
const BYTES: usize = 256 << 10;
/// Number of consecutive frames without a waiting call after which delays are allowed.
const STREAK: u8 = 8;

/// The sender's side.
#[derive(Default)]
pub(super) struct DelayPermit {
    streak: u8,
    /// Whether the current connection has allowed delays.
    is_given: bool,
}

impl DelayPermit {
    /// Must be called before each frame is written. Returns the number of a frame of kind 7 that must precede it.
    pub(super) fn before(&mut self, is_awaited: bool) -> Option<u64> {
        self.streak = if is_awaited { 0 } else { self.streak.saturating_add(1) };
        let allows = self.streak > STREAK;
        let has_changed = std::mem::replace(&mut self.is_given, allows) != allows;
        has_changed.then_some(allows.into())
    }
}

/// The receiver's side.
#[derive(Default)]
pub(super) struct AckPace {
    /// Zero without a permit.
    interval: Duration,
    /// The earliest time of the next acknowledgement without a response.
    next: Time,
    /// Cost of the frames since the last acknowledgement.
    cost: usize,
}

impl AckPace {
    pub(super) const fn new(may_delay: bool, is_local: bool) -> Self {
        let interval = match may_delay {
            false => Duration::ZERO,
            true if is_local => LOCAL_INTERVAL,
            true => INTERVAL,
        };
        Self { interval, next: Time::ZERO, cost: 0 }
    }

    /// Makes the acknowledgement of the next frame due immediately.
    pub(super) const fn hurry(&mut self) {
        self.next = Time::ZERO;
    }

    /// Counts received frames. Returns until when their acknowledgement can wait, or `None` if it is due.
    pub(super) fn delay(&mut self, now: Time, cost: usize) -> Option<Time> {
        self.cost += cost;
        if now < self.next && self.cost < BYTES {
            return Some(self.next);
        }
        (self.next, self.cost) = (now + self.interval, 0);
        None
    }
}
