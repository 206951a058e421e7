//! The origin of broadcasts tells each member which ones were meant for it, once gossip and repair have
//! had their time. The member then knows exactly whether it has missed any.
//!
//! A tally travels on PINGs and ACKs until the member confirms it, so it costs nothing at rest.
//!
//! The first tally for a member has an empty range. It names the last broadcast before the origin learned of the
//! member, which decides whether it was ready by then. Versions before 0.3.0 only confirm it.

use std::collections::VecDeque;
use std::net::SocketAddr;
use std::time::Duration;

use crate::api::event::Event;
use crate::context::Context;
use crate::limits;
use crate::membership::members::{Members, SELF};
use crate::messaging::broadcast::Broadcasts;
use crate::messaging::ready::{Ready, is_owed};
use crate::support::paged::PagedMap;
use crate::time::Time;
use crate::wire::{PacketWriter, Record, Tally};

/// Age from which a broadcast is in tallies. Other members no longer keep it then.
pub(super) const SETTLED: Duration = limits::BROADCAST_KEPT.saturating_add(Duration::from_secs(5));
/// Minimum interval between two entries of the log of recent broadcasts.
const RESOLUTION: Duration = Duration::from_secs(1);

/// What this node has broadcast, and what each member has accounted for.
#[derive(Default)]
pub(super) struct Tallies {
    /// Broadcasts that have not settled: when the entry began, and time and index of its last broadcast.
    recent: VecDeque<(Time, Time, u32)>,
    /// Time and index of the last broadcast that has settled.
    settled: Option<(Time, u32)>,
    /// By short id: the last index that the member has confirmed, or that came before it joined. It is 0
    /// for other members.
    confirmed: PagedMap<u32, u32>,
    /// By short id: time and index of the last broadcast before the member joined, until it has confirmed that.
    earlier: PagedMap<u32, (Time, u32)>,
    ready: Option<Ready>,
}

impl Tallies {
    pub(super) fn on_broadcast(&mut self, now: Time, index: u32) {
        self.settle(now);
        match self.recent.back_mut().filter(|(began, ..)| now.since(*began) < RESOLUTION) {
            Some(entry) => (entry.1, entry.2) = (now, index),
            None => self.recent.push_back((now, now, index)),
        }
    }

    fn settle(&mut self, now: Time) {
        while let Some((_, at, index)) = self.recent.front().copied()
            && now.since(at) >= SETTLED
        {
            self.settled = Some((at, index));
            self.recent.pop_front();
        }
    }

    /// Notes that a member needs no tally of the broadcasts up to `index`.
    fn confirm(&mut self, members: &Members, member: u32, index: u32) {
        if self.confirmed.len() > 2 * members.len() {
            self.earlier.retain(|member, _| members.by_short_id(*member).is_some());
            self.confirmed.retain(|member, _| members.by_short_id(*member).is_some());
        }
        let confirmed = self.confirmed.get_or_insert_with(member, || index);
        if index.wrapping_sub(*confirmed).cast_signed() > 0 {
            *confirmed = index;
        }
    }
}

impl Broadcasts {
    /// For simulations: this node has made `count` broadcasts long ago.
    pub(crate) const fn age(&mut self, count: u32) {
        self.last_index = count;
        self.tallies.settled = Some((Time::ZERO, count));
    }

    pub(crate) fn on_ready(&mut self, ready: Ready) {
        self.tallies.ready.get_or_insert(ready);
    }

    /// This node has learned of an instance. Earlier broadcasts were not meant for it.
    pub(crate) fn on_new_member(&mut self, ctx: &Context, short_id: u32) {
        let recent = self.tallies.recent.back().map(|(_, at, index)| (*at, *index));
        if let Some(last) = recent.or(self.tallies.settled) {
            self.tallies.confirm(&ctx.members, short_id, self.last_index);
            self.tallies.earlier.insert(short_id, last);
        }
    }

    /// Adds a tally to a packet for the member with this short id, unless it has confirmed the last one.
    pub(crate) fn write_tally(
        &mut self,
        ctx: &Context,
        now: Time,
        to: u32,
        packet: &mut PacketWriter<'_>,
    ) {
        self.tallies.settle(now);
        let earlier = self.tallies.earlier.get(&to).copied();
        let Some((at, last)) = earlier.or(self.tallies.settled) else { return };
        let after = self.tallies.confirmed.get(&to).copied().unwrap_or(0);
        if earlier.is_some() || last.wrapping_sub(after).cast_signed() > 0 {
            let age_millis = u32::try_from(now.since(at).as_millis()).unwrap_or(u32::MAX);
            let (origin, member) = (ctx.short_id(), to);
            packet.push(&Record::Tally(Tally { origin, member, after, last, age_millis }));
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
        let is_meant = (tally.origin, tally.member) == (sender, ctx.short_id());
        let member = ctx.members.by_short_id(sender).filter(|_| is_meant);
        let Some(member) = member.and_then(|id| ctx.members.get(id)) else { return };
        let origin = member.identity.clone();
        if self.received.get(&origin).is_some_and(|received| received.gaps.is_open()) {
            return; // the report of the gap comes first
        }
        let newest = self.received.get(&origin).map(|received| received.gaps.newest());
        let accounted = self.received.get(&origin).and_then(|it| it.gaps.accounted());
        let is_later = |index: u32, other: u32| index.wrapping_sub(other).cast_signed() > 0;
        let after = accounted.filter(|it| is_later(*it, tally.after)).unwrap_or(tally.after);
        let count = u32::try_from(tally.last.wrapping_sub(after).cast_signed()).unwrap_or(0);
        // Nothing is known of indexes below the window, and all above the newest one are missing.
        let unseen = newest.map_or(count, |newest| {
            u32::try_from(tally.last.wrapping_sub(newest).cast_signed()).unwrap_or(0).min(count)
        });
        let others = (unseen..count.min(unseen + limits::NUMBER_WINDOW))
            .map(|back| tally.last.wrapping_sub(back));
        let missed =
            u64::from(unseen) + others.filter(|it| !self.has_received(&origin, *it)).count() as u64;
        let sent = now - Duration::from_millis(tally.age_millis.into());
        let has_joined =
            ctx.members.get(SELF).is_some_and(|me| me.healthy_since + limits::JOINING < sent);
        let is_owed = is_owed(self.tallies.ready.as_ref(), has_joined, sender, sent, now);
        let has_earlier = self.has_received(&origin, 1) && self.has_received(&origin, tally.last);
        let is_met_late = tally.after == tally.last && is_owed && !has_earlier;
        if (missed > 0 || is_met_late) && self.last_lagged.is_none_or(|reported| reported < sent) {
            self.last_lagged = Some(now);
            ctx.emit(Event::Lagged { missed });
        }
        if let Some(received) = self.received.get_mut(&origin) {
            received.gaps.account_for(tally.last);
        }
        ctx.send_records(from, [Record::Tally(tally)]);
    }
}
