//! The rules of streams and the authentication, without sockets.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::io;
use std::net::Ipv4Addr;
use std::sync::Arc;

use rustls::crypto::{CipherSuiteCommon, CryptoProvider};
use rustls::sign::CertifiedKey;
use rustls::{SupportedCipherSuite, Tls13CipherSuite};

use super::batch::Batch;
use super::credential::{Credential, key_pair, provider};
use super::handshake::replaces;
use super::mux::{Mux, Sink, Source};
use super::segment::{Head, Hello, Kind, Segment};
use super::tls::{ENCRYPTED_BYTES, RECORD_BYTES, Tls};
use seafoam_proto::secure::{Entropy, Key, Seeded};
use seafoam_proto::unstable::pair_limits::{CONTROL_BYTES, FIRST_WINDOW_BYTES, WINDOW_BYTES};

const HELLO: Hello = Hello { from: 1, to: 2, serial: 3 };
const FRAME_HEAD: [u8; 13] = *b"head of frame";

fn below(random: &mut Seeded, end: usize) -> usize {
    let mut bytes = [0; 4];
    assert!(random.fill(&mut bytes));
    u32::from_le_bytes(bytes) as usize % end
}

#[derive(Default)]
struct Flow {
    queue: VecDeque<Arc<[u8]>>,
    queued: Vec<u8>,
    /// Length of `queued` when the stream was last reported as written.
    written: usize,
    received: Vec<u8>,
    /// Length of `received` when the application stopped reading.
    held_at: Option<usize>,
}

impl Source for BTreeMap<u32, Flow> {
    fn take(&mut self, stream: u32, sink: Sink<'_>) {
        let queue = &mut self.entry(stream).or_default().queue;
        while queue.pop_front().is_some_and(|payload| sink(&FRAME_HEAD, &payload)) {}
    }

    fn written(&mut self, stream: u32) {
        self.entry(stream).and_modify(|flow| flow.written = flow.queued.len());
    }
}

struct End {
    mux: Mux,
    flows: BTreeMap<u32, Flow>,
    closed: BTreeSet<u32>,
    /// Bytes that the other end has not read.
    wire: Vec<u8>,
}

impl End {
    fn new(has_even_ids: bool) -> Self {
        let mux = Mux::new(has_even_ids, Some(HELLO));
        Self { mux, flows: BTreeMap::new(), closed: BTreeSet::new(), wire: Vec::new() }
    }

    fn open(&mut self) -> u32 {
        let id = self.mux.open(b"request").expect("an id");
        self.flows.insert(id, Flow::default());
        id
    }

    fn flow(&mut self, id: u32) -> &mut Flow {
        self.flows.get_mut(&id).expect("a known stream")
    }

    fn send(&mut self, id: u32, length: usize) {
        let flow = self.flow(id);
        let payload = &flow.queued.len().to_le_bytes()[..3].repeat(length / 3 + 1)[..length];
        flow.queued.extend_from_slice(&[&FRAME_HEAD, payload].concat());
        flow.queue.push_back(payload.into());
        self.mux.wake(id);
    }

    fn write(&mut self) {
        let mut batch = Batch::default();
        self.mux.fill(&mut batch, &mut self.flows);
        batch.parts().iter().for_each(|part| self.wire.extend_from_slice(part));
    }

    fn read(&mut self, other: &mut Self, most: usize) {
        let count = most.min(other.wire.len());
        self.receive(other.wire.drain(..count).as_slice()).expect("valid segments");
    }

    fn receive(&mut self, mut input: &[u8]) -> io::Result<()> {
        while let Some(segment) = self.mux.receive(&mut input)? {
            match segment {
                Segment::Hello(_) | Segment::Accept { .. } | Segment::Credit { .. } => {}
                Segment::Open { stream, .. } => {
                    self.flows.insert(stream, Flow::default());
                    self.mux.accept(stream, b"response");
                }
                Segment::Data { stream, bytes, .. } => {
                    let flow = self.flow(stream);
                    flow.received.extend_from_slice(bytes);
                    let Some(held_at) = flow.held_at else {
                        self.mux.grant(stream);
                        continue;
                    };
                    assert!(
                        flow.received.len() - held_at
                            <= WINDOW_BYTES.min(FIRST_WINDOW_BYTES + held_at)
                    );
                    self.mux.throttle(stream);
                }
                Segment::Close { stream } => assert!(self.closed.insert(stream)),
            }
        }
        Ok(())
    }

    fn act(&mut self, other: &mut Self, random: &mut Seeded) {
        let id = self.flows.keys().nth(below(random, 6)).copied();
        match (below(random, 100), id) {
            (0..5, None) => drop(self.open()),
            (0, Some(id)) => {
                self.mux.close(id);
                self.closed.insert(id);
            }
            (1..4, Some(id)) => self.flow(id).held_at = Some(self.flow(id).received.len()),
            (4..9, Some(id)) => {
                self.flow(id).held_at = None;
                self.mux.grant(id);
            }
            (9..35, Some(id)) => {
                let most = [1, 30, 2000, 100_000, 700_000][below(random, 5)];
                self.send(id, below(random, most));
            }
            (35..65, _) => self.write(),
            _ => self.read(other, [1, 5, 11, 3000, 500_000][below(random, 5)]),
        }
    }
}

