//! Last wills of real processes: only the end of a process executes its will. This process is the
//! only voter and the custodian, and the leader is a second run of this program.

use std::io::{BufRead, BufReader, Lines, Write};
use std::os::fd::AsRawFd;
use std::process::{Child, ChildStdin, ChildStdout, Command, Stdio};
use std::sync::Arc;
use std::time::{Duration, Instant};

use crate::net_support::{LONG, cluster_name, config, eventually, free_ports, skip, start};
use seafoam::{Cluster, Config, Group};
use seafoam_os::will::{Listener, Sender};

/// The cluster's name, the voter's port and the lease, for the leader's process.
const CLUSTER: &str = "WILL_TEST_CLUSTER";
const AWAITS_CHILDREN: &str = "WILL_TEST_AWAITS_CHILDREN";
/// The name of a socket, for the process that fills its buffer.
const SOCKET: &str = "WILL_TEST_SOCKET";
const KEY: &str = "the only key";

fn member(name: &str, port: &str, lease_millis: u32) -> Config {
    let keys = "07".repeat(32);
    config(name)
        .keys(keys.as_str())
        .lighthouses(vec![format!("127.0.0.1:{port}")])
        .leader_lease_millis(lease_millis)
}

/// Shares [`KEY`] exclusively, and takes the events. The program never confirms that it has stopped,
/// so only its end frees the key before the permit expires.
fn work(cluster: &Cluster) -> Arc<Group> {
    let group = Arc::new(cluster.group("jobs").unwrap());
    group.share_exclusively([KEY], 1).unwrap();
    let reader = Arc::clone(&group);
    std::thread::spawn(move || while let Ok(Some(_)) = reader.events().next_timeout(LONG) {});
    group
}

/// Starts this program again, so that it runs one test.
fn rerun(test: &str) -> Command {
    let mut command = Command::new(std::env::current_exe().unwrap());
    command.args(["--exact", &format!("last_will::{test}"), "--ignored", "--nocapture"]);
    command.stdin(Stdio::piped()).stdout(Stdio::piped());
    command
}

/// A leader in another process, and its custodian in this one.
struct Pair {
    custodian: Cluster,
    leader: Child,
    orders: ChildStdin,
    answers: Lines<BufReader<ChildStdout>>,
}

impl Pair {
    fn start(awaits_children: bool) -> Self {
        Self::with_lease(1000, awaits_children)
    }

    fn with_lease(lease_millis: u32, awaits_children: bool) -> Self {
        let (name, port) = (cluster_name(), free_ports(1)[0]);
        let own =
            member(&name, &port.to_string(), lease_millis).listen_port(port).leader_eligible(false);
        let custodian = start(own);
        let mut command = rerun("leader");
        command.env(CLUSTER, format!("{name} {port} {lease_millis}"));
        let mut leader = command.env(AWAITS_CHILDREN, awaits_children.to_string()).spawn().unwrap();
        let orders = leader.stdin.take().unwrap();
        let answers = BufReader::new(leader.stdout.take().unwrap()).lines();
        let mut pair = Self { custodian, leader, orders, answers };
        pair.order("lead");
        pair
    }

    /// Returns the number that the leader answers.
    fn order(&mut self, order: &str) -> i32 {
        writeln!(self.orders, "{order}").unwrap();
        let answer = |line: String| line.rsplit_once("done ")?.1.parse().ok();
        self.answers.by_ref().map(Result::unwrap).find_map(answer).expect("an answer")
    }

    fn kill(&mut self) {
        self.leader.kill().unwrap();
        self.leader.wait().unwrap();
    }

    fn executed(&self) -> u64 {
        self.custodian.stats().unwrap().wills_executed
    }

    /// Makes the custodian a candidate, and waits until it leads.
    fn succeed(&self) {
        self.custodian.set("leader_eligible", "true").unwrap();
        eventually("the custodian leads", || self.custodian.is_leader());
    }
}

impl Drop for Pair {
    fn drop(&mut self) {
        self.kill();
    }
}

