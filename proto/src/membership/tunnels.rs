//! Decides which datagrams travel through a tunnel: a TCP connection that carries them where UDP does not pass.
//!
//! While UDP to an address is in doubt, each datagram takes both paths. A check sends one PING on each path. The
//! sequence number of an ACK shows which PING has arrived, however the ACK returns, so each node decides about its own
//! direction. One PING that arrives by UDP ends the doubt.
//!
//! UDP to an address is in doubt after any of these:
//!
//! - A PING gets no direct response, although the member accepts a TCP probe, sends its table or
//!   responds to relays.
//! - A datagram arrives through a tunnel from that address.
//! - Another address needs a tunnel, and no UDP has arrived from any other host for
//!   [`UDP_SILENCE`].
//!
//! With `udp = false`, there are only tunnels, and no checks.

use std::collections::VecDeque;
use std::net::SocketAddr;
use std::time::Duration;

use super::members::SELF;
use crate::context::Context;
use crate::output::Transmit;
use crate::support::sorted::SortedMap;
use crate::support::token_bucket::WarningLimit;
use crate::time::Time;
use crate::wire::{HEADER_BYTES, Message, PacketWriter, kind};

/// Number of checks that only the tunnel passes until UDP counts as blocked.
const BLOCKED_AFTER: u32 = 6;
/// Minimum interval between two checks.
const INTERVAL: Duration = Duration::from_millis(400);
/// Interval between two checks once UDP counts as blocked.
const STEADY_INTERVAL: Duration = Duration::from_secs(5);
/// Time for which an address stays in doubt although the tunnel passes no check either.
const TRIAL_PERIOD: Duration = Duration::from_secs(5);
/// Time after a successful UDP check in which packets from the peer's tunnel raise no new doubt.
const TRUST_PERIOD: Duration = Duration::from_secs(1);
/// Time without UDP from other hosts after which a node that needs one tunnel doubts all addresses.
const UDP_SILENCE: Duration = Duration::from_secs(2);

/// An address that UDP may not reach.
struct DoubtedAddress {
    /// When the doubt began.
    since: Time,
    next_check: Time,
    /// Sequence numbers of the PINGs. They stay the same, so that late ACKs count.
    udp_sequence: u32,
    tunnel_sequence: u32,
    /// Whether the last check waits for its ACK. A process that was paused responds to many checks together.
    is_checking: bool,
    /// Number of checks that the tunnel has passed.
    tunnel_acks: u32,
    /// Whether this node has sent more than ACKs since the last check. An unused tunnel can close.
    is_used: bool,
}

impl DoubtedAddress {
    const fn is_blocked(&self) -> bool {
        self.tunnel_acks >= BLOCKED_AFTER
    }
}

/// The paths of this node's datagrams. It tracks at most `max_members` addresses.
#[derive(Default)]
pub(crate) struct Tunnels {
    /// The setting `udp = false`.
    pub(crate) is_udp_off: bool,
    doubts: SortedMap<SocketAddr, DoubtedAddress>,
    /// Addresses that UDP has just reached, with the end of [`TRUST_PERIOD`].
    trusted: SortedMap<SocketAddr, Time>,
    /// When UDP last arrived from another host.
    udp_received: Option<Time>,
    /// When the first packet of another host came through a tunnel after that.
    tunneled_since: Option<Time>,
    /// The sender of the last such packet, once they have come for [`UDP_SILENCE`].
    pub(crate) blocked_sender: Option<SocketAddr>,
    /// The time of the last tick, if UDP seems to reach no other host.
    doubts_all: Option<Time>,
    /// Counts down, away from the sequence numbers of probes.
    sequence: u32,
    warning: WarningLimit,
    /// The PINGs of checks that must take UDP alone.
    udp_checks: VecDeque<(SocketAddr, Vec<u8>)>,
    /// Packets for the tunnels. The driver encrypts them.
    tunneled: VecDeque<(SocketAddr, Vec<u8>)>,
}

impl Tunnels {
    pub(super) fn new(uses_udp: bool) -> Self {
        Self { is_udp_off: !uses_udp, ..Self::default() }
    }

