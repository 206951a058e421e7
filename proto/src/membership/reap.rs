//! Removing members that are gone from the table: those that have LEFT, and DEAD ones if the
//! settings say so. The sessions of exited processes are freed too.

use std::net::SocketAddr;
use std::time::Duration;

use super::Membership;
use super::layers::{Layers, MembershipEvent};
use super::members::{Member, MemberId, SELF};
use crate::limits;
use crate::time::Time;
use crate::timers::MembershipTimer;
use crate::wire::Status;

impl Membership {
    /// Removes a member and leaves a tombstone for its instance.
    pub(super) fn remove_with_tombstone(
        &mut self,
        layers: &mut impl Layers,
        now: Time,
        id: MemberId,
    ) {
        if let Some(member) = self.take_out(layers, now, id) {
            self.ctx.members.add_tombstone(&member.identity, now);
        }
    }

    /// Removes a member and everything that refers to it.
    pub(super) fn take_out(
        &mut self,
        layers: &mut impl Layers,
        now: Time,
        id: MemberId,
    ) -> Option<Member> {
        // A LEFT member's departure was recorded when its record arrived.
        if let Some(member) = self.ctx.members.get(id).filter(|it| it.status != Status::Left) {
            self.absence.note_removal(member, now);
            self.ctx.last_departure = now;
        }

        self.ctx.updates.end(id);
        self.datacenters.across.end(id);
        self.forget_probes(id);
        self.descriptions.remove(id);
        self.ctx.roles.remove(id);
        layers.on_event(self, now, MembershipEvent::Removing(id));
        let member = self.ctx.members.remove(id)?;
        self.free_session(now, member.address());
        Some(member)
    }

    /// Makes [`reap_tick`](Self::reap_tick) free the session of a DEAD member, if its process has exited.
    pub(super) fn plan_session_removal(&mut self, now: Time, id: MemberId) {
        if self.channel.is_some() && self.ctx.members.get(id).is_some_and(Member::has_exited) {
            self.ctx.timers.arm_once(now + limits::LEFT_LISTED, MembershipTimer::Reap);
        }
    }

    /// Frees the session at an address, unless a member may still run there. Returns false if it is too early.
    fn free_session(&mut self, now: Time, address: SocketAddr) -> bool {
        let (Some(channel), members) = (&mut self.channel, &self.ctx.members) else { return true };
        let may_run = |id| members.get(id).is_some_and(|member| !member.has_exited());
        members.at_address(&address).any(may_run) || channel.free_session(now, address)
    }

    /// Removes DEAD members that were forgotten, or have been dead for the configured time.
    /// Otherwise they would fill the table if every process has a new name, as containers do.
    ///
    /// They get no tombstone, because the two sides of a long partition must find each other again.
    pub(super) fn reap_dead(&mut self, layers: &mut impl Layers, now: Time) {
        if self.forgotten.len() > 0 {
            let dead: Vec<_> = self.ctx.members.dead().map(|(id, _)| id).collect();
            for id in dead {
                self.remove_if_forgotten(layers, now, id);
            }
        }
        let after = Duration::from_secs(self.ctx.settings.forget_dead_after_seconds.into());
        if after.is_zero() {
            return;
        }
        let gone = self.ctx.members.dead().filter(|(_, member)| now.since(member.since) >= after);
        let gone: Vec<_> = gone.map(|(id, _)| id).collect();
        for id in gone {
            self.take_out(layers, now, id);
        }
    }

    /// Removes expired LEFT members and tombstones, and frees the sessions of exited processes. One
    /// timer serves all of them, and is set for the earliest.
    pub(super) fn reap_tick(&mut self, layers: &mut impl Layers, now: Time) {
        let left = self
            .ctx
            .members
            .iter()
            .filter(|(id, member)| *id != SELF && member.status == Status::Left);
        let left = left.map(|(id, member)| (id, member.since + limits::LEFT_LISTED));
        let (gone, listed): (Vec<_>, Vec<_>) = left.partition(|(_, until)| *until <= now);
        for (id, _) in gone {
            self.remove_with_tombstone(layers, now, id);
        }
        if let Some(first) = listed.into_iter().map(|(_, until)| until).min() {
            self.ctx.timers.arm_once(first, MembershipTimer::Reap);
        }
        self.ctx.members.forget_tombstones(now);
        let dead: Vec<_> =
            self.ctx.members.dead().map(|(id, member)| (id, member.address())).collect();
        for (id, address) in dead {
            if !self.free_session(now, address) {
                self.plan_session_removal(now, id);
            }
        }
    }
}
