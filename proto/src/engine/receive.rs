//! Received datagrams: decryption, decoding, and dispatch of each message and record to its
//! component.

use std::net::SocketAddr;
use std::time::Duration;

use super::Engine;
use super::merge::UpdateSource;
use super::probe::ProbeKind;
use crate::api::level::LogLevel;
use crate::coordination::election::Incoming;
use crate::coordination::quorum::Beacon;
use crate::coordination::work::wire::work_details;
use crate::membership::links::LinkRecord;
use crate::membership::members::{MemberId, SELF};
use crate::messaging::unicast::Header;
use crate::time::Time;
use crate::wire::{
    BEACON_INTERVAL_UNIT, Carrier, DecodeError, Message, Packet, Record, RecordIter, Status,
};

/// Interval between two warnings about packets that are refused for the same reason.
const WARNING_INTERVAL: Duration = Duration::from_secs(60);

/// Returns the short id of the instance for which a message is meant, if it names one.
const fn receiver_of(message: &Message) -> Option<u32> {
    if let Message::Ping { to, .. } | Message::Direct { to, .. } = *message {
        Some(to)
    } else {
        None
    }
}

impl Engine {
    /// Handles a received datagram. Datagrams that are malformed or useless are dropped and
    /// counted.
    pub fn handle_datagram(&mut self, now: Time, from: SocketAddr, bytes: &[u8]) {
        let Some(channel) = &mut self.channel else {
            self.tunnels.on_udp(&self.ctx, now, from);
            return self.handle_plain(now, from, bytes);
        };
        let mut plain = self.ctx.spare.take();
        if channel.open(now, from, bytes, &mut plain) {
            self.tunnels.on_udp(&self.ctx, now, from);
            self.handle_plain(now, from, &plain);
        }
        self.ctx.spare.give(plain);
    }

    /// Handles a packet from the tunnel with the node at `from`. With keys, the driver has authenticated it.
    pub(crate) fn handle_tunneled(&mut self, now: Time, from: SocketAddr, packet: &[u8]) {
        self.tunnels.on_tunneled(&self.ctx, now, from);
        self.handle_plain(now, from, packet);
    }

    fn handle_plain(&mut self, now: Time, from: SocketAddr, bytes: &[u8]) {
        self.ctx.trace("from", from, bytes);
        match Packet::decode(bytes, self.ctx.cluster_tag, Carrier::Datagram) {
            Ok(packet) => self.handle_packet(now, from, packet),
            Err(error) => self.refuse_plain(now, from, error),
        }
    }

