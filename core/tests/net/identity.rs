//! Names of nodes, and settings that change at run time.

use crate::net_support::{
    LONG, address, cluster_name, config, crash, events, eventually, free_ports, join,
    ran_in_own_process, ready, start, wait_for, wait_status,
};
use seafoam::{Cluster, ErrorCode, Event, EventKind, EventKinds, NodeStatus};

#[test]
fn a_new_node_cannot_take_the_name_of_a_running_one() {
    let name = cluster_name();
    // A new node takes the name of a process that misses the timeout of a ping.
    let patient = || config(&name).min_ping_time_millis(60_000_u32);
    let bystander = start(patient());
    let (seed, observed) = (address(&bystander), events(&bystander));
    let twin = || start(patient().name("twin").initial_hosts([seed.as_str()]));
    let first = twin();
    wait_status(&observed, "twin", NodeStatus::Alive);
    ready(&[&bystander, &first], 2);
    for members in [0, 2, 9] {
        let second = twin();
        let error = second.ready(members, false, LONG).wait().unwrap_err();
        for part in
            ["conflict: ", "twin", &address(&first), "uses the name of this one", "another name"]
        {
            assert!(error.to_string().contains(part), "{error}");
        }
        let error = second.all_nodes().unwrap_err();
        assert_eq!(error.code(), ErrorCode::Closed);
    }
    assert_eq!(first.healthy_nodes().unwrap().len(), 2);
    let listed = bystander.node("twin").unwrap().unwrap();
    assert_eq!((&*listed.address, listed.is_healthy()), (&*address(&first), true));
    let is_status = |event: &Event| event.kind() == EventKind::Status;
    let noticed =
        std::iter::from_fn(|| observed.try_next().unwrap()).any(|event| is_status(&event));
    assert!(!noticed, "the others did not notice");
    crash(first);
}

#[test]
fn a_name_conflict_is_detected_without_a_third_member() {
    let name = cluster_name();
    let first = start(config(&name).name("twin"));
    let second = start(config(&name).name("twin").initial_hosts([address(&first).as_str()]));
    let observed = events(&second);
    let error = second.ready(9, false, LONG).wait().unwrap_err();
    assert_eq!(error.code(), ErrorCode::Conflict, "{error}");
    let (end, _) = wait_for(&observed, "end", |event| event.kind() == EventKind::Closed);
    let Event::Closed { error: Some(error) } = &*end else { panic!("{end:?}") };
    assert_eq!(error.code(), ErrorCode::Conflict, "{error}");
    assert!(first.all_nodes().is_ok());
    crash(first);
}

#[test]
fn callbacks_can_read_the_local_node_during_close() {
    let cluster = start(config(&cluster_name()).name("self"));
    let (sender, receiver) = std::sync::mpsc::channel();
    let inner = cluster.clone();
    let read = move |_: &Event| sender.send(inner.local_node()).expect("the test waits");
    let _handle =
        cluster.on_event(EventKinds::of(&[EventKind::Closed]), Box::new(read)).expect("room");
    cluster.close().wait().unwrap();
    let node = receiver.recv_timeout(LONG).unwrap().unwrap();
    assert_eq!(&*node.name, "self");
    assert_eq!(cluster.local_node().unwrap_err().code(), ErrorCode::Closed);
}

#[test]
fn a_lighthouse_that_is_listed_under_another_name_is_refused_with_a_hint() {
    if ran_in_own_process() {
        return;
    }
    let port = free_ports(1)[0];
    let here = format!("127.0.0.1:{port}");
    let listed =
        |entry: &str| config(&cluster_name()).listen_port(port).name("web").lighthouses([entry]);
    let error = Cluster::start(listed(&here)).wait().unwrap_err();
    assert_eq!(error.code(), ErrorCode::InvalidConfig);
    assert!(error.message().contains(&format!("write web={here}")), "{error}");
    crash(start(listed(&format!("web={here}"))));
}

#[test]
fn settings_change_at_run_time_or_are_refused_with_a_reason() {
    let cluster = start(config(&cluster_name()).max_datagram_bytes(600_u32));
    cluster.set_heartbeat_millis(250_u32).unwrap();
    assert_eq!(cluster.get("heartbeat_millis").unwrap(), "250");
    cluster.set_max_broadcast_bytes(4_u32).unwrap();
    let error = cluster.broadcast(b"12345").unwrap_err();
    assert_eq!(error.code(), ErrorCode::PayloadTooLarge, "{error}");
    assert!(cluster.broadcast(b"1234").is_ok());
    for (key, value, text) in [
        ("heartbeat_millis", "5", "heartbeat_millis = \"5\" is refused"),
        ("listen_port", "5", "listen_port is fixed when the cluster starts"),
        ("no_such_key", "5", "is not a configuration key"),
        ("max_broadcast_bytes", "1000", "does not fit max_datagram_bytes = 600"),
    ] {
        let before = cluster.get(key).ok();
        let error = cluster.set(key, value).unwrap_err();
        assert_eq!(error.code(), ErrorCode::InvalidConfig, "{error}");
        assert!(error.message().contains(text), "{error}");
        assert_eq!(cluster.get(key).ok(), before, "nothing was changed");
    }
    cluster.set("leader_priority", "3").unwrap();
    assert_eq!(cluster.get("leader_priority").unwrap(), "3");
    crash(cluster);
}

