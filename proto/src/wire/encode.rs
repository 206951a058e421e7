//! Encoder of packets and records.

use super::record::{ANNOUNCED_LEASES, BEACON_INTERVALS};
use super::{
    BroadcastRecord, Candidacy, DatacenterRecord, Identity, IndexSet, LeaderAnnouncement,
    MAX_BROADCAST_BYTES, MAX_PIECE_BYTES, MAX_TAGS_BYTES, MIN_PACKET_BYTES, MemberRecord, Message,
    NO_DATACENTER, Record, SHORT_NAME_BYTES, VERSION, WitnessSet, is_valid_name,
};
use crate::wire::election::put_owner;
use crate::wire::fields::{Sink, address_flags, identity_flags};
use crate::wire::kinds::{
    ELIGIBLE, HAS_CANDIDACY, HAS_DATACENTER, HAS_SOURCE, HAS_TAGS, LIGHTHOUSE, RECEIPT_WANTED,
    SEEKS, WITNESS_SHIFT, message as message_kind, record as record_kind,
};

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

    /// Room for records, in bytes.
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
        self.push_body(body_of(record))
    }

    /// Appends a member record, as [`push`](Self::push) does.
    pub fn push_member(&mut self, member: &MemberRecord) -> bool {
        self.push_body(Body::member(member))
    }

    /// Appends a broadcast, as [`push`](Self::push) does.
    pub fn push_broadcast(&mut self, broadcast: &BroadcastRecord) -> bool {
        self.push_body(Body::broadcast(broadcast))
    }

    fn push_body(&mut self, body: Option<Body<'_>>) -> bool {
        let room = self.remaining();
        body.filter(|body| body.record_len() <= room)
            .inspect(|body| body.put_record(self.out))
            .is_some()
    }
}

/// Length of a record in a packet, with kind and length. Returns `None` if every receiver would
/// refuse the record, because its name is invalid or its tags or payload exceed their limit.
#[must_use]
pub fn record_len(record: &Record) -> Option<usize> {
    body_of(record).map(|body| body.record_len())
}

/// Length of a member record; see [`record_len`].
#[must_use]
pub fn member_record_len(member: &MemberRecord) -> Option<usize> {
    Body::member(member).map(|body| body.record_len())
}

/// Length of a broadcast record; see [`record_len`].
#[must_use]
pub fn broadcast_record_len(broadcast: &BroadcastRecord) -> Option<usize> {
    Body::broadcast(broadcast).map(|body| body.record_len())
}

/// Writes the header and the message of a packet.
pub(super) fn put_start(out: &mut Vec<u8>, cluster_tag: u32, message: &Message) {
    out.push(VERSION);
    out.extend_from_slice(&0_u16.to_le_bytes());
    out.extend_from_slice(&cluster_tag.to_le_bytes());
    let mut length = 0_usize;
    let kind = put_fields(&mut length, message);
    // At most 79 bytes, in a PROMISE.
    out.extend_from_slice(&[kind, length as u8]);
    put_fields(out, message);
}

