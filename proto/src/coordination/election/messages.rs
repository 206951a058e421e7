//! Passes each election message to the role that it is for, if its sender may send it.

use super::io::ElectionIo;
use super::list_proposer::ListReply;
use super::list_store::ListProposal;
use super::owners::owner_of;
use super::participant::Participant;
use super::peers::{ListHead, Publication};
use crate::membership::members::{Member, MemberId, SELF};
use crate::wire::ElectionMessage;

/// A received message.
#[derive(Clone, Copy)]
pub(crate) struct Incoming<'a> {
    /// The digest of the sender's configuration.
    pub(crate) configuration: u64,
    pub(crate) message: &'a ElectionMessage,
    /// A voter list or a handover note, for the messages that carry one.
    pub(crate) attached: &'a [u8],
}

impl Participant {
    /// Handles a message that `sender` sent from its own address.
    pub(crate) fn on_message(
        &mut self,
        io: &mut ElectionIo<'_>,
        sender: MemberId,
        Incoming { configuration, message, attached }: Incoming<'_>,
    ) {
        // Lists are exchanged regardless of the digest, because that is how different configurations meet.
        if let ElectionMessage::ListNews { ballot, version } = *message {
            let list = std::str::from_utf8(attached).unwrap_or_default();
            self.on_list_update(io, sender, version, list);
            let head = ListHead { counter: ballot.counter, version, configuration };
            self.on_published(io, sender, head, list);
        } else if io.voters.configuration != configuration {
            // Majorities of different configurations need not overlap, so their votes never count together.
            self.list_updates.send_changed_list(io, sender);
            // The sender has only missed the last change, which needs no warning.
            if io.voters.is_previous(configuration) {
                return;
            }
            self.ignored.on_other_configuration(io, &mut self.peers, sender, configuration);
        } else {
            self.detect_voter_pause(io);
            self.dispatch(io, sender, message, attached);
        }
    }

    /// Stores the list and the state that a member has published, and responds if it asked for those of this
    /// node.
    fn on_published(
        &mut self,
        io: &mut ElectionIo<'_>,
        sender: MemberId,
        head: ListHead,
        list: &str,
    ) {
        let Some(publication) = self.peers.on_published(io, sender, head, list) else { return };
        if publication.is_from_voter {
            self.conflicts.check_lists(io, &mut self.peers);
        }
        self.compare_leases(io, sender, &publication);
        if publication.wants_response {
            self.peers.publish(io, sender, self.own_state(io.now, io.local), false);
        }
        // The leader does not transfer the lead to a node with another configuration. The warning explains
        // why.
        if head.configuration != io.voters.configuration && is_transfer_due(io, sender) {
            self.ignored.on_other_configuration(io, &mut self.peers, sender, head.configuration);
        }
        io.rearm();
    }

    /// Lets a voter that has restarted with a shorter lease learn of the longer one before its silence ends.
    fn compare_leases(
        &mut self,
        io: &mut ElectionIo<'_>,
        sender: MemberId,
        publication: &Publication,
    ) {
        let announcements = &self.campaign.leadership.announcements;
        // A worker with a wrong setting must not delay the others.
        let may_be_granted = publication.is_from_voter
            || io.ctx.members.get(sender).is_some_and(|member| member.is_leader);
        if publication.has_other_lease
            && may_be_granted
            && let Some(voter) = &mut self.voter
        {
            voter.on_other_lease(io.ctx, io.now, announcements.longest_similar_lease());
        }
        // Gossip may bring the announcement only after the next renewal.
        if publication.is_from_voter
            && (publication.has_other_lease || announcements.has_longer_lease())
            && let Some(address) = io.ctx.members.address_of(sender)
        {
            io.ctx.send_records(address, announcements.records());
        }
    }

    /// Handles the messages that this node has sent to itself, and arms the timer if a role has asked for it.
    pub(super) fn handle_own_messages(&mut self, io: &mut ElectionIo<'_>) {
        // This ends, because each message leads to a later step of a round.
        loop {
            if std::mem::take(&mut io.must_rearm) {
                self.arm_timer(io.ctx, io.now, &io.voters.timing);
            }
            let Some(own) = io.own_messages.pop_front() else { return };
            self.dispatch(io, SELF, &own.message, &own.attached);
        }
    }

