//! Buffers that let a value pass through the layers of a packet without a copy in each.
//!
//! A `set` with two backups copies a long value seven times: into the caller's open call, three frames and three
//! rows. A `get` copies it at most twice: into a frame and the result. Receiving a frame copies it too. A row does
//! not share the memory of its frame, because it would keep more alive than it counts against the map's capacity.
//! `sim/tests/map_copies.rs` counts the copies.

use std::ops::{Deref, Range};
use std::sync::Arc;

use crate::wire::fields::Sink;

/// Length from which a reference to shared bytes costs less than a copy.
const REFERENCE_BYTES: usize = 256;

/// The calls or items of an outgoing packet. Long values are only referred to, until the frame is built.
#[derive(Default)]
pub(super) struct Body {
    fields: Vec<u8>,
    /// Each value, with the range of `fields` between the previous value and it.
    values: Vec<(Range<usize>, Arc<[u8]>)>,
    value_bytes: usize,
}

impl Body {
    pub(super) const fn len(&self) -> usize {
        self.fields.len() + self.value_bytes
    }

    pub(super) const fn is_empty(&self) -> bool {
        self.len() == 0
    }

    pub(super) fn push(&mut self, byte: u8) {
        self.fields.push(byte);
    }

    /// Writes the same bytes as [`Sink::put_prefixed`].
    pub(super) fn put_shared(&mut self, value: &Arc<[u8]>) {
        if value.len() < REFERENCE_BYTES {
            return self.put_prefixed(value);
        }
        self.put_varint(value.len() as u64);
        self.value_bytes += value.len();
        self.values.push((self.last_fields(), Arc::clone(value)));
    }

    /// Returns the range of `fields` after the last value.
    fn last_fields(&self) -> Range<usize> {
        self.values.last().map_or(0, |(before, _)| before.end)..self.fields.len()
    }

    /// Returns the bytes in order.
    pub(super) fn parts(&self) -> impl Iterator<Item = &[u8]> + Clone {
        let pairs = self.values.iter();
        pairs
            .flat_map(|(before, value)| [&self.fields[before.clone()], &value[..]])
            .chain([&self.fields[self.last_fields()]])
    }
}

impl Sink for Body {
    fn put(&mut self, bytes: &[u8]) {
        self.fields.put(bytes);
    }
}

/// A part of a received frame.
pub(super) struct FramePart {
    frame: Arc<[u8]>,
    range: Range<usize>,
}

impl FramePart {
    pub(super) fn whole(frame: Arc<[u8]>) -> Self {
        Self { range: 0..frame.len(), frame }
    }

    /// Returns the `length` bytes that precede the last `rest` ones.
    pub(super) fn before_rest(&self, length: usize, rest: usize) -> Self {
        let end = self.range.end - rest;
        Self { frame: Arc::clone(&self.frame), range: end - length..end }
    }

    /// Returns the last `length` bytes.
    pub(super) fn tail(&self, length: usize) -> Self {
        self.before_rest(length, 0)
    }

    /// Copies a part that is less than half of its frame, so that keeping it cannot hold much more
    /// memory than its length.
    pub(super) fn compacted(self) -> Self {
        if self.len() < self.frame.len() / 2 { Self::whole(Arc::from(&*self)) } else { self }
    }
}

impl Deref for FramePart {
    type Target = [u8];

    fn deref(&self) -> &[u8] {
        &self.frame[self.range.clone()]
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_body_has_the_same_bytes_whether_it_copies_or_refers_to_its_values() {
        let (mut body, mut expected) = (Body::default(), Vec::new());
        for length in [REFERENCE_BYTES, 0, REFERENCE_BYTES - 1, 70_000, 300, 1] {
            let value: Arc<[u8]> = (0..length).map(|place| place as u8).collect();
            body.put_shared(&value);
            expected.put_prefixed(&value);
            assert_eq!(Arc::strong_count(&value) == 2, length >= REFERENCE_BYTES);
            assert_eq!(body.parts().collect::<Vec<_>>().concat(), expected);
            assert_eq!(body.len(), expected.len());
        }
    }

    #[test]
    fn only_a_long_part_keeps_its_frame() {
        let frame: Arc<[u8]> = (0..10).collect();
        let tail = FramePart::whole(Arc::clone(&frame)).tail(9);
        let (short, long) = (tail.before_rest(2, 6).compacted(), tail.tail(6).compacted());
        assert_eq!((&*short, &*long), (&frame[2..4], &frame[4..]));
        assert!(!Arc::ptr_eq(&short.frame, &frame) && Arc::ptr_eq(&long.frame, &frame));
    }
}
