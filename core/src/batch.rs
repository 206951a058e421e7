//! Batches: many events, and the nodes that they refer to, in one block of memory without pointers.
//!
//! Languages in which a call into Rust costs more than an event read batches. Go calls
//! `seafoam_events_next_flat` of the C library, and Node calls its addon. The structs
//! `seafoam_flat_...` of the C library describe the records field by field:
//!
//! ```text
//! head, records of the events, their texts and payloads, records of the nodes, their texts
//! ```
//!
//! A batch holds each node once, however many of its events refer to it.

use std::collections::HashMap;
use std::mem::MaybeUninit;
use std::net::IpAddr;
use std::ptr;
use std::sync::Arc;

use crate::api::field::{FlatEvent, FlatText};
use crate::{Event, GroupEvent, Label, Node};

/// Version of the layout. It stays the same when records get more fields at their ends.
pub const VERSION: u32 = 1;
/// The number of the node in the record of an event without one.
pub const NO_NODE: u32 = u32::MAX;
/// Length of the head.
pub const HEAD_BYTES: usize = 48;
/// Length of the record of an event.
pub const EVENT_BYTES: usize = 48;
/// Length of the record of a node.
pub const NODE_BYTES: usize = 104;

const ALIGNMENT: usize = 8;

/// Fills the memory of a record with numbers, one after another, in the byte order of the machine.
macro_rules! record {
    ($memory:expr, $($value:expr),* $(,)?) => {
        let rest = $memory;
        $(
            let value = $value.to_ne_bytes();
            let (place, rest) = rest.split_at_mut(value.len());
            copy(&value, place);
        )*
        debug_assert!(rest.is_empty(), "the record has more fields");
    };
}

/// Copies bytes into memory of the same length.
fn copy(bytes: &[u8], memory: &mut [MaybeUninit<u8>]) {
    // `write_copy_of_slice` does the same, from Rust 1.93 on.
    for (byte, place) in bytes.iter().zip(memory) {
        place.write(*byte);
    }
}

/// An event in the form that all kinds share.
pub trait Flat {
    /// Returns the number of the kind: that of an [`AnyEventKind`](crate::AnyEventKind).
    fn kind_number(&self) -> u8;
    /// Returns the fields.
    fn flat(&self) -> FlatEvent<'_>;
}

impl Flat for Event {
    fn kind_number(&self) -> u8 {
        self.kind().number()
    }
    fn flat(&self) -> FlatEvent<'_> {
        self.flat()
    }
}

impl Flat for GroupEvent {
    fn kind_number(&self) -> u8 {
        self.kind().number()
    }
    fn flat(&self) -> FlatEvent<'_> {
        self.flat()
    }
}

impl<E: Flat> Flat for Arc<E> {
    fn kind_number(&self) -> u8 {
        (**self).kind_number()
    }
    fn flat(&self) -> FlatEvent<'_> {
        (**self).flat()
    }
}

/// The memory that a batch needs at most.
#[derive(Clone, Copy)]
pub struct Size {
    bytes: usize,
    /// The node of the last event. A node that comes twice in a row is counted once.
    last: *const Node,
}

impl Default for Size {
    fn default() -> Self {
        Self { bytes: HEAD_BYTES + ALIGNMENT, last: ptr::null() }
    }
}

impl Size {
    /// The size of a batch that contains this event too.
    #[must_use]
    pub fn with_event(self, event: &impl Flat) -> Self {
        let flat = event.flat();
        let bytes = self.bytes + EVENT_BYTES + text_bytes(&flat);
        match flat.node {
            Some(node) if !ptr::eq(Arc::as_ptr(node), self.last) => {
                Self { bytes, ..self }.with_node(node)
            }
            _ => Self { bytes, ..self },
        }
    }

    /// The size of a batch that contains this node too.
    #[must_use]
    pub fn with_node(self, node: &Arc<Node>) -> Self {
        // The entries with the metadata and the identity count too. Each is longer than its content.
        let tags = node.tags.iter().map(|(name, value)| 8 + name.len() + value.len());
        let texts = node.name.len() + node.address.len() + node.status_source.len();
        let bytes = self.bytes + NODE_BYTES + texts + tags.sum::<usize>();
        Self { bytes, last: Arc::as_ptr(node) }
    }

    /// The number of bytes.
    #[must_use]
    pub const fn bytes(self) -> usize {
        self.bytes
    }
}