/// Writes the fields of a message and returns its kind.
#[expect(clippy::too_many_lines, reason = "one arm for each kind of message")]
fn put_fields(out: &mut impl Sink, message: &Message) -> u8 {
    match message {
        Message::Ping { sequence, from, to } => {
            put_u32s(out, &[*sequence, *from, *to]);
            message_kind::PING
        }
        Message::Ack { sequence, from, incarnation } => {
            put_u32s(out, &[*sequence, *from]);
            out.put_varint(u64::from(*incarnation));
            message_kind::ACK
        }
        Message::PingReq { sequence, from, to, target } => {
            put_u32s(out, &[*sequence, *from, *to]);
            out.put(&[address_flags(target)]);
            out.put_address(target);
            message_kind::PING_REQ
        }
        Message::Nack { sequence, from } => {
            put_u32s(out, &[*sequence, *from]);
            message_kind::NACK
        }
        Message::Gossip { from } => {
            put_u32s(out, &[*from]);
            message_kind::GOSSIP
        }
        Message::Announce {} => message_kind::ANNOUNCE,
        Message::KeysAsk { sequence, from, first } => {
            put_u32s(out, &[*sequence, *from]);
            out.put(&first.to_le_bytes());
            message_kind::KEYS_ASK
        }
        Message::KeysTell { sequence, from, ids } => {
            put_u32s(out, &[*sequence, *from]);
            let ids = ids.as_slice();
            out.put(&[ids.len() as u8]); // at most 8
            for id in ids {
                out.put(&id.to_le_bytes());
            }
            message_kind::KEYS_TELL
        }
        Message::SyncRequest { from, flags } => {
            put_u32s(out, &[*from]);
            out.put(&[*flags]);
            message_kind::SYNC_REQUEST
        }
        Message::Elect { from, configuration, word } => word.put(out, *from, *configuration),
        Message::Claim { from, message } => message.put(out, *from),
        Message::Ended { from, short_id, owner } => {
            put_u32s(out, &[*from, *short_id]);
            put_owner(out, owner);
            message_kind::ENDED
        }
        Message::EndedAck { from, short_id } => {
            put_u32s(out, &[*from, *short_id]);
            message_kind::ENDED_ACK
        }
        Message::Direct { sequence, from, to } => {
            put_u32s(out, &[*sequence, *from, *to]);
            message_kind::DIRECT
        }
        Message::DirectAck { sequence, from } => {
            put_u32s(out, &[*sequence, *from]);
            message_kind::DIRECT_ACK
        }
        Message::DirectStream { sequence, from, to } => {
            put_u32s(out, &[*sequence, *from, *to]);
            message_kind::DIRECT_STREAM
        }
        Message::DirectStreamAck { sequence, from } => {
            put_u32s(out, &[*sequence, *from]);
            message_kind::DIRECT_STREAM_ACK
        }
        Message::ReportAsk { from, to } => {
            put_u32s(out, &[*from, *to]);
            message_kind::REPORT_ASK
        }
        Message::ReportTell { from } => {
            put_u32s(out, &[*from]);
            message_kind::REPORT_TELL
        }
        Message::ClaimRows { from, to } => {
            put_u32s(out, &[*from, *to]);
            message_kind::CLAIM_ROWS
        }
        Message::Register { from } => {
            put_u32s(out, &[*from]);
            message_kind::REGISTER
        }
        Message::JobLease { from, configuration } => {
            put_u32s(out, &[*from]);
            out.put(&configuration.to_le_bytes());
            message_kind::JOB_LEASE
        }
        Message::WatchOpen { from, to } => {
            put_u32s(out, &[*from, *to]);
            message_kind::WATCH_OPEN
        }
        Message::GroupOpen { from, to, epoch, acknowledged } => {
            put_u32s(out, &[*from, *to]);
            out.put(&epoch.to_le_bytes());
            out.put(&acknowledged.to_le_bytes());
            message_kind::GROUP_OPEN
        }
        Message::GroupOpened { from, delivered } => {
            put_u32s(out, &[*from]);
            out.put(&delivered.to_le_bytes());
            message_kind::GROUP_OPENED
        }
        Message::WorkAsk { from, to, sent, version, weight } => {
            put_u32s(out, &[*from, *to]);
            out.put(&sent.to_le_bytes());
            out.put(&version.to_le_bytes());
            out.put(&[*weight]);
            message_kind::WORK_ASK
        }
        Message::WorkTell { from, to, sent, version } => {
            put_u32s(out, &[*from, *to]);
            out.put(&sent.to_le_bytes());
            out.put(&version.to_le_bytes());
            message_kind::WORK_TELL
        }
        Message::GroupCopy { from, to, epoch, acknowledged } => {
            put_u32s(out, &[*from, *to]);
            out.put(&epoch.to_le_bytes());
            out.put(&acknowledged.to_le_bytes());
            message_kind::GROUP_COPY
        }
        Message::GroupCopied { from, to, epoch, delivered } => {
            put_u32s(out, &[*from, *to]);
            out.put(&epoch.to_le_bytes());
            out.put(&delivered.to_le_bytes());
            message_kind::GROUP_COPIED
        }
        Message::SyncResponse { from, flags } => {
            put_u32s(out, &[*from]);
            out.put(&[*flags]);
            message_kind::SYNC_RESPONSE
        }
    }
}

fn put_u32s(out: &mut impl Sink, numbers: &[u32]) {
    for number in numbers {
        out.put(&number.to_le_bytes());
    }
}

/// A valid record with the results that the encoder needs more than once.
#[derive(Clone, Copy, Debug)]
pub(super) struct Body<'a> {
    content: Content<'a>,
    identity_flags: u8,
    /// Length of the body, without kind and length.
    length: usize,
}

