//! A process with fewer file descriptors than its group has members.
#![cfg(unix)]

use std::process::Command;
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
    let script = format!("ulimit -n {DESCRIPTORS} && exec \"$@\"");
    let mut child = Command::new("sh")
        .args(["-c", &script, "sh"])
        .arg(std::env::current_exe().unwrap())
        .args(["--exact", "descriptors::unused_connections_make_room_if_descriptors_run_out"])
        .env(SEED, format!("{name} {seed}"))
        .spawn()
        .unwrap();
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
