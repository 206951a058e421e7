//! Kind numbers and flags of the format. A number is never reused for another purpose;
//! `docs/internals/wire.md` lists the reserved ones.

/// The first byte of a group's frame that carries the packet of a map.
pub(crate) const MAP_FRAME: u8 = 6;

/// Message kinds.
pub(crate) mod message {
    pub const PING: u8 = 1;
    pub const ACK: u8 = 2;
    pub const PING_REQ: u8 = 3;
    pub const NACK: u8 = 4;
    pub const GOSSIP: u8 = 5;
    pub const ANNOUNCE: u8 = 6;
    pub const SYNC_REQUEST: u8 = 7;
    pub const SYNC_RESPONSE: u8 = 8;
    pub const PREPARE: u8 = 16;
    pub const PROMISE: u8 = 17;
    pub const ACCEPT: u8 = 18;
    pub const ACCEPTED: u8 = 19;
    pub const RELEASE: u8 = 20;
    pub const RELEASED: u8 = 21;
    pub const FREE: u8 = 22;
    pub const HANDOFF: u8 = 23;
    pub const TERM_ASK: u8 = 24;
    pub const TERM_TELL: u8 = 25;
    pub const LIST_ASK: u8 = 26;
    pub const LIST_TELL: u8 = 27;
    pub const LIST_SET: u8 = 28;
    pub const LIST_NEWS: u8 = 29;
    pub const DIRECT: u8 = 32;
    pub const DIRECT_ACK: u8 = 33;
    pub const DIRECT_STREAM: u8 = 34;
    pub const DIRECT_STREAM_ACK: u8 = 35;
    pub const GROUP_OPEN: u8 = 36;
    pub const GROUP_OPENED: u8 = 37;
    pub const WORK_ASK: u8 = 38;
    pub const WORK_TELL: u8 = 39;
    pub const CHALLENGE: u8 = 40;
    pub const HELLO: u8 = 41;
    pub const KEYS_ASK: u8 = 42;
    pub const KEYS_TELL: u8 = 43;
    pub const GROUP_COPY: u8 = 48;
    pub const GROUP_COPIED: u8 = 49;
    pub const ENDED: u8 = 50;
    pub const ENDED_ACK: u8 = 51;
    pub const CLAIM_ASK: u8 = 52;
    pub const CLAIM_VOTE: u8 = 53;
    pub const CLAIM_END: u8 = 54;
    pub const CLAIM_OFFER: u8 = 55;
    pub const CLAIM_PULL: u8 = 56;
    pub const CLAIM_PAGE: u8 = 57;
    pub const REPORT_ASK: u8 = 58;
    pub const REPORT_TELL: u8 = 59;
    pub const CLAIM_ROWS: u8 = 60;
    pub const WATCH_OPEN: u8 = 61;
    pub const REGISTER: u8 = 62;
    pub const JOB_LEASE: u8 = 63;
}

/// Record kinds.
pub(super) mod record {
    pub const MEMBER: u8 = 1;
    pub const BROADCAST: u8 = 2;
    pub const DIGEST: u8 = 3;
    pub const BEACON: u8 = 4;
    pub const RECEIPT: u8 = 5;
    pub const LEADER: u8 = 6;
    pub const TOMBSTONE: u8 = 7;
    pub const HAVE: u8 = 9;
    pub const WANT: u8 = 10;
    pub const PIECE: u8 = 11;
    pub const DATACENTER: u8 = 12;
    pub const ASK: u8 = 13;
    pub const HEARD: u8 = 14;
    pub const NEWCOMER: u8 = 15;
    // MEMBER, BROADCAST and NEWCOMER for names of more than 64 bytes.
    pub const LONG_MEMBER: u8 = 16;
    pub const LONG_BROADCAST: u8 = 17;
    pub const LONG_NEWCOMER: u8 = 18;
    pub const REPEAT: u8 = 19;
    pub const WORK_DETAILS: u8 = 20;
    pub const TALLY: u8 = 21;
    pub const WATCH: u8 = 22;
    // 8 and 23 are reserved.
    pub const ABOUT: u8 = 32;
}

/// Flag of a broadcast record: the origin wants receipts. Bits 0 and 1 are the flags of address and
/// name.
pub(super) const RECEIPT_WANTED: u8 = 1 << 2;

// Flags of a member record. Bits 0 and 1 are the flags of address and name.
pub(super) const LIGHTHOUSE: u8 = 1 << 2;
pub(super) const HAS_CANDIDACY: u8 = 1 << 3;
pub(super) const HAS_DATACENTER: u8 = 1 << 4;
pub(super) const HAS_SOURCE: u8 = 1 << 5;
pub(super) const HAS_TAGS: u8 = 1 << 6;

// Parts of the second byte of a member record: the status, and the number of witnesses.
pub(super) const STATUS_MASK: u8 = 0b111;
pub(super) const WITNESS_SHIFT: u8 = 3;
pub(super) const WITNESS_MASK: u8 = 0b111;