/// Writes a batch of these events to the start of `memory`, which has room for their [`Size`], and
/// returns the length of the batch. All bytes of the batch are initialised afterwards.
///
/// # Panics
/// If there is not enough room.
pub fn write_events(events: &[impl Flat], memory: &mut [MaybeUninit<u8>]) -> usize {
    let mut nodes = Nodes::default();
    let mut out = Writer { memory, at: HEAD_BYTES + events.len() * EVENT_BYTES };
    for (index, event) in events.iter().enumerate() {
        let flat = event.flat();
        let node = flat.node.map_or(NO_NODE, |node| nodes.number(node));
        let at = HEAD_BYTES + index * EVENT_BYTES;
        write_event(&mut out, at, event.kind_number(), &flat, node);
    }
    finish(out, events.len(), nodes.all.into_iter())
}

/// Writes a batch of these nodes, in their order and without events, as [`write_events`] does.
///
/// # Panics
/// If there is not enough room.
pub fn write_nodes(nodes: &[Arc<Node>], memory: &mut [MaybeUninit<u8>]) -> usize {
    finish(Writer { memory, at: HEAD_BYTES }, 0, nodes.iter())
}

/// Writes the nodes and the head.
fn finish<'batch>(
    mut out: Writer<'_>,
    events: usize,
    nodes: impl ExactSizeIterator<Item = &'batch Arc<Node>>,
) -> usize {
    let event_bytes = out.since(HEAD_BYTES + events * EVENT_BYTES);
    while !out.at.is_multiple_of(ALIGNMENT) {
        out.append(&[0]);
    }
    let (count, nodes_at) = (nodes.len(), out.at);
    out.at += count * NODE_BYTES;
    let node_bytes_at = out.at;
    for (index, node) in nodes.enumerate() {
        write_node(&mut out, nodes_at + index * NODE_BYTES, node);
    }
    let node_bytes = out.since(node_bytes_at);
    let length = out.at as u32;
    record!(
        out.record(0, HEAD_BYTES),
        VERSION,
        events as u32,
        HEAD_BYTES as u32,
        EVENT_BYTES as u32,
        count as u32,
        nodes_at as u32,
        NODE_BYTES as u32,
        length,
        event_bytes.at,
        event_bytes.length,
        node_bytes.at,
        node_bytes.length,
    );
    out.at
}

/// Bytes of an event's texts and payload.
fn text_bytes(flat: &FlatEvent<'_>) -> usize {
    let length = |text| match text {
        FlatText::Bytes(bytes) => bytes.len(),
        FlatText::Label(label) => own_label(label, flat).len(),
        FlatText::Pair(first, second) => first.len() + 1 + second.len(),
        FlatText::Names(names) => names.iter().map(|name| name.len() + 1).sum(),
    };
    flat.text.map_or(0, length) + flat.bytes.map_or(0, length) + flat.headers.len()
}

/// Returns the label of a broadcast, or no text if it consists of the origin's address and the
/// index. The reader can format that itself; doing so here would double the cost of the event.
fn own_label<'label>(label: &'label Label, flat: &FlatEvent<'_>) -> &'label str {
    let is_derived = flat.node.zip(label.parts()).is_some_and(|(origin, (address, index))| {
        flat.number == Some(index.into())
            && origin.port == address.port()
            && origin.ip == Some(address.ip())
    });
    if is_derived { "" } else { label }
}

/// Appends the texts and the payload of an event, and writes its record.
fn write_event(out: &mut Writer<'_>, at: usize, kind: u8, flat: &FlatEvent<'_>, node: u32) {
    let text = out.text(flat.text, flat);
    let bytes = out.text(flat.bytes, flat);
    let headers = out.append(flat.headers.as_bytes());
    record!(
        out.record(at, EVENT_BYTES),
        u32::from(kind),
        node,
        flat.number.unwrap_or_default(),
        flat.status.unwrap_or_default(),
        flat.previous.unwrap_or_default(),
        text.at,
        text.length,
        bytes.at,
        bytes.length,
        headers.at,
        headers.length,
    );
}

