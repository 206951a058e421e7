//! Frees the register of a lock that was released long before its maximum hold time, or of a removed task.
//!
//! A release keeps the register for as long as the hold would have, or a voter that has missed it would bring the
//! hold back. Once *all* voters have accepted the release, its proposer sends it again with a shorter time.
//!
//! A voter that misses the second message stores the released lock until its original expiry.

use super::io::{ClaimIo, KeeperMessage};
use crate::coordination::register::{Ballot, Content, LINGER};
use crate::coordination::tasks::encoding::is_vacant;
use crate::coordination::tasks::entry::LockEntry;
use crate::limits;
use crate::membership::members::MemberId;
use crate::support::paged::{PagedMap, PagedSet};
use crate::time::Time;
use crate::wire::ClaimKey;
use crate::wire::registers::{Body, Proposal, RegisterMessage};

/// The round to which a vote belongs.
#[derive(Clone, Copy)]
pub(super) struct RoundId {
    pub(super) key: ClaimKey,
    pub(super) number: u32,
}

/// A proposal that not all voters have accepted yet.
pub(super) struct LockRelease {
    round: u32,
    pub(super) ballot: Ballot,
    /// The content with the shorter time.
    pub(super) content: Content,
    /// The digest of the voter list.
    voters: u64,
    /// Short ids of the voters that have accepted it.
    accepted_by: PagedSet<u32>,
    began: Time,
}

#[derive(Default)]
pub(super) struct Releases(PagedMap<ClaimKey, LockRelease>);

impl Releases {
    pub(super) fn sweep(&mut self, now: Time) {
        self.0.retain(|_, release| now.since(release.began) < LINGER);
    }

    /// Begins to count the votes for a proposal, if it keeps a lock much longer than its hold needs.
    pub(super) fn watch_release(
        &mut self,
        io: &ClaimIo<'_>,
        round: RoundId,
        ballot: Ballot,
        proposal: &Proposal,
    ) {
        let Proposal::Accept(content) = proposal else { return };
        let kept = content.held + LINGER;
        // The record of a task must be kept for its whole time, unless it was removed. A release
        // that is not watched only keeps its register for longer.
        if content.kept > kept + io.ctx.lease()
            && (LockEntry::is_kind_of(&content.value) || is_vacant(&content.value))
            && self.0.len() < limits::REGISTERS
        {
            let release = LockRelease {
                round: round.number,
                ballot,
                content: Content { kept, ..content.clone() },
                voters: io.voters.digest,
                accepted_by: PagedSet::new(),
                began: io.now,
            };
            self.0.insert(round.key, release);
        }
    }

    /// Handles the acceptance of a proposal, which may already have had its majority.
    /// Returns the release if all voters have it now, and were sent the shorter time.
    pub(super) fn count_release(
        &mut self,
        io: &mut ClaimIo<'_>,
        sender: MemberId,
        RoundId { key, number }: RoundId,
    ) -> Option<LockRelease> {
        let release = self.0.get_mut(&key)?;
        if release.round != number || release.voters != io.voters.digest {
            return None;
        }
        let short_id = |id| io.ctx.members.short_id_of(id);
        release.accepted_by.extend(short_id(sender));
        let has_accepted =
            |id: &MemberId| short_id(*id).is_some_and(|id| release.accepted_by.contains(&id));
        let keepers: Vec<_> = io.voters.members(io.ctx).filter(has_accepted).collect();
        if keepers.len() < io.voters.names.len() {
            return None;
        }
        let release = self.0.remove(&key)?;
        let LockRelease { ballot, voters, .. } = release;
        let proposal = Proposal::Accept(release.content.clone());
        let body = Body::Request { voters, ballot, proposal };
        let message = RegisterMessage { key, round: number, sent: io.now.0, body };
        for keeper in keepers {
            io.send(keeper, KeeperMessage::Register(message.clone()));
        }
        Some(release)
    }
}
