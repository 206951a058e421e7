//! Messages: the first part of a packet, which determines its purpose.
//!
//! A packet begins with its header: version u8 (1), key id u16 (0: not encrypted), cluster tag u32. The message
//! follows: kind u8, length of the fields u8, fields. A datagram has at most 65,507 bytes. A sender stays within
//! `max_datagram_bytes`, except for a datagram that carries a voter list.
//!
//! `from` and `to` are short ids (u32); `to` is 0 for any instance, and other instances do not respond. A `sequence`
//! is a u32. Messages marked with * travel on streams, all others in datagrams.
//!
//! | kind | message | fields |
//! | --- | --- | --- |
//! | 1 | PING | sequence, from, to |
//! | 2 | ACK | sequence, from, incarnation varint |
//! | 3 | PINGREQ | sequence, from, to, address flags u8, address of the target |
//! | 4 | NACK | sequence, from |
//! | 5 | GOSSIP | from |
//! | 6 | ANNOUNCE | none; multicast, with the sender's member record without tags |
//! | 7, 8 | SYNC_REQUEST*, SYNC_RESPONSE* | from, flags u8, [release](crate::release) u8 from 0.8.0 on; DATACENTER, TOMBSTONE and MEMBER records follow |
//! | 32, 34 | DIRECT, DIRECT_STREAM* | sequence, from, to; on a stream the sender's record; then the pieces |
//! | 33, 35 | DIRECT_ACK, DIRECT_STREAM_ACK* | sequence, from |
//! | 40 | CHALLENGE | quote 8 bytes, cookie 12 bytes |
//! | 41 | HELLO | any 20 bytes |
//! | 42 | KEYS_ASK | sequence, from, id u16 of the key to use from now on, or 0 |
//! | 43 | KEYS_TELL | sequence, from, count u8, key ids u16, the one in use first |
//! | 61 | WATCH_OPEN* | from, to |
//!
//! The pieces of a DIRECT_STREAM have up to 65,536 bytes in all.
//!
//! Kinds 40 to 43 are always encrypted. Kinds 9 to 15, 30, 31 and 44 to 47 are reserved. A packet of an unknown kind,
//! or one that arrives in a datagram although it belongs on a stream or vice versa, is dropped and counted in the
//! statistics.
//!
//! | bit of SYNC_REQUEST and SYNC_RESPONSE | meaning |
//! | --- | --- |
//! | 0 | Only in a response: both nodes use the same name, and the sender keeps it. |
//! | 1 | The sender's table is full, and cannot add the receiver. |
//! | 2 | The sender has seeds, and has joined through them or knows that it is the first member. |
//! | 3 | Always set. A node rejects an exchange without it. |
//! | 4 | The request asks only for the receiver's own record and its HEARD records. The response has the bit too. |

use std::net::SocketAddr;

use super::claims::ClaimMessage;
use super::election::ElectionMessage;
use super::votes::Owner;

/// Transport of a packet. Each kind of message has one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Carrier {
    /// A UDP datagram, unicast or multicast.
    Datagram,
    /// A frame of a TCP stream.
    Stream,
}

/// Unencrypted start of every packet. In a decoded packet, `version` is 1 and `key_id` is 0.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Header {
    /// Version of the format.
    pub version: u8,
    /// Id of the key that encrypts the rest; 0 = not encrypted.
    pub key_id: u16,
    /// Hash of the cluster's name; see [`cluster_tag`](crate::hash::cluster_tag).
    pub cluster_tag: u32,
}

/// Ids of the keys in a key ring. The first one encrypts.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct KeyIds {
    ids: [u16; Self::CAPACITY],
    count: u8,
}

impl KeyIds {
    /// Maximum number of ids. Further ids are ignored.
    pub const CAPACITY: usize = crate::limits::KEYS;

    /// The ids, the encrypting key first.
    #[must_use]
    pub fn as_slice(&self) -> &[u16] {
        self.ids.get(..usize::from(self.count)).unwrap_or_default()
    }
}

impl FromIterator<u16> for KeyIds {
    fn from_iter<I: IntoIterator<Item = u16>>(ids: I) -> Self {
        let mut all = Self::default();
        for (place, id) in all.ids.iter_mut().zip(ids) {
            *place = id;
            all.count += 1;
        }
        all
    }
}

