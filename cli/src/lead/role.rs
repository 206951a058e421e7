//! What the hosts compete for: the lead of the cluster, or a job.

use std::time::Duration;

use seafoam::{Cluster, Job, Lease, Pending, Result};

use super::run::Permit;

pub enum Role {
    Leader(Cluster),
    Job(Job),
}

impl Role {
    pub fn of(cluster: &Cluster, job: Option<&str>) -> Result<Self> {
        match job {
            Some(name) => cluster.job(name).map(Self::Job),
            None => Ok(Self::Leader(cluster.clone())),
        }
    }

    pub fn lease(&self) -> Option<Lease> {
        let lease = match self {
            Self::Leader(cluster) => cluster.lease(),
            Self::Job(job) => job.lease(),
        };
        lease.ok().flatten()
    }

    pub fn elected(&self, after: u64) -> Pending<Lease> {
        match self {
            Self::Leader(cluster) => cluster.elected(after),
            Self::Job(job) => job.elected(after),
        }
    }

    pub fn deposed(&self, term: u64) -> Pending<()> {
        match self {
            Self::Leader(cluster) => cluster.deposed(term),
            Self::Job(job) => job.deposed(term),
        }
    }

    pub fn step_down(&self, term: u64) -> Pending<()> {
        match self {
            Self::Leader(cluster) => cluster.step_down(term),
            Self::Job(job) => job.step_down(term),
        }
    }
}

/// A role in one term.
pub struct Tenure<'lead>(pub &'lead Role, pub u64);

impl Permit for Tenure<'_> {
    fn remaining(&self) -> Option<Duration> {
        let lease = self.0.lease().filter(|lease| lease.term == self.1)?;
        Some(Duration::from_millis(lease.remaining_millis))
    }

    async fn lost(&self) {
        let _either_way = self.0.deposed(self.1).await;
    }

    fn variables(&self) -> Vec<(&'static str, u64)> {
        vec![("SEAFOAM_TERM", self.1)]
    }
}
