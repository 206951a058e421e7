//! Scheduled tasks and locks, as the endpoint shows them.

use std::sync::Arc;
use std::time::Duration;

use seafoam_proto::Engine;
use serde_json::json;
use tokio::sync::Mutex;
use tokio::time::{Instant, timeout_at};

use super::{describe, model};
use crate::api::work::{Holder, Idle, IdleReason, JobWork, WorkReport};
use crate::cluster::{Cluster, now_millis};
use crate::shared::calls::Call;
use crate::{LockRecord, Pending, Result, TaskRecord, limits};

/// Maximum time for which a scrape of the metrics waits for the arbiter.
const SCRAPE_TIME: Duration = Duration::from_secs(3);

/// An operator's request about tasks, locks or claims.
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
    /// `GET /claims`
    Claim(&'a str),
    /// `DELETE /claims`
    ReleaseClaim(&'a str),
}

impl RecordRequest<'_> {
    /// Returns what the endpoint of this node would respond.
    ///
    /// # Errors
    /// Those of the endpoint.
    pub async fn json(self, cluster: &Cluster) -> Result<String> {
        let shared = &cluster.shared;
        let response = match self {
            Self::Tasks => {
                cluster.tasks().await?.iter().map(|task| json!(describe::task(task))).collect()
            }
            Self::RemoveTask(name) => {
                let removed = shared.call(Call::RemoveTask, |engine, now, ticket| {
                    engine.remove_task(now, name, ticket)
                });
                let removed = removed.await?;
                json!(model::Removal { removed })
            }
            Self::Locks => {
                list_locks(cluster).await?.iter().map(|lock| json!(describe::lock(lock))).collect()
            }
            Self::ReleaseLock(name) => {
                let released = shared.call(Call::ReleaseLock, |engine, now, ticket| {
                    engine.release_lock(now, name, ticket)
                });
                let lock = released.await?.as_ref().map(describe::lock);
                json!(model::Release { lock })
            }
            Self::Claim(name) | Self::ReleaseClaim(name) => {
                let remaining = shared.call(Call::Lookup, |engine, now, ticket| {
                    engine.inspect_claim(now, name, matches!(self, Self::ReleaseClaim(_)), ticket)
                });
                let remaining = remaining.await?;
                json!(model::ClaimState {
                    is_claimed: remaining.is_some(),
                    is_forever: remaining.is_some_and(limits::is_forever),
                    remaining_millis: remaining.map(|time| time.as_millis() as u64),
                })
            }
        };
        Ok(response.to_string())
    }
}

/// Returns the locks that are held, sorted by name.
fn list_locks(cluster: &Cluster) -> Pending<Vec<LockRecord>> {
    cluster.shared.call(Call::Locks, Engine::list_locks)
}

/// Completes the report of a node without peers, whose survey reaches no other process: the holder of a job is that
/// of its lock in the arbiter. The report is about the job `only` if that is given.
pub(super) async fn add_job_locks(
    cluster: &Cluster,
    report: &mut WorkReport,
    only: Option<&str>,
    timeout: Duration,
) -> Result<()> {
    if cluster.settings()?.peers_enabled {
        return Ok(());
    }
    let locks = timeout_at(Instant::now() + timeout.min(limits::WAIT), list_locks(cluster)).await;
    let locks = locks.ok().and_then(Result::ok);
    let (reason, message) = match locks {
        Some(_) => (IdleReason::Moving, "no process holds its lock"),
        None => (IdleReason::Unknown, "this node has no peers, and cannot read the arbiter"),
    };
    for idle in report.jobs.iter_mut().filter_map(|job| job.idle.as_mut()) {
        *idle = Idle { reason, message: message.into() };
    }
    for lock in locks.into_iter().flatten().filter(LockRecord::is_of_job) {
        let name = lock.name.strip_prefix("job:");
        let Some(name) = name.filter(|name| only.is_none_or(|only| only == *name)) else {
            continue;
        };
        let since_millis = lock.acquired_millis.map_or(0, |at| now_millis().saturating_sub(at));
        // Only the holder has the job's token, which differs from that of the lock.
        let holders = vec![Holder { name: lock.holder, token: None, since_millis }];
        let mut candidates = Vec::new();
        if let Some(place) = report.jobs.iter().position(|job| *job.name == *name) {
            if report.jobs.get(place).is_some_and(|job| job.idle.is_none()) {
                continue; // this node runs it
            }
            candidates = report.jobs.remove(place).candidates;
        }
        candidates.extend(holders.iter().map(|holder| Arc::clone(&holder.name)));
        candidates.sort_unstable();
        candidates.dedup();
        report.jobs.push(JobWork { name: name.into(), candidates, holders, idle: None });
    }
    Ok(())
}

/// The tasks and locks in the metrics of one node.
pub(super) struct Records {
    pub(super) tasks: Vec<TaskRecord>,
    /// `None` if the list has failed.
    pub(super) locks: Option<Vec<LockRecord>>,
}

/// The last list that a scrape has read from the arbiter, and when it was complete. Concurrent scrapes share one,
/// because the engine accepts only a few requests for lists at a time.
#[derive(Default)]
pub(super) struct Scrapes(Mutex<Option<(Instant, Arc<Records>)>>);

impl Scrapes {
    /// Returns the records that this node stores. With an arbiter, only the leader has any, so that the load on
    /// the store does not grow with the number of nodes. On one machine, each node of a cluster that can have any has all.
    pub(super) async fn records(&self, cluster: &Cluster) -> Result<Arc<Records>> {
        let settings = cluster.settings()?;
        let reads_store = match cluster.shared.machine.store.get() {
            Some(_) => settings.is_given("cluster_name"),
            None => settings.arbiter.is_some() && cluster.is_leader(),
        };
        if !reads_store {
            return cluster.shared.with_engine(|engine, now| {
                let (tasks, locks) = (engine.kept_tasks(now), Some(engine.kept_locks(now)));
                Ok(Arc::new(Records { tasks, locks }))
            });
        }
        let began = Instant::now();
        // The lock is fair, so only scrapes with an earlier deadline come first.
        let mut last = self.0.lock().await;
        // Another scrape has completed while this one waited for the lock.
        if let Some((_, records)) = last.as_ref().filter(|(completed, _)| *completed > began) {
            return Ok(Arc::clone(records));
        }
        // Both requests start here, and run concurrently. The gauge `arbiter_failing` reports a failure.
        let tasks = timeout_at(began + SCRAPE_TIME, cluster.tasks());
        let locks = timeout_at(began + SCRAPE_TIME, list_locks(cluster));
        let records = Arc::new(Records {
            tasks: tasks.await.ok().and_then(Result::ok).unwrap_or_default(),
            locks: locks.await.ok().and_then(Result::ok),
        });
        *last = Some((Instant::now(), Arc::clone(&records)));
        Ok(records)
    }
}
