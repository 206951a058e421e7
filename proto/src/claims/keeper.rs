//! A keeper's answers to callers.

use std::time::Duration;

use super::{ClaimWrite, Claims, StoredClaims};
use crate::context::Context;
use crate::limits;
use crate::members::MemberId;
use crate::time::Time;
use crate::wire::{Bid, ClaimAnswer, ClaimKey, ClaimMessage, ClaimRow, RowId};

/// Answers that wait for the disk: the revision of the table, the receiver's short id, the answer.
pub(super) type PendingVotes = Vec<(u64, u32, ClaimMessage)>;

impl Claims {
    /// Returns the answer to a caller, and the revision that must be on disk before it is sent.
    pub(super) fn vote(
        &mut self,
        ctx: &mut Context,
        now: Time,
        voters: u64,
        (key, bid): (ClaimKey, Bid),
        remember: Duration,
    ) -> (ClaimAnswer, u64) {
        if let Some(remaining) = self.table.taken(now, key) {
            return (ClaimAnswer::Taken(remaining), 0);
        }
        if voters != self.voters.digest || (self.voters.exist() && !self.voters.includes_self) {
            return (ClaimAnswer::OtherVoters, 0);
        }
        if self.must_copy() {
            self.catch_up(ctx, now);
        }
        if self.must_copy() {
            return (ClaimAnswer::Copying, 0);
        }
        self.table.vote(now, (key, bid), remember)
    }

    /// Records the outcome of an attempt, and removes the vote for it.
    pub(super) fn on_end(
        &mut self,
        ctx: &mut Context,
        now: Time,
        sender: MemberId,
        (key, bid): (ClaimKey, Bid),
        (taken, won): (Duration, bool),
    ) {
        // Each report of a loser is late by a round trip. If it prolonged the record, a claim that
        // is asked for all the time would never expire.
        if won || self.table.taken(now, key).is_none() {
            let id = RowId { key, caller: RowId::TAKEN };
            if !self.table.merge(now, &ClaimRow { id, attempt: 0, remaining: taken }) {
                return;
            }
        }
        self.table.release(key, bid);
        let message = ClaimMessage::Vote { bid, sent: 0, answer: ClaimAnswer::Ended };
        self.reply(ctx, sender, self.table.revision(), message);
    }

    /// Sends an answer as soon as `revision` of the table is on disk.
    pub(super) fn reply(
        &mut self,
        ctx: &mut Context,
        to: MemberId,
        revision: u64,
        message: ClaimMessage,
    ) {
        if self.table.is_written(revision) {
            self.send(ctx, to, message);
        } else if self.pending_votes.len() >= limits::CLAIM_ANSWERS {
            ctx.stats.dropped_rate_limited += 1;
        } else if let Some(member) = ctx.members.get(to) {
            self.pending_votes.push((revision, member.short_id, message));
        }
    }

    pub(crate) fn restore(&mut self, now: Time, stored: &StoredClaims) {
        self.table.restore(now, stored);
    }

    pub(crate) fn has_write(&self) -> bool {
        self.table.has_write()
    }

    pub(crate) fn begin_write(&mut self, now: Time) -> Option<ClaimWrite> {
        self.table.begin_write(now)
    }

    /// Handles the result of a write, and sends the answers that have waited for it.
    pub(crate) fn end_write(&mut self, ctx: &mut Context, written: bool) {
        self.table.end_write(written);
        for (revision, to, message) in std::mem::take(&mut self.pending_votes) {
            if let Some(to) = ctx.members.by_short_id(to) {
                self.reply(ctx, to, revision, message);
            }
        }
    }
}
