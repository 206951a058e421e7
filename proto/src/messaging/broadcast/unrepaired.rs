//! Reports offered broadcasts that never arrive, if their origin has departed and so sends no tally.

use std::time::Duration;

use super::{Broadcasts, tally};
use crate::context::Context;
use crate::limits;
use crate::membership::members::SELF;
use crate::time::Time;
use crate::timers::MessagingTimer;
use crate::wire::IndexSet;

/// Time without an offer after which the repair has ended.
const QUIET: Duration = Duration::from_secs(3);
/// Maximum number of sets for each origin.
const SETS: usize = 32;

/// The requested broadcasts of one origin.
#[derive(Default)]
pub(super) struct Unrepaired {
    sets: Vec<IndexSet>,
    /// When the last set was added.
    added: Time,
}

impl Broadcasts {
    /// Notes a request, unless its broadcasts may be from before this node's start.
    pub(super) fn note_request(&mut self, ctx: &mut Context, now: Time, set: IndexSet) {
        let is_owed = |index: &u32| match self.identity_of(ctx, set.origin) {
            Some(origin) => self.has_lost(ctx, now, origin, *index),
            None => ctx
                .members
                .get(SELF)
                .is_some_and(|me| now.since(me.healthy_since) >= tally::SETTLED),
        };
        let Some(owed) = IndexSet::of(set.origin, set.iter().filter(is_owed)) else { return };
        let mut open = self.take_unrepaired(ctx, set.origin);
        if open.sets.len() < SETS && !open.sets.contains(&owed) {
            open.sets.push(owed);
            open.added = now;
        }
        self.await_repair(ctx, now, set.origin, open);
    }

    pub(crate) fn repair_timer(&mut self, ctx: &mut Context, now: Time, origin: u32) {
        let open = self.take_unrepaired(ctx, origin);
        let member = ctx.members.with_short_id(origin);
        let departed = member.filter(|it| it.has_exited()).map_or(Time::NEVER, |it| it.since);
        if open.sets.is_empty() || self.last_lagged >= Some(open.added.min(departed)) {
            return;
        }
        if member.is_some_and(|it| it.is_healthy()) {
            self.await_repair(ctx, now, origin, open);
        } else {
            self.report_absence(ctx, now);
        }
    }

    /// Removes the entry of an origin, and returns what is still missing of it.
    fn take_unrepaired(&mut self, ctx: &Context, origin: u32) -> Unrepaired {
        let Unrepaired { sets, added } = self.unrepaired.remove(&origin).unwrap_or_default();
        Unrepaired {
            sets: sets.into_iter().filter_map(|set| self.missing(ctx, set)).collect(),
            added,
        }
    }

    fn await_repair(&mut self, ctx: &mut Context, now: Time, origin: u32, open: Unrepaired) {
        if self.unrepaired.len() < limits::BROADCAST_ORIGINS {
            self.unrepaired.insert(origin, open);
            ctx.timers.arm(now + QUIET, MessagingTimer::Repair(origin));
        }
    }
}
