//! Asynchronous calls. The build script writes the functions that start them: one for each blocking
//! function with a statement `let call = ...;`.

use std::any::Any;
use std::sync::Mutex;
use std::time::{Duration, Instant};

use seafoam_core::{Error, MemberKeys, Pending, Result, WakeOnce, limits};

use crate::abi::{MaybeOut, Out, bad_argument, lock};
use crate::completions::{Registration, seafoam_completions};
use crate::event::seafoam_event;
use crate::joined::seafoam_joined;
use crate::keyring::seafoam_key_report;
use crate::leadership::put_lease;
use crate::lock::Locked;
use crate::presence::seafoam_presence;
use crate::receipt::seafoam_receipt;
use crate::run::seafoam_run;
use crate::task_records::seafoam_tasks;
use crate::words::seafoam_quality;

/// A call in progress, which a function with the suffix `_async` has started. It needs no thread.
///
/// Wait for it with `seafoam_call_poll` or `seafoam_call_notify`, take its result with the function
/// `seafoam_call_finish...` that its documentation names, and free it. It stays valid after its
/// cluster or group was freed.
pub struct seafoam_call(Mutex<State>);

struct State {
    /// `None` once the result was taken.
    operation: Option<Box<dyn Operation>>,
    registration: Option<Registration>,
}

/// Something that completes later. Dropping it cancels it, as far as that is possible.
pub(crate) trait Operation: Send {
    /// Waits up to `timeout` for the result, without taking it.
    fn poll(&mut self, timeout: Duration) -> Progress;
    fn set_wake(&self, wake: WakeOnce);
    /// Returns the [`Pending`] that has the result, once `poll` has reported it.
    fn result(&self) -> &dyn Any;
}

pub(crate) enum Progress {
    Done,
    Waiting,
    /// It waits for something else now, and needs a new wake function.
    Restarted,
}

impl<T: Send + 'static> Operation for Pending<T> {
    fn poll(&mut self, timeout: Duration) -> Progress {
        if self.arrives_within(timeout) { Progress::Done } else { Progress::Waiting }
    }

    fn set_wake(&self, wake: WakeOnce) {
        self.set_wake(wake);
    }

    fn result(&self) -> &dyn Any {
        self
    }
}

/// An operation of the core whose value means nothing to C.
pub(crate) struct WithoutValue<T> {
    inner: Pending<T>,
    /// Success, until `poll` finds that `inner` has failed.
    result: Pending<()>,
}

impl<T> WithoutValue<T> {
    pub(crate) fn new(pending: Pending<T>) -> Self {
        Self { inner: pending, result: Pending::ready(Ok(())) }
    }

    pub(crate) const fn inner(&self) -> &Pending<T> {
        &self.inner
    }
}

impl<T: Send + 'static> Operation for WithoutValue<T> {
    fn poll(&mut self, timeout: Duration) -> Progress {
        let progress = Operation::poll(&mut self.inner, timeout);
        if let Some(Err(error)) = self.inner.try_take() {
            self.result = Pending::ready(Err(error));
        }
        progress
    }

    fn set_wake(&self, wake: WakeOnce) {
        self.inner.set_wake(wake);
    }

    fn result(&self) -> &dyn Any {
        &self.result
    }
}

impl State {
    /// Makes the operation queue its tag when it completes, if the call has a completion queue.
    fn arm(&self) -> Result<()> {
        if let (Some(operation), Some(registration)) = (&self.operation, &self.registration) {
            operation.set_wake(registration.arm()?);
        }
        Ok(())
    }

    /// Returns whether the call completes within `timeout`, or is finished already.
    fn poll(&mut self, timeout: Duration) -> bool {
        let begun = Instant::now();
        while let Some(operation) = &mut self.operation {
            match operation.poll(timeout.saturating_sub(begun.elapsed())) {
                Progress::Restarted => {
                    let _ = self.arm(); // fails only after a fork
                }
                Progress::Waiting => return false,
                Progress::Done => break,
            }
        }
        true
    }
}

