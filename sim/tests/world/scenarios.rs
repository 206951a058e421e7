//! The measuring scenarios, with small clusters and few trials.

use seafoam_sim::scenario::{self, Plan, Report, Sample, interval};

fn plan(nodes: usize, trials: usize) -> Plan {
    Plan {
        seeds: 0..2,
        nodes: vec![nodes],
        trials,
        jobs: 2,
        sealed: false,
        only: String::new(),
        progress: |_| {},
    }
}

fn cell(report: &Report, row: usize, column: &str) -> f64 {
    let place = report.columns.iter().position(|name| *name == column).unwrap();
    report.rows[row][place].parse().unwrap()
}

#[test]
fn a_silent_host_is_detected_after_a_killed_process_and_within_three_seconds() {
    let silent = scenario::silent(&plan(10, 8));
    let crash = scenario::crash(&plan(10, 8));
    assert_eq!(cell(&silent, 0, "deaths"), 16.0);
    assert!(cell(&silent, 0, "all max") < 3.0, "{silent:?}");
    assert!(cell(&crash, 0, "all p50") < cell(&silent, 0, "all p50"), "{crash:?} {silent:?}");
    assert!(cell(&crash, 0, "first p50") <= cell(&crash, 0, "all p50"));
}

#[test]
fn a_host_is_declared_dead_after_two_silent_seconds_but_not_after_one() {
    let pause = scenario::pause(&plan(10, 10));
    assert_eq!(pause.rows[0][0], "host silent 1.0 s");
    assert_eq!(cell(&pause, 0, "called DEAD"), 0.0, "{pause:?}");
    assert_eq!(pause.rows[2][0], "host silent 2.0 s");
    assert!(cell(&pause, 2, "called DEAD") > 5.0, "the control: {pause:?}");
}

#[test]
#[ignore = "long"]
fn the_other_scenarios_report_every_case() {
    let broadcast = scenario::broadcast(&plan(12, 3));
    assert_eq!((cell(&broadcast, 0, "missed"), cell(&broadcast, 0, "deliveries")), (0.0, 66.0));
    assert!(cell(&scenario::join(&plan(12, 1)), 0, "max") < 3.0);
    let steady = scenario::steady(&plan(12, 1));
    assert!((1.9..2.2).contains(&cell(&steady, 0, "datagrams/s a node")), "{steady:?}");
    assert_eq!(scenario::loss(&plan(6, 1)).rows.len(), 4);
    assert_eq!(scenario::partition(&plan(6, 1)).rows.len(), 4);
    let evidence = scenario::evidence(&plan(8, 1));
    assert!(cell(&evidence, 0, "max") < cell(&evidence, 0, "counts for"), "{evidence:?}");
    assert_eq!(cell(&evidence, 2, "not VALID"), 0.0, "{evidence:?}");
    // Copies of beacons still spread after the cut. Each copy carries its age, so they do not delay
    // the detection.
    let cut = scenario::cut(&plan(8, 60));
    assert!(cell(&cut, 0, "max") <= cell(&cut, 0, "bound") + 0.02, "{cut:?}");
    assert!(cell(&cut, 0, "max ") <= 4.0, "{cut:?}");
    assert_eq!(cell(&cut, 0, "others INVALID"), 0.0, "{cut:?}");
    let beacons = scenario::beacons(&plan(8, 1));
    // Beacons travel on PINGs, so a cluster with lighthouses also sends more of them.
    assert!(cell(&beacons, 1, "bytes/s a node") < cell(&beacons, 0, "bytes/s a node") + 220.0);
}

#[test]
fn a_leader_is_replaced_in_time_and_survives_bad_links() {
    let failover = scenario::failover(&plan(6, 2));
    assert_eq!(
        failover.rows.len(),
        8,
        "four ways to end a leader, with three and five lighthouses"
    );
    for (row, most) in [(0, 3.6), (2, 3.6), (4, 0.5), (6, 0.5)] {
        assert_eq!(cell(&failover, row, "trials"), 4.0);
        assert!(cell(&failover, row, "max") < most, "{failover:?}");
        assert_eq!(cell(&failover, row, "two at once"), 0.0);
    }
    assert!(
        cell(&failover, 0, "p50") > cell(&failover, 4, "max"),
        "a new leader waits for the end of the lease"
    );
    let tails = Plan { only: "behind one link".into(), ..plan(5, 1) };
    let tenures = scenario::tenures(&tails);
    assert_eq!((tenures.rows.len(), cell(&tenures, 0, "runs")), (1, 2.0));
    assert_eq!(cell(&tenures, 0, "changes"), 0.0, "{tenures:?}");
}

