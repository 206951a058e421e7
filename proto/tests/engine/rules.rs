//! The rules of one engine: restarts, leaving, named addresses, seeds, announcements and messages.

use crate::joining::announced;
use crate::support::{
    Bench, PEER, STRANGER, accusation, alive, broadcast_of_peer, datagram, identity, me, member,
    millis, newest, next_transmit, own_claim, own_identity, peer_id, seconds,
};
use std::net::SocketAddr;

use seafoam_proto::wire::{BroadcastRecord, Identity, MemberRecord, Message, Record, Status};
use seafoam_proto::{Config, Engine, ErrorCode, LocalNode, NodeStatus, Time, Transmit, limits};

#[test]
fn a_node_declares_nobody_dead_right_after_a_process_pause() {
    let mut bench = Bench::with_peer();
    bench.jump(seconds(30)); // 30 s late: this process was stopped
    bench.drain();
    assert_eq!((bench.stats().stalls, bench.stats().health), (1, 1));
    assert_eq!(bench.nodes["peer"], NodeStatus::Alive);
}

#[test]
fn removed_instances_stay_removed_and_tombstones_are_limited() {
    let mut bench = Bench::new();

    for number in 0..limits::NEW_MEMBERS_BURST + 100 {
        bench.skip(millis(2));
        let record = alive(&format!("n{number}"));
        bench.hear_rumour(record.clone());
        bench.engine.remove_node(bench.now, &format!("n{number}")).unwrap();
        bench.hear_rumour(record);
    }
    let stats = bench.stats();
    assert_eq!(stats.members, 1, "late gossip restores no removed member");
    assert_eq!(stats.tombstones, limits::TOMBSTONES as u64);
    let newer =
        MemberRecord { identity: Identity::new("n4100", 901, 1).unwrap(), ..alive("n4100") };
    bench.hear_rumour(newer);
    assert_eq!(bench.stats().members, 2, "a newer instance is accepted");
}

#[test]
fn an_added_address_can_be_touched_and_removed_before_it_answers() {
    let mut bench = Bench::new();
    bench.engine.add_node(bench.now, "harbour:7", &[]).unwrap();
    bench.drain();
    assert_eq!(bench.nodes["harbour:7"], NodeStatus::Unknown);
    bench.engine.touch_node(bench.now, "harbour:7").unwrap();
    bench.engine.remove_node(bench.now, "harbour:7").unwrap();
    bench.drain();
    assert!(!bench.nodes.contains_key("harbour:7"));
    let error = bench.engine.touch_node(bench.now, "harbour:7").unwrap_err();
    assert_eq!(error.code(), ErrorCode::UnknownNode);
}

#[test]
fn the_same_input_gives_the_same_packets() {
    let run = || {
        let mut bench = Bench::new();
        for number in 0..20 {
            bench.hear_rumour(alive(&format!("n{number}")));
        }
        bench.wait(seconds(20));
        bench.sent
    };
    let (one, other) = (run(), run());
    assert!(one.len() > 100);
    assert_eq!(one, other);
}

#[test]
fn a_seed_whose_addresses_include_this_node_is_contacted() {
    let mut bench = Bench::new();
    let both = ["127.0.0.1:1000".parse().unwrap(), PEER.parse().unwrap()];
    assert!(!bench.engine.contact(bench.now, &both));
    bench.drain();
    assert_eq!(bench.streams.len(), 1);
}

#[test]
fn all_seeds_are_contacted_at_the_same_time() {
    let mut bench = Bench::new();
    let seeds: Vec<SocketAddr> =
        (1..=9).map(|n| format!("127.0.0.1:{}", 3000 + n).parse().unwrap()).collect();
    bench.engine.contact(bench.now, &seeds);
    bench.drain();
    assert_eq!(bench.streams.len(), 9);
}