impl seafoam_call {
    pub(crate) fn new(operation: impl Operation + 'static) -> Self {
        Self(Mutex::new(State { operation: Some(Box::new(operation)), registration: None }))
    }

    /// Waits for the result and takes it. If `T` is the wrong type, the result stays available.
    pub(crate) fn finish<T: 'static>(&self) -> Result<T> {
        let mut state = lock(&self.0);
        state.poll(limits::WAIT);
        let operation = state.operation.as_ref().ok_or_else(finished)?;
        let other =
            "has another type of result: the function that started it names the one to call";
        let pending: &Pending<T> =
            operation.result().downcast_ref().ok_or_else(|| bad_argument("call", other))?;
        let result = pending.try_take().ok_or_else(finished)?;
        *state = State { operation: None, registration: None };
        result
    }
}

fn finished() -> Error {
    bad_argument("call", "is finished already: its result can be taken only once")
}

/// Returns whether a call has completed, so that `seafoam_call_finish` does not block. With a
/// `timeout_millis` of 0 it does not wait, with a negative value it waits without limit. The result
/// is true for NULL.
///
/// Threads: one at a time for each call.
pub(crate) fn seafoam_call_poll(call: Option<&seafoam_call>, timeout: Duration) -> bool {
    call.is_none_or(|call| lock(&call.0).poll(timeout))
}

/// Puts `tag` into a completion queue when a call completes, or immediately if it has. This
/// replaces an earlier queue and tag.
///
/// After taking the tag, call `seafoam_call_poll`. It can return false for a lock or a run that has
/// expired meanwhile, and the tag then arrives again. No tag arrives after the call was finished
/// or freed.
///
/// Threads: one at a time for each call.
/// Errors: `SEAFOAM_INVALID_CONFIG` if the call is finished, `SEAFOAM_FORKED`.
pub(crate) fn seafoam_call_notify(
    call: &seafoam_call,
    completions: &seafoam_completions,
    tag: u64,
) -> Result<()> {
    let registration = Registration::new(completions, tag)?;
    let mut state = lock(&call.0);
    if state.operation.is_none() {
        return Err(finished());
    }
    state.registration = Some(registration);
    state.arm()
}

/// Waits for a call that has no result but its error. The handle must still be freed.
///
/// Threads: one at a time for each call.
/// Errors: those of the blocking form of the call; `SEAFOAM_INVALID_CONFIG` if the call is finished
/// already, or has another type of result.
pub(crate) fn seafoam_call_finish(call: &seafoam_call) -> Result<()> {
    call.finish()
}

/// Waits for a call, as `seafoam_call_finish` does, and gets its truth value.
///
/// Threads: one at a time for each call.
/// Errors: those of `seafoam_call_finish`.
pub(crate) fn seafoam_call_finish_bool(call: &seafoam_call, value: Out<bool>) -> Result<()> {
    value.put(call.finish()?);
    Ok(())
}

/// Waits for a call, as `seafoam_call_finish` does, and gets its number.
///
/// Threads: one at a time for each call.
/// Errors: those of `seafoam_call_finish`.
pub(crate) fn seafoam_call_finish_double(call: &seafoam_call, value: Out<f64>) -> Result<()> {
    value.put(call.finish()?);
    Ok(())
}

/// Waits for a call, as `seafoam_call_finish` does, and gets its receipt.
///
/// Ownership: free `*receipt` with `seafoam_receipt_free`.
/// Threads: one at a time for each call.
/// Errors: those of `seafoam_call_finish`.
pub(crate) fn seafoam_call_finish_receipt(
    call: &seafoam_call,
    receipt: Out<*mut seafoam_receipt>,
) -> Result<()> {
    receipt.give(seafoam_receipt::new(call.finish()?));
    Ok(())
}

