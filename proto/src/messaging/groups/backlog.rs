//! Notices an application that does not keep up with a group.
//!
//! While events are unread, the node reviews the group once a second. Its tag names one group in trouble, so every
//! member can report that without asking.

use std::collections::VecDeque;
use std::mem::take;
use std::time::Duration;

use super::Groups;
use super::group::{Group, GroupIo};
use crate::context::Context;
use crate::ids::GroupId;
use crate::membership::roles::GroupTrouble;
use crate::time::Time;
use crate::timers::MessagingTimer;

const REVIEW_INTERVAL: Duration = Duration::from_secs(1);
/// Time for which an event can wait, or all handlers can be busy, before that counts as trouble.
const PATIENCE: Duration = Duration::from_secs(5);
/// Age of the oldest event below which the trouble ends. The gap to [`PATIENCE`] keeps the tag from flapping.
const CAUGHT_UP: Duration = Duration::from_secs(2);
/// Minimum interval between two samples, and so the precision of an age.
const SAMPLE_INTERVAL: Duration = Duration::from_millis(100);
const MAX_SAMPLES: usize = 256;

/// When the unread events have arrived, and what the last review has found.
#[derive(Default)]
pub(super) struct Backlog {
    /// The total cost of all events so far.
    arrived: u64,
    /// Times of arrivals, each with the value that `arrived` had before. No single event needs a time of its own.
    samples: VecDeque<(Time, u64)>,
    next_sample: Time,
    /// The cost of the events that a binding has taken as a batch, and has perhaps not passed on yet.
    pub(super) in_batch: usize,
    is_review_due: bool,
    busy_since: Option<Time>,
    /// Whether requests have found a free place since the last review, and whether others have got `busy`.
    has_admitted: bool,
    has_rejected: bool,
    pub(super) trouble: Option<GroupTrouble>,
}

impl Backlog {
    /// Notes an event of this cost.
    pub(super) fn note_arrival(
        &mut self,
        ctx: &mut Context,
        now: Time,
        group: GroupId,
        cost: usize,
    ) {
        if now >= self.next_sample {
            self.add_sample(now);
        }
        self.arrived += cost as u64;
        self.schedule_review(ctx, now, group);
    }

    pub(super) const fn note_request(&mut self, is_at_limit: bool) {
        self.has_admitted |= !is_at_limit;
        self.has_rejected |= is_at_limit;
    }

    fn add_sample(&mut self, now: Time) {
        if self.samples.len() >= MAX_SAMPLES {
            // The first sample stays, so the age of the oldest event is still exact.
            self.samples = self.samples.iter().copied().step_by(2).collect();
        }
        self.samples.push_back((now, self.arrived));
        self.next_sample = now + SAMPLE_INTERVAL;
    }

    /// Returns the index of the last sample that is not younger than the oldest unread event.
    fn oldest_sample(&self, unread: usize) -> usize {
        let read = self.arrived.saturating_sub(unread as u64);
        self.samples.partition_point(|(_, arrived)| *arrived <= read).saturating_sub(1)
    }

    /// Returns how long the oldest unread event has waited.
    pub(super) fn age(&self, now: Time, unread: usize) -> Duration {
        let sample = self.samples.get(self.oldest_sample(unread)).filter(|_| unread > 0);
        sample.map_or(Duration::ZERO, |(at, _)| now.since(*at))
    }

    fn schedule_review(&mut self, ctx: &mut Context, now: Time, group: GroupId) {
        if !std::mem::replace(&mut self.is_review_due, true) {
            ctx.timers.arm(now + REVIEW_INTERVAL, MessagingTimer::GroupReview(group));
        }
    }
}

/// Notes the cost of the batch that the application is handling.
pub(crate) fn note_batch(groups: &mut Groups, id: GroupId, cost: usize) {
    if let Some(group) = groups.joined.get_mut(&id) {
        group.inbox.backlog.in_batch = cost;
    }
}

/// Judges a group. `lacks_handlers` says whether a request waits for a free handler. Returns whether the trouble has
/// changed.
pub(crate) fn review(group: &mut Group, io: &mut GroupIo<'_>, lacks_handlers: bool) -> bool {
    let (now, unread) = (io.now, group.inbox.waiting());
    let is_at_limit = io.questions.is_at_limit(group);
    let has_reader = group.is_served || group.inbox.reads > 0;
    let backlog = &mut group.inbox.backlog;
    // A review can fall into each request of a regular caller, although all of them find a place.
    let had_room = take(&mut backlog.has_admitted) & !take(&mut backlog.has_rejected);
    let is_busy = lacks_handlers || (is_at_limit && !had_room);
    backlog.busy_since = is_busy.then(|| backlog.busy_since.unwrap_or(now));
    let is_late =
        backlog.age(now, unread) >= if backlog.trouble.is_some() { CAUGHT_UP } else { PATIENCE };
    let trouble = match backlog.busy_since {
        Some(since) if is_late || now >= since + PATIENCE => Some(GroupTrouble::Busy),
        _ if !is_late => None,
        _ if has_reader => Some(GroupTrouble::Behind),
        _ => Some(GroupTrouble::Unread),
    };
    backlog.samples.drain(..backlog.oldest_sample(unread));
    backlog.is_review_due = false;
    if unread > 0 || is_busy || is_at_limit {
        backlog.schedule_review(io.ctx, now, group.id);
    }
    std::mem::replace(&mut backlog.trouble, trouble) != trouble
}
