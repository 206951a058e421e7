//! [`Runner`]: the one loop behind tasks, locks and leader functions in all languages.

use std::fmt;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use seafoam_proto::unstable::{EngineExt, HoldKey, RunId, RunStatus};

use super::lock::lost_lock;
use super::supervisor::Supervisor;
use crate::cluster::Cluster;
use crate::log::logged;
use crate::shared::Shared;
use crate::shared::holders::Sign;
use crate::shared::holds::{Until, Waiter};
use crate::shared::pending::Pending;
use crate::{ErrorCode, Result};

/// Hands out the runs that this process gets. A binding repeats `ready`, `start`, the application's function
/// and `end` until `ready` gives false, and then calls `close`.
#[derive(Clone)]
pub struct Runner(Arc<Inner>);

struct Inner {
    cluster: Cluster,
    source: Source,
    /// The token of the run in progress, or 0.
    token: AtomicU64,
    /// Whether a run has returned without a failure while it was held.
    has_succeeded: AtomicBool,
    /// The name of a lock, for its errors. Otherwise it is empty.
    lock_name: Box<str>,
}

pub(super) enum Source {
    /// A task or a lock.
    Engine(RunId),
    Leadership(Arc<Supervisor>),
}

impl Runner {
    pub(super) fn new(cluster: &Cluster, source: Source) -> Self {
        Self::named(cluster, source, "")
    }

    pub(super) fn of_lock(cluster: &Cluster, id: RunId, name: &str) -> Self {
        Self::named(cluster, Source::Engine(id), name)
    }

    fn named(cluster: &Cluster, source: Source, lock_name: &str) -> Self {
        Self(Arc::new(Inner {
            cluster: cluster.clone(),
            source,
            token: AtomicU64::new(0),
            has_succeeded: AtomicBool::new(false),
            lock_name: lock_name.into(),
        }))
    }

    /// Waits until [`start`](Self::start) is worth calling. The result is false if no further run follows.
    pub fn ready(&self) -> Pending<bool> {
        match &self.0.source {
            Source::Engine(id) => {
                let decided = self.0.cluster.shared.await_run(*id, Until::Decided);
                // A leave that has waited for the run can close the cluster before this call.
                let is_done =
                    self.0.has_succeeded.load(Ordering::Acquire) && self.0.cluster.is_closed();
                if is_done { Pending::ready(Ok(false)) } else { decided }
            }
            Source::Leadership(supervisor) => supervisor.ready(),
        }
    }

    /// Starts a run on the calling thread. Returns `None` if the offer has expired meanwhile.
    ///
    /// # Errors
    /// `not_valid` if this node can no longer lead; `closed`, `forked`.
    pub fn start(&self) -> Result<Option<Run>> {
        let shared = &self.0.cluster.shared;
        let numbers = match &self.0.source {
            Source::Engine(id) => shared.with_engine(|engine, now| {
                let grant = engine.start_run(now, *id);
                if let Some(grant) = grant {
                    shared.holds.lock().note_start(HoldKey::Run(*id), grant.token);
                }
                Ok(grant.map(|grant| (grant.token, grant.attempt)))
            })?,
            Source::Leadership(supervisor) => supervisor.start()?,
        };
        let Some((token, attempt)) = numbers else { return Ok(None) };
        self.0.token.store(token, Ordering::Release);
        Ok(Some(Run { runner: self.clone(), token, attempt }))
    }

    /// Ends the run in progress, or releases the lock. Completes when that is recorded, or after 2 s.
    pub fn end(&self, failure: Option<&str>) -> Pending<bool> {
        let shared = &self.0.cluster.shared;
        let was_running = self.0.token.swap(0, Ordering::AcqRel) != 0;
        match &self.0.source {
            Source::Engine(id) => {
                let ended = shared.with_engine(|engine, now| {
                    let has_succeeded = failure.is_none() && engine.run_status(now, *id).is_held();
                    self.0.has_succeeded.store(has_succeeded, Ordering::Release);
                    engine.end_run(now, *id, failure);
                    Ok(())
                });
                let is_closed = ended.is_err_and(|error| error.code() == ErrorCode::Closed);
                if is_closed && was_running && !self.0.lock_name.is_empty() {
                    logged!(
                        Warn,
                        "the lock {:?} cannot be released, because the cluster is closed: it is held \
                         until it expires, or until `seafoam locks --release` frees it",
                        self.0.lock_name
                    );
                }
                shared.await_run(*id, Until::Ended)
            }
            Source::Leadership(supervisor) => {
                supervisor.end(failure);
                Pending::ready(Ok(true))
            }
        }
    }

    /// Releases a lock whose block has ended, as [`end`](Self::end) does.
    ///
    /// # Errors
    /// `not_leader` if the lock is no longer held. A lost lock is never held again, so this one check
    /// covers the whole block. `forked`.
    pub fn unlock(&self) -> Pending<bool> {
        if let Err(forked) = self.0.cluster.shared.check_home() {
            return Pending::ready(Err(forked));
        }
        let was_held = self.status().is_some_and(|status| status.is_held());
        let released = self.end(None);
        if was_held { released } else { Pending::ready(Err(lost_lock(&self.0.lock_name))) }
    }

