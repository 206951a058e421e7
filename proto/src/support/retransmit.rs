//! When a message without a response is sent again.

use std::time::Duration;

use crate::time::Time;

/// The timer of a message that is retransmitted. Its interval doubles with each transmission, up to a
/// limit. The owner arms one of the engine's timers with [`deadline`](Self::deadline).
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Retransmit {
    deadline: Time,
    interval: Duration,
    longest: Duration,
}

impl Retransmit {
    /// Returns a stopped timer with exponential backoff. `first` applies even if it exceeds `longest`.
    pub(crate) const fn doubling(first: Duration, longest: Duration) -> Self {
        Self { deadline: Time::NEVER, interval: first, longest }
    }

    /// Returns a stopped timer with a constant interval.
    pub(crate) const fn every(interval: Duration) -> Self {
        Self::doubling(interval, interval)
    }

    pub(crate) const fn starting_at(self, deadline: Time) -> Self {
        Self { deadline, ..self }
    }

    /// Returns the time of the next transmission, or [`Time::NEVER`] if the timer is stopped.
    pub(crate) const fn deadline(&self) -> Time {
        self.deadline
    }

    pub(crate) fn is_due(&self, now: Time) -> bool {
        self.deadline <= now
    }

    /// Records a transmission, and returns the time of the next one.
    pub(crate) fn on_sent(&mut self, now: Time) -> Time {
        self.deadline = now + self.interval;
        self.interval = self.interval.saturating_mul(2).min(self.longest);
        self.deadline
    }

    /// Returns whether a transmission is due, and records it if so.
    pub(crate) fn fire(&mut self, now: Time) -> bool {
        let is_due = self.is_due(now);
        if is_due {
            self.on_sent(now);
        }
        is_due
    }

    /// Moves the next transmission, and keeps the interval.
    pub(crate) const fn schedule(&mut self, deadline: Time) {
        self.deadline = deadline;
    }

    pub(crate) const fn stop(&mut self) {
        self.deadline = Time::NEVER;
    }

    /// Limits the present [`interval`](Self::interval). Later ones double from there.
    pub(crate) fn shorten(&mut self, at_most: Duration) {
        self.interval = self.interval.min(at_most);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const fn micros(count: u64) -> Duration {
        Duration::from_micros(count)
    }

    fn transmissions(mut timer: Retransmit) -> Vec<u64> {
        (0..100).filter(|now| timer.fire(Time(*now))).collect()
    }

    #[test]
    fn the_interval_doubles_up_to_its_limit() {
        let timer = |first| Retransmit::doubling(micros(first), micros(30)).starting_at(Time(1));
        assert_eq!(transmissions(timer(5)), [1, 6, 16, 36, 66, 96]);
        assert_eq!(transmissions(timer(50)), [1, 51, 81]);
    }

    #[test]
    fn a_timer_runs_from_a_transmission_until_it_is_stopped() {
        let mut timer = Retransmit::every(micros(40));
        assert!(transmissions(timer).is_empty());
        assert_eq!(timer.on_sent(Time(2)), Time(42));
        assert_eq!(transmissions(timer), [42, 82]);
        timer.stop();
        assert!(transmissions(timer).is_empty());
    }

    #[test]
    fn a_shortened_interval_doubles_again() {
        let mut timer = Retransmit::every(micros(40));
        timer.schedule(Time(7));
        timer.shorten(micros(10));
        assert_eq!(transmissions(timer), [7, 17, 37, 77]);
    }
}
