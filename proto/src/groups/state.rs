//! When a member of a group exchanges its state with another one, so that newcomers and members
//! that were cut off get what they have missed.
//!
//! A newcomer publishes that it lacks the state, and asks a member that has it. If no member has it,
//! because all of them have just started, the oldest one begins with its own state, and the others
//! ask that one.
//!
//! A newcomer asks a random member of the older half of those that have the state, and until its
//! second exchange also each of them that leaves. A member that leaves exchanges its state with the
//! last newcomer of the past minute that joined within [`UNMERGED`] after one of its messages,
//! because the members that got this message may all be leaving too.

use std::sync::Arc;
use std::time::Duration;

use crate::api::event::GroupEvent;
use crate::api::node::Node;
use crate::context::Context;
use crate::groups::Groups;
use crate::groups::calls::own_ticket;
use crate::groups::entry::SharedState;
use crate::groups::frame::{GroupFrame, GroupFrameKind};
use crate::groups::messages::Purpose;
use crate::groups::peer::cost;
use crate::members::{MemberId, SELF};
use crate::output::Notice;
use crate::time::Time;
use crate::timers::Timer;

/// Interval of the regular exchanges with a random member.
const INTERVAL: Duration = Duration::from_secs(60);
/// Delay before a member exchanges its state with one that it has just found. Others may be found
/// meanwhile.
const FIRST_DELAY: Duration = Duration::from_millis(20);
/// Maximum additional delay for each member of the group, if all of them want to exchange their state
/// with the same one.
const SPREAD: Duration = Duration::from_millis(10);
/// Time after which a newcomer asks a second member if the first one has not answered. It doubles with
/// each further member, up to `INTERVAL`.
const PATIENCE: Duration = Duration::from_secs(2);
/// Time after which a newcomer asks a member again. The member drops the request if it takes the newcomer
/// for dead meanwhile.
const OVERDUE: Duration = Duration::from_secs(20);
/// Maximum delay before a newcomer that waits for answers asks a member that has just got the state.
const NEW_SOURCE_DELAY: Duration = Duration::from_secs(5);
/// Delay before a newcomer exchanges its state again. By then, all members send it what they publish,
/// and have received what others published before.
const SECOND_DELAY: Duration = Duration::from_secs(1);

/// Time for which newcomers look for a member with the state before the oldest one begins without.
const SEARCH: Duration = Duration::from_millis(200);
/// The same for a node that knows no other member of the cluster, or waits for the answer of a seed.
const LONG_SEARCH: Duration = Duration::from_secs(2);
/// The same after the last member with the state has gone. Another newcomer may have got it.
const LOST_SEARCH: Duration = Duration::from_secs(10);
/// Additional delay for each older newcomer, in case that one does not begin.
const TURN: Duration = Duration::from_millis(500);

/// A process of this age has not just started. If it has the state when this node finds it, it got the
/// state elsewhere.
const GROWN_UP_MILLIS: u64 = 10_000;
/// Maximum number of members of whose exchanges a node keeps track.
const MAX_ATTEMPTS: usize = 8;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Progress {
    /// The program was asked for its state.
    Asked,
    /// The request with this ticket carries the program's state to the member.
    Sent(u64),
    /// The member, or the program, has refused.
    Failed,
}

/// An exchange that this node has begun.
#[derive(Debug)]
struct Attempt {
    member: MemberId,
    progress: Progress,
    since: Time,
}

impl Attempt {
    /// Returns whether the member may be asked again, although its answer still counts.
    fn is_overdue(&self, now: Time) -> bool {
        matches!(self.progress, Progress::Sent(_)) && now >= self.since + OVERDUE
    }
}

