//! `Cluster`, the interface for tests of programs: names, time, faults and errors.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::support::{seconds, wait_for_leader};
use seafoam_proto::{Config, ErrorCode, Event, EventKinds, GroupEvent, NodeStatus};
use seafoam_sim::cluster::{HoldState, LockOptions, TaskOptions};
use seafoam_sim::{Cluster, Options};

fn settled(options: Options) -> Cluster {
    let mut cluster = Cluster::start(options).unwrap();
    cluster.settle(seconds(30)).unwrap();
    cluster
}

fn statuses(cluster: &Cluster, by: &str, of: &str) -> Vec<NodeStatus> {
    let events = cluster.events(by, EventKinds::ALL, Duration::ZERO).unwrap();
    let status = |event: &Event| match event {
        Event::Status { node, status, .. } if &*node.name == of => Some(*status),
        _ => None,
    };
    events.iter().filter_map(status).collect()
}

#[test]
fn a_crash_and_a_restart_are_reported() {
    let mut cluster = settled(Options::new(5).seed(1));
    cluster.crash("n2").unwrap();
    cluster.advance(seconds(3));
    assert_eq!(
        statuses(&cluster, "n4", "n2"),
        [NodeStatus::Alive, NodeStatus::Suspected, NodeStatus::Dead]
    );
    assert_eq!(cluster.all_nodes("n2").unwrap_err().code(), ErrorCode::Closed);
    cluster.restart("n2", None).unwrap();
    cluster.settle(seconds(10)).unwrap();
    assert_eq!(statuses(&cluster, "n4", "n2").last(), Some(&NodeStatus::Alive));
    assert_eq!(cluster.running().count(), 5);
}

#[test]
fn the_same_seed_gives_the_same_world() {
    let run = |seed| {
        let mut cluster = settled(Options::new(6).seed(seed).lighthouses(3));
        cluster.set_loss(100, 100).unwrap();
        cluster.cut(&["n0"], &["n1", "n2"]).unwrap();
        cluster.advance(seconds(20));
        (cluster.fingerprint(), cluster.now())
    };
    assert_eq!(run(3), run(3));
    assert_ne!(run(3), run(4));
}

#[test]
fn lighthouses_may_be_any_nodes_in_any_datacenters() {
    let options = Options::named(["a", "b", "c", "d"])
        .lighthouses_named(["b", "c", "d"])
        .node("d", Config::new().datacenter(3_u8))
        .disks();
    let mut cluster = settled(options);
    wait_for_leader(&mut cluster, seconds(20));
    cluster.advance(seconds(1));
    let leader = cluster.leader().unwrap().to_owned();
    for name in ["a", "b", "c", "d"] {
        assert_eq!(*cluster.leader_of(name).unwrap().unwrap().name, *leader);
        assert!(cluster.is_valid(name).unwrap());
    }
    assert_eq!(cluster.node("a", "d").unwrap().unwrap().datacenter, 3);
    let lease = cluster.lease(&leader).unwrap().unwrap();
    assert!(lease.remaining_millis <= 3000, "{lease:?}");
    let ticket = cluster.resign(&leader).unwrap();
    cluster.run_until(seconds(2), |cluster| cluster.outcome(ticket).is_some()).unwrap();
    assert_eq!(cluster.outcome(ticket), Some(Ok(())));
}

#[test]
fn errors_name_the_reason() {
    let refused = |options: Options| match Cluster::start(options) {
        Ok(_) => "nothing".to_owned(),
        Err(error) => format!("{error}"),
    };
    for (options, text) in [
        (Options::new(0), "0 nodes"),
        (Options::new(5000), "1001 nodes are refused: it takes 1 to 1000"),
        (Options::named(["a", "a"]), "two nodes are called \"a\""),
        (Options::named(["a b"]), "name"),
        (Options::new(2).lighthouses_named(["x"]), "\"x\" is none of the nodes: they are n0, n1"),
        (Options::new(2).config(Config::new().listen_port(1_u16)), "listen_port is not taken"),
        (Options::new(2).lighthouses(1).config(Config::new().validity_rule("2")), "validity_rule"),
    ] {
        let found = refused(options);
        assert!(found.contains(text), "{found}");
    }
    let mut cluster = settled(Options::new(30));
    assert!(cluster.crash("x").unwrap_err().to_string().contains("30 from n0 to n29"));
    assert_eq!(cluster.send("n0", "x", b"").unwrap_err().code(), ErrorCode::UnknownNode);
    assert_eq!(cluster.resign("n0").unwrap_err().code(), ErrorCode::NotLeader);
    assert!(cluster.cut(&["n1"], &["n1"]).is_err());
    cluster.set("n0", "heartbeat_millis", "250").unwrap();
    assert!(cluster.set("n0", "datacenter", "2").is_err(), "fixed at the start");
    assert_eq!(cluster.settings("n0").unwrap().get("heartbeat_millis").unwrap(), "250");
}

