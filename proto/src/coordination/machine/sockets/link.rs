//! A connection between a holder and the slot of another node. Each side writes its status, after its
//! length as u16.

use std::io::{self, ErrorKind};

use super::host::LockHost;

/// Maximum number of reads in one call. This is more than the kernel's buffer holds.
const MAX_READS: usize = 256;
/// Number of connections that one call accepts. The backlog is longer, so a node that finds fewer has
/// missed none.
const MAX_ACCEPTS: usize = 100;

/// The two ends of a link.
#[derive(Clone, Copy)]
pub(super) enum End {
    Holder,
    Slot,
}

pub(super) struct LockLink<S> {
    pub(super) socket: S,
    /// The receivers for which this end and the other end encrypt, or `None` if they do not.
    sealed_for: Option<(u64, u64)>,
    /// The beginning of a status whose rest has not arrived yet.
    partial: Vec<u8>,
    /// The last status that was written.
    written: Vec<u8>,
}

impl<S> LockLink<S> {
    /// Any user of the machine can connect to a slot or take one. An encrypted cluster therefore
    /// encrypts the statuses for other users. They are bound to the slot and the direction, so that a
    /// recorded status cannot stand for a node that still runs.
    pub(super) fn new<H: LockHost<Socket = S>>(
        host: &H,
        socket: S,
        slot: u16,
        end: End,
        is_encrypted: bool,
    ) -> Self {
        let (to_slot, to_holder) = (u64::from(slot) * 2, u64::from(slot) * 2 + 1);
        let receivers = match end {
            End::Holder => (to_slot, to_holder),
            End::Slot => (to_holder, to_slot),
        };
        let is_plain = !is_encrypted || host.peer(&socket).is_ok_and(|(_, is_same)| is_same);
        let sealed_for = (!is_plain).then_some(receivers);
        Self { socket, sealed_for, partial: Vec::new(), written: Vec::new() }
    }

    pub(super) const fn is_sealed(&self) -> bool {
        self.sealed_for.is_some()
    }

    /// Returns whether nothing was written yet.
    pub(super) const fn is_new(&self) -> bool {
        self.written.is_empty()
    }

    /// Passes each status that has arrived to `receive`; one that is not authentic is empty. Returns
    /// false if the connection has ended, or if the peer does not stop writing.
    pub(super) fn read<H: LockHost<Socket = S>>(
        &mut self,
        host: &H,
        mut receive: impl FnMut(Vec<u8>),
    ) -> bool {
        let mut bytes = [0; 1024];
        for _ in 0..MAX_READS {
            match host.read(&self.socket, &mut bytes) {
                Ok(0) => return false,
                Ok(count) => self.partial.extend(bytes.iter().take(count)),
                Err(error) => return error.kind() == ErrorKind::WouldBlock,
            }
            let mut unread = self.partial.as_slice();
            while let Some((length, rest)) = unread.split_first_chunk()
                && let Some((status, rest)) =
                    rest.split_at_checked(u16::from_le_bytes(*length).into())
            {
                receive(match self.sealed_for {
                    Some((_, me)) => {
                        let opened = host.with_engine(|engine, _| engine.open_status(me, status));
                        opened.flatten().unwrap_or_default()
                    }
                    None => status.to_vec(),
                });
                unread = rest;
            }
            self.partial = unread.to_vec();
        }
        false
    }

    /// Writes a status, unless it is the last one. Returns false if the connection has ended or its
    /// buffer is full. A new connection has a new buffer.
    pub(super) fn write<H: LockHost<Socket = S>>(&mut self, host: &H, status: &[u8]) -> bool {
        if self.written == status {
            return true;
        }
        self.written = status.to_vec();
        let body = match self.sealed_for {
            Some((to, _)) => host.with_engine(|engine, _| engine.seal_status(to, status)).flatten(),
            None => Some(status.to_vec()),
        };
        let Some(body) = body else { return false };
        let Ok(length) = u16::try_from(body.len()) else { return false };
        let frame = [&length.to_le_bytes(), &body[..]].concat();
        host.write(&self.socket, &frame).is_ok_and(|count| count == frame.len())
    }
}

/// Returns whether a connection on which nothing is written is still open.
pub(super) fn is_open<H: LockHost>(host: &H, socket: &H::Socket) -> bool {
    host.read(socket, &mut [0]).is_err_and(|error| error.kind() == ErrorKind::WouldBlock)
}

/// Returns the connections that wait. Fails if more of them may wait.
pub(super) fn accept_all<H: LockHost>(
    host: &H,
    listener: &H::Socket,
) -> (Vec<H::Socket>, io::Result<()>) {
    let mut accepted = Vec::new();
    while accepted.len() < MAX_ACCEPTS {
        match host.accept(listener) {
            Ok(socket) => accepted.push(socket),
            Err(error) if error.kind() == ErrorKind::WouldBlock => return (accepted, Ok(())),
            Err(error) => return (accepted, Err(error)),
        }
    }
    (accepted, Err(ErrorKind::WouldBlock.into()))
}
