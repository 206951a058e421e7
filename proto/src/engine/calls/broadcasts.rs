//! Broadcasts.

use std::time::Duration;

use crate::api::error::Result;
use crate::engine::Engine;
use crate::ids::Ticket;
use crate::messaging::broadcast::check_length;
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

    /// Checks a broadcast that the driver will start later.
    ///
    /// # Errors
    /// `payload_too_large`.
    pub fn check_broadcast(&self, bytes: &[u8]) -> Result<()> {
        check_length(&self.membership.ctx, bytes)
    }

    /// # Errors
    /// `conflict` if another process has the name of this node, so that no member would get its messages.
    pub fn check_may_send(&self) -> Result<()> {
        self.membership.check_may_send()
    }

    /// Returns whether a leave has chosen the broadcasts that it delivers, so that it would not deliver a new one.
    #[must_use]
    pub const fn has_last_broadcasts(&self) -> bool {
        self.messaging.has_finished()
    }

    /// Returns the index of the next broadcast.
    #[must_use]
    pub const fn next_broadcast_index(&self) -> u32 {
        self.messaging.broadcasts.next_index()
    }
}
