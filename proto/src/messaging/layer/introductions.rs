//! The last step of `ready`: the other members confirm that they know this node and its groups.
//!
//! An introduction is a PING with this node's record. Every version applies the record before it sends the ACK.
//! A member that does not respond fails no call. What it sends without knowing this node causes `lagged`.
//!
//! The call waits for one such probe, at most 1 s and never beyond its timeout. Among more than 64
//! members, only those of the group get the PING. Without `ready`, the reports of `lagged` begin
//! after 5 s, or in a group 2 s after its first member.

use std::time::Duration;

use super::Messaging;
use crate::context::Context;
use crate::ids::{GroupId, Ticket};
use crate::limits;
use crate::membership::Membership;
use crate::membership::members::{MemberId, SELF};
use crate::membership::probe::MAX_INTRODUCTIONS;
use crate::messaging::groups::{SharedWork, losses};
use crate::messaging::ready::Ready;
use crate::output::Notice;
use crate::support::sorted::SortedMap;
use crate::time::Time;
use crate::timers::Timer;
use crate::wire::{Evidence, Status};

/// Maximum time for which a call waits, and the interval of the retries after it.
const PATIENCE: Duration = Duration::from_secs(1);

#[derive(Clone, Copy, PartialEq, Eq)]
enum IntroductionOutcome {
    Confirmed,
    Exited,
    Silent,
}

struct ReadyCall {
    ticket: Ticket,
    group: Option<GroupId>,
    until: Time,
}

#[derive(Default)]
pub(crate) struct Introductions {
    /// By short id, since this node last joined a group.
    outcomes: SortedMap<u32, IntroductionOutcome>,
    calls: Vec<ReadyCall>,
}

impl Introductions {
    /// Adds a call of `ready`. [`Notice::Sent`] completes it within `timeout`.
    pub(crate) fn add_call(
        &mut self,
        now: Time,
        ticket: Ticket,
        group: Option<GroupId>,
        timeout: Duration,
    ) {
        // At the limit, the call completes without waiting for confirmations, instead of failing.
        let may_wait = self.calls.len() < limits::SUBSCRIPTIONS;
        let until = if may_wait { now + timeout.min(PATIENCE) } else { now };
        self.calls.push(ReadyCall { ticket, group, until });
    }
}

impl Messaging {
    /// Discards the confirmations, because this node's record has another group.
    pub(crate) fn renew_introductions(&mut self, membership: &mut Membership, now: Time) {
        self.introductions.outcomes.clear();
        membership.cancel_introductions();
        self.wake_introductions(&mut membership.ctx, now);
    }

    /// Must be called when a member has changed, or this node has established its name.
    pub(super) fn wake_introductions(&mut self, ctx: &mut Context, now: Time) {
        if !self.introductions.calls.is_empty() {
            ctx.timers.arm(now, Timer::Introductions);
        }
    }

    /// Completes the calls that are due. Returns the members to which this node must introduce itself.
    pub(crate) fn advance_introductions(
        &mut self,
        membership: &mut Membership,
        work: &mut dyn SharedWork,
        now: Time,
    ) -> Vec<MemberId> {
        let mut receivers = Vec::new();
        self.introductions
            .outcomes
            .retain(|member, _| membership.ctx.members.by_short_id(*member).is_some());
        for call in std::mem::take(&mut self.introductions.calls) {
            let awaited = self.awaited_members(&membership.ctx, call.group);
            receivers.extend_from_slice(&awaited);
            if awaited.is_empty() || call.until <= now || membership.has_left() {
                self.mark_ready(membership, work, now, call.group);
                membership.ctx.notices.push_back(Notice::Sent {
                    ticket: call.ticket.0,
                    acknowledged: true,
                    is_member_gone: false,
                });
            } else {
                membership.ctx.timers.arm_by(call.until, Timer::Introductions);
                self.introductions.calls.push(call);
            }
        }
        // Members of groups that `ready` has not reached are asked until they confirm or are gone.
        let unaware: Vec<_> = self.groups.iter().flat_map(losses::unaware_members).collect();
        if !unaware.is_empty() {
            receivers.extend(unaware);
            membership.ctx.timers.arm_by(now + PATIENCE, Timer::Introductions);
        }
        receivers
    }

    /// Returns the members whose confirmation a call of `ready` still waits for.
    ///
    /// Members outside the group count too: one may have just joined it, or may still send while it
    /// leaves. A large cluster asks only the group, because a concurrent start would take n²
    /// introductions.
    fn awaited_members(&self, ctx: &Context, group: Option<GroupId>) -> Vec<MemberId> {
        let members = &ctx.members;
        let mut awaited: Vec<_> = match members.healthy() <= MAX_INTRODUCTIONS {
            true => members.healthy_others().map(|(id, _)| id).collect(),
            false => group.into_iter().flat_map(|group| self.other_members(group)).collect(),
        };
        // A SUSPECTED member would most likely delay the call for a whole probe. It is treated like
        // one that does not respond: what it sends without knowing this node causes `lagged`.
        awaited.retain(|id| {
            members.get(*id).is_some_and(|member| {
                member.status == Status::Alive
                    && !self.introductions.outcomes.contains_key(&member.short_id)
            })
        });
        awaited
    }

    /// Stores the result of an introduction. `failure` is `None` if the member has confirmed it.
    pub(super) fn end_introduction(
        &mut self,
        ctx: &mut Context,
        work: &mut dyn SharedWork,
        now: Time,
        short_id: u32,
        failure: Option<Evidence>,
    ) {
        let Some(id) = ctx.members.by_short_id(short_id) else { return };
        let outcome = match failure {
            None => IntroductionOutcome::Confirmed,
            Some(Evidence::Gone) => IntroductionOutcome::Exited,
            Some(Evidence::Silent | Evidence::Hung) => IntroductionOutcome::Silent,
        };
        self.introductions.outcomes.insert(short_id, outcome);
        if failure.is_none() {
            self.with_groups(ctx, work, now, |groups, env| {
                groups.each(env, |group, _| losses::on_introduced(group, id));
            });
        } else {
            // A leave also uses introductions, to probe the members that acknowledge no broadcast.
            self.broadcasts.on_silent_receiver(short_id, outcome == IntroductionOutcome::Exited);
        }
        self.wake_introductions(ctx, now);
    }

    /// Notes the return of `ready`, of one group or of the cluster. Losses are reported from now
    /// on.
    fn mark_ready(
        &mut self,
        membership: &mut Membership,
        work: &mut dyn SharedWork,
        now: Time,
        group: Option<GroupId>,
    ) {
        let members_with = |wanted: &[IntroductionOutcome]| {
            let outcomes = self.introductions.outcomes.iter();
            outcomes
                .filter(|(_, outcome)| wanted.contains(outcome))
                .map(|(member, _)| *member)
                .collect()
        };
        let mut ready =
            Ready { at: now, informed: members_with(&[IntroductionOutcome::Confirmed]) };
        let Some(group) = group else { return self.broadcasts.on_ready(ready) };
        let reached = members_with(&[IntroductionOutcome::Confirmed, IntroductionOutcome::Exited]);
        // Members fetch the groups that a datagram cannot carry, and their ACKs do not wait for that.
        if !membership.ctx.has_complete_tag()
            || membership.update_about(SELF).is_none_or(|me| me.tags.is_none())
        {
            ready.informed.clear();
        }
        self.with_group(&mut membership.ctx, work, now, group, |group, io| {
            losses::on_ready(group, io, ready, &reached);
        });
    }
}
