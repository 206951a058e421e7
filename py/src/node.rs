//! The Python classes of nodes, validity, leases, explanations and receipts.

use std::collections::hash_map::DefaultHasher;
use std::hash::{Hash, Hasher};
use std::sync::Arc;

use base64ct::{Base64, Encoding};
use pyo3::exceptions::PyTypeError;
use pyo3::prelude::*;
use pyo3::types::{IntoPyDict, PyDict, PyString};
use seafoam::{Hint, JoinReason, NodeRank, NodeStatus, TermQuality, ValidityBasis, ValidityState};

use crate::arguments::{NodeArgument, NodeArguments};
use crate::config::Tags;
use crate::record::{fields, record};
use crate::words::Word;

record! {
    /// Snapshot of a node in the table of members. It never changes.
    ///
    /// `==` compares all fields, including `age_millis`, so two snapshots of one member usually
    /// differ. Use `name` or `identity` in sets and as the key of a dict, and `to_dict` for JSON.
    #[derive(PartialEq)]
    Node(Arc<seafoam::Node>) |this| {
        /// Name of the node, unique in the cluster: 1 to 253 bytes of `[A-Za-z0-9._:%\[\]-]`.
        name: &str = &this.name;
        /// Address that other members use: `ip:port` or `[v6]:port`. For a node that was added with
        /// `add_node` and has not answered yet, the address that was given.
        address: &str = &this.address;
        /// IP address of the node. None until a host name that was given to `add_node` is resolved.
        ip: Option<String> = this.ip.map(|ip| ip.to_string());
        /// UDP and TCP port.
        port: u16 = this.port;
        /// Status of the node, as this process sees it: a `NodeStatus`.
        status: Word<NodeStatus> = Word(this.status);
        /// Role of the node: a `NodeRank`.
        rank: Word<NodeRank> = Word(this.rank);
        /// Whether the node is a voter, also while it leads.
        is_lighthouse: bool = this.is_lighthouse;
        /// Datacenter of the node, or `DATACENTER_NONE` (255).
        datacenter: u8 = this.datacenter;
        /// Distinguishes processes that use the same name one after the other. It is the start time
        /// of the process in milliseconds since the epoch, or higher. 0 for UNKNOWN nodes.
        generation: u64 = this.generation;
        /// Version of the node's status, within one generation.
        incarnation: u32 = this.incarnation;
        /// Last round-trip time in milliseconds, or `PING_NO_DATA` (-1) or `PING_TIMED_OUT` (-2).
        ping_millis: f64 = this.ping_millis;
        /// Time since the last packet from the node, in milliseconds. 0 for the local node.
        age_millis: u64 = this.age_millis;
        /// Wall-clock time of the last ping or status change, in milliseconds since the epoch.
        timestamp_millis: u64 = this.timestamp_millis;
        /// Number of times that this node will still gossip the current status.
        emit_counter: u16 = this.emit_counter;
        /// Name of the node that first reported the status. The node's own name if it reported the
        /// status itself.
        status_source: &str = &this.status_source;
        /// Tags that the node publishes, as a dict of str to str. Each access creates a new dict.
        tags: Tags = this.own_tags().map(|(name, value)| (name.clone(), value.clone())).collect();
        /// Metadata that the node publishes, as bytes. Empty if it has none.
        meta: Vec<u8> = this.meta();
    } + {
        /// Whether the node is ALIVE or SUSPECTED.
        #[getter]
        fn is_healthy(&self) -> bool {
            self.0.is_healthy()
        }

        /// Identity in the certificate of the connection that has carried a group's message, request or
        /// response. None for the nodes of other events and of the member table, and unless this node
        /// has a certificate and no key.
        #[getter]
        fn tls_identity(&self) -> Option<&str> {
            self.0.tls_identity()
        }

        /// Name and generation, which are equal in all snapshots of one process, and differ after a
        /// restart.
        #[getter]
        fn identity(&self) -> (&str, u64) {
            (&self.0.name, self.0.generation)
        }

        /// Return the fields as a new dict that `json.dumps` and web frameworks accept.
        ///
        /// As at the admin endpoint, `status` and `rank` are words, and `meta` is in base64.
        fn to_dict<'py>(slf: &Bound<'py, Self>) -> PyResult<Bound<'py, PyDict>> {
            let (plain, node) = (fields(slf.as_any())?, &slf.get().0);
            plain.set_item("status", node.status.word())?;
            plain.set_item("rank", node.rank.word())?;
            plain.set_item("meta", Base64::encode_string(&node.meta()))?;
            Ok(plain)
        }

        fn __hash__(&self) -> u64 {
            let mut hasher = DefaultHasher::new();
            (&self.0.name, self.0.generation, self.0.incarnation).hash(&mut hasher);
            hasher.finish()
        }
    }
}

