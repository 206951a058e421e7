//! Dissemination of updates: piggybacked on every datagram (SWIM, section 4.1), and in gossip
//! rounds of their own when there is something new.

use std::net::SocketAddr;
use std::time::Duration;

use super::Membership;
use super::heartbeat::Repeat;
use super::layers::{Layers, Piggyback};
use super::links::LinkRecord;
use super::members::{Member, MemberId, SELF};
use super::turns::Turns;
use crate::context::GOSSIP_INTERVAL;
use crate::output::Transmit;
use crate::support::gossip_queue::retransmit_limit;
use crate::time::Time;
use crate::wire::{
    MIN_PACKET_BYTES, MemberRecord, Message, PacketWriter, Record, Status, member_record_len,
};

/// Number of members that one gossip round reaches.
const FANOUT: usize = 3;
/// Number of members that a round with a refutation reaches. It must arrive before the suspicion
/// timeout.
const REFUTATION_FANOUT: usize = 8;
/// Number of datagrams per member and round while many broadcasts wait, because one datagram would
/// carry fewer than the application adds.
const CROWDED_DATAGRAMS: usize = 4;
/// Number of waiting broadcasts above which a round sends more datagrams. That many short ones fill
/// more than two.
const MANY_BROADCASTS: usize = 32;
/// Interval between the later rounds of an update.
const LATER_ROUND_INTERVAL: Duration = Duration::from_millis(100);
/// Delay before the second round of an update. The first round misses about one member in four.
const SECOND_ROUND_DELAY: Duration = Duration::from_millis(40);
/// Percentage of each datagram that is reserved for broadcasts while any wait, so that neither they
/// nor member updates starve.
const BROADCAST_SHARE: usize = 40;

/// Shortest member record. With less capacity in a datagram, no update fits.
const MIN_RECORD_BYTES: usize = 20;
/// Number of updates that may be too long for the rest of a datagram before it counts as full. Without
/// this limit, each datagram would try the whole queue.
const MAX_MISFITS: usize = 16;

/// State of the gossip rounds.
#[derive(Default)]
pub(super) struct Gossip {
    /// Whether the next round carries a refutation.
    pub(super) refuting: bool,
    /// Members still to be reached in this pass over the table.
    pub(super) order: Turns,
}

/// What a datagram carries besides its message, in the order in which it is written.
#[derive(Clone, Copy, Default)]
pub(super) struct Attachments {
    /// A query or a reply about a one-way link.
    pub(super) link: Option<LinkRecord>,
    /// A request for heartbeats, or the promise to send them.
    pub(super) repeat: Option<Repeat>,
    /// A request for a watch connection, or the consent to one.
    pub(super) watch: bool,
    /// The member whose record must be included.
    pub(super) first: Option<MemberId>,
    /// The digest of the member table.
    pub(super) digest: bool,
    /// Beacons, broadcasts and updates, as many as fit. Only for members.
    pub(super) piggyback: bool,
    /// Whether the datagram responds to a PING.
    pub(super) is_response: bool,
}

/// Returns what an address that may be forged gets of a record. It must not receive much more than was sent in its
/// name, and tags are long.
fn for_stranger(record: MemberRecord) -> Option<MemberRecord> {
    // The receiver would report the member as alive without its tags and metadata. It gets the whole record by the
    // table exchange that a datagram from or to an unknown node causes.
    let would_lack_tags = record.status.is_healthy() && record.tags.is_some();
    (!would_lack_tags).then_some(MemberRecord { tags: None, ..record })
}

impl Membership {
    /// Returns whether no member update is being gossiped.
    pub(super) fn is_quiet(&self) -> bool {
        self.ctx.updates.is_empty()
    }

    /// Returns how often this node transmits an update within its datacenter.
    pub(crate) fn retransmits(&self) -> u16 {
        let alone = self.ctx.members.is_alone_in(self.ctx.settings.datacenter);
        if self.is_split() && alone { 0 } else { retransmit_limit(self.near()) }
    }

