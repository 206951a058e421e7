//! Programs that cannot do their work: they give their keys back, and take part again after a pause.

use std::collections::VecDeque;
use std::time::Duration;

use crate::api::event::GroupEvent;
use crate::api::level::LogLevel;
use crate::context::Context;
use crate::groups::{Group, Groups};
use crate::output::Notice;
use crate::time::Time;
use crate::timers::Timer;

/// Pause after the first failure. It doubles with each further one, up to `MAX_PAUSE`.
const MIN_PAUSE: Duration = Duration::from_secs(5);
const MAX_PAUSE: Duration = Duration::from_secs(60);
/// After this time without a failure, the pauses begin with the shortest one again.
const RECOVERY: Duration = Duration::from_secs(60);
/// Number of events about work whose failure a program can report.
const MAX_EVENTS: usize = 256;

/// The failures of a program to do the work of one group.
#[derive(Debug, Default)]
pub(super) struct Failures {
    /// Ids of the last events about work.
    events: VecDeque<u64>,
    is_paused: bool,
    /// Length and end of the last pause.
    last: Option<(Duration, Time)>,
}

impl Failures {
    /// Whether the program takes no keys at the moment.
    pub(super) fn is_paused(&self) -> bool {
        self.is_paused
    }

    fn add_event(&mut self, id: u64) {
        if self.events.len() >= MAX_EVENTS {
            self.events.pop_front();
        }
        self.events.push_back(id);
    }

    /// Begins a pause and returns its length, or `None` if there is one already.
    fn pause(&mut self, now: Time) -> Option<Duration> {
        if std::mem::replace(&mut self.is_paused, true) {
            return None;
        }
        let last = self.last.filter(|(_, end)| now < *end + RECOVERY);
        let length = last.map_or(MIN_PAUSE, |(length, _)| (length * 2).min(MAX_PAUSE));
        self.last = Some((length, now + length));
        Some(length)
    }
}

impl Group {
    /// Reports to the program which keys it has got and lost.
    pub(super) fn report_work(&mut self, ctx: &mut Context, group: u64, event: GroupEvent) {
        if let GroupEvent::Work { id, .. } = &event {
            self.failures.add_event(*id);
        }
        ctx.notices.push_back(Notice::Group { group, event });
    }
}

impl Groups {
    /// The program could not do the work of an event. It has stopped to work on the removed keys, and
    /// another event takes the others away.
    pub(super) fn work_failed(&mut self, ctx: &mut Context, now: Time, id: u64, reason: &str) {
        self.stopped(ctx, now, id);
        let has_event = |group: &Group| group.failures.events.contains(&id);
        let found = self.joined.iter().find(|(_, group)| has_event(group)).map(|(id, _)| *id);
        let Some(group_id) = found else { return };
        let Some(group) = self.joined.get_mut(&group_id) else { return };
        let Some(pause) = group.failures.pause(now) else { return };
        let text = format!(
            "this program could not do its work in the group {:?}, so other members get its keys for \
             the next {} s: {reason}",
            group.name,
            pause.as_secs()
        );
        ctx.log(LogLevel::Warn, text);
        ctx.timers.arm(now + pause, Timer::GroupPause(group_id));
        self.take_keys(ctx, now, group_id);
    }

    /// Ends the pause after a failure.
    pub(crate) fn pause_timer(&mut self, ctx: &mut Context, now: Time, group_id: u64) {
        let Some(group) = self.joined.get_mut(&group_id) else { return };
        group.failures.is_paused = false;
        if let Some(work) = &mut group.exclusive {
            work.permit.hurry(ctx, now);
            ctx.timers.arm(now, Timer::GroupEntries);
        }
        self.begin_sharing(ctx, now, group_id);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pauses_grow_until_the_program_works_for_a_while() {
        let (mut failures, mut now) = (Failures::default(), Time::ZERO);
        for seconds in [5, 10, 20, 40, 60, 60] {
            assert_eq!(failures.pause(now), Some(Duration::from_secs(seconds)));
            assert_eq!(failures.pause(now), None, "the pause has begun");
            now = now + Duration::from_secs(seconds + 1);
            failures.is_paused = false;
        }
        assert_eq!(failures.pause(now + RECOVERY), Some(MIN_PAUSE));
    }
}
