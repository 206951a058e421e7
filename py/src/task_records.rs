//! The records of scheduled tasks, as dictionaries from which `_task_records.py` makes its classes.

use pyo3::prelude::*;
use seafoam::{RunRecord, TaskRecord};

use crate::cluster::ClusterBase;
use crate::pending::Pending;

#[derive(IntoPyObject)]
struct TaskFields {
    name: String,
    last_run: Option<RunFields>,
    last_success_millis: Option<u64>,
    last_failure_millis: Option<u64>,
    last_missed_millis: Option<u64>,
    missed: u32,
}

#[derive(IntoPyObject)]
struct RunFields {
    outcome: String,
    scheduled_millis: u64,
    started_millis: u64,
    duration_millis: Option<u64>,
    attempt: u32,
    member: String,
    host: String,
}

fn task_fields(task: &TaskRecord) -> TaskFields {
    TaskFields {
        name: task.name.to_string(),
        last_run: task.last_run.as_ref().map(run_fields),
        last_success_millis: task.last_success_millis,
        last_failure_millis: task.last_failure_millis,
        last_missed_millis: task.last_missed_millis,
        missed: task.missed,
    }
}

fn run_fields(run: &RunRecord) -> RunFields {
    RunFields {
        outcome: run.outcome.word().to_owned(),
        scheduled_millis: run.scheduled_millis,
        started_millis: run.started_millis,
        duration_millis: run.duration_millis,
        attempt: run.attempt,
        member: run.member.to_string(),
        host: run.host.to_string(),
    }
}

#[pyfunction]
pub(crate) fn list_tasks(cluster: &ClusterBase) -> PyResult<Pending> {
    let pending = cluster.cluster()?.tasks();
    Ok(Pending::new(pending, |tasks| tasks.iter().map(task_fields).collect::<Vec<_>>()))
}
