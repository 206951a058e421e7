//! Claims: of all calls with the same name, at most one returns true.

use std::time::Duration;

use crate::support::{millis, seconds};
use seafoam_proto::{ErrorCode, Result, limits};
use seafoam_sim::swarm_claims::{self, Keepers};
use seafoam_sim::{Cluster, Options};

const NAMES: [&str; 5] = ["a", "b", "c", "d", "e"];

fn start(voters: usize, disks: bool) -> Cluster {
    let options = Options::named(NAMES).seed(1).lighthouses(voters);
    Cluster::start(if disks { options.disks() } else { options }).unwrap()
}

fn claim_for(
    cluster: &mut Cluster,
    node: &str,
    name: &str,
    time: Option<Duration>,
) -> Result<bool> {
    let ticket = cluster.claim_with(node, name, time, None)?;
    cluster.run_until(seconds(31), |cluster| cluster.claimed(ticket).is_some()).unwrap();
    cluster.claimed(ticket).unwrap()
}

fn claim(cluster: &mut Cluster, node: &str, name: &str) -> Result<bool> {
    claim_for(cluster, node, name, None)
}

/// Lets each node claim a name twice at the same instant. Returns the number of winners.
fn race(cluster: &mut Cluster, name: &str, within: Duration) -> usize {
    let nodes: Vec<_> = cluster.running().map(str::to_owned).collect();
    let twice = nodes.iter().chain(&nodes);
    let tickets: Vec<_> = twice.map(|node| cluster.claim(node, name).unwrap()).collect();
    cluster.advance(within);
    tickets.iter().filter(|it| cluster.claimed(**it).unwrap().unwrap()).count()
}

#[test]
fn one_of_simultaneous_callers_wins_even_before_there_is_a_leader() {
    for (voters, disks) in [(3, true), (3, false), (1, true), (0, false)] {
        let mut cluster = start(voters, disks);
        assert_eq!(race(&mut cluster, "first", millis(2000)), 1, "{voters} voters");
        assert_eq!(cluster.leader(), None);
        for number in 0..50 {
            assert_eq!(race(&mut cluster, &format!("job {number}"), millis(1000)), 1);
        }
    }
}

#[test]
fn only_the_side_with_a_majority_decides() {
    let mut cluster = start(3, true);
    assert_eq!(claim(&mut cluster, "d", "before"), Ok(true));
    cluster.advance(seconds(1));
    cluster.cut(&["a", "d"], &["b", "c", "e"]).unwrap();
    assert_eq!(claim(&mut cluster, "d", "before"), Ok(false));
    let error = claim(&mut cluster, "d", "during").unwrap_err();
    assert_eq!(error.code(), ErrorCode::Timeout);
    let states = "it needs 2 votes: a voted for this call; b is dead or has left";
    assert!(error.message().contains(states), "{error}");
    // The call that timed out has returned its vote.
    cluster.heal();
    cluster.crash("b").unwrap();
    assert_eq!(claim(&mut cluster, "e", "during"), Ok(true));
}

#[test]
fn without_voters_each_side_of_a_cut_has_a_winner() {
    let mut cluster = start(0, false);
    cluster.advance(seconds(5));
    cluster.cut(&["a", "b"], &["c", "d", "e"]).unwrap();
    assert_eq!(claim(&mut cluster, "a", "job"), Ok(true));
    assert_eq!(claim(&mut cluster, "e", "job"), Ok(true));
}

#[test]
fn claims_survive_a_restart_of_all_nodes_one_by_one_without_disks() {
    for voters in [3, 0] {
        let mut cluster = start(voters, false);
        let names: Vec<_> = (0..200).map(|number| format!("job {number}")).collect();
        assert!(names.iter().all(|name| claim(&mut cluster, "e", name) == Ok(true)));
        for node in NAMES {
            cluster.restart(node, None).unwrap();
            cluster.advance(seconds(3));
        }
        assert!(names.iter().all(|name| claim(&mut cluster, "d", name) == Ok(false)), "{voters}");
    }
}

#[test]
fn only_disks_keep_claims_if_all_nodes_restart_at_once() {
    for disks in [true, false] {
        let mut cluster = start(3, disks);
        assert_eq!(claim(&mut cluster, "a", "job"), Ok(true));
        NAMES.iter().for_each(|node| cluster.crash(node).unwrap());
        NAMES[1..].iter().for_each(|node| cluster.restart(node, None).unwrap());
        assert_eq!(claim(&mut cluster, "b", "job"), Ok(!disks));
    }
}

