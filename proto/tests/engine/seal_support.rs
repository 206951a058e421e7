//! A peer that has the key of the node on the bench, and writes its packets by hand.

use seafoam_proto::Config;
use seafoam_proto::secure::{Key, KeyList, Nonce, Seeded, open_long, seal_long, seal_short};

use crate::support::{Bench, PEER, tag};

/// GOSSIP from a member that nobody knows.
pub const GOSSIP: [u8; 6] = [5, 4, 9, 0, 0, 0];
pub const HELLO: [u8; 22] = [41, 20, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0];
const CHALLENGE: u8 = 40;

pub fn key() -> Key {
    Key::generate(&mut Seeded::new(1)).unwrap()
}

pub fn sealed_bench() -> Bench {
    Bench::with(Config::new().keys(KeyList(vec![key()])))
}

/// Returns a nonce whose fresh bytes all have this value.
pub const fn nonce(session: u64, counter: u64, fresh: u8) -> Nonce {
    Nonce { session, counter, fresh: [fresh; 8] }
}

pub fn long(nonce: Nonce, to: u64, cookie: Option<&[u8; 12]>, body: &[u8]) -> Vec<u8> {
    let mut bytes = Vec::new();
    assert!(seal_long(&key(), (tag(), "seafoam"), &nonce, to, cookie, body, &mut bytes));
    bytes
}

pub fn short(nonce: Nonce, to: u64, body: &[u8]) -> Vec<u8> {
    let mut bytes = Vec::new();
    assert!(seal_short(&key(), (tag(), "seafoam"), &nonce, to, body, &mut bytes));
    bytes
}

/// Sends the first packet of a session from `PEER`. Returns the session of the node on the bench,
/// and the cookie of its challenge.
pub fn challenge(bench: &mut Bench, session: u64, body: &[u8]) -> (u64, [u8; 12]) {
    bench.sent.clear();
    bench.hear_bytes(PEER, &long(nonce(session, 1, 1), 0, None, body));
    let (_, bytes) = bench.sent.pop().expect("a challenge");
    let mut plain = Vec::new();
    let opened = open_long(&key(), (tag(), "seafoam"), &bytes, &mut plain).unwrap();
    assert_eq!((opened.to, opened.body[0], &opened.body[2..10]), (session, CHALLENGE, &[1; 8][..]));
    (opened.nonce.session, opened.body[10..22].try_into().unwrap())
}
