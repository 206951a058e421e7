//! `seafoam tasks`: the last run of each scheduled task, or the removal of a record.

use clap::Args;
use seafoam::unstable::RecordRequest;
use serde::Deserialize;

use super::records::Records;
use crate::outcome::{NO, Outcome};
use crate::show::{Cell, Screen, Style, Table, complain, print, print_json, printable, span};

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
            1 => Some(printable(&run.outcome)),
            attempt => Some(format!("{} (attempt {attempt})", printable(&run.outcome))),
        });
        let missed = self.last_missed_millis.map(|at| format!("{}, last {}", self.missed, ago(at)));
        [
            printable(&self.name).into(),
            Cell(outcome, if self.is_failing() { Style::Bad } else { Style::Good }),
            of_run(&|run| Some(ago(run.started_millis))).into(),
            of_run(&|run| run.duration_millis.map(span)).into(),
            of_run(&|run| Some(printable(&run.member))).into(),
            of_run(&|run| Some(printable(&run.host)).filter(|host| !host.is_empty())).into(),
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
        let (tasks, response) = self.records.ask::<Vec<Task>>(RecordRequest::Tasks).await?;
        if self.json {
            print_json(&response)?;
        } else if tasks.is_empty() {
            complain("the cluster has no record of a scheduled task");
        } else {
            let headings =
                ["TASK", "OUTCOME", "STARTED", "TOOK", "MEMBER", "HOST", "SUCCEEDED", "MISSED"];
            let (mut table, now) = (Table::new(&headings), seafoam::now_millis());
            tasks.iter().for_each(|task| table.row(task.row(now)));
            print(&table.render(Screen::of_stdout()))?;
        }
        Ok(if tasks.is_empty() || tasks.iter().any(Task::is_failing) { NO } else { 0 })
    }

    async fn remove(&self, name: &str) -> Outcome {
        let (Removal { removed }, response) =
            self.records.ask(RecordRequest::RemoveTask(name)).await?;
        if self.json {
            print_json(&response)?;
        } else {
            print(if removed { "removed\n" } else { "no record\n" })?;
        }
        Ok(if removed { 0 } else { NO })
    }
}
