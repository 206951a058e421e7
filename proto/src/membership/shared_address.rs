//! Several members with the same address. If a new process responds there, the earlier one has
//! ended. A TCP probe cannot show this, because the new process accepts the connection.

use std::net::SocketAddr;
use std::time::Duration;

use super::Membership;
use super::layers::Layers;
use super::members::{Member, MemberId, SELF};
use super::probe::Probe;
use crate::api::validity::Hint;
use crate::time::Time;
use crate::timers::MembershipTimer;
use crate::wire::Evidence;

/// Time for which datagrams of a process can arrive after it has ended.
const IN_FLIGHT: Duration = Duration::from_secs(2);
/// Maximum number of healthy members at one address that are probed. More of them are an error in
/// the records.
const MAX_MEMBERS_AT_ADDRESS: usize = 4;

impl Membership {
    /// Handles a member that appears at an address. If other healthy members have the same address,
    /// a few nodes probe all of them concurrently, because only one process can respond.
    pub(super) fn probe_shared_address(
        &mut self,
        layers: &mut impl Layers,
        now: Time,
        address: SocketAddr,
    ) {
        let is_healthy = |id: &MemberId| self.ctx.members.get(*id).is_some_and(Member::is_healthy);
        let members = self.ctx.members.at_address(&address).filter(is_healthy);
        let members: Vec<_> = members.take(MAX_MEMBERS_AT_ADDRESS + 1).collect();
        if !(2..=MAX_MEMBERS_AT_ADDRESS).contains(&members.len()) {
            return;
        }
        if let Some(channel) = &mut self.channel {
            channel.on_new_process(address); // the session may be that of the process before
        }
        for id in members.into_iter().filter(|id| *id != SELF) {
            self.plan_confirmation(layers, now, id);
        }
    }

    /// Handles a datagram that `sender` has sent from an address at which other members are being
    /// probed. Their probes fail as GONE if `sender` has replaced them. Otherwise both run, and
    /// this node warns.
    pub(super) fn on_answer_from_shared_address(
        &mut self,
        layers: &mut impl Layers,
        now: Time,
        from: SocketAddr,
        sender: u32,
    ) {
        let is_for_other_instance = |probe: &Probe| {
            probe.address == from && probe.short_id != sender && probe.kind.can_raise_suspicion()
        };
        if !self.probing.waiting.values().any(is_for_other_instance) {
            return;
        }
        // A sender that advertises another address proves nothing about the members at this one.
        let responder = self.ctx.members.by_short_id(sender);
        let Some(responder) = responder
            .filter(|id| self.ctx.members.get(*id).is_some_and(|member| member.is_at(from)))
        else {
            return;
        };
        let probed = self.probing.waiting.values().filter(|probe| is_for_other_instance(probe));
        let gone: Vec<_> = probed
            .filter_map(|probe| probe.target)
            .filter(|id| self.is_replaced_by(*id, responder))
            .collect();
        let is_gone = |probe: &Probe| {
            is_for_other_instance(probe) && probe.target.is_some_and(|id| gone.contains(&id))
        };
        for (sequence, mut probe) in self.probing.waiting.take_out(is_gone) {
            self.ctx.timers.disarm(MembershipTimer::ProbeTimeout(sequence));
            (probe.evidence, probe.hint) = (Evidence::Gone, Hint::Gone);
            self.end_probe(layers, now, sequence, &probe);
        }
        let shared = self.probing.waiting.values().find(|probe| is_for_other_instance(probe));
        if let Some(other) = shared.and_then(|probe| probe.target) {
            self.warn_of_shared_address(now, other, responder);
        }
    }

    /// Returns whether the process `responder`, which has the address of `id`, shows that `id` has
    /// exited. Two running hosts behind address translation can advertise one address; then `id`
    /// still sends after `responder` has appeared.
    fn is_replaced_by(&self, id: MemberId, responder: MemberId) -> bool {
        let (Some(member), Some(successor)) =
            (self.ctx.members.get(id), self.ctx.members.get(responder))
        else {
            return false;
        };
        // At this node's own address, a member that has never sent to it is a predecessor.
        if responder == SELF {
            return !member.spoke;
        }
        member.healthy_since <= successor.healthy_since
            && member.heard <= successor.healthy_since + IN_FLIGHT
    }

    /// Warns that two running processes advertise one address, so that other members reach only one
    /// of them.
    fn warn_of_shared_address(&mut self, now: Time, one: MemberId, other: MemberId) {
        if let (Some(one), Some(other)) = (self.ctx.members.get(one), self.ctx.members.get(other))
            && self.shared_address_warning.take(now)
        {
            let text = format!(
                "{} and {} both run and advertise the address {}, so others reach only one of \
                 them: set advertise_address on each to an address that is its own",
                one.identity.name,
                other.identity.name,
                one.address()
            );
            self.ctx.warn(text);
        }
    }
}