/// Waits for a call, as `seafoam_call_finish` does, and gets the response to its request.
///
/// Ownership: free `*event` with `seafoam_event_free`.
/// Threads: one at a time for each call.
/// Errors: those of `seafoam_call_finish`.
pub(crate) fn seafoam_call_finish_event(
    call: &seafoam_call,
    event: Out<*mut seafoam_event>,
) -> Result<()> {
    event.give(seafoam_event::owned(call.finish()?));
    Ok(())
}

/// Waits for a call, as `seafoam_call_finish` does, and gets the result of its join.
///
/// Ownership: free `*joined` with `seafoam_joined_free`.
/// Threads: one at a time for each call.
/// Errors: those of `seafoam_call_finish`.
pub(crate) fn seafoam_call_finish_joined(
    call: &seafoam_call,
    joined: Out<*mut seafoam_joined>,
) -> Result<()> {
    joined.give(seafoam_joined::new(call.finish()?));
    Ok(())
}

/// Waits for a call, as `seafoam_call_finish` does, and gets the keys of all members.
///
/// Ownership: free `*report` with `seafoam_key_report_free`.
/// Threads: one at a time for each call.
/// Errors: those of `seafoam_call_finish`.
pub(crate) fn seafoam_call_finish_key_report(
    call: &seafoam_call,
    report: Out<*mut seafoam_key_report>,
) -> Result<()> {
    report.give(seafoam_key_report::new(&call.finish::<Vec<MemberKeys>>()?));
    Ok(())
}

/// Waits for a call, as `seafoam_call_finish` does, and gets its presence entries.
///
/// Ownership: free `*presence` with `seafoam_presence_free`.
/// Threads: one at a time for each call.
/// Errors: those of `seafoam_call_finish`.
pub(crate) fn seafoam_call_finish_presence(
    call: &seafoam_call,
    presence: Out<*mut seafoam_presence>,
) -> Result<()> {
    presence.give(seafoam_presence::new(call.finish()?));
    Ok(())
}

/// Waits for a call, as `seafoam_call_finish` does, and gets its task records.
///
/// Ownership: free `*tasks` with `seafoam_tasks_free`.
/// Threads: one at a time for each call.
/// Errors: those of `seafoam_call_finish`.
pub(crate) fn seafoam_call_finish_tasks(
    call: &seafoam_call,
    tasks: Out<*mut seafoam_tasks>,
) -> Result<()> {
    tasks.give(seafoam_tasks::new(call.finish()?));
    Ok(())
}

/// Waits for a call, as `seafoam_call_finish` does, and gets its lock.
///
/// Ownership: free `*run` with `seafoam_run_free`.
/// Threads: one at a time for each call.
/// Errors: those of `seafoam_call_finish`; `SEAFOAM_CONFLICT` if `seafoam_cluster_try_lock_async` has
/// found the lock held.
pub(crate) fn seafoam_call_finish_run(
    call: &seafoam_call,
    run: Out<*mut seafoam_run>,
) -> Result<()> {
    run.give(Locked::keep(call.finish())?);
    Ok(())
}

/// Waits for a call, as `seafoam_call_finish` does, and gets the lease of its tenure.
///
/// Ownership: `remaining_millis` and `quality` can be NULL.
/// Threads: one at a time for each call.
/// Errors: those of `seafoam_call_finish`.
pub(crate) fn seafoam_call_finish_lease(
    call: &seafoam_call,
    term: Out<u64>,
    remaining_millis: MaybeOut<u64>,
    quality: MaybeOut<seafoam_quality>,
) -> Result<()> {
    put_lease(&call.finish()?, term, remaining_millis, quality);
    Ok(())
}

/// Frees a call, and cancels it unless it is finished. Does nothing for NULL.
///
/// A cancelled call gives back a job or a lock that it has won. What it has sent is still delivered,
/// and a claim can still win.
///
/// Threads: any, but not while another function uses this call.
pub(crate) fn seafoam_call_free(call: Box<seafoam_call>) {
    drop(call);
}
