//! Messages that a node has accepted and not delivered before its end, and whether the application knows of them.

use crate::sync::Mutex;
use crate::{Error, Result};

#[derive(Default)]
pub(super) struct Loss(Mutex<State>);

#[derive(Default)]
struct State {
    /// Describes the first loss.
    text: Option<String>,
    /// Whether a call of `leave` has failed with it. That call may be the one that a binding makes and ignores.
    has_failed_leave: bool,
    is_reported: bool,
}

impl State {
    fn result(&self) -> Result<()> {
        self.text.as_deref().map_or(Ok(()), |text| Err(Error::timeout(text)))
    }
}

impl Loss {
    pub(super) fn note(&self, text: Option<&str>) {
        let mut state = self.0.lock();
        state.text = state.text.take().or_else(|| text.map(str::to_owned));
    }

    /// Notes a new call of `leave`. A binding makes the last call, so an earlier one was the application's.
    pub(super) fn note_leave_call(&self) {
        let mut state = self.0.lock();
        state.is_reported |= state.has_failed_leave;
    }

    /// Returns the result of a leave that has completed. `is_awaited` is whether a call gets it.
    pub(super) fn result_of_leave(&self, is_awaited: bool) -> Result<()> {
        let mut state = self.0.lock();
        state.has_failed_leave |= is_awaited && state.text.is_some();
        state.result()
    }

    /// Returns the result of `close`, which repeats no error of `leave`.
    pub(super) fn result_of_close(&self) -> Result<()> {
        let has_failed_leave = self.0.lock().has_failed_leave;
        if has_failed_leave { Ok(()) } else { self.take_unreported() }
    }

    /// Fails with the loss, unless the application knows of it.
    pub(super) fn take_unreported(&self) -> Result<()> {
        let mut state = self.0.lock();
        let result = if state.is_reported { Ok(()) } else { state.result() };
        state.is_reported |= result.is_err();
        result
    }
}
