//! Functions about the leader and the quorum.

use std::ffi::CString;
use std::sync::Arc;

use seafoam_core::{Cluster, Lease, Result, Validity};

use crate::abi::{MaybeOut, Out, c_strings};
use crate::node::seafoam_node;
use crate::words::{seafoam_basis, seafoam_quality, seafoam_state};

/// Whether this side of a partition has a quorum of the voters, and which ones are missing. It
/// never changes and can be read from any thread.
pub struct seafoam_validity {
    validity: Arc<Validity>,
    seen: Vec<CString>,
    missing: Vec<CString>,
}

impl seafoam_validity {
    pub(crate) fn new(validity: Arc<Validity>) -> Self {
        Self { seen: c_strings(&validity.seen), missing: c_strings(&validity.missing), validity }
    }
}

/// Stores the fields of a lease that the caller wants.
pub(crate) fn put_lease(
    lease: &Lease,
    term: MaybeOut<u64>,
    remaining_millis: MaybeOut<u64>,
    quality: MaybeOut<seafoam_quality>,
) {
    term.put(lease.term);
    remaining_millis.put(lease.remaining_millis);
    quality.put(lease.term_quality.number().into());
}

/// Gets the leader that was last announced.
///
/// The result can be out of date. To make sure that only one node acts, check
/// `seafoam_cluster_is_leader` on the leader itself. Also send the term of the leader's lease (its
/// fencing token) with each write, so that your database can reject writes with a lower term.
///
/// The call succeeds and `*leader` is NULL if no leader is known.
///
/// Ownership: free `*leader` with `seafoam_node_free`.
/// Threads: any.
///
/// Errors: `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
pub(crate) fn seafoam_cluster_leader(
    cluster: &Cluster,
    leader: Out<*mut seafoam_node>,
) -> Result<()> {
    leader.give_some(cluster.leader()?.map(seafoam_node::new));
    Ok(())
}

/// Returns whether this node leads at this instant.
///
/// Each call compares the lease with the clock, but the process can be paused right after the call,
/// and lose the lease meanwhile. To let your database reject the writes of a former leader, send
/// the term (the fencing token) from `seafoam_cluster_lease` with each write. The result is false
/// if the cluster is not running.
///
/// Note: The result is false for NULL.
///
/// Threads: any.
pub(crate) fn seafoam_cluster_is_leader(cluster: &Cluster) -> bool {
    cluster.is_leader()
}

/// Gets the lease of this node at this instant, with its term.
///
/// The call succeeds and `*held` is false if this node does not lead.
///
/// Note: If this node leads, `*term` is the fencing token, `*remaining_millis` the remaining time
/// of the lease, and `*quality` (`SEAFOAM_TERM_...`) tells how reliably the term is higher than all
/// earlier ones. Otherwise the three values are 0, 0 and -1.
///
/// Ownership: `term`, `remaining_millis` and `quality` can be NULL.
/// Threads: any.
///
/// Errors: `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
pub(crate) fn seafoam_cluster_lease(
    cluster: &Cluster,
    held: Out<bool>,
    term: MaybeOut<u64>,
    remaining_millis: MaybeOut<u64>,
    quality: MaybeOut<seafoam_quality>,
) -> Result<()> {
    if let Some(lease) = cluster.lease()? {
        held.put(true);
        put_lease(&lease, term, remaining_millis, quality);
    }
    Ok(())
}

/// Gives up the lead.
///
/// This node stops leading as soon as the call is made. The call completes when the arbiter or a
/// majority of the voters has confirmed the resignation, so that another node can be elected
/// immediately.
///
/// Another node takes over when the application has stopped the work that it did as the leader. The
/// call waits up to `work_timeout_millis` for that.
///
/// Threads: any.
///
/// Errors: `SEAFOAM_NOT_LEADER`; `SEAFOAM_TIMEOUT` if the work has not stopped in time, so that the
/// lead moves only later; `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
pub(crate) fn seafoam_cluster_resign(cluster: &Cluster) -> Result<()> {
    let call = cluster.resign();
    call.wait()
}

