//! Pauses of this process, which late timers reveal.
//!
//! What a node did not read during a pause proves nothing about other members. So the failure detector counts only
//! the time in which the process has run.

use std::collections::VecDeque;
use std::time::Duration;

use crate::api::level::LogLevel;
use crate::context::Context;
use crate::support::token_bucket::WarningLimit;
use crate::time::Time;

/// Longest delay of a timer that is not a pause. This much of each pause counts as running time, so
/// that the timeouts of a starved process still advance.
const TOLERATED: Duration = Duration::from_millis(100);
/// Number of pauses that are remembered.
const MAX_PAUSES: usize = 64;
/// A process is overloaded if at least [`OVERLOAD_PAUSES`] pauses took a third of this time.
const OVERLOAD_WINDOW: Duration = Duration::from_secs(15);
const OVERLOAD_PAUSES: usize = 4;

const OVERLOADED: &str = "This node is overloaded, so other members may wrongly seem dead or unreachable. \
                          Give it more processor time";

#[derive(Default)]
pub(crate) struct Pauses {
    /// The start and the end of each recent pause, oldest first.
    recent: VecDeque<(Time, Time)>,
    warning: WarningLimit,
}

impl Context {
    /// Records a pause if the timers are late, and returns their delay. Call this before they are handled.
    pub(crate) fn detect_pause(&mut self, now: Time) -> Option<Duration> {
        let late = now.since(self.timers.next());
        if late <= TOLERATED {
            return None;
        }
        self.stats.stalls += 1;
        if self.pauses.recent.len() == MAX_PAUSES {
            self.pauses.recent.pop_front();
        }
        self.pauses.recent.push_back((now - late, now));
        if self.is_overloaded(now) && self.pauses.warning.take(now) {
            self.log(
                LogLevel::Warn,
                format!("timers run {} ms late. {OVERLOADED}", late.as_millis()),
            );
        }
        Some(late)
    }

    /// Returns the part of each recorded pause that lies after `since`.
    fn pauses_since(&self, since: Time) -> impl Iterator<Item = Duration> {
        let later = self.pauses.recent.iter().rev().take_while(move |(_, end)| *end > since);
        later.map(move |(start, end)| end.since(since.max(*start)))
    }

    /// Returns for how long this process was paused after `since`.
    pub(crate) fn paused_since(&self, now: Time, since: Time) -> Duration {
        // Datagrams are read before the timers run, so the last pause may not be recorded yet.
        let recorded_until = self.pauses.recent.back().map_or(since, |(_, end)| since.max(*end));
        let unrecorded = now.since(self.timers.next().max(recorded_until));
        self.pauses_since(since)
            .chain([unrecorded])
            .map(|pause| pause.saturating_sub(TOLERATED))
            .sum()
    }

    /// Returns for how long this process has run after `since`.
    pub(crate) fn ran_since(&self, now: Time, since: Time) -> Duration {
        now.since(since).saturating_sub(self.paused_since(now, since))
    }

    pub(crate) fn is_overloaded(&self, now: Time) -> bool {
        let recent = || self.pauses_since(now - OVERLOAD_WINDOW);
        recent().count() >= OVERLOAD_PAUSES && recent().sum::<Duration>() >= OVERLOAD_WINDOW / 3
    }

    /// Returns `advice` about the network, unless this node's own load is the more likely cause.
    pub(crate) fn network_advice(&self, now: Time, advice: &'static str) -> &'static str {
        if self.is_overloaded(now) { OVERLOADED } else { advice }
    }
}