#[test]
fn a_large_cluster_with_voters_rests_and_loses_its_quorum_in_time() {
    let lead = scenario::lead(&Plan { sealed: true, seeds: 0..1, ..plan(300, 1) });
    assert!(lead.broken.is_empty() && cell(&lead, 0, "median bytes/s") <= 300.0, "{lead:?}");
    assert!(cell(&lead, 0, "quorum lost, s") <= 5.0 + 9.0 / 4.0, "{lead:?}");
}

/// The traffic of a node at rest does not depend on the size of the cluster.
#[test]
#[ignore = "long"]
fn traffic_per_node_at_rest_is_the_same_in_clusters_of_10_and_300() {
    let scale = scenario::scale(&Plan { nodes: vec![10, 100, 300], ..plan(10, 1) });
    assert_eq!((scale.rows.len(), scale.broken.len()), (3, 0), "{scale:?}");
    for row in 0..3 {
        assert!((80.0..120.0).contains(&cell(&scale, row, "bytes/s a node")), "{scale:?}");
        assert_eq!(cell(&scale, row, "missed"), 0.0, "{scale:?}");
        assert!(cell(&scale, row, "killed to DEAD by all s p50") < 2.0, "{scale:?}");
    }
}

#[test]
fn the_cost_of_one_member_grows_no_faster_than_the_cluster() {
    let only = "plain: one".into();
    let events = scenario::events(&Plan { nodes: vec![20, 60], only, ..plan(0, 1) });
    assert_eq!((events.rows.len(), events.broken.len()), (6, 0), "{events:?}");
}

#[test]
#[ignore = "long"]
fn no_cost_grows_faster_than_its_event_needs() {
    for sealed in [false, true] {
        let events = scenario::events(&Plan { nodes: vec![50, 150], sealed, ..plan(0, 6) });
        assert_eq!((events.rows.len(), events.broken.len()), (60, 0), "{events:?}");
    }
}

/// A leader that gives up during a renewal must release the records of that renewal. Otherwise the
/// next leader waits for their end, 3 s. Seed 57 has such a case.
#[test]
fn a_leader_that_gives_up_during_a_renewal_releases_its_records() {
    for only in ["hands over", "resigns"] {
        let plan = Plan { seeds: 57..58, trials: 10, only: only.into(), ..plan(6, 1) };
        let failover = scenario::failover(&plan);
        for row in 0..failover.rows.len() {
            assert!(cell(&failover, row, "max") < 0.5, "{failover:?}");
        }
    }
}

#[test]
fn percentiles_and_confidence_intervals_have_the_textbook_values() {
    let sample = Sample::of((1..=100).rev().map(f64::from).collect());
    assert_eq!((sample.at(50), sample.at(99), sample.at(100)), (50.0, 99.0, 100.0));
    assert_eq!(sample.mean(), 50.5);
    let (low, high) = interval(0, 1000);
    assert!(low < 1e-9 && (high - 0.383).abs() < 0.01, "{high}");
}

#[test]
fn a_cluster_with_prefilled_tables_behaves_like_one_that_joined() {
    let large = scenario::large(&plan(60, 2));
    assert!(large.broken.is_empty(), "{:?}", large.broken);
    assert_eq!((cell(&large, 0, "missed"), cell(&large, 0, "told DEAD wrongly")), (0.0, 0.0));
    assert!((1.9..2.2).contains(&cell(&large, 0, "datagrams/s a node")), "{large:?}");
    assert!(cell(&large, 0, "killed max") < 2.0, "{large:?}");
    assert!(cell(&large, 0, "silent max") < 3.0, "{large:?}");
    assert!(cell(&large, 0, "known to all, s") < 2.0, "{large:?}");
    // Four of the 60 members are dead. If every other member contacted them, each would send some
    // 300 bytes a second more than at rest.
    let (rest, dead) = (cell(&large, 0, "bytes/s a node"), cell(&large, 0, "with dead ones"));
    assert!(dead < rest + 80.0, "{large:?}");
}
