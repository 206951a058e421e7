//! The roles of this node in the election, and the timer that they share.

use super::campaign::Campaign;
use super::conflict::Conflicts;
use super::ignored::IgnoredMessages;
use super::io::{ElectionConditions, ElectionIo};
use super::list_store::ListStore;
use super::list_updates::ListUpdates;
use super::peers::Peers;
use super::recovery::TermRecovery;
use super::rules::Timing;
use super::vote_state::VoteState;
use super::voter::Voter;
use super::voter_list::VoterList;
use crate::api::config::Settings;
use crate::context::Context;
use crate::time::Time;
use crate::timers::CoordinationTimer;

/// All roles of this node. It handles the inputs of the engine (`inputs.rs`) and of other nodes (`messages.rs`).
pub(crate) struct Participant {
    pub(super) campaign: Campaign,
    /// `None` if this node is not a voter of the list.
    pub(super) voter: Option<Voter>,
    pub(super) list_store: ListStore,
    pub(super) list_updates: ListUpdates,
    pub(super) peers: Peers,
    pub(super) conflicts: Conflicts,
    /// Whether its state was [`VoteState::DiskError`] at the last timer.
    pub(super) had_disk_error: bool,
    pub(crate) ignored: IgnoredMessages,
}

impl Participant {
    pub(super) fn new(now: Time, settings: &Settings, voters: &VoterList, name: &str) -> Self {
        Self {
            campaign: Campaign::new(now, voters.timing.lease),
            voter: voters.index_of(name).map(|index| Voter::new(now, index, &voters.timing)),
            list_store: ListStore::new(),
            list_updates: ListUpdates::new(now),
            peers: Peers::new(settings, voters),
            conflicts: Conflicts::default(),
            had_disk_error: false,
            ignored: IgnoredMessages::default(),
        }
    }

    /// Arms the timer for the next thing to do.
    pub(super) fn arm_timer(&self, ctx: &mut Context, now: Time, timing: &Timing) {
        let voter = self.voter.as_ref().map_or(Time::NEVER, |voter| voter.next(now));
        let campaign = self.campaign.next(now, timing);
        let list = self.list_store.next().min(self.list_updates.next).min(self.peers.next).max(now);
        // The timer also runs without a deadline, because it is what notices that an announcement has
        // expired.
        let at = voter.min(campaign).min(list).min(now + timing.lease / 3);
        ctx.timers.arm(at, CoordinationTimer::Election);
    }

    /// Call this first in each input that can make the voter respond. Any input can be the first after a pause.
    pub(super) fn detect_voter_pause(&mut self, io: &mut ElectionIo<'_>) {
        if let Some(voter) = &mut self.voter {
            voter.detect_pause(io.ctx, io.now);
        }
    }

    /// Returns the state of this node as a voter. If several apply, the first one below is reported.
    ///
    /// The result has a meaning only if this node is in its own list. It then lacks a `Voter` only because
    /// it has no disk for a changed list.
    pub(super) fn own_state(&self, now: Time, local: ElectionConditions) -> VoteState {
        let Some(voter) = &self.voter else { return VoteState::NoStateDir };
        let files = [voter.writes, self.list_store.writes, local.claim_writes];
        match voter.recovery.as_ref().map(TermRecovery::state) {
            _ if local.is_leaving => VoteState::Leaving,
            _ if self.conflicts.description().is_some() => VoteState::ListConflict,
            _ if local.name_taken => VoteState::NameInDoubt,
            _ if voter.acceptor.is_silent(now) => VoteState::Silent,
            _ if files.iter().any(|writes| writes.is_failing(now, voter.timing.lease)) => {
                VoteState::DiskError
            }
            Some(state) => state,
            None if !local.has_claims => VoteState::CopyingClaims,
            None => VoteState::Ready,
        }
    }
}
