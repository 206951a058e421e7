//! The exchanges of state of a group: its events, requests and timer. `exchange` decides with whom.
//!
//! Two members exchange the states of their applications, which merge them. A newcomer does so
//! immediately, and again after 1 s. If there are only newcomers, the oldest begins with its own
//! state. Members also exchange after a cut, and with a random member at an interval, 60 s by default.

use std::sync::Arc;
use std::time::Duration;

use super::exchange::{ExchangeProgress, ExchangeStep, Other, SECOND_DELAY, StateExchanges};
use super::group::{Group, GroupIo};
use super::questions::{GroupQuestion, Purpose};
use crate::api::error::{Error, Result, invalid};
use crate::api::event::GroupEvent;
use crate::api::node::Node;
use crate::context::Context;
use crate::ids::{PeerRef, Ticket};
use crate::membership::members::{MemberId, SELF};
use crate::membership::roles::SharedState;
use crate::messaging::transport::{GroupFrameKind, cost};
use crate::output::Notice;
use crate::time::Time;
use crate::timers::MessagingTimer;

/// Delay before a member exchanges its state with one that it has just found. Others may be found
/// meanwhile.
const FIRST_DELAY: Duration = Duration::from_millis(20);
/// Maximum additional delay for each member of the group, if all of them want to exchange their state
/// with the same one.
const SPREAD: Duration = Duration::from_millis(10);
/// Maximum delay before a newcomer that waits for responses asks a member that has just got the state.
const NEW_SOURCE_DELAY: Duration = Duration::from_secs(5);
/// A process of this age has not just started. If it has the state when this node finds it, it got the
/// state elsewhere. This guess applies only to members that publish no origin.
const ESTABLISHED_AGE_MILLIS: u64 = 10_000;
/// A failed exchange is retried after the response timeout divided by this number.
const RETRY_DIVISOR: u32 = 8;
/// Time after a member has become healthy in which it counts as just found.
const JUST_FOUND: Duration = Duration::from_secs(5);

impl StateExchanges {
    /// Begins to look for members with the state, after this node has joined.
    pub(super) fn seek(&mut self, io: &mut GroupIo<'_>) {
        self.joined = io.now;
        if self.is_wanted {
            io.ctx.timers.arm(io.now + FIRST_DELAY, MessagingTimer::GroupState(self.group));
        }
    }

    /// Schedules the next step of the exchanges after `delay` at the latest.
    fn step_within(&self, io: &mut GroupIo<'_>, delay: Duration) {
        io.arm_within(delay, MessagingTimer::GroupState(self.group));
    }

    /// Exchanges the state with a certain member soon, because one side has missed something.
    pub(super) fn catch_up(&mut self, io: &mut GroupIo<'_>, id: MemberId, members: usize) {
        if self.is_wanted {
            self.with = Some(id);
            let spread = SPREAD.mul_f64(io.ctx.below(members as u64) as f64);
            self.step_within(io, FIRST_DELAY + spread);
        }
    }

    /// Begins an exchange with a member. Returns the time of the next exchange.
    fn begin_with(&mut self, io: &mut GroupIo<'_>, member: MemberId) -> Time {
        self.ask_for_state(io, member, Purpose::State);
        self.begin(io.now, member)
    }

    /// Asks the application for its state.
    pub(super) fn ask_for_state(&self, io: &mut GroupIo<'_>, member: MemberId, purpose: Purpose) {
        let peer = PeerRef { group: self.group, member };
        let id = io.questions.add(io.ctx, GroupQuestion::new(io.now, peer, purpose));
        let event = GroupEvent::State { node: None, id, wanted: true, bytes: Arc::default() };
        io.ctx.notices.push_back(Notice::Group { group: self.group.0, event });
    }

    /// Ends an exchange without success, and sets the time of the next one.
    fn fail(&mut self, io: &mut GroupIo<'_>, member: MemberId) {
        if self.advance(member, ExchangeProgress::Failed) {
            self.is_due |= self.is_current;
            self.step_within(io, self.response_timeout / RETRY_DIVISOR);
        }
    }
}

