//! Decoder of packets and records.

use super::claims::ClaimMessage;
use super::election::{ElectionMessage, take_owner};
use super::fields::Reader;
use super::kinds::{
    HAS_CANDIDACY, HAS_DATACENTER, HAS_SOURCE, HAS_TAGS, LIGHTHOUSE, RECEIPT_WANTED, STATUS_MASK,
    WITNESS_MASK, WITNESS_SHIFT, message as kind, record,
};
use super::record::{ANNOUNCED_LEASES, BEACON_INTERVALS};
use super::{
    BroadcastRecord, Candidacy, Carrier, DatacenterRecord, DecodeError, Evidence, Header, IndexSet,
    KeyIds, LeaderAnnouncement, MAX_BROADCAST_BYTES, MAX_DATAGRAM_BYTES, MAX_FRAME_BYTES,
    MAX_NAME_BYTES, MAX_PIECE_BYTES, MAX_TAGS_BYTES, MemberRecord, Message, NO_DATACENTER, Record,
    SHORT_NAME_BYTES, Status, Tally, Tombstone, VERSION, WitnessSet,
};
use crate::release::UNSTATED;

/// A datagram or frame with a decoded message. Its records are decoded on demand.
#[derive(Clone, Debug)]
pub struct Packet<'a> {
    /// The unencrypted header.
    pub header: Header,
    /// The message.
    pub message: Message,
    /// The records.
    pub records: RecordIter<'a>,
}

impl<'a> Packet<'a> {
    /// Decodes the header and the message of a datagram or frame of the cluster `cluster_tag`. The
    /// records are decoded while the caller iterates over [`records`](Self::records), so a
    /// malformed record does not affect those before it.
    ///
    /// # Errors
    /// In this order: `BadVersion`, `Truncated` header, `ForeignCluster`, `Sealed`, `Oversized`,
    /// then the errors of the message. A known message in the wrong carrier is a
    /// `BadField("carrier")`. Additions of later versions are not errors.
    pub fn decode(
        bytes: &'a [u8],
        cluster_tag: u32,
        carrier: Carrier,
    ) -> Result<Self, DecodeError> {
        let limit = match carrier {
            Carrier::Datagram => MAX_DATAGRAM_BYTES,
            Carrier::Stream => MAX_FRAME_BYTES,
        };
        let mut reader = Reader::new(bytes);
        let header = decode_header(&mut reader, cluster_tag)?;
        if bytes.len() > limit {
            return Err(DecodeError::Oversized);
        }
        let kind = reader.u8()?;
        let length = usize::from(reader.u8()?);
        let message = decode_message(kind, Reader::new(reader.bytes(length)?))?;
        if message.carrier() != carrier {
            return Err(DecodeError::BadField("carrier"));
        }
        let records = RecordIter { rest: reader.rest(), skipped: 0 };
        Ok(Self { header, message, records })
    }
}

/// Decodes the frames of a stream that has arrived completely. Returns `Truncated` where the sequence breaks off.
/// Do not use it after an error.
pub(crate) fn packets(
    mut stream: &[u8],
    cluster_tag: u32,
) -> impl Iterator<Item = Result<Packet<'_>, DecodeError>> {
    std::iter::from_fn(move || {
        let frame = take_frame(&mut stream).transpose()?;
        Some(frame.and_then(|frame| Packet::decode(frame, cluster_tag, Carrier::Stream)))
    })
}

/// Decodes the first frame of a stream.
pub(crate) fn first_packet(stream: &[u8], cluster_tag: u32) -> Result<Packet<'_>, DecodeError> {
    packets(stream, cluster_tag).next().unwrap_or(Err(DecodeError::Truncated))
}

/// Returns `None` at the end of the sequence.
fn take_frame<'a>(stream: &mut &'a [u8]) -> Result<Option<&'a [u8]>, DecodeError> {
    let mut reader = Reader::new(stream);
    let frame = match reader.u32()? as usize {
        0 => return Ok(None),
        length @ ..=MAX_FRAME_BYTES => reader.bytes(length)?,
        _ => return Err(DecodeError::Oversized),
    };
    *stream = reader.rest();
    Ok(Some(frame))
}

/// Checks the version before the length, so that short input of another protocol counts as
/// `BadVersion` and not as `Truncated`.
fn decode_header(reader: &mut Reader<'_>, cluster_tag: u32) -> Result<Header, DecodeError> {
    let version = reader.u8()?;
    if version != VERSION {
        return Err(DecodeError::BadVersion);
    }
    let header = Header { version, key_id: reader.u16()?, cluster_tag: reader.u32()? };
    if header.cluster_tag != cluster_tag {
        return Err(DecodeError::ForeignCluster);
    }
    if header.key_id != 0 {
        return Err(DecodeError::Sealed);
    }
    Ok(header)
}

