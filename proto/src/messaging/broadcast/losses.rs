//! Decides when the application gets `lagged`.
//!
//! Copies, offers and tallies all add to the [`Account`] of their origin, and one timer reports what stays missing.
//! A loss is reported without a number only if the origin is gone or unknown, if this node was absent, or if the origin
//! learned of this node only after a broadcast that this node was owed.
//!
//! If the origin is gone or unknown, that happens in these cases:
//!
//! - It is declared dead within 15 s of a broadcast, and does not return within 10 s.
//! - It is gone, its broadcasts arrived only through other members, and no tally has stated the first number meant
//!   for this node.
//! - It has left, and a broadcast that its LEFT lists is still missing after 1 s. `lagged` then precedes the event
//!   `left`.
//! - This node does not know it, members offer its broadcasts, and none arrives for 10 s.
//!
//! A `lagged` without a number covers all earlier losses, so the node then waits 20 s for tallies, to avoid reporting
//! a loss twice.
//!
//! A report also has no number if a sender restarts before the others learn that it left, or if a member exits while it
//! or another one is cut off for about 8 s. The last broadcasts of a sender that exits while cut off from this node are
//! reported only if another member was cut off within 5 s of the sender, and returns after more than 8 s.

use std::time::Duration;

use super::account::Account;
use super::repair::SETS;
use super::{Broadcasts, tally};
use crate::api::event::Event;
use crate::context::Context;
use crate::limits::{self, BROADCAST_KEPT};
use crate::membership::members::{Member, MemberId, SELF};
use crate::support::window::is_newer;
use crate::time::Time;
use crate::timers::MessagingTimer;
use crate::wire::{Identity, IndexSet, Status};

/// Interval between two reviews of the accounts while a broadcast is missing.
const REVIEW_INTERVAL: Duration = Duration::from_secs(1);

/// Returns whether this node has run for longer than members offer a broadcast, so that no offer
/// can name one from before its start.
fn is_owed_all_offers(ctx: &Context, now: Time) -> bool {
    ctx.members.get(SELF).is_some_and(|me| now.since(me.healthy_since) >= tally::SETTLED)
}

/// Returns whether all members have had the time to learn of this node by the time `at`.
pub(super) fn has_joined(ctx: &Context, at: Time) -> bool {
    ctx.members.get(SELF).is_some_and(|me| me.healthy_since + limits::JOINING < at)
}

/// Returns whether an origin has started after this node, which is then owed all its broadcasts.
fn has_started_later(ctx: &Context, origin: &Identity) -> bool {
    ctx.members.get(SELF).is_some_and(|me| me.identity.generation < origin.generation)
}

pub(super) fn schedule_review(ctx: &mut Context, now: Time) {
    ctx.timers.arm_once(now + REVIEW_INTERVAL, MessagingTimer::MissingBroadcasts);
}

impl Broadcasts {
    /// Returns the account of an origin. A new one begins after `start` at the latest.
    ///
    /// All members may broadcast at about the same time. The table therefore has capacity for each of
    /// them: if it dropped an origin too early, copies of its broadcasts would count as new and
    /// circulate forever.
    pub(super) fn account(&mut self, ctx: &Context, origin: &Identity, start: u32) -> &mut Account {
        if self.accounts.len() >= limits::BROADCAST_ORIGINS + ctx.members.len()
            && !self.accounts.contains_key(origin)
            && let Some((oldest, _)) =
                self.accounts.iter().min_by_key(|(_, account)| account.last_copy)
        {
            self.accounts.remove(&oldest.clone());
        }
        self.accounts.entry(origin.clone()).or_insert_with(|| {
            let mut account = Account::new(start);
            if has_started_later(ctx, origin) {
                account.owe_after(0);
            }
            Box::new(account)
        })
    }

    /// Notes offered broadcasts that this node lacks, unless they may be from before its start.
    pub(super) fn note_offer(&mut self, ctx: &mut Context, now: Time, set: IndexSet) {
        let Some(origin) = self.identity_of(ctx, set.origin).cloned() else {
            if is_owed_all_offers(ctx, now)
                && self.unknown_origins.len() < limits::BROADCAST_ORIGINS
            {
                self.unknown_origins.get_or_insert_with(set.origin, || now);
            }
            return schedule_review(ctx, now);
        };
        // A set iterates from its highest index down.
        let oldest = set.iter().filter(|index| self.has_lost(ctx, now, &origin, *index)).last();
        if let Some(oldest) = oldest {
            let start = oldest.wrapping_sub(1);
            let account = self.account(ctx, &origin, start);
            account.owe_after(start);
            account.learn(set.highest, now);
            schedule_review(ctx, now);
        }
    }

    /// Whether an offered broadcast is missing, and is certainly not from before this node's start.
    pub(crate) fn has_lost(&self, ctx: &Context, now: Time, origin: &Identity, index: u32) -> bool {
        !self.has_received(origin, index)
            && (is_owed_all_offers(ctx, now)
                || has_started_later(ctx, origin)
                || self.accounts.get(origin).is_some_and(|account| is_newer(index, account.start)))
    }