    /// Does what [`Lock::extend`](crate::Lock::extend) describes.
    pub fn extend(&self, at_least: Duration, at_most: Duration) -> Pending<bool> {
        let Source::Engine(id) = self.0.source else { return Pending::ready(Ok(false)) };
        let shared = &self.0.cluster.shared;
        match shared.with_engine(|engine, now| engine.extend_lock(now, id, at_least, at_most)) {
            Ok(()) => shared.await_run(id, Until::Extended),
            Err(error) => Pending::ready(Err(error)),
        }
    }

    /// Returns the member that holds a lock which this call did not get.
    #[must_use]
    pub fn holder(&self) -> Option<Arc<str>> {
        if let Some(RunStatus::Over(Ok(holder))) = self.status() { holder } else { None }
    }

    /// Returns for how long the run of a task, or a lock, is held unless it is renewed. It is zero for the
    /// function of a leader, which has [`Cluster::lease`].
    #[must_use]
    pub fn remaining(&self) -> Duration {
        let Source::Engine(id) = &self.0.source else { return Duration::ZERO };
        let shared = &self.0.cluster.shared;
        shared.with_engine(|engine, now| Ok(engine.run_remaining(now, *id))).unwrap_or_default()
    }

    /// Ends all waits, from any thread. A run in progress counts as failed.
    pub fn close(&self) {
        self.0.token.store(0, Ordering::Release);
        self.0.close(true);
    }

    /// Ends all waits, from any thread, but lets a run in progress continue until [`end`](Self::end).
    pub fn cancel(&self) {
        match &self.0.source {
            Source::Engine(id) => {
                let _closed = self.0.cluster.shared.with_engine(|engine, now| {
                    engine.cancel_run(now, *id);
                    Ok(())
                });
            }
            Source::Leadership(supervisor) => supervisor.cancel(),
        }
    }

    /// Does what [`cancel`](Self::cancel) does, and makes the run of a leader count as lost, so that it stops.
    pub fn stop(&self) {
        self.cancel();
        if let Source::Leadership(supervisor) = &self.0.source {
            supervisor.stop_run();
        }
    }

    fn status(&self) -> Option<RunStatus> {
        let Source::Engine(id) = &self.0.source else { return None };
        self.0.cluster.shared.with_engine(|engine, now| Ok(engine.run_status(now, *id))).ok()
    }
}

impl Inner {
    fn close(&self, ends_run: bool) {
        match &self.source {
            Source::Engine(id) => {
                let _closed = self.cluster.shared.with_engine(|engine, now| {
                    if ends_run {
                        engine.remove_run(now, *id);
                    } else {
                        engine.detach_run(now, *id);
                    }
                    Ok(())
                });
            }
            Source::Leadership(supervisor) => {
                supervisor.cancel();
                supervisor.end(None);
            }
        }
    }
}

/// A garbage collector must not release a lock under which the application still works.
impl Drop for Inner {
    fn drop(&mut self) {
        self.close(false);
    }
}

impl fmt::Debug for Runner {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Runner").finish_non_exhaustive()
    }
}

/// One call of the function of a task or a leader. Keeps the cluster open.
#[derive(Clone, Debug)]
pub struct Run {
    runner: Runner,
    token: u64,
    attempt: u32,
}

impl Run {
    /// Returns the fencing token, which is higher than those of all earlier runs. For a leader, it is the
    /// term.
    #[must_use]
    pub const fn token(&self) -> u64 {
        self.token
    }

    /// Returns 1 for the first attempt, and higher numbers for retries.
    #[must_use]
    pub const fn attempt(&self) -> u32 {
        self.attempt
    }

    fn is_current(&self) -> bool {
        self.runner.0.token.load(Ordering::Acquire) == self.token
    }

    /// Returns whether this run still excludes all others. Each call reads the clock.
    #[must_use]
    pub fn is_held(&self) -> bool {
        self.is_current()
            && match &self.runner.0.source {
                Source::Engine(_) => self.runner.status().is_some_and(|it| it.is_held()),
                Source::Leadership(supervisor) => supervisor.is_held(),
            }
    }

    /// Waits until this run is no longer held, for any reason. The result is always true.
    ///
    /// # Errors
    /// `busy` if 1024 calls are waiting; `forked`.
    pub fn lost(&self) -> Pending<bool> {
        match &self.runner.0.source {
            _ if !self.is_current() => Pending::ready(Ok(true)),
            Source::Engine(id) => self.runner.0.cluster.shared.await_run(*id, Until::Lost),
            Source::Leadership(supervisor) => supervisor.lost(),
        }
    }

    /// For a binding: the work begins or ends a call that nothing can interrupt. Meanwhile the node keeps the run, even
    /// after [`Cluster::leave`].
    #[doc(hidden)]
    pub fn set_blocking(&self, is_blocking: bool) {
        let (key, function) = match &self.runner.0.source {
            Source::Engine(id) => (HoldKey::Run(*id), 0),
            Source::Leadership(supervisor) => (supervisor.key.clone(), supervisor.id),
        };
        self.runner.0.cluster.shared.note_work(
            &key,
            self.token,
            Sign::Blocks(function, is_blocking),
        );
    }

    /// Reports progress, which restarts the progress timeout of a leader's function.
    pub fn progress(&self) {
        if let (Source::Leadership(supervisor), true) = (&self.runner.0.source, self.is_current()) {
            supervisor.progress();
        }
    }
}

impl Shared {
    fn await_run(&self, id: RunId, until: Until) -> Pending<bool> {
        self.await_hold(&HoldKey::Run(id), |promise| Waiter::Run { until, promise })
    }
}
