//! Whether the writes of one file in `state_dir` succeed in time.

use std::time::Duration;

use crate::time::Time;

#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct WriteWatch {
    /// The start of the first write since the last result.
    since: Option<Time>,
    has_failed: bool,
    was_slow: bool,
    /// Until when writes count that have taken too long for an election.
    slow_until: Time,
}

impl WriteWatch {
    #[cfg(test)]
    pub(super) const IDLE: Self =
        Self { since: None, has_failed: false, was_slow: false, slow_until: Time::ZERO };

    /// Notes the start of a write. If one is still pending, its start counts.
    pub(super) fn begin(&mut self, now: Time) {
        self.since.get_or_insert(now);
    }

    pub(super) const fn end(&mut self, is_written: bool) {
        (self.since, self.has_failed) = (None, !is_written);
    }

    /// Ends a write of the term. Two successive writes of over half a lease count as a failure for three
    /// leases.
    ///
    /// A lease counts from before that write, so after a slow one little of it is left. The next election
    /// follows within two leases, and repeats the write. A single stall stops nothing.
    pub(super) fn end_for_term(&mut self, now: Time, lease: Duration, is_written: bool) {
        let is_slow = self.since.is_some_and(|since| now.since(since) > lease / 2);
        let is_repeated = std::mem::replace(&mut self.was_slow, is_slow) && is_slow;
        self.slow_until = if is_repeated { now + lease * 3 } else { Time::ZERO };
        self.end(is_written);
    }

    /// Returns whether the last write has failed or was too slow, or the disk has not responded for a lease.
    pub(super) fn is_failing(self, now: Time, lease: Duration) -> bool {
        self.has_failed
            || now < self.slow_until
            || self.since.is_some_and(|since| now.since(since) > lease)
    }
}
