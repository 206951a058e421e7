//! `seafoam members`: the members as a table.

use clap::{Args, ValueEnum};

use super::overview::Overview;
use crate::client::{self, Node, Request, Target};
use crate::outcome::{Outcome, yes_or_no};
use crate::show::{Screen, Table, print, printable, span};

/// Options of `seafoam members`.
#[derive(Args, Debug)]
pub struct Members {
    #[command(flatten)]
    filter: Filter,

    /// Print one value for each member instead of a table, for use in shell scripts
    #[arg(long, value_name = "FIELD", conflicts_with = "json")]
    only: Option<Field>,

    /// Show all rows and columns, even if they do not fit the terminal
    #[arg(long, conflicts_with_all = ["json", "only"])]
    all: bool,

    /// Print the node's response as one line of JSON
    #[arg(long)]
    json: bool,

    #[command(flatten)]
    target: Target,
}

/// Selects members.
#[derive(Args, Debug)]
pub struct Filter {
    /// Only members with one of these statuses: alive, suspected, dead, left, unknown
    #[arg(long, value_name = "STATUS,...")]
    status: Option<String>,

    /// Only members of this datacenter
    #[arg(long, value_name = "NUMBER")]
    datacenter: Option<u8>,

    /// Only members with this tag; can be repeated
    #[arg(long, value_name = "KEY=VALUE")]
    tag: Vec<String>,

    /// Only members of this group
    #[arg(long, value_name = "NAME")]
    group: Option<String>,
}

/// A field that `--only` prints.
#[derive(Clone, Copy, Debug, ValueEnum)]
enum Field {
    Name,
    Address,
    Ip,
}

impl Filter {
    /// Returns whether all members are selected.
    pub const fn is_empty(&self) -> bool {
        self.status.is_none()
            && self.datacenter.is_none()
            && self.tag.is_empty()
            && self.group.is_none()
    }

    /// Returns the request for the selected members.
    pub fn request(&self) -> Request {
        Request::get("/members")
            .query("status", &self.status)
            .query("datacenter", self.datacenter)
            .query("tag", &self.tag)
            .query("group", &self.group)
    }
}

impl Members {
    pub async fn run(self) -> Outcome {
        let client = self.target.client().await?;
        let mut screen = Screen::of_stdout();
        if self.all {
            (screen.width, screen.height) = (None, None);
        }
        if self.all || (screen.is_terminal && !self.json && self.only.is_none()) {
            let overview = Overview::ask(&client, &self.filter).await?;
            print(&overview.render(screen))?;
            return yes_or_no(!overview.is_empty());
        }
        let for_people = |all: &client::Members| match self.only {
            Some(field) => print_field(&all.members, field),
            None => plain_table(all).print(),
        };
        let all = client.show(self.filter.request(), self.json, for_people).await?;
        yes_or_no(!all.members.is_empty())
    }
}

fn print_field(members: &[Node], field: Field) -> Outcome<()> {
    let lines: Vec<_> = members
        .iter()
        .filter_map(|node| match field {
            Field::Name => Some(&*node.name),
            Field::Address => Some(&*node.address),
            Field::Ip => node.ip.as_deref(),
        })
        .map(printable)
        .collect();
    if lines.is_empty() { Ok(()) } else { print(&lines.join("\n")) }
}

/// Returns the table for files and pipes. Scripts read it, so its columns and its order are fixed.
pub fn plain_table(all: &client::Members) -> Table {
    // A node without a configured name is named after its address.
    let are_named = all.members.iter().any(|node| node.name != node.address);
    let rows = all.members.iter().map(|node| {
        let is_local = node.name == all.local;
        [
            node.name.clone(),
            node.status.clone(),
            role(node, "lighthouse"),
            if are_named { node.address.clone() } else { String::new() },
            datacenter(node),
            ping(node, is_local),
            if is_local { String::new() } else { span(node.age_millis) },
            tags(node),
        ]
    });
    Table::of(&["NAME", "STATUS", "ROLE", "ADDRESS", "DC", "PING", "HEARD", "TAGS"], rows)
}

/// Returns the text of the column ROLE. `voter` is the word for a voter that does not lead.
pub fn role(node: &Node, voter: &str) -> String {
    match (&*node.rank, node.is_lighthouse) {
        ("leader", _) => "leader",
        (_, true) => voter,
        (_, false) => "",
    }
    .to_owned()
}

pub fn datacenter(node: &Node) -> String {
    if node.datacenter == seafoam::DATACENTER_NONE {
        String::new()
    } else {
        node.datacenter.to_string()
    }
}

pub fn tags(node: &Node) -> String {
    let pairs: Vec<_> = node.tags.iter().map(|(key, value)| format!("{key}={value}")).collect();
    pairs.join(",")
}

pub fn ping(node: &Node, is_local: bool) -> String {
    let millis = node.ping_millis;
    if is_local {
        return "local".to_owned();
    }
    if millis < 0.0 {
        return if millis <= seafoam::PING_TIMED_OUT { "timeout" } else { "" }.to_owned();
    }
    if millis < 10.0 { format!("{millis:.1} ms") } else { format!("{millis:.0} ms") }
}
