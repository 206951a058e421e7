//! Nodes as handles to snapshots that never change.

use std::ffi::{CStr, CString};
use std::ops::Deref;
use std::sync::{Arc, OnceLock};

use seafoam_core::Node;

use crate::abi::{MaybeOut, c_string, lend, lend_bytes};
use crate::words::{seafoam_rank, seafoam_status};

/// Snapshot of a node in the table of members. It never changes and can be read from any thread.
pub struct seafoam_node {
    /// Boxed, so that a node whose strings are not read stays small. Declared before `node`, so
    /// that it is dropped first.
    texts: OnceLock<Box<Texts>>,
    node: Held,
}

/// A node that the caller owns is reference-counted. A node inside an event or a callback is lent
/// without counting, because counting would cost more than the rest of the call.
enum Held {
    Shared(Arc<Node>),
    Lent(&'static Arc<Node>),
}

impl Deref for Held {
    type Target = Arc<Node>;

    fn deref(&self) -> &Arc<Node> {
        match self {
            Self::Shared(node) => node,
            Self::Lent(node) => node,
        }
    }
}

/// NUL-terminated strings, created on first use, because most callers read only a few of them.
#[derive(Default)]
struct Texts {
    name: OnceLock<CString>,
    address: OnceLock<CString>,
    ip: OnceLock<Option<CString>>,
    status_source: OnceLock<CString>,
    tags: OnceLock<Vec<(CString, CString)>>,
    meta: OnceLock<Vec<u8>>,
    tls_identity: OnceLock<Option<CString>>,
}

impl seafoam_node {
    pub(crate) const fn new(node: Arc<Node>) -> Self {
        Self { texts: OnceLock::new(), node: Held::Shared(node) }
    }

    /// # Safety
    /// The handle must be dropped before the node.
    pub(crate) unsafe fn lent(node: &Arc<Node>) -> Self {
        // SAFETY: the caller's contract.
        Self { texts: OnceLock::new(), node: Held::Lent(unsafe { lend(node) }) }
    }

    pub(crate) fn snapshot(&self) -> Arc<Node> {
        Arc::clone(&*self.node)
    }

    fn texts(&self) -> &Texts {
        self.texts.get_or_init(Box::default)
    }

    fn tags(&self) -> &[(CString, CString)] {
        self.texts().tags.get_or_init(|| {
            let pairs = self.node.own_tags();
            pairs.map(|(name, value)| (c_string(name), c_string(value))).collect()
        })
    }
}

/// Returns the name of a node, which is unique in the cluster. Returns NULL for NULL.
///
/// Ownership: borrowed, valid as long as `node`.
/// Threads: any.
pub(crate) fn seafoam_node_name(node: &seafoam_node) -> &CStr {
    node.texts().name.get_or_init(|| c_string(&node.node.name))
}

/// Returns the address that other members use: `ip:port` or `[v6]:port`. For a node that was added
/// with `seafoam_cluster_add_node` and has not answered yet, returns the address that was given.
/// Returns NULL for NULL.
///
/// Ownership: borrowed, valid as long as `node`.
/// Threads: any.
pub(crate) fn seafoam_node_address(node: &seafoam_node) -> &CStr {
    node.texts().address.get_or_init(|| c_string(&node.node.address))
}

/// Returns the IP address of a node. Returns NULL for NULL, and until a host name that was given to
/// `seafoam_cluster_add_node` is resolved.
///
/// Ownership: borrowed, valid as long as `node`.
/// Threads: any.
pub(crate) fn seafoam_node_ip(node: &seafoam_node) -> Option<&CStr> {
    node.texts().ip.get_or_init(|| node.node.ip.map(|ip| c_string(&ip.to_string()))).as_deref()
}

/// Returns the UDP and TCP port of a node, or 0 for NULL.
///
/// Threads: any.
pub(crate) fn seafoam_node_port(node: &seafoam_node) -> u16 {
    node.node.port
}

/// Returns the status of a node (`SEAFOAM_STATUS_...`), as this process sees it, or -1 for NULL.
///
/// Threads: any.
pub(crate) fn seafoam_node_status(node: &seafoam_node) -> seafoam_status {
    node.node.status.number().into()
}

/// Returns whether a node is alive or suspected. Returns false for NULL.
///
/// Threads: any.
pub(crate) fn seafoam_node_is_healthy(node: &seafoam_node) -> bool {
    node.node.is_healthy()
}

/// Returns the role of a node (`SEAFOAM_RANK_...`), or -1 for NULL.
///
/// Threads: any.
pub(crate) fn seafoam_node_rank(node: &seafoam_node) -> seafoam_rank {
    node.node.rank.number().into()
}

/// Returns whether a node is a voter, also while it leads. Returns false for NULL.
///
/// Threads: any.
pub(crate) fn seafoam_node_is_lighthouse(node: &seafoam_node) -> bool {
    node.node.is_lighthouse
}

/// Returns the datacenter of a node, or `SEAFOAM_DATACENTER_NONE` for a node without one and for
/// NULL.
///
/// Threads: any.
pub(crate) fn seafoam_node_datacenter(node: Option<&seafoam_node>) -> u8 {
    node.map_or(seafoam_core::DATACENTER_NONE, |node| node.node.datacenter)
}

/// Returns the generation of a node, which distinguishes processes that use the same name one after
/// the other. It is the start time of the process in milliseconds since the epoch, or higher.
/// Returns 0 if it is unknown, and for NULL.
///
/// Threads: any.
pub(crate) fn seafoam_node_generation(node: &seafoam_node) -> u64 {
    node.node.generation
}

/// Returns the version of a node's status, within one generation. Returns 0 for NULL.
///
/// Threads: any.
pub(crate) fn seafoam_node_incarnation(node: &seafoam_node) -> u32 {
    node.node.incarnation
}

/// Returns the last round-trip time in milliseconds, or `SEAFOAM_PING_NO_DATA` (also for NULL) or
/// `SEAFOAM_PING_TIMED_OUT`.
///
/// Threads: any.
pub(crate) fn seafoam_node_ping_millis(node: &seafoam_node) -> f64 {
    node.node.ping_millis
}

/// Returns the time between the last packet from the node and this snapshot, in milliseconds.
/// Returns 0 for the local node and for NULL.
///
/// Threads: any.
pub(crate) fn seafoam_node_age_millis(node: &seafoam_node) -> u64 {
    node.node.age_millis
}

/// Returns the wall-clock time of the last ping or status change, in milliseconds since the epoch.
/// Returns 0 for NULL.
///
/// Threads: any.
pub(crate) fn seafoam_node_timestamp_millis(node: &seafoam_node) -> u64 {
    node.node.timestamp_millis
}

/// Returns the number of times that this process will still gossip the current status of the node.
/// Returns 0 for NULL.
///
/// Threads: any.
pub(crate) fn seafoam_node_emit_counter(node: &seafoam_node) -> u16 {
    node.node.emit_counter
}

/// Returns the name of the node that first reported the status, or NULL for NULL.
///
/// Ownership: borrowed, valid as long as `node`.
/// Threads: any.
pub(crate) fn seafoam_node_status_source(node: &seafoam_node) -> &CStr {
    node.texts().status_source.get_or_init(|| c_string(&node.node.status_source))
}

/// Returns the value of the tag with this name. Returns NULL if the node has no such tag, and if an
/// argument is NULL.
///
/// Ownership: borrowed, valid as long as `node`.
/// Threads: any.
pub(crate) fn seafoam_node_tag<'a>(node: &'a seafoam_node, name: &str) -> Option<&'a CString> {
    let found = node.tags().iter().find(|(each, _)| each.as_bytes() == name.as_bytes());
    found.map(|(_, value)| value)
}

