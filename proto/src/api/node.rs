//! The members of a cluster, as this node sees them.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::sync::Arc;

use base64ct::{Base64Unpadded, Encoding};

use super::words::words;

words! {
    /// Status of a node, as this node sees it.
    NodeStatus {
        Unknown = 0, "unknown", "Added by the application, has not responded yet.";
        Alive = 1, "alive", "Responds to probes, or other members report that it does.";
        Suspected = 2, "suspected", "Does not respond. It still counts as healthy and can refute the suspicion.";
        Dead = 3, "dead", "Did not respond or refute the suspicion in time.";
        Left = 5, "left", "Announced that it leaves.";
    }
}

words! {
    /// Role of a node. A lighthouse that leads has the rank `leader`; its field `is_lighthouse`
    /// stays true.
    NodeRank {
        Normal = 0, "normal", "A member without a special role.";
        Leader = 1, "leader", "Holds the leader's lease.";
        Lighthouse = 2, "lighthouse", "A voter: counts for the quorum and votes in elections.";
    }
}

impl NodeStatus {
    /// Returns whether the status is ALIVE or SUSPECTED. A suspected node counts as healthy until
    /// it is declared DEAD.
    #[must_use]
    pub const fn is_healthy(self) -> bool {
        matches!(self, Self::Alive | Self::Suspected)
    }
}

/// Value of [`Node::ping_millis`] before the first ping.
pub const PING_NO_DATA: f64 = -1.0;
/// Value of [`Node::ping_millis`] if the last ping timed out.
pub const PING_TIMED_OUT: f64 = -2.0;
/// Value of [`Node::datacenter`] for a node without a datacenter.
pub const DATACENTER_NONE: u8 = 255;

/// Snapshot of a node in the table of members. It never changes.
#[derive(Clone, PartialEq, Debug)]
pub struct Node {
    /// Name of the node, unique in the cluster: 1 to 253 bytes of `[A-Za-z0-9._:%\[\]-]`.
    pub name: Arc<str>,
    /// Address that other members use: `ip:port` or `[v6]:port`. For a node that was added with
    /// `add_node` and has not responded yet, the address that was given.
    pub address: Arc<str>,
    /// IP address of the node. `None` until a host name that was given to `add_node` is resolved.
    pub ip: Option<IpAddr>,
    /// UDP and TCP port.
    pub port: u16,
    /// Status of the node.
    pub status: NodeStatus,
    /// Role of the node.
    pub rank: NodeRank,
    /// Whether the node is a lighthouse (voter).
    pub is_lighthouse: bool,
    /// Datacenter of the node, or [`DATACENTER_NONE`].
    pub datacenter: u8,
    /// Distinguishes processes that use the same name one after the other. It is the start time of
    /// the process in milliseconds since the epoch, or higher. 0 for UNKNOWN nodes.
    pub generation: u64,
    /// Version of the node's status, within one generation.
    pub incarnation: u32,
    /// Last round-trip time in milliseconds, or [`PING_NO_DATA`] or [`PING_TIMED_OUT`].
    pub ping_millis: f64,
    /// Time since the last packet from the node, in milliseconds. 0 for the local node.
    pub age_millis: u64,
    /// Wall-clock time of the last ping or status change, in milliseconds since the epoch.
    pub timestamp_millis: u64,
    /// Number of times that this node will still gossip the current status.
    pub emit_counter: u16,
    /// Name of the node that first reported the status. The node's own name if it reported the
    /// status itself.
    pub status_source: Arc<str>,
    /// Tags that the node publishes. If it also publishes metadata, the entry `=` holds it in encoded
    /// form: use [`meta`](Self::meta) and [`own_tags`](Self::own_tags). The entry `=tls` holds the
    /// [`tls_identity`](Self::tls_identity).
    pub tags: Arc<BTreeMap<String, String>>,
}

