//! The rules that judge the health of a cluster. The endpoint applies them for the command and the live
//! page.

use std::collections::BTreeMap;

use super::wording::{count, list};
use crate::{DATACENTER_NONE, NodeStatus, Validity, ValidityBasis, ValidityState};

/// How serious a finding is, worst first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum HealthState {
    /// Something does not work.
    Problem,
    /// Something is at risk, or is not ready yet.
    Warning,
    /// No action is needed.
    Ok,
}

impl HealthState {
    /// Returns the name of the state in JSON and in the output of the command.
    #[must_use]
    pub(super) const fn word(self) -> &'static str {
        match self {
            Self::Problem => "problem",
            Self::Warning => "warning",
            Self::Ok => "ok",
        }
    }
}

/// One finding.
#[derive(Clone, Debug)]
pub(super) struct Headline {
    /// Its subject, for scripts.
    pub(super) check: String,
    /// How serious it is.
    pub(super) state: HealthState,
    /// One line.
    pub(super) title: String,
    /// Whole sentences, or an empty text.
    pub(super) detail: String,
}

impl Headline {
    pub(super) fn new(check: &str, state: HealthState, title: &str, detail: &str) -> Self {
        Self { check: check.to_owned(), state, title: title.to_owned(), detail: detail.to_owned() }
    }

    /// Converts an entry of `problems` in the response to `GET /members`.
    #[must_use]
    pub(super) fn of_problem(
        check: &str,
        is_severe: bool,
        title: &str,
        detail: &str,
        fix: Option<&str>,
    ) -> Self {
        let state = if is_severe { HealthState::Problem } else { HealthState::Warning };
        let detail = fix.map_or_else(|| detail.to_owned(), |fix| format!("{detail} {fix}"));
        Self::new(check, state, title, &detail)
    }
}

/// A row of the member table.
pub(super) struct ObservedMember<'a> {
    /// Its name.
    pub(super) name: &'a str,
    /// Its status.
    pub(super) status: NodeStatus,
    /// Its datacenter.
    pub(super) datacenter: u8,
    /// Whether its application does not read from a group.
    pub(super) is_stuck: bool,
}

/// The state of the cluster, as one node sees it.
pub(super) struct Observation<'a> {
    /// Name of that node.
    pub(super) local: &'a str,
    /// Its whole member table.
    pub(super) members: Vec<ObservedMember<'a>>,
    /// The members at the other ends of one-way links.
    pub(super) one_way_links: Vec<&'a str>,
    /// Its quorum.
    pub(super) quorum: &'a Validity,
    /// Whether a leader was announced.
    pub(super) has_leader: bool,
    /// Its findings about voters, arbiter and claims.
    pub(super) findings: Vec<Headline>,
    /// Whether one of these explains why nobody leads.
    pub(super) is_election_blocked: bool,
}

