//! Leaving groups: single ones, or all of them before the cluster.
//!
//! Nobody waits for a member that has left the cluster. So a node first leaves its groups, in which its application
//! finishes what it has begun.

use std::collections::BTreeSet;
use std::time::Duration;

use super::CHECK_INTERVAL;
use super::reports::{warn_of_cut_off, warn_of_undelivered};
use super::rules::Phase;
use crate::engine::Engine;
use crate::ids::GroupId;
use crate::messaging::groups::{
    Group, GroupIo, Groups, awaits_response, finishing, has_open_requests, schedule_step,
    step_delay,
};
use crate::time::Time;
use crate::timers::Timer;
use crate::wire::Record;

/// Maximum number of members of a group that learn from the node itself that it leaves. The others learn
/// it by gossip.
const DIRECT_RECEIVERS: usize = 12;

fn ids_of(groups: &Groups, is_selected: fn(&Group) -> bool) -> Vec<GroupId> {
    groups.iter().filter(|group| is_selected(group)).map(Group::id).collect()
}

impl Engine {
    pub(in crate::engine) fn begin_leaving_groups(&mut self, now: Time, ids: &[GroupId]) {
        self.change_roles(now, ids, &Group::begin_leaving);
    }

    /// Lets the running handlers finish before the leave of groups. `is_left` is false if the cluster is left.
    pub(in crate::engine) fn begin_finishing_groups(
        &mut self,
        now: Time,
        ids: &[GroupId],
        is_left: bool,
    ) {
        self.change_roles(now, ids, &|group, io| finishing::begin(group, io, is_left));
        self.membership.ctx.timers.arm_by(now + CHECK_INTERVAL, Timer::LeaveGroups);
    }

    /// Stops new requests in all served groups if a handler of one runs. Returns whether the shutdown must wait for it.
    pub(super) fn finish_requests(&mut self, now: Time) -> bool {
        let mut must_finish = false;
        self.with_groups(now, |groups, env| {
            groups.each(env, |group, io| must_finish |= finishing::is_needed(group, io));
        });
        if must_finish {
            self.shutdown.is_finishing = true;
            let ids = ids_of(&self.messaging.groups, finishing::can_begin);
            self.begin_finishing_groups(now, &ids, false);
        }
        must_finish
    }

    /// Advances the groups whose handlers finish. Returns whether there are any.
    fn advance_finishing_groups(&mut self, now: Time) -> bool {
        let ids = ids_of(&self.messaging.groups, finishing::is_running);
        for &id in &ids {
            if self.with_group(now, id, finishing::advance) == Some(true) {
                self.begin_leaving_groups(now, &[id]);
            } else if !self.coordination.work.is_stopping(id) {
                self.coordination.work.give_back(&mut self.membership.ctx, now, id);
            }
        }
        !ids.is_empty()
    }

    /// Changes this node's role in groups, and sends its record directly to a few members of each.
    fn change_roles(
        &mut self,
        now: Time,
        ids: &[GroupId],
        change: &dyn Fn(&mut Group, &mut GroupIo<'_>),
    ) {
        if ids.is_empty() {
            return;
        }
        let mut members = BTreeSet::new();
        for id in ids {
            self.with_group(now, *id, change);
            members.extend(self.messaging.other_members(*id).take(DIRECT_RECEIVERS));
        }
        self.publish_groups(now);
        for id in members {
            let ctx = &mut self.membership.ctx;
            if let Some(address) = ctx.members.address_of(id) {
                ctx.send_records(address, [Record::Member(ctx.me())]);
            }
        }
    }

    /// Continues a leave after an input about one group: immediately, unless the node is leaving several.
    pub(in crate::engine) fn continue_leaving_soon(&mut self, now: Time) {
        match step_delay(&self.messaging.groups) {
            None if self.shutdown.phase == Phase::Running => {}
            None | Some(Duration::ZERO) => self.continue_leaving(now),
            Some(_) => schedule_step(&self.messaging.groups, &mut self.membership.ctx, now),
        }
    }

    /// Advances the groups that this node leaves in this phase. Returns whether any of them still waits.
    pub(super) fn advance_leaving_groups(&mut self, now: Time, phase: Phase) -> bool {
        let leaves_cluster = self.shutdown.phase.has_deadline();
        if leaves_cluster {
            let mut staying = ids_of(&self.messaging.groups, |group| !group.is_leaving());
            staying.retain(|&group| {
                // Work that is stopping may still send to other groups, so these stay until it has
                // stopped. The group of the maps stays for their handover.
                let may_leave =
                    phase != Phase::StoppingKeys || self.coordination.work.is_stopping(group);
                let carries_maps = self.maps.as_ref().is_some_and(|maps| maps.group == group);
                may_leave && !carries_maps
            });
            self.begin_leaving_groups(now, &staying);
        }
        let is_finishing = self.advance_finishing_groups(now);
        // The handler of a request may send to any group, so all of them stay until it has responded.
        let awaits_work =
            phase == Phase::StoppingWork || (leaves_cluster && self.awaits_response(now));
        // The last group comes first, because removing it moves no other one in their table.
        for group in ids_of(&self.messaging.groups, Group::is_leaving).into_iter().rev() {
            let is_done = self
                .with_group(now, group, |group, io| {
                    group.continue_leaving(io, leaves_cluster, awaits_work)
                })
                .unwrap_or(true);
            if is_done || phase == Phase::GivingUp {
                // The leave of a group has no result, so that of the cluster reports its loss.
                let loss = self.leave_group_now(now, group);
                self.shutdown.undelivered = self.shutdown.undelivered.take().or(loss);
            } else if !self.coordination.work.is_stopping(group) {
                // The work has stopped, so its keys can move while the group still delivers its last
                // messages.
                self.coordination.work.give_back(&mut self.membership.ctx, now, group);
            }
        }
        is_finishing || step_delay(&self.messaging.groups).is_some()
    }

    /// Returns whether the leave waits for the application's response to a request in any group.
    fn awaits_response(&mut self, now: Time) -> bool {
        let mut is_waiting = false;
        self.with_groups(now, |groups, env| {
            groups.each(env, |group, io| is_waiting |= awaits_response(group, io));
        });
        is_waiting
    }

    /// Returns whether the leave of a group has begun, and still waits.
    #[must_use]
    pub fn is_leaving_group(&self, group: u64) -> bool {
        self.messaging
            .groups
            .get(GroupId(group))
            .is_some_and(|it| it.is_leaving() || finishing::is_running(it))
    }

    /// Returns whether a leave of the cluster waits for a request that counts as work, in any group.
    pub(super) fn has_any_open_request(&mut self, now: Time) -> bool {
        let mut is_open = false;
        self.with_groups(now, |groups, env| {
            groups.each(env, |group, io| is_open |= has_open_requests(group, io));
        });
        is_open
    }

    /// Drops a group without waiting, and warns of its open requests and unacknowledged messages. Returns the first
    /// warning.
    pub(in crate::engine) fn leave_group_now(&mut self, now: Time, id: GroupId) -> Option<String> {
        // The roles of a group that is being left are withdrawn already.
        let has_role = self.messaging.groups.get(id).is_some_and(|group| !group.is_leaving());
        let unfinished = self.with_groups(now, |groups, env| groups.leave(env, id))?;
        let (ctx, left) = (&mut self.membership.ctx, format!("the group {:?}", unfinished.group));
        let of_messages = warn_of_undelivered(ctx, &left, "messages", &unfinished.messages);
        let warning = warn_of_cut_off(ctx, &left, unfinished.requests).or(of_messages);
        if has_role {
            self.publish_groups(now);
        }
        warning
    }
}