fn round(one: &mut End, other: &mut End) {
    one.write();
    other.read(one, usize::MAX);
    other.write();
    one.read(other, usize::MAX);
}

fn settle(one: &mut End, other: &mut End) {
    round(one, other);
    while one.mux.has_output() || other.mux.has_output() {
        round(one, other);
    }
}

#[test]
fn streams_deliver_their_bytes_in_order_whatever_other_streams_do() {
    let (mut complete, mut blocked) = (0, 0);
    for seed in 0..100 {
        let (random, mut one, mut other) =
            (&mut Seeded::new(seed), End::new(true), End::new(false));
        for _ in 0..300 {
            one.act(&mut other, random);
            other.act(&mut one, random);
        }
        settle(&mut one, &mut other);
        assert_eq!(one.closed, other.closed, "seed {seed}");
        for (sender, receiver) in [(&one, &other), (&other, &one)] {
            for (id, sent) in &sender.flows {
                let Flow { received, held_at, .. } = &receiver.flows[id];
                assert!(sent.queued.starts_with(received), "seed {seed}");
                if sender.closed.contains(id) {
                    continue;
                }
                assert!(sent.written <= received.len(), "seed {seed}");
                assert!(held_at.is_some() || sent.written == sent.queued.len(), "seed {seed}");
                complete += usize::from(sent.written > FIRST_WINDOW_BYTES);
                blocked += usize::from(received.len() < sent.queued.len());
            }
        }
    }
    assert!(complete > 100 && blocked > 20, "{complete} complete, {blocked} blocked");
}

#[test]
fn a_short_frame_overtakes_a_large_one_of_another_stream() {
    let (mut one, mut other) = (End::new(true), End::new(false));
    let [large, short] = [one.open(), one.open()];
    one.send(large, 16 << 20);
    (0..20).for_each(|_| round(&mut one, &mut other));
    one.send(short, 1);
    (0..2).for_each(|_| round(&mut one, &mut other));
    assert_eq!(other.flow(short).received.len(), FRAME_HEAD.len() + 1);
    assert!((4 << 20..8 << 20).contains(&other.flow(large).received.len()));
}

#[test]
fn one_batch_has_the_frames_of_all_streams() {
    let (mut one, mut other) = (End::new(true), End::new(false));
    let ids: Vec<_> = (0..1024).map(|_| one.open()).collect();
    settle(&mut one, &mut other);
    ids.iter().for_each(|id| one.send(*id, 20));
    round(&mut one, &mut other);
    assert!(ids.iter().all(|id| other.flow(*id).received == one.flow(*id).queued));
}

fn segment(kind: Kind, stream: u32, value: usize, body: &[u8]) -> Vec<u8> {
    [&Head { kind, stream, value }.encode(), body].concat()
}

#[test]
fn violations_end_the_connection() {
    let begin = [HELLO.encode(), segment(Kind::Open, 3, 1, b"x")].concat();
    let receive = |bytes: &[u8]| {
        let mut end = End::new(true);
        assert_eq!(end.open(), 2);
        end.receive(&[&begin, bytes].concat())
    };
    assert!(receive(&segment(Kind::Data, 3, FIRST_WINDOW_BYTES, b"x")).is_ok());
    for invalid in [
        segment(Kind::Data, 3, FIRST_WINDOW_BYTES + 1, b"x"),
        segment(Kind::Data, 2, 1, b"x"),
        segment(Kind::Open, 3, 1, b"x"),
        segment(Kind::Open, 4, 1, b"x"),
        segment(Kind::Open, 5, 1 << 20, b""),
        segment(Kind::Accept, 3, 1, b"x"),
        segment(Kind::Close, 3, 1, b"x"),
        HELLO.encode(),
        vec![7; 9],
    ] {
        assert!(receive(&invalid).is_err(), "{invalid:?}");
    }
    assert!(Hello::find(&segment(Kind::Open, 3, 1, b"x")).is_err());
    assert_eq!(Hello::find(&begin).ok(), Some(Some(HELLO)));
    assert_eq!(Hello::find(&begin[..32]).ok(), Some(None));
}

#[test]
fn segments_for_a_peer_that_does_not_read_are_limited() {
    let mut mux = Mux::new(true, None);
    let opened = (0..10_000).take_while(|_| mux.open(&[0; 2039]).is_ok()).count();
    assert_eq!(opened, CONTROL_BYTES / 2048 + 1);
    assert!(mux.receive(&mut &HELLO.encode()[..]).is_err());
}

#[test]
fn only_a_later_hello_replaces_a_connection() {
    assert_eq!(
        [None, Some(4), Some(5), Some(6)].map(|it| replaces(5, it)),
        [false, true, false, false]
    );
}

