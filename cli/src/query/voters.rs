//! `seafoam voters`: lists the voters, and changes them through the leader.

use std::time::{Duration, Instant};

use clap::{Args, Subcommand};
use seafoam::api::lighthouses::LighthouseEntry;
use serde::Serialize;

use super::seconds;
use crate::client::{Client, Node, Progress, Request, Target, Vote, encoded};
use crate::outcome::{Failure, NO, Outcome};
use crate::show::{Cell, Style, Table, complain, list, print, print_as_json, printable};

/// Interval between two attempts of a change that is not complete.
const RETRY_INTERVAL: Duration = Duration::from_millis(250);

/// Options of `seafoam voters`.
#[derive(Args, Debug)]
#[command(args_conflicts_with_subcommands = true)]
pub struct Voters {
    #[command(subcommand)]
    action: Option<Action>,

    /// Print one line of JSON
    #[arg(long)]
    json: bool,

    #[command(flatten)]
    target: Target,
}

#[derive(Subcommand, Debug)]
enum Action {
    /// Make a running member a voter
    Add {
        /// Its entry of `lighthouses`: name=host:port or ip:port
        #[arg(value_parser = entry)]
        entry: LighthouseEntry,
        #[command(flatten)]
        options: Options,
    },
    /// Remove a voter, running or lost
    Remove {
        /// Name of the voter
        name: String,
        #[command(flatten)]
        options: Options,
    },
    /// Replace a voter with a running member, or change its address
    Replace {
        /// Name of the voter to remove
        name: String,
        /// Entry of the new voter: name=host:port or ip:port
        #[arg(value_parser = entry)]
        entry: LighthouseEntry,
        #[command(flatten)]
        options: Options,
    },
}

#[derive(Args, Debug)]
struct Options {
    /// Time to wait for each addition or removal
    #[arg(long, value_name = "SECONDS", default_value = "120", value_parser = seconds)]
    timeout: Duration,

    #[command(flatten)]
    target: Target,
}

fn entry(text: &str) -> Result<LighthouseEntry, &'static str> {
    LighthouseEntry::parse(text).ok_or("expected name=host:port or ip:port")
}

/// One change of the list.
#[derive(PartialEq, Eq, Debug)]
enum Step<'a> {
    Add(&'a LighthouseEntry),
    Remove(&'a str),
}

/// The voter list of a node, and its member table.
struct Known {
    voters: Vec<LighthouseEntry>,
    members: Vec<Node>,
}

/// One row of the list. This is also the output of `seafoam voters --json`.
#[derive(Serialize)]
struct Row<'a> {
    name: &'a str,
    entry: String,
    status: &'a str,
    is_leader: bool,
    /// `None` if the node does not report it.
    can_vote: Option<bool>,
    reason: Option<&'a str>,
}

impl Voters {
    pub async fn run(self) -> Outcome {
        let Some(action) = &self.action else {
            let client = self.target.client().await?;
            let votes = client.get::<Vec<Vote>>("/voters").await?;
            return Known::ask(&client).await?.show(&votes, self.json);
        };
        let (Action::Add { options, .. }
        | Action::Remove { options, .. }
        | Action::Replace { options, .. }) = action;
        let client = options.target.client().await?;
        let known = Known::ask(&client).await?;
        for step in known.plan(action)? {
            step.complete(&client, options.timeout).await?;
        }
        complain("Now update `lighthouses` in the configuration of all nodes.");
        Ok(0)
    }
}

impl Known {
    async fn ask(client: &Client) -> Outcome<Self> {
        let config = client.config().await?;
        let entries = config.get("lighthouses").map_or("", String::as_str).split(',');
        let mut voters: Vec<_> = entries.filter_map(LighthouseEntry::parse).collect();
        if voters.is_empty() {
            let text = "this node has no voter list: set `lighthouses` on all nodes";
            return Err(Failure::new(NO, text));
        }
        voters.sort();
        Ok(Self { voters, members: client.members().await?.members })
    }

    fn member(&self, name: &str) -> Option<&Node> {
        self.members.iter().find(|node| node.name == name)
    }

    fn is_healthy(&self, name: &str) -> bool {
        self.member(name).is_some_and(Node::is_healthy)
    }

