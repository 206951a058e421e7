//! `seafoam once --task`: the command as one occurrence of a scheduled task.

use std::ffi::OsString;
use std::time::Duration;

use clap::Args;
use seafoam::{Cluster, Overlap, RunOutcome, Runner, TaskOptions, TaskRecord, limits};

use super::decider::marker;
#[cfg(unix)]
use super::guarded::run as run_command;
use super::own_member::OwnMember;
use super::wait::Wait;
use super::{NO_SUCCESS, Once, not_recorded, not_run, span, stopped, unless_signalled};
use crate::outcome::{Failure, NO, Outcome};
use crate::secrets::Secrets;
use crate::signals::PassedOn;

const MINUTE_MILLIS: u64 = 60_000;
/// Time for which the marker of a success outlasts the grace period, for callers that wait or are late.
const MARKER_TIME: Duration = Duration::from_secs(600);
/// Time for claiming that marker, which delays the record of the run's end.
const MARKER_TIMEOUT: Duration = Duration::from_secs(2);

/// The options for a task.
#[derive(Args, Debug)]
#[command(next_help_heading = "Task")]
pub struct TaskFlags {
    /// NAME is that of a scheduled task: its runs never overlap, and `seafoam tasks` shows them
    #[arg(long, conflicts_with_all = ["remember", "admin", "release"])]
    task: bool,

    /// Scheduled time in seconds since the epoch, or `now` for an extra run [default: the start of this minute]
    #[arg(long, value_name = "TIME", requires = "task", value_parser = scheduled)]
    at: Option<Scheduled>,

    /// Time after the scheduled time in which the command can still start [default: 2m]
    #[arg(long, value_name = "TIME", requires = "task", value_parser = span)]
    grace: Option<Duration>,

    /// Number of further attempts, on any host, if the command fails or its host is lost
    #[arg(long, value_name = "COUNT", requires = "task", value_parser = 0..=i64::from(limits::TASK_RETRIES))]
    retries: Option<i64>,

    /// While an earlier run is in progress: wait, skip or allow [default: wait]
    #[arg(long, value_name = "ACTION", requires = "task", value_parser = overlap)]
    overlap: Option<Overlap>,
}

/// The value of `--at` in milliseconds since the epoch, or `None` for an extra run.
#[derive(Clone, Copy, Debug)]
struct Scheduled(Option<u64>);

/// One occurrence.
#[derive(Clone, Copy)]
pub struct Task {
    scheduled_millis: Option<u64>,
    pub options: TaskOptions,
}

impl TaskFlags {
    pub fn task(&self, lease: Option<Duration>) -> Option<Task> {
        // Cron starts a command at the beginning of a minute, by the clock of its own host.
        let minute = seafoam::now_millis() / MINUTE_MILLIS * MINUTE_MILLIS;
        let mut options = TaskOptions::default()
            .grace(self.grace.unwrap_or(Duration::from_millis(2 * MINUTE_MILLIS)))
            .retries(self.retries.unwrap_or(0) as u32)
            .overlap(self.overlap.unwrap_or(Overlap::Wait));
        options.lease = lease;
        let scheduled_millis = self.at.map_or(Some(minute), |at| at.0);
        self.task.then_some(Task { scheduled_millis, options })
    }
}

impl Task {
    /// Runs the attempts that this host gets, or waits for the outcome of the occurrence.
    pub async fn run(self, once: &Once, member: &mut OwnMember, signals: &mut PassedOn) -> Outcome {
        let runner = unless_signalled(self.seek(once, member), signals).await.map_err(not_run)?;
        let mut own = None;
        if let Some(runner) = &runner {
            member.keep_voters();
            let lease = member.lease()?.min(self.options.lease.unwrap_or(Duration::MAX));
            let attempts = Attempts { runner, lease, words: &once.command, secrets: once.secrets };
            let mark = async || self.mark_success(&member.cluster, &once.name).await;
            own = run_attempts(&attempts, mark, signals).await?;
        }
        match own {
            Some(OwnEnd::Final(outcome)) => outcome,
            Some(OwnEnd::Unconfirmed) => {
                let recorded = unless_signalled(self.await_outcome(once, member), signals).await;
                recorded.map_err(|failure| not_recorded(Ok(0), &failure))
            }
            None => {
                member.await_outcome();
                unless_signalled(self.await_outcome(once, member), signals).await.map_err(not_run)
            }
        }
    }

    /// Waits for the decision, for which the grace period is the limit. Returns the runner if this host gets a run.
    async fn seek(self, once: &Once, member: &mut OwnMember) -> Outcome<Option<Runner>> {
        let wait = Wait::new(once.timeout + self.options.grace);
        loop {
            let runner =
                member.cluster.task_runner(&once.name, self.scheduled_millis, self.options)?;
            match runner.ready().await.map_err(Failure::from) {
                Err(failure) if failure.exit == NO && member.recover().await => {
                    wait.after(failure).await?;
                }
                is_offered => return Ok(is_offered?.then_some(runner)),
            }
        }
    }

    /// Returns the name of a claim that proves the success of this occurrence. The record of the task shows only the last
    /// success, which a later occurrence can replace before a waiting caller has read it.
    fn marker(self, name: &str) -> Option<String> {
        Some(marker(&format!("succeeded-at-{}", self.scheduled_millis?), name))
    }

