//! The log: eight levels, one threshold for the process, and replaceable loggers.
//!
//! The engine never calls a logger. It puts each line into a bounded queue. A thread takes the
//! lines from there, or the application does so through [`LogLines`]. If the logger is too slow, lines
//! are dropped and counted.
//!
//! The lines of a cluster go to its own logger. Without one, and for lines that belong to no cluster,
//! they go to that of the process.

mod cluster;
mod lines;
mod record;
mod statuses;
#[cfg(feature = "tracing")]
mod subscriber;

use std::fmt;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU8, Ordering};
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use seafoam_os::write_to_stderr;

use crate::sync::Mutex;
use crate::system::fork::{ForkLocal, Home};
use crate::{LogLevel, limits};
pub use cluster::is_unsafe;
pub(crate) use cluster::{ClusterLog, with_current_log, write};
use lines::Lines;
pub(crate) use lines::lost;
pub use record::{LogLine, LogRecord};
pub(crate) use statuses::log_statuses;

/// Function that receives log lines. It runs on a thread of its own, never on an engine's thread.
/// That thread blocks signals, and a process that the logger starts inherits this.
pub type Logger = Box<dyn Fn(LogLevel, &str) + Send>;

/// Function that receives the log lines of one cluster, as [`Logger`] does those of the process.
pub type ClusterLogger = Box<dyn Fn(&LogRecord) + Send>;

/// The log of the process. A forked child starts with a new one, but keeps the threshold.
static PROCESS: ForkLocal<Arc<Lines>> = ForkLocal::new(|| Arc::new(Lines::new(write_default)));
static THRESHOLD: AtomicU8 = AtomicU8::new(LogLevel::Info as u8);

fn process() -> &'static Arc<Lines> {
    PROCESS.get()
}

/// Sets the threshold of the log for the whole process.
///
/// Log lines with a lower level are not created.
pub fn set_log_level(level: LogLevel) {
    THRESHOLD.store(level.number(), Ordering::Relaxed);
}

/// Returns the threshold of the log.
#[must_use]
pub fn log_level() -> LogLevel {
    LogLevel::from_number(THRESHOLD.load(Ordering::Relaxed)).unwrap_or(LogLevel::Info)
}

/// Sets the function that receives the log lines of the process.
///
/// The function also receives the lines of clusters that have no logger of their own. Passing
/// `None` restores the default logger.
///
/// Note: The default writes to standard error. This function waits for a running call of the old
/// logger, which is not called again. A logger must not call it.
pub fn set_logger(logger: Option<Logger>) {
    let adapted =
        |logger: Logger| -> ClusterLogger { Box::new(move |line| logger(line.level, &line.text)) };
    process().set_logger(logger.map(adapted));
}

/// Returns whether a line of this level is logged.
#[must_use]
pub fn is_logged(level: LogLevel) -> bool {
    level.number() >= THRESHOLD.load(Ordering::Relaxed) && level != LogLevel::Off
}

/// Writes a line of the application to seafoam's log.
///
/// The call does not wait for the logger.
pub fn log(level: LogLevel, text: &str) {
    if is_logged(level) {
        let (cluster, node) = Default::default();
        process().add(LogRecord {
            level,
            text: cluster::printable(text.to_owned()),
            cluster,
            node,
            time: SystemTime::now(),
        });
    }
}

/// Writes a line that no logger takes.
fn write_default(line: &LogRecord) {
    #[cfg(feature = "tracing")]
    if subscriber::write(line) {
        return;
    }
    // A single write, because other processes may write to the same file. An error is ignored: the
    // log has nowhere to report it.
    let time = humantime::format_rfc3339_millis(line.time.max(UNIX_EPOCH)); // it panics before that
    let text = format!("{time} seafoam {:<5} {}\n", line.level, line.text);
    let _ = write_to_stderr(text.as_bytes());
}

/// Waits until all loggers have received the lines so far, or until the timeout.
pub fn flush_log(timeout: Duration) {
    let deadline = Instant::now() + timeout.min(limits::WAIT);
    // A cluster without a logger passes its lines to the process, so that comes last.
    let done = || cluster::are_flushed() && process().is_flushed();
    while !done() && Instant::now() < deadline {
        std::thread::sleep(Duration::from_millis(1));
    }
}

