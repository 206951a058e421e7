//! A snapshot of the election on one node, for simulators and tests.

use super::owners::own_owner;
use super::rules::{Owner, Record};
use super::{Election, ElectionConditions};
use crate::context::Context;
use crate::time::Time;

/// The state of the election on one node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ElectionView {
    /// The owner of this node's rounds and leases.
    pub owner: Owner,
    /// Digest of everything that must be equal on all nodes for their votes to count together.
    pub configuration: u64,
    /// The datacenter that elects the leader, or 255 for the whole cluster.
    pub scope: u8,
    /// Number of voters in the list.
    pub voters: usize,
    /// Whether the node has a quorum for its election, and is eligible.
    pub may_lead: bool,
    /// The state as a voter, or `None` if the node is not one.
    pub voter: Option<VoterView>,
}

/// The state of one voter.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct VoterView {
    /// The time before which it does not respond.
    pub silent_until: Time,
    /// The lease that it granted, if it has not expired.
    pub record: Option<Record>,
}

impl Election {
    /// Returns the state of the election on this node.
    pub(crate) fn view(&self, ctx: &Context, now: Time, local: ElectionConditions) -> ElectionView {
        let voter = self.node.voter.as_ref().map(|voter| VoterView {
            silent_until: voter.acceptor.silent_until(),
            record: voter.acceptor.live_record(now),
        });
        ElectionView {
            owner: own_owner(ctx),
            configuration: self.voters.configuration,
            scope: self.voters.scope,
            voters: self.voters.len(),
            may_lead: local.has_quorum && ctx.settings.leader_eligible,
            voter,
        }
    }
}
