//! Broadcasts, messages, tags, and the owners of keys.

use std::ffi::c_char;

use seafoam_core::{Cluster, Result};

use crate::abi::{MaybeOut, Out, OwnerKey, Tags};
use crate::node::{seafoam_node, seafoam_nodes};

/// Sends a short payload to every other healthy member, and returns its label.
///
/// The label identifies the broadcast. It has the form `ip:port:index`, and is unique until this
/// node restarts. The call does not wait for the network. A new node queues the broadcast until it
/// has found its cluster.
///
/// Each member receives the broadcast at most once, as a `SEAFOAM_EVENT_BROADCAST` event. Members
/// that join later do not receive it. Broadcasts can arrive out of order; the index in the event
/// shows the order in which they were sent.
///
/// Broadcasts are meant for short notices, up to about a hundred per second. For longer or more
/// frequent payloads, use `seafoam_cluster_send` or `seafoam_cluster_group`.
///
/// Ownership: the payload is copied. `label` can be NULL. Otherwise, free `*label` with
/// `seafoam_string_free`.
/// Threads: any. Does not wait for the network.
///
/// Errors: `SEAFOAM_PAYLOAD_TOO_LARGE` if the payload exceeds `max_broadcast_bytes` (256 by
/// default, 1024 at most); `SEAFOAM_BUSY` if the queue is full; `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
/// On failure, nothing was sent.
pub(crate) fn seafoam_cluster_broadcast(
    cluster: &Cluster,
    bytes: &[u8],
    label: MaybeOut<*mut c_char>,
) -> Result<()> {
    label.give_text(&cluster.broadcast(bytes)?);
    Ok(())
}

/// Sends a string to every other healthy member, as `seafoam_cluster_broadcast` does. The NUL at
/// its end is not sent.
///
/// Ownership: the string is copied. `label` can be NULL. Otherwise, free `*label` with
/// `seafoam_string_free`.
/// Threads: any. Does not wait for the network.
/// Errors: those of `seafoam_cluster_broadcast`.
pub(crate) fn seafoam_cluster_broadcast_text(
    cluster: &Cluster,
    text: &str,
    label: MaybeOut<*mut c_char>,
) -> Result<()> {
    seafoam_cluster_broadcast(cluster, text.as_bytes(), label)
}

/// Sends up to 64 KiB to one node, and waits for its acknowledgement.
///
/// The node can be a member, or the address of a node that is not a member yet. That node receives
/// the payload at most once, as a `SEAFOAM_EVENT_MESSAGE` event.
///
/// An unacknowledged message is retransmitted for 5 s, or until the receiver is dead or has left.
/// Messages can arrive out of order. If the receiving application reads too slowly, its event queue
/// can drop even an acknowledged message, and that application then gets a `SEAFOAM_EVENT_LAGGED`
/// event.
///
/// The argument `node` is a name or an address.
///
/// Ownership: the payload is copied.
/// Threads: any.
///
/// Errors: `SEAFOAM_PAYLOAD_TOO_LARGE`, `SEAFOAM_UNKNOWN_NODE`, `SEAFOAM_RESOLVE_FAILED`;
/// `SEAFOAM_BUSY` if too many messages are waiting; `SEAFOAM_TIMEOUT` if the message was not
/// acknowledged, although the node may have received it; `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
pub(crate) fn seafoam_cluster_send(cluster: &Cluster, node: &str, bytes: &[u8]) -> Result<()> {
    let call = cluster.send(node, bytes);
    call.wait()
}

/// Replaces the tags of this node, which all members see.
///
/// A `SEAFOAM_EVENT_NODE` event reports the change to the members. All tags together can take up to
/// 512 bytes when they are written as `k=v,k=v`. The name of a tag must not be empty or contain `=`
/// or a comma. A value must not contain a comma.
///
/// Note: `names` and `values` are arrays of `count` strings. Both can be NULL if `count` is 0.
///
/// Ownership: the strings are copied.
/// Threads: any.
///
/// Errors: `SEAFOAM_INVALID_CONFIG` if the tags are not accepted; `SEAFOAM_CLOSED`,
/// `SEAFOAM_FORKED`. On failure, the tags are unchanged.
pub(crate) fn seafoam_cluster_set_tags(cluster: &Cluster, tags: &Tags) -> Result<()> {
    cluster.set_tags(tags)
}

