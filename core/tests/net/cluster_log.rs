//! The logger of a cluster receives the lines of that cluster only. Its lines do not arrive at the
//! logger of the process, which these tests replace, so they run in a process of their own.

use std::panic::resume_unwind;
use std::sync::mpsc::{self, Receiver, Sender};
use std::time::Instant;

use crate::net_support::{LONG, cluster_name, config, crash, eventually, ran_in_own_process};
use seafoam::{
    Cluster, ClusterLogger, LogLevel, LogRecord, Prepared, flush_log, log, set_log_level,
    set_logger,
};

fn logger(sender: Sender<LogRecord>) -> Option<ClusterLogger> {
    Some(Box::new(move |record| drop(sender.send(record.clone()))))
}

/// Prepares a node of a cluster of its own.
fn prepare(name: &str) -> (String, Prepared, Receiver<LogRecord>) {
    let cluster = cluster_name();
    let prepared = Cluster::prepare(config(&cluster).name(name));
    let (sender, lines) = mpsc::channel();
    prepared.set_logger(logger(sender)).unwrap();
    (cluster, prepared, lines)
}

#[test]
fn loggers_receive_the_lines_of_their_cluster_only() {
    if ran_in_own_process() {
        return;
    }
    let (sender, of_process) = mpsc::channel();
    set_logger(Some(Box::new(move |_, text| drop(sender.send(text.to_owned())))));
    let all = [prepare("north"), prepare("south")];
    let clusters = all.each_ref().map(|(_, prepared, _)| prepared.start().wait().unwrap());
    log(LogLevel::Info, "a line of the program");
    clusters.into_iter().for_each(crash);
    for (name, prepared, lines) in all {
        drop(prepared);
        // This loop ends because the cluster drops its logger.
        let records: Vec<_> = lines.iter().collect();
        assert!(records.iter().any(|line| line.text.contains(": listens on ")), "{records:?}");
        let own = records.first().map(|line| line.node.clone()).unwrap();
        assert!(["north", "south"].contains(&&*own));
        for line in &records {
            assert_eq!((&*line.cluster, &line.node), (name.as_str(), &own), "{line:?}");
        }
    }
    flush_log(LONG);
    assert_eq!(of_process.try_iter().collect::<Vec<_>>(), ["a line of the program"]);

    a_logger_that_hangs_or_panics_disturbs_nobody();
    a_cluster_without_a_logger_uses_that_of_the_process(&of_process);
    set_logger(None);
}

fn a_logger_that_hangs_or_panics_disturbs_nobody() {
    let (name, prepared, lines) = prepare("quick");
    let (go, wait) = mpsc::channel::<()>();
    let slow = Cluster::prepare(config(&name).name("slow"));
    slow.set_logger(Some(Box::new(move |_| {
        let _ = wait.recv_timeout(LONG);
        resume_unwind(Box::new("a panic without its long message"));
    })))
    .unwrap();
    let begun = Instant::now();
    let cluster = slow.start().wait().unwrap();
    let seed = cluster.local_node().unwrap().address.to_string();
    let other = prepared.start().wait().unwrap();
    other.add_node(&seed).unwrap();
    cluster.ready(2, false, LONG).wait().unwrap();
    eventually("the other logger works", || {
        lines.try_iter().any(|line| line.text == "quick: slow is alive, 2 members")
    });
    crash(cluster);
    crash(other);
    assert!(begun.elapsed() < LONG, "the logger hangs for that long");
    drop(go);
}

fn a_cluster_without_a_logger_uses_that_of_the_process(of_process: &Receiver<String>) {
    let (_, prepared, lines) = prepare("third");
    let cluster = prepared.start().wait().unwrap();
    flush_log(LONG);
    cluster.set_logger(None).unwrap();
    assert!(lines.iter().count() > 0, "the logger was dropped, and had lines");
    set_log_level(LogLevel::Debug);
    cluster.add_node("127.0.0.1:1").unwrap();
    eventually("a line of the cluster", || of_process.try_iter().count() > 0);
    set_log_level(LogLevel::Info);
    crash(cluster);
}
