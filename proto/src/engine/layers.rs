//! Attaches messaging and coordination to membership, in this order.

use std::net::SocketAddr;

use crate::api::node::NodeStatus;
use crate::context::Context;
use crate::coordination::Coordination;
use crate::membership::Membership;
use crate::membership::layers::{
    Admission, Backlog, ForeignMessage, Layers, MembershipEvent, Piggyback,
};
use crate::membership::members::{MemberId, SELF};
use crate::membership::probe::ProbeKind;
use crate::messaging::Messaging;
use crate::messaging::unicast::{DirectHeader, Reaction};
use crate::time::Time;
use crate::wire::{Message, PacketWriter, Record};

pub(super) struct UpperLayers<'a> {
    pub(super) messaging: &'a mut Messaging,
    pub(super) coordination: &'a mut Coordination,
}

impl UpperLayers<'_> {
    /// Starts the probes that coordination needs. Their datagrams carry the records of all layers.
    pub(super) fn probe_all(
        &mut self,
        membership: &mut Membership,
        now: Time,
        members: Vec<MemberId>,
        kind: ProbeKind,
    ) {
        for id in members {
            membership.probe(self, now, id, kind);
        }
    }
}

impl Layers for UpperLayers<'_> {
    #[inline]
    fn on_event(&mut self, membership: &mut Membership, now: Time, event: MembershipEvent<'_>) {
        self.messaging.on_event(membership, &mut self.coordination.work, now, event);
        self.coordination.on_event(membership, now, event);
        if let MembershipEvent::ProbeInterval { next } = event {
            let silent = self.coordination.quorum_tick(membership, now, next);
            self.probe_all(membership, now, silent, ProbeKind::Reconnect);
        } else if let MembershipEvent::Silent(id) = event
            && membership.is_at_rest(self)
        {
            // The network may be cut, and a cluster at rest would probe the voters only much later.
            let lighthouses = self.coordination.lighthouses_to_confirm(membership, id);
            self.probe_all(membership, now, lighthouses, ProbeKind::Confirm);
        }
    }

    #[expect(clippy::wildcard_enum_match_arm, reason = "the other kinds belong to other layers")]
    fn on_message(&mut self, membership: &mut Membership, now: Time, incoming: ForeignMessage<'_>) {
        let ForeignMessage { from, sender, message, payload, .. } = incoming;
        let ctx = &mut membership.ctx;
        match *message {
            Message::Direct { sequence, to, .. } => {
                match self.messaging.unicast.on_message(
                    ctx,
                    now,
                    sender,
                    DirectHeader { sequence, to },
                    payload,
                ) {
                    Reaction::Acknowledge => {
                        ctx.send(from, &Message::DirectAck { sequence, from: ctx.short_id() });
                    }
                    Reaction::SendOwnRecord => membership.send_update(self, now, from, SELF),
                    Reaction::Ignore => {}
                }
            }
            Message::DirectAck { sequence, .. } => {
                self.messaging.unicast.on_ack(ctx, now, from, sequence);
            }
            Message::GroupCopy { .. } | Message::GroupCopied { .. } => {
                let work = &mut self.coordination.work;
                self.messaging.on_group_datagram(membership, work, now, &incoming);
            }
            _ => self.coordination.on_message(membership, now, incoming),
        }
    }

    fn on_record(
        &mut self,
        membership: &mut Membership,
        now: Time,
        from: SocketAddr,
        speaker: u32,
        record: Record,
        payload: &[u8],
    ) {
        if let Some(record) = self.messaging.on_record(membership, now, from, speaker, record) {
            self.coordination.on_record(membership, now, &record, payload);
        }
    }

    fn on_keys_changed(&mut self, ctx: &mut Context) {
        self.coordination.follow_keys(ctx);
    }

    fn write_first(
        &mut self,
        membership: &Membership,
        now: Time,
        outgoing: Piggyback<'_>,
        packet: &mut PacketWriter<'_>,
    ) {
        // In a large cluster at rest, beacons and announcements come from the hubs, so PINGs and
        // heartbeats omit them.
        let relies_on_hub = outgoing.is_probe
            && !outgoing.is_response
            && self.coordination.has_hub(membership)
            && membership.is_at_rest(self);
        if !relies_on_hub {
            self.coordination.write_beacons(membership, now, outgoing, packet);
        }
        if outgoing.is_probe {
            self.messaging.broadcasts.write_offers(now, packet);
            if let Some(member) = outgoing.member
                && let Some(tally) =
                    self.messaging.broadcasts.tally_for(&membership.ctx, now, member.short_id)
            {
                packet.push(&tally);
            }
        }
        if !relies_on_hub && self.coordination.announcements().is_some() {
            let is_at_rest = membership.is_at_rest(self);
            self.coordination.write_announcement(membership, now, outgoing, is_at_rest, packet);
        }
    }

    fn write_last(&mut self, far: bool, since: Time, packet: &mut PacketWriter<'_>) {
        self.messaging.broadcasts.queue.write(packet, far, since);
    }

    fn write_farewell(
        &self,
        membership: &Membership,
        origin: u32,
        since: Time,
        packet: &mut PacketWriter<'_>,
    ) {
        self.messaging.list_last_broadcasts(&membership.ctx, origin, since, packet);
    }

    fn backlog(&self) -> Backlog {
        let queue = &self.messaging.broadcasts.queue;
        Backlog {
            near: queue.near_len(),
            far: queue.far_len(),
            total: queue.len(),
            has_announcement: self.coordination.has_announcement(),
        }
    }

    fn clear_backlog(&mut self, far: bool) {
        self.messaging.broadcasts.queue.clear(far);
    }

    fn allows_rest(&self, membership: &Membership) -> bool {
        self.coordination.allows_rest(membership) && !self.messaging.broadcasts.is_repairing()
    }

    fn needs_probe(&mut self, membership: &mut Membership, now: Time) -> bool {
        let is_calm = membership.is_calm() && !self.messaging.broadcasts.is_repairing();
        let (sources, asks_next) = self.coordination.beacon_sources(membership, now, is_calm);
        self.probe_all(membership, now, sources, ProbeKind::Reconnect);
        asks_next
    }

    fn postpones_leave(
        &mut self,
        membership: &mut Membership,
        now: Time,
        id: MemberId,
        previous: NodeStatus,
    ) -> bool {
        self.messaging.postpones_leave(&mut membership.ctx, now, id, previous)
    }

    fn withholds_record(&self, id: MemberId) -> bool {
        self.messaging.is_leave_pending(id)
    }

    fn is_connected(&self, id: MemberId) -> bool {
        self.messaging.groups.is_connected(id)
    }

    fn has_groups(&self) -> bool {
        self.messaging.groups.iter().next().is_some()
    }

    fn may_delay_exit(&self, now: Time) -> bool {
        self.coordination.may_stay_for_holders(now)
    }

    fn delays_exit(&mut self, membership: &mut Membership, now: Time) -> bool {
        self.coordination.delays_exit(&mut membership.ctx, now)
    }

    fn admission(&mut self) -> &mut dyn Admission {
        self.coordination
    }
}
