//! Received requests for which no caller waits any more: it has cancelled the request, its time has passed, or it is
//! gone.
//!
//! The driver gets a notice, so that it stops the handler, and drops the request if no handler has begun it.
//!
//! If the handler still responds, the node sends a rejection instead, so a stream that was cut short never looks
//! complete.
//!
//! A request carries its remaining time, and whether the caller reads a stream.

use std::time::Duration;

use super::group::{Group, GroupIo};
use super::questions::{Caller, GroupQuestion, Purpose};
use super::{Env, Groups};
use crate::ids::GroupId;
use crate::membership::members::{MemberId, SELF};
use crate::messaging::transport::Feedback;
use crate::output::Notice;
use crate::time::Time;
use crate::timers::MessagingTimer;

/// The reason for which an abandoned request is rejected.
pub(super) const ABANDONED: &str = "the request was cancelled, or its time has passed";
/// Minimum interval between two searches for expired requests, each of which visits all open ones.
const SEARCH_INTERVAL: Duration = Duration::from_millis(1);

/// Records that the caller of a request no longer waits, and notifies the driver once. `caller` is the reason. The
/// request stays open while a reply can still be sent, or a handler must still end it.
pub(super) fn abandon(group: &mut Group, io: &mut GroupIo<'_>, id: u64, caller: Caller) {
    let Some(question) = io.questions.get(id) else { return };
    let member = question.peer.member;
    if question.caller == Caller::Waiting {
        io.ctx.stats.requests_abandoned += 1;
        io.ctx.notices.push_back(Notice::RequestCancelled { group: group.id.0, id });
        if let Purpose::Answer(number) = question.purpose
            && let Some(peer) = group.peers.get_mut(&member).filter(|_| caller == Caller::Cancelled)
        {
            peer.channel.receiving.streams.free_parts(number, Feedback::Release);
        }
    }
    // A call of this node ends by itself, and needs no refusal.
    let is_gone = caller == Caller::Gone || question.caller == Caller::Gone || member == SELF;
    // In a served group, the driver replies even to abandoned requests, so they stay until then.
    match (is_gone, group.is_served) {
        (true, false) => io.questions.remove(id),
        (true, true) => io.questions.abandon(id, Caller::Gone),
        (false, _) => io.questions.abandon(id, Caller::Cancelled),
    }
}

/// Abandons the requests of a member that is gone or has begun another numbering, or those of all members.
pub(super) fn abandon_all(group: &mut Group, io: &mut GroupIo<'_>, member: Option<MemberId>) {
    let ids = io.questions.ids(|question| {
        question.peer.group == group.id
            && member.is_none_or(|member| member == question.peer.member)
            && question.caller != Caller::Engine
    });
    ids.into_iter().for_each(|id| abandon(group, io, id, Caller::Gone));
}

/// Abandons the requests whose deadline has passed.
pub(crate) fn deadlines_timer(groups: &mut Groups, env: Env<'_>) {
    let io = &mut groups.shared.io(env);
    let is_waiting = |question: &GroupQuestion| question.caller == Caller::Waiting;
    for id in io.questions.ids(|question| is_waiting(question) && !question.is_awaited(io.now)) {
        let group = io.questions.get(id).and_then(|asked| groups.joined.get_mut(&asked.peer.group));
        group.into_iter().for_each(|group| abandon(group, io, id, Caller::Cancelled));
    }
    let waiting = io.questions.iter().filter(|question| is_waiting(question));
    if let Some(next) = waiting.filter_map(GroupQuestion::deadline).min() {
        io.ctx.timers.arm(next.max(io.now + SEARCH_INTERVAL), MessagingTimer::GroupDeadlines);
    }
}

/// Returns when the caller of a request gives up, or [`Time::ZERO`] if it has done so.
pub(crate) fn deadline_of(groups: &Groups, id: u64) -> Time {
    let question = groups.shared.questions.get(id).filter(|question| !question.is_abandoned());
    question.map_or(Time::ZERO, |question| question.deadline().unwrap_or(Time::NEVER))
}

/// Notes that the driver replies to every request of a group, even to an abandoned one, when its handler has ended.
pub(crate) fn set_served(groups: &mut Groups, id: GroupId) {
    if let Some(group) = groups.joined.get_mut(&id) {
        group.is_served = true;
    }
}

/// Notes that events of this total cost were dropped unread.
pub(crate) fn free(groups: &mut Groups, id: GroupId, cost: usize) {
    if let Some(group) = groups.joined.get_mut(&id) {
        group.inbox.free(&mut groups.shared.transport, cost);
    }
}

/// Closes a request without a response.
pub(crate) fn forget(groups: &mut Groups, id: u64) {
    groups.shared.questions.remove(id);
}
