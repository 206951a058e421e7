//! Frames on the connections of groups.
//!
//! A member sends the messages of one group to one other member on a connection of their own. It
//! begins with GROUP_OPEN in one sequence of frames, to which the receiver responds with GROUP_OPENED,
//! or by closing the connection. Then both send group frames until one of them closes the
//! connection:
//!
//! | field | type | |
//! | --- | --- | --- |
//! | length | u32 | of the payload, at most 64 MiB |
//! | kind | u8 | 1 message, 2 request, 3 acknowledgement, 4 answer, 5 refusal, 6 state, 7 [pace](super::pace), 8 no room, 9 missed messages, 10 request for the keys, or an [extension](super::extension), 11 and 12 [parts of a stream](super::parts), 13 answer with [headers](super::extension) |
//! | number | u64 | |
//! | payload | bytes | of a refusal: the reason, in UTF-8, after a byte 255 if a request with terms has not started; of missed messages: their number, u64 |
//!
//! The opening member sends messages, requests, states and the numbers of missed messages, numbered
//! from 1 without a gap. The number of an acknowledgement covers all lower ones; that of a response
//! or a refusal is the number of the request or state. "No room" has the number of the last
//! delivered message. Another kind or a gap closes the connection, and so does a frame whose rest
//! does not arrive. The sender then connects again, and repeats what follows the number in
//! GROUP_OPENED. Numbers start again with another epoch.
//!
//! The messages that open a connection:
//!
//! | kind | message | fields |
//! | --- | --- | --- |
//! | 36 | GROUP_OPEN | from u32, to u32, epoch u64, last acknowledged number u64; the sender's member record and the group's name as a piece follow |
//! | 37 | GROUP_OPENED | from u32, last delivered number u64, the sender's [release](crate::release) u8 |

use std::sync::Arc;

use super::extension::{Extension, RequestTerms};
use crate::limits;
use crate::wire::DecodeError;

/// Purpose of a frame.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum GroupFrameKind {
    /// A message.
    Message = 1,
    /// A received request to a member, with its terms split off. On the wire, each request is an extension.
    Request = 2,
    /// The receiver's application has capacity for everything up to this number.
    Ack = 3,
    /// The response to the request with this number.
    Answer = 4,
    /// The application does not respond to the request with this number. The payload says why.
    Refusal = 5,
    /// The sender's state, a request for that of the receiver.
    State = 6,
    /// The sender lacks the response to the request with this number. On a connection, it instead allows (1)
    /// or forbids (0) delayed acknowledgements. With a payload, it is feedback on either path: the number of parts
    /// that the sender has read, a u64 whose highest value releases the request.
    Want = 7,
    /// The receiver's application has a full queue after this number. The sender gets an
    /// [`Ack`](Self::Ack) when there is capacity again.
    Full = 8,
    /// The receiver has missed messages before this one. The payload is their number, a u64.
    Missed = 9,
    /// A request for the keys that the receiver shares, to which the engine responds. With a payload, it is an
    /// extension, such as a message to a subject.
    Keys = 10,
    /// The next part of the streamed response to the request with this number.
    Part = 11,
    /// That stream continues on this connection. The payload is the index of the next part, a u64.
    Resume = 12,
    /// An answer whose payload begins with headers.
    AnswerWithHeaders = 13,
}

impl GroupFrameKind {
    /// Returns whether a frame of this kind takes the next number of its sender.
    pub(crate) const fn is_numbered(self) -> bool {
        matches!(self, Self::Message | Self::Request | Self::State | Self::Missed | Self::Keys)
    }

    /// Returns whether a frame of this kind ends a request.
    pub(crate) const fn is_response(self) -> bool {
        matches!(self, Self::Answer | Self::AnswerWithHeaders | Self::Refusal)
    }

    const fn from_u8(number: u8) -> Option<Self> {
        Some(match number {
            1 => Self::Message,
            2 => Self::Request,
            3 => Self::Ack,
            4 => Self::Answer,
            5 => Self::Refusal,
            6 => Self::State,
            7 => Self::Want,
            8 => Self::Full,
            9 => Self::Missed,
            10 => Self::Keys,
            11 => Self::Part,
            12 => Self::Resume,
            13 => Self::AnswerWithHeaders,
            _ => return None,
        })
    }
}

/// One frame of a group connection. The payload is not copied for each receiver.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct GroupFrame {
    /// Purpose of the frame.
    pub kind: GroupFrameKind,
    /// Number of the message or request. Each direction between two members counts from 1.
    pub number: u64,
    /// Payload; empty in an acknowledgement.
    pub payload: Arc<[u8]>,
    /// Set only in a received request, whose terms [`GroupFrameHead::with_payload`] has split off.
    pub terms: Option<RequestTerms>,
}

