//! When a voter may vote: after a loss of its memory or a change of the list, it first copies the
//! claims of enough other voters.
//!
//! It copies from each healthy voter that responds, and from at least these:
//!
//! | voter | sources |
//! | --- | --- |
//! | It has no disk, or its file is damaged | Enough voters with intact claims that every majority includes one: both others of three, three of five. Or a majority, itself included, that has no memory at the same moment, as at the first start. |
//! | Its disk is empty, and it has the defaults of version 0.3 or has seen a conflicting list | Enough voters with intact claims, as above, or all voters. An absent one may be the only voter of an earlier list. |
//! | Its disk is empty otherwise, or the list has changed | A majority of the present list, itself included. |
//!
//! Voters with another list are copied too, but do not count toward these numbers. While a changed
//! configuration is rolled out to voters without disks, they are the only ones with the claims.

use std::sync::Arc;
use std::time::Duration;

use super::copying::{ABANDON, CompleteCopy, Pulls};
use super::io::{ClaimIo, VOTE_VALID};
use super::kept_rows::KeptRows;
use super::table::Memory;
use crate::api::level::LogLevel;
use crate::membership::members::{Member, SELF};
use crate::support::sorted::SortedMap;
use crate::time::Time;
use crate::timers::CoordinationTimer;

/// Time for which a voter waits for the next page of a healthy voter that it does not need.
const PATIENCE: Duration = Duration::from_secs(2);

const INCOMPLETE_COPY: &str = "this voter has no stored claims, and votes although some voters have \
    not responded: a claim, task or lock that only they store can be granted again. With \
    defaults = \"0.3\", it waits for them";

#[derive(Default)]
pub(super) struct CatchUp {
    /// Whether claims may exist. Otherwise this voter does not start to copy.
    is_needed: bool,
    /// Whether this voter has an empty disk, and does not take that for the first start of the cluster.
    expects_earlier_claims: bool,
    /// The voters whose rows were copied.
    copied: SortedMap<Arc<str>, CompleteCopy>,
    /// Short ids of the voters that formed a blank majority with this one.
    founders: Vec<u32>,
}

impl CatchUp {
    pub(super) fn new(is_needed: bool) -> Self {
        Self { is_needed, ..Self::default() }
    }

    pub(super) fn founded_with(&self, short_id: u32) -> bool {
        self.founders.contains(&short_id)
    }

    /// Drops the copy of a source if it has changed its list since.
    pub(super) fn note_voters(&mut self, source: u32, voters: u64) {
        self.copied.retain(|_, copy| copy.short_id != source || copy.voters == voters);
    }

    pub(super) fn forget(&mut self, source: u32) {
        self.copied.retain(|_, copy| copy.short_id != source);
    }

    /// Returns the copy from the present process of a voter.
    fn copy_of(&self, voter: &Member) -> Option<&CompleteCopy> {
        self.copied.get(&voter.identity.name).filter(|copy| copy.short_id == voter.short_id)
    }

    pub(super) const fn is_needed(&self) -> bool {
        self.is_needed
    }

    /// Makes this voter copy the rows of the others if it must, because claims exist.
    pub(super) fn require(&mut self, io: &mut ClaimIo<'_>, kept: &mut KeptRows, pulls: &mut Pulls) {
        if !std::mem::replace(&mut self.is_needed, true) {
            self.advance(io, kept, pulls);
        }
    }

    /// Checks whether this voter may vote, and otherwise starts the copies that it needs.
    pub(super) fn advance(&mut self, io: &mut ClaimIo<'_>, kept: &mut KeptRows, pulls: &mut Pulls) {
        let is_wary = io.ctx.policy.await_absent_voters || io.voters.conflict.is_some();
        if is_wary && kept.table.memory() == Memory::New && !self.expects_earlier_claims {
            self.expects_earlier_claims = true;
            self.is_needed = true; // by the time of the first claim, a voter may be down
        }
        // A voter offers nothing to those that its list lacks, and forgets its claims when it restarts with this list.
        self.is_needed |= io.voters.is_unlisted_by_voter && kept.is_blank();
        if !self.is_needed || !kept.must_copy(io.voters) {
            return;
        }
        if io.now < kept.may_copy_at(io.voters) {
            return io
                .ctx
                .timers
                .arm_by(kept.may_copy_at(io.voters), CoordinationTimer::ClaimCopies);
        }
        if self.check_copied(io, kept, pulls) {
            return;
        }
        let uncopied = self.uncopied_voters(io);
        let ignores = |voter: &&Member| pulls.is_ignored_by(io.now, voter);
        if kept.table.is_empty() && !uncopied.is_empty() && uncopied.iter().all(ignores) {
            self.is_needed = false; // their version has no claims
            return;
        }
        let digest = io.voters.digest;
        let was_blank = |voter| self.copy_of(voter).is_some_and(|copy| copy.voters == digest);
        let sources: Vec<_> =
            uncopied.iter().map(|voter| (voter.short_id, was_blank(voter))).collect();
        for (source, only_state) in sources {
            pulls.start_pull(io, source, digest, 0, only_state);
        }
        io.schedule_copies();
    }

