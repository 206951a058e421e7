//! The leader, the voter list and their files.

use std::sync::Arc;

use crate::api::error::Result;
use crate::coordination::election::{ElectionView, ListFile, StoredTerm, TermFile, VoterReport};
use crate::engine::Engine;
use crate::time::Time;
use crate::wire::voter_change::{VoterChange, VoterProgress};

impl Engine {
    /// Returns the name of the leader that this node knows, and its term.
    #[must_use]
    pub fn leader(&self) -> Option<(Arc<str>, u64)> {
        self.coordination.leader(&self.membership.ctx)
    }

    /// Returns the digest of everything that must be equal on all nodes for their votes to count
    /// together, or `None` if there is no election.
    #[must_use]
    pub fn election_configuration(&self) -> Option<u64> {
        self.coordination.election_configuration()
    }

    /// Returns the number of changes of the list of voters, and its entries.
    #[must_use]
    pub fn lighthouse_list(&self) -> Option<(u32, Arc<str>)> {
        let voters = self.coordination.election.as_ref()?.voters();
        Some((voters.version, voters.text()))
    }

    /// Returns why this node must not decide with its voter list now, if there is a reason.
    #[must_use]
    pub fn list_conflict(&self) -> Option<Arc<str>> {
        self.coordination.claims.list_conflict().cloned()
    }

    /// Returns the voters as this node sees them, or `None` if there is no election. It is up to date
    /// after [`survey_voters`](Self::survey_voters).
    #[must_use]
    pub fn voter_report(&self, now: Time) -> Option<VoterReport> {
        Some(self.coordination.election.as_ref()?.report(
            &self.membership.ctx,
            now,
            self.coordination.local_state(&self.membership),
        ))
    }

    /// Asks the voters for their state, and the other members for their list if it is not known.
    pub fn survey_voters(&mut self, now: Time) {
        if let Some(election) = &mut self.coordination.election {
            election.survey(&mut self.membership.ctx, now);
        }
    }

    /// Returns whether responses to [`survey_voters`](Self::survey_voters) can still be expected.
    #[must_use]
    pub fn awaits_voters(&self) -> bool {
        self.coordination
            .election
            .as_ref()
            .is_some_and(|election| election.peers().awaits_responses())
    }

    /// Tells the other members that any process on this host may take the place of this voter when it
    /// has ended, and makes this node find out the same about the other voters.
    pub fn share_voter_port(&mut self, now: Time) {
        if let Some(election) = &mut self.coordination.election {
            election.share_port(&mut self.membership.ctx, now);
        }
    }

    /// Returns whether the running voter with this name has called
    /// [`share_voter_port`](Self::share_voter_port), or `None` if that is not known.
    #[must_use]
    pub fn shares_voter_port(&self, name: &str) -> Option<bool> {
        self.coordination.election.as_ref()?.peers().shares_port(&self.membership.ctx, name)
    }

    /// Returns the state of the election on this node, or `None` if there is no election.
    #[must_use]
    pub fn election_view(&self, now: Time) -> Option<ElectionView> {
        Some(self.coordination.election.as_ref()?.view(
            &self.membership.ctx,
            now,
            self.coordination.local_state(&self.membership),
        ))
    }

    /// Takes what the disk holds of a changed list of voters. Call this once, before
    /// [`restore_terms`](Self::restore_terms). The settings already have that list
    /// ([`ListFile::apply`]).
    pub fn restore_list(&mut self, disk: bool, file: Option<&ListFile>) {
        if let Some(election) = &mut self.coordination.election {
            election.restore_list(&self.membership.ctx, disk, file);
        }
    }

    /// Takes what the disk of a voter holds. Call this before any other input, and again at the end of
    /// [`set_disk_doubt`](Self::set_disk_doubt).
    pub fn restore_terms(&mut self, now: Time, stored: StoredTerm) {
        if let Some(election) = &mut self.coordination.election {
            election.restore_terms(&mut self.membership.ctx, now, stored);
        }
    }

    /// Handles the result of a [`Transmit::Persist`](crate::Transmit::Persist).
    pub fn handle_persisted(&mut self, now: Time, file: &TermFile, written: bool) {
        self.coordination.with_election(&mut self.membership, now, |node, io| {
            node.on_term_persisted(io, file, written);
        });
    }

    /// Handles the result of a [`Transmit::PersistList`](crate::Transmit::PersistList).
    pub fn handle_list_persisted(&mut self, now: Time, file: &ListFile, written: bool) {
        self.coordination.with_election(&mut self.membership, now, |node, io| {
            node.on_list_persisted(io, file, written);
        });
    }

    /// Adds one voter to the list, or removes one, in the whole cluster. Only the leader can
    /// do this.
    ///
    /// The change continues after this call. Each node reports
    /// [`Notice::Lighthouses`](crate::Notice::Lighthouses) when it changes to the new list.
    ///
    /// # Errors
    /// `not_leader`; `invalid_config` if the list differs by more than one voter, or if a
    /// voter has no `state_dir`; `busy` while an earlier change is not complete, with the
    /// names of the voters that it waits for.
    pub fn change_lighthouses(&mut self, now: Time, items: &[String]) -> Result<()> {
        self.coordination.change_lighthouses(&mut self.membership, now, items)
    }

    /// Asks the leader to change the voters. Returns the token for [`take_voter_progress`](Self::take_voter_progress).
    pub fn request_voter_change(&mut self, now: Time, change: &VoterChange) -> Result<u64> {
        self.coordination.request_voter_change(&mut self.membership, now, change)
    }

    /// Takes the leader's response to a change of the voters, if it has arrived.
    pub fn take_voter_progress(&mut self, token: u64) -> Result<Option<VoterProgress>> {
        self.coordination.take_voter_progress(token)
    }
}
