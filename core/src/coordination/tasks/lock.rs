//! Locks: [`Cluster::lock`] and [`Cluster::try_lock`].

use std::sync::Arc;
use std::time::Duration;

use super::{CloseOnDrop, Run, Runner, Source, while_held};
use crate::cluster::Cluster;
use crate::coordination::usage::Feature;
use crate::shared::pending::{Pending, pending};
use crate::{Error, LockOptions, Result};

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
/// drop it first. Only [`release`](Self::release) reports whether the lock was lost.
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
    ///
    /// # Errors
    /// `not_leader` if the lock was lost, so that another holder may have begun; `forked`.
    pub fn release(self) -> Pending<bool> {
        self.runner.end(None)
    }
}

impl Drop for Lock {
    fn drop(&mut self) {
        self.runner.close();
    }
}

/// Runs a lock call until it has the lock, or is over. An offer that expires before `start` is
/// awaited again.
async fn acquire(runner: Runner) -> Result<TryLock> {
    while runner.ready().await? {
        if let Some(run) = runner.start()? {
            return Ok(TryLock::Acquired(Lock { runner, run }));
        }
    }
    Ok(TryLock::Held(runner.holder().unwrap_or_default()))
}

/// Returns the error of work that has not held its lock until its end.
pub(super) fn lost_lock(name: &str) -> Error {
    let text = format!(
        "the lock {name:?} was lost before its work ended, so another holder may have begun: it \
         has expired or was released, or the cluster was closed"
    );
    Error::not_leader(text)
}

/// **Locks**
impl Cluster {
    /// Waits for a lock, and holds it while a block of code runs.
    ///
    /// The block runs only if the lock was acquired. If the lock is lost while the block runs, the
    /// block is told to stop, and the call fails even if the block completes. Waiting nodes get the
    /// lock in turn.
    ///
    /// By default, the call waits without a time limit, even during an outage of the arbiter or the
    /// voters. However, it fails after 30 s if PostgreSQL or its connection pooler is running but
    /// does not serve this node's requests. The lock is not reentrant. The rules for names, leases
    /// and hold times are the same as for [`try_lock`](Self::try_lock).
    ///
    /// Note: `timeout` limits the wait. If the lock is lost, the future of `function` is dropped at its
    /// current `await`. Dropping the returned future ends the wait, or releases the lock.
    ///
    /// Example:
    ///
    /// ```no_run
    /// # async fn migrate(token: u64) -> seafoam::Result<()> { Ok(()) }
    /// # async fn example(cluster: seafoam::Cluster) -> seafoam::Result<()> {
    /// let options = seafoam::LockOptions::default();
    /// cluster.lock("migrate", None, options, async |lock| migrate(lock.token()).await).await?;
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// `not_leader` if the lock was lost before the block ended; `timeout` if the lock was not
    /// acquired in time; `invalid_config` for an argument that is not accepted, or if
    /// `cluster_name` is required; `busy` if too many calls are in progress; `not_valid` if no
    /// store or voters can decide, or if a later version of seafoam has stored the lock in a form
    /// that this one cannot read; `closed`, `forked`.
    pub async fn lock<T, E: From<Error>>(
        &self,
        name: &str,
        timeout: Option<Duration>,
        options: LockOptions,
        function: impl AsyncFnOnce(&Lock) -> Result<T, E>,
    ) -> Result<T, E> {
        let runner = CloseOnDrop(self.waiting_lock_runner(name, timeout, options)?);
        let TryLock::Acquired(lock) = acquire(runner.0.clone()).await? else {
            let text = format!("the wait for the lock {name:?} was cancelled");
            return Err(Error::closed_because(text).into());
        };
        let result = while_held(&lock.run, function(&lock)).await;
        runner.0.unlock().await?;
        result.unwrap_or_else(|| Err(lost_lock(name).into()))
    }

    /// Acquires a lock if it is free, without waiting for its holder.
    ///
    /// The name of a lock has 1 to 1024 bytes. While a lock is held, no other call can acquire it,
    /// not even a call in the same process. The lock has a lease, which the node renews until the
    /// lock is released. If the process dies, the lease expires. If the lock was lost before its
    /// release, the release fails with `not_leader`.
    ///
    /// If you set a minimum hold time, the lock stays held for that long, even if it is released or
    /// its process exits. If you set a maximum hold time, the lock has no lease: it stays held even
    /// if its process exits, and expires after that time.
    ///
    /// Note: If the lock is held, the result names the member that holds it. Dropping the [`Lock`] releases it.
    ///
    /// # Errors
    /// `timeout` if the cluster could not decide in time (by default 5 s) whether this call gets
    /// the lock; `invalid_config` for an argument that is not accepted, or if `cluster_name` is
    /// required; `busy` if there are too many locks, or too many calls in progress; `not_valid` if
    /// no store or voters can decide, or if a later version of seafoam has stored the lock in a
    /// form that this one cannot read; `closed`, `forked`. In these cases the lock was not
    /// acquired.
    pub fn try_lock(&self, name: &str, options: LockOptions) -> Pending<TryLock> {
        let runner = match self.lock_runner(name, options) {
            Ok(runner) => runner,
            Err(error) => return Pending::ready(Err(error)),
        };
        let (promise, pending) = pending();
        self.shared.tasks.spawn(Box::pin(async move { promise.deliver(acquire(runner).await) }));
        pending
    }

    /// Begins [`lock`](Self::lock) for a binding, which ends its block with [`Runner::unlock`].
    #[doc(hidden)]
    pub fn waiting_lock_runner(
        &self,
        name: &str,
        timeout: Option<Duration>,
        options: LockOptions,
    ) -> Result<Runner> {
        self.shared.begin_use(Feature::Lock)?;
        let id = self
            .shared
            .with_engine(|engine, now| engine.begin_waiting_lock(now, name, options, timeout))?;
        Ok(Runner::new(self, Source::Lock(id, name.into())))
    }

    /// Begins [`try_lock`](Self::try_lock) for a binding.
    #[doc(hidden)]
    pub fn lock_runner(&self, name: &str, options: LockOptions) -> Result<Runner> {
        self.shared.begin_use(Feature::Lock)?;
        let id = self.shared.with_engine(|engine, now| engine.begin_lock(now, name, options))?;
        Ok(Runner::new(self, Source::Lock(id, name.into())))
    }
}