    /// Passes a message of this node's configuration to its role. A node that is no voter ignores requests
    /// to voters.
    fn dispatch(
        &mut self,
        io: &mut ElectionIo<'_>,
        sender: MemberId,
        message: &ElectionMessage,
        attached: &[u8],
    ) {
        let list = std::str::from_utf8(attached).unwrap_or_default();
        if !may_send(io, sender, message) {
            io.ctx.stats.election_ignored += 1;
            return;
        }
        let own_term = self.campaign.leadership.own_term();
        match (*message, &mut self.voter) {
            (ElectionMessage::Prepare(prepare), Some(voter)) => {
                voter.on_prepare(io, sender, &prepare);
            }
            (ElectionMessage::Accept(accept), Some(voter)) => voter.on_accept(io, sender, &accept),
            (ElectionMessage::Release { ballot, successor }, Some(voter)) => {
                voter.keep_note(io.now, io.local, attached);
                voter.on_release(io, sender, ballot, successor);
            }
            (ElectionMessage::TermAsk(ballot), Some(voter)) => {
                voter.on_term_query(io, sender, ballot, self.list_store.is_written);
            }
            (ElectionMessage::TermTell { place, ballot, floor }, Some(voter)) => {
                voter.on_term_reply(io, place, ballot, floor, attached);
            }
            (ElectionMessage::ListAsk(ballot), Some(voter)) => {
                self.list_store.on_list_query(io, voter, sender, ballot);
            }
            (ElectionMessage::ListSet { ballot, term }, Some(voter)) => {
                let proposal = ListProposal { ballot, term, list };
                self.list_store.on_list_proposal(io, voter, sender, proposal);
            }
            (ElectionMessage::Promise { place, vote }, _) => {
                self.campaign.on_promise(io, place, &vote, attached);
            }
            (ElectionMessage::Accepted { place, grant, durable }, _) => {
                self.campaign.on_accepted(io, place, &grant, durable);
                let term_now = self.campaign.leadership.own_term();
                let is_elected = term_now.is_some() && term_now != own_term;
                if is_elected {
                    self.peers.next = io.now; // a leader watches the states of the voters
                }
            }
            (ElectionMessage::Released { place, ballot }, _) => {
                self.campaign.leadership.transfer.on_released(io, place, ballot);
            }
            (ElectionMessage::Handoff(_), _) => self.campaign.on_handoff(io),
            (ElectionMessage::Free(_), _) => self.campaign.on_lease_free(io),
            (ElectionMessage::ListTell { place, ballot, durable, written, term }, _) => {
                let reply = ListReply { ballot, durable, written, term, list };
                let proposer = &mut self.campaign.leadership.list_proposer;
                if let Some(own_term) = own_term
                    && let Some(chosen) = proposer.on_list_reply(io, own_term, place, reply)
                {
                    self.adopt_list(io, io.voters.version + 1, &chosen);
                }
            }
            (ElectionMessage::ListNews { .. }, _) | (_, None) => {}
        }
    }
}

/// Returns whether this node or `other` leads, and the application of the second one waits for the lead.
fn is_transfer_due(io: &ElectionIo<'_>, other: MemberId) -> bool {
    let both = || io.candidates.iter(io.ctx).filter(|(id, _)| [SELF, other].contains(id));
    both().any(|(_, member)| member.is_leader)
        && both().any(|(_, member)| !member.is_leader && member.candidacy.seeks)
}

/// Returns whether a member may send a message. A request must come from the process that its ballot names,
/// so that no process uses the lease of another. A response must come from the voter at its index, so that
/// no voter counts twice.
fn may_send(io: &ElectionIo<'_>, sender: MemberId, message: &ElectionMessage) -> bool {
    let is_owner = owner_of(io.ctx, sender) == Some(message.ballot().owner);
    let index = io.voters.index_of_member(io.ctx, sender);
    let has_exited = |member: &Member| io.candidates.has_exited(member.short_id);
    match *message {
        // A late Accept of a process that has exited would restore the record that its will has cleared.
        ElectionMessage::Accept(_) => {
            is_owner && !io.ctx.members.get(sender).is_some_and(has_exited)
        }
        ElectionMessage::Prepare(_)
        | ElectionMessage::Release { .. }
        | ElectionMessage::Handoff(_)
        | ElectionMessage::TermAsk(_)
        | ElectionMessage::ListAsk(_)
        | ElectionMessage::ListSet { .. } => is_owner,
        ElectionMessage::Promise { place, .. }
        | ElectionMessage::Accepted { place, .. }
        | ElectionMessage::Released { place, .. }
        | ElectionMessage::TermTell { place, .. }
        | ElectionMessage::ListTell { place, .. } => index == Some(place),
        ElectionMessage::Free(_) => index.is_some(),
        ElectionMessage::ListNews { .. } => true,
    }
}
