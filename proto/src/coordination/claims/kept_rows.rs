//! The claims and registers of this keeper: whether they are complete, and which copied rows it takes.

use std::collections::VecDeque;
use std::time::Duration;

use super::io::{ClaimIo, STREAM_ROWS, VOTE_VALID};
use super::keepers::Voters;
use super::table::{ClaimTable, Memory};
use crate::limits;
use crate::support::paged::PagedMap;
use crate::time::Time;
use crate::wire::registers::RegisterRow;
use crate::wire::{Bid, ClaimKey, ClaimRow, RowId};

/// Time after its start before which a blank voter copies nothing. By then, the votes of its
/// previous process count no longer, so each caller that won with one has its other votes stored.
/// It also sends no pages, so voters that report within [`VOTE_VALID`] that they are blank were so at
/// the same moment. The margin covers differences between clock rates.
const QUIET: Duration = VOTE_VALID.saturating_add(Duration::from_millis(20));

/// The attempts whose votes were returned most recently. Without them, a delayed request or a copy
/// from another keeper could restore a vote that its caller no longer knows of.
#[derive(Default)]
pub(super) struct ReturnedVotes {
    /// The highest returned attempt of each caller.
    attempts: PagedMap<RowId, u32>,
    /// The keys of `attempts`, the oldest first.
    order: VecDeque<RowId>,
}

impl ReturnedVotes {
    pub(super) fn insert(&mut self, key: ClaimKey, bid: Bid) {
        let id = RowId { key, caller: bid.caller };
        let attempt = self.attempts.get_or_insert_with(id, || {
            self.order.push_back(id);
            bid.attempt
        });
        *attempt = bid.attempt.max(*attempt);
        if self.order.len() > limits::CLAIM_CALLS
            && let Some(oldest) = self.order.pop_front()
        {
            self.attempts.remove(&oldest);
        }
    }

    pub(super) fn contains(&self, id: RowId, attempt: u32) -> bool {
        self.attempts.get(&id).is_some_and(|returned| attempt <= *returned)
    }
}

#[derive(Default)]
pub(super) struct KeptRows {
    pub(super) table: ClaimTable,
    pub(super) returned: ReturnedVotes,
}

impl KeptRows {
    /// Returns whether this node is a voter with a disk.
    pub(super) const fn is_keeper(&self, voters: &Voters) -> bool {
        voters.includes_self && self.table.has_disk()
    }

    /// Returns whether this node is a keeper that may not vote yet.
    pub(super) fn must_copy(&self, voters: &Voters) -> bool {
        self.is_keeper(voters) && self.table.memory() != Memory::Complete(voters.digest)
    }

    /// Returns whether this node is a keeper that may vote.
    pub(super) fn votes(&self, voters: &Voters) -> bool {
        self.is_keeper(voters) && !self.must_copy(voters)
    }

    /// Returns the earliest time at which this node may request or send pages. See [`QUIET`].
    pub(super) fn may_copy_at(&self, voters: &Voters) -> Time {
        if self.is_blank() { voters.started + QUIET } else { Time::ZERO }
    }

    /// Returns whether this node lacks a complete memory of its votes, under any list.
    pub(super) const fn is_blank(&self) -> bool {
        !matches!(self.table.memory(), Memory::Complete(_))
    }

    /// Adds rows from another keeper. Returns false if the table is full.
    pub(super) fn merge_copied(&mut self, io: &ClaimIo<'_>, rows: &[ClaimRow]) -> bool {
        // A voter that has all of its own votes needs no others. Copying them would turn the single
        // vote of a failed call into a majority.
        let needs_votes = !self.votes(io.voters);
        let is_wanted = |row: &&ClaimRow| {
            row.id.caller == RowId::TAKEN
                || (needs_votes && !self.returned.contains(row.id, row.attempt))
        };
        rows.iter().filter(is_wanted).all(|row| self.table.merge(io.now, row))
    }

    /// Adds registers from another keeper. Returns false if the table is full.
    pub(super) fn merge_registers(&mut self, now: Time, rows: &[RegisterRow]) -> bool {
        rows.iter().all(|row| {
            let fits = self.table.registers.fits(row.key, limits::REGISTER_ROWS);
            if fits {
                self.table.change_register(row.key, |register| register.merge(now, &row.state));
            }
            fits
        })
    }

    /// Returns up to [`STREAM_ROWS`] registers from `start` on.
    pub(super) fn register_page(&self, now: Time, start: ClaimKey) -> Vec<RegisterRow> {
        self.table.registers.rows_from(now, start).take(STREAM_ROWS).collect()
    }
}