fn signal(process: i32, signal: i32) {
    // SAFETY: the call only sends a signal, to a process that this test has started.
    assert_eq!(unsafe { libc::kill(process, signal) }, 0);
}

#[test]
#[ignore = "other tests run it as their leader"]
#[allow(clippy::print_stdout)]
fn leader() {
    let Ok(cluster) = std::env::var(CLUSTER) else { return };
    let [name, port, lease] = cluster.split(' ').collect::<Vec<_>>().try_into().unwrap();
    let awaits_children = std::env::var(AWAITS_CHILDREN).unwrap() == "true";
    let config = member(name, port, lease.parse().unwrap());
    let cluster = start(config.last_will_awaits_children(awaits_children));
    for order in std::io::stdin().lines() {
        let mut answer = 0;
        match order.unwrap().as_str() {
            "lead" => eventually("this node leads and has a will", || {
                cluster.is_leader() && cluster.stats().unwrap().will_deposited == 1
            }),
            "resign" => {
                cluster.set("leader_eligible", "false").unwrap();
                eventually("another node leads", || !cluster.is_leader());
            }
            "work" => {
                let group = work(&cluster);
                eventually("this node works", || group.fence(KEY).unwrap().is_some());
            }
            "close" => cluster.close().wait().unwrap(),
            "fork" => answer = fork_idle_child(),
            "close sockets" => answer = close_local_sockets(),
            other => panic!("unknown order {other}"),
        }
        println!("done {answer}");
    }
}

/// Forks a child that lives until it is killed, for a minute at most.
fn fork_idle_child() -> i32 {
    // SAFETY: the child calls only functions that are safe after a fork.
    unsafe {
        let child = libc::fork();
        if child == 0 {
            libc::sleep(60);
            libc::_exit(0);
        }
        child
    }
}

/// Closes the sockets for wills behind the library's back, and returns their number. Another file
/// takes their descriptors, as in a program that goes on to open files.
fn close_local_sockets() -> i32 {
    let null = std::fs::File::open("/dev/null").unwrap();
    let close = |descriptor| {
        let (mut kind, mut length) = (0_i32, 4);
        let pointer = (&raw mut kind).cast();
        // SAFETY: the pointers are to local variables, and each descriptor stays open.
        unsafe {
            libc::getsockopt(descriptor, libc::SOL_SOCKET, libc::SO_TYPE, pointer, &raw mut length);
            i32::from(kind == libc::SOCK_SEQPACKET && libc::dup2(null.as_raw_fd(), descriptor) >= 0)
        }
    };
    (3..100).map(close).sum()
}

#[test]
fn a_pause_executes_nothing_and_a_kill_executes_the_will() {
    let mut pair = Pair::start(false);
    signal(pair.leader.id().cast_signed(), libc::SIGSTOP);
    pair.succeed();
    assert_eq!(pair.executed(), 0);
    pair.kill();
    eventually("the will is executed", || pair.executed() == 1);
}

/// systemd's `ProcSubset=pid` hides the boot id.
#[test]
fn a_will_is_executed_if_proc_has_only_processes() {
    let in_container = |script: &str| {
        let mut command = Command::new("unshare");
        command.args(["--map-root-user", "--mount", "--pid", "--kill-child", "sh", "-ec", script]);
        command.arg(std::env::current_exe().unwrap()).output().unwrap()
    };
    let hide = "mount -t proc -o subset=pid proc /proc; mount -t tmpfs etc /etc";
    if !in_container(hide).status.success() {
        return skip("needs root or user namespaces");
    }
    let test = "last_will::a_pause_executes_nothing_and_a_kill_executes_the_will";
    let script = format!("{hide}; printf '%032d' 7 > /etc/machine-id; \"$0\" --exact {test}");
    let output = in_container(&script);
    assert!(String::from_utf8_lossy(&output.stdout).contains("ok. 1 passed"), "{output:?}");
}