    /// Reports missing broadcasts as lost once they have expired from all members' buffers.
    pub(crate) fn missing_timer(&mut self, ctx: &mut Context, now: Time) {
        // An unknown origin has no account, so its losses cannot be counted. It is watched until it
        // becomes known, or until a report has covered its offer.
        let mut unknown_origins = std::mem::take(&mut self.unknown_origins);
        unknown_origins
            .retain(|id, at| self.reported < Some(*at) && self.identity_of(ctx, *id).is_none());
        if unknown_origins.values().any(|at| now.since(*at) >= BROADCAST_KEPT) {
            self.report_unknown_loss(ctx, now);
        }
        // The tallies that follow a report show which gaps it has covered. Without waiting for
        // them, these gaps would be reported a second time.
        let awaits_tallies = self.reported.is_some_and(|at| now.since(at) < tally::LATEST);
        let timeout = if awaits_tallies { Duration::MAX } else { BROADCAST_KEPT };
        let open = self
            .accounts
            .values_mut()
            .filter_map(|account| account.review(now, timeout, self.reported));
        let missed = open.reduce(|sum, missed| sum + missed); // `None` if no account has a gap
        let wanted =
            self.accounts.iter().filter_map(|(origin, account)| account.oldest_missing(origin));
        self.wanted = wanted.take(SETS).collect();
        if missed.is_some() || !unknown_origins.is_empty() {
            schedule_review(ctx, now);
        }
        self.unknown_origins = unknown_origins;
        if let Some(missed @ 1..) = missed {
            ctx.emit(Event::Lagged { missed });
        }
    }

    /// Schedules a report if a member that was broadcasting has gone without completing its account.
    pub(crate) fn check_departure(&self, ctx: &mut Context, now: Time, id: MemberId) {
        let Some(member) = ctx.members.get(id).filter(|member| !member.is_healthy()) else {
            return;
        };
        let Some(account) = self.accounts.get(&member.identity) else { return };
        let Some(last_copy) = account.last_copy else { return };
        // No tally will prove which broadcast of a dead member was its last. Older broadcasts have
        // had their time to appear in one.
        let lacks_end = member.status == Status::Dead && now.since(last_copy) < tally::SETTLED;
        if lacks_end || self.may_lack_start(ctx, member, account) {
            ctx.timers.arm(now + BROADCAST_KEPT, MessagingTimer::LostOrigin(member.short_id));
        }
    }

    /// Returns whether this node may have been owed broadcasts of a departed member that precede
    /// its first copy.
    fn may_lack_start(&self, ctx: &Context, member: &Member, account: &Account) -> bool {
        // With a working link, the origin would have stated the start in a tally or a handover.
        let is_start_unknown =
            !account.has_tally && account.start != 0 && member.direct < account.first_copy;
        // A member that had left before `ready` returned was not expected to know this node.
        let was_ready = self.ready_at().is_some_and(|at| at < account.first_copy.min(member.since));
        let is_reported = self.reported > Some(account.first_copy);
        is_start_unknown && !is_reported && (was_ready || has_joined(ctx, account.first_copy))
    }

    /// Reports a possible loss, unless the origin has returned in time for the repair. It also
    /// omits the report if the application got one while the timer ran.
    pub(crate) fn lost_origin_timer(&mut self, ctx: &mut Context, now: Time, origin: u32) {
        let is_reported = self.reported.is_some_and(|at| now.since(at) < BROADCAST_KEPT);
        if !is_reported && !ctx.is_healthy(origin) {
            self.report_unknown_loss(ctx, now);
        }
    }

    /// Reports that this node may have missed an unknown number of broadcasts. That covers all earlier ones.
    pub(crate) fn report_unknown_loss(&mut self, ctx: &mut Context, now: Time) {
        self.reported = Some(now);
        ctx.emit(Event::Lagged { missed: 0 });
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::messaging::ready::Ready;

    const fn at(seconds: u64) -> Time {
        Time(seconds * 1_000_000)
    }

    #[test]
    fn a_departure_without_a_tally_is_reported_if_earlier_broadcasts_were_owed() {
        // The times of `ready`, of the first copy and of the leave, in seconds since the start.
        for (ready, first_copy, leave, expected) in [
            (None, 6, 7, true),
            (None, 6, 600, true),
            (None, 2, 3, false),
            (Some(1), 2, 3, true),
            (Some(3), 2, 4, false),
            (Some(2), 3, 1, false),
        ] {
            let (mut broadcasts, mut ctx) = (Broadcasts::default(), Context::for_test(&["a"]));
            let id = ctx.members.by_name("a").unwrap();
            let origin = ctx.members.get(id).unwrap().identity.clone();
            if let Some(ready) = ready {
                broadcasts.on_ready(Ready { at: at(ready), informed: [].into_iter().collect() });
            }
            broadcasts.mark_received(&mut ctx, at(first_copy), &origin, 5);
            ctx.members
                .update(id, |member| (member.status, member.since) = (Status::Left, at(leave)));
            broadcasts.check_departure(&mut ctx, at(leave.max(first_copy)), id);
            let report = ctx.timers.when(MessagingTimer::LostOrigin(origin.short_id()));
            assert_eq!(report.is_some(), expected, "{ready:?} {first_copy} {leave}");
        }
    }
}
