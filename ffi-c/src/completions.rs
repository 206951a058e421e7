//! Completion queues: one wait for any number of asynchronous calls.
//!
//! Go and Java read one queue for their waiting calls. Java has a second one for the ends of holds, whose thread
//! never allocates, so that neither other calls nor a full heap delay an interrupt.

use std::collections::BTreeMap;
use std::ffi::c_int;
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use seafoam_core::{Error, ErrorCode, Result, WakeOnce};
use seafoam_os::{Signal, forks};

use crate::abi::{OK, Out, code_of, lock};
use crate::error::seafoam_code;

/// A queue of the tags of calls that have completed (see `seafoam_call_notify`). It can serve
/// several clusters, and has at most one entry for each call that was not freed.
pub struct seafoam_completions(Arc<Queue>);

struct Queue {
    /// Number of forks when the queue was created. It differs in a forked child.
    forks: u32,
    state: Mutex<State>,
    arrived: Condvar,
}

#[derive(Default)]
struct State {
    /// The tags of calls in progress, by the serial number of their registration.
    waiting: BTreeMap<u64, u64>,
    /// The tags of completed calls that the reader has not taken, by the same number.
    completed: BTreeMap<u64, u64>,
    serial: u64,
    /// Raised exactly while `is_readable`. Created on first use.
    signal: Option<Signal>,
    is_closed: bool,
}

impl State {
    fn is_readable(&self) -> bool {
        self.is_closed || !self.completed.is_empty()
    }
}

impl Queue {
    /// Locks the state. Fails in a forked child, where a thread of the parent may hold the lock.
    fn lock(&self) -> Result<MutexGuard<'_, State>> {
        if self.forks == forks() { Ok(lock(&self.state)) } else { Err(Error::forked()) }
    }

    fn change<T>(&self, change: impl FnOnce(&mut State) -> T) -> Result<T> {
        Ok(self.change_locked(self.lock()?, change))
    }

    /// Changes the state, and keeps the descriptor and the waiting readers in step with it.
    fn change_locked<T>(
        &self,
        mut state: MutexGuard<'_, State>,
        change: impl FnOnce(&mut State) -> T,
    ) -> T {
        let was_readable = state.is_readable();
        let result = change(&mut state);
        if was_readable && !state.is_readable() {
            state.signal.iter().for_each(Signal::clear);
        } else if !was_readable && state.is_readable() {
            state.signal.iter().for_each(Signal::raise);
            drop(state);
            self.arrived.notify_all();
        }
        result
    }
}

/// The place of one call in a queue. Dropping it removes the tag, which may be a pointer.
pub(crate) struct Registration {
    queue: Arc<Queue>,
    serial: u64,
    tag: u64,
}

impl Registration {
    pub(crate) fn new(queue: &seafoam_completions, tag: u64) -> Result<Self> {
        let mut state = queue.0.lock()?;
        state.serial += 1;
        Ok(Self { queue: Arc::clone(&queue.0), serial: state.serial, tag })
    }

    /// Returns the function that queues the tag.
    pub(crate) fn arm(&self) -> Result<WakeOnce> {
        let (queue, serial) = (Arc::clone(&self.queue), self.serial);
        queue.lock()?.waiting.insert(serial, self.tag);
        Ok(Box::new(move || {
            let _forked = queue.change(|state| {
                // The entry is gone if the registration was dropped meanwhile.
                if let Some(tag) = state.waiting.remove(&serial) {
                    state.completed.insert(serial, tag);
                }
            });
        }))
    }
}

impl Drop for Registration {
    fn drop(&mut self) {
        let _forked = self.queue.change(|state| {
            state.waiting.remove(&self.serial);
            state.completed.remove(&self.serial);
        });
    }
}

/// Creates a completion queue.
///
/// Ownership: free the result with `seafoam_completions_free`.
/// Threads: any.
pub(crate) fn seafoam_completions_new() -> Box<seafoam_completions> {
    let queue = Queue { forks: forks(), state: Mutex::default(), arrived: Condvar::new() };
    Box::new(seafoam_completions(Arc::new(queue)))
}

/// Waits for the tag of the next call that has completed. With a `timeout_millis` of 0 it does not
/// wait, with a negative value it waits without limit.
///
/// If none arrives in time, the function returns `SEAFOAM_TIMEOUT`, and `*error` is NULL.
///
/// Threads: any. Each tag goes to one of them.
/// Errors: `SEAFOAM_CLOSED` if the queue is closed and empty, `SEAFOAM_FORKED`.
pub(crate) fn seafoam_completions_next(
    completions: &seafoam_completions,
    timeout: Duration,
    tag: Out<u64>,
) -> Result<seafoam_code> {
    let queue = &completions.0;
    let must_wait = |state: &mut State| !timeout.is_zero() && !state.is_readable();
    let waited = queue.arrived.wait_timeout_while(queue.lock()?, timeout, must_wait);
    let (state, _) = waited.unwrap_or_else(PoisonError::into_inner);
    queue.change_locked(state, |state| match state.completed.pop_first() {
        Some((_, completed)) => {
            tag.put(completed);
            Ok(OK)
        }
        None if state.is_closed => Err(Error::closed_because("the completion queue is closed")),
        None => Ok(code_of(ErrorCode::Timeout)),
    })
}

/// Gets a file descriptor that is readable while the queue has tags, and after it was closed.
/// Otherwise like `seafoam_events_fd`.
///
/// Ownership: the descriptor belongs to the queue. Do not read, write or close it.
/// Threads: any.
/// Errors: `SEAFOAM_INTERNAL` if the process has no free file descriptor, `SEAFOAM_FORKED`.
pub(crate) fn seafoam_completions_fd(
    completions: &seafoam_completions,
    fd: Out<c_int>,
) -> Result<()> {
    let mut state = completions.0.lock()?;
    let signal = state.signal.take().map_or_else(Signal::new, Ok).map_err(|fault| {
        let text = format!("no file descriptor for the completion queue: {fault}");
        Error::internal(text)
    })?;
    if state.is_readable() {
        signal.raise();
    }
    fd.put(state.signal.insert(signal).descriptor());
    Ok(())
}

/// Ends all waits in `seafoam_completions_next`, and later ones. The calls continue. Does nothing
/// for NULL.
///
/// Threads: any.
pub(crate) fn seafoam_completions_close(completions: &seafoam_completions) {
    let _forked = completions.0.change(|state| state.is_closed = true);
}

/// Frees a queue and closes its descriptor. Its calls stay valid. Does nothing for NULL.
///
/// Threads: any, but not while another function uses this handle.
pub(crate) fn seafoam_completions_free(completions: Box<seafoam_completions>) {
    let _forked = completions.0.change(|state| state.signal = None);
    drop(completions);
}
