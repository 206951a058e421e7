//! The calls that only leadership without voters needs.

use std::io;

use seafoam_os::InheritableSocket;

use crate::cluster::Cluster;
use crate::shared::Shared;

impl Shared {
    /// Fails the calls that wait for leadership or a job, if this node can no longer lead.
    pub(crate) fn fail_candidates(&self) {
        if let Err(error) = self.can_lead() {
            self.feed(|_, _| self.holds.lock().fail_candidates(&error));
        }
    }
}

impl Cluster {
    /// Returns whether a lock of the kernel decides who leads, because the node has no voters
    /// and listens on loopback only.
    #[doc(hidden)]
    #[must_use]
    pub fn has_machine_lock(&self) -> bool {
        self.shared.check_home().is_ok() && self.shared.engine.lock().has_machine_lock()
    }

    /// Returns sockets that programs inherit if they are started while the values exist. If this
    /// process is killed, its jobs and exclusive work move only after those programs have ended. With
    /// `with_lead`, no other node leads until then either, even if this one resigns.
    ///
    /// Returns no sockets unless [`has_machine_lock`](Self::has_machine_lock) is true.
    ///
    /// # Errors
    /// The process has no free file descriptors, or is a forked child.
    #[doc(hidden)]
    pub fn share_machine_lock(&self, with_lead: bool) -> io::Result<Vec<InheritableSocket>> {
        self.shared.check_home().map_err(io::Error::other)?;
        self.shared.machine.inheritable(with_lead)
    }
}
