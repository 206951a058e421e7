//! Failing functions of jobs and of the leader, as the endpoint shows them.

use std::sync::Arc;
use std::time::{Duration, Instant};

use seafoam_proto::unstable::{
    FailingFunction, Failure, FailureKind, FailureReport, Severity, awaits_failures,
    failure_report, survey_failures,
};
use tokio::time::sleep;

use super::model::{Failing, FailingMember};
use super::wording::{list, sentence};
use crate::Result;
use crate::api::work::{Idle, IdleReason, JobWork, WorkReport};
use crate::cluster::Cluster;

/// Interval at which a request checks for responses of members.
const CHECK_INTERVAL: Duration = Duration::from_millis(10);
/// Maximum delay of a response. Concurrent requests can keep the engine's survey open for longer.
const SURVEY_TIME: Duration = Duration::from_millis(1200);
/// Maximum number of members that a title names.
const NAMED: usize = 3;

/// Asks the members that have failing functions, without waiting for them.
pub(super) fn start_survey(cluster: &Cluster) -> Result<()> {
    cluster.shared.with_engine(|engine, now| {
        survey_failures(engine, now);
        Ok(())
    })
}

/// Returns whether a member has yet to respond to [`start_survey`].
pub(super) fn is_surveying(cluster: &Cluster) -> Result<bool> {
    cluster.shared.read_engine(|engine, _| Ok(awaits_failures(engine)))
}

/// Waits briefly for the responses to [`start_survey`].
pub(super) async fn await_survey(cluster: &Cluster) -> Result<()> {
    let began = Instant::now();
    while is_surveying(cluster)? && began.elapsed() < SURVEY_TIME {
        sleep(CHECK_INTERVAL).await;
    }
    Ok(())
}

/// Returns the failures of this node, and those in the last response of each member.
pub(super) fn report(cluster: &Cluster) -> Result<FailureReport> {
    cluster.shared.read_engine(|engine, now| Ok(failure_report(engine, now)))
}

/// The texts about one function. They have no full stop.
pub(super) struct Explanation {
    pub(super) title: String,
    pub(super) detail: String,
    pub(super) fix: String,
}

/// Describes the first listed failure of a function, and names the members that fail in the same
/// way. Returns `None` if there is no failure.
pub(super) fn explain(function: &FailingFunction) -> Option<Explanation> {
    let (member, last) = function.failures.first()?;
    let subject = match &function.job {
        Some(job) => format!("The job {job}"),
        None => "The function of the leader".to_owned(),
    };
    let (verb, fix) = match last.kind {
        FailureKind::NotStarted => (
            "has not started",
            format!("find what blocks the event loop or the threads of {member}, or restart it"),
        ),
        FailureKind::Stalled if last.is_blocked => {
            ("hangs", format!("find where the function waits, or restart {member}"))
        }
        FailureKind::Stalled => (
            "was stopped for lack of progress",
            "find where the function waits, or raise its progress timeout".to_owned(),
        ),
        FailureKind::Failed => (
            if function.severity == Severity::Problem { "keeps failing" } else { "has failed" },
            if last.text.is_empty() {
                format!("find the error with `seafoam work` and a key, or in the log of {member}")
            } else {
                format!("correct the cause; the log of {member} has the whole error")
            },
        ),
    };
    let is_alike =
        |failure: &Failure| (failure.kind, failure.is_blocked) == (last.kind, last.is_blocked);
    let alike = function.failures.iter().filter(|(_, failure)| is_alike(failure));
    let mut members: Vec<_> = alike.map(|(member, _)| &**member).collect();
    members.sort_unstable();
    members.dedup();
    let mut title = format!("{subject} {verb} on {}", list(&members, NAMED));
    if let Some(successor) = &function.successor {
        title += &format!(", and now runs on {successor}");
    }
    let which = match function.failure_count() {
        1 => "It failed".to_owned(),
        count => format!("It has failed {count} times, including"),
    };
    let mut detail = format!("{which} {} s ago on {member}", last.since_millis / 1000);
    if !last.text.is_empty() {
        // The quotes and escapes keep the application's text apart from ours.
        detail += &format!(": {:?}", last.text);
    }
    Some(Explanation { title, detail, fix })
}

/// Adds the failures to a report on the work, which is about the group or job `only` if that is given. Returns the
/// field `failing` of the response.
pub(super) fn add_to_work(
    work: &mut WorkReport,
    failures: &FailureReport,
    only: Option<&str>,
) -> Vec<Failing> {
    let mut described = Vec::new();
    let is_wanted =
        |function: &&FailingFunction| only.is_none_or(|name| function.job.as_deref() == Some(name));
    for function in failures.functions.iter().filter(is_wanted) {
        let Some(explanation) = explain(function) else { continue };
        if let Some(job) = &function.job {
            explain_pause(&mut work.jobs, job, function);
        }
        described.push(describe(function, &explanation));
    }
    work.jobs.sort_unstable_by(|one, other| one.name.cmp(&other.name));
    work.unanswered.extend(failures.unanswered.iter().cloned());
    work.unanswered.sort_unstable();
    work.unanswered.dedup();
    described
}

/// Sets the reason why a job is idle if all its members pause or hang. Such a job has no candidate,
/// so it is added to `jobs` if the survey lacks it.
fn explain_pause(jobs: &mut Vec<JobWork>, name: &Arc<str>, function: &FailingFunction) {
    // The job is not idle for that reason if it has moved, or runs again.
    if function.successor.is_some()
        || function.failures.iter().any(|(_, failure)| failure.is_running)
    {
        return;
    }
    let state = |(member, failure): &(Arc<str>, Failure)| {
        format!("{member} {}", if failure.is_blocked { "hangs" } else { "pauses after a failure" })
    };
    // A member that has been waiting for the job for a long time neither pauses nor hangs.
    let unable = function.failures.iter().filter(|(_, failure)| !failure.is_passed_over);
    let states: Vec<_> = unable.map(state).collect();
    if states.is_empty() {
        return;
    }
    let idle = Some(Idle { reason: IdleReason::Unable, message: list(&states, NAMED).into() });
    let has_failed = |name: &Arc<str>| function.failures.iter().any(|(member, _)| member == name);
    match jobs.iter_mut().find(|job| job.name == *name) {
        Some(job) => {
            // Any other reason is more specific, and a candidate that has not failed can still take
            // the job.
            let is_moving = job.idle.as_ref().is_some_and(|idle| idle.reason == IdleReason::Moving);
            if is_moving && job.candidates.iter().all(has_failed) {
                job.idle = idle;
            }
        }
        None => {
            let (candidates, holders) = (Vec::new(), Vec::new());
            jobs.push(JobWork { name: Arc::clone(name), candidates, holders, idle });
        }
    }
}

fn describe(function: &FailingFunction, explanation: &Explanation) -> Failing {
    let member = |(name, failure): &(Arc<str>, Failure)| FailingMember {
        name: name.to_string(),
        kind: failure.kind.word().to_owned(),
        count: failure.count,
        since_millis: failure.since_millis,
        text: failure.text.to_string(),
        is_blocked: failure.is_blocked,
    };
    let state = match function.severity {
        Severity::Problem => "problem",
        Severity::Warning => "warning",
        Severity::Harmless => "ok",
    };
    Failing {
        job: function.job.as_deref().map(str::to_owned),
        state: state.to_owned(),
        title: explanation.title.clone(),
        detail: sentence(&explanation.detail),
        fix: sentence(&explanation.fix),
        members: function.failures.iter().map(member).collect(),
    }
}
