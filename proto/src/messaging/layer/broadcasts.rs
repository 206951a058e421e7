//! Broadcasts in the engine: the public calls, and what follows elsewhere from a received
//! broadcast.

use std::net::SocketAddr;
use std::time::Duration;

use super::{Messaging, RepairRecords};
use crate::api::error::Result;
use crate::context::Context;
use crate::ids::Ticket;
use crate::membership::Membership;
use crate::messaging::broadcast::{Fanout, Started};
use crate::time::Time;
use crate::wire::BroadcastRecord;

impl Messaging {
    /// Starts a broadcast as `broadcast` does.
    pub(crate) fn broadcast_with_receipt(
        &mut self,
        membership: &mut Membership,
        now: Time,
        bytes: &[u8],
        ticket: u64,
        timeout: Duration,
    ) -> Result<u32> {
        self.has_sent = true;
        let fanout = self.fanout(membership, membership.ctx.settings.datacenter);
        let started = self.broadcasts.broadcast_with_receipt(
            &mut membership.ctx,
            now,
            bytes,
            fanout,
            Ticket(ticket),
            timeout,
        )?;
        Ok(self.on_started(&mut membership.ctx, now, &started))
    }

    pub(crate) fn on_started(&mut self, ctx: &mut Context, now: Time, started: &Started) -> u32 {
        if started.gossip_soon {
            ctx.schedule_gossip(now);
        }
        started.index
    }

    /// Delivers a received broadcast and forwards it, unless it is a duplicate.
    pub(super) fn receive_broadcast(
        &mut self,
        membership: &mut Membership,
        now: Time,
        from: SocketAddr,
        record: BroadcastRecord,
    ) {
        let delivered = self.broadcasts.receive(&mut membership.ctx, now, from, &record);
        let Some(delivered) = delivered else { return };
        if let Some(id) = delivered.origin {
            self.on_last_broadcast(&mut membership.ctx, now, id);
        }
        let fanout = self.fanout(membership, delivered.datacenter);
        if self.broadcasts.forward(&mut membership.ctx, now, record, fanout) {
            membership.ctx.schedule_gossip(now);
        }
    }

    /// How many times this node transmits a broadcast whose origin is in the datacenter `home`.
    pub(crate) fn fanout(&self, membership: &Membership, home: u8) -> Fanout {
        Fanout { near: membership.retransmits(), far: membership.far_retransmits(home) }
    }

    /// Responds to the records about repairs that a datagram had.
    pub(super) fn on_repair_records(
        &mut self,
        membership: &mut Membership,
        now: Time,
        from: SocketAddr,
        speaker: u32,
    ) {
        if self.repair.offered.is_empty()
            && self.repair.wanted.is_empty()
            && self.repair.tally.is_none()
        {
            return;
        }
        let RepairRecords { offered, wanted, tally } = std::mem::take(&mut self.repair);
        let Some(id) = membership.member_at(speaker, from) else { return };
        self.broadcasts.request_missing(&mut membership.ctx, now, from, &offered);
        if self.broadcasts.on_handover_response(&mut membership.ctx, now, id, &wanted).is_none() {
            self.broadcasts.send_requested(&mut membership.ctx, from, id, &wanted);
        }
        if let Some(tally) = tally {
            self.broadcasts.on_tally(&mut membership.ctx, now, speaker, from, tally);
        }
    }
}
