//! Watch connections: an idle TCP connection to the next member on the ring, which the kernel closes
//! when the process at either end dies (compare Leners et al., *Falcon*, SOSP 2011).
//!
//! The end of a connection is no evidence, because proxies and firewalls close connections too. It
//! only starts a probe. A node has at most one outgoing and one incoming connection, so both of its
//! neighbours watch it.
//!
//! A node connects only after the member has agreed in an ACK. It accepts a connection from the
//! nearest member before it on the ring. After a lost connection it sends two PINGs with a short
//! timeout, and then starts the TCP probe.

use std::collections::VecDeque;
use std::net::SocketAddr;
use std::time::Duration;

use super::Membership;
use super::layers::Layers;
use super::members::{Member, MemberId, SELF};
use super::probe::{Probe, ProbeKind};
use super::sync::first_message;
use crate::output::{WatchAction, WatchEnd};
use crate::time::Time;
use crate::timers::MembershipTimer;
use crate::wire::report::to_stream;
use crate::wire::{Message, Status};

/// Time for which a member must be the next one before this node connects to it, because the ring
/// changes quickly while many nodes start. Also the first interval between two connections.
const FIRST_BACKOFF: Duration = Duration::from_secs(1);
/// The interval between two connections to one member doubles up to this time. It starts again after
/// a connection that has lasted this long.
const MAX_BACKOFF: Duration = Duration::from_secs(64);
/// Time that each of two PINGs has for its response before the TCP probe starts, in addition to the
/// mean ping time. A firewall that has reset the connection may refuse that probe too.
const PING_MARGIN: Duration = Duration::from_millis(10);

/// An instance of a member at one address.
#[derive(Clone, Copy, Debug)]
struct WatchedInstance {
    id: MemberId,
    short_id: u32,
    address: SocketAddr,
}

/// The member to which this node connects.
#[derive(Clone, Copy, Debug)]
struct Outgoing {
    peer: WatchedInstance,
    /// Id of the connection, if there is one.
    token: Option<u64>,
    /// Start of the last connection, or the time at which the member became the next one.
    since: Time,
    /// Time from `since` until the next connection.
    backoff: Duration,
}

/// State of the watch connections.
#[derive(Default)]
pub(super) struct WatchConnections {
    /// Whether this node leaves, and has no further connections.
    has_ended: bool,
    outgoing: Option<Outgoing>,
    /// The member that has connected to this node, and the id of its connection.
    incoming: Option<(WatchedInstance, u64)>,
    actions: VecDeque<WatchAction>,
    /// Whether the packet that is being handled has a WATCH record.
    pub(super) has_record: bool,
}

impl WatchConnections {
    pub(super) fn has_actions(&self) -> bool {
        !self.actions.is_empty()
    }

    fn close_outgoing(&mut self) {
        let token = self.outgoing.take().and_then(|outgoing| outgoing.token);
        self.actions.extend(token.map(|token| WatchAction::Close { token }));
    }

    fn close_incoming(&mut self) {
        self.actions.extend(self.incoming.take().map(|(_, token)| WatchAction::Close { token }));
    }

    /// Closes both connections and has no further ones, because this node leaves. Its neighbours
    /// then do not suspect it before they receive its LEFT.
    pub(super) fn end(&mut self) {
        self.has_ended = true;
        self.close_outgoing();
        self.close_incoming();
    }
}

impl Membership {
    /// Returns the next output for the watch connections.
    pub(crate) fn poll_watch(&mut self) -> Option<WatchAction> {
        self.watch_connections.actions.pop_front()
    }

    /// Returns the id of an incoming watch connection, or `None` if the driver must close it as for
    /// `WatchAction::Close`.
    pub(crate) fn accept_watch(&mut self, request: &[u8]) -> Option<u64> {
        let Message::WatchOpen { from, to } = first_message(request, self.ctx.cluster_tag)? else {
            return None;
        };
        let id = self.ctx.members.by_short_id(from).filter(|_| to == self.ctx.short_id())?;
        let peer = self.acceptable_watcher(id)?;
        let token = self.ctx.next_token();
        self.watch_connections.close_incoming();
        self.watch_connections.incoming = Some((peer, token));
        Some(token)
    }

    /// Handles the end of a watch connection.
    pub(crate) fn handle_watch_end(
        &mut self,
        layers: &mut impl Layers,
        now: Time,
        token: u64,
        end: WatchEnd,
    ) {
        let WatchConnections { outgoing, incoming, .. } = &mut self.watch_connections;
        let mut peer = incoming.take_if(|(_, own)| *own == token).map(|(peer, _)| peer);
        if let Some(outgoing) = outgoing.as_mut().filter(|outgoing| outgoing.token == Some(token)) {
            (outgoing.token, peer) = (None, Some(outgoing.peer));
            if now.since(outgoing.since) >= MAX_BACKOFF {
                outgoing.backoff = FIRST_BACKOFF;
            }
        }
        // A connection that was declined or never opened suggests no exit.
        if let Some(peer) = peer.filter(|peer| end == WatchEnd::Lost && self.is_current(peer)) {
            self.probe_after_loss(layers, now, peer);
        }
    }

    /// Probes a member whose connection was lost, with an early retransmission and TCP probe. A
    /// probe that is already in progress gets these too.
    fn probe_after_loss(&mut self, layers: &mut impl Layers, now: Time, peer: WatchedInstance) {
        self.exit_marks.recheck(peer.id);
        self.exit_marks.watched = Some(peer.id);
        self.probe(layers, now, peer.id, ProbeKind::Periodic);
        let is_for_peer =
            |probe: &Probe| probe.kind == ProbeKind::Periodic && probe.short_id == peer.short_id;
        for sequence in self.probing.waiting.keys_of(is_for_peer) {
            self.ctx
                .timers
                .arm(now + self.early_step(peer.id), MembershipTimer::EarlyPing(sequence));
        }
    }

