//! Detects an application that hangs while it has keys: it does not look for events, or does not confirm
//! that it has stopped working on exclusive keys.

use std::collections::VecDeque;
use std::time::Duration;

use crate::time::Time;

/// Number of checks of the application within `work_timeout_millis`.
const CHECKS: u32 = 10;
/// Number of unconfirmed events from which an application counts as hanging, however new they are.
const MAX_UNCONFIRMED: usize = 4096;

/// What the engine expects from the application of one group.
pub(super) struct Watchdog {
    /// Ids and times of the events that the application must confirm, oldest first.
    unconfirmed: VecDeque<(u64, Time)>,
    /// The last sign of life.
    alive: Time,
    /// Since when the application has been requested to give one.
    probed: Option<Time>,
}

impl Watchdog {
    pub(super) const fn new(now: Time) -> Self {
        Self { unconfirmed: VecDeque::new(), alive: now, probed: None }
    }

    /// Returns the interval between two checks, or `None` for a `timeout` of zero, which means none.
    pub(super) fn interval(timeout: Duration) -> Option<Duration> {
        (!timeout.is_zero()).then(|| timeout / CHECKS)
    }

    /// Notes an event that the application must confirm.
    pub(super) fn expect(&mut self, now: Time, id: u64) {
        self.unconfirmed.push_back((id, now));
    }

    /// Notes the confirmation of an event. The timeout of the next one restarts, so an application that
    /// handles one event after the other has the whole timeout for each.
    pub(super) fn confirm(&mut self, now: Time, id: u64) {
        if self.unconfirmed.front().is_some_and(|(first, _)| *first == id)
            && let Some((_, since)) = self.unconfirmed.get_mut(1)
        {
            *since = now;
        }
        self.unconfirmed.retain(|(expected, _)| *expected != id);
    }

    pub(super) const fn on_sign_of_life(&mut self, now: Time) {
        (self.alive, self.probed) = (now, None);
    }

    /// Returns whether the engine must request a sign of life now. A `timeout` of zero means none.
    pub(super) fn probe(&mut self, now: Time, timeout: Duration) -> bool {
        let is_due = Self::interval(timeout).is_some_and(|interval| now >= self.alive + interval);
        if !is_due || self.probed.is_some() {
            return false;
        }
        self.probed = Some(now);
        true
    }

    /// Returns what the application has failed to do for `timeout`, or `None` if it does not hang.
    pub(super) fn complaint(&self, now: Time, timeout: Duration) -> Option<&'static str> {
        let is_late = |since: Time| !timeout.is_zero() && now >= since + timeout;
        let oldest = self.unconfirmed.front().map(|(_, since)| *since);
        if oldest.is_some_and(is_late) || self.unconfirmed.len() >= MAX_UNCONFIRMED {
            Some("has not finished with an event about work")
        } else {
            self.probed.is_some_and(is_late).then_some("has not looked for events")
        }
    }

    /// Returns whether the application has done everything that is expected from it.
    pub(super) fn is_satisfied(&self) -> bool {
        self.unconfirmed.is_empty() && self.probed.is_none()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const TIMEOUT: Duration = Duration::from_secs(20);

    fn at(seconds: u64) -> Time {
        Time(seconds * 1_000_000)
    }

    #[test]
    fn a_program_hangs_if_a_probe_stays_unanswered() {
        let mut watchdog = Watchdog::new(at(0));
        assert!(!watchdog.probe(at(1), TIMEOUT));
        assert!(watchdog.complaint(at(100), TIMEOUT).is_none(), "the whole process was paused");
        assert!(watchdog.probe(at(100), TIMEOUT) && !watchdog.probe(at(110), TIMEOUT));
        assert!(watchdog.complaint(at(119), TIMEOUT).is_none());
        assert!(watchdog.complaint(at(120), TIMEOUT).is_some());
        watchdog.on_sign_of_life(at(121));
        assert!(watchdog.is_satisfied());
    }

    #[test]
    fn a_program_hangs_if_it_does_not_confirm_an_event() {
        let mut watchdog = Watchdog::new(at(0));
        watchdog.expect(at(5), 7);
        watchdog.on_sign_of_life(at(24));
        assert!(watchdog.complaint(at(24), TIMEOUT).is_none());
        assert!(watchdog.complaint(at(25), TIMEOUT).is_some());
        assert!(watchdog.complaint(at(9999), Duration::ZERO).is_none());
        watchdog.expect(at(6), 8);
        watchdog.confirm(at(30), 7);
        assert!(watchdog.complaint(at(49), TIMEOUT).is_none(), "the second event had to wait");
        watchdog.confirm(at(49), 8);
        assert!(watchdog.is_satisfied());
    }
}
