//! Multicast announcements, by which nodes without seeds find each other.

use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use super::Membership;
use super::layers::Admission;
use crate::hash;
use crate::output::Transmit;
use crate::time::Time;
use crate::timers::MembershipTimer;
use crate::wire::{Carrier, MemberRecord, Message, Packet, PacketWriter, Record};

/// Time between the first announcement and the second. One is not enough, because datagrams are
/// lost, on Wi-Fi in particular; mDNS repeats its announcements for the same reason (RFC 6762,
/// section 8.3).
pub(super) const FIRST_ANNOUNCE_PAUSE: Duration = Duration::from_secs(1);
/// Upper bound to which this interval doubles.
const LONGEST_ANNOUNCE_PAUSE: Duration = Duration::from_secs(60);
/// Number of members that answer an announcement.
const ANSWERERS: usize = 3;

impl Membership {
    /// Sends an announcement if one is due, and schedules the next one.
    ///
    /// Without `multicast_announce_interval_seconds`, only a node that knows no healthy member
    /// repeats its announcement, so a cluster at rest sends none. The timer keeps running, because
    /// the node may lose all other members later.
    pub(super) fn announce(&mut self, now: Time) {
        if self.leaving.is_some() || !self.ctx.settings.multicast_enabled {
            return;
        }
        let interval =
            Duration::from_secs(self.ctx.settings.multicast_announce_interval_seconds.into());
        let is_alone = self.ctx.members.healthy_others().next().is_none();
        if is_alone || !interval.is_zero() || self.discovery.announce_due {
            self.send_announcement();
        }
        self.discovery.announce_due = false;
        let pause = match () {
            () if !interval.is_zero() => interval,
            () if is_alone => self.discovery.announce_pause,
            () => LONGEST_ANNOUNCE_PAUSE,
        };
        self.discovery.announce_pause = match is_alone {
            true => (self.discovery.announce_pause * 2).min(LONGEST_ANNOUNCE_PAUSE),
            false => FIRST_ANNOUNCE_PAUSE,
        };
        self.ctx.timers.arm(now + pause, MembershipTimer::Announce);
    }

    /// Sends an announcement at once, because the host has a new interface or another address.
    pub(crate) fn announce_again(&mut self, now: Time) {
        if self.ctx.settings.multicast_enabled {
            self.discovery.announce_due = true;
            self.discovery.announce_pause = FIRST_ANNOUNCE_PAUSE;
            self.ctx.timers.arm(now, MembershipTimer::Announce);
        }
    }

    fn send_announcement(&mut self) {
        let mut bytes = Vec::new();
        let most = self.ctx.settings.max_datagram_bytes as usize;
        let mut packet =
            PacketWriter::new(&mut bytes, self.ctx.cluster_tag, &Message::Announce {}, most);
        packet.push_member(&self.ctx.me());
        self.ctx.transmits.push_back(Transmit::Announce { bytes });
    }

    /// Handles a received multicast announcement.
    pub(crate) fn handle_announcement(
        &mut self,
        admission: &mut dyn Admission,
        now: Time,
        from: SocketAddr,
        bytes: &[u8],
    ) {
        let mut plain = Vec::new();
        let opened = match &mut self.channel {
            Some(channel) => channel.open_announcement(now, bytes, &mut plain).then_some(&*plain),
            None => Some(bytes),
        };
        let Some(bytes) = opened else {
            self.ctx.stats.multicast_ignored += 1;
            return;
        };
        let packet = Packet::decode(bytes, self.ctx.cluster_tag, Carrier::Datagram);
        let Ok(Packet { message: Message::Announce {}, mut records, .. }) = packet else {
            self.ctx.stats.multicast_ignored += 1;
            return;
        };
        let Some(Ok(Record::Member(record))) = records.next() else {
            self.ctx.stats.multicast_ignored += 1;
            return;
        };
        let me = self.ctx.me();
        if record.identity == me.identity {
            return; // one's own voice
        }
        if !self.is_reachable(record.address, from) {
            self.ctx.stats.multicast_ignored += 1;
            return;
        }
        self.ctx.stats.multicast_received += 1;
        let known = self.ctx.members.with_name(&record.identity.name);
        if known.is_some_and(|m| m.identity == record.identity && m.is_healthy()) {
            return;
        }
        if self.is_first_on_host_of(&record) && self.discovery.local_answers.take(now) {
            self.answer_announcement(admission, now, record.address);
        }
        // Only a few members answer, at random times within a probe interval, so that a joining
        // node is not flooded. A hash selects them: with random selection, one announcement in
        // twenty would get no answer.
        let score = |name: &str| hash::score(&record.identity.instance.to_le_bytes(), name);
        let mine = score(&me.identity.name);
        let others = self.ctx.members.healthy_others();
        let before = others.filter(|(_, member)| score(&member.identity.name) > mine);
        if before.take(ANSWERERS).count() < ANSWERERS && self.discovery.answers.take(now) {
            let micros = u64::from(self.ctx.settings.heartbeat_millis) * 1000;
            let delay = Duration::from_micros(self.ctx.below(micros));
            // Two hosts behind different NAT devices may advertise the same address. The source
            // address tells them apart.
            let to = match record.address == me.address {
                true => SocketAddr::new(from.ip(), record.address.port()),
                false => record.address,
            };
            self.ctx.timers.arm(now + delay, MembershipTimer::Answer(to));
        }
    }

    /// Returns whether this node has the highest score among the members with the IP address of a
    /// new node. One response cannot flood that node, so it needs no delay.
    fn is_first_on_host_of(&self, new: &MemberRecord) -> bool {
        let me = self.ctx.me();
        let score = |name: &str| hash::score(&new.identity.instance.to_le_bytes(), name);
        let is_neighbour =
            |address: SocketAddr| address.ip() == new.address.ip() && address != new.address;
        let mine = score(&me.identity.name);
        let mut others = self.ctx.members.healthy_others();
        is_neighbour(me.address)
            && !others.any(|(_, other)| {
                is_neighbour(other.address()) && score(&other.identity.name) > mine
            })
    }

    pub(super) fn answer_announcement(
        &mut self,
        admission: &mut dyn Admission,
        now: Time,
        to: SocketAddr,
    ) {
        if self.leaving.is_none() {
            self.contact(admission, now, &[to]);
        }
    }

    /// Returns whether this node can use an announced address: it must have the same family, and be
    /// a loopback address only if both nodes use loopback.
    fn is_reachable(&self, announced: SocketAddr, from: SocketAddr) -> bool {
        let me = self.ctx.me().address.ip();
        let ip = announced.ip();
        let link_local = match ip {
            IpAddr::V4(ip) => ip.is_link_local(),
            IpAddr::V6(ip) => ip.is_unicast_link_local(),
        };
        ip.is_ipv4() == me.is_ipv4()
            && !ip.is_unspecified()
            && !ip.is_multicast()
            && announced.port() != 0
            && ip.is_loopback() == me.is_loopback()
            && (!link_local || ip == from.ip())
    }
}
