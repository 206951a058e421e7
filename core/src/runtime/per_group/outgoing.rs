//! Frames of a group connection that are written together.

use std::io::{self, IoSlice};
use std::sync::Arc;

use tokio::io::AsyncWriteExt;
use tokio::net::tcp::OwnedWriteHalf;

use seafoam_proto::secure::StreamSealer;

/// Payloads from this length on are written from their own memory.
const SHARED_BYTES: usize = 1 << 10;
/// Length of the copied bytes at which no more frames are added.
const COPIED_BYTES: usize = 60 << 10;
/// The same for all bytes.
const TOTAL_BYTES: usize = 256 << 10;

#[derive(Default)]
pub(super) struct Outgoing {
    /// Heads and short payloads.
    copied: Vec<u8>,
    /// Long payloads, each with its position in `copied`.
    shared: Vec<(usize, Arc<[u8]>)>,
    length: usize,
    /// Buffer for encrypted bytes.
    sealed: Vec<u8>,
}

impl Outgoing {
    pub(super) const fn is_empty(&self) -> bool {
        self.length == 0
    }

    /// Adds a frame. Returns whether there is room for another one.
    pub(super) fn add(&mut self, head: &[u8], payload: &Arc<[u8]>) -> bool {
        self.copied.extend_from_slice(head);
        if payload.len() < SHARED_BYTES {
            self.copied.extend_from_slice(payload);
        } else {
            self.shared.push((self.copied.len(), Arc::clone(payload)));
        }
        self.length += head.len() + payload.len();
        self.copied.len() < COPIED_BYTES && self.length < TOTAL_BYTES
    }

    /// Writes and removes all frames.
    pub(super) async fn write(
        &mut self,
        stream: &mut OwnedWriteHalf,
        sealer: Option<&mut StreamSealer>,
    ) -> io::Result<()> {
        let mut parts = parts(&self.copied, &self.shared);
        let mut rest = &mut parts[..];
        if let Some(sealer) = sealer {
            while !rest.is_empty() {
                self.sealed.clear();
                while !rest.is_empty() && self.sealed.len() < TOTAL_BYTES {
                    let taken = sealer.seal_frame(rest, &mut self.sealed);
                    IoSlice::advance_slices(&mut rest, taken);
                }
                stream.write_all(&self.sealed).await?;
                share_thread(self.sealed.len()).await;
            }
        }
        while !rest.is_empty() {
            let written = stream.write_vectored(rest).await?;
            if written == 0 {
                return Err(io::ErrorKind::WriteZero.into());
            }
            IoSlice::advance_slices(&mut rest, written);
            share_thread(written).await;
        }
        if self.length < self.sealed.capacity() / 16 {
            self.sealed = Vec::new(); // short messages must not keep the memory of a long one
        }
        self.copied.clear();
        self.shared.clear();
        self.length = 0;
        Ok(())
    }
}

/// Lets other sockets and timers run after a long write. Tokio would allow 128 writes before them.
async fn share_thread(written: usize) {
    if written >= TOTAL_BYTES {
        tokio::task::yield_now().await;
    }
}

/// Returns all bytes in order.
fn parts<'a>(copied: &'a [u8], shared: &'a [(usize, Arc<[u8]>)]) -> Vec<IoSlice<'a>> {
    let mut parts = Vec::with_capacity(2 * shared.len() + 1);
    let mut from = 0;
    for (position, payload) in shared {
        parts.extend([IoSlice::new(&copied[from..*position]), IoSlice::new(payload)]);
        from = *position;
    }
    parts.push(IoSlice::new(&copied[from..]));
    parts
}
