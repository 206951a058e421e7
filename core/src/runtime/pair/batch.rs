//! The bytes that one system call writes.

use std::io::IoSlice;
use std::ops::Range;
use std::sync::Arc;

/// Payloads from this length on are written from their own memory.
const SHARED_BYTES: usize = 1 << 10;
/// Length of the copied bytes at which no more frames are added.
const COPIED_BYTES: usize = 60 << 10;
/// Length of all bytes, copied or not, at which no more frames are added.
pub(crate) const TOTAL_BYTES: usize = 256 << 10;

#[derive(Default)]
pub(crate) struct Batch {
    /// Heads and short payloads.
    copied: Vec<u8>,
    /// Parts of long payloads, each with its position in `copied`.
    shared: Vec<(usize, Arc<[u8]>, Range<usize>)>,
    length: usize,
}

impl Batch {
    /// Returns a batch that need not grow for a short frame.
    pub(crate) fn for_one_frame() -> Self {
        Self { copied: Vec::with_capacity(SHARED_BYTES), ..Self::default() }
    }

    pub(crate) const fn len(&self) -> usize {
        self.length
    }

    pub(crate) const fn is_full(&self) -> bool {
        self.copied.len() >= COPIED_BYTES || self.length >= TOTAL_BYTES
    }

    /// Appends bytes, and returns their position for [`overwrite`](Self::overwrite).
    pub(crate) fn copy(&mut self, bytes: &[u8]) -> usize {
        self.copied.extend_from_slice(bytes);
        self.length += bytes.len();
        self.copied.len() - bytes.len()
    }

    pub(crate) fn overwrite(&mut self, position: usize, bytes: &[u8]) {
        self.copied[position..position + bytes.len()].copy_from_slice(bytes);
    }

    /// Reverts the last call, which was [`copy`](Self::copy) and returned `position`.
    pub(crate) fn revert(&mut self, position: usize) {
        self.length -= self.copied.len() - position;
        self.copied.truncate(position);
    }

    /// Appends a part of a payload. A short one is copied, and a long one is only referenced.
    pub(crate) fn add(&mut self, payload: &Arc<[u8]>, part: Range<usize>) {
        if part.len() < SHARED_BYTES {
            self.copy(&payload[part]);
        } else {
            self.length += part.len();
            self.shared.push((self.copied.len(), Arc::clone(payload), part));
        }
    }

    /// Returns all bytes in order.
    pub(crate) fn parts(&self) -> Vec<IoSlice<'_>> {
        let mut parts = Vec::with_capacity(2 * self.shared.len() + 1);
        let mut from = 0;
        for (position, payload, part) in &self.shared {
            parts.extend([&self.copied[from..*position], &payload[part.clone()]].map(IoSlice::new));
            from = *position;
        }
        parts.push(IoSlice::new(&self.copied[from..]));
        parts
    }

    pub(crate) fn clear(&mut self) {
        self.copied.clear();
        self.copied.shrink_to(2 * COPIED_BYTES);
        self.shared.clear();
        self.length = 0;
    }
}
