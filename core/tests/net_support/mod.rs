//! Helpers for tests over real sockets. The tests wait for events with a deadline and do not sleep.
#![allow(dead_code)] // each test file uses a part of it
#![allow(clippy::expect_used, clippy::needless_pass_by_value, clippy::wildcard_enum_match_arm)]

use std::net::{TcpListener, UdpSocket};
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::{Duration, Instant};

use seafoam::{Cluster, Config, Event, EventOptions, EventType, Events, NodeStatus};

/// Deadline that even a loaded machine never reaches.
pub const LONG: Duration = Duration::from_secs(60);
/// Number of attempts for measurements that a process pause can spoil.
const TRIES: usize = 10;

/// Returns a command that runs this program again, with the current test alone.
pub fn this_test() -> Command {
    let thread = std::thread::current();
    let mut command = Command::new(std::env::current_exe().expect("the path of this program"));
    command.args(["--exact", thread.name().expect("the name of the test"), "--nocapture"]);
    command
}

/// Runs the current test in a new process and returns true, unless this is that process. The test
/// then has the log, the threads and the limits of a process to itself.
#[allow(clippy::print_stdout)] // the harness shows it with the test
pub fn ran_in_own_process() -> bool {
    const MARK: &str = "TEST_HAS_OWN_PROCESS";
    if std::env::var_os(MARK).is_some() {
        return false;
    }
    let output = this_test().env(MARK, "1").output().expect("the process starts");
    let [out, err] = [&output.stdout, &output.stderr].map(|bytes| String::from_utf8_lossy(bytes));
    // The runner of all tests would count the lines of a second harness.
    let is_own = |line: &&str| !line.starts_with("test result:") && !line.starts_with("failures:");
    out.lines().chain(err.lines()).filter(is_own).for_each(|line| println!("{line}"));
    assert!(output.status.success(), "its process has ended with {}", output.status);
    assert!(out.contains(" 1 passed;"), "its process has not run the test");
    true
}

/// Returns a new cluster name for each call, so that parallel tests do not affect each other.
pub fn cluster_name() -> String {
    static NEXT: AtomicU32 = AtomicU32::new(0);
    let next = NEXT.fetch_add(1, Ordering::Relaxed);
    format!("test-{}-{next}", std::process::id())
}

/// Returns different free ports, for lists that must be known before the nodes start. They are
/// below the range for outgoing connections, from which the kernel could take one at any time.
pub fn free_ports(count: usize) -> Vec<u16> {
    static NEXT: AtomicU32 = AtomicU32::new(0);
    let is_free = |port: &u16| {
        let at = ("127.0.0.1", *port);
        UdpSocket::bind(at).is_ok() && TcpListener::bind(at).is_ok()
    };
    let first = std::process::id().wrapping_mul(101);
    let ports = std::iter::repeat_with(|| {
        let turn = NEXT.fetch_add(1, Ordering::Relaxed);
        20_000 + u16::try_from(first.wrapping_add(turn) % 12_000).unwrap_or_default()
    });
    ports.filter(is_free).take(count).collect()
}

/// Returns the configuration of a node on a free port of loopback, without multicast.
pub fn config(cluster: &str) -> Config {
    Config::new().without_env().cluster_name(cluster).listen_port(0_u16).multicast_enabled(false)
}

pub fn start(config: Config) -> Cluster {
    Cluster::start(config).wait().expect("the cluster starts")
}

pub fn address(cluster: &Cluster) -> String {
    cluster.get("advertise_address").expect("it is open")
}

/// Starts a node that joins through `seed`.
pub fn join(cluster: &str, seed: &Cluster) -> Cluster {
    start(config(cluster).initial_hosts([address(seed).as_str()]))
}

/// Closes a cluster without leaving, which looks like a crash to the other members, and waits until
/// everything is released.
pub fn crash(cluster: Cluster) {
    cluster.close().wait().expect("it closes");
}

pub fn leave(cluster: &Cluster) {
    cluster.leave(LONG).wait().expect("it leaves");
    cluster.close().wait().expect("it closes");
}

pub fn ready(clusters: &[&Cluster], members: usize) {
    for cluster in clusters {
        let outcome = cluster.ready(members, false, LONG).wait();
        outcome.unwrap_or_else(|error| panic!("{cluster:?}: {error}"));
    }
}

