//! Children that this process has not started. The first process of a container adopts every process whose
//! parent ends, and each one remains a zombie until it is reaped.

use crate::outcome::{Failure, Outcome, REFUSED};
use crate::signals::Signals;

pub struct Orphans(Signals);

impl Orphans {
    pub fn watch() -> Outcome<Self> {
        Signals::of_children()
            .map(Self)
            .map_err(|error| Failure::new(REFUSED, format!("cannot receive signals: {error}")))
    }

    /// Completes when a child may have ended.
    pub async fn changed(&mut self) {
        self.0.next().await;
    }

    /// Reaps the children that have ended, and stops at the first one in `own`, whose status is still
    /// needed. Call it again when that one has been reaped.
    pub fn reap(own: &[u32]) {
        while let Some(pid) = crate::system::ended_child()
            && !own.contains(&pid.as_raw_nonzero().get().unsigned_abs())
            && rustix::process::waitpid(Some(pid), rustix::process::WaitOptions::NOHANG).is_ok()
        {
        }
    }
}
