//! The secure channel with arbitrary input. It never panics, never answers a packet that is not
//! authentic, and never sends an answer that is longer than the packet.

use crate::support::{Bench, PEER};
use proptest::prelude::*;
use seafoam_proto::hash;
use seafoam_proto::secure::{
    CHALLENGE_BYTES, Entropy, Key, KeyList, Nonce, Seeded, open_long, seal_long, seal_short,
};
use seafoam_proto::{Config, LogLevel, limits};

fn key(seed: u64) -> Key {
    Key::generate(&mut Seeded::new(seed)).unwrap()
}

fn bench() -> Bench {
    Bench::with(Config::new().keys(KeyList(vec![key(1)])))
}

fn cluster() -> (u32, &'static str) {
    (hash::cluster_tag("seafoam"), "seafoam")
}

fn long(nonce: u8, to: u64, body: &[u8]) -> Vec<u8> {
    let nonce = Nonce { session: 77, counter: u64::from(nonce), fresh: [nonce; 8] };
    let mut bytes = Vec::new();
    assert!(seal_long(&key(1), cluster(), &nonce, to, None, body, &mut bytes));
    bytes
}

proptest! {
    #[test]
    fn arbitrary_bytes_get_no_answer(
        mut bytes in proptest::collection::vec(any::<u8>(), 0..300),
        head in 0..4_u8,
    ) {
        let (tag, id) = (cluster().0.to_le_bytes(), key(1).id().0.to_le_bytes());
        let begin = match head {
            0 => Vec::new(),
            1 => [&[1][..], &id, &tag].concat(),
            2 => [&[0x81][..], &id].concat(),
            _ => [&[1, 0, 0][..], &tag].concat(),
        };
        for (place, byte) in bytes.iter_mut().zip(begin) {
            *place = byte;
        }
        let mut bench = bench();
        bench.hear_bytes(PEER, &bytes);
        prop_assert_eq!(bench.sent.len(), 0);
        prop_assert_eq!(bench.nodes.len(), 1);
        bench.engine.handle_announcement(bench.now, PEER.parse().unwrap(), &bytes);
    }

    /// A holder of the key can send any body.
    #[test]
    fn an_authentic_packet_of_an_unknown_session_gets_at_most_a_challenge(
        body in proptest::collection::vec(any::<u8>(), 0..300),
        to in prop_oneof![Just(0_u64), any::<u64>()],
    ) {
        let mut bench = bench();
        let bytes = long(1, to, &body);
        bench.hear_bytes(PEER, &bytes);
        prop_assert!(bench.sent.len() <= 1);
        for (_, answer) in &bench.sent {
            prop_assert!(answer.len() <= bytes.len() && answer.len() == CHALLENGE_BYTES);
        }
        prop_assert_eq!(bench.nodes.len(), 1);
        bench.engine.handle_announcement(bench.now, PEER.parse().unwrap(), &bytes);
    }

    #[test]
    fn a_known_session_may_send_any_authentic_body(
        bodies in proptest::collection::vec(proptest::collection::vec(any::<u8>(), 0..200), 1..8),
    ) {
        let (mut bench, mine) = with_session();
        for (count, body) in bodies.iter().enumerate() {
            let nonce = Nonce { session: 77, counter: 10 + count as u64, fresh: [0; 8] };
            let mut bytes = Vec::new();
            prop_assert!(seal_short(&key(1), cluster(), &nonce, mine, body, &mut bytes));
            bench.hear_bytes(PEER, &bytes);
        }
        let stats = bench.engine.stats();
        prop_assert_eq!((stats.dropped_forged, stats.dropped_replayed), (0, 2));
    }
}

/// Returns a bench that knows the session 77 at `PEER`, and the session of its own node.
fn with_session() -> (Bench, u64) {
    let mut bench = bench();
    bench.hear_bytes(
        PEER,
        &long(1, 0, &[41, 20, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0]),
    );
    let (_, challenge) = bench.sent.pop().expect("a challenge");
    let mut into = Vec::new();
    let opened = open_long(&key(1), cluster(), &challenge, &mut into).unwrap();
    let (mine, cookie) = (opened.nonce.session, opened.body[10..22].try_into().unwrap());
    assert_eq!((opened.to, opened.body[0], &opened.body[2..10]), (77, 40, &[1; 8][..]));
    let nonce = Nonce { session: 77, counter: 2, fresh: [2; 8] };
    let mut reply = Vec::new();
    assert!(seal_long(
        &key(1),
        cluster(),
        &nonce,
        mine,
        Some(&cookie),
        &[5, 4, 9, 0, 0, 0],
        &mut reply
    ));
    bench.hear_bytes(PEER, &reply);
    assert_eq!(bench.engine.stats().sessions, 1);
    // The same packet again, also from another address, adds no session.
    bench.hear_bytes(PEER, &reply);
    bench.hear_bytes("127.0.0.1:4000", &reply);
    let stats = bench.engine.stats();
    assert_eq!((stats.sessions, stats.dropped_replayed), (1, 2));
    bench.sent.clear();
    (bench, mine)
}

