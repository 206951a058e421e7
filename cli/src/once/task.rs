//! `seafoam once --task`: the command as one occurrence of a scheduled task.

use std::ffi::OsString;
use std::time::Duration;

use clap::Args;
use seafoam::{Cluster, Overlap, Runner, TaskOptions, limits};

#[cfg(unix)]
use super::guarded::run as run_command;
use super::span;
use crate::outcome::{FAILED, Failure, Outcome, by_signal};
use crate::secrets::Secrets;
use crate::signals::PassedOn;

const MINUTE_MILLIS: u64 = 60_000;

/// The options for a task.
#[derive(Args, Debug)]
#[command(next_help_heading = "Task")]
pub struct TaskFlags {
    /// NAME is that of a scheduled task: its runs never overlap, and `seafoam tasks` shows them
    #[arg(long, conflicts_with_all = ["remember", "admin"])]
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

    /// Lease of the run: a longer one outlasts longer outages, and delays the next run after a crash
    #[arg(long, value_name = "TIME", requires = "task", value_parser = span)]
    lease: Option<Duration>,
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
    pub fn task(&self) -> Option<Task> {
        // Cron starts a command at the beginning of a minute, by the clock of its own host.
        let minute = seafoam::now_millis() / MINUTE_MILLIS * MINUTE_MILLIS;
        let mut options = TaskOptions::default()
            .grace(self.grace.unwrap_or(Duration::from_millis(2 * MINUTE_MILLIS)))
            .retries(self.retries.unwrap_or(0) as u32)
            .overlap(self.overlap.unwrap_or(Overlap::Wait));
        options.lease = self.lease;
        let scheduled_millis = self.at.map_or(Some(minute), |at| at.0);
        self.task.then_some(Task { scheduled_millis, options })
    }
}

impl Task {
    /// Waits for the decision, for which the grace period is the limit. Returns the runner if this host gets a run.
    pub async fn seek(self, cluster: &Cluster, name: &str) -> Outcome<Option<Runner>> {
        let runner = cluster.task_runner(name, self.scheduled_millis, self.options)?;
        Ok(runner.ready().await?.then_some(runner))
    }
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

/// Runs the command for each attempt, and returns the last exit code.
pub async fn run(attempts: &Attempts<'_>, signals: &mut PassedOn) -> Outcome {
    let (runner, mut outcome) = (attempts.runner, Ok(0));
    while !signals.has_ended() {
        let is_offered = tokio::select! {
            is_offered = runner.ready() => is_offered?,
            number = signals.ending() => return Ok(by_signal(number)),
        };
        if !is_offered {
            break;
        }
        let Some(run) = runner.start()? else { continue }; // the offer has expired
        outcome = run_command(attempts, &run, signals).await;
        let is_stopped = signals.has_ended();
        if is_stopped {
            run.note_stop(); // the command has received the signal, and may have exited early with 0
        }
        let failure = match &outcome {
            Ok(0) => None,
            Ok(code) => Some(format!("exit code {code}")),
            Err(failure) => Some(failure.to_string()),
        };
        runner.end(failure.as_deref()).await?;
        if is_stopped && failure.is_none() {
            let text =
                "the command exited with 0 after a signal to stop, so its run counts as failed";
            return Err(Failure::new(FAILED, text));
        }
    }
    outcome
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
