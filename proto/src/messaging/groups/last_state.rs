//! A member that leaves a group gives its state to a member that stays.
//!
//! It may be the only one with some entries: their sender was killed, or the others were cut off or missed
//! messages. The program is asked right before its last event, so the state includes all that it has
//! received, also the state of other members that leave.

use std::sync::Arc;
use std::time::Duration;

use super::group::{Group, GroupIo};
use super::peer::Peer;
use super::questions::Purpose;
use crate::ids::Ticket;
use crate::membership::members::{MemberId, SELF};
use crate::membership::roles::SharedState;
use crate::messaging::transport::GroupFrameKind;
use crate::time::Time;

/// Time after which another member gets the state too, if the last one has not merged it.
const PATIENCE: Duration = Duration::from_secs(1);
/// Number of members after which no further one gets the state, if all have it in their queues.
const MAX_HEIRS: usize = 3;

/// The state of a program that leaves, until another program has merged it.
pub(super) struct LastState {
    state: Arc<[u8]>,
    /// The members to which it was sent, each once.
    heirs: Vec<Heir>,
}

struct Heir {
    member: MemberId,
    /// Epoch and number of the frame with the state.
    frame: (u64, u64),
    sent: Time,
}

impl Heir {
    fn has_received(&self, peer: &Peer) -> bool {
        let (epoch, acknowledged) = peer.channel.sending.progress();
        epoch == self.frame.0 && acknowledged >= self.frame.1
    }

    fn has_merged(&self, peer: &Peer) -> bool {
        self.has_received(peer)
            && peer.channel.sending.unanswered().all(|number| number != self.frame.1)
    }
}

impl Group {
    /// Asks the application for its state, if a member that shares state stays in the group.
    pub(super) fn ask_last_state(&self, io: &mut GroupIo<'_>) {
        let shares_state = self.exchange.published() != SharedState::None;
        if shares_state && self.peers.values().any(|peer| peer.role.shares_state()) {
            self.exchange.ask_for_state(io, SELF, Purpose::LastState);
        }
    }

    /// Takes the application's reply, and sends it to the first member.
    pub(super) fn on_last_state(&mut self, io: &mut GroupIo<'_>, state: Arc<[u8]>) {
        debug_assert!(self.leaving.is_some(), "only a node that leaves asks for the last state");
        if let Some(leaving) = &mut self.leaving {
            leaving.last_state = Some(LastState { state, heirs: Vec::new() });
            self.pass_on_last_state(io);
        }
    }

    /// Sends the state to another member if that is due. Returns whether it can still become due.
    pub(super) fn pass_on_last_state(&mut self, io: &mut GroupIo<'_>) -> bool {
        let (now, peers) = (io.now, &mut self.peers);
        let Some(leaving) = &mut self.leaving else { return false };
        let Some(mut last) = leaving.last_state.take() else { return false };
        let staying = last.heirs.iter().filter_map(|heir| {
            Some((heir, peers.get(&heir.member).filter(|peer| peer.left.is_none())?))
        });
        let received = staying.clone().filter(|(heir, peer)| heir.has_received(peer)).count();
        if received >= MAX_HEIRS || staying.clone().any(|(heir, peer)| heir.has_merged(peer)) {
            return false;
        }
        let is_due = staying.clone().all(|(heir, _)| now >= heir.sent + PATIENCE);
        let candidates = peers.iter().filter(|(id, peer)| {
            let is_new = last.heirs.iter().all(|heir| heir.member != **id);
            is_new && peer.role.shares_state() && leaving.waits_for(peer, now)
        });
        // In a rolling update, the youngest process stays longest.
        let started = |id| io.ctx.members.get(id).map(|member| member.identity.generation);
        let next =
            candidates.max_by_key(|(id, peer)| (!peer.channel.sending.has_queued(), started(**id)));
        let next = next.map(|(id, _)| *id);
        if let Some(peer) = next.filter(|_| is_due).and_then(|id| peers.get_mut(&id)) {
            let ticket = Ticket::of_engine(io.ctx);
            peer.request(io, GroupFrameKind::State, &last.state, ticket);
            let (member, sending) = (peer.id(), &peer.channel.sending);
            let frame = sending.unanswered().last().map(|number| (sending.progress().0, number));
            last.heirs.extend(frame.map(|frame| Heir { member, frame, sent: now }));
        }
        leaving.last_state = Some(last);
        next.is_some()
    }
}
