//! The packet codec. `docs/internals/wire.md` specifies the format, or names the file that does.
//!
//! The codec has no state and does no I/O. Decoding checks each length before it uses it, never
//! panics, and allocates memory only for bytes that have arrived.

pub(crate) mod about;
pub(crate) mod claims;
mod decode;
mod election;
mod encode;
mod error;
pub(crate) mod fields;
mod frame;
pub(crate) mod job_leases;
mod kinds;
mod message;
mod record;
pub(crate) mod registers;
pub(crate) mod report;
pub(crate) mod roles;
pub(crate) mod voter_change;
pub(crate) mod votes;
mod witness;

pub use claims::{Bid, ClaimAnswer, ClaimKey, ClaimMessage, ClaimRow, RowId};
pub use decode::{Packet, RecordIter};
pub(crate) use decode::{first_packet, packets};
pub use election::ElectionMessage;
pub use encode::{PacketWriter, broadcast_record_len, member_record_len, record_len};
pub use error::DecodeError;
pub(crate) use frame::write_stream;
pub use frame::{FrameReader, FrameStep, FrameWriter, SequenceEnd};
pub(crate) use kinds::MAP_FRAME;
pub(crate) use kinds::message as kind;
pub use message::{Carrier, Header, KeyIds, Message};
pub use record::{
    ANNOUNCED_LEASES, BEACON_INTERVAL_UNIT, BEACON_INTERVALS, BroadcastRecord, Candidacy,
    DatacenterRecord, Identity, IndexSet, LeaderAnnouncement, MemberRecord, Record, Status,
    StatusClass, Tally, Tombstone, is_valid_name,
};
pub use witness::{Evidence, Witness, WitnessSet};

/// Version of the format: the first byte of every datagram and frame.
pub const VERSION: u8 = 1;

/// Length of the header: version, key id, cluster tag.
pub const HEADER_BYTES: usize = 7;

/// Longest UDP payload over IPv4. Longer input is rejected.
pub const MAX_DATAGRAM_BYTES: usize = 65_507;

/// Longest frame of a stream, without its length prefix.
pub const MAX_FRAME_BYTES: usize = 65_536;

/// Capacity for any message without records, header included, except those of elections and claims.
/// This is the smallest limit of a [`PacketWriter`].
pub const MIN_PACKET_BYTES: usize = 48;

/// Capacity for any election message, header included.
pub const MAX_ELECTION_BYTES: usize = 90;

/// Longest member name, in bytes. Names are ASCII.
pub const MAX_NAME_BYTES: usize = crate::limits::NAME_BYTES;

/// Longest name in the records MEMBER, BROADCAST and NEWCOMER. Longer ones have records of their own.
pub const SHORT_NAME_BYTES: usize = 64;

/// Longest encoded tags of a member: 512 bytes of `k=v,k=v`, with their version and lengths.
pub const MAX_TAGS_BYTES: usize = 1024;

/// Longest payload of a broadcast that a node accepts.
pub const MAX_BROADCAST_BYTES: usize = 1024;

/// Longest part of a payload in one `Piece` record.
pub const MAX_PIECE_BYTES: usize = 1024;

/// Datacenter number of a node without a datacenter. Member records omit it.
pub const NO_DATACENTER: u8 = crate::api::node::DATACENTER_NONE;