    pub(crate) fn len(&self) -> usize {
        self.doubts.len() + self.trusted.len()
    }

    /// Returns the addresses that only the tunnel reaches.
    pub(crate) fn blocked(&self) -> impl Iterator<Item = SocketAddr> {
        self.doubts.iter().filter(|(_, doubt)| doubt.is_blocked()).map(|(address, _)| *address)
    }

    pub(crate) fn has_output(&self) -> bool {
        !self.udp_checks.is_empty() || !self.tunneled.is_empty()
    }

    pub(crate) fn clear_output(&mut self) {
        self.udp_checks.clear();
        self.tunneled.clear();
    }

    /// Returns the engine's next output that is not for a tunnel.
    #[inline]
    pub(crate) fn pop_transmit(&mut self, ctx: &mut Context) -> Option<Transmit> {
        while let Some(transmit) = ctx.pop_transmit() {
            let Transmit::Datagram { to, bytes } = &transmit else { return Some(transmit) };
            if self.route(ctx, *to, bytes) {
                return Some(transmit);
            }
        }
        self.udp_checks.pop_front().map(|(to, bytes)| Transmit::Datagram { to, bytes })
    }

    pub(crate) fn poll_tunneled(&mut self) -> Option<(SocketAddr, Vec<u8>)> {
        self.tunneled.pop_front()
    }

    /// Begins to use the tunnel to an address as well. Returns false if nothing has changed.
    pub(crate) fn doubt(&mut self, ctx: &Context, now: Time, address: SocketAddr) -> bool {
        let is_full = self.len() >= ctx.settings.max_members as usize;
        // A node probes its own address to find out whether a predecessor still runs.
        let has_sequence = ctx.members.address_of(SELF) == Some(address);
        if self.is_udp_off || is_full || has_sequence || self.doubts.contains_key(&address) {
            return false;
        }
        self.sequence = self.sequence.wrapping_sub(2);
        let doubt = DoubtedAddress {
            since: now,
            next_check: now,
            udp_sequence: self.sequence,
            tunnel_sequence: self.sequence + 1,
            is_checking: false,
            tunnel_acks: 0,
            is_used: false,
        };
        self.doubts.insert(address, doubt);
        true
    }

    /// Queues a copy of a packet for the tunnel if UDP to its address is in doubt or off. Returns whether the packet
    /// must also be sent by UDP.
    fn route(&mut self, ctx: &Context, to: SocketAddr, packet: &[u8]) -> bool {
        if let Some(now) = self.doubts_all.filter(|_| is_remote(ctx, to)) {
            self.doubt_unless_trusted(ctx, now, to);
        }
        let doubt = self.doubts.get_mut(&to);
        if self.is_udp_off || doubt.is_some() {
            self.tunneled.push_back((to, packet.to_vec()));
        }
        if let Some(doubt) = doubt {
            // ACKs do not count, because the checks of two idle nodes would keep each other going.
            doubt.is_used |= packet.get(HEADER_BYTES) != Some(&kind::ACK);
        }
        !self.is_udp_off
    }

    /// Doubts an address without a failed PING of this node, unless UDP has just reached it.
    fn doubt_unless_trusted(&mut self, ctx: &Context, now: Time, address: SocketAddr) {
        if !self.trusted.contains_key(&address) {
            self.doubt(ctx, now, address);
        }
    }

    /// Notes a packet that has arrived through a tunnel. The checks cover only the other direction.
    pub(crate) fn on_tunneled(&mut self, ctx: &Context, now: Time, from: SocketAddr) {
        self.doubt_unless_trusted(ctx, now, from); // the response probably needs the tunnel too
        if !self.is_udp_off && is_remote(ctx, from) {
            let since = *self.tunneled_since.get_or_insert(now);
            self.blocked_sender = (now >= since + UDP_SILENCE).then_some(from);
        }
    }