impl Node {
    pub(crate) fn of(node: &Arc<seafoam::Node>) -> Self {
        Self(Arc::clone(node))
    }
}

record! {
    /// Whether this side of a partition has a quorum of the voters, and which ones
    /// are missing.
    #[derive(PartialEq)]
    Validity(Arc<seafoam::Validity>) |this| {
        /// State of the quorum: a `ValidityState`.
        state: Word<ValidityState> = Word(this.state);
        /// Origin of the list of voters: a `ValidityBasis`.
        basis: Word<ValidityBasis> = Word(this.basis);
        /// Names of the voters that this side includes.
        seen: Vec<String> = texts(&this.seen);
        /// Number of voters that form a quorum.
        needed: u32 = this.needed;
        /// Names of the voters that are missing.
        missing: Vec<String> = texts(&this.missing);
    }
}

record! {
    /// Lease of the leader. A node may act as the leader until its lease expires.
    #[derive(PartialEq)]
    Lease(seafoam::Lease) |this| {
        /// Fencing token. The term of each new period of leadership is higher than all terms before
        /// it.
        term: u64 = this.term;
        /// Remaining time of the lease in milliseconds, by the clock of this node.
        remaining_millis: u64 = this.remaining_millis;
        /// How reliably the term is higher than all earlier ones: a `TermQuality`.
        term_quality: Word<TermQuality> = Word(this.term_quality);
    }
}

record! {
    /// Explains why a node is suspected or dead, from the point of view of this node.
    #[derive(PartialEq)]
    Why(seafoam::Why) |this| {
        /// The suspected or dead node.
        node: Node = Node::of(&this.node);
        /// Time since this node changed the status of the node, in milliseconds.
        since_millis: u64 = this.since_millis;
        /// Name of the member that first reported the status.
        source: &str = &this.source;
        /// Names of the members that reported that they could not reach the node, in the order in
        /// which their reports arrived here. At most 16.
        witnesses: Vec<String> = texts(&this.witnesses);
        /// Whether a ping of this node has failed since the suspicion began.
        own_ping_failed: bool = this.own_ping_failed;
        /// Health score of this node (Lifeguard): 0 is healthy, 8 the worst.
        own_health: u32 = this.own_health;
        /// Name of the member that started the suspicion. Empty if there was no suspicion.
        accuser: &str = &this.accuser;
        /// Time since the suspicion began, in milliseconds, even if the node is dead by now. 0 if
        /// there was no suspicion.
        suspected_millis: u64 = this.suspected_millis;
        /// Time since the last packet from the node, directly or through a relay, in milliseconds.
        heard_millis: u64 = this.heard_millis;
        /// Results of the TCP probes of `witnesses`, in the same order: `Hint` values.
        witness_hints: Vec<Word<Hint>> = this.witness_hints.iter().copied().map(Word).collect();
        /// Time since the first report of each of `witnesses` arrived, in milliseconds, in the same
        /// order.
        witness_millis: Vec<u64> = this.witness_millis.clone();
        /// Result of this node's own TCP probe: a `Hint`.
        own_hint: Word<Hint> = Word(this.own_hint);
        /// Names of the relays in this node's last indirect probe that reported that they could not
        /// reach the node.
        helpers_failed: Vec<String> = texts(&this.helpers_failed);
        /// Names of the relays in this node's last indirect probe that did not answer in time.
        helpers_silent: Vec<String> = texts(&this.helpers_silent);
        /// Names of the groups from which the node's program has read nothing for a second, although
        /// messages of this node wait. The node can be alive meanwhile.
        stuck_groups: Vec<String> = texts(&this.stuck_groups);
    }
}

