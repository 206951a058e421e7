//! The origin of broadcasts tells each member which ones were meant for it, once gossip and repair have
//! had their time. The member then knows exactly whether it has missed any.
//!
//! A tally travels on PINGs and ACKs. Every 5 s it is also sent to up to 64 members that have not
//! confirmed it, because some never probe the origin. After the confirmations it costs nothing.
//!
//! The first tally for a member has an empty range. It names the last broadcast before the origin learned of the
//! member, which decides whether it was ready by then.

use std::collections::VecDeque;
use std::net::SocketAddr;
use std::time::Duration;

use crate::context::Context;
use crate::limits;
use crate::membership::members::Members;
use crate::messaging::broadcast::{Broadcasts, losses};
use crate::messaging::ready::{Ready, is_owed};
use crate::support::paged::PagedMap;
use crate::support::window::is_newer;
use crate::time::{Time, from_millis, short_millis};
use crate::timers::MessagingTimer;
use crate::wire::{Record, Tally};

/// Time for which other members may keep a broadcast longer than its origin.
const REPAIR_MARGIN: Duration = Duration::from_secs(5);
/// Age from which a broadcast is in tallies. Other members no longer keep it then.
pub(super) const SETTLED: Duration = limits::BROADCAST_KEPT.saturating_add(REPAIR_MARGIN);
/// Interval between two rounds of tallies.
const INTERVAL: Duration = Duration::from_secs(5);
/// Age by which a broadcast has been in a round.
pub(super) const LATEST: Duration = SETTLED.saturating_add(INTERVAL);
/// Maximum number of members in one round.
const RECEIVERS: usize = 64;
/// Minimum interval between two entries of the log of recent broadcasts.
const RESOLUTION: Duration = Duration::from_secs(1);

/// What this node has broadcast, and what each member has accounted for.
#[derive(Default)]
pub(super) struct Tallies {
    /// Broadcasts that have not settled: when the entry began, and time and index of its last broadcast.
    recent: VecDeque<(Time, Time, u32)>,
    /// Time and index of the last broadcast that has settled.
    settled: Option<(Time, u32)>,
    /// By short id: the last index that the member has confirmed, or that came before it joined.
    confirmed: PagedMap<u32, u32>,
    /// The confirmed index of a member without an entry: 0, unless a simulation has begun with a past.
    initial: u32,
    /// By short id: time and index of the last broadcast before the member joined, until it has confirmed that.
    earlier: PagedMap<u32, (Time, u32)>,
    ready: Option<Ready>,
}

impl Tallies {
    /// Logs a broadcast of this node. Broadcasts within [`RESOLUTION`] share an entry.
    pub(super) fn on_broadcast(&mut self, now: Time, index: u32) {
        self.settle_before(now - SETTLED);
        match self.recent.back_mut().filter(|(began, ..)| now.since(*began) < RESOLUTION) {
            Some((_, last_at, last_index)) => (*last_at, *last_index) = (now, index),
            None => self.recent.push_back((now, now, index)),
        }
    }

    /// Marks the broadcasts that were sent before `end` as settled, so that tallies include them.
    pub(super) fn settle_before(&mut self, end: Time) {
        while let Some((_, at, index)) = self.recent.front().copied()
            && at < end
        {
            self.settled = Some((at, index));
            self.recent.pop_front();
        }
    }

    /// Notes that a member needs no tally of the broadcasts up to `index`.
    fn confirm(&mut self, members: &Members, member: u32, index: u32) {
        // Entries of former members are removed in batches, because that takes a pass over all.
        if self.confirmed.len() > 2 * members.len() {
            self.earlier.retain(|member, _| members.by_short_id(*member).is_some());
            self.confirmed.retain(|member, _| members.by_short_id(*member).is_some());
        }
        let confirmed = self.confirmed.get_or_insert_with(member, || index);
        if is_newer(index, *confirmed) {
            *confirmed = index;
        }
    }
}

impl Broadcasts {
    /// For simulations: this node has made `count` broadcasts long ago.
    pub(crate) const fn age(&mut self, count: u32) {
        (self.last_index, self.handed_over, self.tallies.initial) = (count, count, count);
        self.tallies.settled = Some((Time::ZERO, count));
    }

    pub(crate) fn on_ready(&mut self, ready: Ready) {
        self.tallies.ready.get_or_insert(ready);
    }

    /// Returns when `ready` first returned.
    pub(super) fn ready_at(&self) -> Option<Time> {
        self.tallies.ready.as_ref().map(|ready| ready.at)
    }

