//! Received datagrams: decryption, decoding, and dispatch of each message and record.

use std::net::SocketAddr;

use super::Membership;
use super::layers::{ForeignMessage, Layers, MembershipEvent};
use super::links::LinkRecord;
use super::members::{MemberId, SELF};
use super::merge::UpdateSource;
use super::probe::ProbeKind;
use crate::output::StreamFailure;
use crate::time::Time;
use crate::wire::report::from_stream;
use crate::wire::{Carrier, DecodeError, Message, Packet, Record, RecordIter, Status};

/// Returns the short id of the instance for which a message is meant, if it names one.
const fn receiver_of(message: &Message) -> Option<u32> {
    if let Message::Ping { to, .. } | Message::Direct { to, .. } = *message {
        Some(to)
    } else {
        None
    }
}

/// Where a datagram comes from.
#[derive(Clone, Copy)]
pub(super) struct Origin {
    pub(super) from: SocketAddr,
    /// The short id that the message states.
    sender: u32,
    /// The member with that id.
    pub(super) known: Option<MemberId>,
}

impl Membership {
    /// Handles a received datagram.
    pub(crate) fn handle_datagram(
        &mut self,
        layers: &mut impl Layers,
        now: Time,
        from: SocketAddr,
        bytes: &[u8],
    ) {
        let Some(channel) = &mut self.channel else {
            self.tunnels.on_udp(&self.ctx, now, from);
            return self.handle_plain(layers, now, from, bytes);
        };
        let mut plain = self.ctx.spare.take();
        if channel.open(now, from, bytes, &mut plain) {
            self.tunnels.on_udp(&self.ctx, now, from);
            self.handle_plain(layers, now, from, &plain);
        }
        self.ctx.spare.give(plain);
    }

    /// Handles a packet from the tunnel with the node at `from`. With keys, the driver has authenticated it.
    pub(crate) fn handle_tunneled(
        &mut self,
        layers: &mut impl Layers,
        now: Time,
        from: SocketAddr,
        packet: &[u8],
    ) {
        self.tunnels.on_tunneled(&self.ctx, now, from);
        self.handle_plain(layers, now, from, packet);
    }

    /// Decodes and handles a packet that is decrypted, or was never encrypted.
    fn handle_plain(
        &mut self,
        layers: &mut impl Layers,
        now: Time,
        from: SocketAddr,
        bytes: &[u8],
    ) {
        if self.ctx.traces {
            self.ctx.trace("from", from, bytes);
        }
        match Packet::decode(bytes, self.ctx.cluster_tag, Carrier::Datagram) {
            Ok(packet) => self.handle_packet(layers, now, from, packet),
            Err(error) => self.reject_packet(now, from, error),
        }
    }

    /// Counts a packet that could not be decoded. Warns once a minute about each reason that suggests a mistake in the
    /// configuration.
    pub(crate) fn reject_packet(&mut self, now: Time, from: SocketAddr, error: DecodeError) {
        self.count_refused(error);
        let [cluster, key, version] = &mut self.rejection_warnings;
        let (warning, reason) = match error {
            DecodeError::ForeignCluster => (cluster, "with another cluster_name"),
            DecodeError::Sealed => (key, "with encryption, but this node has no key"),
            DecodeError::BadVersion => {
                (version, "in an unknown format (another program, or an incompatible version)")
            }
            DecodeError::UnknownKind(_)
            | DecodeError::Oversized
            | DecodeError::Truncated
            | DecodeError::BadField(_) => return,
        };
        if warning.take(now) {
            let text = format!("{from} speaks to this node {reason}, so its packets are dropped");
            self.ctx.warn(text);
        }
    }

    /// Handles a decoded packet, and asks an unknown sender for its table.
    fn handle_packet(
        &mut self,
        layers: &mut impl Layers,
        now: Time,
        from: SocketAddr,
        packet: Packet<'_>,
    ) {
        let Packet { message, mut records, .. } = packet;
        let Some(sender) = message.sender() else {
            self.ctx.stats.multicast_ignored += 1; // an announcement that came to the unicast socket
            return;
        };
        let known = self.note_sender(layers, now, sender, from);
        if known.is_none() && !self.trusts_sender(layers.admission(), sender, receiver_of(&message))
        {
            // Skips the records: a stranger must be admitted by a table exchange first.
            records.by_ref().for_each(drop);
        }
        self.handle_message(layers, now, Origin { from, sender, known }, &message, records);
        if known.is_none() && self.ctx.members.by_short_id(sender).is_none() {
            self.ask_unknown_sender(layers.admission(), now, from); // its record was not in the datagram
        }
        self.ping_disputed(layers, now);
    }

