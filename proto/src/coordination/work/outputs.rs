//! The reports about work that wait for the holds.

use std::sync::Arc;

use crate::api::validity::TermQuality;
use crate::coordination::holds::HoldKey;
use crate::coordination::lead::{GrantedLease, LeaseChanges};
use crate::time::Time;

#[derive(Default)]
pub(crate) struct WorkOutputs {
    pub(crate) leases: Vec<(HoldKey, Option<GrantedLease>)>,
}

impl WorkOutputs {
    pub(crate) fn report_lead(&mut self, changes: LeaseChanges) {
        self.leases.extend(changes.0.into_iter().map(|lease| (HoldKey::Lead, lease)));
    }

    /// Reports the term of a job and its end, or the loss of the job.
    pub(super) fn report_job(&mut self, job: Arc<str>, lease: Option<(u64, Time)>) {
        let quality = TermQuality::ClockFloor; // a permit does not show whether the voters have disks
        let lease = lease.map(|(token, until)| GrantedLease { token, until, quality });
        self.leases.push((HoldKey::Job(job), lease));
    }
}
