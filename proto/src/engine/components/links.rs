//! Link monitoring in the engine: passes answers to probes to the [`LinkMonitor`], and sends the
//! probes that it asks for.
//!
//! [`LinkMonitor`]: crate::membership::links::LinkMonitor

use std::net::SocketAddr;
use std::sync::Arc;

use crate::engine::Engine;
use crate::engine::probe::{Probe, ProbeKind};
use crate::membership::links::LinkFault;
use crate::membership::members::MemberId;
use crate::messaging::groups::{Groups, reach};
use crate::support::paged::PagedMap;
use crate::time::Time;
use crate::wire::Status;

impl Engine {
    pub(crate) fn is_overloaded(&self, now: Time) -> bool {
        self.ctx.is_overloaded(now)
    }

    /// Lets datagrams travel over TCP. The driver must then call [`poll_tunneled`](Self::poll_tunneled) after
    /// [`poll_transmit`](Self::poll_transmit).
    pub(crate) const fn enable_tunnels(&mut self) {
        self.tunnels.is_enabled = true;
    }

    /// Returns the next packet for the tunnel to an address. It is not encrypted yet.
    pub(crate) fn poll_tunneled(&mut self) -> Option<(SocketAddr, Vec<u8>)> {
        self.tunnels.poll_tunneled()
    }

    /// Tries the tunnel to a member that has not responded, unless a missing key explains that. Returns false if
    /// nothing has changed.
    pub(in crate::engine) fn doubt_udp(&mut self, now: Time, address: SocketAddr) -> bool {
        let other_key = self.channel.as_ref().and_then(|channel| channel.other_key(now, address));
        let is_member = self.ctx.members.by_address(address).is_some();
        is_member && other_key.is_none() && self.tunnels.doubt(&self.ctx, now, address)
    }

    /// Returns the members that are ALIVE although the link to them has a fault, each with the worst one.
    pub(crate) fn link_faults(&self) -> Vec<(Arc<str>, LinkFault)> {
        let members = &self.ctx.members;
        let blocked = self.tunnels.blocked().filter_map(|address| members.by_address(address));
        let sender = self.tunnels.blocked_sender.and_then(|address| members.by_address(address));
        let mut faults = PagedMap::from_iter(sender.map(|id| (id, LinkFault::NoInboundUdp)));
        faults.extend(blocked.map(|id| (id, LinkFault::NoUdp)));
        faults.extend(self.groups.unreachable().map(|id| (id, LinkFault::NoTcp)));
        faults.extend(self.links.cut().map(|id| (id, LinkFault::Cut)));
        let named = faults.into_iter().filter_map(|(id, fault)| {
            let member = members.get(id).filter(|member| member.status == Status::Alive)?;
            Some((Arc::clone(&member.identity.name), fault))
        });
        named.collect()
    }

    /// Checks the connections of groups. The link to an unreachable member is examined without waiting for its turn,
    /// which also informs that member.
    pub(in crate::engine) fn group_connect_timer(&mut self, now: Time) {
        self.with_groups(now, Groups::connect_timer);
        for id in self.groups.unreachable() {
            self.links.watch(&mut self.ctx, now, id);
        }
    }

    /// Whether a datagram of the member `id` came without a relay. A member may send from several
    /// addresses, but not from the address of another member.
    pub(in crate::engine) fn is_direct(&self, id: MemberId, from: SocketAddr) -> bool {
        self.ctx.members.by_address(from).is_none_or(|other| other == id)
    }

    /// Handles the path that an answer to one of this node's own probes took.
    pub(in crate::engine) fn note_path(
        &mut self,
        now: Time,
        id: MemberId,
        probe: &Probe,
        from: SocketAddr,
    ) {
        if self.is_direct(id, from) {
            self.links.on_direct_answer(&mut self.ctx, now, id);
        } else if matches!(probe.kind, ProbeKind::Periodic | ProbeKind::CrossDatacenter) {
            self.links.watch(&mut self.ctx, now, id);
        } else if probe.kind == ProbeKind::Link
            && self.links.on_relayed_answer(&mut self.ctx, now, id)
            && !self.is_reached_by_tcp(now, id)
        {
            self.with_groups(now, |groups, env| groups.on_broken_link(env, id));
        }
    }

    /// Whether the messages of groups pass although datagrams do not, as with a version without tunnels.
    fn is_reached_by_tcp(&self, now: Time, id: MemberId) -> bool {
        let member = self.ctx.members.get(id).filter(|_| self.is_connected_without_tunnel(id));
        member.is_some_and(|member| self.departures.has_recent_exchange(now, member.short_id))
    }

    fn is_connected_without_tunnel(&self, id: MemberId) -> bool {
        !self.ctx.roles_of(id).has_revision_3 && self.groups.is_connected(id)
    }

    pub(in crate::engine) fn link_timer(&mut self, now: Time, id: MemberId) {
        let (was_broken, was_failing) = (self.links.is_broken(id), self.links.is_failing(id));
        if self.links.on_timer(&mut self.ctx, now, id, self.leaving.is_some()) {
            self.probe(now, id, ProbeKind::Link);
            // An idle connection does not show whether TCP still works.
            if was_broken
                && self.is_connected_without_tunnel(id)
                && self.links.begins_series(id)
                && let Some(address) = self.ctx.members.get(id).map(|member| member.address())
            {
                self.request_table(now, address);
            }
        } else if was_failing {
            self.with_groups(now, reach::on_exit_behind_broken_link);
        }
    }

    /// A round without any answer says nothing about the link, but a late answer still can.
    pub(in crate::engine) fn link_unanswered(&mut self, sequence: u32, probe: &Probe) {
        if let Some(target) = probe.target {
            self.keep_late(sequence, target, probe);
        }
    }
}
