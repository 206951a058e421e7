//! One engine on a hostile network: it does not answer invalid packets, its memory stays bounded,
//! and it can refute every false claim.

use crate::support::{
    Bench, PEER, STRANGER, accusation, alive, broadcast_of_peer, datagram, identity, member,
    millis, newest, own_claim, own_identity, peer_id, seconds, xorshift,
};

use seafoam_proto::wire::{MemberRecord, Message, PacketWriter, Record, Status};
use seafoam_proto::{Config, ErrorCode, NodeStatus, hash, limits};

#[test]
fn random_bytes_are_dropped_counted_and_never_answered() {
    let mut bench = Bench::new();
    let mut word = 0x9e37_79b9_7f4a_7c15_u64;
    for length in 0..20_000_usize {
        let bytes: Vec<u8> = (0..length % 300)
            .map(|_| {
                word = xorshift(word);
                (word >> 32) as u8
            })
            .collect();
        bench.hear_bytes(STRANGER, &bytes);
    }
    assert!(bench.sent.is_empty() && bench.streams.is_empty() && bench.events.is_empty());
    let stats = bench.stats();
    let dropped = stats.dropped_version
        + stats.dropped_malformed
        + stats.dropped_foreign_cluster
        + stats.dropped_sealed;
    assert_eq!(dropped, 20_000);
    assert_eq!(stats.members, 1);
}

#[test]
fn packets_of_another_cluster_are_counted_separately() {
    let mut bench = Bench::new();
    let mut bytes = Vec::new();
    let message = Message::Ping { sequence: 1, from: 9, to: 0 };
    PacketWriter::new(&mut bytes, hash::cluster_tag("harbour"), &message, 1200);
    bench.hear_bytes(STRANGER, &bytes);
    assert!(bench.sent.is_empty());
    assert_eq!(bench.stats().dropped_foreign_cluster, 1);
}

/// Returns the length of the ping, and that of all answers.
fn ping_as_stranger(bench: &mut Bench, ping: &Message) -> (usize, usize) {
    let bytes = datagram(ping, &[]);
    bench.hear_bytes(STRANGER, &bytes);
    (bytes.len(), bench.sent_to(4000).iter().map(|answer| answer.len()).sum())
}

#[test]
fn an_unknown_sender_gets_no_more_bytes_than_it_sent() {
    let mut bench = Bench::with_peer(); // something to piggyback
    bench.sent.clear();
    let (sent, answered) =
        ping_as_stranger(&mut bench, &Message::Ping { sequence: 1, from: 999, to: 0 });
    assert!(answered > 0, "a valid ping is answered");
    assert!(answered <= sent, "{answered} for {sent}");
}

#[test]
fn table_exchanges_with_unknown_senders_are_limited() {
    let mut bench = Bench::new();
    for from in 1..=10_000_u32 {
        let port = 3000 + from % 1000;
        bench.hear(&format!("127.0.0.1:{port}"), &Message::Gossip { from }, &[]);
    }
    assert!(bench.streams.len() <= limits::SYNCS, "{} exchanges", bench.streams.len());
}

#[test]
fn a_suspicion_can_be_refuted_even_at_the_highest_incarnation() {
    let mut bench = Bench::with_peer();

    let mut me = own_identity();
    for (incarnation, next) in [(0, 1), (1, 2), (40, 41), (u32::MAX - 1, u32::MAX)] {
        let lie = accusation(&me, Status::Suspected, incarnation);
        bench.gossip(&[lie]);
        assert_eq!(own_claim(&mut bench), (1000, next));
    }
    let lie = accusation(&me, Status::Dead, u32::MAX);
    bench.gossip(&[lie]);
    assert_eq!(
        own_claim(&mut bench),
        (1001, 0),
        "a new generation refutes the highest incarnation"
    );
    me.generation = 1001;
    let lie = accusation(&me, Status::Suspected, 0);
    bench.gossip(&[lie]);
    assert_eq!(own_claim(&mut bench), (1001, 1));
    assert_eq!(bench.stats().refutations, 6);
}

