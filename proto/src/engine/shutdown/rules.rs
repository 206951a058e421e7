//! The phases of a shutdown, its deadlines, and the step from one phase to the next. All are pure.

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
    /// recorded. It then waits for the handlers of requests. Groups, claims, locks and maps remain usable.
    StoppingWork,
    /// The node waits until the work on exclusive keys has stopped. The timeout has not begun.
    StoppingKeys,
    /// Groups deliver their last messages, and permits and runs are given back. Claims and maps remain usable.
    Draining,
    /// Maps finish their open calls, and move to other members. That needs the registers that this node stores.
    HandingOverMaps,
    /// The voters learn the outcomes of claims, and the members acknowledge the last broadcasts.
    HandingOverClaims,
    /// The timeout is over. The node drops the groups that still wait.
    GivingUp,
    /// The calls of `leave` have completed, but work still uses a hold. The node renews the hold, which only a member
    /// can do, records its end, and then continues with [`Draining`](Self::Draining).
    Keeping,
    /// The node announces that it has left. A voter can then linger for the work of other members.
    Left,
}

/// What a shutdown waits for.
#[derive(Clone, Copy, Default, Debug)]
pub(super) struct Pending {
    /// The application's work has neither stopped nor used up `work_timeout_millis`.
    pub(super) stopping_work: bool,
    /// The work on exclusive keys has neither stopped nor used up `work_timeout_millis`.
    pub(super) stopping_keys: bool,
    /// Work has used up that time, and the node keeps its hold.
    pub(super) kept_work: bool,
    /// The end of kept work is not recorded yet. Without that record, work that has completed would be retried.
    pub(super) kept_outcome: bool,
    /// Groups have messages to deliver, or permits and runs have not been given back.
    pub(super) draining: bool,
    /// Maps have open calls, or have not moved.
    pub(super) maps: bool,
    /// Claims have not moved, or members have not acknowledged broadcasts or messages.
    pub(super) claims: bool,
}

/// How much is left of the timeout of a leave.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum TimeLeft {
    Enough,
    /// Only [`CLAIMS_RESERVE`].
    ForClaims,
    Nothing,
}

impl Phase {
    /// Returns the next phase. A call of `leave` ends [`Running`](Self::Running).
    ///
    /// Work can begin to stop at any moment, so a shutdown can return to an earlier phase until it has left.
    pub(super) fn step(self, pending: Pending, time: TimeLeft) -> Self {
        let end = if pending.kept_work { Self::Keeping } else { Self::Left };
        match (self, time) {
            (Self::Running | Self::Left, _) => self,
            (Self::StoppingWork, _) if pending.stopping_work => self,
            (Self::Keeping, _) if pending.kept_work || pending.kept_outcome => self,
            _ if pending.stopping_keys => Self::StoppingKeys,
            (_, TimeLeft::Nothing) if pending.draining => Self::GivingUp,
            (_, TimeLeft::Nothing) => end,
            (_, TimeLeft::Enough) if pending.draining => Self::Draining,
            (_, TimeLeft::Enough) if pending.maps => Self::HandingOverMaps,
            // Claims that stay behind can be won twice, which is worse than a call that fails. So their handover
            // begins in time, and the earlier steps continue beside it.
            _ if pending.draining || pending.maps || pending.claims => Self::HandingOverClaims,
            _ => end,
        }
    }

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
    /// Returns the deadlines for a timeout. The announcement gets its reserve, but at most half of
    /// the time.
    pub(super) fn within(timeout: Duration) -> Self {
        let budget = timeout.saturating_sub(ANNOUNCEMENT_RESERVE.min(timeout / 2));
        Self { budget: Some(budget), ..Self::default() }
    }

    /// Lets the timeout count from `now`.
    pub(super) fn restart(&mut self, now: Time) {
        self.end = now + self.budget.unwrap_or_default();
    }

    pub(super) fn time_left(self, now: Time) -> TimeLeft {
        if self.end <= now {
            TimeLeft::Nothing
        } else if self.end <= now + CLAIMS_RESERVE {
            TimeLeft::ForClaims
        } else {
            TimeLeft::Enough
        }
    }

