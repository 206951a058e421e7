//! The bytes of wills in datagrams and on local connections, and the names of local sockets.
//!
//! | kind | message | fields |
//! | --- | --- | --- |
//! | 50 | ENDED | from u32, short id u32 of a process that has ended, its owner 24 bytes; its handover note may follow as a piece |
//! | 51 | ENDED_ACK | from u32, short id u32 of that process |
//!
//! A node gives its will to a custodian on an abstract Unix socket of type `SOCK_SEQPACKET`. The
//! custodian never writes. It closes the connection at a frame that it cannot read, and then executes
//! nothing.
//!
//! The *place* of a process is its kernel's boot id, a space, and the inode number of its network
//! namespace in decimal. If the boot id is hidden, the machine id, a space and the host's name replace it.
//! A custodian listens on `seafoam-will-` and 32 hexadecimal digits: the first
//! 16 bytes of the SHA-256 of cluster tag u32, its instance id u64, and its place.
//!
//! | first byte | frame |
//! | --- | --- |
//! | 1 | Replaces the will. An ENDED packet follows. |
//! | 2 | Removes the handover note from the will. |
//! | 3 | Revokes the will. |
//!
//! With keys, the whole ENDED packet is the content of a long datagram with a random nonce. Its
//! `to` is the custodian's instance id, and a zero byte and the place follow the cluster name in the
//! associated data. The first frame can carry the reading end of a pipe (`SCM_RIGHTS`). The custodian
//! then also waits until the pipe has no writer.

use std::fmt::Write;

use sha2::{Digest, Sha256};

use super::{Will, WillFrame};
use crate::context::Context;
use crate::secure::SecureChannel;
use crate::wire::{Carrier, Message, Packet, PacketWriter, Record};

/// Maximum length of a frame on a local connection.
pub const FRAME_BYTES: usize = 1400;
/// The frame [`WillFrame::DropNote`]. Like [`REVOKE`], it needs no key, so that a driver can write
/// it without its engine.
pub const DROP_NOTE: &[u8] = &[2];
/// The frame [`WillFrame::Revoke`].
pub const REVOKE: &[u8] = &[3];
/// First byte of the frame [`WillFrame::Will`].
const WILL: u8 = 1;

impl Will {
    /// Reads a will from an ENDED message and its payload. Returns `None` for other messages.
    pub(crate) fn read(message: &Message, payload: &[u8]) -> Option<Self> {
        let Message::Ended { owner, short_id, .. } = *message else { return None };
        Some(Self { owner, short_id, note: payload.to_vec() })
    }

    /// Returns the ENDED packet of this will. A note that does not fit is left out.
    pub(crate) fn packet(&self, ctx: &Context) -> Vec<u8> {
        let Self { owner, short_id, .. } = *self;
        let message = Message::Ended { from: ctx.short_id(), short_id, owner };
        let max_bytes = ctx.settings.max_datagram_bytes as usize;
        let mut bytes = Vec::new();
        let mut packet = PacketWriter::new(&mut bytes, ctx.cluster_tag, &message, max_bytes);
        if !self.note.is_empty() {
            packet.push(&Record::Piece(self.note[..].into()));
        }
        bytes
    }
}

/// Identifies the set of processes that can connect to each other's local sockets.
///
/// Names of sockets and encrypted wills depend on it. A stranger who poses as the custodian on one
/// host therefore cannot pass the will on to the real custodian on another one.
pub(crate) struct Place(pub(crate) String);

impl Place {
    /// Returns the name of the local socket of an instance. All users of the host can see it, so it
    /// must not reveal the instance id.
    pub(crate) fn socket_of(&self, ctx: &Context, instance: u64) -> String {
        let hash = Sha256::new()
            .chain_update(ctx.cluster_tag.to_le_bytes())
            .chain_update(instance.to_le_bytes())
            .chain_update(&self.0)
            .finalize();
        hash.iter().take(16).fold(String::from("seafoam-will-"), |mut name, byte| {
            let _ = write!(name, "{byte:02x}"); // writing to a string cannot fail
            name
        })
    }

    /// Returns the frame that gives a will to the instance `custodian`, or `None` if it cannot be
    /// encrypted.
    pub(crate) fn write(
        &self,
        ctx: &Context,
        channel: Option<&mut SecureChannel>,
        will: &Will,
        custodian: u64,
    ) -> Option<Vec<u8>> {
        let packet = will.packet(ctx);
        let packet = match channel {
            Some(channel) => channel.seal_local(&self.0, custodian, &packet)?,
            None => packet,
        };
        Some([&[WILL], &packet[..]].concat())
    }

    /// Reads a frame for this node. Returns `None` if it is malformed or not authentic.
    pub(crate) fn read(
        &self,
        ctx: &Context,
        channel: Option<&SecureChannel>,
        frame: &[u8],
    ) -> Option<WillFrame> {
        let packet = match frame {
            DROP_NOTE => return Some(WillFrame::DropNote),
            REVOKE => return Some(WillFrame::Revoke),
            [WILL, packet @ ..] if frame.len() <= FRAME_BYTES => packet,
            _ => return None,
        };
        let packet = match channel {
            Some(channel) => channel.open_local(&self.0, ctx.me().identity.instance, packet)?,
            None => packet.to_vec(),
        };
        let packet = Packet::decode(&packet, ctx.cluster_tag, Carrier::Datagram).ok()?;
        let mut payload = Vec::new();
        for record in packet.records {
            if let Record::Piece(piece) = record.ok()? {
                payload.extend_from_slice(&piece);
            }
        }
        Will::read(&packet.message, &payload).map(WillFrame::Will)
    }
}
