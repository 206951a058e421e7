//! The packet codec.

mod codec;
mod message;
mod record;

pub use codec::{
    FrameWriter, Packet, PacketWriter, RecordIter, broadcast_record_len, member_record_len,
    record_len,
};
pub use message::{Message, Word};
pub use record::{
    BroadcastRecord, DatacenterRecord, Herald, Identity, MemberRecord, Record, Witness, WitnessSet,
};
pub use seafoam_proto::wire::{
    Candidacy, Carrier, DIGEST_RECORD_BYTES, DecodeError, Evidence, FrameReader, FrameStep,
    HEADER_BYTES, Header, INDEX_SET_RECORD_BYTES, IndexSet, KeyIds, MAX_BROADCAST_BYTES,
    MAX_DATAGRAM_BYTES, MAX_ELECTION_BYTES, MAX_FRAME_BYTES, MAX_NAME_BYTES, MAX_PIECE_BYTES,
    MAX_TAGS_BYTES, MIN_PACKET_BYTES, NO_DATACENTER, Status, StatusClass, VERSION, is_valid_name,
};
