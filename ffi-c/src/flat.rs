//! Batches of events in a flat layout in the caller's memory, for language bindings in which each
//! call into C is expensive. [`seafoam_flat_batch`] describes the layout.

use std::sync::Arc;
use std::time::Duration;

use seafoam_core::batch::{self, Flat, Size};
use seafoam_core::{AnyEvents, ErrorCode, EventType, Events, Result, limits};

use crate::abi::{Buffer, NonConst, OK, Out, bad_argument, code_of};
use crate::error::seafoam_code;
use crate::events::{BATCH, seafoam_events};

/// Version of the layout that `seafoam_events_next_flat` writes. New fields are added at the ends
/// of the structs without a new version, so step from record to record by `event_size` and
/// `node_size`. Any other change raises the version.
pub const SEAFOAM_FLAT_VERSION: u32 = 1;
/// Size of a buffer that has room for any single event of a cluster, in bytes. An event of a group
/// can need more. A larger buffer can also receive more events per call.
pub const SEAFOAM_FLAT_ANY_EVENT_BYTES: usize = 131_072;
/// Value of `node` for a flat event without a node.
pub const SEAFOAM_FLAT_NO_NODE: u32 = 0xffff_ffff;

/// A range of bytes in a flat batch: `length` bytes, `at` bytes after the start of the buffer.
/// Strings are UTF-8 without a NUL at the end.
#[repr(C)]
#[derive(Clone, Copy, Default)]
pub struct seafoam_flat_bytes {
    pub at: u32,
    pub length: u32,
}

/// Header of a flat batch. Numbers are in the byte order of the machine. Records are aligned to 8
/// bytes if the buffer is.
#[repr(C)]
#[derive(Clone, Copy, Default)]
pub struct seafoam_flat_batch {
    /// Version of the layout: `SEAFOAM_FLAT_VERSION` of the library.
    pub version: u32,
    /// Number of events.
    pub events: u32,
    /// Offset of the first `seafoam_flat_event` from the start of the buffer, in bytes.
    pub events_at: u32,
    /// Distance between two `seafoam_flat_event` records, in bytes.
    pub event_size: u32,
    /// Number of nodes that the events refer to.
    pub nodes: u32,
    /// Offset of the first `seafoam_flat_node` from the start of the buffer, in bytes.
    pub nodes_at: u32,
    /// Distance between two `seafoam_flat_node` records, in bytes.
    pub node_size: u32,
    /// Length of the whole batch, in bytes.
    pub length: u32,
    /// Strings and payloads of all events, one after another. To keep them, it is enough to copy
    /// this range.
    pub bytes: seafoam_flat_bytes,
    /// Strings of all nodes, one after another.
    pub node_bytes: seafoam_flat_bytes,
}

/// An event in a flat batch. The kind determines which fields are used. Unused fields are 0, and
/// `node` is `SEAFOAM_FLAT_NO_NODE`.
#[repr(C)]
#[derive(Clone, Copy)]
pub struct seafoam_flat_event {
    /// Kind of the event (`SEAFOAM_EVENT_...`). Ignore kinds that you do not know.
    pub kind: i32,
    /// Index of the node, origin, sender or leader among the nodes of the batch.
    pub node: u32,
    /// Broadcast: index. Leader: term. Validity: number of voters that form a quorum. Merged:
    /// number of members. Datacenter: number. Lagged: number of missed events. Closed: code of the
    /// error, or 0.
    pub number: u64,
    /// Status: new status. Leader: scope, or -1 for the whole cluster. Validity: state. Link:
    /// direction. Datacenter: 1 if it was lost, 0 if it has returned. Presence: 0 if it is gone.
    /// Answer and closed: `seafoam_error_is_member_gone` of the error.
    pub status: i32,
    /// Status: previous status. Validity: basis. Answer and closed:
    /// `seafoam_error_application_code` of the error.
    pub previous: i32,
    /// Status: source. Broadcast: label. An empty label consists of `ip` and `port` of the origin
    /// and the index, as in `1.2.3.4:9999:7` or `[2001:db8::1]:9999:7`. Conflict: other address.
    /// Closed: message of the error. Validity: names of the included voters, separated by
    /// `\n`. Message or request to a subject: subject. Presence: subject, `\n` and key.
    pub text: seafoam_flat_bytes,
    /// Broadcast and message: payload. Validity: names of the missing voters, separated by
    /// `\n`. Presence: value.
    pub bytes: seafoam_flat_bytes,
    /// Message, request and answer in a group: each name and each value of the headers, followed by
    /// NUL.
    pub headers: seafoam_flat_bytes,
}

