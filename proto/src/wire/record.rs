//! Records: the data that follows the message in a packet.
//!
//! A record is a kind u8, a length varint and a body. *Bytes* are a varint length and that many bytes. A decoder
//! accepts longer varints than needed, but not more than 10 bytes or a value that does not fit its field.
//!
//! An unknown kind is skipped. A malformed record ends the packet, and the records before it stay valid. Varints have
//! 32 bits, except for generations and start times.
//!
//! | kind | record | body |
//! | --- | --- | --- |
//! | 0 | padding | anything |
//! | 1 | MEMBER | see "Member" below |
//! | 2 | BROADCAST | flags u8 (bit 2 requests a receipt), address and identity, index varint, payload bytes |
//! | 3 | DIGEST | 16 bytes: digest of the sender's table |
//! | 4 | BEACON | short id of the voter, number varint, age varint, optionally interval varint |
//! | 5 | RECEIPT | short id of the origin, index u32 |
//! | 6 | LEADER | datacenter u8, term u64, sequence u32, short id of the leader, optionally lease varint |
//! | 7 | TOMBSTONE | flags u8, address and identity, highest overridden incarnation varint, age varint (ms) |
//! | 9, 10 | HAVE, WANT | short id of the origin, highest index u32, bits u32 |
//! | 11 | PIECE | bytes (at most 1024): the next part of a payload |
//! | 12 | DATACENTER | observing datacenter u8, observed one u8, count of witnesses u8, version u32, witnesses |
//! | 13 | ASK | short id of the node that asks when its datagrams last arrived directly |
//! | 14 | HEARD | the short id from ASK, ms since that arrival varint (highest value: never) |
//! | 15 | NEWCOMER | as MEMBER: a sender that does not know whether its name is free; in a SYNC_RESPONSE only to a newcomer with that name |
//! | 16, 17, 18 | | 1, 2 and 15 with a name of more than 64 characters |
//! | 19 | REPEAT | ms between ACKs varint, number of further ACKs u8 |
//! | 20 | WORK_DETAILS | bytes (at most 1024): the rest of a message about exclusive work, beside its piece |
//! | 21 | TALLY | short ids of origin and receiver; varints: index before the first broadcast, last index, age |
//! | 22 | WATCH | empty: on a PING the request for a watch connection, on its ACK the consent |
//! | 32 | ABOUT | bytes (at most 400): the description of a process, or empty to request one |
//!
//! - BROADCAST: address and identity are those of the origin. The payload has at most 1024 bytes.
//! - BEACON: numbers begin at 1. The age is in hundredths of a second, rounded up, and the interval in tenths, from 10
//!   to 1200.
//! - LEADER: datacenter 255 is the whole cluster. With an arbiter, that field is the member's role: 255 leads, 254 only
//!   holds the record, 253 is the successor in a release. Short id 0 means no leader. The lease is in seconds, rounded
//!   up, from 4 to 600.
//! - HAVE and WANT: bit b adds the index `highest-1-b`, unless that is negative.
//! - PIECE: before LEADER and in a table exchange, it has the id of the arbiter.
//! - DATACENTER: an odd version means that the observed datacenter is silent.
//! - HEARD: in a table exchange, it states the start of the sender, the loss of a member, or with id 0 the last
//!   departure (`membership/departures.rs`).
//! - REPEAT: on a PING it requests heartbeats, and on the ACK it promises them.
//! - TALLY: the age is that of the last broadcast, in ms. Equal indexes name the last broadcast before the origin knew
//!   the receiver. The origin adds the record to a PING, an ACK or a GOSSIP until the receiver sends it back.
//! - ABOUT: the bytes are the process id varint, the start varint (Unix ms), and program, language, version and host as
//!   UTF-8 bytes.
//!
//! Kinds 8 and 23 are reserved. A receiver may ignore all but the first eight
//! HAVE and WANT records of a datagram. A leaving node ends its HAVE records with the index of a broadcast that does
//! not exist, about 2^30 ahead. A receiver whose WANT asks for only that index thereby confirms that it has all real
//! broadcasts. A DATACENTER record replaces one with a lower version. Records with equal versions merge their
//! witnesses.
//!
//! Senders omit the optional last field of BEACON at the default settings, and that of LEADER if the lease is at most
//! 3 s. A value out of range counts as absent. A receiver keeps a voter's last interval, and uses its own setting until
//! it has seen one. It keeps an announced lease until the term changes, and uses its own lease if that is longer. A
//! BEACON with number 0 asks the voter to send its interval.
//!
//! # Address and identity
//!
//! An address is 4 bytes in network order, or 16 if bit 0 of the preceding flags is set, and a port u16. The identity
//! follows: name (length u8, `[A-Za-z0-9._:%\[\]-]{1,253}`), generation varint, instance id u64.
//!
//! If bit 1 of the flags is set, the name is absent and equals `ip:port` or `[ip]:port`, with IPv6 as in RFC 5952;
//! only IPv4-mapped addresses are written as `[::ffff:10.0.0.7]:9999`. An encoder sets the bit whenever it can.
//!
//! # Member
//!
//! 1. Flags u8. Bit 2 marks a voter.
//! 2. State u8. Bits 0 to 2 are the status: 0 unknown, 1 alive, 2 suspected, 3 dead, 5 left. Bits 3 to 5 count the
//!    witnesses.
//! 3. Address, identity, incarnation varint.
//! 4. With flag bit 4: datacenter u8; otherwise 255 (none).
//! 5. With bit 3: candidacy u8 (bit 0 may lead, bit 1 wants to) and priority u8; otherwise 1 and 0.
//! 6. With bit 5: short id of the member that first stated the status; otherwise the member itself.
//! 7. With bit 6: tags as bytes, at most 1024; otherwise the record says nothing about tags.
//! 8. Witnesses, each a short id and its evidence u8: 0 silent, 1 hung, 2 gone.
//!
//! More than four witnesses, duplicates and short id 0 are rejected, because each witness shortens the timeout of a
//! suspicion. Witnesses are ordered by strongest evidence, then by short id, and a merge keeps the first four, so all
//! nodes get the same set. A decoder accepts any order.
//!
//! Tags are a version u32 (from 1), then keys and values in the order of the keys, each with a u16 length, in UTF-8.
//! Truncated tags count as absent. The tag with the empty key lists the member's groups. The tag with the key `=`
//! holds its metadata: `t` and the text if it is UTF-8, otherwise `b` and base64 without padding.
//!
//! The test vectors use other names: `handle` for short id, `run` for instance id, `poll` for PREPARE, `vote` for
//! PROMISE, `claim` for ACCEPT, `grant` for ACCEPTED, `trial` for pre-vote, `herald` for LEADER, and `sealed` for
//! encrypted.