/// The state exchanges of one group.
#[derive(Debug, Default)]
pub(super) struct Exchange {
    /// Whether the program shares its state.
    is_wanted: bool,
    /// Whether other members can take the state from this one.
    has_state: bool,
    /// Whether the program has merged the state of another member, or began when nobody had one.
    is_current: bool,
    /// Whether an exchange is due that must not be with a newcomer: the second one after this node has
    /// joined, or one that replaces a failed one.
    is_due: bool,
    joined: Time,
    /// When this node found the first other newcomer.
    met: Option<Time>,
    /// When this node last saw a member with the state.
    seen: Option<Time>,
    /// The member for the next exchange, if it must be a certain one.
    with: Option<MemberId>,
    attempts: Vec<Attempt>,
    /// Id of the last event that gave a newcomer the state of a member that began the exchange.
    offered: Option<u64>,
    patience: Duration,
}

/// Another member that shares its state.
struct Other {
    id: MemberId,
    has_state: bool,
    /// Start time and instance id of the process.
    began: (u64, u64),
}

/// What to do next.
#[derive(PartialEq, Eq, Debug)]
enum Step {
    Ask(MemberId),
    /// Begin with the program's own state, because nobody else has one.
    Begin,
    Wait(Time),
}

impl Exchange {
    pub(super) fn new(is_wanted: bool) -> Self {
        Self { is_wanted, is_current: !is_wanted, patience: PATIENCE, ..Self::default() }
    }

    /// Returns what other members learn about the program's state.
    pub(super) fn published(&self) -> SharedState {
        match (self.is_wanted, self.has_state) {
            (false, _) => SharedState::None,
            (true, false) => SharedState::Missing,
            (true, true) => SharedState::Present,
        }
    }

    /// Returns whether an exchange waits for the answer to this request.
    pub(super) fn awaits(&self, ticket: u64) -> bool {
        self.attempts.iter().any(|attempt| attempt.progress == Progress::Sent(ticket))
    }

    /// Returns the next step of a program that lacks the state of the others. `is_lost` says whether
    /// the node may not have found them yet.
    fn search(&mut self, now: Time, others: &[Other], me: (u64, u64), is_lost: bool) -> Step {
        if others.iter().any(|other| other.has_state) {
            self.seen = Some(now);
            let patience = self.patience; // all of them were asked
            self.patience = (patience * 2).min(INTERVAL);
            return Step::Wait(now + patience);
        }
        if self.has_state && !others.is_empty() {
            return Step::Begin; // the others are newcomers, and will ask this node
        }
        let begin = match self.seen {
            Some(seen) => seen + LOST_SEARCH,
            None if others.is_empty() => self.joined + SEARCH,
            None => *self.met.get_or_insert(now) + SEARCH,
        };
        let begin = if is_lost { begin.max(self.joined + LONG_SEARCH) } else { begin };
        let older = others.iter().filter(|other| other.began < me).count();
        let turn = begin + TURN * u32::try_from(older).unwrap_or(u32::MAX);
        if now >= turn { Step::Begin } else { Step::Wait(turn) }
    }

    /// Chooses the member from which a newcomer takes the state: one of the older half, because others
    /// may have got it just now. Returns `None` if all of them were asked.
    fn choose(&mut self, now: Time, others: &[Other], random: u64) -> Option<MemberId> {
        let is_asked =
            |attempts: &[Attempt], id| attempts.iter().any(|attempt| attempt.member == id);
        let holders = others.iter().filter(|other| other.has_state);
        let mut holders: Vec<_> = holders.map(|other| (other.began, other.id)).collect();
        if holders.iter().all(|(_, id)| is_asked(&self.attempts, *id)) {
            self.attempts.retain(|attempt| attempt.progress != Progress::Failed);
            let awaited = self.attempts.iter().filter(|attempt| !attempt.is_overdue(now));
            holders.retain(|(_, id)| awaited.clone().all(|attempt| attempt.member != *id));
        } else {
            holders.retain(|(_, id)| !is_asked(&self.attempts, *id));
        }
        holders.sort_unstable();
        let half = holders.len().div_ceil(2) as u64;
        let place = usize::try_from(random % half.max(1)).unwrap_or(0);
        holders.get(place).map(|(_, id)| *id)
    }