/// Ignores extra bytes in `fields`, because later versions may append fields.
#[expect(clippy::too_many_lines, reason = "one arm for each kind of message")]
fn decode_message(kind: u8, mut fields: Reader<'_>) -> Result<Message, DecodeError> {
    Ok(match kind {
        kind::PING => {
            Message::Ping { sequence: fields.u32()?, from: fields.u32()?, to: fields.u32()? }
        }
        kind::ACK => Message::Ack {
            sequence: fields.u32()?,
            from: fields.u32()?,
            incarnation: fields.varint_u32()?,
        },
        kind::PING_REQ => Message::PingReq {
            sequence: fields.u32()?,
            from: fields.u32()?,
            to: fields.u32()?,
            target: {
                let flags = fields.u8()?;
                fields.address(flags)?
            },
        },
        kind::NACK => Message::Nack { sequence: fields.u32()?, from: fields.u32()? },
        kind::GOSSIP => Message::Gossip { from: fields.u32()? },
        kind::ANNOUNCE => Message::Announce {},
        kind::KEYS_ASK => {
            Message::KeysAsk { sequence: fields.u32()?, from: fields.u32()?, first: fields.u16()? }
        }
        kind::KEYS_TELL => Message::KeysTell {
            sequence: fields.u32()?,
            from: fields.u32()?,
            ids: decode_key_ids(&mut fields)?,
        },
        kind::SYNC_REQUEST => Message::SyncRequest {
            from: fields.u32()?,
            flags: fields.u8()?,
            release: fields.u8().unwrap_or(UNSTATED),
        },
        kind::SYNC_RESPONSE => Message::SyncResponse {
            from: fields.u32()?,
            flags: fields.u8()?,
            release: fields.u8().unwrap_or(UNSTATED),
        },
        kind::ENDED => Message::Ended {
            from: fields.u32()?,
            short_id: fields.u32()?,
            owner: take_owner(&mut fields)?,
        },
        kind::ENDED_ACK => Message::EndedAck { from: fields.u32()?, short_id: fields.u32()? },
        kind::DIRECT => {
            Message::Direct { sequence: fields.u32()?, from: fields.u32()?, to: fields.u32()? }
        }
        kind::DIRECT_ACK => Message::DirectAck { sequence: fields.u32()?, from: fields.u32()? },
        kind::DIRECT_STREAM => Message::DirectStream {
            sequence: fields.u32()?,
            from: fields.u32()?,
            to: fields.u32()?,
        },
        kind::DIRECT_STREAM_ACK => {
            Message::DirectStreamAck { sequence: fields.u32()?, from: fields.u32()? }
        }
        kind::CLAIM_ASK..=kind::CLAIM_PAGE => {
            Message::Claim { from: fields.u32()?, message: ClaimMessage::take(kind, &mut fields)? }
        }
        kind::REPORT_ASK => Message::ReportAsk { from: fields.u32()?, to: fields.u32()? },
        kind::REPORT_TELL => Message::ReportTell { from: fields.u32()? },
        kind::CLAIM_ROWS => Message::ClaimRows { from: fields.u32()?, to: fields.u32()? },
        kind::REGISTER => Message::Register { from: fields.u32()? },
        kind::JOB_LEASE => Message::JobLease { from: fields.u32()?, configuration: fields.u64()? },
        kind::WATCH_OPEN => Message::WatchOpen { from: fields.u32()?, to: fields.u32()? },
        kind::GROUP_OPEN => Message::GroupOpen {
            from: fields.u32()?,
            to: fields.u32()?,
            epoch: fields.u64()?,
            acknowledged: fields.u64()?,
        },
        kind::GROUP_OPENED => Message::GroupOpened {
            from: fields.u32()?,
            delivered: fields.u64()?,
            release: fields.u8().unwrap_or(UNSTATED),
        },
        kind::WORK_ASK => Message::WorkAsk {
            from: fields.u32()?,
            to: fields.u32()?,
            sent: fields.u64()?,
            version: fields.u64()?,
            weight: fields.u8()?,
        },
        kind::WORK_TELL => Message::WorkTell {
            from: fields.u32()?,
            to: fields.u32()?,
            sent: fields.u64()?,
            version: fields.u64()?,
        },
        kind::GROUP_COPY => Message::GroupCopy {
            from: fields.u32()?,
            to: fields.u32()?,
            epoch: fields.u64()?,
            acknowledged: fields.u64()?,
        },
        kind::GROUP_COPIED => Message::GroupCopied {
            from: fields.u32()?,
            to: fields.u32()?,
            epoch: fields.u64()?,
            delivered: fields.u64()?,
        },
        kind::PREPARE..=kind::LIST_NEWS => Message::Elect {
            from: fields.u32()?,
            configuration: fields.u64()?,
            word: ElectionMessage::take(kind, &mut fields)?,
        },
        unknown => return Err(DecodeError::UnknownKind(unknown)),
    })
}

