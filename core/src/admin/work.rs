//! The report on the work of the cluster as JSON.

use super::value::{Value, list, object};
use crate::api::work::{GroupWork, Holder, Idle, JobWork, KeyWork, WorkReport, Worker};

pub(super) fn report(report: &WorkReport) -> Value {
    object!({
        "leader": report.leader.as_ref(),
        "idle_count": report.idle_count(),
        "groups": list(report.groups.iter().map(group)),
        "jobs": list(report.jobs.iter().map(job)),
        "unanswered": list(&report.unanswered),
    })
}

fn group(group: &GroupWork) -> Value {
    object!({
        "name": &group.name,
        "is_exclusive": group.is_exclusive,
        "key_count": group.key_count,
        "idle_count": group.idle_count,
        "duplicate_count": group.duplicate_count,
        "workers": list(group.workers.iter().map(worker)),
        "keys": list(group.keys.iter().map(key)),
    })
}

fn worker(worker: &Worker) -> Value {
    object!({
        "name": &worker.name,
        "is_exclusive": worker.is_exclusive,
        "state": worker.state.word(),
        "listed_count": worker.listed_count,
        "held_count": worker.held_count,
    })
}

fn key(key: &KeyWork) -> Value {
    object!({
        "key": &key.key,
        "holders": list(key.holders.iter().map(holder)),
        "idle": key.idle.as_ref().map(idle),
    })
}

fn job(job: &JobWork) -> Value {
    object!({
        "name": &job.name,
        "candidates": list(&job.candidates),
        "holders": list(job.holders.iter().map(holder)),
        "idle": job.idle.as_ref().map(idle),
    })
}

fn holder(holder: &Holder) -> Value {
    object!({"name": &holder.name, "token": holder.token, "since_millis": holder.since_millis})
}

fn idle(idle: &Idle) -> Value {
    object!({"reason": idle.reason.word(), "message": &idle.message})
}
