//! Link monitoring in the engine: passes answers to probes to the [`LinkMonitor`], and sends the
//! probes that it asks for.
//!
//! [`LinkMonitor`]: crate::membership::links::LinkMonitor

use std::net::SocketAddr;

use super::Membership;
use super::layers::{Layers, MembershipEvent};
use super::members::MemberId;
use super::probe::{Probe, ProbeKind};
use crate::time::Time;

impl Membership {
    /// Tries the tunnel to a member that has not responded, unless a missing key explains that. Returns false if
    /// nothing has changed.
    pub(super) fn doubt_udp(&mut self, now: Time, address: SocketAddr) -> bool {
        let other_key = self.channel.as_ref().and_then(|channel| channel.other_key(now, address));
        let is_member = self.ctx.members.by_address(address).is_some();
        is_member && other_key.is_none() && self.tunnels.doubt(&self.ctx, now, address)
    }

    /// Whether a datagram of the member `id` came without a relay. A member may send from several
    /// addresses, but not from the address of another member.
    pub(super) fn is_direct(&self, id: MemberId, from: SocketAddr) -> bool {
        self.ctx.members.by_address(from).is_none_or(|other| other == id)
    }

    /// Passes a response to the link monitor. A relayed response to a routine probe starts the
    /// monitoring, and one to a probe of the link counts as a failed round.
    pub(super) fn note_path(
        &mut self,
        layers: &mut impl Layers,
        now: Time,
        id: MemberId,
        probe: &Probe,
        from: SocketAddr,
    ) {
        if self.is_direct(id, from) {
            self.links.on_direct_answer(&mut self.ctx, now, id);
        } else if probe.kind.is_routine() {
            self.links.watch(&mut self.ctx, now, id);
        } else if probe.kind == ProbeKind::Link
            && self.links.on_relayed_answer(&mut self.ctx, now, id)
            && !self.is_reached_by_tcp(layers, now, id)
        {
            layers.on_event(self, now, MembershipEvent::LinkBroken(id));
        }
    }

    /// Whether the messages of groups pass although datagrams do not, as with a version without tunnels.
    fn is_reached_by_tcp(&self, layers: &impl Layers, now: Time, id: MemberId) -> bool {
        self.ctx.members.get(id).is_some_and(|member| {
            self.is_connected_without_tunnel(layers, id)
                && self.departures.has_recent_exchange(now, member.short_id)
        })
    }

    /// Returns whether a group connection is open to a member before version 0.3.0, which has no
    /// tunnels.
    fn is_connected_without_tunnel(&self, layers: &impl Layers, id: MemberId) -> bool {
        !self.ctx.roles_of(id).has_revision_3 && layers.is_connected(id)
    }

    /// Starts the next round of a monitored link, or reports that the member behind a failing link
    /// is gone.
    pub(super) fn link_timer(&mut self, layers: &mut impl Layers, now: Time, id: MemberId) {
        let (was_broken, was_failing) = (self.links.is_broken(id), self.links.is_failing(id));
        if self.links.on_timer(&mut self.ctx, now, id, self.leaving.is_some()) {
            self.probe(layers, now, id, ProbeKind::Link);
            // An idle connection does not show whether TCP still works.
            if was_broken
                && self.is_connected_without_tunnel(layers, id)
                && self.links.begins_series(id)
                && let Some(address) = self.ctx.members.address_of(id)
            {
                self.request_table(layers.admission(), now, address);
            }
        } else if was_failing {
            layers.on_event(self, now, MembershipEvent::ExitBehindBrokenLink);
        }
    }
}
