//! Leadership without voters, with the nodes in one process. `cli/tests/test_machine.py` kills and
//! pauses real processes.

use seafoam::{Cluster, ErrorCode, Event};

use crate::net_support::*;

/// Starts nodes with these names that know each other.
fn nodes<const COUNT: usize>(names: [&str; COUNT]) -> [Cluster; COUNT] {
    let (cluster, mut seeds) = (cluster_name(), Vec::<String>::new());
    let nodes = names.map(|name| {
        let node = start(config(&cluster).name(name).initial_hosts(seeds.clone()));
        seeds.push(address(&node));
        node
    });
    ready(&nodes.each_ref(), COUNT);
    nodes
}

fn elected(node: &Cluster, after: u64) -> u64 {
    node.elected(after).wait_for(LONG).expect("a tenure in time").unwrap().term
}

fn knows_leader(node: &Cluster, name: &str) {
    eventually(name, || node.leader().unwrap().is_some_and(|leader| &*leader.name == name));
}

#[test]
fn the_lead_moves_by_resignation_transfer_and_close() {
    let [a, b, idle] = nodes(["a", "b", "idle"]);
    let first = elected(&a, 0);
    let seen = events(&b);
    let waiting = b.elected(0);
    wait_for(&seen, "the leader", |it| matches!(it, Event::Leader { term, .. } if *term == first));
    knows_leader(&b, "a");
    let refused = a.transfer_leadership("idle").wait().map_err(|error| error.code());
    assert_eq!(
        (refused, a.is_leader(), b.is_leader()),
        (Err(ErrorCode::InvalidConfig), true, false)
    );

    a.resign().wait().unwrap();
    let second = waiting.wait_for(LONG).unwrap().unwrap().term;
    knows_leader(&a, "b");
    b.transfer_leadership("a").wait().unwrap();
    let third = elected(&a, first);
    crash(a);
    let fourth = elected(&b, second);
    assert!([first, second, third, fourth].is_sorted_by(|one, next| one + 2048 <= *next));
    assert_eq!((idle.is_leader(), idle.leader().unwrap()), (false, None), "it has not asked");
}

#[test]
fn clusters_with_different_names_have_a_leader_each() {
    let ([one], [other]) = (nodes(["a"]), nodes(["a"]));
    elected(&one, 0);
    elected(&other, 0);
    assert!(one.is_leader() && other.is_leader());
}

#[test]
fn a_node_that_other_machines_can_reach_asks_for_lighthouses() {
    let config = config(&cluster_name()).name("a").advertise_address("127.0.0.1:7000");
    let node = start(config.listen_ip("0.0.0.0").insecure(true));
    let error = node.elected(0).wait().unwrap_err();
    assert_eq!(error.code(), ErrorCode::NotValid);
    assert!(error.message().contains("SEAFOAM_LIGHTHOUSES=a=127.0.0.1:7000 "), "{error}");
}
