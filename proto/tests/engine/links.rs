//! Queries about links from other members: only members get a reply, and the number of monitored
//! links is limited.

use crate::support::{Bench, PEER, alive, decode, member_at, millis, seconds};
use seafoam_proto::limits;
use seafoam_proto::wire::{MemberRecord, Message, Record};

/// The link records in all datagrams that the engine sent to `to`.
fn link_records(bench: &Bench, to: &str) -> Vec<Record> {
    let to: std::net::SocketAddr = to.parse().unwrap();

    let sent = bench.sent.iter().filter(|(address, _)| *address == to);
    let packets = sent.map(|(_, bytes)| decode(bytes));
    let records = packets.flat_map(|packet| packet.records.flatten());
    records.filter(|r| matches!(r, Record::Ask { .. } | Record::Heard { .. })).collect()
}

/// A PING from `relay` with the query of `peer`.
fn query(bench: &mut Bench, from: &str, relay: &MemberRecord, peer: u32) {
    let ping = Message::Ping { sequence: 5, from: relay.identity.short_id(), to: 0 };
    bench.hear(from, &ping, &[Record::Ask { peer }]);
}

fn links(bench: &Bench) -> usize {
    bench.engine.sizes().into_iter().find(|size| size.name == "links").unwrap().now
}

#[test]
fn a_query_through_a_relay_returns_the_time_of_the_last_direct_datagram() {
    let mut bench = Bench::new();
    let (relay, requester) = (alive("relay"), member_at(3000));
    let peer = requester.identity.short_id();
    bench.meet(&relay);
    bench.meet(&requester);
    bench.sent.clear();
    query(&mut bench, PEER, &relay, peer);
    bench.wait(millis(100));
    let never = Record::Heard { peer, millis: u32::MAX };
    assert!(link_records(&bench, PEER).contains(&never), "no datagram arrived directly so far");

    bench.hear("127.0.0.1:3000", &Message::Gossip { from: peer }, &[]);
    bench.wait(millis(40));
    bench.sent.clear();
    query(&mut bench, PEER, &relay, peer);
    assert!(link_records(&bench, PEER).contains(&Record::Heard { peer, millis: 40 }));

    // A datagram from the address of the relay is not a direct one.
    bench.hear(PEER, &Message::Gossip { from: peer }, &[]);
    bench.wait(millis(5));
    bench.sent.clear();
    query(&mut bench, PEER, &relay, peer);
    assert!(link_records(&bench, PEER).contains(&Record::Heard { peer, millis: 45 }));
}

#[test]
fn only_members_at_their_own_address_get_a_reply() {
    let mut bench = Bench::new();
    let (relay, requester) = (alive("relay"), member_at(3000));
    bench.meet(&relay);
    bench.meet(&requester);
    let me = alive("me").identity.short_id();
    for (from, relay, peer) in [
        ("127.0.0.1:9", &relay, requester.identity.short_id()),
        (PEER, &member_at(4000), requester.identity.short_id()),
        (PEER, &relay, 12345),
        (PEER, &relay, me),
    ] {
        bench.sent.clear();
        query(&mut bench, from, relay, peer);
        assert_eq!(link_records(&bench, from), [], "{from}, {peer}");
        assert_eq!(links(&bench), 0);
    }
}

#[test]
fn the_number_of_monitored_links_is_limited() {
    let mut bench = Bench::new();
    let relay = alive("relay");
    bench.meet(&relay);
    for number in 0..limits::LINKS + 5 {
        let requester = member_at(10_000 + u16::try_from(number).unwrap());
        bench.meet(&requester);
        query(&mut bench, PEER, &relay, requester.identity.short_id());
    }
    assert_eq!(links(&bench), limits::LINKS);
    assert_eq!(bench.stats().links_unwatched, 5);
    // Without answers there is no result, and the monitoring ends.
    bench.wait(seconds(30));
    assert_eq!((links(&bench), bench.stats().links_one_way), (0, 0));
}
