//! What the caller of a stream has received and read.

use std::collections::VecDeque;

use crate::limits;
use crate::messaging::transport::{REPORTED_BYTES, cost};

#[derive(Default)]
pub(super) struct StreamReader {
    /// The number of parts that were passed to the application.
    received: u64,
    /// The number of parts that the current connection repeats before a new one.
    repeated: u64,
    /// The costs of the parts that the application has not read.
    unread: VecDeque<usize>,
    /// The total cost of the parts that the handler's node has not been told to free, and of the read ones among them.
    held: usize,
    unreported: usize,
}

impl StreamReader {
    pub(super) const fn is_empty(&self) -> bool {
        self.received == 0
    }

    pub(super) const fn held(&self) -> usize {
        self.held
    }

    /// Notes the index of the next part on the connection. Returns `None` if that would leave a gap.
    pub(super) fn resume_at(&mut self, index: u64) -> Option<()> {
        self.repeated = self.received.checked_sub(index)?;
        Some(())
    }

    /// Returns whether the part that has just arrived was received before.
    pub(super) const fn skip_repeated(&mut self) -> bool {
        let is_repeated = self.repeated > 0;
        self.repeated = self.repeated.saturating_sub(1);
        is_repeated
    }

    pub(super) fn add(&mut self, length: usize) {
        self.received += 1;
        self.held += cost(length);
        self.unread.push_back(cost(length));
    }

    /// Notes further read parts. Returns their total number if it is to be reported.
    pub(super) fn note_read(&mut self, parts: usize) -> Option<u64> {
        self.unreported += self.unread.drain(..parts.min(self.unread.len())).sum::<usize>();
        // The handler waits only at a full window. When all of that is read, it is therefore reported.
        let least =
            if self.unread.is_empty() { limits::STREAM_RESERVE_BYTES } else { REPORTED_BYTES };
        if self.unreported < least {
            return None;
        }
        self.held -= std::mem::take(&mut self.unreported);
        Some(self.received - self.unread.len() as u64)
    }
}
