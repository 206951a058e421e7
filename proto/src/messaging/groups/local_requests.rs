//! Requests of the application to its own node, such as those to the owner of a key.

use super::calls::RequestCall;
use super::group::{Group, GroupIo};
use super::left;
use super::questions::{Caller, GroupQuestion, Purpose};
use super::refusal::{Refusal, Reply};
use super::sending::too_many;
use crate::api::error::{Error, Result};
use crate::api::event::GroupEvent;
use crate::ids::Ticket;
use crate::limits;
use crate::membership::members::SELF;
use crate::messaging::transport::{Content, cost};

/// Queues a request for this node's application, within the limits that apply to another member.
pub(crate) fn ask_self(
    group: &mut Group,
    io: &mut GroupIo<'_>,
    content: Content<'_>,
    call: RequestCall,
) -> Result<()> {
    let sender = io.ctx.sender(SELF).ok_or_else(left)?;
    if group.is_closed() {
        return Err(Refusal::LEAVING.error(&sender.name));
    }
    if group.only_sends {
        let text = format!("{} has joined the group {:?} only to send", sender.name, group.name);
        return Err(Error::not_available(text));
    }
    let is_at_limit = io.questions.is_at_limit(group);
    group.inbox.backlog.note_request(is_at_limit);
    if is_at_limit {
        return Err(Refusal::AT_LIMIT.error(&sender.name));
    }
    if io.questions.is_full(group.at(SELF)) {
        return Err(too_many(io.ctx, "requests wait for answers of", SELF));
    }
    if group.inbox.unread >= limits::GROUP_QUEUE_BYTES {
        let (most, name) = (limits::GROUP_QUEUE_BYTES >> 20, &sender.name);
        let text = format!("{most} MiB wait for {name}, which is the limit; nothing was sent");
        return Err(Error::busy(text));
    }
    let question = GroupQuestion::new(io.now, group.at(SELF), Purpose::Answer(call.ticket));
    let question = GroupQuestion { caller: Caller::Waiting, terms: Some(call.terms()), ..question };
    let id = io.questions.add(io.ctx, question);
    io.calls.begin_request(io.ctx, io.now, group.id, [(SELF, id)].into(), call);
    group.inbox.add(io.ctx, io.now, group.id, cost(content.size()));
    group.traffic.requests += 1;
    group.emit(io.ctx, GroupEvent::Request { sender, id, bytes: content.payload() });
    Ok(())
}

/// Completes a request of this node with the application's reply.
pub(super) fn respond(io: &mut GroupIo<'_>, ticket: Ticket, reply: Reply<'_>) {
    if let Some(node) = io.ctx.sender(SELF) {
        io.calls.answer(io.ctx, io.now, ticket, (SELF, &node), reply);
    }
}

/// Rejects the requests without a reply in a group that this node has left.
pub(super) fn reject_all(io: &mut GroupIo<'_>, group: &Group) {
    for id in io.questions.ids_of(group.id) {
        if let Some(GroupQuestion { peer, purpose: Purpose::Answer(ticket), .. }) =
            io.questions.get(id)
            && peer.member == SELF
        {
            respond(io, Ticket(ticket), Err(Refusal::Rejected("it has left the group")));
        }
    }
}
