//! The event that a member left follows the last broadcasts of that member.

use seafoam_proto::wire::{IndexSet, MemberRecord, Record, Status};
use seafoam_proto::{Event, NodeStatus};

use crate::support::{Bench, PEER, broadcast_of_peer, identity, member, millis, peer_id, seconds};

fn broadcast(index: u32) -> Record {
    broadcast_of_peer(index, b"last words")
}

fn left() -> Record {
    Record::Member(member("peer", Status::Left, 1))
}

fn listed(highest: u32) -> Record {
    Record::Have(IndexSet { origin: peer_id(), highest, below: 0 })
}

/// Returns the status and broadcast events since the engine met the peer.
fn told(bench: &Bench) -> Vec<String> {
    let text = |event: &Event| match event {
        Event::Status { status, .. } => status.word().to_owned(),
        Event::Broadcast { index, .. } => index.to_string(),
        Event::Lagged { .. } => "lagged".to_owned(),
        other => panic!("{other:?}"),
    };
    bench.events.iter().map(text).collect()
}

fn met() -> Bench {
    let mut bench = Bench::with_peer();
    bench.events.clear();
    bench.sent.clear();
    bench
}

/// The order of the records within a datagram does not matter.
#[test]
fn broadcasts_in_the_same_datagram_are_delivered_before_the_left_event() {
    let mut bench = met();
    bench.gossip(&[left(), broadcast(1), broadcast(2)]);
    assert_eq!(told(&bench), ["1", "2", "left"]);
}

#[test]
fn the_left_event_waits_for_missing_broadcasts() {
    let mut bench = met();
    bench.gossip(&[left(), listed(1), listed(2), broadcast(2)]);
    assert_eq!(told(&bench), ["2"]);
    assert_eq!(bench.nodes["peer"], NodeStatus::Left, "the member table shows LEFT at once");
    bench.gossip(&[broadcast(1)]);
    assert_eq!(told(&bench), ["2", "1", "left"]);
    bench.wait(seconds(5));
    assert_eq!(told(&bench), ["2", "1", "left"], "the event is reported once");
}

#[test]
fn the_left_event_waits_for_at_most_a_second() {
    let mut bench = met();
    bench.gossip(&[left(), listed(1)]);
    bench.wait(millis(900));
    assert_eq!(told(&bench), [""; 0]);
    bench.wait(millis(200));
    assert_eq!(told(&bench), ["left"]);
}

#[test]
fn a_restart_ends_the_wait_for_missing_broadcasts() {
    let mut bench = met();
    bench.gossip(&[left(), listed(1)]);
    let mut identity = identity("peer");
    identity.generation += 1;
    let again = MemberRecord::bare(identity, PEER.parse().unwrap(), Status::Alive);
    bench.meet(&again);
    assert_eq!(told(&bench), ["left", "alive"]);
}

#[test]
fn a_missing_broadcast_is_reported_unless_it_may_precede_the_start() {
    for (missing, events) in [(3, &["2", "lagged", "left"][..]), (1, &["2", "left"])] {
        let mut bench = met();
        bench.gossip(&[left(), listed(missing), broadcast(2)]);
        bench.wait(seconds(2));
        assert_eq!(told(&bench), events);
    }
}
