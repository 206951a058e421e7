//! The leader election of one node: as a candidate or leader, as a voter, and as a follower.
//!
//! It runs the pure functions of [`rules`], and adds what they leave out: timers, messages, files, and
//! the voter list, which can change while the cluster runs. `docs/internals/election.md` describes the protocol.
//!
//! Each role has its own state, and calls only downward. `Participant` passes each input to the roles that it
//! concerns. The candidate and the voter of one node exchange messages, like those of two nodes.

mod adoption;
mod campaign;
mod candidates;
mod conflict;
mod disk_check;
mod ignored;
mod inputs;
mod io;
mod leadership;
mod list_change;
mod list_file;
mod list_proposer;
mod list_store;
mod list_updates;
mod messages;
mod overlap;
mod owners;
mod participant;
mod peers;
mod recovery;
pub(crate) mod report;
pub mod rules;
mod succession;
mod term_file;
mod transfer;
mod view;
pub(crate) mod vote_state;
mod voter;
mod voter_list;

#[cfg(test)]
mod tests;

use crate::api::config::Settings;
use crate::api::error::Result;
use crate::context::{Context, LocalNode};
use crate::coordination::announcements::LeaderAnnouncements;
use crate::coordination::lead::Decider;
use crate::membership::members::MemberId;
use crate::time::Time;
use crate::timers::CoordinationTimer;
use crate::wire::{LeaderAnnouncement, PacketWriter, Record, Status};
use candidates::Candidates;
use conflict::Conflicts;
use leadership::Leadership;
use list_proposer::ListView;
use peers::Peers;
use voter::Voter;
use voter_list::VoterList;

pub(crate) use candidates::{candidate_key, preference};
pub(crate) use io::{Elected, ElectionConditions, ElectionEffects, ElectionIo};

pub use list_file::{AcceptedList, ListFile};
pub(crate) use list_proposer::refused;
pub(crate) use messages::Incoming;
pub(crate) use owners::own_owner;
pub(crate) use participant::Participant;
pub(crate) use report::VoterReport;
pub use term_file::{StoredTerm, TermFile};
pub use view::{ElectionView, VoterView};

/// The state of the election on this node.
pub(crate) struct Election {
    voters: VoterList,
    candidates: Candidates,
    node: Participant,
}

impl Election {
    /// Returns `None` if there is no election: no voters are listed, `fallback` is set, or
    /// each datacenter elects its own leader and this one has no voter.
    pub(crate) fn new(now: Time, settings: &Settings, me: &LocalNode) -> Option<Self> {
        let voters = VoterList::configured(settings)?;
        let node = Participant::new(now, settings, &voters, &me.name);
        Some(Self { candidates: Candidates::new(voters.scope), voters, node })
    }

    /// Takes what the disk holds of a changed list. Call this once, before
    /// [`restore_terms`](Self::restore_terms). The settings already have that list
    /// ([`ListFile::apply`]).
    pub(crate) fn restore_list(&mut self, ctx: &Context, has_disk: bool, file: Option<&ListFile>) {
        // If each datacenter elects its own leader, the list is fixed at the start.
        let file = file.filter(|_| self.voters.is_for_cluster());
        self.node.list_store.restore(has_disk, file);
        let Some(file) = file else { return };
        self.voters.restore(ctx, file);
        if file.version > 0 {
            self.node.list_updates.begin_reminders();
        }
        self.node.peers.update_own_list(&ctx.settings, &self.voters);
    }

    /// Takes what the disk of this voter holds. Call this before it has voted.
    pub(crate) fn restore_terms(&mut self, ctx: &mut Context, now: Time, stored: StoredTerm) {
        if let Some(voter) = &mut self.node.voter {
            voter.restore(ctx, now, &self.voters, stored);
            self.node.arm_timer(ctx, now, &self.voters.timing);
        }
    }

