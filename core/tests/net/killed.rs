//! A process that is killed: the end of its watch connection reveals that.

use std::io::{BufRead, BufReader, Read};
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use seafoam::{Config, Event, NodeStatus};

use crate::net_support::{
    address, cluster_name, config, events, eventually, ping, start, wait_for, within,
};

/// Cluster, seed and key of the process that is killed, which runs the same test.
const VICTIM: &str = "SEAFOAM_TEST_VICTIM";
const CONNECTED: &str = "the watch connection is open";
/// The probe interval of the survivor, whose own probes would need one or two of them.
const PROBE_INTERVAL: Duration = Duration::from_secs(60);

fn member(cluster: &str, key: &str) -> Config {
    config(cluster).keys(key)
}

#[test]
fn a_killed_process_is_dead_long_before_the_next_probe() {
    if let Ok(settings) = std::env::var(VICTIM) {
        return run_until_killed(&settings);
    }
    for key in [String::new(), "07".repeat(32)] {
        // Without an exit mark, a suspicion lasts at least 200 ms.
        let limit =
            if cfg!(target_os = "linux") { Duration::from_millis(100) } else { PROBE_INTERVAL };
        within(limit, || kill(&key));
    }
}

/// Returns for how long the victim was suspected, by the timestamps of the engine.
fn kill(key: &str) -> Duration {
    let name = cluster_name();
    let millis = u32::try_from(PROBE_INTERVAL.as_millis()).unwrap();
    let survivor = start(member(&name, key).heartbeat_millis(millis));
    let events = events(&survivor);
    let mut victim = Command::new(std::env::current_exe().unwrap())
        .args(["--exact", "killed::a_killed_process_is_dead_long_before_the_next_probe"])
        .arg("--nocapture")
        .env(VICTIM, format!("{name} {} {key}", address(&survivor)))
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn()
        .unwrap();
    let mut lines = BufReader::new(victim.stdout.take().unwrap()).lines();
    let is_connected = lines.any(|line| line.unwrap().contains(CONNECTED));
    // The survivor must have accepted the connection, because a closed socket has no user.
    for _ in 0..2 {
        ping(&survivor, "victim");
    }
    victim.kill().unwrap();
    victim.wait().unwrap();
    assert!(is_connected);
    let killed = Instant::now();
    let [suspected, dead] = [NodeStatus::Suspected, NodeStatus::Dead].map(|wanted| {
        let is_wanted =
            |it: &Event| matches!(it, Event::Status { status, .. } if *status == wanted);
        let (event, _) = wait_for(&events, "status", is_wanted);
        let Event::Status { node, .. } = &*event else { panic!("a status") };
        assert_eq!(&*node.name, "victim");
        node.timestamp_millis
    });
    assert!(killed.elapsed() < PROBE_INTERVAL / 4, "{:?}", killed.elapsed());
    Duration::from_millis(dead.saturating_sub(suspected))
}

#[allow(clippy::print_stdout)] // the parent process reads it
fn run_until_killed(settings: &str) {
    let [name, seed, key] = settings.split(' ').collect::<Vec<_>>()[..] else {
        panic!("{VICTIM} = {settings:?}");
    };
    let cluster =
        start(member(name, key).name("victim").initial_hosts([seed]).heartbeat_millis(50));
    eventually(CONNECTED, || {
        cluster.stats().is_ok_and(|stats| stats.streams_opened > stats.syncs_started)
    });
    println!("{CONNECTED}");
    let _ = std::io::stdin().read(&mut [0]); // ends with the parent process
}
