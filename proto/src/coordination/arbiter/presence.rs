//! Whether new nodes can find this one through the store. Exclusion does not depend on anything here.
//!
//! A node starts a cluster alone only when the record `leader` lists its address. All writes of that record are
//! conditional, so of two nodes that start together, the second one reads the address of the first.
//!
//! A node that may lead gets listed when it takes the record. Any other node *lists itself* while no member can
//! lead: when the rules would let it take the record, it writes a release, which has the addresses of its members.
//!
//! A released record cannot be taken yet if its writer left within the first lease of a store. A node that finds
//! nobody then adds only its address, so that it need not wait to start.
//!
//! While no member can lead, this costs each node a read per lease. `seafoam once` and `doctor` never list
//! themselves.

use std::time::Duration;

use super::record::{ADDRESSES, LeaderRecord};
use crate::context::Context;
use crate::time::Time;

/// Time after a read for which a node waits for the listed addresses, before it replaces them with its own members.
pub(super) const CONTACT_PATIENCE: Duration = Duration::from_secs(1);
/// Number of listed addresses from which no node adds its own. Each addition restarts the wait of all candidates, so
/// a series of short processes could otherwise keep them from leading forever.
const MAX_ADDED_ADDRESSES: usize = 3;

#[derive(Default)]
pub(super) struct Presence {
    /// When the last write of this node has succeeded.
    pub(super) written_at: Option<Time>,
    /// When this node last tried to list itself.
    pub(super) tried_at: Option<Time>,
}

impl Presence {
    /// Each attempt needs a new read, so that a node whose writes fail still finds a later leader.
    pub(super) fn may_try(&self, read_at: Option<Time>) -> bool {
        read_at > self.tried_at
    }

    /// Returns a released record with the address of this node, if that is new, alone and missing from it.
    /// The entry stays as it is.
    pub(super) fn with_own_address(
        &self,
        ctx: &Context,
        record: &LeaderRecord,
    ) -> Option<LeaderRecord> {
        let own = ctx.me().address;
        let is_needed = self.written_at.is_none()
            && ctx.members.healthy_others().next().is_none()
            && record.addresses.len() < MAX_ADDED_ADDRESSES
            && record.entry.owner.is_none()
            && !record.addresses.contains(&own);
        is_needed.then(|| {
            let mut record = record.clone();
            record.addresses.insert(0, own);
            record
        })
    }

    /// Returns whether this node should list itself if no member can lead.
    pub(super) fn must_list_itself(
        &self,
        ctx: &Context,
        now: Time,
        lease: Duration,
        record: Option<&LeaderRecord>,
    ) -> bool {
        // Nodes that cannot reach each other replace each other's addresses, which this limits to once per lease.
        if self.written_at.is_some_and(|at| now < at + lease) {
            return false;
        }
        let Some(record) = record else { return true };
        let listed = &record.addresses;
        let lists_member =
            || ctx.members.healthy_others().any(|(_, member)| listed.contains(&member.address()));
        !listed.contains(&ctx.me().address) && (listed.len() < ADDRESSES || !lists_member())
    }
}
