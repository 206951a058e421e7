//! Applications that cannot do their work: they give their keys back, and take part again after a pause.

use std::collections::VecDeque;
use std::time::Duration;

use crate::time::Time;

/// Pause after the first failure. It doubles with each further one, up to `MAX_PAUSE`.
const MIN_PAUSE: Duration = Duration::from_secs(5);
const MAX_PAUSE: Duration = Duration::from_secs(60);
/// After this time without a failure, the pauses begin with the shortest one again.
const RECOVERY: Duration = Duration::from_secs(60);
/// Number of events about work whose failure an application can report.
const MAX_EVENTS: usize = 256;

/// The failures of an application to do the work of one group.
#[derive(Debug, Default)]
pub(super) struct Failures {
    /// Ids of the last events about work.
    events: VecDeque<u64>,
    is_paused: bool,
    /// Length and end of the last pause.
    last: Option<(Duration, Time)>,
}

impl Failures {
    /// Whether the application takes no keys at the moment.
    pub(super) fn is_paused(&self) -> bool {
        self.is_paused
    }

    pub(super) fn has_event(&self, id: u64) -> bool {
        self.events.contains(&id)
    }

    pub(super) fn resume(&mut self) {
        debug_assert!(self.is_paused, "a timer runs only during a pause");
        self.is_paused = false;
    }

    pub(super) fn add_event(&mut self, id: u64) {
        if self.events.len() >= MAX_EVENTS {
            self.events.pop_front();
        }
        self.events.push_back(id);
    }

    /// Begins a pause and returns its length, or `None` if there is one already.
    pub(super) fn pause(&mut self, now: Time) -> Option<Duration> {
        if std::mem::replace(&mut self.is_paused, true) {
            return None;
        }
        let last = self.last.filter(|(_, end)| now < *end + RECOVERY);
        let length = last.map_or(MIN_PAUSE, |(length, _)| (length * 2).min(MAX_PAUSE));
        self.last = Some((length, now + length));
        Some(length)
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
