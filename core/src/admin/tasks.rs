//! Scheduled tasks and claims, as the endpoint shows them.

use std::time::Duration;

use super::value::{Value, list, object};
use crate::api::error::Result;
use crate::api::task::{RunRecord, TaskRecord};
use crate::cluster::Cluster;

/// Maximum time for which a scrape of the metrics waits for the arbiter.
const SCRAPE_TIME: Duration = Duration::from_secs(3);

pub(super) fn all(tasks: &[TaskRecord]) -> Value {
    list(tasks.iter().map(|task| {
        object!({
            "name": &task.name,
            "last_run": task.last_run.as_ref().map(run),
            "last_success_millis": task.last_success_millis,
            "last_failure_millis": task.last_failure_millis,
            "last_missed_millis": task.last_missed_millis,
            "missed": task.missed,
        })
    }))
}

fn run(run: &RunRecord) -> Value {
    object!({
        "outcome": run.outcome.word(),
        "scheduled_millis": run.scheduled_millis,
        "started_millis": run.started_millis,
        "duration_millis": run.duration_millis,
        "attempt": run.attempt,
        "member": &run.member,
        "host": &run.host,
    })
}

pub(super) fn claim(remaining: Option<Duration>) -> Value {
    let millis = remaining.map(|time| time.as_millis() as u64);
    object!({"is_claimed": millis.is_some(), "remaining_millis": millis})
}

/// Returns the tasks for the metrics of this node: those that it stores. With an arbiter, only the leader has
/// any, so that the load on the store does not grow with the number of nodes.
pub(super) async fn for_metrics(cluster: &Cluster) -> Result<Vec<TaskRecord>> {
    if cluster.all_settings()?.arbiter.is_none() || !cluster.is_leader() {
        return cluster.kept_tasks();
    }
    // The gauge `arbiter_failing` reports a failure.
    let tasks = tokio::time::timeout(SCRAPE_TIME, cluster.tasks()).await;
    Ok(tasks.ok().and_then(Result::ok).unwrap_or_default())
}
