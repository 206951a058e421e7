//! Forgetting members in the whole cluster.

use seafoam_proto::wire::{Identity, MemberRecord, Message, Record, Status, Tombstone};
use seafoam_proto::{ErrorCode, NodeStatus, limits};

use crate::support::{
    Bench, PEER, STRANGER, identity, me, member, millis, next_transmit, own_claim, own_identity,
    seconds,
};

const GONE: &str = "127.0.0.1:3000";

fn gone(status: Status, incarnation: u32) -> MemberRecord {
    MemberRecord { address: GONE.parse().unwrap(), ..member("gone", status, incarnation) }
}

fn tombstone(identity: Identity, age_millis: u32) -> Record {
    Record::Tombstone(Tombstone {
        identity,
        address: GONE.parse().unwrap(),
        incarnation: 1024,
        age_millis,
    })
}

/// Returns a node that knows `peer`, and `gone` with this status.
fn bench_with(status: Status) -> Bench {
    let mut bench = Bench::with_peer();
    bench.gossip(&[Record::Member(gone(Status::Alive, 0))]);
    bench.gossip(&[Record::Member(gone(status, 0))]);
    bench
}

fn bench_that_forgot() -> Bench {
    let mut bench = bench_with(Status::Left);
    assert_eq!(bench.engine.forget(bench.now, "gone").unwrap().status, NodeStatus::Left);
    bench.drain();
    bench
}

#[test]
fn healthy_and_unknown_members_are_refused() {
    let mut bench = bench_with(Status::Alive);
    for (name, code) in [
        ("gone", ErrorCode::InvalidConfig),
        ("me", ErrorCode::InvalidConfig),
        ("x", ErrorCode::UnknownNode),
    ] {
        assert_eq!(bench.engine.forget(bench.now, name).unwrap_err().code(), code);
    }
    assert_eq!(bench.stats().tombstones, 0);
}

#[test]
fn the_tombstone_is_gossiped_and_removes_the_member_there() {
    let mut bench = bench_that_forgot();
    assert!(!bench.nodes.contains_key("gone"));
    bench.sent.clear();
    bench.wait(millis(50));
    let mut other = bench_with(Status::Left);
    for (_, bytes) in &bench.sent {
        other.hear_bytes(PEER, bytes);
    }
    assert!(!other.nodes.contains_key("gone"));
}

#[test]
fn a_table_exchange_removes_the_member_where_the_gossip_was_missed() {
    let (mut bench, mut missed) = (bench_that_forgot(), bench_with(Status::Left));
    let mut unaware = bench_with(Status::Alive);
    for other in [&mut missed, &mut unaware] {
        other.engine.exchange_with(other.now, STRANGER.parse().unwrap());
        let Some(seafoam_proto::Transmit::Stream { token, request, .. }) =
            next_transmit(&mut other.engine)
        else {
            panic!("no request")
        };
        let answer = bench.engine.serve_stream(bench.now, PEER.parse().unwrap(), &request);
        other.engine.handle_stream(other.now, token, Ok(answer.unwrap()));
        other.drain();
    }
    bench.drain();
    assert!(!bench.nodes.contains_key("gone") && !missed.nodes.contains_key("gone"));
    assert_eq!(unaware.nodes["gone"], NodeStatus::Alive, "only the failure detector ends it");
    unaware.wait(seconds(60));
    assert_eq!(unaware.nodes.get("peer"), Some(&NodeStatus::Dead));
    assert!(!unaware.nodes.contains_key("gone"));
}

#[test]
fn old_gossip_does_not_bring_it_back_but_a_refutation_or_a_restart_does() {
    let restarted = Identity { generation: 901, ..identity("gone") };
    for (record, returns) in [
        (gone(Status::Alive, 0), false),
        (gone(Status::Suspected, 7), false),
        (gone(Status::Alive, 1025), true),
        (MemberRecord { identity: restarted, ..gone(Status::Alive, 0) }, true),
    ] {
        let mut bench = bench_that_forgot();
        bench.gossip(&[Record::Member(record.clone())]);
        assert_eq!(bench.nodes.contains_key("gone"), returns, "{record:?}");
    }
}

#[test]
fn a_forgotten_process_that_sends_packets_is_accepted_and_outlives_its_tombstone() {
    let mut bench = bench_that_forgot();
    bench.wait(millis(100));
    let own = Message::Gossip { from: identity("gone").short_id() };
    for _ in 0..2 {
        bench.hear(GONE, &own, &[Record::Member(gone(Status::Alive, 0))]);
    }
    bench.gossip(&[tombstone(identity("gone"), 100)]);
    assert_eq!((bench.nodes["gone"], bench.stats().tombstones), (NodeStatus::Alive, 0));
}

#[test]
fn a_node_refutes_its_own_tombstone() {
    let mut bench = bench_with(Status::Alive);
    bench.gossip(&[tombstone(own_identity(), 0)]);
    bench.wait(millis(50));
    assert_eq!(own_claim(&mut bench), (me().generation, 1025));
}

#[test]
fn the_number_of_tombstones_is_limited() {
    let mut bench = bench_with(Status::Alive);
    for number in 0..limits::TOMBSTONES + 5 {
        bench.gossip(&[tombstone(identity(&format!("n{number}")), 0)]);
    }
    assert_eq!(bench.stats().tombstones, limits::TOMBSTONES as u64);
}