impl Group {
    /// Schedules an exchange after a member that shares state has joined, or has got the state.
    pub(super) fn on_state_member_changed(
        &mut self,
        io: &mut GroupIo<'_>,
        id: MemberId,
        has_joined: bool,
    ) {
        let exchange = &self.exchange;
        let Some(peer) = self.peers.get(&id).filter(|_| exchange.is_wanted) else { return };
        let has_state = peer.role.state == SharedState::Present;
        // If the member returns, the network was cut, and each side has changes that the other
        // lacks.
        let returns = io.transport.has_known(peer.channel.instance())
            || (has_state && peer.role.origin.is_none() && is_from_elsewhere(io.ctx, io.now, id));
        let has_other_changes = (has_joined && returns) || exchange.lacks(peer.role.origin);
        // A newcomer that has asked a member waits for that response before it tries a new source.
        let delay = if !exchange.is_current && exchange.has_asked_nobody() {
            FIRST_DELAY
        } else if !exchange.is_current && has_state {
            NEW_SOURCE_DELAY
        } else if exchange.is_current && has_other_changes {
            return self.exchange.catch_up(io, id, self.peers.len());
        } else {
            exchange.interval
        };
        self.exchange.step_within(io, delay);
    }

    /// Handles a member that leaves the group. If this node has asked it for the state, it asks
    /// another one, although the first response may still come. A newcomer whose second exchange is
    /// due asks the leaving member once more, because that may be the last one with what was
    /// published while the newcomer joined.
    pub(super) fn on_state_member_left(
        &mut self,
        io: &mut GroupIo<'_>,
        id: MemberId,
        state: SharedState,
    ) {
        let had_state = state == SharedState::Present;
        if had_state && !self.exchange.is_current {
            self.exchange.holder_seen_at = Some(io.now); // it may just have given the state to another newcomer
        }
        let has_left = self.peers.get(&id).is_some_and(|peer| peer.left.is_some());
        let can_answer = had_state && has_left && self.leaving.is_none();
        if can_answer && self.exchange.is_current && self.exchange.is_due {
            self.exchange.begin_with(io, id);
            self.exchange.is_due = true;
        } else if self.exchange.has_asked(id) {
            self.exchange.is_due |= self.exchange.is_current;
            self.exchange.step_within(io, FIRST_DELAY);
        }
    }

    /// Takes the next step. `is_searching` says whether the node waits for the response of a seed.
    pub(crate) fn state_timer(&mut self, io: &mut GroupIo<'_>, is_searching: bool) {
        if !self.exchange.is_wanted || self.leaving.is_some() {
            return;
        }
        let began = |id| {
            let identity = io.ctx.members.get(id).map(|member| &member.identity);
            identity.map_or((0, 0), |identity| (identity.generation, identity.instance))
        };
        let sharing = self.peers.iter().filter(|(_, peer)| peer.role.shares_state());
        let others = sharing.map(|(id, peer)| {
            let has_state = peer.role.state == SharedState::Present;
            Other { id: *id, has_state, began: began(*id), origin: peer.role.origin }
        });
        let others: Vec<_> = others.collect();
        let me = began(SELF);
        let may_miss_members = is_searching || io.ctx.members.healthy_others().next().is_none();
        let random = io.ctx.below(u64::MAX);
        let next = match self.exchange.next(io.now, &others, me, may_miss_members, random) {
            ExchangeStep::Wait(at) => at,
            ExchangeStep::Begin => {
                self.exchange.has_state = true;
                self.exchange.origin.get_or_insert_with(|| origin_begun_by(io.ctx, SELF));
                io.ctx.timers.arm(io.now, MessagingTimer::GroupEntries);
                // A node that is alone is not current yet: it still takes the state of a member
                // that appears.
                if others.is_empty() {
                    return; // the next member that joins sets the timer
                }
                self.exchange.is_current = true;
                io.ctx.notices.push_back(Notice::GroupCurrent { group: self.id.0 });
                io.now + self.exchange.interval
            }
            ExchangeStep::Ask(member) => self.exchange.begin_with(io, member),
        };
        io.ctx.timers.arm(next, MessagingTimer::GroupState(self.id));
    }