    /// Returns the time that each PING after a lost connection has for its response.
    fn early_step(&self, id: MemberId) -> Duration {
        PING_MARGIN + self.ctx.members.mean_ping(id)
    }

    /// Repeats the PING after a lost connection, unless it was answered.
    pub(super) fn early_ping_timer(&mut self, layers: &mut impl Layers, now: Time, sequence: u32) {
        let Some(probe) = self.probing.waiting.get(sequence).copied() else { return };
        let Some(id) = probe.target else { return };
        self.exit_marks.recheck(id); // the kernel closes the sockets of a process one by one
        self.send_ping(layers, now, sequence, &probe);
        self.ctx.timers.arm(now + self.early_step(id), MembershipTimer::EarlyTcpProbe(sequence));
    }

    /// Starts the TCP probe after a lost connection, unless a PING was answered.
    pub(super) fn early_tcp_probe_timer(&mut self, sequence: u32) {
        if let Some(probe) = self.probing.waiting.get(sequence).copied() {
            self.start_tcp_probe(sequence, &probe);
        }
    }

    /// Closes the connections to members that are gone or no longer next on the ring. A suspected
    /// member keeps its connection, so that packet loss does not cause new ones.
    pub(super) fn update_watch_connections(&mut self, now: Time) {
        let WatchConnections { has_ended, outgoing, incoming, .. } = self.watch_connections;
        if has_ended {
            return;
        }
        if incoming.is_some_and(|(peer, _)| !self.is_current(&peer)) {
            self.watch_connections.close_incoming();
        }
        let next = self.probing.successor.and_then(|(_, id)| self.peer(id?));
        let is_nearest = |peer: &WatchedInstance| {
            next.is_none_or(|next| self.distance(SELF, next.id) >= self.distance(SELF, peer.id))
        };
        if !outgoing
            .is_some_and(|outgoing| self.is_current(&outgoing.peer) && is_nearest(&outgoing.peer))
        {
            self.watch_connections.close_outgoing();
            self.watch_connections.outgoing =
                next.map(|peer| Outgoing { peer, token: None, since: now, backoff: FIRST_BACKOFF });
        }
    }

    /// Returns whether the PING of a probe asks its target to accept a connection.
    pub(super) fn asks_to_watch(&self, now: Time, probe: &Probe) -> bool {
        self.watch_connections.outgoing.is_some_and(|outgoing| {
            let is_due = outgoing.token.is_none() && now >= outgoing.since + outgoing.backoff;
            is_due && probe.kind == ProbeKind::Periodic && probe.short_id == outgoing.peer.short_id
        })
    }

    /// Returns whether the ACK to the PING that is being handled lets its sender connect.
    pub(super) fn agrees_to_watch(&self, sender: MemberId) -> bool {
        self.watch_connections.has_record && self.acceptable_watcher(sender).is_some()
    }

    /// Handles the ACK of a probe. Connects if the member has agreed to that.
    pub(super) fn connect_if_agreed(&mut self, now: Time, probe: &Probe) {
        if !self.watch_connections.has_record || !self.asks_to_watch(now, probe) {
            return;
        }
        let Some(outgoing) = &mut self.watch_connections.outgoing else { return };
        let (token, peer) = (self.ctx.next_token(), outgoing.peer);
        let backoff = (outgoing.backoff * 2).min(MAX_BACKOFF);
        *outgoing = Outgoing { peer, token: Some(token), since: now, backoff };
        let message = Message::WatchOpen { from: self.ctx.short_id(), to: peer.short_id };
        let request = to_stream(self.ctx.cluster_tag, &message, &[]);
        let action = WatchAction::Connect { token, to: peer.address, request };
        self.watch_connections.actions.push_back(action);
    }

    /// Returns a member if it may connect. It may not while a nearer predecessor on the ring holds
    /// the connection.
    fn acceptable_watcher(&self, id: MemberId) -> Option<WatchedInstance> {
        let peer = self.peer(id).filter(|_| !self.watch_connections.has_ended)?;
        let is_nearer = |current: &WatchedInstance| {
            self.distance(current.id, SELF) < self.distance(id, SELF) && self.is_current(current)
        };
        let is_taken =
            self.watch_connections.incoming.is_some_and(|(current, _)| is_nearer(&current));
        (!is_taken).then_some(peer)
    }

    /// Returns `None` unless the member is ALIVE and in this datacenter.
    fn peer(&self, id: MemberId) -> Option<WatchedInstance> {
        let is_eligible =
            |member: &&Member| id != SELF && member.status == Status::Alive && self.is_near(member);
        let member = self.ctx.members.get(id).filter(is_eligible)?;
        Some(WatchedInstance { id, short_id: member.short_id, address: member.address() })
    }

    /// Returns the distance from one member to another in the direction of the ring.
    fn distance(&self, from: MemberId, to: MemberId) -> u64 {
        let ring = |id| self.ctx.members.get(id).map_or(0, |member| member.ring);
        ring(to).wrapping_sub(ring(from))
    }

    /// Returns whether the table still lists the peer as a healthy member of this datacenter.
    fn is_current(&self, peer: &WatchedInstance) -> bool {
        let member = self.ctx.members.instance(peer.id, peer.short_id);
        member.is_some_and(|member| {
            member.is_at(peer.address) && member.is_healthy() && self.is_near(member)
        })
    }
}
