//! The health of the cluster as the node judges it, and `seafoam status`, which shows it in one line.

use std::collections::BTreeMap;
use std::sync::Arc;

use clap::Args;
use seafoam::unstable::{self, Observation, ObservedMember};
use seafoam::{NodeStatus, Validity, ValidityBasis, ValidityState};
use serde::Serialize;

use crate::client::{Client, Headline, Judgement, Leader, Members, Problem, Quorum, Target};
use crate::outcome::{Outcome, yes_or_no};
use crate::show::{Screen, Style, print, print_as_json, printable};

/// The judgement of one node. This is also the output of `seafoam status --json`.
#[derive(Debug, Serialize)]
pub struct Health {
    state: String,
    local: String,
    leader: Option<String>,
    /// Number of members by status.
    members: BTreeMap<String, usize>,
    /// Worst first, and never empty.
    headlines: Vec<Headline>,
}

impl Health {
    /// Returns the node's judgement. `all` must be its whole member table.
    pub async fn ask(client: &Client, all: &Members) -> Outcome<Self> {
        let Judgement { state, leader, headlines } = match &all.health {
            Some(judgement) => judgement.clone(),
            None => judge_older_node(client, all).await?,
        };
        let mut members = BTreeMap::new();
        for node in &all.members {
            *members.entry(node.status.clone()).or_default() += 1;
        }
        Ok(Self { state, local: all.local.clone(), leader, members, headlines })
    }

    /// Returns the state as a word, with the colour for it.
    pub fn word(&self) -> (&'static str, Style) {
        match &*self.state {
            "ok" => ("ok", Style::Good),
            "warning" => ("warning", Style::Warning),
            _ => ("problem", Style::Bad),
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

/// Applies the rules of the endpoint to a node before version 0.3.0, which reports only the facts.
async fn judge_older_node(client: &Client, all: &Members) -> Outcome<Judgement> {
    let Leader { leader, .. } = client.get("/leader").await?;
    let quorum = validity(client.get("/quorum").await?);
    let members = all.members.iter().map(|node| ObservedMember {
        name: &node.name,
        status: NodeStatus::from_word(&node.status).unwrap_or(NodeStatus::Unknown),
        datacenter: node.datacenter,
        is_stuck: !all.stuck_groups_of(node).is_empty(),
    });
    let finding = |Problem { check, state, title, detail, fix, .. }: &Problem| {
        unstable::Headline::of_problem(check, state == "problem", title, detail, fix.as_deref())
    };
    let observation = Observation {
        local: &all.local,
        members: members.collect(),
        one_way_links: all.links.keys().map(String::as_str).collect(),
        quorum: &quorum,
        has_leader: leader.is_some(),
        findings: all.problems.iter().map(finding).collect(),
        is_election_blocked: all.problems.iter().any(|problem| problem.blocks_election),
    };
    let convert = |unstable::Headline { check, state, title, detail }| Headline {
        check,
        state: state.word().to_owned(),
        title,
        detail,
    };
    let headlines: Vec<_> = observation.judge().into_iter().map(convert).collect();
    let state = headlines.first().map(|worst| worst.state.clone()).unwrap_or_default();
    Ok(Judgement { state, leader: leader.map(|node| node.name), headlines })
}

fn validity(quorum: Quorum) -> Validity {
    Validity {
        state: ValidityState::from_word(&quorum.state).unwrap_or(ValidityState::Invalid),
        basis: ValidityBasis::from_word(&quorum.basis).unwrap_or(ValidityBasis::Learned),
        seen: quorum.seen.into_iter().map(Arc::from).collect(),
        needed: quorum.needed,
        missing: quorum.missing.into_iter().map(Arc::from).collect(),
    }
}

/// Options of `seafoam status`.
#[derive(Args, Debug)]
pub struct Status {
    /// Print one line of JSON
    #[arg(long)]
    json: bool,

    #[command(flatten)]
    target: Target,
}

impl Status {
    pub async fn run(self) -> Outcome {
        let client = self.target.client().await?;
        let health = Health::ask(&client, &client.members_with_health().await?).await?;
        if self.json {
            print_as_json(&health)?;
        } else {
            print(&health.line(Screen::of_stdout()))?;
        }
        yes_or_no(health.state == "ok")
    }
}
