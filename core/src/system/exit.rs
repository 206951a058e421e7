//! Delays the normal exit of the process until its clusters have delivered what it has sent.
//!
//! Windows ends the engine's thread before it runs the exit handlers of a library, so only `close` delivers there.

use std::sync::OnceLock;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use tokio::sync::watch;

use super::fork::ForkLocal;
use crate::limits;
use crate::sync::{Mutex, MutexGuard};

/// The longest delay. Each cluster has [`limits::FLUSH`], and then logs what is left.
#[cfg(unix)]
const TIMEOUT: Duration = limits::FLUSH.saturating_add(Duration::from_millis(500));

/// Whether the process is exiting. The exit waits until all receivers are dropped.
static IS_EXITING: ForkLocal<watch::Sender<bool>> = ForkLocal::new(|| watch::Sender::new(false));

/// The time for which one call of [`pause_application`] lasts. Exit handlers that run later can need the threads.
const PAUSE: Duration = Duration::from_millis(200);

static FIRST_PAUSE: OnceLock<Instant> = OnceLock::new();
/// The end of the pause, in milliseconds since [`FIRST_PAUSE`].
static PAUSED_UNTIL: AtomicU64 = AtomicU64::new(0);

/// Keeps the threads of the application in their blocking calls for a moment. The exit has already run destructors, so
/// a handler or task that began now could use what they have freed.
pub(crate) fn pause_application() {
    let until = FIRST_PAUSE.get_or_init(Instant::now).elapsed() + PAUSE;
    PAUSED_UNTIL.fetch_max(until.as_millis() as u64, Ordering::AcqRel);
}

/// Ends a call that has waited with this timeout, and releases its lock during a pause. A call that does not wait
/// is not paused, because it can run on the engine's thread.
pub(crate) fn outlast_pause<'a, T>(
    guard: MutexGuard<'a, T>,
    timeout: Duration,
    mutex: &'a Mutex<T>,
) -> MutexGuard<'a, T> {
    // The engine's thread may not have run since the exit began to wait for it.
    #[cfg(unix)]
    if seafoam_os::is_exiting() && FIRST_PAUSE.get().is_none() {
        pause_application();
    }
    let Some(first) = FIRST_PAUSE.get().filter(|_| !timeout.is_zero()) else { return guard };
    drop(guard);
    let until = || Duration::from_millis(PAUSED_UNTIL.load(Ordering::Acquire));
    while let Some(rest) = until().checked_sub(first.elapsed()) {
        std::thread::sleep(rest);
    }
    mutex.lock()
}

/// The exit of the process waits until this value is dropped.
pub(crate) struct ExitDelay(watch::Receiver<bool>);

impl ExitDelay {
    pub(crate) fn new() -> Self {
        Self(IS_EXITING.get().subscribe())
    }

    /// Waits until the process exits.
    pub(crate) async fn exiting(&mut self) {
        let _sender_is_static = self.0.wait_for(|is_exiting| *is_exiting).await;
    }
}

/// Returns the task of the engine's thread that the exit wakes. Must be called within its runtime.
#[cfg(unix)]
pub(super) fn watch() -> impl Future<Output = ()> + use<> {
    let watch = seafoam_os::ExitWatch::new(TIMEOUT);
    async move {
        match watch {
            Ok(watch) => {
                watch.exiting().await;
                IS_EXITING.get().send_replace(true);
                IS_EXITING.get().closed().await;
            }
            Err(error) => crate::log::logged!(
                Info,
                "messages that are queued when the process exits without `close` will be lost: no local \
                 socket: {error}"
            ),
        }
    }
}
