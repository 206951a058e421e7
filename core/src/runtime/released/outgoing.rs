//! Frames of a group connection that are written together.

use std::io::{self, IoSlice};
use std::sync::Arc;

use tokio::io::AsyncWriteExt;
use tokio::net::tcp::OwnedWriteHalf;

use seafoam_proto::secure::StreamSealer;

use crate::runtime::pair::batch::{Batch, TOTAL_BYTES};

#[derive(Default)]
pub(super) struct Outgoing {
    frames: Batch,
    /// Buffer for encrypted bytes.
    sealed: Vec<u8>,
}

impl Outgoing {
    pub(super) const fn is_empty(&self) -> bool {
        self.frames.len() == 0
    }

    /// Adds a frame. Returns whether there is room for another one.
    pub(super) fn add(&mut self, head: &[u8], payload: &Arc<[u8]>) -> bool {
        self.frames.copy(head);
        self.frames.add(payload, 0..payload.len());
        !self.frames.is_full()
    }

    /// Writes and removes all frames.
    pub(super) async fn write(
        &mut self,
        stream: &mut OwnedWriteHalf,
        sealer: Option<&mut StreamSealer>,
    ) -> io::Result<()> {
        let mut parts = self.frames.parts();
        let mut rest = &mut parts[..];
        if let Some(sealer) = sealer {
            while !rest.is_empty() {
                self.sealed.clear();
                while !rest.is_empty() && self.sealed.len() < TOTAL_BYTES {
                    let taken = sealer.seal_frame(rest, &mut self.sealed);
                    IoSlice::advance_slices(&mut rest, taken);
                }
                stream.write_all(&self.sealed).await?;
                yield_after_long_write(self.sealed.len()).await;
            }
        }
        while !rest.is_empty() {
            let written = stream.write_vectored(rest).await?;
            if written == 0 {
                return Err(io::ErrorKind::WriteZero.into());
            }
            IoSlice::advance_slices(&mut rest, written);
            yield_after_long_write(written).await;
        }
        if self.frames.len() < self.sealed.capacity() / 16 {
            self.sealed = Vec::new(); // short messages must not keep the memory of a long one
        }
        self.frames.clear();
        Ok(())
    }
}

/// Lets other sockets and timers run after a long write. Tokio would allow 128 writes before them.
async fn yield_after_long_write(written: usize) {
    if written >= TOTAL_BYTES {
        tokio::task::yield_now().await;
    }
}
