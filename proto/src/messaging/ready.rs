//! The moment from which each message arrives or is reported as `lagged`.

use crate::support::paged::PagedSet;
use crate::time::Time;

/// The first return of `ready`, of the cluster or of one group.
pub(crate) struct Ready {
    pub(crate) at: Time,
    /// The short ids of the members that had confirmed by then that they know this node.
    pub(crate) informed: PagedSet<u32>,
}

impl Ready {
    /// Returns whether the application was owed a message that `sender` sent before it knew this node.
    ///
    /// `sent` is too late by the time that its report was in transit, so a confirmation overrides it.
    pub(super) fn covers(&self, sender: u32, sent: Time) -> bool {
        self.at <= sent && !self.informed.contains(&sender)
    }
}
