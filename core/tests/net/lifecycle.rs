//! Start and close: all resources are released, from every thread and in every order.

use crate::net_support;
use std::net::{TcpListener, UdpSocket};
use std::sync::mpsc;
use std::time::{Duration, Instant};

use crate::net_support::{
    LONG, address, cluster_name, config, crash, events, free_ports, ran_in_own_process, ready,
    start, wait_status, within,
};
use crate::state::Folder;
use seafoam::{Cluster, ErrorCode, Event, EventOptions, NodeStatus};

fn start_error(config: seafoam::Config) -> seafoam::Error {
    match Cluster::start(config).wait() {
        Ok(cluster) => panic!("{cluster:?} started"),
        Err(error) => error,
    }
}

#[test]
fn the_port_is_readable_and_free_again_after_close() {
    if ran_in_own_process() {
        return;
    }
    let cluster = start(config(&cluster_name()));
    let port: u16 = cluster.get("listen_port").unwrap().parse().unwrap();
    assert_ne!(port, 0);
    assert_eq!(address(&cluster), format!("127.0.0.1:{port}"));
    assert_eq!(cluster.get("name").unwrap(), address(&cluster));
    UdpSocket::bind(("127.0.0.1", port)).expect_err("UDP is held");
    TcpListener::bind(("127.0.0.1", port)).expect_err("TCP is held");
    crash(cluster);
    UdpSocket::bind(("127.0.0.1", port)).expect("UDP is free");
    TcpListener::bind(("127.0.0.1", port)).expect("TCP is free");
}

#[test]
fn closing_during_a_leave_does_not_look_like_a_crash() {
    let name = cluster_name();
    let (first, second) = (start(config(&name)), start(config(&name)));
    first.add_node(&address(&second)).unwrap();
    ready(&[&first, &second], 2);
    let observed = events(&second);
    let error = first.leave(Duration::ZERO).wait().unwrap_err();
    assert_eq!(error.code(), ErrorCode::Timeout);
    let gone = address(&first);
    crash(first);
    wait_status(&observed, &gone, NodeStatus::Left);
    crash(second);
}

#[test]
fn a_port_in_use_is_reported_for_each_protocol_and_nothing_is_left_open() {
    if ran_in_own_process() {
        return;
    }
    // Not a port that the system chooses: a connection that has ended may occupy it for a minute.
    let ports = free_ports(2);
    let port = ports[0];
    let _udp = UdpSocket::bind(("127.0.0.1", port)).unwrap();
    let error = start_error(config(&cluster_name()).listen_port(port));
    assert_eq!(error.code(), ErrorCode::AddressInUse);
    let text = format!("another socket holds 127.0.0.1:{port} (UDP)");
    assert!(error.message().starts_with(&text), "{error}");
    TcpListener::bind(("127.0.0.1", port)).expect("the TCP half was not taken");

    let port = ports[1];
    let _tcp = TcpListener::bind(("127.0.0.1", port)).unwrap();
    let error = start_error(config(&cluster_name()).listen_port(port));
    assert_eq!(error.code(), ErrorCode::AddressInUse);
    assert!(error.message().contains("(TCP)"), "{error}");
    UdpSocket::bind(("127.0.0.1", port)).expect("the UDP half was given back");
}

#[test]
fn a_failed_start_has_released_its_port_and_state_dir_when_it_returns() {
    if ran_in_own_process() {
        return;
    }
    let (name, folder, port) = (cluster_name(), Folder::new("failed"), free_ports(1)[0]);
    let own = format!("127.0.0.1:{port}");
    let node = || config(&name).listen_port(port).state_dir(folder.text());
    let taken = TcpListener::bind("127.0.0.1:0").unwrap();
    let taken = taken.local_addr().unwrap().to_string();
    std::fs::create_dir_all(&folder.0).unwrap();
    std::fs::write(folder.0.join("term"), "damaged").unwrap();
    // Each of these fails at a later step, after the sockets are bound.
    for (wrong, text) in [
        (node().name("web").lighthouses([own.as_str()]), "write web="),
        (node().admin_address(taken.as_str()), taken.as_str()),
        (node().lighthouses([own.as_str()]), "restore the file"),
    ] {
        let error = start_error(wrong);
        assert!(error.message().contains(text), "{error}");
        crash(Cluster::start(node()).wait().expect(text));
    }
}

#[test]
fn addresses_that_cannot_be_used_are_refused() {
    let foreign: std::net::IpAddr = "203.0.113.77".parse().unwrap();
    let error = start_error(config(&cluster_name()).listen_ip(foreign).insecure(true));
    assert_eq!(error.code(), ErrorCode::InvalidAddress);
    assert!(error.message().contains("203.0.113.77 is no address of this machine"), "{error}");

    let error = start_error(config(&cluster_name()).advertise_address("0.0.0.0:7"));
    assert_eq!(error.code(), ErrorCode::InvalidAddress);
    let error = start_error(config(&cluster_name()).advertise_address("[::1]:7"));
    assert_eq!(error.code(), ErrorCode::ResolveFailed);
    assert!(error.message().contains("no IPv4 address"), "{error}");
    let error = start_error(config(&cluster_name()).advertise_address("host.invalid:7"));
    assert_eq!(error.code(), ErrorCode::ResolveFailed);
}

#[test]
fn a_node_on_an_unspecified_address_advertises_a_reachable_one() {
    let any: std::net::IpAddr = "0.0.0.0".parse().unwrap();
    let cluster = start(config(&cluster_name()).listen_ip(any).insecure(true));
    let advertised: std::net::SocketAddr = address(&cluster).parse().unwrap();
    assert!(advertised.is_ipv4() && !advertised.ip().is_unspecified());
    crash(cluster);
}