#[derive(Clone, Copy, Debug)]
enum Content<'a> {
    Member(&'a MemberRecord),
    Broadcast(&'a BroadcastRecord),
    Digest(&'a [u8; 16]),
    Beacon(u32, u32, u32, Option<u32>),
    Receipt(u32, u32),
    LeaderAnnouncement(LeaderAnnouncement, Option<u32>),
    Have(IndexSet),
    Want(IndexSet),
    Piece(&'a [u8]),
    Datacenter(&'a DatacenterRecord),
    Ask(u32),
    Heard(u32, u32),
    Repeat(u32, u8),
    Watch,
    Aes,
    WorkDetails(&'a [u8]),
    Tally(super::Tally),
    Newcomer(&'a MemberRecord),
    Tombstone(&'a super::Tombstone),
    About(&'a [u8]),
}

/// Returns `None` for a record that every receiver would refuse.
pub(super) fn body_of(record: &Record) -> Option<Body<'_>> {
    let simple = |content| Some(Body::of(content, 0));
    match record {
        Record::Member(member) => Body::member(member),
        Record::Newcomer(member) => Body::newcomer(member),
        Record::Broadcast(broadcast) => Body::broadcast(broadcast),
        Record::Digest(digest) => simple(Content::Digest(digest)),
        Record::Beacon { lighthouse, sequence, age } => {
            simple(Content::Beacon(*lighthouse, *sequence, *age, None))
        }
        Record::TimedBeacon { interval, .. } if !BEACON_INTERVALS.contains(interval) => None,
        Record::TimedBeacon { lighthouse, sequence, age, interval } => {
            simple(Content::Beacon(*lighthouse, *sequence, *age, Some(*interval)))
        }
        Record::LeaderAnnouncement(announcement) => {
            simple(Content::LeaderAnnouncement(*announcement, None))
        }
        Record::TimedAnnouncement { lease, .. } if !ANNOUNCED_LEASES.contains(lease) => None,
        Record::TimedAnnouncement { announcement, lease } => {
            simple(Content::LeaderAnnouncement(*announcement, Some(*lease)))
        }
        Record::Receipt { origin, index } => simple(Content::Receipt(*origin, *index)),
        Record::Have(set) => simple(Content::Have(*set)),
        Record::Want(set) => simple(Content::Want(*set)),
        Record::Piece(bytes) | Record::WorkDetails(bytes) if bytes.len() > MAX_PIECE_BYTES => None,
        Record::Piece(bytes) => simple(Content::Piece(bytes)),
        Record::WorkDetails(bytes) => simple(Content::WorkDetails(bytes)),
        Record::Tally(tally) => simple(Content::Tally(*tally)),
        Record::Tombstone(it) => is_valid_name(&it.identity.name)
            .then(|| Body::of(Content::Tombstone(it), identity_flags(&it.address, &it.identity))),
        Record::About(bytes) if bytes.len() > super::about::MAX_BYTES => None,
        Record::About(bytes) => simple(Content::About(bytes)),
        Record::Datacenter(record) => simple(Content::Datacenter(record)),
        Record::Ask { peer } => simple(Content::Ask(*peer)),
        Record::Heard { peer, millis } => simple(Content::Heard(*peer, *millis)),
        Record::Repeat { millis, times } => simple(Content::Repeat(*millis, *times)),
        Record::Watch => simple(Content::Watch),
        Record::Aes => simple(Content::Aes),
    }
}

impl<'a> Body<'a> {
    fn of(content: Content<'a>, identity_flags: u8) -> Self {
        let mut body = Self { content, identity_flags, length: 0 };
        let mut length = 0;
        body.put_body(&mut length);
        body.length = length;
        body
    }

    pub fn member(member: &'a MemberRecord) -> Option<Self> {
        Self::about(member, Content::Member(member))
    }

    fn newcomer(member: &'a MemberRecord) -> Option<Self> {
        Self::about(member, Content::Newcomer(member))
    }

    fn about(member: &MemberRecord, content: Content<'a>) -> Option<Self> {
        let tags = member.tags.as_ref().map_or(0, |tags| tags.len());
        (tags <= MAX_TAGS_BYTES && is_valid_name(&member.identity.name)).then(|| {
            let flags = identity_flags(&member.address, &member.identity);
            Self::of(content, flags)
        })
    }

    pub fn broadcast(broadcast: &'a BroadcastRecord) -> Option<Self> {
        (broadcast.bytes.len() <= MAX_BROADCAST_BYTES && is_valid_name(&broadcast.origin.name))
            .then(|| {
                let flags = identity_flags(&broadcast.address, &broadcast.origin);
                Self::of(Content::Broadcast(broadcast), flags)
            })
    }

    /// Length with kind and length field.
    pub fn record_len(&self) -> usize {
        let mut length = 1_usize;
        length.put_varint(self.length as u64);
        length + self.length
    }

    pub fn put_record(&self, out: &mut Vec<u8>) {
        let is_long = |identity: &Identity| identity.name.len() > SHORT_NAME_BYTES;
        out.push(match self.content {
            Content::Member(member) if is_long(&member.identity) => record_kind::LONG_MEMBER,
            Content::Member(_) => record_kind::MEMBER,
            Content::Broadcast(it) if is_long(&it.origin) => record_kind::LONG_BROADCAST,
            Content::Broadcast(_) => record_kind::BROADCAST,
            Content::Digest(_) => record_kind::DIGEST,
            Content::Beacon(..) => record_kind::BEACON,
            Content::Receipt(..) => record_kind::RECEIPT,
            Content::LeaderAnnouncement(..) => record_kind::LEADER,
            Content::Have(_) => record_kind::HAVE,
            Content::Want(_) => record_kind::WANT,
            Content::Piece(_) => record_kind::PIECE,
            Content::WorkDetails(_) => record_kind::WORK_DETAILS,
            Content::Tally(_) => record_kind::TALLY,
            Content::Tombstone(_) => record_kind::TOMBSTONE,
            Content::About(_) => record_kind::ABOUT,
            Content::Datacenter(_) => record_kind::DATACENTER,
            Content::Ask(_) => record_kind::ASK,
            Content::Heard(..) => record_kind::HEARD,
            Content::Newcomer(member) if is_long(&member.identity) => record_kind::LONG_NEWCOMER,
            Content::Repeat(..) => record_kind::REPEAT,
            Content::Watch => record_kind::WATCH,
            Content::Aes => record_kind::AES,
            Content::Newcomer(_) => record_kind::NEWCOMER,
        });
        out.put_varint(self.length as u64);
        self.put_body(out);
    }

    fn put_body(&self, out: &mut impl Sink) {
        match self.content {
            Content::Member(member) | Content::Newcomer(member) => {
                put_member(out, self.identity_flags, member);
            }
            Content::Broadcast(broadcast) => put_broadcast(out, self.identity_flags, broadcast),
            Content::Digest(digest) => out.put(digest),
            Content::Tally(tally) => {
                put_u32s(out, &[tally.origin, tally.member]);
                [tally.after, tally.last, tally.age_millis]
                    .into_iter()
                    .for_each(|it| out.put_varint(it.into()));
            }
            Content::Tombstone(tombstone) => {
                out.put(&[self.identity_flags]);
                out.put_addressed_identity(
                    self.identity_flags,
                    &tombstone.address,
                    &tombstone.identity,
                );
                out.put_varint(tombstone.incarnation.into());
                out.put_varint(tombstone.age_millis.into());
            }
            Content::Piece(bytes) | Content::WorkDetails(bytes) | Content::About(bytes) => {
                out.put_prefixed(bytes);
            }
            Content::Beacon(lighthouse, sequence, age, interval) => {
                put_u32s(out, &[lighthouse]);
                out.put_varint(u64::from(sequence));
                out.put_varint(u64::from(age));
                if let Some(interval) = interval {
                    out.put_varint(u64::from(interval));
                }
            }
            Content::LeaderAnnouncement(announcement, lease) => {
                out.put(&[announcement.scope]);
                out.put(&announcement.term.to_le_bytes());
                put_u32s(out, &[announcement.sequence, announcement.leader]);
                if let Some(lease) = lease {
                    out.put_varint(u64::from(lease));
                }
            }
            Content::Receipt(origin, index) => put_u32s(out, &[origin, index]),
            Content::Datacenter(record) => {
                out.put(&[record.observer, record.number, record.witnesses.len() as u8]);
                out.put(&record.version.to_le_bytes());
                put_witnesses(out, &record.witnesses);
            }
            Content::Ask(peer) => put_u32s(out, &[peer]),
            Content::Heard(peer, millis) => {
                put_u32s(out, &[peer]);
                out.put_varint(u64::from(millis));
            }
            Content::Repeat(millis, times) => {
                out.put_varint(u64::from(millis));
                out.put(&[times]);
            }
            Content::Watch | Content::Aes => {}
            Content::Have(set) | Content::Want(set) => {
                put_u32s(out, &[set.origin, set.highest, set.below]);
            }
        }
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
    out.put_varint(u64::from(member.incarnation));
    if has_datacenter {
        out.put(&[member.datacenter]);
    }
    if has_candidacy {
        let Candidacy { eligible, priority, seeks } = member.candidacy;
        out.put(&[flag(eligible, ELIGIBLE) | flag(seeks, SEEKS), priority]);
    }
    if member.source != 0 {
        out.put(&member.source.to_le_bytes());
    }
    if let Some(tags) = &member.tags {
        out.put_prefixed(tags);
    }
    put_witnesses(out, &member.witnesses);
}

fn put_witnesses(out: &mut impl Sink, witnesses: &WitnessSet) {
    for witness in witnesses.as_slice() {
        out.put(&witness.short_id.to_le_bytes());
        out.put(&[witness.evidence as u8]);
    }
}

fn put_broadcast(out: &mut impl Sink, identity_flags: u8, broadcast: &BroadcastRecord) {
    let receipt = if broadcast.receipt { RECEIPT_WANTED } else { 0 };
    out.put(&[identity_flags | receipt]);
    out.put_addressed_identity(identity_flags, &broadcast.address, &broadcast.origin);
    out.put_varint(u64::from(broadcast.index));
    out.put_prefixed(&broadcast.bytes);
}
