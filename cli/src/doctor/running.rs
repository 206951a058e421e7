//! The statistics of a running node, which show whose packets it drops and which programs hang.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use seafoam::Config;

use super::finding::Finding;
use super::subject::{Running, Subject};
use crate::client::Problem;
use crate::outcome::Outcome;
use crate::show::{count as counted, list};

/// Time for which counters are watched. A node retries its seeds at least every 10 s.
const WATCH_TIME: Duration = Duration::from_secs(12);
const WATCH_INTERVAL: Duration = Duration::from_millis(250);

type Stats = BTreeMap<String, u64>;

/// Counters that rise when nodes do not meet, with the reason and the cure.
const FAULT_COUNTERS: [(&str, &str, &str); 7] = [
    (
        "certificate_failures",
        "connections that failed because of a certificate",
        "its log names the peer and the cause",
    ),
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
    let (before, stats) = match watch(node).await {
        Ok(both) => both,
        Err(error) => return vec![Finding::problem("running node", error.message, "read its log")],
    };
    let mut findings = judge_counters(&before, &stats);
    findings.extend(super::certificate::of_running(&stats));
    let max_members = node.subject.number("max_members");
    findings.extend(max_members.and_then(|most| full_table(&stats, most.into())));
    findings.extend(node.table.problems.iter().map(reported));
    let has_arbiter = !node.subject.get("arbiter").is_empty();
    if has_arbiter && node.table.problems.iter().all(|problem| problem.check != "arbiter") {
        findings.push(Finding::ok("arbiter", "the running node reports no failure of the arbiter"));
    }
    let linked: Vec<_> = node.table.links.keys().collect();
    if !linked.is_empty() {
        let text = format!("the running node has a one-way link to {}", list(&linked, 4));
        findings.push(Finding::problem("links", text, "check firewalls and routes on both hosts"));
    }
    findings
}

/// Converts a problem that the node has found itself. One that resolves by itself is only a note.
fn reported(Problem { check, state, title, detail, fix, .. }: &Problem) -> Finding {
    let known = ["election", "voters", "voter lists", "claims", "jobs"]
        .into_iter()
        .find(|name| name == check);
    let (check, text) = (known.unwrap_or("running node"), format!("{title}: {detail}"));
    match fix {
        // The work is being done, by another member or by a later run.
        Some(fix) if check == "jobs" && state == "warning" => {
            Finding::note(check, format!("{text} {fix}"))
        }
        Some(fix) => Finding::problem(check, text, fix),
        None => Finding::note(check, text),
    }
}

/// Returns the statistics at the start and at the end of a watch. The watch ends early when every
/// counter of [`FAULT_COUNTERS`] is either 0 or has risen.
async fn watch(node: &Running) -> Outcome<(Stats, Stats)> {
    let before: Stats = node.client.get("/stats").await?;
    let (began, mut now) = (Instant::now(), before.clone());
    let is_undecided = |now: &Stats, name: &str| {
        before.get(name).is_some_and(|count| *count > 0 && now.get(name) == Some(count))
    };
    while FAULT_COUNTERS.iter().any(|(name, ..)| is_undecided(&now, name))
        && began.elapsed() < WATCH_TIME
    {
        tokio::time::sleep(WATCH_INTERVAL).await;
        now = node.client.get("/stats").await?;
    }
    Ok((before, now))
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

/// Returns a problem if the member table is full. Members that are dead or have left do not count,
/// because new ones replace them.
fn full_table(stats: &Stats, max_members: u64) -> Option<Finding> {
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

/// Returns the findings for the statistics. A fault counter is a problem only if it has risen since
/// `before`.
fn judge_counters(before: &Stats, stats: &Stats) -> Vec<Finding> {
    let count = |name: &str| stats.get(name).copied().unwrap_or(0);
    let raised = FAULT_COUNTERS.iter().filter(|(name, ..)| count(name) > 0);
    let mut findings: Vec<_> = raised
        .map(|(name, what, cure)| {
            let text = format!(
                "since its start, the running node has seen {} {what} ({name})",
                count(name)
            );
            if before.get(*name) == stats.get(*name) {
                let seconds = WATCH_TIME.as_secs();
                Finding::note("running node", format!("{text}, but none in the last {seconds} s"))
            } else {
                Finding::problem("running node", format!("{text}, and the number rises"), *cure)
            }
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
            let stats = Stats::from([("group_members_stuck".to_owned(), stuck)]);
            let found = judge_counters(&stats, &stats);
            found.into_iter().map(|finding| (finding.check, finding.result)).collect::<Vec<_>>()
        };
        let healthy = ("running node", Verdict::Ok);
        assert_eq!(examined(0), [healthy]);
        assert_eq!(examined(2), [healthy, ("groups", Verdict::Problem)]);
    }

    #[test]
    fn only_a_counter_that_still_rises_is_a_problem() {
        for (name, ..) in FAULT_COUNTERS {
            let stats = |count| Stats::from([(name.to_owned(), count)]);
            let results = |before, now| {
                let findings = judge_counters(&stats(before), &stats(now));
                findings.iter().map(|finding| finding.result).collect::<Vec<_>>()
            };
            assert_eq!(results(0, 0), [Verdict::Ok]);
            assert_eq!(results(3, 3), [Verdict::Note]);
            assert_eq!(results(3, 4), [Verdict::Problem]);
        }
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