#[test]
fn a_forked_child_that_lives_on_does_not_hold_the_will_back() {
    let mut pair = Pair::start(false);
    let child = pair.order("fork");
    pair.kill();
    eventually("the will is executed", || pair.executed() == 1);
    signal(child, libc::SIGKILL);
}

#[test]
fn the_will_waits_for_children_if_that_is_configured() {
    let mut pair = Pair::start(true);
    let child = pair.order("fork");
    pair.kill();
    pair.succeed();
    let before = pair.executed();
    signal(child, libc::SIGKILL);
    assert_eq!(before, 0);
    eventually("the will is executed", || pair.executed() == 1);
}

#[test]
fn close_revokes_the_will() {
    let mut pair = Pair::start(false);
    pair.order("close");
    pair.kill();
    pair.succeed();
    assert_eq!(pair.executed(), 0);
}

#[test]
fn a_process_that_closes_the_socket_does_not_count_as_ended() {
    let mut pair = Pair::start(false);
    assert_eq!(pair.order("close sockets"), 2, "its listener and its connection");
    signal(pair.leader.id().cast_signed(), libc::SIGSTOP);
    pair.succeed();
    assert_eq!(pair.executed(), 0);
}

/// Kills a process, and returns the time until its successor leads, or works on its key.
fn failover(lease_millis: u32, leads: bool, works: bool) -> Duration {
    let mut pair = Pair::with_lease(lease_millis, false);
    pair.custodian.set("leader_eligible", "true").unwrap();
    if !leads {
        pair.order("resign");
    }
    if works {
        pair.order("work");
    }
    let (group, began) = (works.then(|| work(&pair.custodian)), Instant::now());
    pair.kill();
    let has_key = |group: &Arc<Group>| group.fence(KEY).unwrap().is_some();
    eventually("a successor", || pair.custodian.is_leader() && group.as_ref().is_none_or(has_key));
    began.elapsed()
}

#[test]
#[ignore = "measures: cargo test -p seafoam-os --test os last_will::times -- --ignored --nocapture"]
#[allow(clippy::print_stdout)]
fn times() {
    const TRIALS: usize = 20;
    for (name, leads, works) in
        [("leader", true, false), ("worker", false, true), ("leader that works", true, true)]
    {
        let trial = |_| std::thread::spawn(move || failover(3000, leads, works));
        let trials: Vec<_> = (0..TRIALS).map(trial).collect();
        let mut times: Vec<_> = trials.into_iter().map(|trial| trial.join().unwrap()).collect();
        times.sort();
        println!("{name}: median {:.2?}, most {:.2?}", times[TRIALS / 2], times[TRIALS - 1]);
    }
}

fn block_on<T>(future: impl Future<Output = T>) -> T {
    tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap().block_on(future)
}

#[test]
#[ignore = "another test runs it as its sender"]
fn sender() {
    let Ok(name) = std::env::var(SOCKET) else { return };
    block_on(async {
        let sender = Sender::connect(&name).unwrap();
        let full = std::iter::repeat_with(|| sender.send(&[1; 1400], None)).find_map(Result::err);
        assert_eq!(full.unwrap().kind(), std::io::ErrorKind::WouldBlock);
        sender.send_from_reserve(&[2]).unwrap();
        assert!(sender.send(&[1], None).is_err(), "the reserve stays free");
        sender.send_from_reserve(&[3]).unwrap();
    });
}

#[test]
fn a_full_buffer_still_takes_the_last_frames() {
    let name = cluster_name();
    let frames = block_on(async {
        let listener = Listener::bind(&name).unwrap();
        assert!(rerun("sender").env(SOCKET, &name).output().unwrap().status.success());
        let mut receiver = listener.accept().await.unwrap();
        let (mut frames, mut buffer) = (Vec::new(), [0; 1400]);
        while receiver.receive(&mut buffer).await.unwrap() > 0 {
            frames.push(buffer[0]);
        }
        receiver.process_ended().await.unwrap();
        assert!(Sender::connect(&name).is_err(), "a process is not its own custodian");
        frames
    });
    assert!(frames.ends_with(&[1, 1, 2, 3]), "{frames:?}");
}
