//! Keeps a reader from getting a request whose caller has given up.
//!
//! The engine's timer drops such requests, but a reader can run before it, above all after a pause of the process.
//! So a reader that finds a request compares the clock with the next expiry, which needs no lock.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use seafoam_proto::{Engine, Time};

use super::Shared;
use crate::events::queue::Expiry;

impl Shared {
    /// Includes the deadline of a request in the next expiry. Call this before it is queued.
    pub(super) fn include_expiry(&self, deadline: Time) {
        self.next_expiry.fetch_min(deadline.0, Ordering::AcqRel);
    }

    /// Call this after the abandoned requests have left their queues.
    pub(super) fn update_expiry(&self, engine: &Engine) {
        self.next_expiry.store(engine.next_request_expiry().0, Ordering::Release);
    }

    /// Returns the check for a queue of requests.
    pub(crate) fn expiry(self: &Arc<Self>) -> Expiry {
        let (clock, next) = (self.clock, Arc::clone(&self.next_expiry));
        let shared = Arc::downgrade(self);
        Expiry {
            is_due: Box::new(move || clock.now().0 >= next.load(Ordering::Acquire)),
            drop_requests: Box::new(move || {
                if let Some(shared) = shared.upgrade() {
                    // This fails only if the engine has stopped.
                    let _ = shared.with_kept_engine(Engine::expire_requests);
                }
            }),
        }
    }
}
