//! Watch connections: which ones a node accepts, and what it does when one ends.

use crate::support::{Bench, decode, member_at, millis, own_identity, seconds, stream};
use seafoam_proto::wire::{Identity, MemberRecord, Message, Record, Status};
use seafoam_proto::{NodeStatus, WatchAction, WatchEnd, hash};

/// Returns a node and two members. The first one is nearer before it on the ring.
fn bench() -> (Bench, [MemberRecord; 2]) {
    let mut members = [3001, 3002].map(member_at);
    let own = hash::ring_position(&own_identity());
    members.sort_by_key(|member| own.wrapping_sub(hash::ring_position(&member.identity)));
    let mut bench = Bench::new();
    bench.engine.enable_exit_marks();
    members.iter().for_each(|member| bench.meet(member));
    (bench, members)
}

fn request(from: u32, to: u32) -> Vec<u8> {
    stream(&Message::WatchOpen { from, to }, &[])
}

fn accept(bench: &mut Bench, from: &MemberRecord) -> Option<u64> {
    bench.engine.accept_watch(&request(from.identity.short_id(), own_identity().short_id()))
}

/// Accepts a connection of a member, which then ends.
fn end_connection(bench: &mut Bench, from: &MemberRecord, end: WatchEnd) {
    let token = accept(bench, from).unwrap();
    bench.engine.handle_watch_end(bench.now, token, end);
}

/// Returns the sequence number of each PING that was sent to a member since the last call, and
/// whether it asks for a connection.
fn pings(bench: &mut Bench, member: &MemberRecord) -> Vec<(u32, bool)> {
    bench.drain();
    let ping = |bytes: &[u8]| {
        let mut packet = decode(bytes);
        let Message::Ping { sequence, .. } = packet.message else { return None };
        Some((sequence, packet.records.any(|record| record == Ok(Record::Watch))))
    };
    let sent = bench.sent.extract_if(.., |(to, _)| *to == member.address);
    sent.filter_map(|(_, bytes)| ping(&bytes)).collect()
}

#[test]
fn a_node_keeps_one_incoming_connection_of_the_nearest_member() {
    let (mut bench, [near, far]) = bench();
    let own = own_identity().short_id();
    for (from, to) in [(77, own), (own, own), (near.identity.short_id(), 77)] {
        assert_eq!(bench.engine.accept_watch(&request(from, to)), None);
    }
    let first = accept(&mut bench, &far).unwrap();
    let second = accept(&mut bench, &near).unwrap();
    assert_eq!(accept(&mut bench, &far), None);
    accept(&mut bench, &near).unwrap();
    bench.drain();
    assert_eq!(bench.watches, [first, second].map(|token| WatchAction::Close { token }));
}

#[test]
fn a_lost_connection_starts_a_tcp_probe_only_after_two_unanswered_pings() {
    for is_answered in [true, false] {
        let (mut bench, [near, _]) = bench();
        end_connection(&mut bench, &near, WatchEnd::Lost);
        bench.wait(millis(15));
        let sent = pings(&mut bench, &near);
        assert_eq!((sent.len(), bench.stats().knocks_sent), (2, 0));
        if is_answered {
            bench.ack(&near, sent[1].0, &[]);
        }
        bench.wait(millis(10));
        assert_eq!(bench.stats().knocks_sent, u64::from(!is_answered));
    }
}

#[test]
fn a_node_connects_only_to_a_member_that_has_agreed() {
    for agrees in [true, false] {
        let (mut bench, members) = bench();
        let mut requests = 0;
        for _ in 0..1000 {
            bench.wait(millis(10));
            for member in &members {
                for (sequence, asks) in pings(&mut bench, member) {
                    requests += usize::from(asks);
                    let consent = (asks && agrees).then_some(Record::Watch);
                    bench.ack(member, sequence, consent.as_slice());
                }
            }
        }
        bench.drain();
        let connections = bench.watches.len();
        assert_eq!((connections, requests > 1), (usize::from(agrees), !agrees));
    }
}