/// Ignores ids beyond the capacity, because later versions may send more.
fn decode_key_ids(fields: &mut Reader<'_>) -> Result<KeyIds, DecodeError> {
    let count = usize::from(fields.u8()?);
    let (ids, _) = fields.bytes(2 * count)?.as_chunks();
    Ok(ids.iter().copied().map(u16::from_le_bytes).collect())
}

/// Iterator over the records of a packet.
///
/// It skips and counts records of unknown kinds. After a malformed record it returns one error and
/// ends; the records before it stay valid.
#[derive(Clone, Debug)]
pub struct RecordIter<'a> {
    rest: &'a [u8],
    skipped: u32,
}

impl RecordIter<'_> {
    /// Number of records of unknown kinds so far.
    #[must_use]
    pub fn skipped(&self) -> u32 {
        self.skipped
    }
}

impl Iterator for RecordIter<'_> {
    type Item = Result<Record, DecodeError>;

    fn next(&mut self) -> Option<Self::Item> {
        while !self.rest.is_empty() {
            let mut reader = Reader::new(self.rest);
            let record = decode_record(&mut reader);
            self.rest = if record.is_ok() { reader.rest() } else { &[] };
            match record.transpose() {
                None => self.skipped += 1,
                known => return known,
            }
        }
        None
    }
}

impl std::iter::FusedIterator for RecordIter<'_> {}

/// Returns `None` for a kind that this version does not know. Ignores extra bytes in a body,
/// because later versions may append fields.
fn decode_record(reader: &mut Reader<'_>) -> Result<Option<Record>, DecodeError> {
    let kind = reader.u8()?;
    let mut body = Reader::new(reader.prefixed()?);
    Ok(Some(match kind {
        record::MEMBER => Record::Member(decode_member(&mut body, SHORT_NAME_BYTES)?),
        record::LONG_MEMBER => Record::Member(decode_member(&mut body, MAX_NAME_BYTES)?),
        record::BROADCAST => Record::Broadcast(decode_broadcast(&mut body, SHORT_NAME_BYTES)?),
        record::LONG_BROADCAST => Record::Broadcast(decode_broadcast(&mut body, MAX_NAME_BYTES)?),
        record::DIGEST => Record::Digest(body.array()?),
        record::BEACON => decode_beacon(&mut body)?,
        record::LEADER => decode_announcement(&mut body)?,
        record::RECEIPT => Record::Receipt { origin: body.u32()?, index: body.u32()? },
        record::HAVE => Record::Have(decode_indexes(&mut body)?),
        record::WANT => Record::Want(decode_indexes(&mut body)?),
        record::PIECE => Record::Piece(body.shared(MAX_PIECE_BYTES)?),
        record::DATACENTER => Record::Datacenter(decode_datacenter(&mut body)?),
        record::ASK => Record::Ask { peer: body.u32()? },
        record::HEARD => Record::Heard { peer: body.u32()?, millis: body.varint_u32()? },
        record::NEWCOMER => Record::Newcomer(decode_member(&mut body, SHORT_NAME_BYTES)?),
        record::LONG_NEWCOMER => Record::Newcomer(decode_member(&mut body, MAX_NAME_BYTES)?),
        record::WORK_DETAILS => Record::WorkDetails(body.shared(MAX_PIECE_BYTES)?),
        record::TALLY => Record::Tally(Tally {
            origin: body.u32()?,
            member: body.u32()?,
            after: body.varint_u32()?,
            last: body.varint_u32()?,
            age_millis: body.varint_u32()?,
        }),
        record::TOMBSTONE => Record::Tombstone(decode_tombstone(&mut body)?),
        record::ABOUT => Record::About(body.shared(super::about::MAX_BYTES)?),
        record::REPEAT => Record::Repeat { millis: body.varint_u32()?, times: body.u8()? },
        record::WATCH => Record::Watch,
        _ => return Ok(None),
    }))
}