#[test]
fn a_timeout_error_lists_the_recent_events() {
    let mut cluster = settled(Options::new(3));
    cluster.vanish("n1").unwrap();
    let error = cluster.run_until(seconds(4), |_| false).unwrap_err();
    assert_eq!(error.code(), ErrorCode::Timeout);
    let text = error.to_string();
    assert!(text.contains("n1 does not run: its host vanished at"), "{text}");
    assert!(text.contains("n2  status: n1 is dead (was suspected)"), "{text}");
}

#[test]
fn a_node_stops_after_it_has_left() {
    let mut cluster = settled(Options::new(4));
    cluster.leave("n3").unwrap();
    cluster.run_until(seconds(6), |cluster| !cluster.is_running("n3").unwrap()).unwrap();
    assert_eq!(statuses(&cluster, "n0", "n3").last(), Some(&NodeStatus::Left));
    cluster.add("n4", None).unwrap();
    cluster.settle(seconds(10)).unwrap();
    assert!(cluster.add("n3", None).is_err(), "the name is taken");
}

#[test]
fn fewer_owners_are_the_beginning_of_more_owners() {
    let cluster = settled(Options::new(7).seed(1));
    for count in (0..9).chain([usize::MAX]) {
        let key = count.to_le_bytes();
        let mut expected = cluster.owners("n0", &key, 7, &BTreeMap::new()).unwrap();
        assert_eq!(expected.len(), 7);
        expected.truncate(count);
        assert_eq!(cluster.owners("n0", &key, count, &BTreeMap::new()).unwrap(), expected);
    }
}

#[test]
fn both_sides_of_a_partition_own_every_key() {
    let worker = BTreeMap::from([("role".to_owned(), "worker".to_owned())]);
    let options = Options::new(5).seed(1).config(Config::new().tags(worker.clone()));
    let mut cluster =
        settled(options.node("n4", Config::new().tags(BTreeMap::<String, String>::new())));
    let keys: Vec<_> = (0..50).map(|number| format!("key-{number}")).collect();
    let owner = |cluster: &Cluster, by: &str, key: &str| {
        let owner = cluster.owner(by, key.as_bytes(), &worker).unwrap().unwrap();
        assert_eq!(cluster.owners(by, key.as_bytes(), 9, &worker).unwrap().first(), Some(&owner));
        owner.name.to_string()
    };
    let owners = |cluster: &Cluster, by: &str| -> Vec<_> {
        keys.iter().map(|key| owner(cluster, by, key)).collect()
    };
    let whole = owners(&cluster, "n0");
    assert_eq!(owners(&cluster, "n4"), whole);
    assert!(whole.iter().all(|name| name != "n4"), "n4 does not have the tag");
    cluster.cut(&["n0", "n1"], &["n2", "n3", "n4"]).unwrap();
    cluster.advance(seconds(30));
    assert!(owners(&cluster, "n0").iter().all(|name| ["n0", "n1"].contains(&name.as_str())));
    assert!(owners(&cluster, "n2").iter().all(|name| ["n2", "n3"].contains(&name.as_str())));
    cluster.heal();
    cluster.settle(seconds(30)).unwrap();
    assert_eq!(owners(&cluster, "n2"), whole);
    cluster.crash("n1").unwrap();
    assert_eq!(cluster.owner("n1", b"key", &worker).unwrap_err().code(), ErrorCode::Closed);
}

