//! Functions that read the nodes of a cluster and change what this process knows about them.

use std::ffi::c_int;

use seafoam_core::{Cluster, NodeRank, NodeStatus, Result};

use crate::abi::{MaybeOut, Out, bad_argument, value_of};
use crate::node::{seafoam_node, seafoam_nodes};
use crate::why::seafoam_why;

/// Gets this node.
///
/// Ownership: the node is a snapshot. Free `*node` with `seafoam_node_free`.
/// Threads: any.
///
/// Errors: `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
pub(crate) fn seafoam_cluster_local_node(
    cluster: &Cluster,
    node: Out<*mut seafoam_node>,
) -> Result<()> {
    node.give(seafoam_node::new(cluster.local_node()?));
    Ok(())
}

/// Gets every node in the member table, sorted by name.
///
/// A node that has left stays in the table for 60 s. A dead node stays for
/// `forget_dead_after_seconds`, or forever if that setting is 0.
///
/// Ownership: free `*nodes` with `seafoam_nodes_free`.
/// Threads: any. Does not wait for the network.
///
/// Errors: `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
pub(crate) fn seafoam_cluster_all_nodes(
    cluster: &Cluster,
    nodes: Out<*mut seafoam_nodes>,
) -> Result<()> {
    nodes.give(seafoam_nodes::new(cluster.all_nodes()?));
    Ok(())
}

/// Gets the alive and suspected nodes, including this one, sorted by name.
///
/// Ownership: free `*nodes` with `seafoam_nodes_free`.
/// Threads: any. Does not wait for the network.
///
/// Errors: `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
pub(crate) fn seafoam_cluster_healthy_nodes(
    cluster: &Cluster,
    nodes: Out<*mut seafoam_nodes>,
) -> Result<()> {
    nodes.give(seafoam_nodes::new(cluster.healthy_nodes()?));
    Ok(())
}

/// Gets the node with this name or address.
///
/// The call succeeds and `*node` is NULL if the member table has no such node.
///
/// Ownership: free `*node` with `seafoam_node_free`.
/// Threads: any. Does not wait for the network.
///
/// Errors: `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
pub(crate) fn seafoam_cluster_node(
    cluster: &Cluster,
    name_or_address: &str,
    node: Out<*mut seafoam_node>,
) -> Result<()> {
    node.give_some(cluster.node(name_or_address)?.map(seafoam_node::new));
    Ok(())
}

/// Adds a node by its address, and contacts it until it responds.
///
/// The address is `host`, `host:port` or `[v6]:port`. The default port is the `listen_port` of this
/// node, or 9999 if that setting is 0.
///
/// The call returns the node immediately. Until the node responds, its status is
/// `SEAFOAM_STATUS_UNKNOWN` and its address serves as its name. When the node responds, the
/// application receives a `SEAFOAM_EVENT_NODE` event.
///
/// Ownership: `node` can be NULL. Otherwise, free `*node` with `seafoam_node_free`.
/// Threads: any.
///
/// Errors: `SEAFOAM_INVALID_ADDRESS`; `SEAFOAM_BUSY` if the member table is full; `SEAFOAM_CLOSED`,
/// `SEAFOAM_FORKED`.
pub(crate) fn seafoam_cluster_add_node(
    cluster: &Cluster,
    address: &str,
    node: MaybeOut<*mut seafoam_node>,
) -> Result<()> {
    node.give(seafoam_node::new(cluster.add_node(address)?));
    Ok(())
}

/// Removes a node from this node's member table only, and returns it.
///
/// The removed node returns to the table if a packet arrives directly from it, but not if other
/// members gossip about it. The call emits no event, so if the application builds its own member
/// list from events, that list still contains the node.
///
/// The argument `node` is a name or an address.
///
/// Ownership: `removed` receives the last snapshot of the node and can be NULL. Otherwise, free
/// `*removed` with `seafoam_node_free`.
/// Threads: any.
///
/// Errors: `SEAFOAM_UNKNOWN_NODE`; `SEAFOAM_INVALID_ADDRESS` for the local node; `SEAFOAM_CLOSED`,
/// `SEAFOAM_FORKED`.
pub(crate) fn seafoam_cluster_remove_node(
    cluster: &Cluster,
    node: &str,
    removed: MaybeOut<*mut seafoam_node>,
) -> Result<()> {
    removed.give(seafoam_node::new(cluster.remove_node(node)?));
    Ok(())
}

