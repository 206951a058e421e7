//! An engine at rest allocates no memory for its heartbeats, and wakes up less than twice a second by
//! itself.

#![allow(clippy::expect_used)]

use std::time::Duration;

use seafoam_bench::{Fleet, Meter};

const NODES: usize = 100;
const SPAN: Duration = Duration::from_secs(60);
/// Trees allocate and free a leaf now and then. For each node, this happens at most once in this number
/// of datagrams.
const DATAGRAMS_WITHOUT: f64 = 100.0;

#[derive(Default)]
struct Allocations {
    count: u64,
    bytes: u64,
}

impl Meter for Allocations {
    fn run<T>(&mut self, call: impl FnOnce() -> T) -> T {
        let mut outcome = None;
        let used = allocation_counter::measure(|| outcome = Some(call()));
        self.count += used.count_total;
        self.bytes += used.bytes_total;
        outcome.expect("it was called")
    }
}

/// Returns the allocations of the engines for each datagram: pings, answers and heartbeats.
fn per_datagram(sealed: bool) -> f64 {
    let mut fleet = Fleet::at_rest(NODES, sealed).expect("a cluster");
    let before = fleet.stats();
    assert_eq!(before.members_alive, (NODES * NODES) as u64, "all know all");
    let (mut used, deadlines, datagrams) =
        (Allocations::default(), fleet.deadlines, fleet.datagrams);
    fleet.run(SPAN, &mut used);
    let after = fleet.stats();
    assert_eq!(after.probes_failed, before.probes_failed, "the network loses nothing");
    let sent = fleet.datagrams - datagrams;
    let woken = fleet.deadlines - deadlines;
    let node_seconds = NODES as u64 * SPAN.as_secs();
    assert!((node_seconds * 18 / 10..node_seconds * 22 / 10).contains(&sent), "{sent} datagrams");
    assert!((node_seconds..node_seconds * 2).contains(&woken), "woken {woken} times");
    let (count, sent) = (used.count as f64, sent as f64);
    let kind = if sealed { "sealed" } else { "plain" };
    eprintln!(
        "{kind}: {:.4} allocations and {:.1} bytes for each of {sent} datagrams, woken {woken} times",
        count / sent,
        used.bytes as f64 / sent
    );
    count / sent
}

#[test]
fn a_plain_engine_at_rest_allocates_nothing() {
    assert!(per_datagram(false) <= 1.0 / DATAGRAMS_WITHOUT);
}

#[test]
fn a_sealed_engine_at_rest_allocates_nothing() {
    assert!(per_datagram(true) <= 1.0 / DATAGRAMS_WITHOUT);
}
