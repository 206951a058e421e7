//! The bytes that have arrived on a group connection and do not form a frame yet.

use std::io::{self, ErrorKind};
use std::sync::Arc;
use std::time::Duration;

use tokio::io::AsyncReadExt;
use tokio::net::tcp::OwnedReadHalf;
use tokio::task::yield_now;
use tokio::time::timeout;

use crate::limits;
use crate::shared::buffers::{Buffers, Lent, Pool};
use seafoam_proto::secure::StreamOpener;

/// Size of one read.
const READ_BYTES: usize = 64 << 10;
/// Size of one read on a busy connection.
const BUSY_READ_BYTES: usize = 256 << 10;
/// Time without traffic after which a connection frees the memory that it needed while it was busy.
const BUSY_TIME: Duration = Duration::from_millis(100);
/// Payloads from this length on count towards [`limits::GROUP_RECEIVING_MIB`].
pub(super) const LARGE_BYTES: usize = 1 << 20;

pub(super) struct Incoming {
    stream: OwnedReadHalf,
    opener: Option<StreamOpener>,
    /// Decrypted bytes, followed by the beginning of an encrypted frame.
    buffer: Vec<u8>,
    /// Number of decrypted bytes.
    plain: usize,
    /// Whether the last read returned at least [`READ_BYTES`].
    is_busy: bool,
    /// Held while the connection is busy.
    pool: Option<Arc<Pool>>,
}

impl Incoming {
    /// `arrived` has the decrypted bytes that were read from the stream before.
    pub(super) fn new(
        stream: OwnedReadHalf,
        mut opener: Option<StreamOpener>,
        mut arrived: Vec<u8>,
    ) -> Self {
        let plain = arrived.len();
        arrived.extend(opener.iter_mut().flat_map(StreamOpener::take_incomplete));
        Self { stream, opener, buffer: arrived, plain, is_busy: false, pool: None }
    }

    /// Returns the decrypted bytes.
    pub(super) fn bytes(&self) -> &[u8] {
        &self.buffer[..self.plain]
    }

    /// Returns whether there are any bytes, decrypted or not.
    pub(super) const fn has_bytes(&self) -> bool {
        !self.buffer.is_empty()
    }

    /// Removes the first `length` of the [`bytes`](Self::bytes).
    pub(super) fn discard(&mut self, length: usize) {
        self.plain -= length;
        self.buffer.drain(..length);
        if self.buffer.is_empty() && self.buffer.capacity() > 2 * LARGE_BYTES {
            self.buffer = Vec::new(); // does not keep the memory of a large message
        }
    }

    /// Removes the first `length` of the [`bytes`](Self::bytes) and returns them. Many bytes keep their
    /// memory and are not copied.
    pub(super) fn take(&mut self, length: usize, buffers: &Buffers) -> Lent {
        self.plain -= length;
        if length < READ_BYTES {
            return self.buffer.drain(..length).as_slice().to_vec().into();
        }
        let pool = self.pool.get_or_insert_with(|| buffers.pool());
        let mut rest = pool.buffer();
        rest.extend_from_slice(&self.buffer[length..]);
        self.buffer.truncate(length);
        pool.lend(std::mem::replace(&mut self.buffer, rest))
    }

    /// Reads more bytes. `needed` is the length of the next frame, or of a part of it, if it is known.
    /// Fails if the rest of a frame does not come.
    pub(super) async fn read(&mut self, needed: usize) -> io::Result<()> {
        if self.is_busy {
            yield_now().await; // tokio would allow 128 reads before other sockets and timers
        }
        if !self.buffer.is_empty() {
            return timeout(limits::GROUP_STALLED, self.read_some(needed)).await?;
        }
        // A connection that falls idle frees its large buffers.
        if self.is_busy || self.pool.is_some() || self.buffer.capacity() >= BUSY_READ_BYTES {
            if let Ok(outcome) = timeout(BUSY_TIME, self.read_some(needed)).await {
                return outcome;
            }
            (self.buffer, self.is_busy, self.pool) = (Vec::new(), false, None);
        }
        self.read_some(needed).await
    }

    /// Returns the number of bytes to read if the next frame has the length `needed`.
    fn next_read(&self, needed: usize) -> usize {
        let Some(opener) = &self.opener else {
            let least =
                if self.is_busy && needed < LARGE_BYTES { BUSY_READ_BYTES } else { READ_BYTES };
            return needed.saturating_sub(self.plain).clamp(least, LARGE_BYTES);
        };
        match opener.frame_bytes() {
            // Bytes behind a long frame would have to be moved.
            Some(frame) if frame > BUSY_READ_BYTES / 2 => frame - (self.buffer.len() - self.plain),
            Some(frame) if frame > READ_BYTES => BUSY_READ_BYTES,
            Some(_) | None => READ_BYTES,
        }
    }

    /// Reads once, and decrypts the frames that are now complete.
    async fn read_some(&mut self, needed: usize) -> io::Result<()> {
        // Memory grows with the received bytes, not with the length that a frame announces.
        let missing = needed.saturating_sub(self.plain);
        let room = self.next_read(needed);
        self.buffer.reserve(room.max(missing.min(LARGE_BYTES)));
        let count = (&mut self.stream).take(room as u64).read_buf(&mut self.buffer).await?;
        if count == 0 {
            return Err(ErrorKind::UnexpectedEof.into());
        }
        self.is_busy = count >= READ_BYTES;
        self.plain = match &mut self.opener {
            Some(opener) => opener
                .open_in_place(&mut self.buffer, self.plain)
                .map_err(|_| ErrorKind::InvalidData)?,
            None => self.buffer.len(),
        };
        Ok(())
    }
}