use super::{MAX_NAME_BYTES, WitnessSet};
use crate::hash;
use std::net::SocketAddr;
use std::sync::Arc;

/// Unit of the interval in a beacon.
pub const BEACON_INTERVAL_UNIT: std::time::Duration = std::time::Duration::from_millis(100);
/// Intervals that a beacon can carry. Any other value counts as absent.
pub const BEACON_INTERVALS: std::ops::RangeInclusive<u32> = 10..=1200;
/// Leases that an announcement can carry, in seconds. Any other value counts as absent.
pub const ANNOUNCED_LEASES: std::ops::RangeInclusive<u32> = 4..=600;

/// Whether `name` is a valid member name: `[A-Za-z0-9._:%\[\]-]{1,253}`.
#[must_use]
pub fn is_valid_name(name: &str) -> bool {
    let allowed = |byte: u8| byte.is_ascii_alphanumeric() || b"._:%[]-".contains(&byte);
    (1..=MAX_NAME_BYTES).contains(&name.len()) && name.bytes().all(allowed)
}

/// An instance of a member: one run of its process. Ordered by name, generation and instance id.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Identity {
    /// Name, unique in the cluster; see [`is_valid_name`].
    pub name: Arc<str>,
    /// Start time in milliseconds, raised if necessary above that of all earlier instances of the
    /// name.
    pub generation: u64,
    /// Instance id: 64 random bits that distinguish processes with the same name and generation.
    pub instance: u64,
}