/// Hands the lead over to another node, and waits until that node leads.
///
/// As with `seafoam_cluster_resign`, the work that the application does as the leader stops before
/// the other node takes over.
///
/// The argument `node` is a name or an address.
///
/// Threads: any.
///
/// Errors: `SEAFOAM_NOT_LEADER`, `SEAFOAM_UNKNOWN_NODE`; `SEAFOAM_INVALID_CONFIG` if the other node
/// is not alive, or is not eligible to lead; `SEAFOAM_TIMEOUT` if the other node did not become the
/// leader within 3 s; `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`. After a timeout, this node no longer
/// leads either, and a new election follows.
pub(crate) fn seafoam_cluster_transfer_leadership(cluster: &Cluster, node: &str) -> Result<()> {
    let call = cluster.transfer_leadership(node);
    call.wait()
}

/// Gets the state of the quorum: which voters are present, missing and needed.
///
/// During a network partition, the result describes the side that this node is on. A
/// `SEAFOAM_EVENT_VALIDITY` event reports each change.
///
/// Ownership: free `*validity` with `seafoam_validity_free`.
/// Threads: any.
///
/// Errors: `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
pub(crate) fn seafoam_cluster_validity(
    cluster: &Cluster,
    validity: Out<*mut seafoam_validity>,
) -> Result<()> {
    validity.give(seafoam_validity::new(cluster.validity()?));
    Ok(())
}

/// Returns whether this node's side of a partition has a quorum at this instant.
///
/// Each call reads the clock, so the result is correct even after the process was paused. With an
/// arbiter (`arbiter`), the result is true while a member on this node's side is the leader. With
/// neither an arbiter nor a voter list (`lighthouses`), the result can be true only if
/// `validity_rule` is set to a number. The result is false if the cluster is not running.
///
/// The result is only this node's view, so checking it does not prevent two nodes from acting at
/// the same time. To prevent that, use the leader's `seafoam_cluster_lease` and its term (the
/// fencing token).
///
/// Note: The result is false for NULL.
///
/// Threads: any.
pub(crate) fn seafoam_cluster_is_valid(cluster: &Cluster) -> bool {
    cluster.is_valid()
}

/// Returns the state of the quorum (`SEAFOAM_VALIDITY_...`), or -1 for NULL.
///
/// Threads: any.
pub(crate) fn seafoam_validity_state(validity: &seafoam_validity) -> seafoam_state {
    validity.validity.state.number().into()
}

/// Returns the origin of the list of voters (`SEAFOAM_BASIS_...`), or -1 for NULL.
///
/// Threads: any.
pub(crate) fn seafoam_validity_basis(validity: &seafoam_validity) -> seafoam_basis {
    validity.validity.basis.number().into()
}

/// Returns the number of voters that form a quorum, or 0 for NULL.
///
/// Threads: any.
pub(crate) fn seafoam_validity_needed(validity: &seafoam_validity) -> u32 {
    validity.validity.needed
}

/// Returns the number of voters that this side of a partition includes, or 0 for NULL.
///
/// Threads: any.
pub(crate) fn seafoam_validity_seen_length(validity: &seafoam_validity) -> usize {
    validity.seen.len()
}

/// Returns the name of an included voter by its index, which starts at 0. Returns NULL after
/// the last one.
///
/// Ownership: borrowed, valid as long as `validity`.
/// Threads: any.
pub(crate) fn seafoam_validity_seen(validity: &seafoam_validity, index: usize) -> Option<&CString> {
    validity.seen.get(index)
}

/// Returns the number of missing voters, or 0 for NULL.
///
/// Threads: any.
pub(crate) fn seafoam_validity_missing_length(validity: &seafoam_validity) -> usize {
    validity.missing.len()
}

/// Returns the name of a missing voter by its index, which starts at 0. Returns NULL after the
/// last one.
///
/// Ownership: borrowed, valid as long as `validity`.
/// Threads: any.
pub(crate) fn seafoam_validity_missing(
    validity: &seafoam_validity,
    index: usize,
) -> Option<&CString> {
    validity.missing.get(index)
}

/// Frees a validity that `seafoam_cluster_validity` returned, but not one that is borrowed from an
/// event. Does nothing for NULL.
///
/// Threads: any.
pub(crate) fn seafoam_validity_free(validity: Box<seafoam_validity>) {
    drop(validity);
}
