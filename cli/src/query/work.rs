//! `seafoam work`: who works on which keys and jobs, why some have no worker, and which jobs fail.

use std::collections::BTreeMap;
use std::time::Duration;

use clap::Args;

use super::seconds;
use crate::client::{Failing, GroupWork, Holder, Idle, JobWork, Node, Request, Target, WorkReport};
use crate::outcome::{Outcome, yes_or_no};
use crate::show::{Cell, Screen, Style, Table, complain, print, print_json, printable, span};

/// Number of keys of each group in the tables of all groups.
const FEW_KEYS: u32 = 20;

const WITHOUT_PEERS: &str = "this node has no peers: it reads the workers from the arbiter, and cannot \
                             see which other processes wait for a job or have failed";

/// Options of `seafoam work`.
#[derive(Args, Debug)]
pub struct Work {
    /// Show only the group or the job with this name
    #[arg(value_name = "GROUP")]
    name: Option<String>,

    /// Maximum number of keys to list for each group [default: 20; with GROUP or --json: 1000]
    #[arg(long, value_name = "KEYS")]
    limit: Option<u32>,

    /// Time for the members to respond
    #[arg(long, value_name = "SECONDS", default_value = "5", value_parser = seconds)]
    timeout: Duration,

    /// Print the node's response as one line of JSON
    #[arg(long)]
    json: bool,

    #[command(flatten)]
    target: Target,
}

/// The hosts of the members whose name is only an address.
type Hosts<'a> = BTreeMap<&'a str, &'a str>;

fn hosts(members: &[Node]) -> Hosts<'_> {
    let unnamed = members.iter().filter(|node| node.name == node.address);
    let hosts = unnamed.filter_map(|node| Some((&*node.name, &*node.about()?.host)));
    hosts.filter(|(_, host)| !host.is_empty()).collect()
}

fn is_problem(failing: &Failing) -> bool {
    failing.state == "problem"
}

/// Returns whether a member that did not respond may be the worker.
fn is_unknown(idle: &Idle) -> bool {
    idle.reason == "unknown"
}

impl Work {
    pub async fn run(self) -> Outcome {
        let client = self.target.client().await?;
        let is_overview = self.name.is_none() && !self.json;
        let request = Request::get("/work")
            .timeout(self.timeout)
            .query("name", &self.name)
            .query("limit", self.limit.or(is_overview.then_some(FEW_KEYS)));
        let answer = client.ask(request).await?;
        let report: WorkReport = client.parse(&answer)?;
        let is_empty = report.groups.is_empty() && report.jobs.is_empty();
        if self.json {
            print_json(&answer)?;
        } else if !is_empty || !report.failing.is_empty() {
            let members = client.members().await?.members;
            print(&render(&report, &hosts(&members), Screen::of_stdout()))?;
        } else if let Some(name) = &self.name {
            complain(&format!("no member reports keys of a group or a job with the name {name:?}"));
        } else {
            complain("no member reports shared keys or jobs");
        }
        if !self.json && !report.unanswered.is_empty() {
            let names = printable(&report.unanswered.join(", "));
            complain(&format!("no answer from {names}: unreachable or paused"));
        }
        if !self.json && client.config().await?.get("peers_enabled").is_some_and(|it| it == "false")
        {
            complain(WITHOUT_PEERS);
        }
        let is_failing = report.failing.iter().any(is_problem);
        yes_or_no(!is_empty && report.idle_count == 0 && !is_failing)
    }
}

/// Returns a table for the jobs and one for each group, those with idle work first, and then the failures.
fn render(report: &WorkReport, hosts: &Hosts<'_>, screen: Screen) -> String {
    let mut parts = Vec::new();
    if !report.jobs.is_empty() {
        let is_busy = report.jobs.iter().all(|job| job.idle.is_none());
        parts.push((is_busy, render_jobs(&report.jobs, hosts, screen)));
    }
    parts.extend(
        report
            .groups
            .iter()
            .map(|group| (group.idle_count == 0, render_group(group, hosts, screen))),
    );
    parts.sort_by_key(|(is_busy, _)| *is_busy);
    let failures = report.failing.iter().map(|failing| render_failing(failing, screen));
    let texts: Vec<_> = parts.into_iter().map(|(_, text)| text).chain(failures).collect();
    texts.join("\n")
}

fn render_failing(failing: &Failing, screen: Screen) -> String {
    let style = if is_problem(failing) { Style::Bad } else { Style::Warning };
    let title = screen.paint(style, &printable(&failing.title));
    format!("{title}\n  {}\n  {}\n", printable(&failing.detail), printable(&failing.fix))
}

fn render_jobs(jobs: &[JobWork], hosts: &Hosts<'_>, screen: Screen) -> String {
    let mut jobs: Vec<_> = jobs.iter().collect();
    jobs.sort_by_key(|job| job.idle.is_none());
    let mut table = Table::new(&["JOB", "WORKER", "TOKEN", "SINCE", "WAITING", "NOTE"]);
    for job in jobs {
        let waits = |name: &&str| job.holders.iter().all(|holder| holder.name != *name);
        let waiting: Vec<_> = job.candidates.iter().map(String::as_str).filter(waits).collect();
        let waiting = waiting.join(", ");
        for [worker, token, since, note] in cells(&job.holders, job.idle.as_ref(), hosts) {
            table.row([(&job.name).into(), worker, token, since, (&waiting).into(), note]);
        }
    }
    table.render(screen)
}