    /// Notes a packet that has arrived by UDP.
    pub(crate) fn on_udp(&mut self, ctx: &Context, now: Time, from: SocketAddr) {
        if is_remote(ctx, from) {
            (self.udp_received, self.doubts_all) = (Some(now), None);
            (self.tunneled_since, self.blocked_sender) = (None, None);
        }
    }

    /// Handles an ACK that belongs to no probe. If it responds to a UDP check, the doubt ends. If it responds to a
    /// check of the tunnel, that counts towards [`BLOCKED_AFTER`].
    pub(crate) fn on_ack(&mut self, ctx: &mut Context, now: Time, sequence: u32) {
        let has_sequence = |doubt: &DoubtedAddress| {
            [doubt.udp_sequence, doubt.tunnel_sequence].contains(&sequence)
        };
        let Some((&address, doubt)) = self.doubts.iter_mut().find(|(_, doubt)| has_sequence(doubt))
        else {
            return;
        };
        if sequence == doubt.udp_sequence {
            if doubt.is_blocked() {
                ctx.info(format!("UDP reaches {address} again"));
            }
            self.doubts.remove(&address);
            self.trusted.insert(address, now + TRUST_PERIOD);
        } else if std::mem::take(&mut doubt.is_checking) && !doubt.is_blocked() {
            doubt.tunnel_acks += 1;
            if doubt.is_blocked() && self.warning.take(now) {
                let text = format!(
                    "UDP does not reach {address}, so this node uses TCP instead. Open the port for UDP in both \
                     directions, or set udp = false on all nodes"
                );
                ctx.warn(text);
            }
        }
    }

    /// Sends the checks that are due. Call it in each probe interval.
    pub(crate) fn tick(&mut self, ctx: &Context, now: Time) {
        self.trusted.retain(|_, until| now < *until);
        self.doubts.retain(|address, doubt| {
            let is_needed = doubt.tunnel_acks > 0 && ctx.members.by_address(*address).is_some();
            let is_on_trial = doubt.next_check < doubt.since + TRIAL_PERIOD && !doubt.is_blocked();
            is_needed || is_on_trial
        });
        let is_silent = self.udp_received.is_none_or(|at| at + UDP_SILENCE <= now);
        let has_tunnel = self.doubts.values().any(|doubt| doubt.tunnel_acks > 0);
        self.doubts_all = (is_silent && has_tunnel).then_some(now);
        for (address, doubt) in self.doubts.iter_mut() {
            let is_steady = doubt.is_blocked() || doubt.next_check >= doubt.since + TRIAL_PERIOD;
            // An unused tunnel gets no checks, so that it can close.
            if now < doubt.next_check || (is_steady && !doubt.is_used) {
                continue;
            }
            doubt.next_check = now + if is_steady { STEADY_INTERVAL } else { INTERVAL };
            (doubt.is_checking, doubt.is_used) = (true, false);
            self.udp_checks.push_back((*address, ping(ctx, doubt.udp_sequence)));
            // Once UDP counts as blocked, only its return is of interest.
            if !doubt.is_blocked() {
                self.tunneled.push_back((*address, ping(ctx, doubt.tunnel_sequence)));
            }
        }
    }
}

/// Returns whether an address has another IP address than this node.
fn is_remote(ctx: &Context, address: SocketAddr) -> bool {
    ctx.members.address_of(SELF).is_some_and(|own| own.ip() != address.ip())
}

/// Encodes the PING of a check. Any instance at the address may respond.
fn ping(ctx: &Context, sequence: u32) -> Vec<u8> {
    let message = Message::Ping { sequence, from: ctx.short_id(), to: 0 };
    let mut packet = Vec::new();
    PacketWriter::new(
        &mut packet,
        ctx.cluster_tag,
        &message,
        ctx.settings.max_datagram_bytes as usize,
    );
    packet
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_own_address_is_never_in_doubt() {
        let ctx = Context::for_test(&["peer"]);
        let mut tunnels = Tunnels::default();
        for (id, member) in ctx.members.iter() {
            assert_eq!(tunnels.doubt(&ctx, Time::ZERO, member.address()), id != SELF);
        }
    }
}
