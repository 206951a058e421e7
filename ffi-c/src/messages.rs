//! Broadcasts, messages, tags, and the owners of keys.

use std::ffi::{c_char, c_void};

use crate::abi::{Out, bytes, fallible, handle, maybe_out, out, pairs, text};
use crate::cluster::seafoam_cluster;
use crate::error::{seafoam_code, seafoam_error};
use crate::node::{seafoam_node, seafoam_nodes};

/// Sends a short payload to every other healthy member, and returns its label.
///
/// The label is `ip:port:index`, and is unique until this node restarts. The call does not wait for
/// the network.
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
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_cluster_broadcast(
    cluster: *const seafoam_cluster,
    bytes: *const c_void,
    length: usize,
    label: *mut *mut c_char,
    error: *mut *mut seafoam_error,
) -> seafoam_code {
    fallible!(error, {
        let label: Option<Out<*mut c_char>> = maybe_out!(label);
        let cluster = handle!(cluster).running()?;
        let sent = cluster.broadcast(bytes!(bytes, length))?;
        if let Some(out) = label {
            out.give_text(&sent);
        }
        Ok(())
    })
}

/// Sends a string to every other healthy member, as `seafoam_cluster_broadcast` does. The NUL at
/// its end is not sent.
///
/// Ownership: the string is copied. `label` can be NULL. Otherwise, free `*label` with
/// `seafoam_string_free`.
/// Threads: any. Does not wait for the network.
/// Errors: those of `seafoam_cluster_broadcast`.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_cluster_broadcast_text(
    cluster: *const seafoam_cluster,
    text: *const c_char,
    label: *mut *mut c_char,
    error: *mut *mut seafoam_error,
) -> seafoam_code {
    fallible!(error, {
        let label: Option<Out<*mut c_char>> = maybe_out!(label);
        let cluster = handle!(cluster).running()?;
        let sent = cluster.broadcast(text!(text).as_bytes())?;
        if let Some(out) = label {
            out.give_text(&sent);
        }
        Ok(())
    })
}

/// Sends up to 64 KiB to one node, and waits for its acknowledgement.
///
/// The node can be a member, or the address of a node that is not a member yet. It receives the
/// payload at most once, as a `SEAFOAM_EVENT_MESSAGE` event.
///
/// The message is retransmitted for 5 s, or until the node is dead or has left. Messages can arrive
/// out of order. If the receiving application reads too slowly, its queue can still drop the
/// message and report a `SEAFOAM_EVENT_LAGGED` event.
///
/// The argument `node` is a name or an address.
///
/// Ownership: the payload is copied.
/// Threads: any.
///
/// Errors: `SEAFOAM_PAYLOAD_TOO_LARGE`, `SEAFOAM_UNKNOWN_NODE`, `SEAFOAM_RESOLVE_FAILED`;
/// `SEAFOAM_BUSY` if too many messages are waiting; `SEAFOAM_TIMEOUT` if the message was not
/// acknowledged, although the node may have received it; `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_cluster_send(
    cluster: *const seafoam_cluster,
    node: *const c_char,
    bytes: *const c_void,
    length: usize,
    error: *mut *mut seafoam_error,
) -> seafoam_code {
    fallible!(error, {
        let cluster = handle!(cluster).running()?;
        let call = cluster.send(text!(node), bytes!(bytes, length));
        call.wait()
    })
}

