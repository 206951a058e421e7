//! Batches of messages, which the engine counts together and the reader of a group decodes.
//!
//! The thread that drives the engine serves all connections of the process. With runs it allocates
//! nothing for a single message, and a reader frees only memory of its own thread.

use std::sync::Arc;

use super::extension::{Content, Extension};
use super::frame::{GroupFrameHead, GroupFrameKind};
use crate::api::event::GroupEvent;
use crate::api::node::Node;
use crate::limits;

/// Maximum length of a payload in a batch. A reader copies it while it has locked its queue.
const PAYLOAD_BYTES: usize = 128 << 10;

/// Complete frames of messages with consecutive numbers.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct GroupRun {
    first: u64,
    count: usize,
    length: usize,
    payload_bytes: usize,
}

/// Decodes the payload of a frame. Returns `None` if it is no message.
#[inline]
fn message(kind: GroupFrameKind, payload: &[u8]) -> Option<Content<'_>> {
    if kind == GroupFrameKind::Message {
        return Some(Content { bytes: payload, ..Content::default() });
    }
    match Extension::decode(payload).filter(|_| kind == Extension::KIND)? {
        Extension::Message(content) => Some(content),
        Extension::Request { .. }
        | Extension::Release { .. }
        | Extension::Update(_)
        | Extension::Start { .. }
        | Extension::End
        | Extension::Map(_) => None,
    }
}

impl GroupRun {
    /// Returns the longest batch at the front of `bytes`, or `None` if they begin with none.
    #[must_use]
    pub fn find(bytes: &[u8]) -> Option<Self> {
        let first = GroupFrameHead::decode(bytes).ok()??.number;
        let (mut count, mut payload_bytes, mut rest) = (0, 0, bytes);
        while let Some((head, payload, after)) = GroupFrameHead::split(rest)
            && let Some(content) = message(head.kind, payload)
            && head.length <= PAYLOAD_BYTES
            && first.checked_add(count as u64) == Some(head.number)
        {
            (count, payload_bytes, rest) = (count + 1, payload_bytes + content.size(), after);
        }
        (count > 0).then_some(Self {
            first,
            count,
            length: bytes.len() - rest.len(),
            payload_bytes,
        })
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

    /// Returns the total length of the payloads and their headers.
    #[must_use]
    pub const fn payload_bytes(self) -> usize {
        self.payload_bytes
    }

    /// Returns whether the subjects of all messages are wanted. `frames` has the bytes in which this batch was found.
    pub(crate) fn has_only(self, frames: &[u8], is_wanted: impl Fn(&str) -> bool) -> bool {
        if self.length == self.payload_bytes + self.count * GroupFrameHead::BYTES {
            return true; // none has a subject
        }
        let Some(mut rest) = frames.get(..self.length) else { return false };
        let mut last = "";
        while let Some((head, payload, after)) = GroupFrameHead::split(rest) {
            let subject = message(head.kind, payload).unwrap_or_default().subject;
            if subject != last && !subject.is_empty() && !is_wanted(subject) {
                return false;
            }
            (last, rest) = (subject, after);
        }
        true
    }

    /// Returns the events of the messages. `frames` has the bytes in which this batch was found.
    pub fn events(
        self,
        sender: Arc<Node>,
        frames: impl AsRef<[u8]> + Send + 'static,
    ) -> impl ExactSizeIterator<Item = GroupEvent> + Send + 'static {
        self.decode(sender, frames)
    }

    pub(crate) fn decode(
        self,
        sender: Arc<Node>,
        frames: impl AsRef<[u8]>,
    ) -> impl ExactSizeIterator<Item = GroupEvent> {
        let (mut at, mut last) = (0, Arc::<str>::default());
        (0..self.count).map(move |_| {
            let frame = frames.as_ref().get(at..).and_then(GroupFrameHead::split);
            at += frame.map_or(0, |(head, ..)| GroupFrameHead::BYTES + head.length);
            let content = frame.and_then(|(head, payload, _)| message(head.kind, payload));
            let content @ Content { subject, .. } = content.unwrap_or_default();
            let (sender, bytes) = (Arc::clone(&sender), content.payload());
            if subject.is_empty() {
                return GroupEvent::Message { sender, bytes };
            }
            if *last != *subject {
                last = subject.into();
            }
            GroupEvent::SubjectMessage { sender, subject: Arc::clone(&last), bytes }
        })
    }
}
