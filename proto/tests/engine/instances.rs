//! Instances of a node: how the engine tells them apart by name, address and short id.

use crate::support::{Bench, PEER, alive, first_message, millis, own_claim, seconds, stream};
use seafoam_proto::wire::{Identity, MemberRecord, Message, Record, Status};
use seafoam_proto::{Event, StreamFailure};

const RIVAL: &str = "127.0.0.1:3000";

/// Completes the table exchange that this node started last.
fn answer(bench: &mut Bench, from: &Identity, flags: u8, members: &[MemberRecord]) {
    let token = bench.streams.pop().expect("a table exchange was started");
    bench.respond_with_table(token, from, flags, members);
}

/// Returns the record of another process with this node's name, "me". This node has generation
/// 1000.
fn rival(generation: u64) -> MemberRecord {
    let identity = Identity::new("me", generation, 9).unwrap();
    MemberRecord::bare(identity, RIVAL.parse().unwrap(), Status::Alive)
}

/// Returns a member that has a peer, and that has learned from it of a process with its own name.
fn established(rival: &MemberRecord) -> Bench {
    let mut bench = Bench::new();
    let peer = alive("peer");
    bench.engine.contact(bench.now, &[PEER.parse().unwrap()]);
    bench.drain();
    answer(&mut bench, &peer.identity, 0, std::slice::from_ref(&peer));
    bench.gossip(&[Record::Member(rival.clone())]);
    bench
}

fn conflicts(bench: &Bench) -> usize {
    bench.events.iter().filter(|event| matches!(event, Event::Conflict { .. })).count()
}

/// Returns the flags in this node's answer to a table request of `asker`.
fn flags_for(bench: &mut Bench, asker: &Identity) -> u8 {
    let request = stream(
        &Message::SyncRequest {
            from: asker.short_id(),
            flags: crate::support::IS_SUPPORTED,
            release: 0,
        },
        &[],
    );
    let from = RIVAL.parse().unwrap();
    let answer = bench.engine.serve_stream(bench.now, from, &request).unwrap();
    match first_message(&answer) {
        Message::SyncResponse { flags, .. } => flags & 1, // the bit about the name
        other => panic!("{other:?}"),
    }
}

#[test]
fn a_member_keeps_its_name_against_a_process_that_started_later() {
    let later = rival(2000);
    let mut bench = established(&later);
    assert_eq!(bench.streams.len(), 1, "the other process is contacted");
    assert_eq!(flags_for(&mut bench, &later.identity), 0);
    answer(&mut bench, &later.identity, 0, std::slice::from_ref(&later));
    assert_eq!(own_claim(&mut bench), (2001, 0));
    assert_eq!(conflicts(&bench), 0);
    assert_eq!(flags_for(&mut bench, &later.identity), 1, "the other process must give way");
    assert_eq!(flags_for(&mut bench, &rival(2002).identity), 0);
}

#[test]
fn a_member_gives_up_its_name_to_the_process_that_had_it_first() {
    let first = rival(2000);
    let mut bench = established(&first);
    answer(&mut bench, &first.identity, 1, std::slice::from_ref(&first));
    assert_eq!(conflicts(&bench), 1);
}

/// A table can list a process that has just ended.
#[test]
fn only_a_process_that_answers_competes_for_a_name() {
    let gone = rival(2000);
    let mut bench = established(&gone);
    let token = bench.streams.pop().unwrap();
    bench.engine.handle_stream(bench.now, token, Err(StreamFailure::Refused));
    bench.drain();
    let dead = MemberRecord { status: Status::Dead, source: 5, ..gone };
    bench.gossip(&[Record::Member(dead)]);
    bench.wait(millis(200));
    assert_eq!(own_claim(&mut bench), (2001, 0));
    assert_eq!(conflicts(&bench), 0);
}

/// This process owns the port of its address, so another process that sends from the same address
/// is on another host.
#[test]
fn a_running_process_at_the_same_address_is_not_an_earlier_instance() {
    let mut bench = Bench::new();
    let here = "127.0.0.1:1000".parse().unwrap();
    for generation in [900, 2000] {
        let twin = MemberRecord { address: here, ..rival(generation) };
        bench.engine.contact(bench.now, &[PEER.parse().unwrap()]);
        bench.drain();
        answer(&mut bench, &twin.identity, 0, std::slice::from_ref(&twin));
        bench.skip(seconds(1));
    }
    assert_eq!(conflicts(&bench), 0);
    let record = bench.engine.record_of("me").unwrap();
    assert_eq!(record.identity.generation, 1000);
}

#[test]
fn a_message_for_another_instance_is_answered_with_this_nodes_record() {
    let mut bench = Bench::new();
    let peer = alive("peer");
    bench.meet(&peer);
    bench.sent.clear();
    let from = peer.identity.short_id();
    let piece = Record::Piece(b"x"[..].into());
    bench.hear(PEER, &Message::Direct { sequence: 1, from, to: 77 }, &[piece]);
    assert_eq!(bench.stats().messages_received, 0);
    assert_eq!(own_claim(&mut bench), (1000, 0));
}
