//! Groups: members of the cluster that exchange ordered messages, requests and state.
//!
//! [`Groups`] finds the group that an input is for, and a [`Group`] handles it. Frames travel through
//! [`transport`](crate::messaging::transport). [`SharedWork`] learns the members and their roles, and returns the
//! requests that it wants sent. Neither of them calls back.

pub(crate) mod abandoned;
pub(crate) mod backlog;
mod calls;
mod driver;
mod exchange;
mod farewell;
pub(crate) mod finishing;
pub(crate) mod flush;
mod group;
mod last_state;
mod leaving;
mod local_requests;
pub(crate) mod losses;
mod lost_requests;
pub(crate) mod map_frames;
mod membership;
pub(crate) mod message;
pub(crate) mod orphan;
mod peer;
mod questions;
pub(crate) mod reach;
mod receiving;
mod refusal;
mod replies;
pub(crate) mod report;
mod request_stats;
mod routing;
mod sending;
mod shared_work;
mod slow_members;
pub(crate) mod state;
mod stream_reader;
mod stream_watch;
pub(crate) mod streams;
mod subject_calls;
mod turn;

use std::cell::Cell;
use std::collections::VecDeque;
use std::sync::Arc;

use crate::api::error::{Error, Result};
use crate::api::event::GroupEvent;
use crate::context::Context;
use crate::ids::{GroupId, PeerRef, Ticket};
use crate::limits;
use crate::membership::members::{MemberId, SELF};
use crate::membership::roles::{Role, check_group_name};
use crate::messaging::Undelivered;
use crate::messaging::subjects::{Slice, Subjects};
use crate::messaging::transport::caller;
use crate::support::invariant::Invariant;
use crate::support::sorted::SortedMap;
use crate::support::token_bucket::WarningLimit;
use crate::time::Time;
use crate::timers::MessagingTimer;
use calls::OutgoingRequest;
use group::Shared;
use membership::MemberSummary;
use peer::Peer;
use questions::Caller;

pub(crate) use calls::RequestCall;
pub(crate) use group::{Env, Group, GroupIo, Participation};
pub(crate) use leaving::{awaits_response, has_open_requests, schedule_step, step_delay};
pub(crate) use local_requests::ask_self;
pub use refusal::Refusal;
pub(crate) use refusal::Reply;
pub use request_stats::RequestStats;
pub(crate) use sending::{Audience, check_payload};
pub(crate) use shared_work::{GroupSharing, KeyListRequest, SharedWork};
pub use subject_calls::SubjectCall;

/// The groups of this node.
#[derive(Default)]
pub(crate) struct Groups {
    joined: SortedMap<GroupId, Group>,
    names: SortedMap<Arc<str>, GroupId>,
    /// Counts the groups that calls have visited, for tests of their cost.
    visits: Cell<u64>,
    shared: Shared,
    /// The last groups with subjects that this node has left. If it joins one again before the members have noticed,
    /// they still store its subscriptions and presence entries.
    left_with_subjects: VecDeque<Arc<str>>,
    /// The tables of groups that this node has left, while they are being freed.
    discarded: SortedMap<GroupId, Subjects>,
    orphan_warning: WarningLimit,
}

/// The sizes of the tables that depend on other members.
pub(crate) struct GroupSizes {
    pub(crate) groups: usize,
    pub(crate) connections: usize,
    /// Former members for which messages are kept or counted.
    pub(crate) absent: usize,
    /// Requests that wait for the responses of other members.
    pub(crate) requests: usize,
    /// Requests of other members that wait for the application.
    pub(crate) questions: usize,
    /// The requests among them whose caller waits, or whose handler has not ended.
    pub(crate) open_requests: usize,
    pub(crate) kept_answers: usize,
}

/// What was open when this node gave up a group.
pub(crate) struct Unfinished {
    pub(crate) group: Arc<str>,
    /// How many messages each member has not acknowledged.
    pub(crate) messages: Undelivered,
    /// The number of requests that were cut off.
    pub(crate) requests: usize,
}

