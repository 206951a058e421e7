//! Pauses of this process, which late timers reveal.
//!
//! What a node did not read during a pause proves nothing about other members, so it drops its probes and
//! postpones its verdicts. A node that lacks processor time pauses again and again. Once that has lasted for the
//! longest suspicion timeout, it is *starved*, and judges members in the time that it gets.

use std::time::Duration;

use super::Engine;
use super::suspicion::LONGEST;
use crate::time::Time;

/// Delay of a call after its deadline from which the process counts as paused.
pub(super) const PAUSE_DETECTED: Duration = Duration::from_millis(100);
/// Longest time between the ends of two pauses of one series. A longer pause begins a new series.
const SERIES_GAP: Duration = Duration::from_secs(3);

/// The ends of the first and the last pause in the latest series.
#[derive(Clone, Copy)]
pub(super) struct Pauses {
    first: Time,
    last: Time,
}

impl Pauses {
    /// Returns whether the node has run between pauses for the longest suspicion timeout after `since`.
    fn is_starved_since(self, since: Time) -> bool {
        self.last.since(self.first.max(since)) >= LONGEST
    }
}

impl Engine {
    /// Reacts to timers that run `late`.
    pub(super) fn note_pause(&mut self, now: Time, late: Duration) {
        self.ctx.stats.stalls += 1;
        self.awareness.worse();
        self.links.restart();
        let series = self.pauses.filter(|series| now.since(series.last) <= SERIES_GAP);
        let series = Pauses { first: series.map_or(now, |series| series.first), last: now };
        self.pauses = Some(series);
        if series.is_starved_since(series.first) {
            self.extend_own_probes(now, late);
        } else {
            self.drop_probes(|probe| probe.kind.judges());
        }
    }

    /// Returns whether a pause has ended after this time.
    pub(super) fn has_paused_since(&self, since: Time) -> bool {
        self.pauses.is_some_and(|series| series.last > since)
    }

    /// Returns until when pauses and isolation postpone the verdict on a silence that began at `since`.
    pub(super) fn no_verdict_until(&self, since: Time) -> Time {
        let pauses = self.pauses.filter(|series| !series.is_starved_since(since));
        let resumed = pauses.map(|series| series.last).max(self.isolation_ended);
        resumed.map_or(Time::ZERO, |resumed| resumed + self.ctx.settings.suspicion_floor())
    }
}
