//! The table of members for people: the health of the cluster, then the members in trouble, then as
//! many others as fit.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Instant;

use super::health::Health;
use super::members::{Filter, datacenter, ping, role, tags};
use crate::client::{About, Client, Member, Members, Node, Request, Why};
use crate::outcome::{NO, Outcome};
use crate::show::{Cell, Screen, Style, Table, count, cut, span};

/// Maximum number of members whose trouble is looked up. Each takes a request.
const MAX_EXPLAINED: usize = 50;
/// Lines around the rows: health, heading, footer, and the prompt of the shell.
const FRAME_LINES: usize = 4;

const HEADINGS: [&str; 12] = [
    "NAME", "STATUS", "NOTE", "ROLE", "ADDRESS", "DC", "PING", "PROGRAM", "PROCESS", "UP",
    "SEAFOAM", "TAGS",
];
/// Columns that a narrow terminal omits, the least important one first.
const OPTIONAL: [&str; 9] =
    ["SEAFOAM", "PING", "TAGS", "DC", "ADDRESS", "UP", "PROGRAM", "PROCESS", "ROLE"];

/// What a node reported at one moment.
pub struct Overview {
    health: Health,
    /// The selected members, in the order of their urgency.
    selected: Members,
    reasons: BTreeMap<String, Why>,
    taken: Instant,
}

impl Overview {
    pub async fn ask(client: &Client, filter: &Filter) -> Outcome<Self> {
        let mut selected: Members = client.read(filter.request()).await?;
        let health = if filter.is_empty() && !selected.is_health_pending {
            Health::of(&selected)
        } else {
            Health::of(&client.members_with_health().await?)
        };
        selected.sort_by_urgency();
        let mut reasons = BTreeMap::new();
        for node in selected.members.iter().filter(|node| node.is_silent()).take(MAX_EXPLAINED) {
            match client.read::<Member>(Request::member(&node.name)).await {
                Ok(member) => reasons.extend(member.why.map(|why| (node.name.clone(), why))),
                Err(failure) if failure.exit == NO => {} // it was removed meanwhile
                Err(failure) => return Err(failure),
            }
        }
        Ok(Self { health, selected, reasons, taken: Instant::now() })
    }

    pub fn local(&self) -> &str {
        &self.selected.local
    }

    pub const fn is_empty(&self) -> bool {
        self.selected.members.is_empty()
    }

    /// Returns the lines, with the durations of this moment. They fit the screen.
    pub fn render(&self, screen: Screen) -> String {
        let members = &self.selected.members;
        let max_rows = screen.height.map_or(usize::MAX, |lines| lines.saturating_sub(FRAME_LINES));
        let (shown, hidden) = members.split_at(max_rows.max(1).min(members.len()));
        let mut table = Table::of(&HEADINGS, shown.iter().map(|node| self.row(node)));
        let omitted = table.omit_to_fit(&self.optional(), screen);
        let width = screen.width.unwrap_or(usize::MAX);
        let (word, style) = self.health.word();
        let summary = cut(&self.health.summary(), width.saturating_sub(word.len() + 2));
        let mut text =
            format!("{}: {summary}\n{}", screen.paint(style, word), table.render(screen));
        if let Some(footer) = self.footer(hidden, &omitted) {
            text += &screen.paint(Style::Past, &cut(&footer, width));
            text.push('\n');
        }
        text
    }

    /// Returns the columns to omit, the least important one first.
    fn optional(&self) -> [&'static str; 9] {
        let running = self.selected.members.iter().filter(|node| node.is_healthy());
        let versions = running.map(|node| node.about().map(|about| &about.version));
        let mut optional = OPTIONAL;
        if versions.collect::<BTreeSet<_>>().len() > 1 {
            // During an upgrade, SEAFOAM is omitted only after the next four columns.
            optional[..5].rotate_left(1);
        }
        optional
    }

    fn footer(&self, hidden: &[Node], omitted: &[&str]) -> Option<String> {
        let mut parts = Vec::new();
        if !hidden.is_empty() {
            let more = count(hidden.len(), "more member");
            parts.push(
                match hidden.iter().filter(|node| self.selected.is_troubled(node)).count() {
                    0 => more,
                    troubled => format!("{more} ({troubled} in trouble)"),
                },
            );
        }
        parts.extend(omitted.iter().map(|heading| (*heading).to_owned()));
        (!parts.is_empty()).then(|| format!("`members --all` adds {}", parts.join(", ")))
    }

    fn row(&self, node: &Node) -> [Cell; 12] {
        let why = self.reasons.get(&node.name);
        let elapsed = u64::try_from(self.taken.elapsed().as_millis()).unwrap_or(0);
        let status = match why {
            Some(why) => {
                format!("{} {}", node.status, span(why.since_millis.saturating_add(elapsed)))
            }
            None => node.status.clone(),
        };

        let about = |text: fn(&About) -> String| node.about().map(text).unwrap_or_default();
        let is_local = node.name == self.selected.local;
        [
            node.name.as_str().into(),
            Cell(status, Style::of_status(&node.status)),
            Cell(self.note(node, why), Style::Warning),
            role(node, "voter").into(),
            if node.address == node.name { "" } else { &node.address }.into(),
            datacenter(node).into(),
            if node.is_healthy() { ping(node, is_local) } else { String::new() }.into(),
            about(|about| about.program.clone()).into(),
            about(|about| format!("{}@{}", about.pid, about.host)).into(),
            if node.is_healthy() {
                about(|about| span(about.uptime_millis()))
            } else {
                String::new()
            }
            .into(),
            about(|about| format!("{} {}", about.version, about.language)).into(),
            tags(node).into(),
        ]
    }

    fn note(&self, node: &Node, why: Option<&Why>) -> String {
        let stuck = self.selected.stuck_groups_of(node);
        match why.map(Why::verdict) {
            Some("gone") => "process ended".to_owned(),
            Some("hung") => "paused, or no UDP".to_owned(),
            Some("silent") => "host silent".to_owned(),
            _ if !stuck.is_empty() => format!("does not read {}", stuck.join(",")),
            _ if self.selected.links.contains_key(&node.name) => "one-way link".to_owned(),
            _ => String::new(),
        }
    }
}