    /// Sends the waiting records to a few members, and schedules the next round if any remain.
    pub(super) fn gossip_round(&mut self, layers: &mut impl Layers, now: Time) {
        self.ctx.last_gossip = now;
        let fanout = if self.gossip.refuting { REFUTATION_FANOUT } else { FANOUT };
        self.gossip.refuting = false;
        let targets = self.gossip_targets(fanout);
        // Without other members the backlog is useless, because a node that joins receives the
        // whole table. But the peer of an exchange in progress lacks what has changed since the
        // request.
        if targets.is_empty() && !self.syncs.any_under_way() {
            self.ctx.updates.clear();
            self.datacenters.reports.clear();
            self.forgotten.end_gossip();
            layers.clear_backlog(false);
        }
        for to in targets {
            for _ in 0..CROWDED_DATAGRAMS {
                if !self.has_updates(layers) {
                    break;
                }
                self.send_gossip(layers, now, to);
                if layers.backlog().total <= MANY_BROADCASTS {
                    break;
                }
            }
        }
        self.gossip_across(layers, now);
        let has_updates_across = !self.datacenters.across.is_empty() || layers.backlog().far > 0;
        if self.has_updates(layers) || has_updates_across {
            let was_first_round = std::mem::take(&mut self.ctx.has_new_updates);
            let pause = if layers.backlog().total > MANY_BROADCASTS {
                GOSSIP_INTERVAL
            } else if was_first_round {
                SECOND_ROUND_DELAY
            } else {
                LATER_ROUND_INTERVAL
            };
            self.ctx.schedule_gossip_at(now + pause);
        }
    }

    /// Returns whether any record waits to be gossiped within this datacenter.
    fn has_updates(&self, layers: &impl Layers) -> bool {
        !self.ctx.updates.is_empty()
            || layers.backlog().near > 0
            || !self.datacenters.reports.is_empty()
            || self.forgotten.has_news()
            || layers.backlog().has_announcement
    }

    /// Fills the empty `order` of an ended round with the other members of this datacenter, in random
    /// order. Reusing it keeps a node at rest from allocating.
    pub(super) fn new_round(&mut self, mut order: Turns) -> Turns {
        debug_assert_eq!(order.len(), 0);
        order.extend(self.near_others().map(|(id, _)| id));
        order.shuffle(&mut self.ctx);
        order
    }

    /// Returns the next members in shuffled order. Every member is chosen once before any is chosen
    /// again.
    fn gossip_targets(&mut self, fanout: usize) -> Vec<SocketAddr> {
        let mut targets = Vec::with_capacity(fanout);
        let mut refilled = false;
        while targets.len() < fanout {
            let Some(id) = self.gossip.order.pop() else {
                // There are fewer members than `fanout`.
                if refilled {
                    break;
                }
                refilled = true;
                let ended = std::mem::take(&mut self.gossip.order);
                self.gossip.order = self.new_round(ended);
                continue;
            };
            // The order is from the start of the pass, and the table may have changed since.
            let member = self
                .ctx
                .members
                .get(id)
                .filter(|member| id != SELF && member.is_healthy() && self.is_near(member));
            if let Some(address) = member.map(Member::address)
                && !targets.contains(&address)
            {
                targets.push(address);
            }
        }
        targets
    }

    /// Sends a datagram with as many waiting records as fit.
    pub(super) fn send_gossip(&mut self, layers: &mut impl Layers, now: Time, to: SocketAddr) {
        let message = Message::Gossip { from: self.ctx.short_id() };
        let attached = Attachments { piggyback: true, ..Attachments::default() };
        self.send_with(layers, now, to, &message, attached);
    }

    /// Sends one member's record to a node immediately.
    pub(crate) fn send_update(
        &mut self,
        layers: &mut impl Layers,
        now: Time,
        to: SocketAddr,
        about: MemberId,
    ) {
        let message = Message::Gossip { from: self.ctx.short_id() };
        let attached = Attachments { first: Some(about), ..Attachments::default() };
        self.send_with(layers, now, to, &message, attached);
    }

