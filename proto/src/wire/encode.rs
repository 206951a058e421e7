//! Encoder of packets and records.

use std::net::SocketAddr;

use super::election::put_owner;
use super::fields::{Sink, address_flags, identity_flags};
use super::kinds::{
    HAS_CANDIDACY, HAS_DATACENTER, HAS_SOURCE, HAS_TAGS, LIGHTHOUSE, RECEIPT_WANTED, WITNESS_SHIFT,
    message as message_kind, record as record_kind,
};
use super::record::{ANNOUNCED_LEASES, BEACON_INTERVALS};
use super::{
    BroadcastRecord, Candidacy, Identity, MAX_BROADCAST_BYTES, MAX_PIECE_BYTES, MAX_TAGS_BYTES,
    MIN_PACKET_BYTES, MemberRecord, Message, NO_DATACENTER, Record, SHORT_NAME_BYTES, VERSION,
    WitnessSet, is_valid_name,
};
use crate::release::UNSTATED;

/// Writes one packet: header and message first, then records while they fit.
#[derive(Debug)]
pub struct PacketWriter<'a> {
    out: &'a mut Vec<u8>,
    start: usize,
    max_bytes: usize,
}

impl<'a> PacketWriter<'a> {
    /// Appends header and message to `out`. Bytes that `out` already contains stay and do not
    /// count. `max_bytes` is at least [`MIN_PACKET_BYTES`](crate::wire::MIN_PACKET_BYTES).
    pub fn new(
        out: &'a mut Vec<u8>,
        cluster_tag: u32,
        message: &Message,
        max_bytes: usize,
    ) -> Self {
        let start = out.len();
        put_start(out, cluster_tag, message);
        Self { out, start, max_bytes: max_bytes.max(MIN_PACKET_BYTES) }
    }

    /// Length of the packet so far.
    #[must_use]
    pub fn written(&self) -> usize {
        self.out.len() - self.start
    }

    /// Capacity for records, in bytes.
    #[must_use]
    pub fn remaining(&self) -> usize {
        self.max_bytes.saturating_sub(self.written())
    }

    /// Whether [`push`](Self::push) would write the record.
    #[must_use]
    pub fn fits(&self, record: &Record) -> bool {
        record_len(record).is_some_and(|length| length <= self.remaining())
    }

    /// Appends a record. Returns `false` and writes nothing if the record does not fit or cannot be
    /// encoded (see [`record_len`]).
    pub fn push(&mut self, record: &Record) -> bool {
        self.push_body(CheckedRecord::record(record))
    }

    /// Appends a member record, as [`push`](Self::push) does.
    pub fn push_member(&mut self, member: &MemberRecord) -> bool {
        self.push_body(CheckedRecord::member(member))
    }

    /// Appends a broadcast, as [`push`](Self::push) does.
    pub fn push_broadcast(&mut self, broadcast: &BroadcastRecord) -> bool {
        self.push_body(CheckedRecord::broadcast(broadcast))
    }

    fn push_body(&mut self, body: Option<CheckedRecord<'_>>) -> bool {
        let room = self.remaining();
        let Some(body) = body.filter(|body| body.record_len() <= room) else { return false };
        body.put_record(self.out);
        true
    }
}

/// Length of a record in a packet, with kind and length. Returns `None` if every receiver would
/// refuse the record, because its name is invalid or its tags or payload exceed their limit.
#[must_use]
pub fn record_len(record: &Record) -> Option<usize> {
    CheckedRecord::record(record).map(|body| body.record_len())
}

/// Length of a member record; see [`record_len`].
#[must_use]
pub fn member_record_len(member: &MemberRecord) -> Option<usize> {
    CheckedRecord::member(member).map(|body| body.record_len())
}

/// Length of a broadcast record; see [`record_len`].
#[must_use]
pub fn broadcast_record_len(broadcast: &BroadcastRecord) -> Option<usize> {
    CheckedRecord::broadcast(broadcast).map(|body| body.record_len())
}

