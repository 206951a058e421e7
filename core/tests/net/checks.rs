//! TCP probes of members that do not answer over UDP.

use std::io::{ErrorKind, Read, Write};
use std::net::{TcpListener, TcpStream};
use std::thread;
use std::time::Duration;

use seafoam::{Cluster, NodeStatus, generate_key};

use crate::net_support::{
    address, cluster_name, config, crash, events, free_ports, join, ready, start, wait_status,
    within,
};

/// Bytes that a TCP probe sends (docs/internals/wire.md).
const CHECK: [u8; 8] = [14, 0, 0, 0, 1, 0, 0, 0];

#[test]
fn a_process_that_ended_behind_a_proxy_is_dead_within_three_seconds() {
    within(Duration::from_secs(3), || {
        let (name, port) = (cluster_name(), free_ports(1)[0]);
        let first = start(config(&name));
        let second = join(&name, &first);
        let third = config(&name).listen_port(port).initial_hosts([address(&first).as_str()]);
        let third = start(third);
        ready(&[&first, &second, &third], 3);
        let observed = [events(&first), events(&second)];
        let dead = address(&third);
        crash(third);
        // The proxy accepts connections and closes them, because the process behind it has ended.
        let proxy = TcpListener::bind(("127.0.0.1", port)).unwrap();
        thread::spawn(move || {
            for stream in proxy.incoming() {
                let mut bytes = [0; CHECK.len()];
                stream.unwrap().read_exact(&mut bytes).unwrap();
                assert!(bytes == CHECK || bytes.starts_with(b"SFC2"), "a probe or a tunnel");
            }
        });
        let took =
            observed.each_ref().map(|observed| wait_status(observed, &dead, NodeStatus::Dead));
        took[0].max(took[1])
    });
}

#[test]
fn a_tcp_probe_stays_open_and_does_not_count_as_a_failure() {
    let name = cluster_name();
    for key in [None, Some(generate_key().unwrap())] {
        let sealed = || match &key {
            Some(key) => config(&name).keys(key.as_str()),
            None => config(&name),
        };
        let first = start(sealed());
        let port = first.local_node().unwrap().port;
        let mut stream = TcpStream::connect(("127.0.0.1", port)).unwrap();
        stream.write_all(&CHECK).unwrap();
        stream.set_read_timeout(Some(Duration::from_secs(1))).unwrap();
        let error = stream.read(&mut [0]).expect_err("it stays open");
        assert!(matches!(error.kind(), ErrorKind::WouldBlock | ErrorKind::TimedOut), "{error}");
        drop(stream);
        let second: Cluster = start(sealed().initial_hosts([address(&first).as_str()]));
        ready(&[&first, &second], 2);
        let stats = first.stats().unwrap();
        assert!(stats.streams_accepted >= 2, "{stats:?}");
        assert_eq!((stats.streams_failed, stats.dropped_malformed), (0, 0));
    }
}