impl Node {
    /// Returns whether the node is ALIVE or SUSPECTED.
    #[must_use]
    pub const fn is_healthy(&self) -> bool {
        self.status.is_healthy()
    }

    /// Returns the metadata that the node publishes with `set_meta`, or nothing.
    #[must_use]
    pub fn meta(&self) -> Vec<u8> {
        self.tags.get(META_TAG).and_then(|text| decode_meta(text)).unwrap_or_default()
    }

    /// Returns the identity in the certificate of the connection that has carried a group's message, request or
    /// response. Returns `None` for the nodes of other events and of the member table, and unless this node has a
    /// certificate and no key.
    #[must_use]
    pub fn tls_identity(&self) -> Option<&str> {
        self.tags.get(IDENTITY_TAG).map(String::as_str)
    }

    /// Returns the tags without the entries that hold the metadata and the identity.
    pub fn own_tags(&self) -> impl Iterator<Item = (&String, &String)> {
        self.tags.iter().filter(|(name, _)| *name != META_TAG && *name != IDENTITY_TAG)
    }
}

/// Name of the entry of [`Node::tags`] that holds the metadata. Programs that construct a `Node`, for
/// example in their tests, compile without it. No tag can have this name.
#[doc(hidden)]
pub const META_TAG: &str = "=";
/// Name of the entry of [`Node::tags`] that holds the verified identity. It is never sent.
pub(crate) const IDENTITY_TAG: &str = "=tls";
/// First character of encoded metadata that is text.
const TEXT: char = 't';
/// First character of encoded metadata in base64.
const BINARY: char = 'b';

/// Encodes metadata as text, because it travels in a tag: text as it is, and other
/// bytes in base64.
pub(crate) fn encode_meta(meta: &[u8]) -> String {
    match std::str::from_utf8(meta) {
        Ok("") => String::new(),
        Ok(text) => format!("{TEXT}{text}"),
        Err(_) => format!("{BINARY}{}", Base64Unpadded::encode_string(meta)),
    }
}

/// Returns the number of bytes that metadata takes among the encoded tags.
pub(crate) fn meta_bytes(meta: &[u8]) -> usize {
    if meta.is_empty() { 0 } else { 4 + META_TAG.len() + encode_meta(meta).len() }
}

fn decode_meta(text: &str) -> Option<Vec<u8>> {
    match text.strip_prefix(TEXT) {
        Some(text) => Some(text.into()),
        None => Base64Unpadded::decode_vec(text.strip_prefix(BINARY)?).ok(),
    }
}

/// Adds metadata to the tags of a [`Node`] that a binding creates.
#[doc(hidden)]
#[must_use]
pub fn with_meta(mut tags: BTreeMap<String, String>, meta: &[u8]) -> Arc<BTreeMap<String, String>> {
    if !meta.is_empty() {
        tags.insert(META_TAG.to_owned(), encode_meta(meta));
    }
    Arc::new(tags)
}

/// Adds a verified identity to a [`Node`].
#[doc(hidden)]
#[must_use]
pub fn with_tls_identity(mut node: Node, identity: &str) -> Node {
    Arc::make_mut(&mut node.tags).insert(IDENTITY_TAG.to_owned(), identity.to_owned());
    node
}

/// Lists the fields of a [`Node`], as name and type, in order.
#[doc(hidden)]
pub const NODE_FIELDS: &[(&str, &str)] = &[
    ("name", "text"),
    ("address", "text"),
    ("ip", "text or none"),
    ("port", "u16"),
    ("status", "NodeStatus"),
    ("rank", "NodeRank"),
    ("is_lighthouse", "bool"),
    ("datacenter", "u8"),
    ("generation", "u64"),
    ("incarnation", "u32"),
    ("ping_millis", "f64"),
    ("age_millis", "u64"),
    ("timestamp_millis", "u64"),
    ("emit_counter", "u16"),
    ("status_source", "text"),
    ("tags", "map of text to text"),
    ("meta", "bytes"),
];