/// A missing or invalid interval gives a plain beacon, not an error.
fn decode_beacon(body: &mut Reader<'_>) -> Result<Record, DecodeError> {
    let (lighthouse, sequence, age) = (body.u32()?, body.varint_u32()?, body.varint_u32()?);
    Ok(match body.varint_u32().ok().filter(|interval| BEACON_INTERVALS.contains(interval)) {
        Some(interval) => Record::TimedBeacon { lighthouse, sequence, age, interval },
        None => Record::Beacon { lighthouse, sequence, age },
    })
}

/// The lease is optional. A missing or invalid one gives a plain announcement, not an error.
fn decode_announcement(body: &mut Reader<'_>) -> Result<Record, DecodeError> {
    let (scope, term, sequence, leader) = (body.u8()?, body.u64()?, body.u32()?, body.u32()?);
    let announcement = LeaderAnnouncement { scope, term, sequence, leader };
    Ok(match body.varint_u32().ok().filter(|lease| ANNOUNCED_LEASES.contains(lease)) {
        Some(lease) => Record::TimedAnnouncement { announcement, lease },
        None => Record::LeaderAnnouncement(announcement),
    })
}

fn decode_tombstone(body: &mut Reader<'_>) -> Result<Tombstone, DecodeError> {
    let flags = body.u8()?;
    let (address, identity) = body.addressed_identity(flags, MAX_NAME_BYTES)?;
    let (incarnation, age_millis) = (body.varint_u32()?, body.varint_u32()?);
    Ok(Tombstone { identity, address, incarnation, age_millis })
}

fn decode_indexes(body: &mut Reader<'_>) -> Result<IndexSet, DecodeError> {
    Ok(IndexSet { origin: body.u32()?, highest: body.u32()?, below: body.u32()? })
}

fn decode_datacenter(body: &mut Reader<'_>) -> Result<DatacenterRecord, DecodeError> {
    let (observer, number, count) = (body.u8()?, body.u8()?, body.u8()?);
    let version = body.u32()?;
    let witnesses = decode_witnesses(body, usize::from(count))?;
    Ok(DatacenterRecord { observer, number, version, witnesses })
}

/// `name_bytes` is the limit for the name.
fn decode_member(body: &mut Reader<'_>, name_bytes: usize) -> Result<MemberRecord, DecodeError> {
    let flags = body.u8()?;
    let state = body.u8()?;
    let status = Status::from_u8(state & STATUS_MASK).ok_or(DecodeError::BadField("status"))?;
    let (address, identity) = body.addressed_identity(flags, name_bytes)?;
    let incarnation = body.varint_u32()?;
    let has = |flag: u8| flags & flag != 0;
    let datacenter = if has(HAS_DATACENTER) { body.u8()? } else { NO_DATACENTER };
    let candidacy = if has(HAS_CANDIDACY) {
        let [eligible, seeks] = body.flags()?;
        Candidacy { eligible, priority: body.u8()?, seeks }
    } else {
        Candidacy::default()
    };
    let source = if has(HAS_SOURCE) { body.u32()? } else { 0 };
    let tags = if has(HAS_TAGS) { Some(body.shared(MAX_TAGS_BYTES)?) } else { None };
    let witnesses = decode_witnesses(body, usize::from(state >> WITNESS_SHIFT & WITNESS_MASK))?;
    Ok(MemberRecord {
        identity,
        address,
        status,
        incarnation,
        datacenter,
        is_lighthouse: has(LIGHTHOUSE),
        candidacy,
        tags,
        source,
        witnesses,
    })
}

/// Rejects a set that contains a witness twice, because each witness shortens the suspicion
/// timeout.
fn decode_witnesses(body: &mut Reader<'_>, count: usize) -> Result<WitnessSet, DecodeError> {
    const BAD: DecodeError = DecodeError::BadField("witnesses");
    if count > WitnessSet::CAPACITY {
        return Err(BAD);
    }
    let mut witnesses = WitnessSet::new();
    for _ in 0..count {
        let short_id = body.u32()?;
        let evidence = Evidence::from_u8(body.u8()?).ok_or(BAD)?;
        if short_id == 0 || witnesses.evidence_of(short_id).is_some() {
            return Err(BAD);
        }
        witnesses.insert(short_id, evidence);
    }
    Ok(witnesses)
}

fn decode_broadcast(
    body: &mut Reader<'_>,
    name_bytes: usize,
) -> Result<BroadcastRecord, DecodeError> {
    let flags = body.u8()?;
    let (address, origin) = body.addressed_identity(flags, name_bytes)?;
    let index = body.varint_u32()?;
    let bytes = body.shared(MAX_BROADCAST_BYTES)?;
    Ok(BroadcastRecord { origin, address, index, receipt: flags & RECEIPT_WANTED != 0, bytes })
}
