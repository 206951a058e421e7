//! An application that stops reading: it loses the keys that `share` or `owner` gives it, until it reads again.
//!
//! Unlike exclusive keys, these move without a confirmation, because two workers on a key do no harm.

use super::Work;
use super::group::GroupKeys;
use super::watchdog::Watchdog;
use crate::context::Context;
use crate::ids::GroupId;
use crate::membership::roles::GroupMember;
use crate::output::Notice;
use crate::time::Time;
use crate::timers::{CoordinationTimer, MessagingTimer};

impl Work {
    /// Requests a sign of life from an application that is watched, if one is due.
    pub(crate) fn probe_sharer(&mut self, ctx: &mut Context, now: Time, id: GroupId) {
        let group = self.groups.get_mut(&id).filter(|group| group.is_watched());
        if group.is_some_and(|group| group.watchdog.probe(now, ctx.work_timeout())) {
            ctx.notices.push_back(Notice::GroupProbe { group: id.0 });
        }
    }
}

impl GroupKeys {
    /// Returns whether the application must give up its keys, shared or exclusive, because it does not read.
    pub(crate) fn hangs(&self) -> bool {
        (self.has_missed_probe && self.is_watched())
            || self.exclusive.as_ref().is_some_and(|work| work.hangs_since.is_some())
    }

    /// Returns whether the application can have keys that this watchdog takes away. One that has never read is
    /// watched only if it shares keys, because `owner` alone needs no events.
    fn is_watched(&self) -> bool {
        let is_owner = self.weight > 0 && self.exclusive.is_none() && self.can_confirm();
        is_owner || self.sharing_weight() > 0
    }

    /// Begins to watch an application that has begun to share keys.
    pub(super) fn start_watchdog(&mut self, ctx: &mut Context, now: Time) {
        (self.watchdog, self.has_missed_probe) = (Watchdog::new(now), false);
        schedule_check(ctx, now, self.id);
    }

    /// Takes the keys from an application that hangs, or lets it take part again.
    pub(crate) fn watchdog_timer(&mut self, ctx: &mut Context, now: Time, members: &[GroupMember]) {
        schedule_check(ctx, now, self.id);
        if !self.is_watched() {
            self.has_missed_probe = false;
            return;
        }
        let timeout = ctx.work_timeout();
        match (self.has_missed_probe, self.watchdog.complaint(now, timeout)) {
            (false, Some(complaint)) => {
                ctx.warn(format!(
                    "this program {complaint} in the group {:?} for {} s (work_timeout_millis): \
                     other members get its keys until it does",
                    self.name,
                    timeout.as_secs_f32()
                ));
                self.has_missed_probe = true;
                self.take_keys(ctx, now);
            }
            (true, None) => {
                ctx.info(format!("this program works in the group {:?} again", self.name));
                self.has_missed_probe = false;
                ctx.timers.arm(now, MessagingTimer::GroupEntries);
                self.begin_sharing(ctx, now, members);
            }
            (false, None) | (true, Some(_)) => {}
        }
    }
}

/// Begins to watch an application that has begun to read, unless it is watched already.
pub(crate) fn watch_reader(ctx: &mut Context, now: Time, id: GroupId) {
    if ctx.timers.when(CoordinationTimer::GroupWatchdog(id)).is_none() {
        schedule_check(ctx, now, id);
    }
}

fn schedule_check(ctx: &mut Context, now: Time, id: GroupId) {
    if let Some(interval) = Watchdog::interval(ctx.work_timeout()) {
        ctx.timers.arm(now + interval, CoordinationTimer::GroupWatchdog(id));
    }
}
