//! Joining by addresses, with a result that says who answered and why others did not.

use std::ffi::{CStr, CString};
use std::time::Duration;

use seafoam_core::{Cluster, JoinFailure, Joined, Result, limits};

use crate::abi::{Out, Texts, c_string};
use crate::node::seafoam_node;
use crate::words::seafoam_join_reason;

/// Result of `seafoam_cluster_join`: the members that answered, and the addresses at which none did.
/// It never changes and can be read from any thread.
pub struct seafoam_joined {
    members: Vec<seafoam_node>,
    failures: Vec<Failure>,
}

struct Failure {
    address: CString,
    reason: seafoam_join_reason,
    message: CString,
}

impl From<JoinFailure> for Failure {
    fn from(failure: JoinFailure) -> Self {
        Self {
            address: c_string(&failure.address),
            reason: failure.reason.number().into(),
            message: c_string(&failure.message),
        }
    }
}

impl seafoam_joined {
    pub(crate) fn new(joined: Joined) -> Self {
        Self {
            members: joined.members.into_iter().map(seafoam_node::new).collect(),
            failures: joined.failures.into_iter().map(Failure::from).collect(),
        }
    }
}

/// Contacts addresses once, and returns the members that responded and the failures.
///
/// The call waits until each address has responded or failed, or until the timeout. Addresses have
/// the same format as in `seafoam_cluster_add_node`. A host name counts as reached as soon as one
/// of its addresses responds. The call skips this node's own address, so all nodes can pass the
/// same list.
///
/// If an address does not respond, the result lists it with the reason, and the node does not
/// contact it again. Use `seafoam_cluster_add_node` or `initial_hosts` for nodes that may start
/// later.
///
/// The call fails if this node has left the cluster, because such a node cannot join again. In that
/// case, close the cluster and start a new one.
///
/// It fails with `SEAFOAM_CONFLICT` if another running process has the name of this node. With
/// `wait_for_name`, the call first waits for that process to exit, until the timeout.
///
/// A negative `timeout_millis` waits without limit.
///
/// Note: `addresses` is an array of `count` strings. It can be NULL if `count` is 0.
///
/// Ownership: the strings are copied. Free `*joined` with `seafoam_joined_free`.
/// Threads: any.
///
/// Errors: `SEAFOAM_INVALID_ADDRESS` if an item of the list is not an address;
/// `SEAFOAM_INVALID_CONFIG` for more than 256 addresses; `SEAFOAM_BUSY` if other calls are
/// contacting too many addresses; `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`. No address was contacted in
/// these cases.
pub(crate) fn seafoam_cluster_join(
    cluster: &Cluster,
    addresses: &Texts<'_, { limits::INITIAL_HOSTS }>,
    timeout: Duration,
    joined: Out<*mut seafoam_joined>,
) -> Result<()> {
    let call = cluster.join(addresses, timeout);
    joined.give(seafoam_joined::new(call.wait()?));
    Ok(())
}

/// Returns the number of members that answered, or 0 for NULL.
///
/// Threads: any.
pub(crate) fn seafoam_joined_members_length(joined: &seafoam_joined) -> usize {
    joined.members.len()
}

/// Returns a member that answered, by its index, which starts at 0. Members are sorted by name.
/// Returns NULL after the last one.
///
/// Ownership: borrowed, valid as long as `joined`.
/// Threads: any.
pub(crate) fn seafoam_joined_members(
    joined: &seafoam_joined,
    index: usize,
) -> Option<&seafoam_node> {
    joined.members.get(index)
}

/// Returns the number of addresses at which no member answered, or 0 for NULL.
///
/// Threads: any.
pub(crate) fn seafoam_joined_failures_length(joined: &seafoam_joined) -> usize {
    joined.failures.len()
}

/// Returns an address at which no member answered, as it was given, by its index, which starts at 0.
/// Returns NULL after the last one.
///
/// Ownership: borrowed, valid as long as `joined`.
/// Threads: any.
pub(crate) fn seafoam_joined_failure_address(
    joined: &seafoam_joined,
    index: usize,
) -> Option<&CStr> {
    Some(&joined.failures.get(index)?.address)
}

/// Returns why no member answered at the address with this index (`SEAFOAM_JOIN_...`), or -1 after
/// the last one.
///
/// Threads: any.
pub(crate) fn seafoam_joined_failure_reason(
    joined: &seafoam_joined,
    index: usize,
) -> Option<seafoam_join_reason> {
    Some(joined.failures.get(index)?.reason)
}

/// Returns why no member answered at the address with this index, as a text for people. Returns NULL
/// after the last one.
///
/// Ownership: borrowed, valid as long as `joined`.
/// Threads: any.
pub(crate) fn seafoam_joined_failure_message(
    joined: &seafoam_joined,
    index: usize,
) -> Option<&CStr> {
    Some(&joined.failures.get(index)?.message)
}

/// Frees the result of `seafoam_cluster_join` and its nodes. Does nothing for NULL.
///
/// Threads: any.
pub(crate) fn seafoam_joined_free(joined: Box<seafoam_joined>) {
    drop(joined);
}
