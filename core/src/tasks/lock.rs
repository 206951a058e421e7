//! The result of [`Cluster::try_lock`](crate::Cluster::try_lock).

use std::sync::Arc;
use std::time::Duration;

use super::{Run, Runner};
use crate::api::error::Result;
use crate::pending::Pending;

/// The result of an attempt to acquire a lock.
#[derive(Debug)]
#[non_exhaustive]
#[must_use = "dropping it releases the lock"]
pub enum TryLock {
    /// The caller has the lock.
    Acquired(Lock),
    /// The member with this name has it. That can be this node.
    Held(Arc<str>),
}

/// A lock that this process holds. Keeps the cluster open.
///
/// Dropping it releases the lock without waiting. [`Cluster::leave`](crate::Cluster::leave) waits for that, so
/// drop it first.
#[derive(Debug)]
#[must_use = "dropping it releases the lock"]
pub struct Lock {
    runner: Runner,
    run: Run,
}

impl Lock {
    /// Returns the fencing token, which is higher than those of all earlier holders.
    #[must_use]
    pub const fn token(&self) -> u64 {
        self.run.token()
    }

    /// Returns whether the lock is still held. Each call reads the clock.
    #[must_use]
    pub fn is_held(&self) -> bool {
        self.run.is_held()
    }

    /// Waits until the lock is no longer held, as [`Run::lost`] does.
    pub fn lost(&self) -> Pending<bool> {
        self.run.lost()
    }

    /// Replaces the minimum and the maximum hold time, which then count from now. The token stays.
    ///
    /// The result is false if the lock has expired, or if nobody can decide within the timeout with which it
    /// was acquired. It then counts as lost.
    ///
    /// # Errors
    /// `invalid_config` if the lock has a lease, or for a time that is not accepted; `closed`, `forked`.
    pub fn extend(&self, at_least: Duration, at_most: Duration) -> Pending<bool> {
        self.runner.extend(at_least, at_most)
    }

    /// Releases the lock. Completes when others can acquire it, or after 2 s if that cannot be recorded.
    pub fn release(self) -> Pending<bool> {
        self.runner.end(None)
    }
}

impl Drop for Lock {
    fn drop(&mut self) {
        self.runner.close();
    }
}

pub(super) async fn acquire(runner: Runner) -> Result<TryLock> {
    while runner.ready().await? {
        if let Some(run) = runner.start()? {
            return Ok(TryLock::Acquired(Lock { runner, run }));
        }
    }
    Ok(TryLock::Held(runner.holder().unwrap_or_default()))
}
