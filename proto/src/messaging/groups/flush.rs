//! What a node that stops without a leave still delivers in a group.

use std::sync::Arc;

use super::group::{Group, GroupIo};
use super::leaving::send_ends;
use super::peer::Peer;
use crate::messaging::Undelivered;

/// Returns the number of messages that a member has not acknowledged, and of responses that are not written.
fn count_unsent(peer: &Peer, io: &GroupIo<'_>) -> u64 {
    if peer.left.is_some() {
        return 0;
    }
    peer.channel.sending.queued_messages()
        + peer.channel.receiving.unwritten_responses(&io.transport.connections, io.ctx)
}

/// Returns whether the driver has anything left to send. The mark of an end counts only once, because its loss loses
/// no message.
pub(crate) fn advance(group: &mut Group, io: &mut GroupIo<'_>, marks_end: bool) -> bool {
    (marks_end && send_ends(group, io))
        || group.peers.values().any(|peer| count_unsent(peer, io) > 0)
}

pub(crate) fn count_undelivered(group: &Group, io: &GroupIo<'_>) -> Undelivered {
    let count =
        |peer: &Peer| Some((Arc::clone(&peer.current_node(io.ctx)?.name), count_unsent(peer, io)));
    group.peers.values().filter_map(count).filter(|(_, count)| *count > 0).collect()
}
