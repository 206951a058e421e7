//! `seafoam tasks`: the last run of each scheduled task, or the removal of a record.

use clap::Args;
use seafoam::unstable::RecordRequest;

use super::records::Records;
use crate::client::{Removal, Run, Task};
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

fn is_failing(task: &Task) -> bool {
    task.last_failure_millis.max(task.last_missed_millis) > task.last_success_millis
}

fn row(task: &Task, now: u64) -> [Cell; 8] {
    let ago = |time: u64| format!("{} ago", span(now.saturating_sub(time)));
    let of_run = |text: &dyn Fn(&Run) -> Option<String>| {
        task.last_run.as_ref().and_then(text).unwrap_or_else(|| "-".to_owned())
    };
    let outcome = of_run(&|run| match run.attempt {
        1 => Some(run.outcome.clone()),
        attempt => Some(format!("{} (attempt {attempt})", run.outcome)),
    });
    let missed = task.last_missed_millis.map(|at| format!("{}, last {}", task.missed, ago(at)));
    [
        (&task.name).into(),
        Cell(outcome, if is_failing(task) { Style::Bad } else { Style::Good }),
        of_run(&|run| Some(ago(run.started_millis))).into(),
        of_run(&|run| run.duration_millis.map(span)).into(),
        of_run(&|run| Some(run.member.clone())).into(),
        of_run(&|run| Some(run.host.clone()).filter(|host| !host.is_empty())).into(),
        task.last_success_millis.map_or_else(|| "never".to_owned(), ago).into(),
        missed.unwrap_or_else(|| "0".to_owned()).into(),
    ]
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
            Table::of(&headings, tasks.iter().map(|task| row(task, now)))
                .print_or("the cluster has no record of a scheduled task")
        };
        let tasks = self.records.show(RecordRequest::Tasks, self.json, for_people).await?;
        yes_or_no(!tasks.is_empty() && !tasks.iter().any(is_failing))
    }

    async fn remove(&self, name: &str) -> Outcome {
        let for_people =
            |removal: &Removal| print(if removal.removed { "removed" } else { "no record" });
        let request = RecordRequest::RemoveTask(name);
        yes_or_no(self.records.show(request, self.json, for_people).await?.removed)
    }
}
