//! Functions that read the nodes of a cluster and change what this process knows about them.

use std::ffi::{c_char, c_int};

use seafoam_core::{NodeRank, NodeStatus};

use crate::abi::{Out, bad_argument, fallible, handle, maybe_out, out, text, value_of};
use crate::cluster::seafoam_cluster;
use crate::error::{seafoam_code, seafoam_error};
use crate::node::{seafoam_node, seafoam_nodes};
use crate::why::seafoam_why;

/// Gets this node.
///
/// Ownership: the node is a snapshot. Free `*node` with `seafoam_node_free`.
/// Threads: any.
///
/// Errors: `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_cluster_local_node(
    cluster: *const seafoam_cluster,
    node: *mut *mut seafoam_node,
    error: *mut *mut seafoam_error,
) -> seafoam_code {
    fallible!(error, {
        let node: Out<*mut seafoam_node> = out!(node);
        node.give(seafoam_node::new(handle!(cluster).running()?.local_node()?));
        Ok(())
    })
}

/// Gets every node in the member table, sorted by name.
///
/// A node that has left stays in the table for 60 s. A dead node stays for
/// `forget_dead_after_seconds`, or forever if that is 0.
///
/// Ownership: free `*nodes` with `seafoam_nodes_free`.
/// Threads: any. Does not wait for the network.
///
/// Errors: `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_cluster_all_nodes(
    cluster: *const seafoam_cluster,
    nodes: *mut *mut seafoam_nodes,
    error: *mut *mut seafoam_error,
) -> seafoam_code {
    fallible!(error, {
        let nodes: Out<*mut seafoam_nodes> = out!(nodes);
        nodes.give(seafoam_nodes::new(handle!(cluster).running()?.all_nodes()?));
        Ok(())
    })
}

/// Gets the alive and suspected nodes, including this one, sorted by name.
///
/// Ownership: free `*nodes` with `seafoam_nodes_free`.
/// Threads: any. Does not wait for the network.
///
/// Errors: `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_cluster_healthy_nodes(
    cluster: *const seafoam_cluster,
    nodes: *mut *mut seafoam_nodes,
    error: *mut *mut seafoam_error,
) -> seafoam_code {
    fallible!(error, {
        let nodes: Out<*mut seafoam_nodes> = out!(nodes);
        nodes.give(seafoam_nodes::new(handle!(cluster).running()?.healthy_nodes()?));
        Ok(())
    })
}

/// Gets the node with this name or address.
///
/// The call succeeds and `*node` is NULL if the table does not contain it.
///
/// Ownership: free `*node` with `seafoam_node_free`.
/// Threads: any. Does not wait for the network.
///
/// Errors: `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_cluster_node(
    cluster: *const seafoam_cluster,
    name_or_address: *const c_char,
    node: *mut *mut seafoam_node,
    error: *mut *mut seafoam_error,
) -> seafoam_code {
    fallible!(error, {
        let node: Out<*mut seafoam_node> = out!(node);
        let cluster = handle!(cluster).running()?;
        if let Some(found) = cluster.node(text!(name_or_address))? {
            node.give(seafoam_node::new(found));
        }
        Ok(())
    })
}

/// Adds a node by its address, and contacts it until it responds.
///
/// The address is `host`, `host:port` or `[v6]:port`. The default port is the `listen_port` of this
/// node, or 9999 if that is 0.
///
/// The call returns the node immediately. Until the node responds, its status is
/// `SEAFOAM_STATUS_UNKNOWN` and its address serves as its name. A `SEAFOAM_EVENT_NODE` event
/// reports the response.
///
/// Ownership: `node` can be NULL. Otherwise, free `*node` with `seafoam_node_free`.
/// Threads: any.
///
/// Errors: `SEAFOAM_INVALID_ADDRESS`; `SEAFOAM_BUSY` if the table is full; `SEAFOAM_CLOSED`,
/// `SEAFOAM_FORKED`.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_cluster_add_node(
    cluster: *const seafoam_cluster,
    address: *const c_char,
    node: *mut *mut seafoam_node,
    error: *mut *mut seafoam_error,
) -> seafoam_code {
    fallible!(error, {
        let node: Option<Out<*mut seafoam_node>> = maybe_out!(node);
        let cluster = handle!(cluster).running()?;
        let added = cluster.add_node(text!(address))?;
        if let Some(out) = node {
            out.give(seafoam_node::new(added));
        }
        Ok(())
    })
}

