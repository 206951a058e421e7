//! How long each kind of hold lasts, and how long its work has to stop. `docs/reference/guarantees.md`
//! lists the results.
//!
//! The intervals at which one protocol polls or retries are in that protocol.

use std::time::Duration;

use crate::context::Context;
use crate::time::{Time, from_millis};

/// Time for which a node still asks for the lead after the application has stopped waiting for it. It
/// covers the pauses of an application that resigns after each piece of work.
pub(crate) const LEAD_WANTED_FOR: Duration = Duration::from_secs(3);
/// Time for which a node still asks for a job after the application has stopped waiting for it. It covers
/// the gaps of an application that waits in short intervals.
pub(crate) const JOB_WANTED_FOR: Duration = Duration::from_millis(50);
/// The rates of two clocks differ by less than one part in this number.
pub(crate) const CLOCK_RATE_DIVISOR: u32 = 500;

/// Returns the length of the last part of a lease, which is reserved for stopping the work. It also covers
/// clocks that run at different speeds.
pub(crate) fn stopping_part_of(lease: Duration) -> Duration {
    lease / 5
}

/// Returns the part of a lease in which the application may work.
pub(crate) fn working_part_of(lease: Duration) -> Duration {
    lease.saturating_sub(stopping_part_of(lease))
}

/// Returns the time that a function has to return after its progress timeout. It is as long as after the end of a
/// permit.
pub(crate) fn stall_patience_of(lease: Duration) -> Duration {
    lease / 3
}

/// Returns the time after which a leader without an arbiter regards a permit as expired.
pub(crate) fn hold_of(lease: Duration) -> Duration {
    lease * 7 / 3
}

/// Returns the time to stop after a permit of this length, which a leader with another lease may have given.
pub(crate) fn stop_time_after(permit: Duration) -> Duration {
    permit / 6
}

/// Returns the time for which the holder of the arbiter's record may assign work after a renewal.
pub(crate) fn arbiter_authority_of(lease: Duration) -> Duration {
    lease * 2 / 5
}

/// The duration of a permit, and the time after which the leader regards it as expired. The application
/// has the difference to stop its work, which also covers clocks that run at different speeds.
#[derive(Clone, Copy)]
pub(crate) struct PermitTimes {
    pub(crate) permit: Duration,
    pub(crate) hold: Duration,
}

impl PermitTimes {
    /// Returns the times of the permits that this node gives as the leader.
    pub(crate) fn of(ctx: &Context, has_arbiter: bool) -> Self {
        let lease = ctx.lease();
        match has_arbiter {
            // They expire within the lease, so the work of a crashed leader moves as soon as its lead.
            true => Self { permit: lease * 7 / 10, hold: lease * 9 / 10 },
            // Work continues while another leader is elected.
            false => Self { permit: lease * 2, hold: hold_of(lease) },
        }
    }

    /// Returns the time that work has to stop if its node cannot ask for more.
    pub(crate) const fn stop_time(self) -> Duration {
        self.hold.saturating_sub(self.permit)
    }
}

impl Context {
    /// Returns the time that work has to stop while its node renews the hold. Zero means no limit.
    pub(crate) fn work_timeout(&self) -> Duration {
        from_millis(self.settings.work_timeout_millis)
    }

    /// Returns when the [`work_timeout`](Self::work_timeout) ends that begins at `since`.
    pub(crate) fn work_deadline(&self, since: Time) -> Time {
        let timeout = self.work_timeout();
        if timeout.is_zero() { Time::NEVER } else { since + timeout }
    }
}