    /// Returns the next step.
    fn next(
        &mut self,
        now: Time,
        others: &[Other],
        (me, is_lost): ((u64, u64), bool),
        random: u64,
    ) -> Step {
        let with = self.with.filter(|id| others.iter().any(|other| other.id == *id));
        if !self.is_current || self.is_due && with.is_none() {
            if let Some(member) = self.choose(now, others, random) {
                self.seen = Some(now);
                return Step::Ask(member);
            }
            if !self.is_current {
                return self.search(now, others, me, is_lost);
            }
        }
        let holders: Vec<_> = others.iter().filter(|other| other.has_state).collect();
        let any = usize::try_from(random % (holders.len() as u64).max(1)).unwrap_or(0);
        let member = with.or_else(|| holders.get(any).map(|other| other.id));
        member.map_or(Step::Wait(now + INTERVAL), Step::Ask)
    }

    /// Begins an exchange with `member`. Returns the time of the next one.
    fn begin(&mut self, now: Time, member: MemberId) -> Time {
        // An exchange with a certain member does not replace the one that is due.
        self.is_due &= self.with.take() == Some(member);
        self.attempts.retain(|attempt| attempt.member != member || attempt.is_overdue(now));
        if self.attempts.len() >= MAX_ATTEMPTS {
            self.attempts.remove(0);
        }
        self.attempts.push(Attempt { member, progress: Progress::Asked, since: now });
        let patience = self.patience;
        self.patience = (patience * 2).min(INTERVAL);
        now + match (self.is_current, self.is_due) {
            (true, false) => INTERVAL,
            (true, true) => SECOND_DELAY,
            (false, _) => patience,
        }
    }

    /// Forgets the exchange with a member that is gone.
    pub(super) fn forget(&mut self, member: MemberId) {
        self.attempts.retain(|attempt| attempt.member != member);
    }

    /// Notes the event with which the program gets the state of a member that began an exchange.
    pub(super) fn note_offer(&mut self, event: u64, state: SharedState) {
        if !self.is_current && state == SharedState::Present {
            self.offered = Some(event);
        }
    }

    /// Returns whether a newcomer has the state of the group once it has handled this event.
    pub(super) fn is_offer(&self, event: u64) -> bool {
        self.offered == Some(event)
    }

    /// Sets the progress of the last exchange with a member, if there is one.
    fn advance(&mut self, member: MemberId, progress: Progress) -> bool {
        let attempt = self.attempts.iter_mut().rfind(|attempt| attempt.member == member);
        attempt.map(|attempt| attempt.progress = progress).is_some()
    }

    /// The program has merged the state of another member. Returns whether it was the first time.
    fn finish(&mut self, member: MemberId) -> bool {
        self.attempts.retain(|attempt| attempt.member != member);
        (self.patience, self.has_state) = (PATIENCE, true);
        let is_first = !std::mem::replace(&mut self.is_current, true);
        self.is_due |= is_first;
        is_first
    }
}

impl Groups {
    /// Begins to look for members with the state of a group that this node has joined.
    pub(crate) fn seek_state(&mut self, ctx: &mut Context, now: Time, group_id: u64) {
        let Some(group) = self.joined.get_mut(&group_id) else { return };
        group.exchange.joined = now;
        if group.exchange.is_wanted {
            ctx.timers.arm(now + FIRST_DELAY, Timer::GroupState(group_id));
        }
    }

    /// Another member that shares state has joined, or has got the state.
    pub(super) fn meet_state(
        &mut self,
        ctx: &mut Context,
        now: Time,
        (group_id, id): (u64, MemberId),
        has_joined: bool,
    ) {
        let Some(group) = self.joined.get(&group_id) else { return };
        let exchange = &group.exchange;
        let Some(peer) = group.peers.get(&id).filter(|_| exchange.is_wanted) else { return };
        // Then the network was cut, and both sides have changes that the other one lacks.
        let returns = self.former.iter().any(|(former, ..)| *former == peer.instance)
            || peer.entry.state == SharedState::Present && is_from_elsewhere(ctx, now, id);
        let delay = if !exchange.is_current && exchange.attempts.is_empty() {
            FIRST_DELAY
        } else if !exchange.is_current && peer.entry.state == SharedState::Present {
            NEW_SOURCE_DELAY
        } else if has_joined && returns && exchange.is_current {
            return self.catch_up(ctx, now, group_id, id);
        } else {
            INTERVAL
        };
        arm_earlier(ctx, now + delay, group_id);
    }

