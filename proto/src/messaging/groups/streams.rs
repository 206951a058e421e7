//! Streamed responses: the parts that a handler sends, and the feedback of their reader.

use std::sync::Arc;

use super::abandoned::abandon;
use super::group::{Env, Group, GroupIo};
use super::questions::{Caller, GroupQuestion, Purpose};
use super::refusal::Refusal;
use super::{Groups, local_requests, lost_requests};
use crate::api::error::{Error, ErrorCode, Result};
use crate::ids::Ticket;
use crate::membership::members::{MemberId, SELF};
use crate::messaging::transport::{
    Feedback, GroupFrame, GroupFrameKind, RequestTerms, caller, read_missed,
};
use crate::output::Notice;

const NEEDS_STREAM: Refusal<'_> = Refusal::Rejected("it responds with a stream: call stream");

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
    let credit = send_parts(groups, env, id, parts);
    // The credit also depends on other streams, so only this shows that the handler waits.
    if credit.as_ref().map_or_else(|error| error.code() == ErrorCode::Busy, |credit| *credit == 0) {
        groups.shared.questions.set_awaits_credit(id, true);
    } else if parts.is_empty() {
        groups.shared.questions.set_awaits_credit(id, false); // the caller wakes all that wait
    }
    credit
}

fn send_parts(groups: &mut Groups, env: Env<'_>, id: u64, parts: &[Arc<[u8]>]) -> Result<usize> {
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
    let Some(terms) = terms.filter(|terms| terms.is_stream) else {
        match group.peers.get_mut(&peer.member) {
            Some(caller) => caller.respond(io, number, Err(NEEDS_STREAM))?,
            None => local_requests::respond(io, Ticket(number), Err(NEEDS_STREAM)),
        }
        abandon(group, io, id, Caller::Gone);
        return Err(Error::conflict("the caller expects one response, and no stream"));
    };
    let mut channel = group.peers.get_mut(&peer.member).map(|peer| &mut peer.channel);
    let credit = match &channel {
        Some(channel) => channel.receiving.streams.credit(number, terms),
        None => io.calls.credit(Ticket(number), terms),
    };
    if parts.is_empty() {
        return Ok(credit);
    }
    // A handler that was told of credit keeps it for one call, even if other streams have used it since.
    if credit == 0 && asked.awaits_credit {
        return Err(Error::busy("the caller has not read the earlier parts of the response"));
    }
    if let Some(channel) = &mut channel {
        channel.receiving.write_responses(&mut io.transport.connections);
        channel.receiving.streams.add_parts(number, parts);
        channel.sent_bytes += parts.iter().map(|part| part.len() as u64).sum::<u64>();
        return Ok(channel.receiving.streams.credit(number, terms));
    }
    if let Some(node) = io.ctx.sender(SELF) {
        parts
            .iter()
            .for_each(|part| io.calls.add_part(io.ctx, Ticket(number), &node, part.clone()));
    }
    Ok(io.calls.credit(Ticket(number), terms))
}

fn no_caller() -> Error {
    Error::not_available("the caller no longer waits for this response")
}

/// Notes that the application has read further parts of a stream, and returns credit once enough are read.
pub(crate) fn note_read(groups: &mut Groups, env: Env<'_>, ticket: Ticket, parts: usize) {
    let io = &mut groups.shared.io(env);
    let Some((at, number, read)) = io.calls.note_read(ticket, parts) else { return };
    let group = groups.joined.get_mut(&at.group);
    if let Some(peer) = group.and_then(|group| group.peers.get_mut(&at.member)) {
        caller::report_read(&mut peer.channel, io.transport, io.ctx, io.now, number, read);
    } else {
        report_credit(io, number, |io, terms| io.calls.credit(ticket, terms));
    }
}

/// Wakes the handler of the request with this id, if it has found no credit and now has some.
fn report_credit(
    io: &mut GroupIo<'_>,
    id: u64,
    credit: impl FnOnce(&GroupIo<'_>, RequestTerms) -> usize,
) {
    if let Some(GroupQuestion { peer, terms: Some(terms), awaits_credit: true, .. }) =
        io.questions.get(id)
        && credit(io, terms) > 0
    {
        io.questions.set_awaits_credit(id, false);
        io.ctx.notices.push_back(Notice::StreamRoom { group: peer.group.0, id });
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
    peer.channel.receiving.streams.free_parts(number, feedback);
    match (feedback, id) {
        (Feedback::Release, Some(id)) => abandon(group, io, id, Caller::Cancelled),
        (Feedback::Release, None) => peer.channel.receiving.note_release(number),
        (Feedback::Read(_), Some(id)) => {
            report_credit(io, id, |_, terms| peer.channel.receiving.streams.credit(number, terms));
        }
        (Feedback::Read(_), None) => {
            lost_requests::refuse_unknown(group, io, member, [number].into());
        }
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
