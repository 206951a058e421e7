//! Decoding errors.

use std::fmt;

/// Reason for refusing a datagram, a frame or a record. None of its content may be used.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum DecodeError {
    /// A field or a length exceeds the input.
    Truncated,
    /// The first byte is not [`VERSION`](crate::wire::VERSION).
    BadVersion,
    /// The key id is not 0: the packet is encrypted and must be decrypted before it is decoded.
    Sealed,
    /// The packet belongs to another cluster.
    ForeignCluster,
    /// The message kind is unknown to this version. The caller counts and drops the packet, and
    /// never responds to it.
    UnknownKind(u8),
    /// The named field has an invalid value.
    BadField(&'static str),
    /// A datagram, a frame, tags, or a payload exceeds its limit.
    Oversized,
}

impl fmt::Display for DecodeError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Truncated => f.write_str("truncated"),
            Self::BadVersion => f.write_str("not wire format version 1"),
            Self::Sealed => f.write_str("encrypted"),
            Self::ForeignCluster => f.write_str("from another cluster"),
            Self::UnknownKind(kind) => write!(f, "unknown message kind {kind}"),
            Self::BadField(field) => write!(f, "invalid {field}"),
            Self::Oversized => f.write_str("too long"),
        }
    }
}

impl std::error::Error for DecodeError {}