    /// Handles the end of a time outside the cluster. A sender that has exited meanwhile sends no tally, so
    /// an application that was already owed broadcasts gets `lagged`.
    pub(crate) fn on_late_join(&mut self, ctx: &mut Context, now: Time) {
        if self.tallies.ready.is_some() || losses::has_joined(ctx, now) {
            self.report_unknown_loss(ctx, now);
        }
    }

    /// Handles a new instance of a member: records that the broadcasts so far were not meant for it, and schedules its
    /// first tally.
    pub(crate) fn on_new_member(&mut self, ctx: &mut Context, now: Time, short_id: u32) {
        let recent = self.tallies.recent.back().map(|(_, at, index)| (*at, *index));
        if let Some(last) = recent.or(self.tallies.settled) {
            self.tallies.confirm(&ctx.members, short_id, self.last_index);
            self.tallies.earlier.insert(short_id, last);
            self.schedule_tallies(ctx, now);
        }
    }

    /// Returns the tally for the member with this short id, unless it has confirmed the last one.
    pub(crate) fn tally_for(&mut self, ctx: &Context, now: Time, member: u32) -> Option<Record> {
        self.tallies.settle_before(now - SETTLED);
        let earlier = self.tallies.earlier.get(&member).copied();
        let (at, last) = earlier.or(self.tallies.settled)?;
        let after = self.tallies.confirmed.get(&member).copied().unwrap_or(self.tallies.initial);
        let age_millis = short_millis(now.since(at));
        let tally = Tally { origin: ctx.short_id(), member, after, last, age_millis };
        (earlier.is_some() || is_newer(last, after)).then_some(Record::Tally(tally))
    }

    /// Schedules a round of tallies if this node has ever broadcast. Must be called after a broadcast, and when a
    /// member has become healthy.
    pub(crate) fn schedule_tallies(&self, ctx: &mut Context, now: Time) {
        if self.tallies.settled.is_some() || !self.tallies.recent.is_empty() {
            ctx.timers.arm_once(now + INTERVAL, MessagingTimer::Tallies);
        }
    }

    /// Sends a round of tallies. Members of other datacenters get none on probes.
    pub(crate) fn send_tallies(&mut self, ctx: &mut Context, now: Time) {
        self.tallies.settle_before(now - SETTLED);
        let mut due: Vec<_> = ctx
            .members
            .healthy_others()
            .filter_map(|(_, member)| {
                Some((member.address(), self.tally_for(ctx, now, member.short_id)?))
            })
            .collect();
        // Rounds go on until all members have confirmed, and all broadcasts have settled.
        if !due.is_empty() || !self.tallies.recent.is_empty() {
            self.schedule_tallies(ctx, now);
        }
        // Members that never confirm must not take the same places in each round.
        if due.len() > RECEIVERS {
            ctx.shuffle(&mut due);
        }
        for (to, tally) in due.into_iter().take(RECEIVERS) {
            ctx.send_records(to, [tally]);
        }
    }

    /// Handles a tally of the member `sender`, or its confirmation of one.
    pub(crate) fn on_tally(
        &mut self,
        ctx: &mut Context,
        now: Time,
        sender: u32,
        from: SocketAddr,
        tally: Tally,
    ) {
        if tally.origin == ctx.short_id() {
            self.tallies.earlier.remove(&sender);
            return self.tallies.confirm(&ctx.members, sender, tally.last);
        }
        // The tally may be for an earlier process at this address, which was owed other broadcasts.
        let is_meant = (tally.origin, tally.member) == (sender, ctx.short_id());
        let Some(member) = ctx.members.with_short_id(sender).filter(|_| is_meant) else { return };
        let sent = now - from_millis(tally.age_millis);
        let has_joined = losses::has_joined(ctx, sent);
        let is_owed = is_owed(self.tallies.ready.as_ref(), has_joined, sender, sent, now);
        let is_reported = self.reported >= Some(sent);
        let account = self.account(ctx, &member.identity, tally.after);
        // The origin learned of this node only after a broadcast that this node was owed.
        let is_met_late = !account.has_tally
            && tally.after == tally.last
            && is_owed
            && (account.start != 0 || account.lacks(tally.last));
        // The first tally replaces the estimated start, which can be too late or too early.
        if !account.has_tally {
            account.owe_after(tally.after);
            account.write_off(tally.after);
            (account.start, account.has_tally) = (tally.after, true);
        }
        account.learn(tally.last, sent);
        if is_reported {
            account.write_off(tally.last);
        } else if is_met_late {
            self.report_unknown_loss(ctx, now);
        } else if account.lacks(tally.last) {
            losses::schedule_review(ctx, now);
        }
        ctx.send_records(from, [Record::Tally(tally)]);
    }
}