impl Identity {
    /// Creates an identity. Returns `None` if the name is invalid.
    #[must_use]
    pub fn new(name: &str, generation: u64, instance: u64) -> Option<Self> {
        is_valid_name(name).then(|| Self { name: name.into(), generation, instance })
    }

    /// The short id: a 32-bit hash, never 0 (see [`hash::short_id`]). Each call computes it, so
    /// callers store the result.
    #[must_use]
    pub fn short_id(&self) -> u32 {
        hash::short_id(self)
    }
}

/// Status of a member. The numbers are part of the format; 4 is reserved and invalid.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[repr(u8)]
pub enum Status {
    /// Known from others, has never responded.
    Unknown = 0,
    /// Responds to probes.
    Alive = 1,
    /// Has not responded to probes. It is declared dead unless it refutes the suspicion in time.
    Suspected = 2,
    /// Declared dead.
    Dead = 3,
    /// Has left the cluster. Only the member itself can report this.
    Left = 5,
}

impl Status {
    /// Returns the status with this number, or `None` if there is none.
    #[must_use]
    pub fn from_u8(number: u8) -> Option<Self> {
        match number {
            0 => Some(Self::Unknown),
            1 => Some(Self::Alive),
            2 => Some(Self::Suspected),
            3 => Some(Self::Dead),
            5 => Some(Self::Left),
            _ => None,
        }
    }

    pub(crate) const fn is_healthy(self) -> bool {
        matches!(self, Self::Alive | Self::Suspected)
    }

    /// Whether other members have reported that the member does not respond.
    pub(crate) const fn is_accusation(self) -> bool {
        matches!(self, Self::Suspected | Self::Dead)
    }

    /// The status as the digest of a table distinguishes it. `None` for `Unknown`, because such
    /// members are not part of the digest.
    #[must_use]
    pub fn class(self) -> Option<StatusClass> {
        match self {
            Self::Unknown => None,
            Self::Alive | Self::Suspected => Some(StatusClass::Healthy),
            Self::Dead => Some(StatusClass::Dead),
            Self::Left => Some(StatusClass::Left),
        }
    }
}

/// A status as the digest of a table distinguishes it. ALIVE and SUSPECTED are the same: a
/// suspicion ends within seconds by a higher incarnation or by death, and both change the digest.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[repr(u8)]
pub enum StatusClass {
    /// Alive or suspected.
    Healthy = 1,
    /// Dead.
    Dead = 3,
    /// Left.
    Left = 5,
}

/// The settings of a node as a candidate in the leader election.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Candidacy {
    /// Whether the node may lead.
    pub eligible: bool,
    /// Nodes with a higher priority campaign first.
    pub priority: u8,
    /// Whether the application waits for the lead or uses it. Such nodes campaign before all others.
    pub seeks: bool,
}

impl Default for Candidacy {
    fn default() -> Self {
        Self { eligible: true, priority: 0, seeks: false }
    }
}

/// Announcement of a leader. The leader writes it and all members gossip it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct LeaderAnnouncement {
    /// Datacenter that the leader leads; [`NO_DATACENTER`](crate::wire::NO_DATACENTER) = the whole
    /// cluster.
    pub scope: u8,
    /// Term of the leader.
    pub term: u64,
    /// Rises while the node leads, and once more when it stops.
    pub sequence: u32,
    /// Short id of the leader; 0 = it no longer leads.
    pub leader: u32,
}

