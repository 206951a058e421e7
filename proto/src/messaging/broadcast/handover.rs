//! A node that leaves delivers its recent broadcasts to each member, and a tally of the earlier ones.
//!
//! It offers them as in a repair, the oldest first, and sends what the member requests. Each offer also names an
//! index that does not exist, the *mark*. Every version requests that one, so a request for nothing
//! else is an acknowledgement.

use std::mem;
use std::sync::Arc;
use std::time::Duration;

use crate::context::Context;
use crate::limits;
use crate::membership::members::{Member, MemberId};
use crate::messaging::Undelivered;
use crate::messaging::broadcast::repair::{SET_REACH, SETS, index_sets};
use crate::messaging::broadcast::{Broadcasts, send_burst};
use crate::support::paged::PagedMap;
use crate::support::retransmit::Retransmit;
use crate::time::Time;
use crate::timers::Timer;
use crate::wire::{BroadcastRecord, IndexSet, Record, Status};

/// Distance from the existing indexes to those that mark offers.
const MARK_DISTANCE: u32 = 1 << 30;
/// Number of consecutive indexes in one offer. The mark takes the last set.
const INDEXES_PER_OFFER: u32 = (SETS as u32 - 1) * (SET_REACH + 1);
/// Maximum number of offers in one step.
const OFFERS_PER_STEP: usize = 64;
/// Maximum number of datagrams for one request. More would overflow the queue of a slow link.
const BURST: usize = 8;
/// Time that these datagrams have before the next offer.
const BURST_PAUSE: Duration = Duration::from_millis(3);
/// Schedule for retransmitting an offer without a response.
const RESEND: Retransmit =
    Retransmit::doubling(Duration::from_millis(40), Duration::from_millis(320));
/// Number of members that get one more burst when the time is up, and pass it on.
const LAST_RECEIVERS: usize = 5;
/// The next position of a member that has exited, so that it is owed nothing.
const EXITED: u32 = u32::MAX;

/// Returns whether `set` is the mark of these offers, which names no broadcast and must not count
/// as a loss. A mark is recognised by its distance from the first set, which is about
/// [`MARK_DISTANCE`].
pub(super) fn is_mark(offers: &[IndexSet], set: IndexSet) -> bool {
    offers.first().filter(|first| first.origin == set.origin).is_some_and(|first| {
        set.highest.wrapping_sub(first.highest).abs_diff(MARK_DISTANCE) < MARK_DISTANCE / 2
    })
}

/// The delivery to one member.
struct MemberDelivery {
    /// The first position that the member has not acknowledged.
    next: u32,
    /// The nonexistent index that ends each offer. It changes with each response, so that duplicates are ignored.
    mark: u32,
    /// The last position of the offer that waits for a response.
    offered: Option<u32>,
    resend: Retransmit,
    /// Whether the leave has stopped waiting for this member, until it responds again.
    is_abandoned: bool,
}

#[derive(Default)]
pub(super) struct BroadcastHandover {
    /// The broadcasts with their times, by position.
    records: PagedMap<u32, (Time, BroadcastRecord)>,
    /// A position is the distance of an index from this one. Indexes wrap around, and positions do not.
    base: u32,
    /// Whether gossip had not finished with all of them.
    has_unsent: bool,
    /// By short id.
    members: PagedMap<u32, MemberDelivery>,
}

impl BroadcastHandover {
    /// Returns the broadcasts that are meant for a member, and that it has not acknowledged.
    fn owed(&self, member: &Member) -> impl Iterator<Item = &BroadcastRecord> {
        let progress = self.members.get(&member.short_id);
        let records = self
            .records
            .range(progress.map_or(0, |progress| progress.next)..)
            .map(|(_, entry)| entry);
        let records =
            records.take_while(move |_| progress.is_none_or(|progress| !progress.is_abandoned));
        records.filter(|(at, _)| *at >= member.joined()).map(|(_, record)| record)
    }

