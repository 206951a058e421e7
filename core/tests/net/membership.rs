//! Members that join, fail, leave and return, over real sockets on loopback.

use std::sync::Arc;
use std::time::{Duration, Instant};

use crate::net_support::{
    LONG, address, cluster_name, config, crash, events, eventually, free_ports, join, leave, ping,
    ready, start, wait_for, wait_status, within,
};
use seafoam::{Event, EventOptions, NodeStatus};

#[test]
fn three_nodes_find_each_other_and_agree() {
    let name = cluster_name();
    let first = start(config(&name));
    let (second, third) = (join(&name, &first), join(&name, &first));
    ready(&[&first, &second, &third], 3);
    let names = |cluster: &seafoam::Cluster| {
        let nodes = cluster.healthy_nodes().unwrap();
        nodes.iter().map(|node| node.name.to_string()).collect::<Vec<_>>()
    };
    assert_eq!(names(&first), names(&second));
    assert_eq!(names(&first), names(&third));
    assert_eq!(&*first.local_node().unwrap().name, address(&first));
    eventually("nobody is suspected", || first.stats().unwrap().members_alive == 3);
    let stats = first.stats().unwrap();
    assert!(stats.streams_accepted >= 2, "{stats:?}");
    eventually("probes go round", || first.stats().unwrap().acks_received >= 2);
    let stats = first.stats().unwrap();
    assert!(stats.datagrams_sent >= 2 && stats.datagrams_received >= 2, "{stats:?}");
    assert!(stats.bytes_sent > 0 && stats.bytes_received > 0, "{stats:?}");
    for cluster in [&third, &second, &first] {
        leave(cluster);
    }
}

#[test]
fn a_list_copies_no_node_and_its_ages_never_change() {
    let name = cluster_name();
    let first = start(config(&name));
    let second = join(&name, &first);
    ready(&[&first, &second], 2);
    let other = address(&second);
    let listed = || first.all_nodes().unwrap().into_iter().find(|it| *it.name == other).unwrap();
    let earlier = listed();
    let age = earlier.age_millis;
    eventually("the table shares a node with another age", || {
        let node = listed();
        node.age_millis > 0 && node.age_millis != age && Arc::strong_count(&node) == 2
    });
    assert_eq!(earlier.age_millis, age);
}

#[test]
fn a_reference_lasts_until_its_node_changes() {
    let first = start(config(&cluster_name()));
    let id = || first.node_reference(&address(&first)).unwrap().unwrap().id;
    eventually("the same id", || first.resolve_reference(id()).unwrap().is_some());
    let before = id();
    first.set_tag("role", "api").unwrap();
    assert_ne!(id(), before);
    assert_eq!(first.resolve_reference(before).unwrap(), None);
}

// Safety test: never retried.
#[test]
fn a_broadcast_reaches_each_other_member_once() {
    let name = cluster_name();
    let first = start(config(&name));
    let others = [join(&name, &first), join(&name, &first)];
    ready(&[&first, &others[0], &others[1]], 3);
    let (own, observed) = (events(&first), others.each_ref().map(events));
    let label = first.broadcast(b"payload").unwrap();
    assert_eq!(label, format!("{}:1", address(&first)));
    for observed in &observed {
        let is_ours = |event: &Event| matches!(event, Event::Broadcast { .. });
        let (event, _) = wait_for(observed, "broadcast", is_ours);
        let Event::Broadcast { origin, label: event_label, bytes, .. } = &*event else { panic!() };
        assert_eq!(
            (&*origin.name, &**event_label, &**bytes),
            (&*address(&first), &*label, &b"payload"[..])
        );
    }
    // When a second broadcast arrives, all copies of the first one have had enough time.
    others[0].broadcast(b"end").unwrap();
    let mut payloads = Vec::new();
    wait_for(&own, "the end", |event| match event {
        Event::Broadcast { bytes, .. } => {
            payloads.push(bytes.to_vec());
            &**bytes == b"end"
        }
        _ => false,
    });
    assert_eq!(payloads, [b"end".to_vec()]);
}