#[test]
fn closing_is_fast_and_can_be_repeated() {
    within(Duration::from_secs(1), || {
        let cluster = start(config(&cluster_name()));
        let _others_wait = (events(&cluster), cluster.ready(2, false, LONG));
        let begin = Instant::now();
        cluster.close().wait().expect("it closes");
        cluster.close().wait().expect("it is closed");
        begin.elapsed()
    });
}

#[test]
fn closing_ends_every_call() {
    let cluster = start(config(&cluster_name()));
    let subscription = events(&cluster);
    let waiting = cluster.ready(2, false, LONG);
    cluster.close().wait().expect("it closes");
    assert!(cluster.is_closed());
    let closed = |error: seafoam::Error| assert_eq!(error.code(), ErrorCode::Closed, "{error}");
    closed(waiting.wait().unwrap_err());
    closed(cluster.all_nodes().unwrap_err());
    closed(cluster.local_node().unwrap_err());
    closed(cluster.node("x").unwrap_err());
    closed(cluster.stats().unwrap_err());
    closed(cluster.get("name").unwrap_err());
    closed(cluster.set("heartbeat_millis", "400").unwrap_err());
    closed(cluster.broadcast(b"x").unwrap_err());
    closed(cluster.add_node("127.0.0.1:1").unwrap_err());
    closed(cluster.remove_node("x").unwrap_err());
    closed(cluster.ping_node("127.0.0.1:1").wait().unwrap_err());
    closed(cluster.ready(1, false, LONG).wait().unwrap_err());
    closed(cluster.leave(LONG).wait().unwrap_err());
    closed(cluster.events(EventOptions::default()).unwrap_err());
    closed(cluster.on_status(|_, _| ()).unwrap_err());
    assert!(!cluster.is_leader() && !cluster.is_valid());

    let last = std::iter::from_fn(|| subscription.next_timeout(LONG).ok().flatten()).last();
    assert!(matches!(last.as_deref(), Some(Event::Closed { error: None })), "{last:?}");
    closed(subscription.try_next().unwrap_err());
}

#[test]
fn closing_wakes_a_reader_on_another_thread() {
    let cluster = start(config(&cluster_name()));
    let subscription = events(&cluster);
    let (waits, has_begun) = mpsc::channel();
    let reader = std::thread::spawn(move || {
        waits.send(()).unwrap();
        loop {
            match subscription.next_timeout(LONG) {
                Ok(Some(_)) => {}
                Ok(None) => panic!("the reader was not woken"),
                Err(error) => return error.code(),
            }
        }
    });
    has_begun.recv().unwrap();
    cluster.close().wait().expect("it closes");
    assert_eq!(reader.join().unwrap(), ErrorCode::Closed);
}

#[test]
fn dropping_the_last_clone_closes_the_cluster() {
    let cluster = start(config(&cluster_name()));
    let port: u16 = cluster.get("listen_port").unwrap().parse().unwrap();
    let subscription = events(&cluster);
    let clone = cluster.clone();
    drop(cluster);
    assert!(clone.all_nodes().is_ok(), "a clone holds it");
    drop(clone);
    let last = std::iter::from_fn(|| subscription.next_timeout(LONG).ok().flatten()).last();
    assert!(matches!(last.as_deref(), Some(Event::Closed { error: None })), "{last:?}");
    net_support::eventually("the port is free", || UdpSocket::bind(("127.0.0.1", port)).is_ok());
}

#[test]
fn dropping_the_result_of_start_closes_the_cluster() {
    let port = free_ports(1)[0];
    drop(Cluster::start(config(&cluster_name()).listen_port(port)));
    net_support::eventually("the port is free", || TcpListener::bind(("127.0.0.1", port)).is_ok());
}

#[test]
fn the_timeout_of_ready_contains_the_number_of_members() {
    let cluster = start(config(&cluster_name()));
    let error = cluster.ready(3, false, Duration::from_millis(20)).wait().unwrap_err();
    assert_eq!(error.code(), ErrorCode::Timeout);
    assert!(error.message().starts_with("1 of 3 healthy members after 20 ms; "), "{error}");
    assert_eq!(cluster.ready(1, true, LONG).wait().unwrap_err().code(), ErrorCode::NotValid);
    crash(cluster);
}

#[test]
fn the_longest_timeouts_do_not_overflow() {
    let cluster = start(config(&cluster_name()));
    cluster.ready(1, false, Duration::MAX).wait().expect("one is there");
    let waiting = cluster.ready(2, false, Duration::MAX);
    assert!(waiting.wait_for(Duration::from_millis(10)).is_none());
    let closing = cluster.clone();
    let closer = std::thread::spawn(move || closing.close().wait());
    assert_eq!(waiting.wait().unwrap_err().code(), ErrorCode::Closed);
    closer.join().unwrap().expect("it closes");
}

#[test]
fn malformed_names_and_addresses_are_refused() {
    let cluster = start(config(&cluster_name()));
    for text in ["", "a b", "host:0", "1.2.3.4.5", "[::1", &"x".repeat(300)] {
        let error = cluster.add_node(text).unwrap_err();
        assert_eq!(error.code(), ErrorCode::InvalidAddress, "{text}: {error}");
    }
    let error = cluster.add_node("[::1]:7").unwrap_err();
    assert_eq!(error.code(), ErrorCode::InvalidAddress, "{error}");
    for text in ["", "nobody", "a b"] {
        let error = cluster.ping_node(text).wait().unwrap_err();
        assert_eq!(error.code(), ErrorCode::UnknownNode, "{text}: {error}");
    }
    let error = cluster.ping_node("host.invalid:7").wait().unwrap_err();
    assert_eq!(error.code(), ErrorCode::ResolveFailed, "{error}");
    crash(cluster);
}
