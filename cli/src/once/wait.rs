//! The pauses of a caller that polls for a decision or an outcome.

use std::time::Duration;

use tokio::time::{Instant, sleep};

use crate::outcome::{Failure, Outcome, USAGE};
use crate::show::complain;

const SHORTEST_PAUSE: Duration = Duration::from_millis(25);
/// Shorter than the time for which voters stay after a run, and than the life of each marker.
const LONGEST_PAUSE: Duration = Duration::from_secs(2);
/// A shorter wait is not announced, because cron sends all output by mail.
const SILENT_TIME: Duration = Duration::from_secs(1);

pub struct Wait {
    timeout: Duration,
    began: Instant,
    deadline: Instant,
    /// When this caller first found the command running.
    running_since: Option<Instant>,
    is_announced: bool,
}

impl Wait {
    pub fn new(timeout: Duration) -> Self {
        let began = Instant::now();
        Self { timeout, began, deadline: began + timeout, running_since: None, is_announced: false }
    }

    pub fn time_left(&self) -> Duration {
        self.deadline.saturating_duration_since(Instant::now())
    }

    /// Pauses while the command runs in another call. That time does not count towards the timeout.
    pub async fn for_run(&mut self, what: &str) {
        let since = *self.running_since.get_or_insert_with(Instant::now);
        if since.elapsed() >= SILENT_TIME && !self.is_announced {
            complain(&format!("seafoam: waiting for the outcome of {what}"));
            self.is_announced = true;
        }
        self.pause().await;
        self.deadline = Instant::now() + self.timeout;
    }

    /// Pauses before a retry. Returns `failure` instead if the time is over, or no retry can help.
    pub async fn after(&self, failure: Failure) -> Outcome<()> {
        if failure.exit == USAGE || self.time_left().is_zero() {
            return Err(failure);
        }
        self.pause().await;
        Ok(())
    }

    async fn pause(&self) {
        sleep((self.began.elapsed() / 10).clamp(SHORTEST_PAUSE, LONGEST_PAUSE)).await;
    }
}
