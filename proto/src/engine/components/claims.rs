//! The calls of the engine that concern claims.

use std::net::SocketAddr;
use std::time::Duration;

use crate::api::error::{Error, ErrorCode, Result};
use crate::context::Context;
use crate::coordination::claims::{ClaimWrite, Claims, StoredClaims};
use crate::coordination::tasks::Io;
use crate::engine::Engine;
use crate::ids::Ticket;
use crate::membership::members::MemberId;
use crate::time::Time;
use crate::wire::ClaimMessage;
use crate::wire::registers::{RegisterMessage, RegisterRow};

impl Engine {
    /// Calls the component with the present list of lighthouses.
    pub(in crate::engine) fn with_claims<R>(
        &mut self,
        now: Time,
        call: impl FnOnce(&mut Claims, &mut Context) -> R,
    ) -> R {
        self.follow_voters();
        let result = call(&mut self.claims, &mut self.ctx);
        self.tasks.take_responses(&mut Io {
            ctx: &mut self.ctx,
            now,
            registers: &mut *self.claims,
        });
        result
    }

    pub(super) fn follow_voters(&mut self) {
        let is_stored = self.election.as_ref().is_none_or(|election| election.is_list_stored());
        self.claims.follow_list(&self.ctx, self.list_version(), is_stored);
    }

    fn list_version(&self) -> u32 {
        self.election.as_ref().map_or(0, |election| election.voters().version)
    }

    /// Claims a name for the time `remember`. [`poll_claim`](Self::poll_claim) returns the result,
    /// after `timeout` at the latest.
    ///
    /// # Errors
    /// `invalid_config` for the name or for `remember`; `busy` if too many calls are undecided;
    /// `closed` if this node has left.
    pub fn claim(
        &mut self,
        now: Time,
        name: &str,
        (remember, timeout): (Duration, Duration),
        ticket: u64,
    ) -> Result<()> {
        if self.claims.is_leaving() {
            let text = "this node has left the cluster: start a new one to claim a name";
            return Err(Error::new(ErrorCode::Closed, text));
        }
        let Some(arbiter) = &mut self.arbiter else {
            return self.with_claims(now, |claims, ctx| {
                claims.call(ctx, now, name, Ticket(ticket), remember, timeout)
            });
        };
        arbiter
            .claims
            .call(&mut self.ctx, now, name, Ticket(ticket), remember, timeout)
            .map(|()| self.update_arbiter(now))
    }

    pub(in crate::engine) fn time_out_claim(&mut self, now: Time, index: u8, caller: u64) {
        if let Some(arbiter) = &mut self.arbiter {
            arbiter.time_out_claim(&mut self.ctx, index, caller);
            self.update_arbiter(now);
        }
    }

    /// Returns the ticket and the result of the next call of [`claim`](Self::claim) that has ended.
    pub fn poll_claim(&mut self) -> Option<(u64, Result<bool>)> {
        let (ticket, result) =
            self.claims.poll_result().or_else(|| self.arbiter.as_mut()?.claims.poll_result())?;
        Some((ticket.0, result))
    }

    /// Returns whether this node is a voter that has copied the claims that it needs to vote.
    #[must_use]
    pub fn votes_on_claims(&self) -> bool {
        self.claims.votes()
    }

    /// Returns false while this node is a voter that has not copied and stored the claims for its
    /// present list.
    #[must_use]
    pub(crate) fn claims_copied(&self) -> bool {
        self.claims.has_copied(self.list_version())
    }

    /// Takes the claims that the disk holds. Call this once, before any other input, if there is a
    /// disk. The node then votes only for what [`poll_claim_write`](Self::poll_claim_write) has
    /// stored.
    pub fn restore_claims(&mut self, now: Time, stored: &StoredClaims) {
        self.claims.table_mut().restore(now, stored);
    }

