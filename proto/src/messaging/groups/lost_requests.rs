//! Requests that this node has received and can no longer respond to. Their callers may have no timeout, so the node
//! tells them.

use std::collections::BTreeSet;

use super::group::{Group, GroupIo};
use super::questions::{Caller, Purpose};
use super::refusal::Refusal;
use crate::membership::members::MemberId;
use crate::messaging::transport::{GroupFrame, GroupFrameKind};

const LOST: Refusal<'_> = Refusal::Gone(
    "it no longer has the request, for example because it has regarded this node as dead",
);
const CUT_OFF: Refusal<'_> =
    Refusal::Gone("it has left the group before its response was complete");

fn frame(number: u64, refusal: Refusal<'_>) -> GroupFrame {
    GroupFrame::new(GroupFrameKind::Refusal, number, refusal.encode())
}

/// Refuses those of the requests about which a member asks that are neither open nor have a response.
///
/// The member asks again while it waits, so a refusal that is lost needs no retry.
pub(super) fn refuse_unknown(
    group: &mut Group,
    io: &mut GroupIo<'_>,
    member: MemberId,
    mut numbers: BTreeSet<u64>,
) {
    let at = group.at(member);
    let Some(peer) = group.known_peer(member) else { return };
    numbers.retain(|number| io.questions.find(at, *number).is_none());
    peer.channel.retain_without_response(io.transport, &mut numbers);
    if numbers.is_empty() {
        return;
    }
    // The requests of the member's engine are not indexed by number.
    for question in io.questions.iter().filter(|it| it.peer == at && it.caller == Caller::Engine) {
        if let Purpose::Answer(number) = question.purpose {
            numbers.remove(&number);
        }
    }
    for number in numbers {
        peer.channel.receiving.respond_in_order(
            &mut io.transport.connections,
            io.now,
            frame(number, LOST),
        );
    }
}

/// Refuses the open requests and the unwritten streams of a group that this node gives up. The connections close
/// with the group, so the refusals travel in datagrams.
pub(super) fn refuse_open(group: &Group, io: &mut GroupIo<'_>) {
    for peer in group.peers.values() {
        let open = io.questions.numbers(peer.channel.peer());
        let numbers = open.chain(peer.channel.receiving.streams.unwritten_streams());
        let refusals: Vec<_> = numbers.map(|number| frame(number, CUT_OFF)).collect();
        peer.channel.respond_by_datagrams(io.ctx, &refusals);
    }
}