#[test]
fn a_crash_is_detected_within_three_seconds() {
    within(Duration::from_secs(3), || {
        let name = cluster_name();
        let first = start(config(&name));
        let (second, third) = (join(&name, &first), join(&name, &first));
        ready(&[&first, &second, &third], 3);
        let observed = [events(&first), events(&second)];
        let dead = address(&third);
        crash(third);
        let took =
            observed.each_ref().map(|observed| wait_status(observed, &dead, NodeStatus::Dead));
        took[0].max(took[1])
    });
}

#[test]
fn a_member_that_leaves_is_reported_as_left_and_not_as_dead() {
    within(Duration::from_secs(2), || {
        let name = cluster_name();
        let first = start(config(&name));
        let second = join(&name, &first);
        ready(&[&first, &second], 2);
        let observed = events(&first);
        let left = address(&second);
        second.leave(LONG).wait().expect("it is acknowledged");
        second.leave(LONG).wait().expect("the second call has the same outcome");
        second.close().wait().expect("it closes");
        let gone = |event: &Event| {
            matches!(event, Event::Status { node, status, .. }
            if *node.name == *left && matches!(status, NodeStatus::Left | NodeStatus::Dead))
        };
        let (event, took) = wait_for(&observed, "end of the second", gone);
        assert!(matches!(&*event, Event::Status { status: NodeStatus::Left, .. }), "{event:?}");
        took
    });
}

#[test]
fn leaving_does_not_wait_for_a_closed_peer() {
    within(Duration::from_secs(2), || {
        let name = cluster_name();
        let first = start(config(&name));
        let second = join(&name, &first);
        ready(&[&first, &second], 2);
        first.close().wait().expect("it closes");
        let begin = Instant::now();
        leave(&second);
        begin.elapsed()
    });
}

#[test]
fn a_node_without_other_members_leaves_at_once() {
    within(Duration::from_secs(1), || {
        let alone = start(config(&cluster_name()));
        let begin = Instant::now();
        leave(&alone);
        begin.elapsed()
    });
}

#[test]
fn a_restart_with_the_same_name_and_port_has_a_higher_generation() {
    let name = cluster_name();
    let first = start(config(&name));
    let port = free_ports(1)[0]; // no other test gets it while it is free
    let again =
        || config(&name).name("again").listen_port(port).initial_hosts([address(&first).as_str()]);
    let second = start(again());
    ready(&[&first, &second], 2);
    let before = second.local_node().unwrap();
    let observed = events(&first);
    crash(second);
    let second = start(again());
    let newer = |event: &Event| {
        matches!(event, Event::Status { node, status: NodeStatus::Alive, .. }
        | Event::Node { node } if &*node.name == "again" && node.generation > before.generation)
    };
    let back = || {
        let node = first.node("again").unwrap();
        node.is_some_and(|node| node.generation > before.generation && node.is_healthy())
    };
    if !back() {
        wait_for(&observed, "newer run", newer);
    }
    ready(&[&first, &second], 2);
    assert!(back());
}

#[test]
fn a_subscription_can_begin_with_the_present_members() {
    let name = cluster_name();
    let first = start(config(&name));
    let second = join(&name, &first);
    ready(&[&first, &second], 2);
    let options = EventOptions { initial: true, ..EventOptions::default() };
    let present = first.events(options).unwrap();
    let mut names: Vec<_> = (0..2)
        .map(|_| match &*present.try_next().unwrap().expect("it waits already") {
            Event::Status {
                node,
                status: NodeStatus::Alive,
                previous: NodeStatus::Unknown,
                ..
            } => node.name.to_string(),
            other => panic!("{other:?}"),
        })
        .collect();
    names.sort_unstable();
    let mut expected = [address(&first), address(&second)];
    expected.sort_unstable();
    assert_eq!(names, expected);
}

