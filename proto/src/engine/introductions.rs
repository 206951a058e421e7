//! The last step of `ready`: the other members confirm that they know this node and its groups.
//!
//! An introduction is a PING with this node's record. Every version applies the record before it sends the ACK.
//! A member that does not respond fails no call. What it sends without knowing this node causes `lagged`.

use std::time::Duration;

use super::Engine;
use super::probe::{Probe, ProbeKind};
use crate::ids::{GroupId, Ticket};
use crate::limits;
use crate::membership::members::{MemberId, SELF};
use crate::messaging::groups::losses;
use crate::messaging::ready::Ready;
use crate::output::Notice;
use crate::support::sorted::SortedMap;
use crate::time::Time;
use crate::timers::Timer;
use crate::wire::{Evidence, Status};

/// Maximum time for which a call waits, and the interval of the retries after it.
const PATIENCE: Duration = Duration::from_secs(1);
/// Maximum number of introductions in flight. In a cluster with more members, only those of the group get one,
/// because a concurrent start would take n² of them.
const CONCURRENT: usize = 64;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Outcome {
    Confirmed,
    Exited,
    Silent,
}

struct Call {
    ticket: Ticket,
    group: Option<GroupId>,
    until: Time,
}

#[derive(Default)]
pub(super) struct Introductions {
    /// By short id, since this node last joined a group.
    outcomes: SortedMap<u32, Outcome>,
    calls: Vec<Call>,
}

impl Engine {
    /// Completes a call of `ready` that has found its members. [`Notice::Sent`] follows within `timeout`. From then
    /// on, each message of the group, or each broadcast without one, arrives or is reported as `lagged`.
    pub(crate) fn become_ready(
        &mut self,
        now: Time,
        group: Option<u64>,
        ticket: u64,
        timeout: Duration,
    ) {
        let may_wait = self.introductions.calls.len() < limits::SUBSCRIPTIONS;
        let until = if may_wait { now + timeout.min(PATIENCE) } else { now };
        self.introductions.calls.push(Call {
            ticket: Ticket(ticket),
            group: group.map(GroupId),
            until,
        });
        self.advance_introductions(now);
    }

    /// Discards the confirmations, because this node's record has another group.
    pub(super) fn renew_introductions(&mut self, now: Time) {
        self.introductions.outcomes.clear();
        self.drop_probes(|probe| probe.kind == ProbeKind::Introduction);
        self.wake_introductions(now);
    }

    /// Must be called when a member has changed, or this node has established its name.
    pub(super) fn wake_introductions(&mut self, now: Time) {
        if !self.introductions.calls.is_empty() {
            self.ctx.timers.arm(now, Timer::Introductions);
        }
    }

    pub(super) fn advance_introductions(&mut self, now: Time) {
        self.introductions
            .outcomes
            .retain(|member, _| self.ctx.members.by_short_id(*member).is_some());
        for call in std::mem::take(&mut self.introductions.calls) {
            let awaited = self.awaited_members(call.group);
            self.introduce_to(now, &awaited);
            if awaited.is_empty() || call.until <= now || self.leaving.is_some() {
                self.mark_ready(now, call.group);
                self.ctx
                    .notices
                    .push_back(Notice::Sent { ticket: call.ticket.0, acknowledged: true });
            } else {
                self.ctx.timers.arm_by(call.until, Timer::Introductions);
                self.introductions.calls.push(call);
            }
        }
        let unaware: Vec<_> = self.groups.iter().flat_map(losses::unaware_members).collect();
        if !unaware.is_empty() {
            self.introduce_to(now, &unaware);
            self.ctx.timers.arm_by(now + PATIENCE, Timer::Introductions);
        }
    }

    /// Members outside the group count too: one may have just joined it, or may still send while it leaves.
    fn awaited_members(&self, group: Option<GroupId>) -> Vec<MemberId> {
        let members = &self.ctx.members;
        let mut awaited: Vec<_> = match members.healthy() <= CONCURRENT {
            true => members.healthy_others().map(|(id, _)| id).collect(),
            false => group.into_iter().flat_map(|group| self.other_members(group)).collect(),
        };
        awaited.retain(|id| {
            members.get(*id).is_some_and(|member| {
                member.status == Status::Alive
                    && !self.introductions.outcomes.contains_key(&member.short_id)
            })
        });
        awaited
    }

    pub(super) fn introduce_to(&mut self, now: Time, members: &[MemberId]) {
        if self.hides_name(now) || self.leaving.is_some() {
            return;
        }
        let in_flight = self.being_probed(ProbeKind::Introduction);
        let others = members.iter().filter(|id| !in_flight.contains(id));
        for id in others.take(CONCURRENT.saturating_sub(in_flight.len())) {
            self.probe(now, *id, ProbeKind::Introduction);
        }
    }

    pub(super) fn end_introduction(&mut self, now: Time, probe: &Probe, is_confirmed: bool) {
        let Some(id) = self.ctx.members.by_short_id(probe.short_id) else { return };
        let outcome = match probe.evidence {
            _ if is_confirmed => Outcome::Confirmed,
            Evidence::Gone => Outcome::Exited,
            Evidence::Silent | Evidence::Hung => Outcome::Silent,
        };
        self.introductions.outcomes.insert(probe.short_id, outcome);
        if is_confirmed {
            self.with_groups(now, |groups, env| {
                groups.each(env, |group, io| losses::on_introduced(group, io, id));
            });
        } else {
            self.broadcasts.on_silent_receiver(probe.short_id, outcome == Outcome::Exited);
        }
        self.wake_introductions(now);
    }

    fn mark_ready(&mut self, now: Time, group: Option<GroupId>) {
        let members_with = |wanted: &[Outcome]| {
            let outcomes = self.introductions.outcomes.iter();
            outcomes
                .filter(|(_, outcome)| wanted.contains(outcome))
                .map(|(member, _)| *member)
                .collect()
        };
        let mut ready = Ready { at: now, informed: members_with(&[Outcome::Confirmed]) };
        let Some(group) = group else { return self.broadcasts.on_ready(ready) };
        let reached = members_with(&[Outcome::Confirmed, Outcome::Exited]);
        // Members fetch the groups that a datagram cannot carry, and their ACKs do not wait for that.
        if !self.ctx.has_complete_tag()
            || self.update_about(SELF).is_none_or(|me| me.tags.is_none())
        {
            ready.informed.clear();
        }
        self.with_group(now, group, |group, io| losses::on_ready(group, io, ready, &reached));
    }
}
