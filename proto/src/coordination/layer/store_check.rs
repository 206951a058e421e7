//! Keeps nodes whose arbiter is another store out of the member table.
//!
//! With an arbiter, a node becomes a member only by a table exchange, which begins with the sender's
//! [`StoreStamp`]. A node that states none is admitted: it has voters, or has
//! never reached its store.

use std::net::SocketAddr;

use super::Coordination;
use crate::context::Context;
use crate::coordination::arbiter::Arbiter;
use crate::coordination::arbiter::identity::StoreStamp;
use crate::membership::layers::Admission;
use crate::time::Time;
use crate::timers::CoordinationTimer;
use crate::wire::{Carrier, FrameReader, FrameStep, Message, Packet, Record};

impl Admission for Coordination {
    fn is_required(&self) -> bool {
        self.outside_arbiter().is_some()
    }

    fn is_undecided(&self) -> bool {
        self.outside_arbiter().is_some_and(Arbiter::awaits_first_read)
    }

    fn contact_later(&mut self, address: SocketAddr) {
        self.arbiter.iter_mut().for_each(|arbiter| arbiter.contact_later(address));
    }

    fn credential(&self, now: Time) -> Option<Record> {
        Some(self.outside_arbiter()?.identity.stamp(now)?.record())
    }

    fn admits(
        &mut self,
        ctx: &mut Context,
        now: Time,
        address: SocketAddr,
        mut table: &[u8],
    ) -> Option<bool> {
        let arbiter = self.arbiter.as_mut().filter(|arbiter| arbiter.machine.is_none())?;
        let mut reader = FrameReader::new();
        let Ok(FrameStep::Frame(frame)) = reader.step(&mut table) else { return None };
        let mut packet = Packet::decode(frame, ctx.cluster_tag, Carrier::Stream).ok()?;
        let Some(Ok(Record::Piece(piece))) = packet.records.next() else { return None };
        let (sender, stamp) = (packet.message.sender()?, StoreStamp::decode(&piece)?);
        let has_asked = matches!(packet.message, Message::SyncResponse { .. });
        // After a failover, members have different ids until each has used the store.
        let is_member = ctx.members.by_short_id(sender).is_some();
        let is_admitted =
            is_member || arbiter.identity.admits(now, sender, address, stamp, has_asked);
        // The arbiter asks its store again, because its own id may be the outdated one.
        if !is_admitted {
            ctx.timers.arm(now, CoordinationTimer::Arbiter);
        }
        Some(is_admitted)
    }
}
