//! Reading and writing packets.

use std::iter::FusedIterator;

use seafoam_proto::wire::{self as now, Carrier, DecodeError, Header};

use super::{BroadcastRecord, MemberRecord, Message, Record};
use crate::proto::renamed::same_methods;

#[derive(Clone, Debug)]
pub struct Packet<'a> {
    pub header: Header,
    pub message: Message,
    pub records: RecordIter<'a>,
}

impl<'a> Packet<'a> {
    pub fn decode(
        bytes: &'a [u8],
        cluster_tag: u32,
        carrier: Carrier,
    ) -> Result<Self, DecodeError> {
        let now::Packet { header, message, records } =
            now::Packet::decode(bytes, cluster_tag, carrier)?;
        // Version 0.1.0 rejected the kinds of messages that were added later.
        if is_later(&message)
            && let Some(kind) = bytes.get(now::HEADER_BYTES)
        {
            return Err(DecodeError::UnknownKind(*kind));
        }
        Ok(Self { header, message: message.into(), records: RecordIter { records, added: 0 } })
    }
}

/// Skips and counts the records that version 0.1.0 does not know, as that version did.
#[derive(Clone, Debug)]
pub struct RecordIter<'a> {
    records: now::RecordIter<'a>,
    /// Number of records that only the present version knows.
    added: u32,
}

impl RecordIter<'_> {
    pub fn skipped(&self) -> u32 {
        self.records.skipped() + self.added
    }
}

impl Iterator for RecordIter<'_> {
    type Item = Result<Record, DecodeError>;

    fn next(&mut self) -> Option<Self::Item> {
        loop {
            match self.records.next()? {
                Ok(
                    now::Record::Newcomer(_)
                    | now::Record::Repeat { .. }
                    | now::Record::Watch
                    | now::Record::Aes
                    | now::Record::WorkDetails(_)
                    | now::Record::Tombstone(_)
                    | now::Record::About(_)
                    | now::Record::Tally(_),
                ) => self.added += 1,
                record => return Some(record.map(Record::from)),
            }
        }
    }
}

impl FusedIterator for RecordIter<'_> {}

#[derive(Debug)]
pub struct PacketWriter<'a>(now::PacketWriter<'a>);

impl<'a> PacketWriter<'a> {
    pub fn new(
        out: &'a mut Vec<u8>,
        cluster_tag: u32,
        message: &Message,
        max_bytes: usize,
    ) -> Self {
        Self(now::PacketWriter::new(out, cluster_tag, &(*message).into(), max_bytes))
    }

    pub fn fits(&self, record: &Record) -> bool {
        self.0.fits(&record.clone().into())
    }

    pub fn push(&mut self, record: &Record) -> bool {
        self.0.push(&record.clone().into())
    }

    pub fn push_member(&mut self, member: &MemberRecord) -> bool {
        self.0.push_member(&member.clone().into())
    }

    pub fn push_broadcast(&mut self, broadcast: &BroadcastRecord) -> bool {
        self.0.push_broadcast(&broadcast.clone().into())
    }

    same_methods! { &self:
        fn written() -> usize;
        fn remaining() -> usize;
    }
}

pub fn record_len(record: &Record) -> Option<usize> {
    now::record_len(&record.clone().into())
}

pub fn member_record_len(member: &MemberRecord) -> Option<usize> {
    now::member_record_len(&member.clone().into())
}

pub fn broadcast_record_len(broadcast: &BroadcastRecord) -> Option<usize> {
    now::broadcast_record_len(&broadcast.clone().into())
}

#[derive(Debug)]
pub struct FrameWriter<'a>(now::FrameWriter<'a>);

impl<'a> FrameWriter<'a> {
    pub fn new(
        out: &'a mut Vec<u8>,
        cluster_tag: u32,
        message: &Message,
        max_frame_bytes: usize,
    ) -> Self {
        Self(now::FrameWriter::new(out, cluster_tag, &(*message).into(), max_frame_bytes))
    }

    pub fn push(&mut self, record: &Record) -> bool {
        self.0.push(&record.clone().into())
    }

    pub fn push_member(&mut self, member: &MemberRecord) -> bool {
        self.0.push_member(&member.clone().into())
    }

    pub fn finish(self) {
        self.0.finish();
    }
}

/// Returns whether the released [`Message`] has no variant for this kind.
const fn is_later(message: &now::Message) -> bool {
    use now::Message as Now;
    matches!(
        message,
        Now::Claim { .. }
            | Now::ClaimRows { .. }
            | Now::Ended { .. }
            | Now::EndedAck { .. }
            | Now::GroupCopied { .. }
            | Now::GroupCopy { .. }
            | Now::GroupOpen { .. }
            | Now::GroupOpened { .. }
            | Now::JobLease { .. }
            | Now::Register { .. }
            | Now::ReportAsk { .. }
            | Now::ReportTell { .. }
            | Now::WatchOpen { .. }
            | Now::WorkAsk { .. }
            | Now::WorkTell { .. }
    )
}
