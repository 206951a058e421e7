//! Multicast announcements, by which nodes without seeds find each other.
//!
//! A node announces itself at its start, at intervals, and when its host gets a new address. Three
//! members that a hash selects respond within a probe interval. So does the member whose IP address
//! is nearest, immediately if it is on the same host.

use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use super::Membership;
use super::layers::Admission;
use crate::hash;
use crate::output::Transmit;
use crate::support::sorted::SortedMap;
use crate::time::Time;
use crate::timers::MembershipTimer;
use crate::wire::{Carrier, MemberRecord, Message, Packet, PacketWriter, Record};

/// Time between the first announcement and the second. One is not enough, because datagrams are
/// lost, on Wi-Fi in particular; mDNS repeats its announcements for the same reason (RFC 6762,
/// section 8.3).
pub(super) const FIRST_ANNOUNCE_PAUSE: Duration = Duration::from_secs(1);
/// Upper bound to which this interval doubles.
const LONGEST_ANNOUNCE_PAUSE: Duration = Duration::from_secs(60);
/// Number of members that respond to an announcement.
const ANSWERERS: usize = 3;
/// Factor by which that number grows with each further announcement of a node that is still unknown.
const WIDENING: usize = 8;
/// Maximum number of such nodes whose announcements are counted.
const MAX_ANNOUNCERS: usize = 256;

/// The unknown nodes whose announcements this node has received, by instance id.
#[derive(Default)]
pub(super) struct Announcers(SortedMap<u64, Announcer>);

struct Announcer {
    /// When its last announcement was counted.
    counted: Time,
    /// Number of members that are selected to respond to it.
    answerers: usize,
    is_answered: bool,
}

impl Announcers {
    /// Counts an announcement, and returns the number of members that are selected to respond to it.
    ///
    /// A node announces itself again if no selected member has heard it, so the selection widens. Each further
    /// member responds only once, because some nodes can never join.
    fn count(&mut self, now: Time, instance: u64) -> usize {
        if self.0.len() >= MAX_ANNOUNCERS && !self.0.contains_key(&instance) {
            self.0.clear();
        }
        let new = || Announcer { counted: now, answerers: ANSWERERS, is_answered: false };
        let announcer = self.0.get_or_insert_with(instance, new);
        // One announcement can arrive on several interfaces.
        if now.since(announcer.counted) >= FIRST_ANNOUNCE_PAUSE / 2 {
            announcer.counted = now;
            announcer.answerers = announcer.answerers.saturating_mul(WIDENING);
        }
        if announcer.is_answered { ANSWERERS } else { announcer.answerers }
    }

    fn note_response(&mut self, instance: u64) {
        if let Some(announcer) = self.0.get_mut(&instance) {
            announcer.is_answered = true;
        }
    }
}

/// Returns the number of leading bits that two addresses have in common.
fn common_bits(one: IpAddr, other: IpAddr) -> u32 {
    match (one, other) {
        (IpAddr::V4(one), IpAddr::V4(other)) => (one.to_bits() ^ other.to_bits()).leading_zeros(),
        (IpAddr::V6(one), IpAddr::V6(other)) => (one.to_bits() ^ other.to_bits()).leading_zeros(),
        (IpAddr::V4(_), IpAddr::V6(_)) | (IpAddr::V6(_), IpAddr::V4(_)) => 0,
    }
}

impl Membership {
    /// Sends an announcement if one is due, and schedules the next one.
    ///
    /// Without `multicast_announce_interval_seconds`, only a node that knows no healthy member
    /// repeats its announcement, so a cluster at rest sends none. The timer keeps running, because
    /// the node may lose all other members later. A node that waits for its name sends none.
    pub(super) fn announce(&mut self, now: Time) {
        if self.leaving.is_some() || !self.ctx.settings.multicast_enabled {
            return;
        }
        if self.own_name.wait_reason().is_some() {
            self.discovery.announce_pause = FIRST_ANNOUNCE_PAUSE;
            return self.ctx.timers.arm(now + FIRST_ANNOUNCE_PAUSE, MembershipTimer::Announce);
        }
        let interval =
            Duration::from_secs(self.ctx.settings.multicast_announce_interval_seconds.into());
        let is_alone = self.ctx.members.healthy_others().next().is_none();
        if is_alone || !interval.is_zero() || self.discovery.announce_due {
            self.send_announcement();
        }
        self.discovery.announce_due = false;
        let pause = if !interval.is_zero() {
            interval
        } else if is_alone {
            self.discovery.announce_pause
        } else {
            LONGEST_ANNOUNCE_PAUSE
        };
        self.discovery.announce_pause = match is_alone {
            true => (self.discovery.announce_pause * 2).min(LONGEST_ANNOUNCE_PAUSE),
            false => FIRST_ANNOUNCE_PAUSE,
        };
        self.ctx.timers.arm(now + pause, MembershipTimer::Announce);
    }

