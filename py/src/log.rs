//! Passes log lines to a Python thread. Threads of the engine never call a Python logger.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use pyo3::prelude::*;
use seafoam::{LogLevel, LogLines, LogRecord, limits};

use crate::arguments::LevelArgument;
use crate::green::GreenSelect;
use crate::process::Home;
use crate::wake::Bell;
use crate::words::{Word, value};

/// Receives the log lines instead of the default logger until it is closed.
#[pyclass(frozen, module = "seafoam._native")]
pub(crate) struct LogReader {
    home: Home,
    lines: Arc<LogLines>,
    /// Wakes a reader that is a greenlet.
    bell: Arc<Bell>,
    closed: AtomicBool,
}

/// Level and text of a log line, and the names of its cluster and its node.
type Line = (Word<LogLevel>, String, String, String);

impl LogReader {
    pub(crate) fn of(lines: Arc<LogLines>) -> PyResult<Self> {
        Ok(Self { home: Home::here(), lines, bell: Bell::new()?, closed: AtomicBool::new(false) })
    }
}

#[pymethods]
impl LogReader {
    #[new]
    fn new() -> PyResult<Self> {
        Self::of(LogLines::open())
    }

    /// Returns the waiting lines. If there are none, waits until a line arrives, `close` is called,
    /// the cluster has closed or `timeout` seconds have passed. Ctrl-C does not interrupt the wait.
    #[pyo3(signature = (timeout = None))]
    fn drain(&self, py: Python<'_>, timeout: Option<f64>) -> PyResult<Vec<Line>> {
        self.home.check()?;
        let timeout = crate::pending::seconds(timeout)?;
        let lines = match GreenSelect::find(py)? {
            Some(select) => self.drain_green(&select, timeout)?,
            None => py.detach(|| self.lines.next_records(limits::LOG_LINES, timeout)),
        };
        let convert = |line: LogRecord| {
            let (cluster, node) = (line.cluster.to_string(), line.node.to_string());
            (Word(line.level), line.text, cluster, node)
        };
        Ok(lines.into_iter().map(convert).collect())
    }

    /// Returns the log to the default logger and ends a wait in `drain`.
    fn close(&self) {
        if self.home.is_here() {
            self.closed.store(true, Ordering::Release);
            self.lines.close();
            self.bell.ring(0);
        }
    }
}

impl LogReader {
    /// Returns the waiting lines. If there are none, lets other greenlets run until a line arrives.
    fn drain_green(&self, select: &GreenSelect<'_>, timeout: Duration) -> PyResult<Vec<LogRecord>> {
        let (begun, bell) = (Instant::now(), Arc::clone(&self.bell));
        self.lines.set_wake(Some(Box::new(move || bell.ring(0))));
        loop {
            // Clear the bell first, so that a line that arrives after the read rings it again.
            self.bell.take();
            let lines = self.lines.drain_records(limits::LOG_LINES, Duration::ZERO);
            let left = timeout.saturating_sub(begun.elapsed());
            let is_over = self.closed.load(Ordering::Acquire) || self.lines.is_over();
            if !lines.is_empty() || left.is_zero() || is_over {
                return Ok(lines);
            }
            let has_timeout = timeout < limits::WAIT;
            select.wait(&self.bell, has_timeout.then_some(left))?;
        }
    }
}

/// Write a line of the application to seafoam's log.
///
/// The call does not wait for the logger.
///
/// Raises `invalid_config` if the level does not exist or the text is not accepted.
#[pyfunction]
pub(crate) fn log(level: &LevelArgument<'_>, text: &str) -> PyResult<()> {
    seafoam::log(value("level", level)?, text);
    Ok(())
}

/// Return the threshold of the log.
#[pyfunction]
pub(crate) fn log_level() -> Word<LogLevel> {
    Word(seafoam::log_level())
}

/// Set the threshold of the log for the whole process.
///
/// Log lines with a lower level are not created.
///
/// Raises `invalid_config` if the level does not exist.
#[pyfunction]
pub(crate) fn set_log_level(level: &LevelArgument<'_>) -> PyResult<()> {
    seafoam::set_log_level(value("level", level)?);
    Ok(())
}
