//! Wakes Python threads from threads of the engine, through a set of tokens and a file descriptor.
//!
//! Threads of the engine must not call Python: an interpreter that is shutting down could end the
//! thread in the middle of Rust frames, which aborts the process. Instead, the thread adds a token
//! and makes the descriptor readable. A Python thread takes the tokens, in an event loop that
//! watches the descriptor or in a blocking call.

use std::collections::BTreeSet;
use std::sync::{Arc, Condvar, Mutex, PoisonError};
use std::task::Wake;

use pyo3::prelude::*;
use seafoam::unstable::wake_soon;
use seafoam_os::Signal;

use crate::green::GreenSelect;
use crate::process::lock;

/// The part that threads of the engine hold. It keeps the file descriptor open as long as a thread
/// could write to it.
pub(crate) struct Bell {
    signal: Signal,
    ready: Mutex<Ready>,
    /// Wakes threads that wait without the descriptor.
    rung: Condvar,
}

#[derive(Default)]
struct Ready {
    tokens: BTreeSet<u64>,
    /// Number of threads that wait for `rung`. A notification costs a system call even without one.
    waiters: usize,
}

impl Bell {
    pub(crate) fn new() -> PyResult<Arc<Self>> {
        let signal = Signal::new()?;
        Ok(Arc::new(Self { signal, ready: Mutex::default(), rung: Condvar::new() }))
    }

    /// Returns the file descriptor, which is readable while tokens are ready. It can also be
    /// readable after they were taken.
    pub(crate) fn descriptor(&self) -> i32 {
        self.signal.descriptor()
    }

    /// Marks a token as ready. Can be called on any thread. It neither waits nor enters the
    /// interpreter.
    pub(crate) fn ring(self: &Arc<Self>, token: u64) {
        let mut ready = lock(&self.ready);
        let (is_first_token, has_waiters) = (ready.tokens.is_empty(), ready.waiters > 0);
        ready.tokens.insert(token);
        drop(ready); // the woken thread needs the lock first
        // The reader takes all tokens together, so only the first one needs to wake it.
        if is_first_token {
            wake_soon(Arc::clone(self).into());
            if has_waiters {
                self.rung.notify_all();
            }
        }
    }

    /// Returns the tokens that became ready since the last call.
    pub(crate) fn take(&self) -> Vec<u64> {
        self.signal.clear(); // first, so that the signal of a later token is not lost
        let tokens = std::mem::take(&mut lock(&self.ready).tokens);
        tokens.into_iter().collect()
    }

    /// Like `take`, but waits for the first token.
    fn wait(&self) -> Vec<u64> {
        let mut ready = lock(&self.ready);
        ready.waiters += 1;
        let woken = self.rung.wait_while(ready, |ready| ready.tokens.is_empty());
        woken.unwrap_or_else(PoisonError::into_inner).waiters -= 1;
        self.take()
    }
}

impl Wake for Bell {
    fn wake(self: Arc<Self>) {
        self.signal.raise();
    }
}

/// Collects the wake-ups of subscriptions and pending results for one Python thread.
#[pyclass(frozen, module = "seafoam._native")]
pub(crate) struct WakeHub {
    pub(crate) bell: Arc<Bell>,
}

#[pymethods]
impl WakeHub {
    #[new]
    fn new() -> PyResult<Self> {
        Ok(Self { bell: Bell::new()? })
    }

    /// Returns the file descriptor, which is readable while tokens are ready: a socket on Windows. It
    /// belongs to this object.
    fn fileno(&self) -> i32 {
        self.bell.descriptor()
    }

    /// Returns the tokens that became ready since the last call. Never waits.
    fn take(&self) -> Vec<u64> {
        self.bell.take()
    }

    /// Like `take`, but waits for the first token. Ctrl-C does not interrupt the wait, so call it
    /// only on threads that receive no signals.
    fn wait(&self, py: Python<'_>) -> PyResult<Vec<u64>> {
        while let Some(select) = GreenSelect::find(py)? {
            select.wait(&self.bell, None)?;
            let tokens = self.bell.take();
            if !tokens.is_empty() {
                return Ok(tokens);
            }
        }
        Ok(py.detach(|| self.bell.wait()))
    }

    /// Marks a token as ready.
    fn ring(&self, token: u64) {
        self.bell.ring(token);
    }
}