    /// Returns the other voters in the member table that lack a current copy.
    fn uncopied_voters<'a>(&self, io: &'a ClaimIo<'_>) -> Vec<&'a Member> {
        let others = io
            .voters
            .members(io.ctx)
            .filter(|id| *id != SELF)
            .filter_map(|id| io.ctx.members.get(id));
        let is_copied = |voter| self.copy_of(voter).is_some_and(|copy| self.is_current(io, copy));
        others.filter(|voter| !is_copied(voter)).collect()
    }

    fn is_current(&self, io: &ClaimIo<'_>, copy: &CompleteCopy) -> bool {
        if copy.voters == io.voters.digest {
            return !copy.blank || io.now.since(copy.asked) < VOTE_VALID;
        }
        // The other list can decide until its voters restart, and their votes count for a while longer.
        let voters = io.voters.records(io.ctx);
        let last_start = voters.map(|voter| voter.healthy_since).max().unwrap_or(Time::ZERO);
        copy.began >= last_start + VOTE_VALID && io.now.since(copy.asked) < ABANDON
    }

    pub(super) fn on_copied(
        &mut self,
        io: &mut ClaimIo<'_>,
        kept: &mut KeptRows,
        pulls: &Pulls,
        copy: CompleteCopy,
    ) {
        let member = io.ctx.members.with_short_id(copy.short_id);
        let name = member.map(|member| Arc::clone(&member.identity.name));
        let Some(name) =
            name.filter(|name| kept.must_copy(io.voters) && io.voters.names.contains(name))
        else {
            return;
        };
        self.copied.insert(name, copy);
        self.check_copied(io, kept, pulls);
    }

    /// Lets this voter vote if it has copied from enough others. Returns whether it has.
    fn check_copied(&mut self, io: &mut ClaimIo<'_>, kept: &mut KeptRows, pulls: &Pulls) -> bool {
        let is_expected = |voter: &&Member| {
            voter.is_healthy() && !pulls.is_stalled(io.now, voter.short_id, PATIENCE)
        };
        if self.uncopied_voters(io).iter().any(is_expected) {
            return false;
        }
        let voters = io.voters.names.len();
        let majority = io.voters.majority();
        let counts =
            |copy: &&CompleteCopy| copy.voters == io.voters.digest && self.is_current(io, copy);
        let copied: Vec<&CompleteCopy> = self.copied.values().filter(counts).collect();
        let blank: Vec<u32> =
            copied.iter().filter(|copy| copy.blank).map(|copy| copy.short_id).collect();
        // A blank majority is a first start, a new list, or has lost more than any rule can bring back.
        let founds = kept.is_blank() && blank.len() + 1 >= majority;
        // Every majority that this voter was part of has one of these.
        let has_all_claims = copied.len() - blank.len() > voters - majority
            || copied.len() + 1 == voters
            || copied.iter().any(|copy| copy.founder);
        let is_enough = match kept.table.memory() {
            Memory::Lost => has_all_claims || founds,
            Memory::New if self.expects_earlier_claims => has_all_claims,
            // Every majority of the previous list has one of these, or this voter.
            Memory::New | Memory::Complete(_) => copied.len() + 1 >= majority,
        };
        if is_enough {
            if kept.table.memory() == Memory::New && !has_all_claims {
                io.ctx.warn(INCOMPLETE_COPY);
            }
            self.founders = if founds { blank } else { Vec::new() };
            kept.table.set_memory(Memory::Complete(io.voters.digest));
            let text = format!("votes on claims, with {} rows in its table", kept.table.len());
            io.ctx.log(LogLevel::Debug, text);
        }
        is_enough
    }
}
