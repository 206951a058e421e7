//! Delays the normal exit of the process until its clusters have delivered what it has sent.
//!
//! Windows ends the engine's thread before it runs the exit handlers of a library, so only `close` delivers there.

use std::time::Duration;

use tokio::sync::watch;

use super::fork::ForkLocal;
use crate::limits;

/// The longest delay. Each cluster has [`limits::FLUSH`], and then logs what is left.
#[cfg(unix)]
const TIMEOUT: Duration = limits::FLUSH.saturating_add(Duration::from_millis(500));

/// Whether the process is exiting. The exit waits until all receivers are dropped.
static IS_EXITING: ForkLocal<watch::Sender<bool>> = ForkLocal::new(|| watch::Sender::new(false));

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
