//! The reports about work that wait for the driver, and for the holds.

use std::collections::VecDeque;
use std::sync::Arc;

use crate::api::validity::TermQuality;
use crate::coordination::holds::HoldKey;
use crate::coordination::lead::{GrantedLease, LeaseChanges};
use crate::output::WorkNotice;
use crate::time::Time;

#[derive(Default)]
pub(crate) struct WorkOutputs {
    pub(crate) notices: VecDeque<WorkNotice>,
    /// Whether the driver reads `notices`. Drivers of released versions do not.
    pub(super) are_read: bool,
    /// Inputs for the holds. `None` unless the driver reports the application's work.
    pub(crate) leases: Option<Vec<(HoldKey, Option<GrantedLease>)>>,
}

impl WorkOutputs {
    pub(crate) fn poll_notice(&mut self) -> Option<WorkNotice> {
        self.are_read = true;
        self.notices.pop_front()
    }

    pub(crate) fn report_lead(&mut self, changes: LeaseChanges) {
        if let Some(leases) = &mut self.leases {
            leases.extend(changes.0.into_iter().map(|lease| (HoldKey::Lead, lease)));
        }
    }

    /// Reports the term of a job and its end, or the loss of the job.
    pub(super) fn report_job(&mut self, job: Arc<str>, lease: Option<(u64, Time)>) {
        if let Some(leases) = &mut self.leases {
            let quality = TermQuality::ClockFloor; // a permit does not show whether the voters have disks
            let lease = lease.map(|(token, until)| GrantedLease { token, until, quality });
            leases.push((HoldKey::Job(Arc::clone(&job)), lease));
        }
        self.notices.push_back(WorkNotice::JobLease { job, lease });
    }
}