/// The part of a frame in front of its payload.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct GroupFrameHead {
    pub(super) kind: GroupFrameKind,
    pub(super) number: u64,
    /// Length of the payload in bytes.
    pub length: usize,
}

impl GroupFrameHead {
    /// Length of an encoded head: length u32, kind u8, number u64.
    pub const BYTES: usize = 13;

    /// Decodes the head at the front of `bytes`. Returns `None` if more bytes are needed.
    ///
    /// # Errors
    /// `BadField` for an unknown kind, `Oversized` for a payload beyond
    /// [`limits::GROUP_MESSAGE_BYTES`]. The caller closes the connection.
    pub fn decode(bytes: &[u8]) -> Result<Option<Self>, DecodeError> {
        let Some(&[a, b, c, d, kind, number @ ..]) = bytes.first_chunk::<{ Self::BYTES }>() else {
            return Ok(None);
        };
        let kind = GroupFrameKind::from_u8(kind).ok_or(DecodeError::BadField("frame kind"))?;
        let length = u32::from_le_bytes([a, b, c, d]) as usize;
        let has_fields = matches!(kind, Extension::KIND | GroupFrameKind::AnswerWithHeaders);
        if length > limits::GROUP_MESSAGE_BYTES + usize::from(has_fields) * Extension::HEAD_BYTES {
            return Err(DecodeError::Oversized);
        }
        Ok(Some(Self { kind, number: u64::from_le_bytes(number), length }))
    }

    /// Splits `bytes` into the head and the payload of a frame, and the rest. Returns `None` unless
    /// they begin with a complete and valid frame.
    pub(super) fn split(bytes: &[u8]) -> Option<(Self, &[u8], &[u8])> {
        let head = Self::decode(bytes).ok()??;
        let (payload, rest) = bytes.get(Self::BYTES..)?.split_at_checked(head.length)?;
        Some((head, payload, rest))
    }

    pub(super) fn encode(self) -> [u8; Self::BYTES] {
        let mut head = [0; Self::BYTES];
        head[..4].copy_from_slice(&(self.length as u32).to_le_bytes()); // the limit is far below
        head[4] = self.kind as u8;
        head[5..].copy_from_slice(&self.number.to_le_bytes());
        head
    }

    /// Adds the payload. A request without a subject and headers becomes a plain one, so that the application gets this copy.
    #[must_use]
    pub fn with_payload(self, payload: &[u8]) -> GroupFrame {
        if self.kind.has_terms(payload)
            && let Some(Extension::Request { terms, content }) = Extension::decode(payload)
            && content.is_plain()
        {
            let request =
                GroupFrame::new(GroupFrameKind::Request, self.number, content.bytes.into());
            return GroupFrame { terms: Some(terms), ..request };
        }
        GroupFrame::new(self.kind, self.number, payload.into())
    }
}

impl GroupFrame {
    /// Creates a frame.
    #[must_use]
    pub const fn new(kind: GroupFrameKind, number: u64, payload: Arc<[u8]>) -> Self {
        Self { kind, number, payload, terms: None }
    }

    pub(super) fn want(number: u64) -> Self {
        Self::new(GroupFrameKind::Want, number, Arc::default())
    }

    /// Subtracts the length of the encoded frame from `capacity`. Returns false if the frame does not fit.
    pub(super) fn take_capacity(&self, capacity: &mut usize) -> bool {
        let rest = capacity.checked_sub(GroupFrameHead::BYTES + self.payload.len());
        *capacity = rest.unwrap_or(*capacity);
        rest.is_some()
    }

    /// Returns the encoded head, which the payload follows.
    #[must_use]
    pub fn head(&self) -> [u8; GroupFrameHead::BYTES] {
        GroupFrameHead { kind: self.kind, number: self.number, length: self.payload.len() }.encode()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_frame_is_decoded_as_it_was_encoded() {
        for kind in 1..=12 {
            let kind = GroupFrameKind::from_u8(kind).expect("a known kind");
            let frame = GroupFrame::new(kind, u64::MAX - 1, b"payload"[..].into());
            let head = frame.head();
            for length in 0..head.len() {
                assert_eq!(GroupFrameHead::decode(&head[..length]), Ok(None));
            }
            let decoded = GroupFrameHead::decode(&head).expect("a valid head").expect("complete");
            assert_eq!((decoded.length, decoded.with_payload(b"payload")), (7, frame));
        }
    }

    #[test]
    fn unknown_kinds_and_long_payloads_are_refused() {
        let mut head = [0; GroupFrameHead::BYTES];
        assert_eq!(GroupFrameHead::decode(&head), Err(DecodeError::BadField("frame kind")));
        head[4] = 1;
        head[..4].copy_from_slice(&(limits::GROUP_MESSAGE_BYTES as u32 + 1).to_le_bytes());
        assert_eq!(GroupFrameHead::decode(&head), Err(DecodeError::Oversized));
    }
}
