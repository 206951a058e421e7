//! `seafoam tasks`: the last run of each scheduled task, or the removal of a record.

use clap::Args;
use seafoam::unstable::RecordRequest;
use serde::Deserialize;

use super::records::Records;
use crate::outcome::{Outcome, yes_or_no};
use crate::show::{Cell, Style, Table, print, span};

/// Options of `seafoam tasks`.
#[derive(Args, Debug)]
pub struct Tasks {
    /// Remove the record of a task that is no longer scheduled. Exits with 1 if there is none
    #[arg(long, value_name = "NAME")]
    remove: Option<String>,

    /// Print the node's response as one line of JSON
    #[arg(long)]
    json: bool,

    #[command(flatten)]
    records: Records,
}

#[derive(Debug, Deserialize)]
struct Task {
    name: String,
    last_run: Option<Run>,
    last_success_millis: Option<u64>,
    last_failure_millis: Option<u64>,
    last_missed_millis: Option<u64>,
    missed: u64,
}

#[derive(Debug, Deserialize)]
struct Run {
    outcome: String,
    started_millis: u64,
    duration_millis: Option<u64>,
    attempt: u32,
    member: String,
    host: String,
}

#[derive(Debug, Deserialize)]
struct Removal {
    removed: bool,
}

impl Task {
    fn is_failing(&self) -> bool {
        self.last_failure_millis.max(self.last_missed_millis) > self.last_success_millis
    }

    fn row(&self, now: u64) -> [Cell; 8] {
        let ago = |time: u64| format!("{} ago", span(now.saturating_sub(time)));
        let of_run = |text: &dyn Fn(&Run) -> Option<String>| {
            self.last_run.as_ref().and_then(text).unwrap_or_else(|| "-".to_owned())
        };
        let outcome = of_run(&|run| match run.attempt {
            1 => Some(run.outcome.clone()),
            attempt => Some(format!("{} (attempt {attempt})", run.outcome)),
        });
        let missed = self.last_missed_millis.map(|at| format!("{}, last {}", self.missed, ago(at)));
        [
            (&self.name).into(),
            Cell(outcome, if self.is_failing() { Style::Bad } else { Style::Good }),
            of_run(&|run| Some(ago(run.started_millis))).into(),
            of_run(&|run| run.duration_millis.map(span)).into(),
            of_run(&|run| Some(run.member.clone())).into(),
            of_run(&|run| Some(run.host.clone()).filter(|host| !host.is_empty())).into(),
            self.last_success_millis.map_or_else(|| "never".to_owned(), ago).into(),
            missed.unwrap_or_else(|| "0".to_owned()).into(),
        ]
    }
}

impl Tasks {
    pub async fn run(self) -> Outcome {
        if let Some(name) = &self.remove {
            return self.remove(name).await;
        }
        let for_people = |tasks: &Vec<Task>| {
            let headings =
                ["TASK", "OUTCOME", "STARTED", "TOOK", "MEMBER", "HOST", "SUCCEEDED", "MISSED"];
            let now = seafoam::now_millis();
            Table::of(&headings, tasks.iter().map(|task| task.row(now)))
                .print_or("the cluster has no record of a scheduled task")
        };
        let tasks = self.records.show(RecordRequest::Tasks, self.json, for_people).await?;
        yes_or_no(!tasks.is_empty() && !tasks.iter().any(Task::is_failing))
    }

    async fn remove(&self, name: &str) -> Outcome {
        let for_people =
            |removal: &Removal| print(if removal.removed { "removed" } else { "no record" });
        let request = RecordRequest::RemoveTask(name);
        yes_or_no(self.records.show(request, self.json, for_people).await?.removed)
    }
}