/// Snapshot of a node in a flat batch. Events of the batch with the same snapshot share it.
#[repr(C)]
#[derive(Clone, Copy)]
pub struct seafoam_flat_node {
    pub generation: u64,
    pub age_millis: u64,
    pub timestamp_millis: u64,
    pub ping_millis: f64,
    pub name: seafoam_flat_bytes,
    pub address: seafoam_flat_bytes,
    pub status_source: seafoam_flat_bytes,
    /// Tags of the node. Each tag consists of the length of the name and the length of the value (4
    /// bytes each, not aligned), then the name and the value.
    pub tags: seafoam_flat_bytes,
    pub incarnation: u32,
    pub status: i32,
    pub rank: i32,
    pub port: u16,
    pub emit_counter: u16,
    pub datacenter: u8,
    /// 1 if the node is a voter, otherwise 0.
    pub is_lighthouse: u8,
    /// Length of the address in `ip`: 4 or 16 bytes, or 0 if the address is not known yet.
    pub ip_length: u8,
    /// For the packages for Go and Node. In C, `seafoam_node_tls_identity` returns the identity.
    pub reserved: u8,
    /// IP address of the node, in network byte order.
    pub ip: [u8; 16],
    /// For the packages for Go and Node. In C, `seafoam_node_meta` returns the metadata.
    pub reserved_end: [u8; 4],
}

// The structs above must match what the core crate writes.
const _: () = assert!(
    SEAFOAM_FLAT_VERSION == batch::VERSION
        && SEAFOAM_FLAT_NO_NODE == batch::NO_NODE
        && size_of::<seafoam_flat_batch>() == batch::HEAD_BYTES
        && size_of::<seafoam_flat_event>() == batch::EVENT_BYTES
        && size_of::<seafoam_flat_node>() == batch::NODE_BYTES
);
// This covers a payload, a node with its tags, and two lists with the names of all voters,
// with a large margin.
const _: () = assert!(
    SEAFOAM_FLAT_ANY_EVENT_BYTES
        > limits::MESSAGE_BYTES
            + 8 * (limits::BROADCAST_BYTES + limits::TAGS_BYTES + limits::INITIAL_HOSTS)
            + 2 * limits::NAME_BYTES * limits::LIGHTHOUSES
            + batch::HEAD_BYTES
            + batch::EVENT_BYTES
            + batch::NODE_BYTES
);

/// Takes the events that fit into `capacity` bytes out of the subscription. `grow` returns the size of the batch
/// with one more event, or `None` to end it.
pub(crate) fn take_fitting<E: EventType>(
    (events, stream): (&Events<E>, &seafoam_events),
    timeout: Duration,
    most: usize,
    capacity: usize,
    mut grow: impl FnMut(Size, &E) -> Option<Size>,
) -> Result<Vec<Arc<E>>> {
    if most == 0 {
        return Err(bad_argument("most", "= 0 asks for no event"));
    }
    let mut size = Size::default();
    // The size that the batch would have had with the first event that did not fit.
    let mut excess_size = None;
    let mut batch = Vec::with_capacity(most.min(BATCH));
    events.drain_fitting(&mut batch, most.min(BATCH), timeout, |event| {
        let Some(next) = grow(size, event) else { return false };
        size = next;
        let fits = size.bytes() <= capacity;
        excess_size = (!fits).then_some(size.bytes());
        fits
    })?;
    stream.update_signal();
    match excess_size {
        // An empty batch would look like a timeout, and the caller would never get this event.
        Some(needed) if batch.is_empty() => {
            let what = format!("= {capacity} is too small: the next event takes {needed} bytes");
            Err(bad_argument("capacity", &what))
        }
        _ => Ok(batch),
    }
}