/// Log lines for applications that read them instead of setting a logger. The logger is not called while
/// this value exists.
pub struct LogLines {
    home: Home,
    lines: Arc<Lines>,
    closed: AtomicBool,
}

impl LogLines {
    /// Takes over the log of the process. If there are several values of this type, each line goes to
    /// one of them.
    #[must_use]
    pub fn open() -> Arc<Self> {
        Self::of(process())
    }

    fn of(lines: &Arc<Lines>) -> Arc<Self> {
        lines.set_pulled(true);
        let closed = AtomicBool::new(false);
        Arc::new(Self { home: Home::here(), lines: Arc::clone(lines), closed })
    }

    /// Returns up to `most` lines. Waits for the first one until the timeout.
    #[must_use]
    pub fn drain(&self, most: usize, timeout: Duration) -> Vec<LogLine> {
        let records = self.drain_records(most, timeout).into_iter();
        records.map(|LogRecord { level, text, .. }| LogLine { level, text }).collect()
    }

    /// Like [`drain`](Self::drain), and also tells which cluster each line is from. Does not wait if
    /// the cluster has closed.
    #[must_use]
    pub fn drain_records(&self, most: usize, timeout: Duration) -> Vec<LogRecord> {
        if self.home.is_here() { self.lines.drain(most, timeout, false) } else { Vec::new() }
    }

    /// Like [`drain_records`](Self::drain_records), for a thread that calls it again as soon as it has
    /// logged the lines. [`flush_log`] waits for that call.
    #[doc(hidden)]
    #[must_use]
    pub fn next_records(&self, most: usize, timeout: Duration) -> Vec<LogRecord> {
        if self.home.is_here() { self.lines.drain(most, timeout, true) } else { Vec::new() }
    }

    /// Returns whether no more lines follow, because the cluster has closed.
    #[must_use]
    pub fn is_over(&self) -> bool {
        !self.home.is_here() || self.lines.is_over()
    }

    /// Sets a function that is called when lines are available, and when no more follow. It must only set a flag or write to
    /// an eventfd.
    pub fn set_wake(&self, wake: Option<Box<dyn Fn() + Send>>) {
        if self.home.is_here() {
            self.lines.set_wake(wake);
        }
    }

    /// Returns the log to the logger, and wakes threads that wait in [`drain`](Self::drain).
    pub fn close(&self) {
        // Only once, because another reader may have taken over the log since.
        if self.home.is_here() && !self.closed.swap(true, Ordering::AcqRel) {
            self.lines.set_pulled(false);
        }
    }
}

impl Drop for LogLines {
    fn drop(&mut self) {
        self.close();
    }
}

impl fmt::Debug for LogLines {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("LogLines")
    }
}

/// Limits repeated log lines to one per minute, and counts the lines that were left out.
#[derive(Default)]
pub(crate) struct LogLimiter {
    /// The time of the last logged line, and the number of lines suppressed since.
    state: Mutex<(Option<Instant>, u64)>,
}

impl LogLimiter {
    const SPAN: Duration = Duration::from_secs(60);

    /// Logs a line with the number of suppressed ones, unless it must be suppressed too.
    pub(crate) fn log(&self, level: LogLevel, text: fmt::Arguments<'_>) {
        if let Some(others) = self.passes()
            && is_logged(level)
        {
            write(level, format!("{text} ({others} more since the last such line)"));
        }
    }

    /// Calls [`log`](Self::log) with the level `Warn`.
    pub(crate) fn warn(&self, text: fmt::Arguments<'_>) {
        self.log(LogLevel::Warn, text);
    }

    /// Returns the number of lines that were left out since the last one, or `None` if this line
    /// must be left out.
    pub(crate) fn passes(&self) -> Option<u64> {
        let mut state = self.state.lock();
        if state.0.is_some_and(|last| last.elapsed() < Self::SPAN) {
            state.1 += 1;
            return None;
        }
        state.0 = Some(Instant::now());
        Some(std::mem::take(&mut state.1))
    }
}

/// Logs a formatted line. The text is only created if the level passes the threshold.
macro_rules! logged {
    ($level:ident, $($part:tt)+) => {
        if $crate::log::is_logged($crate::LogLevel::$level) {
            $crate::log::write($crate::LogLevel::$level, format!($($part)+));
        }
    };
}
pub(crate) use logged;
