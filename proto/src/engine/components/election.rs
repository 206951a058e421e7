//! The calls of the engine that concern the leader election, and the effects of [`Election`] on the
//! other parts.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use crate::api::error::Result;
use crate::api::lighthouses::LighthouseEntry;
use crate::coordination::announcements::LeaderAnnouncements;
use crate::coordination::arbiter::Arbiter;
use crate::coordination::election::{
    Effects, Elected, Election, ElectionView, Incoming, Io, ListFile, LocalState, Participant,
    StoredTerm, TermFile, VoterReport, not_leader, refused,
};
use crate::engine::Engine;
use crate::ids::Ticket;
use crate::membership::members::MemberId;
use crate::time::Time;
use crate::wire::{Candidacy, ElectionMessage, LeaderAnnouncement, PacketWriter};

impl Engine {
    /// Calls the election and applies the effects. Does nothing if there is no election.
    pub(super) fn with_election(
        &mut self,
        now: Time,
        call: impl FnOnce(&mut Participant, &mut Io<'_>),
    ) {
        self.ask_election(now, call);
    }

    /// Calls the election, applies the effects and returns the result, or `None` if there is no
    /// election.
    fn ask_election<R>(
        &mut self,
        now: Time,
        call: impl FnOnce(&mut Participant, &mut Io<'_>) -> R,
    ) -> Option<R> {
        let local = self.local_state();
        let leader = self.work_leader();
        let (result, effects) = self.election.as_mut()?.handle(&mut self.ctx, now, local, call);
        self.apply_election_effects(now, effects);
        self.update_list_conflict(now);
        if self.work_leader() != leader {
            self.leader_changed(now);
        }
        Some(result)
    }

    fn apply_election_effects(&mut self, now: Time, effects: Effects) {
        if let Some(Elected { term, inherited }) = effects.began {
            self.begin_work_tenure(now, term, inherited.note.as_deref(), inherited.longer_permits);
            if self.ctx.has_job_leases {
                self.work.leader.rely_on_job_leases(&mut self.ctx, now, inherited.longer_permits);
            }
            self.require_will(now);
        }
        if let Some(term) = effects.continued {
            let note = self.end_work_tenure(now);
            self.begin_work_tenure(now, term, note.as_deref(), Duration::ZERO);
        }
        if effects.ended {
            let note = self.end_work_tenure(now);
            self.with_election(now, |node, io| node.release_lease(io, note));
        }
        if let Some(entries) = effects.voters {
            self.set_voters(now, &entries);
        }
        if effects.stop_changed {
            self.candidacy_changed(now);
        }
    }

    /// Updates the reason for which claims wait.
    pub(in crate::engine) fn update_list_conflict(&mut self, now: Time) {
        let reason =
            self.name_doubt().or_else(|| self.election.as_ref()?.conflicts().claims_obstacle());
        if self.ctx.list_conflict.as_ref() != reason {
            self.ctx.list_conflict = reason.cloned();
            self.with_claims(now, |_, _| ());
        }
    }

    /// Makes this node silent for a lease if it is a voter.
    pub(in crate::engine) fn restart_silence(&mut self, now: Time) {
        if let Some(voter) = self.election.as_deref_mut().and_then(Election::voter_mut) {
            voter.restart_silence(now);
        }
    }

    /// Informs the components that the process, the status or the record of a member has changed.
    pub(in crate::engine) fn member_changed(&mut self, now: Time, id: MemberId) {
        self.ctx.follow_roles(now, id);
        self.follow_exit_mark(now, id);
        self.wake_introductions(now);
        self.with_groups(now, |groups, env| groups.update_member(env, id));
        if let Some(election) = &mut self.election {
            election.on_member_changed(&mut self.ctx, now, id);
        }
        if let Some(arbiter) = &self.arbiter {
            arbiter.on_member_changed(&mut self.ctx, now, id);
        }
    }

    /// Ends the tenure of this node, because exclusive work has used most of its numbers.
    pub(super) fn renew_term(&mut self, now: Time) {
        self.with_election(now, |node, io| node.renew_term(io));
        self.renew_machine_term(now);
        if let Some(arbiter) = &mut self.arbiter {
            arbiter.renew_term();
            self.update_arbiter(now);
        }
    }

    pub(super) fn local_state(&self) -> LocalState {
        LocalState {
            is_valid: self.is_valid(),
            is_leaving: self.leaving.is_some(),
            name_taken: self.name_taken || self.name_doubt().is_some(),
            is_stopped: self
                .election
                .as_ref()
                .is_some_and(|election| election.conflicts().is_stopped()),
            has_claims: self.claims_copied(),
        }
    }

    /// Returns the name of the leader that this node knows, and its term.
    #[must_use]
    pub fn leader(&self) -> Option<(Arc<str>, u64)> {
        self.decider()?.leader(&self.ctx)
    }

    /// Returns the digest of everything that must be equal on all nodes for their votes to count
    /// together, or `None` if there is no election.
    #[must_use]
    pub fn election_configuration(&self) -> Option<u64> {
        self.election.as_ref().map(|election| election.voters().configuration)
    }

    /// Returns the number of changes of the list of lighthouses, and its entries.
    #[must_use]
    pub fn lighthouse_list(&self) -> Option<(u32, Arc<str>)> {
        let voters = self.election.as_ref()?.voters();
        Some((voters.version, voters.text()))
    }

    /// Returns why this node must not decide with its voter list now, if there is a reason.
    #[must_use]
    pub(crate) fn list_conflict(&self) -> Option<Arc<str>> {
        self.ctx.list_conflict.clone()
    }

    /// Returns the voters as this node sees them, or `None` if there is no election. It is up to date
    /// after [`survey_voters`](Self::survey_voters).
    #[must_use]
    pub(crate) fn voter_report(&self, now: Time) -> Option<VoterReport> {
        Some(self.election.as_ref()?.report(&self.ctx, now, self.local_state()))
    }

    /// Asks the voters for their state, and the other members for their list if it is not known.
    pub(crate) fn survey_voters(&mut self, now: Time) {
        if let Some(election) = &mut self.election {
            election.survey(&mut self.ctx, now);
        }
    }

    /// Returns whether responses to [`survey_voters`](Self::survey_voters) can still be expected.
    #[must_use]
    pub(crate) fn awaits_voters(&self) -> bool {
        self.election.as_ref().is_some_and(|election| election.peers().awaits_responses())
    }

    /// Tells the other members that any process on this host may take the place of this voter when it
    /// has ended, and makes this node find out the same about the other voters.
    pub(crate) fn share_voter_port(&mut self, now: Time) {
        if let Some(election) = &mut self.election {
            election.share_port(&mut self.ctx, now);
        }
    }

    /// Returns whether the running voter with this name has called
    /// [`share_voter_port`](Self::share_voter_port), or `None` if that is not known.
    #[must_use]
    pub(crate) fn shares_voter_port(&self, name: &str) -> Option<bool> {
        self.election.as_ref()?.peers().shares_port(&self.ctx, name)
    }

    /// Checks that all healthy voters have adopted the list and copied the claims. A removed voter can
    /// then be stopped.
    ///
    /// # Errors
    /// `not_leader`; `busy` with the names of the voters that have not.
    pub(crate) fn list_settled(&self) -> Result<()> {
        let election = self.election.as_ref().ok_or_else(not_leader)?;
        election.check_list_settled(&self.ctx, self.local_state())
    }

    /// Returns the state of the election on this node, or `None` if there is no election.
    #[must_use]
    pub fn election_view(&self, now: Time) -> Option<ElectionView> {
        Some(self.election.as_ref()?.view(&self.ctx, now, self.local_state()))
    }

    /// Takes what the disk holds of a changed list of lighthouses. Call this once, before
    /// [`restore_terms`](Self::restore_terms). The settings already have that list
    /// ([`ListFile::apply`]).
    pub fn restore_list(&mut self, disk: bool, file: Option<&ListFile>) {
        if let Some(election) = &mut self.election {
            election.restore_list(&self.ctx, disk, file);
        }
    }

    /// Takes what the disk of a lighthouse holds. Call this once, before any other input.
    pub fn restore_terms(&mut self, now: Time, stored: StoredTerm) {
        if let Some(election) = &mut self.election {
            election.restore_terms(&mut self.ctx, now, stored);
        }
    }

    /// Handles the result of a [`Transmit::Persist`](crate::Transmit::Persist).
    pub fn handle_persisted(&mut self, now: Time, file: &TermFile, written: bool) {
        self.with_election(now, |node, io| node.on_term_persisted(io, file, written));
    }

    /// Handles the result of a [`Transmit::PersistList`](crate::Transmit::PersistList).
    pub fn handle_list_persisted(&mut self, now: Time, file: &ListFile, written: bool) {
        self.with_election(now, |node, io| node.on_list_persisted(io, file, written));
    }

    /// Gives the leadership up. [`Notice::Resigned`](crate::Notice::Resigned) follows when a
    /// majority of the lighthouses has acknowledged it, or when the lease would have expired.
    ///
    /// # Errors
    /// `not_leader`.
    pub fn resign(&mut self, now: Time, ticket: u64) -> Result<()> {
        self.ask_election(now, |node, io| node.resign(io, Ticket(ticket)))
            .unwrap_or_else(|| self.resign_without_voters(now, None, Ticket(ticket)))
    }

    /// Gives the leadership up in favour of a member. [`Notice::Resigned`](crate::Notice::Resigned)
    /// follows when that member leads, or when it did not start to lead in time.
    ///
    /// # Errors
    /// `not_leader`, `unknown_node`; `invalid_config` for a node that may not lead.
    pub fn transfer_leadership(&mut self, now: Time, node: &str, ticket: u64) -> Result<()> {
        self.ask_election(now, |participant, io| {
            participant.transfer_leadership(io, node, Ticket(ticket))
        })
        .unwrap_or_else(|| self.resign_without_voters(now, Some(node), Ticket(ticket)))
    }

    fn resign_without_voters(
        &mut self,
        now: Time,
        node: Option<&str>,
        ticket: Ticket,
    ) -> Result<()> {
        self.update_arbiter(now);
        let Some(arbiter) = &mut self.arbiter else {
            return self.resign_machine(now, node, ticket);
        };
        arbiter.resign(&mut self.ctx, now, node, ticket)?;
        self.update_arbiter(now);
        Ok(())
    }

    /// Adds one lighthouse to the list, or removes one, in the whole cluster. Only the leader can
    /// do this.
    ///
    /// The change continues after this call. Each node reports
    /// [`Notice::Lighthouses`](crate::Notice::Lighthouses) when it changes to the new list.
    ///
    /// # Errors
    /// `not_leader`; `invalid_config` if the list differs by more than one lighthouse, or if a
    /// lighthouse has no `state_dir`; `busy` while an earlier change is not complete, with the
    /// names of the lighthouses that it waits for.
    pub fn change_lighthouses(&mut self, now: Time, items: &[String]) -> Result<()> {
        let Some(new) = LighthouseEntry::parse_all(items) else {
            return Err(refused("an entry is malformed, or a name occurs twice"));
        };
        self.ask_election(now, |node, io| node.change_voters(io, &new)).unwrap_or_else(|| {
            let why = "this node was started without a list of lighthouses; restart it with one";
            Err(refused(why))
        })
    }

    /// Sets whether the program of this node waits for leadership, or leads.
    pub fn set_wants_leadership(&mut self, now: Time, wants: bool) {
        let before = self.ctx.me().candidacy;
        if before.seeks != wants {
            self.set_candidacy(now, Candidacy { seeks: wants, ..before });
        }
        if wants {
            self.join_machine(now);
        }
    }

    /// Changes the candidacy in the record of this node.
    pub(in crate::engine) fn set_candidacy(&mut self, now: Time, candidacy: Candidacy) {
        self.update_self(now, |me| me.candidacy = candidacy);
        self.candidacy_changed(now);
    }

    /// Informs the election that this node may have gained or lost the right to lead.
    pub(in crate::engine) fn candidacy_changed(&mut self, now: Time) {
        self.with_election(now, |node, io| node.on_candidacy_changed(io));
        self.update_machine(now);
        self.update_arbiter(now);
    }

    pub(in crate::engine) fn election_tick(&mut self, now: Time) {
        self.with_election(now, |node, io| node.on_timer(io));
    }

    /// Handles an election message. `sender` is `None` if the sender is not a member.
    pub(in crate::engine) fn handle_election_message(
        &mut self,
        now: Time,
        from: SocketAddr,
        sender: Option<MemberId>,
        incoming: Incoming<'_>,
    ) {
        let Some(sender) = sender else { return };
        // As with ACKs, only a member that sends from its own address gets an answer.
        let is_own_address = self.speaks_at(sender, from);
        if self.election.is_none() && !matches!(incoming.message, ElectionMessage::ListNews { .. })
        {
            self.ctx.stats.election_ignored += 1;
        }
        self.with_election(now, |node, io| {
            if is_own_address {
                node.on_message(io, sender, incoming);
            } else {
                node.ignored.on_other_address(io, sender, from);
            }
        });
    }

    /// Handles the announcement of a leader that another node sent. With an arbiter, the preceding `piece`
    /// of the packet has the id of the store.
    pub(in crate::engine) fn on_announcement(
        &mut self,
        now: Time,
        announcement: LeaderAnnouncement,
        piece: &[u8],
    ) {
        self.with_election(now, |node, io| node.on_announcement(io, announcement));
        let arbiter = self.arbiter.as_mut();
        let store_id = piece.first_chunk().copied().map(u64::from_le_bytes);
        if arbiter.is_some_and(|it| it.on_announcement(&mut self.ctx, now, announcement, store_id))
        {
            self.update_arbiter(now);
        }
    }

    /// Handles the announcement of a leader whose lease lasts this number of seconds.
    pub(in crate::engine) fn on_timed_announcement(
        &mut self,
        now: Time,
        announcement: LeaderAnnouncement,
        lease_seconds: u32,
        piece: &[u8],
    ) {
        self.on_announcement(now, announcement, piece);
        if let Some(election) = &mut self.election {
            election.note_announced_lease(&mut self.ctx, announcement, lease_seconds);
        }
        if let Some(arbiter) = &mut self.arbiter {
            arbiter.announcements_mut().note_lease(announcement.term, lease_seconds);
        }
    }

    /// Sends the list of lighthouses to a member after a table exchange, in case one of the two
    /// missed a change.
    pub(in crate::engine) fn compare_lists(&mut self, now: Time, short_id: u32) {
        if let Some(election) = &mut self.election
            && let Some(id) = self.ctx.members.by_short_id(short_id)
        {
            election.compare_lists(&mut self.ctx, now, id);
        }
    }

    fn announcements(&self) -> Option<&LeaderAnnouncements> {
        let of_arbiter = self.arbiter.as_deref().map(Arbiter::announcements);
        of_arbiter.or(self.election.as_deref().map(Election::announcements))
    }

    /// Returns true if the announcement of a new leader waits for datagrams.
    pub(in crate::engine) fn has_announcement(&self) -> bool {
        self.announcements().is_some_and(LeaderAnnouncements::needs_gossip)
    }

    /// Returns true if a node at rest must ping a member for a later announcement of the leader.
    pub(in crate::engine) fn misses_announcement(&self, now: Time) -> bool {
        self.announcements().is_some_and(|announcements| announcements.is_expiring(now))
    }

    /// Adds the leader announcement to a packet for a member of `datacenter`, if it is due. At rest there are few
    /// packets, so each carries it.
    pub(in crate::engine) fn write_announcement(
        &mut self,
        now: Time,
        datacenter: u8,
        always: bool,
        packet: &mut PacketWriter<'_>,
    ) {
        let always = always || self.announcements().is_some() && self.is_at_rest();
        let of_election = self.election.as_mut().and_then(|it| it.announcements_for(datacenter));
        if let Some(all) =
            of_election.or(self.arbiter.as_deref_mut().map(Arbiter::announcements_mut))
        {
            all.write(now, always, packet);
        }
    }
}