#[test]
fn records_with_an_irrefutable_generation_are_dropped() {
    let mut bench = Bench::with_peer();
    let far = |run| Identity::new("me", u64::MAX, run).unwrap();
    for lie in [
        accusation(&far(0), Status::Dead, 0),
        accusation(&far(1), Status::Suspected, u32::MAX),
        accusation(&far(u64::MAX), Status::Alive, 0),
    ] {
        bench.gossip(&[lie]);
    }
    assert_eq!(bench.stats().dropped_malformed, 3);
    bench.gossip(&[accusation(&own_identity(), Status::Suspected, 0)]);
    assert_eq!(own_claim(&mut bench), (1000, 1), "the generation is unchanged");
}

#[test]
fn one_datagram_causes_at_most_one_correction() {
    for status in [Status::Dead, Status::Left] {
        let mut bench = Bench::new();
        let old = accusation(&Identity::new("me", 1, 1).unwrap(), status, 0);
        bench.hear(STRANGER, &Message::Gossip { from: 9 }, &vec![old; 500]);
        assert_eq!(bench.sent_to(4000).len(), 1, "{status:?}");
    }
}

#[test]
fn a_table_exchange_does_not_use_up_the_correction_of_a_datagram() {
    let mut bench = Bench::with_peer();
    let (from, streams) = (peer_id(), bench.streams.len());
    // A later process with this node's name, which this node asks in a table exchange.
    let rival = Identity::new("me", 2000, 1).unwrap();
    let rival = MemberRecord::bare(rival, "127.0.0.1:5000".parse().unwrap(), Status::Alive);
    let old = accusation(&Identity::new("me", 1, 1).unwrap(), Status::Dead, 0);
    bench.hear(STRANGER, &Message::Gossip { from }, &[Record::Member(rival), old]);
    assert!(bench.streams.len() > streams);
    assert_eq!(bench.sent_to(4000).len(), 1);
}

#[test]
fn pings_of_the_program_do_not_stop_failure_detection() {
    let mut bench = Bench::with_peer();
    for ticket in 0..=limits::PROBES_WAITING as u64 {
        let to = "127.0.0.1:9".parse().unwrap();
        let begun = bench.engine.ping(bench.now, to, ticket, seconds(3600));
        assert_eq!(begun.is_ok(), ticket < limits::PROBES_WAITING as u64);
    }
    bench.drain();
    bench.wait(seconds(30));
    assert!(matches!(bench.nodes["peer"], NodeStatus::Suspected | NodeStatus::Dead));
}

#[test]
fn a_broadcast_that_is_too_long_to_forward_is_delivered_but_not_queued() {
    let mut bench = Bench::with(Config::new().max_datagram_bytes(508_u32));
    bench.meet(&alive("peer"));
    bench.gossip(&[broadcast_of_peer(1, &[0; 1024])]);
    assert_eq!(bench.stats().broadcasts_received, 1);
    assert_eq!(bench.stats().broadcast_queue, 0);
}

/// In a large cluster, all members can broadcast at almost the same time. The engine must still
/// recognize late copies of the first broadcasts.
#[test]
fn duplicates_are_recognized_for_as_many_senders_as_there_are_members() {
    let mut bench = Bench::new();
    let speak = |bench: &mut Bench, number: u64| {
        let origin = Identity::new(&format!("n{number}"), 900, number).unwrap();
        let (address, from) = (PEER.parse().unwrap(), origin.short_id());
        let known = MemberRecord::bare(origin.clone(), address, Status::Alive);
        let bytes = vec![0; 8].into();
        let broadcast = BroadcastRecord { origin, address, index: 1, receipt: false, bytes };
        bench.skip(millis(2));
        let records = [Record::Member(known), Record::Broadcast(broadcast)];
        bench.hear(PEER, &Message::Gossip { from }, &records);
        bench.hear(PEER, &Message::Direct { sequence: 1, from, to: 0 }, &[]);
    };
    let count = limits::BROADCAST_ORIGINS as u64 + 100;
    (0..count).for_each(|number| speak(&mut bench, number));
    speak(&mut bench, 0);
    let stats = bench.stats();
    assert_eq!((stats.broadcasts_received, stats.messages_received), (count, count));
}

