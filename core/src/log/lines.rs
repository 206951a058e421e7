//! A bounded queue of log lines, and the thread that passes them to a logger.

use std::collections::VecDeque;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::{Duration, Instant};

use seafoam_os::{leave_signals, usual_stack_bytes, with_application_signals};

use super::{ClusterLogger, LogRecord};
use crate::limits;
use crate::sync::{Condvar, Mutex};

/// Time after which a thread without lines ends. A process without a cluster therefore has no
/// thread of seafoam.
const IDLE: Duration = Duration::from_secs(1);

static LOST: AtomicU64 = AtomicU64::new(0);

/// Returns the number of log lines that were dropped because a logger was too slow.
pub(crate) fn lost() -> u64 {
    LOST.load(Ordering::Relaxed)
}

/// The lines that wait for one logger, or for the application to take them.
pub(super) struct Lines {
    queue: Mutex<Queue>,
    arrived: Condvar,
    /// Locked while the logger runs, so that a change of the logger waits for the call.
    logger: Mutex<Option<ClusterLogger>>,
    /// Receives the lines while there is no logger.
    fallback: fn(&LogRecord),
    writer_runs: AtomicBool,
}

#[derive(Default)]
struct Queue {
    lines: VecDeque<LogRecord>,
    /// Whether a line was taken from the queue and has not been logged yet.
    writing: bool,
    /// Whether a reader has taken lines and has not returned for more yet.
    in_reader: bool,
    /// Whether the application takes the lines itself. The writer thread then does not run.
    is_pulled: bool,
    has_logger: bool,
    /// Whether no more lines will follow.
    has_ended: bool,
    wake: Option<Box<dyn Fn() + Send>>,
}

impl Lines {
    pub(super) fn new(fallback: fn(&LogRecord)) -> Self {
        Self {
            queue: Mutex::default(),
            arrived: Condvar::default(),
            logger: Mutex::default(),
            fallback,
            writer_runs: AtomicBool::new(false),
        }
    }

    /// Adds a line, and drops the oldest one if too many wait. Never waits for the logger.
    pub(super) fn add(self: &Arc<Self>, line: LogRecord) {
        let mut queue = self.queue.lock();
        if queue.lines.len() >= limits::LOG_LINES {
            queue.lines.pop_front();
            LOST.fetch_add(1, Ordering::Relaxed);
        }
        queue.lines.push_back(line);
        self.announce(&queue);
        drop(queue);
        self.arrived.notify_all();
    }

    /// Notifies the consumer: starts the writer thread, or calls the reader's wake function.
    fn announce(self: &Arc<Self>, queue: &Queue) {
        if !queue.is_pulled {
            self.start_writer();
        } else if let Some(wake) = &queue.wake {
            wake();
        }
    }

    /// Replaces the logger. Waits for a running call of the old one.
    pub(super) fn set_logger(&self, logger: Option<ClusterLogger>) {
        self.queue.lock().has_logger = logger.is_some();
        let before = std::mem::replace(&mut *self.logger.lock(), logger);
        drop(before); // without the lock, because the values that it captured may log
    }

    /// Whether a logger is set, or the application takes the lines.
    pub(super) fn is_taken(&self) -> bool {
        let queue = self.queue.lock();
        !queue.has_ended && (queue.is_pulled || queue.has_logger)
    }

    /// Announces that no more lines follow. The writer thread drops the logger after the last one.
    pub(super) fn end(self: &Arc<Self>) {
        let mut queue = self.queue.lock();
        // Without a reader to wake or a logger to drop, no thread needs to start for this.
        if !std::mem::replace(&mut queue.has_ended, true) && (queue.is_pulled || queue.has_logger) {
            self.announce(&queue);
        }
        drop(queue);
        self.arrived.notify_all();
    }

    pub(super) fn is_over(&self) -> bool {
        self.queue.lock().has_ended
    }

    /// Returns true if all lines were passed on, or if no thread is there to pass them on.
    pub(super) fn is_flushed(&self) -> bool {
        let queue = self.queue.lock();
        let is_read = queue.is_pulled || self.writer_runs.load(Ordering::Acquire);
        !queue.writing && !queue.in_reader && (queue.lines.is_empty() || !is_read)
    }

