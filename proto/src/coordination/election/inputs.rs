//! The inputs of the election other than its messages: the timer, the disk, and the calls of the application.

use super::io::ElectionIo;
use super::list_file::ListFile;
use super::list_proposer::{ListView, refused};
use super::owners::member_of;
use super::participant::Participant;
use super::term_file::TermFile;
use super::transfer::LeaseReturn;
use super::vote_state::VoteState;
use crate::api::error::Result;
use crate::api::level::LogLevel;
use crate::api::lighthouses::LighthouseEntry;
use crate::coordination::lead::{not_leader, report_resigned};
use crate::coordination::will::Will;
use crate::ids::Ticket;
use crate::wire::LeaderAnnouncement;

impl Participant {
    /// Does everything that is due.
    pub(crate) fn on_timer(&mut self, io: &mut ElectionIo<'_>) {
        self.detect_voter_pause(io);
        io.candidates.forget_old_exits(io.now);
        // Members poll only a voter that cannot vote, so it reports this state itself.
        let has_disk_error = self.own_state(io.now, io.local) == VoteState::DiskError;
        let is_new_error = has_disk_error && !self.had_disk_error;
        self.had_disk_error = has_disk_error;
        if is_new_error {
            self.peers.ask_again();
        }
        if io.now >= self.peers.next {
            self.ask_peers(io);
        }
        if let Some(voter) = &mut self.voter {
            voter.continue_recovery(io, self.list_store.is_written);
            voter.check_disk(io);
        }
        self.campaign.tick(io, &self.peers);
        self.list_tick(io);
        self.handle_own_messages(io);
        self.campaign.leadership.report_leader(io);
        io.rearm();
    }

    /// Sends the requests that are due, and checks the lists for a conflict.
    fn ask_peers(&mut self, io: &mut ElectionIo<'_>) {
        let leads = self.campaign.leadership.is_leading();
        let due = self.peers.begin_requests(io.ctx, io.now, self.voter.is_some(), leads);
        self.conflicts.check_lists(io, &mut self.peers);
        for id in due {
            self.peers.publish(io, id, self.own_state(io.now, io.local), true);
        }
    }

    /// Does what is due for a change of the voter list: writes the file, proposes a list, and spreads it.
    fn list_tick(&mut self, io: &mut ElectionIo<'_>) {
        self.list_store.tick(io);
        if let Some(term) = self.campaign.leadership.own_term() {
            self.campaign.leadership.list_proposer.tick(io, term);
        }
        self.list_updates.tick(io);
    }

    /// Ends an input that has changed a deadline. Messages to this node can change more of them.
    fn finish_input(&mut self, io: &mut ElectionIo<'_>) {
        self.handle_own_messages(io);
        io.rearm();
    }

    /// Handles a change of this node's quorum, settings or candidacy: its leadership may end, or
    /// it may campaign from now on.
    pub(crate) fn on_candidacy_changed(&mut self, io: &mut ElectionIo<'_>) {
        self.campaign.check_leadership(io);
        self.campaign.reschedule(io);
        if self.campaign.leadership.is_leading() {
            self.peers.next = io.now; // it may pass the lead on from now on
        }
        io.rearm();
    }

    /// Handles an announcement that another node sent.
    pub(crate) fn on_announcement(
        &mut self,
        io: &mut ElectionIo<'_>,
        announcement: LeaderAnnouncement,
    ) {
        let announcements = &mut self.campaign.leadership.announcements;
        if announcement.scope != io.voters.scope
            || !announcements.accepts(io.ctx, io.now, announcement)
        {
            return;
        }
        // If this node has lost its lease, the application learns that before it learns of the
        // next leader.
        self.campaign.check_leadership(io);
        self.campaign.leadership.store_announcement(io, announcement);
        io.rearm();
    }

