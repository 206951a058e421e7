//! Messages to a single member.

use std::net::SocketAddr;

use crate::api::error::Result;
use crate::engine::Engine;
use crate::ids::Ticket;
use crate::membership::members::{MemberId, SELF};
use crate::membership::merge::UpdateSource;
use crate::messaging::unicast::{
    Reaction, SendRequest, StreamMessage, StreamReader, acknowledgement,
};
use crate::time::Time;
use crate::wire::DecodeError;

impl Engine {
    /// Sends a payload to the member at this address. If no member is known there, the process that
    /// answers at the address receives it. [`Notice::Sent`](crate::Notice::Sent) with this `ticket`
    /// reports the outcome.
    ///
    /// # Errors
    /// `payload_too_large`; `busy` if too many messages are not acknowledged.
    pub fn send(&mut self, now: Time, to: SocketAddr, bytes: &[u8], ticket: u64) -> Result<()> {
        let member = self.membership.ctx.members.by_address(to);
        self.send_unicast(now, to, member, bytes, Ticket(ticket))
    }

    /// Sends a payload to a member, by name or address. Only the process that has this name at the
    /// time of the call can receive it: neither a later process with the same name nor one that
    /// takes over the address. [`Notice::Sent`](crate::Notice::Sent) with this `ticket` reports the
    /// outcome.
    ///
    /// # Errors
    /// `unknown_node`; `payload_too_large`; `busy` if too many messages are not acknowledged.
    pub fn send_to(&mut self, now: Time, node: &str, bytes: &[u8], ticket: u64) -> Result<()> {
        let id = self.membership.find(node)?;
        let to = self
            .membership
            .ctx
            .members
            .address_of(id)
            .ok_or_else(|| self.membership.unknown(node))?;
        self.send_unicast(now, to, Some(id), bytes, Ticket(ticket))
    }

    /// Handles a stream that carries a message. Returns the acknowledgement, or `None` to close the
    /// stream without a response.
    pub(in crate::engine) fn serve_message_stream(
        &mut self,
        now: Time,
        request: &[u8],
    ) -> Option<Vec<u8>> {
        let message = self.read_message_stream(now, request);
        let message = message.map_err(|error| self.membership.count_refused(error)).ok()?;
        let StreamMessage { from, header, payload } = message;
        let sender = self.membership.ctx.members.other_by_short_id(from)?;
        match self.messaging.unicast.on_message(
            &mut self.membership.ctx,
            now,
            Some(sender),
            header,
            &payload,
        ) {
            Reaction::Acknowledge => Some(acknowledgement(&self.membership.ctx, header.sequence)),
            Reaction::SendOwnRecord => {
                let to = self.membership.ctx.members.get(sender)?.address();
                self.with_layers(|membership, layers| {
                    membership.send_update(layers, now, to, SELF);
                });
                None
            }
            Reaction::Ignore => None,
        }
    }

    /// Reads a message, and applies the member records that come with it.
    fn read_message_stream(
        &mut self,
        now: Time,
        request: &[u8],
    ) -> Result<StreamMessage, DecodeError> {
        let mut reader = StreamReader::new(request, self.membership.ctx.cluster_tag);
        loop {
            let has_frame = reader.read_frame();
            for (speaker, member) in reader.take_members() {
                let source = UpdateSource::stream(speaker);
                if self.membership.trusts_sender(&self.coordination, speaker, reader.receiver()) {
                    self.with_layers(|membership, layers| {
                        membership.apply_update(layers, now, &member, source);
                    });
                }
            }
            // The records before a malformed frame have been applied, as in a datagram.
            if !has_frame? {
                return reader.finish();
            }
        }
    }

    fn send_unicast(
        &mut self,
        now: Time,
        to: SocketAddr,
        member: Option<MemberId>,
        payload: &[u8],
        ticket: Ticket,
    ) -> Result<()> {
        let ping_timeout = self.membership.timeout_of(member);
        let request = SendRequest { to, member, payload, ticket, ping_timeout };
        self.messaging.unicast.send(&mut self.membership.ctx, now, &request)
    }
}
