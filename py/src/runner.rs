//! Scheduled tasks, locks and the functions of leaders. `_runs.py` has the loops.

use pyo3::prelude::*;
use pyo3::sync::PyOnceLock;
use seafoam::{AnyEvents, LockOptions, Overlap, Run, Runner, TaskOptions};

use crate::cluster::ClusterBase;
use crate::error::{raise, refused};
use crate::pending::{Pending, limit, optional_span, seconds, span};

/// The class of the same name in `_locks.py`. The times are in seconds.
#[derive(Clone, Copy, FromPyObject)]
pub(crate) struct HoldTimes {
    at_least: f64,
    at_most: Option<f64>,
    lease: Option<f64>,
}

impl HoldTimes {
    pub(crate) fn options(self) -> PyResult<LockOptions> {
        let mut options = LockOptions::default().at_least(span("at_least", self.at_least)?);
        options.at_most = optional_span("at_most", self.at_most)?;
        options.lease = optional_span("lease", self.lease)?;
        Ok(options)
    }
}

/// The arguments `grace`, `retries`, `overlap` and `lease`.
pub(crate) type TaskArguments = (f64, i64, String, Option<f64>);

pub(crate) fn task_options(options: TaskArguments) -> PyResult<TaskOptions> {
    let (grace, retries, word, lease) = options;
    let rejected = |name, value: &dyn std::fmt::Display, accepted| {
        refused(format!("{name} = {value}: it takes {accepted}"))
    };
    let overlap = Overlap::from_word(&word).ok_or_else(|| {
        rejected("overlap", &seafoam::api::text::shown(&word), "wait, skip or allow")
    })?;
    let retries = u32::try_from(retries).map_err(|_| rejected("retries", &retries, "0 to 100"))?;
    let mut options =
        TaskOptions::default().grace(span("grace", grace)?).retries(retries).overlap(overlap);
    options.lease = optional_span("lease", lease)?;
    Ok(options)
}

#[pyclass(frozen, module = "seafoam._native")]
pub(crate) struct NativeRunner(Runner);

#[pymethods]
impl NativeRunner {
    #[staticmethod]
    fn task(
        cluster: &ClusterBase,
        name: &str,
        scheduled: Option<f64>,
        options: TaskArguments,
    ) -> PyResult<Self> {
        let options = task_options(options)?;
        let millis = scheduled.map(|seconds| (seconds * 1000.0).round() as u64);
        cluster.call(|cluster| cluster.task_runner(name, millis, options)).map(Self)
    }

    #[staticmethod]
    fn lock(
        cluster: &ClusterBase,
        name: &str,
        times: HoldTimes,
        timeout: Option<f64>,
    ) -> PyResult<Self> {
        let options = times.options()?.timeout(seconds(timeout)?);
        cluster.call(|cluster| cluster.lock_runner(name, options)).map(Self)
    }

    #[staticmethod]
    fn waiting_lock(
        cluster: &ClusterBase,
        name: &str,
        times: HoldTimes,
        timeout: Option<f64>,
    ) -> PyResult<Self> {
        let options = times.options()?;
        let wait = limit(timeout)?;
        cluster.call(|cluster| cluster.waiting_lock_runner(name, wait, options)).map(Self)
    }

    #[staticmethod]
    fn leader(
        cluster: &ClusterBase,
        job: Option<&str>,
        progress_timeout: Option<f64>,
    ) -> PyResult<Self> {
        let timeout = optional_span("progress_timeout", progress_timeout)?;
        cluster.call(|cluster| cluster.leader_runner(job, timeout)).map(Self)
    }

    fn ready(&self) -> Pending {
        Pending::of(self.0.ready())
    }

    fn start(&self) -> PyResult<Option<NativeRun>> {
        Ok(self.0.start().map_err(raise)?.map(NativeRun))
    }

    fn end(&self, failure: Option<&str>) -> Pending {
        Pending::of(self.0.end(failure))
    }

    fn unlock(&self) -> Pending {
        Pending::of(self.0.unlock())
    }

    fn extend(&self, at_least: f64, at_most: f64) -> PyResult<Pending> {
        Ok(Pending::of(self.0.extend(span("at_least", at_least)?, span("at_most", at_most)?)))
    }

    fn holder(&self) -> Option<String> {
        self.0.holder().map(|name| name.to_string())
    }

    fn stop(&self) {
        self.0.stop();
    }

    fn close(&self) {
        self.0.close();
    }
}

/// The context variable with weak references to the runs of the tasks around the running code.
static TASKS: PyOnceLock<Py<PyAny>> = PyOnceLock::new();

/// Stores that context variable. Only the first call has an effect.
#[pyfunction]
pub(crate) fn track_tasks(py: Python<'_>, variable: Bound<'_, PyAny>) {
    TASKS.get_or_init(py, || variable.unbind());
}

/// Tells the tasks around the running code that it has read the last of these events. Runs no Python code.
pub(crate) fn note_last_event(py: Python<'_>, events: &AnyEvents) -> PyResult<()> {
    let Some(tasks) = TASKS.get(py) else { return Ok(()) };
    for reference in tasks.bind(py).call_method0("get")?.try_iter()? {
        if let Ok(run) = reference?.call0()?.cast::<NativeRun>() {
            run.get().0.note_last_event(events);
        }
    }
    Ok(())
}

#[pyclass(frozen, weakref, module = "seafoam._native")]
pub(crate) struct NativeRun(Run);

#[pymethods]
impl NativeRun {
    fn token(&self) -> u64 {
        self.0.token()
    }

    fn attempt(&self) -> u32 {
        self.0.attempt()
    }

    fn is_held(&self) -> bool {
        self.0.is_held()
    }

    fn lost(&self) -> Pending {
        Pending::of(self.0.lost())
    }

    /// Waits as `lost` does, but for the package. The function does not see the result.
    fn watch(&self) -> Pending {
        Pending::of(self.0.watch())
    }

    fn note_stop(&self) {
        self.0.note_stop();
    }

    fn can_complete(&self) -> bool {
        self.0.can_complete()
    }

    /// Returns `work_timeout_millis` in seconds. It is infinite if work has no limit.
    fn work_timeout(&self) -> f64 {
        self.0.work_timeout().map_or(f64::INFINITY, |timeout| timeout.as_secs_f64())
    }

    fn retries_after_panic(&self) -> bool {
        self.0.runner().retries_after_panic()
    }

    fn note_waiting(&self) {
        self.0.note_idle();
    }

    fn progress(&self) {
        self.0.progress();
    }
}
