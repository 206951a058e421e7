//! Discovery through multicast, without seeds. Each test runs in a process of its own, because it
//! reads the log.

use std::net::IpAddr;
use std::sync::{Mutex, PoisonError};

use crate::net_support::{
    cluster_name, config, crash, eventually, ran_in_own_process, ready, skip, start,
};
use seafoam::{Cluster, Config, LogLevel, set_logger};

static WARNINGS: Mutex<Vec<String>> = Mutex::new(Vec::new());

fn listen_to_the_log() {
    set_logger(Some(Box::new(|level, text| {
        if level == LogLevel::Warn {
            WARNINGS.lock().unwrap_or_else(PoisonError::into_inner).push(text.to_owned());
        }
    })));
}

fn refusals(group: &str) -> Vec<String> {
    let start = format!("no multicast on {group}");
    let warnings = WARNINGS.lock().unwrap_or_else(PoisonError::into_inner);
    warnings.iter().filter(|text| text.starts_with(&start)).cloned().collect()
}

/// Returns a configuration with a multicast port of its own, because other tests may run in
/// parallel.
fn on(listen: IpAddr, port: u16, cluster: &str) -> Config {
    config(cluster)
        .listen_ip(listen)
        .insecure(!listen.is_loopback())
        .multicast_enabled(true)
        .multicast_port(port)
}

/// Checks that two nodes find each other. Returns the reason if they had to do so without multicast.
fn find(listen: &str, group: &str) -> Result<(), String> {
    let listen: IpAddr = listen.parse().unwrap();
    let port = crate::net_support::free_ports(1)[0];
    let name = cluster_name();
    let first = start(on(listen, port, &name));
    let group =
        if listen.is_ipv4() { format!("{group}:{port}") } else { format!("[{group}]:{port}") };
    eventually("it is announced or refused", || {
        first.stats().unwrap().multicast_sent >= 1 || !refusals(&group).is_empty()
    });
    if let [refusal, ..] = refusals(&group).as_slice() {
        assert_eq!(first.stats().unwrap().multicast_sent, 0);
        assert_eq!(refusals(&group).len(), 1, "one warning, not one for each try");
        let second = start(on(listen, port, &name));
        ready(&[&first, &second], 2);
        [first, second].into_iter().for_each(crash);
        return Err(refusal.clone());
    }
    let (second, foreign) =
        (start(on(listen, port, &name)), start(on(listen, port, &cluster_name())));
    ready(&[&first, &second], 2);
    eventually("the foreign announcement was ignored", || {
        first.stats().unwrap().multicast_ignored >= 1
    });
    assert_eq!(foreign.all_nodes().unwrap().len(), 1);
    assert!(first.stats().unwrap().multicast_received >= 1);
    [first, second, foreign].into_iter().for_each(crash);
    Ok(())
}

#[test]
fn nodes_find_each_other_by_multicast_in_ipv4() {
    if ran_in_own_process() {
        return;
    }
    listen_to_the_log();
    find("127.0.0.1", "224.0.0.0").expect("loopback carries multicast");
    // The interval can be changed at run time: the node then announces itself repeatedly.
    let alone = start(on("127.0.0.1".parse().unwrap(), 9998, &cluster_name()));
    eventually("it is announced once", || sent(&alone) == 1);
    alone.set_multicast_announce_interval_seconds(1_u32).unwrap();
    eventually("it is announced again and again", || sent(&alone) >= 3);
    crash(alone);
}

#[test]
fn nodes_find_each_other_by_multicast_in_ipv6() {
    if ran_in_own_process() {
        return;
    }
    listen_to_the_log();
    let outcome = find("::1", "ff02::1").or_else(|refusal| {
        // Loopback often has no IPv6 multicast, but a real interface does.
        let all = if_addrs::get_if_addrs().unwrap().into_iter().map(|one| one.ip());
        let outside = all.filter(|ip| ip.is_ipv6() && !ip.is_loopback()).min();
        find(&outside.ok_or(refusal)?.to_string(), "ff02::1")
    });
    if let Err(refusal) = outcome {
        skip(&refusal);
    }
}

fn sent(cluster: &Cluster) -> u64 {
    cluster.stats().unwrap().multicast_sent
}
