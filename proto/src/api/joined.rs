//! Result of `join`.

use std::sync::Arc;

use super::node::Node;
use super::words::words;

words! {
    /// Reason why no member responded at an address. Later versions may add values.
    #[non_exhaustive]
    JoinReason {
        Refused = 1, "refused", "No node listens on that address and port.";
        Foreign = 2, "foreign", "Another service responds, or a node with another `cluster_name`, key or user.";
        Unresolved = 3, "unresolved", "The host name could not be resolved.";
        Silent = 4, "silent", "No response arrived before the timeout.";
        Busy = 5, "busy", "A node listens there, but had no capacity for another connection before the timeout.";
    }
}

/// Result of [`join`](../struct.Cluster.html#method.join): the members that responded, and the
/// addresses at which none did.
#[derive(Clone, PartialEq, Debug)]
#[non_exhaustive]
pub struct Joined {
    /// Members that responded, sorted by name.
    pub members: Vec<Arc<Node>>,
    /// Addresses at which no member responded, in the order of the call.
    pub failures: Vec<JoinFailure>,
}

/// An address at which no member responded.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct JoinFailure {
    /// The address, as it was given.
    pub address: String,
    /// Reason of the failure, for applications.
    pub reason: JoinReason,
    /// Reason of the failure, for people.
    pub message: String,
}

impl Joined {
    #[doc(hidden)]
    #[must_use]
    pub const fn new(members: Vec<Arc<Node>>, failures: Vec<JoinFailure>) -> Self {
        Self { members, failures }
    }
}

impl JoinFailure {
    #[doc(hidden)]
    #[must_use]
    pub fn new(address: &str, reason: JoinReason, message: impl Into<String>) -> Self {
        Self { address: address.to_owned(), reason, message: message.into() }
    }
}

/// Lists the fields of a [`Joined`], as name and type, in order.
#[doc(hidden)]
pub const JOINED_FIELDS: &[(&str, &str)] =
    &[("members", "list of Node"), ("failures", "list of JoinFailure")];

/// Lists the fields of a [`JoinFailure`], as name and type, in order.
#[doc(hidden)]
pub const JOIN_FAILURE_FIELDS: &[(&str, &str)] =
    &[("address", "text"), ("reason", "JoinReason"), ("message", "text")];
