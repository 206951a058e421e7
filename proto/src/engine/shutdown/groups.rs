//! Leaving groups: single ones, or all of them before the cluster.
//!
//! Nobody waits for a member that has left the cluster. So a node first leaves its groups, in which its application
//! finishes what it has begun.

use super::reports::warn_of_undelivered;
use super::rules::Phase;
use crate::engine::Engine;
use crate::ids::GroupId;
use crate::membership::members::MemberId;
use crate::messaging::groups::{Group, Groups};
use crate::time::Time;
use crate::wire::Record;

/// Maximum number of members of a group that learn from the node itself that it leaves. The others learn
/// it by gossip.
const DIRECT_RECEIVERS: usize = 12;

fn ids_of(groups: &Groups, is_selected: fn(&Group) -> bool) -> Vec<GroupId> {
    groups.iter().filter(|group| is_selected(group)).map(Group::id).collect()
}

impl Engine {
    /// Publishes that this node leaves a group, and sends its record directly to a few members.
    pub(in crate::engine) fn begin_leaving_group(&mut self, now: Time, group: GroupId) {
        self.with_group(now, group, Group::begin_leaving);
        self.publish_groups(now);
        let members: Vec<MemberId> =
            self.messaging.other_members(group).take(DIRECT_RECEIVERS).collect();
        for id in members {
            let ctx = &mut self.membership.ctx;
            if let Some(address) = ctx.members.address_of(id) {
                ctx.send_records(address, [Record::Member(ctx.me())]);
            }
        }
    }

    /// Advances the groups that this node leaves in this phase. Returns whether any of them still waits.
    pub(super) fn advance_leaving_groups(&mut self, now: Time, phase: Phase) -> bool {
        let is_urgent = self.shutdown.phase.has_deadline();
        if is_urgent {
            for group in ids_of(&self.messaging.groups, |group| !group.is_leaving()) {
                // Work that is stopping may still send to other groups, so these stay until it has
                // stopped. The group of the maps stays for their handover.
                let may_leave =
                    phase != Phase::StoppingKeys || self.coordination.work.is_stopping(group);
                let carries_maps = self.maps.as_ref().is_some_and(|maps| maps.group == group);
                if may_leave && !carries_maps {
                    self.begin_leaving_group(now, group);
                }
            }
        }
        let awaits_holds = phase == Phase::StoppingWork;
        for group in ids_of(&self.messaging.groups, Group::is_leaving) {
            let is_done = self
                .with_group(now, group, |group, io| {
                    group.continue_leaving(io, is_urgent, awaits_holds)
                })
                .unwrap_or(true);
            if is_done || phase == Phase::GivingUp {
                self.leave_group_now(now, group);
            } else if !self.coordination.work.is_stopping(group) {
                // The work has stopped, so its keys can move while the group still delivers its last
                // messages.
                self.coordination.work.give_back(&mut self.membership.ctx, now, group);
            }
        }
        self.messaging.groups.iter().any(Group::is_leaving)
    }

    /// Drops a group without waiting, and warns of its unacknowledged messages.
    pub(in crate::engine) fn leave_group_now(&mut self, now: Time, id: GroupId) {
        if let Some((name, counts)) = self.with_groups(now, |groups, env| groups.leave(env, id)) {
            let warning = warn_of_undelivered(
                &mut self.membership.ctx,
                &format!("the group {name:?}"),
                "messages",
                &counts,
            );
            if self.shutdown.phase.has_deadline() && self.shutdown.undelivered.is_none() {
                self.shutdown.undelivered = warning;
            }
        }
        self.publish_groups(now);
    }
}