#[test]
fn every_answer_to_a_suspected_member_contains_the_suspicion() {
    let mut bench = Bench::with_peer();
    bench.engine.update_node_status(bench.now, "peer", NodeStatus::Suspected).unwrap();
    bench.drain();
    bench.sent.clear();
    bench.hear(PEER, &Message::Ping { sequence: 1, from: peer_id(), to: 0 }, &[]);
    assert_eq!(newest(&bench, "peer").unwrap().status, Status::Suspected);
}

#[test]
fn only_the_member_itself_can_report_that_it_left() {
    let mut bench = Bench::new();
    bench.meet(&member("peer", Status::Alive, 3));

    bench.gossip(&[accusation(&identity("peer"), Status::Left, 2)]);
    assert_eq!(bench.nodes["peer"], NodeStatus::Alive, "an outdated record");
    bench.gossip(&[Record::Member(member("peer", Status::Left, 4))]);
    assert_eq!(bench.nodes["peer"], NodeStatus::Left);
    bench.gossip(&[Record::Member(member("peer", Status::Alive, 4))]);
    bench.gossip(&[accusation(&identity("peer"), Status::Dead, 4)]);
    assert_eq!(bench.nodes["peer"], NodeStatus::Left, "LEFT takes precedence");
}

#[test]
fn a_reported_death_is_verified_with_a_probe() {
    let mut bench = Bench::with_peer();

    bench.gossip(&[accusation(&identity("peer"), Status::Dead, 0)]);
    assert_eq!(bench.nodes["peer"], NodeStatus::Suspected);
    assert!(!bench.sent_to(2000).is_empty(), "the member is probed at once");
}

#[test]
fn records_with_unusable_addresses_or_statuses_add_no_member() {
    let mut bench = Bench::new();

    for address in ["0.0.0.0:5", "127.0.0.1:0", "224.0.0.1:5", "255.255.255.255:5", "[::]:5"] {
        bench.hear_rumour(MemberRecord { address: address.parse().unwrap(), ..alive("peer") });
    }
    for status in [Status::Unknown, Status::Dead, Status::Left] {
        bench.hear_rumour(member("peer", status, 0));
    }
    assert_eq!(bench.stats().members, 1);
    assert!(bench.events.is_empty());
}

#[test]
fn the_table_is_limited_to_max_members_and_counts_rejected_ones() {
    let mut bench = Bench::with(Config::new().max_members(10_u32));
    for number in 0..50 {
        bench.hear_rumour(alive(&format!("n{number}")));
    }
    assert_eq!(bench.stats().members, 10);
    assert_eq!(bench.stats().members_refused, 41);
    assert_eq!(bench.nodes.len(), 10);
    let error = bench.engine.add_node(bench.now, "127.0.0.1:9", &[]).unwrap_err();
    assert_eq!(error.code(), ErrorCode::Busy);
}

#[test]
fn the_rate_of_new_members_is_limited() {
    let mut bench = Bench::new();
    let admitted = |bench: &Bench| bench.stats().members as u32 - 1;
    for number in 0..6000 {
        bench.hear_rumour(alive(&format!("n{number}")));
    }
    assert_eq!(admitted(&bench), limits::NEW_MEMBERS_BURST);
    bench.skip(millis(500));
    for number in 6000..9000 {
        bench.hear_rumour(alive(&format!("n{number}")));
    }
    assert_eq!(admitted(&bench), limits::NEW_MEMBERS_BURST + limits::NEW_MEMBERS_PER_SECOND / 2);
}

