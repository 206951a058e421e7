//! What each role of the election may use while it handles an input.

use std::collections::VecDeque;
use std::time::Duration;

use super::candidates::Candidates;
use super::succession::Inheritance;
use super::voter_list::VoterList;
use crate::api::config::Settings;
use crate::api::lighthouses::LighthouseEntry;
use crate::context::Context;
use crate::coordination::lead::LeaseChanges;
use crate::coordination::write_watch::WriteWatch;
use crate::limits;
use crate::membership::members::{MemberId, SELF};
use crate::output::Transmit;
use crate::time::Time;
use crate::wire::{ElectionMessage, MAX_PIECE_BYTES, Message, PacketWriter, Record};

/// Interval at which a message is retransmitted to the voters that have not responded.
pub(super) const RESEND: Duration = Duration::from_millis(100);

/// The state of the rest of the engine that decides whether this node takes part in the election.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ElectionConditions {
    /// This node reaches enough voters to lead. Safety does not depend on this: only the lease keeps two leaders apart.
    pub(crate) has_quorum: bool,
    /// This node is leaving the cluster.
    pub(crate) is_leaving: bool,
    /// Another running process uses the name of this node, or may use it.
    pub(crate) name_taken: bool,
    /// The voters of another list may elect a leader of their own.
    pub(crate) is_stopped: bool,
    /// This node has copied the claims for its present list.
    pub(crate) has_claims: bool,
    pub(crate) claim_writes: WriteWatch,
}

impl ElectionConditions {
    /// Returns whether this node may campaign, or keep its lease.
    const fn may_lead(self, settings: &Settings) -> bool {
        settings.leader_eligible && self.has_quorum && self.may_vote()
    }

    /// Two processes with one name would vote twice, and the voters of conflicting lists could elect two leaders.
    pub(super) const fn may_vote(self) -> bool {
        !self.is_leaving && !self.name_taken && !self.is_stopped
    }
}

/// What the engine must do after an input of the election.
#[derive(Debug, Default, PartialEq, Eq)]
#[must_use]
pub(crate) struct ElectionEffects {
    pub(crate) leases: LeaseChanges,
    /// The new voter list, if it has changed.
    pub(crate) voters: Option<Vec<LighthouseEntry>>,
    /// This node has been elected.
    pub(crate) began: Option<Elected>,
    /// This node continues to lead, but in this higher term.
    pub(crate) continued: Option<u64>,
    /// The tenure of this node has ended. The engine must call `release_lease`.
    pub(crate) ended: bool,
    /// A conflict of lists has stopped the election, or has ended. The engine must call `on_candidacy_changed`.
    pub(crate) stop_changed: bool,
    /// This node has used its last ballot counter, and that round is no longer open.
    pub(crate) needs_generation: bool,
}

/// The beginning of a tenure.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Elected {
    pub(crate) term: u64,
    pub(crate) inherited: Inheritance,
}

/// A message from this node to itself.
pub(super) struct OwnMessage {
    pub(super) message: ElectionMessage,
    pub(super) attached: Vec<u8>,
}

/// The context of one input of the election, and the outputs that the roles produce for it.
pub(crate) struct ElectionIo<'a> {
    pub(super) ctx: &'a mut Context,
    pub(super) now: Time,
    pub(super) local: ElectionConditions,
    pub(super) voters: &'a mut VoterList,
    pub(super) candidates: &'a mut Candidates,
    pub(super) own_messages: VecDeque<OwnMessage>,
    pub(super) effects: ElectionEffects,
    pub(super) must_rearm: bool,
}

impl ElectionIo<'_> {
    /// Notes that a deadline has changed. The timer is armed when the role has returned.
    pub(super) const fn rearm(&mut self) {
        self.must_rearm = true;
    }

    pub(super) const fn may_lead(&self) -> bool {
        self.local.may_lead(&self.ctx.settings)
    }

    /// Returns when this node may campaign if the lease is free from `free_at` on.
    pub(super) fn campaign_time(&mut self, free_at: Time) -> Time {
        free_at + self.candidates.own_delay(self.ctx, self.voters.timing.lease)
    }

    /// Sends a message to one member.
    pub(super) fn send(&mut self, to: MemberId, message: ElectionMessage) {
        self.send_with(to, message, &[]);
    }

    /// Sends a message that carries a voter list or a handover note.
    pub(super) fn send_with(&mut self, to: MemberId, message: ElectionMessage, attached: &[u8]) {
        if to == SELF {
            self.own_messages.push_back(OwnMessage { message, attached: attached.to_vec() });
        } else {
            send_datagram(self.ctx, self.voters.configuration, to, message, attached);
        }
    }

    /// Sends a message to a set of voters.
    pub(super) fn send_to_voters(&mut self, voters: u16, message: ElectionMessage) {
        self.send_to_voters_with(voters, message, &[]);
    }

    /// Sends a message that carries a list or a note to a set of voters.
    pub(super) fn send_to_voters_with(
        &mut self,

        voters: u16,
        message: ElectionMessage,
        attached: &[u8],
    ) {
        for index in (0..16_u8).filter(|index| voters >> index & 1 != 0) {
            if let Some(id) = self.voters.member_at(self.ctx, index) {
                self.send_with(id, message, attached);
            }
        }
    }
}

/// Sends a message to another member.
pub(super) fn send_datagram(
    ctx: &mut Context,
    configuration: u64,
    to: MemberId,
    message: ElectionMessage,
    attached: &[u8],
) {
    let Some(address) = ctx.members.address_of(to) else { return };
    let is_note =
        matches!(message, ElectionMessage::Release { .. } | ElectionMessage::Promise { .. });
    let message = Message::Elect { from: ctx.short_id(), configuration, word: message };
    // The leader that proposed the list may send larger datagrams than this node. Without the
    // list the election would stall, so it is sent even if the network must fragment it.
    let needed = if is_note { 0 } else { attached.len() + limits::LIST_OVERHEAD };
    let max_bytes = needed.max(ctx.settings.max_datagram_bytes as usize);
    let mut bytes = Vec::with_capacity(128);
    let mut packet = PacketWriter::new(&mut bytes, ctx.cluster_tag, &message, max_bytes);
    // A note is sent whole or not at all. Without it, the next leader waits longer.
    let piece_bytes = if is_note { usize::MAX } else { MAX_PIECE_BYTES };
    let is_complete =
        attached.chunks(piece_bytes).all(|piece| packet.push(&Record::Piece(piece.into())));
    if !is_complete && !is_note {
        return;
    }
    ctx.stats.election_sent += 1;
    ctx.transmits.push_back(Transmit::Datagram { to: address, bytes });
}
