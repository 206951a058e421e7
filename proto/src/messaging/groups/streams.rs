//! Streamed responses: the parts that a handler sends, and the feedback of their reader.

use std::sync::Arc;

use super::abandoned::abandon;
use super::group::{Env, Group, GroupIo};
use super::questions::{Caller, GroupQuestion, Purpose};
use super::refusal::Refusal;
use super::{Groups, local_requests};
use crate::api::error::{Error, Result};
use crate::ids::Ticket;
use crate::membership::members::{MemberId, SELF};
use crate::messaging::transport::{Feedback, GroupFrame, GroupFrameKind, caller, read_missed};
use crate::output::Notice;

const NEEDS_STREAM: Refusal<'_> = Refusal::Rejected("it responds with a stream: call stream");
const LOST: Refusal<'_> = Refusal::Rejected("it has given up the stream");

/// Sends parts of the response to the request with this id. Returns the remaining credit.
///
/// # Errors
/// `not_available`, `conflict`, `busy`.
pub(crate) fn reply_parts(
    groups: &mut Groups,
    env: Env<'_>,
    id: u64,
    parts: &[Arc<[u8]>],
) -> Result<usize> {
    let io = &mut groups.shared.io(env);
    let found = io.questions.get(id).filter(|asked| asked.caller == Caller::Waiting);
    let found = found.and_then(|asked| Some((asked, groups.joined.get_mut(&asked.peer.group)?)));
    let Some((asked @ GroupQuestion { purpose: Purpose::Answer(number), peer, terms, .. }, group)) =
        found
    else {
        return Err(no_caller());
    };
    if !asked.is_awaited(io.now) {
        // Without waiting for the timer, so that no response can complete the stream without these parts.
        abandon(group, io, id, Caller::Cancelled);
        return Err(no_caller());
    }
    if !terms.is_some_and(|terms| terms.is_stream) {
        match group.peers.get_mut(&peer.member) {
            Some(caller) => caller.respond(io, number, Err(NEEDS_STREAM))?,
            None => local_requests::respond(io, Ticket(number), Err(NEEDS_STREAM)),
        }
        abandon(group, io, id, Caller::Gone);
        return Err(Error::conflict("the caller expects one response, and no stream"));
    }
    let mut channel = group.peers.get_mut(&peer.member).map(|peer| &mut peer.channel);
    let credit = match &channel {
        Some(channel) => channel.receiving.streams.credit(number),
        None => io.calls.credit(Ticket(number)),
    };
    if parts.is_empty() {
        return Ok(credit);
    }
    if credit == 0 {
        return Err(Error::busy("the caller has not read the earlier parts of the response"));
    }
    if let Some(channel) = &mut channel {
        channel.receiving.write_responses(&mut io.transport.connections);
        return Ok(channel.receiving.streams.add_parts(number, parts));
    }
    if let Some(node) = io.ctx.node(SELF) {
        parts
            .iter()
            .for_each(|part| io.calls.add_part(io.ctx, Ticket(number), &node, part.clone()));
    }
    Ok(io.calls.credit(Ticket(number)))
}

fn no_caller() -> Error {
    Error::not_available("the caller no longer waits for this response")
}

/// Notes that the application has read further parts of a stream, and returns credit once enough are read.
pub(crate) fn note_read(groups: &mut Groups, env: Env<'_>, ticket: Ticket, parts: usize) {
    let io = &mut groups.shared.io(env);
    let was_full = io.calls.credit(ticket) == 0;
    let Some((at, number, read)) = io.calls.note_read(ticket, parts) else { return };
    let group = groups.joined.get_mut(&at.group);
    if let Some(peer) = group.and_then(|group| group.peers.get_mut(&at.member)) {
        caller::report_read(&mut peer.channel, io.transport, io.ctx, io.now, number, read);
    } else if was_full && io.calls.credit(ticket) > 0 {
        io.ctx.notices.push_back(Notice::StreamRoom { group: at.group.0, id: number });
    }
}

/// Handles what a member reports about its request with this number.
pub(super) fn on_feedback(
    group: &mut Group,
    io: &mut GroupIo<'_>,
    member: MemberId,
    number: u64,
    feedback: Feedback,
) {
    let id = io.questions.find(group.at(member), number);
    let Some(peer) = group.known_peer(member) else { return };
    let (has_stream, was_full) = (
        peer.channel.receiving.streams.has_stream(number),
        peer.channel.receiving.streams.credit(number) == 0,
    );
    peer.channel.receiving.streams.free_parts(number, feedback);
    match (feedback, id) {
        (Feedback::Release, Some(id)) => abandon(group, io, id, Caller::Cancelled),
        (Feedback::Release, None) => peer.channel.receiving.note_release(number),
        // The caller has got parts that this node no longer knows, for example because it has regarded the caller as
        // dead. The feedback is repeated, so a refusal that does not fit needs no retry.
        (Feedback::Read(_), None) if !has_stream => _ = peer.respond(io, number, Err(LOST)),
        (Feedback::Read(_), Some(id))
            if was_full && peer.channel.receiving.streams.credit(number) > 0 =>
        {
            io.ctx.notices.push_back(Notice::StreamRoom { group: group.id.0, id });
        }
        (Feedback::Read(_), _) => {}
    }
}

/// Handles a frame `Part` or `Resume`. Returns `None` if it breaks the rules.
pub(super) fn on_part(
    group: &mut Group,
    io: &mut GroupIo<'_>,
    member: MemberId,
    frame: GroupFrame,
) -> Option<()> {
    let peer = group.known_peer(member)?;
    let Some(ticket) = peer.channel.sending.caller(frame.number) else { return Some(()) }; // it was released
    let stream = io.calls.stream_of(ticket)?;
    if frame.kind == GroupFrameKind::Resume {
        return stream.resume_at(read_missed(&frame.payload)?);
    }
    if stream.is_empty() {
        peer.channel.sending.note_stream(frame.number);
    }
    if !stream.skip_repeated() {
        io.calls.add_part(io.ctx, ticket, &peer.snapshot(io.ctx)?, frame.payload);
    }
    Some(())
}
