//! Results that arrive later. An event loop is woken for them, and a thread waits for them.

use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use pyo3::prelude::*;
use pyo3::types::PyTuple;
use seafoam::{Error, ErrorCode, Result, WakeOnce, limits};

use crate::error::{raise, refused};
use crate::green::GreenSelect;
use crate::process::Home;
use crate::wake::{Bell, WakeHub};

/// Maximum time between two checks for signals. Ctrl-C ends a wait within twice this time.
pub(crate) const SLICE: Duration = Duration::from_millis(100);

trait Outcome: Send + Sync {
    fn take(&self, py: Python<'_>) -> Option<PyResult<Py<PyAny>>>;
    fn wait_slice(&self, py: Python<'_>, slice: Duration) -> Option<PyResult<Py<PyAny>>>;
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
    pub(crate) fn new<T, F>(pending: seafoam::Pending<T>, finish: F) -> Self
    where
        T: Send + 'static,
        F: Fn(Python<'_>, T) -> PyResult<Py<PyAny>> + Send + Sync + 'static,
    {
        Self::of_result(pending, move |py, result| {
            finish(py, result.map_err(|error| raise(py, error))?)
        })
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

    pub(crate) fn nothing(pending: seafoam::Pending<()>) -> Self {
        Self::new(pending, |py, ()| Ok(py.None()))
    }

    pub(crate) fn number(pending: seafoam::Pending<f64>) -> Self {
        Self::new(pending, |py, number| Ok(number.into_pyobject(py)?.into_any().unbind()))
    }

    /// Ends the wait if the program received Ctrl-C.
    fn answer_signals(&self, py: Python<'_>) -> PyResult<()> {
        py.check_signals().inspect_err(|_| self.give_up())
    }

    /// Under gevent and eventlet, lets other greenlets run until the result arrives or `timeout`
    /// has passed.
    fn wait_green(&self, py: Python<'_>, timeout: Option<Duration>) -> PyResult<()> {
        let Some(select) = GreenSelect::find(py)? else { return Ok(()) };
        let bell = Bell::new()?;
        let rung = Arc::clone(&bell);
        self.outcome(py)?.set_wake(Box::new(move || rung.ring(0)));
        select.wait(&bell, timeout).inspect_err(|_| self.give_up())
    }

    fn outcome(&self, py: Python<'_>) -> PyResult<Arc<dyn Outcome>> {
        self.home.check(py)?;
        let outcome = self.outcome.lock().unwrap_or_else(PoisonError::into_inner);
        let given_up = || Error::new(ErrorCode::Closed, "the wait for this was given up");
        outcome.clone().ok_or_else(|| raise(py, given_up()))
    }
}

#[pymethods]
impl Pending {
    /// Returns `(value,)` if the result has arrived, and None otherwise. Raises the error of the
    /// operation.
    fn take<'py>(&self, py: Python<'py>) -> PyResult<Option<Bound<'py, PyTuple>>> {
        match self.outcome(py)?.take(py) {
            Some(result) => PyTuple::new(py, [result?]).map(Some),
            None => Ok(None),
        }
    }

    /// Waits for the result on this thread. Ctrl-C ends the wait.
    fn wait(&self, py: Python<'_>) -> PyResult<Py<PyAny>> {
        self.wait_green(py, None)?;
        loop {
            if let Some(result) = self.outcome(py)?.wait_slice(py, SLICE) {
                return result;
            }
            self.answer_signals(py)?;
        }
    }

    /// Waits for the result on a thread of the package, which need not wake up for signals.
    fn wait_in_background(&self, py: Python<'_>) -> PyResult<Option<Py<PyAny>>> {
        self.wait_green(py, None)?;
        self.outcome(py)?.wait_slice(py, limits::WAIT).transpose()
    }

    /// Returns `(value,)` if the result arrives within `timeout` seconds, and None otherwise.
    /// Without a timeout, waits without a limit. Without `gives_up`, the operation outlasts the timeout.
    #[pyo3(signature = (timeout, gives_up = true))]
    fn wait_for<'py>(
        &self,
        py: Python<'py>,
        timeout: Option<f64>,
        gives_up: bool,
    ) -> PyResult<Option<Bound<'py, PyTuple>>> {
        let limit = seconds(py, timeout)?;
        let deadline = Instant::now() + limit;
        self.wait_green(py, timeout.and(Some(limit)))?;
        loop {
            let rest = deadline.saturating_duration_since(Instant::now());
            if let Some(result) = self.outcome(py)?.wait_slice(py, rest.min(SLICE)) {
                return PyTuple::new(py, [result?]).map(Some);
            }
            if rest <= SLICE {
                if gives_up {
                    self.give_up();
                }
                return Ok(None);
            }
            self.answer_signals(py)?;
        }
    }

    /// Marks `token` as ready in the hub when the result arrives, or at once if it already has.
    fn wake(&self, py: Python<'_>, hub: &WakeHub, token: u64) -> PyResult<()> {
        let bell = hub.bell.clone();
        self.outcome(py)?.set_wake(Box::new(move || bell.ring(token)));
        Ok(())
    }

    /// Cancels the operation if that is still possible. The traceback of a cancelled task can keep
    /// this object alive for a long time, so this method drops what the object holds.
    fn give_up(&self) {
        let mut outcome = self.outcome.lock().unwrap_or_else(PoisonError::into_inner);
        let given_up = outcome.take();
        drop(outcome);
        drop(given_up); // without the lock, because this can close a cluster
    }
}

/// Returns the seconds of a `timedelta`, or `None` for other types. Only arguments that do not pass
/// through `_duration.py` need this.
pub(crate) fn timedelta_seconds(value: &Bound<'_, PyAny>) -> Option<f64> {
    value.call_method0("total_seconds").ok()?.extract().ok()
}

/// Converts a timeout in seconds. None means no limit.
pub(crate) fn seconds(py: Python<'_>, given: Option<f64>) -> PyResult<Duration> {
    let Some(seconds) = given else {
        return Ok(limits::WAIT);
    };
    if seconds.is_nan() || seconds < 0.0 {
        let text = format!(
            "timeout = {seconds} is refused: it takes seconds from 0, or None for no limit"
        );
        return Err(refused(py, text));
    }
    Ok(Duration::try_from_secs_f64(seconds).unwrap_or(limits::WAIT))
}

/// Converts an argument in seconds that is not a timeout. The engine checks its range.
pub(crate) fn span(py: Python<'_>, name: &str, seconds: f64) -> PyResult<Duration> {
    if seconds.is_nan() || seconds < 0.0 {
        let text = format!("{name} = {seconds} is refused: it takes a positive number of seconds");
        return Err(refused(py, text));
    }
    Ok(Duration::try_from_secs_f64(seconds).unwrap_or(limits::WAIT))
}