#[test]
fn broadcasts_are_delivered_once_and_their_queue_is_bounded() {
    let mut bench = Bench::with_peer();

    let broadcast = |index| broadcast_of_peer(index, &[0; 100]);
    for index in [1, 2, 2, 1, 3] {
        bench.gossip(&[broadcast(index)]);
    }
    assert_eq!(bench.stats().broadcasts_received, 3);
    assert_eq!(bench.stats().broadcasts_duplicate, 2);
    for index in 10..10 + 2 * limits::BROADCAST_QUEUE as u32 {
        bench.gossip(&[broadcast(index)]);
    }
    let stats = bench.stats();
    assert!(stats.broadcast_queue <= limits::BROADCAST_QUEUE as u64);
    assert!(stats.broadcasts_refused > 0);
    assert_eq!(stats.broadcasts_received, 3 + 2 * limits::BROADCAST_QUEUE as u64);
    for _ in 0..limits::BROADCAST_QUEUE {
        bench.engine.broadcast(bench.now, b"x").expect("those of others take no room from it");
    }
    let error = bench.engine.broadcast(bench.now, b"x").unwrap_err();
    assert_eq!(error.code(), ErrorCode::Busy);
    let error = bench.engine.broadcast(bench.now, &[0; 257]).unwrap_err();
    assert_eq!(error.code(), ErrorCode::PayloadTooLarge);
    bench.wait(seconds(60));
    assert_eq!(bench.stats().broadcast_queue, 0, "the queue empties without calls");
}

#[test]
fn unknown_senders_do_not_get_the_tags_of_this_node() {
    let zone = format!("zone={}", "a".repeat(400));
    let mut bench = Bench::with(Config::new().tags(zone.as_str()));
    let ping = Message::Ping { sequence: 1, from: 999, to: 77 }; // an earlier run is meant
    let (sent, answered) = ping_as_stranger(&mut bench, &ping);
    assert!(answered > 0, "the sender learns of this instance");
    assert!(answered <= 4 * sent, "{answered} for {sent}");
    bench.meet(&alive("peer"));
    bench.sent.clear();
    bench.hear(PEER, &Message::Ping { sequence: 1, from: 999, to: 77 }, &[]);
    let told = newest(&bench, "me").and_then(|me| me.tags);
    assert!(told.is_some_and(|tags| tags.len() > 400), "members get the tags as well");
}

#[test]
fn an_added_name_does_not_hide_the_member_with_that_name() {
    let mut bench = Bench::new();
    bench.meet(&alive("host:1"));
    for name in ["me", "host:1"] {
        let node = bench.engine.add_node(bench.now, name, &[]).unwrap();
        assert_eq!(node.status, NodeStatus::Alive);
        bench.drain();
        assert_eq!(bench.nodes[name], NodeStatus::Alive);
    }
    bench.engine.add_node(bench.now, "late:1", &[]).unwrap();
    bench.drain();
    assert_eq!(bench.nodes["late:1"], NodeStatus::Unknown);
    bench.meet(&alive("late:1"));
    bench.engine.touch_node(bench.now, "late:1").unwrap();
    bench.drain();
    assert_eq!(bench.nodes["late:1"], NodeStatus::Alive);
    assert_eq!(bench.stats().members_unknown, 0);
}

#[test]
fn repeated_updates_of_one_member_do_not_grow_any_table() {
    let mut bench = Bench::with(Config::new().max_members(4_u32));

    for number in 0..3000_u32 {
        let mut record = alive("peer");
        record.identity.generation += u64::from(number);
        bench.hear_rumour(record.clone());
        let (source, incarnation) = (77, 1);
        bench.hear_rumour(MemberRecord { status: Status::Suspected, source, ..record.clone() });
        bench.hear_rumour(MemberRecord { incarnation, ..record.clone() });
        bench.hear_rumour(MemberRecord { status: Status::Left, incarnation, ..record });
    }
    for size in bench.engine.sizes() {
        assert!(
            size.now <= size.most,
            "{} {} where {} are the most",
            size.now,
            size.name,
            size.most
        );
        assert!(size.now <= 64, "{} {}", size.now, size.name);
    }
}

#[test]
fn members_that_left_are_removed_on_time_while_others_leave() {
    let mut bench = Bench::new();
    for number in 0..20_u32 {
        let name = format!("n{number}");
        for status in [Status::Alive, Status::Left] {
            let record = member(&name, status, 0);
            bench.meet(&record);
        }
        bench.wait(seconds(5));
    }
    // The last member left 5 s ago. Those that left at least 60 s ago have been removed.
    assert_eq!(bench.nodes.values().filter(|status| **status == NodeStatus::Left).count(), 11);
    bench.wait(seconds(55));
    assert_eq!(bench.nodes.len(), 1);
}
