//! Encoding of a message that travels over a TCP stream, and of its acknowledgement.

use crate::context::Context;
use crate::limits;
use crate::messaging::unicast::DirectHeader;
use crate::wire::{
    Carrier, DecodeError, FrameReader, FrameStep, FrameWriter, MAX_FRAME_BYTES, MAX_PIECE_BYTES,
    MemberRecord, Message, Packet, Record,
};

/// Encodes a message. The record of the local node comes first, so that a receiver which does not
/// know the sender can add it to its table.
pub(super) fn request(ctx: &Context, header: DirectHeader, payload: &[u8]) -> Vec<u8> {
    let DirectHeader { sequence, to } = header;
    let message = Message::DirectStream { sequence, from: ctx.short_id(), to };
    let mut bytes = Vec::with_capacity(payload.len() + 256);
    let mut frames = FrameWriter::new(&mut bytes, ctx.cluster_tag, &message, MAX_FRAME_BYTES);
    frames.push_member(&ctx.me());
    for piece in payload.chunks(MAX_PIECE_BYTES) {
        frames.push(&Record::Piece(piece.into()));
    }
    frames.finish();
    bytes
}

/// Encodes the acknowledgement of a message.
pub(crate) fn acknowledgement(ctx: &Context, sequence: u32) -> Vec<u8> {
    let message = Message::DirectStreamAck { sequence, from: ctx.short_id() };
    let mut bytes = Vec::new();
    FrameWriter::new(&mut bytes, ctx.cluster_tag, &message, MAX_FRAME_BYTES).finish();
    bytes
}

/// Returns true if `answer` acknowledges the message with this sequence number.
pub(super) fn acknowledges(ctx: &Context, mut answer: &[u8], sequence: u32) -> bool {
    let mut frames = FrameReader::new();
    let Ok(FrameStep::Frame(frame)) = frames.step(&mut answer) else {
        return false;
    };
    Packet::decode(frame, ctx.cluster_tag, Carrier::Stream).is_ok_and(|packet| {
        let Message::DirectStreamAck { sequence: acknowledged, .. } = packet.message else {
            return false;
        };
        acknowledged == sequence
    })
}

/// A message that was read from a stream.
#[derive(PartialEq, Eq, Debug)]
pub(crate) struct StreamMessage {
    /// The short id of the sender.
    pub(crate) from: u32,
    pub(crate) header: DirectHeader,
    pub(crate) payload: Vec<u8>,
}

/// Reads a message from the bytes of a stream, one frame at a time.
pub(crate) struct StreamReader<'a> {
    bytes: &'a [u8],
    cluster_tag: u32,
    frames: FrameReader,
    message: Option<StreamMessage>,
    members: Vec<(u32, MemberRecord)>,
}

impl<'a> StreamReader<'a> {
    pub(crate) fn new(bytes: &'a [u8], cluster_tag: u32) -> Self {
        let (frames, members) = (FrameReader::new(), Vec::new());
        Self { bytes, cluster_tag, frames, message: None, members }
    }

    /// Returns the short id of the instance for which the message is meant.
    pub(crate) fn receiver(&self) -> Option<u32> {
        self.message.as_ref().map(|message| message.header.to)
    }

    /// Reads the next frame. Returns false after the last one.
    ///
    /// # Errors
    /// The reason to reject the message.
    pub(crate) fn read_frame(&mut self) -> Result<bool, DecodeError> {
        let FrameStep::Frame(frame) = self.frames.step(&mut self.bytes)? else {
            return Ok(false);
        };
        let packet = Packet::decode(frame, self.cluster_tag, Carrier::Stream)?;
        let Message::DirectStream { sequence, from, to } = packet.message else {
            return Err(DecodeError::BadField("message kind"));
        };
        let payload = self.message.take().map_or_else(Vec::new, |message| message.payload);
        let header = DirectHeader { sequence, to };
        let message = self.message.insert(StreamMessage { from, header, payload });
        for record in packet.records {
            match record? {
                Record::Member(member) => self.members.push((from, member)),
                Record::Piece(piece) => message.payload.extend_from_slice(&piece),
                Record::Broadcast(_)
                | Record::Digest(_)
                | Record::Receipt { .. }
                | Record::Beacon { .. }
                | Record::TimedBeacon { .. }
                | Record::LeaderAnnouncement(_)
                | Record::TimedAnnouncement { .. }
                | Record::Ask { .. }
                | Record::Heard { .. }
                | Record::Repeat { .. }
                | Record::Watch
                | Record::WorkDetails(_)
                | Record::Tally(_)
                | Record::Tombstone(_)
                | Record::About(_)
                | Record::Have(_)
                | Record::Want(_)
                | Record::Datacenter(_)
                | Record::Newcomer(_) => {}
            }
        }
        if message.payload.len() > limits::MESSAGE_BYTES {
            return Err(DecodeError::Oversized);
        }
        Ok(true)
    }

    /// Returns the member records of the last frame, up to the first malformed record, each with
    /// the short id of its sender.
    pub(crate) fn take_members(&mut self) -> Vec<(u32, MemberRecord)> {
        std::mem::take(&mut self.members)
    }

    /// Returns the message after the last frame.
    ///
    /// # Errors
    /// `Truncated` if the stream ended early.
    pub(crate) fn finish(self) -> Result<StreamMessage, DecodeError> {
        self.frames.finish()?;
        self.message.ok_or(DecodeError::Truncated)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_long_message_arrives_with_the_record_of_its_sender() {
        let ctx = Context::for_test(&[]);
        let payload: Vec<u8> = (0..limits::MESSAGE_BYTES).map(|place| place as u8).collect();
        let header = DirectHeader { sequence: 3, to: 9 };
        let bytes = request(&ctx, header, &payload);
        let mut reader = StreamReader::new(&bytes, ctx.cluster_tag);
        let mut members = Vec::new();
        while reader.read_frame().expect("it is well formed") {
            members.extend(reader.take_members());
        }
        assert_eq!(members, [(ctx.short_id(), ctx.me())]);
        let from = ctx.short_id();
        assert_eq!(reader.finish(), Ok(StreamMessage { from, header, payload }));
        let mut reader = StreamReader::new(&bytes[..bytes.len() - 4], ctx.cluster_tag);
        while reader.read_frame().expect("every frame is whole") {}
        assert_eq!(reader.finish(), Err(DecodeError::Truncated));
    }

    #[test]
    fn an_acknowledgement_names_its_message() {
        let ctx = Context::for_test(&[]);
        let answer = acknowledgement(&ctx, 3);
        assert!(acknowledges(&ctx, &answer, 3));
        assert!(!acknowledges(&ctx, &answer, 4) && !acknowledges(&ctx, b"", 3));
    }
}