    /// Sends the application's state to a member, or ends the exchange if the application has none.
    pub(super) fn send_state(
        &mut self,
        io: &mut GroupIo<'_>,
        member: MemberId,
        state: Option<Arc<[u8]>>,
    ) {
        let Some(state) = state else { return self.exchange.fail(io, member) };
        let ticket = Ticket::of_engine(io.ctx);
        if self.exchange.advance(member, ExchangeProgress::Sent(ticket))
            && let Some(peer) = self.known_peer(member)
        {
            peer.request(io, GroupFrameKind::State, &state, ticket);
        }
    }

    /// Passes the state of another member to the application, or ends the exchange if the member has rejected it.
    pub(super) fn on_state(
        &mut self,
        io: &mut GroupIo<'_>,
        member: MemberId,
        node: Arc<Node>,
        state: Option<Arc<[u8]>>,
    ) {
        let Some(bytes) = state else { return self.exchange.fail(io, member) };
        self.inbox.add(io.ctx, io.now, self.id, cost(bytes.len()));
        let id =
            io.questions.add(io.ctx, GroupQuestion::new(io.now, self.at(member), Purpose::Merged));
        self.emit(io.ctx, GroupEvent::State { node: Some(node), id, wanted: false, bytes });
    }
}

/// Returns the origin of a state that this member begins. Any node can compute it, because a
/// newcomer can receive the state before the role that names its origin.
fn origin_begun_by(ctx: &Context, id: MemberId) -> u16 {
    ctx.members.get(id).map_or(0, |member| (member.short_id & 0xffff) as u16)
}

/// Returns whether this node has just found a member whose process has been running for a while.
fn is_from_elsewhere(ctx: &Context, now: Time, id: MemberId) -> bool {
    ctx.members.get(id).is_some_and(|member| {
        let age = ctx.wall_millis(now).saturating_sub(member.identity.generation);
        age > ESTABLISHED_AGE_MILLIS && now.since(member.healthy_since) < JUST_FOUND
    })
}

/// Ends an exchange. `is_done` is false if the application could not merge the member's state. The
/// member may be gone by now.
pub(super) fn on_merged(group: &mut Group, io: &mut GroupIo<'_>, member: MemberId, is_done: bool) {
    if !is_done {
        return group.exchange.fail(io, member);
    }
    // A node that leaves publishes no role and begins no further exchange.
    if group.is_leaving() {
        return;
    }
    let published = group.peers.get(&member).and_then(|peer| peer.role.origin);
    let origin = published.unwrap_or_else(|| origin_begun_by(io.ctx, member));
    group.exchange.origin.get_or_insert(origin);
    group.exchange.merged.insert(origin);
    if group.exchange.finish(member) {
        io.ctx.notices.push_back(Notice::GroupCurrent { group: group.id.0 });
        io.ctx.timers.arm(io.now, MessagingTimer::GroupEntries);
        io.ctx.timers.arm(io.now + SECOND_DELAY, MessagingTimer::GroupState(group.id));
    } else if group.peers.values().any(|peer| group.exchange.lacks(peer.role.origin)) {
        group.exchange.step_within(io, SECOND_DELAY);
    }
}

/// Changes the interval of the regular exchanges. The next one is due within the new interval.
pub(crate) fn set_state_interval(
    group: &mut Group,
    io: &mut GroupIo<'_>,
    interval: Duration,
) -> Result<()> {
    let accepted = Duration::from_millis(100)..=Duration::from_secs(24 * 3600);
    if !accepted.contains(&interval) {
        let seconds = interval.as_secs_f64();
        return Err(invalid(format!(
            "the interval of {seconds} s is rejected: it takes 0.1 s to 24 h"
        )));
    }
    if !group.exchange.is_wanted {
        let name = &group.name;
        return Err(Error::conflict(format!(
            "this application shares no state in the group {name:?}: join it with `shares_state`"
        )));
    }
    group.exchange.interval = interval;
    if group.exchange.is_current {
        group.exchange.step_within(io, interval);
    }
    Ok(())
}