#[test]
fn a_false_leave_is_refuted_with_a_new_generation() {
    let mut bench = Bench::with_peer();
    let lie = accusation(&own_identity(), Status::Left, 0);
    bench.gossip(&[lie]);
    assert_eq!(own_claim(&mut bench), (1001, 0));
}

/// Such a record comes from a damaged packet, or from a forged one in an unencrypted cluster.
#[test]
fn a_false_newer_record_of_this_node_is_superseded() {
    let mut bench = Bench::with_peer();
    let base = member("me", Status::Alive, 7);
    let identity = own_identity();
    let lie = MemberRecord { identity, tags: Some([9, 0, 0, 0][..].into()), ..base };
    bench.gossip(&[Record::Member(lie)]);
    bench.wait(seconds(1));
    let claim = newest(&bench, "me").unwrap();
    assert_eq!(claim.incarnation, 8);
    assert_eq!(claim.tags.as_deref(), Some(&[10, 0, 0, 0][..]));
}

#[test]
fn an_added_address_does_not_hide_the_member_with_that_name() {
    let mut bench = Bench::new();
    bench.meet(&alive(PEER));
    bench.wait(seconds(30));
    assert_eq!(bench.nodes[PEER], NodeStatus::Dead);
    bench.engine.add_node(bench.now, PEER, &[PEER.parse().unwrap()]).unwrap();
    bench.engine.remove_node(bench.now, PEER).unwrap();
    bench.drain();
    assert_eq!(bench.nodes[PEER], NodeStatus::Dead);
}

#[test]
fn a_node_that_left_reports_it_in_every_answer() {
    let mut bench = Bench::with_peer();
    bench.engine.leave(bench.now);
    bench.wait(seconds(10)); // nothing is passed on any more
    bench.sent.clear();
    bench.hear(PEER, &Message::Ping { sequence: 1, from: peer_id(), to: 0 }, &[]);
    assert_eq!(newest(&bench, "me").map(|me| me.status), Some(Status::Left));
}

#[test]
fn a_changed_interval_does_not_duplicate_announcements() {
    let config = |seconds: u32| {
        Config::new().without_env().multicast_announce_interval_seconds(seconds).resolve().unwrap()
    };
    let mut engine = Engine::new(Time::ZERO, 0, &config(10), me());
    let mut count = announced(&mut engine, 0, 1).len();
    for second in 1..134 {
        if second <= 3 {
            engine.apply_settings(Time(second * 1_000_000), &config(10 + second as u32));
        }
        count += announced(&mut engine, second, second + 1).len();
    }
    assert_eq!(count, 4 + 10, "one at start and at each change, then one in 13 s");
}

/// Requests the table of a seed and passes the engine an answer with these members.
fn take_table(bench: &mut Bench, members: impl IntoIterator<Item = MemberRecord>) {
    bench.engine.contact(bench.now, &["127.0.0.1:3000".parse().unwrap()]);
    bench.drain();
    let token = bench.streams.pop().expect("the seed is contacted");
    bench.respond_with_table(token, &identity("n0"), 0, &members.into_iter().collect::<Vec<_>>());
}

/// For example, a seed behind a published port or behind the address of a service.
#[test]
fn a_seed_that_advertises_another_address_is_contacted_again() {
    let mut bench = Bench::new();
    take_table(&mut bench, [alive("n0")]);
    assert!(bench.engine.contact(bench.now, &["127.0.0.1:3000".parse().unwrap()]));
    bench.drain();
    assert_eq!(bench.streams.len(), 1, "another node can respond next time");
}

