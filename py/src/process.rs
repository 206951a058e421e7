//! Tracks the process that a handle belongs to, and closes all clusters at exit.

use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use pyo3::prelude::*;
use seafoam::{Cluster, ErrorCode, limits};

use crate::error::failure;

/// The process in which a handle was created. A forked child has no engine threads, and inherited
/// locks can be locked forever, so every call checks the process before it touches a lock.
pub(crate) struct Home(u32);

impl Home {
    pub(crate) fn here() -> Self {
        Self(seafoam_os::forks())
    }

    pub(crate) fn is_here(&self) -> bool {
        self.0 == seafoam_os::forks()
    }

    pub(crate) fn check(&self) -> PyResult<()> {
        if self.is_here() {
            return Ok(());
        }
        let text =
            "this handle belongs to the parent process: start a new cluster in the forked child";
        Err(failure(ErrorCode::Forked, text))
    }
}

/// Locks a mutex, even if a thread has panicked while it held it.
pub(crate) fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Running clusters, which are closed when the interpreter ends. The list keeps them running even
/// if the program has dropped its objects, because it may only need the callbacks. Only threads
/// that are attached to the interpreter take the lock, and they release it before they detach, so
/// the lock is never held during a fork.
static RUNNING: Mutex<Vec<Cluster>> = Mutex::new(Vec::new());

/// Maximum time that the interpreter waits at exit for all clusters to deliver their messages and to close.
const CLOSE_ALL_TIMEOUT: Duration = limits::FLUSH.saturating_add(Duration::from_secs(1));
/// Interval of the checks at exit.
const EXIT_CHECK_INTERVAL: Duration = Duration::from_millis(20);

pub(crate) fn register(cluster: Cluster) {
    lock(&RUNNING).push(cluster);
    forget_stopped();
}

/// Removes the clusters whose nodes have stopped, and those of the parent in a forked child. A closed cluster that
/// stays for work remains, because the exit must wait until the end of that work is recorded.
pub(crate) fn forget_stopped() {
    let mut running = lock(&RUNNING);
    let ended: Vec<_> = running.extract_if(.., |cluster| !cluster.is_node_running()).collect();
    drop(running);
    drop(ended); // without the lock
}

/// The signals that a thread blocks.
#[pyclass(frozen, module = "seafoam._native")]
pub(crate) struct SignalMask(seafoam_os::SignalMask);

#[pymethods]
impl SignalMask {
    /// Blocks signals on this thread, and returns its previous mask.
    #[staticmethod]
    fn block() -> Self {
        Self(seafoam_os::SignalMask::block())
    }

    /// Makes this the mask of the current thread.
    fn restore(&self) {
        self.0.restore();
    }
}

/// Closes every cluster of this process, without announcing that the nodes leave.
/// Their last wills remain in force.
#[pyfunction]
pub(crate) fn close_all(py: Python<'_>) {
    let running = std::mem::take(&mut *lock(&RUNNING));
    // A node that has stayed for work first records its end, unless Ctrl-C is pressed. Work that is still running, on
    // a daemon thread, does not delay the exit.
    while running.iter().any(|cluster| cluster.is_finishing()) && py.check_signals().is_ok() {
        py.detach(|| std::thread::sleep(EXIT_CHECK_INTERVAL));
    }
    py.detach(|| {
        let deadline = Instant::now() + CLOSE_ALL_TIMEOUT;
        let closing: Vec<_> = running.iter().map(|cluster| cluster.close_at_exit()).collect();
        for pending in closing {
            // At exit, nothing is left to handle an error. The node logs a loss of messages.
            let _ = pending.wait_for(deadline.saturating_duration_since(Instant::now()));
        }
    });
}
