//! Delivers what the application has sent, when it closes the cluster or its process exits.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use super::Shared;
use crate::limits;
use crate::log::logged;
use crate::system::exit::pause_application;

/// Interval at which the engine checks what is left.
const CHECK_INTERVAL: Duration = Duration::from_millis(2);

impl Shared {
    /// Flushes a cluster that the application has closed. One that is aborted, or has closed itself, stops at once.
    pub(crate) async fn flush_after_close(&self) {
        if self.leaving.is_aborted.load(Ordering::Acquire) || self.reason().is_some() {
            return;
        }
        if self.advance_flush() {
            let tickets = self.calls.take_closed();
            self.feed(|engine, now| engine.withdraw_calls(now, &tickets));
            self.flush(|| {}).await;
        }
        let earlier_loss = self.engine.lock().undelivered().map(str::to_owned);
        self.leaving.loss.note(earlier_loss.as_deref());
    }

    /// Flushes a cluster that is still open when its process exits. It stays open, because other threads of the
    /// application still run, and an error could end the process in another way.
    pub(crate) async fn flush_at_exit(self: &Arc<Self>) {
        if self.leaving.leaves_at_exit.load(Ordering::Acquire) {
            let _logged = self.leave(limits::FLUSH).await;
        } else if self.advance_flush() {
            pause_application();
            // The exit would kill a task that began meanwhile, and no other process would run it.
            self.feed(|engine, now| engine.withdraw_calls(now, &[]));
            self.flush(pause_application).await;
        }
    }

    /// Returns whether anything is left to deliver.
    fn advance_flush(&self) -> bool {
        // The writer of a cache can have changed data that it has not invalidated yet. Only `lagged` clears that.
        let marks_end = self.leaving.prepare_caches.get().is_none();
        self.feed(|engine, now| engine.flush(now, marks_end)) == Some(true)
    }

    /// Waits for [`limits::FLUSH`] at most, and then reports what is left.
    async fn flush(&self, at_each_check: fn()) {
        let deadline = self.now() + limits::FLUSH;
        while self.now() < deadline {
            tokio::time::sleep(CHECK_INTERVAL).await;
            at_each_check();
            if !self.advance_flush() {
                return;
            }
        }
        self.discard_backlog();
        if let Some(loss) = self.feed(|engine, now| engine.end_flush(now)).flatten() {
            logged!(Warn, "{}: {loss}", self.name);
            self.leaving.loss.note(Some(&loss));
        }
    }
}
