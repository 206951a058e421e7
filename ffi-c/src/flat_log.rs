//! The log for the Go package: a thread of the program fetches the lines, so that no thread of the
//! library has to call into Go. Not part of the ABI.

use std::ffi::c_char;
use std::sync::{Arc, Condvar, Mutex, PoisonError};

use seafoam_core::{LogLevel, LogRecord, Result};

use crate::abi::{Out, lock};
use crate::cluster::seafoam_cluster;
use crate::words::seafoam_level;

/// The reading end of the log.
pub struct seafoam_flat_log {
    relay: Arc<Relay>,
}

/// Passes one line at a time from the thread of the log to the reader.
struct Relay {
    state: Mutex<State>,
    changed: Condvar,
}

/// A line of the log. The names are empty for a line of the process.
struct Line {
    level: LogLevel,
    text: String,
    cluster: Arc<str>,
    node: Arc<str>,
}

enum State {
    /// The reader waits, or is about to wait.
    Idle,
    Waiting(Line),
    /// The reader has the line, and asks for the next one when it is done.
    Taken,
    Closed,
}

impl Relay {
    /// Returns a relay, and the value with which its logger closes it.
    fn open() -> (Arc<Self>, Closing) {
        let relay = Arc::new(Self { state: Mutex::new(State::Idle), changed: Condvar::new() });
        (Arc::clone(&relay), Closing(relay))
    }

    /// Hands a line to the reader, and waits until the reader is done with it.
    fn pass(&self, line: Line) {
        let mut state = lock(&self.state);
        if !matches!(*state, State::Closed) {
            *state = State::Waiting(line);
            self.changed.notify_all();
            let is_pending = |state: &mut State| !matches!(state, State::Idle | State::Closed);
            let _state = self.changed.wait_while(state, is_pending);
        }
    }

    /// Waits for the next line. Returns `None` if none will follow.
    fn next(&self) -> Option<Line> {
        let mut state = lock(&self.state);
        if matches!(*state, State::Taken) {
            *state = State::Idle;
            self.changed.notify_all();
        }
        let is_idle = |state: &mut State| matches!(state, State::Idle);
        let waited = self.changed.wait_while(state, is_idle);
        let mut state = waited.unwrap_or_else(PoisonError::into_inner);
        match std::mem::replace(&mut *state, State::Taken) {
            State::Waiting(line) => Some(line),
            State::Idle | State::Taken | State::Closed => {
                *state = State::Closed;
                None
            }
        }
    }

    fn close(&self) {
        *lock(&self.state) = State::Closed;
        self.changed.notify_all();
    }
}

/// Closes the relay when another logger is set.
struct Closing(Arc<Relay>);

impl Drop for Closing {
    fn drop(&mut self) {
        self.0.close();
    }
}

/// Makes `*log` receive the log lines of the process, until another logger is set. Waits for a
/// running call of the old logger.
///
/// Free `*log` with `seafoam_flat_log_free`. Another logger must not be set before the reader is
/// done with its line.
pub(crate) fn seafoam_flat_log_open(log: Out<*mut seafoam_flat_log>) -> Result<()> {
    let (relay, closing) = Relay::open();
    let logger = move |level: LogLevel, line: &str| {
        let (cluster, node) = Default::default();
        closing.0.pass(Line { level, text: line.to_owned(), cluster, node });
    };
    seafoam_core::set_logger(Some(Box::new(logger)));
    log.give(seafoam_flat_log { relay });
    Ok(())
}

/// Like `seafoam_flat_log_open`, for the log lines of one cluster. No line follows when the cluster has
/// closed.
pub(crate) fn seafoam_flat_log_of_cluster(
    cluster: &seafoam_cluster,
    log: Out<*mut seafoam_flat_log>,
) -> Result<()> {
    let (relay, closing) = Relay::open();
    let logger = move |record: &LogRecord| {
        let LogRecord { level, text, cluster, node, .. } = record.clone();
        closing.0.pass(Line { level, text, cluster, node });
    };
    cluster.set_logger(Some(Box::new(logger)))?;
    log.give(seafoam_flat_log { relay });
    Ok(())
}

/// Waits for the next line, and tells the library that the previous one was processed. Returns
/// false if no line will follow, because another logger was set.
///
/// Free `*line` with `seafoam_string_free`. Only one thread can read a log.
pub(crate) fn seafoam_flat_log_next(
    log: &seafoam_flat_log,
    level: Out<seafoam_level>,
    line: Out<*mut c_char>,
) -> bool {
    let Some(next) = log.relay.next() else { return false };
    level.put(next.level.number().into());
    line.give_text(&next.text);
    true
}

/// Like `seafoam_flat_log_next`, and also returns the names of the cluster and of the local node.
///
/// Free all strings with `seafoam_string_free`.
pub(crate) fn seafoam_flat_log_next_of_cluster(
    log: &seafoam_flat_log,
    level: Out<seafoam_level>,
    cluster: Out<*mut c_char>,
    node: Out<*mut c_char>,
    line: Out<*mut c_char>,
) -> bool {
    let Some(next) = log.relay.next() else { return false };
    level.put(next.level.number().into());
    cluster.give_text(&next.cluster);
    node.give_text(&next.node);
    line.give_text(&next.text);
    true
}

/// Frees a log. Lines that it would still receive are lost.
pub(crate) fn seafoam_flat_log_free(log: Box<seafoam_flat_log>) {
    log.relay.close();
    drop(log);
}