#[test]
fn a_returned_cookie_adds_a_session_once_and_for_one_address() {
    let (mut bench, mine) = with_session();
    let nonce = Nonce { session: 77, counter: 3, fresh: [3; 8] };
    let mut short = Vec::new();
    assert!(seal_short(&key(1), cluster(), &nonce, mine, &[5, 4, 9, 0, 0, 0], &mut short));
    bench.hear_bytes("127.0.0.1:4001", &short);
    assert_eq!(bench.engine.stats().dropped_unknown_session, 1);
    bench.hear_bytes(PEER, &short);
    bench.hear_bytes(PEER, &short);
    assert_eq!(bench.engine.stats().dropped_replayed, 3);
}

#[test]
fn a_cookie_expires_and_is_valid_for_one_address_and_session_only() {
    let mut bench = bench();
    bench.hear_bytes(PEER, &long(1, 0, &[41; 22]));
    let (_, challenge) = bench.sent.pop().expect("a challenge");
    let mut into = Vec::new();
    let opened = open_long(&key(1), cluster(), &challenge, &mut into).unwrap();
    let (mine, cookie): (u64, [u8; 12]) =
        (opened.nonce.session, opened.body[10..22].try_into().unwrap());
    let reply = |session, cookie: &[u8; 12]| {
        let nonce = Nonce { session, counter: 9, fresh: [9; 8] };
        let mut bytes = Vec::new();
        assert!(seal_long(&key(1), cluster(), &nonce, mine, Some(cookie), &[5; 30], &mut bytes));
        bytes
    };
    bench.hear_bytes("127.0.0.1:4000", &reply(77, &cookie));
    bench.hear_bytes(PEER, &reply(78, &cookie));
    let mut changed = cookie;
    changed[0] ^= 1;
    bench.hear_bytes(PEER, &reply(77, &changed));
    assert_eq!(bench.engine.stats().sessions, 0);
    bench.wait(std::time::Duration::from_secs(11));
    bench.hear_bytes(PEER, &reply(77, &cookie));
    assert_eq!(bench.engine.stats().sessions, 0, "the cookie is older than ten seconds");
}

#[test]
fn the_number_of_challenges_is_limited() {
    let mut bench = bench();
    let mut random = Seeded::new(3);
    for count in 0..20_000_u32 {
        let mut fresh = [0; 8];
        assert!(random.fill(&mut fresh));
        let nonce = Nonce { session: u64::from(count) + 1, counter: 1, fresh };
        let mut bytes = Vec::new();
        assert!(seal_long(&key(1), cluster(), &nonce, 0, None, &[41; 22], &mut bytes));
        let [a, b, c, d] = (0x0a00_0000 + count).to_be_bytes();
        bench.hear_bytes(&format!("{a}.{b}.{c}.{d}:7000"), &bytes);
    }
    let stats = bench.engine.stats();
    assert!(
        bench.sent.len() <= seafoam_proto::limits::CHALLENGES_BURST as usize,
        "{}",
        bench.sent.len()
    );
    assert_eq!(stats.sessions, 0);
    assert_eq!(stats.dropped_rate_limited + stats.challenges_sent, 20_000);
}

#[test]
fn a_second_packet_before_the_answer_to_a_challenge_causes_no_warning() {
    let mut bench = bench();
    bench.logged.clear();
    for counter in 1..=2 {
        let nonce = Nonce { session: 77, counter, fresh: [1; 8] };
        let mut bytes = Vec::new();
        assert!(seal_long(&key(1), cluster(), &nonce, 0, None, &[41; 22], &mut bytes));
        bench.hear_bytes(PEER, &bytes);
    }
    let stats = bench.engine.stats();
    assert_eq!((stats.challenges_sent, stats.dropped_rate_limited), (1, 1));
    assert!(bench.logged.iter().all(|(level, _)| *level != LogLevel::Warn), "{:?}", bench.logged);
}

/// The failure detector must still receive the PINGs of a member that sends very many messages.
#[test]
fn a_flood_of_messages_leaves_room_for_probes() {
    let (mut bench, mine) = with_session();
    let mut counter = 10;
    let mut send = |bench: &mut Bench, body: &[u8]| {
        counter += 1;
        let nonce = Nonce { session: 77, counter, fresh: [0; 8] };
        let mut bytes = Vec::new();
        assert!(seal_short(&key(1), cluster(), &nonce, mine, body, &mut bytes));
        let before = bench.engine.stats().dropped_rate_limited;
        bench.engine.handle_datagram(bench.now, PEER.parse().unwrap(), &bytes);
        bench.engine.stats().dropped_rate_limited == before
    };
    // The body ends after the kind, so that only the channel counts the packets.
    let (direct_ack, ping) = ([33], [1]);
    let taken =
        (0..limits::SESSION_PACKETS_BURST).filter(|_| send(&mut bench, &direct_ack)).count();
    let most = limits::SESSION_PACKETS_BURST - limits::SESSION_PACKETS_RESERVED;
    assert!(taken.abs_diff(most as usize) <= 8, "{taken}");
    assert!(!send(&mut bench, &direct_ack));
    assert!((0..1000).all(|_| send(&mut bench, &ping)));
}
