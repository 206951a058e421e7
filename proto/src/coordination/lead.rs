//! What the three deciders of the lead share: voters, the lock of one machine, and an arbiter.

use crate::api::validity::TermQuality;
use crate::context::Context;
use crate::output::Notice;
use crate::time::Time;

/// A token, and until when the decider guarantees it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct GrantedLease {
    pub(crate) token: u64,
    pub(crate) until: Time,
    pub(crate) quality: TermQuality,
}

/// The grants, renewals and losses of the lead that a decider has yet to pass to the holds.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct LeaseChanges(pub(super) Vec<Option<GrantedLease>>);

impl LeaseChanges {
    /// Reports the lease to the application, and records it for the holds.
    pub(super) fn report(&mut self, ctx: &mut Context, lease: Option<GrantedLease>) {
        ctx.notices.push_back(Notice::Lease(lease.map(|it| (it.token, it.until, it.quality))));
        self.0.push(lease);
    }
}
