//! Decisions by the store of the machine, with the nodes in one process. `cli/tests/test_machine.py` kills and
//! pauses real processes.

// Safety tests: never retried.

use std::time::Duration;

use seafoam::{Cluster, Error, ErrorCode, Event, LockOptions, REMEMBER_FOREVER, generate_key};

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
    let term = node.elected(after).wait_for(LONG).expect("a tenure in time").unwrap().term;
    node.work_returned(None, term);
    term
}

fn knows_leader(node: &Cluster, name: &str) {
    eventually(name, || node.leader().unwrap().is_some_and(|leader| &*leader.name == name));
}

#[test]
fn the_lead_moves_by_resignation_transfer_and_close() {
    let [a, b, idle] = nodes(["a", "b", "idle"]);
    let seen = events(&b);
    let first = elected(&a, 0);
    let waiting = b.elected(0);
    wait_for(&seen, "the leader", |it| matches!(it, Event::Leader { term, .. } if *term == first));
    knows_leader(&b, "a");
    a.resign().wait().unwrap();
    let second = waiting.wait_for(LONG).unwrap().unwrap().term;
    b.work_returned(None, second);
    knows_leader(&a, "b");
    b.transfer_leadership("a").wait().unwrap();
    let third = elected(&a, first);
    crash(a);
    let fourth = elected(&b, second);
    assert!([first, second, third, fourth].is_sorted_by(|one, next| one + 2048 <= *next));
    knows_leader(&idle, "b");
    b.transfer_leadership("idle").wait().unwrap();
    assert!(!b.is_leader());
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

/// An address for documentation (RFC 5737). A node on loopback cannot send to it.
const ELSEWHERE: &str = "192.0.2.1:9999";
/// Longer than a node needs to take a free lead.
const MOMENT: Duration = Duration::from_millis(500);

fn assert_ruled_out<T>(result: Option<Result<T, Error>>) {
    let error = result.expect("a result in time").err().expect("an error");
    assert_eq!(error.code(), ErrorCode::NotValid, "{error}");
    assert!(error.message().contains("on another machine"), "{error}");
    assert!(error.message().contains("Set listen_ip to 0.0.0.0"), "{error}");
}

#[test]
fn a_seed_on_another_machine_rules_out_all_decisions() {
    let on_loopback = config(&cluster_name()).listen_ip("127.0.0.1");
    let node = start(on_loopback.initial_hosts(["localhost:1", ELSEWHERE]));
    assert_ruled_out(node.elected(0).wait_for(LONG));
    assert_ruled_out(node.job("mailer").unwrap().elected(0).wait_for(LONG));
    assert_ruled_out(Some(node.group("feeds").unwrap().share_exclusively(["one"], 1)));
    assert_ruled_out(node.claim("invoices", REMEMBER_FOREVER).wait_for(LONG));
    assert_ruled_out(node.try_lock("report", LockOptions::default()).wait_for(LONG));
    assert_ruled_out(Some(node.map("sessions")));
}

#[test]
fn calls_wait_until_the_seeds_have_resolved() {
    for (host, is_here) in [("localhost:1", true), (ELSEWHERE, false)] {
        let file = temp_dir().join(cluster_name());
        let node =
            start(config(&cluster_name()).initial_hosts(vec![format!("file:{}", file.display())]));
        let (lead, job) = (node.elected(0), node.job("mailer").unwrap().elected(0));
        assert!(lead.wait_for(MOMENT).is_none());
        std::fs::write(&file, host).unwrap();
        for result in [lead.wait_for(LONG), job.wait_for(LONG)] {
            if is_here { assert!(matches!(result, Some(Ok(_)))) } else { assert_ruled_out(result) }
        }
        std::fs::remove_file(file).unwrap();
    }
}

#[test]
fn a_leader_stops_when_it_is_given_a_node_on_another_machine() {
    let add: fn(&Cluster) = |node| drop(node.add_node(ELSEWHERE).unwrap());
    let join: fn(&Cluster) = |node| drop(node.join(&[ELSEWHERE], MOMENT).wait());
    for give in [add, join] {
        let [node] = nodes(["a"]);
        let term = elected(&node, 0);
        give(&node);
        node.deposed(term).wait_for(LONG).expect("the end of the tenure").unwrap();
        assert_ruled_out(node.elected(0).wait_for(LONG));
    }
}

#[test]
fn nodes_with_one_name_exclude_each_other_whatever_their_keys() {
    let name = cluster_name();
    let [first, second] = [(); 2].map(|()| start(config(&name).keys(generate_key().unwrap())));
    elected(&first, 0);
    let waiting = second.elected(0);
    assert!(waiting.wait_for(MOMENT).is_none());
    crash(first);
    waiting.wait_for(LONG).expect("a tenure in time").unwrap();
}

/// Returns a new path for `store_dir`.
fn new_store() -> (String, std::path::PathBuf) {
    let path = temp_dir().join(cluster_name());
    (path.to_str().unwrap().to_owned(), path)
}

#[test]
fn a_node_leaves_the_store_alone_until_it_needs_a_decision() {
    let (text, path) = new_store();
    let node = start(config(&cluster_name()).store_dir(text));
    ready(&[&node], 1);
    node.broadcast(b"hello").unwrap();
    let _group = node.group("news").unwrap();
    assert!(!path.exists());
    assert_eq!(node.stats().unwrap().arbiter_requests, 0);
    assert_eq!(node.tasks().wait().unwrap().len(), 0);
    assert!(!path.exists(), "a list creates no store");

    assert!(node.claim("invoices", REMEMBER_FOREVER).wait().unwrap());
    assert!(path.exists());
    assert_eq!(node.leader().unwrap(), None, "a claim needs no leader");
    assert!(!node.is_valid(), "the store is no quorum");
    node.close().wait().unwrap();
    std::fs::remove_dir_all(path).unwrap();
}

#[test]
fn a_store_that_a_key_has_selected_keeps_its_claims_through_a_rotation() {
    let (text, path) = new_store();
    let [old, new, other] = [(); 3].map(|()| generate_key().unwrap());
    let with = |keys: &str| start(config("seafoam").store_dir(text.as_str()).keys(keys));
    let wins = |keys: &str| {
        let node = with(keys);
        let has_won = node.claim("invoices", REMEMBER_FOREVER).wait();
        node.close().wait().unwrap();
        has_won
    };
    assert!(wins(&old).unwrap());
    // The store gets the name that 0.7.0 has given it in a cluster without a name.
    let record = std::fs::read_to_string(path.join("keys").join("1")).unwrap();
    let (digest, store) = record.lines().nth(2).unwrap().split_once(' ').unwrap();
    std::fs::rename(path.join(store), path.join(format!("store-key-{digest}"))).unwrap();
    // This node decides nothing during the rotation.
    let idle = with(&old);
    idle.keyring().install(&new).unwrap();
    eventually("a read of the store", || idle.stats().unwrap().arbiter_requests > 0);
    idle.close().wait().unwrap();
    assert!(!wins(&new).unwrap());
    assert!(wins(&other).unwrap_err().message().contains("lacks that key"));
    std::fs::remove_dir_all(path).unwrap();
}

#[test]
fn a_store_that_is_deleted_in_use_gives_a_lock_no_second_holder() {
    let (name, (text, path)) = (cluster_name(), new_store());
    let [holder, late] = [(); 2].map(|()| start(config(&name).store_dir(text.as_str())));
    let held = holder.try_lock("report", LockOptions::default()).wait().unwrap();
    eventually("the deletion", || std::fs::remove_dir_all(&path).is_ok());
    let error = late.try_lock("report", LockOptions::default()).wait().unwrap_err();
    assert_eq!(error.code(), ErrorCode::NotValid, "{error}");
    assert!(error.message().contains("uses another store"), "{error}");
    eventually("the holder's calls fail", || {
        let claim = holder.claim_with("invoices", Some(REMEMBER_FOREVER), Some(MOMENT)).wait();
        claim.is_err_and(|it| it.code() == ErrorCode::NotValid && it.message().contains("deleted"))
    });
    drop(held);
    holder.close().wait().unwrap();
    eventually("a new store", || late.claim("invoices", REMEMBER_FOREVER).wait().is_ok());
    late.close().wait().unwrap();
    std::fs::remove_dir_all(path).unwrap();
}

// Safety test: never retried.
#[test]
fn a_node_that_closes_during_its_work_keeps_the_lead_until_the_work_has_ended() {
    let name = cluster_name();
    let [first, next] = [(); 2].map(|()| start(config(&name).leader_lease_millis(1000)));
    let tenure = first.leadership().next_timeout(LONG).unwrap().expect("a tenure");
    first.close().wait().unwrap();
    let successor = next.elected(0);
    assert!(successor.wait_for(Duration::from_secs(2)).is_none(), "two leases have passed");
    drop(tenure);
    successor.wait_for(LONG).expect("a tenure in time").unwrap();
}