    /// Starts the writer thread, unless it is running.
    fn start_writer(self: &Arc<Self>) {
        if self.writer_runs.swap(true, Ordering::AcqRel) {
            return;
        }
        let own = Arc::clone(self);
        let thread = std::thread::Builder::new().name("seafoam-log".to_owned());
        if thread.stack_size(usual_stack_bytes()).spawn(move || own.write_all()).is_err() {
            self.writer_runs.store(false, Ordering::Release); // the next line tries again to start it
        }
    }

    /// Runs on the writer thread, and passes lines to the logger. Returns after [`IDLE`] without
    /// lines, after the last line, or when a reader takes over.
    fn write_all(&self) {
        leave_signals();
        loop {
            let line = {
                let mut queue = self.queue.lock();
                queue.writing = false;
                if queue.lines.is_empty() && !queue.has_ended {
                    (queue, _) = self.arrived.wait_until(queue, Instant::now() + IDLE);
                }
                if queue.lines.is_empty() || queue.is_pulled {
                    // After the last line, the logger is dropped, unless a reader has taken over
                    // the log.
                    let is_over = queue.has_ended && !queue.is_pulled;
                    // Cleared under the queue's lock, so that the next line starts a new thread.
                    self.writer_runs.store(false, Ordering::Release);
                    drop(queue);
                    if is_over {
                        self.set_logger(None);
                    }
                    return;
                }
                queue.writing = true;
                queue.lines.pop_front()
            };
            if let Some(line) = line {
                self.write(&line);
            }
        }
    }

    fn write(&self, line: &LogRecord) {
        let logger = self.logger.lock();
        match &*logger {
            Some(logger) => {
                // If the logger panics, only this line is lost.
                let call =
                    std::panic::AssertUnwindSafe(|| with_application_signals(|| logger(line)));
                let _ = std::panic::catch_unwind(call);
            }
            None => (self.fallback)(line),
        }
    }

    /// Chooses whether a reader of the application takes the lines, or the logger gets them from
    /// the next line on.
    pub(super) fn set_pulled(&self, is_pulled: bool) {
        let mut queue = self.queue.lock();
        queue.is_pulled = is_pulled;
        if !is_pulled {
            (queue.wake, queue.in_reader) = (None, false);
        }
        drop(queue);
        self.arrived.notify_all();
    }

    /// Returns up to `most` lines. Waits for the first one until the timeout, unless the log has
    /// ended. With `returns`, the lines count as flushed only when the reader calls this again.
    pub(super) fn drain(&self, most: usize, timeout: Duration, returns: bool) -> Vec<LogRecord> {
        let deadline = Instant::now() + timeout.min(limits::WAIT);
        let mut queue = self.queue.lock();
        queue.in_reader = false;
        while queue.lines.is_empty() && queue.is_pulled && !queue.has_ended {
            let timed_out;
            (queue, timed_out) = self.arrived.wait_until(queue, deadline);
            if timed_out {
                break;
            }
        }
        let count = most.min(queue.lines.len());
        queue.in_reader = returns && queue.is_pulled && count > 0;
        queue.lines.drain(..count).collect()
    }

    pub(super) fn set_wake(&self, wake: Option<Box<dyn Fn() + Send>>) {
        self.queue.lock().wake = wake;
    }
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc;

    use super::*;
    use crate::LogLevel;

    #[test]
    fn a_slow_logger_loses_the_oldest_lines_which_are_counted() {
        let lines = Arc::new(Lines::new(|_| ()));
        let (sender, received) = mpsc::channel();
        let (go, wait) = mpsc::channel::<()>();
        lines.set_logger(Some(Box::new(move |line| {
            let _ = wait.recv(); // fails, and returns at once, when `go` is dropped
            sender.send(line.text.clone()).expect("the test reads");
        })));
        let before = lost();
        let count = limits::LOG_LINES + 10;
        for number in 0..count {
            let (cluster, node) = Default::default();
            let (text, time) = (number.to_string(), std::time::UNIX_EPOCH);
            lines.add(LogRecord { level: LogLevel::Info, text, cluster, node, time });
        }
        drop(go);
        lines.end();
        let texts: Vec<_> = received.iter().collect(); // ends when the logger is dropped
        let missing = u64::try_from(count - texts.len()).expect("fewer than were written");
        assert!((9..=10).contains(&missing), "{missing}: one line may have been taken before");
        assert_eq!(lost() - before, missing);
        assert_eq!(texts.last(), Some(&(count - 1).to_string()));
    }
}