/// Returns the number of tags of a node, or 0 for NULL.
///
/// Threads: any.
pub(crate) fn seafoam_node_tags_length(node: &seafoam_node) -> usize {
    node.node.own_tags().count()
}

/// Returns the name of a tag by its index, which starts at 0. Tags are sorted by name. Returns NULL
/// after the last one.
///
/// Ownership: borrowed, valid as long as `node`.
/// Threads: any.
pub(crate) fn seafoam_node_tag_name(node: &seafoam_node, index: usize) -> Option<&CString> {
    node.tags().get(index).map(|(name, _)| name)
}

/// Returns the value of a tag by its index, which starts at 0. Tags are sorted by name. Returns
/// NULL after the last one.
///
/// Ownership: borrowed, valid as long as `node`.
/// Threads: any.
pub(crate) fn seafoam_node_tag_value(node: &seafoam_node, index: usize) -> Option<&CString> {
    node.tags().get(index).map(|(_, value)| value)
}

/// Creates another handle to the same snapshot, to keep a borrowed node. Returns NULL for NULL.
///
/// Ownership: free the result with `seafoam_node_free`.
/// Threads: any.
pub(crate) fn seafoam_node_clone(node: &seafoam_node) -> Box<seafoam_node> {
    Box::new(seafoam_node::new(node.snapshot()))
}

/// Frees a node that the caller owns, but not a borrowed one. Does nothing for NULL.
///
/// Threads: any.
pub(crate) fn seafoam_node_free(node: Box<seafoam_node>) {
    drop(node);
}

/// A list of nodes. It never changes and can be read from any thread.
pub struct seafoam_nodes(Vec<seafoam_node>);

impl seafoam_nodes {
    pub(crate) fn new(nodes: Vec<Arc<Node>>) -> Self {
        Self(nodes.into_iter().map(seafoam_node::new).collect())
    }

    pub(crate) fn snapshots(&self) -> Vec<Arc<Node>> {
        self.0.iter().map(seafoam_node::snapshot).collect()
    }
}

/// Returns the number of nodes in a list, or 0 for NULL.
///
/// Threads: any.
pub(crate) fn seafoam_nodes_length(nodes: &seafoam_nodes) -> usize {
    nodes.0.len()
}

/// Returns a node of a list by its index, which starts at 0. Returns NULL after the last one.
///
/// Ownership: borrowed, valid as long as `nodes`.
/// Threads: any.
pub(crate) fn seafoam_nodes_get(nodes: &seafoam_nodes, index: usize) -> Option<&seafoam_node> {
    nodes.0.get(index)
}

/// Frees a list and its nodes. Does nothing for NULL.
///
/// Threads: any.
pub(crate) fn seafoam_nodes_free(nodes: Box<seafoam_nodes>) {
    drop(nodes);
}

/// Returns the metadata that the node publishes, and stores its size in `*length`. There is no NUL
/// after it. The result for a node without metadata is not NULL, but has a length of 0. Returns NULL
/// for NULL.
///
/// Ownership: borrowed, valid as long as `node`. `length` can be NULL.
/// Threads: any.
pub(crate) fn seafoam_node_meta(node: &seafoam_node, length: MaybeOut<usize>) -> *const u8 {
    lend_bytes(node.texts().meta.get_or_init(|| node.node.meta()), length)
}

/// Returns the identity in the certificate of the connection that has carried a group's message, request
/// or response. Returns NULL for the nodes of other events and of the member table, unless this node has
/// a certificate and no key, and for NULL.
///
/// Ownership: borrowed, valid as long as `node`.
/// Threads: any.
pub(crate) fn seafoam_node_tls_identity(node: &seafoam_node) -> Option<&CStr> {
    node.texts().tls_identity.get_or_init(|| node.node.tls_identity().map(c_string)).as_deref()
}