    /// Offers a member the oldest broadcasts that it is owed. Returns whether the offer is a
    /// retransmission, or `None` if the member is owed nothing.
    fn offer(&mut self, ctx: &mut Context, now: Time, id: MemberId) -> Option<bool> {
        let member = ctx.members.get(id)?;
        let mut indexes: Vec<_> =
            self.owed(member).take(INDEXES_PER_OFFER as usize).map(|record| record.index).collect();
        let position = |index: &u32| index.wrapping_sub(self.base);
        let first = *indexes.first()?;
        let (next, mark) = (position(&first), first.wrapping_add(MARK_DISTANCE));
        let new = MemberDelivery { next, mark, offered: None, resend: RESEND, is_abandoned: false };
        let progress = self.members.get_or_insert_with(member.short_id, || new);
        // A retransmission has the same range, because a response does not show which copy of the
        // offer it acknowledges.
        let last = progress.offered.unwrap_or(next + INDEXES_PER_OFFER - 1);
        // An offer ends where the indexes wrap around, because its sets cannot span that.
        indexes.retain(|index| *index >= first && position(index) <= last);
        indexes.reverse();
        let is_retransmission =
            mem::replace(&mut progress.offered, indexes.first().map(position)).is_some();
        progress.resend.on_sent(now);
        let (to, origin) = (member.address(), ctx.short_id());
        let mark = IndexSet { origin, highest: progress.mark, below: 0 };
        ctx.send_records(
            to,
            index_sets(origin, &indexes).into_iter().chain([mark]).map(Record::Have),
        );
        Some(is_retransmission)
    }

    /// Warns of silent members for which the leave has not waited. That is no error, because they may have crashed.
    fn warn_of_silent_members(&self, ctx: &mut Context) {
        let is_skipped = |member: &Member| {
            self.members.get(&member.short_id).is_some_and(|progress| {
                let is_silent =
                    member.status == Status::Dead || (member.is_healthy() && progress.is_abandoned);
                is_silent && self.records.range(progress.next..).next().is_some()
            })
        };
        let count = ctx.members.iter().filter(|(_, member)| is_skipped(member)).count();
        if count > 0 {
            let text = format!(
                "this node has left the cluster, and {count} silent or dead members have not \
                 acknowledged its last broadcasts"
            );
            ctx.warn(text);
        }
    }

    /// Sends a member the broadcasts that it is owed and whose indexes `is_wanted` selects, in at most [`BURST`]
    /// datagrams.
    fn send_burst(&self, ctx: &mut Context, id: MemberId, is_wanted: impl Fn(u32) -> bool) {
        let Some(member) = ctx.members.get(id) else { return };
        let wanted: Vec<_> =
            self.owed(member).filter(|record| is_wanted(record.index)).cloned().collect();
        send_burst(ctx, member.address(), wanted.iter(), BURST);
    }
}

impl Broadcasts {
    /// Returns whether no handover has included the last broadcast.
    pub(crate) const fn needs_handover(&self) -> bool {
        self.handed_over != self.last_index
    }

    /// Adds the broadcasts so far to those that the leave delivers.
    pub(crate) fn extend_handover(&mut self, ctx: &Context, now: Time) {
        let BroadcastHandover { records, base, has_unsent, .. } = &mut self.handover;
        let included_before = mem::replace(&mut self.handed_over, self.last_index);
        if included_before == self.last_index {
            return;
        }
        // This leaves capacity for the positions of both earlier and later broadcasts.
        if records.is_empty() {
            *base = self.last_index.wrapping_sub(MARK_DISTANCE);
        }
        *has_unsent |= self.queue.own_len() > 0;
        let own = self.recent.of_origin(now, ctx.short_id()).chain(self.queue.own());
        // After a change of the generation, members count earlier broadcasts for another origin.
        let me = ctx.me().identity;
        records.extend(
            own.filter(|(_, record)| record.origin == me)
                .map(|(at, record)| (record.index.wrapping_sub(*base), (at, record.clone()))),
        );
        while records.len() > limits::NUMBER_WINDOW as usize {
            records.pop_first(); // members no longer accept it
        }
    }

