//! Leaving groups, and with the cluster all of them.
//!
//! Nobody waits for a member that has left the cluster. So a node that leaves the cluster first leaves its
//! groups, in which its program finishes what it has begun. The time for the leave counts from the moment
//! at which the application has stopped its work on exclusive keys.

use std::time::Duration;

use super::Engine;
use crate::context::Context;
use crate::coordination::tasks::Tasks;
use crate::ids::GroupId;
use crate::limits;
use crate::maps::LeaveStage;
use crate::membership::members::MemberId;
use crate::messaging::Undelivered;
use crate::messaging::groups::{Group, orphan};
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
/// Time before that part at which the handover of claims begins, even if groups still wait.
const CLAIMS_RESERVED: Duration = Duration::from_millis(500);
/// Time before that part at which this node resigns from the maps that it could not hand over.
const MAPS_RESERVED: Duration = Duration::from_millis(300);
/// Time for the delivery of broadcasts that followed the leave. It ends within [`limits::FAREWELL`], so that `close`
/// can warn of the rest.
const LATE_HANDOVER: Duration = Duration::from_millis(400);

/// Maximum number of members that a warning names.
const NAMED: usize = 5;

const UNRECORDED: &str = "this node leaves before the end of a run, lock or job is recorded: it \
    stays held until its lease or at_most has passed, and a run with retries can be repeated";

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
    /// The timeout begins when the work on exclusive keys has stopped, which can take
    /// `work_timeout_millis`.
    pub fn leave_within(&mut self, now: Time, timeout: Duration) {
        if self.membership.has_left() {
            return;
        }
        let budget = timeout.saturating_sub(RESERVED.min(timeout / 2));
        self.leave_budget = self.leaves_cluster_at.is_none().then_some(budget);
        self.leaves_cluster_at = Some(now + self.leave_budget.unwrap_or_default());
        self.coordination.work.drop_jobs(&mut self.membership.ctx, now, None);
        self.coordination.update_job_locks(&mut self.membership.ctx, now);
        self.with_groups(now, |groups, env| groups.each(env, Group::stop_work));
        self.continue_leaving(now);
    }

    /// Stops waiting for the work in a group that the application leaves, because it cannot confirm the
    /// end. With `has_stopped`, its keys move immediately, unless it has read their removal and not
    /// replied. Otherwise they move when the permit expires.
    pub(crate) fn end_work_wait(&mut self, now: Time, group: u64, has_stopped: bool) {
        if self.coordination.work.is_stopping(GroupId(group)) {
            self.with_group(now, GroupId(group), |group, io| group.end_work_wait(io, has_stopped));
            self.continue_leaving(now);
        }
    }

    /// Makes later jobs stay with this node after a lost tenure, until
    /// [`resign_job`](Self::resign_job) confirms that the work has stopped. The caller must limit that time.
    pub(crate) fn confirm_lost_jobs(&mut self) {
        self.coordination.work.jobs.confirms = true;
    }

    /// Leaves a group: other members stop to send to this one. The program still gets what arrives, then
    /// [`GroupEvent::Closed`](crate::GroupEvent::Closed), and can answer all requests. After that, calls
    /// that wait for members of the group fail.
    pub fn leave_group(&mut self, now: Time, group: u64) {
        self.begin_leaving_group(now, GroupId(group));
        self.continue_leaving(now);
    }

    /// Leaves a group whose events nobody reads any more. Requests of other members are refused.
    pub fn abandon_group(&mut self, now: Time, group: u64) {
        self.release_group(now, group, false);
    }

    /// [Abandons](Self::abandon_group) a group. If its handle `is_collected` by a garbage collector and this
    /// node has presence entries there, the node stays for these, and the result is true.
    pub(crate) fn release_group(&mut self, now: Time, group: u64, is_collected: bool) -> bool {
        for id in self.messaging.groups.unanswered(GroupId(group)) {
            let _ = self.reply(now, id, Err("its program has left the group")); // this cannot be too large
        }
        if is_collected && self.with_group(now, GroupId(group), orphan::begin) == Some(true) {
            self.publish_groups(now);
            return true;
        }
        self.with_group(now, GroupId(group), Group::read_to_end);
        self.leave_group(now, group);
        self.with_group(now, GroupId(group), Group::read_to_end);
        self.end_work_wait(now, group, true);
        false
    }

    fn group_ids(&self, is_meant: fn(&Group) -> bool) -> Vec<GroupId> {
        self.messaging.groups.iter().filter(|group| is_meant(group)).map(Group::id).collect()
    }

    fn begin_leaving_group(&mut self, now: Time, group: GroupId) {
        self.with_group(now, group, Group::begin_leaving);
        self.publish_groups(now);
        let members: Vec<MemberId> = self.messaging.other_members(group).take(TOLD).collect();
        for id in members {
            let ctx = &mut self.membership.ctx;
            if let Some(address) = ctx.members.address_of(id) {
                ctx.send_records(address, [Record::Member(ctx.me())]);
            }
        }
    }

    /// Gives up the groups in which nothing is left to do, and then the cluster if the program leaves it.
    pub(super) fn continue_leaving(&mut self, now: Time) {
        let is_urgent = self.leaves_cluster_at.is_some();
        let budget = self.leave_budget.filter(|_| is_urgent);
        let budget = budget.filter(|_| self.coordination.work.is_any_stopping(now));
        if let Some(budget) = budget {
            self.leaves_cluster_at = Some(now + budget);
        }
        let awaits_work = budget.is_some();
        if is_urgent {
            for group in self.group_ids(|group| !group.is_leaving()) {
                // Work that stops can still send to the other groups. Its own group lasts until it confirms.
                if (!awaits_work || self.coordination.work.is_stopping(group))
                    && !self.is_group_of_maps(group)
                {
                    self.begin_leaving_group(now, group);
                }
            }
        }
        let is_over = !awaits_work && self.leaves_cluster_at.is_some_and(|until| until <= now);
        let awaits_holds = !is_urgent && self.coordination.holds.delays_leave();
        for group in self.group_ids(Group::is_leaving) {
            let is_done = self
                .with_group(now, group, |it, io| it.continue_leaving(io, is_urgent, awaits_holds));
            if is_done != Some(false) || is_over {
                self.leave_group_now(now, group);
            } else if !self.coordination.work.is_stopping(group) {
                self.coordination.work.give_back(&mut self.membership.ctx, now, group);
            }
        }
        // Without a quorum there is no leader that could confirm.
        let is_giving_back = is_urgent
            && !is_over
            && self.coordination.work.is_giving_back(now)
            && self.coordination.has_work_quorum(&self.membership.ctx);
        let ends_runs = is_urgent && !is_over && !awaits_work && self.with_tasks(now, Tasks::leave);
        let is_waiting = self.messaging.groups.iter().any(Group::is_leaving)
            || is_giving_back
            || awaits_work
            || ends_runs;
        let silent = is_urgent
            .then(|| {
                self.messaging.deliver_before_leave(&mut self.membership.ctx, now, !is_waiting)
            })
            .flatten();
        if let Some(silent) = &silent {
            self.with_layers(|membership, layers| membership.introduce_to(layers, now, silent));
        }
        let is_delivering = silent.is_some() && !is_over;
        // The application can make claims until its groups are done, or until time is running out.
        let is_late = self.leaves_cluster_at.is_some_and(|until| until <= now + CLAIMS_RESERVED);
        let is_winding_up = is_urgent && !is_over && !awaits_work;
        // So can it use its maps, whose handover needs the registers that this node keeps.
        let reserved = MAPS_RESERVED.min(self.leave_budget.unwrap_or_default() / 4);
        let stage = match self.leaves_cluster_at {
            Some(until) if until <= now + reserved => LeaveStage::Resigned,
            _ if is_waiting && !is_late => LeaveStage::Retiring,
            _ => LeaveStage::Closing,
        };
        let is_waiting = (is_winding_up && self.hands_over_maps(now, stage)) || is_waiting;
        let may_hand_over = is_winding_up && (!is_waiting || is_late);
        let is_handing_over =
            may_hand_over && self.with_claims(now, |claims, ctx| claims.hand_over(ctx, now));
        if is_waiting || is_handing_over || is_delivering {
            self.membership.ctx.timers.arm_by(now + CHECK_INTERVAL, Timer::LeaveGroups);
        } else if is_urgent {
            self.leave_now(now);
        }
    }

    /// Returns whether this node is leaving and too few members know it yet.
    #[must_use]
    pub fn is_leaving(&self) -> bool {
        self.leaves_cluster_at.is_some() || self.membership.is_announcing_leave()
    }

    /// Hurries a leave that is in progress, and delivers the broadcasts that have followed a leave. Returns whether
    /// `close` should wait, and call this again.
    pub(crate) fn finish_leave(&mut self, now: Time) -> bool {
        if self.is_leaving() {
            self.leave(now);
        }
        if self.membership.has_left() && self.messaging.broadcasts.needs_handover() {
            self.late_handover_until.get_or_insert(now + LATE_HANDOVER);
        }
        if let Some(until) = self.late_handover_until {
            let (broadcasts, ctx) = (&mut self.messaging.broadcasts, &mut self.membership.ctx);
            broadcasts.extend_handover(ctx, now);
            if broadcasts.hand_over(ctx, now).is_some() && now < until {
                return true;
            }
            self.late_handover_until = None;
            let counts = broadcasts.end_handover(ctx, now);
            warn_of_undelivered(ctx, "the cluster", "broadcasts", &counts);
        }
        self.is_leaving()
    }

    fn leave_now(&mut self, now: Time) {
        let mut is_late = self.undelivered.is_some();
        let ctx = &mut self.membership.ctx;
        for (kind, counts) in self.messaging.end_delivery(ctx, now) {
            is_late |= warn_of_undelivered(ctx, "the cluster", kind, &counts).is_some();
        }
        self.leaves_cluster_at = None;
        self.end_maps(now);
        if self.coordination.tasks.has_open_releases() {
            self.membership.ctx.warn(UNRECORDED);
        }
        self.with_tasks(now, Tasks::leave);
        self.with_claims(now, |claims, ctx| claims.end_handover(ctx, now));
        if let Some(arbiter) = &mut self.coordination.arbiter {
            arbiter.claims.abandon_calls(&mut self.membership.ctx);
        }
        self.with_groups(now, |groups, env| groups.each(env, Group::repeat_last_answers));
        self.coordination.stay_deadline = now + limits::LEFT_LISTED;
        self.with_layers(|membership, layers| membership.begin_leave(layers, now, is_late));
    }

    /// Describes the first messages of a group that a leave of the cluster could not deliver in time. Broadcasts and
    /// messages of `send` only cause a warning: released programs leave successfully without their acknowledgement.
    pub(crate) fn undelivered(&self) -> Option<&str> {
        self.undelivered.as_deref()
    }

    pub(super) fn leave_group_now(&mut self, now: Time, id: GroupId) {
        if let Some((name, counts)) = self.with_groups(now, |groups, env| groups.leave(env, id)) {
            let warning = warn_of_undelivered(
                &mut self.membership.ctx,
                &format!("the group {name:?}"),
                "messages",
                &counts,
            );
            if self.leaves_cluster_at.is_some() && self.undelivered.is_none() {
                self.undelivered = warning;
            }
        }
        self.publish_groups(now);
    }
}

/// Warns of the members in `counts`, which have not acknowledged that many messages of a `kind`. Returns the
/// warning, if there is one.
fn warn_of_undelivered(
    ctx: &mut Context,
    left: &str,
    kind: &str,
    counts: &Undelivered,
) -> Option<String> {
    if counts.is_empty() {
        return None;
    }
    let mut parts: Vec<_> =
        counts.iter().take(NAMED).map(|(name, count)| format!("{count} for {name}")).collect();
    if counts.len() > NAMED {
        parts.push(format!("and some for {} other members", counts.len() - NAMED));
    }
    let text = format!(
        "this node has left {left} with unacknowledged {kind}: {}. A longer timeout of the \
             cluster's `leave` gives members more time",
        parts.join(", ")
    );
    ctx.warn(text.clone());
    Some(text)
}
