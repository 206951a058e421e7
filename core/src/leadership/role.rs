//! The subject of a tenure: the lead of the cluster, or a job.

use std::sync::Arc;

use crate::api::validity::Lease;
use crate::pending::Pending;
use crate::shared::Shared;
use crate::shared::holders::Sign;

#[derive(Clone, Debug)]
pub(crate) enum Role {
    Leader,
    Job(Arc<str>),
}

impl Role {
    pub(crate) fn lease(&self, shared: &Shared) -> Option<Lease> {
        match self {
            Self::Leader => shared.lease(),
            Self::Job(name) => shared.job_lease(name),
        }
    }

    pub(crate) fn elected(&self, shared: &Arc<Shared>, after: u64) -> Pending<Lease> {
        match self {
            Self::Leader => shared.elected(after),
            Self::Job(name) => shared.job_elected(name, after),
        }
    }

    pub(crate) fn deposed(&self, shared: &Arc<Shared>, term: u64) -> Pending<()> {
        self.note(shared, term, Sign::Watches);
        let pending = match self {
            Self::Leader => shared.deposed(term),
            Self::Job(name) => shared.job_deposed(name, term),
        };
        let shared = Arc::downgrade(shared);
        pending.check_before_timeout(move || {
            if let Some(shared) = shared.upgrade() {
                shared.check_tenures();
            }
        })
    }

    /// Notes what a call of the application shows about its work in a tenure.
    pub(super) fn note(&self, shared: &Shared, term: u64, sign: Sign) {
        match self {
            _ if shared.check().is_err() => {}
            Self::Leader => shared.leases.note(Some(term), sign),
            Self::Job(name) => shared.jobs.note(name, term, sign),
        }
    }

    /// Notes that the work in a tenure has returned, without ending the tenure.
    pub(super) fn note_return(&self, shared: &Shared, term: u64, sign: Sign) {
        self.note(shared, term, sign);
        if shared.check().is_ok() {
            shared.wake.notify_one(); // the driver gives back a lost job
        }
    }

    pub(crate) fn step_down(&self, shared: &Shared, term: u64) -> Pending<()> {
        match self {
            Self::Leader => shared.step_down(term),
            Self::Job(name) => shared.job_step_down(name, term),
        }
    }
}
