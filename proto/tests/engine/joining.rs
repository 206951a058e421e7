//! Joining: seeds, added nodes and announcements.

use seafoam_proto::wire::{Identity, MemberRecord, Message, Record, Status};
use seafoam_proto::{Config, Engine, LocalNode, NodeStatus, StreamFailure, Time, Transmit};

use crate::support::{
    Bench, PEER, alive, datagram, first_message, me, member, millis, next_transmit, peer_id,
    seconds,
};

/// Returns the seconds between `from` and `until` in which the node announces itself.
pub fn announced(engine: &mut Engine, from: u64, until: u64) -> Vec<u64> {
    let mut times = Vec::new();
    for second in from..until {
        let now = Time(second * 1_000_000);
        while engine.next_deadline() <= now {
            engine.handle_timeout(now);
        }
        while let Some(transmit) = next_transmit(engine) {
            times.extend(matches!(transmit, Transmit::Announce { .. }).then_some(second));
        }
    }
    times
}

#[test]
fn a_lone_node_announces_itself_at_growing_intervals() {
    let settings = Config::new().without_env().resolve().unwrap();
    let mut engine = Engine::new(Time::ZERO, 0, &settings, me());
    assert_eq!(announced(&mut engine, 0, 250), [0, 1, 3, 7, 15, 31, 63, 123, 183, 243]);
    // After a change of the network interface, the first announcements can be lost on the new one
    // as well.
    engine.announce_again(Time(250 * 1_000_000));
    assert_eq!(announced(&mut engine, 250, 260), [250, 251, 253, 257]);
}

#[test]
fn a_node_that_knows_a_member_stops_its_announcements() {
    let settings = Config::new().without_env().heartbeat_millis(60_000_u32).resolve().unwrap();
    let mut engine = Engine::new(Time::ZERO, 0, &settings, me());
    assert_eq!(announced(&mut engine, 0, 2), [0, 1]);
    let bytes = datagram(&Message::Gossip { from: peer_id() }, &[Record::Member(alive("peer"))]);
    engine.handle_datagram(Time(2_000_000), PEER.parse().unwrap(), &bytes);
    assert_eq!(announced(&mut engine, 2, 20), [0; 0]);
    engine.announce_again(Time(20_000_000));
    assert_eq!(announced(&mut engine, 20, 40), [20], "once, on the new interface");
}

#[test]
fn an_added_node_is_contacted_at_once() {
    let mut bench = Bench::new();
    let node = bench.engine.add_node(bench.now, PEER, &[PEER.parse().unwrap()]).unwrap();
    assert_eq!(node.status, NodeStatus::Unknown);
    bench.drain();
    assert_eq!(bench.streams.len(), 1);
    bench.engine.handle_stream(bench.now, bench.streams[0], Err(StreamFailure::Refused));
    bench.wait(millis(400));
    assert_eq!(bench.streams.len(), 1);
    bench.wait(seconds(1));
    assert_eq!(bench.streams.len(), 2, "the node is contacted again after a pause");
}

/// The first containers of two machines have the same address, and so do machines that started
/// before their network.
#[test]
fn a_change_of_address_applies_only_to_members_on_the_same_machine() {
    let settings = Config::new().without_env().multicast_enabled(false).resolve().unwrap();
    let at = |text: &str| text.parse().unwrap();
    let here = LocalNode { address: at("172.17.0.1:9999"), ..me() };
    let mut engine = Engine::new(Time::ZERO, 5_000_000, &settings, here);

    for (name, address) in [("elsewhere", "172.17.0.1:9999"), ("here", "172.17.0.1:9998")] {
        let member = MemberRecord { address: at(address), ..alive(name) };
        let gossip = Message::Gossip { from: member.identity.short_id() };
        let bytes = datagram(&gossip, &[Record::Member(member)]);
        engine.handle_datagram(Time::ZERO, at("10.0.0.2:9999"), &bytes);
    }
    engine.move_to(Time(1_000_000), at("10.0.0.1:9999"));
    let address = |name: &str| engine.record_of(name).unwrap().address;
    assert_eq!(address("elsewhere"), at("172.17.0.1:9999"));
    assert_eq!(address("here"), at("10.0.0.1:9998"));
}

#[test]
fn an_announcement_with_this_nodes_address_is_answered_at_its_source() {
    let mut bench = Bench::new();
    let twin = MemberRecord { address: me().address, ..alive("twin") };
    let bytes = datagram(&Message::Announce {}, &[Record::Member(twin)]);
    let from = "127.0.0.2:9998".parse().unwrap();
    bench.engine.handle_announcement(bench.now, from, &bytes);
    let mut asked = Vec::new();
    while bench.engine.next_deadline() <= Time(1_000_000) {
        bench.engine.handle_timeout(bench.engine.next_deadline());
        let all = std::iter::from_fn(|| next_transmit(&mut bench.engine));
        asked.extend(all.filter_map(|transmit| match transmit {
            Transmit::Stream { to, .. } => Some(to),
            _ => None,
        }));
    }
    assert_eq!(asked, ["127.0.0.2:1000".parse().unwrap()]);
}

#[test]
fn only_announcements_from_this_host_get_an_immediate_response_at_a_limited_rate() {
    for (ip, expected) in [(me().address.ip(), 40..=64), ([127, 0, 0, 9].into(), 0..=0)] {
        let mut bench = Bench::new();

        for port in 5000..5200 {
            let address = (ip, port).into();
            let new = MemberRecord { address, ..alive("new") };
            let bytes = datagram(&Message::Announce {}, &[Record::Member(new)]);
            bench.engine.handle_announcement(bench.now, address, &bytes);
        }
        let sent = std::iter::from_fn(|| next_transmit(&mut bench.engine));
        let responses = sent.filter(|transmit| matches!(transmit, Transmit::Stream { .. })).count();
        assert!(expected.contains(&responses), "{responses} responses to {ip}");
    }
}

