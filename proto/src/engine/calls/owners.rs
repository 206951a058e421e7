//! The owners of a key in a group.

use std::sync::Arc;

use crate::api::error::Result;
use crate::api::node::{Node, NodeStatus};
use crate::coordination::work::Roster;
use crate::engine::Engine;
use crate::ids::GroupId;
use crate::membership::members::{MemberId, SELF};
use crate::time::Time;

impl Engine {
    /// Returns the name of the owner of `key`: the worker that [`share_work`](Self::share_work) chooses, or one of the
    /// members that read if none shares keys.
    ///
    /// # Errors
    /// `conflict` if a member of the group shares keys exclusively.
    pub fn group_owner_name(&self, group: u64, key: &[u8]) -> Result<Option<&str>> {
        let owner = self.owner_ids(group, key, 1)?.pop();
        Ok(owner
            .and_then(|id| self.membership.ctx.members.get(id))
            .map(|owner| &*owner.identity.name))
    }

    /// Returns the owner of `key`, and further members from the datacenters that have the fewest so far. With
    /// `nearest_first`, they are sorted for a read: this node, its datacenter, other members, suspected members.
    ///
    /// # Errors
    /// Those of [`group_owner_name`](Self::group_owner_name).
    pub fn group_owners(
        &self,
        now: Time,
        group: u64,
        key: &[u8],
        count: usize,
        nearest_first: bool,
    ) -> Result<Vec<Arc<Node>>> {
        let ctx = &self.membership.ctx;
        let owners = self.owner_ids(group, key, count)?.into_iter().enumerate();
        let mut owners: Vec<_> =
            owners.filter_map(|(rank, id)| Some((rank, id, ctx.aged_node(now, id)?))).collect();
        if nearest_first {
            let here = ctx.members.get(SELF).map(|me| me.datacenter);
            let distance = |(rank, id, node): &(usize, MemberId, Arc<Node>)| {
                let is_suspected = node.status != NodeStatus::Alive;
                (is_suspected, *id != SELF, Some(node.datacenter) != here, *rank)
            };
            owners.sort_by_key(distance);
        }
        Ok(owners.into_iter().map(|(.., node)| node).collect())
    }

    fn owner_ids(&self, group: u64, key: &[u8], count: usize) -> Result<Vec<MemberId>> {
        // A node that waits for its name sees no other member, and would own every key.
        let is_inside = self.membership.outside_reason().is_none();
        let Some(group) = self.messaging.groups.get(GroupId(group)).filter(|_| is_inside) else {
            return Ok(Vec::new());
        };
        let roster = Roster {
            group: group.id(),
            revision: group.revision,
            can_own: group.can_own(),
            others: &|| group.roster(),
        };
        self.coordination.work.owners(&self.membership.ctx, &roster, key, count)
    }
}
