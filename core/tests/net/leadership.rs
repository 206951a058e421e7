//! Tenures over real sockets: they begin with an election and end with the lease, for any reason.

// Safety tests: never retried.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::mpsc::{Receiver, channel};
use std::time::{Duration, Instant};

use crate::net_support::{
    LONG, LONG_LEASE_MILLIS, cluster_name, config, crash, eventually, free_ports, start, within,
};
use seafoam::limits::CALLBACK_WAIT;
use seafoam::{Cluster, ErrorCode, Tenure};

const LEASE_MILLIS: u32 = 1000;

/// Starts this number of lighthouses of one cluster.
fn fleet(count: usize) -> Vec<Cluster> {
    fleet_with_lease(count, LEASE_MILLIS)
}

fn fleet_with_lease(count: usize, millis: u32) -> Vec<Cluster> {
    let cluster = cluster_name();
    let ports = free_ports(count);
    let list: Vec<_> = ports.iter().map(|port| format!("127.0.0.1:{port}")).collect();
    let node = |port: &u16| {
        let config = config(&cluster).lighthouses(list.clone()).leader_lease_millis(millis);
        start(config.listen_port(*port))
    };
    ports.iter().map(node).collect()
}

fn tenure(cluster: &Cluster) -> Tenure {
    cluster.leadership().next_timeout(LONG).unwrap().expect("a tenure")
}

/// Returns the first node that leads, and its tenure.
fn elected(nodes: &[Cluster]) -> (usize, Tenure) {
    let begun = Instant::now();
    loop {
        for (number, node) in nodes.iter().enumerate() {
            let tenure = node.leadership().next_timeout(Duration::from_millis(10)).unwrap();
            if let Some(tenure) = tenure {
                return (number, tenure);
            }
        }
        assert!(begun.elapsed() < LONG, "nobody leads");
    }
}

fn ends(tenure: &Tenure) {
    assert_eq!(tenure.lost().wait_for(LONG), Some(Ok(())));
    assert!(!tenure.is_held() && tenure.lease().is_none());
}

#[test]
fn a_tenure_begins_and_ends_and_the_next_one_follows() {
    let nodes = fleet_with_lease(1, LONG_LEASE_MILLIS);
    let mut leadership = nodes[0].leadership();
    let first = leadership.next_timeout(LONG).unwrap().expect("a tenure");
    let lease = first.lease().expect("it is held");
    assert!(
        lease.term == first.term() && lease.remaining_millis <= u64::from(LONG_LEASE_MILLIS) - 50,
        "{lease:?}"
    );
    let lost = first.lost();
    assert_eq!(lost.try_take(), None);
    assert!(leadership.next_timeout(Duration::ZERO).unwrap().is_none(), "the same tenure twice");
    let term = first.term();
    // The node may lead again before this thread continues.
    let is_over = |term| nodes[0].lease().unwrap().is_none_or(|lease| lease.term > term);
    first.resign().wait().unwrap();
    assert!(is_over(term));
    assert_eq!(lost.wait_for(LONG), Some(Ok(())));
    let second = leadership.next_timeout(LONG).unwrap().expect("another tenure");
    assert!(second.term() > term);
    nodes[0].step_down(term).wait().unwrap();
    assert!(second.is_held(), "ending an old tenure also ended the current one");
    let term = second.term();
    drop(second);
    assert!(is_over(term), "dropping a tenure gives up the lead");
    tenure(&nodes[0]).keep();
    assert!(nodes[0].is_leader());
    crash(nodes.into_iter().next().unwrap());
}

#[test]
fn a_leader_without_a_waiting_program_hands_over_to_a_node_with_one() {
    let nodes = fleet_with_lease(3, LONG_LEASE_MILLIS);
    let leader = || nodes.iter().position(Cluster::is_leader);
    eventually("a leader", || leader().is_some());
    let waits = (leader().unwrap() + 1) % 3;
    let held = tenure(&nodes[waits]);
    assert_eq!(leader(), Some(waits));
    // It keeps the lead without a tenure. The next node that waits still gets its turn.
    held.keep();
    nodes[waits].resign().wait().unwrap();
    drop(tenure(&nodes[(waits + 1) % 3]));
    drop(tenure(&nodes[waits]));
}

