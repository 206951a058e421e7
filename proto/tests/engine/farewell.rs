//! The event that a member left follows the last broadcasts of that member.

use std::time::Duration;

use seafoam_proto::wire::{BroadcastRecord, IndexSet, MemberRecord, Message, Record, Status};
use seafoam_proto::{Event, NodeStatus};

use crate::support::{Bench, PEER, identity, member};

fn broadcast(index: u32) -> Record {
    let (origin, address) = (identity("peer"), PEER.parse().unwrap());
    let bytes = b"last words"[..].into();
    Record::Broadcast(BroadcastRecord { origin, address, index, receipt: false, bytes })
}

fn left() -> Record {
    Record::Member(member("peer", Status::Left, 1))
}

fn listed(highest: u32) -> Record {
    Record::Have(IndexSet { origin: identity("peer").short_id(), highest, below: 0 })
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

/// Passes the engine a gossip datagram of the peer with these records.
fn hear(bench: &mut Bench, records: &[Record]) {
    bench.hear(PEER, &Message::Gossip { from: identity("peer").short_id() }, records);
}

fn met() -> Bench {
    let mut bench = Bench::new();
    bench.meet(&member("peer", Status::Alive, 0));
    bench.events.clear();
    bench.sent.clear();
    bench
}

/// Released versions write the record of a member before its broadcasts.
#[test]
fn broadcasts_in_the_same_datagram_are_delivered_before_the_left_event() {
    let mut bench = met();
    hear(&mut bench, &[left(), broadcast(1), broadcast(2)]);
    assert_eq!(told(&bench), ["1", "2", "left"]);
}

#[test]
fn the_left_event_waits_for_missing_broadcasts() {
    let mut bench = met();
    hear(&mut bench, &[left(), listed(1), listed(2), broadcast(2)]);
    assert_eq!(told(&bench), ["2"]);
    assert_eq!(bench.nodes["peer"], NodeStatus::Left, "the member table shows LEFT at once");
    hear(&mut bench, &[broadcast(1)]);
    assert_eq!(told(&bench), ["2", "1", "left"]);
    bench.wait(Duration::from_secs(5));
    assert_eq!(told(&bench), ["2", "1", "left"], "the event is reported once");
}

#[test]
fn the_left_event_waits_for_at_most_a_second() {
    let mut bench = met();
    hear(&mut bench, &[left(), listed(1)]);
    bench.wait(Duration::from_millis(900));
    assert_eq!(told(&bench), [""; 0]);
    bench.wait(Duration::from_millis(200));
    assert_eq!(told(&bench), ["left"]);
}

#[test]
fn a_restart_ends_the_wait_for_missing_broadcasts() {
    let mut bench = met();
    hear(&mut bench, &[left(), listed(1)]);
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
        hear(&mut bench, &[left(), listed(missing), broadcast(2)]);
        bench.wait(Duration::from_secs(2));
        assert_eq!(told(&bench), events);
    }
}
