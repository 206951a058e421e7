//! Tasks and locks of simulated nodes. Each method converts its arguments, calls
//! [`seafoam_sim::Cluster`] and converts the result. The rest is in `_sim_holds.py`.

use pyo3::prelude::*;
use seafoam_sim::cluster::{Hold, HoldState};

use crate::runner::{HoldTimes, TaskArguments, task_options};
use crate::sim::{SimCluster, span};

/// A call for a lock, or for an occurrence of a task.
#[pyclass(frozen, module = "seafoam._native")]
pub(crate) struct SimHold {
    cluster: Py<SimCluster>,
    hold: Hold,
}

impl SimHold {
    fn state(&self) -> PyResult<HoldState> {
        self.cluster.get().call(|cluster| cluster.hold_state(self.hold))
    }
}

#[pymethods]
impl SimHold {
    #[staticmethod]
    fn task(
        cluster: Py<SimCluster>,
        node: &str,
        name: &str,
        scheduled: Option<f64>,
        options: TaskArguments,
    ) -> PyResult<Self> {
        let scheduled = scheduled.map(|seconds| span("scheduled", seconds)).transpose()?;
        let options = task_options(options)?;
        let hold = cluster.get().call(|sim| sim.run_task(node, name, scheduled, options))?;
        Ok(Self { cluster, hold })
    }

    #[staticmethod]
    fn lock(
        cluster: Py<SimCluster>,
        node: &str,
        name: &str,
        times: HoldTimes,
        timeout: f64,
    ) -> PyResult<Self> {
        let options = times.options()?.timeout(span("timeout", timeout)?);
        let hold = cluster.get().call(|sim| sim.try_lock(node, name, options))?;
        Ok(Self { cluster, hold })
    }

    #[staticmethod]
    fn waiting_lock(
        cluster: Py<SimCluster>,
        node: &str,
        name: &str,
        times: HoldTimes,
        timeout: Option<f64>,
    ) -> PyResult<Self> {
        let wait = timeout.map(|seconds| span("timeout", seconds)).transpose()?;
        let options = times.options()?;
        let hold = cluster.get().call(|sim| sim.lock(node, name, wait, options))?;
        Ok(Self { cluster, hold })
    }

    fn token(&self) -> Option<u64> {
        let Ok(HoldState::Held { token, .. }) = self.state() else { return None };
        Some(token)
    }

    fn attempt(&self) -> Option<u32> {
        let Ok(HoldState::Held { attempt, .. }) = self.state() else { return None };
        Some(attempt)
    }

    fn is_lost(&self) -> bool {
        matches!(self.state(), Ok(HoldState::Lost))
    }

    fn is_done(&self) -> PyResult<bool> {
        Ok(matches!(self.state()?, HoldState::Done { .. }))
    }

    fn holder(&self) -> PyResult<Option<String>> {
        let HoldState::Done { holder, .. } = self.state()? else { return Ok(None) };
        Ok(holder.map(|name| name.to_string()))
    }

    fn finish(&self, failure: Option<&str>) -> PyResult<()> {
        self.cluster.get().call(|cluster| cluster.finish(self.hold, failure))
    }

    fn extend(&self, at_least: f64, at_most: f64) -> PyResult<()> {
        let at_least = span("at_least", at_least)?;
        let at_most = span("at_most", at_most)?;
        self.cluster.get().call(|cluster| cluster.extend(self.hold, at_least, at_most))
    }
}