/// Sets one tag of this node and leaves the others as they are.
///
/// This lets several libraries of an application each have their own tags.
///
/// Ownership: the strings are copied.
/// Threads: any.
///
/// Errors: `SEAFOAM_INVALID_CONFIG` if the tag is not accepted, or if all tags together are too
/// long (see `seafoam_cluster_set_tags`); `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`. On failure, the tags
/// are unchanged.
pub(crate) fn seafoam_cluster_set_tag(cluster: &Cluster, name: &str, value: &str) -> Result<()> {
    cluster.set_tag(name, value)
}

/// Removes one tag of this node, if it has one with this name.
///
/// Threads: any.
///
/// Errors: `SEAFOAM_INVALID_CONFIG` if the name is not a valid name for a tag; `SEAFOAM_CLOSED`,
/// `SEAFOAM_FORKED`.
pub(crate) fn seafoam_cluster_remove_tag(cluster: &Cluster, name: &str) -> Result<()> {
    cluster.remove_tag(name)
}

/// Sets the metadata of this node: up to 512 bytes, which all members see.
///
/// The bytes can be anything, such as JSON or a protobuf message. The members receive a
/// `SEAFOAM_EVENT_NODE` event, and find the bytes unchanged in the `Node` value that describes this
/// node. An empty payload removes the metadata. If you configure the metadata with the setting
/// `meta` instead, it arrives with the event that reports this node as alive, provided that all
/// members have the same `max_datagram_bytes`.
///
/// Metadata and tags together can take up to 816 bytes. Each tag takes the length of its name and
/// value, plus 4 bytes. Metadata takes its length plus 6 bytes, and its length counts a third more
/// if it is not UTF-8. In the worst case, the metadata therefore leaves 127 bytes for tags.
///
/// Ownership: the bytes are copied.
/// Threads: any.
///
/// Errors: `SEAFOAM_PAYLOAD_TOO_LARGE`, `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`. On failure, the
/// metadata is unchanged.
pub(crate) fn seafoam_cluster_set_meta(cluster: &Cluster, bytes: &[u8]) -> Result<()> {
    cluster.set_meta(bytes)
}

/// Gets the healthy member that owns a key, by rendezvous hashing.
///
/// Nodes that see the same members get the same owner, in every language. Only members that have
/// all of the given tags are considered.
///
/// The call succeeds and `*owner` is NULL if there is no such member, or if this node has left,
/// waits for its name, or has not found its cluster yet.
///
/// Note: The tags are the `count` strings in `names` and in `values`.
///
/// Ownership: free `*owner` with `seafoam_node_free`.
/// Threads: any.
///
/// Errors: `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
pub(crate) fn seafoam_cluster_owner(
    cluster: &Cluster,
    key: &OwnerKey,
    tags: &Tags,
    owner: Out<*mut seafoam_node>,
) -> Result<()> {
    owner.give_some(cluster.owner(key, tags)?.map(seafoam_node::new));
    Ok(())
}

/// Gets the first `most` owners of a key, in order of preference.
///
/// The list is shorter if there are not enough members, and empty if this node has left, waits for
/// its name, or has not found its cluster yet. Its first entry is the member that
/// `seafoam_cluster_owner` returns, and the tags select members in the same way as in that call.
///
/// Ownership: free `*owners` with `seafoam_nodes_free`.
/// Threads: any.
///
/// Errors: `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
pub(crate) fn seafoam_cluster_owners(
    cluster: &Cluster,
    key: &OwnerKey,
    most: usize,
    tags: &Tags,
    owners: Out<*mut seafoam_nodes>,
) -> Result<()> {
    owners.give(seafoam_nodes::new(cluster.owners(key, most, tags)?));
    Ok(())
}
