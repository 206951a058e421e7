//! Scheduled tasks, locks, and functions that run while this node leads.

mod lock;
mod outcome;
mod runner;
mod supervisor;

use std::any::Any;
use std::fmt::Display;
use std::future::poll_fn;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::pin::pin;
use std::sync::Arc;
use std::task::Poll;
use std::time::{Duration, SystemTime};

use crate::cluster::Cluster;
use crate::coordination::leadership::{key_of, run_until_lost};
use crate::coordination::usage::Feature;
use crate::shared::calls::Call;
use crate::shared::pending::Pending;
use crate::{Error, Result, TaskOptions, TaskRecord};
pub use lock::{Lock, TryLock};
use runner::Source;
pub use runner::{Run, Runner};
use supervisor::Supervisor;

/// Closes a runner when a future is dropped or its function panics.
struct CloseOnDrop(Runner);

impl Drop for CloseOnDrop {
    fn drop(&mut self) {
        self.0.close();
    }
}

impl CloseOnDrop {
    /// Calls `function` for each run. Returns the result of the last one, or `None` if there was
    /// none. With `reports_loss`, a run that loses its lease fails; otherwise it just ends.
    async fn drive<E: From<Error> + Display, F: Future<Output = Result<(), E>>>(
        &self,
        mut function: impl FnMut(Run) -> F,
        reports_loss: bool,
    ) -> Result<Option<Result<(), E>>> {
        let mut last = None;
        while self.0.ready().await? {
            let Some(run) = self.0.start()? else { continue };
            // Inside the future, so that `catch_panic` also covers the call of `function` itself.
            let work = async { function(run.clone()).await };
            // The payload of a panic is not `Sync`, so it must be gone before the next `await`.
            let outcome =
                catch_panic(while_held(&run, work)).await.map_err(|panic| self.on_panic(panic));
            let result = match outcome {
                Ok(None) if reports_loss => Err(lost(&run).into()),
                Ok(result) => result.unwrap_or(Ok(())),
                Err(failure) => {
                    self.0.end(Some(&failure)).await?;
                    continue;
                }
            };
            let failure = result.as_ref().err().map(ToString::to_string);
            self.0.end(failure.as_deref()).await?;
            last = Some(result);
        }
        Ok(last)
    }

    /// Returns the description of a panic if the function is retried, and otherwise resumes it.
    fn on_panic(&self, panic: Box<dyn Any + Send>) -> String {
        if self.0.retries_after_panic() {
            return describe_panic(&*panic);
        }
        self.0.cancel();
        // The panic does not wait until the failure is recorded.
        drop(self.0.end(Some("it has panicked")));
        resume_unwind(panic)
    }
}

/// Polls `work` until it completes or the run is lost.
async fn while_held<T>(run: &Run, work: impl Future<Output = T>) -> Option<T> {
    let mut work = pin!(work);
    let work = poll_fn(|context| run.dispatch(|| work.as_mut().poll(context)));
    run_until_lost(run.watch(), || run.is_held(), work).await.ok().flatten()
}

async fn catch_panic<T>(work: impl Future<Output = T>) -> std::thread::Result<T> {
    let mut work = pin!(work);
    poll_fn(|context| match catch_unwind(AssertUnwindSafe(|| work.as_mut().poll(context))) {
        Ok(poll) => poll.map(Ok),
        Err(panic) => Poll::Ready(Err(panic)),
    })
    .await
}

fn describe_panic(panic: &(dyn Any + Send)) -> String {
    let text = panic.downcast_ref::<String>().map(String::as_str);
    format!("panic: {}", text.or(panic.downcast_ref::<&str>().copied()).unwrap_or("no message"))
}

fn lost(run: &Run) -> Error {
    let text = format!("the run with the token {} has lost its lease", run.token());
    Error::not_leader(text)
}

