//! Voters that are replaced by an overlapping restart.

// Safety tests: never retried.

use super::lease;
use crate::net_support::{cluster_name, config, crash, free_ports, leave, ready, start};
use seafoam::{Cluster, Config, ErrorCode, REMEMBER_FOREVER};
use std::time::Duration;

/// Starts a sole voter whose entry is its own address. Returns it, and the configuration of a successor
/// for which that entry is another address.
fn sole_voter() -> (Cluster, Config) {
    let ports = free_ports(2);
    let same = config(&cluster_name()).name("a").leader_lease_millis(1000_u32);
    let same = same.lighthouses(vec![format!("a=127.0.0.1:{}", ports[0])]);
    let old = start(same.clone().listen_port(ports[0]));
    lease(&old);
    (old, same.listen_port(ports[1]))
}

#[test]
fn the_successor_of_a_running_sole_voter_closes_with_a_conflict() {
    let (old, successor) = sole_voter();
    let new = start(successor);
    assert!(!matches!(new.claim("task", REMEMBER_FOREVER).wait(), Ok(true)));
    let error = new.ready(9, false, Duration::from_secs(20)).wait().unwrap_err();
    assert_eq!(error.code(), ErrorCode::Conflict, "{error}");
    crash(old);
}

#[test]
fn with_wait_for_name_the_successor_leads_after_its_predecessor() {
    let (old, successor) = sole_voter();
    let new = start(successor.wait_for_name(true));
    let error = new
        .claim_with("task", Some(REMEMBER_FOREVER), Some(Duration::from_millis(2500)))
        .wait()
        .unwrap_err();
    assert!(error.message().contains("frees the name a"), "{error}");
    assert!(!new.is_leader());
    let term = lease(&old).term;
    crash(old);
    assert!(lease(&new).term > term);
    crash(new);
}

#[test]
fn a_process_with_another_port_of_the_range_takes_the_place_of_the_voter() {
    // Both ports of the range must be reserved, because other tests run concurrently.
    let mut pairs = std::iter::repeat_with(|| free_ports(2));
    let port = pairs.find(|ports| ports[1] == ports[0] + 1).unwrap()[0];
    let worker = config(&cluster_name()).leader_lease_millis(1000_u32);
    let mut worker = worker.lighthouses(vec![format!("127.0.0.1:{port}")]);
    worker.set("listen_port", &format!("{port}-{}", port + 1)).unwrap();
    let old = start(worker.clone());
    lease(&old);
    let new = start(worker);
    ready(&[&old, &new], 2);
    leave(&old);
    crash(old);
    lease(&new);
    assert_eq!(new.claim("task", REMEMBER_FOREVER).wait(), Ok(true));
    crash(new);
}