    /// Takes the registers that the disk holds, right before [`restore_claims`](Self::restore_claims). A later
    /// row replaces an earlier one with the same key.
    pub(crate) fn restore_registers(&mut self, now: Time, rows: &[RegisterRow]) {
        self.claims.table_mut().restore_registers(now, rows);
    }

    /// Returns the registers that belong to the last result of [`poll_claim_write`](Self::poll_claim_write).
    pub(crate) fn take_register_write(&mut self) -> Vec<RegisterRow> {
        self.claims.table_mut().take_register_write()
    }

    /// Returns whether [`poll_claim_write`](Self::poll_claim_write) has an output.
    #[must_use]
    pub fn has_claim_write(&self) -> bool {
        self.claims.table().has_write()
    }

    /// Returns the changes of the claims since the last write. Write and sync them, and report the
    /// result to [`handle_claims_written`](Self::handle_claims_written). Until then, this returns
    /// `None`.
    pub fn poll_claim_write(&mut self, now: Time) -> Option<ClaimWrite> {
        self.claims.table_mut().begin_write(now)
    }

    /// Handles the result of a write. After a failure, the next write replaces the whole file.
    pub fn handle_claims_written(&mut self, now: Time, written: bool) {
        self.with_claims(now, |claims, ctx| claims.end_write(ctx, now, written));
    }

    pub(in crate::engine) fn claim_report_timer(&mut self, now: Time, caller: u64) {
        self.with_claims(now, |claims, ctx| claims.report_timer(ctx, now, caller));
    }

    /// Returns whether a leave should still wait for the handover of the claims, and starts that.
    pub(in crate::engine) fn hands_over_claims(&mut self, now: Time) -> bool {
        self.with_claims(now, |claims, ctx| claims.hand_over(ctx, now))
    }

    /// Responds to a request for rows of claims, or takes the rows of a member that leaves.
    pub(in crate::engine) fn serve_claims(&mut self, now: Time, request: &[u8]) -> Option<Vec<u8>> {
        if self.name_taken {
            return None;
        }
        self.with_claims(now, |claims, ctx| claims.serve(ctx, now, request))
    }

    /// Handles the end of a TCP exchange. Returns false if it is not about claims.
    pub(in crate::engine) fn on_claim_stream(
        &mut self,
        now: Time,
        token: u64,
        response: Option<&[u8]>,
    ) -> bool {
        self.with_claims(now, |claims, ctx| claims.on_stream(ctx, now, token, response))
    }

    /// Handles a message about claims. `sender` is `None` if the sender is not a member.
    pub(in crate::engine) fn on_claim_message(
        &mut self,
        now: Time,
        from: SocketAddr,
        sender: Option<MemberId>,
        message: ClaimMessage,
        piece: &[u8],
    ) {
        if let Some(sender) = sender.filter(|id| self.accepts_votes_of(*id, from)) {
            self.with_claims(now, |claims, ctx| {
                claims.on_message(ctx, now, sender, message, piece);
            });
        }
    }

    /// Does the same for a message about a register.
    pub(in crate::engine) fn on_register_message(
        &mut self,
        now: Time,
        from: SocketAddr,
        sender: Option<MemberId>,
        piece: &[u8],
    ) {
        let Ok(message) = RegisterMessage::decode(piece) else {
            self.ctx.stats.dropped_malformed += 1;
            return;
        };
        if let Some(sender) = sender.filter(|id| self.accepts_votes_of(*id, from)) {
            if message == RegisterMessage::turn(message.key, message.sent) {
                return self.with_tasks(now, |tasks, io| tasks.on_turn(io, message.sent));
            }
            self.with_claims(now, |it, ctx| it.on_register_message(ctx, now, sender, message));
        }
    }

    /// Two processes with the name of one voter must not both vote.
    fn accepts_votes_of(&self, sender: MemberId, from: SocketAddr) -> bool {
        self.speaks_at(sender, from) && !self.name_taken
    }
}
