//! A connection between the holder of the lock and the slot of another node. Each side writes its
//! status, after its length as u16.

use std::io;

use seafoam_os::NamedSocket;

/// Maximum number of reads in one call. This is more than the kernel's buffer holds.
const MAX_READS: usize = 256;

pub(super) struct Link {
    pub(super) socket: NamedSocket,
    /// Whether statuses are exchanged. If not, the link only shows that the peer exists.
    pub(super) is_trusted: bool,
    /// The beginning of a status whose rest has not arrived yet.
    partial: Vec<u8>,
    /// The last status that was written.
    written: Vec<u8>,
}

impl Link {
    /// Any user of the machine can connect to a slot or take one. An encrypted cluster does not trust
    /// them all, so its nodes exchange statuses only with processes of their own user.
    pub(super) fn new(socket: NamedSocket, is_encrypted: bool) -> Self {
        let is_trusted = !is_encrypted || socket.peer().is_ok_and(|peer| peer.is_same_user);
        Self { socket, is_trusted, partial: Vec::new(), written: Vec::new() }
    }

    /// Passes each status that has arrived to `receive`. Returns false if the connection has ended,
    /// or if the peer does not stop writing.
    pub(super) fn read(&mut self, mut receive: impl FnMut(Vec<u8>)) -> bool {
        let mut bytes = [0; 1024];
        for _ in 0..MAX_READS {
            match self.socket.read(&mut bytes) {
                Ok(0) => return false,
                Ok(count) if self.is_trusted => self.partial.extend(bytes.iter().take(count)),
                Ok(_) => {}
                Err(error) => return error.kind() == io::ErrorKind::WouldBlock,
            }
            let mut unread = self.partial.as_slice();
            while let Some((length, rest)) = unread.split_first_chunk()
                && let Some((status, rest)) =
                    rest.split_at_checked(u16::from_le_bytes(*length).into())
            {
                receive(status.to_vec());
                unread = rest;
            }
            self.partial = unread.to_vec();
        }
        false
    }

    /// Writes a status, unless it is the last one. Returns false if the connection has ended or its
    /// buffer is full. A new connection has a new buffer.
    pub(super) fn write(&mut self, status: &[u8]) -> bool {
        if !self.is_trusted || self.written == status {
            return true;
        }
        self.written = status.to_vec();
        let Ok(length) = u16::try_from(status.len()) else { return false };
        let frame = [&length.to_le_bytes(), status].concat();
        self.socket.write(&frame).is_ok_and(|count| count == frame.len())
    }
}

/// Returns whether a connection on which nothing is written is still open.
pub(super) fn is_open(socket: &NamedSocket) -> bool {
    socket.read(&mut [0]).is_err_and(|error| error.kind() == io::ErrorKind::WouldBlock)
}
