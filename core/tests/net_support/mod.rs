//! Helpers for tests over real sockets. The tests wait for events with a deadline and do not sleep.
#![allow(dead_code)] // each test file uses a part of it
#![allow(clippy::expect_used, clippy::needless_pass_by_value, clippy::wildcard_enum_match_arm)]

use std::collections::BTreeMap;
use std::io::Write;
use std::net::{TcpListener, UdpSocket};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::{Duration, Instant};

use seafoam::{Cluster, Config, Event, EventOptions, EventType, Events, NodeStatus};

/// Deadline that even a loaded machine never reaches.
pub const LONG: Duration = Duration::from_secs(60);
/// A lease that outlasts the stalls of a loaded machine, for tests in which a tenure must not end by itself.
pub const LONG_LEASE_MILLIS: u32 = 5000;
/// The variable that names the file for skips. See `tools/testrun/notes.py`.
const NOTES: &str = "TEST_NOTES";

/// Reports that the current test cannot run. The test must then return. The harness of Rust counts
/// it as passed, and `make test` corrects that.
pub fn skip(reason: &str) {
    let thread = std::thread::current();
    let reason = reason.lines().next().unwrap_or_default();
    write_note(&format!("skipped\t{}\t{reason}", thread.name().unwrap_or("a thread of a test")));
}

fn write_note(line: &str) {
    // One write, because tests run concurrently. The harness would hide the output of `eprintln!`.
    let line = format!("{line}\n");
    let written = match std::env::var_os(NOTES) {
        Some(path) => std::fs::File::options()
            .create(true)
            .append(true)
            .open(path)
            .and_then(|mut file| file.write_all(line.as_bytes())),
        None => std::io::stderr().write_all(line.as_bytes()),
    };
    written.expect("the note is written");
}

/// Returns a command that runs this program again, with the current test alone.
pub fn this_test() -> Command {
    let thread = std::thread::current();
    let mut command = Command::new(std::env::current_exe().expect("the path of this program"));
    command.args(["--exact", thread.name().expect("the name of the test"), "--nocapture"]);
    command
}

/// Runs the current test in a new process and returns true, unless this is that process. The test
/// then has the log, the threads and the limits of a process to itself, and a port that it releases
/// is free immediately (see [`start`]).
#[allow(clippy::print_stdout)] // the harness shows it with the test
pub fn ran_in_own_process() -> bool {
    const MARK: &str = "TEST_HAS_OWN_PROCESS";
    if std::env::var_os(MARK).is_some() {
        return false;
    }
    // The process may change its user, so this one writes its notes.
    let output = this_test().env(MARK, "1").env_remove(NOTES).output().expect("the process starts");
    let [out, err] = [&output.stdout, &output.stderr].map(|bytes| String::from_utf8_lossy(bytes));
    // The runner of all tests would count the lines of a second harness.
    let is_own = |line: &&str| !line.starts_with("test result:") && !line.starts_with("failures:");
    out.lines().chain(err.lines()).filter(is_own).for_each(|line| println!("{line}"));
    let is_note = |line: &&str| line.starts_with("skipped\t");
    err.lines().filter(is_note).for_each(write_note);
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
    let config = Config::new().without_env().cluster_name(cluster).listen_port(0_u16);
    // `make test` gives each step a directory for state. Other runs must not fill that of the user.
    let config = match std::env::var_os("XDG_STATE_HOME") {
        Some(_) => config,
        None => {
            config.store_dir(temp_dir().join("seafoam-tests").to_str().expect("a path in UTF-8"))
        }
    };
    // The tests may run inside a container.
    config.multicast_enabled(false).arbiter("none")
}

/// Starts a node. Waits for its port, because a process that another test is spawning holds copies of
/// all sockets until its `exec`, including those of a node that has just closed.
#[allow(clippy::needless_pass_by_value)]
pub fn start(config: Config) -> Cluster {
    let deadline = Instant::now() + Duration::from_secs(2);
    loop {
        match Cluster::start(config.clone()).wait() {
            Err(error)
                if error.code() == seafoam::ErrorCode::AddressInUse
                    && Instant::now() < deadline =>
            {
                std::thread::sleep(Duration::from_millis(5));
            }
            started => return started.expect("the cluster starts"),
        }
    }
}

pub fn address(cluster: &Cluster) -> String {
    cluster.get("advertise_address").expect("it is open")
}

/// Starts a node that joins through `seed`.
pub fn join(cluster: &str, seed: &Cluster) -> Cluster {
    start(config(cluster).initial_hosts([address(seed).as_str()]))
}

/// Stops a cluster as a crash would, and waits until everything is released.
pub fn crash(cluster: Cluster) {
    cluster.abort().wait().expect("it stops");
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

/// Returns how long this thread and the engine thread have waited for a processor. Only Linux reports that, in the
/// second field of `schedstat` (`Documentation/scheduler/sched-stats.rst`).
fn run_queue_delays() -> BTreeMap<PathBuf, Duration> {
    let read = |task: &Path, file| std::fs::read_to_string(task.join(file)).unwrap_or_default();
    let tasks = std::fs::read_dir("/proc/self/task").into_iter().flatten().flatten();
    let engine = tasks.map(|task| task.path()).filter(|task| read(task, "comm") == "seafoam\n");
    let delay = |task: PathBuf| {
        let nanos = read(&task, "schedstat").split(' ').nth(1)?.parse().ok()?;
        Some((task, Duration::from_nanos(nanos)))
    };
    engine.chain(["/proc/thread-self".into()]).filter_map(delay).collect()
}

/// Checks that the code does not sit out a fixed timeout. Time spent waiting for a processor does not count.
/// Where a setting can make that timeout endless, prefer that.
pub fn within(limit: Duration, measure: impl FnOnce() -> Duration) {
    let (before, took) = (run_queue_delays(), measure());
    let added = |(task, delay): (PathBuf, Duration)| {
        delay.saturating_sub(before.get(&task).copied().unwrap_or_default())
    };
    let delay: Duration = run_queue_delays().into_iter().map(added).sum();
    assert!(took < limit + delay, "took {took:?}, with {delay:?} of delay; the limit is {limit:?}");
}

/// Detects pauses of the engine thread of 250 ms or more, which can make a leader lose its lease.
pub struct Pauses {
    /// Runs on the same engine thread, and counts each pause of half a lease.
    lighthouse: Cluster,
    before: u64,
}

impl Pauses {
    pub fn watch() -> Self {
        let port = free_ports(1)[0];
        let own = format!("127.0.0.1:{port}");
        let lighthouse = config(&cluster_name()).listen_port(port).lighthouses([own.as_str()]);
        let lighthouse = start(lighthouse.leader_lease_millis(500_u32));
        let before = lighthouse.stats().expect("it is open").quarantines;
        Self { lighthouse, before }
    }

    /// Returns whether there was a pause. Waits up to 5 s, because the thread may still be paused.
    pub fn occurred(&self) -> bool {
        let occurred = || self.lighthouse.stats().expect("it is open").quarantines != self.before;
        let begin = Instant::now();
        while !occurred() && begin.elapsed() < Duration::from_secs(5) {
            std::thread::park_timeout(Duration::from_millis(5));
        }
        occurred()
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
