//! The log, and the signal masks of threads. These tests run in a process of their own, because
//! both belong to the process.

use std::process::Command;
use std::sync::mpsc;
use std::time::{Duration, Instant};

use crate::net_support::{
    LONG, address, cluster_name, config, crash, eventually, free_ports, join, ran_in_own_process,
    ready, start,
};
use seafoam::{Event, EventKinds, LogLevel, flush_log, log, set_logger};

/// A single test, because clusters write to the log too.
#[test]
fn logging_and_threads_do_not_disturb_the_program() {
    if ran_in_own_process() {
        return;
    }
    let cluster = start(config(&cluster_name()));
    let _handle = cluster.on_broadcast(|_, _| ()).unwrap();
    #[cfg(target_os = "linux")]
    eventually("the engine thread and the idle thread for callbacks block signals", || {
        threads_without_signals() == ["seafoam", "seafoam-calls"]
    });
    crash(cluster);
    callbacks_run_like_functions_of_the_program();

    let (sender, lines) = mpsc::channel();
    let (go, wait) = mpsc::channel::<()>();
    flush_log(LONG);
    set_logger(Some(Box::new(move |_, text| {
        let _ = wait.recv_timeout(LONG);
        sender.send(text.to_owned()).unwrap();
    })));
    log(LogLevel::Error, "slow");
    let begin = Instant::now();
    flush_log(Duration::from_millis(100));
    assert!(begin.elapsed() < LONG / 2, "{:?}", begin.elapsed());
    assert!(lines.try_recv().is_err(), "it is not logged yet");
    go.send(()).unwrap();
    flush_log(LONG);
    assert_eq!(lines.try_recv().as_deref(), Ok("slow"));
    drop(go);
    a_join_is_logged_once_on_each_side();
    a_misspelled_cluster_name_is_logged();
    set_logger(None);
}

fn a_misspelled_cluster_name_is_logged() {
    let (sender, lines) = mpsc::channel();
    set_logger(Some(Box::new(move |_, text| drop(sender.send(text.to_owned())))));
    let first = start(config(&cluster_name()));
    let other = join(&cluster_name(), &first);
    let line = "speaks to this node with another cluster_name";
    eventually("the log names the cause", || lines.try_iter().any(|text| text.contains(line)));
    crash(other);
    crash(first);
}

/// Checks that a process started by a callback ends on SIGTERM, and that a callback can use as much
/// stack as a thread of the program.
fn callbacks_run_like_functions_of_the_program() {
    let (sender, results) = mpsc::channel();
    let event_sender = sender.clone();
    let port = free_ports(1)[0];
    let own = format!("127.0.0.1:{port}");
    let cluster = start(config(&cluster_name()).listen_port(port).lighthouses([own.as_str()]));
    let seen = move |_: &Event| event_sender.send(look_around()).unwrap();
    let events = cluster.on_event(EventKinds::ALL, Box::new(seen));
    let leadership = cluster.on_leadership(move |_| sender.send(look_around()).unwrap(), |_| ());
    let _installed = (events.unwrap(), leadership.unwrap());
    let mut seen = Vec::new();
    for thread in ["seafoam-calls", "seafoam-leads"] {
        let expected = (thread.to_owned(), blocked_signals_of_a_child());
        eventually(thread, || {
            seen.extend(results.try_iter());
            seen.contains(&expected)
        });
    }
    crash(cluster);
}

/// Returns the name of this thread, and the signals that are blocked in a process that it starts.
fn look_around() -> (String, String) {
    let large = [1_u8; 3 << 20];
    assert_eq!(
        std::hint::black_box(&large).iter().map(|byte| usize::from(*byte)).sum::<usize>(),
        3 << 20
    );
    let thread = std::thread::current();
    (thread.name().unwrap_or_default().to_owned(), blocked_signals_of_a_child())
}

fn blocked_signals_of_a_child() -> String {
    if !cfg!(target_os = "linux") {
        return String::new();
    }
    let child = Command::new("grep").args(["SigBlk", "/proc/self/status"]).output().unwrap();
    String::from_utf8(child.stdout).unwrap()
}

fn a_join_is_logged_once_on_each_side() {
    let (sender, received) = mpsc::channel();
    set_logger(Some(Box::new(move |_, text| drop(sender.send(text.to_owned())))));
    let name = cluster_name();
    let one = start(config(&name).name("one"));
    let two = start(config(&name).name("two").initial_hosts([address(&one).as_str()]));
    ready(&[&one, &two], 2);
    crash(two);
    let mut lines = Vec::new();
    eventually("the death is logged", || {
        lines.extend(received.try_iter());
        lines.iter().any(|line| line.starts_with("one: two is dead"))
    });
    crash(one);
    for expected in ["one: two is alive, 2 members", "two: one is alive, 2 members"] {
        let count = lines.iter().filter(|line| *line == expected).count();
        assert_eq!(count, 1, "{expected}: {lines:#?}");
    }
}

/// Returns the threads that block both SIGPIPE and SIGTERM.
#[cfg(target_os = "linux")]
fn threads_without_signals() -> Vec<String> {
    const BOTH: u64 = 1 << 12 | 1 << 14;
    let tasks = std::fs::read_dir("/proc/self/task").unwrap();
    let blocks = |task: std::io::Result<std::fs::DirEntry>| {
        let status = std::fs::read_to_string(task.ok()?.path().join("status")).ok()?;
        let field = |name: &str| status.lines().find_map(|line| line.strip_prefix(name));
        let blocked = u64::from_str_radix(field("SigBlk:")?.trim(), 16).ok()?;
        (blocked & BOTH == BOTH).then(|| field("Name:").unwrap_or_default().trim().to_owned())
    };
    let mut names: Vec<_> = tasks.filter_map(blocks).filter(|name| name != "seafoam-log").collect();
    names.sort();
    names
}
