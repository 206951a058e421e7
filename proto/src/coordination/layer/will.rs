//! Last wills: the calls of the driver for its local sockets, and the messages of custodians.

use std::net::SocketAddr;

use super::Coordination;
use crate::context::Context;
use crate::coordination::election::own_owner;
use crate::coordination::election::rules::Owner;
use crate::coordination::will::{Executions, OwnWill, Place, Will, WillAction, Wills};
use crate::membership::Membership;
use crate::time::Time;
use crate::wire::Message;

/// Number of leases for which a custodian sends a will. All permits have expired by then.
const LEASES_SENT: u32 = 3;

impl Coordination {
    /// Lets this node give and keep wills. Returns the name of its local socket, or `None` if it needs no
    /// wills.
    pub(crate) fn enable_wills(&mut self, ctx: &mut Context, place: &str) -> Option<String> {
        if !ctx.settings.last_will || (self.election.is_none() && self.arbiter.is_none()) {
            return None;
        }
        let place = Place(place.to_owned());
        let name = place.socket_of(ctx, ctx.me().identity.instance);
        let (own, executions) = (OwnWill::default(), Executions::default());
        self.wills = Some(Box::new(Wills { place, own, executions }));
        Some(name)
    }

    /// Returns the next output for the connection to this node's custodian.
    pub(crate) fn poll_will(
        &mut self,
        membership: &mut Membership,
        now: Time,
    ) -> Option<WillAction> {
        let revision = self.work.leader.revision();
        let own = &mut self.wills.as_mut()?.own;
        if let Some(action) = own.poll_action() {
            return Some(action);
        }
        let custodian = own.update(revision)?;
        let Membership { ctx, channel, .. } = membership;
        let note = self.work.leader.lasting_note(now, Some(ctx.short_id())).unwrap_or_default();
        let will = Will { owner: own_owner(ctx), short_id: ctx.short_id(), note };
        let Wills { place, own, .. } = self.wills.as_deref_mut()?;
        match place.write(ctx, channel.as_deref_mut(), &will, custodian) {
            Some(frame) => Some(WillAction::Write(frame)),
            None => {
                // The custodian must not keep a will whose note is out of date.
                own.revoke();
                own.poll_action()
            }
        }
    }

    /// Executes the will of a process that has ended.
    pub(crate) fn execute_will(&mut self, membership: &mut Membership, now: Time, will: Will) {
        let ctx = &mut membership.ctx;
        let (own, name) = (ctx.name(), ctx.members.name_of(will.short_id));
        ctx.info(format!("{own}: the process of {name} has ended: sends its last will"));
        ctx.stats.wills_executed += 1;
        self.apply_will(membership, now, &will);
        if let Some(wills) = &mut self.wills {
            wills.executions.add(now, will, membership.ctx.lease() * LEASES_SENT);
        }
        self.send_wills(&mut membership.ctx, now);
    }

    /// Makes sure that this node has a will, because it leads or asks for work.
    pub(super) fn require_will(&mut self, ctx: &mut Context, now: Time) {
        if let Some(wills) = &mut self.wills {
            wills.own.require(ctx, now);
        }
    }

    /// Sends the wills that this node executes to the members that need them.
    pub(super) fn send_wills(&mut self, ctx: &mut Context, now: Time) {
        let receivers = match (&self.election, &self.arbiter) {
            (Some(election), _) => election.receivers_of_wills(ctx),
            (None, Some(arbiter)) => arbiter.receivers_of_wills(ctx),
            (None, None) => return,
        };
        if let Some(wills) = &mut self.wills {
            wills.executions.send(ctx, now, &receivers);
        }
    }

    /// Handles ENDED or its acknowledgement, if it is from a member.
    pub(super) fn on_will_message(
        &mut self,
        membership: &mut Membership,
        now: Time,
        from: SocketAddr,
        is_from_member: bool,
        message: &Message,
        payload: &[u8],
    ) {
        if !is_from_member {
            membership.ctx.stats.wills_refused += 1;
        } else if let Some(will) = Will::read(message, payload) {
            let answer =
                Message::EndedAck { from: membership.ctx.short_id(), short_id: will.short_id };
            membership.ctx.send(from, &answer);
            self.apply_will(membership, now, &will);
        } else if let Message::EndedAck { from, short_id } = *message
            && let Some(wills) = &mut self.wills
        {
            wills.executions.on_acknowledged(short_id, from);
        }
    }

    /// Handles a process whose exit the store of this machine proves. If it has led, its handover note is in the record.
    pub(crate) fn on_exit(
        &mut self,
        membership: &mut Membership,
        now: Time,
        instance: u64,
        short_id: u32,
    ) {
        // The store shows an exit at each read.
        if !membership.ctx.exited.contains(&short_id) {
            let owner = Owner { instance, ..Owner::default() };
            self.apply_will(membership, now, &Will { owner, short_id, note: Vec::new() });
        }
    }

    /// Frees the lead, the keys and the jobs of a process that has exited.
    fn apply_will(&mut self, membership: &mut Membership, now: Time, will: &Will) {
        // Short ids can collide, and permits name their holder by the short id alone.
        let member = membership.ctx.members.with_short_id(will.short_id);
        let is_other = member.is_some_and(|member| member.identity.instance != will.owner.instance);
        // A will of this process is rejected too, because the process is still running.
        if is_other || will.owner == own_owner(&membership.ctx) {
            membership.ctx.stats.wills_refused += 1;
            return;
        }
        self.with_election(membership, now, |node, io| node.on_will(io, will));
        if let Some(arbiter) = &mut self.arbiter {
            arbiter.on_will(now, will);
            self.update_arbiter(membership, now);
        }
        self.on_process_ended(&mut membership.ctx, now, will.short_id);
    }
}