/// The message of a packet. `from` is the sender's short id. `to` is the short id of the instance
/// that the message is meant for: another instance does not respond. 0 means any instance.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Message {
    /// Requests an [`Ack`](Self::Ack).
    Ping {
        /// Number that the response repeats.
        sequence: u32,
        /// Short id of the sender.
        from: u32,
        /// Short id of the receiving instance.
        to: u32,
    },
    /// Responds to a ping. It is sent to the source address of the ping.
    Ack {
        /// Sequence of the ping.
        sequence: u32,
        /// Short id of the sender.
        from: u32,
        /// Current incarnation of the sender.
        incarnation: u32,
    },
    /// Asks a relay to ping `target` and to forward its response.
    PingReq {
        /// Number that the response repeats.
        sequence: u32,
        /// Short id of the sender.
        from: u32,
        /// Short id of the target's instance.
        to: u32,
        /// Address of the target.
        target: SocketAddr,
    },
    /// Responds to a [`PingReq`](Self::PingReq) if the target has not responded in time.
    Nack {
        /// Sequence of the request.
        sequence: u32,
        /// Short id of the sender.
        from: u32,
    },
    /// Transports records only.
    Gossip {
        /// Short id of the sender.
        from: u32,
    },
    /// Announces the sender by multicast. Its member record follows.
    Announce {},
    /// Asks a member for the ids of its keys. Used in encrypted clusters only.
    KeysAsk {
        /// Number that the response repeats.
        sequence: u32,
        /// Short id of the sender.
        from: u32,
        /// Key that the receiver encrypts with from now on, if it is installed; 0 = no change.
        first: u16,
    },
    /// Responds to a [`KeysAsk`](Self::KeysAsk).
    KeysTell {
        /// Sequence of the request.
        sequence: u32,
        /// Short id of the sender.
        from: u32,
        /// The keys of the sender.
        ids: KeyIds,
    },
    /// Starts an exchange of whole member tables; stream only.
    SyncRequest {
        /// Short id of the sender.
        from: u32,
        /// Flags that the engine defines. Unknown bits are ignored.
        flags: u8,
        /// The [release](crate::release) of the sender, or 0 if it states none.
        release: u8,
    },
    /// Responds to a [`SyncRequest`](Self::SyncRequest); stream only.
    SyncResponse {
        /// Short id of the sender.
        from: u32,
        /// Flags, as in the request.
        flags: u8,
        /// The release of the sender, as in the request.
        release: u8,
    },
    /// A message of the leader election.
    Elect {
        /// Short id of the sender.
        from: u32,
        /// Hash of the sender's election settings. Messages with another one are ignored.
        configuration: u64,
        /// The election message.
        word: ElectionMessage,
    },
    /// A message about claims.
    Claim {
        /// Short id of the sender.
        from: u32,
        /// The message.
        message: ClaimMessage,
    },
    /// Reports that a process has ended. If it led, its handover note may follow as a piece.
    Ended {
        /// Short id of the sender.
        from: u32,
        /// Short id of the process.
        short_id: u32,
        /// The process, as ballots name it.
        owner: Owner,
    },
    /// Acknowledges an [`Ended`](Self::Ended).
    EndedAck {
        /// Short id of the sender.
        from: u32,
        /// Short id of the process that has ended.
        short_id: u32,
    },
    /// A unicast message. Its payload follows in `Piece` records.
    Direct {
        /// Number that is unique in the sender's instance. The response repeats it.
        sequence: u32,
        /// Short id of the sender.
        from: u32,
        /// Short id of the receiving instance.
        to: u32,
    },
    /// Acknowledges a unicast message. It is sent to the source address of the message.
    DirectAck {
        /// Sequence of the message.
        sequence: u32,
        /// Short id of the sender.
        from: u32,
    },
    /// A unicast message that does not fit into a datagram; stream only. The sender's member record
    /// precedes the pieces.
    DirectStream {
        /// Sequence, as in [`Direct`](Self::Direct).
        sequence: u32,
        /// Short id of the sender.
        from: u32,
        /// Short id of the receiving instance.
        to: u32,
    },
    /// Acknowledges a unicast message; stream only.
    DirectStreamAck {
        /// Sequence of the message.
        sequence: u32,
        /// Short id of the sender.
        from: u32,
    },
    /// Asks a member for its work; stream only. The question follows in pieces.
    ReportAsk {
        /// Short id of the sender.
        from: u32,
        /// Short id of the receiving instance.
        to: u32,
    },
    /// Responds to a [`ReportAsk`](Self::ReportAsk); stream only. The response follows in pieces.
    ReportTell {
        /// Short id of the sender.
        from: u32,
    },
    /// Requests or hands over rows of claims, or responds to that; stream only. Pieces follow.
    ClaimRows {
        /// Short id of the sender.
        from: u32,
        /// Short id of the receiving instance.
        to: u32,
    },
    /// A message about a task or lock. It follows as a piece.
    Register {
        /// Short id of the sender.
        from: u32,
    },
    /// A request for the leases of jobs, or the response of a voter. It follows as a piece.
    JobLease {
        /// Short id of the sender.
        from: u32,
        /// Digest of the settings of its election.
        configuration: u64,
    },
    /// Opens a watch connection; stream only. It has no response.
    WatchOpen {
        /// Short id of the sender.
        from: u32,
        /// Short id of the receiving instance.
        to: u32,
    },
    /// Opens a lasting connection for the messages of a group; stream only. The sender's member
    /// record follows, and the name of the group as a piece.
    GroupOpen {
        /// Short id of the sender.
        from: u32,
        /// Short id of the receiving instance.
        to: u32,
        /// Identifies the sender's numbering of messages.
        epoch: u64,
        /// Number of the last message that the receiver has acknowledged.
        acknowledged: u64,
    },
    /// Asks the leader for exclusive work. A piece follows: the slots on which the worker works, those
    /// on which it must stop, and the name of the group.
    WorkAsk {
        /// Short id of the sender.
        from: u32,
        /// Short id of the leader.
        to: u32,
        /// Time of the question, by the sender's clock.
        sent: u64,
        /// Version of the last assignment that the sender has received.
        version: u64,
        /// The sender's share of the work.
        weight: u8,
    },
    /// Assigns exclusive work. A piece follows: the slots of the worker, and the name of the group.
    WorkTell {
        /// Short id of the sender.
        from: u32,
        /// Short id of the worker.
        to: u32,
        /// Time of the question.
        sent: u64,
        /// Version of the assignment.
        version: u64,
    },
    /// Accepts a connection for a group; stream only.
    GroupOpened {
        /// Short id of the sender.
        from: u32,
        /// Number of the last message that the sender of this response has received.
        delivered: u64,
        /// The minor version of the sender, or 0 up to 0.7.0.
        release: u8,
    },
    /// Repeats frames of a group connection. A piece follows: the length of the group's name, the
    /// name, and the frames.
    GroupCopy {
        /// Short id of the sender.
        from: u32,
        /// Short id of the receiving instance.
        to: u32,
        /// Identifies the sender's numbering of messages.
        epoch: u64,
        /// Number of the last message that the receiver has acknowledged.
        acknowledged: u64,
    },
    /// Acknowledges messages of a group, and repeats responses. A piece with their frames follows.
    GroupCopied {
        /// Short id of the sender.
        from: u32,
        /// Short id of the receiving instance.
        to: u32,
        /// Identifies the receiver's numbering of messages.
        epoch: u64,
        /// Number of the last message that was delivered.
        delivered: u64,
    },
}

