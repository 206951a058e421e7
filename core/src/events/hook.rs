//! Calls of wake functions, the only code of the application that runs on the engine's thread.

use std::panic::{AssertUnwindSafe, catch_unwind};

use crate::log::logged;

/// Function that is called when an event arrives in an empty subscription. It runs on the engine's
/// thread, so it must only set a flag, write to an eventfd or wake an event loop.
pub type Wake = Box<dyn Fn() + Send>;

/// Calls a wake function of the application. If it panics, the panic is logged, and other wake
/// functions still run.
pub(crate) fn call_hook(hook: impl FnOnce()) {
    if catch_unwind(AssertUnwindSafe(hook)).is_err() {
        logged!(Error, "a wake function of the program panicked");
    }
}
