//! Results that arrive later. An event loop is woken for them, and a thread waits for them.

use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use pyo3::IntoPyObjectExt;
use pyo3::prelude::*;
use seafoam::{ErrorCode, REMEMBER_FOREVER, Result, WakeOnce, limits};

use crate::error::{failure, raise, refused};
use crate::green::GreenSelect;
use crate::process::{Home, lock};
use crate::wake::{Bell, WakeHub};

/// Maximum time between two checks for signals. Ctrl-C ends a wait within twice this time.
pub(crate) const SLICE: Duration = Duration::from_millis(100);

/// A pending result of any type, with its conversion to Python.
trait Outcome: Send + Sync {
    /// Takes the result if it has arrived.
    fn take(&self, py: Python<'_>) -> Option<PyResult<Py<PyAny>>>;
    /// Takes the result if it arrives within `slice`. Other Python threads run meanwhile.
    fn wait_slice(&self, py: Python<'_>, slice: Duration) -> Option<PyResult<Py<PyAny>>>;
    /// Returns whether the result arrives within `slice`, without taking it.
    fn arrives_within(&self, py: Python<'_>, slice: Duration) -> bool;
    fn set_wake(&self, wake: WakeOnce);
}

struct Waiting<T, F> {
    pending: seafoam::Pending<T>,
    finish: F,
}

impl<T, F> Outcome for Waiting<T, F>
where
    T: Send,
    F: Fn(Python<'_>, Result<T>) -> PyResult<Py<PyAny>> + Send + Sync,
{
    fn take(&self, py: Python<'_>) -> Option<PyResult<Py<PyAny>>> {
        self.pending.try_take().map(|result| (self.finish)(py, result))
    }

    fn wait_slice(&self, py: Python<'_>, slice: Duration) -> Option<PyResult<Py<PyAny>>> {
        let result = py.detach(|| self.pending.wait_for(slice));
        result.map(|result| (self.finish)(py, result))
    }

    fn arrives_within(&self, py: Python<'_>, slice: Duration) -> bool {
        py.detach(|| self.pending.arrives_within(slice))
    }

    fn set_wake(&self, wake: WakeOnce) {
        self.pending.set_wake(wake);
    }
}

/// A result that the engine delivers once. Dropping it cancels the operation if that is still
/// possible.
#[pyclass(frozen, module = "seafoam._native")]
pub(crate) struct Pending {
    home: Home,
    /// `None` after `give_up`. Locked only briefly, by threads that are attached to the
    /// interpreter.
    outcome: Mutex<Option<Arc<dyn Outcome>>>,
}

impl Pending {
    /// Wraps a result that `convert` prepares for Python.
    pub(crate) fn new<T, U>(pending: seafoam::Pending<T>, convert: fn(T) -> U) -> Self
    where
        T: Send + 'static,
        U: for<'py> IntoPyObject<'py> + 'static,
    {
        Self::of_result(pending, move |py, result| convert(result.map_err(raise)?).into_py_any(py))
    }

    /// Wraps a result that PyO3 converts by itself.
    pub(crate) fn of<T: for<'py> IntoPyObject<'py> + Send + 'static>(
        pending: seafoam::Pending<T>,
    ) -> Self {
        Self::new(pending, std::convert::identity)
    }

    /// Like [`new`](Self::new), but `finish` receives errors too.
    pub(crate) fn of_result<T, F>(pending: seafoam::Pending<T>, finish: F) -> Self
    where
        T: Send + 'static,
        F: Fn(Python<'_>, Result<T>) -> PyResult<Py<PyAny>> + Send + Sync + 'static,
    {
        let outcome = Mutex::new(Some(Arc::new(Waiting { pending, finish }) as Arc<dyn Outcome>));
        Self { home: Home::here(), outcome }
    }

    /// Wraps a result without a value, which becomes None.
    pub(crate) fn nothing(pending: seafoam::Pending<()>) -> Self {
        Self::of_result(pending, |py, result| result.map(|()| py.None()).map_err(raise))
    }

    /// Returns the result if it arrives within `slice`. Ends the wait if the application has received Ctrl-C.
    fn wait_interruptibly(&self, py: Python<'_>, slice: Duration) -> PyResult<Option<Py<PyAny>>> {
        let outcome = self.outcome()?;
        let has_arrived = outcome.arrives_within(py, slice);
        // Check for signals before taking the result. If KeyboardInterrupt discarded a tenure that
        // was already taken, the node would keep holding it.
        py.check_signals().inspect_err(|_| self.give_up())?;
        match has_arrived {
            true => outcome.take(py),
            // This also delivers a result that is due at the same time as the timeout.
            false if slice.is_zero() => outcome.wait_slice(py, slice),
            false => None,
        }
        .transpose()
    }

    /// Under gevent and eventlet, lets other greenlets run until the result arrives or `timeout`
    /// has passed.
    fn wait_green(&self, py: Python<'_>, timeout: Option<Duration>) -> PyResult<()> {
        let Some(select) = GreenSelect::find(py)? else { return Ok(()) };
        let bell = Bell::new()?;
        let rung = Arc::clone(&bell);
        self.outcome()?.set_wake(Box::new(move || rung.ring(0)));
        select.wait(&bell, timeout).inspect_err(|_| self.give_up())
    }

    /// Returns the operation. Fails in a forked child, and after `give_up`.
    fn outcome(&self) -> PyResult<Arc<dyn Outcome>> {
        self.home.check()?;
        let outcome = lock(&self.outcome).clone();
        outcome.ok_or_else(|| failure(ErrorCode::Closed, "the wait for this was given up"))
    }
}

#[pymethods]
impl Pending {
    /// Returns `(value,)` if the result has arrived, and None otherwise. Raises the error of the
    /// operation.
    fn take(&self, py: Python<'_>) -> PyResult<Option<(Py<PyAny>,)>> {
        Ok(self.outcome()?.take(py).transpose()?.map(|value| (value,)))
    }

    /// Waits for the result on this thread. Ctrl-C ends the wait.
    fn wait(&self, py: Python<'_>) -> PyResult<Py<PyAny>> {
        self.wait_green(py, None)?;
        loop {
            if let Some(value) = self.wait_interruptibly(py, SLICE)? {
                return Ok(value);
            }
        }
    }

    /// Waits for the result on a thread of the package, which need not wake up for signals.
    fn wait_in_background(&self, py: Python<'_>) -> PyResult<Option<Py<PyAny>>> {
        self.wait_green(py, None)?;
        self.outcome()?.wait_slice(py, limits::WAIT).transpose()
    }

    /// Returns `(value,)` if the result arrives within `timeout` seconds, and None otherwise.
    /// Without a timeout, waits without a limit. Without `gives_up`, the operation outlasts the timeout.
    #[pyo3(signature = (timeout, gives_up = true))]
    fn wait_for(
        &self,
        py: Python<'_>,
        timeout: Option<f64>,
        gives_up: bool,
    ) -> PyResult<Option<(Py<PyAny>,)>> {
        let limit = seconds(timeout)?;
        let deadline = Instant::now() + limit;
        self.wait_green(py, timeout.is_some().then_some(limit))?;
        loop {
            let rest = deadline.saturating_duration_since(Instant::now());
            if let Some(value) = self.wait_interruptibly(py, rest.min(SLICE))? {
                return Ok(Some((value,)));
            }
            if rest <= SLICE {
                if gives_up {
                    self.give_up();
                }
                return Ok(None);
            }
        }
    }

    /// Marks `token` as ready in the hub when the result arrives, or at once if it already has.
    fn wake(&self, hub: &WakeHub, token: u64) -> PyResult<()> {
        let bell = hub.bell.clone();
        self.outcome()?.set_wake(Box::new(move || bell.ring(token)));
        Ok(())
    }

    /// Cancels the operation if that is still possible. The traceback of a cancelled task can keep
    /// this object alive for a long time, so this method drops what the object holds.
    fn give_up(&self) {
        let given_up = lock(&self.outcome).take();
        drop(given_up); // without the lock, because this can close a cluster
    }
}

/// Returns the seconds of a `timedelta`, or `None` for other types. Only arguments that do not pass
/// through `_duration.py` need this.
pub(crate) fn timedelta_seconds(value: &Bound<'_, PyAny>) -> Option<f64> {
    value.call_method0("total_seconds").ok()?.extract().ok()
}

/// Converts a timeout in seconds. None means no limit.
pub(crate) fn seconds(given: Option<f64>) -> PyResult<Duration> {
    let Some(seconds) = given else {
        return Ok(limits::WAIT);
    };
    if seconds.is_nan() || seconds < 0.0 {
        let text = format!(
            "timeout = {seconds} is refused: it takes seconds from 0, or None for no limit"
        );
        return Err(refused(text));
    }
    Ok(Duration::try_from_secs_f64(seconds).unwrap_or(limits::WAIT))
}

/// Like [`seconds`], but keeps None.
pub(crate) fn limit(given: Option<f64>) -> PyResult<Option<Duration>> {
    given.map(|_| seconds(given)).transpose()
}

/// Converts an argument in seconds that is not a timeout. The engine checks its range.
pub(crate) fn span(name: &str, seconds: f64) -> PyResult<Duration> {
    if seconds.is_nan() || seconds < 0.0 {
        let text = format!("{name} = {seconds} is refused: it takes a positive number of seconds");
        return Err(refused(text));
    }
    Ok(Duration::try_from_secs_f64(seconds).unwrap_or(limits::WAIT))
}

/// The `remember` of a claim: its seconds, and whether it is "forever".
#[derive(FromPyObject)]
pub(crate) struct Remember(Option<f64>, bool);

impl Remember {
    pub(crate) fn span(self) -> PyResult<Option<Duration>> {
        let Self(seconds, is_forever) = self;
        if is_forever { Ok(Some(REMEMBER_FOREVER)) } else { optional_span("remember", seconds) }
    }
}

/// Like [`span`], for an optional argument.
pub(crate) fn optional_span(name: &str, given: Option<f64>) -> PyResult<Option<Duration>> {
    given.map(|seconds| span(name, seconds)).transpose()
}