/// Writes the header and the message of a packet.
pub(super) fn put_start(out: &mut Vec<u8>, cluster_tag: u32, message: &Message) {
    out.put(&[VERSION, 0, 0]); // without a key id
    out.put_u32(cluster_tag);
    // The first pass only counts the bytes, because the length precedes the fields.
    let mut length = 0_usize;
    let kind = put_fields(&mut length, message);
    // At most 79 bytes, in a PROMISE.
    out.extend_from_slice(&[kind, length as u8]);
    put_fields(out, message);
}

/// Writes the fields of a message and returns its kind.
#[expect(clippy::too_many_lines, reason = "one arm for each kind of message")]
fn put_fields(out: &mut impl Sink, message: &Message) -> u8 {
    match *message {
        Message::Ping { sequence, from, to } => {
            put_u32s(out, &[sequence, from, to]);
            message_kind::PING
        }
        Message::Ack { sequence, from, incarnation } => {
            put_u32s(out, &[sequence, from]);
            out.put_varint(incarnation.into());
            message_kind::ACK
        }
        Message::PingReq { sequence, from, to, target } => {
            put_u32s(out, &[sequence, from, to]);
            out.put(&[address_flags(&target)]);
            out.put_address(&target);
            message_kind::PING_REQ
        }
        Message::Nack { sequence, from } => {
            put_u32s(out, &[sequence, from]);
            message_kind::NACK
        }
        Message::Gossip { from } => {
            out.put_u32(from);
            message_kind::GOSSIP
        }
        Message::Announce {} => message_kind::ANNOUNCE,
        Message::KeysAsk { sequence, from, first } => {
            put_u32s(out, &[sequence, from]);
            out.put(&first.to_le_bytes());
            message_kind::KEYS_ASK
        }
        Message::KeysTell { sequence, from, ids } => {
            put_u32s(out, &[sequence, from]);
            let ids = ids.as_slice();
            out.put(&[ids.len() as u8]); // at most 8
            for id in ids {
                out.put(&id.to_le_bytes());
            }
            message_kind::KEYS_TELL
        }
        Message::SyncRequest { from, flags, release } => {
            out.put_u32(from);
            out.put(&[flags]);
            out.put(Some(release).filter(|release| *release != UNSTATED).as_slice());
            message_kind::SYNC_REQUEST
        }
        Message::Elect { from, configuration, word } => word.put(out, from, configuration),
        Message::Claim { from, message } => message.put(out, from),
        Message::Ended { from, short_id, owner } => {
            put_u32s(out, &[from, short_id]);
            put_owner(out, &owner);
            message_kind::ENDED
        }
        Message::EndedAck { from, short_id } => {
            put_u32s(out, &[from, short_id]);
            message_kind::ENDED_ACK
        }
        Message::Direct { sequence, from, to } => {
            put_u32s(out, &[sequence, from, to]);
            message_kind::DIRECT
        }
        Message::DirectAck { sequence, from } => {
            put_u32s(out, &[sequence, from]);
            message_kind::DIRECT_ACK
        }
        Message::DirectStream { sequence, from, to } => {
            put_u32s(out, &[sequence, from, to]);
            message_kind::DIRECT_STREAM
        }
        Message::DirectStreamAck { sequence, from } => {
            put_u32s(out, &[sequence, from]);
            message_kind::DIRECT_STREAM_ACK
        }
        Message::ReportAsk { from, to } => {
            put_u32s(out, &[from, to]);
            message_kind::REPORT_ASK
        }
        Message::ReportTell { from } => {
            out.put_u32(from);
            message_kind::REPORT_TELL
        }
        Message::ClaimRows { from, to } => {
            put_u32s(out, &[from, to]);
            message_kind::CLAIM_ROWS
        }
        Message::Register { from } => {
            out.put_u32(from);
            message_kind::REGISTER
        }
        Message::JobLease { from, configuration } => {
            out.put_u32(from);
            out.put_u64(configuration);
            message_kind::JOB_LEASE
        }
        Message::WatchOpen { from, to } => {
            put_u32s(out, &[from, to]);
            message_kind::WATCH_OPEN
        }
        Message::GroupOpen { from, to, epoch, acknowledged } => {
            put_u32s(out, &[from, to]);
            out.put_u64(epoch);
            out.put_u64(acknowledged);
            message_kind::GROUP_OPEN
        }
        Message::GroupOpened { from, delivered, release } => {
            out.put_u32(from);
            out.put_u64(delivered);
            out.put(&[release]);
            message_kind::GROUP_OPENED
        }
        Message::WorkAsk { from, to, sent, version, weight } => {
            put_u32s(out, &[from, to]);
            out.put_u64(sent);
            out.put_u64(version);
            out.put(&[weight]);
            message_kind::WORK_ASK
        }
        Message::WorkTell { from, to, sent, version } => {
            put_u32s(out, &[from, to]);
            out.put_u64(sent);
            out.put_u64(version);
            message_kind::WORK_TELL
        }
        Message::GroupCopy { from, to, epoch, acknowledged } => {
            put_u32s(out, &[from, to]);
            out.put_u64(epoch);
            out.put_u64(acknowledged);
            message_kind::GROUP_COPY
        }
        Message::GroupCopied { from, to, epoch, delivered } => {
            put_u32s(out, &[from, to]);
            out.put_u64(epoch);
            out.put_u64(delivered);
            message_kind::GROUP_COPIED
        }
        Message::SyncResponse { from, flags, release } => {
            out.put_u32(from);
            out.put(&[flags]);
            out.put(Some(release).filter(|release| *release != UNSTATED).as_slice());
            message_kind::SYNC_RESPONSE
        }
    }
}

