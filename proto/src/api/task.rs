//! Scheduled tasks and locks: their options, and what the cluster has recorded about them.

use std::sync::Arc;
use std::time::Duration;

use super::words::words;
use crate::limits;

words! {
    /// What happens to an occurrence of a task while an earlier run is still in progress.
    #[non_exhaustive]
    Overlap {
        Wait = 0, "wait", "It starts when that run has ended. It is missed if its grace period ends first.";
        Skip = 1, "skip", "It is missed.";
        Allow = 2, "allow", "It starts immediately. The earlier run continues, but is not retried.";
    }
}

words! {
    /// The state of a run of a task.
    #[non_exhaustive]
    RunOutcome {
        Running = 0, "running", "The run is in progress.";
        Done = 1, "done", "The function has returned.";
        Failed = 2, "failed", "The function has failed, or was cancelled.";
        Lost = 3, "lost", "The lease has expired: the process has crashed, was paused, or is cut off.";
        Overlapped = 4, "overlapped", "It was still in progress when another run was due.";
    }
}

/// Options of one occurrence of a task.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct TaskOptions {
    /// Time after the scheduled time in which the run can still start: 1 s to 30 days. Default: 60 s.
    pub grace: Duration,
    /// Number of further attempts if a run fails or is lost, up to 100. Default: 0.
    pub retries: u32,
    /// What happens while an earlier run is in progress. Default: [`Overlap::Wait`].
    pub overlap: Overlap,
    /// Lease of a run: 1 s to 1 h. A longer one outlasts longer outages, and delays the next run after a crash.
    /// Default: `leader_lease_millis`, and 85 s more with an arbiter or voters.
    pub lease: Option<Duration>,
}

impl Default for TaskOptions {
    fn default() -> Self {
        Self { grace: limits::TASK_GRACE, retries: 0, overlap: Overlap::Wait, lease: None }
    }
}

impl TaskOptions {
    /// Sets the grace period.
    #[must_use]
    pub const fn grace(self, grace: Duration) -> Self {
        Self { grace, ..self }
    }

    /// Sets the number of retries.
    #[must_use]
    pub const fn retries(self, retries: u32) -> Self {
        Self { retries, ..self }
    }

    /// Sets what happens while an earlier run is in progress.
    #[must_use]
    pub const fn overlap(self, overlap: Overlap) -> Self {
        Self { overlap, ..self }
    }

    /// Sets the lease.
    #[must_use]
    pub const fn lease(self, lease: Duration) -> Self {
        Self { lease: Some(lease), ..self }
    }
}

/// Options of an attempt to acquire a lock.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct LockOptions {
    /// Minimum time for which the lock is held, even if it is released or its process exits. Default: 0.
    pub at_least: Duration,
    /// Time after which the lock expires. Until then, it outlives its process. With `None`, the default,
    /// the lock has a lease that is renewed until it is released.
    pub at_most: Option<Duration>,
    /// Time for the decision. Default: 5 s.
    pub timeout: Duration,
    /// Lease of a lock without `at_most`: 1 s to 1 h. Default: `leader_lease_millis`.
    pub lease: Option<Duration>,
}

impl Default for LockOptions {
    fn default() -> Self {
        Self { at_least: Duration::ZERO, at_most: None, timeout: limits::LOCK_TIMEOUT, lease: None }
    }
}

impl LockOptions {
    /// Sets the minimum hold time.
    #[must_use]
    pub const fn at_least(self, at_least: Duration) -> Self {
        Self { at_least, ..self }
    }

    /// Sets the maximum hold time.
    #[must_use]
    pub const fn at_most(self, at_most: Duration) -> Self {
        Self { at_most: Some(at_most), ..self }
    }

    /// Sets the time for the decision.
    #[must_use]
    pub const fn timeout(self, timeout: Duration) -> Self {
        Self { timeout, ..self }
    }

    /// Sets the lease.
    #[must_use]
    pub const fn lease(self, lease: Duration) -> Self {
        Self { lease: Some(lease), ..self }
    }
}

/// One run of a task. Times are milliseconds since the epoch, by the clock of its host.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct RunRecord {
    /// Its state.
    pub outcome: RunOutcome,
    /// The scheduled time, or the time of the request for an extra run.
    pub scheduled_millis: u64,
    /// When the function was called.
    pub started_millis: u64,
    /// Duration of a run that is done or has failed, and otherwise `None`.
    pub duration_millis: Option<u64>,
    /// 1 for the first attempt of an occurrence, and higher for retries.
    pub attempt: u32,
    /// Name of the member that ran it, cut to 47 bytes.
    pub member: Arc<str>,
    /// Name of its host, cut to 40 bytes. Empty if it is unknown.
    pub host: Arc<str>,
}

/// What the cluster has recorded about a task. The times are scheduled times, in milliseconds since the
/// epoch.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
#[non_exhaustive]
pub struct TaskRecord {
    /// Name of the task.
    pub name: Arc<str>,
    /// The run that has started last.
    pub last_run: Option<RunRecord>,
    /// The last occurrence that was done.
    pub last_success_millis: Option<u64>,
    /// The last occurrence of which an attempt has failed or was lost.
    pub last_failure_millis: Option<u64>,
    /// The last occurrence that could not start in time.
    pub last_missed_millis: Option<u64>,
    /// Number of occurrences that could not start in time.
    pub missed: u32,
}

/// What the cluster has recorded about a lock that is held.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
#[non_exhaustive]
pub struct LockRecord {
    /// Name of the lock, cut to 100 bytes. Empty if version 0.2.0 has stored the lock.
    pub name: Arc<str>,
    /// Hash of the whole name, as 32 hexadecimal digits.
    pub id: Arc<str>,
    /// Name of the member that holds it.
    pub holder: Arc<str>,
    /// The fencing token.
    pub token: u64,
    /// When it was acquired, in milliseconds since the epoch by the holder's clock. `None` if the name is empty.
    pub acquired_millis: Option<u64>,
    /// Time until it expires unless it is renewed.
    pub remaining_millis: u64,
    /// Whether its holder renews it. False if the name is empty.
    pub has_lease: bool,
    /// Whether an operator has released it, and its holder has yet to stop.
    pub is_revoked: bool,
    /// Number of nodes that wait for it, up to 8.
    pub waiters: u32,
}

impl LockRecord {
    /// Distinguishes the lock of a job from one that the application has named `job:42`.
    #[doc(hidden)]
    #[must_use]
    pub fn is_of_job(&self) -> bool {
        let id = |job| {
            format!("{:032x}", u128::from_be_bytes(crate::hash::claim(&format!("job {job}"))))
        };
        self.name.strip_prefix("job:").is_some_and(|job| id(job) == *self.id)
    }
}

/// The result of an operator's request.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Finding {
    /// All tasks, sorted by name.
    Tasks(Vec<TaskRecord>),
    /// The time for which a name stays claimed, or would have before its release. `None` if it is free.
    Claim(Option<Duration>),
    /// All locks that are held, sorted by name.
    Locks(Vec<LockRecord>),
    /// The hold that was revoked, with the longest time until others can acquire the lock. `None` if it was free.
    Released(Option<LockRecord>),
    /// Whether the task had a record.
    Removed(bool),
}
