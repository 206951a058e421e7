//! Broadcasts.

use std::time::Duration;

use crate::api::error::Result;
use crate::engine::Engine;
use crate::ids::Ticket;
use crate::time::Time;

impl Engine {
    /// Starts a broadcast and returns its index.
    ///
    /// # Errors
    /// `payload_too_large`; `busy` if the queue is full. Nothing was sent then.
    pub fn broadcast(&mut self, now: Time, bytes: &[u8]) -> Result<u32> {
        self.messaging.broadcast(&mut self.membership, now, bytes, None)
    }

    /// Starts a broadcast as [`broadcast`](Self::broadcast) does. [`Notice::Receipt`] reports under
    /// `ticket` which members confirmed it within `timeout` and which did not.
    ///
    /// # Errors
    /// As `broadcast`; also `busy` if too many broadcasts are waiting for receipts.
    ///
    /// [`Notice::Receipt`]: crate::Notice::Receipt
    pub fn broadcast_with_receipt(
        &mut self,
        now: Time,
        bytes: &[u8],
        ticket: u64,
        timeout: Duration,
    ) -> Result<u32> {
        self.messaging.broadcast(&mut self.membership, now, bytes, Some((Ticket(ticket), timeout)))
    }

    /// Returns whether the application has sent a message to a group or to all members since the
    /// last call. The driver warns if it has not reached a seed.
    pub fn take_has_sent(&mut self) -> bool {
        std::mem::take(&mut self.messaging.has_sent)
    }

    /// Returns whether the application has ever sent a message that reaches only the known members.
    pub const fn has_sent_to_group(&self) -> bool {
        self.messaging.has_sent_to_group
    }
}
