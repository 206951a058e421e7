//! When the command must end, derived from the lease.

use std::time::Duration;

use crate::outcome::{Failure, Outcome};

/// Time since the start of the machine, including suspension. Two processes of one machine read it alike, and the
/// engine measures leases by it.
pub type Moment = Duration;

pub use seafoam_os::boot_time as now;

const MIN_PAUSE: Duration = Duration::from_millis(250);

/// Durations of one configuration.
///
/// The leader renews its lease every third of it, so between two thirds and the whole lease remain
/// while all is well:
///
/// ```text
/// renewed       next renewal is due                              lease ends
/// |-------- 1/3 --------|------- retries -------|- grace -|- margin -|
///                                            SIGTERM   SIGKILL
/// ```
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Times {
    /// Time between SIGTERM and SIGKILL.
    pub grace: Duration,
    /// Time between SIGKILL and the end of the lease.
    pub margin: Duration,
}

impl Times {
    /// Returns the times for a lease. Grace and margin together take at most half of it.
    ///
    /// # Errors
    /// `USAGE` if the lease is too short for this `grace`.
    pub fn of(lease: Duration, grace: Option<Duration>) -> Outcome<Self> {
        let margin = (lease / 10).min(Duration::from_secs(1));
        let most = lease / 2 - margin;
        let grace = grace.unwrap_or(lease / 4);
        if grace > most {
            let needed = grace.as_millis() * 5 / 2;
            return Err(Failure::usage(format!(
                "--grace {} is too long for leader_lease_millis = {}: it can be up to {} s; or set \
                 leader_lease_millis to {needed} on all nodes",
                grace.as_secs_f64(),
                lease.as_millis(),
                most.as_secs_f64(),
            )));
        }
        Ok(Self { grace, margin })
    }

    /// Returns the times for a job whose permit lasts this long. The permit follows from the lease of
    /// the cluster's leader, which can be shorter than the one of this node.
    pub fn within(self, permit: Duration) -> Self {
        let needed = self.grace + self.margin;
        if needed <= permit / 3 {
            return self;
        }
        let margin = self.margin.min(permit / 20);
        Self { grace: self.grace.min(permit / 4 - margin), margin }
    }

    /// Returns how long the member waits for the guard after a lead has ended early. It is shorter
    /// than the [`pause`](Self::pause) of every host, even with another lease.
    pub fn guard_timeout(&self) -> Duration {
        self.margin.min(MIN_PAUSE) / 2
    }

    /// Returns how long a new leader waits before it starts its command. A leader that resigns or
    /// loses its quorum gives up the lead immediately, and its command is killed within this time.
    pub fn pause(&self) -> Duration {
        self.margin.max(MIN_PAUSE)
    }

    /// Returns the last moment for SIGTERM if the lease ends at `until`.
    pub fn terminate_at(&self, until: Moment) -> Moment {
        self.kill_at(until).saturating_sub(self.grace)
    }

    /// Returns the last moment for SIGKILL.
    pub fn kill_at(&self, until: Moment) -> Moment {
        until.saturating_sub(self.margin)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_healthy_leader_is_never_told_to_stop() {
        for millis in [500, 3000, 60_000, 600_000] {
            let lease = Duration::from_millis(millis);
            let times = Times::of(lease, None).expect("the default suits every lease");
            // The engine stops leading 50 ms before the end of the lease.
            let remaining_at_renewal = lease * 2 / 3 - Duration::from_millis(50);
            assert!(times.terminate_at(remaining_at_renewal) > Duration::ZERO, "{millis}");
        }
    }

    #[test]
    fn a_job_outlasts_an_election_with_any_lease_of_the_leader() {
        let leases = [500, 1000, 3000, 60_000, 600_000].map(Duration::from_millis);
        for (own, leader) in leases.iter().flat_map(|own| leases.map(|leader| (*own, leader))) {
            let configured = Times::of(own, None).expect("the default suits every lease");
            let times = configured.within(leader * 2);
            // The last renewal is a quarter of a lease old when the leader fails.
            let remaining_after_election = leader * 2 - leader / 4 - leader;
            assert!(times.terminate_at(remaining_after_election) > Duration::ZERO, "{own:?}");
            assert!(times == configured || own > leader, "{own:?} and {leader:?}");
            assert!(
                configured.guard_timeout() < Times::of(leader, None).expect("as above").pause()
            );
        }
    }

    #[test]
    fn a_grace_that_does_not_fit_is_refused_with_the_lease_that_it_needs() {
        let grace = Some(Duration::from_secs(10));
        let refused = Times::of(Duration::from_secs(3), grace).expect_err("too long").message;
        assert!(refused.contains("up to 1.2 s; or set leader_lease_millis to 25000"), "{refused}");
        assert!(Times::of(Duration::from_millis(25_000), grace).is_ok());
    }
}
