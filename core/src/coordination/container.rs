//! A node on loopback inside a container. It cannot know whether other containers run replicas, which would
//! all get the same lead, claim or lock.

use std::sync::atomic::Ordering;

use crate::log::logged;
use crate::shared::Shared;
use crate::{Error, Result};

/// The consequence for the application, and its fix.
pub(crate) const CONTAINER_ADVICE: &str = "Replicas in other containers would get the same leads, \
    claims, tasks and locks. Set arbiter (SEAFOAM_ARBITER) to their store, or to none if this is the \
    only container.";

impl Shared {
    /// Call this before each exclusive operation. In a container without an arbiter, it warns once,
    /// or fails with `not_valid` under the defaults of version 0.3.
    pub(crate) fn check_container(&self) -> Result<()> {
        if !self.machine.may_miss_replicas.load(Ordering::Relaxed) {
            return Ok(());
        }
        self.check()?;
        let text = || format!("no arbiter is set inside a container. {CONTAINER_ADVICE}");
        let was_reported = self.machine.is_container_reported.swap(true, Ordering::Relaxed);
        if self.settings.read().policy().reject_unsafe_setups {
            return Err(Error::not_valid(text()));
        }
        if !was_reported {
            logged!(Warn, "{}: {}", self.local_name(), text());
        }
        Ok(())
    }
}