/// Returns the numbers of the members that answer each of these announcements of a node at 10.1.0.200. They are
/// sent at these milliseconds, and only the members at the first `hearing` addresses receive them.
fn answerers(instance: u64, ips: &[[u8; 4]], hearing: usize, times: &[u64]) -> Vec<usize> {
    let settings = Config::new().without_env().heartbeat_millis(60_000_u32).resolve().unwrap();
    let record = |ip: &[u8; 4]| MemberRecord {
        address: (*ip, 9999).into(),
        ..alive(&format!("n{}-{}", ip[1], ip[3]))
    };
    let mut new = record(&[10, 1, 0, 200]);
    new.identity = Identity::new("new", 900, instance).unwrap();
    let announcement = datagram(&Message::Announce {}, &[Record::Member(new.clone())]);
    let answers = |own: &MemberRecord, times: &[u64]| {
        let me = LocalNode { name: own.identity.name.clone(), address: own.address, ..me() };
        let mut engine = Engine::new(Time::ZERO, 5_000_000, &settings, me);
        for other in ips.iter().map(record).filter(|it| it.address != own.address) {
            let gossip = Message::Gossip { from: other.identity.short_id() };
            let from = other.address;
            engine.handle_datagram(Time::ZERO, from, &datagram(&gossip, &[Record::Member(other)]));
        }
        for millis in times {
            engine.handle_announcement(Time(millis * 1000), new.address, &announcement);
        }
        while engine.next_deadline() <= Time(64_000_000) {
            engine.handle_timeout(engine.next_deadline().max(Time(3_000_000)));
        }
        std::iter::from_fn(|| next_transmit(&mut engine))
            .any(|it| matches!(it, Transmit::Stream { to, .. } if to == new.address))
    };
    let count = |heard: usize| {
        ips[..hearing].iter().filter(|ip| answers(&record(ip), &times[..heard])).count()
    };
    (1..=times.len()).map(count).collect()
}

#[test]
fn the_only_member_in_the_subnet_of_a_newcomer_answers_its_first_announcement() {
    let ips: Vec<_> = [[10, 1, 0, 2]].into_iter().chain((1..20).map(|it| [10, 2, 0, it])).collect();
    for instance in 0..20 {
        assert_eq!(answerers(instance, &ips, 1, &[0]), [1], "instance {instance}");
    }
}

#[test]
fn more_members_answer_each_further_announcement_but_not_its_copy() {
    let ips: Vec<_> = (0..30).map(|number| [10, 2, 0, number]).collect();
    assert_eq!(answerers(1, &ips, ips.len(), &[0, 50, 1000, 3000]), [3, 3, 24, 30]);
}

/// The flag about seeds in a table exchange.
const SETTLED: u8 = 4;

/// Completes a table exchange with `PEER`, where a member responds with these flags. Returns the
/// flag about seeds of this node's request.
fn exchange(bench: &mut Bench, with: &MemberRecord, flags: u8) -> u8 {
    bench.engine.exchange_with(bench.now, PEER.parse().unwrap());
    let stream = std::iter::from_fn(|| next_transmit(&mut bench.engine)).find_map(|it| match it {
        Transmit::Stream { token, request, .. } => Some((token, request)),
        _ => None,
    });
    let (token, request) = stream.unwrap();
    bench.respond_with_table(token, &with.identity, flags, std::slice::from_ref(with));
    match first_message(&request) {
        Message::SyncRequest { flags, .. } => flags & SETTLED,
        other => panic!("{other:?}"),
    }
}

#[test]
fn only_a_member_that_has_settled_its_own_seeds_ends_the_wait_for_seeds() {
    let (mut bench, peer) = (Bench::new(), alive("peer"));
    assert_eq!(exchange(&mut bench, &peer, 0), 0, "a node without seeds proves nothing");
    bench.engine.set_unreached_seeds(bench.now, Some("silent".into()));
    assert_eq!(exchange(&mut bench, &peer, 0), 0);
    assert_eq!(bench.engine.unreached_seeds(), Some("silent"), "the peer may be as new");
    assert_eq!(exchange(&mut bench, &peer, SETTLED), 0);
    bench.engine.set_unreached_seeds(bench.now, Some("still silent".into()));
    assert_eq!(bench.engine.unreached_seeds(), None);
    assert_eq!(exchange(&mut bench, &peer, 0), SETTLED);

    let mut first = Bench::new();
    first.engine.set_unreached_seeds(first.now, Some("silent".into()));
    first.engine.set_unreached_seeds(first.now, None);
    assert_eq!(exchange(&mut first, &peer, 0), SETTLED);
}

#[test]
fn a_member_is_known_at_a_port_that_it_has_taken_over() {
    let mut bench = Bench::new();
    bench.meet(&alive("old"));
    bench.meet(&member("old", Status::Left, 1));
    assert!(!bench.engine.knows_at(PEER.parse().unwrap()));
    let address = "127.0.0.1:40000".parse().unwrap();
    exchange(&mut bench, &MemberRecord { address, ..alive("new") }, 0);
    assert!(bench.engine.knows_at(PEER.parse().unwrap()));
    assert_eq!(bench.engine.name_at(PEER.parse().unwrap()).as_deref(), Some("new"));
}