/// **Scheduled tasks**
impl Cluster {
    /// Runs one occurrence of a scheduled task in one process of the cluster.
    ///
    /// Make this call in every process, with the same name and the same scheduled time. The name
    /// has 1 to 100 bytes. The result is true if the function has succeeded in this process, and
    /// false if it did not run here.
    ///
    /// The run must start within a grace period after the scheduled time, by default 60 s.
    /// Otherwise it is recorded as missed. By default, a run waits until any earlier run of the
    /// task has ended. With retries, a run starts again if it fails or its process is lost. The
    /// retry runs in another process if one is waiting. With retries, the call therefore keeps
    /// waiting until no further retry can be needed. The call fails if the last attempt that ran in
    /// this process has failed.
    ///
    /// A run holds a lease, and must stop if it loses that lease. A function that returns after it
    /// could see that it must stop has failed. If it stops early for a reason of its own, it must
    /// report a failure. [`leave`](Self::leave) waits for runs in progress.
    ///
    /// Note: With `None` as `scheduled`, the call requests an extra run. If the lease is lost, the future of
    /// `function` is dropped at its current `await`, and the attempt fails with `not_leader`.
    ///
    /// Example:
    ///
    /// ```no_run
    /// # async fn send_report(token: u64) -> Result<(), Box<dyn std::error::Error>> { Ok(()) }
    /// # async fn example(cluster: seafoam::Cluster, due: std::time::SystemTime) -> Result<(), Box<dyn std::error::Error>> {
    /// let options = seafoam::TaskOptions::default().retries(2);
    /// cluster.run_task("report", Some(due), options, |run| send_report(run.token())).await?;
    /// # Ok(())
    /// # }
    /// ```
    pub fn run_task<E: From<Error> + Display, F: Future<Output = Result<(), E>>>(
        &self,
        name: &str,
        scheduled: Option<SystemTime>,
        options: TaskOptions,
        function: impl FnMut(Run) -> F,
    ) -> impl Future<Output = Result<bool, E>> {
        let millis = |time: SystemTime| {
            let since = time.duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default();
            u64::try_from(since.as_millis()).unwrap_or(u64::MAX)
        };
        async move {
            let runner = CloseOnDrop(self.task_runner(name, scheduled.map(millis), options)?);
            Ok(runner.drive(function, true).await?.transpose()?.is_some())
        }
    }

    /// Runs a function whenever this node leads the cluster or a job.
    ///
    /// If the function fails, the node logs the error and gives up the lead. The node competes for
    /// the lead again after 1 s. That delay doubles with each consecutive failure, up to 60 s. If
    /// the function returns, the node also gives up the lead, and competes again after 1 s. The
    /// function must stop when the node no longer leads, and [`leave`](Self::leave) waits until it
    /// has stopped.
    ///
    /// If you set a progress timeout, the function must report progress at least that often. If it
    /// does not, it is told to stop, and the node gives up the lead even if the function hangs.
    /// With the default leases, the node gives up the lead 1 to 3.3 s after the progress timeout
    /// has expired. The node also gives up the lead if the function has not started within the
    /// progress timeout, or within `work_timeout_millis`.
    ///
    /// A second call for the same job in one process waits like another process.
    ///
    /// Note: The future completes when the cluster closes. When a tenure ends, the future
    /// of `function` is dropped at its current `await`.
    pub fn run_as_leader<E: From<Error> + Display, F: Future<Output = Result<(), E>>>(
        &self,
        job: Option<&str>,
        progress_timeout: Option<Duration>,
        function: impl FnMut(Run) -> F,
    ) -> impl Future<Output = Result<()>> {
        let runner = self.leader_runner(job, progress_timeout).map(CloseOnDrop);
        async move { runner?.drive(function, false).await.map(drop) }
    }

    /// Returns what the cluster has recorded about its tasks, sorted by name.
    ///
    /// # Errors
    /// `timeout` if the arbiter or too many voters do not respond; `busy` if too many such calls
    /// are waiting; `closed`, `forked`.
    pub fn tasks(&self) -> Pending<Vec<TaskRecord>> {
        self.shared.call(Call::Tasks, |engine, now, ticket| engine.list_tasks(now, ticket))
    }

    /// Begins [`run_task`](Self::run_task) for a binding.
    #[doc(hidden)]
    pub fn task_runner(
        &self,
        name: &str,
        scheduled_millis: Option<u64>,
        options: TaskOptions,
    ) -> Result<Runner> {
        self.shared.begin_use(Feature::Task)?;
        let id = self
            .shared
            .with_engine(|engine, now| engine.begin_task(now, name, scheduled_millis, options))?;
        Ok(Runner::new(self, Source::Task(id, name.into())))
    }

    /// Begins [`run_as_leader`](Self::run_as_leader) for a binding.
    #[doc(hidden)]
    pub fn leader_runner(
        &self,
        job: Option<&str>,
        progress_timeout: Option<Duration>,
    ) -> Result<Runner> {
        if let Some(name) = job {
            seafoam_proto::check_job_name(name)?;
        }
        if progress_timeout.is_some_and(|timeout| timeout.is_zero()) {
            let text = "progress_timeout = 0: it must be positive, or be left out";
            return Err(Error::invalid(text));
        }
        self.shared.can_lead()?;
        self.shared.begin_use(job.map_or(Feature::Lead, |_| Feature::Job))?;
        let role = key_of(job);
        let progress_timeout = progress_timeout.map(|timeout| timeout.min(crate::limits::WAIT));
        let supervisor = Supervisor::new(Arc::clone(&self.shared), role, progress_timeout);
        Ok(Runner::new(self, Source::Leadership(Arc::new(supervisor))))
    }
}