    fn show(&self, votes: &[Vote], json: bool) -> Outcome {
        let rows = self.voters.iter().map(|entry| {
            let member = self.member(&entry.name);
            let vote = votes.iter().find(|vote| vote.name == entry.name);
            Row {
                can_vote: vote.map(|vote| vote.can_vote),
                reason: vote.map(|vote| vote.reason.as_str()),
                name: &entry.name,
                entry: entry.render(),
                status: member.map_or("unknown", |node| &node.status),
                is_leader: member.is_some_and(|node| node.rank == "leader"),
            }
        });
        let rows: Vec<_> = rows.collect();
        if json {
            return print_as_json(&rows).map(|()| 0);
        }
        let cells = |row: Row<'_>| {
            let style = if row.can_vote == Some(false) { Style::Warning } else { Style::Plain };
            [
                row.name.into(),
                Cell(row.status.into(), Style::of_status(row.status)),
                row.entry.into(),
                if row.is_leader { "leader" } else { "" }.into(),
                Cell(row.reason.unwrap_or_default().into(), style),
            ]
        };
        let headings = ["VOTER", "STATUS", "ENTRY", "ROLE", "NOTE"];
        Table::of(&headings, rows.into_iter().map(cells)).print().map(|()| 0)
    }

    /// Returns the steps of an action in their order. Checks both names of a replacement first, so
    /// that a typing error does not stop it halfway.
    fn plan<'a>(&self, action: &'a Action) -> Outcome<Vec<Step<'a>>> {
        let (name, entry) = match action {
            Action::Add { entry, .. } => return Ok(vec![Step::Add(entry)]),
            Action::Remove { name, .. } => {
                return self.check_voter(name).map(|()| vec![Step::Remove(name)]);
            }
            Action::Replace { name, entry, .. } => (name, entry),
        };
        self.check_voter(name)?;
        if *name == entry.name && self.voters.contains(entry) {
            return Ok(vec![Step::Add(entry)]);
        }
        if !self.is_healthy(&entry.name) {
            let text = format!("{} is not a healthy member: start it first", entry.name);
            return Err(Failure::new(NO, text));
        }
        // A running voter stays until its successor votes. A lost one would only raise the majority.
        Ok(if self.is_healthy(name) && *name != entry.name {
            vec![Step::Add(entry), Step::Remove(name)]
        } else {
            vec![Step::Remove(name), Step::Add(entry)]
        })
    }

    fn check_voter(&self, name: &str) -> Outcome<()> {
        let names: Vec<_> = self.voters.iter().map(|entry| entry.name.as_str()).collect();
        if names.contains(&name) {
            return Ok(());
        }
        let names = list(&names, names.len());
        Err(Failure::new(NO, format!("{name:?} is not a voter; the list has {names}")))
    }
}

impl Step<'_> {
    /// Retries the change until it is complete, and prints each new state.
    async fn complete(&self, client: &Client, timeout: Duration) -> Outcome<()> {
        let title = printable(&match self {
            Self::Add(entry) => format!("add {}", entry.render()),
            Self::Remove(name) => format!("remove {name}"),
        });
        let (began, mut last) = (Instant::now(), String::new());
        loop {
            let Progress { complete, message } = client.read(self.request()).await?;
            let line = format!("{title}: {}", printable(&message));
            if complete {
                return print(&line);
            }
            if began.elapsed() >= timeout {
                let text = format!(
                    "{line}\nnot complete after {} s; it may still complete: see `seafoam voters`",
                    timeout.as_secs_f64()
                );
                return Err(Failure::new(NO, text));
            }
            if line != last {
                complain(&line);
                last = line;
            }
            tokio::time::sleep(RETRY_INTERVAL).await;
        }
    }

    fn request(&self) -> Request {
        match self {
            Self::Add(entry) => Request::post("/voters").body(entry.render()),
            Self::Remove(name) => Request::delete(format!("/voters/{}", encoded(name))),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn plan(name: &str, new: &str) -> String {
        let members = r#"[{"name": "a", "status": "alive"}, {"name": "b", "status": "dead"},
                          {"name": "d", "status": "alive"}]"#;
        let known = Known {
            voters: LighthouseEntry::parse_all(&["a=h:1", "b=h:2"]).expect("a list"),
            members: serde_json::from_str(members).expect("members"),
        };
        let target = Target::new("127.0.0.1:1".parse().expect("an address"), None);
        let options = Options { timeout: Duration::ZERO, target };
        let (name, entry) = (name.to_owned(), entry(new).expect("an entry"));
        let word = |step: &Step<'_>| if matches!(step, Step::Add(_)) { "add" } else { "remove" };
        match known.plan(&Action::Replace { name, entry, options }) {
            Ok(steps) => steps.iter().map(word).collect::<Vec<_>>().join(" "),
            Err(failure) => failure.message,
        }
    }

    #[test]
    fn a_replacement_removes_a_lost_voter_first_and_a_running_one_last() {
        assert_eq!(plan("a", "d=h:4"), "add remove");
        assert_eq!(plan("b", "d=h:4"), "remove add");
        assert_eq!(plan("a", "a=h:9"), "remove add");
        assert_eq!(plan("a", "a=h:1"), "add");
        assert_eq!(plan("b", "e=h:5"), "e is not a healthy member: start it first");
        assert_eq!(plan("x", "d=h:4"), "\"x\" is not a voter; the list has a and b");
    }
}