/// Replaces the tags of this node, which all members see.
///
/// Members receive a `SEAFOAM_EVENT_NODE` event. Tags can take up to 512 bytes in the form
/// `k=v,k=v`. A name must not be empty or contain `=` or a comma. A value must not contain a comma.
///
/// Note: `names` and `values` are arrays of `count` strings. Both can be NULL if `count` is 0.
///
/// Ownership: the strings are copied.
/// Threads: any.
///
/// Errors: `SEAFOAM_INVALID_CONFIG` if the tags are not accepted; `SEAFOAM_CLOSED`,
/// `SEAFOAM_FORKED`. On failure, the tags are unchanged.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_cluster_set_tags(
    cluster: *const seafoam_cluster,
    names: *const *const c_char,
    values: *const *const c_char,
    count: usize,
    error: *mut *mut seafoam_error,
) -> seafoam_code {
    fallible!(error, {
        let cluster = handle!(cluster).running()?;
        cluster.set_tags(&pairs!(names, values, count))
    })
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
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_cluster_set_tag(
    cluster: *const seafoam_cluster,
    name: *const c_char,
    value: *const c_char,
    error: *mut *mut seafoam_error,
) -> seafoam_code {
    fallible!(error, {
        let cluster = handle!(cluster).running()?;
        cluster.set_tag(text!(name), text!(value))
    })
}

/// Removes one tag of this node, if it has one with this name.
///
/// Threads: any.
///
/// Errors: `SEAFOAM_INVALID_CONFIG` if no tag can have this name; `SEAFOAM_CLOSED`,
/// `SEAFOAM_FORKED`.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_cluster_remove_tag(
    cluster: *const seafoam_cluster,
    name: *const c_char,
    error: *mut *mut seafoam_error,
) -> seafoam_code {
    fallible!(error, {
        let cluster = handle!(cluster).running()?;
        cluster.remove_tag(text!(name))
    })
}

/// Sets the metadata of this node: up to 512 bytes, which all members see.
///
/// The bytes, such as JSON or a protobuf message, arrive unchanged in the members' snapshots of
/// this node, with a `SEAFOAM_EVENT_NODE` event. An empty payload removes the metadata. If it is
/// configured as `meta`, no member ever sees the node without it.
///
/// Metadata and tags share 816 bytes. Each tag takes 4 bytes more than its name and value. Metadata
/// takes 6 more than its length, and a third more if it is not UTF-8, so the longest leaves 127
/// bytes for tags.
///
/// Ownership: the bytes are copied.
/// Threads: any.
///
/// Errors: `SEAFOAM_PAYLOAD_TOO_LARGE`, `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`. On failure, the
/// metadata is unchanged.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_cluster_set_meta(
    cluster: *const seafoam_cluster,
    bytes: *const c_void,
    length: usize,
    error: *mut *mut seafoam_error,
) -> seafoam_code {
    fallible!(error, {
        let cluster = handle!(cluster).running()?;
        cluster.set_meta(bytes!(bytes, length))
    })
}

/// Gets the healthy member that owns a key, by rendezvous hashing.
///
/// Nodes that see the same members get the same owner, in every language. Only members that have
/// all of the given tags are considered.
///
/// The call succeeds and `*owner` is NULL if there is no such member.
///
/// Note: The tags are the `count` strings in `names` and in `values`.
///
/// Ownership: free `*owner` with `seafoam_node_free`.
/// Threads: any.
///
/// Errors: `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_cluster_owner(
    cluster: *const seafoam_cluster,
    key: *const c_void,
    key_length: usize,
    names: *const *const c_char,
    values: *const *const c_char,
    count: usize,
    owner: *mut *mut seafoam_node,
    error: *mut *mut seafoam_error,
) -> seafoam_code {
    fallible!(error, {
        let out: Out<*mut seafoam_node> = out!(owner);
        let cluster = handle!(cluster).running()?;
        let tags = pairs!(names, values, count);
        if let Some(owner) = cluster.owner(bytes!(key, key_length), &tags)? {
            out.give(seafoam_node::new(owner));
        }
        Ok(())
    })
}

/// Gets the first `most` owners of a key, in order of preference.
///
/// The list is shorter if there are not enough members. `seafoam_cluster_owner` returns its first
/// entry, and considers the tags in the same way.
///
/// Ownership: free `*owners` with `seafoam_nodes_free`.
/// Threads: any.
///
/// Errors: `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn seafoam_cluster_owners(
    cluster: *const seafoam_cluster,
    key: *const c_void,
    key_length: usize,
    most: usize,
    names: *const *const c_char,
    values: *const *const c_char,
    count: usize,
    owners: *mut *mut seafoam_nodes,
    error: *mut *mut seafoam_error,
) -> seafoam_code {
    fallible!(error, {
        let out: Out<*mut seafoam_nodes> = out!(owners);
        let cluster = handle!(cluster).running()?;
        let tags = pairs!(names, values, count);
        let owners = cluster.owners(bytes!(key, key_length), most, &tags)?;
        out.give(seafoam_nodes::new(owners));
        Ok(())
    })
}
