//! What a node concludes from its seeds, and how it is found on a host with many processes.

use std::io::Write;
use std::net::{TcpListener, TcpStream};
use std::time::Duration;

use seafoam::{Cluster, Config, ErrorCode, JoinReason, limits};

use crate::net_support::{
    LONG, address, cluster_name, config, eventually, free_ports, leave, ready, start,
};

fn fast<const N: usize>(name: &str, seeds: [&str; N]) -> Config {
    // A seed can hide voters, beside which an arbiter must not decide.
    config(name).arbiter("in-process").heartbeat_millis(20_u32).initial_hosts(seeds)
}

fn claim(cluster: &Cluster, timeout: Duration) -> seafoam::Result<bool> {
    cluster.claim_with("job", Some(LONG), Some(timeout)).wait()
}

/// Waits until claims fail with this reason.
fn assert_undecided(cluster: &Cluster, reason: &str) {
    eventually(reason, || {
        let error = claim(cluster, Duration::from_millis(300)).unwrap_err();
        assert_eq!(error.code(), ErrorCode::Timeout);
        error.message().contains(reason)
    });
}

fn closed_port() -> String {
    format!("127.0.0.1:{}", free_ports(1)[0])
}

// Safety test: never retried.
#[test]
fn a_node_decides_nothing_while_a_seed_may_hide_a_cluster() {
    let (mute, foreign) =
        (TcpListener::bind("127.0.0.1:0").unwrap(), start(config(&cluster_name())));
    let mute_at = mute.local_addr().unwrap().to_string();
    let cases = [
        (&*mute_at, "stays silent"),
        (&address(&foreign), "another cluster_name"),
        ("file:/no/such/file", "does not resolve"),
        ("[::1]:7", "no IPv4 address"),
    ];
    for (seed, reason) in cases {
        assert_undecided(&start(fast(&cluster_name(), [&closed_port(), seed])), reason);
    }
}

#[test]
fn a_node_is_the_first_if_each_seed_refuses_or_is_the_node_itself() {
    let port = free_ports(1)[0];
    let own = format!("localhost:{port}");
    let first = start(fast(&cluster_name(), [&own, &closed_port()]).listen_port(port));
    assert_eq!(claim(&first, LONG), Ok(true));
}

#[test]
fn new_nodes_that_have_only_met_each_other_still_wait() {
    let (name, missing) = (cluster_name(), "file:/no/such/file");
    let (one, other) = (start(fast(&name, [missing])), start(fast(&name, [missing])));
    one.join(&[address(&other)], LONG).wait().unwrap();
    assert_undecided(&one, "does not resolve");
    let first = start(fast(&name, [&closed_port()]));
    assert_eq!(claim(&first, LONG), Ok(true));
    one.join(&[address(&first)], LONG).wait().unwrap();
    assert_eq!(one.claim_with("another job", Some(LONG), Some(LONG)).wait(), Ok(true));
}

#[test]
fn a_busy_seed_is_reported_as_busy_and_retried() {
    let key = seafoam::generate_key().unwrap();
    let plain = (config(&cluster_name()), limits::STREAM_SLOTS_PER_ADDRESS);
    let sealed = (config(&cluster_name()).keys(&*key), limits::GREETINGS_WAITING_PER_ADDRESS);
    for (config, slots) in [plain, sealed] {
        let (seed, new) = (start(config.clone()), start(config));
        let at = [address(&seed)];
        let mut others = Vec::new();
        eventually("the seed is busy", || {
            others = (0..slots).map(|_| TcpStream::connect(&at[0]).unwrap()).collect();
            let failures = new.join(&at, Duration::from_millis(200)).wait().unwrap().failures;
            assert!(failures.iter().all(|it| it.reason != JoinReason::Foreign), "{failures:?}");
            failures.iter().any(|it| it.reason == JoinReason::Busy)
        });
        let joining = new.join(&at, LONG);
        drop(others);
        assert_eq!(joining.wait().unwrap().members.len(), 1);
    }
}

/// Returns an address of loopback that no other test uses, so that the default ports are free.
#[cfg(target_os = "linux")]
fn own_host(test: u8) -> String {
    let [.., high, low] = std::process::id().to_be_bytes();
    format!("127.{test}.{high}.{}", low.clamp(1, 254))
}

/// Returns the configuration of a node with the default ports.
#[cfg(target_os = "linux")]
fn worker(name: &str, (ip, seed): (&str, &str)) -> Config {
    let config = Config::new().without_env().cluster_name(name).multicast_enabled(false);
    config.listen_ip(ip).initial_hosts([seed])
}

#[test]
#[cfg(target_os = "linux")]
fn the_first_search_covers_the_whole_range() {
    let (name, web, other) = (cluster_name(), own_host(101), own_host(102));
    let _foreign = start(config(&cluster_name()).listen_ip(&*web).listen_port(10_001_u16));
    let _last = start(config(&name).listen_ip(&*web).listen_port(10_029_u16));
    for ip in [&other, &web] {
        let command = start(worker(&name, (ip, &web)));
        // Under load, `settled` may give up first, so this does not wait for it.
        let before_the_next_search = Duration::from_secs(9);
        crate::net_support::within(before_the_next_search, || {
            let begin = std::time::Instant::now();
            ready(&[&command], 2);
            begin.elapsed()
        });
        leave(&command);
    }
}

#[test]
#[cfg(target_os = "linux")]
fn a_node_outside_the_full_default_range_is_found_after_its_holders_have_exited() {
    let (name, web, other) = (cluster_name(), own_host(103), own_host(104));
    let hold = |port| {
        std::net::UdpSocket::bind((&*web, port)).ok().zip(TcpListener::bind((&*web, port)).ok())
    };
    let old = start(worker(&name, (&web, &web)));
    let holders: Vec<_> = (10_000..=10_030).map(hold).collect();
    let new = start(worker(&name, (&web, &web)));
    assert!(new.local_node().unwrap().port > 10_030);
    ready(&[&old, &new], 2);
    let explicit = Cluster::start(worker(&name, (&web, &web)).listen_port("9999-10030")).wait();
    assert_eq!(explicit.unwrap_err().code(), ErrorCode::AddressInUse);
    leave(&old);
    drop(holders);
    ready(&[&start(worker(&name, (&other, &web))), &new], 2);

    // A TCP probe must not mistake the second port for its former process.
    let mut open = (10_000..=10_030).filter_map(|port| TcpStream::connect((&*web, port)).ok());
    let mut probe = open.next().unwrap();
    probe.write_all(&[14, 0, 0, 0, 1, 0, 0, 0]).unwrap();
    probe.set_read_timeout(Some(limits::STREAM_TIME / 2)).unwrap();
    let closed = probe.peek(&mut [0]).map_err(|error| error.kind());
    assert!(matches!(closed, Ok(0) | Err(std::io::ErrorKind::ConnectionReset)), "{closed:?}");
}
