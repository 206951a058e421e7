//! When a write waits, so that it can share its commit with others.
//!
//! With fast commits, no write waits: on a distant server, that would cost a round trip.
//! Writes wait for the running commit if it is slow, or if another one was slow recently. After a
//! slow commit, the node also gathers writes for a moment.

use std::pin::Pin;
use std::task::Context;
use std::time::Duration;

use tokio::time::{Instant, Sleep, sleep_until};

/// A commit is slow if it takes this much longer than a round trip.
const SLOW_COMMIT: Duration = Duration::from_millis(100);
/// Time for which a request waits for a row that the write of another node has locked.
pub(super) const ROW_WAIT: Duration = Duration::from_millis(500);
/// Upper bound for a round trip. A longer measurement includes a wait for a pooler or the processor.
const LONGEST_ROUND_TRIP: Duration = Duration::from_millis(300);
/// Time after a slow commit for which the next ones are expected to be slow.
const MEMORY: Duration = Duration::from_secs(3);
/// Time after a slow commit in which its callers make their next requests. Each would otherwise just miss the next
/// transaction, and wait for two.
const GATHERING: Duration = Duration::from_millis(20);

pub(super) struct CommitPace {
    /// The response time from which a commit is slow.
    threshold: Duration,
    slow_at: Option<Instant>,
    /// When the last commit has ended that took longer than [`ROW_WAIT`].
    very_slow_at: Option<Instant>,
    gathering: Option<Pin<Box<Sleep>>>,
}

impl CommitPace {
    pub(super) fn new(round_trip: Duration) -> Self {
        let threshold = round_trip.min(LONGEST_ROUND_TRIP) + SLOW_COMMIT;
        Self { threshold, slow_at: None, very_slow_at: None, gathering: None }
    }

    /// Handles the response to a write that has taken `duration`.
    pub(super) fn on_write(&mut self, now: Instant, duration: Duration, has_committed: bool) {
        if duration >= self.threshold {
            self.slow_at = Some(now);
        }
        if has_committed && duration > ROW_WAIT {
            self.very_slow_at = Some(now);
        }
        // A transaction that fails or changes nothing is fast, but its callers must not miss the next one either.
        if duration >= self.threshold || self.outlasts_row_wait() {
            self.gathering = Some(Box::pin(sleep_until(now + GATHERING)));
        }
    }

    pub(super) fn outlasts_row_wait(&self) -> bool {
        is_recent(self.very_slow_at)
    }

    /// Returns whether writes must wait. The task wakes when the gathering ends, or with the response to the write
    /// that has been running since `committing_since`.
    pub(super) fn holds_back(
        &mut self,
        context: &mut Context<'_>,
        committing_since: Option<Instant>,
    ) -> bool {
        self.gathering.take_if(|timer| timer.as_mut().poll(context).is_ready());
        let was_slow = is_recent(self.slow_at);
        self.gathering.is_some()
            || committing_since.is_some_and(|since| was_slow || since.elapsed() >= self.threshold)
    }
}

fn is_recent(time: Option<Instant>) -> bool {
    time.is_some_and(|at| at.elapsed() < MEMORY)
}