#[test]
fn two_tenures_never_overlap() {
    let nodes = fleet_with_lease(3, LONG_LEASE_MILLIS);
    let inside = Arc::new(AtomicUsize::new(0));
    let stop = Arc::new(AtomicBool::new(false));
    let turns = Arc::new(AtomicUsize::new(0));
    let watch = |node: &Cluster| {
        let (node, inside) = (node.clone(), Arc::clone(&inside));
        let (stop, turns) = (Arc::clone(&stop), Arc::clone(&turns));
        std::thread::spawn(move || {
            let mut leadership = node.leadership();
            while !stop.load(Ordering::Acquire) {
                let Some(tenure) = leadership.next_timeout(Duration::from_millis(50)).unwrap()
                else {
                    continue;
                };
                assert_eq!(inside.fetch_add(1, Ordering::AcqRel), 0, "two are inside");
                turns.fetch_add(1, Ordering::AcqRel);
                let lost = tenure.lost();
                while tenure.is_held() && !stop.load(Ordering::Acquire) {
                    if lost.wait_for(Duration::from_millis(20)).is_some() {
                        break;
                    }
                    if turns.load(Ordering::Acquire) == 1 {
                        break; // the first one resigns by itself
                    }
                }
                inside.fetch_sub(1, Ordering::AcqRel);
                tenure.resign().wait().unwrap();
            }
        })
    };
    let watchers: Vec<_> = nodes.iter().map(watch).collect();
    eventually("two turns", || turns.load(Ordering::Acquire) >= 2);
    let leader = || nodes.iter().position(Cluster::is_leader);
    eventually("a leader that stays", || leader().is_some());
    stop.store(true, Ordering::Release);
    watchers.into_iter().for_each(|watcher| watcher.join().unwrap());
    nodes.into_iter().for_each(crash);
}

#[test]
fn a_tenure_ends_by_transfer_and_by_close() {
    let nodes = fleet_with_lease(3, LONG_LEASE_MILLIS);
    let (number, held) = elected(&nodes);
    let heir = (number + 1) % 3;
    let name = nodes[heir].local_node().unwrap().name.to_string();
    let (transfer, term) = (nodes[number].transfer_leadership(&name), held.term());
    ends(&held);
    drop(held);
    transfer.wait().unwrap();
    let next = tenure(&nodes[heir]);
    assert!(next.term() > term);
    nodes[heir].close().wait().unwrap();
    ends(&next);
    let refused = nodes[heir].leadership().next_timeout(LONG).map(drop);
    assert_eq!(refused.map_err(|error| error.code()), Err(ErrorCode::Closed));
    nodes[heir].step_down(next.term()).wait().unwrap();
    drop(next);
    nodes.into_iter().for_each(crash);
}

#[test]
fn a_tenure_ends_with_its_lease_if_no_lighthouse_answers() {
    let mut nodes = fleet(3);
    let (number, held) = elected(&nodes);
    let leader = nodes.remove(number);
    nodes.into_iter().for_each(crash);
    // Every successful renewal began before now, so no lease outlasts this sleep.
    std::thread::sleep(Duration::from_millis(LEASE_MILLIS.into()));
    assert!(!held.is_held() && !leader.is_leader());
    ends(&held);
    drop(held);
    crash(leader);
}

#[test]
fn work_is_cancelled_soon_after_its_lease_has_expired() {
    // The duration of a lease, and the time that a loaded machine needs to wake a thread.
    within(Duration::from_secs(4), outlive_the_lighthouses);
}

fn outlive_the_lighthouses() -> Duration {
    let mut nodes = fleet(3);
    let (number, held) = elected(&nodes);
    let leader = nodes.remove(number);
    nodes.into_iter().for_each(crash);
    let cut = Instant::now();
    let work = async {
        std::future::pending::<()>().await;
    };
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    let error = runtime.block_on(held.run(work)).unwrap_err();
    let took = cut.elapsed();
    assert_eq!(error.code(), ErrorCode::NotLeader);
    assert!(!leader.is_leader());
    assert_eq!(
        runtime.block_on(held.run(async { 1 })).map_err(|it| it.code()),
        Err(ErrorCode::NotLeader)
    );
    drop(held);
    crash(leader);
    took
}