/// A program that routes messages can then choose another node as soon as one is known to be dead.
#[test]
fn messages_to_a_member_that_left_fail_at_once() {
    let mut bench = Bench::new();
    let peer = alive("peer");
    bench.meet(&peer);
    let to = PEER.parse().unwrap();
    bench.engine.send(bench.now, to, b"before", 1).unwrap();
    assert_eq!(bench.stats().messages_failed, 0);
    bench.meet(&MemberRecord { status: Status::Left, ..peer });
    assert_eq!(bench.stats().messages_failed, 1);
    bench.engine.send(bench.now, to, b"after", 2).unwrap();
    let stats = bench.stats();
    assert_eq!((stats.messages_failed, stats.messages_waiting), (2, 0));
}

#[test]
fn an_earlier_instance_in_a_table_learns_of_the_dead_later_one() {
    let mut bench = Bench::new();
    let later = alive("peer");
    bench.meet(&later);
    let record = accusation(&later.identity, Status::Dead, 0);
    bench.hear(STRANGER, &Message::Gossip { from: 9 }, &[record]);
    bench.wait(seconds(60)); // it finds that itself
    assert_eq!(bench.nodes["peer"], NodeStatus::Dead);
    let earlier = MemberRecord {
        identity: Identity::new("peer", later.identity.generation - 1, 5).unwrap(),
        address: "127.0.0.1:5000".parse().unwrap(),
        ..alive("peer")
    };
    bench.sent.clear();
    take_table(&mut bench, [earlier]);
    assert_eq!(bench.nodes["peer"], NodeStatus::Dead, "it needs a higher generation first");
    let told = bench.sent_to(5000).len();
    assert_eq!(told, 1);
    let record = newest(&bench, "peer").expect("the DEAD record is sent");
    assert_eq!(
        (record.identity.generation, record.status),
        (later.identity.generation, Status::Dead)
    );
}

#[test]
fn a_newcomer_accepts_the_whole_table_and_gossips_none_of_it() {
    const THERE: u32 = limits::NEW_MEMBERS_BURST + 2000;
    let mut bench = Bench::new();
    let there = (0..THERE).map(|number| alive(&format!("n{number}")));
    take_table(&mut bench, there);
    let stats = bench.stats();
    assert_eq!((stats.members, stats.members_refused), (u64::from(THERE) + 1, 0));
    assert!(stats.update_queue <= 1, "only this node's own record: {}", stats.update_queue);
    // The requested table does not use up the rate limit for members that arrive unrequested.
    for number in THERE..THERE + 10 {
        bench.meet(&alive(&format!("n{number}")));
    }
    assert_eq!(bench.stats().members, u64::from(THERE) + 11);
}

#[test]
fn all_addresses_of_a_name_are_contacted() {
    let mut bench = Bench::new();
    let addresses: Vec<SocketAddr> =
        ["127.0.0.1:2001", "127.0.0.1:2002"].map(|text| text.parse().unwrap()).into();
    bench.engine.add_node(bench.now, "harbour:7", &addresses).unwrap();
    bench.wait(millis(600));
    assert_eq!(bench.streams.len(), 2);
    // The node that answers replaces the named entry, at whichever address it is.
    let there = MemberRecord { address: addresses[1], ..alive("peer") };
    bench.hear("127.0.0.1:2002", &Message::Gossip { from: 9 }, &[Record::Member(there)]);
    assert!(!bench.nodes.contains_key("harbour:7") && bench.nodes.contains_key("peer"));
}

/// If a message is repeated after 1024 later ones, the engine cannot know whether it was delivered.
#[test]
fn a_message_behind_the_window_is_neither_delivered_nor_acknowledged() {
    let (mut bench, from) = (Bench::with_peer(), peer_id());
    let mut answered = |sequence| {
        bench.sent.clear();
        let piece = Record::Piece(b"x"[..].into());
        bench.hear(PEER, &Message::Direct { sequence, from, to: 0 }, &[piece]);
        (bench.stats().messages_received, bench.sent.len())
    };
    assert_eq!(answered(5000), (1, 1));
    assert_eq!(answered(5000), (1, 1));
    assert_eq!(answered(5001 - limits::NUMBER_WINDOW), (2, 1));
    assert_eq!(answered(5000 - limits::NUMBER_WINDOW), (2, 0));
}