#[test]
fn groups_exchange_messages_questions_and_work() {
    let mut cluster = settled(Options::new(3).seed(5).lighthouses(3));
    let groups = ["n0", "n1", "n2"].map(|node| cluster.join_group(node, "jobs", false).unwrap());
    cluster
        .run_until(seconds(5), |cluster| {
            groups.iter().all(|group| cluster.group_members(*group).unwrap().len() == 3)
        })
        .unwrap();
    let sent = cluster.send_to_group(groups[0], None, b"hello").unwrap();
    let asked = cluster.ask_group(groups[0], None, b"load?", seconds(5)).unwrap();
    cluster.run_until(seconds(5), |cluster| cluster.outcome(sent).is_some()).unwrap();
    for group in &groups[1..] {
        let request = |cluster: &Cluster| {
            let events = cluster.group_events(*group, Duration::ZERO);
            assert!(events.iter().any(|event| event.payload() == Some(b"hello")));
            events.iter().find_map(|event| match event {
                GroupEvent::Request { id, .. } => Some(*id),
                _ => None,
            })
        };
        cluster.run_until(seconds(5), |cluster| request(cluster).is_some()).unwrap();
        cluster.reply(*group, request(&cluster).unwrap(), Ok(b"none")).unwrap();
    }
    cluster.run_until(seconds(5), |cluster| cluster.outcome(asked).is_some()).unwrap();
    assert_eq!(cluster.answers(asked).len(), 2);

    let keys: Vec<_> = (0..30).map(|number| format!("job {number}")).collect();
    for group in groups {
        cluster.share_exclusively(group, &keys, 1).unwrap();
    }
    let all =
        |cluster: &Cluster| groups.iter().map(|group| cluster.work(*group).len()).sum::<usize>();
    cluster.run_until(seconds(30), |cluster| all(cluster) == keys.len()).unwrap();
    let own = cluster.work(groups[2]);
    assert!(cluster.fence(groups[2], &own[0]).unwrap().is_some());
    cluster.crash("n2").unwrap();
    assert_eq!(cluster.work(groups[2]).len(), 0);
    assert_eq!(cluster.fence(groups[2], &own[0]).unwrap_err().code(), ErrorCode::Closed);
    cluster.run_until(seconds(30), |cluster| all(cluster) == keys.len()).unwrap();
}

#[test]
fn setting_the_lighthouses_on_the_leader_changes_them_on_all_nodes() {
    let mut cluster = settled(Options::new(5).seed(1).lighthouses(3).disks());
    cluster.advance(seconds(10));
    let leader = cluster.leader().unwrap().to_owned();
    let listed = cluster.settings(&leader).unwrap().lighthouses.join(",");
    let list = format!("{listed},n3={}", cluster.node("n3", "n3").unwrap().unwrap().address);
    let other = if leader == "n4" { "n0" } else { "n4" };
    assert_eq!(cluster.set(other, "lighthouses", &list).unwrap_err().code(), ErrorCode::NotLeader);
    cluster.set(&leader, "lighthouses", &list).unwrap();
    cluster.advance(seconds(10));
    cluster.restart("n1", None).unwrap();
    for node in ["n0", "n1", "n2", "n3", "n4"] {
        assert_eq!(cluster.settings(node).unwrap().lighthouses.join(","), list, "{node}");
    }
    assert!(cluster.node("n3", "n3").unwrap().unwrap().is_lighthouse);
}

#[test]
fn a_task_is_retried_after_a_crash() {
    let mut cluster = settled(Options::new(5).lighthouses(3));
    let options = TaskOptions::default().retries(1);
    let first = cluster.run_task("n3", "report", Some(seconds(20)), options).unwrap();
    cluster.run_until(seconds(30), |cluster| cluster.is_held(first)).unwrap();
    assert_eq!(cluster.now().as_secs(), 20);
    let second = cluster.run_task("n4", "report", Some(seconds(20)), options).unwrap();
    cluster.advance(seconds(10));
    assert_eq!(cluster.finish(second, None).unwrap_err().code(), ErrorCode::NotLeader);
    cluster.crash("n3").unwrap();
    assert_eq!(cluster.hold_state(first).unwrap_err().code(), ErrorCode::Closed);
    // The default lease of a task is 88 s.
    cluster.run_until(seconds(90), |cluster| cluster.is_held(second)).unwrap();
    assert!(matches!(cluster.hold_state(second), Ok(HoldState::Held { attempt: 2, .. })));
    cluster.finish(second, None).unwrap();
    cluster.advance(seconds(1));
    assert!(matches!(cluster.hold_state(second), Ok(HoldState::Done { .. })));
}

#[test]
fn a_node_that_leaves_keeps_its_lock_until_the_work_has_finished() {
    let mut cluster = settled(Options::new(5).lighthouses(3));
    let first = cluster.lock("n3", "migrate", None, LockOptions::default()).unwrap();
    cluster.run_until(seconds(30), |cluster| cluster.is_held(first)).unwrap();
    let second = cluster.lock("n4", "migrate", None, LockOptions::default()).unwrap();
    cluster.leave("n3").unwrap();
    cluster.advance(seconds(15));
    assert!(cluster.is_held(first) && !cluster.is_held(second));
    cluster.finish(first, None).unwrap();
    cluster.advance(seconds(2));
    assert!(cluster.is_held(second) && !cluster.is_running("n3").unwrap());
}