pub fn events(cluster: &Cluster) -> Events {
    cluster.events(EventOptions::default()).expect("a subscription")
}

/// Returns the first event that `wanted` accepts, and the time until it arrived.
pub fn wait_for<E: EventType + std::fmt::Debug>(
    events: &Events<E>,
    what: &str,
    mut wanted: impl FnMut(&E) -> bool,
) -> (Arc<E>, Duration) {
    let begin = Instant::now();
    let mut seen = Vec::new();
    loop {
        let rest = LONG.saturating_sub(begin.elapsed());
        match events.next_timeout(rest) {
            Ok(Some(event)) if wanted(&event) => return (event, begin.elapsed()),
            Ok(Some(event)) => seen.push(event),
            Ok(None) => panic!("no {what} within {LONG:?}, but {seen:#?}"),
            Err(error) => panic!("no {what}, but {error}, after {seen:#?}"),
        }
    }
}

pub fn wait_status(events: &Events, name: &str, wanted: NodeStatus) -> Duration {
    let is_wanted = |event: &Event| match event {
        Event::Status { node, status, .. } => &*node.name == name && *status == wanted,
        _ => false,
    };
    wait_for(events, &format!("{wanted} of {name}"), is_wanted).1
}

/// Repeats a check until it succeeds, for conditions that no event reports.
pub fn eventually(what: &str, mut holds: impl FnMut() -> bool) {
    let begin = Instant::now();
    while !holds() {
        assert!(begin.elapsed() < LONG, "not within {LONG:?}: {what}");
        std::thread::yield_now();
        std::thread::park_timeout(Duration::from_millis(5));
    }
}

/// Repeats a measurement if it took as long as `limit`, because a thread may have been paused.
pub fn within(limit: Duration, mut measure: impl FnMut() -> Duration) {
    let mut all = Vec::new();
    while all.last().is_none_or(|took| *took >= limit) {
        assert!(all.len() < TRIES, "never within {limit:?}: {all:?}");
        all.push(measure());
    }
}

/// Runs a test in which a node must not lose the lead unexpectedly. Repeats it if it fails and the
/// engine thread was paused meanwhile, because then a leader must lose its lease.
pub fn retry_if_paused(test: impl Fn()) {
    // This lighthouse runs on the same engine thread. Its shorter lease detects every pause that
    // matters to the test.
    let port = free_ports(1)[0];
    let own = format!("127.0.0.1:{port}");
    let lighthouse = config(&cluster_name()).listen_port(port).lighthouses([own.as_str()]);
    let lighthouse = start(lighthouse.leader_lease_millis(500_u32));
    let times = || lighthouse.stats().expect("it is open").quarantines;
    for left in (0..TRIES).rev() {
        let before = times();
        let Err(panic) = catch_unwind(AssertUnwindSafe(&test)) else { return };
        let begin = Instant::now(); // the engine thread may still be paused
        while times() == before && begin.elapsed() < Duration::from_secs(5) {
            std::thread::park_timeout(Duration::from_millis(5));
        }
        if left == 0 || times() == before {
            resume_unwind(panic);
        }
    }
}

/// Pings a node until the round trip takes less than a second, and returns it in milliseconds.
pub fn ping(from: &Cluster, node: &str) -> f64 {
    let mut millis = f64::INFINITY;
    eventually(&format!("an echo of {node}"), || {
        millis = from.ping_node(node).wait().unwrap_or(f64::INFINITY);
        millis < 1000.0
    });
    millis
}

/// Returns the folder for files of tests. It is in memory if possible, because a busy disk can take
/// seconds.
pub fn temp_dir() -> PathBuf {
    let memory = Path::new("/dev/shm");
    if memory.is_dir() { memory.to_owned() } else { std::env::temp_dir() }
}

/// Returns the names of the seafoam threads, and the number of file descriptors of the process.
#[cfg(target_os = "linux")]
pub fn threads_and_descriptors() -> (Vec<String>, usize) {
    let tasks = std::fs::read_dir("/proc/self/task").expect("proc");
    let name = |task: std::io::Result<std::fs::DirEntry>| {
        std::fs::read_to_string(task.ok()?.path().join("comm")).ok()
    };
    let ours = |name: &String| name.starts_with("seafoam");
    let threads = tasks.filter_map(name).filter(ours).collect();
    (threads, std::fs::read_dir("/proc/self/fd").expect("proc").count())
}
