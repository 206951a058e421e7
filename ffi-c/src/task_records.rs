//! What the cluster has recorded about its scheduled tasks.

use std::ffi::{CStr, CString};

use seafoam_core::{Cluster, Result, RunRecord, TaskRecord};

use crate::abi::{Out, c_string};

/// A list of task records, whose indexes start at 0. Times are milliseconds since the epoch. It never
/// changes and can be read from any thread.
pub struct seafoam_tasks(Vec<ListedTask>);

struct ListedTask {
    name: CString,
    last_run: Option<ListedRun>,
    record: TaskRecord,
}

struct ListedRun {
    outcome: CString,
    member: CString,
    host: CString,
    record: RunRecord,
}

impl seafoam_tasks {
    pub(crate) fn new(records: Vec<TaskRecord>) -> Self {
        let run = |record: RunRecord| ListedRun {
            outcome: c_string(record.outcome.word()),
            member: c_string(&record.member),
            host: c_string(&record.host),
            record,
        };
        let task = |record: TaskRecord| ListedTask {
            name: c_string(&record.name),
            last_run: record.last_run.clone().map(run),
            record,
        };
        Self(records.into_iter().map(task).collect())
    }

    fn last_run(&self, index: usize) -> Option<&ListedRun> {
        self.0.get(index)?.last_run.as_ref()
    }
}

/// Gets what the cluster has recorded about its tasks, sorted by name.
///
/// Ownership: free `*tasks` with `seafoam_tasks_free`.
/// Threads: any.
///
/// Errors: `SEAFOAM_TIMEOUT` if the arbiter or too many voters do not respond; `SEAFOAM_BUSY` if
/// too many such calls are waiting; `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
pub(crate) fn seafoam_cluster_tasks(
    cluster: &Cluster,
    tasks: Out<*mut seafoam_tasks>,
) -> Result<()> {
    let call = cluster.tasks();
    tasks.give(seafoam_tasks::new(call.wait()?));
    Ok(())
}

/// Returns the number of tasks, or 0 for NULL.
///
/// Threads: any.
pub(crate) fn seafoam_tasks_length(tasks: &seafoam_tasks) -> usize {
    tasks.0.len()
}

/// Returns the name of a task, or NULL after the last one.
///
/// Ownership: borrowed, valid as long as `tasks`.
/// Threads: any.
pub(crate) fn seafoam_tasks_name(tasks: &seafoam_tasks, index: usize) -> Option<&CStr> {
    Some(&tasks.0.get(index)?.name)
}

/// Returns the scheduled time of the last occurrence that was done, or 0.
///
/// Threads: any.
pub(crate) fn seafoam_tasks_last_success_millis(
    tasks: &seafoam_tasks,
    index: usize,
) -> Option<u64> {
    tasks.0.get(index)?.record.last_success_millis
}

/// Returns the scheduled time of the last occurrence that had a failed or lost attempt, or 0.
///
/// Threads: any.
pub(crate) fn seafoam_tasks_last_failure_millis(
    tasks: &seafoam_tasks,
    index: usize,
) -> Option<u64> {
    tasks.0.get(index)?.record.last_failure_millis
}

/// Returns the scheduled time of the last occurrence that could not start in time, or 0.
///
/// Threads: any.
pub(crate) fn seafoam_tasks_last_missed_millis(tasks: &seafoam_tasks, index: usize) -> Option<u64> {
    tasks.0.get(index)?.record.last_missed_millis
}

/// Returns the number of occurrences that could not start in time.
///
/// Threads: any.
pub(crate) fn seafoam_tasks_missed(tasks: &seafoam_tasks, index: usize) -> Option<u32> {
    Some(tasks.0.get(index)?.record.missed)
}

/// Returns 1 if the last run was a first attempt, more for a retry, and 0 if no run has started.
///
/// Threads: any.
pub(crate) fn seafoam_tasks_run_attempt(tasks: &seafoam_tasks, index: usize) -> Option<u32> {
    Some(tasks.last_run(index)?.record.attempt)
}

/// Returns the state of the last run: "running", "done", "failed", "lost" or "overlapped", or NULL.
///
/// Ownership: borrowed, valid as long as `tasks`.
/// Threads: any.
pub(crate) fn seafoam_tasks_run_outcome(tasks: &seafoam_tasks, index: usize) -> Option<&CStr> {
    Some(&tasks.last_run(index)?.outcome)
}

/// Returns the name of the member that had the last run, or NULL.
///
/// Ownership: borrowed, valid as long as `tasks`.
/// Threads: any.
pub(crate) fn seafoam_tasks_run_member(tasks: &seafoam_tasks, index: usize) -> Option<&CStr> {
    Some(&tasks.last_run(index)?.member)
}

/// Returns the host name of the last run, which is empty if it is unknown, or NULL.
///
/// Ownership: borrowed, valid as long as `tasks`.
/// Threads: any.
pub(crate) fn seafoam_tasks_run_host(tasks: &seafoam_tasks, index: usize) -> Option<&CStr> {
    Some(&tasks.last_run(index)?.host)
}

/// Returns the scheduled time of the last run, or 0.
///
/// Threads: any.
pub(crate) fn seafoam_tasks_run_scheduled_millis(
    tasks: &seafoam_tasks,
    index: usize,
) -> Option<u64> {
    Some(tasks.last_run(index)?.record.scheduled_millis)
}

/// Returns the start time of the last run, or 0.
///
/// Threads: any.
pub(crate) fn seafoam_tasks_run_started_millis(tasks: &seafoam_tasks, index: usize) -> Option<u64> {
    Some(tasks.last_run(index)?.record.started_millis)
}

/// Returns the duration of the last run, or -1 unless it is done or has failed.
///
/// Threads: any.
pub(crate) fn seafoam_tasks_run_duration_millis(
    tasks: &seafoam_tasks,
    index: usize,
) -> Option<i64> {
    tasks.last_run(index)?.record.duration_millis?.try_into().ok()
}

/// Frees a list of task records. Does nothing for NULL.
///
/// Threads: any.
pub(crate) fn seafoam_tasks_free(tasks: Box<seafoam_tasks>) {
    drop(tasks);
}
