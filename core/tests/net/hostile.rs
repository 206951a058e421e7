//! Malformed input over UDP and TCP: a node counts it, does not answer, and keeps working. This
//! test runs in a process of its own, because it counts log lines.

use std::io::{ErrorKind, Read, Write};
use std::net::{SocketAddr, TcpStream, UdpSocket};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use crate::net_support::{
    LONG, address, cluster_name, config, eventually, join, ran_in_own_process, ready, start,
};
use seafoam::{Cluster, flush_log, limits, set_logger};

const GARBAGE: usize = 100_000;
/// Number of datagrams that fit into the kernel's buffer.
const AT_ONCE: usize = 256;

static LINES: AtomicUsize = AtomicUsize::new(0);

/// A fixed pseudo-random sequence (splitmix64), so that failures can be reproduced.
struct Random(u64);

impl Random {
    fn next(&mut self) -> u64 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mut mixed = self.0;
        mixed = (mixed ^ (mixed >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        mixed ^ (mixed >> 31)
    }

    fn bytes(&mut self, most: u64) -> Vec<u8> {
        (0..self.next() % most).map(|_| self.next() as u8).collect()
    }
}

/// Returns a real PING of this node, as received from its socket.
fn ping_of(node: &Cluster) -> Vec<u8> {
    let socket = UdpSocket::bind("127.0.0.1:0").unwrap();
    socket.set_read_timeout(Some(LONG)).unwrap();
    drop(node.ping_node(&socket.local_addr().unwrap().to_string()));
    let mut buffer = [0; 2048];
    let length = socket.recv(&mut buffer).expect("the ping arrives");
    buffer[..length].to_vec()
}

#[test]
fn garbage_is_counted_and_never_answered() {
    if ran_in_own_process() {
        return;
    }
    set_logger(Some(Box::new(|_, _| {
        LINES.fetch_add(1, Ordering::Relaxed);
    })));
    let name = cluster_name();
    let node = start(config(&name));
    let foreign = start(config(&cluster_name()));
    let (own_ping, foreign_ping) = (ping_of(&node), ping_of(&foreign));
    flush_log(LONG);
    let lines_before = LINES.load(Ordering::Relaxed);
    let before = node.stats().unwrap();

    let socket = UdpSocket::bind("127.0.0.1:0").unwrap();
    socket.connect(address(&node)).unwrap();
    let mut random = Random(1);
    for count in 1..=GARBAGE {
        let bytes = match count % 4 {
            0 => random.bytes(1500),
            1 => own_ping[..random.next() as usize % 16].to_vec(),
            2 => foreign_ping.clone(),
            _ => {
                let mut version = own_ping.clone();
                version[0] ^= 0x80;
                version
            }
        };
        socket.send(&bytes).unwrap();
        if count % AT_ONCE == 0 || count == GARBAGE {
            eventually("the node has read it", || {
                node.stats().unwrap().datagrams_received - before.datagrams_received >= count as u64
            });
        }
    }
    let after = node.stats().unwrap();
    let dropped = |stats: &seafoam::Stats| {
        stats.dropped_malformed
            + stats.dropped_version
            + stats.dropped_unknown_kind
            + stats.dropped_foreign_cluster
            + stats.dropped_sealed
    };
    assert_eq!(dropped(&after) - dropped(&before), GARBAGE as u64, "{after:#?}");
    assert!(after.dropped_foreign_cluster - before.dropped_foreign_cluster >= GARBAGE as u64 / 4);
    assert_eq!(after.members, 1);

    socket.set_nonblocking(true).unwrap();
    let answer = socket.recv(&mut [0; 64]).map_err(|error| error.kind());
    assert_eq!(answer, Err(ErrorKind::WouldBlock));
    flush_log(LONG);
    let lines = LINES.load(Ordering::Relaxed) - lines_before;
    assert!(lines <= 8, "{lines} lines of log for {GARBAGE} datagrams");

    let second = join(&name, &node);
    ready(&[&node, &second], 2);
    a_long_datagram_is_dropped(&node);
    garbage_over_tcp_is_dropped(&node);
    set_logger(None);
}

/// Part of the test above, because its counters would disturb a parallel test.
fn a_long_datagram_is_dropped(node: &Cluster) {
    let socket = UdpSocket::bind("127.0.0.1:0").unwrap();
    // By default, macOS sends at most 9216 bytes.
    socket2::SockRef::from(&socket).set_send_buffer_size(1 << 17).unwrap();
    let before = node.stats().unwrap();
    socket.send_to(&[0; limits::DATAGRAM_BYTES + 100], address(node)).unwrap();
    eventually("it is counted", || {
        let now = node.stats().unwrap();
        now.dropped_oversized == before.dropped_oversized + 1
            && now.bytes_received >= before.bytes_received + limits::DATAGRAM_BYTES as u64
    });
}

/// Part of the test above, because its counters would disturb a parallel test.
fn garbage_over_tcp_is_dropped(node: &Cluster) {
    let at: SocketAddr = address(node).parse().unwrap();
    let mut random = Random(2);
    let mut stream = TcpStream::connect(at).unwrap();
    stream.set_read_timeout(Some(LONG)).unwrap();
    stream.write_all(&random.bytes(60_000)).unwrap();
    stream.shutdown(std::net::Shutdown::Write).unwrap();
    let mut answer = Vec::new();
    let _ = stream.read_to_end(&mut answer); // the node may also reset the connection
    assert!(answer.is_empty(), "{answer:?}");

    // A stream that exceeds the limit is cut off.
    let before = node.stats().unwrap().dropped_oversized;
    let mut stream = TcpStream::connect(at).unwrap();
    let chunk = vec![0; 64 << 10];
    let most = limits::STREAM_BYTES / chunk.len() + 200;
    let refused = (0..most).any(|_| stream.write_all(&chunk).is_err());
    eventually("it was cut off", || node.stats().unwrap().dropped_oversized > before);
    assert!(refused || most * chunk.len() > limits::STREAM_BYTES);

    // Idle connections use slots of their own address only, and lose them after a time limit.
    let idle: Vec<_> = (0..limits::STREAM_SLOTS_PER_ADDRESS + 4)
        .map(|_| TcpStream::connect(at).unwrap())
        .collect();
    eventually("the last ones were refused", || node.stats().unwrap().streams_refused >= 4);
    let failed = node.stats().unwrap().streams_failed;
    for mut stream in &idle {
        stream.set_read_timeout(Some(limits::STREAM_TIME + LONG)).unwrap();
        let read = stream.read(&mut [0; 8]).unwrap_or(0);
        assert!(read <= 1, "{read} bytes"); // a rejected one gets a byte, see `reject_as_busy`
    }
    eventually("the idle ones were given up", || {
        node.stats().unwrap().streams_failed >= failed + limits::STREAM_SLOTS_PER_ADDRESS as u64
    });
    let again = node.ready(2, false, Duration::from_secs(10)).wait();
    assert_eq!(again, Ok(()));
}
