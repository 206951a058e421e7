//! Batches of events and nodes as buffers, which `lib/decode.js` slices as they are read.

use std::mem::MaybeUninit;
use std::ptr;
use std::sync::Arc;

use napi::bindgen_prelude::{Buffer, Either};
use seafoam::Node;
use seafoam::batch::{self, Flat, Size};

/// Packs events into a batch. Returns its length if it fits into `target`, and otherwise a new
/// buffer.
pub fn events(events: &[impl Flat], target: &mut [u8]) -> Either<u32, Buffer> {
    let size = events.iter().fold(Size::default(), |size, event| size.with_event(event));
    if size.bytes() > target.len() {
        return Either::B(buffer(size, |memory| batch::write_events(events, memory)));
    }
    // SAFETY: `write_events` writes nothing but initialised bytes.
    let memory = unsafe { &mut *(ptr::from_mut(target) as *mut [MaybeUninit<u8>]) };
    Either::A(batch::write_events(events, memory) as u32)
}

/// Packs nodes into a batch without events.
pub fn nodes(nodes: &[Arc<Node>]) -> Buffer {
    let size = nodes.iter().fold(Size::default(), Size::with_node);
    buffer(size, |memory| batch::write_nodes(nodes, memory))
}

fn buffer(size: Size, write: impl FnOnce(&mut [MaybeUninit<u8>]) -> usize) -> Buffer {
    let mut bytes = Vec::with_capacity(size.bytes());
    let length = write(bytes.spare_capacity_mut());
    // SAFETY: `write` returns the length of a batch, all of whose bytes are initialised.
    unsafe { bytes.set_len(length) };
    bytes.shrink_to_fit(); // one payload that JavaScript keeps holds the whole allocation
    bytes.into()
}