/// Each process has a new name, as containers have.
#[test]
fn an_address_refers_to_the_member_that_uses_it_now() {
    let name = cluster_name();
    let first = start(config(&name));
    let port = free_ports(1)[0];
    let there = format!("127.0.0.1:{port}");
    let run = |own: &str| {
        let config = config(&name).name(own).listen_port(port);
        start(config.initial_hosts([address(&first).as_str()]))
    };
    for own in ["a", "b", "c"] {
        let before = run(own);
        // The predecessor can still count as healthy, so `ready` does not show that.
        eventually("it is known", || first.node(own).unwrap().is_some());
        crash(before);
    }
    let last = run("b2");
    eventually("it is known", || first.node("b2").unwrap().is_some());
    assert_eq!(&*first.node(&there).unwrap().unwrap().name, "b2");
    assert_eq!(&*first.why(&there).unwrap().node.name, "b2");
    crash(last);
    eventually("all are dead", || first.healthy_nodes().unwrap().len() == 1);
    assert_eq!(&*first.node(&there).unwrap().unwrap().name, "b2", "it was there last");
    assert_eq!(&*first.why(&there).unwrap().node.name, "b2");
    assert_eq!(&*first.remove_node(&there).unwrap().name, "b2");
    assert_eq!(&*first.node(&there).unwrap().unwrap().name, "c");
    crash(first);
}

#[test]
fn all_calls_accept_a_node_that_has_not_answered_yet() {
    let first = start(config(&cluster_name()));
    first.add_node("127.0.0.1:9").unwrap();
    let why = first.why("127.0.0.1:9").unwrap();
    assert_eq!((why.node.status, &*why.accuser), (NodeStatus::Unknown, ""));
    assert!(why.witnesses.is_empty() && !why.own_ping_failed);
    first.touch_node("127.0.0.1:9").unwrap();
    first.update_node_status("127.0.0.1:9", NodeStatus::Alive, None, None).unwrap();
    let accused = first.update_node_status("127.0.0.1:9", NodeStatus::Dead, None, None);
    let error = accused.unwrap_err();
    assert_eq!(error.code(), ErrorCode::InvalidConfig, "{error}");
    assert!(error.message().contains("127.0.0.1:9"), "{error}");
    first.remove_node("127.0.0.1:9").unwrap();
    assert_eq!(first.why("127.0.0.1:9").unwrap_err().code(), ErrorCode::UnknownNode);
    crash(first);
}

/// Applications subtract a timestamp from the present time, some in unsigned numbers.
#[test]
fn a_timestamp_is_never_ahead_of_the_wall_clock() {
    // The engines' clocks start at different fractions of a millisecond.
    for _ in 0..8 {
        let node = start(config(&cluster_name()));
        node.add_node("127.0.0.1:9").unwrap();
        for _ in 0..200 {
            node.touch_node("127.0.0.1:9").unwrap();
            let stamp = node.node("127.0.0.1:9").unwrap().unwrap().timestamp_millis;
            let now = seafoam::now_millis();
            assert!(stamp <= now, "{stamp} at {now}");
        }
        crash(node);
    }
}

#[test]
fn calls_about_a_member_reach_the_engine() {
    let name = cluster_name();
    let first = start(config(&name));
    let second = join(&name, &first);
    ready(&[&first, &second], 2);
    let other = address(&second);
    first.touch_node(&other).unwrap();
    let before = first.node(&other).unwrap().unwrap();
    assert!(before.timestamp_millis.abs_diff(seafoam::now_millis()) < 5000, "{before:?}");
    let observed = events(&first);
    let gone = first.remove_node(&other).unwrap();
    assert_eq!(&*gone.name, other);
    assert_eq!(first.remove_node("nobody").unwrap_err().code(), ErrorCode::UnknownNode);
    let own = address(&first);
    assert_eq!(first.remove_node(&own).unwrap_err().code(), ErrorCode::InvalidAddress);
    // A packet of the removed node brings it back.
    wait_for(
        &observed,
        "return",
        |event| matches!(event, Event::Status { node, .. } if *node.name == *other),
    );
    ready(&[&first], 2);
    assert!(first.leave(LONG).wait().is_ok());
}

#[test]
fn no_error_repeats_a_huge_text() {
    let (cluster, huge) = (start(config(&cluster_name())), "x".repeat(100_000));
    let errors = [
        cluster.group(&huge).err(),
        cluster.job(&huge).err(),
        cluster.map(&huge).err(),
        Cluster::start(config(&cluster_name()).state_dir(&*huge)).wait().err(),
    ];
    for error in errors.map(Option::unwrap) {
        assert_eq!(error.code(), ErrorCode::InvalidConfig);
        assert!(error.message().len() < 300, "{:.300}", error.message());
    }
}