    /// Sends an announcement immediately, because the host has a new interface or another address.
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
        // Without a key, every user of the machine can read this. The tags follow in the exchange.
        packet.push_member(&MemberRecord { tags: None, ..self.ctx.me() });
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
            return; // this node's own announcement
        }
        if !self.is_reachable(record.address, from) {
            self.ctx.stats.multicast_ignored += 1;
            return;
        }
        self.ctx.stats.multicast_received += 1;
        let known = self.ctx.members.with_name(&record.identity.name);
        // A healthy member needs no response. A DEAD one or a new instance must join again.
        if known.is_some_and(|known| known.identity == record.identity && known.is_healthy()) {
            return;
        }
        self.answer_if_selected(admission, now, from, &record);
    }

    /// Responds to an announcement if this node is the nearest member, or one of the few that a
    /// hash selects. With random selection, one announcement in twenty would get no response.
    ///
    /// The responses are spread over a probe interval, so that the new node is not flooded.
    fn answer_if_selected(
        &mut self,
        admission: &mut dyn Admission,
        now: Time,
        from: SocketAddr,
        new: &MemberRecord,
    ) {
        let (me, instance) = (self.ctx.me(), new.identity.instance);
        let answerers = self.announcers.count(now, instance);
        let is_nearest = self.is_nearest_to(new);
        let is_on_same_host = me.address.ip() == new.address.ip() && me.address != new.address;
        // One response cannot flood the node, so it needs no delay.
        let is_immediate = is_nearest && is_on_same_host;
        if is_immediate && self.discovery.local_answers.take(now) {
            self.answer_announcement(admission, now, new.address);
        }
        let score = |name: &str| hash::score(&instance.to_le_bytes(), name);
        let mine = score(&me.identity.name);
        let scores =
            self.ctx.members.healthy_others().map(|(_, other)| score(&other.identity.name));
        let rank = scores.filter(|score| *score > mine).take(answerers).count();
        // The nearest member responds regardless of its rank, unless it is on the same host and so had
        // its turn above.
        let is_selected = rank < answerers || (is_nearest && !is_immediate);
        if is_selected && self.discovery.answers.take(now) {
            self.announcers.note_response(instance);
            let micros = u64::from(self.ctx.settings.heartbeat_millis) * 1000;
            let delay = Duration::from_micros(self.ctx.below(micros));
            // Two hosts behind different NAT devices may advertise the same address. The source
            // address tells them apart.
            let to = match new.address == me.address {
                true => SocketAddr::new(from.ip(), new.address.port()),
                false => new.address,
            };
            self.ctx.timers.arm(now + delay, MembershipTimer::Answer(to));
        }
    }

    /// Returns whether no member's IP address has a longer prefix in common with that of a new node. If any
    /// member is in the subnet of that node, the nearest one is. The score breaks ties.
    fn is_nearest_to(&self, new: &MemberRecord) -> bool {
        let nearness = |address: SocketAddr, name: &str| {
            let score = hash::score(&new.identity.instance.to_le_bytes(), name);
            (common_bits(address.ip(), new.address.ip()), score)
        };
        let me = self.ctx.me();
        let mine = nearness(me.address, &me.identity.name);
        !self.ctx.members.healthy_others().any(|(_, other)| {
            // A member with the address or the name of the new node can be its predecessor, which responds no more.
            let may_respond =
                other.address() != new.address && other.identity.name != new.identity.name;
            may_respond && nearness(other.address(), &other.identity.name) > mine
        })
    }

    /// Starts a table exchange with a node that has announced itself, unless this node is outside
    /// the cluster.
    pub(super) fn answer_announcement(
        &mut self,
        admission: &mut dyn Admission,
        now: Time,
        to: SocketAddr,
    ) {
        if self.leaving.is_none() && self.own_name.wait_reason().is_none() {
            self.contact(admission, now, &[to]);
        }
    }

    /// Returns whether this node can use an announced address: it must have the same family, and be
    /// a loopback address only if both nodes use loopback. A link-local address must be the source of the
    /// datagram, unless that comes from this host.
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
            && (!link_local || ip == from.ip() || from.ip().is_loopback())
    }
}
