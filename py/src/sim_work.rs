//! The report on the work of a simulated cluster, as nested tuples. `_sim_work.py` names their fields.

use seafoam::api::work::{GroupWork, Holder, Idle, JobWork, KeyWork, WorkReport, Worker};

type HolderRow<'a> = (&'a str, Option<u64>, u64);
type IdleRow<'a> = (&'static str, &'a str);
type KeyRow<'a> = (&'a str, Vec<HolderRow<'a>>, Option<IdleRow<'a>>);
type WorkerRow<'a> = (&'a str, bool, &'static str, u64, u64);
type GroupRow<'a> = (&'a str, bool, (u64, u64, u64), Vec<WorkerRow<'a>>, Vec<KeyRow<'a>>);
type JobRow<'a> = (KeyRow<'a>, Vec<&'a str>);
type ReportRow<'a> = (Option<&'a str>, u64, Vec<GroupRow<'a>>, Vec<JobRow<'a>>, Vec<&'a str>);

pub(crate) fn rows(report: &WorkReport) -> ReportRow<'_> {
    let (groups, jobs) = (report.groups.iter().map(group), report.jobs.iter().map(job));
    let unanswered = report.unanswered.iter().map(|name| &**name).collect();
    (report.leader.as_deref(), report.idle_count(), groups.collect(), jobs.collect(), unanswered)
}

fn group(group: &GroupWork) -> GroupRow<'_> {
    let counts = (group.key_count, group.idle_count, group.duplicate_count);
    let keys =
        group.keys.iter().map(|KeyWork { key, holders, idle }| work(key, holders, idle.as_ref()));
    let workers = group.workers.iter().map(worker).collect();
    (&group.name, group.is_exclusive, counts, workers, keys.collect())
}

fn worker(worker: &Worker) -> WorkerRow<'_> {
    (&worker.name, worker.is_exclusive, worker.state.word(), worker.listed_count, worker.held_count)
}

fn job(job: &JobWork) -> JobRow<'_> {
    let candidates = job.candidates.iter().map(|name| &**name).collect();
    (work(&job.name, &job.holders, job.idle.as_ref()), candidates)
}

fn work<'a>(name: &'a str, holders: &'a [Holder], idle: Option<&'a Idle>) -> KeyRow<'a> {
    let holders =
        holders.iter().map(|holder| (&*holder.name, holder.token, holder.since_millis)).collect();
    (name, holders, idle.map(|idle| (idle.reason.word(), &*idle.message)))
}
