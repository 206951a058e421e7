//! The calls with which bindings report what they know about the application's work at shutdown.

use std::sync::atomic::Ordering;
use std::time::Duration;

use super::key_of;
use crate::cluster::Cluster;
use crate::shared::holders::Sign;
use crate::shared::pending::Pending;
use seafoam_proto::unstable::EngineExt;

impl Cluster {
    /// Lets tenures last until their lease expires, for a caller that stops its work in time by itself.
    #[doc(hidden)]
    pub fn use_whole_lease(&self) {
        if self.shared.check().is_ok() {
            self.shared.feed(|engine, _| engine.reserve_stop_time(false));
        }
    }

    /// Notes that the calling thread takes part in the work of a tenure, which another thread may have
    /// obtained.
    #[doc(hidden)]
    pub fn note_worker(&self, job: Option<&str>, term: u64) {
        self.shared.note_work(&key_of(job), term, Sign::Watches);
    }

    /// Declares that the work in a tenure has returned, although the node keeps the lead or the job.
    /// [`leave`](Self::leave) then does not wait for it.
    #[doc(hidden)]
    pub fn work_returned(&self, job: Option<&str>, term: u64) {
        self.shared.note_work(&key_of(job), term, Sign::Returned);
    }

    /// Returns whether `leave` has completed, but the node stays for a blocking function. The cluster then closes by
    /// itself after that function.
    #[doc(hidden)]
    #[must_use]
    pub fn defer_close(&self) -> bool {
        let shared = &self.shared;
        let deferred = shared.with_engine(|engine, _| {
            let stays = shared.waiters.has_left() && engine.is_leaving();
            shared.leaving.is_close_deferred.store(stays, Ordering::Release);
            Ok(stays)
        });
        deferred.unwrap_or(false)
    }

    /// Leaves as [`leave`](Self::leave) does, for a language whose tasks move between threads. The
    /// binding must declare which work makes the call.
    #[doc(hidden)]
    pub fn leave_from_task(&self, timeout: Duration) -> Pending<()> {
        self.shared.leave(timeout, false)
    }

    /// Leaves as [`leave`](Self::leave) does, when none of the application's code will run again.
    #[doc(hidden)]
    pub fn leave_at_exit(&self, timeout: Duration) -> Pending<()> {
        let pending = self.shared.leave(timeout, false);
        if self.shared.check().is_ok() {
            self.shared.end_all_work();
        }
        pending
    }

    /// Closes as [`close`](Self::close) does, when the process is about to exit. The last will remains in
    /// force, so leadership and work move as soon as the process has exited.
    #[doc(hidden)]
    pub fn close_at_exit(&self) -> Pending<()> {
        self.shared.leaving.is_exiting.store(true, Ordering::Release);
        self.close()
    }
}
