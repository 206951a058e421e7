//! Whether the writes of one file in `state_dir` succeed in time.

use std::time::Duration;

use crate::time::Time;

#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct WriteWatch {
    /// The start of the first write since the last result.
    since: Option<Time>,
    has_failed: bool,
}

impl WriteWatch {
    #[cfg(test)]
    pub(super) const IDLE: Self = Self { since: None, has_failed: false };

    pub(super) fn begin(&mut self, now: Time) {
        self.since.get_or_insert(now);
    }

    pub(super) fn end(&mut self, is_written: bool) {
        *self = Self { since: None, has_failed: !is_written };
    }

    /// Returns whether the last write has failed, or the disk has not responded for a lease.
    pub(super) fn is_failing(self, now: Time, lease: Duration) -> bool {
        self.has_failed || self.since.is_some_and(|since| now.since(since) > lease)
    }
}