    /// Handles a message and its records.
    #[expect(clippy::wildcard_enum_match_arm, reason = "the other kinds belong to other layers")]
    fn handle_message(
        &mut self,
        layers: &mut impl Layers,
        now: Time,
        origin: Origin,
        message: &Message,
        records: RecordIter<'_>,
    ) {
        let Origin { from, sender, known } = origin;
        match *message {
            Message::Ping { sequence, to, .. } => {
                // The records come first, so that the acknowledgement can carry a refutation.
                self.handle_records(layers, now, origin, records);
                let is_member = known.is_some_and(|id| self.speaks_at(id, from));
                let link = self.links.on_ping(&mut self.ctx, now, is_member);
                self.respond_to_ping(layers, now, origin, sequence, to, link);
            }
            Message::Ack { sequence, from: short_id, incarnation } => {
                self.handle_records(layers, now, origin, records);
                self.handle_ack(layers, now, from, sequence, short_id, incarnation);
            }
            Message::PingReq { sequence, to, target, .. } => {
                self.handle_records(layers, now, origin, records);
                // Only a member may make this node ping another one.
                if known.is_some() {
                    let asker = self.links.relayed_query(sender);
                    let kind = ProbeKind::Indirect { requester: from, sequence, asker };
                    self.relay_ping(layers, now, kind, to, target);
                }
            }
            Message::Nack { sequence, .. } => {
                self.handle_records(layers, now, origin, records);
                self.handle_nack(sequence, sender);
            }
            Message::Gossip { .. } => {
                self.handle_records(layers, now, origin, records);
                self.on_answer_from_shared_address(layers, now, from, sender);
            }
            Message::KeysAsk { sequence, first, .. } => {
                if known.is_some() {
                    self.on_keys_query(layers, from, sequence, first);
                }
            }
            Message::KeysTell { sequence, ids, .. } => {
                self.on_keys_answer(layers, now, sequence, known, ids);
            }
            // The decoder has rejected the messages of streams.
            _ => {
                let payload = &self.handle_records(layers, now, origin, records.clone());
                layers.on_message(
                    self,
                    now,
                    ForeignMessage { from, sender: known, message, records, payload },
                );
            }
        }
    }

    /// Applies the records of a datagram up to the first malformed one. Returns the joined pieces
    /// of a message.
    fn handle_records(
        &mut self,
        layers: &mut impl Layers,
        now: Time,
        Origin { from, sender: speaker, .. }: Origin,
        records: RecordIter<'_>,
    ) -> Vec<u8> {
        self.links.begin_packet();
        self.heartbeats.begin_packet();
        self.watch_connections.has_record = false;
        let (mut payload, mut about, mut left) = (Vec::new(), None, Vec::new());
        let mut source = UpdateSource { reply_to: Some(from), speaker, gossips: true };
        for record in records {
            match record {
                // Applied last, because the member sent the broadcasts of this datagram before it
                // left.
                Ok(Record::Member(member)) if member.status == Status::Left => left.push(member),
                Ok(Record::Member(member)) => {
                    let members = &self.ctx.members;
                    let is_disputed =
                        self.disputes.may_stem_from_cut(members, now, &member, speaker)
                            && self.awaits_ping(&member);
                    if !is_disputed {
                        self.apply_next_update(layers, now, &member, &mut source);
                    }
                }
                Ok(Record::Digest(digest)) => {
                    self.compare_digest(layers.admission(), now, speaker, digest);
                }
                Ok(Record::About(bytes)) => about = Some(bytes),
                Ok(Record::Tombstone(tombstone)) => {
                    self.apply_tombstone(
                        layers,
                        now,
                        tombstone,
                        UpdateSource { reply_to: None, ..source },
                    );
                }
                Ok(Record::Piece(piece)) => payload.extend_from_slice(&piece),
                Ok(Record::Ask { peer }) => self.links.on_record(LinkRecord::Query { peer }),
                Ok(Record::Heard { peer, millis }) => {
                    self.links.on_record(LinkRecord::Reply { peer, millis });
                }
                Ok(Record::Repeat { millis, times }) => self.heartbeats.on_record(millis, times),
                Ok(Record::Watch) => self.watch_connections.has_record = true,
                Ok(Record::Datacenter(report)) => {
                    self.apply_datacenter_record(layers, now, &report);
                }
                Ok(other) => layers.on_record(self, now, from, speaker, other, &payload),
                Err(error) => {
                    self.count_refused(error);
                    break;
                }
            }
        }
        for member in left {
            let origin = member.identity.short_id();
            layers.on_event(self, now, MembershipEvent::BeforeLeaveRecord(origin));
            self.apply_next_update(layers, now, &member, &mut source);
            layers.on_event(self, now, MembershipEvent::AfterLeaveRecord(origin));
        }
        layers.on_event(self, now, MembershipEvent::RecordsEnded { from, speaker });
        if let Some(bytes) = about
            && let Some(id) = self.member_at(speaker, from)
        {
            self.descriptions.on_record(&mut self.ctx, id, from, bytes);
        }
        payload
    }

