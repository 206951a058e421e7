//! In a forked child every call fails with `forked`, the parent is not disturbed, and a new cluster
//! can start. Each test has its own process, because a fork would copy the locks of other tests.

use std::net::{TcpListener, UdpSocket};
use std::time::Instant;

use crate::net_support::{
    LONG, cluster_name, config, events, eventually, join, ping, ran_in_own_process, ready, start,
};
use seafoam::{Cluster, ErrorCode, EventOptions, Events, LogLevel, Pending};

/// Runs `child` in a forked process and returns its exit code.
fn fork(child: impl FnOnce() -> i32) -> i32 {
    // SAFETY: the child runs `child` alone and ends by `_exit`, without unwinding into the harness.
    let pid = unsafe { libc::fork() };
    assert!(pid >= 0, "fork");
    if pid == 0 {
        let outcome = std::panic::catch_unwind(std::panic::AssertUnwindSafe(child));
        // SAFETY: ends this process at once; nothing of it is used afterwards.
        unsafe { libc::_exit(outcome.unwrap_or(99)) };
    }
    let mut status = 0;
    let mut ended = 0;
    eventually("the child ends", || {
        // SAFETY: `status` is writable for the length of the call.
        ended = unsafe { libc::waitpid(pid, &raw mut status, libc::WNOHANG) };
        ended != 0
    });
    assert_eq!(ended, pid);
    assert!(libc::WIFEXITED(status), "the child died of a signal: {status}");
    libc::WEXITSTATUS(status)
}

/// The number of the first check that fails, or 0.
fn in_child(cluster: Cluster, heard: Events, waiting: Pending<()>, name: &str, port: u16) -> i32 {
    let is_forked = |error: seafoam::Error| error.code() == ErrorCode::Forked;
    let checks = [
        cluster.all_nodes().is_err_and(is_forked),
        cluster.broadcast(b"x").is_err_and(is_forked),
        cluster.stats().is_err_and(is_forked),
        cluster.get("name").is_err_and(is_forked),
        cluster.set("heartbeat_millis", "100").is_err_and(is_forked),
        cluster.add_node("127.0.0.1:1").is_err_and(is_forked),
        cluster.events(EventOptions::default()).is_err_and(is_forked),
        cluster.on_status(|_, _| ()).is_err_and(is_forked),
        cluster.ping_node("127.0.0.1:1").wait().is_err_and(is_forked),
        cluster.ready(1, false, LONG).wait().is_err_and(is_forked),
        cluster.leave(LONG).wait().is_err_and(is_forked),
        cluster.close().wait().is_err_and(is_forked),
        cluster.is_closed() && !cluster.is_leader() && !cluster.is_valid(),
        heard.next_timeout(LONG).is_err_and(is_forked),
        heard.is_ended(),
        waiting.wait().is_err_and(is_forked),
        // The sockets of the parent are not held here.
        !holds_port(port),
    ];
    if let Some(failed) = checks.iter().position(|holds| !holds) {
        return i32::try_from(failed).map_or(98, |failed| failed + 1);
    }
    drop((cluster, heard));
    seafoam::log(LogLevel::Info, "a line from the child");
    seafoam::flush_log(LONG);
    let (own, other) = (start(config(name)), start(config(name)));
    own.add_node(&crate::net_support::address(&other)).expect("an address");
    if own.ready(2, false, LONG).wait().is_err() {
        return 97;
    }
    if own.close().wait().is_err() || other.close().wait().is_err() { 96 } else { 0 }
}

/// Returns whether this process has a socket on the port.
fn holds_port(port: u16) -> bool {
    (0..1024).any(|descriptor| {
        // SAFETY: all zeros are a valid address.
        let mut address: libc::sockaddr_in = unsafe { std::mem::zeroed() };
        let mut length = size_of::<libc::sockaddr_in>().try_into().expect("a small number");
        // SAFETY: the address and its length are local variables. The call fails if there is no
        // such descriptor.
        let outcome =
            unsafe { libc::getsockname(descriptor, (&raw mut address).cast(), &raw mut length) };
        outcome == 0
            && i32::from(address.sin_family) == libc::AF_INET
            && u16::from_be(address.sin_port) == port
    })
}

#[test]
fn a_forked_child_is_told_so_and_disturbs_nothing() {
    if ran_in_own_process() {
        return;
    }
    let name = cluster_name();
    let first = start(config(&name));
    let second = join(&name, &first);
    ready(&[&first, &second], 2);
    let port = first.local_node().unwrap().port;
    assert!(holds_port(port), "the parent holds it");
    let (heard, waiting) = (events(&first), first.ready(3, false, LONG));
    let in_parent = events(&first);
    let copy = first.clone();
    let own_name = cluster_name();
    let code = fork(move || in_child(copy, heard, waiting, &own_name, port));
    assert_eq!(code, 0, "the check of this number failed in the child");

    // Nobody noticed: no status changed, and the parent goes on.
    assert_eq!(in_parent.try_next(), Ok(None));
    assert!(ping(&second, &first.local_node().unwrap().name) >= 0.0);
    let third = join(&name, &first);
    ready(&[&first, &second, &third], 3);

    for cluster in [&third, &second, &first] {
        crate::net_support::leave(cluster);
    }
}

/// Its log needs no lock that a thread held which it does not have.
#[test]
fn a_child_can_log_though_its_parent_was_writing() {
    if ran_in_own_process() {
        return;
    }
    let writing = std::io::stderr().lock();
    let code = fork(|| {
        let begun = Instant::now();
        seafoam::log(LogLevel::Error, "a line from another child");
        seafoam::flush_log(LONG / 2);
        i32::from(begun.elapsed() >= LONG / 2)
    });
    drop(writing);
    assert_eq!(code, 0, "the line was not written");
}

#[test]
fn a_child_does_not_hold_the_port_of_its_parent() {
    if ran_in_own_process() {
        return;
    }
    let cluster = start(config(&cluster_name()));
    let port = cluster.local_node().unwrap().port;
    // SAFETY: the child only sleeps, in one system call, until it is killed below.
    let pid = unsafe { libc::fork() };
    if pid == 0 {
        // SAFETY: as above; `pause` returns only when a signal has come.
        unsafe {
            libc::pause();
            libc::_exit(0);
        }
    }
    cluster.close().wait().expect("it closes");
    // The child closes them as the first thing it does, which may be later than this.
    let is_free = || {
        UdpSocket::bind(("127.0.0.1", port)).is_ok()
            && TcpListener::bind(("127.0.0.1", port)).is_ok()
    };
    let free = std::panic::catch_unwind(|| eventually("the port is free", is_free)).is_ok();
    let mut status = 0;
    // SAFETY: `pid` is this process's own child, which has not been waited for.
    unsafe {
        libc::kill(pid, libc::SIGKILL);
        libc::waitpid(pid, &raw mut status, 0);
    }
    assert!(free, "the child, alive, held the port of its closed parent");
}
