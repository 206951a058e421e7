//! A process with fewer file descriptors than others open connections to it.
#![cfg(unix)]

use std::fs::File;
use std::net::TcpStream;
use std::process::{Child, Command};
use std::time::Duration;

use seafoam::GroupEvent;

use crate::net_support::{LONG, address, cluster_name, config, eventually, start, wait_for};

const OTHERS: usize = 40;
const DESCRIPTORS: usize = 36;
/// Less than the time after which unused connections close anyway.
const PROMPT: Duration = Duration::from_secs(30);
/// Cluster and seed of the process with few descriptors, which runs the same test.
const SEED: &str = "SEAFOAM_TEST_SEED";
/// Name of the node in this process.
const NAME: &str = "few";

/// Runs a test of this file in a process with few descriptors.
fn spawn_with_limit(test: &str, descriptors: usize, seed: &str) -> Child {
    let script = format!("ulimit -n {descriptors} && exec \"$@\"");
    Command::new("sh")
        .args(["-c", &script, "sh"])
        .arg(std::env::current_exe().unwrap())
        .args(["--exact", &format!("descriptors::{test}")])
        .env(SEED, seed)
        .spawn()
        .unwrap()
}

#[test]
fn accepted_connections_leave_descriptors_to_the_application() {
    const LIMIT: usize = 64;
    const CONNECTIONS: u64 = 100;
    if let Ok(seed) = std::env::var(SEED) {
        let (name, seed) = seed.split_once(' ').unwrap();
        let cluster = start(config(name).name(NAME).initial_hosts([seed]));
        eventually("all connections have had their turn", || {
            let files: Result<Vec<_>, _> =
                (0..LIMIT / 8).map(|_| File::open("/dev/null")).collect();
            files.expect("the application has descriptors");
            let accepted = cluster.stats().unwrap().streams_accepted;
            if accepted > LIMIT as u64 / 4 {
                cluster.set_meta(b"busy").unwrap();
            }
            accepted >= CONNECTIONS
        });
        return;
    }
    let name = cluster_name();
    let first = start(config(&name));
    let test = "accepted_connections_leave_descriptors_to_the_application";
    let mut child = spawn_with_limit(test, LIMIT, &format!("{name} {}", address(&first)));
    first.ready(2, false, LONG).wait().unwrap();
    let node = || first.node(NAME).unwrap().unwrap();
    let at = node().address.to_string();
    let idle: Vec<_> = (0..CONNECTIONS).map(|_| TcpStream::connect(&at).unwrap()).collect();
    eventually("the process has used its share", || node().meta() == b"busy");
    drop(idle);
    let status = child.wait().unwrap();
    assert!(status.success(), "{status}");
}

#[test]
fn unused_connections_make_room_if_descriptors_run_out() {
    if let Ok(seed) = std::env::var(SEED) {
        return publish(&seed);
    }
    let name = cluster_name();
    let first = start(config(&name));
    let seed = address(&first);
    let others = (1..OTHERS).map(|_| start(config(&name).initial_hosts([seed.as_str()])));
    let clusters: Vec<_> = std::iter::once(first).chain(others).collect();
    let groups: Vec<_> = clusters.iter().map(|it| it.group("news").unwrap()).collect();
    let test = "unused_connections_make_room_if_descriptors_run_out";
    let mut child = spawn_with_limit(test, DESCRIPTORS, &format!("{name} {seed}"));
    for group in &groups {
        group.ready(OTHERS + 1, LONG).wait().unwrap();
    }
    for group in &groups {
        for _ in 0..3 {
            let is_message = |event: &GroupEvent| matches!(event, GroupEvent::Message { .. });
            wait_for(group.events(), "message", is_message);
        }
    }
    // Now all members connect to the process.
    let sent: Vec<_> = groups.iter().map(|group| group.send(NAME, &[2; 10_000])).collect();
    for sent in sent {
        sent.wait_for(PROMPT).expect("in time").unwrap();
    }
    let status = child.wait().unwrap();
    assert!(status.success(), "{status}");
}

fn publish(seed: &str) {
    let (name, seed) = seed.split_once(' ').unwrap();
    let cluster = start(config(name).name(NAME).initial_hosts([seed]));
    let group = cluster.group("news").unwrap();
    group.ready(OTHERS + 1, LONG).wait().unwrap();
    let publish = || {
        let receipt = group.publish_within(&[1; 10_000], PROMPT).wait().unwrap();
        assert_eq!((receipt.confirmed.len(), receipt.missing.len()), (OTHERS, 0));
    };
    #[cfg(target_os = "linux")]
    let mut before = 0;
    #[cfg(target_os = "linux")]
    eventually("the join leaves a descriptor", || descriptors().map(|now| before = now).is_ok());
    publish();
    publish();
    #[cfg(target_os = "linux")]
    eventually("half of the descriptors are free for the program", || {
        descriptors().is_ok_and(|now| now <= before + DESCRIPTORS / 2)
    });
    publish();
    let mut read = 0;
    eventually("the messages of all others have arrived", || {
        let events = std::iter::from_fn(|| group.events().try_next().ok().flatten());
        read += events.filter(|event| event.payload().is_some()).count();
        read == OTHERS
    });
}

/// Returns the number of file descriptors of this process. Fails if there is none left.
#[cfg(target_os = "linux")]
fn descriptors() -> std::io::Result<usize> {
    Ok(std::fs::read_dir("/proc/self/fd")?.count())
}
