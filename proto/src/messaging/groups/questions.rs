//! The events to which the application has not replied yet.

use super::group::Group;
use crate::context::Context;
use crate::ids::{GroupId, PeerRef};
use crate::limits;
use crate::messaging::transport::RequestTerms;
use crate::support::ordered::Ordered;
use crate::support::sorted::SortedMap;
use crate::time::Time;
use crate::timers::MessagingTimer;

/// What happens with a reply of the application.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Purpose {
    /// It responds to the request with this number. The number of a request of this node is its ticket.
    Answer(u64),
    /// It is the application's state, which the other member gets.
    State,
    /// It is the state of an application that leaves. Any member that stays can get it.
    LastState,
    /// The application has merged the other member's state.
    Merged,
}

/// Who waits for a reply.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Caller {
    /// An engine: the question is no request of an application.
    Engine,
    Waiting,
    /// The caller has given up. A refusal still shows its node that this application works.
    Cancelled,
    /// Nothing can be sent for the request, whose number may now belong to another one.
    Gone,
}

#[derive(Clone, Copy)]
pub(super) struct GroupQuestion {
    pub(super) since: Time,
    pub(super) peer: PeerRef,
    pub(super) purpose: Purpose,
    pub(super) caller: Caller,
    /// Only requests of applications have terms.
    pub(super) terms: Option<RequestTerms>,
    /// Whether its handler has found no credit for a part, and has not been told of new credit.
    pub(super) awaits_credit: bool,
}

impl GroupQuestion {
    /// Returns a question of an engine.
    pub(super) const fn new(since: Time, peer: PeerRef, purpose: Purpose) -> Self {
        Self { since, peer, purpose, caller: Caller::Engine, terms: None, awaits_credit: false }
    }

    /// Returns when the caller gives up.
    pub(super) fn deadline(&self) -> Option<Time> {
        self.terms.map(|terms| self.since + terms.remaining)
    }

    /// Returns whether an application still waits for the response.
    pub(super) fn is_awaited(&self, now: Time) -> bool {
        self.caller == Caller::Waiting && self.deadline().is_none_or(|deadline| now < deadline)
    }

    pub(super) const fn is_abandoned(&self) -> bool {
        matches!(self.caller, Caller::Cancelled | Caller::Gone)
    }

    /// Returns the number by which feedback can name the request.
    const fn number(&self) -> Option<u64> {
        match (self.purpose, self.caller) {
            (Purpose::Answer(number), Caller::Waiting) => Some(number),
            _ => None,
        }
    }
}

#[derive(Default)]
struct OfPeer {
    count: usize,
    /// The ids of the requests whose callers wait, by their numbers.
    ids: Ordered<u64, u64>,
}

/// The numbers of open requests of applications in one group.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
struct RequestCounts {
    awaited: usize,
    abandoned: usize,
}

impl RequestCounts {
    const fn of(&mut self, caller: Caller) -> Option<&mut usize> {
        match caller {
            Caller::Engine => None,
            Caller::Waiting => Some(&mut self.awaited),
            Caller::Cancelled | Caller::Gone => Some(&mut self.abandoned),
        }
    }
}

/// The questions of all groups, by the ids of their events.
#[derive(Default)]
pub(super) struct Questions {
    open: Ordered<u64, GroupQuestion>,
    peers: SortedMap<PeerRef, OfPeer>,
    requests: SortedMap<GroupId, RequestCounts>,
}

impl Questions {
    /// Adds a question and returns its id. At the limit, the member's oldest abandoned one is dropped, or else its
    /// oldest one: the application has most likely forgotten it.
    pub(super) fn add(&mut self, ctx: &mut Context, question: GroupQuestion) -> u64 {
        let peer = question.peer;
        if self.is_full(peer) {
            let abandoned = self.open.first_key_of(|open| open.peer == peer && open.is_abandoned());
            let oldest = abandoned.or_else(|| self.open.first_key_of(|open| open.peer == peer));
            oldest.into_iter().for_each(|id| self.remove(id));
        }
        let (id, of_peer) =
            (ctx.next_token(), self.peers.get_or_insert_with(peer, OfPeer::default));
        of_peer.count += 1;
        if let Some(number) = question.number() {
            of_peer.ids.insert(number, id);
            ctx.stats.requests_received += 1;
        }
        if let Some(deadline) = question.deadline() {
            ctx.timers.arm_by(deadline, MessagingTimer::GroupDeadlines);
        }
        self.open.insert(id, question);
        self.count(&question, 1);
        id
    }

