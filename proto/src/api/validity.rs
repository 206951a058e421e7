//! Validity (the quorum of the lighthouses), the leader's lease, and explanations of a node's
//! status.

use std::fmt;
use std::sync::Arc;

use super::node::Node;
use super::words::words;

/// Stands for the arbiter in the lists of a [`Validity`]. No node can have this name.
pub(crate) const ARBITER: &str = "(arbiter)";

words! {
    /// Whether this side of a partition has a quorum of the voters.
    ValidityState {
        Fallback = 0, "fallback", "Membership only: no voter is configured or known, or `fallback` is set.";
        Forming = 1, "forming", "Has not had a quorum of the voters yet.";
        Valid = 2, "valid", "Has a quorum of the voters.";
        Invalid = 3, "invalid", "Has lost the quorum of the voters.";
    }
}

words! {
    /// Origin of the list of voters.
    ValidityBasis {
        Listed = 0, "listed", "The configured list, the same on every node.";
        Learned = 1, "learned", "Nodes that declare themselves voters. That suffices for a quorum, but not for elections.";
    }
}

words! {
    /// How reliably a new term is higher than all earlier ones if voters lose their state.
    TermQuality {
        Durable = 0, "durable", "The highest term is stored on disk.";
        ClockFloor = 1, "clock_floor", "The highest term is derived from the wall clock, which is weaker.";
    }
}

words! {
    /// Result of a TCP probe: a connection to the host of an unresponsive node.
    Hint {
        None = 0, "none", "No connection was tried, or its result is not known yet.";
        Silent = 1, "silent", "No response: the host is dead, or the network is cut.";
        Hung = 2, "hung", "Accepted: the process is paused, or its datagrams are lost.";
        Gone = 3, "gone", "Connection refused: the process has exited.";
    }
}

/// Whether this side of a partition has a quorum of the voters, and which ones are missing.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Validity {
    /// State of the quorum.
    pub state: ValidityState,
    /// Origin of the list of voters.
    pub basis: ValidityBasis,
    /// Names of the voters that this side includes.
    pub seen: Vec<Arc<str>>,
    /// Number of voters that form a quorum.
    pub needed: u32,
    /// Names of the voters that are missing.
    pub missing: Vec<Arc<str>>,
}

impl Validity {
    /// Returns the validity of a cluster without voters.
    #[must_use]
    pub const fn fallback() -> Self {
        Self {
            state: ValidityState::Fallback,
            basis: ValidityBasis::Listed,
            seen: Vec::new(),
            needed: 0,
            missing: Vec::new(),
        }
    }

    /// Returns whether an arbiter stands in for the voters.
    #[doc(hidden)]
    #[must_use]
    pub fn has_arbiter(&self) -> bool {
        self.seen.iter().chain(&self.missing).any(|name| **name == *ARBITER)
    }

    /// Returns the validity of a cluster with an arbiter, which counts as its only voter.
    pub(crate) fn of_arbiter(state: ValidityState) -> Self {
        let (arbiter, nobody) = (vec![Arc::from(ARBITER)], Vec::new());
        let is_valid = state == ValidityState::Valid;
        let (seen, missing) = if is_valid { (arbiter, nobody) } else { (nobody, arbiter) };
        Self { state, basis: ValidityBasis::Listed, seen, needed: 1, missing }
    }
}

/// Writes one sentence with the state and the names of the voters.
impl fmt::Display for Validity {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.state == ValidityState::Fallback {
            return f.write_str("fallback: plain membership, without lighthouses");
        }
        if self.has_arbiter() {
            let who = if self.missing.is_empty() { "a member" } else { "no member" };
            return write!(f, "{}: {who} leads by the arbiter", self.state);
        }
        let count = self.seen.len() + self.missing.len();
        let Self { state, needed, seen, missing, .. } = self;
        write!(f, "{state}: {} of {count} lighthouses are reachable, {needed} needed", seen.len())?;
        for (what, names) in [("reachable", seen), ("missing", missing)] {
            if !names.is_empty() {
                write!(f, "; {what}: {}", names.join(", "))?;
            }
        }
        Ok(())
    }
}

/// Lists the fields of a [`Validity`], as name and type.
#[doc(hidden)]
pub const VALIDITY_FIELDS: &[(&str, &str)] = &[
    ("state", "ValidityState"),
    ("basis", "ValidityBasis"),
    ("seen", "list of text"),
    ("needed", "u32"),
    ("missing", "list of text"),
];

/// Lease of the leader. A node may act as the leader until its lease expires.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Lease {
    /// Fencing token. The term of each new period of leadership is higher than all terms before it.
    pub term: u64,
    /// Remaining time of the lease in milliseconds, by the clock of this node.
    pub remaining_millis: u64,
    /// How reliably the term is higher than all earlier ones.
    pub term_quality: TermQuality,
}

/// Explains why a node is suspected or dead, from the point of view of this node.
#[derive(Clone, PartialEq, Debug)]
pub struct Why {
    /// The suspected or dead node.
    pub node: Arc<Node>,
    /// Time since this node changed the status of the node, in milliseconds.
    pub since_millis: u64,
    /// Name of the member that first reported the status.
    pub source: Arc<str>,
    /// Names of the members that reported that they could not reach the node, in the order in which
    /// their reports arrived here. At most 16.
    pub witnesses: Vec<Arc<str>>,
    /// Whether a ping of this node has failed since the suspicion began.
    pub own_ping_failed: bool,
    /// Health score of this node (Lifeguard): 0 is healthy, 8 the worst.
    pub own_health: u32,
    /// Name of the member that started the suspicion. Empty if there was no suspicion.
    pub accuser: Arc<str>,
    /// Time since the suspicion began, in milliseconds, even if the node is dead by now. 0 if there
    /// was no suspicion.
    pub suspected_millis: u64,
    /// Time since the last packet from the node, directly or through a relay, in milliseconds.
    pub heard_millis: u64,
    /// Results of the TCP probes of `witnesses`, in the same order.
    pub witness_hints: Vec<Hint>,
    /// Time since the first report of each of `witnesses` arrived, in milliseconds, in the same
    /// order.
    pub witness_millis: Vec<u64>,
    /// Result of this node's own TCP probe.
    pub own_hint: Hint,
    /// Names of the relays in this node's last indirect probe that reported that they could not
    /// reach the node.
    pub helpers_failed: Vec<Arc<str>>,
    /// Names of the relays in this node's last indirect probe that did not respond in time.
    pub helpers_silent: Vec<Arc<str>>,
    /// Names of the groups from which the node's application has read nothing for a second, although
    /// messages of this node wait. The node can be alive meanwhile.
    pub stuck_groups: Vec<Arc<str>>,
}

/// Lists the fields of a [`Why`], as name and type. New fields are appended.
#[doc(hidden)]
pub const WHY_FIELDS: &[(&str, &str)] = &[
    ("node", "Node"),
    ("since_millis", "u64"),
    ("source", "text"),
    ("witnesses", "list of text"),
    ("own_ping_failed", "bool"),
    ("own_health", "u32"),
    ("accuser", "text"),
    ("suspected_millis", "u64"),
    ("heard_millis", "u64"),
    ("witness_hints", "list of Hint"),
    ("witness_millis", "list of u64"),
    ("own_hint", "Hint"),
    ("helpers_failed", "list of text"),
    ("helpers_silent", "list of text"),
    ("stuck_groups", "list of text"),
];
