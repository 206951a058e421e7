//! Signal masks, which keep the application's signals away from the threads of seafoam.
//!
//! The system delivers a signal to any thread that does not block it, and an application's handler
//! may not expect a thread of a library. But a child process inherits the mask of the thread that
//! starts it, so the application's functions must run with the application's mask.
//!
//! Signals that a thread causes itself, such as `SIGSEGV`, are never blocked. Windows has no signals.

use std::fmt;
use std::sync::OnceLock;

use crate::system;

/// The mask that the first thread of seafoam has inherited from the application.
static OF_APPLICATION: OnceLock<SignalMask> = OnceLock::new();

/// The set of signals that a thread blocks.
#[derive(Clone, Copy)]
pub struct SignalMask(system::SignalSet);

impl SignalMask {
    /// Blocks signals on this thread, and returns its previous mask.
    #[must_use]
    pub fn block() -> Self {
        Self(system::block_signals())
    }

    /// Makes this the mask of the current thread.
    pub fn restore(&self) {
        system::set_signal_mask(&self.0);
    }
}

impl fmt::Debug for SignalMask {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("SignalMask").finish_non_exhaustive()
    }
}

/// Restores a mask when it is dropped, even after a panic.
struct Restore(SignalMask);

impl Drop for Restore {
    fn drop(&mut self) {
        self.0.restore();
    }
}

/// Blocks signals for the rest of this thread's life.
pub fn leave_signals() {
    let inherited = SignalMask::block();
    OF_APPLICATION.get_or_init(|| inherited);
}

/// Calls `wait` with signals blocked, on a thread that otherwise runs functions of the application.
pub fn without_signals<T>(wait: impl FnOnce() -> T) -> T {
    let _restore = Restore(SignalMask::block());
    wait()
}

/// Calls a function of the application with its mask, on a thread that has called [`leave_signals`].
pub fn with_application_signals<T>(call: impl FnOnce() -> T) -> T {
    let _restore = Restore(SignalMask::block());
    if let Some(mask) = OF_APPLICATION.get() {
        mask.restore();
    }
    call()
}
