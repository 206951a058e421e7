//! What the engine writes to the log.

use std::time::Duration;

use seafoam_proto::wire::Status;
use seafoam_proto::{Config, LogLevel, hash};

use crate::support::{Bench, PEER, member};

fn lines(bench: &Bench, part: &str) -> usize {
    bench.logged.iter().filter(|(_, text)| text.contains(part)).count()
}

#[test]
fn each_reason_to_refuse_packets_is_logged_once_a_minute() {
    let mut bench = Bench::new();
    let encrypted = [&[1, 7, 7][..], &hash::cluster_tag("seafoam").to_le_bytes()].concat();
    for _ in 0..3 {
        for bytes in [&[9; 7][..], &[1; 7], &encrypted] {
            bench.hear_bytes(PEER, bytes);
        }
        bench.wait(Duration::from_secs(40));
    }
    for reason in ["unknown format", "another cluster_name", "has no key"] {
        assert_eq!(lines(&bench, reason), 2, "{:?}", bench.logged);
    }
}

#[test]
fn datagrams_are_logged_only_while_they_are_traced() {
    let mut bench = Bench::new();
    bench.meet(&member("peer", Status::Alive, 0));
    assert!(bench.logged.iter().all(|(level, _)| *level != LogLevel::Trace));
    bench.engine.set_tracing(true);
    bench.meet(&member("peer", Status::Alive, 0));
    bench.wait(Duration::from_millis(500));
    assert_eq!(lines(&bench, "from 127.0.0.1:2000: Gossip"), 1);
    assert_ne!(lines(&bench, "to 127.0.0.1:2000: Ping"), 0);
}

#[test]
fn a_lighthouse_without_a_list_does_not_log_that_it_is_valid() {
    let mut bench = Bench::with(Config::new().is_lighthouse(true));
    bench.wait(Duration::from_secs(10));
    assert_eq!((lines(&bench, "stays false"), lines(&bench, "valid:")), (1, 0));
    assert_ne!(lines(&bench, "1 of 1 learned lighthouses are reachable"), 0);
}
