//! The events to which the application has not replied yet.

use crate::context::Context;
use crate::ids::{GroupId, PeerRef};
use crate::limits;
use crate::support::ordered::Ordered;
use crate::support::sorted::SortedMap;
use crate::time::Time;

/// What happens with a reply of the application.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Purpose {
    /// It answers the request with this number. The number of a request of this node is its ticket.
    Answer(u64),
    /// It is the application's state, which the other member gets.
    State,
    /// It is the state of an application that leaves. Any member that stays can get it.
    LastState,
    /// The application has merged the other member's state.
    Merged,
}

#[derive(Clone, Copy)]
pub(super) struct GroupQuestion {
    pub(super) since: Time,
    pub(super) peer: PeerRef,
    pub(super) purpose: Purpose,
}

/// The questions of all groups, by the ids of their events.
#[derive(Default)]
pub(super) struct Questions {
    open: Ordered<u64, GroupQuestion>,
    /// The number of open questions of each member.
    counts: SortedMap<PeerRef, usize>,
}

impl Questions {
    /// Adds a question and returns its id. At the limit, the member's oldest one is dropped: the application has most
    /// likely forgotten it.
    pub(super) fn add(
        &mut self,
        ctx: &mut Context,
        now: Time,
        peer: PeerRef,
        purpose: Purpose,
    ) -> u64 {
        if self.is_full(peer)
            && let Some(oldest) = self.open.first_key_of(|question| question.peer == peer)
        {
            self.remove(oldest);
        }
        *self.counts.get_or_insert_with(peer, || 0) += 1;
        let id = ctx.next_token();
        self.open.insert(id, GroupQuestion { since: now, peer, purpose });
        id
    }

    pub(super) fn is_full(&self, peer: PeerRef) -> bool {
        self.counts.get(&peer).is_some_and(|count| *count >= limits::GROUP_REQUESTS)
    }

    pub(super) fn get(&self, id: u64) -> Option<GroupQuestion> {
        self.open.get(id).copied()
    }

    pub(super) fn remove(&mut self, id: u64) {
        if let Some(count) =
            self.open.remove(id).and_then(|question| self.counts.get_mut(&question.peer))
        {
            *count -= 1;
        }
    }

    pub(super) fn retain(&mut self, keeps: impl Fn(&GroupQuestion) -> bool) {
        self.open.retain(keeps);
        self.counts.clear();
        for question in self.open.values() {
            *self.counts.get_or_insert_with(question.peer, || 0) += 1;
        }
    }

    pub(super) fn any(&self, matches: impl Fn(&GroupQuestion) -> bool) -> bool {
        self.open.values().any(matches)
    }

    pub(super) fn ids_of(&self, group: GroupId) -> Vec<u64> {
        self.open.keys_of(|question| question.peer.group == group)
    }

    pub(super) fn len(&self) -> usize {
        self.open.len()
    }
}
