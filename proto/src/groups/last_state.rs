//! A member that leaves a group gives its state to a member that stays.
//!
//! It may be the only one with some entries: their sender was killed, or the others were cut off or missed
//! messages. The program is asked right before its last event, so the state includes all that it has
//! received, also the state of other members that leave.

use std::sync::Arc;
use std::time::Duration;

use crate::api::event::GroupEvent;
use crate::context::Context;
use crate::groups::Groups;
use crate::groups::calls::own_ticket;
use crate::groups::entry::SharedState;
use crate::groups::frame::GroupFrameKind;
use crate::groups::messages::Purpose;
use crate::groups::peer::Peer;
use crate::members::{MemberId, SELF};
use crate::output::Notice;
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
        peer.sending.epoch == self.frame.0 && peer.sending.acknowledged >= self.frame.1
    }

    fn has_merged(&self, peer: &Peer) -> bool {
        self.has_received(peer) && peer.sending.unanswered().all(|number| number != self.frame.1)
    }
}

impl Groups {
    /// Asks the program for its state, if a member that shares state stays in the group.
    pub(super) fn ask_last_state(&mut self, ctx: &mut Context, now: Time, group_id: u64) {
        let Some(group) = self.joined.get(&group_id) else { return };
        let shares_state = group.exchange.published() != SharedState::None;
        if shares_state && group.peers.values().any(|peer| peer.entry.shares_state()) {
            let id = self.asked.add(ctx, now, (group_id, SELF), Purpose::LastState);
            let event = GroupEvent::State { node: None, id, wanted: true, bytes: Arc::default() };
            ctx.notices.push_back(Notice::Group { group: group_id, event });
        }
    }

    /// Takes the program's answer, and sends it to the first member.
    pub(super) fn on_last_state(
        &mut self,
        ctx: &mut Context,
        now: Time,
        group_id: u64,
        state: Arc<[u8]>,
    ) {
        let leaving = self.joined.get_mut(&group_id).and_then(|group| group.leaving.as_mut());
        if let Some(leaving) = leaving {
            leaving.last_state = Some(LastState { state, heirs: Vec::new() });
            self.pass_on_last_state(ctx, now, group_id);
        }
    }

    /// Sends the state to another member if that is due. Returns whether it can still become due.
    pub(super) fn pass_on_last_state(&mut self, ctx: &mut Context, now: Time, id: u64) -> bool {
        let Some(group) = self.joined.get_mut(&id) else { return false };
        let Some(leaving) = &mut group.leaving else { return false };
        let Some(mut last) = leaving.last_state.take() else { return false };
        let staying = last.heirs.iter().filter_map(|heir| {
            Some((heir, group.peers.get(&heir.member).filter(|peer| peer.left.is_none())?))
        });
        let received = staying.clone().filter(|(heir, peer)| heir.has_received(peer)).count();
        if received >= MAX_HEIRS || staying.clone().any(|(heir, peer)| heir.has_merged(peer)) {
            return false;
        }
        let is_due = staying.clone().all(|(heir, _)| now >= heir.sent + PATIENCE);
        let candidates = group.peers.iter().filter(|(id, peer)| {
            let is_new = last.heirs.iter().all(|heir| heir.member != **id);
            is_new && peer.entry.shares_state() && leaving.waits_for(peer, now)
        });
        // In a rolling update, the youngest process stays longest.
        let started = |id| ctx.members.get(id).map(|member| member.identity.generation);
        let next = candidates.max_by_key(|(id, peer)| (!peer.sending.has_queued(), started(**id)));
        let next = next.map(|(id, _)| *id);
        if let Some(member) = next.filter(|_| is_due) {
            let (kind, ticket) = (GroupFrameKind::State, own_ticket(ctx));
            let payloads = std::slice::from_ref(&last.state);
            self.queue(ctx, now, (id, &[member]), (kind, payloads), Some(ticket));
            let sending = self.peer(id, member).map(|peer| &peer.sending);
            let frame = sending.and_then(|it| Some((it.epoch, it.unanswered().last()?)));
            last.heirs.extend(frame.map(|frame| Heir { member, frame, sent: now }));
        }
        if let Some(leaving) = self.joined.get_mut(&id).and_then(|group| group.leaving.as_mut()) {
            leaving.last_state = Some(last);
        }
        next.is_some()
    }
}