/// Writes the events that fit to the caller's memory, and returns their number.
fn read<E: EventType + Flat>(
    source: (&Events<E>, &seafoam_events),
    timeout: Duration,
    most: usize,
    memory: &mut Buffer,
) -> Result<usize> {
    let grow = |size: Size, event: &E| Some(size.with_event(event));
    let mut batch = take_fitting(source, timeout, most, memory.len(), grow)?;
    let count = batch.len();
    if count > 0 {
        batch::write_events(&batch, memory);
        source.0.recycle(&mut batch);
    }
    Ok(count)
}

/// Waits for the next event, as `seafoam_events_next` does, and writes up to `most` waiting events
/// and their nodes to `buffer`, as many as fit. One call returns at most 4096 events.
///
/// The buffer then starts with a `seafoam_flat_batch`. It contains no pointers, so it can be
/// copied, stored and passed to other languages. If the result is not `SEAFOAM_OK`, nothing was
/// written.
///
/// Ownership: `buffer` has room for `capacity` bytes and belongs to the caller. Nothing is
/// borrowed.
/// Threads: any.
/// Errors: `SEAFOAM_INVALID_CONFIG` if `most` is 0, or if the next event does not fit: it stays in
/// the queue, and the message names its size. Those of `seafoam_events_next`.
pub(crate) fn seafoam_events_next_flat(
    events: &NonConst<seafoam_events>,
    timeout: Duration,
    most: usize,
    buffer: &mut Buffer,
    count: Out<usize>,
) -> Result<seafoam_code> {
    let taken = match &events.events {
        AnyEvents::Cluster(own) => read((own, events), timeout, most, buffer),
        AnyEvents::Group(own) => read((own, events), timeout, most, buffer),
    }?;
    count.put(taken);
    Ok(if taken == 0 { code_of(ErrorCode::Timeout) } else { OK })
}

#[cfg(test)]
mod tests {
    use seafoam_core::{DATACENTER_NONE, Event, Node, NodeRank, NodeStatus, PING_NO_DATA};

    use super::*;

    fn node(name: String) -> Arc<Node> {
        Arc::new(Node {
            address: "10.0.0.1:9999".into(),
            ip: "10.0.0.1".parse().ok(),
            port: 9999,
            status: NodeStatus::Alive,
            rank: NodeRank::Normal,
            is_lighthouse: false,
            datacenter: DATACENTER_NONE,
            generation: 1,
            incarnation: 0,
            ping_millis: PING_NO_DATA,
            age_millis: 0,
            timestamp_millis: 0,
            emit_counter: 0,
            status_source: "witness".into(),
            tags: Arc::default(),
            name: name.into(),
        })
    }

    /// Reads a record at an offset of a batch.
    fn record<T: Copy>(batch: &[u8], at: u32) -> T {
        let bytes = &batch[at as usize..][..size_of::<T>()];
        // SAFETY: the slice has the size of the record, and any bytes are a valid record.
        unsafe { bytes.as_ptr().cast::<T>().read_unaligned() }
    }

    #[test]
    fn a_batch_holds_each_of_many_nodes_once() {
        let nodes: Vec<_> = (0..50).map(|number| node(format!("node{number}"))).collect();
        // The rounds have different orders, so that a node repeats after few and after many others.
        let order = (0..50).chain((0..50).rev()).chain((0..50).step_by(7));
        let events: Vec<_> = order
            .map(|index: usize| Arc::new(Event::Node { node: nodes[index].clone() }))
            .collect();
        let size = events.iter().fold(Size::default(), |size, event| size.with_event(event));
        let mut memory = Vec::with_capacity(size.bytes());
        let length = batch::write_events(&events, memory.spare_capacity_mut());
        // SAFETY: `write_events` has initialised this number of bytes.
        unsafe { memory.set_len(length) };
        let head: seafoam_flat_batch = record(&memory, 0);
        assert_eq!((head.events as usize, head.nodes as usize), (events.len(), nodes.len()));
        assert_eq!(head.length as usize, length);
        for (index, event) in events.iter().enumerate() {
            let at = head.events_at + index as u32 * head.event_size;
            let flat: seafoam_flat_event = record(&memory, at);
            let node: seafoam_flat_node =
                record(&memory, head.nodes_at + flat.node * head.node_size);
            let name = &memory[node.name.at as usize..][..node.name.length as usize];
            assert_eq!(event.node().map(|node| node.name.as_bytes()), Some(name));
        }
    }
}