fn key(seed: u64) -> Key {
    Key::generate(&mut Seeded::new(seed)).expect("random bytes")
}

fn member() -> Credential {
    Credential::derive(key(1), "reef").expect("a credential")
}

/// Passes bytes to one end in small pieces. Returns its response and the plaintext.
fn pass(to: &mut Tls, bytes: &[u8]) -> io::Result<(Vec<u8>, Vec<u8>)> {
    let (mut response, mut plain) = (Vec::new(), Vec::new());
    for piece in bytes.chunks(37).chain([&[][..]]) {
        let mut input = [to.incomplete(), piece].concat();
        to.decrypt(&mut input, &mut response, &mut |it| io::Write::write_all(&mut plain, it))?;
    }
    Ok((response, plain))
}

fn handshake(client: Credential, server: Credential) -> io::Result<(Tls, Tls)> {
    let mut client = Tls::client(Arc::new(client), Ipv4Addr::LOCALHOST.into())?;
    let (mut server, mut bytes) = (Tls::server(Arc::new(server))?, Vec::new());
    for _ in 0..2 {
        bytes = pass(&mut server, &pass(&mut client, &bytes)?.0)?.0;
    }
    assert!(!client.is_handshaking() && !server.is_handshaking());
    assert!(bytes.is_empty(), "the server sends no tickets");
    Ok((client, server))
}

#[test]
fn a_record_is_accepted_once_and_only_on_its_connection() {
    let (mut client, mut server) = handshake(member(), member()).expect("the same key");
    let (plain, mut record) = (vec![7; RECORD_BYTES], vec![0; ENCRYPTED_BYTES]);
    let length = client.encrypt(&plain, &mut record).expect("a record");
    record.truncate(length);
    assert!(!record.windows(8).any(|it| it == [7; 8]));
    assert!(pass(&mut server, &record).expect("an authentic record").1 == plain);
    assert!(server.incomplete().is_empty());
    let (_, mut other) = handshake(member(), member()).expect("the same key");
    for end in [&mut server, &mut client, &mut other] {
        assert!(pass(end, &record).is_err());
    }
}

/// With AES, rustls updates a key after 2^24 records. This test lowers that limit.
#[test]
fn each_cipher_continues_across_key_updates() {
    for suite in provider().cipher_suites.iter().filter_map(SupportedCipherSuite::tls13) {
        let common = CipherSuiteCommon { confidentiality_limit: 8, ..suite.common };
        let suite =
            SupportedCipherSuite::Tls13(Box::leak(Box::new(Tls13CipherSuite { common, ..*suite })));
        let provider = CryptoProvider { cipher_suites: vec![suite], ..provider() };
        let own = key_pair(&key(1), "reef").expect("a key pair");
        let client = Credential::new(key(1), own.clone(), own.cert[0].to_vec(), provider);
        let (mut client, mut server) =
            handshake(client.expect("a credential"), member()).expect("the same key");
        let (mut record, mut lengths) = (vec![0; ENCRYPTED_BYTES], BTreeSet::new());
        for number in 0..=255 {
            let is_response = number % 50 == 49;
            let (from, to) =
                if is_response { (&mut server, &mut client) } else { (&mut client, &mut server) };
            let length = from.encrypt(&[number; 50], &mut record).expect("a record");
            assert_eq!(pass(to, &record[..length]).expect("authentic"), (vec![], vec![number; 50]));
            lengths.insert((is_response, length));
        }
        assert!(lengths.len() > 2, "some records have followed an update");
    }
}

/// The strangers accept the member, so only the member's own checks can fail the handshake.
#[test]
fn both_ends_reject_a_peer_without_the_private_key() {
    let pair = |seed, name| key_pair(&key(seed), name).expect("a key pair");
    let public = pair(1, "reef").cert;
    let impostor = CertifiedKey::new(public.clone(), pair(2, "reef").key);
    for (own, is_member) in [
        (pair(1, "reef"), true),
        (pair(2, "reef"), false),
        (pair(1, "bay"), false),
        (impostor, false),
    ] {
        let peer = || {
            Credential::new(key(1), own.clone(), public[0].to_vec(), provider())
                .expect("a credential")
        };
        for outcome in [handshake(peer(), member()), handshake(member(), peer())] {
            let expected = (!is_member).then_some(io::ErrorKind::PermissionDenied);
            assert_eq!(outcome.err().map(|error| error.kind()), expected);
        }
    }
}

/// OpenSSL has computed the expected key.
#[test]
fn the_credential_is_derived_as_documented() {
    let pair = key_pair(&Key::new([7; 32]).expect("a key"), "reef").expect("a key pair");
    let public: String = pair.cert[0].iter().map(|byte| format!("{byte:02x}")).collect();
    assert_eq!(
        public,
        "302a300506032b6570032100a4972b83cc21a48cd2070ecb15db48afb3d6af1ec7704e3bb7e4eadde04df644"
    );
}
