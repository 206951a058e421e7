//! Claims, and their file.

use std::sync::Arc;
use std::time::Duration;

use crate::api::error::Result;
use crate::coordination::claims::{ClaimWrite, StoredClaims};
use crate::engine::Engine;
use crate::time::Time;
use crate::wire::registers::RegisterRow;

impl Engine {
    /// Returns when a claim, task, lock or map has last failed because too few voters have a directory that lasts.
    #[must_use]
    pub const fn lacked_disks_at(&self) -> Option<Time> {
        self.coordination.claims.lacked_disks_at()
    }

    /// Claims a name for the time `remember`, which can be
    /// [`CLAIM_FOREVER`](crate::limits::CLAIM_FOREVER). [`Notice::Claimed`](crate::Notice::Claimed) has the result,
    /// after `timeout` at the latest.
    ///
    /// # Errors
    /// `invalid_config` for the name or for `remember`; `busy` if too many calls are undecided;
    /// `not_valid` without a store or voters; `closed` if this node has left.
    pub fn claim(
        &mut self,
        now: Time,
        name: &str,
        (remember, timeout): (Duration, Duration),
        ticket: u64,
    ) -> Result<()> {
        self.coordination.claim(&mut self.membership, now, name, (remember, timeout), ticket)
    }

    /// Sets why this voter does not have its disk yet: another process with its name still does. Until `None`, the
    /// node does not vote, lead or decide claims. Before that, restore the claims and the terms.
    pub fn set_disk_doubt(&mut self, now: Time, reason: Option<Arc<str>>) {
        self.with_layers(|membership, layers| membership.set_disk_doubt(layers, now, reason));
    }

    /// Returns whether this node is a voter that has copied the claims that it needs to vote.
    #[must_use]
    pub fn votes_on_claims(&self) -> bool {
        self.coordination.claims.votes()
    }

    /// Takes the claims that the disk holds. A voter votes on claims and registers only after this call, and
    /// only for what [`poll_claim_write`](Self::poll_claim_write) has stored. Call it at most once.
    pub fn restore_claims(&mut self, now: Time, stored: &StoredClaims) {
        self.coordination.claims.table_mut().restore(now, stored);
    }

    /// Takes the registers that the disk holds, right before [`restore_claims`](Self::restore_claims). A later
    /// row replaces an earlier one with the same key.
    pub fn restore_registers(&mut self, now: Time, rows: &[RegisterRow]) {
        self.coordination.claims.table_mut().restore_registers(now, rows);
    }

    /// Returns whether [`poll_claim_write`](Self::poll_claim_write) has an output.
    #[must_use]
    pub fn has_claim_write(&self) -> bool {
        self.coordination.claims.table().has_write()
    }

    /// Returns the changes of the claims and registers since the last write. Write and sync them, and report the
    /// result to [`handle_claims_written`](Self::handle_claims_written). Until then, this returns `None`.
    ///
    /// The writer pulls these when it is ready, so that all changes until then share one sync.
    pub fn poll_claim_write(&mut self, now: Time) -> Option<ClaimWrite> {
        self.coordination.claims.table_mut().begin_write(now)
    }

    /// Handles the result of a write. After a failure, the next write replaces the whole file.
    pub fn handle_claims_written(&mut self, now: Time, written: bool) {
        self.with_claims(now, |claims, ctx| claims.end_write(ctx, now, written));
    }
}
