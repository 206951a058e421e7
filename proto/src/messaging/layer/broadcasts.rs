//! Broadcasts in the engine: the public calls, and what follows elsewhere from a received
//! broadcast.

use std::net::SocketAddr;
use std::time::Duration;

use super::{Messaging, RepairRecords};
use crate::api::error::Result;
use crate::ids::Ticket;
use crate::membership::Membership;
use crate::messaging::broadcast::Fanout;
use crate::time::Time;
use crate::wire::BroadcastRecord;

/// How many times this node transmits a broadcast whose origin is in the datacenter `home`.
fn fanout(membership: &Membership, home: u8) -> Fanout {
    Fanout { near: membership.retransmits(), far: membership.far_retransmits(home) }
}

impl Messaging {
    /// Starts a broadcast and returns its index. `receipt` has the ticket and the timeout of its receipts.
    pub(crate) fn broadcast(
        &mut self,
        membership: &mut Membership,
        now: Time,
        bytes: &[u8],
        receipt: Option<(Ticket, Duration)>,
    ) -> Result<u32> {
        membership.check_may_send()?;
        self.has_sent = true;
        let fanout = fanout(membership, membership.ctx.settings.datacenter);
        self.broadcasts.broadcast(&mut membership.ctx, now, bytes, fanout, receipt)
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
        let fanout = fanout(membership, delivered.datacenter);
        self.broadcasts.forward(&mut membership.ctx, now, record, fanout);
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
        // The responses are longer than the records, so a forged source address must get none.
        let Some(id) = membership.member_at(speaker, from) else { return };
        self.broadcasts.request_missing(&mut membership.ctx, now, from, &offered);
        // Requests either respond to an offer of this node's leave, or belong to an ordinary
        // repair.
        if self.broadcasts.on_handover_response(&mut membership.ctx, now, id, &wanted).is_none() {
            self.broadcasts.send_requested(&mut membership.ctx, from, id, &wanted);
        }
        if let Some(tally) = tally {
            self.broadcasts.on_tally(&mut membership.ctx, now, speaker, from, tally);
        }
    }
}