/// A membership update: what a node reports about a member.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MemberRecord {
    /// The instance that the update is about.
    pub identity: Identity,
    /// Advertised address. Flow label and scope id are not sent and decode as 0. The engine checks
    /// whether the address is usable (port 0, unspecified, loopback).
    pub address: SocketAddr,
    /// Reported status.
    pub status: Status,
    /// Incarnation of the member that the status refers to.
    pub incarnation: u32,
    /// Datacenter of the member; [`NO_DATACENTER`](crate::wire::NO_DATACENTER) = none.
    pub datacenter: u8,
    /// Whether the member is a voter.
    pub is_lighthouse: bool,
    /// Whether the member may lead, and its priority.
    pub candidacy: Candidacy,
    /// Encoded tags, at most [`MAX_TAGS_BYTES`](crate::wire::MAX_TAGS_BYTES). The codec does not
    /// interpret them. `None` says nothing about the tags; `Some` without bytes says that there are
    /// none.
    pub tags: Option<Arc<[u8]>>,
    /// Short id of the member that first reported the status; 0 = the member itself.
    pub source: u32,
    /// Members that have confirmed the suspicion or the death.
    pub witnesses: WitnessSet,
}

impl MemberRecord {
    /// An update from the member itself, with incarnation 0 and without optional fields.
    #[must_use]
    pub fn bare(identity: Identity, address: SocketAddr, status: Status) -> Self {
        Self {
            identity,
            address,
            status,
            incarnation: 0,
            datacenter: crate::wire::NO_DATACENTER,
            is_lighthouse: false,
            candidacy: Candidacy::default(),
            tags: None,
            source: 0,
            witnesses: WitnessSet::new(),
        }
    }
}

/// A broadcast. Origin and index identify it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BroadcastRecord {
    /// Instance that started the broadcast.
    pub origin: Identity,
    /// Advertised address of the origin; see [`MemberRecord::address`].
    pub address: SocketAddr,
    /// Number of the broadcast, counted by the origin.
    pub index: u32,
    /// Whether the origin requests a receipt from each member.
    pub receipt: bool,
    /// Payload, at most [`MAX_BROADCAST_BYTES`](crate::wire::MAX_BROADCAST_BYTES).
    pub bytes: Arc<[u8]>,
}

/// A set of broadcasts of one origin: one index, and any of the 32 indexes below it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct IndexSet {
    /// Short id of the origin.
    pub origin: u32,
    /// Highest index of the set.
    pub highest: u32,
    /// Indexes below `highest`: bit 0 stands for `highest - 1`, bit 31 for `highest - 32`.
    pub below: u32,
}

impl IndexSet {
    /// The indexes of the set, the highest first. Bits for numbers below 0 are ignored.
    pub fn iter(self) -> impl Iterator<Item = u32> {
        let below = (0..32_u32).filter(move |bit| self.below & 1 << bit != 0);
        let lower = below.filter_map(move |bit| self.highest.checked_sub(bit + 1));
        std::iter::once(self.highest).chain(lower)
    }

    /// Creates a set from descending indexes. Indexes more than 32 below the first one are left
    /// out. Returns `None` if there are no indexes.
    #[must_use]
    pub fn of(origin: u32, descending: impl IntoIterator<Item = u32>) -> Option<Self> {
        let mut indexes = descending.into_iter();
        let mut set = Self { origin, highest: indexes.next()?, below: 0 };
        for index in indexes {
            if let Some(bit @ 1..=32) = set.highest.checked_sub(index) {
                set.below |= 1 << (bit - 1);
            }
        }
        Some(set)
    }
}

/// Report of one datacenter about another one: whether messages from its members arrive.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DatacenterRecord {
    /// Reporting datacenter. Members of other datacenters ignore the record.
    pub observer: u8,
    /// Reported datacenter.
    pub number: u8,
    /// Number of changes. It is odd while no messages arrive from the reported datacenter.
    pub version: u32,
    /// Members of `observer` that receive nothing from the reported datacenter.
    pub witnesses: WitnessSet,
}