fn callbacks(cluster: &Cluster) -> (seafoam::LeadershipHandle, Receiver<(&'static str, u64)>) {
    let (sender, calls) = channel();
    let lost = sender.clone();
    let handle = cluster.on_leadership(
        move |lease| sender.send(("elected", lease.term)).unwrap(),
        move |term| lost.send(("lost", term)).unwrap(),
    );
    (handle.unwrap(), calls)
}

#[test]
fn callbacks_alternate_until_they_are_removed_or_the_cluster_closes() {
    let nodes = fleet_with_lease(1, LONG_LEASE_MILLIS);
    let (handle, calls) = callbacks(&nodes[0]);
    let (name, term) = calls.recv_timeout(LONG).unwrap();
    assert_eq!(name, "elected");
    nodes[0].resign().wait().unwrap();
    assert_eq!(calls.recv_timeout(LONG), Ok(("lost", term)));
    let (name, next) = calls.recv_timeout(LONG).unwrap();
    assert!(name == "elected" && next > term);
    handle.remove();
    assert!(calls.recv_timeout(LONG).is_err(), "the removed callbacks still exist");
    assert!(nodes[0].is_leader(), "removing callbacks does not give up the lead");

    let (handle, calls) = callbacks(&nodes[0]);
    assert_eq!(calls.recv_timeout(LONG), Ok(("elected", next)), "it leads already");
    handle.detach();
    let begin = Instant::now();
    nodes[0].close().wait().unwrap();
    let last = calls.try_recv();
    let waited = last == Ok(("lost", next)) || begin.elapsed() >= CALLBACK_WAIT;
    assert!(waited, "closing waits for the last call, up to a limit: {last:?}");
    assert!(calls.recv_timeout(LONG).is_err());
}

/// If too many calls are waiting, the callbacks must not mistake the error for the end of a tenure.
#[test]
fn callbacks_report_no_end_if_too_many_calls_are_waiting() {
    let nodes = fleet_with_lease(1, LONG_LEASE_MILLIS);
    let (node, (sender, calls)) = (nodes[0].clone(), channel());
    let lost = sender.clone();
    let (kept, waits) = channel();
    let _handle = nodes[0].on_leadership(
        move |lease| {
            let all: Vec<_> = (0..1024).map(|_| node.elected(u64::MAX)).collect();
            kept.send(all).unwrap();
            sender.send(("elected", lease.term)).unwrap();
        },
        move |term| lost.send(("lost", term)).unwrap(),
    );
    let (name, term) = calls.recv_timeout(LONG).unwrap();
    assert_eq!(name, "elected");
    assert!(calls.recv_timeout(Duration::from_millis(200)).is_err(), "it still leads");
    drop(waits.recv_timeout(LONG).unwrap());
    nodes[0].resign().wait().unwrap();
    assert_eq!(calls.recv_timeout(LONG), Ok(("lost", term)));
}

#[test]
fn a_callback_can_close_its_cluster_and_can_panic() {
    let nodes = fleet(1);
    let (node, (sender, calls), (entered, terms)) = (nodes[0].clone(), channel(), channel());
    let mut turns = 0;
    let handle = nodes[0].on_leadership(
        move |lease| {
            entered.send(lease.term).unwrap();
            turns += 1;
            assert!(turns > 1, "intended");
            node.close().wait().unwrap();
        },
        move |term| sender.send(term).unwrap(),
    );
    let handle = handle.unwrap();
    let first = terms.recv_timeout(LONG).unwrap();
    nodes[0].step_down(first).wait().unwrap();
    assert_eq!(calls.recv_timeout(LONG), Ok(first));
    calls.recv_timeout(LONG).unwrap(); // closed from inside
    assert!(nodes[0].is_closed());
    drop(handle);
}

#[test]
fn waiting_for_a_tenure_fails_at_once_if_the_node_can_never_lead() {
    let plain = start(config(&cluster_name()).fallback(true));
    let refused = plain.leadership().next_timeout(LONG).map(drop);
    assert_eq!(refused.map_err(|error| error.code()), Err(ErrorCode::NotValid));
    let refused = plain.on_leadership(|_| {}, |_| {}).map(drop);
    assert_eq!(refused.map_err(|error| error.code()), Err(ErrorCode::NotValid));
    assert_eq!(plain.deposed(7).wait_for(LONG), Some(Ok(())));
    assert_eq!(plain.step_down(7).wait(), Ok(()));
    crash(plain);
}