#[test]
fn ipv6_works_like_ipv4() {
    let name = cluster_name();
    let loopback: std::net::IpAddr = "::1".parse().unwrap();
    let v6 = || config(&name).listen_ip(loopback);
    let first = start(v6());
    assert!(address(&first).starts_with("[::1]:"), "{}", address(&first));
    let second = start(v6().initial_hosts([address(&first).as_str()]));
    ready(&[&first, &second], 2);
    assert!(ping(&first, &address(&second)) >= 0.0);
    leave(&second);
    leave(&first);
}

#[test]
fn members_and_other_nodes_can_be_pinged() {
    let name = cluster_name();
    let first = start(config(&name));
    let second = start(config(&name).name("second").initial_hosts([address(&first).as_str()]));
    ready(&[&first, &second], 2);
    let port = second.local_node().unwrap().port;
    for text in ["second", &address(&second), &format!("localhost:{port}")] {
        assert!(ping(&first, text) >= 0.0, "{text}");
    }
    let nobody = std::net::UdpSocket::bind("127.0.0.1:0").unwrap().local_addr().unwrap();
    let error = first.ping_node(&nobody.to_string()).wait().unwrap_err();
    assert_eq!(error.code(), seafoam::ErrorCode::Timeout, "{error}");
    assert!(error.message().contains(&nobody.to_string()), "{error}");
}

#[test]
fn a_node_added_by_name_becomes_a_member() {
    let name = cluster_name();
    let first = start(config(&name));
    let port = free_ports(1)[0];
    let text = format!("localhost:{port}");
    let added = first.add_node(&text).unwrap();
    assert_eq!((&*added.name, added.status, added.ip), (&*text, NodeStatus::Unknown, None));
    assert_eq!(first.stats().unwrap().members_unknown, 1);
    let second = start(config(&name).listen_port(port)); // not earlier, or it might be known already
    ready(&[&first, &second], 2);
    assert!(first.node(&address(&second)).unwrap().is_some_and(|node| node.is_healthy()));
    assert_eq!(first.stats().unwrap().members_unknown, 0, "{:?}", first.all_nodes());
}

#[test]
fn nodes_can_have_the_names_of_hosts() {
    let name = cluster_name();
    let long = |first: &str| format!("{first}.{}", "alertmanager-operated.monitoring.".repeat(7));
    let first = start(config(&name).name(long("a").as_str()));
    let second =
        start(config(&name).name(long("b").as_str()).initial_hosts([address(&first).as_str()]));
    ready(&[&first, &second], 2);
    assert!(second.node(&long("a")).unwrap().is_some_and(|node| node.is_healthy()));
    let heard = events(&second);
    first.broadcast(&[7; 256]).unwrap();
    wait_for(
        &heard,
        "broadcast",
        |event| matches!(event, Event::Broadcast { origin, .. } if *origin.name == *long("a")),
    );
    crash(first);
    crash(second);
}

#[test]
fn members_describe_their_processes_and_forget_one_that_has_left() {
    let name = cluster_name();
    let first = start(config(&name).name("first"));
    let joining = |node| config(&name).name(node).initial_hosts([address(&first).as_str()]);
    let (second, third) = (start(joining("second")), start(joining("third").program("shop 2.1")));
    ready(&[&first, &second, &third], 3);
    eventually("all descriptions", || first.abouts(LONG).wait().unwrap().len() == 3);
    leave(&third);
    eventually("the leave", || first.healthy_nodes().unwrap().len() == 2);
    let about = first.about("third").unwrap().expect("it outlasts the process");
    assert_eq!((&*about.program, &*about.language), ("shop 2.1", "rust"));
    assert_eq!((&*about.version, about.pid), (seafoam::VERSION, std::process::id()));
    first.forget("third").unwrap();
    eventually("the removal", || second.node("third").unwrap().is_none());
}
