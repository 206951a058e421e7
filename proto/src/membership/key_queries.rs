//! Key rotation: the calls of the application, and the queries and responses of members.

use std::net::SocketAddr;
use std::time::Duration;

use super::Membership;
use super::encryption::ring_of;
use super::key_rotation::Goal;
use super::layers::Layers;
use super::members::MemberId;
use crate::api::error::Result;
use crate::ids::Ticket;
use crate::secure::{Key, KeyId};
use crate::time::Time;
use crate::wire::{KeyIds, Message};

impl Membership {
    /// Asks all members for their keys, to list them or to rotate to another key.
    pub(crate) fn survey_keys(
        &mut self,
        layers: &mut impl Layers,
        now: Time,
        ticket: u64,
        goal: Goal,
        timeout: Duration,
    ) -> Result<()> {
        if let Goal::Rotate(id) = goal
            && self.ring().get(id).is_none()
        {
            return self.use_key(layers, id); // fails, with the reason
        }
        self.key_rotation.start(now, Ticket(ticket), goal, timeout)?;
        self.advance_key_survey(layers, now, Ticket(ticket));
        Ok(())
    }

    /// Advances a survey, and switches this node's key when a rotation is ready for that.
    pub(super) fn advance_key_survey(
        &mut self,
        layers: &mut impl Layers,
        now: Time,
        ticket: Ticket,
    ) {
        while let Some(key) =
            self.key_rotation.advance(&mut self.ctx, now, ticket, ring_of(self.channel.as_deref()))
        {
            let outcome = self.use_key(layers, key);
            self.key_rotation.on_key_used(&mut self.ctx, ticket, outcome);
        }
    }

    /// Sends the ids of this node's keys to a member that asks for them. If the member rotates the
    /// keys, `first` names the new one: this node encrypts with it from then on, if it has it.
    pub(super) fn on_keys_query(
        &mut self,
        layers: &mut impl Layers,
        to: SocketAddr,
        sequence: u32,
        first: u16,
    ) {
        let id = KeyId(first);
        let is_installed = self.ring().get(id).is_some();
        if is_installed
            && self.ring().first().map(Key::id) != Some(id)
            && self.use_key(layers, id).is_ok()
        {
            let name = self.ctx.name();
            let text =
                format!("{name}: encrypts with key {id} from now on, as {to} rotates the keys");
            self.ctx.info(text);
        }
        // A node without encryption has no keys to report.
        if self.channel.is_some() {
            let ids = self.ring().ids().into_iter().map(|id| id.0).collect();
            let answer = Message::KeysTell { sequence, from: self.ctx.short_id(), ids };
            self.ctx.send(to, &answer);
        }
    }

    /// Handles the response of a member to the query of this node.
    pub(super) fn on_keys_answer(
        &mut self,
        layers: &mut impl Layers,
        now: Time,
        sequence: u32,
        member: Option<MemberId>,
        ids: KeyIds,
    ) {
        if let Some(ticket) = self.key_rotation.on_answer(&self.ctx, sequence, member, ids) {
            self.advance_key_survey(layers, now, ticket);
        }
    }
}
