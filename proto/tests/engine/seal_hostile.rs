//! The secure channel with arbitrary input. It never panics, never answers a packet that is not
//! authentic, and never sends an answer that is longer than the packet.

use crate::seal_support::{GOSSIP, HELLO, challenge, key, long, nonce, sealed_bench, short};
use crate::support::{Bench, PEER, STRANGER, seconds, tag};
use proptest::prelude::*;
use seafoam_proto::secure::{CHALLENGE_BYTES, Entropy, Nonce, Seeded};
use seafoam_proto::{LogLevel, limits};

proptest! {
    #[test]
    fn arbitrary_bytes_get_no_answer(
        mut bytes in proptest::collection::vec(any::<u8>(), 0..300),
        head in 0..4_u8,
    ) {
        let (tag, id) = (tag().to_le_bytes(), key().id().0.to_le_bytes());
        let begin = match head {
            0 => Vec::new(),
            1 => [&[1][..], &id, &tag].concat(),
            2 => [&[0x81][..], &id].concat(),
            _ => [&[1, 0, 0][..], &tag].concat(),
        };
        for (place, byte) in bytes.iter_mut().zip(begin) {
            *place = byte;
        }
        let mut bench = sealed_bench();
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
        let mut bench = sealed_bench();
        let bytes = long(nonce(77, 1, 1), to, None, &body);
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
            bench.hear_bytes(PEER, &short(nonce(77, 10 + count as u64, 0), mine, body));
        }
        let stats = bench.stats();
        prop_assert_eq!((stats.dropped_forged, stats.dropped_replayed), (0, 2));
    }
}

/// Returns a bench that knows the session 77 at `PEER`, and the session of its own node.
fn with_session() -> (Bench, u64) {
    let mut bench = sealed_bench();
    let (mine, cookie) = challenge(&mut bench, 77, &HELLO);
    let reply = long(nonce(77, 2, 2), mine, Some(&cookie), &GOSSIP);
    bench.hear_bytes(PEER, &reply);
    assert_eq!(bench.stats().sessions, 1);
    // The same packet again, also from another address, adds no session.
    bench.hear_bytes(PEER, &reply);
    bench.hear_bytes(STRANGER, &reply);
    let stats = bench.stats();
    assert_eq!((stats.sessions, stats.dropped_replayed), (1, 2));
    bench.sent.clear();
    (bench, mine)
}

#[test]
fn a_returned_cookie_adds_a_session_once_and_for_one_address() {
    let (mut bench, mine) = with_session();
    let short = short(nonce(77, 3, 3), mine, &GOSSIP);
    bench.hear_bytes("127.0.0.1:4001", &short);
    assert_eq!(bench.stats().dropped_unknown_session, 1);
    bench.hear_bytes(PEER, &short);
    bench.hear_bytes(PEER, &short);
    assert_eq!(bench.stats().dropped_replayed, 3);
}

#[test]
fn a_cookie_expires_and_is_valid_for_one_address_and_session_only() {
    let mut bench = sealed_bench();
    let (mine, cookie) = challenge(&mut bench, 77, &[41; 22]);
    let reply =
        |session, cookie: &[u8; 12]| long(nonce(session, 9, 9), mine, Some(cookie), &[5; 30]);
    bench.hear_bytes(STRANGER, &reply(77, &cookie));
    bench.hear_bytes(PEER, &reply(78, &cookie));
    let mut changed = cookie;
    changed[0] ^= 1;
    bench.hear_bytes(PEER, &reply(77, &changed));
    assert_eq!(bench.stats().sessions, 0);
    bench.wait(seconds(11));
    bench.hear_bytes(PEER, &reply(77, &cookie));
    assert_eq!(bench.stats().sessions, 0, "the cookie is older than ten seconds");
}

#[test]
fn the_number_of_challenges_is_limited() {
    let mut bench = sealed_bench();
    let mut random = Seeded::new(3);
    for count in 0..20_000_u32 {
        let mut fresh = [0; 8];
        assert!(random.fill(&mut fresh));
        let nonce = Nonce { session: u64::from(count) + 1, counter: 1, fresh };
        let bytes = long(nonce, 0, None, &[41; 22]);
        let [a, b, c, d] = (0x0a00_0000 + count).to_be_bytes();
        bench.hear_bytes(&format!("{a}.{b}.{c}.{d}:7000"), &bytes);
    }
    let stats = bench.stats();
    assert!(bench.sent.len() <= limits::CHALLENGES_BURST as usize, "{}", bench.sent.len());
    assert_eq!(stats.sessions, 0);
    assert_eq!(stats.dropped_rate_limited + stats.challenges_sent, 20_000);
}

#[test]
fn a_second_packet_before_the_answer_to_a_challenge_causes_no_warning() {
    let mut bench = sealed_bench();
    bench.logged.clear();
    for counter in 1..=2 {
        bench.hear_bytes(PEER, &long(nonce(77, counter, 1), 0, None, &[41; 22]));
    }
    let stats = bench.stats();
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
        let bytes = short(nonce(77, counter, 0), mine, body);
        let before = bench.stats().dropped_rate_limited;
        bench.engine.handle_datagram(bench.now, PEER.parse().unwrap(), &bytes);
        bench.stats().dropped_rate_limited == before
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
