//! Judges the cluster by the rules of the live page (`health.js`). A test compares the two.

use std::collections::BTreeMap;

use serde::Serialize;

use crate::client::{Client, Leader, Members, Node, Problem, Quorum, Request};
use crate::outcome::Outcome;
use crate::show::{Screen, Style, count, list, printable};

/// How serious a finding is, worst first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum State {
    Problem,
    Warning,
    Ok,
}

/// One finding.
#[derive(Debug, Serialize)]
pub struct Headline {
    state: State,
    title: String,
    detail: String,
}

impl Headline {
    fn new(state: State, title: impl Into<String>, detail: impl Into<String>) -> Self {
        Self { state, title: title.into(), detail: detail.into() }
    }
}

/// The judgement of one node. This is also the output of `seafoam status --json`.
#[derive(Debug, Serialize)]
pub struct Health {
    pub state: State,
    local: String,
    leader: Option<String>,
    /// Number of members by status.
    members: BTreeMap<String, usize>,
    /// Worst first, and never empty.
    headlines: Vec<Headline>,
}

impl Health {
    /// Asks the node for leader and quorum. `all` must be its whole table.
    pub async fn ask(client: &Client, all: &Members) -> Outcome<Self> {
        let leader: Leader = client.read(Request::get("/leader")).await?;
        let quorum: Quorum = client.read(Request::get("/quorum")).await?;
        let mut members = BTreeMap::new();
        for node in &all.members {
            *members.entry(node.status.clone()).or_default() += 1;
        }
        let mut headlines = Vec::from_iter(all.problems.iter().map(of_problem));
        headlines.extend(of_quorum(&quorum));
        let is_explained = all.problems.iter().any(|problem| problem.blocks_election);
        if quorum.state == "valid"
            && quorum.basis == "listed"
            && leader.leader.is_none()
            && !is_explained
        {
            let detail = "An election should end within seconds.";
            headlines.push(Headline::new(State::Problem, "Nobody leads", detail));
        }
        headlines.extend(of_members(all));
        headlines.sort_by_key(|headline| headline.state);
        if headlines.is_empty() {
            let title = match members.get("alive") {
                Some(alive @ 2..) => format!("All {alive} members are healthy"),
                _ => format!("{} is alone", all.local),
            };
            headlines.push(Headline::new(State::Ok, title, ""));
        }
        let state = headlines.first().map_or(State::Ok, |headline| headline.state);
        let leader = leader.leader.map(|node| node.name);
        Ok(Self { state, local: all.local.clone(), leader, members, headlines })
    }

    /// Returns the state as a word, with the colour for it.
    pub const fn word(&self) -> (&'static str, Style) {
        match self.state {
            State::Problem => ("problem", Style::Bad),
            State::Warning => ("warning", Style::Warning),
            State::Ok => ("ok", Style::Good),
        }
    }

    /// Returns all titles, the detail of the first one, and the leader.
    pub fn summary(&self) -> String {
        let mut parts: Vec<_> = self.headlines.iter().map(|each| each.title.clone()).collect();
        let detail = self.headlines.first().map_or("", |first| first.detail.trim_end_matches('.'));
        if let Some(first) = parts.first_mut().filter(|_| !detail.is_empty()) {
            *first = format!("{first} ({detail})");
        }
        parts.extend(self.leader.iter().map(|name| format!("{name} leads")));
        printable(&parts.join("; "))
    }

    /// Returns the line of `seafoam status`.
    pub fn line(&self, screen: Screen) -> String {
        let (word, style) = self.word();
        format!("{}: {}", screen.paint(style, word), self.summary())
    }
}

fn of_problem(Problem { state, title, detail, fix, .. }: &Problem) -> Headline {
    let state = if state == "problem" { State::Problem } else { State::Warning };
    let detail = fix.as_ref().map_or_else(|| detail.clone(), |fix| format!("{detail} {fix}"));
    Headline::new(state, title, detail)
}

fn of_quorum(quorum: &Quorum) -> Option<Headline> {
    let Quorum { state, seen, needed, missing, .. } = quorum;
    if quorum.has_arbiter() {
        let (state, title) = match &**state {
            "valid" => return None,
            "forming" => (State::Warning, "Waiting for the first leader"),
            _ => (State::Problem, "No member leads by the arbiter"),
        };
        return Some(Headline::new(state, title, ""));
    }
    let (state, title) = match &**state {
        "invalid" if seen.len() >= *needed as usize => {
            (State::Warning, "The quorum is being restored".to_owned())
        }
        "invalid" => (State::Problem, "The quorum is lost".to_owned()),
        "forming" => (State::Warning, "Waiting for a quorum".to_owned()),
        _ if state == "fallback" || missing.is_empty() => return None,
        _ => (State::Warning, format!("{} missing", count(missing.len(), "voter"))),
    };
    let voters = count(seen.len() + missing.len(), "voter");
    let mut detail = format!("{} of {voters} can be reached, {needed} needed.", seen.len());
    if !missing.is_empty() {
        detail += &format!(" Missing: {}.", list(missing, 5));
    }
    Some(Headline::new(state, title, detail))
}

/// Returns the datacenters with several members, all of them dead.
fn lost_datacenters(members: &[Node]) -> Vec<u8> {
    let mut counts = BTreeMap::<u8, (usize, usize)>::new();
    for node in members {
        if node.datacenter != seafoam::DATACENTER_NONE && node.status != "left" {
            let (all, dead) = counts.entry(node.datacenter).or_default();
            *all += 1;
            *dead += usize::from(node.status == "dead");
        }
    }
    let lost = counts.into_iter().filter(|(_, (all, dead))| all == dead && *dead > 1);
    lost.map(|(number, _)| number).collect()
}

fn of_members(all: &Members) -> Vec<Headline> {
    let mut found = Vec::new();
    let mut add = |state, title: String, detail: &str| {
        found.push(Headline::new(state, title, detail));
    };
    let lost = lost_datacenters(&all.members);
    for number in &lost {
        add(State::Problem, format!("Datacenter {number} is lost"), "None of its members answers.");
    }
    let named = |has: &dyn Fn(&Node) -> bool| -> Vec<&str> {
        let others = all.members.iter().filter(|node| !lost.contains(&node.datacenter));
        others.filter(|node| has(node)).map(|node| &*node.name).collect()
    };
    match &*named(&|node| node.status == "dead") {
        [] => {}
        [name] => add(State::Problem, format!("{name} is dead"), ""),
        dead => {
            let title = format!("{} of {} members are dead", dead.len(), all.members.len());
            add(State::Problem, title, &list(dead, 4));
        }
    }
    let silent = named(&|node| node.status == "suspected");
    let stuck = named(&|node| !all.stuck_groups_of(node).is_empty());
    for (names, action, detail) in [
        (silent, "answer", "Suspected, and declared dead if the silence lasts."),
        (stuck, "read from a group", "The process hangs, or one of its handlers waits."),
    ] {
        if !names.is_empty() {
            let verb = if names.len() > 1 { "do" } else { "does" };
            add(State::Warning, format!("{} {verb} not {action}", list(&names, 2)), detail);
        }
    }
    let linked = Vec::from_iter(all.links.keys());
    if !linked.is_empty() {
        let detail = format!("To {}. Check firewalls and routes.", list(&linked, 4));
        add(State::Warning, count(linked.len(), "one-way link"), &detail);
    }
    found
}