impl Groups {
    pub(crate) fn sizes(&self) -> GroupSizes {
        let Shared { transport, calls, questions, .. } = &self.shared;
        let is_served = |id| self.joined.get(&id).is_some_and(|group| group.is_served);
        let open = questions.iter().filter(|asked| {
            asked.caller == Caller::Waiting || (asked.is_abandoned() && is_served(asked.peer.group))
        });
        GroupSizes {
            groups: self.joined.len(),
            connections: transport.connections.len(),
            absent: transport.absent.len(),
            requests: calls.requests(),
            questions: questions.len(),
            open_requests: open.count(),
            kept_answers: transport.kept.len(),
        }
    }

    pub(crate) fn get(&self, id: GroupId) -> Option<&Group> {
        self.joined.get(&id)
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = &Group> {
        self.joined.values().inspect(|_| self.visits.update(|visits| visits + 1))
    }

    pub(crate) fn find(&self, name: &str) -> Option<&Group> {
        self.get(*self.names.get(name)?)
    }

    /// Calls a group. Returns `None` if this node has left it.
    pub(crate) fn with<R>(
        &mut self,
        env: Env<'_>,
        id: GroupId,
        call: impl FnOnce(&mut Group, &mut GroupIo<'_>) -> R,
    ) -> Option<R> {
        *self.visits.get_mut() += 1;
        Some(call(self.joined.get_mut(&id)?, &mut self.shared.io(env)))
    }

    /// Calls each group.
    pub(crate) fn each(
        &mut self,
        env: Env<'_>,
        mut call: impl FnMut(&mut Group, &mut GroupIo<'_>),
    ) {
        *self.visits.get_mut() += self.joined.len() as u64;
        let io = &mut self.shared.io(env);
        self.joined.values_mut().for_each(|group| call(group, io));
    }

    /// Calls a member of a group, unless it is gone.
    fn with_peer(
        &mut self,
        env: Env<'_>,
        at: PeerRef,
        call: impl FnOnce(&mut Peer, &mut GroupIo<'_>),
    ) {
        self.with(env, at.group, |group, io| {
            group.peers.get_mut(&at.member).map(|peer| call(peer, io))
        });
    }

    /// Returns the role of this node in each group that it is not leaving.
    pub(crate) fn roles(&self, work: &dyn SharedWork) -> Vec<(Arc<str>, Role)> {
        let staying = self.iter().filter(|group| !group.is_leaving());
        staying.map(|group| (Arc::clone(&group.name), group.own_role(work))).collect()
    }

    /// Adds a group without members and returns its id. The caller publishes the new roles and then calls
    /// [`meet_members`](Self::meet_members).
    ///
    /// # Errors
    /// `invalid_config` for a name that is not accepted, `conflict` if the application is in the group,
    /// `busy` if it is in too many.
    pub(crate) fn join(
        &mut self,
        Env { ctx, now, work }: Env<'_>,
        name: &str,
        how: Participation,
    ) -> Result<GroupId> {
        check_group_name("group name", name)?;
        if self.find(name).is_some() {
            let text = format!("this cluster has joined the group {name:?} already");
            return Err(Error::conflict(text));
        }
        if self.joined.len() >= limits::GROUPS {
            let most = limits::GROUPS;
            let text = format!(
                "this node is in {most} groups, which is the limit, and cannot join {name:?}{}",
                orphan::as_cause(self)
            );
            return Err(Error::busy(text));
        }
        let mut group = Group::new(GroupId(ctx.next_token()), name.into(), how, now);
        group.routing.is_active = self.left_with_subjects.contains(&group.name);
        let id = group.id;
        work.add_group(id, Arc::clone(&group.name));
        self.names.insert(Arc::clone(&group.name), id);
        self.joined.insert(id, group);
        Ok(id)
    }

    /// Adds the members of a group that this node has just joined, and begins to look for their state.
    pub(crate) fn meet_members(&mut self, env: Env<'_>, id: GroupId) {
        let others = env.ctx.members.healthy_others();
        let news: Vec<_> = others.map(|(member, _)| MemberSummary::of(env.ctx, member)).collect();
        self.with(env, id, |group, io| {
            news.iter().for_each(|news| group.update_member(io, news));
            group.exchange.seek(io);
        });
    }

    /// Removes a group, and fails the calls that wait for its members.
    pub(crate) fn leave(&mut self, env: Env<'_>, id: GroupId) -> Option<Unfinished> {
        let mut group = self.joined.remove(&id)?;
        self.names.remove(&group.name);
        self.shared.leaving -= usize::from(group.is_leaving());
        let io = &mut self.shared.io(env);
        io.ctx.last_departure = io.now;
        io.work.remove_group(io.ctx, io.now, id);
        group.repeat_last_answers(io);
        leaving::send_ends(&mut group, io);
        leaving::warn_of_dead_members(&group, io);
        let messages = leaving::count_undelivered(&group, io.ctx);
        let requests = leaving::count_cut_off(&group, io);
        lost_requests::refuse_open(&group, io);
        group.routing.fail_calls(io.ctx);
        io.calls.end_requests(io.ctx, id);
        if group.routing.is_active {
            self.left_with_subjects.truncate(limits::GROUPS - 1);
            self.left_with_subjects.push_front(Arc::clone(&group.name));
        }
        if !group.is_closed() {
            group.emit(io.ctx, GroupEvent::Closed { error: None });
        }
        for peer in std::mem::take(&mut group.peers).into_values() {
            caller::release_by_datagram(&peer.channel, io.ctx);
            peer.close(io, false);
        }
        local_requests::reject_all(io, &group);
        abandoned::abandon_all(&mut group, io, None);
        io.questions.remove_all(|question| question.peer.group == id);
        io.transport.absent.leave(id);
        io.calls.stats.remove(&id);
        io.ctx.timers.disarm(MessagingTimer::GroupReview(id));
        io.ctx.timers.disarm(MessagingTimer::GroupState(id));
        // Large tables are freed in slices, so that the engine does not stall.
        if group.routing.is_active && self.discarded.len() < limits::GROUPS {
            self.discarded.insert(id, group.routing.subjects);
            io.ctx.timers.arm(io.now + routing::SLICE_INTERVAL, MessagingTimer::GroupSubjects(id));
        }
        Some(Unfinished { group: group.name, messages, requests })
    }

    /// Continues the work on a group's subjects, or frees a slice of them if this node has left it.
    pub(crate) fn subjects_timer(&mut self, env: Env<'_>, id: GroupId) {
        let Some(subjects) = self.discarded.get_mut(&id) else {
            self.with(env, id, |group, io| group.router().on_timer(io));
            return;
        };
        let slice = &mut Slice::new();
        subjects.discard(slice);
        if slice.is_used_up() {
            env.ctx
                .timers
                .arm(env.now + routing::SLICE_INTERVAL, MessagingTimer::GroupSubjects(id));
        } else {
            self.discarded.remove(&id);
        }
    }

    pub(crate) fn absence_timer(&mut self, env: Env<'_>, id: GroupId) {
        self.with(env, id, losses::absence_timer);
    }

    pub(crate) fn loss_timer(&mut self, env: Env<'_>, id: GroupId) {
        self.with(env, id, losses::report_due);
    }

    /// Returns whether this node leaves a group, and accepts no more messages for it.
    pub(crate) fn is_sealed(&self, id: GroupId) -> bool {
        self.get(id)
            .and_then(|group| group.leaving.as_ref())
            .is_some_and(|leaving| leaving.is_sealed)
    }

    /// Applies a change of a member to all groups.
    pub(crate) fn update_member(&mut self, env: Env<'_>, id: MemberId) {
        if !self.joined.is_empty() && id != SELF {
            if let Some(inbox) = &mut self.shared.map_inbox {
                inbox.has_member_change = true;
            }
            let news = MemberSummary::of(env.ctx, id);
            self.each(env, |group, io| group.update_member(io, &news));
        }
    }

    /// Notes that the application has read messages of this total cost. Senders that waited continue.
    pub(crate) fn read(&mut self, id: GroupId, cost: usize) {
        if let Some(group) = self.joined.get_mut(&id) {
            group.inbox.read(&mut self.shared.transport, cost);
        }
    }

    /// Returns whether an event with this id waits for the application's reply.
    pub(crate) fn awaits_reply(&self, id: u64) -> bool {
        self.shared.questions.get(id).is_some()
    }

    /// Returns whether the caller of the request with this id reads a stream.
    pub(crate) fn is_stream(&self, id: u64) -> bool {
        let terms = self.shared.questions.get(id).and_then(|asked| asked.terms);
        terms.is_some_and(|terms| terms.is_stream)
    }

    /// Returns the ids of the events of a group that wait for the application's reply.
    pub(crate) fn unanswered(&self, group: GroupId) -> Vec<u64> {
        self.shared.questions.ids_of(group)
    }

    /// Handles the application's reply to an event that [awaits](Self::awaits_reply) one, or the reason why
    /// it has none.
    ///
    /// # Errors
    /// `busy`.
    pub(crate) fn reply(&mut self, env: Env<'_>, id: u64, reply: Reply<'_>) -> Result<()> {
        let group = self.shared.questions.get(id).map(|question| question.peer.group);
        let replied =
            group.and_then(|group| self.with(env, group, |group, io| group.reply(io, id, reply)));
        replied.invariant("a question belongs to a joined group").unwrap_or(Ok(()))
    }

    /// Ends a call that has waited long enough for members to take its messages.
    pub(crate) fn delivery_timer(&mut self, env: Env<'_>, ticket: Ticket) {
        self.each(env, |group, io| {
            group.peers.values_mut().for_each(|peer| peer.give_up(io, ticket));
        });
    }

    /// Ends a request whose time is up.
    pub(crate) fn request_timer(&mut self, env: Env<'_>, ticket: Ticket) {
        if let Some(request) = self.shared.calls.request_timer(env.ctx, ticket) {
            self.with(env, request.group, |group, io| release(group, io, request));
        }
    }

    /// Frees the resources of a cancelled call. Its messages are still delivered.
    pub(crate) fn cancel(&mut self, env: Env<'_>, ticket: Ticket) {
        if let Some(request) = self.shared.calls.cancel(env.ctx, ticket) {
            self.with(env, request.group, |group, io| release(group, io, request));
        } else {
            self.joined.values_mut().for_each(|group| group.routing.cancel_query(ticket));
        }
    }

    pub(crate) fn slow_timer(&mut self, env: Env<'_>, at: PeerRef) {
        self.with_peer(env, at, Peer::slow_timer);
    }

    pub(crate) fn copies_timer(&mut self, env: Env<'_>, at: PeerRef) {
        self.with_peer(env, at, |peer, io| peer.channel.send_copies(io.ctx, io.now));
    }

    pub(crate) fn ack_timer(&mut self, env: Env<'_>, at: PeerRef) {
        self.with_peer(env, at, |peer, io| peer.channel.ack_timer(io.transport, io.ctx, io.now));
    }

    /// Returns whether frames of a member can still arrive on a connection.
    pub(crate) fn is_connected(&self, id: MemberId) -> bool {
        let mut peers = self.iter().filter_map(|group| group.peers.get(&id));
        peers.any(|peer| peer.channel.is_receiving() || peer.channel.sending.is_connected())
    }

    pub(crate) fn answers_timer(&mut self, ctx: &mut Context, now: Time) {
        self.shared.transport.kept.expire(ctx, now);
    }

    /// Returns the members whose applications do not read, each with the name of that group.
    pub(crate) fn stuck(&self) -> impl Iterator<Item = (MemberId, &Arc<str>)> {
        self.iter().flat_map(|group| {
            let stuck = group.peers.iter().filter(|(_, peer)| peer.is_logged_as_stuck);
            stuck.map(|(id, _)| (*id, &group.name))
        })
    }
}

/// Informs the members that have not responded to a request that has ended.
fn release(group: &mut Group, io: &mut GroupIo<'_>, request: OutgoingRequest) {
    for (member, number) in request.waiting {
        if member == SELF {
            abandoned::abandon(group, io, number, Caller::Gone);
        } else if let Some(peer) = group.peers.get_mut(&member) {
            peer.turn.note_unanswered(io.now, number);
            caller::release(&mut peer.channel, io.transport, io.ctx, io.now, number);
        }
    }
}

/// Returns how many groups all calls together have visited.
pub(crate) const fn visits(groups: &Groups) -> u64 {
    groups.visits.get()
}

/// The error of a call in a group that the application has left.
pub(crate) fn left() -> Error {
    Error::closed_because("this cluster has left the group")
}
