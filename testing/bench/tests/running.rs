//! Running clusters at rest allocate no memory either, except to look up their seeds. This covers
//! sockets, timers and the tables for readers, on every thread of the process.

#![allow(clippy::expect_used)]

use std::time::Duration;

use seafoam::{Cluster, Config};

#[global_allocator]
static ALLOCATOR: dhat::Alloc = dhat::Alloc;

const NODES: usize = 8;
/// Time until all nodes have met and gossip has ended.
const SETTLE: Duration = Duration::from_secs(5);
/// Number of consecutive seconds that are checked together.
const SPAN: usize = 10;
/// Number of seconds that are observed.
const MOST_SECONDS: usize = 90;
/// Each node but the first looks up its seed once in that time, with ten allocations. A tree allocates a leaf now and then.
const MOST: u64 = 10 * (NODES as u64 - 1) + 1;

fn start(seed: Option<&str>) -> Cluster {
    let key = "mK2sVw0t8Jb3uXo5bRk1cVn7yQe4hZg6fTd9aLp0xSI=";
    let config = Config::new().without_env().cluster_name("allocations").keys(key);
    let config = config.multicast_enabled(false).listen_ip("127.0.0.1").listen_port(0_u16);
    let config = config.initial_hosts(seed.map(str::to_owned).into_iter().collect::<Vec<String>>());
    Cluster::start(config).wait().expect("a free port")
}

#[test]
fn a_cluster_at_rest_allocates_nothing_for_its_heartbeats() {
    seafoam::set_log_level(seafoam::LogLevel::Off);
    let first = start(None);
    let address = first.local_node().expect("it runs").address.to_string();
    let mut nodes = vec![first];
    nodes.extend((1..NODES).map(|_| start(Some(&address))));
    for node in &nodes {
        node.ready(NODES, false, Duration::from_secs(30)).wait().expect("all know all");
    }
    std::thread::sleep(SETTLE);
    let profiler = dhat::Profiler::builder().testing().build();
    let answers =
        || -> u64 { nodes.iter().map(|node| node.stats().expect("it runs").acks_received).sum() };
    let mut seconds: Vec<(u64, u64)> = Vec::new();
    // A pause of the process delays a probe and causes further work, so such a span does not count.
    let clean = (0..MOST_SECONDS).any(|_| {
        let before = answers(); // this allocates too
        let blocks = dhat::HeapStats::get().total_blocks;
        std::thread::sleep(Duration::from_secs(1));
        let blocks = dhat::HeapStats::get().total_blocks - blocks;
        seconds.push((blocks, answers() - before));
        let Some(span) = seconds.last_chunk::<SPAN>() else { return false };
        let blocks: u64 = span.iter().map(|(blocks, _)| blocks).sum();
        let heartbeats: u64 = span.iter().map(|(_, heartbeats)| heartbeats).sum();
        eprintln!("{blocks} allocations in {heartbeats} heartbeats");
        blocks <= MOST && heartbeats > (NODES * SPAN) as u64
    });
    drop(profiler);
    assert!(clean, "in no {SPAN} seconds at most {MOST} allocations and enough heartbeats");
}
