//! Leaving groups, and with the cluster all of them.
//!
//! Nobody waits for a member that has left the cluster. So a node that leaves the cluster first leaves its
//! groups, in which its program finishes what it has begun.

use std::time::Duration;

use super::Engine;
use crate::limits;
use crate::members::MemberId;
use crate::time::Time;
use crate::timers::Timer;
use crate::wire::Record;

/// Interval at which the node checks what the groups that it leaves still wait for.
const CHECK_INTERVAL: Duration = Duration::from_millis(20);
/// Maximum number of members of a group that learn from the node itself that it leaves. The others learn
/// it by gossip.
const TOLD: usize = 12;
/// Part of the time for a leave that is reserved for the cluster, after the groups.
const RESERVED: Duration = Duration::from_millis(500);

impl Engine {
    /// Announces that this node leaves. [`Notice::Left`](crate::Notice::Left) follows when enough
    /// members know, or when no member is left that could acknowledge it.
    ///
    /// The node leaves its groups first, as [`leave_group`](Self::leave_group) does. A second call does
    /// not wait for them any longer.
    pub fn leave(&mut self, now: Time) {
        self.leave_within(now, limits::GROUP_LEAVE);
    }

    /// Leaves as [`leave`](Self::leave) does, but waits for the groups only as long as `timeout` allows.
    pub fn leave_within(&mut self, now: Time, timeout: Duration) {
        if self.leaving.is_some() {
            return;
        }
        let until = now + timeout.saturating_sub(RESERVED.min(timeout / 2));
        self.leaves_cluster_at = Some(if self.leaves_cluster_at.is_some() { now } else { until });
        self.groups.drop_jobs(&mut self.ctx, now, None);
        for group in self.groups.staying() {
            self.begin_leaving_group(now, group);
        }
        self.continue_leaving(now);
    }

    /// Leaves a group: other members stop to send to this one. The program still gets what arrives, then
    /// [`GroupEvent::Closed`](crate::GroupEvent::Closed), and can answer all requests. After that, calls
    /// that wait for members of the group fail.
    pub fn leave_group(&mut self, now: Time, group: u64) {
        self.begin_leaving_group(now, group);
        self.continue_leaving(now);
    }

    /// Leaves a group whose events nobody reads any more. Requests of other members are refused.
    pub fn abandon_group(&mut self, now: Time, group: u64) {
        for id in self.groups.unanswered_of(group) {
            let _ = self.reply(now, id, Err("its program has left the group")); // this cannot be too large
        }
        self.groups.read_to_end(group);
        self.leave_group(now, group);
        self.groups.read_to_end(group);
    }

    fn begin_leaving_group(&mut self, now: Time, group: u64) {
        self.groups.stop_work(&mut self.ctx, now, group);
        self.groups.begin_leaving(now, group);
        self.publish_groups(now);
        let members: Vec<MemberId> = self.groups.members(group).take(TOLD).collect();
        for id in members {
            let Some(address) = self.ctx.members.get(id).map(|member| member.address()) else {
                continue;
            };
            let me = self.ctx.me();
            self.ctx.send_records(address, [Record::Member(me)]);
        }
    }

    /// Gives up the groups in which nothing is left to do, and then the cluster if the program leaves it.
    pub(super) fn continue_leaving(&mut self, now: Time) {
        let is_urgent = self.leaves_cluster_at.is_some();
        let is_over = self.leaves_cluster_at.is_some_and(|until| until <= now);
        for group in self.groups.leaving() {
            let is_done = self.groups.continue_leaving(&mut self.ctx, now, (group, is_urgent));
            if is_done || is_over {
                self.leave_group_now(now, group);
            } else if !self.groups.is_working(now, group) {
                self.groups.end_exclusive_work(&mut self.ctx, now, Some(group));
            }
        }
        // Without a quorum there is no leader that could confirm.
        let is_giving_back =
            is_urgent && !is_over && self.groups.is_giving_back(now) && self.has_work_quorum();
        let is_waiting = !self.groups.leaving().is_empty() || is_giving_back;
        if is_waiting {
            self.ctx.timers.arm(now + CHECK_INTERVAL, Timer::LeaveGroups);
        } else if self.leaves_cluster_at.take().is_some() {
            self.leave_now(now);
        }
    }

    /// Leaves the group with this name at once if the program has left it, so that it can join again.
    pub(super) fn finish_leaving(&mut self, now: Time, name: &str) {
        let left = self.groups.find(name).filter(|id| self.groups.leaving().contains(id));
        if let Some(group) = left {
            self.leave_group_now(now, group);
        }
    }
}