    /// A member leaves the group. If this node has asked it for the state, it asks another one, although
    /// the first answer may still come.
    ///
    /// A newcomer whose second exchange is due asks a member that leaves in order once more. This member
    /// may be the last one that has what was published while the newcomer joined.
    pub(super) fn miss_state(
        &mut self,
        ctx: &mut Context,
        now: Time,
        (group_id, id): (u64, MemberId),
        state: SharedState,
    ) {
        let Some(group) = self.joined.get_mut(&group_id) else { return };
        let had_state = state == SharedState::Present;
        if had_state && !group.exchange.is_current {
            group.exchange.seen = Some(now); // it may just have given the state to another newcomer
        }
        let has_left = group.peers.get(&id).is_some_and(|peer| peer.left.is_some());
        let can_answer = had_state && has_left && group.leaving.is_none();
        if can_answer && group.exchange.is_current && group.exchange.is_due {
            self.ask_state(ctx, now, group_id, id);
            if let Some(group) = self.joined.get_mut(&group_id) {
                group.exchange.is_due = true;
            }
            return;
        }
        if group.exchange.attempts.iter().any(|attempt| attempt.member == id) {
            group.exchange.is_due |= group.exchange.is_current;
            arm_earlier(ctx, now + FIRST_DELAY, group_id);
        }
    }

    /// Exchanges the state with a certain member soon, because one side has missed something.
    pub(super) fn catch_up(&mut self, ctx: &mut Context, now: Time, group_id: u64, id: MemberId) {
        let Some(group) = self.joined.get_mut(&group_id) else { return };
        if group.exchange.is_wanted {
            group.exchange.with = Some(id);
            let spread = SPREAD.mul_f64(ctx.below(group.peers.len() as u64) as f64);
            arm_earlier(ctx, now + FIRST_DELAY + spread, group_id);
        }
    }

    /// Begins an exchange of state: asks the program for its own. `is_searching` says whether the node
    /// waits for the answer of a seed.
    pub(crate) fn state_timer(
        &mut self,
        ctx: &mut Context,
        now: Time,
        group_id: u64,
        is_searching: bool,
    ) {
        let Some(group) = self.joined.get_mut(&group_id) else { return };
        if !group.exchange.is_wanted || group.leaving.is_some() {
            return;
        }
        let began = |id| {
            let identity = ctx.members.get(id).map(|member| &member.identity);
            identity.map_or((0, 0), |identity| (identity.generation, identity.instance))
        };
        let sharing = group.peers.iter().filter(|(_, peer)| peer.entry.shares_state());
        let others = sharing.map(|(id, peer)| {
            let has_state = peer.entry.state == SharedState::Present;
            Other { id: *id, has_state, began: began(*id) }
        });
        let others: Vec<_> = others.collect();
        let is_lost = is_searching || ctx.members.healthy_others().next().is_none();
        let me = (began(SELF), is_lost);
        let next = match group.exchange.next(now, &others, me, ctx.below(u64::MAX)) {
            Step::Wait(at) => at,
            Step::Begin => {
                group.exchange.has_state = true;
                ctx.timers.arm(now, Timer::GroupEntries);
                if others.is_empty() {
                    return; // the next member that joins sets the timer
                }
                group.exchange.is_current = true;
                ctx.notices.push_back(Notice::GroupCurrent { group: group_id });
                now + INTERVAL
            }
            Step::Ask(member) => self.ask_state(ctx, now, group_id, member),
        };
        ctx.timers.arm(next, Timer::GroupState(group_id));
    }

