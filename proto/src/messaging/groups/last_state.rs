//! A member that leaves a group gives its state to a member that stays.
//!
//! It may be the only one with some entries: their sender was killed, or the others were cut off or missed
//! messages. The application is asked right before its last event, so the state includes all that it has
//! received, also the state of other members that leave.
//!
//! After each second without a response, the member sends its state to another one.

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
const MAX_RECEIVERS: usize = 3;

/// The state of an application that leaves, until another application has merged it.
pub(super) struct LastState {
    state: Arc<[u8]>,
    /// The members to which it was sent, each once.
    receivers: Vec<StateReceiver>,
}

struct StateReceiver {
    member: MemberId,
    /// Epoch and number of the frame with the state.
    epoch: u64,
    number: u64,
    sent: Time,
}

impl StateReceiver {
    fn has_received(&self, peer: &Peer) -> bool {
        let (epoch, acknowledged) = peer.channel.sending.progress();
        epoch == self.epoch && acknowledged >= self.number
    }

    /// The state is a request, to which the member responds once its application has merged it.
    fn has_merged(&self, peer: &Peer) -> bool {
        self.has_received(peer)
            && peer.channel.sending.unanswered().all(|number| number != self.number)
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
            leaving.last_state = Some(LastState { state, receivers: Vec::new() });
            self.pass_on_last_state(io);
        }
    }

    /// Sends the state to another member if that is due. Returns whether it can still become due.
    pub(super) fn pass_on_last_state(&mut self, io: &mut GroupIo<'_>) -> bool {
        let (now, peers) = (io.now, &mut self.peers);
        let Some(leaving) = &mut self.leaving else { return false };
        let Some(mut last) = leaving.last_state.take() else { return false };
        // A receiver that leaves too would take the state with it, so it does not count.
        let staying = last.receivers.iter().filter_map(|receiver| {
            Some((receiver, peers.get(&receiver.member).filter(|peer| peer.left.is_none())?))
        });
        let received =
            staying.clone().filter(|(receiver, peer)| receiver.has_received(peer)).count();
        if received >= MAX_RECEIVERS
            || staying.clone().any(|(receiver, peer)| receiver.has_merged(peer))
        {
            return false;
        }
        let is_due = staying.clone().all(|(receiver, _)| now >= receiver.sent + PATIENCE);
        let candidates = peers.iter().filter(|(id, peer)| {
            let is_new = last.receivers.iter().all(|receiver| receiver.member != **id);
            is_new && peer.role.shares_state() && leaving.waits_for(peer, now)
        });
        // Prefers a member without a backlog, and then the youngest process, which stays longest in
        // a rolling update.
        let started = |id| io.ctx.members.get(id).map(|member| member.identity.generation);
        let next =
            candidates.max_by_key(|(id, peer)| (!peer.channel.sending.has_queued(), started(**id)));
        let next = next.map(|(id, _)| *id);
        if let Some(peer) = next.filter(|_| is_due).and_then(|id| peers.get_mut(&id)) {
            let ticket = Ticket::of_engine(io.ctx);
            peer.request(io, GroupFrameKind::State, &last.state, ticket);
            let (member, sending) = (peer.id(), &peer.channel.sending);
            if let Some(number) = sending.unanswered().last() {
                let epoch = sending.epoch();
                last.receivers.push(StateReceiver { member, epoch, number, sent: now });
            }
        }
        leaving.last_state = Some(last);
        next.is_some()
    }
}