/// A sender numbers its messages to all members in one sequence, which wraps.
#[test]
fn a_message_after_two_billion_messages_to_other_members_is_delivered() {
    let (mut bench, from) = (Bench::with_peer(), peer_id());
    for sequence in [7, 8 + (1 << 31)] {
        let piece = Record::Piece(b"x"[..].into());
        bench.hear(PEER, &Message::Direct { sequence, from, to: 0 }, &[piece]);
        bench.skip(seconds(86_400));
    }
    assert_eq!(bench.stats().messages_received, 2);
}

#[test]
fn a_shorter_probe_interval_takes_effect_at_once() {
    let rare = || Config::new().without_env().heartbeat_millis(60_000_u32);
    let mut bench = Bench::with(rare());
    bench.meet(&alive("peer"));
    bench.wait(seconds(1));
    let often = rare().heartbeat_millis(100_u32).resolve().unwrap();
    let before = bench.stats().probes_sent;
    bench.engine.apply_settings(bench.now, &often);
    bench.wait(millis(150));
    assert_eq!(bench.stats().probes_sent, before + 1);
}

/// Returns true if a member with this name contacts the node that announces itself.
fn answers(seed: u64, name: &str, others: &[Record], announcement: &[u8]) -> bool {
    let settings = Config::new().without_env().multicast_enabled(false).resolve().unwrap();
    let address = PEER.parse().unwrap();
    let me = LocalNode { name: name.into(), address, generation: 1000, instance: seed, seed };
    let mut engine = Engine::new(Time::ZERO, 5_000_000, &settings, me);
    let gossip = datagram(&Message::Gossip { from: 9 }, others);
    engine.handle_datagram(Time::ZERO, address, &gossip);
    engine.handle_announcement(Time::ZERO, address, announcement);
    while engine.next_deadline() <= Time(500_000) {
        engine.handle_timeout(engine.next_deadline());
    }
    let newcomer = "127.0.0.1:3000".parse().unwrap();
    std::iter::from_fn(|| next_transmit(&mut engine))
        .any(|transmit| matches!(transmit, Transmit::Stream { to, .. } if to == newcomer))
}

#[test]
fn the_change_of_a_new_member_precedes_its_event() {
    use seafoam_proto::{Change, Notice, Report};
    let mut bench = Bench::with_peer();
    let bytes = datagram(&Message::Gossip { from: peer_id() }, &[Record::Member(alive("new"))]);
    bench.engine.handle_datagram(bench.now, PEER.parse().unwrap(), &bytes);
    let kinds = std::iter::from_fn(|| bench.engine.poll_report()).filter_map(|it| match it {
        Report::Change(Change::Put { node, .. }) if &*node.name == "new" => Some("change"),
        Report::Notice(Notice::Event(_)) => Some("event"),
        _ => None,
    });
    let mut kinds: Vec<_> = kinds.collect();
    kinds.dedup();
    assert_eq!(kinds, ["change", "event"]);
}

#[test]
fn three_members_answer_an_announcement() {
    let names: Vec<_> = (0..20).map(|number| format!("n{number}")).collect();
    let there: Vec<_> = names.iter().map(|name| Record::Member(alive(name))).collect();
    for run in 0..100 {
        let late = Identity::new("late", 900, run).unwrap();
        let late = MemberRecord::bare(late, "127.0.0.1:3000".parse().unwrap(), Status::Alive);
        let bytes = datagram(&Message::Announce {}, &[Record::Member(late)]);
        let asks = |(place, name): &(usize, &String)| {
            answers(run * 20 + *place as u64, name, &there, &bytes)
        };
        assert_eq!(names.iter().enumerate().filter(asks).count(), 3, "run {run}");
    }
}
