//! A member whose link to the primary is broken reaches it through another member.
//!
//! The member chooses the route, and the primary responds on the one that it used last. A change of the route can
//! reorder packets, which a session detects as a gap.

use super::bytes::{Body, FramePart};
use super::io::{MapIo, TICK, is_healthy};
use super::map::OpenMap;
use super::packet::MapPacket;
use super::succession::PRIMARY_TIMEOUT;
use crate::wire::DecodeError;
use crate::wire::fields::Sink;

impl OpenMap {
    /// Forwards a packet, or updates the route to its origin and handles it.
    pub(super) fn route_packet(
        &mut self,
        io: &mut MapIo<'_>,
        sender: u32,
        packet: MapPacket<FramePart>,
    ) -> Result<(), DecodeError> {
        let (from, packet) = match packet {
            MapPacket::Relayed(route, packet) if route.to != io.ctx.short_id() => {
                let mut body = Body::default();
                body.put(&packet);
                let frame = MapPacket::Relayed(route, body).encode(io.map.0, None);
                io.out.packets.push_back((route.to, frame));
                return Ok(());
            }
            MapPacket::Relayed(route, packet) => (route.from, MapPacket::decode(&packet)?.1),
            MapPacket::Status { .. }
            | MapPacket::ToPrimary(..)
            | MapPacket::FromPrimary(..)
            | MapPacket::UnknownSession(_) => (sender, packet),
        };
        // A direct packet ends a relayed route. The primary responds on the route of the last
        // report.
        let is_report = matches!(packet, MapPacket::ToPrimary(..));
        if from == sender && (is_report || self.register.record.primary() == Some(from)) {
            io.out.relays.remove(&(io.map, from));
        } else if is_report && is_healthy(io.ctx, from) {
            io.out.relays.insert((io.map, from), sender);
        }
        self.on_map_packet(io, from, packet)
    }

    /// Returns whether this node has a direct, working session with another member as the primary.
    pub(super) fn can_relay(&self, io: &MapIo<'_>) -> bool {
        let is_direct = |primary| !io.out.relays.contains_key(&(io.map, primary));
        !self.is_primary()
            && self.session.is_confirmed()
            && io.now < self.session.silent_since + 2 * TICK
            && self.register.record.primary().is_some_and(is_direct)
    }

    /// Drops the routes that have failed, and asks the backups whether they reach a silent primary.
    pub(super) fn review_routes(&mut self, io: &mut MapIo<'_>) {
        io.out
            .relays
            .retain(|(_, to), relay| is_healthy(io.ctx, *to) && is_healthy(io.ctx, *relay));
        if let Some(primary) = self.silent_primary(io).filter(|_| io.now >= self.next_route_search)
        {
            self.next_route_search = io.now + PRIMARY_TIMEOUT;
            io.out.relays.remove(&(io.map, primary));
            let (record, me) = (&self.register.record, io.ctx.short_id());
            for backup in record.backups().filter(|id| *id != me) {
                self.peers.send_status(io, backup, record, true);
            }
        }
    }

    /// Routes the packets for a silent primary through `relay`, unless they already have a relay.
    pub(super) fn on_relay_offer(&mut self, io: &mut MapIo<'_>, relay: u32) {
        if let Some(primary) = self.silent_primary(io) {
            self.next_route_search = io.now + PRIMARY_TIMEOUT;
            io.out.relays.get_or_insert_with((io.map, primary), || relay);
            self.session.probe_primary();
        }
    }

    /// Returns the primary if it is a healthy member but silent, which suggests a broken link.
    fn silent_primary(&self, io: &MapIo<'_>) -> Option<u32> {
        let primary = self.register.record.primary().filter(|id| is_healthy(io.ctx, *id));
        primary.filter(|_| io.now >= self.session.silent_since + PRIMARY_TIMEOUT)
    }
}
