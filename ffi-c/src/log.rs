//! The log: one threshold, one logger for the process, and one for each cluster that has its own.

use std::cell::Cell;
use std::ffi::{c_char, c_int, c_void};
use std::time::Duration;

use seafoam_core::{ClusterLogger, Error, LogLevel, LogRecord, Result};

use crate::abi::{UserData, c_string, value_of};
use crate::cluster::seafoam_cluster;
use crate::words::seafoam_level;

/// Function that receives log lines. It is called on a thread of the library, with one line at a
/// time. `line` is borrowed and valid during the call.
pub type seafoam_logger =
    Option<unsafe extern "C" fn(user_data: *mut c_void, level: seafoam_level, line: *const c_char)>;

/// Function that receives the log lines of one cluster, on a thread of the library, one line at a
/// time. `cluster` is the name of the cluster. `node` is the name of the local node, and empty until
/// the node has one. All strings are borrowed and valid during the call.
pub type seafoam_cluster_logger = Option<
    unsafe extern "C" fn(
        user_data: *mut c_void,
        level: seafoam_level,
        cluster: *const c_char,
        node: *const c_char,
        line: *const c_char,
    ),
>;

thread_local! {
    /// Whether a logger runs on this thread.
    static IN_LOGGER: Cell<bool> = const { Cell::new(false) };
}

/// Fails inside a logger. Replacing a logger waits for its running call, which would deadlock.
fn check_not_in_logger() -> Result<()> {
    if IN_LOGGER.get() {
        return Err(Error::busy(
            "a logger cannot replace itself while it is called; nothing was changed",
        ));
    }
    Ok(())
}

/// Sets the function that receives the log lines of the process.
///
/// The function also receives the lines of clusters that have no logger of their own. Passing NULL
/// restores the default logger.
///
/// Note: The default writes to standard error. The call waits for a running call of the old logger,
/// which is not called again, and whose `drop` has run on return. It has no errors except
/// `SEAFOAM_BUSY` if a logger makes it. The thread of the logger blocks signals, and a process that
/// the logger starts inherits this.
///
/// Ownership: `drop` is called exactly once with `user_data`, when the logger will not be called
/// again, and even if this call fails. `drop` can be NULL.
/// Threads: any, but not from inside the logger.
pub(crate) fn seafoam_set_logger(logger: seafoam_logger, user_data: UserData) -> Result<()> {
    check_not_in_logger()?;
    let forward = logger.map(|function| -> seafoam_core::Logger {
        Box::new(move |level: LogLevel, line: &str| {
            let line = c_string(line);
            IN_LOGGER.set(true);
            // SAFETY: the caller provided the function and its data for this call.
            unsafe { function(user_data.pointer(), level.number().into(), line.as_ptr()) };
            IN_LOGGER.set(false);
        })
    });
    seafoam_core::set_logger(forward);
    Ok(())
}

/// Sets the logger that receives the log lines of this cluster.
///
/// Passing NULL as the logger sends the lines to the process-wide logger again. If the logger is
/// too slow, lines are dropped and counted in `log_lines_lost`. `seafoam_set_log_level` sets the
/// minimum level of the lines that are logged, for the whole process.
///
/// Note: Set the logger between `seafoam_cluster_prepare` and `seafoam_cluster_start_prepared` to
/// receive the lines of the start as well. The call waits for a running call of the old logger,
/// which is not called again. It fails with `SEAFOAM_BUSY` if a logger makes it.
///
/// Ownership: `drop` is called exactly once with `user_data`, when the logger will not be called
/// again: after another one was set, soon after the cluster has closed, or if this call fails. `drop`
/// can be NULL.
/// Threads: any, but not from inside a logger.
///
/// Errors: `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
pub(crate) fn seafoam_cluster_set_logger(
    cluster: &seafoam_cluster,
    logger: seafoam_cluster_logger,
    user_data: UserData,
) -> Result<()> {
    check_not_in_logger()?;
    cluster.set_logger(logger.map(|function| -> ClusterLogger {
        Box::new(move |record: &LogRecord| {
            let [name, node, line] = [&*record.cluster, &*record.node, &record.text].map(c_string);
            let (name, node, line) = (name.as_ptr(), node.as_ptr(), line.as_ptr());
            IN_LOGGER.set(true);
            // SAFETY: the caller provided the function and its data for this call.
            unsafe {
                function(user_data.pointer(), record.level.number().into(), name, node, line);
            }
            IN_LOGGER.set(false);
        })
    }))
}

/// Sets the threshold of the log for the whole process.
///
/// Log lines with a lower level are not created.
///
/// Note: `level` is one of `SEAFOAM_LOG_...`.
///
/// Threads: any.
///
/// Errors: `SEAFOAM_INVALID_CONFIG` if the level does not exist.
pub(crate) fn seafoam_set_log_level(level: c_int) -> Result<()> {
    seafoam_core::set_log_level(value_of("level", level, LogLevel::ALL, LogLevel::number)?);
    Ok(())
}

/// Returns the threshold of the log.
///
/// Note: The result is one of `SEAFOAM_LOG_...`.
///
/// Threads: any.
pub(crate) fn seafoam_log_level() -> seafoam_level {
    seafoam_core::log_level().number().into()
}

/// Writes a line of the application to seafoam's log.
///
/// The call does not wait for the logger.
///
/// Ownership: the string is copied.
/// Threads: any, also from inside the logger. Does not wait for the logger.
///
/// Errors: `SEAFOAM_INVALID_CONFIG` if the level does not exist or the text is not accepted.
pub(crate) fn seafoam_log(level: c_int, line: &str) -> Result<()> {
    seafoam_core::log(value_of("level", level, LogLevel::ALL, LogLevel::number)?, line);
    Ok(())
}

/// Waits until all lines so far have been passed to their loggers, or for `timeout_millis` (a negative
/// value waits without limit). Returns at once if the logger calls it.
///
/// Threads: any.
pub(crate) fn seafoam_flush_log(timeout: Duration) {
    // A logger would wait for itself.
    if !IN_LOGGER.get() {
        seafoam_core::flush_log(timeout);
    }
}