    /// Sends the offers that are due. Returns the members that have not responded to their last one, or `None` if
    /// all members have all broadcasts.
    pub(crate) fn hand_over(&mut self, ctx: &mut Context, now: Time) -> Option<Vec<MemberId>> {
        let handover = &mut self.handover;
        handover.members.retain(|member, _| ctx.members.by_short_id(*member).is_some());
        let lacking = ctx
            .members
            .healthy_others()
            .filter(|(_, member)| handover.owed(member).next().is_some());
        let due_at = |member| {
            handover.members.get(&member).map_or(Time::ZERO, |delivery| delivery.resend.deadline())
        };
        let mut lacking: Vec<_> =
            lacking.map(|(id, member)| (due_at(member.short_id), id)).collect();
        lacking.sort_unstable();
        let due =
            lacking.iter().take(OFFERS_PER_STEP).filter(|(at, _)| *at <= now).map(|(_, id)| *id);
        let mut silent = Vec::new();
        for id in due {
            let is_retransmission = handover.offer(ctx, now, id) == Some(true);
            if is_retransmission {
                silent.push(id);
            }
        }
        if let Some((next, _)) = lacking.iter().find(|(at, _)| *at > now) {
            ctx.timers.arm_by(*next, Timer::LeaveGroups);
        }
        (!lacking.is_empty()).then_some(silent)
    }

    /// Handles the requests in a datagram of a member: those for the broadcasts that it lacks,
    /// followed by the one for the mark. Returns `None` unless they respond to the current offer.
    pub(crate) fn on_handover_response(
        &mut self,
        ctx: &mut Context,
        now: Time,
        id: MemberId,
        wanted: &[IndexSet],
    ) -> Option<()> {
        let progress = self.handover.members.get_mut(&ctx.members.get(id)?.short_id)?;
        let (mark, missing) = wanted.split_last().filter(|_| wanted.len() <= SETS)?;
        let is_current = (mark.origin, mark.highest) == (ctx.short_id(), progress.mark);
        let after_offer = progress.offered.take_if(|_| is_current)?.saturating_add(1);
        let missing: Vec<_> = missing.iter().flat_map(|set| set.iter()).collect();
        // The next offer begins at the first missing broadcast, which the burst may not deliver.
        let missing_positions = missing.iter().map(|index| index.wrapping_sub(self.handover.base));
        progress.next = missing_positions.fold(after_offer, u32::min);
        progress.mark = progress.mark.wrapping_add(1);
        progress.is_abandoned = false;
        progress.resend =
            RESEND.starting_at(if missing.is_empty() { now } else { now + BURST_PAUSE });
        ctx.timers.arm_by(progress.resend.deadline(), Timer::LeaveGroups);
        self.handover.send_burst(ctx, id, |index| missing.contains(&index));
        Some(())
    }

    /// Handles a member that has failed a probe. The leave waits for it only until other members have the
    /// broadcasts, and can repair what it lacks.
    pub(crate) fn on_silent_receiver(&mut self, member: u32, has_exited: bool) {
        let BroadcastHandover { records, has_unsent, members, .. } = &mut self.handover;
        // `EXITED` also lies behind all records, but such a member can repair nothing.
        let has_all = |delivery: &MemberDelivery| {
            delivery.next != EXITED && records.range(delivery.next..).next().is_none()
        };
        let can_others_repair = !*has_unsent || members.values().any(has_all);
        if let Some(progress) = members.get_mut(&member) {
            progress.is_abandoned |= can_others_repair;
            if has_exited {
                progress.next = EXITED;
            }
        }
    }

    /// Ends the handover, and returns how many broadcasts each healthy member has not acknowledged.
    pub(crate) fn end_handover(&mut self, ctx: &mut Context, now: Time) -> Undelivered {
        let handover = mem::take(&mut self.handover);
        handover.warn_of_silent_members(ctx);
        let (mut lacking, mut undelivered) = (Vec::new(), Undelivered::new());
        for (id, member) in ctx.members.healthy_others() {
            let count = handover.owed(member).count() as u64;
            if count > 0 {
                lacking.push(id);
                undelivered.push((Arc::clone(&member.identity.name), count));
            }
        }
        for id in lacking.into_iter().take(LAST_RECEIVERS) {
            handover.send_burst(ctx, id, |_| true);
        }
        // The last tally covers what the handover could not: broadcasts that had expired, or made room for others.
        let first = handover.records.values().next().map_or(now, |(at, _)| *at);
        self.tallies.settle_before(first.max(now - limits::BROADCAST_KEPT));
        self.send_tallies(ctx, now);
        undelivered
    }
}
