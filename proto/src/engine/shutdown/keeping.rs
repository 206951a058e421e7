//! A node that stays after `leave` or `close`, because work still uses one of its holds or exclusive keys.

use super::rules::Phase;
use crate::engine::Engine;
use crate::limits;
use crate::time::Time;

impl Engine {
    /// Returns whether work is running for which this node keeps a hold without a time limit.
    pub fn has_kept_work(&self) -> bool {
        let coordination = &self.coordination;
        self.shutdown.phase != Phase::Left
            && (coordination.holds.kept().next().is_some() || coordination.work.has_kept_keys())
    }

    /// Returns whether work still uses a hold or exclusive keys after its time to stop.
    pub(super) fn has_overdue_work(&self, now: Time) -> bool {
        self.coordination.holds.has_overdue_work() || self.coordination.work.has_overdue_keys(now)
    }

    /// Returns whether this node has begun to announce its leave, and so renews no hold.
    pub fn has_announced_leave(&self) -> bool {
        self.shutdown.phase == Phase::Left
    }

    /// Handles the application's `close`. Returns whether the node must stay for work, or for the record of its end.
    ///
    /// If so, the shutdown no longer waits for anything that the application would have to do, and the driver
    /// continues until [`has_announced_leave`](Self::has_announced_leave). Otherwise nothing changes.
    pub fn stay_after_close(&mut self, now: Time) -> bool {
        let Self { coordination, shutdown, .. } = self;
        let records_end = shutdown.phase == Phase::Keeping
            && (coordination.holds.has_overdue_work() || coordination.tasks.awaits_response(now));
        if !records_end && !self.has_kept_work() {
            return false;
        }
        self.shut_down(now, limits::GROUP_LEAVE);
        self.coordination.holds.end_wait(now);
        self.coordination.work.end_wait(now);
        self.messaging.unicast.close();
        true
    }
}