    /// Sends a message with its attachments.
    pub(super) fn send_with(
        &mut self,
        layers: &mut impl Layers,
        now: Time,
        to: SocketAddr,
        message: &Message,
        Attachments { link, repeat, watch, first, digest, piggyback, is_response }: Attachments,
    ) {
        let receiver = self.ctx.members.by_address(to);
        let member = receiver.and_then(|id| self.ctx.members.get(id));
        let healthy = member.filter(|member| member.is_healthy());
        // A member gets only the broadcasts since it joined.
        let joined = healthy.map_or(Time::ZERO, Member::joined);

        let max_bytes = self.ctx.settings.max_datagram_bytes as usize;
        let mut bytes = self.ctx.spare.take();
        let mut packet = PacketWriter::new(&mut bytes, self.ctx.cluster_tag, message, max_bytes);
        if let Some(link) = link {
            packet.push(&link.into());
        }
        if let Some(repeat) = repeat {
            packet.push(&repeat.into());
        }
        // With keys, only an address that has responded to a challenge receives more than a greeting.
        let may_be_forged = receiver.is_none() && !self.is_authenticated();
        let record = first.and_then(|id| self.update_about(id));
        let record = if may_be_forged { record.and_then(for_stranger) } else { record };
        if let Some(record) = record {
            self.push_update(layers, &mut packet, &record, joined);
        }
        if watch {
            packet.push(&Record::Watch);
        }
        if digest {
            packet.push(&Record::Digest(self.ctx.members.digest()));
        }
        if piggyback {
            let is_probe = matches!(message, Message::Ping { .. } | Message::Ack { .. });
            layers.write_first(
                self,
                now,
                Piggyback { to, member: healthy, is_probe, is_response },
                &mut packet,
            );
            let is_healthy = healthy.is_some();
            let far = receiver.and_then(|id| self.far_of(id)).is_some();
            if !far {
                self.write_datacenter_records(&mut packet);
            }
            self.write_updates(layers, &mut packet, first, far, joined);
            layers.write_last(far, joined, &mut packet);
            // Tombstones do not use up their transmissions on nodes that are not members.
            if !far && is_healthy {
                self.forgotten.write(now, &mut packet);
            }
        }
        self.ctx.transmits.push_back(Transmit::Datagram { to, bytes });
    }

    /// Returns the record of a member that fits into a datagram, without its tags if they are too
    /// long. The status must spread immediately; the tags follow by a table exchange.
    pub(crate) fn update_about(&self, id: MemberId) -> Option<MemberRecord> {
        let mut record = self.ctx.members.get(id)?.record();
        let max_bytes = self.ctx.settings.max_datagram_bytes as usize;
        let capacity = max_bytes.saturating_sub(MIN_PACKET_BYTES);
        let fits = |record| member_record_len(record).is_some_and(|length| length <= capacity);
        if record.tags.is_some() && !fits(&record) {
            record.tags = None;
        }
        Some(record)
    }

    /// Adds a member's record to a datagram, and the list of its last broadcasts if it has left.
    /// Returns whether the record fitted. `since` is when the receiver joined.
    fn push_update(
        &self,
        layers: &impl Layers,
        packet: &mut PacketWriter<'_>,
        record: &MemberRecord,
        since: Time,
    ) -> bool {
        let pushed = packet.push_member(record);
        if pushed && record.status == Status::Left {
            layers.write_farewell(self, record.identity.short_id(), since, packet);
        }
        pushed
    }

    /// Adds waiting member updates to a datagram. With `far`, they come from the queue for other datacenters. `since`
    /// is when the receiver joined.
    fn write_updates(
        &mut self,
        layers: &mut impl Layers,
        packet: &mut PacketWriter<'_>,
        first: Option<MemberId>,
        far: bool,
        since: Time,
    ) {
        let (mut sent, mut misfits) = (Vec::new(), 0);
        // Updates leave part of the datagram to waiting broadcasts.
        let reserved_bytes = match layers.backlog().total {
            0 => 0,
            _ => packet.remaining() * BROADCAST_SHARE / 100,
        };
        let updates = if far { &self.datacenters.across } else { &self.ctx.updates };
        // The datagram already has the record of `first`.
        for id in updates.keys().filter(|id| Some(*id) != first && !layers.withholds_record(*id)) {
            if packet.remaining() < reserved_bytes + MIN_RECORD_BYTES || misfits == MAX_MISFITS {
                break;
            }
            let Some(record) = self.update_about(id) else {
                continue;
            };
            if packet.remaining() > reserved_bytes
                && self.push_update(layers, packet, &record, since)
            {
                sent.push(id);
            } else if !sent.is_empty() {
                misfits += 1;
            }
        }
        for id in sent {
            if far {
                self.datacenters.across.sent(id);
            } else {
                self.ctx.updates.sent(id);
                self.ctx.members.mark(id);
            }
        }
    }
}