impl Observation<'_> {
    /// Returns at least one headline, worst first.
    #[must_use]
    pub(super) fn judge(&self) -> Vec<Headline> {
        let mut headlines = self.findings.clone();
        headlines.extend(of_quorum(self.quorum));
        let can_elect =
            self.quorum.state == ValidityState::Valid && self.quorum.basis == ValidityBasis::Listed;
        // A node without peers has a quorum under a leader that is not a member.
        let has_leader = self.has_leader || (self.quorum.has_arbiter() && self.members.len() == 1);
        if can_elect && !has_leader && !self.is_election_blocked {
            let detail = "An election should end within seconds.";
            headlines.push(Headline::new("leader", HealthState::Problem, "Nobody leads", detail));
        }
        headlines.extend(self.of_members());
        headlines.sort_by_key(|headline| headline.state);
        if headlines.iter().all(|headline| headline.state == HealthState::Ok) {
            let alive = self.members.iter().filter(|member| member.status == NodeStatus::Alive);
            let (check, title) = match alive.count() {
                alive @ 2.. => ("healthy", format!("All {alive} members are healthy")),
                _ => ("alone", format!("{} is alone", self.local)),
            };
            headlines.insert(0, Headline::new(check, HealthState::Ok, &title, ""));
        }
        headlines
    }

    /// Returns the datacenters with several members, all of them dead.
    fn lost_datacenters(&self) -> Vec<u8> {
        let mut counts = BTreeMap::<u8, (usize, usize)>::new();
        for member in &self.members {
            if member.datacenter != DATACENTER_NONE && member.status != NodeStatus::Left {
                let (all, dead) = counts.entry(member.datacenter).or_default();
                *all += 1;
                *dead += usize::from(member.status == NodeStatus::Dead);
            }
        }
        let lost = counts.into_iter().filter(|(_, (all, dead))| all == dead && *dead > 1);
        lost.map(|(number, _)| number).collect()
    }

    /// Returns the headlines about lost datacenters, about dead, suspected and stuck members, and
    /// about one-way links.
    fn of_members(&self) -> Vec<Headline> {
        let mut found = Vec::new();
        let mut add = |check, state, title: String, detail: &str| {
            found.push(Headline::new(check, state, &title, detail));
        };
        let lost = self.lost_datacenters();
        for number in &lost {
            let title = format!("Datacenter {number} is lost");
            add("datacenter", HealthState::Problem, title, "None of its members answers.");
        }
        // Members of a lost datacenter are covered by its headline.
        let names_where = |has: fn(&ObservedMember<'_>) -> bool| -> Vec<&str> {
            let others = self.members.iter().filter(|member| !lost.contains(&member.datacenter));
            others.filter(|member| has(member)).map(|member| member.name).collect()
        };
        match &*names_where(|member| member.status == NodeStatus::Dead) {
            [] => {}
            [name] => add("dead", HealthState::Problem, format!("{name} is dead"), ""),
            dead => {
                let title = format!("{} of {} members are dead", dead.len(), self.members.len());
                add("dead", HealthState::Problem, title, &list(dead, 4));
            }
        }
        let silent = names_where(|member| member.status == NodeStatus::Suspected);
        let stuck = names_where(|member| member.is_stuck);
        for (check, names, action, detail) in [
            ("suspected", silent, "answer", "Suspected, and declared dead if the silence lasts."),
            (
                "groups",
                stuck,
                "read from a group",
                "The process hangs, or one of its handlers waits.",
            ),
        ] {
            if !names.is_empty() {
                let verb = if names.len() > 1 { "do" } else { "does" };
                let title = format!("{} {verb} not {action}", list(&names, 2));
                add(check, HealthState::Warning, title, detail);
            }
        }
        let linked = &self.one_way_links;
        if !linked.is_empty() {
            let detail = format!("To {}. Check firewalls and routes.", list(linked, 4));
            add("links", HealthState::Warning, count(linked.len(), "one-way link"), &detail);
        }
        found
    }
}