    /// Returns the member with this short id if it uses the address. Only such a sender may get a
    /// response that is longer than its request, because a source address can be forged.
    pub(crate) fn member_at(&self, speaker: u32, from: SocketAddr) -> Option<MemberId> {
        self.ctx.members.by_short_id(speaker).filter(|id| *id != SELF && self.speaks_at(*id, from))
    }

    /// Counts a rejected packet by its reason.
    pub(crate) fn count_refused(&mut self, error: DecodeError) {
        let stats = &mut self.ctx.stats;
        match error {
            DecodeError::BadVersion => stats.dropped_version += 1,
            DecodeError::Sealed => stats.dropped_sealed += 1,
            DecodeError::ForeignCluster => stats.dropped_foreign_cluster += 1,
            DecodeError::UnknownKind(_) => stats.dropped_unknown_kind += 1,
            DecodeError::Oversized => stats.dropped_oversized += 1,
            DecodeError::Truncated | DecodeError::BadField(_) => stats.dropped_malformed += 1,
        }
    }

    /// Records that a member has sent a datagram, which can end an isolation or a silence. Returns
    /// `None` if the sender is not another member.
    fn note_sender(
        &mut self,
        layers: &mut impl Layers,
        now: Time,
        short_id: u32,
        from: SocketAddr,
    ) -> Option<MemberId> {
        let id = self.ctx.members.other_by_short_id(short_id)?;
        let was_isolated = self.is_isolated(now);
        let last_heard = self.heard_other_than(SELF);
        let direct = self.is_direct(id, from);
        self.ctx.members.update(id, |member| {
            (member.heard, member.spoke) = (now, true);
            if direct {
                member.direct = now;
            }
        });
        // The two entries must name different members.
        if self.heard[0].0 != id {
            self.heard[1] = self.heard[0];
        }
        self.heard[0] = (id, now);
        if was_isolated {
            self.end_isolation(layers, now);
        }
        // If all members were isolated, no table lists the others, so each must look for them itself.
        let is_lost =
            self.ctx.members.get(id).is_some_and(|member| member.lost && self.is_near(member));
        if was_isolated || (is_lost && !self.disputes.contains(id)) {
            self.disputes.recall_lost(&self.ctx);
        }
        if now.since(last_heard) > self.isolation_delay() {
            self.end_silence(now, last_heard);
        }
        self.explain_silence(layers, now, id);
        if let Some(number) = self.far_of(id) {
            self.datacenters.view(number).speaker = Some(id);
        }
        Some(id)
    }

    /// Returns whether the member uses the address from which a datagram came. With keys, the
    /// session has proved this, and a host may have several addresses; without keys, only the
    /// advertised address counts.
    pub(crate) fn speaks_at(&self, id: MemberId, from: SocketAddr) -> bool {
        self.is_authenticated() || self.ctx.members.get(id).is_some_and(|member| member.is_at(from))
    }

    /// Returns when any member other than `id` was last heard.
    pub(super) fn heard_other_than(&self, id: MemberId) -> Time {
        let other = self.heard.iter().find(|(heard, _)| *heard != id && *heard != SELF);
        other.map_or(Time::ZERO, |(_, at)| *at)
    }

    /// Returns the payload of a `REPORT_TELL`.
    pub(crate) fn read_report(
        &mut self,
        answer: &Result<Vec<u8>, StreamFailure>,
    ) -> Option<Vec<u8>> {
        // A node closes the connection without a response if the asker is not its member.
        let bytes = answer.as_ref().ok().filter(|bytes| !bytes.is_empty())?;
        let error = match from_stream(self.ctx.cluster_tag, bytes) {
            Ok((Message::ReportTell { .. }, payload)) => return Some(payload),
            Ok(_) => DecodeError::BadField("message kind"),
            Err(error) => error,
        };
        self.count_refused(error);
        None
    }
}
