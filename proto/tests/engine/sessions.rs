//! Encrypted packets that arrive after one end has restarted, and the log of a leader that leaves.

use crate::seal_support::{GOSSIP, HELLO, challenge, long, nonce, sealed_bench, short};
use crate::support::{Bench, PEER, seconds};
use seafoam_proto::{Config, LogLevel};

/// Adds the session of a new process at `PEER`. Returns the session of the node on the bench.
fn add_session(bench: &mut Bench, session: u64) -> u64 {
    let (own, cookie) = challenge(bench, session, &HELLO);
    bench.hear_bytes(PEER, &long(nonce(session, 2, 1), own, Some(&cookie), &GOSSIP));
    own
}

/// Passes the node a short packet of the session 77.
fn hear_short(bench: &mut Bench, counter: u64, to: u64) {
    bench.hear_bytes(PEER, &short(nonce(77, counter, 2), to, &GOSSIP));
}

/// Returns the numbers of packets that were dropped as forged and for an unknown session, and of
/// warnings.
fn dropped(bench: &Bench) -> (u64, u64, usize) {
    let stats = bench.stats();
    let warnings = bench.logged.iter().filter(|(level, _)| *level >= LogLevel::Warn);
    (stats.dropped_forged, stats.dropped_unknown_session, warnings.count())
}

#[test]
fn packets_of_an_earlier_process_do_not_count_as_forged() {
    let mut bench = sealed_bench();
    let own = add_session(&mut bench, 77);
    hear_short(&mut bench, 10, own);
    assert_eq!(dropped(&bench), (0, 0, 0));
    // The peer restarts. Packets of its old process arrive after the first ones of the new process.
    bench.wait(seconds(20));
    add_session(&mut bench, 88);
    for counter in 50..60 {
        hear_short(&mut bench, counter, own);
    }
    assert_eq!(dropped(&bench), (0, 10, 0));
    // No packet is under way for more than ten seconds.
    bench.wait(seconds(11));
    hear_short(&mut bench, 70, own);
    assert_eq!(dropped(&bench), (1, 10, 1));
}

#[test]
fn packets_for_an_earlier_process_do_not_count_as_forged() {
    let mut bench = sealed_bench();
    let own = add_session(&mut bench, 77);
    let earlier = own ^ 1;
    hear_short(&mut bench, 10, earlier);
    assert_eq!(dropped(&bench), (0, 1, 0));
    hear_short(&mut bench, 10, own);
    assert_eq!(dropped(&bench), (0, 1, 0));
}

#[test]
fn a_leader_that_leaves_logs_no_warning() {
    let mut bench = Bench::with(Config::new().lighthouses(["me=127.0.0.1:1000"]));
    bench.wait(seconds(5));
    assert!(bench.engine.is_valid() && bench.engine.leader().is_some());
    bench.logged.clear();
    bench.engine.leave(bench.now);
    bench.wait(seconds(5));
    let wrong =
        |(level, text): &&(LogLevel, String)| *level >= LogLevel::Warn || text.contains("invalid");
    let wrong: Vec<_> = bench.logged.iter().filter(wrong).collect();
    assert!(wrong.is_empty(), "{wrong:?}");
}