/// Returns the headline about the quorum, or `None` if nothing is missing.
fn of_quorum(quorum: &Validity) -> Option<Headline> {
    use HealthState::{Problem, Warning};
    let Validity { state, seen, needed, missing, .. } = quorum;
    if quorum.has_arbiter() {
        let (state, title) = match state {
            ValidityState::Valid | ValidityState::Fallback => return None,
            ValidityState::Forming => (Warning, "Waiting for the first leader"),
            ValidityState::Invalid => (Problem, "No member leads by the arbiter"),
        };
        return Some(Headline::new("quorum", state, title, ""));
    }
    let (state, title) = match state {
        ValidityState::Invalid if seen.len() >= *needed as usize => {
            (Warning, "The quorum is being restored".to_owned())
        }
        ValidityState::Invalid => (Problem, "The quorum is lost".to_owned()),
        ValidityState::Forming => (Warning, "Waiting for a quorum".to_owned()),
        ValidityState::Valid if !missing.is_empty() => {
            (Warning, format!("{} missing", count(missing.len(), "voter")))
        }
        ValidityState::Valid | ValidityState::Fallback => return None,
    };
    let voters = count(seen.len() + missing.len(), "voter");
    let mut detail = format!("{} of {voters} can be reached, {needed} needed.", seen.len());
    if !missing.is_empty() {
        detail += &format!(" Missing: {}.", list(missing, 5));
    }
    Some(Headline::new("quorum", state, &title, &detail))
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;
    use crate::NodeStatus::{Alive, Dead, Left, Suspected};

    fn member(name: &str, status: NodeStatus) -> ObservedMember<'_> {
        ObservedMember { name, status, datacenter: DATACENTER_NONE, is_stuck: false }
    }

    fn member_in(datacenter: u8, name: &str, status: NodeStatus) -> ObservedMember<'_> {
        ObservedMember { datacenter, ..member(name, status) }
    }

    fn quorum(state: ValidityState, seen: &[&str], missing: &[&str]) -> Validity {
        let names = |names: &[&str]| names.iter().copied().map(Arc::from).collect();
        let (seen, missing) = (names(seen), names(missing));
        Validity { state, basis: ValidityBasis::Listed, seen, needed: 2, missing }
    }

    /// Returns the view of the member `a`, without a leader.
    fn view<'a>(quorum: &'a Validity, others: Vec<ObservedMember<'a>>) -> Observation<'a> {
        Observation {
            local: "a",
            members: std::iter::once(member("a", Alive)).chain(others).collect(),
            one_way_links: Vec::new(),
            quorum,
            has_leader: false,
            findings: Vec::new(),
            is_election_blocked: false,
        }
    }

    fn judged(observation: &Observation<'_>) -> String {
        let headlines = observation.judge();
        let titles: Vec<_> = headlines.iter().map(|headline| headline.title.as_str()).collect();
        format!("{}: {}", headlines[0].state.word(), titles.join("; "))
    }

    #[test]
    fn the_quorum_and_the_leader_are_judged() {
        let valid = quorum(ValidityState::Valid, &["a", "b"], &[]);
        let mut healthy = view(&valid, vec![member("b", Alive), member("c", Left)]);
        assert_eq!(judged(&healthy), "problem: Nobody leads");
        healthy.has_leader = true;
        assert_eq!(judged(&healthy), "ok: All 2 members are healthy");

        let reduced = quorum(ValidityState::Valid, &["a", "b"], &["c"]);
        let others = vec![member("b", Alive), member("c", Dead)];
        let led = Observation { has_leader: true, ..view(&reduced, others) };
        assert_eq!(judged(&led), "problem: c is dead; 1 voter missing");

        let invalid = |seen, missing| quorum(ValidityState::Invalid, seen, missing);
        for (quorum, expected) in [
            (quorum(ValidityState::Fallback, &[], &[]), "ok: a is alone"),
            (Validity { basis: ValidityBasis::Learned, ..valid.clone() }, "ok: a is alone"),
            (quorum(ValidityState::Forming, &["a", "b"], &[]), "warning: Waiting for a quorum"),
            (invalid(&["a"], &["b", "c"]), "problem: The quorum is lost"),
            (invalid(&["a", "b"], &[]), "warning: The quorum is being restored"),
            (invalid(&[], &["(arbiter)"]), "problem: No member leads by the arbiter"),
        ] {
            assert_eq!(judged(&view(&quorum, Vec::new())), expected);
        }
    }

    #[test]
    fn a_finding_that_blocks_the_election_replaces_nobody_leads() {
        let valid = quorum(ValidityState::Valid, &["a", "b"], &[]);
        let mut observation = view(&valid, vec![member("b", Alive)]);
        observation.findings.push(Headline::of_problem("voters", false, "Slow", "Cause.", None));
        assert_eq!(judged(&observation), "problem: Nobody leads; Slow");
        observation.findings.push(Headline::of_problem("voters", true, "Blocked", "Cause.", None));
        observation.is_election_blocked = true;
        assert_eq!(judged(&observation), "problem: Blocked; Slow");
    }

    #[test]
    fn members_in_trouble_are_summarised() {
        let none = quorum(ValidityState::Fallback, &[], &[]);
        let lost = || [member_in(1, "x", Dead), member_in(1, "y", Dead)].into_iter();
        let others = lost().chain([member_in(1, "z", Left), member_in(2, "w", Dead)]).collect();
        assert_eq!(judged(&view(&none, others)), "problem: Datacenter 1 is lost; w is dead");

        let others = lost().chain([member_in(1, "z", Suspected)]).collect();
        let expected = "problem: 2 of 4 members are dead; z does not answer";
        assert_eq!(judged(&view(&none, others)), expected);

        let others = ["b", "c", "d", "e"].map(|name| member(name, Suspected)).into();
        assert_eq!(judged(&view(&none, others)), "warning: b, c and 2 others do not answer");

        let stuck = ObservedMember { is_stuck: true, ..member("b", Alive) };
        let linked = Observation { one_way_links: vec!["b"], ..view(&none, vec![stuck]) };
        assert_eq!(judged(&linked), "warning: b does not read from a group; 1 one-way link");
    }
}