record! {
    /// Receipt of a broadcast: which members confirmed it in time, of those that were healthy when
    /// it was sent.
    #[derive(PartialEq)]
    Receipt(seafoam::Receipt) |this| {
        /// Label of the broadcast: `ip:port:index`.
        label: &str = &this.label;
        /// Members that confirmed the broadcast, sorted by name.
        confirmed: Vec<Node> = this.confirmed.iter().map(Node::of).collect();
        /// Members that did not confirm it, because they have died, have left or were unreachable.
        /// Some of them may have received it.
        missing: Vec<Node> = this.missing.iter().map(Node::of).collect();
    } + {
        /// Whether every member confirmed the broadcast.
        #[getter]
        fn is_complete(&self) -> bool {
            self.0.is_complete()
        }
    }
}

record! {
    /// An address at which no member answered.
    #[derive(PartialEq)]
    JoinFailure(seafoam::JoinFailure) |this| {
        /// The address, as it was given.
        address: &str = &this.address;
        /// Reason of the failure, for programs: a `JoinReason`.
        reason: Word<JoinReason> = Word(this.reason);
        /// Reason of the failure, for people.
        message: &str = &this.message;
    }
}

record! {
    /// Result of `Cluster.join`.
    #[derive(PartialEq)]
    Joined(seafoam::Joined) |this| {
        /// Members that answered, sorted by name.
        members: Vec<Node> = this.members.iter().map(Node::of).collect();
        /// Addresses at which no member answered, in the order of the call.
        failures: Vec<JoinFailure> = this.failures.iter().cloned().map(JoinFailure).collect();
    }
}

/// A dict of str to int.
pub(crate) type Stats<'py> = Bound<'py, PyDict>;

pub(crate) fn stats<'py>(py: Python<'py>, stats: &seafoam::Stats) -> PyResult<Stats<'py>> {
    seafoam::Stats::ROWS.iter().map(|(name, ..)| name).zip(stats.values()).into_py_dict(py)
}

pub(crate) fn nodes(nodes: Vec<Arc<seafoam::Node>>) -> Vec<Node> {
    nodes.into_iter().map(Node).collect()
}

pub(crate) fn texts(texts: &[Arc<str>]) -> Vec<String> {
    texts.iter().map(|text| text.to_string()).collect()
}

/// Returns the name or address in a node argument, which is a `Node` or text.
pub(crate) fn name_of(node: &NodeArgument<'_>) -> PyResult<String> {
    if let Ok(node) = node.cast::<Node>() {
        return Ok(node.get().0.name.to_string());
    }
    if let Ok(text) = node.cast::<PyString>() {
        return text.extract();
    }
    let class = node.get_type().name()?;
    let text = format!("a node is a Node, or its name or address as str, not {class}");
    Err(PyTypeError::new_err(text))
}

/// Returns the names in an argument that is one node, one name, or an iterable of these.
pub(crate) fn names_of(nodes: &NodeArguments<'_>) -> PyResult<Vec<String>> {
    if nodes.is_instance_of::<PyString>() || nodes.is_instance_of::<Node>() {
        return Ok(vec![name_of(nodes)?]);
    }
    nodes.try_iter()?.map(|node| name_of(&node?)).collect()
}