/// Appends the texts of a node, and writes its record.
fn write_node(out: &mut Writer<'_>, at: usize, node: &Node) {
    let texts = [&node.name, &node.address, &node.status_source];
    let [name, address, status_source] = texts.map(|text| out.append(text.as_bytes()));
    let tags_at = out.at;
    for (name, value) in node.own_tags() {
        out.append(&(name.len() as u32).to_ne_bytes());
        out.append(&(value.len() as u32).to_ne_bytes());
        out.append(name.as_bytes());
        out.append(value.as_bytes());
    }
    let mut ip = [0; 16];
    let ip_length: u8 = match node.ip {
        None => 0,
        Some(IpAddr::V4(address)) => {
            ip[..4].copy_from_slice(&address.octets());
            4
        }
        Some(IpAddr::V6(address)) => {
            ip = address.octets();
            16
        }
    };
    let tags = out.since(tags_at);
    let meta = out.append(&node.meta()); // directly after the tags
    let identity = out.append(node.tls_identity().unwrap_or_default().as_bytes());
    record!(
        out.record(at, NODE_BYTES),
        node.generation,
        node.age_millis,
        node.timestamp_millis,
        node.ping_millis,
        name.at,
        name.length,
        address.at,
        address.length,
        status_source.at,
        status_source.length,
        tags.at,
        tags.length,
        node.incarnation,
        u32::from(node.status.number()),
        u32::from(node.rank.number()),
        node.port,
        node.emit_counter,
        node.datacenter,
        u8::from(node.is_lighthouse),
        ip_length,
        identity.length as u8, // at most `IDENTITY_BYTES`; it follows the metadata
        u128::from_ne_bytes(ip),
        meta.length,
    );
}

/// Offset and length of some bytes in the batch.
struct Span {
    at: u32,
    length: u32,
}

/// Memory that is filled from its start.
struct Writer<'memory> {
    memory: &'memory mut [MaybeUninit<u8>],
    at: usize,
}

impl Writer<'_> {
    /// The memory of a record, which was left free.
    fn record(&mut self, at: usize, length: usize) -> &mut [MaybeUninit<u8>] {
        &mut self.memory[at..at + length]
    }

    fn append(&mut self, bytes: &[u8]) -> Span {
        let at = self.at;
        if !bytes.is_empty() {
            copy(bytes, self.record(at, bytes.len()));
        }
        self.at += bytes.len();
        self.since(at)
    }

    /// Appends one text or payload of an event.
    #[inline(always)] // half of the time that an event takes
    fn text(&mut self, text: Option<FlatText<'_>>, flat: &FlatEvent<'_>) -> Span {
        let bytes = match text {
            Some(FlatText::Bytes(bytes)) => bytes,
            Some(FlatText::Label(label)) => own_label(label, flat).as_bytes(),
            Some(FlatText::Names(names)) => {
                return self.lines(names.iter().map(|name| name.as_bytes()));
            }
            Some(FlatText::Pair(first, second)) => return self.lines([first, second].into_iter()),
            None => &[],
        };
        self.append(bytes)
    }

    /// Writes names with `\n` between them.
    fn lines<'a>(&mut self, names: impl Iterator<Item = &'a [u8]>) -> Span {
        let at = self.at;
        for (index, name) in names.enumerate() {
            if index > 0 {
                self.append(b"\n");
            }
            self.append(name);
        }
        self.since(at)
    }

    /// Returns the bytes that were appended since the end was at `at`.
    const fn since(&self, at: usize) -> Span {
        Span { at: at as u32, length: (self.at - at) as u32 }
    }
}

/// The nodes of a batch, each once.
#[derive(Default)]
struct Nodes<'batch> {
    all: Vec<&'batch Arc<Node>>,
    /// The numbers of all nodes but the last [`RECENT_NODES`], which are found faster one by one.
    numbers: HashMap<*const Node, u32>,
}

const RECENT_NODES: usize = 16;

impl<'batch> Nodes<'batch> {
    /// Returns the number of a node in the batch, and adds the node if it is new.
    fn number(&mut self, node: &'batch Arc<Node>) -> u32 {
        let recent = self.all.len().saturating_sub(RECENT_NODES);
        if let Some(index) = self.all[recent..].iter().rposition(|other| Arc::ptr_eq(other, node)) {
            return (recent + index) as u32;
        }
        if let Some(number) = self.numbers.get(&Arc::as_ptr(node)) {
            return *number;
        }
        // The oldest of the recent nodes moves to the hash map.
        if self.all.len() >= RECENT_NODES {
            self.numbers.insert(Arc::as_ptr(self.all[recent]), recent as u32);
        }
        self.all.push(node);
        (self.all.len() - 1) as u32
    }
}
