//! Runs of messages, which the engine counts together and the reader of a group decodes.
//!
//! The thread that drives the engine serves all connections of the process. With runs it allocates
//! nothing for a single message, and a reader frees only memory of its own thread.

use std::sync::Arc;

use crate::api::event::GroupEvent;
use crate::api::node::Node;
use crate::context::Context;
use crate::groups::Groups;
use crate::groups::frame::{GroupFrameHead, GroupFrameKind};
use crate::groups::messages::snapshot;
use crate::limits;

/// Maximum length of a payload in a run. A reader copies it while it has locked its queue.
const PAYLOAD_BYTES: usize = 128 << 10;

/// Complete frames of messages with consecutive numbers.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct GroupRun {
    first: u64,
    count: usize,
    length: usize,
}

impl GroupRun {
    /// Returns the longest run at the front of `bytes`, or `None` if they begin with none.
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

    /// Returns the events of the messages. `frames` has the bytes in which this run was found.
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

impl Groups {
    /// Counts a run as delivered if [`deliver`](Self::deliver) would pass each of its messages on to
    /// the program. Returns the group and the sender then, and otherwise changes nothing.
    pub(crate) fn accept_run(
        &mut self,
        ctx: &mut Context,
        token: u64,
        run: GroupRun,
    ) -> Option<(u64, Arc<Node>)> {
        let (group_id, member) = self.sender_on(token)?;
        let group = self.joined.get_mut(&group_id)?;
        let peer = group.peers.get_mut(&member)?;
        let unread = group.unread + run.payload_bytes() + run.count * limits::GROUP_ITEM_BYTES;
        let is_next = run.first.checked_sub(1) == Some(peer.receiving.delivered);
        let reads = !group.only_sends && group.leaving.is_none();
        if !is_next || !reads || unread > limits::SUBSCRIPTION_BYTES {
            return None;
        }
        let sender = snapshot(ctx, peer, member)?;
        group.unread = unread;
        peer.receiving.delivered += run.count as u64;
        peer.receiving.owes_ack = true;
        ctx.stats.messages_received += run.count as u64;
        self.write(token);
        Some((group_id, sender))
    }
}
