//! Jobs: named leaders.

use std::sync::Arc;

use napi_derive::napi;
use seafoam::{Cluster, Job};

use crate::error::{Result, guard};
use crate::pending::NativePending;
use crate::snapshot::NativeLease;
use crate::wake::Bell;

/// A job. Its methods have the names of the cluster's, so that `lib/leadership.js` can use either.
#[napi(js_name = "Job")]
pub struct NativeJob {
    cluster: Cluster,
    job: Job,
    bell: Arc<Bell>,
}

impl NativeJob {
    pub fn new(cluster: &Cluster, name: &str, bell: &Arc<Bell>) -> seafoam::Result<Self> {
        Ok(Self { job: cluster.job(name)?, cluster: cluster.clone(), bell: Arc::clone(bell) })
    }
}

#[napi]
impl NativeJob {
    #[napi]
    pub fn is_closed(&self) -> bool {
        self.cluster.is_closed()
    }

    #[napi]
    pub fn is_leader(&self) -> bool {
        self.job.is_leader()
    }

    #[napi]
    pub fn lease(&self) -> Result<Option<NativeLease>> {
        guard(|| Ok(self.job.lease()?.map(NativeLease::from)))
    }

    #[napi]
    pub fn elected(&self, after_term: f64) -> Result<NativePending> {
        guard(|| Ok(NativePending::lease(self.job.elected_or_late(after_term as u64), &self.bell)))
    }

    #[napi]
    pub fn deposed(&self, term: f64) -> Result<NativePending> {
        guard(|| Ok(NativePending::done(self.job.deposed(term as u64), &self.bell)))
    }

    #[napi]
    pub fn work_returned(&self, term: f64) {
        self.cluster.work_returned(Some(self.job.name()), term as u64);
    }

    #[napi]
    pub fn end_tenure(&self, term: f64, was_working: bool) -> Result<NativePending> {
        let end = || self.cluster.end_tenure(Some(self.job.name()), term as u64, was_working);
        guard(|| Ok(NativePending::done(end(), &self.bell)))
    }
}