fn put_u32s(out: &mut impl Sink, numbers: &[u32]) {
    for number in numbers {
        out.put_u32(*number);
    }
}

/// A valid record with the results that the encoder needs more than once.
#[derive(Clone, Copy, Debug)]
pub(super) struct CheckedRecord<'a> {
    content: RecordContent<'a>,
    identity_flags: u8,
    kind: u8,
    /// Length of the body, without kind and length.
    length: usize,
}

/// A record, or the content of one that the caller has not wrapped.
#[derive(Clone, Copy, Debug)]
enum RecordContent<'a> {
    Record(&'a Record),
    Member(&'a MemberRecord),
    Broadcast(&'a BroadcastRecord),
}

/// The constructors return `None` for a record that every receiver would reject.
impl<'a> CheckedRecord<'a> {
    pub fn record(record: &'a Record) -> Option<Self> {
        let is_valid = match record {
            Record::Member(member) => return Self::member(member),
            Record::Broadcast(broadcast) => return Self::broadcast(broadcast),
            Record::Newcomer(member) => {
                return Self::with_member(member, RecordContent::Record(record));
            }
            Record::Tombstone(tombstone) => {
                return Self::identified(
                    RecordContent::Record(record),
                    &tombstone.address,
                    &tombstone.identity,
                );
            }
            Record::TimedBeacon { interval, .. } => BEACON_INTERVALS.contains(interval),
            Record::TimedAnnouncement { lease, .. } => ANNOUNCED_LEASES.contains(lease),
            Record::Piece(bytes) | Record::WorkDetails(bytes) => bytes.len() <= MAX_PIECE_BYTES,
            Record::About(bytes) => bytes.len() <= super::about::MAX_BYTES,
            Record::Digest(_)
            | Record::Beacon { .. }
            | Record::LeaderAnnouncement(_)
            | Record::Receipt { .. }
            | Record::Have(_)
            | Record::Want(_)
            | Record::Datacenter(_)
            | Record::Ask { .. }
            | Record::Heard { .. }
            | Record::Repeat { .. }
            | Record::Watch
            | Record::Tally(_) => true,
        };
        is_valid.then(|| Self::measured(RecordContent::Record(record), 0))
    }

    pub fn member(member: &'a MemberRecord) -> Option<Self> {
        Self::with_member(member, RecordContent::Member(member))
    }

    pub fn broadcast(broadcast: &'a BroadcastRecord) -> Option<Self> {
        Self::identified(RecordContent::Broadcast(broadcast), &broadcast.address, &broadcast.origin)
            .filter(|_| broadcast.bytes.len() <= MAX_BROADCAST_BYTES)
    }

    fn with_member(member: &MemberRecord, content: RecordContent<'a>) -> Option<Self> {
        Self::identified(content, &member.address, &member.identity)
            .filter(|_| member.tags.as_ref().is_none_or(|tags| tags.len() <= MAX_TAGS_BYTES))
    }

    /// Checks a record that contains an address and an identity.
    fn identified(
        content: RecordContent<'a>,
        address: &SocketAddr,
        identity: &Identity,
    ) -> Option<Self> {
        is_valid_name(&identity.name)
            .then(|| Self::measured(content, identity_flags(address, identity)))
    }

    /// Finds the kind and the length of a record by encoding it into a byte counter.
    fn measured(content: RecordContent<'a>, identity_flags: u8) -> Self {
        let mut length = 0;
        let kind = put_content(&mut length, identity_flags, content);
        Self { content, identity_flags, kind, length }
    }

    /// Length with kind and length field.
    pub fn record_len(&self) -> usize {
        let mut length = 1_usize;
        length.put_varint(self.length as u64);
        length + self.length
    }

    pub fn put_record(&self, out: &mut Vec<u8>) {
        out.push(self.kind);
        out.put_varint(self.length as u64);
        put_content(out, self.identity_flags, self.content);
    }
}

/// Writes the body of a record and returns its kind.
#[expect(clippy::too_many_lines, reason = "one arm for each kind of record")]
fn put_content(out: &mut impl Sink, identity_flags: u8, content: RecordContent<'_>) -> u8 {
    let is_long = |identity: &Identity| identity.name.len() > SHORT_NAME_BYTES;
    let record = match content {
        RecordContent::Member(member) => {
            put_member(out, identity_flags, member);
            return if is_long(&member.identity) {
                record_kind::LONG_MEMBER
            } else {
                record_kind::MEMBER
            };
        }
        RecordContent::Broadcast(broadcast) => {
            put_broadcast(out, identity_flags, broadcast);
            return if is_long(&broadcast.origin) {
                record_kind::LONG_BROADCAST
            } else {
                record_kind::BROADCAST
            };
        }
        RecordContent::Record(record) => record,
    };
    match record {
        Record::Member(member) => put_content(out, identity_flags, RecordContent::Member(member)),
        Record::Broadcast(broadcast) => {
            put_content(out, identity_flags, RecordContent::Broadcast(broadcast))
        }
        Record::Newcomer(member) => {
            put_member(out, identity_flags, member);
            if is_long(&member.identity) {
                record_kind::LONG_NEWCOMER
            } else {
                record_kind::NEWCOMER
            }
        }
        Record::Tombstone(tombstone) => {
            out.put(&[identity_flags]);
            out.put_addressed_identity(identity_flags, &tombstone.address, &tombstone.identity);
            put_varints(out, &[tombstone.incarnation, tombstone.age_millis]);
            record_kind::TOMBSTONE
        }
        Record::Digest(digest) => {
            out.put(digest);
            record_kind::DIGEST
        }
        &Record::Beacon { lighthouse, sequence, age } => {
            out.put_u32(lighthouse);
            put_varints(out, &[sequence, age]);
            record_kind::BEACON
        }
        &Record::TimedBeacon { lighthouse, sequence, age, interval } => {
            out.put_u32(lighthouse);
            put_varints(out, &[sequence, age, interval]);
            record_kind::BEACON
        }
        Record::LeaderAnnouncement(announcement)
        | Record::TimedAnnouncement { announcement, .. } => {
            out.put(&[announcement.scope]);
            out.put_u64(announcement.term);
            put_u32s(out, &[announcement.sequence, announcement.leader]);
            if let Record::TimedAnnouncement { lease, .. } = *record {
                out.put_varint(lease.into());
            }
            record_kind::LEADER
        }
        &Record::Receipt { origin, index } => {
            put_u32s(out, &[origin, index]);
            record_kind::RECEIPT
        }
        Record::Have(set) => {
            put_u32s(out, &[set.origin, set.highest, set.below]);
            record_kind::HAVE
        }
        Record::Want(set) => {
            put_u32s(out, &[set.origin, set.highest, set.below]);
            record_kind::WANT
        }
        Record::Piece(bytes) => {
            out.put_prefixed(bytes);
            record_kind::PIECE
        }
        Record::WorkDetails(bytes) => {
            out.put_prefixed(bytes);
            record_kind::WORK_DETAILS
        }
        Record::About(bytes) => {
            out.put_prefixed(bytes);
            record_kind::ABOUT
        }
        Record::Tally(tally) => {
            put_u32s(out, &[tally.origin, tally.member]);
            put_varints(out, &[tally.after, tally.last, tally.age_millis]);
            record_kind::TALLY
        }
        Record::Datacenter(report) => {
            out.put(&[report.observer, report.number, report.witnesses.len() as u8]);
            out.put_u32(report.version);
            put_witnesses(out, &report.witnesses);
            record_kind::DATACENTER
        }
        &Record::Ask { peer } => {
            out.put_u32(peer);
            record_kind::ASK
        }
        &Record::Heard { peer, millis } => {
            out.put_u32(peer);
            out.put_varint(millis.into());
            record_kind::HEARD
        }
        &Record::Repeat { millis, times } => {
            out.put_varint(millis.into());
            out.put(&[times]);
            record_kind::REPEAT
        }
        Record::Watch => record_kind::WATCH,
    }
}

fn put_varints(out: &mut impl Sink, numbers: &[u32]) {
    for &number in numbers {
        out.put_varint(number.into());
    }
}

fn put_member(out: &mut impl Sink, identity_flags: u8, member: &MemberRecord) {
    let flag = |set: bool, flag: u8| if set { flag } else { 0 };
    let has_datacenter = member.datacenter != NO_DATACENTER;
    let has_candidacy = member.candidacy != Candidacy::default();
    let flags = identity_flags
        | flag(member.is_lighthouse, LIGHTHOUSE)
        | flag(has_candidacy, HAS_CANDIDACY)
        | flag(has_datacenter, HAS_DATACENTER)
        | flag(member.source != 0, HAS_SOURCE)
        | flag(member.tags.is_some(), HAS_TAGS);
    // The number of witnesses is at most 4 and fits into 3 bits.
    let state = member.status as u8 | (member.witnesses.len() as u8) << WITNESS_SHIFT;
    out.put(&[flags, state]);
    out.put_addressed_identity(flags, &member.address, &member.identity);
    out.put_varint(member.incarnation.into());
    if has_datacenter {
        out.put(&[member.datacenter]);
    }
    if has_candidacy {
        let Candidacy { eligible, priority, seeks } = member.candidacy;
        out.put_flags(&[eligible, seeks]);
        out.put(&[priority]);
    }
    if member.source != 0 {
        out.put_u32(member.source);
    }
    if let Some(tags) = &member.tags {
        out.put_prefixed(tags);
    }
    put_witnesses(out, &member.witnesses);
}

fn put_witnesses(out: &mut impl Sink, witnesses: &WitnessSet) {
    for witness in witnesses.as_slice() {
        out.put_u32(witness.short_id);
        out.put(&[witness.evidence as u8]);
    }
}

fn put_broadcast(out: &mut impl Sink, identity_flags: u8, broadcast: &BroadcastRecord) {
    let receipt = if broadcast.receipt { RECEIPT_WANTED } else { 0 };
    out.put(&[identity_flags | receipt]);
    out.put_addressed_identity(identity_flags, &broadcast.address, &broadcast.origin);
    out.put_varint(broadcast.index.into());
    out.put_prefixed(&broadcast.bytes);
}