fn render_group(group: &GroupWork, hosts: &Hosts<'_>, screen: Screen) -> String {
    let kind = if group.is_exclusive { "exclusive" } else { "shared" };
    let plural = if group.key_count == 1 { "" } else { "s" };
    let mut text = format!("{}: {} {kind} key{plural}", printable(&group.name), group.key_count);
    if group.keys.iter().flat_map(|key| &key.idle).any(is_unknown) {
        let idle = format!(", {} whose worker is not known", group.idle_count);
        text.push_str(&screen.paint(Style::Warning, &idle));
    } else if group.idle_count > 0 {
        let idle = format!(", {} without a worker", group.idle_count);
        text.push_str(&screen.paint(Style::Bad, &idle));
    }
    if group.duplicate_count > 0 {
        let duplicates = format!(", {} with several workers", group.duplicate_count);
        text.push_str(&screen.paint(Style::Warning, &duplicates));
    }
    let workers = group.workers.iter().map(|worker| match &*worker.state {
        "ready" => format!("{} has {}", worker.name, worker.held_count),
        state => format!("{} has {} ({state})", worker.name, worker.held_count),
    });
    let workers: Vec<_> = workers.collect();
    text.push_str(&format!("; {}\n", printable(&workers.join(", "))));
    let mut table = Table::new(&["KEY", "WORKER", "TOKEN", "SINCE", "NOTE"]);
    for key in &group.keys {
        for [worker, token, since, note] in cells(&key.holders, key.idle.as_ref(), hosts) {
            table.row([(&key.key).into(), worker, token, since, note]);
        }
    }
    if !group.keys.is_empty() {
        text.push_str(&table.render(screen));
    }
    let omitted = group.key_count.saturating_sub(group.keys.len() as u64);
    if omitted > 0 {
        text.push_str(&format!("and {omitted} more; --limit sets the number of keys\n"));
    }
    text
}

/// Returns worker, token, time and note: one row for each holder, or one with the reason.
fn cells(holders: &[Holder], idle: Option<&Idle>, hosts: &Hosts<'_>) -> Vec<[Cell; 4]> {
    if let Some(idle) = idle {
        let (word, style) =
            if is_unknown(idle) { ("unknown", Style::Warning) } else { ("none", Style::Bad) };
        let none = Cell(word.to_owned(), style);
        return vec![[none, "".into(), "".into(), (&idle.message).into()]];
    }
    let note = if holders.len() > 1 { "several workers" } else { "" };
    let row = |holder: &Holder| {
        let token = holder.token.map(|token| token.to_string()).unwrap_or_default();
        let note = Cell(note.to_owned(), Style::Warning);
        let host = hosts.get(&*holder.name).map(|host| format!("@{host}"));
        let worker = format!("{}{}", holder.name, host.unwrap_or_default());
        [worker.into(), token.into(), span(holder.since_millis).into(), note]
    };
    holders.iter().map(row).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_keys_of_a_member_that_does_not_respond_are_not_called_idle() {
        let group = r#"{"name": "feeds", "is_exclusive": true, "key_count": 1, "idle_count": 1,
            "duplicate_count": 0, "workers": [
                {"name": "a", "is_exclusive": true, "state": "ready", "listed_count": 1, "held_count": 0}],
            "keys": [{"key": "x", "holders": [], "idle": {"reason": "unknown", "message": "ask b"}}]}"#;
        let group = serde_json::from_str(group).expect("a group");
        let text = render_group(&group, &Hosts::new(), Screen::PLAIN);
        assert!(text.starts_with("feeds: 1 exclusive key, 1 whose worker is not known;"), "{text}");
        assert!(text.ends_with("x    unknown  ask b\n"), "{text}");
    }

    #[test]
    fn idle_work_comes_first_and_keys_cannot_control_the_terminal() {
        let answer = r#"{"idle_count": 1, "unanswered": [], "failing": [], "jobs": [
            {"name": "mailer", "candidates": ["a", "b"], "idle": null,
             "holders": [{"name": "b", "token": 9, "since_millis": 125000}]}
        ], "groups": [
            {"name": "feeds", "is_exclusive": true, "key_count": 5, "idle_count": 1,
             "duplicate_count": 1, "workers": [
                {"name": "a", "is_exclusive": true, "state": "ready", "listed_count": 5, "held_count": 4},
                {"name": "b", "is_exclusive": true, "state": "hung", "listed_count": 5, "held_count": 1}
             ], "keys": [
                {"key": "x\u001b[2J", "holders": [], "idle": {"reason": "moving", "message": "b is still stopping it"}},
                {"key": "y", "idle": null, "holders": [
                    {"name": "a", "token": 7, "since_millis": 400},
                    {"name": "b", "token": null, "since_millis": 12000}
                ]}
             ]}
        ]}"#;
        let report = serde_json::from_str(answer).expect("a report");
        let screen = Screen::PLAIN;
        let expected = "\
feeds: 5 exclusive keys, 1 without a worker, 1 with several workers; a has 4, b has 1 (hung)
KEY         WORKER  TOKEN  SINCE  NOTE
x\\u{1b}[2J  none                  b is still stopping it
y           a       7      0.4 s  several workers
y           b              12 s   several workers
and 3 more; --limit sets the number of keys

JOB     WORKER  TOKEN  SINCE  WAITING
mailer  b       9      2 min  a
";
        assert_eq!(render(&report, &Hosts::new(), screen), expected);
    }
}
