//! What a node that stops without a leave still delivers in a group.

use std::sync::Arc;

use super::group::{Group, GroupIo};
use super::leaving::send_ends;
use super::peer::Peer;
use crate::messaging::Undelivered;
use crate::wire::Status;

/// Returns the number of messages that a member has not acknowledged, and of responses that are not written.
fn count_unsent(peer: &Peer, io: &GroupIo<'_>) -> u64 {
    if peer.left.is_some() {
        return 0;
    }
    peer.channel.sending.queued_messages()
        + peer.channel.receiving.unwritten_responses(&io.transport.connections, io.ctx)
}

/// Returns the names of the members that were declared dead before they had their messages. Unless their process
/// has exited, they may only be cut off for a moment.
fn owed_members(group: &Group, io: &GroupIo<'_>) -> Vec<Arc<str>> {
    let name = |instance| {
        let mut members = io.ctx.members.iter().map(|(_, member)| member);
        let member = members.find(|member| member.identity.instance == instance)?;
        (member.status == Status::Dead && !member.has_exited())
            .then(|| Arc::clone(&member.identity.name))
    };
    io.transport.absent.owed(group.id, io.now).filter_map(name).collect()
}

/// Logs a warning for each of the [`owed_members`]. It is no error, because the member may have crashed.
pub(crate) fn warn_of_owed_members(group: &Group, io: &mut GroupIo<'_>) {
    for member in owed_members(group, io) {
        io.ctx.warn(format!(
            "this node stops with undelivered messages in the group {:?} for {member}, which was \
             declared dead",
            group.name
        ));
    }
}

/// Returns whether the driver has anything left to send. The mark of an end counts only once, because its loss loses
/// no message.
pub(crate) fn advance(group: &mut Group, io: &mut GroupIo<'_>, marks_end: bool) -> bool {
    (marks_end && send_ends(group, io))
        || group.peers.values().any(|peer| count_unsent(peer, io) > 0)
        || !owed_members(group, io).is_empty()
}

pub(crate) fn count_undelivered(group: &Group, io: &GroupIo<'_>) -> Undelivered {
    let count =
        |peer: &Peer| Some((Arc::clone(&peer.current_node(io.ctx)?.name), count_unsent(peer, io)));
    group.peers.values().filter_map(count).filter(|(_, count)| *count > 0).collect()
}