/// Responds to all checks of exit marks, and returns their number.
fn find_marks(bench: &mut Bench, exists: bool) -> usize {
    let marks: Vec<_> = std::iter::from_fn(|| bench.engine.poll_exit_mark()).collect();
    marks.iter().for_each(|mark| bench.engine.handle_exit_mark(bench.now, *mark, exists));
    bench.drain();
    marks.len()
}

#[test]
fn only_a_mark_that_was_seen_and_is_gone_proves_an_exit() {
    for (before, after) in [(true, false), (true, true), (false, false)] {
        for is_watcher in [true, false] {
            let (mut bench, [near, far]) = bench();
            assert_eq!(find_marks(&mut bench, before), 2);
            if is_watcher {
                end_connection(&mut bench, &near, WatchEnd::Lost);
            } else {
                let dead = Record::Member(MemberRecord { status: Status::Dead, ..near.clone() });
                let gossip = Message::Gossip { from: far.identity.short_id() };
                bench.hear(&far.address.to_string(), &gossip, &[dead]);
            }
            bench.drain();
            bench.sent.clear();
            find_marks(&mut bench, after);
            bench.sent.retain(|(to, _)| *to == far.address);
            let report = crate::support::newest(&bench, &near.identity.name)
                .filter(|it| it.status == Status::Dead);
            assert_eq!(report.is_some(), is_watcher && before && !after);
            assert_eq!(bench.nodes[&*near.identity.name] == NodeStatus::Dead, before && !after);
            assert_eq!(bench.nodes[&*far.identity.name], NodeStatus::Alive);
        }
    }
}

#[test]
fn most_marks_of_a_crowded_host_are_looked_for_after_the_joins() {
    let (mut bench, _) = bench();
    for port in 4000..4098 {
        bench.meet(&member_at(port));
    }
    assert_eq!(find_marks(&mut bench, true), 64);
    bench.wait(seconds(4));
    assert_eq!(find_marks(&mut bench, true), 0);
    bench.wait(seconds(10));
    assert_eq!(find_marks(&mut bench, true), 36);
}

#[test]
fn endless_joins_do_not_defer_marks_for_ever() {
    let (mut bench, _) = bench();
    for port in 4000..4110 {
        bench.meet(&member_at(port));
        if port >= 4098 {
            bench.wait(seconds(4));
        }
    }
    assert!(find_marks(&mut bench, true) >= 100);
}

#[test]
fn the_mark_of_a_member_that_leaves_is_not_checked() {
    let (mut bench, [near, _]) = bench();
    find_marks(&mut bench, true);
    end_connection(&mut bench, &near, WatchEnd::Declined);
    assert_eq!(find_marks(&mut bench, false), 0);
}

#[test]
fn the_mark_of_an_earlier_process_proves_nothing_about_its_successor() {
    let (mut bench, [near, _]) = bench();
    find_marks(&mut bench, true);
    end_connection(&mut bench, &near, WatchEnd::Lost);
    let mark = bench.engine.poll_exit_mark().unwrap();
    let identity = Identity::new(&near.identity.name, 950, 6).unwrap();
    bench.meet(&MemberRecord { identity, ..near.clone() });
    bench.engine.handle_exit_mark(bench.now, mark, false);
    assert_eq!(find_marks(&mut bench, false), 1);
    assert_eq!(bench.nodes[&*near.identity.name], NodeStatus::Alive);
}

#[test]
fn an_exit_is_reported_only_after_the_last_messages_were_read() {
    let (mut bench, [near, _]) = bench();
    bench.engine.join_group(bench.now, "chat", false).unwrap();
    let connection = crate::groups::open(
        &mut bench,
        near.identity.short_id(),
        own_identity().short_id(),
        "chat",
    );
    find_marks(&mut bench, true);
    end_connection(&mut bench, &near, WatchEnd::Lost);
    assert_eq!(find_marks(&mut bench, false), 1);
    assert_ne!(bench.nodes[&*near.identity.name], NodeStatus::Dead);
    bench.engine.group_disconnected(bench.now, connection.unwrap());
    assert_eq!(find_marks(&mut bench, false), 1);
    assert_eq!(bench.nodes[&*near.identity.name], NodeStatus::Dead);
}