    fn count(&mut self, question: &GroupQuestion, change: isize) {
        let counts = self.requests.get_or_insert_with(question.peer.group, RequestCounts::default);
        if let Some(count) = counts.of(question.caller) {
            *count = count.saturating_add_signed(change);
        }
    }

    /// Returns whether the application has as many open requests as it accepts. In a served group, an abandoned
    /// request counts until its handler has ended. An application that reads the events itself need not reply to one.
    pub(super) fn is_at_limit(&self, group: &Group) -> bool {
        let open = |counts: &RequestCounts| {
            counts.awaited + if group.is_served { counts.abandoned } else { 0 }
        };
        group.max_requests > 0
            && self.requests.get(&group.id).map_or(0, open) >= group.max_requests as usize
    }

    /// Returns the numbers of the requests for which a member waits.
    pub(super) fn numbers(&self, peer: PeerRef) -> impl Iterator<Item = u64> {
        let ids = self.peers.get(&peer).into_iter().flat_map(|of_peer| of_peer.ids.values());
        ids.filter_map(|id| self.open.get(*id)?.number())
    }

    pub(super) fn is_full(&self, peer: PeerRef) -> bool {
        self.peers.get(&peer).is_some_and(|of_peer| of_peer.count >= limits::GROUP_REQUESTS)
    }

    pub(super) fn get(&self, id: u64) -> Option<GroupQuestion> {
        self.open.get(id).copied()
    }

    /// Returns the id of a member's request with this number, if its caller waits.
    pub(super) fn find(&self, peer: PeerRef, number: u64) -> Option<u64> {
        self.peers.get(&peer)?.ids.get(number).copied()
    }

    /// Returns whether a member waits for the response to any request.
    pub(super) fn is_awaited_by(&self, peer: PeerRef) -> bool {
        self.peers.get(&peer).is_some_and(|of_peer| of_peer.ids.len() > 0)
    }

    pub(super) fn set_awaits_credit(&mut self, id: u64, awaits_credit: bool) {
        if let Some(question) = self.open.get_mut(id) {
            question.awaits_credit = awaits_credit;
        }
    }

    /// Notes that the caller of a request no longer waits.
    pub(super) fn abandon(&mut self, id: u64, caller: Caller) {
        let Some(question) = self.open.get_mut(id) else { return };
        if let Some((number, of_peer)) = question.number().zip(self.peers.get_mut(&question.peer)) {
            of_peer.ids.remove(number);
        }
        let before = *question;
        question.caller = caller;
        self.count(&before, -1);
        self.count(&GroupQuestion { caller, ..before }, 1);
    }

    pub(super) fn remove(&mut self, id: u64) {
        let Some(question) = self.open.remove(id) else { return };
        self.count(&question, -1);
        if let Some(of_peer) = self.peers.get_mut(&question.peer) {
            of_peer.count -= 1;
            question.number().and_then(|number| of_peer.ids.remove(number));
        }
    }

    /// Removes the questions that are selected, and the entries of members and groups that have none.
    pub(super) fn remove_all(&mut self, is_selected: impl Fn(&GroupQuestion) -> bool) {
        self.ids(is_selected).into_iter().for_each(|id| self.remove(id));
        self.peers.retain(|_, of_peer| of_peer.count > 0);
        self.requests.retain(|_, counts| *counts != RequestCounts::default());
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = &GroupQuestion> {
        self.open.values()
    }

    pub(super) fn any(&self, matches: impl Fn(&GroupQuestion) -> bool) -> bool {
        self.iter().any(matches)
    }

    pub(super) fn ids(&self, matches: impl Fn(&GroupQuestion) -> bool) -> Vec<u64> {
        self.open.keys_of(matches)
    }

    pub(super) fn ids_of(&self, group: GroupId) -> Vec<u64> {
        self.ids(|question| question.peer.group == group)
    }

    pub(super) fn len(&self) -> usize {
        self.open.len()
    }
}
