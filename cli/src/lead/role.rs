//! What the hosts compete for: the lead of the cluster, or a job.

use seafoam::{Cluster, Job, Lease, Pending, Result};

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