    /// Counts a refused packet. Warns once a minute about each reason that suggests a mistake in the
    /// configuration.
    pub(super) fn refuse_plain(&mut self, now: Time, from: SocketAddr, error: DecodeError) {
        self.count_refused(error);
        let [cluster, key, version] = &mut self.refusals_told;
        let (next, why) = match error {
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
        if now >= *next {
            *next = now + WARNING_INTERVAL;
            let text = format!("{from} speaks to this node {why}, so its packets are dropped");
            self.ctx.log(LogLevel::Warn, text);
        }
    }

    fn handle_packet(&mut self, now: Time, from: SocketAddr, packet: Packet<'_>) {
        let Packet { message, mut records, .. } = packet;
        let Some(sender) = message.sender() else {
            self.ctx.stats.multicast_ignored += 1; // an announcement that came to the unicast socket
            return;
        };
        let known = self.note_sender(now, sender, from);
        if known.is_none() && !self.trusts_sender(sender, receiver_of(&message)) {
            records.by_ref().for_each(drop);
        }
        self.handle_message(now, from, sender, known, &message, records);
        if known.is_none() && self.ctx.members.by_short_id(sender).is_none() {
            self.ask_unknown_sender(now, from); // its record was not in the datagram
        }
    }

    /// Handles a message and its records. `known` is the member that has sent it.
    #[expect(clippy::too_many_lines, reason = "one arm for each kind of message")]
    fn handle_message(
        &mut self,
        now: Time,
        from: SocketAddr,
        sender: u32,
        known: Option<MemberId>,
        message: &Message,
        records: RecordIter<'_>,
    ) {
        match *message {
            Message::Ping { sequence, to, .. } => {
                // The records come first, so that the acknowledgement can carry a refutation.
                self.handle_records(now, from, sender, records);
                let is_member = known.is_some_and(|id| self.speaks_at(id, from));
                let link = self.links.on_ping(&mut self.ctx, now, is_member);
                self.answer_ping(now, from, sequence, to, known, link);
            }
            Message::Ack { sequence, from: short_id, incarnation } => {
                self.handle_records(now, from, sender, records);
                self.handle_ack(now, from, sequence, short_id, incarnation);
            }
            Message::PingReq { sequence, to, target, .. } => {
                self.handle_records(now, from, sender, records);
                if known.is_some() {
                    let asker = self.links.relayed_query(sender);
                    let kind = ProbeKind::Indirect { requester: from, sequence, asker };
                    self.relay_ping(now, kind, to, target);
                }
            }
            Message::Nack { sequence, .. } => {
                self.handle_records(now, from, sender, records);
                self.handle_nack(sequence, sender);
            }
            Message::Gossip { .. } => {
                drop(self.handle_records(now, from, sender, records));
                self.on_answer_from_shared_address(now, from, sender);
            }
            Message::Direct { sequence, to, .. } => {
                let payload = self.handle_records(now, from, sender, records);
                self.on_message(now, from, known, Header { sequence, to }, &payload);
            }
            Message::DirectAck { sequence, .. } => {
                self.unicast.on_ack(&mut self.ctx, now, from, sequence);
            }
            Message::Claim { message, .. } => {
                let piece = self.handle_records(now, from, sender, records);
                self.on_claim_message(now, from, known, message, &piece);
            }
            Message::Register { .. } => {
                let piece = self.handle_records(now, from, sender, records);
                self.on_register_message(now, from, known, &piece);
            }
            Message::JobLease { configuration, .. } => {
                let piece = self.handle_records(now, from, sender, records);
                self.on_job_lease_message(now, from, known, configuration, &piece);
            }
            Message::KeysAsk { sequence, first, .. } => {
                if known.is_some() {
                    self.on_keys_query(from, sequence, first);
                }
            }
            Message::KeysTell { sequence, ids, .. } => {
                self.on_keys_answer(now, sequence, known, ids);
            }
            Message::WorkAsk { .. } | Message::WorkTell { .. } => {
                let details = work_details(records.clone());
                let payload = self.handle_records(now, from, sender, records);
                self.on_work_message(now, known, message, &payload, details.as_deref());
            }
            Message::GroupCopy { .. } | Message::GroupCopied { .. } => {
                let payload = self.handle_records(now, from, sender, records);
                self.on_group_datagram(now, from, known, message, &payload);
            }
            Message::Ended { .. } | Message::EndedAck { .. } => {
                let payload = self.handle_records(now, from, sender, records);
                self.on_will_message(now, from, known, message, &payload);
            }
            Message::Elect { configuration, word, .. } => {
                let list = self.handle_records(now, from, sender, records);
                let incoming = Incoming { configuration, message: &word, attached: &list };
                self.handle_election_message(now, from, known, incoming);
            }
            Message::Announce {}
            | Message::SyncRequest { .. }
            | Message::SyncResponse { .. }
            | Message::DirectStream { .. }
            | Message::DirectStreamAck { .. }
            | Message::ReportAsk { .. }
            | Message::ReportTell { .. }
            | Message::ClaimRows { .. }
            | Message::WatchOpen { .. }
            | Message::GroupOpen { .. }
            | Message::GroupOpened { .. } => {
                self.ctx.stats.dropped_malformed += 1; // the codec lets none of these through here
            }
        }
    }

    /// Applies the records of a datagram up to the first malformed one. Returns the joined pieces
    /// of a message.
    fn handle_records(
        &mut self,
        now: Time,
        from: SocketAddr,
        speaker: u32,
        records: RecordIter<'_>,
    ) -> Vec<u8> {
        self.links.begin_packet();
        self.heartbeats.begin_packet();
        self.watch_connections.has_record = false;
        let (mut payload, mut tally, mut about) = (Vec::new(), None, None);
        let mut source = UpdateSource { reply_to: Some(from), speaker, gossips: true };
        let (mut offered, mut wanted, mut left) = (Vec::new(), Vec::new(), Vec::new());
        for record in records {
            match record {
                // Applied last, because the member sent the broadcasts of this datagram before it
                // left.
                Ok(Record::Member(member)) if member.status == Status::Left => left.push(member),
                Ok(Record::Member(member)) => {
                    source = source.after(self.apply_update(now, &member, source));
                }
                Ok(Record::Broadcast(broadcast)) => self.receive_broadcast(now, from, broadcast),
                Ok(Record::Digest(digest)) => self.compare_digest(now, speaker, digest),
                Ok(Record::Have(set)) => offered.push(set),
                Ok(Record::Want(set)) => wanted.push(set),
                Ok(Record::Tally(received)) => tally = Some(received),
                Ok(Record::About(bytes)) => about = Some(bytes),
                Ok(Record::Tombstone(it)) => {
                    self.apply_tombstone(now, it, UpdateSource { reply_to: None, ..source });
                }
                Ok(Record::Piece(piece)) => payload.extend_from_slice(&piece),
                Ok(Record::Receipt { origin, index }) => {
                    self.broadcasts.on_receipt(&mut self.ctx, now, speaker, origin, index);
                }
                Ok(Record::Ask { peer }) => self.links.on_record(LinkRecord::Query { peer }),
                Ok(Record::Heard { peer, millis }) => {
                    self.links.on_record(LinkRecord::Reply { peer, millis });
                }
                Ok(Record::Repeat { millis, times }) => self.heartbeats.on_record(millis, times),
                Ok(Record::Watch) => self.watch_connections.has_record = true,
                Ok(Record::Beacon { lighthouse, sequence, age }) => {
                    self.on_beacon(now, Beacon { lighthouse, sequence, age, interval: None });
                }
                Ok(Record::TimedBeacon { lighthouse, sequence, age, interval }) => {
                    let interval = Some(BEACON_INTERVAL_UNIT * interval);
                    self.on_beacon(now, Beacon { lighthouse, sequence, age, interval });
                }
                Ok(Record::TimedAnnouncement { announcement, lease }) => {
                    self.on_timed_announcement(now, announcement, lease, &payload);
                }
                Ok(Record::LeaderAnnouncement(herald)) => {
                    self.on_announcement(now, herald, &payload);
                }
                Ok(Record::Datacenter(word)) => self.apply_datacenter_record(now, &word),
                // These belong into a request for the table, a message about work, and a connection.
                Ok(Record::Newcomer(_) | Record::WorkDetails(_) | Record::Aes) => {}
                Err(error) => {
                    self.count_refused(error);
                    break;
                }
            }
        }
        for member in left {
            source = source.after(self.on_left(now, &member, &offered, source));
        }
        let asks = !offered.is_empty() || !wanted.is_empty() || tally.is_some() || about.is_some();
        if asks && let Some(id) = self.member_at(speaker, from) {
            self.broadcasts.request_missing(&mut self.ctx, now, from, &offered);
            if self.broadcasts.on_handover_response(&mut self.ctx, now, id, &wanted).is_none() {
                self.broadcasts.send_requested(&mut self.ctx, from, id, &wanted);
            }
            if let Some(tally) = tally {
                self.broadcasts.on_tally(&mut self.ctx, now, speaker, from, tally);
            }
            if let Some(bytes) = about {
                self.descriptions.on_record(&mut self.ctx, id, from, bytes);
            }
        }
        payload
    }

    /// Returns the member with this short id if it uses the address. As with acknowledgements, only
    /// such a sender gets more than it sent.
    fn member_at(&self, speaker: u32, from: SocketAddr) -> Option<MemberId> {
        self.ctx.members.by_short_id(speaker).filter(|id| *id != SELF && self.speaks_at(*id, from))
    }

    pub(super) fn count_refused(&mut self, error: DecodeError) {
        let counter = match error {
            DecodeError::BadVersion => &mut self.ctx.stats.dropped_version,
            DecodeError::Sealed => &mut self.ctx.stats.dropped_sealed,
            DecodeError::ForeignCluster => &mut self.ctx.stats.dropped_foreign_cluster,
            DecodeError::UnknownKind(_) => &mut self.ctx.stats.dropped_unknown_kind,
            DecodeError::Oversized => &mut self.ctx.stats.dropped_oversized,
            DecodeError::Truncated | DecodeError::BadField(_) => {
                &mut self.ctx.stats.dropped_malformed
            }
        };
        *counter += 1;
    }

    /// Records that a member was heard. Returns its id if it is known.
    fn note_sender(&mut self, now: Time, short_id: u32, from: SocketAddr) -> Option<MemberId> {
        let id = self.ctx.members.by_short_id(short_id).filter(|id| *id != SELF)?;
        let was_deaf = self.is_isolated(now);
        let last_heard = self.heard_other_than(SELF);
        let direct = self.is_direct(id, from);
        self.ctx.members.update(id, |member| {
            (member.heard, member.spoke) = (now, true);
            if direct {
                member.direct = now;
            }
        });
        if self.heard[0].0 != id {
            self.heard[1] = self.heard[0];
        }
        self.heard[0] = (id, now);
        if was_deaf {
            self.end_isolation(now);
        }
        if now.since(last_heard) > self.isolation_delay() {
            self.end_silence(now, last_heard);
        }
        self.explain_silence(now, id);
        if self.speaks_at(id, from) {
            self.on_heard_across(now, id, false);
        }
        Some(id)
    }

    /// Returns whether the member uses the address from which a datagram came. With keys, the
    /// session has proved this, and a host may have several addresses; without keys, only the
    /// advertised address counts.
    pub(super) fn speaks_at(&self, id: MemberId, from: SocketAddr) -> bool {
        self.channel.is_some() || self.ctx.members.get(id).is_some_and(|member| member.is_at(from))
    }

    /// Returns when any member other than `id` was last heard.
    pub(super) fn heard_other_than(&self, id: MemberId) -> Time {
        let other = self.heard.iter().find(|(heard, _)| *heard != id && *heard != SELF);
        other.map_or(Time::ZERO, |(_, at)| *at)
    }
}
