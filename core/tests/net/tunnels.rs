//! Clusters without UDP. A TCP proxy on a second loopback address stands for the network.
#![cfg(target_os = "linux")]

use std::io::{Read, Write};
use std::net::{Shutdown, TcpListener, TcpStream};
use std::sync::mpsc::{Receiver, Sender, channel};
use std::thread;

use seafoam::{Cluster, Config, Event, NodeStatus, generate_key};

use crate::net_support::{
    LONG, address, cluster_name, config, crash, events, eventually, free_ports, ping, ready, start,
    wait_for, wait_status,
};

/// Number of bytes after which the proxy stalls one direction of a connection forever.
const CARRIED_BYTES: u64 = 1 << 20;
/// What the proxy then reports instead of the first bytes of a connection.
const STALLED: [u8; 11] = *b"has stalled";

fn copy(from: &TcpStream, mut to: &TcpStream, reports: &Sender<[u8; 11]>) {
    if let Ok(CARRIED_BYTES) = std::io::copy(&mut from.take(CARRIED_BYTES), &mut to) {
        let _ = reports.send(STALLED);
        loop {
            thread::park();
        }
    }
    let _ = to.shutdown(Shutdown::Write);
}

/// Starts a node behind a proxy, which keeps connections open if the node has exited. Also returns the first bytes
/// of each connection. The proxy declines a dial that allows it, as a chooser would whose own connection never arrives.
fn behind_proxy(config: &Config) -> (Cluster, Receiver<[u8; 11]>) {
    let port = free_ports(1)[0];
    let proxy = TcpListener::bind(("127.0.0.2", port)).unwrap();
    let (sender, beginnings) = channel();
    thread::spawn(move || {
        for mut outer in proxy.incoming().flatten() {
            let sender = sender.clone();
            thread::spawn(move || {
                let mut first = [0; 11]; // a TCP probe sends less
                outer.read_exact(&mut first)?;
                let _ = sender.send(first);
                if first.starts_with(b"SFC3") {
                    outer.write_all(&[1])?;
                    return outer.read_to_end(&mut Vec::new()).map(drop);
                }
                let Ok(mut inner) = TcpStream::connect(("127.0.0.1", port)) else {
                    return outer.read_to_end(&mut Vec::new()).map(drop);
                };
                outer.set_nodelay(true).and(inner.set_nodelay(true))?;
                inner.write_all(&first)?;
                thread::scope(|scope| {
                    scope.spawn(|| copy(&inner, &outer, &sender));
                    copy(&outer, &inner, &sender);
                });
                Ok(())
            });
        }
    });
    let config = config.clone().listen_ip("127.0.0.1").listen_port(port);
    (start(config.advertise_address(format!("127.0.0.2:{port}").as_str())), beginnings)
}

fn two(config: &Config) -> ([Cluster; 2], Receiver<[u8; 11]>) {
    let (first, beginnings) = behind_proxy(config);
    let (second, _) = behind_proxy(&config.clone().initial_hosts(vec![address(&first)]));
    ready(&[&first, &second], 2);
    ([first, second], beginnings)
}

fn tls_only() -> Config {
    config(&cluster_name()).udp(false).keys(generate_key().unwrap().as_str())
}

#[test]
fn nodes_fall_back_to_tcp_and_report_it() {
    let ([first, second], _) = two(&config(&cluster_name()));
    let received = events(&first);
    second.broadcast(b"x").unwrap();
    wait_for(&received, "broadcast", |event| matches!(event, Event::Broadcast { .. }));
    eventually("the report", || first.stats().unwrap().links_without_udp == 1);
}

#[test]
fn without_udp_each_connection_uses_tls() {
    let ([first, second], beginnings) = two(&tls_only());
    for length in [1, 60_000, 60_000] {
        second.send(&address(&first), &vec![1; length]).wait().unwrap();
    }
    let beginnings: Vec<_> = beginnings.try_iter().collect();
    assert!(beginnings.len() >= 2);
    // 22 is the type of a handshake record.
    assert!(beginnings.iter().all(|bytes| bytes.starts_with(b"SFC2") && bytes[10] == 22));
}

#[test]
fn a_declined_member_dials_again() {
    // The random instance ids decide which member is the chooser.
    let was_declined = (0..40).any(|_| {
        let (nodes, beginnings) = two(&tls_only());
        let [reader, sender] = nodes.each_ref().map(|node| node.group("chat").unwrap());
        sender.ready(2, LONG).wait().unwrap();
        sender.post(&[7; 5000]).unwrap();
        wait_for(reader.events(), "message", |event| event.payload().is_some());
        beginnings.try_iter().any(|bytes| bytes.starts_with(b"SFC3"))
    });
    assert!(was_declined);
}

#[test]
fn pings_overtake_a_long_message() {
    let config = tls_only().min_ping_time_millis(60_000_u32);
    let (first, of_first) = behind_proxy(&config);
    let (second, of_second) = behind_proxy(&config.initial_hosts(vec![address(&first)]));
    let (nodes, reports) = ([first, second], [of_first, of_second]);
    let groups = nodes.each_ref().map(|node| node.group("files").unwrap());
    groups[1].ready(2, LONG).wait().unwrap();
    groups[1].publish_within(&[1; 5000], LONG).wait().unwrap(); // opens the connection
    let sent = groups[1].publish_within(&vec![1; 32 << 20], LONG);
    eventually("the message has stalled", || {
        reports.iter().flat_map(Receiver::try_iter).any(|report| report == STALLED)
    });
    nodes[1].ping_node(&address(&nodes[0])).wait().unwrap();
    assert!(sent.try_take().is_none(), "the message is still under way");
    nodes.into_iter().for_each(crash);
}

#[test]
fn a_proxy_that_accepts_connections_keeps_no_dead_process_alive() {
    let ([first, second], _) = two(&tls_only().hung_patience_millis(2000_u64));
    let (observed, name) = (events(&second), address(&first));
    ping(&second, &name);
    crash(first);
    wait_status(&observed, &name, NodeStatus::Dead);
}

#[test]
fn a_tunnel_without_the_key_or_without_an_address_is_closed() {
    let name = cluster_name();
    let tag = seafoam_proto::hash::cluster_tag(&name).to_le_bytes();
    let hello = [9, 0, 1].map(u64::to_le_bytes);
    let opening =
        [b"SFC2\0\0", &tag[..], &[1, 0, 0, 0, 0, 24, 0, 0, 0], hello.as_flattened()].concat();
    let sealed = config(&name).keys(generate_key().unwrap().as_str());
    let own = format!("127.0.0.1:{}", free_ports(1)[0]);
    for (config, stated, expected) in
        [(config(&name), &*own, 1), (config(&name), "nowhere", 0), (sealed, &*own, 0)]
    {
        let node = start(config);
        let mut stream = TcpStream::connect(address(&node)).unwrap();
        let frames = [&[stated.len() as u8, 0], stated.as_bytes(), &[1, 0, 9]].concat();
        stream.write_all(&[&opening[..], &frames].concat()).unwrap();
        assert_eq!(stream.read(&mut [0]).unwrap_or(0), expected);
        assert_eq!(node.stats().unwrap().datagrams_received, expected as u64);
    }
}
