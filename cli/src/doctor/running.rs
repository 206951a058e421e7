//! The statistics of a running node, which show whose packets it drops and which programs hang.

use std::collections::BTreeMap;

use seafoam::Config;

use super::finding::Finding;
use super::subject::{Running, Subject};
use crate::client::Request;
use crate::show::{count as counted, list};

/// Counters that rise when nodes do not meet, with the reason and the cure.
const TELLING: [(&str, &str, &str); 6] = [
    (
        "dropped_foreign_cluster",
        "packets of nodes with another cluster_name",
        "give all nodes the same cluster_name",
    ),
    (
        "dropped_sealed",
        "packets that are encrypted with a key that it does not have",
        "install the same keys on all nodes",
    ),
    ("dropped_unsealed", "packets that are not encrypted", "give all nodes the key"),
    (
        "conflicts",
        "claims of another running node to its name",
        "give each node its own name, or none",
    ),
    (
        "election_ignored",
        "votes of nodes with another configuration or another address",
        "give all nodes the same lighthouses, leader_scope and leader_lease_millis",
    ),
    (
        "resolve_failures",
        "names that did not resolve",
        "correct the names in initial_hosts and lighthouses",
    ),
];

pub async fn check(node: &Running) -> Vec<Finding> {
    let stats = match node.client.read::<BTreeMap<String, u64>>(Request::get("/stats")).await {
        Ok(stats) => stats,
        Err(error) => return vec![Finding::problem("running node", error.message, "read its log")],
    };
    let mut findings = read(&stats);
    let max_members = node.subject.number("max_members");
    findings.extend(max_members.and_then(|most| full_table(&stats, most.into())));
    let linked = Vec::from_iter(node.table.links.keys());
    if !linked.is_empty() {
        let text = format!("the running node has a one-way link to {}", list(&linked, 4));
        findings.push(Finding::problem("links", text, "check firewalls and routes on both hosts"));
    }
    findings
}

/// Reports the given keys that the running node has with other values.
pub fn differences(node: &Running, config: &Config, given: &Subject) -> Vec<Finding> {
    // A node reports these in another form than its configuration has them.
    let is_resolved = |key: &str| {
        ["listen_port", "advertise_address", "admin_address", "state_dir"].contains(&key)
            || key.ends_with("_file")
    };
    let keys = config.given().filter(|key| !is_resolved(key));
    keys.map(|key| (key, node.subject.get(key), given.get(key)))
        .filter(|(_, running, given)| running != given)
        .map(|(key, running, given)| {
            let text = format!("the node runs with {key} = {running:?}; not tested: {given:?}");
            Finding::note("configuration", text)
        })
        .collect()
}

/// Returns a problem if the running node has no room for another member. DEAD members and those that
/// have left make room.
fn full_table(stats: &BTreeMap<String, u64>, max_members: u64) -> Option<Finding> {
    let count = |name: &str| stats.get(name).copied().unwrap_or(0);
    let healthy = count("members_alive") + count("members_suspected");
    if healthy < max_members {
        return None;
    }
    let text = format!(
        "the member table of the running node is full with {healthy} members: it refuses new ones, which \
         do not appear in the cluster (max_members = {max_members}, members_refused = {})",
        count("members_refused")
    );
    Some(Finding::problem("member table", text, "raise max_members on all nodes"))
}

fn read(stats: &BTreeMap<String, u64>) -> Vec<Finding> {
    let count = |name: &str| stats.get(name).copied().unwrap_or(0);
    let telling = TELLING.iter().filter(|(name, ..)| count(name) > 0);
    let mut findings: Vec<_> = telling
        .map(|(name, what, cure)| {
            let text = format!(
                "since its start, the running node has seen {} {what} ({name})",
                count(name)
            );
            Finding::problem("running node", text, *cure)
        })
        .collect();
    if findings.is_empty() {
        findings.push(Finding::ok(
            "running node",
            "the running node has seen no packets with another cluster name or key",
        ));
    }
    if let refuted @ 1.. = count("refutations") {
        let times = counted(usize::try_from(refuted).unwrap_or(usize::MAX), "time");
        let text =
            format!("since its start, other members have suspected the running node {times}");
        findings.push(Finding::note("inbound", text));
    }
    let stuck = count("group_members_stuck");
    if stuck > 0 {
        let text = format!(
            "the running node waits for programs that do not read from their groups: {stuck} \
             (group_members_stuck)"
        );
        let cure =
            "find them in the log or on the live page of that node: they hang, or a handler waits";
        findings.push(Finding::problem("groups", text, cure));
    }
    findings
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::doctor::finding::Verdict;

    #[test]
    fn programs_that_do_not_read_are_a_problem() {
        let examined = |stuck| {
            let found = read(&BTreeMap::from([("group_members_stuck".to_owned(), stuck)]));
            found.into_iter().map(|it| (it.check, it.result)).collect::<Vec<_>>()
        };
        let healthy = ("running node", Verdict::Ok);
        assert_eq!(examined(0), [healthy]);
        assert_eq!(examined(2), [healthy, ("groups", Verdict::Problem)]);
    }

    #[test]
    fn a_full_table_is_a_problem() {
        let stats = |alive, dead| {
            let all = [("members_alive", alive), ("members_dead", dead), ("members_refused", 1)];
            all.map(|(name, count)| (name.to_owned(), count)).into()
        };
        assert_eq!(full_table(&stats(2, 1), 3), None);
        let finding = full_table(&stats(3, 0), 3).unwrap();
        assert!(finding.text.contains("max_members = 3"), "{}", finding.text);
    }
}
