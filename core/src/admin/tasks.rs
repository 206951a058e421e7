//! Scheduled tasks, locks and claims, as the endpoint shows them.

use std::time::Duration;

use tokio::time::{Instant, timeout_at};

use super::value::{Value, list, object};
use crate::api::error::Result;
use crate::api::task::{LockRecord, RunRecord, TaskRecord};
use crate::cluster::Cluster;

/// Maximum time for which a scrape of the metrics waits for the arbiter.
const SCRAPE_TIME: Duration = Duration::from_secs(3);

/// An operator's request about tasks or locks.
#[derive(Clone, Copy, Debug)]
pub enum RecordRequest<'a> {
    /// `GET /tasks`
    Tasks,
    /// `DELETE /tasks`
    RemoveTask(&'a str),
    /// `GET /locks`
    Locks,
    /// `DELETE /locks`
    ReleaseLock(&'a str),
}

impl RecordRequest<'_> {
    pub(super) async fn perform(self, cluster: &Cluster) -> Result<Value> {
        Ok(match self {
            Self::Tasks => all(&cluster.tasks().await?),
            Self::RemoveTask(name) => {
                let removed = cluster.remove_task(name).await?;
                object!({"removed": removed})
            }
            Self::Locks => list(cluster.locks().await?.iter().map(lock)),
            Self::ReleaseLock(name) => {
                let released = cluster.release_lock(name).await?;
                object!({"lock": released.as_ref().map(lock)})
            }
        })
    }

    /// Returns what the endpoint of this node would respond.
    ///
    /// # Errors
    /// Those of the endpoint.
    pub async fn json(self, cluster: &Cluster) -> Result<String> {
        Ok(self.perform(cluster).await?.text())
    }
}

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

pub(super) fn lock(lock: &LockRecord) -> Value {
    object!({
        "name": &lock.name,
        "id": &lock.id,
        "holder": &lock.holder,
        "token": lock.token,
        "acquired_millis": lock.acquired_millis,
        "remaining_millis": lock.remaining_millis,
        "has_lease": lock.has_lease,
        "is_revoked": lock.is_revoked,
        "waiters": lock.waiters,
    })
}

/// The tasks and locks in the metrics of one node.
pub(super) struct Records {
    pub(super) tasks: Vec<TaskRecord>,
    /// `None` if the list has failed.
    pub(super) locks: Option<Vec<LockRecord>>,
}

/// Returns the records that this node stores. With an arbiter, only the leader has any, so that the load on
/// the store does not grow with the number of nodes.
pub(super) async fn for_metrics(cluster: &Cluster) -> Result<Records> {
    if cluster.all_settings()?.arbiter.is_none() || !cluster.is_leader() {
        return Ok(Records { tasks: cluster.kept_tasks()?, locks: Some(cluster.kept_locks()?) });
    }
    let deadline = Instant::now() + SCRAPE_TIME;
    // Both requests start here, and run concurrently. The gauge `arbiter_failing` reports a failure.
    let tasks = timeout_at(deadline, cluster.tasks());
    let locks = timeout_at(deadline, cluster.locks());
    Ok(Records {
        tasks: tasks.await.ok().and_then(Result::ok).unwrap_or_default(),
        locks: locks.await.ok().and_then(Result::ok),
    })
}