/// Removes a member that is dead or has left from all tables, and returns it.
///
/// Members that are unreachable during the call remove the member too, if they become reachable
/// again within 24 hours. Gossip does not bring the removed member back, but if its process still
/// runs or starts again, it joins as usual.
///
/// The argument `node` is a name or an address.
///
/// Ownership: `forgotten` receives the last snapshot of the member and can be NULL. Otherwise, free
/// `*forgotten` with `seafoam_node_free`.
/// Threads: any. Does not wait for the network.
///
/// Errors: `SEAFOAM_UNKNOWN_NODE`; `SEAFOAM_INVALID_CONFIG` if the member is alive or suspected;
/// `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
pub(crate) fn seafoam_cluster_forget(
    cluster: &Cluster,
    node: &str,
    forgotten: MaybeOut<*mut seafoam_node>,
) -> Result<()> {
    forgotten.give(seafoam_node::new(cluster.forget(node)?));
    Ok(())
}

/// Pings a node and returns the round-trip time.
///
/// The node can be a member, or the address of a node that is not a member.
///
/// The argument `node` is a name or an address. The result is in milliseconds.
///
/// Note: After an error, `*millis` is `SEAFOAM_PING_NO_DATA`.
///
/// Threads: any.
///
/// Errors: `SEAFOAM_TIMEOUT` after 2 s without a response; `SEAFOAM_UNKNOWN_NODE` if `node` is
/// neither a member nor an address; `SEAFOAM_RESOLVE_FAILED`, `SEAFOAM_BUSY`, `SEAFOAM_CLOSED`,
/// `SEAFOAM_FORKED`.
pub(crate) fn seafoam_cluster_ping_node(
    cluster: &Cluster,
    node: &str,
    millis: MaybeOut<f64>,
) -> Result<()> {
    let call = cluster.ping_node(node);
    millis.put(call.wait()?);
    Ok(())
}

/// Reports the status of another member to the cluster.
///
/// If you report `SEAFOAM_STATUS_DEAD` or `SEAFOAM_STATUS_SUSPECTED`, the member becomes suspected,
/// and can refute that by showing that it still runs. If you report `SEAFOAM_STATUS_ALIVE`, this
/// node probes the member. Only the member itself can change its `rank` and `datacenter`.
///
/// The argument `node` is a name or an address.
///
/// Note: Pass -1 for `rank` and `datacenter`.
///
/// Threads: any.
///
/// Errors: `SEAFOAM_UNKNOWN_NODE`; `SEAFOAM_INVALID_CONFIG` for the local node, or for a status
/// other than those three; `SEAFOAM_INVALID_CONFIG` if `rank` or `datacenter` is given;
/// `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
pub(crate) fn seafoam_cluster_update_node_status(
    cluster: &Cluster,
    node: &str,
    status: c_int,
    rank: c_int,
    datacenter: c_int,
) -> Result<()> {
    let status = value_of("status", status, NodeStatus::ALL, NodeStatus::number)?;
    let rank = match rank {
        -1 => None,
        _ => Some(value_of("rank", rank, NodeRank::ALL, NodeRank::number)?),
    };
    let datacenter = match datacenter {
        -1 => None,
        _ => Some(u8::try_from(datacenter).map_err(|_| {
            bad_argument("datacenter", &format!("= {datacenter} is not in -1 to 255"))
        })?),
    };
    cluster.update_node_status(node, status, rank, datacenter)
}

/// Sets the local timestamp of a node to the current time.
///
/// The argument `node` is a name or an address.
///
/// Threads: any.
///
/// Errors: `SEAFOAM_UNKNOWN_NODE`, `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
pub(crate) fn seafoam_cluster_touch_node(cluster: &Cluster, node: &str) -> Result<()> {
    cluster.touch_node(node)
}

/// Explains why this node regards another one as suspected or dead.
///
/// The argument `node` is a name or an address.
///
/// Ownership: free `*why` with `seafoam_why_free`.
/// Threads: any.
///
/// Errors: `SEAFOAM_UNKNOWN_NODE`, `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
pub(crate) fn seafoam_cluster_why(
    cluster: &Cluster,
    node: &str,
    why: Out<*mut seafoam_why>,
) -> Result<()> {
    why.give(seafoam_why::new(cluster.why(node)?));
    Ok(())
}