impl Message {
    /// Short id of the sender, or `None` for an announcement, which has it in its member record.
    #[must_use]
    pub fn sender(&self) -> Option<u32> {
        match *self {
            Self::Ping { from, .. }
            | Self::Ack { from, .. }
            | Self::PingReq { from, .. }
            | Self::Nack { from, .. }
            | Self::Claim { from, .. }
            | Self::Register { from }
            | Self::JobLease { from, .. }
            | Self::Gossip { from }
            | Self::SyncRequest { from, .. }
            | Self::SyncResponse { from, .. }
            | Self::Direct { from, .. }
            | Self::DirectAck { from, .. }
            | Self::DirectStream { from, .. }
            | Self::Elect { from, .. }
            | Self::Ended { from, .. }
            | Self::EndedAck { from, .. }
            | Self::DirectStreamAck { from, .. }
            | Self::ReportAsk { from, .. }
            | Self::ReportTell { from }
            | Self::ClaimRows { from, .. }
            | Self::WatchOpen { from, .. }
            | Self::GroupOpen { from, .. }
            | Self::WorkAsk { from, .. }
            | Self::WorkTell { from, .. }
            | Self::GroupOpened { from, .. }
            | Self::GroupCopy { from, .. }
            | Self::GroupCopied { from, .. }
            | Self::KeysAsk { from, .. }
            | Self::KeysTell { from, .. } => Some(from),
            Self::Announce {} => None,
        }
    }

    /// The transport of this message.
    #[must_use]
    pub fn carrier(&self) -> Carrier {
        match self {
            Self::Ping { .. }
            | Self::Ack { .. }
            | Self::PingReq { .. }
            | Self::Nack { .. }
            | Self::Claim { .. }
            | Self::Register { .. }
            | Self::JobLease { .. }
            | Self::Gossip { .. }
            | Self::KeysAsk { .. }
            | Self::KeysTell { .. }
            | Self::Announce {}
            | Self::Direct { .. }
            | Self::Elect { .. }
            | Self::Ended { .. }
            | Self::EndedAck { .. }
            | Self::WorkAsk { .. }
            | Self::WorkTell { .. }
            | Self::GroupCopy { .. }
            | Self::GroupCopied { .. }
            | Self::DirectAck { .. } => Carrier::Datagram,
            Self::SyncRequest { .. }
            | Self::SyncResponse { .. }
            | Self::DirectStream { .. }
            | Self::DirectStreamAck { .. }
            | Self::ReportAsk { .. }
            | Self::ReportTell { .. }
            | Self::ClaimRows { .. }
            | Self::WatchOpen { .. }
            | Self::GroupOpen { .. }
            | Self::GroupOpened { .. } => Carrier::Stream,
        }
    }
}
