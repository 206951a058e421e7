//! The application's replies to requests and to exchanges of state.

use std::sync::Arc;

use super::abandoned::ABANDONED;
use super::group::{Group, GroupIo};
use super::local_requests;
use super::peer::Peer;
use super::questions::{Caller, GroupQuestion, Purpose};
use super::refusal::{Refusal, Reply};
use super::state;
use crate::api::error::{Error, Result};
use crate::ids::Ticket;
use crate::limits;
use crate::membership::members::SELF;
use crate::messaging::transport::{GroupFrame, GroupFrameKind, encode_answer};
use crate::support::invariant::Invariant;

impl Group {
    /// Handles the reply to the event with this id, or the reason why the application has none.
    ///
    /// # Errors
    /// `busy` if the member reads too slowly. The application can then retry.
    pub(super) fn reply(&mut self, io: &mut GroupIo<'_>, id: u64, reply: Reply<'_>) -> Result<()> {
        let question = io.questions.get(id).invariant("the caller has found the question");
        let Some(GroupQuestion { peer, purpose, caller, terms, .. }) = question else {
            return Ok(());
        };
        match purpose {
            Purpose::Answer(_) if caller == Caller::Gone => {}
            Purpose::Answer(ticket) if peer.member == SELF => {
                local_requests::respond(io, Ticket(ticket), reply);
            }
            Purpose::Answer(number) => {
                // The request has brought a newcomer the state, which the application has now
                // merged.
                if self.exchange.is_offer(id) && reply.is_ok() {
                    state::on_merged(self, io, peer.member, true);
                }
                // The parts of a cancelled stream are dropped, so a response would make it look complete.
                let is_cancelled = caller == Caller::Cancelled;
                let reply = if is_cancelled { Err(Refusal::Rejected(ABANDONED)) } else { reply };
                // The last part of a stream has no headers, like the others, and 0.7.0 could not decode them.
                let takes_headers =
                    terms.is_some_and(|terms| terms.is_after_0_7 && !terms.is_stream);
                let reply =
                    reply.map(|it| if takes_headers { it } else { Arc::<[u8]>::from(it).into() });
                self.known_peer(peer.member)
                    .map_or(Ok(()), |peer| peer.respond(io, number, reply))?;
            }
            Purpose::State => {
                self.inbox.reads += 1; // a newcomer may have read nothing else when it leaves
                self.send_state(io, peer.member, reply.ok().map(Into::into));
            }
            Purpose::LastState => {
                if let Ok(state) = reply {
                    self.on_last_state(io, state.into());
                }
            }
            Purpose::Merged => state::on_merged(self, io, peer.member, reply.is_ok()),
        }
        io.questions.remove(id);
        Ok(())
    }
}

impl Peer {
    /// Sends the response to the member's request with this number. Fails with `busy` if too many
    /// wait.
    pub(super) fn respond(
        &mut self,
        io: &mut GroupIo<'_>,
        number: u64,
        reply: Reply<'_>,
    ) -> Result<()> {
        let response = match reply {
            Ok(payload) => encode_answer(number, payload),
            Err(refusal) => GroupFrame::new(GroupFrameKind::Refusal, number, refusal.encode()),
        };
        if self.channel.respond(io.transport, io.ctx, io.now, response) {
            return Ok(());
        }
        let text = format!(
            "{} MiB of answers wait for this member, which is the limit",
            limits::GROUP_QUEUE_BYTES >> 20
        );
        Err(Error::busy(text))
    }
}