    /// Returns the stage of the maps' leave. They accept calls only while work drains, because that work may use
    /// them. Shortly before the deadline, they give up their places without the register.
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
    use super::TimeLeft::*;
    use super::*;

    fn deadlines(timeout_millis: Option<u64>) -> Deadlines {
        let timeout = timeout_millis.map(Duration::from_millis);
        let mut deadlines = timeout.map(Deadlines::within).unwrap_or_default();
        deadlines.restart(Time::ZERO);
        deadlines
    }

    fn pending(names: &str) -> Pending {
        let mut pending = Pending::default();
        for name in names.split_whitespace() {
            *match name {
                "stopping_work" => &mut pending.stopping_work,
                "stopping_keys" => &mut pending.stopping_keys,
                "kept_work" => &mut pending.kept_work,
                "kept_outcome" => &mut pending.kept_outcome,
                "draining" => &mut pending.draining,
                "maps" => &mut pending.maps,
                "claims" => &mut pending.claims,
                other => panic!("{other} is no field"),
            } = true;
        }
        pending
    }

    #[test]
    fn the_next_phase_follows_from_what_is_pending() {
        for (phase, names, time, expected) in [
            (Running, "draining", Nothing, Running),
            (Left, "stopping_keys kept_work", Enough, Left),
            // The timeout does not apply to the application's work.
            (StoppingWork, "stopping_work draining", Nothing, StoppingWork),
            (StoppingWork, "stopping_keys draining", Enough, StoppingKeys),
            (StoppingKeys, "stopping_keys draining", Nothing, StoppingKeys),
            // The steps follow each other, and one with nothing to do takes no time.
            (StoppingWork, "draining maps claims", Enough, Draining),
            (StoppingKeys, "draining maps claims", Enough, Draining),
            (Draining, "maps claims", Enough, HandingOverMaps),
            (Draining, "claims", Enough, HandingOverClaims),
            (HandingOverMaps, "claims", Enough, HandingOverClaims),
            (HandingOverClaims, "", Enough, Left),
            (StoppingWork, "", Enough, Left),
            // An earlier step can become pending again.
            (HandingOverMaps, "draining maps", Enough, Draining),
            (HandingOverClaims, "stopping_keys claims", ForClaims, StoppingKeys),
            // The end of the timeout belongs to the claims.
            (Draining, "draining", ForClaims, HandingOverClaims),
            (HandingOverMaps, "maps", ForClaims, HandingOverClaims),
            (HandingOverClaims, "", ForClaims, Left),
            (HandingOverClaims, "draining maps claims", Nothing, GivingUp),
            (GivingUp, "maps claims", Nothing, Left),
            // Kept work delays only the announcement.
            (Draining, "kept_work draining", Enough, Draining),
            (HandingOverClaims, "kept_work", Enough, Keeping),
            (GivingUp, "kept_work maps claims", Nothing, Keeping),
            (Keeping, "kept_work stopping_keys draining", Nothing, Keeping),
            (Keeping, "kept_outcome draining", Enough, Keeping),
            (Keeping, "draining", Enough, Draining),
            (Keeping, "", Enough, Left),
        ] {
            let next = phase.step(pending(names), time);
            assert_eq!(next, expected, "{phase:?} with {names:?} and {time:?}");
        }
    }

    #[test]
    fn the_end_of_the_timeout_is_reserved_for_claims_and_the_announcement() {
        for (timeout, millis, expected) in [
            (Some(5000), 3999, Enough),
            (Some(5000), 4000, ForClaims),
            (Some(5000), 4499, ForClaims),
            (Some(5000), 4500, Nothing),
            // The announcement takes half of a short timeout.
            (Some(400), 199, ForClaims),
            (Some(400), 200, Nothing),
            (Some(0), 0, Nothing),
            (None, 0, Nothing),
        ] {
            let left = deadlines(timeout).time_left(Time(millis * 1000));
            assert_eq!(left, expected, "after {millis} of {timeout:?} ms");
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
