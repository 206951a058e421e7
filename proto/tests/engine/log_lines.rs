//! What the engine writes to the log.

use seafoam_proto::{Config, LogLevel};

use crate::support::{Bench, PEER, alive, millis, seconds, tag};

fn lines(bench: &Bench, part: &str) -> usize {
    bench.logged.iter().filter(|(_, text)| text.contains(part)).count()
}

#[test]
fn each_reason_to_refuse_packets_is_logged_once_a_minute() {
    let mut bench = Bench::new();
    let encrypted = [&[1, 7, 7][..], &tag().to_le_bytes()].concat();
    for _ in 0..3 {
        for bytes in [&[9; 7][..], &[1; 7], &encrypted] {
            bench.hear_bytes(PEER, bytes);
        }
        bench.wait(seconds(40));
    }
    for reason in ["unknown format", "another cluster_name", "has no key"] {
        assert_eq!(lines(&bench, reason), 2, "{:?}", bench.logged);
    }
}

#[test]
fn datagrams_are_logged_only_while_they_are_traced() {
    let mut bench = Bench::with_peer();
    assert!(bench.logged.iter().all(|(level, _)| *level != LogLevel::Trace));
    bench.engine.set_tracing(true);
    bench.meet(&alive("peer"));
    bench.wait(millis(500));
    assert_eq!(lines(&bench, "from 127.0.0.1:2000: Gossip"), 1);
    assert_ne!(lines(&bench, "to 127.0.0.1:2000: Ping"), 0);
}

#[test]
fn a_lighthouse_without_a_list_does_not_log_that_it_is_valid() {
    let mut bench = Bench::with(Config::new().is_lighthouse(true));
    bench.wait(seconds(10));
    assert_eq!((lines(&bench, "stays false"), lines(&bench, "valid:")), (1, 0));
    assert_ne!(lines(&bench, "1 of 1 learned lighthouses are reachable"), 0);
}