    /// Handles the will of a process that has exited.
    pub(crate) fn on_will(&mut self, io: &mut ElectionIo<'_>, will: &Will) {
        self.detect_voter_pause(io);
        // The process still counts as ALIVE until the failure detector notices its exit.
        io.candidates.note_exit(will.short_id, io.now + io.voters.timing.lease * 2);
        if let Some(voter) = &mut self.voter {
            voter.on_will(io, will);
        }
        let member = member_of(io.ctx, will.owner).and_then(|id| io.ctx.members.get(id));
        // FREE can arrive first, while the ended process still counts as an earlier candidate.
        if member.is_some_and(|member| member.is_leader) || self.campaign.lease_free {
            self.campaign.on_lease_free(io);
        }
    }

    /// Handles the result of a write of the term.
    pub(crate) fn on_term_persisted(
        &mut self,
        io: &mut ElectionIo<'_>,
        file: &TermFile,
        written: bool,
    ) {
        self.detect_voter_pause(io);
        if self.voter.as_mut().is_some_and(|voter| voter.on_persisted(io, file, written)) {
            self.finish_input(io);
        }
    }

    /// Handles the result of a write of the list.
    pub(crate) fn on_list_persisted(
        &mut self,
        io: &mut ElectionIo<'_>,
        file: &ListFile,
        written: bool,
    ) {
        self.detect_voter_pause(io);
        self.list_store.writes.end(written);
        if written && self.list_store.on_written(io, self.voter.as_ref(), file) {
            self.finish_input(io);
        }
    }

    /// Adds one voter to the list, or removes one. Only the leader can do this.
    pub(crate) fn change_voters(
        &mut self,
        io: &mut ElectionIo<'_>,
        new: &[LighthouseEntry],
    ) -> Result<()> {
        if !io.voters.is_for_cluster() {
            return Err(refused("with leader_scope = datacenter the list is fixed at the start"));
        }
        self.campaign.check_leadership(io);
        let leadership = &mut self.campaign.leadership;
        leadership.check_may_change_list(io.ctx)?;
        let view = ListView { ctx: io.ctx, local: io.local, voters: io.voters, peers: &self.peers };
        if leadership.list_proposer.check_change(view, new)? {
            leadership.list_proposer.propose(io.now, new);
            self.list_tick(io);
            self.finish_input(io);
        }
        Ok(())
    }

    /// Gives the lease up, in favour of `node` if that is given. `Notice::Resigned` with this ticket follows.
    pub(crate) fn resign(
        &mut self,
        io: &mut ElectionIo<'_>,
        node: Option<&str>,
        ticket: Ticket,
    ) -> Result<()> {
        self.campaign.check_leadership(io);
        let mut successor = None;
        if let Some(node) = node {
            successor = self.campaign.leadership.successor(io.ctx, node)?;
            // The name is that of this node, which leads already.
            if successor.is_none() {
                report_resigned(io.ctx, ticket, true);
                return Ok(());
            }
        }
        self.give_up(io, LeaseReturn { successor, ticket: Some(ticket) }, "it has resigned")
    }

    /// Gives the lease up, so that the next tenure has a new term.
    pub(crate) fn renew_term(&mut self, io: &mut ElectionIo<'_>) {
        let _not_leader =
            self.give_up(io, LeaseReturn::default(), "exclusive work needs a new term");
    }

    /// Gives the lease up, because too little of it is left for the application.
    pub(crate) fn end_unrenewed_lead(&mut self, io: &mut ElectionIo<'_>) {
        self.campaign.end_unrenewed_lead(io);
        io.rearm();
    }

    /// Ends the tenure and logs `why`. Returns `not_leader` if this node does not lead.
    fn give_up(
        &mut self,
        io: &mut ElectionIo<'_>,
        resignation: LeaseReturn,
        why: &str,
    ) -> Result<()> {
        if !self.campaign.leadership.is_leading() {
            return Err(not_leader());
        }
        self.campaign.end_leadership(io, resignation, LogLevel::Info, why);
        io.rearm();
        Ok(())
    }

    /// Sends the release of a tenure that has just ended, with its handover note.
    pub(crate) fn release_lease(&mut self, io: &mut ElectionIo<'_>, note: Option<Vec<u8>>) {
        self.campaign.leadership.transfer.send_release(io, note.unwrap_or_default());
        self.finish_input(io);
    }
}
