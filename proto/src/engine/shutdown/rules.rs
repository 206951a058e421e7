//! The phases of a shutdown, its deadlines, and the rules that lead from one phase to the next. All are pure.

use std::time::Duration;

use crate::maps::LeaveStage;
use crate::time::Time;

/// The end of the timeout that is reserved for announcing the leave.
const ANNOUNCEMENT_RESERVE: Duration = Duration::from_millis(500);
/// Time before that reserve at which the handover of claims begins, even if groups or maps still wait.
const CLAIMS_RESERVE: Duration = Duration::from_millis(500);
/// Time before that reserve at which this node resigns from the maps that it could not hand over.
const MAPS_RESERVE: Duration = Duration::from_millis(300);

/// How far a shutdown is. A phase in which nothing is pending takes no time.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub(in crate::engine) enum Phase {
    #[default]
    Running,
    /// Tenures have ended, and no task starts. The node waits until the application's work has returned, and its end is
    /// recorded. Groups, claims, locks and maps remain usable.
    StoppingWork,
    /// The node waits until the work on exclusive keys has stopped. The timeout has not begun.
    StoppingKeys,
    /// Groups deliver their last messages, and permits and runs are given back. Claims and maps remain usable.
    Draining,
    /// Maps finish their open calls, and move to other members. That needs the registers that this node stores.
    HandingOverMaps,
    /// Other members take over the claims and registers, and acknowledge the last broadcasts.
    HandingOverClaims,
    /// The calls of `leave` have completed, but a blocking function still uses a hold. The node renews it, which only a
    /// member can do, records its end, and then continues with [`Draining`](Self::Draining).
    Keeping,
    /// The node announces that it has left. A voter can then linger for the work of other members.
    Left,
}

impl Phase {
    /// Returns whether the leave has begun, and is not announced yet.
    pub(in crate::engine) fn has_deadline(self) -> bool {
        Self::StoppingWork < self && self < Self::Left
    }

    /// Returns whether the timeout is running.
    pub(super) fn is_winding_up(self) -> bool {
        Self::Draining <= self && self <= Self::HandingOverClaims
    }
}

/// The times of one leave.
#[derive(Clone, Copy, Default)]
pub(super) struct Deadlines {
    /// Time from the end of the application's work to the announcement. `None` if the leave waits for nothing.
    pub(super) budget: Option<Duration>,
    /// The deadline. At this time the node announces its leave, even if steps are still pending.
    end: Time,
    /// Until when the node tries to record the end of the work for which it has stayed in [`Phase::Keeping`].
    pub(super) recording_end: Time,
}

impl Deadlines {
    pub(super) fn within(timeout: Duration) -> Self {
        let budget = timeout.saturating_sub(ANNOUNCEMENT_RESERVE.min(timeout / 2));
        Self { budget: Some(budget), ..Self::default() }
    }

    /// Lets the timeout count from `now`.
    pub(super) fn restart(&mut self, now: Time) {
        self.end = now + self.budget.unwrap_or_default();
    }

    /// Returns the phase of a leave whose pending steps need the phase `needed`.
    pub(super) fn phase(self, now: Time, needed: Phase) -> Phase {
        if !needed.is_winding_up() {
            needed
        } else if self.end <= now {
            Phase::Left
        } else if self.end <= now + CLAIMS_RESERVE {
            // Claims that stay behind can be won twice, which is worse than a call that fails.
            Phase::HandingOverClaims
        } else {
            needed
        }
    }

    /// Returns how far the maps must be in a phase.
    pub(super) fn map_stage(self, now: Time, phase: Phase) -> LeaveStage {
        // A short timeout leaves most of its time for an orderly handover.
        if self.end <= now + MAPS_RESERVE.min(self.budget.unwrap_or_default() / 4) {
            LeaveStage::Resigned
        } else if phase == Phase::Draining {
            LeaveStage::Retiring
        } else {
            LeaveStage::Closing
        }
    }
}

#[cfg(test)]
mod tests {
    use super::Phase::*;
    use super::*;

    fn deadlines(timeout_millis: Option<u64>) -> Deadlines {
        let timeout = timeout_millis.map(Duration::from_millis);
        let mut deadlines = timeout.map(Deadlines::within).unwrap_or_default();
        deadlines.restart(Time::ZERO);
        deadlines
    }

    #[test]
    fn a_phase_lasts_until_a_later_one_needs_its_reserve() {
        for (timeout, millis, needed, expected) in [
            (Some(5000), 3999, Draining, Draining),
            (Some(5000), 3999, HandingOverMaps, HandingOverMaps),
            (Some(5000), 4000, Draining, HandingOverClaims),
            (Some(5000), 4000, HandingOverMaps, HandingOverClaims),
            (Some(5000), 4499, HandingOverClaims, HandingOverClaims),
            (Some(5000), 4500, Draining, Left),
            (Some(5000), 4500, HandingOverClaims, Left),
            // The timeout does not apply to the application's work, or to single groups.
            (Some(5000), 60_000, StoppingWork, StoppingWork),
            (Some(5000), 60_000, StoppingKeys, StoppingKeys),
            (Some(5000), 60_000, Running, Running),
            // The announcement takes half of a short timeout.
            (Some(400), 199, Draining, HandingOverClaims),
            (Some(400), 200, Draining, Left),
            (Some(0), 0, Draining, Left),
            (None, 0, Draining, Left),
        ] {
            let phase = deadlines(timeout).phase(Time(millis * 1000), needed);
            assert_eq!(phase, expected, "{needed:?} after {millis} of {timeout:?} ms");
        }
    }

    #[test]
    fn maps_stay_usable_while_groups_drain_and_resign_last() {
        for (timeout, millis, phase, expected) in [
            (5000, 0, Draining, LeaveStage::Retiring),
            (5000, 0, HandingOverMaps, LeaveStage::Closing),
            (5000, 4199, HandingOverClaims, LeaveStage::Closing),
            (5000, 4200, HandingOverClaims, LeaveStage::Resigned),
            (400, 149, HandingOverClaims, LeaveStage::Closing),
            (400, 150, HandingOverClaims, LeaveStage::Resigned),
        ] {
            let stage = deadlines(Some(timeout)).map_stage(Time(millis * 1000), phase);
            assert!(stage == expected, "{phase:?} after {millis} of {timeout} ms");
        }
    }
}