    /// Handles an input, and then the messages that it has made this node send to itself.
    pub(crate) fn handle<R>(
        &mut self,
        ctx: &mut Context,
        now: Time,
        local: ElectionConditions,
        input: impl FnOnce(&mut Participant, &mut ElectionIo<'_>) -> R,
    ) -> (R, ElectionEffects) {
        let mut io = ElectionIo {
            ctx,
            now,
            local,
            voters: &mut self.voters,
            candidates: &mut self.candidates,
            own_messages: Default::default(),
            effects: ElectionEffects::default(),
            must_rearm: false,
        };
        let result = input(&mut self.node, &mut io);
        self.node.handle_own_messages(&mut io);
        (result, io.effects)
    }

    pub(crate) const fn voters(&self) -> &VoterList {
        &self.voters
    }

    pub(crate) const fn peers(&self) -> &Peers {
        &self.node.peers
    }

    pub(crate) const fn conflicts(&self) -> &Conflicts {
        &self.node.conflicts
    }

    const fn leadership(&self) -> &Leadership {
        &self.node.campaign.leadership
    }

    /// Returns `None` if this node is no voter.
    pub(crate) const fn voter_mut(&mut self) -> Option<&mut Voter> {
        self.node.voter.as_mut()
    }

    /// Returns the number of job leases that this node records as a voter.
    pub(crate) fn job_records(&self) -> usize {
        self.node.voter.as_ref().map_or(0, |voter| voter.jobs.len())
    }

    /// Returns whether a restart keeps the list in force.
    pub(crate) const fn is_list_stored(&self) -> bool {
        self.node.list_store.is_written
    }

    pub(crate) const fn announcements(&self) -> &LeaderAnnouncements {
        &self.node.campaign.leadership.announcements
    }

    /// Asks the receiver of a packet for its announcement, if this node has none that counts and a member may lead.
    /// Otherwise the few datagrams that carry each renewal could miss this node every time. No node stores one with the term 0.
    pub(crate) fn write_request(&self, ctx: &Context, now: Time, packet: &mut PacketWriter<'_>) {
        if self.node.campaign.leadership.announcements.has_expired(now)
            && self.candidates.iter(ctx).next().is_some()
        {
            let request =
                LeaderAnnouncement { scope: self.voters.scope, term: 0, sequence: 0, leader: 0 };
            packet.push(&Record::LeaderAnnouncement(request));
        }
    }

    /// Returns the announcements, if they concern the members of `datacenter`.
    pub(crate) fn announcements_for(&mut self, datacenter: u8) -> Option<&mut LeaderAnnouncements> {
        let is_in_scope = self.voters.is_for_cluster() || self.voters.scope == datacenter;
        is_in_scope.then_some(&mut self.node.campaign.leadership.announcements)
    }

    /// Stores the lease that came with an announcement, if that is of the latest tenure. A voter also learns of a
    /// lease that is longer than its own, because its previous process may have granted that.
    pub(crate) fn note_announced_lease(
        &mut self,
        ctx: &mut Context,
        announcement: LeaderAnnouncement,
        seconds: u32,
    ) {
        if announcement.scope != self.voters.scope {
            return;
        }
        let announcements = &mut self.node.campaign.leadership.announcements;
        announcements.note_lease(announcement.term, seconds);
        if announcements.has_longer_lease()
            && let Some(voter) = &mut self.node.voter
            && let Some((_, received)) = announcements.latest()
        {
            voter.on_other_lease(ctx, received, announcements.lease());
        }
    }

    /// Returns the members that need a will: the voters, the leader and the first candidates.
    pub(crate) fn receivers_of_wills(&self, ctx: &Context) -> Vec<MemberId> {
        let voters = self.voters.in_table(ctx);
        let leader = self.leader(ctx).and_then(|(name, _)| ctx.members.by_name(&name));
        let mut all: Vec<_> =
            voters.chain(leader).chain(self.candidates.first_in_line(ctx)).collect();
        all.sort_unstable();
        all.dedup();
        all
    }

    /// Returns an error unless this node leads, and all healthy voters have completed the last
    /// change.
    pub(crate) fn check_list_settled(
        &self,
        ctx: &Context,
        local: ElectionConditions,
    ) -> Result<()> {
        let leadership = self.leadership();
        leadership.check_may_change_list(ctx)?;
        let view = ListView { ctx, local, voters: &self.voters, peers: self.peers() };
        leadership.list_proposer.check_settled(view, self.voters.lost(ctx))
    }

    /// Sends the version of the list to a member, in case one of the two has missed a change.
    pub(crate) fn compare_lists(&mut self, ctx: &mut Context, now: Time, with: MemberId) {
        self.node.list_updates.send_version(ctx, now, &self.voters, with);
    }

    /// Notes that the process, the status or the record of a member has changed.
    pub(crate) fn on_member_changed(&mut self, ctx: &mut Context, now: Time, id: MemberId) {
        // The timer computes the rank, once for all members that are lost together.
        if ctx.members.status_of(id) != Some(Status::Alive)
            && !self.leadership().has_leader(ctx, now)
        {
            self.node.campaign.may_move_up = true;
            ctx.timers.arm(now, CoordinationTimer::Election);
        }
        // A leader needs the configuration of a waiting member before it can transfer the lead to it.
        let may_succeed = self.node.campaign.leadership.is_leading()
            && ctx.members.get(id).is_some_and(|member| member.candidacy.seeks);
        if may_succeed || self.node.peers.is_of_interest(ctx, id) {
            self.node.peers.next = now;
            ctx.timers.arm(now, CoordinationTimer::Election);
        }
    }

    /// Asks all voters for their state, and the other members for their list if it is not known.
    pub(crate) fn survey(&mut self, ctx: &mut Context, now: Time) {
        self.node.peers.ask_all(ctx, now);
        self.node.arm_timer(ctx, now, &self.voters.timing);
    }

    /// Publishes that another process on this host may take the port and the vote of this one.
    pub(crate) fn share_port(&mut self, ctx: &mut Context, now: Time) {
        self.node.peers.share_own_port(now);
        self.node.arm_timer(ctx, now, &self.voters.timing);
    }
}

/// A leader that one datacenter has elected assigns no work.
impl Decider for Election {
    fn reported(&self) -> Option<(u32, u64)> {
        self.announcements().reported()
    }

    fn assigning(&self) -> Option<(u32, u64)> {
        self.reported().filter(|_| self.voters.is_for_cluster())
    }

    fn work_tenure(&self, now: Time) -> Option<u64> {
        self.node
            .campaign
            .leased_term(now, &self.voters.timing)
            .filter(|_| self.voters.is_for_cluster())
    }

    fn is_own_successor(&self, ctx: &Context, node: &str) -> Result<bool> {
        Ok(self.leadership().successor(ctx, node)?.is_none())
    }
}