/// Removes a node from this node's member table only, and returns it.
///
/// Gossip about the removed process does not bring it back, but a packet from the process itself
/// does.
///
/// The argument `node` is a name or an address.
///
/// Ownership: `removed` receives the last snapshot of the node and can be NULL. Otherwise, free
/// `*removed` with `seafoam_node_free`.
/// Threads: any.
///
/// Errors: `SEAFOAM_UNKNOWN_NODE`; `SEAFOAM_INVALID_ADDRESS` for the local node; `SEAFOAM_CLOSED`,
/// `SEAFOAM_FORKED`.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_cluster_remove_node(
    cluster: *const seafoam_cluster,
    node: *const c_char,
    removed: *mut *mut seafoam_node,
    error: *mut *mut seafoam_error,
) -> seafoam_code {
    fallible!(error, {
        let removed: Option<Out<*mut seafoam_node>> = maybe_out!(removed);
        let cluster = handle!(cluster).running()?;
        let node = cluster.remove_node(text!(node))?;
        if let Some(out) = removed {
            out.give(seafoam_node::new(node));
        }
        Ok(())
    })
}

/// Removes a member that is dead or has left from all tables, and returns it.
///
/// Members that are cut off remove it when they return, within 24 hours. Gossip does not bring the
/// member back, but if its process still runs or starts again, it joins as usual.
///
/// The argument `node` is a name or an address.
///
/// Ownership: `forgotten` receives the last snapshot of the member and can be NULL. Otherwise, free
/// `*forgotten` with `seafoam_node_free`.
/// Threads: any. Does not wait for the network.
///
/// Errors: `SEAFOAM_UNKNOWN_NODE`; `SEAFOAM_INVALID_CONFIG` if the member is alive or suspected;
/// `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_cluster_forget(
    cluster: *const seafoam_cluster,
    node: *const c_char,
    forgotten: *mut *mut seafoam_node,
    error: *mut *mut seafoam_error,
) -> seafoam_code {
    fallible!(error, {
        let forgotten: Option<Out<*mut seafoam_node>> = maybe_out!(forgotten);
        let node = handle!(cluster).running()?.forget(text!(node))?;
        if let Some(out) = forgotten {
            out.give(seafoam_node::new(node));
        }
        Ok(())
    })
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
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_cluster_ping_node(
    cluster: *const seafoam_cluster,
    node: *const c_char,
    millis: *mut f64,
    error: *mut *mut seafoam_error,
) -> seafoam_code {
    fallible!(error, {
        let millis = maybe_out!(millis);
        let cluster = handle!(cluster).running()?;
        let call = cluster.ping_node(text!(node));
        let measured = call.wait()?;
        if let Some(out) = millis {
            out.put(measured);
        }
        Ok(())
    })
}

/// Reports the status of another member to the cluster.
///
/// `SEAFOAM_STATUS_DEAD` and `SEAFOAM_STATUS_SUSPECTED` start a suspicion, which the member can
/// refute. `SEAFOAM_STATUS_ALIVE` starts a probe. Only the member itself can change its `rank` and
/// `datacenter`.
///
/// The argument `node` is a name or an address.
///
/// Note: Pass -1 for `rank` and `datacenter`.
///
/// Threads: any.
///
/// Errors: `SEAFOAM_UNKNOWN_NODE`; `SEAFOAM_INVALID_CONFIG` for the local node, or for any other
/// status; `SEAFOAM_INVALID_CONFIG` if `rank` or `datacenter` is given; `SEAFOAM_CLOSED`,
/// `SEAFOAM_FORKED`.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_cluster_update_node_status(
    cluster: *const seafoam_cluster,
    node: *const c_char,
    status: c_int,
    rank: c_int,
    datacenter: c_int,
    error: *mut *mut seafoam_error,
) -> seafoam_code {
    fallible!(error, {
        let cluster = handle!(cluster).running()?;
        let node = text!(node);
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
    })
}

/// Sets the local timestamp of a node to the current time.
///
/// The argument `node` is a name or an address.
///
/// Threads: any.
///
/// Errors: `SEAFOAM_UNKNOWN_NODE`, `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_cluster_touch_node(
    cluster: *const seafoam_cluster,
    node: *const c_char,
    error: *mut *mut seafoam_error,
) -> seafoam_code {
    fallible!(error, {
        let cluster = handle!(cluster).running()?;
        cluster.touch_node(text!(node))
    })
}

/// Explains why this node regards another one as suspected or dead.
///
/// The argument `node` is a name or an address.
///
/// Ownership: free `*why` with `seafoam_why_free`.
/// Threads: any.
///
/// Errors: `SEAFOAM_UNKNOWN_NODE`, `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_cluster_why(
    cluster: *const seafoam_cluster,
    node: *const c_char,
    why: *mut *mut seafoam_why,
    error: *mut *mut seafoam_error,
) -> seafoam_code {
    fallible!(error, {
        let why: Out<*mut seafoam_why> = out!(why);
        let cluster = handle!(cluster).running()?;
        why.give(seafoam_why::new(cluster.why(text!(node))?));
        Ok(())
    })
}
