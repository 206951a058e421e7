//! The application's replies to requests and to exchanges of state.

use std::sync::Arc;

use super::group::{Group, GroupIo};
use super::local_requests;
use super::peer::Peer;
use super::questions::{GroupQuestion, Purpose};
use super::state;
use crate::api::error::{Error, Result};
use crate::ids::Ticket;
use crate::limits;
use crate::membership::members::SELF;
use crate::messaging::transport::{GroupFrame, GroupFrameKind};
use crate::support::invariant::Invariant;

impl Group {
    /// Handles the reply to the event with this id, or the reason why the application has none.
    ///
    /// # Errors
    /// `busy` if the member reads too slowly. The application can then retry.
    pub(super) fn reply(
        &mut self,
        io: &mut GroupIo<'_>,
        id: u64,
        reply: Result<Arc<[u8]>, &str>,
    ) -> Result<()> {
        let question = io.questions.get(id).invariant("the caller has found the question");
        let Some(GroupQuestion { peer, purpose, .. }) = question else { return Ok(()) };
        match purpose {
            Purpose::Answer(ticket) if peer.member == SELF => {
                local_requests::respond(io, Ticket(ticket), reply);
            }
            Purpose::Answer(number) => {
                // The request has brought a newcomer the state, which the application has now
                // merged.
                if self.exchange.is_offer(id) && reply.is_ok() {
                    state::on_merged(self, io, peer.member, true);
                }
                self.known_peer(peer.member)
                    .map_or(Ok(()), |peer| peer.respond(io, number, reply))?;
            }
            Purpose::State => {
                self.inbox.reads += 1; // a newcomer may have read nothing else when it leaves
                self.send_state(io, peer.member, reply.ok());
            }
            Purpose::LastState => {
                if let Ok(state) = reply {
                    self.on_last_state(io, state);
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
    fn respond(
        &mut self,
        io: &mut GroupIo<'_>,
        number: u64,
        reply: Result<Arc<[u8]>, &str>,
    ) -> Result<()> {
        let (kind, payload) = match reply {
            Ok(payload) => (GroupFrameKind::Answer, payload),
            Err(reason) => (GroupFrameKind::Refusal, reason.as_bytes().into()),
        };
        let response = GroupFrame { kind, number, payload };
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
