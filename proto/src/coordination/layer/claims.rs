//! The calls of the engine that concern claims.

use std::time::Duration;

use super::Coordination;
use crate::api::error::{Error, Result};
use crate::context::Context;
use crate::coordination::claims::Claims;
use crate::coordination::tasks::TaskIo;
use crate::ids::Ticket;
use crate::membership::Membership;
use crate::membership::members::MemberId;
use crate::time::Time;
use crate::timers::MembershipTimer;
use crate::wire::registers::RegisterMessage;

/// Interval at which a voter that has left checks whether other members still need it.
const HOLDERS_INTERVAL: Duration = Duration::from_millis(100);

const STAY_MESSAGE: &str = "most voters have left: this voter stays until the other members have ended \
    their runs and locks, within work_timeout_millis";

impl Coordination {
    /// Calls the claims with the present voter list. They also decide the registers of tasks and locks, so any call
    /// can produce responses for those.
    pub(crate) fn with_claims<R>(
        &mut self,
        ctx: &mut Context,
        now: Time,
        call: impl FnOnce(&mut Claims, &mut Context) -> R,
    ) -> R {
        self.follow_voters(ctx);
        let result = call(&mut self.claims, ctx);
        self.tasks.take_responses(&mut TaskIo { ctx, now, registers: &mut *self.claims });
        result
    }

    /// Applies a change of the voters to the claims, and passes the results of registers to their calls.
    pub(super) fn advance_claims(&mut self, ctx: &mut Context, now: Time) {
        self.with_claims(ctx, now, |_, _| ());
    }

    /// Passes the version and the state of the voter list to the claims.
    pub(super) fn follow_voters(&mut self, ctx: &mut Context) {
        let is_stored = self.election.as_ref().is_none_or(|election| election.is_list_stored());
        self.claims.follow_list(ctx, self.list_version(), is_stored);
    }

    fn list_version(&self) -> u32 {
        self.election.as_ref().map_or(0, |election| election.voters().version)
    }

    /// Claims a name for the time `remember`.
    pub(crate) fn claim(
        &mut self,
        membership: &mut Membership,
        now: Time,
        name: &str,
        (remember, timeout): (Duration, Duration),
        ticket: u64,
    ) -> Result<()> {
        if self.claims.is_leaving() {
            let text = "this node has left the cluster: start a new one to claim a name";
            return Err(Error::closed_because(text));
        }
        self.check_decider(&membership.ctx, "a claim")?;
        let Some(arbiter) = &mut self.arbiter else {
            return self.with_claims(&mut membership.ctx, now, |claims, ctx| {
                claims.call(ctx, now, name, Ticket(ticket), remember, timeout)
            });
        };
        arbiter.claims.call(&mut membership.ctx, now, name, Ticket(ticket), remember, timeout)?;
        self.update_arbiter(membership, now);
        Ok(())
    }

    /// Returns false while this node is a voter that has not copied and stored the claims for its
    /// present list.
    pub(crate) fn claims_copied(&self) -> bool {
        self.claims.has_copied(self.list_version())
    }

    /// Responds to a request for rows of claims.
    pub(crate) fn serve_claims(
        &mut self,
        membership: &mut Membership,
        now: Time,
        request: &[u8],
    ) -> Option<Vec<u8>> {
        // Two processes with the name of one voter must not both act as its keeper.
        if membership.name_taken {
            return None;
        }
        self.with_claims(&mut membership.ctx, now, |claims, ctx| claims.serve(ctx, now, request))
    }

    /// Handles a message about a register. `sender` is `None` if its votes do not count.
    pub(super) fn on_register_message(
        &mut self,
        ctx: &mut Context,
        now: Time,
        sender: Option<MemberId>,
        piece: &[u8],
    ) {
        let Ok(message) = RegisterMessage::decode(piece) else {
            ctx.stats.dropped_malformed += 1;
            return;
        };
        if let Some(sender) = sender {
            // The two messages about the queue of a lock have the form of votes.
            // Their field `sent` has the waiter.
            if message == RegisterMessage::turn(message.key, message.sent) {
                return self.with_tasks(ctx, now, |tasks, io| {
                    tasks.on_turn(io, message.key, message.sent);
                });
            }
            if let Some(rank) = message.entry_rank() {
                return self.with_tasks(ctx, now, |tasks, io| {
                    tasks.on_entry(io, message.key, message.sent, rank);
                });
            }
            self.with_claims(ctx, now, |claims, ctx| {
                claims.on_register_message(ctx, now, sender, message);
            });
        }
    }

    /// Returns whether this node may delay its exit for the runs and locks of other members.
    /// It does so only within the time that a shutdown has for work.
    pub(crate) fn may_stay_for_holders(&self, now: Time) -> bool {
        self.holds.has_shutdown_time(now) && self.claims.can_stay_for_holders()
    }

    /// Returns whether a node that has left must not exit yet: it still writes to the store, or is a voter while the
    /// whole cluster shuts down. Such a voter still votes on registers, so that the other members can record the end
    /// of their work.
    ///
    /// While the voter stays, this sets `stays_for_holders` and arms the timer that asks again.
    /// Before it returns false, it sends the open reports of claims a last time.
    pub(crate) fn delays_exit(&mut self, ctx: &mut Context, now: Time) -> bool {
        if self.arbiter.as_ref().is_some_and(|arbiter| arbiter.has_unfinished_writes()) {
            return true;
        }
        // A holder is no longer active once its end is in the table, but the response still waits
        // for the disk. A voter that has stayed for that holder must send it first. Pending votes
        // alone begin no stay, because they can be for any claim or register.
        let owes_votes = self.stays_for_holders && self.claims.pending_votes() > 0;
        let stays = self.may_stay_for_holders(now)
            && self.claims.have_voters_left(ctx)
            && now < self.stay_deadline
            && (owes_votes || self.claims.has_active_holder(ctx, now));
        if stays && !self.stays_for_holders {
            ctx.info(STAY_MESSAGE);
        }
        if stays {
            ctx.timers.arm(now + HOLDERS_INTERVAL, MembershipTimer::Leave);
        } else {
            self.claims.before_exit(ctx, now);
        }
        self.stays_for_holders = stays;
        stays
    }
}
