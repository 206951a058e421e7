//! Jobs: named leaders.

use pyo3::prelude::*;
use seafoam::{Cluster, Job};

use crate::error::raise;
use crate::node::Lease;
use crate::pending::Pending;

/// A job. Its methods have the names of the cluster's, so that a tenure can use either.
#[pyclass(frozen, module = "seafoam._native")]
pub(crate) struct NativeJob {
    cluster: Cluster,
    job: Job,
}

impl NativeJob {
    pub(crate) fn new(cluster: &Cluster, name: &str) -> seafoam::Result<Self> {
        Ok(Self { job: cluster.job(name)?, cluster: cluster.clone() })
    }
}

#[pymethods]
impl NativeJob {
    fn _elected(&self, after_term: u64) -> Pending {
        Pending::new(self.job.elected_or_late(after_term), Lease)
    }

    fn _deposed(&self, term: u64) -> Pending {
        Pending::nothing(self.job.deposed(term))
    }

    fn _end_tenure(&self, term: u64, was_working: bool) -> Pending {
        Pending::nothing(self.cluster.end_tenure(Some(self.job.name()), term, was_working))
    }

    fn _work_returned(&self, term: u64) {
        self.cluster.work_returned(Some(self.job.name()), term);
    }

    fn is_closed(&self) -> bool {
        self.cluster.is_closed()
    }

    fn lease(&self) -> PyResult<Option<Lease>> {
        Ok(self.job.lease().map_err(raise)?.map(Lease))
    }
}