    /// Begins an exchange with a member: asks the program for its state. Returns the time of the next
    /// exchange.
    fn ask_state(&mut self, ctx: &mut Context, now: Time, group_id: u64, member: MemberId) -> Time {
        let id = self.asked.add(ctx, now, (group_id, member), Purpose::State);
        let event = GroupEvent::State { node: None, id, wanted: true, bytes: Arc::default() };
        ctx.notices.push_back(Notice::Group { group: group_id, event });
        let group = self.joined.get_mut(&group_id);
        group.map_or(Time::NEVER, |group| group.exchange.begin(now, member))
    }

    /// Sends the program's state to a member, or ends the exchange if the program has none.
    pub(super) fn send_state(
        &mut self,
        ctx: &mut Context,
        now: Time,
        (group_id, member): (u64, MemberId),
        state: Option<Arc<[u8]>>,
    ) {
        let Some(state) = state else {
            return self.fail_exchange(ctx, now, (group_id, member));
        };
        let ticket = own_ticket(ctx);
        let group = self.joined.get_mut(&group_id);
        if group.is_some_and(|group| group.exchange.advance(member, Progress::Sent(ticket))) {
            let (kind, payloads) = (GroupFrameKind::State, [state]);
            self.queue(ctx, now, (group_id, &[member]), (kind, &payloads), Some(ticket));
        }
    }

    /// Passes the state of another member to the program.
    pub(super) fn on_state(
        &mut self,
        ctx: &mut Context,
        now: Time,
        (group_id, member): (u64, MemberId),
        node: Arc<Node>,
        frame: GroupFrame,
    ) {
        if frame.kind != GroupFrameKind::Answer {
            return self.fail_exchange(ctx, now, (group_id, member));
        }
        let Some(group) = self.joined.get_mut(&group_id) else { return };
        group.unread += cost(frame.payload.len());
        let id = self.asked.add(ctx, now, (group_id, member), Purpose::Merged);
        let event = GroupEvent::State { node: Some(node), id, wanted: false, bytes: frame.payload };
        ctx.notices.push_back(Notice::Group { group: group_id, event });
    }

    /// The program has merged the state of another member, or could not do so.
    pub(super) fn merged(
        &mut self,
        ctx: &mut Context,
        now: Time,
        (group_id, member): (u64, MemberId),
        is_done: bool,
    ) {
        if !is_done {
            return self.fail_exchange(ctx, now, (group_id, member));
        }
        let Some(group) = self.joined.get_mut(&group_id) else { return };
        if group.leaving.is_none() && group.exchange.finish(member) {
            ctx.notices.push_back(Notice::GroupCurrent { group: group_id });
            ctx.timers.arm(now, Timer::GroupEntries);
            ctx.timers.arm(now + SECOND_DELAY, Timer::GroupState(group_id));
        }
    }

    /// Ends an exchange without success, and sets the time of the next one.
    fn fail_exchange(&mut self, ctx: &mut Context, now: Time, (group_id, member): (u64, MemberId)) {
        let Some(group) = self.joined.get_mut(&group_id) else { return };
        let exchange = &mut group.exchange;
        if exchange.advance(member, Progress::Failed) {
            exchange.is_due |= exchange.is_current;
            let at = now + exchange.patience / 8;
            arm_earlier(ctx, at, group_id);
        }
    }
}

fn arm_earlier(ctx: &mut Context, at: Time, group: u64) {
    if ctx.timers.when(Timer::GroupState(group)).is_none_or(|armed| at < armed) {
        ctx.timers.arm(at, Timer::GroupState(group));
    }
}

/// Returns whether this node has just found a member whose process has been running for a while.
fn is_from_elsewhere(ctx: &Context, now: Time, id: MemberId) -> bool {
    ctx.members.get(id).is_some_and(|member| {
        let age = ctx.wall_millis(now).saturating_sub(member.identity.generation);
        age > GROWN_UP_MILLIS && now.since(member.healthy_since) < Duration::from_secs(5)
    })
}
