//! Batches of messages, which the engine counts together and the reader of a group decodes.
//!
//! The thread that drives the engine serves all connections of the process. With runs it allocates
//! nothing for a single message, and a reader frees only memory of its own thread.

use std::sync::Arc;

use crate::api::event::GroupEvent;
use crate::api::node::Node;
use crate::limits;
use crate::transport::frame::{GroupFrameHead, GroupFrameKind};

/// Maximum length of a payload in a batch. A reader copies it while it has locked its queue.
const PAYLOAD_BYTES: usize = 128 << 10;

/// Complete frames of messages with consecutive numbers.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct GroupRun {
    first: u64,
    count: usize,
    length: usize,
}

impl GroupRun {
    /// Returns the longest batch at the front of `bytes`, or `None` if they begin with none.
    #[must_use]
    pub fn find(bytes: &[u8]) -> Option<Self> {
        let first = GroupFrameHead::decode(bytes).ok()??.number;
        let (mut count, mut rest) = (0, bytes);
        while let Some((head, _, after)) = GroupFrameHead::split(rest)
            && head.kind == GroupFrameKind::Message
            && head.length <= PAYLOAD_BYTES
            && first.checked_add(count as u64) == Some(head.number)
        {
            (count, rest) = (count + 1, after);
        }
        (count > 0).then_some(Self { first, count, length: bytes.len() - rest.len() })
    }

    pub(crate) const fn first(self) -> u64 {
        self.first
    }

    pub(crate) const fn count(self) -> usize {
        self.count
    }

    /// Returns the sum of [`cost`](super::cost) of the messages.
    pub(crate) const fn cost(self) -> usize {
        self.payload_bytes() + self.count * limits::GROUP_ITEM_BYTES
    }

    /// Returns the length of the frames in bytes.
    #[must_use]
    pub const fn length(self) -> usize {
        self.length
    }

    /// Returns the total length of the payloads.
    #[must_use]
    pub const fn payload_bytes(self) -> usize {
        self.length - self.count * GroupFrameHead::BYTES
    }

    /// Returns the events of the messages. `frames` has the bytes in which this batch was found.
    pub fn events(
        self,
        sender: Arc<Node>,
        frames: impl AsRef<[u8]> + Send + 'static,
    ) -> impl ExactSizeIterator<Item = GroupEvent> + Send + 'static {
        let mut at = 0;
        (0..self.count).map(move |_| {
            let frame = frames.as_ref().get(at..).and_then(GroupFrameHead::split);
            let payload = frame.map_or(&[][..], |(_, payload, _)| payload);
            at += GroupFrameHead::BYTES + payload.len();
            GroupEvent::Message { sender: Arc::clone(&sender), bytes: payload.into() }
        })
    }
}