/// A record of a packet.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Record {
    /// A membership update.
    Member(MemberRecord),
    /// A broadcast.
    Broadcast(BroadcastRecord),
    /// Digest of the sender's table; see [`hash::TableDigest`].
    Digest([u8; 16]),
    /// Heartbeat counter of a voter, gossiped by all members.
    Beacon {
        /// Short id of the voter. Each instance counts from 1.
        lighthouse: u32,
        /// Number of the beacon.
        sequence: u32,
        /// Age in hundredths of a second, rounded up: the time that members on the way have held
        /// the beacon, without the transmission times.
        age: u32,
    },
    /// A [`Beacon`](Self::Beacon) with its interval.
    TimedBeacon {
        /// Short id of the voter.
        lighthouse: u32,
        /// Number of the beacon.
        sequence: u32,
        /// Age in hundredths of a second.
        age: u32,
        /// Time until the next beacon in tenths of a second, within [`BEACON_INTERVALS`].
        interval: u32,
    },
    /// Announcement of a leader.
    LeaderAnnouncement(LeaderAnnouncement),
    /// Announcement of a leader with a long lease.
    TimedAnnouncement {
        /// The announcement.
        announcement: LeaderAnnouncement,
        /// The leader's lease in seconds, rounded up, within [`ANNOUNCED_LEASES`].
        lease: u32,
    },
    /// Confirms that the sender has received a broadcast of the receiver.
    Receipt {
        /// Short id of the origin.
        origin: u32,
        /// Index of the broadcast.
        index: u32,
    },
    /// Broadcasts that the sender can repeat.
    Have(IndexSet),
    /// Broadcasts that the sender lacks and requests from the receiver.
    Want(IndexSet),
    /// Part of a payload, at most [`MAX_PIECE_BYTES`](crate::wire::MAX_PIECE_BYTES). The parts
    /// follow in order.
    Piece(Arc<[u8]>),
    /// Whether messages from another datacenter arrive.
    Datacenter(DatacenterRecord),
    /// Asks when datagrams of `peer` last arrived without a relay. It is sent with a PINGREQ, and
    /// by the relay with its PING.
    Ask {
        /// Short id of the asking node.
        peer: u32,
    },
    /// Responds to [`Ask`](Self::Ask). It is sent with the ACK, which the relay forwards.
    Heard {
        /// Short id of the asking node.
        peer: u32,
        /// Milliseconds since the last datagram without a relay; `u32::MAX` = never.
        millis: u32,
    },
    /// On a PING: asks the receiver to repeat its ACK. On the ACK: the sender will do so.
    Repeat {
        /// Milliseconds between two ACKs.
        millis: u32,
        /// Number of further ACKs.
        times: u8,
    },
    /// On a PING: the sender wants to open a watch connection. On the ACK: it may.
    Watch,
    /// Member record of a sender that does not know yet whether another process uses its name.
    /// Versions without this record skip it, so they do not take the name away from that process.
    Newcomer(MemberRecord),
    /// The part of a question or a response about exclusive work that its piece lacks.
    WorkDetails(Arc<[u8]>),
    /// From the origin: the broadcasts that the receiver should have. To the origin: a confirmation.
    Tally(Tally),
    /// A member that all nodes remove from their tables.
    Tombstone(Tombstone),
    /// The encoded description of the sender's process. Without bytes, it requests that of the
    /// receiver.
    About(Arc<[u8]>),
}

/// States that a member was forgotten. It overrides the records of earlier instances of the name, and
/// those of this instance up to the incarnation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Tombstone {
    /// The instance that was forgotten.
    pub identity: Identity,
    /// Its last address.
    pub address: SocketAddr,
    /// The highest incarnation that is overridden.
    pub incarnation: u32,
    /// Milliseconds since it was forgotten.
    pub age_millis: u32,
}

/// The broadcasts of one origin that were meant for a member, and that no member keeps any more.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Tally {
    /// Short id of the origin.
    pub origin: u32,
    /// Short id of the member. A later process at its address may receive the datagram.
    pub member: u32,
    /// The index before the first of these broadcasts.
    pub after: u32,
    /// The index of the last one.
    pub last: u32,
    /// Milliseconds since the last one was sent.
    pub age_millis: u32,
}