#[test]
fn a_voter_without_its_memory_waits_for_the_one_that_has_the_claim() {
    let mut cluster = start(3, false);
    assert_eq!(claim(&mut cluster, "d", "first"), Ok(true));
    cluster.advance(seconds(2));
    cluster.cut(&["b", "e"], &["a", "c", "d"]).unwrap();
    assert_eq!(claim(&mut cluster, "d", "job"), Ok(true));
    cluster.advance(seconds(5));
    cluster.heal();
    cluster.cut(&["c", "d"], &["a", "b", "e"]).unwrap();
    cluster.restart("a", None).unwrap();
    let error = claim(&mut cluster, "e", "job").unwrap_err();
    assert!(error.message().contains("a must first copy the claims"), "{error}");
    cluster.heal();
    assert_eq!(claim(&mut cluster, "e", "job"), Ok(false));
}

#[test]
fn a_claim_expires_although_it_is_requested_continuously() {
    for voters in [3, 0] {
        let mut cluster = start(voters, true);
        let mut wins = Vec::new();
        for node in NAMES.iter().cycle().take(700) {
            if claim_for(&mut cluster, node, "job", Some(seconds(10))).unwrap() {
                wins.push(cluster.now());
            }
            cluster.advance(millis(50));
        }
        let gaps: Vec<_> = wins.windows(2).map(|pair| pair[1] - pair[0]).collect();
        let is_right = |gap: &Duration| (seconds(10)..millis(10_500)).contains(gap);
        assert!(gaps.len() >= 3 && gaps.iter().all(is_right), "{gaps:?}");
    }
}

#[test]
fn a_caller_that_crashes_with_all_votes_keeps_the_claim() {
    let mut cluster = start(3, true);
    assert_eq!(claim(&mut cluster, "d", "first"), Ok(true));
    cluster.advance(seconds(2));
    cluster.claim("d", "job").unwrap();
    cluster.crash("d").unwrap();
    cluster.advance(millis(100));
    assert_eq!(claim(&mut cluster, "e", "job"), Ok(false));
}

#[test]
fn a_caller_that_leaves_returns_its_votes() {
    let mut cluster = start(3, true);
    assert_eq!(claim(&mut cluster, "d", "first"), Ok(true));
    cluster.cut(&["d"], &["b", "c"]).unwrap();
    let ticket = cluster.claim("d", "job").unwrap();
    cluster.advance(millis(100));
    cluster.leave("d").unwrap();
    cluster.advance(seconds(1));
    assert_eq!(cluster.claimed(ticket).unwrap().unwrap_err().code(), ErrorCode::Closed);
    cluster.crash("b").unwrap();
    assert_eq!(claim(&mut cluster, "e", "job"), Ok(true));
}

#[test]
fn wrong_arguments_and_too_many_calls_are_refused() {
    let mut cluster = start(3, false);
    let long = "x".repeat(limits::CLAIM_NAME_BYTES + 1);
    for (name, remember) in [("", None), (&*long, None), ("job", Some(millis(999)))] {
        let error = cluster.claim_with("a", name, remember, None).unwrap_err();
        assert_eq!(error.code(), ErrorCode::InvalidConfig);
    }
    let call = |number| cluster.claim("d", &format!("job {number}")).unwrap();
    let tickets: Vec<_> = (0..limits::CLAIM_CALLS).map(call).collect();
    let over = |engine: &mut seafoam_proto::Engine, now| {
        engine.claim(now, "one more", (seconds(1), seconds(1)), 0)
    };
    assert_eq!(cluster.world().command(3, over).unwrap().unwrap_err().code(), ErrorCode::Busy);
    cluster.advance(seconds(5));
    assert!(tickets.iter().all(|ticket| cluster.claimed(*ticket) == Some(Ok(true))));
}

#[test]
fn a_cluster_without_claims_sends_nothing_about_them() {
    let mut cluster = start(3, true);
    cluster.world().record();
    cluster.advance(seconds(10));
    let sent = |cluster: &mut Cluster| {
        let kinds = cluster.world().take_recorded().into_iter().map(|(.., bytes)| bytes[7]);
        kinds.filter(|kind| (52..=57).contains(kind)).count()
    };
    assert_eq!(sent(&mut cluster), 0);
    assert_eq!(claim(&mut cluster, "a", "job"), Ok(true));
    cluster.advance(seconds(5));
    assert!(sent(&mut cluster) > 0);
    cluster.advance(seconds(30));
    assert_eq!(sent(&mut cluster), 0);
}

#[test]
fn no_fault_gives_a_name_a_second_winner() {
    for seed in 0..8 {
        let outcome = swarm_claims::run(seed);
        assert!(outcome.violations.is_empty() && outcome.counts[0].1 > 0, "{seed}: {outcome:?}");
    }
}

#[test]
fn the_scenario_finds_second_winners_if_disks_lose_what_they_have_synced() {
    let finds = |seed| {
        let violations = swarm_claims::run_with(seed, Keepers::LyingDisks).violations;
        violations.iter().any(|text| text.contains("second winner"))
    };
    assert!((0..12).any(finds));
}