    /// Returns whether each caller of this occurrence can now see its success. An extra run has no other callers.
    async fn mark_success(self, cluster: &Cluster, name: &str) -> bool {
        let Some(marker) = self.marker(name) else { return true };
        let remember = self.options.grace + MARKER_TIME;
        cluster.claim_with(&marker, Some(remember), Some(MARKER_TIMEOUT)).await.is_ok()
    }

    /// Waits until this occurrence no longer runs. Returns 0 only if it has succeeded.
    async fn await_outcome(self, once: &Once, member: &mut OwnMember) -> Outcome {
        let (name, mut wait) = (&once.name, Wait::new(once.timeout));
        loop {
            match self.progress(member, name).await {
                Ok(Progress::Succeeded) => return Ok(0),
                Ok(Progress::Running(place)) => {
                    wait.for_run(&format!("the task {name:?}, which runs on {place}")).await;
                }
                Ok(Progress::Over(what)) => {
                    let text = format!(
                        "this occurrence of the task {name:?} {what}\nfor an extra run, repeat this \
                         call with --at=now"
                    );
                    return Err(Failure::new(NO_SUCCESS, text));
                }
                Err(failure) => {
                    wait.after(failure).await?;
                    member.recover().await;
                }
            }
        }
    }

    async fn progress(self, member: &OwnMember, name: &str) -> Outcome<Progress> {
        let (Some(scheduled), Some(marker)) = (self.scheduled_millis, self.marker(name)) else {
            return Ok(Progress::Over(MISSED));
        };
        let record = member.cluster.tasks().await?.into_iter().find(|task| *task.name == *name);
        let progress = Progress::of(&record.unwrap_or_default(), scheduled);
        // The marker is claimed before the record changes, so it is read afterwards.
        let is_marked = matches!(progress, Progress::Over(_)) && member.is_claimed(&marker).await?;
        Ok(if is_marked { Progress::Succeeded } else { progress })
    }
}

const MISSED: &str = "was missed: it could not start within its grace period, or was skipped";

/// The state of one occurrence.
enum Progress {
    /// With its host or member.
    Running(String),
    Succeeded,
    /// With what has happened instead of a success.
    Over(&'static str),
}

impl Progress {
    fn of(record: &TaskRecord, scheduled: u64) -> Self {
        let is_this = |time| time == Some(scheduled);
        let run = record.last_run.as_ref().filter(|run| run.scheduled_millis == scheduled);
        match run.map(|run| (run.outcome, run)) {
            _ if is_this(record.last_success_millis) => Self::Succeeded,
            Some((RunOutcome::Running, run)) => {
                Self::Running(if run.host.is_empty() { &run.member } else { &run.host }.to_string())
            }
            Some((RunOutcome::Lost, _)) => {
                Self::Over("has lost its lease: its host has crashed, or is cut off")
            }
            _ if is_this(record.last_failure_millis) => Self::Over("has failed"),
            _ if is_this(record.last_missed_millis) => Self::Over(MISSED),
            _ => Self::Over("has no known outcome: the record of the task shows only later runs"),
        }
    }
}

/// How the last attempt of this host has ended.
enum OwnEnd {
    Final(Outcome),
    /// It has succeeded, but other callers may not see that.
    Unconfirmed,
}

/// The attempts that this host gets, and their command.
pub struct Attempts<'task> {
    pub runner: &'task Runner,
    #[cfg_attr(not(unix), expect(dead_code, reason = "only the guard needs it"))]
    pub lease: Duration,
    pub words: &'task [OsString],
    pub secrets: Secrets,
}

#[cfg(not(unix))]
async fn run_command(
    attempts: &Attempts<'_>,
    run: &seafoam::Run,
    signals: &mut PassedOn,
) -> Outcome {
    super::command::run(attempts.words, attempts.secrets, signals, Some(run)).await
}

/// Runs the command for each attempt. Returns `None` if none has started here.
async fn run_attempts(
    attempts: &Attempts<'_>,
    mark_success: impl AsyncFn() -> bool,
    signals: &mut PassedOn,
) -> Outcome<Option<OwnEnd>> {
    let (runner, mut last) = (attempts.runner, None);
    while !signals.has_ended()
        && unless_signalled(async { Ok(runner.ready().await?) }, signals).await?
    {
        let Some(run) = runner.start()? else { continue }; // the offer has expired
        let outcome = run_command(attempts, &run, signals).await;
        let outcome =
            if outcome == Ok(0) && signals.has_ended() { Err(stopped()) } else { outcome };
        let failure = match &outcome {
            Ok(0) => None,
            Ok(code) => Some(format!("exit code {code}")),
            Err(failure) => Some(failure.to_string()),
        };
        let is_unconfirmed = failure.is_none() && !mark_success().await;
        runner.end(failure.as_deref()).await?;
        last = Some(if is_unconfirmed { OwnEnd::Unconfirmed } else { OwnEnd::Final(outcome) });
    }
    Ok(last)
}

fn scheduled(text: &str) -> Result<Scheduled, String> {
    let millis = text.parse::<u64>().ok().and_then(|seconds| seconds.checked_mul(1000));
    match (text, millis) {
        ("now", _) | (_, Some(_)) => Ok(Scheduled(millis)),
        (_, None) => Err("expected whole seconds since the epoch, or `now`".to_owned()),
    }
}

fn overlap(text: &str) -> Result<Overlap, String> {
    Overlap::from_word(text).ok_or_else(|| "expected wait, skip or allow".to_owned())
}
